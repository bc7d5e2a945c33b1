//! Bytes as a sealed tree of blocks that every device wants. All of this blocks its thread.

use crate::identity::Identity;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid, Link, tree};
use rhizome_replica::PinSet;
use rhizome_schema::BlobRef;
use rhizome_seal::{EpochSecret, seal_block};
use std::sync::Arc;
use tokio::runtime;

/// Bytes of sealed blocks that are made durable at once, so that a video needs little memory.
const KEEP_BYTES: usize = 16 << 20;

/// Longest name and media type in a reference.
const TEXT_BYTES_MAX: usize = 255;

/// Seals under one secret of an identity.
pub struct Sealer {
    identity: Arc<Identity>,
    runtime: runtime::Handle,
    secret: EpochSecret,
    _import: Arc<()>,
}

impl Sealer {
    /// Under the newest. Fails on a device without keys.
    pub fn new(identity: Arc<Identity>, runtime: runtime::Handle) -> Result<Self, ApiError> {
        let look = identity.handle.look(|replica, _| replica.keys().newest_secret().cloned());
        let secret = runtime.block_on(look)?.ok_or_else(|| {
            ApiError::new(Problem::LOCKED, "cannot store attachments: this device has no keys")
        })?;
        Ok(Self::under(identity, runtime, secret))
    }

    pub(super) fn under(
        identity: Arc<Identity>,
        runtime: runtime::Handle,
        secret: EpochSecret,
    ) -> Self {
        Self { _import: identity.collector.import_guard(), identity, runtime, secret }
    }

    /// Begins one tree.
    pub fn begin(&self) -> Sealing<'_> {
        let (cids, blocks) = (Vec::new(), Vec::new());
        let shelf = Shelf { secret: &self.secret, cids, blocks, bytes: 0, failed: None };
        Sealing { sealer: self, builder: tree::Builder::default(), shelf }
    }
}

/// One tree being built and kept.
pub struct Sealing<'a> {
    sealer: &'a Sealer,
    builder: tree::Builder,
    shelf: Shelf<'a>,
}

struct Shelf<'a> {
    secret: &'a EpochSecret,
    cids: Vec<Cid>,
    blocks: Vec<Block>,
    bytes: usize,
    failed: Option<ApiError>,
}

impl Shelf<'_> {
    fn seal(&mut self, plain: &[u8]) -> Link {
        let sealed = seal_block(self.secret, plain);
        let link = sealed.link();
        self.bytes += sealed.bytes.len();
        self.cids.push(sealed.cid);
        self.blocks.push(Block { cid: sealed.cid, bytes: sealed.bytes });
        link
    }
}

impl Sealing<'_> {
    /// Takes the next bytes. What goes wrong is told at the end.
    pub fn push(&mut self, piece: &[u8]) {
        let Self { builder, shelf, .. } = self;
        builder.push(piece, &mut |plain| shelf.seal(plain));
        if self.shelf.bytes >= KEEP_BYTES {
            self.keep();
        }
    }

    /// Makes what was sealed so far durable.
    fn keep(&mut self) {
        self.shelf.bytes = 0;
        let blocks = std::mem::take(&mut self.shelf.blocks);
        if self.shelf.failed.is_none()
            && let Err(error) =
                self.sealer.runtime.block_on(self.sealer.identity.handle.keep(blocks))
        {
            self.shelf.failed = Some(error.into());
        }
    }

    /// Keeps the tree, and has every device want it. A name that is too long is left out.
    pub fn finish(mut self, media_type: &str, name: Option<String>) -> Result<BlobRef, ApiError> {
        let Self { builder, shelf, .. } = &mut self;
        let built = std::mem::take(builder).finish(&mut |plain| shelf.seal(plain));
        if let Some(failed) = self.shelf.failed {
            return Err(failed);
        }
        let mut cids = self.shelf.cids;
        cids.sort_unstable();
        cids.dedup();
        let set = PinSet::attachment(cids, self.shelf.blocks);
        self.sealer.runtime.block_on(self.sealer.identity.handle.pin(set))?;
        let media_type = match media_type.len() <= TEXT_BYTES_MAX {
            true => media_type.to_owned(),
            false => "application/octet-stream".to_owned(),
        };
        Ok(BlobRef {
            link: built.link.cid,
            key: built.link.key,
            bytes: built.bytes,
            depth: built.depth,
            media_type,
            name: name.filter(|name| name.len() <= TEXT_BYTES_MAX),
        })
    }
}
