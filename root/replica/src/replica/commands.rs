//! Commands, control records from peers, and queries about the membership.

use crate::control::genesis::FOLD_VERSION_RULES;
use crate::control::newer_version::ParsedRecord;
use crate::control::rivals::LOSING_RECORDS_OF_ONE_MAX;
use crate::order::intermittent::intermittent;
use crate::peers::CONTROL_RECORDS_MAX;
use crate::{
    Access, CloseReason, Command, CommandError, Effect, Io, Outcome, OverruledRemoval, ReformPlan,
    Replica, ReplicaError, Result, SpaceCommand, Tick, Ticket,
};
use rhizome_block::Gather;
use rhizome_cluster::{Candidate, VoterPolicy, plan_stable_voters};
use rhizome_identity::{
    Capability, ChangeVoters, ControlBody, ControlError, ControlRecord, Device, DeviceId, Dormant,
    LogHead, Policy, RecoveryKit, Reform, Removal, RevokeDevice, RevokeReason, SpaceChange,
    SpaceRule,
};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The result of evaluating a command.
enum Change {
    Record(Box<ControlBody>),
    Signed(Box<ControlRecord>),
    Nothing,
}

impl Replica {
    /// Handles control records from a peer.
    pub(super) fn take_control(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        records: Vec<ByteBuf>,
    ) -> Result<()> {
        let before = self.members.control().head();
        // A non-member may send only the records that enroll it.
        let belongs = self.members.state().is_live(&from);
        let mut am_removed = false;
        for (count, bytes) in (1..=CONTROL_RECORDS_MAX).zip(records) {
            if self.members.state().is_space()
                && count.is_multiple_of(LOSING_RECORDS_OF_ONE_MAX / 2)
            {
                // Unverified records of a long losing branch would evict their own parents.
                self.evaluate_losing_branches(io.access)?;
            }
            match self.members.parse_record(&bytes) {
                ParsedRecord::Record(record) if self.members.is_retired_fork(&from, &record) => {}
                ParsedRecord::Record(record) => {
                    am_removed |= removes(&record, &self.device());
                    let Self { keys, members, order, batch, .. } = self;
                    let Err(error) = members.stage_control(keys, order, batch, *record, Some(from))
                    else {
                        continue;
                    };
                    tracing::debug!(peer = %from.short(), %error, "refused a control record");
                    if is_full(&error) {
                        // The limit frees up once the order has committed some of them.
                        self.peers.retry_later(from);
                    }
                }
                ParsedRecord::NewerVersion if belongs => {
                    self.members.stage_newer_record(&mut self.batch, bytes.into_vec());
                }
                ParsedRecord::NewerVersion => {}
                ParsedRecord::Malformed(error) => {
                    tracing::warn!(peer = %from.short(), %error, "malformed control record");
                    io.close(from, CloseReason::Misbehaved);
                    return Ok(());
                }
            }
        }
        if self.members.control().head() != before {
            self.control_changed(io.effects);
        }
        let is_heard = self.peers.get(&from).is_none_or(|peer| peer.greeted);
        if am_removed && !is_heard && self.members.state().is_live(&self.device()) {
            // The peer would get no other message from us, and lacks the records that override the
            // removal.
            self.members.send_records(from, 1, io.effects);
        }
        self.evaluate_losing_branches(io.access)
    }

    pub(super) fn evaluate_losing_branches(&mut self, access: &Access) -> Result<()> {
        let Self { keys, members, order, batch, .. } = self;
        members.evaluate_losing_branches(keys, order, batch, access)
    }

    /// Updates the keys, connections and role after the control log has changed.
    pub(super) fn control_changed(&mut self, effects: &mut Vec<Effect>) {
        self.keys.learn(self.members.state());
        self.members.refresh();
        self.peers.close_removed(&self.members, effects);
        self.order.choose_role(&self.members, &mut self.logs, effects);
        effects.push(Effect::ControlChanged);
    }

    /// The signed head of every log.
    #[must_use]
    pub fn signed_log_heads(&self) -> Vec<LogHead> {
        self.logs.signed_log_heads(&self.forks)
    }

