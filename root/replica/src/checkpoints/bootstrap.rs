//! Beginning at a checkpoint of somebody else: a device that was away for long, a new one, or a new
//! cloud peer lacks what those it meets do not hold any more.
//!
//! Whoever cannot send what a peer lacks says where its journal begins. A device that holds keys
//! fetches the checkpoint, a cloud peer needs the base alone; then the driver writes the journal
//! anew ([`super::prune`]), and what the device wrote itself above it stays and travels like any
//! event. The checkpoint is taken on the word of the device that signed it and on the certificate
//! of its place; whoever lies about the documents is found out when the next place is sealed.

use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::Base;
use crate::input::{CloseReason, Effect};
use crate::peers::message::Message;
use crate::pins::fetch::Fetch;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows;
use rhizome_block::{Block, Cid, Codec};
use rhizome_cluster::Certificate;
use rhizome_identity::{Device, DeviceId};
use rhizome_log::ChainPosition;

/// What a journal begins with.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum JournalBase {
    /// The checkpoint of this manifest, all of which is here.
    Checkpoint(Cid),
    /// A base without documents, for a replica that holds no keys.
    Blind(Box<Base>),
}

/// Where to begin, with the proof of its place.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct JournalStart {
    /// What with.
    pub journal_base: JournalBase,
    /// The place in the order where it begins.
    pub seen: ChainPosition,
    /// Proves the order up to there. It may have gone bad where the journal begins there already.
    pub certificate: Option<Certificate>,
}

