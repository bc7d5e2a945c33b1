//! What the recovery kit does: it lets a new device in when all others are lost, and opens keys of
//! a branch that lost.
//!
//! Whoever restores from a backup while its host is away, and goes on without it, undoes what the
//! identity decided after the backup. What was written then is under keys that were wrapped for
//! devices that are lost, and for the kit. With the words these keys go along with the next epoch.

use crate::control::command::{CommandError, capabilities};
use crate::control::lost_removal::removed_by;
use crate::control::reissue::lost_epoch;
use crate::input::Tick;
use crate::keys::{ReplicaKeys, seal_name};
use crate::replica::Replica;
use rhizome_block::Gather;
use rhizome_identity::{
    Acceptance, AddDevice, Author, Capability, CertificateBody, ControlBody, ControlLog,
    ControlRecord, DeviceCertificate, DeviceId, DeviceKeys, DeviceKind, EpochId, RecoveryKit,
};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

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
    // Of the newest epoch that opens: a thief may have begun one that does not.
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

impl Replica {
    /// Whether the recovery kit let a device in: all but the first one were restored then.
    #[must_use]
    pub fn was_restored(&self, device: &DeviceId) -> bool {
        let state = self.control.state();
        let admitted = state.device(device).map(|one| &one.admitted);
        admitted.is_some_and(|one| one.by_kit && one.record != state.identity().0)
    }

    /// Whether no device would administer the identity without these.
    #[must_use]
    pub fn are_last_admins(&self, leaving: &BTreeSet<DeviceId>) -> bool {
        self.control.state().admins().all(|admin| leaving.contains(&admin))
    }

    /// The record by which the kit lets this device administer: its next certificate.
    pub fn promotion_by_kit(
        &self,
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
        Ok(self.signed_by_kit(tick, ControlBody::AddDevice(next), kit))
    }

    /// Whether the secret of an epoch that lost is not known here, nor found by who belongs.
    pub(crate) fn is_closed(&self, epoch: &EpochId) -> bool {
        self.keys.can_read()
            && !self.control.state().is_space()
            && !self.keys.has_epoch(epoch)
            && !self.keys.finds(self.control.state(), epoch)
    }

    fn closed(&self) -> impl Iterator<Item = (EpochId, &ControlRecord)> {
        let lost = self.reissues.records().filter_map(|record| Some((lost_epoch(record)?, record)));
        lost.filter(|(epoch, _)| self.is_closed(epoch))
    }

    /// Whether changes may wait for the words of the recovery kit.
    #[must_use]
    pub fn waits_for_words(&self) -> bool {
        self.closed().next().is_some()
    }

    /// The record by which the next epoch takes along what the kit opens. One at a time: `None`
    /// once nothing is left. The kit signs it where this device may not: all that administer may be
    /// lost.
    pub fn recalled(
        &self,
        tick: Tick,
        kit: &RecoveryKit,
    ) -> Result<Option<ControlRecord>, CommandError> {
        let opened = self.closed().find_map(|(epoch, record)| {
            Some((epoch, self.keys.opened_by(kit, &record.body().epoch()?.wraps)?))
        });
        let Some(along) = opened else { return Ok(None) };
        let change = self.epoch_change_with(Some(kit), tick, &[], &[along])?;
        let body = ControlBody::RotateEpoch(change);
        Ok(Some(match self.control.state().may(&self.device(), Capability::Admin) {
            true => self.signed(tick, body),
            false => self.signed_by_kit(tick, body, kit),
        }))
    }

    /// A record at the head that needs nobody else's signature.
    pub(crate) fn signed_by_kit(
        &self,
        tick: Tick,
        body: ControlBody,
        kit: &RecoveryKit,
    ) -> ControlRecord {
        let (clock, seen) = (tick.now_ms << 16, Some(self.order.applied));
        self.control.draft(Author::Recovery, clock, seen, body).sign(&kit.recovery())
    }

    /// Devices that were removed on a branch that lost, and belong again. A device that was removed
    /// itself does not count as having said so, unless it said so before this one was restored, and
    /// was removed since then: it was lost with the others.
    #[must_use]
    pub fn returned(&self) -> BTreeSet<DeviceId> {
        let state = self.control.state();
        let here = state.device(&self.device()).map(|here| &here.admitted);
        let since = here.and_then(|here| {
            // A clock that says less than the record before was wrong, as that of a new machine may
            // be. Then every such removal counts: nobody is to stay by it.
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
        let removed = self.reissues.records().filter(counts).flat_map(removed_by);
        removed.filter(|device| state.is_live(device) && *device != self.device()).gather()
    }
}
