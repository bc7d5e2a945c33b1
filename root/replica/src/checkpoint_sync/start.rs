//! The new device's decisions: whether to start from a checkpoint, and which journal replaces its
//! own once the history is complete.

use crate::checkpoint_sync::{Backfill, CertifiedCheckpoint, Offer};
use crate::checkpoints::hand_out::checkpoint_base;
use crate::{Access, Base, BlockStream, Manifest, Membership, Order, ReplicaKeys, Result, rows};
use rhizome_block::{Block, Cid, Codec, peek_kind};
use rhizome_cluster::Certificate;
use rhizome_log::Index;

/// The verified history before the checkpoint at which a journal starts.
pub struct History {
    /// The checkpoint, and where the history starts.
    pub offer: Offer,
    /// The blocks from [`Backfill::take`], in their order.
    pub blocks: BlockStream,
}

impl History {
    /// `prefix`, which starts with a control record, followed by this history.
    #[must_use]
    pub fn after(self, prefix: BlockStream) -> BlockStream {
        // A replay holds back the newest entries until the next entry or control record. Repeating
        // a record after the order spares it from folding their events twice, first as pending.
        let (mut first, mut rest) = (prefix.blocks.peekable(), self.blocks.blocks.peekable());
        let mut record = first.peek().and_then(|block| block.as_ref().ok().cloned());
        let count = prefix.count + self.blocks.count + u64::from(record.is_some());
        let repeated = record.as_ref().map_or(0, |block| block.bytes.len() as u64);
        let history = std::iter::from_fn(move || {
            let is_event = |block: &Block| peek_kind(&block.bytes) == Some("event");
            let due =
                record.take_if(|_| rest.peek().is_none_or(|it| it.as_ref().is_ok_and(is_event)));
            due.map(Ok).or_else(|| rest.next())
        });
        let bytes = prefix.bytes + self.blocks.bytes + repeated;
        BlockStream { count, bytes, blocks: Box::new(first.chain(history)) }
    }
}

impl CertifiedCheckpoint {
    /// The manifest's block.
    #[must_use]
    pub fn manifest_block(&self) -> Block {
        Block { cid: Cid::of(Codec::DagCbor, &self.manifest), bytes: self.manifest.to_vec() }
    }
}

pub(crate) fn is_certified(members: &Membership, order: &Order, certificate: &Certificate) -> bool {
    !members.is_fenced(&certificate.seen) && order.verify_certificate(members, certificate).is_ok()
}

pub(crate) fn backfill(
    keys: &ReplicaKeys,
    members: &Membership,
    access: &Access,
    offer: &Offer,
) -> Result<Option<Backfill>> {
    let Some(end) = base_of(keys, members, access, &offer.checkpoint)? else { return Ok(None) };
    let certificate = offer.checkpoint.certificate.clone();
    Ok(match &offer.origin {
        None => Some(Backfill::new((members.order_start(), &[]), &end.logs, certificate)),
        Some(origin) => base_of(keys, members, access, origin)?
            .map(|origin| Backfill::new((origin.seen, &origin.logs), &end.logs, certificate)),
    })
}

/// The base in the encrypted root of a stored checkpoint.
pub(crate) fn base_of(
    keys: &ReplicaKeys,
    members: &Membership,
    access: &Access,
    checkpoint: &CertifiedCheckpoint,
) -> Result<Option<Base>> {
    let base = checkpoint_base(keys, members, access, &checkpoint.manifest_block().cid)?;
    Ok(base.filter(|base| base.seen == checkpoint.certificate.seen))
}

/// The blocks of a checkpoint that are known to be missing. Storing a manifest node can add more.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn missing_blocks(index: &dyn Index, manifest: &Manifest) -> Result<Vec<Cid>> {
    let mut missing = Vec::new();
    for cid in manifest.all_blocks_in(index)?.blocks {
        if index.get(&rows::block_key(&cid))?.is_none() {
            missing.push(cid);
        }
    }
    Ok(missing)
}