impl Replica {
    /// Tells a peer, once a connection, that it asks for what a checkpoint stands for here.
    pub(crate) fn show_base(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if !self.keys.can_read() || self.peers.get(&device).is_none_or(|peer| peer.shown_base) {
            return Ok(());
        }
        if self.is_base_deferred(&device) {
            return Ok(());
        }
        let Some(base) = self.standing(access)? else { return Ok(()) };
        // One that came with a backup was not looked at before.
        let row = self.certificate_at(access, base.seen.i)?;
        let row = row.filter(|one| self.verify_certificate(one).is_ok());
        let manifest = base.manifest.map(|cid| access.index.get(&rows::pin_key(&cid)));
        let (Some(certificate), Some(manifest)) = (row, manifest.transpose()?.flatten()) else {
            return Ok(());
        };
        let Some(manifest) = self.manifest_for(access, device, manifest, effects)? else {
            return Ok(());
        };
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.shown_base = true;
        }
        // It may have been linked again after it was removed.
        let state = self.control.state();
        let reads = state.device(&device).is_some_and(Device::holds_keys);
        let may_be_its_own =
            |author: &DeviceId| *author == device || reads && !state.is_live(author);
        let base = base.shown_with(may_be_its_own).block().bytes.into();
        let message = Message::Begin { base, manifest: manifest.into(), certificate };
        effects.push(Effect::Send(device, message));
        Ok(())
    }

    /// A peer cannot send what is missing here, and says where its journal begins.
    pub(crate) fn begin_said(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        base: &[u8],
        manifest: &[u8],
        certificate: Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.is_untrusted_member(&from) {
            // Only owners vouch for a space's checkpoints.
            return Ok(());
        }
        let is_custodian = self.control.state().is_custodian(&from);
        let read = Base::read(base).ok().zip(Manifest::read(manifest).ok());
        let Some((base, list)) = read.filter(|(base, list)| {
            is_custodian
                && self.may_author_set(&list.author, list.purpose)
                && base.seen == certificate.seen
                && list.purpose == PinPurpose::Snapshot
        }) else {
            effects.push(Effect::Close(from, CloseReason::Misbehaved));
            return Ok(());
        };
        let has_control = self.may_commit(&base.control);
        if !self.may_start_at(access, from, &certificate, has_control, effects)? {
            return Ok(());
        }
        self.forks.checkpointed.clone_from(&base.logs);
        let journal_base = if self.keys.can_read() {
            tracing::info!(peer = %from.short(),
                "peer has pruned its history; a checkpoint is required");
            let cid = Cid::of(Codec::DagCbor, manifest);
            self.fetch_set(access, from, Block { cid, bytes: manifest.to_vec() }, &list, effects)?;
            JournalBase::Checkpoint(cid)
        } else {
            if self.order.applied.i > 0 {
                let (held, begins) = (self.order.applied.i, base.seen.i);
                tracing::warn!(held, begins, "history has a gap; dropping the history before it");
            }
            JournalBase::Blind(Box::new(base.blinded()))
        };
        self.journal_start =
            Some(JournalStart { journal_base, seen: base.seen, certificate: Some(certificate) });
        self.begin_if_whole(access, effects)
    }

    /// Whether the journal should start at a peer's checkpoint with this certificate.
    pub(super) fn may_start_at(
        &mut self,
        access: &Access<'_, '_>,
        from: DeviceId,
        certificate: &Certificate,
        has_control: bool,
        effects: &mut Vec<Effect>,
    ) -> Result<bool, ReplicaError> {
        if self.is_rewinding() {
            return Ok(false);
        }
        if !self.wants_base(access, &certificate.seen)? {
            // Of another order this may be all that the peer can still show.
            return self.compare_base(access, from, certificate, effects).map(|()| false);
        }
        if self.is_fenced(&certificate.seen) {
            self.show_reform(from, effects);
        } else if has_control
            && (self.is_certified_on_side_branch(certificate)
                || self.accepts(from, certificate, effects))
        {
            return Ok(true);
        }
        // The control log may say more soon.
        self.retry_after_control.insert(from);
        Ok(false)
    }

    /// How many blocks are still to come of the checkpoint at which the journal is to begin.
    pub(crate) fn checkpoint_blocks_awaited(&self) -> usize {
        match self.journal_start.as_ref().map(|start| &start.journal_base) {
            Some(JournalBase::Checkpoint(set)) => self.fetching.get(set).map_or(0, Fetch::awaited),
            _ => 0,
        }
    }

    /// Whether the journal is to begin at a checkpoint that was cut at `seen`.
    fn wants_base(
        &self,
        access: &Access<'_, '_>,
        seen: &ChainPosition,
    ) -> Result<bool, ReplicaError> {
        Ok(seen.i > self.order.applied.i || self.follows_pruning(access, seen)?)
    }

    /// The driver could not read the documents of the checkpoint at which the journal begins: some
    /// of it is damaged, or what brings its key. The journal begins there once more when it can.
    pub fn note_unread(&mut self, access: &mut Access<'_, '_>, manifest: Cid) {
        rows::put(access, rows::unread_key(), &manifest);
        self.unread = Some(manifest);
    }

    /// Asks the driver to write the journal anew if all of that checkpoint is here now, and the
    /// control record that was final there.
    pub(crate) fn begin_again(
        &self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.unread.is_none() && !self.lacks_base_record() {
            return Ok(());
        }
        let Some(base) = self.standing(access)? else { return Ok(()) };
        let is_whole = match base.manifest {
            Some(manifest) => self.has_checkpoint(access, manifest)?,
            None => true,
        };
        if !is_whole || !self.has_placed(&base.control) {
            return Ok(());
        }
        let (seen, certificate) = (base.seen, self.certificate_at(access, base.seen.i)?);
        let journal_base = match base.manifest {
            Some(manifest) => JournalBase::Checkpoint(manifest),
            None => JournalBase::Blind(Box::new(base)),
        };
        effects.push(Effect::Begin(Box::new(JournalStart { journal_base, seen, certificate })));
        Ok(())
    }

    /// Whether the list of a checkpoint is here, and all that it names.
    fn has_checkpoint(
        &self,
        access: &mut Access<'_, '_>,
        manifest: Cid,
    ) -> Result<bool, ReplicaError> {
        let listed = access.index.get(&rows::pin_key(&manifest))?;
        let Some(bytes) =
            listed.map_or_else(|| self.block(access, &manifest), |row| Ok(Some(row)))?
        else {
            return Ok(false);
        };
        let Ok(list) = Manifest::read(&bytes) else { return Ok(false) };
        // It may have come as a copy: now the rest of the set can be asked for.
        access.index.put(rows::pin_key(&manifest), bytes);
        for cid in &list.all_blocks(access)?.blocks {
            if self.block(access, cid)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Asks the driver to begin at the checkpoint that is wanted, if all of it is here. It is asked
    /// again when something was repaired or came: a disk that is damaged cannot be written anew.
    pub(crate) fn begin_if_whole(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(journal_start) = self.journal_start.clone() else { return Ok(()) };
        if !self.wants_base(access, &journal_start.seen)? || self.is_fenced(&journal_start.seen) {
            self.journal_start = None;
            return Ok(());
        }
        let is_whole = match &journal_start.journal_base {
            JournalBase::Blind(_) => true,
            JournalBase::Checkpoint(cid) => {
                access.index.get(&rows::pin_key(cid))?.is_some()
                    && self.load_checkpoint_heads(access, cid)?
            }
        };
        if is_whole && self.would_lose_pruned_events() {
            tracing::error!("refused a checkpoint that lacks documents of this device");
            self.journal_start = None;
            self.note_dead_end();
        } else if is_whole {
            effects.push(Effect::Begin(Box::new(journal_start.clone())));
            // Who has applied that place holds the events that the checkpoint has.
            if journal_start.seen.i > self.order.applied.i {
                self.note_overtaken(access)?;
            }
        }
        Ok(())
    }
}
