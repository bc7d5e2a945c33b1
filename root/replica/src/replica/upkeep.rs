//! Control records that this device writes on its own: reissues, removals and reforms.

use crate::control::reissue::lost_epoch;
use crate::control::sharing::reissue::{is_owed, is_unsettled, may_reissue, uncarried_epoch};
use crate::{Access, CommandError, Effect, Io, ReformPlan, Replica, Result, SpaceCommand, Tick};
use rhizome_block::Cid;
use rhizome_identity::{
    ControlBody, ControlLog, ControlRecord, DeviceKeys, EpochId, Removal, RevokeDevice,
    RevokeReason, SpaceChange, SpaceRule,
};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

impl Replica {
    /// Removes the devices that the target of a losing removal enrolled without the remover's
    /// knowledge. No epoch of the losing branch is carried over yet, because the target still gets
    /// it.
    fn remove_followers(&mut self, tick: Tick, record: &ControlRecord, effects: &mut Vec<Effect>) {
        let ControlBody::RevokeDevice(RevokeDevice { reason, .. }) = *record.body() else { return };
        for device in self.members.followers(record) {
            let entropy = rhizome_seal::keyed_hash(&tick.entropy, "rhizome follower v1", &device.0);
            let tick = Tick { entropy, ..tick };
            let Ok(epoch) = self.members.epoch_change_with(&self.keys, None, tick, &[device], &[])
            else {
                return;
            };
            let last = self.logs.heads_of(&self.forks, &device);
            let body = ControlBody::RevokeDevice(RevokeDevice { device, last, epoch, reason });
            let Self { keys, members, order, batch, .. } = self;
            if members.stage_reissue(keys, order, batch, tick, body, record) {
                self.control_changed(effects);
            }
        }
    }

    /// Reissues the losing records whose change is not in effect at the head.
    pub(super) fn reissue(&mut self, tick: Tick, effects: &mut Vec<Effect>) {
        if self.order.is_rewinding()
            || self.members.has_gaps(&self.order, &self.peers)
            || !self.members.is_reissue_due()
        {
            return;
        }
        let mut more = false;
        let stands_in = self.members.stands_in();
        let reformed = self.members.newest_reform().is_some();
        for record in self.members.losing_records_to_handle(true) {
            // An enrollment rotates no keys, so any admin may reissue it: its author may be gone.
            let enrolls = reformed && matches!(record.body(), ControlBody::AddDevice(_));
            if !self.members.owes(&record)
                && !stands_in
                && !enrolls
                && !self.members.saves_epoch(&self.keys, &record)
            {
                continue;
            }
            let context = "rhizome said again v1";
            let entropy = rhizome_seal::keyed_hash(&tick.entropy, context, record.cid().digest());
            let tick = Tick { entropy, ..tick };
            if self.members.owes(&record) {
                self.remove_followers(tick, &record, effects);
            }
            let Some(body) = self.members.reissued(&self.keys, tick, &record) else {
                let is_needed = |epoch: EpochId| {
                    self.members.is_lost(&self.keys, &epoch)
                        || self.members.is_closed(&self.keys, &epoch)
                };
                if !lost_epoch(&record).is_some_and(is_needed) {
                    self.members.forget_reissue(&record);
                }
                continue;
            };
            let Self { keys, members, order, batch, .. } = self;
            if members.stage_reissue(keys, order, batch, tick, body, &record) {
                self.control_changed(effects);
                // A reform may have removed several devices; each takes a record of its own.
                more |= matches!(record.body(), ControlBody::Reform(_));
            }
        }
        self.members.finish_reissues(more);
        if let Some(device) = self.members.stand_in() {
            self.members.send_lost_epochs(&self.keys, &mut self.peers, device, effects);
        }
    }

    /// Starts a reform after the positions that peers hold and this device lost in a restore.
    pub(super) fn reform_after_restore(&mut self, io: &mut Io, tick: Tick) -> Result<()> {
        // If the peer that sent them is gone, no other device may have them.
        let Some((seen, record)) = self.forks.take_restored_backup(&self.peers) else {
            return Ok(());
        };
        if self.order.is_rewinding() || self.members.has_reformed_recently(tick) {
            return Ok(());
        }
        let lost = record.and_then(|last| Some((last, self.members.reopened_for(&last)?)));
        let began = match lost {
            Some((last, both)) => self.reform_after_lost(tick, seen, last, both),
            None => self.reform_here(tick, seen),
        };
        match began {
            Ok(()) => tracing::warn!(
                i = seen.i,
                "this device was restored from a backup; starting a reform"
            ),
            Err(error) => {
                tracing::warn!(%error,
                    "this device was restored from a backup but cannot start a reform");
            }
        }
        self.control_changed(io.effects);
        self.evaluate_losing_branches(io.access)
    }

