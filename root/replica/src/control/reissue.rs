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

use crate::access::{Access, ReplicaError};
use crate::control::command::{ADMINS_WANTED, capabilities};
use crate::control::lost_removal::removed_by;
use crate::input::{Effect, Tick};
use crate::replica::Replica;
use crate::rows::{self, space};
use crate::sharing::reissue::is_unsettled;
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

impl Reissues {
    /// Those that wait, and others that are known to have lost.
    pub(crate) fn records(&self) -> impl Iterator<Item = &ControlRecord> {
        self.records.values()
    }

    /// Stops tracking a record.
    pub(crate) fn forget(&mut self, record: &ControlRecord) {
        self.records.remove(&(record.height(), record.cid()));
    }

    /// How many records wait.
    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }
}

impl Replica {
    /// Notes records that lost: this device's, and those of others, whom a reform may lose with
    /// the quorum.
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

    /// Finds what is to be said again after the replica was opened. Nearly all records are of the
    /// chain: their keys say so, and they are not read again.
    pub(crate) fn find_reissues(&mut self, access: &Access<'_, '_>) -> Result<(), ReplicaError> {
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

    /// Those of which every record before them is here: the others may be on the chain, and wait
    /// for what a disk that went bad has lost.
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

    /// Whether this disk has lost records that others follow on: what is decided now may contradict
    /// them. Somebody else has them, unless a reform went on from before them.
    pub(crate) fn has_gaps(&self) -> bool {
        let Some(first) = self.reissues.adrift.values().min() else {
            return self.lacks_base_record();
        };
        let committed = self.control.committed_state().height();
        let waits =
            |(cid, height): (&Cid, &u64)| *height > committed && self.control.record(cid).is_none();
        let reformed = || self.newest_reform().is_some_and(|reform| reform.height() + 1 >= *first);
        self.lacks_base_record()
            || self.reissues.adrift.iter().any(waits) && !reformed() && !self.has_voters_records()
    }

    /// Whether this replica of a space has the control log that its connected voter announced. A
    /// record that is still missing was not committed: a torn append may have lost its only copy.
    fn has_voters_records(&self) -> bool {
        let state = self.control.state();
        let voter = state.voters().first().and_then(|voter| self.peers.get(voter));
        let head = voter.filter(|peer| peer.greeted).and_then(|peer| peer.control_end);
        state.is_space() && head.is_some_and(|head| self.height_of(&head).is_some())
    }

    /// Says again what lost and does not hold at the head.
    pub(crate) fn reissue(&mut self, tick: Tick, effects: &mut Vec<Effect>) {
        if self.is_rewinding()
            || self.has_gaps()
            || self.reissues.records.is_empty()
            || self.reissues.done_at == Some(self.heads())
            || !self.control.state().may(&self.device(), Capability::Admin)
        {
            return;
        }
        let mut more = false;
        let stands_in = self.stands_in();
        let reformed = self.newest_reform().is_some();
        for (key, record) in self.reissues.records.clone() {
            // To let somebody in changes no keys: every admin may, because one may have vanished.
            let lets_in = reformed && matches!(record.body(), ControlBody::AddDevice(_));
            if !self.owes(&record) && !stands_in && !lets_in && !self.saves_epoch(&record) {
                continue;
            }
            let context = "rhizome said again v1";
            let entropy = rhizome_seal::keyed_hash(&tick.entropy, context, key.1.digest());
            let tick = Tick { entropy, ..tick };
            if self.owes(&record) {
                self.remove_followers(tick, &record, effects);
            }
            let Some(body) = self.reissued(tick, &record) else {
                let is_needed = |epoch: EpochId| self.is_lost(&epoch) || self.is_closed(&epoch);
                if !lost_epoch(&record).is_some_and(is_needed) {
                    self.reissues.records.remove(&key);
                }
                continue;
            };
            if self.say(tick, body, &record) {
                self.control_changed(effects);
                // A reform may have removed several devices; each takes a record of its own.
                more |= matches!(record.body(), ControlBody::Reform(_));
            }
        }
        self.reissues.done_at = Some(self.heads()).filter(|_| !more);
        if let Some(device) = self.stand_in() {
            self.show_lost_epochs(device, effects);
        }
    }

    /// Stages what this device has to say for a record that lost, and tells whether it may.
    pub(super) fn say(&mut self, tick: Tick, body: ControlBody, lost: &ControlRecord) -> bool {
        let cid = lost.cid();
        let signed = self.signed(tick, body);
        if let Err(error) = self.control.check(&signed) {
            tracing::warn!(record = %cid, %error, "cannot reissue a superseded control record");
            return false;
        }
        if let Err(error) = self.stage_control(signed, None) {
            tracing::warn!(record = %cid, %error, "superseded control record was not reissued");
            return false;
        }
        tracing::info!(record = %cid, "reissued a superseded control record");
        true
    }

    /// Whether this device says a record again. A removal by the kit every admin does that knows of
    /// it: the record does not tell on which the words were typed. One by another admin, who may
    /// have vanished with the quorum, the device does that stands in after a reform.
    fn owes(&self, record: &ControlRecord) -> bool {
        let speaks_for_author = || match record.author() {
            Author::Device(author) => {
                self.stands_in() && self.control.state().may(&author, Capability::Admin)
            }
            author => author == Author::Recovery,
        };
        self.is_own(record) || (self.still_belongs(record).is_some() && speaks_for_author())
    }

    /// Whether this device says a record again if it loses: it wrote it, or speaks for who did.
    pub(crate) fn is_own(&self, record: &ControlRecord) -> bool {
        match record.author() {
            Author::Device(author) => author == self.device(),
            Author::Recovery => self.speaks_for_kit() == Some(self.device()),
            Author::Root => false,
        }
    }

    /// The device that says again what the recovery kit said, which is not here to do so: the one
    /// that it let in last.
    pub(crate) fn speaks_for_kit(&self) -> Option<DeviceId> {
        let devices = self.control.state().devices();
        let restored = devices.filter(|(id, one)| one.is_live() && self.was_restored(id));
        let last = restored.max_by_key(|(id, one)| (one.admitted.clock, *id));
        last.map(|(id, _)| id)
    }

    fn heads(&self) -> (Cid, Cid) {
        (self.control.head(), self.control.committed_head())
    }

    /// What a record that lost has to say at the head; nothing if it holds there.
    fn reissued(&self, tick: Tick, record: &ControlRecord) -> Option<ControlBody> {
        let state = self.control.state();
        let mine = self.owes(record);
        let said = match record.body() {
            ControlBody::AddDevice(add) if mine || self.stands_for(record, add) => {
                self.admitted_again(tick, add)
            }
            _ if !mine => None,
            ControlBody::RevokeDevice(revoke) if state.is_live(&revoke.device) => {
                let RevokeDevice { device, last, reason, .. } = revoke.clone();
                self.removed_again(tick, &Removal { device, last }, reason)
            }
            ControlBody::Adopt(adopt) => {
                let genesis = Cid::of(rhizome_block::Codec::DagCbor, &adopt.genesis);
                let is_known = state.adopted().any(|(identity, _)| identity.0 == genesis);
                (!is_known).then(|| ControlBody::Adopt(adopt.clone()))
            }
            ControlBody::Reform(reform) => {
                let lost = reform.revoked.iter().find(|one| state.is_live(&one.device));
                lost.and_then(|one| self.removed_again(tick, one, reform.reason))
            }
            _ => None,
        };
        // One at a time, and only behind what is final: a change of the keys that loses is owed,
        // too, so that many would become twice as many each time.
        let is_final = self.control.head() == self.control.committed_head();
        let lost = lost_epoch(record)
            .filter(|epoch| is_final && self.is_lost(epoch) && self.carries(record));
        said.or_else(|| {
            lost.and_then(|_| self.epoch_change(tick, &[]).ok()).map(ControlBody::RotateEpoch)
        })
    }

    /// Whether this device takes the secret of a lost epoch along with a next one. After a reform
    /// one device does so for all: if the author did, too, both would change the keys at once, one
    /// of the two changes would be lost, and both would owe that. The author does where the other
    /// was not given the secret.
    fn carries(&self, record: &ControlRecord) -> bool {
        if self.saves_epoch(record) {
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

    /// Whether this device takes along what the kit gave to it, and not to the one that says again
    /// what the kit said: two computers were restored, each without the other. One does it for all,
    /// or they would change the keys at once.
    fn saves_epoch(&self, record: &ControlRecord) -> bool {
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
            // Who was given it is another device by now.
            None => self.keys.were_given(&change.wraps),
        }
    }

    /// Whether the epoch that a record begins was wrapped for a device.
    pub(super) fn was_given(&self, record: &ControlRecord, device: &DeviceId) -> bool {
        let device = self.control.state().device(device);
        let sealing = device.and_then(|one| one.certificate.body().sealing);
        let wraps = record.body().epoch().map(|change| &change.wraps);
        sealing.is_some_and(|key| wraps.into_iter().flatten().any(|wrap| wrap.recipient == key))
    }

    /// Shows the device that carries lost epochs those of this device, which it may not know.
    pub(crate) fn show_lost_epochs(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        let me = self.device();
        let mine = |record: &&ControlRecord| self.is_own(record);
        let mut lost = self.reissues.records.values().filter(mine).filter_map(lost_epoch);
        if device != me && self.stand_in() == Some(device) && lost.any(|epoch| self.is_lost(&epoch))
        {
            self.show_losing_records(device, effects);
        }
    }

    /// Whether this device says again what others said.
    fn stands_in(&self) -> bool {
        self.stand_in() == Some(self.device())
    }

    /// The one device that says again what others said, after a reform: if all did, they would
    /// change the keys at once, and again for what each of them lost by that. A device that has
    /// decided something since is there; another may have vanished with the quorum.
    fn stand_in(&self) -> Option<DeviceId> {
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

    /// Whether this device admits whom another admin had admitted, which cannot be heard any more:
    /// others build on what that device wrote.
    fn stands_for(&self, record: &ControlRecord, add: &AddDevice) -> bool {
        let state = self.control.state();
        let Author::Device(author) = record.author() else { return false };
        let newcomer = add.certificate.device();
        let is_removed =
            self.reissues.records().any(|record| removed_by(record).contains(&newcomer));
        state.device(&newcomer).is_none() && !is_removed && state.may(&author, Capability::Admin)
    }

    pub(crate) fn removed_again(
        &self,
        tick: Tick,
        Removal { device, last }: &Removal,
        reason: RevokeReason,
    ) -> Option<ControlBody> {
        let (device, last) = (*device, last.clone());
        let epoch = self.epoch_change(tick, &[device]).ok()?;
        Some(ControlBody::RevokeDevice(RevokeDevice { device, last, epoch, reason }))
    }

    pub(crate) fn admitted_again(&self, tick: Tick, add: &AddDevice) -> Option<ControlBody> {
        let state = self.control.state();
        let (device, said) = (add.certificate.device(), add.certificate.body());
        let name = self.keys.open_name(&said.name_sealed).unwrap_or_default();
        if let Some(known) = state.device(&device) {
            let is_newer = said.serial > known.certificate.body().serial;
            return (known.is_live() && is_newer)
                .then(|| self.renamed(tick, device, &name).ok().flatten())
                .flatten();
        }
        // Whether it may administer follows from how many do by now.
        let admins = state.admins().count();
        let wanted = said.capabilities.contains(&Capability::Admin);
        let body = CertificateBody {
            name_sealed: self.keys.seal_name(&name, &tick.entropy)?,
            capabilities: capabilities(said.kind, wanted && admins < ADMINS_WANTED),
            ..said.clone()
        };
        let certificate = self.certificate(body, add.certificate.acceptance()).ok()?;
        let wraps = self.keys.wrap(&self.current(None).ok()?, said.sealing, &tick.entropy)?;
        Some(ControlBody::AddDevice(AddDevice { certificate, wraps }))
    }

    /// Whether an epoch is neither of the chain nor was taken along by one that is.
    fn is_lost(&self, epoch: &EpochId) -> bool {
        self.keys.has_epoch(epoch) && !self.keys.finds(self.control.state(), epoch)
    }

    /// Epochs of branches that lost, whose secrets the next epoch takes along.
    pub(crate) fn lost_epochs(&self) -> Vec<EpochId> {
        if self.control.state().is_space() {
            // A space carries them in separate records, which its host can check.
            return Vec::new();
        }
        let lost = self.reissues.records.values().filter_map(lost_epoch);
        lost.filter(|epoch| self.is_lost(epoch)).take(EPOCHS_ALONG_MAX).collect()
    }
}

/// The epoch that a record begins, if it does.
pub(crate) fn lost_epoch(record: &ControlRecord) -> Option<EpochId> {
    let change = record.body().epoch()?;
    Some(EpochId { n: change.n, record: record.cid() })
}
