//! What this device decided on a branch of the control log that lost, said again where it counts.
//!
//! Two admins who do not hear each other write records with one parent. One branch wins everywhere,
//! and what the other said never was: a device it let in belongs to nobody, one it removed is back,
//! and the keys it made are nobody's. So the author of a record on the branch that lost says it
//! again at the new head, unless it holds there already: a device is let in or renamed, a device is
//! removed with the last events that were named first, an identity is adopted. An epoch of the lost
//! branch cannot return, but events are sealed under it: its secret goes along with the next epoch,
//! under which every device, also a later one, finds it.
//!
//! Votes, rules and dormancy are not said again: the pod plans them anew from what it sees.

use crate::control::command::{capabilities, issue_certificate};
use crate::control::lost_removal::removed_by;
use crate::control::sharing::reissue::is_unsettled;
use crate::rows::{self, space};
use crate::{Access, Batch, Effect, Membership, Order, Peers, ReplicaKeys, Result, Tick};
use rhizome_block::{Cid, Gather, SharedSort};
use rhizome_identity::{
    AddDevice, Author, Capability, CertificateBody, ControlBody, ControlRecord, DeviceId, EpochId,
    Removal, RevokeDevice, RevokeReason,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Most records that wait to be said again: an admin writes a few while it is cut off.
pub(crate) const REISSUES_MAX: usize = 256;

/// Most secrets of lost epochs that one new epoch takes along: what `previous` has room for. The
/// rest goes with the next one.
pub(crate) const EPOCHS_ALONG_MAX: usize = 1;

/// Records of this device that do not count, and may have to be said again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reissues {
    /// By height, so that a device is let in before it is renamed.
    records: BTreeMap<(u64, Cid), ControlRecord>,
    /// Records of this disk, with their heights, that follow on some which it has lost.
    adrift: BTreeMap<Cid, u64>,
    /// The head, and the final record, at which everything was said that could be.
    done_at: Option<(Cid, Cid)>,
}

impl Membership {
    pub(crate) fn reissues(&self) -> impl Iterator<Item = &ControlRecord> {
        self.reissues.records.values()
    }

    pub(crate) fn forget_reissue(&mut self, record: &ControlRecord) {
        self.reissues.records.remove(&(record.height(), record.cid()));
    }

    /// Notes losing records: this device's, and those of authors that a reform may lose with the
    /// quorum.
    pub(crate) fn note_reissues(&mut self, records: impl IntoIterator<Item = ControlRecord>) {
        let me = Author::Device(self.device());
        // Settled records must not crowd out new ones in a long-lived space.
        let state = self.control.state();
        let matters = |record: &ControlRecord| !state.is_space() || is_unsettled(state, record);
        self.reissues.records.retain(|_, record| matters(record));
        for record in records.into_iter().filter(matters) {
            let room = if record.author() == me { REISSUES_MAX } else { REISSUES_MAX / 2 };
            if self.reissues.records.len() < room {
                self.reissues.records.insert((record.height(), record.cid()), record);
                self.reissues.done_at = None;
            }
        }
    }

    /// Finds the records to reissue after a restart. Nearly all records are on the chain, which
    /// their index keys show, so those are not read again.
    pub(crate) fn find_reissues(&mut self, access: &Access) -> Result<()> {
        let chain = self.control.chain_from(1).into_iter();
        let chain: BTreeSet<Vec<u8>> =
            chain.map(|record| rows::control_key(record.height(), &record.cid())).gather();
        let mut lost = Vec::new();
        access.index.scan_prefix(&[space::CONTROL], &mut |key, bytes| {
            if !chain.contains(key) {
                lost.extend(ControlRecord::from_bytes(bytes).ok());
            }
            ControlFlow::Continue(())
        })?;
        self.remember_losing_records(&lost);
        let rooted = self.rooted(lost);
        self.note_reissues(rooted);
        Ok(())
    }