    fn reform_here(&mut self, tick: Tick, base: ChainPosition) -> Result<(), CommandError> {
        let Self { keys, members, order, batch, .. } = self;
        let reform = members.reform_behind(keys, order, tick, base)?;
        members.stage_control(keys, order, batch, reform, None).map(drop)
    }

    /// A reform must include every record that is sequenced before its base. So this one follows
    /// the `last` such record, which lost here; `both` has that branch and this device's.
    ///
    /// It cannot win if the recovery kit signed the local branch. The local order then continues,
    /// unless a log is forked: this device's events from before the restore would be dropped.
    fn reform_after_lost(
        &mut self,
        tick: Tick,
        base: ChainPosition,
        last: Cid,
        mut both: ControlLog,
    ) -> Result<(), CommandError> {
        let mut theirs = both.clone();
        theirs.commit(last).expect("the record was placed there");
        let reform = self.members.reform_on(&self.keys, &self.order, theirs, tick, base)?;
        if both.insert(reform.clone()).is_ok() && both.head() == reform.cid() {
            self.members.keep_losing_record(reform, None);
            return Ok(());
        }
        match self.logs.first_incarnation() > 0 && self.forks.forked_by(self.device()).is_empty() {
            true => self.reform_here(tick, self.order.applied()),
            false => Err(CommandError::Overrules),
        }
    }

    /// Turns awaited non-members into removed devices, one at a time, at a committed head.
    pub(super) fn settle_unauthorized_newcomers(&mut self, tick: Tick, effects: &mut Vec<Effect>) {
        let Self { keys, members, logs, order, batch, .. } = self;
        let Some(device) = members.newcomer_to_remove(keys, logs, order, batch, tick) else {
            return;
        };
        tracing::warn!(device = %device.short(),
            "treating a non-member as removed because other events depend on its events");
        let removed = members.epoch_change(keys, tick, &[device]).map(|epoch| {
            let (last, reason) = (Vec::new(), RevokeReason::Lost);
            ControlBody::RevokeDevice(RevokeDevice { device, last, epoch, reason })
        });
        let staged = removed.and_then(|body| members.append_signed(keys, order, batch, tick, body));
        if let Err(error) = staged {
            tracing::warn!(%error, "cannot remove the device yet");
        }
        self.control_changed(effects);
    }

    fn append_record(&mut self, tick: Tick, body: Result<ControlBody, CommandError>) -> bool {
        self.members.append_record(&mut self.keys, &mut self.order, &mut self.batch, tick, body)
    }

    fn reissue_space_records(&mut self, tick: Tick, is_on_duty: bool) {
        // Its own records may build on others' records of the same branch.
        let is_due = |record| self.members.is_own(record) && is_owed(self.members.state(), record);
        let handles_all = is_on_duty || self.members.reissues().any(is_due);
        // Removals go last. They would block the joins and enrollments of other losing branches,
        // and events that depend on those devices would never take effect.
        let (last, first): (Vec<_>, Vec<_>) = self
            .members
            .losing_records_to_handle(handles_all)
            .into_iter()
            .partition(blocks_requests);
        for record in first.into_iter().chain(last) {
            // A reform's removals take one record each.
            while is_owed(self.members.state(), &record)
                && may_reissue(self.members.state(), &record, &self.device())
            {
                let body = self.reissued_body(self.members.next_tick(tick), &record);
                if !self.append_record(tick, body) {
                    if uncarried_epoch(self.members.state(), &record).is_none() {
                        self.members.forget_reissue(&record);
                    }
                    break;
                }
            }
            if !is_unsettled(self.members.state(), &record) {
                self.members.forget_reissue(&record);
            }
        }
    }

    /// A record that publishes a losing epoch which only this owner's member keys decrypt, because
    /// the losing branch did not know this device, as after a restore. The driver calls this after
    /// each change of the control log, and passes the record to [`crate::Command::Take`].
    #[must_use]
    pub fn carry_with_member_keys(
        &self,
        tick: Tick,
        access: &Access,
        keys: &[DeviceKeys],
    ) -> Option<ControlRecord> {
        let is_idle = self.members.control().head() == self.members.control().committed_head()
            && !self.order.is_rewinding();
        if !is_idle
            || self.members.check_admin(&self.order, &self.peers, access).is_err()
            || !self.members.may_carry()
        {
            return None;
        }
        self.members.reissues().find_map(|record| {
            let epoch = uncarried_epoch(self.members.state(), record)?;
            let change = record.body().epoch().filter(|_| !self.keys.has_epoch(&epoch))?;
            let secret = keys.iter().find_map(|key| self.keys.open_epoch(change, key))?;
            let body = self.members.carry(&self.keys, tick, epoch, &secret).ok()?;
            Some(self.members.sign_record(&self.keys, &self.order, tick, body))
        })
    }

