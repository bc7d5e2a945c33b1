//! Copies lost attachments and files from the pins back into a running pod.

use crate::audit::fetch_all;
use crate::history::Candidate;
use crate::targets::Target;
use crate::{choice, schedule, source};
use futures_util::TryStreamExt;
use rhizome_api::ApiError;
use rhizome_backup::Contents;
use rhizome_block::tree::WINDOW;
use rhizome_block::{Block, Cid};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::IdentityId;
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::{Placement, Room, list_sets, present_files};
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::pins::kept_of;
use rhizome_node::{Identity, Node};
use rhizome_replica::{Manifest, PinPurpose, PinSet};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

/// The attachments that the last search did not find, by identity or space.
#[derive(Default)]
pub(crate) struct Unfound(Mutex<BTreeMap<IdentityId, BTreeSet<Cid>>>);

/// Repairs an identity and the open spaces, and looks again for what was not found before.
pub(crate) async fn repair_all(node: &Node, identity: &Arc<Identity>) {
    lock(&node.state::<Unfound>().0).clear();
    source::close(node).await;
    let spaces = node.spaces().into_iter().filter(|space| !space.hosted);
    for replica in [Arc::clone(identity)].into_iter().chain(spaces) {
        repair(node, &replica).await;
    }
}

/// Stores the lost attachments that a pin has. It lists the files that do not fit, which are then
/// read from the pin on demand.
pub(crate) async fn repair(node: &Node, replica: &Identity) {
    if schedule::has_pins(node)
        && !replica.is_half_restored()
        && let Err(error) = Box::pin(search(node, replica)).await
    {
        // A server's text may quote credentials.
        tracing::warn!(error = error.message, "cannot repair lost attachments from a pin");
    }
}

async fn search(node: &Node, replica: &Identity) -> Result<(), ApiError> {
    let (mut lost, unfound) = (lost(replica).await?, &node.state::<Unfound>().0);
    if lost.is_empty() || lock(unfound).get(&replica.id()).is_some_and(|it| lost.is_subset(it)) {
        return Ok(());
    }
    let (id, mut seen) = (replica.id().to_string(), BTreeSet::new());
    for Candidate { head, target, .. } in source::backups(node, replica).await {
        let root = head.ok().and_then(|head| match replica.is_space() {
            true => head.spaces.get(&id).copied(),
            false => Some(head.backup),
        });
        let Some(root) = root.filter(|_| !lost.is_empty()) else { continue };
        let contents = choice::parse(&*target, |read| Contents::read_intact(root, read))?;
        let mut sets = contents.map(|it| it.attachments).unwrap_or_default();
        sets.retain(|set| seen.insert((Arc::as_ptr(&target).addr(), *set)));
        for sets in sets.chunks(WINDOW) {
            for manifest in fetch(&*target, sets).await? {
                copy_set(replica, &*target, manifest, &mut lost).await?;
            }
        }
    }
    lock(unfound).insert(replica.id(), lost);
    Ok(())
}

/// The first blocks of the attachments that no device stores and no directory has. A file that is
/// listed already and does not fit is left out.
async fn lost(replica: &Identity) -> Result<BTreeSet<Cid>, ApiError> {
    let (facts, index) = (Facts::of(replica).await?, replica.handle.index());
    let totals = block_in_place(|| Totals::of(replica, &facts))?;
    if block_in_place(|| totals.missing(index))? == 0 {
        return Ok(BTreeSet::new());
    }
    let listed = Placement::of_remote(replica).await?;
    block_in_place(|| {
        let (kept, room) =
            (kept_of(index, totals.each_attachment().map(|it| it.0))?, Room::of(replica));
        let is_wanted = |(root, bytes): &(Cid, u64)| {
            !kept.contains(root) && (listed.holders(root).is_none() || room.fits(*bytes, false))
        };
        let lost = Vec::from_iter(totals.each_attachment().filter(is_wanted).map(|it| it.0));
        let present = present_files(replica, &lost);
        Ok(lost.into_iter().filter(|root| !present.contains(root)).collect())
    })
}

/// Stores or lists a set if it has any of the `lost` attachments, and removes those from `lost`.
async fn copy_set(
    replica: &Identity,
    target: &dyn Target,
    manifest: Block,
    lost: &mut BTreeSet<Cid>,
) -> Result<(), ApiError> {
    let set = Manifest::of_row(&manifest.bytes).filter(|it| it.purpose == PinPurpose::Attachment);
    let Some(set) = set.filter(|it| it.blocks.iter().any(|cid| lost.contains(cid))) else {
        return Ok(());
    };
    let room = block_in_place(|| Room::of(replica));
    if set.is_file_set() && !room.fits(set.estimated_bytes(), set.has_small_files()) {
        set.blocks.iter().for_each(|cid| _ = lost.remove(cid));
        return list_sets(replica, vec![manifest]).await;
    }
    let (_lease, mut intact) = (replica.file_cache().lease(&set.blocks), Vec::new());
    for cids in set.blocks.chunks(if set.has_small_files() { set.blocks.len() } else { WINDOW }) {
        let blocks = fetch(target, cids).await?;
        if blocks.len() < cids.len() && !set.has_small_files() {
            return Ok(());
        }
        intact.extend(blocks.iter().map(|block| block.cid));
        replica.handle.keep(blocks).await?;
    }
    replica.file_cache().note_stored(set.estimated_bytes());
    let repaired = intact.iter().filter(|cid| lost.remove(cid)).count();
    if intact.len() == set.blocks.len() {
        replica.handle.keep(vec![manifest]).await?;
    } else if repaired > 0 {
        replica.handle.pin(PinSet::small_files(intact, Vec::new())).await?;
    }
    tracing::info!(repaired, "copied lost attachments from a pin");
    Ok(())
}

/// Those of the blocks that are intact at the target.
async fn fetch(target: &dyn Target, cids: &[Cid]) -> Result<Vec<Block>, ApiError> {
    let fetched: Vec<_> = fetch_all(target, cids.to_vec()).try_collect().await?;
    Ok(fetched.into_iter().filter_map(|(cid, bytes)| Some(Block { cid, bytes: bytes? })).collect())
}
