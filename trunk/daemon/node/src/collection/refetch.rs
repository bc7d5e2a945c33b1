//! Downloads referenced attachments that no peer offers.
//!
//! A browser can return with a reference to a released attachment that only a host still stores.
//! Neither can rescue it, so a pod requests its blocks and pins them under a new manifest.

use crate::api_error;
use crate::documents::totals::{DocumentCounts, Totals};
use crate::identity::facts::Facts;
use crate::identity::{Identity, pins};
use crate::timing::Backoff;
use rhizome_api::ApiError;
use rhizome_block::tree::{TreeRef, Walk as Tree};
use rhizome_block::{BLOCK_BYTES_MAX, Cid, Link};
use rhizome_engine::FILES_APP;
use rhizome_log::Overlay;
use rhizome_replica::{PinSet, known_sets, released_sets};
use rhizome_request::walk::Walk;
use rhizome_schema::BlobRef;
use rhizome_seal::open_block;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;
use tokio::task::block_in_place;

/// The pause between checks doubles within these bounds; a check may read all documents.
const INTERVAL_MIN: Duration = Duration::from_secs(2);
const INTERVAL_MAX: Duration = Duration::from_secs(60 * 60);

/// Peers do not respond to a request for a block that they lack.
const TIMEOUT: Duration = Duration::from_secs(10);

const BLOCKS_AT_ONCE: usize = 16;

/// Looks for missing attachments until the identity closes.
pub(crate) async fn run(weak: Weak<Identity>) {
    let mut backoff = Backoff::new(INTERVAL_MIN, INTERVAL_MAX);
    loop {
        tokio::time::sleep(backoff.step()).await;
        let Some(identity) = weak.upgrade() else { return };
        match identity.handle.while_open(refetch(&identity)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::debug!(%error, "cannot fetch missing attachments"),
            Err(_) => return,
        }
    }
}

async fn refetch(identity: &Identity) -> Result<(), ApiError> {
    let is_due = identity
        .handle
        .look(|replica, _| replica.files_released_at().is_some() && replica.blocks_awaited() == 0);
    if identity.connections().is_empty() || identity.is_half_restored() || !is_due.await? {
        return Ok(());
    }
    let facts = Facts::of(identity).await?;
    let (attachments, files) = block_in_place(|| {
        let files = unlisted(identity, &facts, missing(identity, &facts, true)?)?;
        Ok::<_, ApiError>((missing(identity, &facts, false)?, files))
    })?;
    let files = files.into_iter().map(|blob| (blob, true));
    for (blob, is_file) in attachments.into_iter().map(|blob| (blob, false)).chain(files) {
        let _lease = identity.file_cache().lease_file(blob.link);
        let new_set = if is_file { PinSet::files } else { PinSet::attachment };
        if let Some(cids) = download(identity, &blob).await {
            identity.handle.pin(new_set(Vec::from_iter(cids), Vec::new())).await?;
        }
    }
    Ok(())
}

/// The files that are in no unreleased set. None while a host has a set whose manifest is unknown.
fn unlisted(
    identity: &Identity,
    facts: &Facts,
    mut files: Vec<BlobRef>,
) -> Result<Vec<BlobRef>, ApiError> {
    if files.is_empty() {
        return Ok(files);
    }
    let (index, failed) = (identity.handle.index(), |error| api_error::replica(&error));
    let mut sets = known_sets(&Overlay::new(index)).map_err(failed)?;
    for host in facts.others().filter(|it| !it.trusted) {
        if pins::acknowledged(index, &host.id)?.iter().any(|set| !sets.contains_key(set)) {
            return Ok(Vec::new());
        }
    }
    let is_live = |author: &_| facts.members.get(author).is_some_and(|it| it.live);
    let released = released_sets(&Overlay::new(index), is_live).map_err(failed)?;
    sets.retain(|set, _| !released.contains(set));
    let listed: BTreeSet<Cid> = sets.into_values().flat_map(|(it, _)| it.blocks).collect();
    files.retain(|file| !listed.contains(&file.link));
    Ok(files)
}

/// The attachments of documents and conflicts that are not stored here: those of file versions, or
/// all others.
fn missing(identity: &Identity, facts: &Facts, of_files: bool) -> Result<Vec<BlobRef>, ApiError> {
    let (index, totals, mut blobs) =
        (identity.handle.index(), Totals::of(identity, facts)?, vec![]);
    let conflicted = DocumentCounts::of(identity, facts)?.conflicted;
    if totals.missing(index)? == 0 && conflicted.is_empty() {
        return Ok(blobs);
    }
    for app in facts.apps().into_iter().filter(|app| (app == FILES_APP) == of_files) {
        Walk::new(index, &app, None, None).each_record(|_, record| {
            let values = record.value.iter().flat_map(|fields| fields.values());
            let lost = record.conflicts.iter().filter_map(|conflict| conflict.lost.as_ref());
            values.chain(lost).for_each(|value| BlobRef::gather(value, &mut blobs));
            true
        })?;
    }
    let blobs: BTreeMap<Cid, BlobRef> = blobs.into_iter().map(|blob| (blob.link, blob)).collect();
    let stored = pins::kept_of(index, blobs.keys().copied())?;
    Ok(blobs.into_values().filter(|blob| !stored.contains(&blob.link)).collect())
}

/// Stores all blocks of an attachment and returns their CIDs, unless the peers lack one.
async fn download(identity: &Identity, blob: &BlobRef) -> Option<BTreeSet<Cid>> {
    let link = Link { cid: blob.link, key: blob.key };
    let root = TreeRef { link, bytes: blob.bytes, depth: blob.depth };
    let (mut tree, mut cids) = (Tree::new(root, u64::MAX).ok()?, BTreeSet::new());
    while !tree.is_done() {
        let wanted = tree.wanted(BLOCKS_AT_ONCE);
        tokio::select! {
            _ = identity.handle.want(wanted.clone()) => {}
            () = identity.inflow.silent_for(TIMEOUT) => return None,
        }
        for cid in wanted {
            let block = identity.handle.block(cid).await.ok()??;
            let supplied = tree.supply(&cid, &block, &mut |link, sealed| {
                Ok(open_block(&link.cid, &link.key, sealed, BLOCK_BYTES_MAX)?)
            });
            supplied.ok()?;
            cids.insert(cid);
        }
        while tree.next_chunk().is_some() {}
    }
    Some(cids)
}