    /// The records whose ancestors are all stored. The others may be on the chain, and wait for a
    /// parent that disk corruption destroyed.
    fn rooted(&mut self, mut records: Vec<ControlRecord>) -> Vec<ControlRecord> {
        records.shared_sort_by_key(ControlRecord::height);
        let mut known: BTreeSet<_> = [self.control.genesis().identity_id().0].gather();
        known.extend(self.control.chain_from(1).into_iter().map(ControlRecord::cid));
        let is_rooted =
            |record: &ControlRecord| known.contains(&record.prev()) && known.insert(record.cid());
        let (rooted, adrift): (Vec<_>, Vec<_>) = records.into_iter().partition(is_rooted);
        self.reissues.adrift = adrift.iter().map(|record| (record.cid(), record.height())).gather();
        rooted
    }

    /// Whether this disk has lost records that others build on, so that a new record may contradict
    /// them. A peer has them, unless a reform continued from before them.
    pub(crate) fn has_gaps(&self, order: &Order, peers: &Peers) -> bool {
        let Some(first) = self.reissues.adrift.values().min() else {
            return order.lacks_base_record(self);
        };
        let committed = self.control.committed_state().height();
        let waits =
            |(cid, height): (&Cid, &u64)| *height > committed && self.control.record(cid).is_none();
        let reformed = || self.newest_reform().is_some_and(|reform| reform.height() + 1 >= *first);
        order.lacks_base_record(self)
            || self.reissues.adrift.iter().any(waits)
                && !reformed()
                && !self.has_voters_records(peers)
    }

    /// Whether this replica of a space has the control log that its connected voter announced. A
    /// record that is still missing was not committed: a torn append may have lost its only copy.
    fn has_voters_records(&self, peers: &Peers) -> bool {
        let state = self.control.state();
        let voter = state.voters().first().and_then(|voter| peers.get(voter));
        let head = voter.filter(|peer| peer.greeted).and_then(|peer| peer.control_end);
        state.is_space() && head.is_some_and(|head| self.height_of(&head).is_some())
    }

    /// Stages the reissue of a losing record. Returns whether it was valid.
    pub(crate) fn stage_reissue(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        body: ControlBody,
        lost: &ControlRecord,
    ) -> bool {
        let cid = lost.cid();
        let signed = self.sign_record(keys, order, tick, body);
        if let Err(error) = self.control.check(&signed) {
            tracing::warn!(record = %cid, %error, "cannot reissue a superseded control record");
            return false;
        }
        if let Err(error) = self.stage_control(keys, order, batch, signed, None) {
            tracing::warn!(record = %cid, %error, "superseded control record was not reissued");
            return false;
        }
        tracing::info!(record = %cid, "reissued a superseded control record");
        true
    }

    /// Whether this device reissues a record. Every admin reissues a removal by the recovery kit,
    /// because the record does not show where the kit was entered. After a reform, the stand-in
    /// reissues removals by other admins, who may be lost with the quorum.
    pub(crate) fn owes(&self, record: &ControlRecord) -> bool {
        let speaks_for_author = || match record.author() {
            Author::Device(author) => {
                self.stands_in() && self.control.state().may(&author, Capability::Admin)
            }
            author => author == Author::Recovery,
        };
        self.is_own(record) || (self.still_belongs(record).is_some() && speaks_for_author())
    }

    /// Whether this device reissues a record if it loses: it is the author, or acts for the author.
    pub(crate) fn is_own(&self, record: &ControlRecord) -> bool {
        match record.author() {
            Author::Device(author) => author == self.device(),
            Author::Recovery => self.speaks_for_kit() == Some(self.device()),
            Author::Root => false,
        }
    }

    /// The device that reissues the recovery kit's records: the one that the kit enrolled last.
    pub(super) fn speaks_for_kit(&self) -> Option<DeviceId> {
        let devices = self.control.state().devices();
        let restored = devices.filter(|(id, one)| one.is_live() && self.was_restored(id));
        let last = restored.max_by_key(|(id, one)| (one.admitted.clock, *id));
        last.map(|(id, _)| id)
    }

    fn heads(&self) -> (Cid, Cid) {
        (self.control.head(), self.control.committed_head())
    }

