//! Returns the space of discarded blocks, and checks packs for corruption.

use crate::api_error;
use crate::identity::{Identity, damaged_packs};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_log::scan_prefix;
use rhizome_replica::{Lost, live_in_pack, lost_in_packs, order_rows, space, visit_blocks};
use rhizome_store::{PackUsage, Reclaim};
use std::collections::BTreeSet;
use std::io;
use std::ops::ControlFlow;
use tokio::runtime::Handle;
use tokio::task::block_in_place;

/// Reclaims sparse packs after blocks have died.
#[derive(Default)]
pub(crate) struct Reclaimer {
    /// The journal's generation, its last discard record, and whether an append had failed.
    handled: Option<(u32, Vec<u8>, bool)>,
}

impl Reclaimer {
    pub(crate) async fn run_if_due(&mut self, identity: &Identity) -> Result<(), ApiError> {
        let (store, mut last) = (&identity.handle.store, Vec::new());
        let discards = [space::ORDER, order_rows::DISCARD];
        let scanned = block_in_place(|| {
            scan_prefix(identity.handle.index(), &discards, true, &mut |key, _| {
                last = key.to_vec();
                ControlFlow::Break(())
            })
        });
        scanned.map_err(|error| api_error::index(&error))?;
        let now = Some((store.renewed().start().generation, last, store.is_full()));
        if self.handled != now && !identity.is_damaged() {
            let freed = reclaim(identity, Reclaim::Sparse).await?;
            tracing::debug!(freed, "reclaimed sparse packs");
            self.handled = now;
        }
        Ok(())
    }
}

/// Rewrites or deletes packs with dead blocks while writes continue, and returns the bytes freed.
///
/// A journal that may have lost references frees nothing, because their blocks would look dead.
///
/// # Errors
///
/// Fails if the index or the disk does, or if the identity closes.
pub async fn reclaim(identity: &Identity, which: Reclaim) -> Result<u64, ApiError> {
    Ok(reclaim_selected(identity, which, &|_| true).await?.unwrap_or(0))
}

/// Removes the dead and corrupt bytes of `packs`. Returns `false` if the journal forbids that now.
pub(super) async fn rewrite(identity: &Identity, packs: &BTreeSet<u32>) -> Result<bool, ApiError> {
    Ok(reclaim_selected(identity, Reclaim::All, &|pack| packs.contains(&pack)).await?.is_some())
}

async fn reclaim_selected(
    identity: &Identity,
    which: Reclaim,
    selected: &(dyn Fn(u32) -> bool + Sync),
) -> Result<Option<u64>, ApiError> {
    let (handle, mut usage) = (&identity.handle, PackUsage::default());
    if handle.look(|replica, _| replica.missing_tail_row().is_some()).await? {
        return Ok(None);
    }
    let select_live = &mut |pack, cids| {
        let live = handle.look(move |_, access| live_in_pack(access, pack, cids));
        Handle::current().block_on(live).map_err(io::Error::other)?.map_err(io::Error::other)
    };
    block_in_place(|| {
        if identity.is_damaged() && super::repair::has_journal_gaps(identity)? {
            return Ok(None);
        }
        let counted = visit_blocks(handle.index(), &mut |_, location| usage.add(location));
        counted.map_err(|error| api_error::replica(&error))?;
        let freed = handle.store.packs().reclaim_selected(&usage, which, selected, select_live);
        freed.map(Some).map_err(|error| {
            ApiError::new(
                Problem::DISK,
                format!("cannot return the space of deleted data: {error}"),
            )
        })
    })
}

/// Verifies the `selected` packs that have live blocks, and returns the blocks that they lack.
/// `started` receives each pack's number, and `progress` the number and size of its intact blocks.
/// A tenant's packs that lack any are recorded for its repair.
pub(super) fn lost(
    identity: &Identity,
    selected: &dyn Fn(u32) -> bool,
    started: &mut dyn FnMut(u32),
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Vec<Lost>, ApiError> {
    let mut checked = BTreeSet::new();
    let intact = &mut |pack| {
        started(pack);
        checked.insert(pack);
        let blocks = identity.handle.store.packs().verify(pack)?;
        progress(blocks.len() as u64, blocks.iter().map(|(_, at)| u64::from(at.bytes)).sum());
        Ok::<_, io::Error>(blocks.into_iter().map(|(cid, _)| cid).collect())
    };
    let lost = lost_in_packs(identity.handle.index(), selected, intact);
    let lost = lost.map_err(|it| api_error::replica(&it))?.map_err(|it| unreadable(&it))?;
    if identity.hosted && !lost.is_empty() {
        let blocks = BTreeSet::from_iter(lost.iter().filter_map(Lost::block));
        let packs = damaged_packs::packs_of(identity, &blocks)?;
        damaged_packs::suspect(identity, packs.unwrap_or(checked));
    }
    Ok(lost)
}

/// Stores those of `cids` again that are intact in a `selected` pack, after the journal and the
/// index have both lost their references. Returns whether there were any.
pub(super) async fn recover(
    identity: &Identity,
    mut cids: BTreeSet<Cid>,
    selected: &(dyn Fn(u32) -> bool + Sync),
) -> Result<bool, ApiError> {
    let (store, wanted) = (&identity.handle.store, cids.len());
    for pack in store.packs().numbers().map_err(|error| unreadable(&error))? {
        if cids.is_empty() {
            break;
        }
        if !selected(pack) {
            continue;
        }
        let blocks = block_in_place(|| {
            let found = store.packs().verify(pack)?.into_iter().filter(|it| cids.remove(&it.0));
            let read = |(cid, at)| store.read(at, Some(&cid)).map(|bytes| Block { cid, bytes });
            found.map(read).collect::<Result<Vec<_>, _>>().map_err(io::Error::other)
        });
        identity.handle.keep(blocks.map_err(|error| unreadable(&error))?).await?;
    }
    Ok(cids.len() < wanted)
}

fn unreadable(error: &io::Error) -> ApiError {
    ApiError::new(Problem::DISK, "cannot read a pack").caused_by(error)
}