    pub(super) fn command(&mut self, io: &mut Io, tick: Tick, ticket: Ticket, command: Command) {
        let result = match self.command_change(tick, io.access, command) {
            Ok(Change::Record(body)) => self
                .members
                .append_signed(&mut self.keys, &mut self.order, &mut self.batch, tick, *body)
                .map(Some),
            Ok(Change::Signed(record)) => self
                .members
                .stage_control(&mut self.keys, &mut self.order, &mut self.batch, *record, None)
                .map(Some),
            Ok(Change::Nothing) => Ok(None),
            Err(error) => Err(error),
        };
        match result {
            // A known record stages nothing, so there is nothing to wait for.
            Ok(Some(record)) if self.batch.is_empty() => {
                io.effects.push(Effect::Done(ticket, Outcome::Recorded { record }));
            }
            Ok(Some(record)) => {
                self.batch.acknowledge_later(ticket, Outcome::Recorded { record });
                self.damage.note_signed(&self.members, io.access, record);
                self.control_changed(io.effects);
            }
            Ok(None) => self.batch.acknowledge(ticket, Outcome::Unchanged, io.effects),
            Err(error) => io.reject(ticket, error),
        }
    }

    /// Evaluates a command. `step` handles those that concern only the local store.
    fn command_change(
        &mut self,
        tick: Tick,
        access: &Access,
        command: Command,
    ) -> Result<Change, CommandError> {
        let body = match command {
            Command::Take(record) => return Ok(Change::Signed(record)),
            Command::Release(release) => self
                .releases
                .sign_release(&self.keys, &self.members, &mut self.batch, *release)
                .map(|()| None)?,
            Command::Discard(_) | Command::Cache(_) | Command::KeepEncrypted(_) => None,
            Command::Seal => {
                self.seals.want_seal();
                None
            }
            Command::PlanVoters { present, full, unheard, policy } => {
                match self.members.check_admin(&self.order, &self.peers, access) {
                    Ok(()) => self.change_of_voters(&present, full, &unheard, policy, tick.now_ms),
                    // The pod periodically asks every device, and only a qualified admin acts.
                    Err(CommandError::NoAdmin | CommandError::Outdated | CommandError::Gaps) => {
                        None
                    }
                    Err(error) => return Err(error),
                }
            }
            Command::Reform(plan) => {
                match self.members.check_admin(&self.order, &self.peers, access) {
                    // A reform continues from before the missing or unsupported records.
                    Ok(()) | Err(CommandError::Outdated | CommandError::Gaps) => {
                        Some(self.reform_body(tick, access, &plan, None)?)
                    }
                    Err(error) => return Err(error),
                }
            }
            // A dormant device reports its own return.
            Command::Dormant { device, dormant } => {
                if dormant || device != self.device() {
                    self.members.check_admin(&self.order, &self.peers, access)?;
                }
                Some(ControlBody::Dormant(Dormant { device, dormant }))
            }
            Command::Admit { acceptance, signature, name } => {
                self.members.check_admin(&self.order, &self.peers, access)?;
                Some(self.members.add_device(&self.keys, tick, &acceptance, signature, &name)?)
            }
            Command::Revoke { device, reason } => {
                self.members.check_admin(&self.order, &self.peers, access)?;
                Some(self.removal(tick, device, reason, None)?)
            }
            Command::Rename { device, name } => {
                self.members.check_admin(&self.order, &self.peers, access)?;
                self.members.renamed(&self.keys, tick, device, &name)?
            }
            Command::Space(command) => {
                self.members.check_log_complete(&self.order, &self.peers, access)?;
                self.space_body(tick, command)?
            }
            Command::Rotate => {
                self.members.check_admin(&self.order, &self.peers, access)?;
                Some(ControlBody::RotateEpoch(self.members.epoch_change(&self.keys, tick, &[])?))
            }
            Command::Adopt(adopt) => {
                self.members.check_admin(&self.order, &self.peers, access)?;
                Some(ControlBody::Adopt(*adopt))
            }
        };
        Ok(body.map_or(Change::Nothing, |body| Change::Record(Box::new(body))))
    }

