//! Responds to the requests of a device that is new or lacks history.

use crate::checkpoint_sync::gap::origin_manifest;
use crate::checkpoint_sync::{CertifiedCheckpoint, Offer, Response};
use crate::checkpoints::prune::{certificate_at, stored_checkpoints};
use crate::logs::read::pack_order_of_one_set;
use crate::peers::is_full;
use crate::pins::read_block;
use crate::{Access, Effect, Manifest, Membership, Message, Order, Result, rows};
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use serde_bytes::ByteBuf;

/// The most blocks in one request. At the typical 2 KiB each, they fill one response.
pub const BLOCKS_PER_REQUEST: usize = 512;

/// A response ends with the block or signature that brings it to this size.
pub(crate) const RESPONSE_BYTES: usize = 1 << 20;

/// The sizes of history for which a peer offers a checkpoint.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct OfferPolicy {
    /// A shorter history replays in a fraction of a second.
    pub history_bytes_min: u64,
    /// A backfill needs temporary disk space for the history and a second index.
    pub history_bytes_max: u64,
    /// The checkpoint is an extra download, so the history must be this many times as large.
    pub checkpoint_multiple_min: u64,
}

impl Default for OfferPolicy {
    fn default() -> Self {
        Self {
            history_bytes_min: 4 << 20,
            history_bytes_max: 256 << 20,
            checkpoint_multiple_min: 2,
        }
    }
}

pub(crate) fn origin_from(
    members: &Membership,
    order: &Order,
    access: &Access,
    from: u64,
) -> Result<Option<Response>> {
    let mut covered = covered_checkpoints(members, order, access)?.into_iter().map(|(_, it)| it);
    let oldest = covered
        .find(|it| it.certificate.seen.i >= from && origin_manifest(members, order, it).is_some());
    Ok(oldest.map(|checkpoint| Response::Offer(Box::new(Offer { checkpoint, origin: None }))))
}

/// The certified checkpoints that this journal covers, oldest first.
pub(crate) fn covered_checkpoints(
    members: &Membership,
    order: &Order,
    access: &Access,
) -> Result<Vec<(Manifest, CertifiedCheckpoint)>> {
    let first = order.base_position().map_or(1, |base| base.i);
    let mut usable = Vec::new();
    for (cid, manifest) in stored_checkpoints(members, access)? {
        if manifest.seen.i >= first
            && let Some(certificate) = certificate_at(access, manifest.seen.i)?
            && certificate.seen == manifest.seen
            && let Some(bytes) = access.index.get(&rows::pin_key(&cid))?
        {
            usable.push((manifest, CertifiedCheckpoint { manifest: bytes.into(), certificate }));
        }
    }
    Ok(usable)
}

pub(crate) fn control_after(members: &Membership, height: u64) -> Response {
    let mut records = Vec::new();
    for record in members.control().iter_from(height.saturating_add(1)) {
        if is_full(&records) {
            break;
        }
        records.push(ByteBuf::from(record.to_bytes()));
    }
    Response::Control { records }
}

pub(crate) fn leading_blocks(access: &Access, cids: &[Cid]) -> Result<Option<Response>> {
    let (mut blocks, mut bytes) = (Vec::new(), 0);
    for cid in cids.iter().take(BLOCKS_PER_REQUEST) {
        let Some(block) = read_block(access, cid)? else { break };
        bytes += block.len();
        blocks.push(ByteBuf::from(block));
        if bytes >= RESPONSE_BYTES {
            break;
        }
    }
    Ok((!blocks.is_empty()).then_some(Response::Blocks { blocks }))
}

pub(crate) fn order_after(
    members: &Membership,
    order: &Order,
    access: &Access,
    device: DeviceId,
    after: u64,
) -> Result<Option<Response>> {
    if after >= order.end().i {
        return Ok(None);
    }
    let Some((entries, certificate)) = pack_order_of_one_set(members, access, after, None)? else {
        return Ok(None);
    };
    let mut sent = Vec::new();
    members.send_lost(access, device, &entries, &mut sent)?;
    let records = sent.into_iter().flat_map(|effect| match effect {
        Effect::Send(_, Message::Control { records }) => records,
        _ => Vec::new(),
    });
    Ok(Some(Response::Order { records: records.collect(), entries, certificate }))
}
