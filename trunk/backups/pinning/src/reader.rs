//! Reads single attachments from a target, so that a few files need no whole download.

use crate::audit::{fetch, fetch_all};
use crate::export::{Scope, download};
use crate::targets::{Namespace, REQUESTS_MAX, Target, redact};
use crate::{Events, history};
use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use rhizome_api::pin::{PinExportAnswer, PinExportRequest, PinLocation};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_block::tree::{TreeRef, Walk};
use rhizome_block::{BLOCK_BYTES_MAX, Cid, Link};
use rhizome_node::identity::membership::parse_kit;
use rhizome_schema::BlobRef;
use rhizome_seal::decrypt_block;
use std::sync::Arc;

/// Read access to one backup at a target. It never writes there.
pub struct PinReader {
    location: PinLocation,
    /// The blocks of the device that made the backup.
    own: Arc<dyn Target>,
    /// The blocks of the other devices: those of some spaces, and second copies.
    others: Vec<Arc<dyn Target>>,
    left_out: u64,
}

impl PinReader {
    /// Chooses a backup as `pin.export` does, and downloads it without its attachments. Call
    /// it from a spawned task, because it blocks in place.
    ///
    /// # Errors
    ///
    /// Fails if the words are invalid, the target is unavailable, or it has no such backup.
    pub fn open<'a>(
        location: &'a PinLocation,
        words: &'a Secret,
        request: &'a PinExportRequest,
        events: Events,
    ) -> BoxFuture<'a, Result<(Self, PinExportAnswer), ApiError>> {
        let opened = async move {
            let namespace = Namespace::new(&parse_kit(words)?.root().public(), String::new());
            let all = history::read(location, &namespace).await?;
            let found = all.clone();
            let answer =
                download(location, &namespace, all, request, Scope::Documents, &events).await?;
            let chosen = found.iter().find(|it| {
                (&it.backup.root, &it.backup.device) == (&answer.backup.root, &answer.backup.device)
            });
            let chosen = chosen.expect("the download is one of the candidates");
            let (own, mut others) = (Arc::clone(&chosen.target), Vec::new());
            for target in found.iter().map(|it| &it.target) {
                if !others.iter().chain([&own]).any(|known| Arc::ptr_eq(known, target)) {
                    others.push(Arc::clone(target));
                }
            }
            let left_out = chosen.head.clone()?.left_out;
            Ok((Self { location: location.clone(), own, others, left_out }, answer))
        };
        Box::pin(async move { opened.await.map_err(|error| redact(error, location)) })
    }

    /// Whether the backup omits attachments, unsaved files or spaces.
    #[must_use]
    pub const fn is_incomplete(&self) -> bool {
        self.left_out > 0
    }

    /// Decrypts an attachment, and passes its chunks to `sink` in order.
    ///
    /// # Errors
    ///
    /// Fails if a block is missing or corrupt, if the target is unavailable, or if `sink` fails.
    pub async fn read(
        &self,
        blob: &BlobRef,
        sink: &mut (dyn FnMut(&[u8]) -> Result<(), ApiError> + Send),
    ) -> Result<(), ApiError> {
        let malformed = |error| ApiError::from_error(Problem::PIN_DAMAGED, &error);
        let redacted = |error| redact(error, &self.location);
        let link = Link { cid: blob.link, key: blob.key };
        let tree = TreeRef { link, bytes: blob.bytes, depth: blob.depth };
        let mut walk = Walk::new(tree, u64::MAX).map_err(malformed)?;
        while !walk.is_done() {
            let mut fetched = fetch_all(&*self.own, walk.wanted(REQUESTS_MAX));
            while let Some((cid, block)) = fetched.try_next().await.map_err(redacted)? {
                let block = match block {
                    Some(block) => block,
                    None => self.other_copy(cid).await.map_err(redacted)?,
                };
                // The target has verified the hash.
                let supplied = walk.supply(&cid, &block, &mut |link, sealed| {
                    Ok(decrypt_block(&link.key, sealed.to_vec(), BLOCK_BYTES_MAX)?)
                });
                supplied.map_err(malformed)?;
                while let Some(chunk) = walk.next_chunk() {
                    sink(&chunk)?;
                }
            }
        }
        Ok(())
    }

    async fn other_copy(&self, cid: Cid) -> Result<Vec<u8>, ApiError> {
        for target in &self.others {
            if let (_, Some(block)) = fetch(&**target, cid).await? {
                return Ok(block);
            }
        }
        Err(ApiError::new(Problem::PIN_DAMAGED, "the backup has no intact copy of its contents"))
    }
}
