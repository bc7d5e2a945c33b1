//! What the recovery kit does: it lets a new device in when all others are lost, and opens keys of
//! a branch that lost.
//!
//! Whoever restores from a backup while its host is away, and goes on without it, undoes what the
//! identity decided after the backup. What was written then is under keys that were wrapped for
//! devices that are lost, and for the kit. With the words these keys go along with the next epoch.

use crate::control::command::capabilities;
use crate::control::fences::as_reform;
use crate::control::lost_removal::removed_by;
use crate::control::reissue::lost_epoch;
use crate::keys::seal_name;
use crate::{CommandError, Membership, Order, ReplicaKeys, Tick};
use rhizome_block::Gather;
use rhizome_identity::{
    Acceptance, AddDevice, Author, Capability, CertificateBody, ControlBody, ControlLog,
    ControlRecord, DeviceCertificate, DeviceId, DeviceKeys, DeviceKind, EpochId, NEWCOMER_WAIT_MS,
    RecoveryKit, Reform, RevokeReason,
};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

/// How long after such a generation began the next one may.
const PAUSE_MS: u64 = NEWCOMER_WAIT_MS;

/// Why the kit could not let a device in.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryError {
    /// No epoch is wrapped to this kit.
    #[error("the recovery kit cannot decrypt this identity")]
    WrongKit,
    /// The certificate could not be made.
    #[error("invalid certificate: {what}")]
    Certificate {
        /// What is wrong with it.
        what: String,
    },
}

/// The control record by which the kit admits a new device as admin.
pub fn recovery_record(
    control: &ControlLog,
    kit: &RecoveryKit,
    device: &DeviceKeys,
    name: &str,
    (kind, seen): (DeviceKind, Option<ChainPosition>),
    (now_ms, entropy): (u64, [u8; 32]),
) -> Result<ControlRecord, RecoveryError> {
    let state = control.state();
    let root = state.root();
    // Use the newest decryptable epoch: a thief may have started one that is not.
    let keys = ReplicaKeys::of_kit(kit, state);
    let secret = keys.newest_secret().ok_or(RecoveryError::WrongKit)?;
    let acceptance = Acceptance::of(device, root, kind);
    let accepted = acceptance.sign(&device.signing);
    let body = CertificateBody {
        root,
        signing: acceptance.signing,
        sealing: acceptance.sealing,
        name_sealed: seal_name(secret, name, &entropy),
        kind,
        capabilities: [
            Capability::Admin,
            Capability::Writer,
            Capability::Reader,
            Capability::Sequencer,
        ]
        .gather(),
        serial: 1,
        made_ms: now_ms,
    };
    let signing = kit.recovery();
    let certificate = DeviceCertificate::issue(body, accepted, Author::Recovery, &signing)
        .map_err(|error| RecoveryError::Certificate { what: error.to_string() })?;
    let wraps = keys.wrap(secret, acceptance.sealing, &entropy).ok_or(RecoveryError::WrongKit)?;
    let body = ControlBody::AddDevice(AddDevice { certificate, wraps });
    Ok(control.draft(Author::Recovery, now_ms << 16, seen, body).sign(&signing))
}

impl Membership {
    pub(crate) fn was_restored(&self, device: &DeviceId) -> bool {
        let state = self.control.state();
        let admitted = state.device(device).map(|one| &one.admitted);
        admitted.is_some_and(|one| one.by_kit && one.record != state.identity().0)
    }

    pub(crate) fn promotion_by_kit(
        &self,
        order: &Order,
        tick: Tick,
        kit: &RecoveryKit,
    ) -> Result<ControlRecord, CommandError> {
        let state = self.control.state();
        if kit.root().public() != state.root() {
            return Err(CommandError::OtherKit);
        }
        let known = state.device(&self.device()).filter(|one| one.is_live());
        let before = &known.ok_or(CommandError::Removed)?.certificate;
        let body = CertificateBody {
            capabilities: capabilities(before.body().kind, true),
            serial: before.body().serial.saturating_add(1),
            made_ms: tick.now_ms,
            ..before.body().clone()
        };
        let certificate =
            DeviceCertificate::issue(body, before.acceptance(), Author::Recovery, &kit.recovery())
                .map_err(|error| CommandError::Certificate { what: error.to_string() })?;
        let next = AddDevice { certificate, wraps: Vec::new() };
        Ok(self.signed_by_kit(order, tick, ControlBody::AddDevice(next), kit))
    }

    /// Whether a losing epoch's secret is unknown here, and no member can derive it.
    pub(crate) fn is_closed(&self, keys: &ReplicaKeys, epoch: &EpochId) -> bool {
        keys.can_read()
            && !self.control.state().is_space()
            && !keys.has_epoch(epoch)
            && !keys.finds(self.control.state(), epoch)
    }

