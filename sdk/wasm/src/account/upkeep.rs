//! What an open browser does in the background, in place of a pod.

use crate::attachments::unreadable;
use crate::dispatch::{json_text, parsed};
use crate::replica::{Clock, Replica};
use crate::spaces::Outcome;
use rhizome_api::ApiError;
use rhizome_block::Gather;
use rhizome_engine::{Absence, dormancy_candidates};
use rhizome_replica::{Command, LogStatus};
use serde_json::Value as Json;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// How long upkeep waits for the host's manifests.
const TIDY_MS: u64 = 15_000;

/// The last counted day, and the absences by device id.
type Absences = (u64, Vec<(String, Absence)>);

impl Replica {
    pub(super) fn needs_upkeep(&self) -> bool {
        self.is_dormant() || self.has_stale_notice() || self.is_admin() && !self.hosts().is_empty()
    }

    /// Does the next thing that is due. Returns whether nothing is left.
    pub(super) fn upkeep(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        self.withdraw_notice(clock)?;
        if !self.needs_upkeep() || self.account.is_signing_out {
            return Ok(true);
        }
        // A record that is written out of sync would fork the control log.
        let (replica, device) = (self.engine.replica(), self.device());
        if !replica.is_current() || replica.control().head() != replica.control().committed_head() {
            return Ok(false);
        }
        if self.is_dormant() {
            self.run_command(clock, Command::Dormant { device, dormant: false })?;
            return Ok(false);
        }
        if !self.is_hosted() {
            return self.hand_over_vote(clock).map(|()| false);
        }
        if self.retire_next(clock)? {
            return Ok(false);
        }
        // A browser that has signed out is retired once it has disconnected.
        Ok(self.replace_checkpoint(clock)? && !self.signed_out().iter().any(|it| it.1))
    }

    /// Replaces a checkpoint that lost its trust with its author, if new devices need one. Returns
    /// whether nothing is left to do.
    fn replace_checkpoint(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        let is_needed = self.look(|replica, access| {
            Ok(replica.lacks_trusted_checkpoint(access)?
                && replica.may_strand_new_devices(access)?)
        });
        if is_needed.map_err(unreadable)? {
            if !self.publish_checkpoint(clock)? {
                return Ok(false);
            }
            self.account.tidies_until_ms = clock().now_ms + TIDY_MS;
        }
        if clock().now_ms < self.account.tidies_until_ms && !self.release_checkpoints(clock)? {
            return Ok(false);
        }
        self.account.tidies_until_ms = 0;
        Ok(true)
    }

    /// Once a day, marks the devices that have long been absent as dormant. Takes the stored
    /// `note`, and returns the next one if it has changed.
    pub(super) fn count_absences(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        // An unreadable note only restarts the count.
        let note = arguments["note"].as_str().and_then(|note| parsed::<Absences>(note).ok());
        let ((counted, known), today) = (note.unwrap_or_default(), clock().now_ms / DAY_MS);
        if counted == today || !self.is_admin() || !self.engine.replica().is_current() {
            return Ok(Json::Null);
        }
        let mut absences = Vec::new();
        for (device, events, attested) in dormancy_candidates(self.engine.replica()) {
            let id = device.to_string();
            let before = known.iter().find(|it| it.0 == id).map(|it| &it.1);
            let absence = Absence::observe(before, [0, events, attested], today);
            match absence.is_long() {
                true => self.run_command(clock, Command::Dormant { device, dormant: true })?,
                false => absences.push((id, absence)),
            }
        }
        // The other devices show that they are in use by attesting too.
        let state = self.members();
        if state.devices().filter(|(id, it)| it.holds_keys() && state.attests(id)).count() > 1 {
            self.run_command(clock, Command::Seal)?;
        }
        Ok(json_text(&(today, absences)).into())
    }

    fn is_dormant(&self) -> bool {
        self.members().device(&self.device()).is_some_and(|it| it.is_live() && it.dormant)
    }

    /// A browser cannot take the vote back, so the host must first have stored all documents.
    fn hand_over_vote(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        let Some(host) = self.connected_host() else { return Ok(()) };
        let replica = self.engine.replica();
        let status = replica.status();
        let is_copied = |it: &LogStatus| replica.copies(&it.log, it.held) == status.peers.len();
        if !status.logs.iter().all(is_copied) || self.is_uploading_checkpoint()? {
            return Ok(());
        }
        let (full, unheard, policy) = Default::default();
        let present = [host].gather();
        self.run_command(clock, Command::PlanVoters { present, full, unheard, policy })
    }
}
