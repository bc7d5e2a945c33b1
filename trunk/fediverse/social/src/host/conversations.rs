//! Applies the tenant's quota to received messages, and stores those that were left out earlier.

use super::Account;
use rhizome_activity::conversations::{Allowance, unkept};
use rhizome_activity::{Change, Item, Kind, State};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;

/// A stranger's message needs this many times the size of all strangers' messages free. The pod's
/// copy counts towards the quota too, so strangers take at most two fifths of the free space.
const HEADROOM: u64 = 3;

/// The messages in one commit. The next sync takes more.
const BATCH_MAX: usize = 256;

/// Removes the messages that exceed the quota from `changes`. They stay in the feed.
pub(super) fn within_quota(
    account: &Account,
    state: &State,
    changes: Vec<Change>,
) -> Result<Vec<Change>, ApiError> {
    let (mut allowance, mut kept) = (None, Vec::new());
    let (mut added, mut from_strangers) = (0, 0);
    for change in changes {
        if let Change::Put { key, item: Some(item @ Item::Received(note)), .. } = &change {
            let old = state.item(Kind::Received, key).map_or(0, Item::bytes);
            let (growth, mut strangers) = (item.bytes().saturating_sub(old) as u64, None);
            if growth > 0 && !state.has(Kind::Follow, &note.author) {
                let all = allowance.get_or_insert_with(|| Allowance::of(state, clock::now_ms()));
                strangers = all.is_stranger(&note.author).then(|| all.bytes() + from_strangers);
            }
            let headroom = strangers.map_or(0, |bytes| HEADROOM * (bytes + growth));
            let needed = if growth == 0 { 0 } else { added + growth + headroom };
            match account.check_growth(state, needed) {
                Err(error) if error.id == Problem::QUOTA.id => continue,
                checked => checked?,
            }
            added += growth;
            from_strangers += strangers.map_or(0, |_| growth);
        }
        kept.push(change);
    }
    Ok(kept)
}

/// Makes entries of the cached messages that have none: they arrived under an earlier release, with
/// a thread, or while a limit was reached.
///
/// # Errors
///
/// Fails if the host's records cannot be read or written.
pub fn keep_cached(account: &Account) -> Result<(), ApiError> {
    if account.suspended.is_some() || unkept(&*account.state()?).next().is_none() {
        return Ok(());
    }
    account.append(&mut |state, now_ms| {
        let (mut allowance, mut notes) =
            (Allowance::of(state, now_ms), Vec::from_iter(unkept(state)));
        notes.sort_by_key(|note| allowance.is_stranger(&note.author));
        let changes = notes.into_iter().filter_map(|note| allowance.keep(note));
        within_quota(account, state, changes.take(BATCH_MAX).collect())
    })
}
