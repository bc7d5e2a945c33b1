//! Reads the packs a few at a time, so that corruption is found before the other copies are gone.
//!
//! - `cursor`: which packs are due
//! - `evicted`: the same for the blocks that only a cloud peer stores

mod cursor;
mod evicted;

use crate::api_error;
use crate::identity::{Identity, packs, repair};
use cursor::{Cursor, PackSizes};
use rhizome_api::ApiError;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_replica::visit_blocks;
use std::sync::Weak;
use std::time::Instant;

/// The position is saved after this many packs, and the disk rests as long as they took.
const GROUP_PACKS: usize = 32;

/// Whether any pack may be due.
pub(super) fn is_due(identity: &Identity, now_ms: u64) -> bool {
    cursor(identity, now_ms).is_due(now_ms)
}

/// Reads the packs that are due. Returns early with `true` if one lacks a block.
pub(super) async fn finds_damage(weak: &Weak<Identity>, now_ms: u64) -> Result<bool, ApiError> {
    let open = || weak.upgrade().filter(|it| !it.is_closed());
    let Some(identity) = open().filter(|it| is_due(it, now_ms)) else { return Ok(false) };
    let (mut cursor, sizes) = (cursor(&identity, now_ms), block_in_place(|| sizes(&identity))?);
    let is_new_day = cursor.count_days(&sizes, now_ms);
    block_in_place(|| cursor.save(&identity.home));
    if is_new_day
        && !identity.hosted
        && let Err(error) = evicted::sample(&identity).await
    {
        tracing::warn!(%error, "cannot check the evicted blocks");
    }
    drop(identity);
    let due = cursor.due_packs(&sizes, usize::from_le_bytes(clock::random()));
    let mut pause = None;
    // The packs of a group are read in ascending order.
    let groups =
        Vec::from_iter(due.chunk_by(|a, b| a.0 < b.0).flat_map(|it| it.chunks(GROUP_PACKS)));
    for group in groups {
        if let Some(pause) = pause {
            tokio::time::sleep(pause).await;
        }
        let (Some(identity), started) = (open(), Instant::now()) else { break };
        if block_in_place(|| read_group(&identity, &mut cursor, group))? {
            return Ok(true);
        }
        pause = Some(started.elapsed());
    }
    Ok(false)
}

/// Returns whether a pack lacks a block or cannot be read, which is recorded before the cursor
/// passes it. On a host, a read error may be the bucket's, so it is returned instead.
fn read_group(
    identity: &Identity,
    cursor: &mut Cursor,
    group: &[(u32, u64)],
) -> Result<bool, ApiError> {
    let (selected, mut last) = (|pack: u32| group.iter().any(|it| it.0 == pack), None);
    let lost = packs::lost(identity, &selected, &mut |pack| last = Some(pack), &mut |_, _| {});
    let is_damaged = match (&lost, last) {
        (Ok(lost), _) => !lost.is_empty(),
        (Err(_), None) => false,
        (Err(_), Some(_)) if !identity.hosted => true,
        // The error discarded the results for the packs before the failed one.
        (Err(_), Some(failed)) => {
            let earlier = |pack| pack < failed && selected(pack);
            !packs::lost(identity, &earlier, &mut |_| {}, &mut |_, _| {})?.is_empty()
        }
    };
    if is_damaged {
        repair::note_damage(identity);
    }
    let is_passed = |it: &&(u32, u64)| lost.is_ok() || Some(it.0) <= last;
    group.iter().filter(is_passed).for_each(|(pack, bytes)| cursor.advance(*pack, *bytes));
    cursor.save(&identity.home);
    if is_damaged { Ok(true) } else { lost.map(|_| false) }
}

/// A new cursor counts from the last check of the journal.
fn cursor(identity: &Identity, now_ms: u64) -> Cursor {
    let checked_ms = || identity.home.meta().ok()?.checked_ms;
    Cursor::load(&identity.home).unwrap_or_else(|| Cursor::new(checked_ms().unwrap_or(now_ms)))
}

fn sizes(identity: &Identity) -> Result<PackSizes, ApiError> {
    let mut sizes = PackSizes::new();
    let scanned = visit_blocks(identity.handle.index(), &mut |_, location| {
        if let Some(pack) = location.pack() {
            *sizes.entry(pack).or_default() += u64::from(location.bytes);
        }
    });
    scanned.map(|()| sizes).map_err(|error| api_error::replica(&error))
}