    /// The body that reissues a losing record at the head, or `None` if it is already in effect.
    pub(crate) fn reissued(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        record: &ControlRecord,
    ) -> Option<ControlBody> {
        let state = self.control.state();
        let mine = self.owes(record);
        let said = match record.body() {
            ControlBody::AddDevice(add) if mine || self.stands_for(record, add) => {
                self.reissued_enrollment(keys, tick, add)
            }
            _ if !mine => None,
            ControlBody::RevokeDevice(revoke) if state.is_live(&revoke.device) => {
                let RevokeDevice { device, last, reason, .. } = revoke.clone();
                self.reissued_removal(keys, tick, &Removal { device, last }, reason)
            }
            ControlBody::Adopt(adopt) => {
                let genesis = Cid::of(rhizome_block::Codec::DagCbor, &adopt.genesis);
                let is_known = state.adopted().any(|(identity, _)| identity.0 == genesis);
                (!is_known).then(|| ControlBody::Adopt(adopt.clone()))
            }
            ControlBody::Reform(reform) => {
                let lost = reform.revoked.iter().find(|one| state.is_live(&one.device));
                lost.and_then(|one| self.reissued_removal(keys, tick, one, reform.reason))
            }
            _ => None,
        };
        // One at a time, and only at a committed head: a losing rotation must be reissued too, so
        // their number would otherwise double each time.
        let is_final = self.control.head() == self.control.committed_head();
        let lost = lost_epoch(record)
            .filter(|epoch| is_final && self.is_lost(keys, epoch) && self.carries(keys, record));
        said.or_else(|| {
            lost.and_then(|_| self.epoch_change(keys, tick, &[]).ok()).map(ControlBody::RotateEpoch)
        })
    }

    /// Whether this device carries a lost epoch's secret over into the next epoch. After a reform
    /// one device does so for all: two would rotate concurrently, one rotation would lose, and both
    /// would reissue it. The author does so if the stand-in did not receive the secret.
    fn carries(&self, keys: &ReplicaKeys, record: &ControlRecord) -> bool {
        if self.saves_epoch(keys, record) {
            return true;
        }
        match self.stand_in() {
            Some(device) if device != self.device() => {
                self.is_own(record) && !self.was_given(record, &device)
            }
            Some(_) => true,
            None => self.is_own(record),
        }
    }

    /// Whether this device carries over an epoch that the recovery kit gave to it but not to the
    /// kit's stand-in, because two computers were restored independently. One device does so for
    /// all, to avoid concurrent rotations.
    pub(crate) fn saves_epoch(&self, keys: &ReplicaKeys, record: &ControlRecord) -> bool {
        let Some(change) = record.body().epoch().filter(|_| record.author() == Author::Recovery)
        else {
            return false;
        };
        let carrier = self.stand_in().or_else(|| self.speaks_for_kit());
        if carrier.is_some_and(|one| one == self.device() || self.was_given(record, &one)) {
            return false;
        }
        match self.control.state().admins().find(|one| self.was_given(record, one)) {
            Some(first) => first == self.device(),
            // The recipient has a different device id by now.
            None => keys.were_given(&change.wraps),
        }
    }

    /// Whether the epoch that a record begins was wrapped for a device.
    pub(super) fn was_given(&self, record: &ControlRecord, device: &DeviceId) -> bool {
        let device = self.control.state().device(device);
        let sealing = device.and_then(|one| one.certificate.body().sealing);
        let wraps = record.body().epoch().map(|change| &change.wraps);
        sealing.is_some_and(|key| wraps.into_iter().flatten().any(|wrap| wrap.recipient == key))
    }

    /// Sends this device's lost epochs to the device that carries them over.
    pub(crate) fn send_lost_epochs(
        &self,
        keys: &ReplicaKeys,
        peers: &mut Peers,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let me = self.device();
        let mine = |record: &&ControlRecord| self.is_own(record);
        let mut lost = self.reissues.records.values().filter(mine).filter_map(lost_epoch);
        if device != me
            && self.stand_in() == Some(device)
            && lost.any(|epoch| self.is_lost(keys, &epoch))
        {
            peers.send_losing_records(self, device, effects);
        }
    }

    /// Whether this device reissues other authors' records.
    pub(crate) fn stands_in(&self) -> bool {
        self.stand_in() == Some(self.device())
    }