    pub(crate) fn closed(
        &self,
        keys: &ReplicaKeys,
    ) -> impl Iterator<Item = (EpochId, &ControlRecord)> {
        let lost = self.reissues().filter_map(|record| Some((lost_epoch(record)?, record)));
        lost.filter(|(epoch, _)| self.is_closed(keys, epoch))
    }

    pub(crate) fn recalled(
        &self,
        keys: &ReplicaKeys,
        order: &Order,
        tick: Tick,
        kit: &RecoveryKit,
    ) -> Result<Option<ControlRecord>, CommandError> {
        let opened = self.closed(keys).find_map(|(epoch, record)| {
            Some((epoch, keys.opened_by(kit, &record.body().epoch()?.wraps)?))
        });
        let Some(along) = opened else { return Ok(None) };
        let change = self.epoch_change_with(keys, Some(kit), tick, &[], &[along])?;
        let body = ControlBody::RotateEpoch(change);
        Ok(Some(match self.control.state().may(&self.device(), Capability::Admin) {
            true => self.sign_record(keys, order, tick, body),
            false => self.signed_by_kit(order, tick, body, kit),
        }))
    }

    /// A record at the head that needs no other signature.
    pub(crate) fn signed_by_kit(
        &self,
        order: &Order,
        tick: Tick,
        body: ControlBody,
        kit: &RecoveryKit,
    ) -> ControlRecord {
        let (clock, seen) = (tick.now_ms << 16, Some(order.applied()));
        self.control.draft(Author::Recovery, clock, seen, body).sign(&kit.recovery())
    }

    pub(crate) fn returned(&self) -> BTreeSet<DeviceId> {
        let state = self.control.state();
        let here = state.device(&self.device()).map(|here| &here.admitted);
        let since = here.and_then(|here| {
            // A timestamp before the previous record's is wrong, as a new machine's may be. Every
            // such removal then counts, so that a wrong clock keeps no device enrolled.
            let before = self.control.record(&self.control.record(&here.record)?.prev());
            let is_wrong = before.is_some_and(|before| before.clock() > here.clock);
            Some((if is_wrong { u64::MAX } else { here.clock }, self.height_of(&here.record)?))
        });
        let counts = |record: &&ControlRecord| match record.author() {
            Author::Device(author) => state.device(&author).is_some_and(|one| {
                let removed = one.revoked.as_ref().and_then(|it| self.height_of(&it.record));
                let was_lost = |(clock, height)| record.clock() < clock && removed > Some(height);
                one.is_live() || since.is_some_and(was_lost)
            }),
            Author::Recovery | Author::Root => true,
        };
        let removed = self.reissues().filter(counts).flat_map(removed_by);
        removed.filter(|device| state.is_live(device) && *device != self.device()).gather()
    }

    /// The reform by which this device continues the order from `base`. It carries over no lost
    /// epochs, because a losing removal must be reissued first.
    pub(crate) fn reform_behind(
        &self,
        keys: &ReplicaKeys,
        order: &Order,
        tick: Tick,
        base: ChainPosition,
    ) -> Result<ControlRecord, CommandError> {
        let (me, state) = (self.device(), self.control.state());
        if !state.may(&me, Capability::Admin) {
            return Err(CommandError::NoAdmin);
        }
        let reform = Reform {
            generation: state.generation() + 1,
            voters: vec![me],
            base,
            revoked: Vec::new(),
            epoch: self.epoch_change_with(keys, None, tick, &[], &[])?,
            reason: RevokeReason::Lost,
        };
        Ok(self.sign_record(keys, order, tick, ControlBody::Reform(reform)))
    }

    /// Whether this device wrote such a reform a moment ago.
    pub(crate) fn has_reformed_recently(&self, tick: Tick) -> bool {
        let me = Author::Device(self.device());
        let alone = |record: &&ControlRecord| {
            let revoked = as_reform(record).map(|reform| &reform.revoked);
            record.author() == me && revoked.is_some_and(Vec::is_empty)
        };
        let newest = self.newest_reform().filter(alone);
        newest.is_some_and(|one| tick.now_ms.abs_diff(one.clock() >> 16) < PAUSE_MS)
    }

    /// Signs a reform at the head of another branch, and leaves the control log as it was.
    pub(crate) fn reform_on(
        &mut self,
        keys: &ReplicaKeys,
        order: &Order,
        theirs: ControlLog,
        tick: Tick,
        base: ChainPosition,
    ) -> Result<ControlRecord, CommandError> {
        let ours = std::mem::replace(&mut self.control, theirs);
        let reform = self.reform_behind(keys, order, tick, base);
        self.control = ours;
        reform
    }
}