    /// Whether this device can remove another by its own signature ([`Command::Revoke`]).
    pub fn may_remove(&self, tick: Tick, device: DeviceId) -> Result<(), CommandError> {
        if !self.members.state().may(&self.device(), Capability::Admin) {
            return Err(CommandError::NoAdmin);
        }
        let body = self.removal(tick, device, RevokeReason::Lost, None)?;
        self.members
            .control()
            .check(&self.members.sign_record(&self.keys, &self.order, tick, body))
            .map_err(|source| CommandError::Control { source: Arc::new(source) })
    }

    /// A removal signed by the recovery kit, which needs no other signature.
    pub fn removal_by_kit(
        &self,
        tick: Tick,
        device: DeviceId,
        reason: RevokeReason,
        kit: &RecoveryKit,
    ) -> Result<ControlRecord, CommandError> {
        if kit.root().public() != self.members.state().root() {
            return Err(CommandError::OtherKit);
        }
        let body = self.removal(tick, device, reason, Some(kit))?;
        Ok(self.members.signed_by_kit(&self.order, tick, body, kit))
    }

    /// A removal that accepts the device's events up to the last one stored here.
    fn removal(
        &self,
        tick: Tick,
        device: DeviceId,
        reason: RevokeReason,
        kit: Option<&RecoveryKit>,
    ) -> Result<ControlBody, CommandError> {
        let last = self.logs.heads_of(&self.forks, &device);
        let epoch = self.members.epoch_change_by(&self.keys, kit, tick, &[device])?;
        Ok(ControlBody::RevokeDevice(RevokeDevice { device, last, epoch, reason }))
    }

    /// Whether this is a space whose switch to write rules is committed.
    #[must_use]
    pub fn has_write_rules(&self) -> bool {
        self.members.has_write_rules()
    }

    /// The device that enrolled `device`, unless the recovery kit did.
    #[must_use]
    pub fn admitter_of(&self, device: &Device) -> Option<DeviceId> {
        self.members.admitter_of(device)
    }

    /// A device that is still a member because its removal, by this device or the recovery kit,
    /// lost a fork and could not be reissued. Repeating the removal may need the kit.
    #[must_use]
    pub fn removal_undone(&self) -> Option<DeviceId> {
        self.members.removal_undone()
    }

    /// Removals that lost a fork since a reform and were not reissued. Only the user knows whether
    /// a thief wrote them.
    #[must_use]
    pub fn removals_overruled(&self) -> Vec<OverruledRemoval> {
        self.members.removals_overruled()
    }

    /// Whether the order uses rules that this version does not know. Later entries take effect
    /// after an update.
    pub fn is_outdated(&self, access: &Access) -> Result<bool> {
        Ok(self.members.folds_otherwise() || self.members.is_overtaken(&self.order, access)?)
    }

    /// Whether the recovery kit enrolled a device other than the first, which was therefore
    /// restored.
    #[must_use]
    pub fn was_restored(&self, device: &DeviceId) -> bool {
        self.members.was_restored(device)
    }

    /// Whether the identity has no admins other than these.
    #[must_use]
    pub fn are_last_admins(&self, leaving: &BTreeSet<DeviceId>) -> bool {
        self.members.state().admins().all(|admin| leaving.contains(&admin))
    }

    /// The record by which the recovery kit makes this device an admin: its next certificate.
    pub fn promotion_by_kit(
        &self,
        tick: Tick,
        kit: &RecoveryKit,
    ) -> Result<ControlRecord, CommandError> {
        self.members.promotion_by_kit(&self.order, tick, kit)
    }

    /// Whether some changes may need the recovery kit to be decrypted.
    #[must_use]
    pub fn waits_for_words(&self) -> bool {
        self.members.closed(&self.keys).next().is_some()
    }

