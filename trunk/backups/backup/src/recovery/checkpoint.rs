//! Reading a checkpoint out of an encrypted copy, newest documents first.

use super::copies::Found;
use super::source::Source;
use rhizome_api::recovery::RestoreProgress;
use rhizome_api::{ApiError, Problem};
use rhizome_block::prolly::Reader;
use rhizome_block::{Block, Cid, Codec};
use rhizome_doc::{Documents, Record};
use rhizome_engine::{BLOCKS_AT_ONCE, Checkpoint, DOCUMENTS_MAX, supply};
use rhizome_log::Overlay;
use rhizome_node::api_error;
use rhizome_node::file_cache::is_pack;
use rhizome_node::identity::Identity;
use rhizome_replica::{Manifest, ManifestNode};
use rhizome_request::is_note;
use rhizome_schema::{BlobRef, DocPath};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// What came of a checkpoint.
#[derive(Default)]
pub(crate) struct Came {
    /// What it holds: documents, and traces of those that were removed.
    pub(crate) records: u64,
    /// Number of records in or below unreadable blocks.
    pub(crate) missing: u64,
    /// The documents alone.
    pub(crate) documents: u64,
    pub(crate) bytes: u64,
    /// The first block of each attachment that they refer to, except thumbnails and text.
    pub(crate) attachments: BTreeSet<Cid>,
}

impl Came {
    pub(crate) fn count(&mut self, app: &str, key: &[u8], record: &[u8]) {
        self.records += 1;
        let fields = Record::from_bytes(record).ok().and_then(|one| one.value);
        let Some((path, fields)) = DocPath::from_key(key).zip(fields) else { return };
        self.documents += u64::from(!is_note(app, &path));
        if is_pack(app, &path) {
            return;
        }
        let mut found = Vec::new();
        fields.values().for_each(|value| BlobRef::gather(value, &mut found));
        self.attachments.extend(found.into_iter().map(|blob| blob.link));
    }
}

/// Reads a checkpoint from the host: the app first that wrote last, and its newest documents first.
pub(super) async fn read_checkpoint(
    source: &mut Source,
    found: &Found,
    (manifest, checkpoint): (Cid, &Checkpoint),
    target: Option<&Identity>,
    progress: &mut (dyn FnMut(RestoreProgress) + Send),
) -> Result<Came, ApiError> {
    let came = read_documents(source, checkpoint, target, progress).await?;
    let manifest = found.manifests.iter().find(|(cid, _)| *cid == manifest);
    if let Some(manifest) = manifest.and_then(|(_, bytes)| Manifest::of_row(bytes)) {
        read_manifest_tree(source, &manifest, target).await?;
    }
    Ok(came)
}

/// Reads the documents of a checkpoint into `target`, or only checks them.
pub(super) async fn read_documents(
    source: &mut Source,
    checkpoint: &Checkpoint,
    target: Option<&Identity>,
    progress: &mut (dyn FnMut(RestoreProgress) + Send),
) -> Result<Came, ApiError> {
    let mut came = Came::default();
    let mut apps: Vec<_> = checkpoint.apps.iter().collect();
    apps.sort_by_key(|(_, root)| Reverse(root.newest));
    for (app, root) in apps {
        let newest_ms = Some(root.newest);
        let mut reader = Reader::new(*root, DOCUMENTS_MAX)
            .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        while !reader.is_done() {
            let mut wanted = reader.wanted(BLOCKS_AT_ONCE);
            let blocks = fetch(source, target, wanted.clone()).await?;
            wanted.retain(|cid| blocks.iter().all(|block| block.cid != *cid));
            let mut records = Vec::new();
            for block in &blocks {
                came.bytes += block.bytes.len() as u64;
                let found = supply(&mut reader, &block.cid, &block.bytes)
                    .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
                records.extend(found.into_iter().map(|found| (found.key, found.value)));
            }
            wanted.iter().for_each(|unreadable| reader.skip(unreadable));
            records.iter().for_each(|(key, record)| came.count(app, key, record));
            if let Some(identity) = target {
                let app = app.clone();
                let take_in = move |overlay: &mut Overlay<'_>| {
                    let documents = Documents::new(&app);
                    let mut records = records.iter();
                    records.try_for_each(|(key, bytes)| {
                        documents.import_committed(overlay, key, bytes).map(drop)
                    })
                };
                identity.handle.edit(take_in).await.map_err(|error| api_error::internal(&error))?;
                identity.handle.invalidate_listeners();
            }
            progress(RestoreProgress {
                documents: came.records,
                documents_total: Some(checkpoint.documents),
                bytes: came.bytes,
                bytes_total: None,
                newest_ms,
            });
        }
    }
    came.missing = checkpoint.documents.saturating_sub(came.records);
    if came.records == 0 && came.missing > 0 {
        return Err(ApiError::new(Problem::DAMAGED, "none of the copy's documents is readable"));
    }
    Ok(came)
}

/// Reads the nodes and root chunks of a manifest. The target stores children before parents, as
/// the device that created them did.
pub(super) async fn read_manifest_tree(
    source: &mut Source,
    manifest: &Manifest,
    target: Option<&Identity>,
) -> Result<(), ApiError> {
    for chunk in &manifest.root_chunks {
        fetch(source, target, vec![*chunk]).await?;
    }
    let (mut links, mut visited, mut nodes) =
        (manifest.blocks.clone(), BTreeSet::new(), Vec::new());
    while !links.is_empty() {
        links.retain(|cid| cid.codec() == Codec::DagCbor && visited.insert(*cid));
        links.reverse();
        for cids in std::mem::take(&mut links).chunks(BLOCKS_AT_ONCE) {
            for block in fetch(source, None, cids.to_vec()).await? {
                let node = ManifestNode::read(&block.bytes).ok_or_else(|| {
                    ApiError::new(Problem::DAMAGED, "the checkpoint's manifest is malformed")
                })?;
                links.extend(node.blocks);
                nodes.push(block);
            }
        }
    }
    if let Some(identity) = target.filter(|_| !nodes.is_empty()) {
        nodes.reverse();
        identity.handle.keep(nodes).await?;
    }
    Ok(())
}

/// Blocks from this disk where an interrupted restore left them, else from the host.
async fn fetch(
    source: &mut Source,
    target: Option<&Identity>,
    wanted: Vec<Cid>,
) -> Result<Vec<Block>, ApiError> {
    let mut here = Vec::new();
    let mut missing = Vec::new();
    for cid in wanted {
        let block = match target {
            Some(identity) => identity.handle.block(cid).await?,
            None => None,
        };
        match block {
            Some(bytes) => here.push(Block { cid, bytes }),
            None => missing.push(cid),
        }
    }
    if missing.is_empty() {
        return Ok(here);
    }
    let count = missing.len();
    let blocks = source.blocks(missing).await?;
    if blocks.len() < count && !source.skips_damage {
        return Err(ApiError::new(Problem::DAMAGED, "the copy is missing checkpoint blocks"));
    }
    if let Some(identity) = target {
        identity.handle.keep(blocks.clone()).await?;
    }
    here.extend(blocks);
    Ok(here)
}
