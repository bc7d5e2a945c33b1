//! Decides which received posts become entries, which the owner's pod keeps.
//!
//! These are direct messages, mentions and replies. Anyone can send them, so strangers share a
//! bound. At the bound nothing is evicted: a flood must not delete messages from the pod.

#[cfg(test)]
mod tests;

use crate::limits::{DOMAIN_KEPT_MAX, STRANGERS_KEPT_MAX};
use crate::network::host;
use crate::time::DAY_MS;
use crate::{Change, Item, Kind, Note, State, Visibility, edit};
use std::collections::{BTreeMap, BTreeSet};

/// A deleted entry counts for this long, or posting and deleting would write without limit.
const TOMBSTONE_MS: u64 = 7 * DAY_MS;

/// What strangers have used of their bound. A stranger is an account that the owner neither follows
/// nor has mentioned. Anyone can become a follower, so that does not count.
pub struct Allowance<'a> {
    state: &'a State,
    now_ms: u64,
    mentioned: BTreeSet<&'a str>,
    /// The entries that [`Allowance::keep`] has added.
    added: usize,
    /// Entries and bytes.
    total: (usize, usize),
    domains: BTreeMap<Option<String>, (usize, usize)>,
}

/// Writes or updates a post's entry, unless it is unchanged, deleted or over a limit.
#[must_use]
pub fn keep(state: &State, note: &Note, now_ms: u64) -> Option<Change> {
    let item = changed_item(state, note, 0)?;
    if state.has(Kind::Follow, &note.author) {
        return Some(Change::put(&note.uri, item, now_ms));
    }
    Allowance::of(state, now_ms).keep(note)
}

/// The cached posts that belong in the pod and have no entry, oldest first.
pub fn unkept(state: &State) -> impl Iterator<Item = &Note> {
    let own = state.address.actor();
    state.feed.notes.values().filter(move |Note { uri, author, post, .. }| {
        let is_reply = post.in_reply_to.as_ref().and_then(|it| state.own_post_id(it)).is_some();
        (is_reply || post.visibility == Visibility::Direct || post.is_mentioning(&own))
            && state.entry(Kind::Received, uri).is_none()
            && !state.blocks(author)
    })
}

impl<'a> Allowance<'a> {
    /// Sums up the account's entries.
    #[must_use]
    pub fn of(state: &'a State, now_ms: u64) -> Self {
        let mentions = state.live(Kind::Post).flat_map(|(_, entry)| match &entry.item {
            Some(Item::Post(post)) => post.mentions.as_slice(),
            _ => &[],
        });
        let mentioned = mentions.map(|mention| mention.actor.as_str()).collect();
        let mut this =
            Self { state, now_ms, mentioned, added: 0, total: (0, 0), domains: BTreeMap::new() };
        for (uri, entry) in state.entries.get(&Kind::Received).into_iter().flatten() {
            match &entry.item {
                Some(item @ Item::Received(note)) if this.is_stranger(&note.author) => {
                    this.charge(uri, (1, item.bytes()));
                }
                None if now_ms < entry.updated_ms.saturating_add(TOMBSTONE_MS) => {
                    this.charge(uri, (1, 0));
                }
                _ => {}
            }
        }
        this
    }

    /// Whether the bound applies to an actor.
    #[must_use]
    pub fn is_stranger(&self, actor: &str) -> bool {
        !self.state.has(Kind::Follow, actor) && !self.mentioned.contains(actor)
    }

    /// The size of the strangers' entries.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.total.1 as u64
    }

    /// Like [`keep`], and counts the entry towards later calls.
    pub fn keep(&mut self, note: &Note) -> Option<Change> {
        let item = changed_item(self.state, note, self.added)?;
        let old = self.state.item(Kind::Received, &note.uri).map(Item::bytes);
        let growth = (usize::from(old.is_none()), item.bytes().saturating_sub(old.unwrap_or(0)));
        if self.is_stranger(&note.author) && growth != (0, 0) {
            let fits = |used: (usize, usize), max: (usize, usize)| {
                (growth.0 == 0 || used.0 < max.0) && used.1 + growth.1 <= max.1
            };
            let domain = self.domains.get(&host(&note.uri)).copied().unwrap_or_default();
            if !fits(self.total, STRANGERS_KEPT_MAX) || !fits(domain, DOMAIN_KEPT_MAX) {
                return None;
            }
            self.charge(&note.uri, growth);
        }
        self.added += growth.0;
        Some(Change::put(&note.uri, item, self.now_ms))
    }

    fn charge(&mut self, uri: &str, (entries, bytes): (usize, usize)) {
        for used in [&mut self.total, self.domains.entry(host(uri)).or_default()] {
            *used = (used.0 + entries, used.1 + bytes);
        }
    }
}

/// `added` entries are planned already.
fn changed_item(state: &State, note: &Note, added: usize) -> Option<Item> {
    let item = Item::Received(Box::new(note.clone()));
    let is_wanted = match state.entry(Kind::Received, &note.uri) {
        Some(entry) => entry.item.as_ref().is_some_and(|old| *old != item),
        None => state.entry_count() + added < crate::limits::ENTRIES_MAX,
    };
    (is_wanted && edit::check(&note.uri, &item).is_ok()).then_some(item)
}
