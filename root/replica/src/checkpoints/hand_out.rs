//! Hosts serve checkpoints: to devices that need pruned history, and to browsers, which keep their
//! journal in memory.
//!
//! The host is not trusted. The receiver reads the base from the encrypted root that a device
//! signed, and decides for itself whether to give up its local history for it.

use crate::Feature;
use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::Base;
use crate::checkpoints::bootstrap::{JournalBase, JournalStart};
use crate::input::{CloseReason, Effect};
use crate::peers::message::Message;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows;
use rhizome_block::{Block, Cid, Codec, decode_own};
use rhizome_cluster::Certificate;
use rhizome_identity::{ControlBody, ControlRecord, DeviceId, DeviceKind, Dormant};
use serde::Deserialize;

/// A browser replaces its history with a host's checkpoint once it holds this many events.
const BROWSER_EVENTS_MAX: u64 = 10_000;

/// The part of a checkpoint's root that the replica understands.
#[derive(Deserialize)]
struct CheckpointRoot {
    base: Base,
}

impl Replica {
    /// On a host, sends a checkpoint to a peer that has just connected, if it can use one.
    pub(crate) fn hand_out(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(peer) = self.peers.get(&device).filter(|peer| !peer.shown_base) else {
            return Ok(());
        };
        let is_served = !self.is_keyless(&device) && self.supports(&device, Feature::Release);
        if self.keys.can_read() || !is_served {
            return Ok(());
        }
        let (is_browser, is_stranded) = (self.is_browser(&device), self.is_stranded(&device));
        let required = is_stranded || is_browser && peer.order_end.i == 0;
        let events = self.logs.values().map(|log| log.row.held_seq()).fold(0, u64::saturating_add);
        if !(required || is_browser && events >= BROWSER_EVENTS_MAX) {
            return Ok(());
        }
        let mut chosen = None;
        for (cid, manifest) in self.checkpoints(access)? {
            let Some(certificate) = self.certificate_at(access, manifest.seen.i)? else { continue };
            if certificate.seen != manifest.seen || !self.vouches_for_checkpoints(&manifest.author)
            {
                continue;
            }
            // The oldest one preserves the most history, and the newest needs the least memory.
            if is_stranded && chosen.is_none()
                || is_browser && self.is_attested_by_pods(access, &manifest)?
            {
                chosen = Some((cid, certificate));
            }
        }
        if let Some((cid, certificate)) = chosen
            && let Some(manifest) = access.index.get(&rows::pin_key(&cid))?
            && let Some(peer) = self.peers.get_mut(&device)
        {
            peer.shown_base = true;
            let message = Message::Checkpoint { manifest: manifest.into(), certificate, required };
            effects.push(Effect::Send(device, message));
        }
        Ok(())
    }

    /// Whether a peer lacks entries or events that precede this journal.
    pub(crate) fn is_stranded(&self, device: &DeviceId) -> bool {
        self.peers.get(device).zip(self.base_place()).is_some_and(|(peer, base)| {
            let mut logs = self.logs.iter();
            let lacks_events = logs.any(|(log, state)| peer.session.theirs(log) < state.row.floor);
            peer.greeted && (peer.order_at < base.i || lacks_events)
        })
    }

    fn is_attested_by_pods(
        &self,
        access: &Access<'_, '_>,
        manifest: &Manifest,
    ) -> Result<bool, ReplicaError> {
        let missing = self.not_sealed_since(access, &manifest.seen)?;
        Ok(missing.iter().all(|one| self.is_browser(one))
            && self.is_final(access, &manifest.seen)?)
    }

    fn is_browser(&self, device: &DeviceId) -> bool {
        let device = self.control.state().device(device);
        device.is_some_and(|one| one.certificate.body().kind == DeviceKind::Browser)
    }

    /// A removed device could forge a checkpoint for a host, and an app controls a browser.
    pub(crate) fn vouches_for_checkpoints(&self, author: &DeviceId) -> bool {
        self.control.state().is_custodian(author) && !self.is_browser(author)
    }

    /// Handles a checkpoint from a host.
    pub(crate) fn take_checkpoint(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        (bytes, certificate): (&[u8], Certificate),
        required: bool,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let manifest = Manifest::read(bytes).ok().filter(|manifest| {
            manifest.purpose == PinPurpose::Snapshot && manifest.seen == certificate.seen
        });
        let Some(manifest) = manifest else {
            effects.push(Effect::Close(from, CloseReason::Misbehaved));
            return Ok(());
        };
        if !self.vouches_for_checkpoints(&manifest.author) || !self.gives_up_history(required) {
            // A control record or a release may change the decision.
            self.retry_after_control.extend(required.then_some(from));
            return self.compare_base(access, from, &certificate, effects);
        }
        if !self.keys.can_read() || !self.may_start_at(access, from, &certificate, true, effects)? {
            return Ok(());
        }
        let block = Block { cid: Cid::of(Codec::DagCbor, bytes), bytes: bytes.to_vec() };
        let (journal_base, seen) = (JournalBase::Checkpoint(block.cid), manifest.seen);
        self.fetch_set(access, from, block, &manifest, effects)?;
        self.journal_start =
            Some(JournalStart { journal_base, seen, certificate: Some(certificate) });
        self.forks.checkpointed.clear();
        self.begin_if_whole(access, effects)
    }

    /// Reads the log heads of a complete checkpoint, unless a device has sent them. Returns whether
    /// they are known.
    pub(super) fn load_checkpoint_heads(
        &mut self,
        access: &Access<'_, '_>,
        checkpoint: &Cid,
    ) -> Result<bool, ReplicaError> {
        if !self.forks.checkpointed.is_empty() {
            return Ok(true);
        }
        let base = self.checkpoint_base(access, checkpoint)?;
        Ok(base.map(|base| self.forks.checkpointed = base.logs).is_some())
    }

    /// The base in the encrypted root of a complete checkpoint, if its control record is known.
    pub(crate) fn checkpoint_base(
        &self,
        access: &Access<'_, '_>,
        checkpoint: &Cid,
    ) -> Result<Option<Base>, ReplicaError> {
        let stored = self.checkpoints(access)?.into_iter().find(|(cid, _)| cid == checkpoint);
        let root = stored.and_then(|(_, manifest)| self.keys.open_root(&manifest.root));
        let root = root.and_then(|root| decode_own::<CheckpointRoot>(&root).ok());
        let root = root.filter(|root| self.may_commit(&root.base.control));
        Ok(root.map(|root| Base { manifest: Some(*checkpoint), ..root.base }))
    }

    /// A host's claim to have pruned is not enough: it could erase the history of every device.
    fn gives_up_history(&self, required: bool) -> bool {
        let events = self.logs.values().map(|log| log.row.effective.saturating_sub(log.row.floor));
        let events: u64 = events.sum();
        if self.prunes_with_peers {
            return required || events >= BROWSER_EVENTS_MAX;
        }
        let away = ControlBody::Dormant(Dormant { device: self.device(), dormant: true });
        let missed = self.control.chain_from(self.control.committed_state().height() + 1);
        required
            && (events == 0
                || missed.into_iter().any(|record: &ControlRecord| *record.body() == away)
                || self.forgotten_before().is_some_and(|seen| seen.i > self.order.applied.i))
    }
}
