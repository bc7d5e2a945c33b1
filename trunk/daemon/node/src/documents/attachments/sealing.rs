//! Bytes as a sealed tree of blocks that every device wants. All of this blocks its thread.

use super::Leftovers;
use crate::file_cache::list_directory_only;
use crate::identity::Identity;
use crate::{AskError, api_error};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid, Link, tree};
use rhizome_home::blocking::block_in_place;
use rhizome_replica::{Command, Discard, Outcome, PinSet, block_location};
use rhizome_schema::BlobRef;
use rhizome_seal::{EpochSecret, SealBlock, seal_block};
use std::collections::BTreeMap;
use std::mem::take;
use std::sync::{Arc, mpsc};
use tokio::runtime;

/// Bytes of sealed blocks that are made durable at once, so that a video needs little memory.
const KEEP_BYTES: usize = 16 << 20;

/// Longest name and media type in a reference.
const TEXT_BYTES_MAX: usize = 255;

/// A constructor of [`PinSet`].
type NewSet = fn(Vec<Cid>, Vec<Block>) -> PinSet;

/// Seals under one secret of an identity.
#[derive(Clone)]
pub struct Sealer {
    identity: Arc<Identity>,
    runtime: runtime::Handle,
    secret: EpochSecret,
    seal: SealBlock,
    leftovers: Option<Leftovers>,
    _import: Arc<()>,
}

impl Sealer {
    /// Under the newest. Fails on a device without keys.
    pub fn new(identity: Arc<Identity>, runtime: runtime::Handle) -> Result<Self, ApiError> {
        let look = identity.handle.look(|replica, _| replica.keys().newest_secret().cloned());
        let secret = runtime.block_on(look)?.ok_or_else(|| {
            ApiError::new(Problem::LOCKED, "cannot store attachments: this device has no keys")
        })?;
        Ok(Self::under(identity, runtime, secret, seal_block))
    }

    pub(super) fn under(
        identity: Arc<Identity>,
        runtime: runtime::Handle,
        secret: EpochSecret,
        seal: SealBlock,
    ) -> Self {
        Self {
            _import: identity.collector.import_guard(),
            identity,
            runtime,
            secret,
            seal,
            leftovers: None,
        }
    }

    /// Records everything that it stores in `leftovers`.
    #[must_use]
    pub fn tracked_by(self, leftovers: Leftovers) -> Self {
        Self { leftovers: Some(leftovers), ..self }
    }

    /// Begins the pin set of an ordinary attachment.
    pub fn begin(&self) -> Sealing {
        self.begin_as(PinSet::attachment)
    }

    /// Begins a pin set of the kind that `new_set` creates, such as [`PinSet::files`].
    pub fn begin_as(&self, new_set: NewSet) -> Sealing {
        let (builder, shelf) = Default::default();
        Sealing { sealer: self.clone(), builder, shelf, new_set, file_start: 0 }
    }

    /// Like [`Self::begin_as`], for files that stay in a synced directory. Their chunks are not
    /// stored; see [`list_directory_only`].
    pub fn begin_directory_only(&self, new_set: NewSet) -> Sealing {
        let mut sealing = self.begin_as(new_set);
        sealing.shelf.is_directory_only = true;
        sealing
    }
}

/// A pin set in the making. Several files may share it, and then share one group commit and one
/// offer to each peer.
pub struct Sealing {
    sealer: Sealer,
    builder: tree::Builder,
    shelf: Shelf,
    new_set: NewSet,
    /// How many of the set's blocks belong to earlier files.
    file_start: usize,
}

#[derive(Default)]
struct Shelf {
    /// Whether only tree nodes are stored, which locate the chunks in their file.
    is_directory_only: bool,
    cids: Vec<Cid>,
    /// The last blocks of `cids`, which are not durable yet.
    blocks: Vec<Block>,
    bytes: usize,
    /// The size of each block, including those of discarded files.
    sizes: BTreeMap<Cid, u64>,
    failed: Option<ApiError>,
    /// The result of storing the previous blocks, which goes on while the next are encrypted.
    storing: Option<mpsc::Receiver<Result<Outcome, AskError>>>,
    /// The durable blocks that were not stored before.
    added: Vec<Cid>,
    /// Protect the durable blocks that an evictable set also lists.
    leases: Vec<crate::file_cache::Lease>,
}

impl Shelf {
    fn seal(&mut self, sealer: &Sealer, plain: &[u8]) -> Link {
        let sealed = (sealer.seal)(&sealer.secret, plain);
        let link = sealed.link();
        self.cids.push(sealed.cid);
        self.sizes.insert(sealed.cid, sealed.bytes.len() as u64);
        if !self.is_directory_only || tree::node_links(sealed.cid, plain).is_ok() {
            self.bytes += sealed.bytes.len();
            self.blocks.push(Block { cid: sealed.cid, bytes: sealed.bytes });
        }
        link
    }
}

impl Drop for Shelf {
    /// The clean-up of a failed import must find all blocks stored.
    fn drop(&mut self) {
        drop(self.storing.take().map(|storing| block_in_place(|| storing.recv())));
    }
}

impl Sealing {
    /// Takes the next bytes. What goes wrong is told at the end.
    pub fn push(&mut self, piece: &[u8]) {
        let Self { builder, shelf, sealer, .. } = self;
        builder.push(piece, &mut |plain| shelf.seal(sealer, plain));
        if self.shelf.bytes >= KEEP_BYTES {
            self.keep();
        }
    }

    /// Waits until the previous blocks are durable.
    fn await_stored(&mut self) {
        let Some(storing) = self.shelf.storing.take() else { return };
        let stored = storing.recv().map_err(|error| api_error::internal(&error));
        if let Err(error) = stored.and_then(|stored| Ok(stored?)) {
            self.shelf.failed = Some(error);
        }
    }

