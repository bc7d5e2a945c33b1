//! Stranded devices: authors whose enrollment or write permission lost a fork for good.
//!
//! Their events are quarantined, but members' events may depend on them and would wait forever. An
//! owner's device therefore makes such an author a removed device, whose events count as far as
//! other events depend on them. See `docs/decision/space-membership.md`.

use crate::control::command::RevokeReason;
use crate::control::sharing::placeholder;
use crate::logs::quarantine::read_deps;
use crate::{Access, Batch, Logs, Membership, Order, ReplicaKeys, Result, Tick};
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

impl Membership {
    pub(crate) fn awaited_non_authors(
        &self,
        logs: &Logs,
        access: &Access,
    ) -> Result<BTreeSet<DeviceId>> {
        let mut authors = BTreeSet::new();
        for waiting in logs.stuck() {
            let deps = read_deps(access, &waiting.log, waiting.seq)?;
            authors.extend(deps.iter().map(|dep| dep.log.author));
        }
        authors.retain(|author| !self.control.state().is_author(author));
        Ok(authors)
    }

    pub(crate) fn enroll_as_removed(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        device: DeviceId,
    ) {
        let lost = self.lost().find(|record| record.admits(&device)).cloned();
        let Some(request) = lost.as_ref().and_then(request_of) else { return };
        if !self.stranded.is_first(device, self.control.head()) {
            return;
        }
        let name = self.sealed_member_name(request).unwrap_or_default();
        let staged =
            placeholder::records(&self.control, keys, order.applied(), tick, request, name)
                .and_then(|records| {
                    records.into_iter().try_for_each(|record| {
                        self.stage_control(keys, order, batch, record, None).map(drop)
                    })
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
        let joined = self.lost().filter_map(request_of).find_map(|join| {
            let RequestBody::Join { key, name_sealed, .. } = join.body() else { return None };
            (join == request || key.signing == request.key()).then_some(name_sealed)
        });
        let known = || Some(&state.space()?.member(&state.member_of(&request.key())?)?.name_sealed);
        joined.or_else(known).cloned()
    }

    /// Cuts off and gives up a reader's device that could write on a losing branch. The order never
    /// includes a reader's events. The member stays, and the device enrolls again with new keys.
    pub(crate) fn give_up_reader(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        device: DeviceId,
    ) {
        let state = self.control.state();
        let known = state.device(&device).filter(|it| it.holds_keys() && !it.is_given_up());
        let Some(height) = known.and_then(|it| self.height_of(&it.admitted.record)) else { return };
        // The height keeps a writer from using one lost promotion against every later device.
        let could_write = |record: &ControlRecord| {
            record.admits(&device) || height < record.height() && promotes(state, record, &device)
        };
        if !self.lost().any(could_write) {
            return;
        }
        if known.is_some_and(Device::is_live) {
            let removal = Removal { device, last: Vec::new() };
            let body =
                self.reissued_removal(keys, self.next_tick(tick), &removal, RevokeReason::Retired);
            let body = body.ok_or_else(|| SpaceRule::Unchanged.into());
            if !self.append_record(keys, order, batch, tick, body) {
                return;
            }
        }
        let give_up = ControlBody::Dormant(Dormant { device, dormant: true });
        self.append_record(keys, order, batch, tick, Ok(give_up));
    }
}
