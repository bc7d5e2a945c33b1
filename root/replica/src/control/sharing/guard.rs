//! Checks that protect a space from its own members. They always pass in an identity.

use crate::order::Role;
use crate::{Logs, Manifest, Membership, Order, PinPurpose};
use rhizome_identity::{
    Author, ControlBody, ControlRecord, ControlState, DeviceId, Member, RequestBody, SpaceChange,
};
use rhizome_log::{LogId, Run};

/// Maximum number of logs of a member's live devices. A device has one log per app.
pub const MEMBER_LOGS_MAX: usize = 128;

/// The same including its removed devices, whose logs every checkpoint still lists.
pub const MEMBER_LOGS_TOTAL_MAX: usize = 512;

impl Membership {
    /// Whether a device belongs to a reader or writer of a space.
    pub(crate) fn is_untrusted_member(&self, device: &DeviceId) -> bool {
        let state = self.control.state();
        state.member_of(device).is_some() && !state.is_custodian(device)
    }

    /// Whether to refuse a run that would stall the order or flood the space with logs.
    ///
    /// The result depends on arrival order, so the voter decides: followers accept whatever a host
    /// or owner relays, or they could lack events that the order names.
    pub(crate) fn space_refuses(
        &self,
        logs: &Logs,
        order: &Order,
        from: &DeviceId,
        run: &Run,
    ) -> bool {
        let state = self.control.state();
        if !state.is_space() || order.role() == Role::Follower && !self.is_untrusted_member(from) {
            return false;
        }
        // A replica that catches up passes through generations in which it was the voter.
        if order.applied().i < order.end().i && !self.is_untrusted_member(from) {
            return false;
        }
        self.exceeds_log_quota(logs, &run.log)
            || run.stretches.iter().any(|stretch| !state.publishes(&stretch.epoch))
    }

    /// Whether the role of a device allows it to create sets with this purpose.
    pub(crate) fn may_author_set(&self, author: &DeviceId, purpose: PinPurpose) -> bool {
        let state = self.control.state();
        !state.is_space()
            || state.was_custodian(author)
            || purpose == PinPurpose::Attachment && state.is_author(author)
    }

    /// Whether to ignore an offered set. A removed device can still sign manifests, so only a host
    /// or an owner may relay those.
    pub(crate) fn space_refuses_set(&self, from: &DeviceId, manifest: &Manifest) -> bool {
        !self.may_author_set(&manifest.author, manifest.purpose)
            || self.is_untrusted_member(from) && !self.control.state().is_live(&manifest.author)
    }

    /// Whether `log` is new and its member may start no more logs. Owners have no quota.
    pub(crate) fn exceeds_log_quota(&self, logs: &Logs, log: &LogId) -> bool {
        let state = self.control.state();
        if logs.held(log) > 0 || !self.is_untrusted_member(&log.author) {
            return false;
        }
        let member = state.member_of(&log.author);
        let of_member = logs.ids().filter(|log| state.member_of(&log.author) == member);
        of_member.clone().count() >= MEMBER_LOGS_TOTAL_MAX
            || of_member.filter(|log| state.is_live(&log.author)).count() >= MEMBER_LOGS_MAX
    }

    /// Whether to ignore a peer's record because the tentative chain retires its author.
    ///
    /// A new device holds the whole log as tentative at first, and a former owner's reform wins
    /// there. If the voter did commit such a record, a host or an owner delivers it.
    pub(crate) fn is_retired_fork(&self, from: &DeviceId, record: &ControlRecord) -> bool {
        let state = self.control.state();
        let Author::Device(author) = record.author() else { return false };
        let is_retired = |state: &ControlState| {
            state.space().is_some_and(|space| {
                let member = state.member_of(&author).and_then(|id| space.member(&id));
                space.is_retired(&author)
                    || member.is_some_and(|it| it.role_serial > 0 && !it.is_owner())
            })
        };
        let is_trusted = state.is_live(from) && !self.is_untrusted_member(from);
        !is_trusted && is_retired(state) && !is_retired(self.control.committed_state())
    }

    /// Whether the reform that ends `path` comes from a current owner, without the help of a key
    /// that this owner has retired. `branch` is the state after the reform.
    pub(crate) fn is_reform_by_owner(&self, branch: &ControlState, path: &[ControlRecord]) -> bool {
        let Some(space) = self.control.committed_state().space() else { return true };
        let reformer = path.last().and_then(|reform| branch.member_of(&signer(reform)?));
        // The rescue key overrules all earlier keys of its member.
        let rescue = path.iter().rposition(|record| branch.rescued_by(record) == reformer);
        let mut signers = path[rescue.unwrap_or(0)..].iter().filter_map(signer);
        reformer.and_then(|id| space.member(&id)).is_some_and(Member::is_owner)
            && !signers.any(|key| branch.member_of(&key) == reformer && space.is_retired(&key))
            && reformer.is_some_and(|id| path.iter().all(|record| !joins(record, id.0)))
    }
}

/// The key that authorizes a record.
fn signer(record: &ControlRecord) -> Option<DeviceId> {
    match (record.body(), record.author()) {
        (ControlBody::Space(SpaceChange::Request(request)), _) => Some(request.key()),
        (_, Author::Device(author)) => Some(author),
        (_, Author::Recovery | Author::Root) => None,
    }
}

/// Whether a record adds the member with this rescue key. A join does not prove possession of that
/// key, so a former owner's branch can contain an impostor with a current owner's id.
fn joins(record: &ControlRecord, key: DeviceId) -> bool {
    let ControlBody::Space(SpaceChange::Request(request)) = record.body() else { return false };
    matches!(request.body(), RequestBody::Join { rescue, .. } if rescue.signing == key)
}