    /// Starts to store what was sealed so far.
    fn keep(&mut self) {
        self.await_stored();
        self.shelf.bytes = 0;
        let blocks = take(&mut self.shelf.blocks);
        let mut cids = Vec::from_iter(blocks.iter().map(|block| block.cid));
        self.shelf.leases.push(self.sealer.identity.file_cache.lease(&cids));
        let index = self.sealer.identity.handle.index();
        cids.retain(|cid| matches!(block_location(index, cid), Ok(None)));
        self.shelf.added.extend(&cids);
        if let Some(leftovers) = &self.sealer.leftovers {
            leftovers.add_blocks(cids.into_iter());
        }
        if self.shelf.failed.is_none() {
            let (handle, (stored, storing)) =
                (self.sealer.identity.handle.clone(), mpsc::channel());
            let _runtime = self.sealer.runtime.enter();
            self.sealer.identity.tasks().spawn(async move {
                drop(stored.send(handle.command(Command::KeepEncrypted(blocks)).await));
            });
            self.shelf.storing = Some(storing);
        }
    }

    /// Whether blocks could not be stored, so that [`Self::pin`] will fail.
    pub const fn has_failed(&self) -> bool {
        self.shelf.failed.is_some()
    }

    /// Keeps the tree, and has every device want it. A name that is too long is left out.
    pub fn finish(mut self, media_type: &str, name: Option<String>) -> Result<BlobRef, ApiError> {
        let blob = self.end_file(media_type, name);
        self.pin().map(|()| blob)
    }

    /// Ends the current file. The reference is valid once [`Self::pin`] has succeeded.
    pub fn end_file(&mut self, media_type: &str, name: Option<String>) -> BlobRef {
        let Self { builder, shelf, sealer, .. } = self;
        let built = take(builder).finish(&mut |plain| shelf.seal(sealer, plain));
        self.file_start = self.shelf.cids.len();
        let media_type = match media_type.len() <= TEXT_BYTES_MAX {
            true => media_type.to_owned(),
            false => "application/octet-stream".to_owned(),
        };
        BlobRef {
            link: built.link.cid,
            key: built.link.key,
            bytes: built.bytes,
            depth: built.depth,
            media_type,
            name: name.filter(|name| name.len() <= TEXT_BYTES_MAX),
        }
    }

    /// Deletes the blocks that were stored for a set that will not be pinned. After a failure they
    /// stay until the next prune.
    pub fn abandon(&mut self) {
        self.await_stored();
        let (handle, blocks) = (&self.sealer.identity.handle, take(&mut self.shelf.added));
        if blocks.is_empty() {
            return;
        }
        let _reserve = handle.store().borrow_reserve();
        let discard = Command::Discard(Box::new(Discard { sets: Vec::new(), blocks }));
        if let Err(error) = self.sealer.runtime.block_on(handle.command(discard)) {
            tracing::debug!(%error, "cannot delete an abandoned upload");
        }
    }

    /// Leaves the current file out of the set.
    pub fn discard_file(&mut self) {
        let Shelf { cids, blocks, bytes, .. } = &mut self.shelf;
        blocks.truncate(blocks.len().saturating_sub(cids.len() - self.file_start));
        cids.truncate(self.file_start);
        *bytes = blocks.iter().map(|block| block.bytes.len()).sum();
        self.builder = tree::Builder::default();
    }

    /// Makes the ended files durable, and offers them to the other devices.
    ///
    /// # Errors
    ///
    /// Fails if a block or the manifest cannot be stored.
    pub fn pin(mut self) -> Result<(), ApiError> {
        self.await_stored();
        let (mut cids, blocks) = (take(&mut self.shelf.cids), take(&mut self.shelf.blocks));
        let Shelf { ref sizes, is_directory_only, .. } = self.shelf;
        if let Some(failed) = self.shelf.failed.clone() {
            return Err(failed);
        }
        if !cids.is_empty() {
            cids.sort_unstable();
            cids.dedup();
            let mut set = (self.new_set)(cids.clone(), blocks);
            set.state_bytes(cids.iter().filter_map(|cid| sizes.get(cid)).sum());
            if is_directory_only {
                let Sealer { identity, runtime, .. } = &self.sealer;
                return runtime.block_on(list_directory_only(identity, set));
            }
            let outcome = self.sealer.runtime.block_on(self.sealer.identity.handle.pin(set))?;
            if let (Some(leftovers), Outcome::Pinned { manifest }) =
                (&self.sealer.leftovers, outcome)
            {
                leftovers.add_set(manifest, cids);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Node, PodOptions};

    #[tokio::test(flavor = "multi_thread")]
    async fn an_abandoned_set_deletes_only_the_blocks_that_it_added() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("ana", "laptop", rhizome_identity::DeviceKind::Laptop);
        tokio::task::block_in_place(|| {
            let sealer = Sealer::new(identity.unwrap(), runtime::Handle::current()).unwrap();
            let [_, mut second] = [1, 2].map(|files| {
                let mut sealing = sealer.begin();
                for byte in 0..files {
                    sealing.push(&[byte]);
                    sealing.end_file("", None);
                }
                sealing.keep();
                sealing.await_stored();
                sealing
            });
            second.abandon();
            let index = sealer.identity.handle.index();
            let stored = second.shelf.cids.iter().map(|cid| block_location(index, cid).unwrap());
            assert_eq!(Vec::from_iter(stored.map(|it| it.is_some())), [true, false]);
        });
        node.stop().await;
    }
}