    /// A key rotation that carries over one lost epoch which the recovery kit decrypts, or `None`
    /// if none is left. The kit signs it if this device is no admin, because all admins may be
    /// lost.
    pub fn recalled(
        &self,
        tick: Tick,
        kit: &RecoveryKit,
    ) -> Result<Option<ControlRecord>, CommandError> {
        self.members.recalled(&self.keys, &self.order, tick, kit)
    }

    /// Devices that are members again because their removal lost a fork. Removals by a removed
    /// device are ignored, unless they precede this device's restore and their author was removed
    /// after it: that author was lost with the others.
    #[must_use]
    pub fn returned(&self) -> BTreeSet<DeviceId> {
        self.members.returned()
    }

    /// The body of a reform by this replica.
    pub(crate) fn reform_body(
        &self,
        tick: Tick,
        access: &Access,
        plan: &ReformPlan,
        kit: Option<&RecoveryKit>,
    ) -> Result<ControlBody, CommandError> {
        let state = self.members.state();
        let unread = |error: ReplicaError| CommandError::Unreadable { what: error.to_string() };
        // The base would be a void position, which other replicas refuse to reach.
        if state.is_space() && self.order.must_rewind(&self.members, access).map_err(unread)? {
            return Err(CommandError::RollbackPending);
        }
        let base = self.order.reform_base(&self.members, access).map_err(unread)?;
        let leaving: Vec<DeviceId> = plan.revoked.iter().copied().collect();
        let revoked = leaving.iter().map(|device| Removal {
            device: *device,
            last: self.logs.heads_of(&self.forks, device),
        });
        Ok(ControlBody::Reform(Reform {
            generation: state.generation() + 1,
            voters: vec![plan.voter],
            base,
            revoked: revoked.collect(),
            epoch: self.members.epoch_change_by(&self.keys, kit, tick, &leaving)?,
            reason: plan.reason,
        }))
    }

    /// Whether this device can reform by its own signature, and if not, why.
    pub fn may_reform(
        &self,
        tick: Tick,
        access: &Access,
        plan: &ReformPlan,
    ) -> Result<(), CommandError> {
        if !self.members.state().may(&self.device(), rhizome_identity::Capability::Admin) {
            return Err(CommandError::NoAdmin);
        }
        let body = self.reform_body(tick, access, plan, None)?;
        self.members
            .control()
            .check(&self.members.sign_record(&self.keys, &self.order, tick, body))
            .map_err(|source| CommandError::Control { source: std::sync::Arc::new(source) })
    }

    /// A reform signed by the recovery kit, which needs no other signature.
    pub fn reform_by_kit(
        &self,
        tick: Tick,
        access: &Access,
        plan: &ReformPlan,
        kit: &RecoveryKit,
    ) -> Result<ControlRecord, CommandError> {
        if kit.root().public() != self.members.state().root() {
            return Err(CommandError::OtherKit);
        }
        let body = self.reform_body(tick, access, plan, Some(kit))?;
        Ok(self.members.signed_by_kit(&self.order, tick, body, kit))
    }

    /// A change to a better set of voters, if there is one ([`Command::PlanVoters`]).
    fn change_of_voters(
        &self,
        present: &BTreeSet<DeviceId>,
        mut full: BTreeSet<DeviceId>,
        unheard: &BTreeSet<DeviceId>,
        policy: VoterPolicy,
        now_ms: u64,
    ) -> Option<ControlBody> {
        let state = self.members.state();
        full.extend(unheard.iter().filter(|host| !state.voters().contains(host)));
        if state.is_space() {
            return self.members.plan_space_voter(&self.order, &self.peers, present, &full);
        }
        let candidate = |(device, one): (DeviceId, &Device)| Candidate {
            device,
            kind: one.certificate.body().kind,
            present: device == self.device()
                || present.contains(&device) && !self.peers.is_left_behind(&self.members, &device),
            full: full.contains(&device),
        };
        let candidates: Vec<Candidate> = state
            .devices()
            .filter(|(_, one)| {
                one.is_live() && !one.dormant && one.certificate.may(Capability::Sequencer)
            })
            .map(candidate)
            .collect();
        let current: BTreeSet<DeviceId> = state.voters().iter().copied().gather();
        let voters = plan_stable_voters(
            &candidates,
            &current,
            &intermittent(self.members.control(), now_ms),
            policy,
        );
        // A new generation gives an abstaining voter a fresh Raft id.
        let abstains =
            current.len() > 1 && voters.contains(&self.device()) && self.order.must_abstain();
        let is_unchanged = voters == current && !abstains;
        if is_unchanged || voters.is_empty() || !self.members.may_change_voters(&current, present) {
            return None;
        }
        let goes_on = !abstains && self.members.goes_on(&current, &voters);
        let generation = state.generation() + u64::from(!goes_on);
        let voters = voters.into_iter().collect();
        let base = self.order.applied();
        Some(ControlBody::ChangeVoters(ChangeVoters { generation, voters, base }))
    }

