//! Devices that a removed device enrolled, and on whose events others depend.
//!
//! An enrollment by a removed device is invalid, so the newcomer's events are never sequenced. But
//! an honest device that has not learned of the removal accepts them, and its own events would then
//! wait for them forever. A removed device's events count as far as honest devices depend on them
//! ([`crate::logs::quarantine`]), and the same must apply here. So one admin enrolls the newcomer
//! without any secret and removes it at once, accepting none of its events by name. From that
//! position on, every replica treats it like any other removed device.
//!
//! This needs the original enrollment record, with the newcomer's acceptance. Devices forward it,
//! because the admin may never connect to those that depend on the newcomer.

use crate::control::command::issue_certificate;
use crate::control::sharing::reissue::is_unsettled;
use crate::control::sharing::stranded::strands_author;
use crate::{Batch, Logs, Membership, Order, ReplicaKeys, Tick};
use rhizome_block::Gather;
use rhizome_identity::{
    AddDevice, Author, Capability, CertificateBody, ControlBody, ControlRecord, ControlState,
    Device, DeviceId, NEWCOMER_WAIT_MS, Wrap,
};
use std::collections::BTreeSet;

/// The unknown device that a record enrolls although its author is removed, or is no admin on the
/// winning branch. No device reissues such a record.
fn unauthorized<'a>(state: &ControlState, record: &'a ControlRecord) -> Option<&'a AddDevice> {
    let Author::Device(author) = record.author() else { return None };
    let is_powerless = state.device(&author).is_some() && !state.may(&author, Capability::Admin);
    newcomer(state, record).filter(|_| is_powerless && !state.is_space())
}

/// The device that a record would enroll, if it is unknown on the winning branch.
fn newcomer<'a>(state: &ControlState, record: &'a ControlRecord) -> Option<&'a AddDevice> {
    let ControlBody::AddDevice(add) = record.body() else { return None };
    state.device(&add.certificate.device()).is_none().then_some(add)
}

/// Whether a device was enrolled only to be removed: it received no secret.
fn is_enrolled_for_removal(state: &ControlState, device: &Device) -> bool {
    let given = |key| state.epochs().filter_map(move |epoch| epoch.wraps.get(&key));
    let sealing = device.certificate.body().sealing;
    device.is_live() && sealing.is_some_and(|key| given(key).any(Vec::is_empty))
}

impl Membership {
    /// Notes a losing record that is valid on its branch. Peers may need it to remove its newcomer.
    pub(super) fn note_lost(&mut self, record: &ControlRecord) {
        if self.knows_newcomers([record]) {
            self.mark_losing_records_new();
        }
    }

    /// Whether this is the one admin that removes newcomers: several would rotate the keys
    /// concurrently. It must have been a member long enough to remove a device.
    fn settles_newcomers(&self, tick: Tick) -> bool {
        let state = self.control.state();
        let may = |id: &DeviceId| {
            let known = state.device(id).filter(|one| !one.dormant);
            let here_ms = |clock: u64| tick.now_ms.saturating_sub(clock >> 16);
            state.may(id, Capability::Admin)
                && known.is_some_and(|one| {
                    one.admitted.by_kit || here_ms(one.admitted.clock) >= NEWCOMER_WAIT_MS
                })
        };
        let voters = state.voters().iter().copied();
        voters.chain(state.admins()).find(may) == Some(self.device())
    }

    /// Enrolls one awaited newcomer, without any secret.
    fn enroll_for_removal(
        &mut self,
        keys: &mut ReplicaKeys,
        logs: &Logs,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
    ) -> Option<DeviceId> {
        let state = self.control.state();
        let lost = self.reissues().chain(self.lost());
        let awaited = |add: &&AddDevice| logs.awaited_authors().contains(&add.certificate.device());
        let add = lost.filter_map(|record| unauthorized(state, record)).find(awaited)?;
        let original = add.certificate.body();
        let name = keys.open_name(&original.name_sealed).unwrap_or_default();
        let body = CertificateBody {
            name_sealed: keys.seal_name(&name, &tick.entropy)?,
            capabilities: [Capability::Reader].gather(),
            ..original.clone()
        };
        let recipients = original.sealing.into_iter();
        let wraps = recipients.map(|recipient| Wrap { recipient, bytes: Vec::new() }).collect();
        let certificate = issue_certificate(keys, body, add.certificate.acceptance()).ok()?;
        let device = certificate.device();
        let body = ControlBody::AddDevice(AddDevice { certificate, wraps });
        self.append_signed(keys, order, batch, tick, body).ok()?;
        Some(device)
    }

    /// The known devices that were enrolled only by a removed device, a non-admin, or the recovery
    /// kit when no device acts for it. They never become members.
    pub(crate) fn unauthorized_newcomers(&self) -> BTreeSet<DeviceId> {
        let state = self.control.state();
        let by_kit = |record: &ControlRecord| {
            record.author() == Author::Recovery && self.speaks_for_kit().is_none()
        };
        let lost = self.reissues().chain(self.lost());
        let unauthorized = lost.filter_map(|record| match by_kit(record) {
            true => newcomer(state, record),
            false => unauthorized(state, record),
        });
        unauthorized.map(|add| add.certificate.device()).gather()
    }

    /// Whether one of these records enrolled a device that is now unknown. Its author reissues it
    /// or, if the author is lost or removed, another admin, who may never have seen it. In a space,
    /// the same applies to every record that is unsettled or strands an author.
    pub(crate) fn knows_newcomers<'a>(
        &self,
        lost: impl IntoIterator<Item = &'a ControlRecord>,
    ) -> bool {
        let state = self.control.state();
        lost.into_iter().any(|record| {
            newcomer(state, record).is_some()
                || is_unsettled(state, record)
                || strands_author(state, record)
        })
    }

    /// The next unauthorized newcomer to remove, enrolled first if necessary.
    pub(crate) fn newcomer_to_remove(
        &mut self,
        keys: &mut ReplicaKeys,
        logs: &Logs,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
    ) -> Option<DeviceId> {
        let head = self.control.head();
        let looked = self.newcomers_checked_at == Some(head);
        if looked && logs.awaited_authors().is_empty()
            || head != self.control.committed_head()
            || order.is_rewinding()
            || !self.settles_newcomers(tick)
        {
            return None;
        }
        self.newcomers_checked_at = Some(head);
        // Power may have failed between the two records.
        let state = self.control.state();
        let half =
            state.devices().find(|(_, one)| is_enrolled_for_removal(state, one)).map(|(id, _)| id);
        half.or_else(|| self.enroll_for_removal(keys, logs, order, batch, tick))
    }
}
