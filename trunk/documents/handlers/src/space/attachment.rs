//! Copies an attachment between an identity and a space. Its reference holds its key, so the
//! encrypted blocks are copied as they are and the reference stays valid.

use super::Spaces;
use crate::Platform;
use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::{TreeRef, Walk};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Link};
use rhizome_replica::PinSet;
use rhizome_schema::{BLOB_KEY, BlobRef};
use rhizome_seal::open_block;
use serde_json::Value as Json;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const BLOCKS_PER_ROUND: usize = 4;

/// How long to wait for blocks that only other devices have.
const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

/// The attachment references anywhere in a request, including the operands of transforms.
pub(super) fn references(json: &Json) -> Vec<BlobRef> {
    match json {
        Json::Object(fields) if fields.contains_key(BLOB_KEY) => {
            let value = rhizome_request::value(json).ok();
            Vec::from_iter(value.and_then(|value| BlobRef::from_value(&value).ok()))
        }
        Json::Object(fields) => fields.values().flat_map(references).collect(),
        Json::Array(items) => items.iter().flat_map(references).collect(),
        _ => Vec::new(),
    }
}

impl Spaces<'_> {
    /// Copies each attachment that `to` lacks from the first of `sources` that stores it.
    pub(super) async fn copy_missing(
        &self,
        blobs: &[BlobRef],
        sources: &[Arc<dyn Platform>],
        to: &dyn Platform,
    ) -> Result<(), ApiError> {
        let mut stored = to.stored_attachments(&Vec::from_iter(blobs.iter().map(|it| it.link)))?;
        for blob in blobs {
            for from in sources {
                if from.id() != to.id()
                    && !stored.contains(&blob.link)
                    && (matches!(self.platform().block(&**from, blob.link).await, Ok(Some(_)))
                        || !from.stored_attachments(&[blob.link])?.is_empty())
                {
                    self.copy_attachment(blob, &**from, to).await?;
                    stored.insert(blob.link);
                }
            }
        }
        Ok(())
    }

    pub(super) async fn copy_attachment(
        &self,
        blob: &BlobRef,
        from: &dyn Platform,
        to: &dyn Platform,
    ) -> Result<(), ApiError> {
        let missing = || {
            let name = blob.name.as_deref().unwrap_or("(unnamed)");
            let hint =
                "connect a device that has it, or remove it from its document, then try again";
            ApiError::new(Problem::PRECONDITION, format!("attachment `{name}` is not available"))
                .hint(hint)
        };
        let (platform, link) = (self.platform(), Link { cid: blob.link, key: blob.key });
        let tree = Walk::new(TreeRef { link, bytes: blob.bytes, depth: blob.depth }, u64::MAX);
        let (mut tree, mut cids) =
            (tree.map_err(|error| missing().caused_by(&error))?, BTreeSet::new());
        while !tree.is_done() {
            let (wanted, mut blocks) = (tree.wanted(BLOCKS_PER_ROUND), Vec::new());
            from.timeout(FETCH_TIMEOUT, platform.fetch(from, &wanted)).await;
            for cid in wanted {
                let bytes = platform.block(from, cid).await?.ok_or_else(missing)?;
                let supplied = tree.supply(&cid, &bytes, &mut |link, encrypted| {
                    Ok(open_block(&link.cid, &link.key, encrypted, BLOCK_BYTES_MAX)?)
                });
                supplied.map_err(|error| missing().caused_by(&error))?;
                blocks.extend(cids.insert(cid).then_some(Block { cid, bytes }));
            }
            while tree.next_chunk().is_some() {}
            platform.keep(to, blocks).await?;
        }
        platform.pin(to, PinSet::attachment(cids.into_iter().collect(), Vec::new())).await
    }
}
