//! Devices that a removed device let in, and on whose events others built.
//!
//! A removed device decides nothing: whom it lets in before it has heard does not belong, and the
//! order gives its events no place. But an honest device that has not heard either takes it for one
//! of the identity, and what it writes then depends on such events and would wait for them for
//! ever. What a removed device itself wrote counts as far as honest devices built on it
//! ([`super::quarantine`]), and so does this. One admin lets the stranger in and removes it in the
//! same breath: it is given no secret, and none of its events is accepted by name. From then on it
//! is a removed device like any other, the same on every replica, because the order says so.
//!
//! The record by which the removed device let it in must be known for that, with the stranger's own
//! acceptance. Who was shown it passes it on, because the admin may not meet who built on it.

use crate::input::{Effect, Tick};
use crate::replica::Replica;
use crate::sharing::reissue::is_unsettled;
use crate::sharing::stranded::strands_author;
use rhizome_block::{Cid, Gather};
use rhizome_identity::{
    AddDevice, Author, Capability, CertificateBody, ControlBody, ControlRecord, ControlState,
    Device, DeviceId, NEWCOMER_WAIT_MS, RevokeDevice, RevokeReason, Wrap,
};
use std::collections::BTreeSet;

/// What is known of strangers on whose events others built.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnauthorizedNewcomers {
    /// Authors that events with a place wait for, and that do not belong.
    pub awaited: BTreeSet<DeviceId>,
    /// The head at which nobody was found who is let in and not removed yet.
    looked_at: Option<Cid>,
}

/// The device that a record let in though its author was removed, or does not administer on the
/// branch that won, if that is unknown: nobody says such a record again.
fn let_in<'a>(state: &ControlState, record: &'a ControlRecord) -> Option<&'a AddDevice> {
    let Author::Device(author) = record.author() else { return None };
    let is_powerless = state.device(&author).is_some() && !state.may(&author, Capability::Admin);
    newcomer(state, record).filter(|_| is_powerless && !state.is_space())
}

/// The device that a record would let in, if it is unknown where the record does not count.
fn newcomer<'a>(state: &ControlState, record: &'a ControlRecord) -> Option<&'a AddDevice> {
    let ControlBody::AddDevice(add) = record.body() else { return None };
    state.device(&add.certificate.device()).is_none().then_some(add)
}

/// Whether a device was let in to be removed: it was given nothing that opens.
fn is_let_in_to_remove(state: &ControlState, device: &Device) -> bool {
    let given = |key| state.epochs().filter_map(move |epoch| epoch.wraps.get(&key));
    let sealing = device.certificate.body().sealing;
    device.is_live() && sealing.is_some_and(|key| given(key).any(Vec::is_empty))
}

impl Replica {
    /// A record that lost holds where it stands: others may need it to settle who it let in.
    pub(crate) fn note_lost(&mut self, record: &ControlRecord) {
        if self.knows_newcomers([record]) {
            self.tell_of_lost();
        }
    }

    /// The one admin that settles it: if all did, they would change the keys at once. It must have
    /// been here long enough to remove somebody.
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

    /// Makes strangers that are waited for removed devices, one at a time, behind what is final.
    pub(crate) fn settle_unauthorized_newcomers(&mut self, tick: Tick, effects: &mut Vec<Effect>) {
        let head = self.control.head();
        let looked = self.unauthorized_newcomers.looked_at == Some(head);
        if looked && self.unauthorized_newcomers.awaited.is_empty()
            || head != self.control.committed_head()
            || self.is_rewinding()
            || !self.settles_newcomers(tick)
        {
            return;
        }
        self.unauthorized_newcomers.looked_at = Some(head);
        // Power may have failed between the two records.
        let state = self.control.state();
        let half =
            state.devices().find(|(_, one)| is_let_in_to_remove(state, one)).map(|(id, _)| id);
        let Some(device) = half.or_else(|| self.let_in_to_remove(tick)) else { return };
        tracing::warn!(device = %device.short(),
            "treating a non-member as removed because other events depend on its events");
        let removed = self.epoch_change(tick, &[device]).map(|epoch| {
            let (last, reason) = (Vec::new(), RevokeReason::Lost);
            ControlBody::RevokeDevice(RevokeDevice { device, last, epoch, reason })
        });
        let staged = removed.and_then(|body| self.stage_control(self.signed(tick, body), None));
        if let Err(error) = staged {
            tracing::warn!(%error, "cannot remove the device yet");
        }
        self.control_changed(effects);
    }

    /// Lets one of those in that are waited for, and gives it nothing that opens.
    fn let_in_to_remove(&mut self, tick: Tick) -> Option<DeviceId> {
        let state = self.control.state();
        let lost = self.reissues.records().chain(self.reforms.lost());
        let awaited = |add: &&AddDevice| {
            self.unauthorized_newcomers.awaited.contains(&add.certificate.device())
        };
        let add = lost.filter_map(|record| let_in(state, record)).find(awaited)?;
        let said = add.certificate.body();
        let name = self.keys.open_name(&said.name_sealed).unwrap_or_default();
        let body = CertificateBody {
            name_sealed: self.keys.seal_name(&name, &tick.entropy)?,
            capabilities: [Capability::Reader].gather(),
            ..said.clone()
        };
        let recipients = said.sealing.into_iter();
        let wraps = recipients.map(|recipient| Wrap { recipient, bytes: Vec::new() }).collect();
        let certificate = self.certificate(body, add.certificate.acceptance()).ok()?;
        let device = certificate.device();
        let body = ControlBody::AddDevice(AddDevice { certificate, wraps });
        self.stage_control(self.signed(tick, body), None).ok()?;
        Some(device)
    }

    /// Devices that were let in only by who is removed or does not administer, or by the kit for
    /// whom nobody speaks, as far as that is known here. They never belong.
    pub(crate) fn unauthorized_newcomers(&self) -> BTreeSet<DeviceId> {
        let state = self.control.state();
        let by_kit = |record: &ControlRecord| {
            record.author() == Author::Recovery && self.speaks_for_kit().is_none()
        };
        let lost = self.reissues.records().chain(self.reforms.lost());
        let let_in = lost.filter_map(|record| match by_kit(record) {
            true => newcomer(state, record),
            false => let_in(state, record),
        });
        let_in.map(|add| add.certificate.device()).gather()
    }

    /// Whether one of these records let somebody in who is unknown now: its author says it again,
    /// or, where that is lost or removed, another admin, who may never have seen it. In a space,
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
}
