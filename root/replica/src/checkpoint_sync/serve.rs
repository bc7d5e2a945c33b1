//! Responds to the requests of a device that is new or lacks history.

use super::{CertifiedCheckpoint, Offer, Request, Response};
use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::peers::is_full;
use crate::peers::message::Message;
use crate::pins::manifest::Manifest;
use crate::replica::Replica;
use crate::rows::{self, BlockRow};
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use serde_bytes::ByteBuf;

/// The most blocks in one request. At the typical 2 KiB each, they fill one response.
pub const BLOCKS_PER_REQUEST: usize = 512;

/// A response ends with the block or signature that brings it to this size.
const RESPONSE_BYTES: usize = 1 << 20;

/// The sizes of history for which a peer offers a checkpoint.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct OfferPolicy {
    /// A shorter history replays in a fraction of a second.
    pub history_bytes_min: u64,
    /// A backfill holds the history in memory, whereas a sync session streams it.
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

impl Replica {
    /// The response to a checkpoint sync request from `device`.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn serve_checkpoint_sync(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        request: &Request,
        policy: OfferPolicy,
    ) -> Result<Response, ReplicaError> {
        let state = self.control.state();
        if !state.is_live(&device) || self.is_keyless(&device) {
            return Ok(Response::Unavailable);
        }
        let response = match request {
            Request::Offer | Request::Control { .. } if state.is_space() => None,
            Request::Origin { from } => self.origin_from(access, *from)?,
            Request::Offer => self.make_offer(access, policy)?.map(Box::new).map(Response::Offer),
            Request::Control { after } => Some(self.control_after(*after)),
            Request::Blocks { cids } => self.leading_blocks(access, cids)?,
            Request::Order { after } => self.order_after(access, device, *after)?,
            Request::Run { log, after, until } if after < until && *after < self.held(log) => {
                let run = self.pack_about(access, log, *after, (RESPONSE_BYTES, *until))?;
                run.map(Box::new).map(Response::Run)
            }
            Request::Run { .. } => None,
        };
        Ok(response.unwrap_or(Response::Unavailable))
    }

    fn make_offer(
        &self,
        access: &Access<'_, '_>,
        policy: OfferPolicy,
    ) -> Result<Option<Offer>, ReplicaError> {
        let history_bytes = self.logs.values().map(|log| log.row.bytes).sum::<Option<u64>>();
        let sizes = policy.history_bytes_min..=policy.history_bytes_max;
        // A replica that knows of a forked log cannot add history in the background.
        let Some(history_bytes) =
            history_bytes.filter(|bytes| sizes.contains(bytes) && !self.forks.has_any())
        else {
            return Ok(None);
        };
        let mut usable = self.covered_checkpoints(access)?;
        usable.retain(|(manifest, _)| self.vouches_for_checkpoints(&manifest.author));
        let (origin, newer) = match (self.base_place(), usable.split_first()) {
            (Some(_), Some(((_, oldest), newer))) => (Some(oldest.clone()), newer),
            _ => (None, &usable[..]),
        };
        for (manifest, checkpoint) in newer.iter().rev() {
            let is_newer = origin.as_ref().is_none_or(|it| it.certificate.seen < manifest.seen);
            let is_attested = self.is_attested_by_earlier_devices(&manifest.seen);
            if is_newer && is_attested && self.is_final(access, &manifest.seen)? {
                let bytes_min = stored_bytes(access, manifest)? * policy.checkpoint_multiple_min;
                let offer = Offer { checkpoint: checkpoint.clone(), origin };
                return Ok((history_bytes >= bytes_min).then_some(offer));
            }
        }
        Ok(None)
    }

    fn origin_from(
        &self,
        access: &Access<'_, '_>,
        from: u64,
    ) -> Result<Option<Response>, ReplicaError> {
        let mut covered = self.covered_checkpoints(access)?.into_iter().map(|(_, it)| it);
        let oldest =
            covered.find(|it| it.certificate.seen.i >= from && self.origin_manifest(it).is_some());
        Ok(oldest.map(|checkpoint| Response::Offer(Box::new(Offer { checkpoint, origin: None }))))
    }

    /// The certified checkpoints that this journal covers, oldest first.
    pub(super) fn covered_checkpoints(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Vec<(Manifest, CertifiedCheckpoint)>, ReplicaError> {
        let first = self.base_place().map_or(1, |base| base.i);
        let mut usable = Vec::new();
        for (cid, manifest) in self.checkpoints(access)? {
            if manifest.seen.i >= first
                && let Some(certificate) = self.certificate_at(access, manifest.seen.i)?
                && certificate.seen == manifest.seen
                && let Some(bytes) = access.index.get(&rows::pin_key(&cid))?
            {
                usable
                    .push((manifest, CertifiedCheckpoint { manifest: bytes.into(), certificate }));
            }
        }
        Ok(usable)
    }

    fn control_after(&self, height: u64) -> Response {
        let mut records = Vec::new();
        for record in self.control.iter_from(height.saturating_add(1)) {
            if is_full(&records) {
                break;
            }
            records.push(ByteBuf::from(record.to_bytes()));
        }
        Response::Control { records }
    }

    fn leading_blocks(
        &self,
        access: &Access<'_, '_>,
        cids: &[Cid],
    ) -> Result<Option<Response>, ReplicaError> {
        let (mut blocks, mut bytes) = (Vec::new(), 0);
        for cid in cids.iter().take(BLOCKS_PER_REQUEST) {
            let Some(block) = self.block(access, cid)? else { break };
            bytes += block.len();
            blocks.push(ByteBuf::from(block));
            if bytes >= RESPONSE_BYTES {
                break;
            }
        }
        Ok((!blocks.is_empty()).then_some(Response::Blocks { blocks }))
    }

    fn order_after(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        after: u64,
    ) -> Result<Option<Response>, ReplicaError> {
        if after >= self.order.end.i {
            return Ok(None);
        }
        let Some((entries, certificate)) = self.pack_order_of_one_set(access, after)? else {
            return Ok(None);
        };
        let mut sent = Vec::new();
        self.send_lost(access, device, &entries, &mut sent)?;
        let records = sent.into_iter().flat_map(|effect| match effect {
            Effect::Send(_, Message::Control { records }) => records,
            _ => Vec::new(),
        });
        Ok(Some(Response::Order { records: records.collect(), entries, certificate }))
    }
}

fn stored_bytes(access: &Access<'_, '_>, manifest: &Manifest) -> Result<u64, ReplicaError> {
    let mut bytes = 0;
    for cid in manifest.all_blocks(access)?.blocks {
        let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(&cid))?;
        bytes += row.map_or(0, |row| u64::from(row.location.bytes));
    }
    Ok(bytes)
}
