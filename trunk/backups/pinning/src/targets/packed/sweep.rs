//! Releases packed blocks. A pack is deleted only after its live blocks are durable elsewhere.

use super::Packed;
use crate::targets::Target;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid, Codec};
use rhizome_pin::{PackBuilder, PackEntry, PackName};
use std::collections::BTreeSet;

/// Packs that are rewritten before they are deleted. This bounds the additional space: 256 MiB.
const GROUP_PACKS: usize = 32;

/// Copies live blocks into new packs.
struct Rewriter<'a> {
    packed: &'a Packed,
    builder: PackBuilder,
    copied: BTreeSet<Cid>,
    /// A new pack with the same blocks as an old one has its name, and must not be deleted.
    written: BTreeSet<PackName>,
    /// The name, size and hash of each new pack that has not been read back.
    unverified: Vec<(PackName, usize, Cid)>,
}

impl Packed {
    /// Roots go first, so that an interruption leaves no backup without its blocks.
    pub(super) async fn sweep(&self, live: &BTreeSet<Cid>, is_exact: bool) -> Result<(), ApiError> {
        self.store.retain(live).await?;
        self.reload().await?;
        let sweep = self.state().catalog.sweep(live, is_exact);
        self.store.delete_packs(&sweep.delete).await?;
        let (builder, copied, written, unverified) = Default::default();
        let mut rewriter = Rewriter { packed: self, builder, copied, written, unverified };
        for group in sweep.rewrite.chunks(GROUP_PACKS) {
            let mut replaced = Vec::new();
            for (name, bytes, entries) in group {
                rewriter.copy(*name, *bytes, entries).await?;
                replaced.push(*name);
            }
            rewriter.finish_group().await?;
            replaced.retain(|name| !rewriter.written.contains(name));
            self.store.delete_packs(&replaced).await?;
        }
        self.state().is_current = false;
        Ok(())
    }
}

impl Rewriter<'_> {
    /// Drops a block only if a second read finds no intact copy. The next audit then misses it.
    async fn copy(
        &mut self,
        name: PackName,
        bytes: usize,
        entries: &[PackEntry],
    ) -> Result<(), ApiError> {
        let pack = self.packed.read_whole(name, bytes).await?.unwrap_or_default();
        for PackEntry { cid, range } in entries {
            if !self.copied.insert(*cid) {
                continue;
            }
            let bytes = match pack.get(range.clone()).filter(|bytes| cid.names(bytes)) {
                Some(bytes) => Some(bytes.to_vec()),
                None => self.packed.get_intact(*cid).await?,
            };
            let full = bytes.and_then(|bytes| self.builder.push(Block { cid: *cid, bytes }));
            self.write(full).await?;
        }
        Ok(())
    }

    async fn write(&mut self, pack: Option<(PackName, Vec<u8>)>) -> Result<(), ApiError> {
        let Some((name, bytes)) = pack else { return Ok(()) };
        self.written.insert(name);
        self.unverified.push((name, bytes.len(), Cid::of(Codec::Raw, &bytes)));
        self.packed.put_pack((name, bytes)).await
    }

    /// Makes the new packs durable, and reads them back: they are about to be the only copy.
    async fn finish_group(&mut self) -> Result<(), ApiError> {
        let last = self.builder.finish();
        self.write(last).await?;
        self.packed.store.flush().await?;
        for (name, bytes, hash) in std::mem::take(&mut self.unverified) {
            if !self.packed.read_whole(name, bytes).await?.is_some_and(|it| hash.names(&it)) {
                let message = "a rewritten pack is missing or corrupt; check the target's storage";
                return Err(ApiError::new(Problem::PIN_DAMAGED, message));
            }
        }
        Ok(())
    }
}