    /// The one device that reissues other authors' records after a reform. Several would rotate the
    /// keys concurrently, and again for each rotation that lost. It prefers a device that has
    /// written a record since, because others may be lost with the quorum.
    pub(crate) fn stand_in(&self) -> Option<DeviceId> {
        let reform = self.newest_reform()?;
        let state = self.control.state();
        let is_admin = |id: &DeviceId| state.may(id, Capability::Admin);
        let since = self.control.chain_from(reform.height()).into_iter();
        let authors = since.filter_map(|record| match record.author() {
            Author::Device(id) => Some(id),
            Author::Recovery | Author::Root => None,
        });
        let voters = state.voters().iter().copied();
        voters.chain(authors).find(is_admin).or_else(|| state.admins().next())
    }

    /// Whether this device reissues an enrollment by an unreachable admin, because other events
    /// depend on the enrolled device's.
    fn stands_for(&self, record: &ControlRecord, add: &AddDevice) -> bool {
        let state = self.control.state();
        let Author::Device(author) = record.author() else { return false };
        let newcomer = add.certificate.device();
        let is_removed = self.reissues().any(|record| removed_by(record).contains(&newcomer));
        state.device(&newcomer).is_none() && !is_removed && state.may(&author, Capability::Admin)
    }

    pub(crate) fn reissued_removal(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        Removal { device, last }: &Removal,
        reason: RevokeReason,
    ) -> Option<ControlBody> {
        let (device, last) = (*device, last.clone());
        let epoch = self.epoch_change(keys, tick, &[device]).ok()?;
        Some(ControlBody::RevokeDevice(RevokeDevice { device, last, epoch, reason }))
    }

    pub(crate) fn reissued_enrollment(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        add: &AddDevice,
    ) -> Option<ControlBody> {
        let state = self.control.state();
        let (device, said) = (add.certificate.device(), add.certificate.body());
        let name = keys.open_name(&said.name_sealed).unwrap_or_default();
        if let Some(known) = state.device(&device) {
            let is_newer = said.serial > known.certificate.body().serial;
            return (known.is_live() && is_newer)
                .then(|| self.renamed(keys, tick, device, &name).ok().flatten())
                .flatten();
        }
        // Whether it becomes an admin depends on the current number of admins.
        let wanted = said.capabilities.contains(&Capability::Admin);
        let body = CertificateBody {
            name_sealed: keys.seal_name(&name, &tick.entropy)?,
            capabilities: capabilities(said.kind, wanted && self.links_as_admin(said.kind)),
            ..said.clone()
        };
        let certificate = issue_certificate(keys, body, add.certificate.acceptance()).ok()?;
        let wraps =
            keys.wrap(&self.current_secret(keys, None).ok()?, said.sealing, &tick.entropy)?;
        Some(ControlBody::AddDevice(AddDevice { certificate, wraps }))
    }

    /// Whether an epoch is neither on the chain nor carried over by one that is.
    pub(crate) fn is_lost(&self, keys: &ReplicaKeys, epoch: &EpochId) -> bool {
        keys.has_epoch(epoch) && !keys.finds(self.control.state(), epoch)
    }

    /// The epochs of losing branches whose secrets the next epoch carries over.
    pub(super) fn lost_epochs(&self, keys: &ReplicaKeys) -> Vec<EpochId> {
        if self.control.state().is_space() {
            // A space carries them in separate records, which its host can check.
            return Vec::new();
        }
        let lost = self.reissues.records.values().filter_map(lost_epoch);
        lost.filter(|epoch| self.is_lost(keys, epoch)).take(EPOCHS_ALONG_MAX).collect()
    }

    /// Whether this admin has losing records that it has not examined at the current heads.
    pub(crate) fn is_reissue_due(&self) -> bool {
        !self.reissues.records.is_empty()
            && self.reissues.done_at != Some(self.heads())
            && self.control.state().may(&self.device(), Capability::Admin)
    }

    /// Ends a pass over the losing records. With `more`, another pass is due at the same heads.
    pub(crate) fn finish_reissues(&mut self, more: bool) {
        self.reissues.done_at = (!more).then(|| self.heads());
    }
}

/// The epoch that a record begins, if it does.
pub(crate) fn lost_epoch(record: &ControlRecord) -> Option<EpochId> {
    let change = record.body().epoch()?;
    Some(EpochId { n: change.n, record: record.cid() })
}