    /// The record body for a command, or `None` if the change is already in effect.
    pub(super) fn space_body(
        &self,
        tick: Tick,
        command: SpaceCommand,
    ) -> Result<Option<ControlBody>, CommandError> {
        let Self { keys, members, logs, order, forks, .. } = self;
        let state = members.state();
        let space = state.space().ok_or(SpaceRule::NotASpace)?;
        let change = match command {
            SpaceCommand::Submit(request) if space.has_applied(&request) => return Ok(None),
            SpaceCommand::Submit(request) if request.is_stale(state.epoch().id) => {
                space.check_key(&request.key(), tick.now_ms)?;
                return Err(SpaceRule::StaleEpoch.into());
            }
            SpaceCommand::Submit(request) => SpaceChange::Request(request),
            _ if !state.is_custodian(&self.device()) => return Err(SpaceRule::NotOwner.into()),
            SpaceCommand::Invite { key, role, uses, expires_ms } => {
                let secret = members.current_secret(keys, None)?;
                let wraps = keys.wrap(&secret, Some(key.sealing), &tick.entropy);
                let wraps = wraps.ok_or(SpaceRule::Malformed)?;
                SpaceChange::Invite { key, role, uses, expires_ms, wraps }
            }
            SpaceCommand::CloseInvite { key } => match space.invite(&key) {
                Some(invite) if !invite.is_open() => return Ok(None),
                _ => SpaceChange::CloseInvite { key },
            },
            SpaceCommand::SetRole { member, role } => {
                let known = space.member(&member).filter(|known| !known.removed);
                let known = known.ok_or(SpaceRule::NotMember)?;
                if role == known.role {
                    return Ok(None);
                }
                let last = if role < known.role {
                    members.member_heads(logs, forks, member)
                } else {
                    Vec::new()
                };
                let serial = known.role_serial.saturating_add(1);
                SpaceChange::SetRole { member, role, serial, last }
            }
            SpaceCommand::Remove { member } => members.member_removal(
                keys,
                tick,
                member,
                members.member_heads(logs, forks, member),
            )?,
            SpaceCommand::EnableWriteRules if state.fold() >= FOLD_VERSION_RULES => {
                return Ok(None);
            }
            SpaceCommand::EnableWriteRules => {
                return Ok(Some(ControlBody::SetPolicy(Policy { fold: Some(FOLD_VERSION_RULES) })));
            }
            SpaceCommand::SetVoter { device } => {
                return Ok(members.handover(order, device));
            }
        };
        Ok(Some(ControlBody::Space(change)))
    }
}

/// Whether a record removes a device.
fn removes(record: &ControlRecord, device: &DeviceId) -> bool {
    match record.body() {
        ControlBody::RevokeDevice(revoke) => revoke.device == *device,
        ControlBody::Reform(reform) => reform.revoked.iter().any(|one| one.device == *device),
        _ => false,
    }
}

/// Whether a record was refused only because of a size limit.
fn is_full(error: &CommandError) -> bool {
    let CommandError::Control { source } = error else { return false };
    matches!(**source, ControlError::Full { .. })
}
