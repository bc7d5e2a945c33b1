//! Stranded devices: authors whose enrollment or write permission lost a fork for good.
//!
//! Their events are quarantined, but members' events may depend on them and would wait forever. An
//! owner's device therefore makes such an author a removed device, whose events count as far as
//! other events depend on them. See `docs/decision/space-membership.md`.

use super::placeholder;
use crate::{Access, Replica, ReplicaError, RevokeReason, Tick};
use rhizome_block::Cid;
use rhizome_identity::{
    ControlBody, ControlRecord, ControlState, Device, DeviceId, Dormant, Removal, RequestBody,
    Role, SpaceChange, SpaceRequest, SpaceRule,
};
use std::collections::{BTreeMap, BTreeSet};

/// The control head at which each stranded device was last handled. A refusal, for example by a
/// full space, is retried only after the control log changes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Attempts(BTreeMap<DeviceId, Cid>);

impl Attempts {
    fn is_first(&mut self, device: DeviceId, head: Cid) -> bool {
        self.0.insert(device, head) != Some(head)
    }
}

/// Whether a losing record enrolled or promoted a device that cannot write in `state`. Peers relay
/// such records, because an owner acts only on this evidence.
pub(crate) fn strands_author(state: &ControlState, record: &ControlRecord) -> bool {
    let enrolled = request_of(record).and_then(SpaceRequest::device);
    enrolled.is_some_and(|certificate| !state.is_author(&certificate.device()))
        || state.devices().any(|(id, _)| promotes(state, record, &id) && !state.is_author(&id))
}

/// Whether a losing record gave a device of this chain permission to write.
fn promotes(state: &ControlState, record: &ControlRecord, device: &DeviceId) -> bool {
    let ControlBody::Space(SpaceChange::SetRole { member, role, .. }) = record.body() else {
        return false;
    };
    *role >= Role::Writer && state.member_of(device) == Some(*member)
}

fn request_of(record: &ControlRecord) -> Option<&SpaceRequest> {
    let ControlBody::Space(SpaceChange::Request(request)) = record.body() else { return None };
    Some(request)
}

impl Replica {
    /// Whether this replica of a space holds events of a device that never could write in it.
    pub(crate) fn holds_stranded_events(&self) -> bool {
        let state = self.control.state();
        state.is_space() && self.logs.keys().any(|log| !state.is_author(&log.author))
    }

    /// Removes the stranded devices that ordered events wait for.
    pub(super) fn remove_stranded(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        if self.reforms.lost().next().is_none() {
            return Ok(());
        }
        for device in self.awaited_non_authors(access)? {
            if self.control.state().device(&device).is_some() {
                self.give_up_reader(tick, device);
            } else {
                self.enroll_as_removed(tick, device);
            }
        }
        Ok(())
    }

    fn awaited_non_authors(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<BTreeSet<DeviceId>, ReplicaError> {
        let mut authors = BTreeSet::new();
        for waiting in self.cursors.stuck() {
            let deps = self.deps(access, &waiting.log, waiting.seq)?;
            authors.extend(deps.iter().map(|dep| dep.log.author));
        }
        authors.retain(|author| !self.control.state().is_author(author));
        Ok(authors)
    }

    fn enroll_as_removed(&mut self, tick: Tick, device: DeviceId) {
        let lost = self.reforms.lost().find(|record| record.admits(&device));
        let Some(request) = lost.and_then(request_of) else { return };
        if !self.stranded.is_first(device, self.control.head()) {
            return;
        }
        let name = self.sealed_member_name(request).unwrap_or_default();
        let staged = placeholder::records(self, tick, request, name).and_then(|records| {
            records.into_iter().try_for_each(|record| self.stage_control(record, None).map(drop))
        });
        match staged {
            Ok(()) => tracing::info!(device = %device.short(), "removed a stranded device"),
            Err(error) => {
                tracing::warn!(device = %device.short(), ?error, "cannot remove a stranded device");
            }
        }
    }

    /// The encrypted name of the member that a losing request adds a device for.
    fn sealed_member_name(&self, request: &SpaceRequest) -> Option<Vec<u8>> {
        let state = self.control.state();
        let joined = self.reforms.lost().filter_map(request_of).find_map(|join| {
            let RequestBody::Join { key, name_sealed, .. } = join.body() else { return None };
            (join == request || key.signing == request.key()).then_some(name_sealed)
        });
        let known = || Some(&state.space()?.member(&state.member_of(&request.key())?)?.name_sealed);
        joined.or_else(known).cloned()
    }

    /// Cuts off and gives up a reader's device that could write on a losing branch. The order never
    /// includes a reader's events. The member stays, and the device enrolls again with new keys.
    fn give_up_reader(&mut self, tick: Tick, device: DeviceId) {
        let state = self.control.state();
        let known = state.device(&device).filter(|it| it.holds_keys() && !it.is_given_up());
        let Some(height) = known.and_then(|it| self.height_of(&it.admitted.record)) else { return };
        // The height keeps a writer from using one lost promotion against every later device.
        let could_write = |record: &ControlRecord| {
            record.admits(&device) || height < record.height() && promotes(state, record, &device)
        };
        if !self.reforms.lost().any(could_write) {
            return;
        }
        if known.is_some_and(Device::is_live) {
            let removal = Removal { device, last: Vec::new() };
            let is_removed = self.append_record(tick, &|this, tick| {
                let body = this.removed_again(tick, &removal, RevokeReason::Retired);
                Ok(body.ok_or(SpaceRule::Unchanged)?)
            });
            if !is_removed {
                return;
            }
        }
        let give_up = ControlBody::Dormant(Dormant { device, dormant: true });
        self.append_record(tick, &|_, _| Ok(give_up.clone()));
    }
}