    fn reissued_body(&self, tick: Tick, lost: &ControlRecord) -> Result<ControlBody, CommandError> {
        let state = self.members.state();
        let mut body = lost.body().clone();
        if let ControlBody::Space(
            SpaceChange::Remove { member, last, .. } | SpaceChange::SetRole { member, last, .. },
        ) = &mut body
        {
            // A device's enrollment may have lost too.
            last.retain(|head| state.member_of(&head.author) == Some(*member));
        }
        let body = match body {
            ControlBody::Space(SpaceChange::Invite { key, role, uses, expires_ms, .. }) => {
                self.space_body(tick, SpaceCommand::Invite { key, role, uses, expires_ms })?
            }
            ControlBody::Space(SpaceChange::Remove { member, last, .. }) => {
                let Self { keys, members, .. } = self;
                Some(ControlBody::Space(members.member_removal(keys, tick, member, last)?))
            }
            ControlBody::SetPolicy(_) => self.space_body(tick, SpaceCommand::EnableWriteRules)?,
            ControlBody::AddDevice(add) => self.members.reissued_enrollment(&self.keys, tick, &add),
            ControlBody::RevokeDevice(revoke) => {
                let removal = Removal { device: revoke.device, last: revoke.last };
                self.members.reissued_removal(&self.keys, tick, &removal, revoke.reason)
            }
            ControlBody::Reform(reform) => {
                let next = reform.revoked.iter().find(|removal| state.is_live(&removal.device));
                next.and_then(|removal| {
                    self.members.reissued_removal(&self.keys, tick, removal, RevokeReason::Lost)
                })
            }
            body => Some(body),
        };
        Ok(body.ok_or(SpaceRule::Unchanged)?)
    }

    /// Removes the stranded devices that ordered events wait for.
    fn remove_stranded(&mut self, tick: Tick, access: &Access) -> Result<()> {
        if self.members.lost().next().is_none() {
            return Ok(());
        }
        for device in self.members.awaited_non_authors(&self.logs, access)? {
            let Self { keys, members, order, batch, .. } = self;
            match members.state().device(&device) {
                Some(_) => members.give_up_reader(keys, order, batch, tick, device),
                None => members.enroll_as_removed(keys, order, batch, tick, device),
            }
        }
        Ok(())
    }

    /// Reissues lost records, replaces a removed voter, removes stranded devices, closes expired
    /// invites and rotates keys.
    pub(super) fn maintain_space(&mut self, io: &mut Io, tick: Tick) -> Result<()> {
        if self.order.is_rewinding()
            || self.members.check_admin(&self.order, &self.peers, io.access).is_err()
        {
            return Ok(());
        }
        let (head, is_on_duty) =
            (self.members.control().head(), self.members.is_on_duty(&self.order, &self.peers));
        self.reissue_space_records(tick, is_on_duty);
        let Self { keys, members, order, batch, .. } = self;
        members.remove_placeholders(keys, order, batch, tick, is_on_duty);
        if self.members.has_removed_voter() {
            let (voter, revoked) = (self.device(), BTreeSet::new());
            let plan = ReformPlan { voter, revoked, reason: RevokeReason::Retired };
            let body = self.reform_body(self.members.next_tick(tick), io.access, &plan, None);
            self.append_record(tick, body);
        }
        if is_on_duty {
            self.remove_stranded(tick, io.access)?;
            for key in self.members.expired_invites(tick.now_ms) {
                let body = ControlBody::Space(SpaceChange::CloseInvite { key });
                self.append_record(tick, Ok(body));
            }
            if self.members.is_rotation_due() {
                let change =
                    self.members.epoch_change(&self.keys, self.members.next_tick(tick), &[]);
                self.append_record(tick, change.map(ControlBody::RotateEpoch));
            }
        }
        let Self { keys, members, order, batch, .. } = self;
        members.carry_lost_epochs(keys, order, batch, tick, is_on_duty);
        if self.members.control().head() != head {
            self.control_changed(io.effects);
        }
        Ok(())
    }
}

const fn blocks_requests(record: &ControlRecord) -> bool {
    let ControlBody::Space(change) = record.body() else { return false };
    matches!(change, SpaceChange::Remove { .. } | SpaceChange::CloseInvite { .. })
}
