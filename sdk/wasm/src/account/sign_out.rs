//! Signing out, and retiring the browsers that have. See [`rhizome_space::sign_out`].

use crate::replica::{Clock, Replica};
use crate::spaces::Outcome;
use rhizome_api::ApiError;
use rhizome_identity::{DeviceId, RecoveryKit};
use rhizome_replica::{Command, RevokeReason};
use rhizome_request::api_error::command;
use rhizome_space::KEYRING_APP;
use rhizome_space::sign_out::{has_signed_out, notice, other_browsers, retirement, withdrawal};
use serde_json::Value as Json;

impl Replica {
    /// Writes this device's notice and returns the overview, or null if no peer would receive it.
    /// With `cancel`, it withdraws the notice instead.
    pub(super) fn sign_out(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let is_heard = self.engine.replica().status().ready_peers().next().is_some();
        self.account.is_signing_out =
            arguments["cancel"] != true && is_heard && self.members().is_live(&self.device());
        if !self.account.is_signing_out {
            return self.withdraw_notice(clock).map(|()| Json::Null);
        }
        self.write_one(clock, KEYRING_APP, notice(&self.keys.signing)?)?;
        Ok(self.overview())
    }

    /// Whether this device is in use although the keyring says that it has signed out.
    pub(super) fn has_stale_notice(&self) -> bool {
        !self.account.is_signing_out
            && self.members().is_live(&self.device())
            && has_signed_out(&self.index, &self.device())
    }

    pub(super) fn withdraw_notice(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        if self.has_stale_notice() {
            self.write_one(clock, KEYRING_APP, withdrawal(&self.device())?)?;
        }
        Ok(())
    }

    /// The live browsers that have signed out, and whether each is still connected.
    pub(super) fn signed_out(&self) -> Vec<(DeviceId, bool)> {
        let mut all = other_browsers(self.engine.replica());
        all.retain(|(device, _)| has_signed_out(&self.index, device));
        all
    }

    /// Retires one of them without the kit. Returns whether there was one to retire.
    pub(super) fn retire_next(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        let mut absent = self.signed_out().into_iter().filter(|(_, is_connected)| !is_connected);
        let next = absent.find_map(|(id, _)| retirement(self.engine.replica(), clock(), id));
        next.map_or(Ok(false), |next| self.run_command(clock, next).map(|()| true))
    }

    /// Removes all of them, including those that need a second admin's signature.
    pub(super) fn remove_signed_out(
        &mut self,
        clock: &mut Clock<'_>,
        kit: &RecoveryKit,
    ) -> Result<(), ApiError> {
        for (device, _) in self.signed_out() {
            if !self.members().voters().contains(&device) {
                self.retire_by_kit(clock, device, kit)?;
            }
        }
        Ok(())
    }

    pub(super) fn retire_by_kit(
        &mut self,
        clock: &mut Clock<'_>,
        device: DeviceId,
        kit: &RecoveryKit,
    ) -> Result<(), ApiError> {
        let record =
            self.engine.replica().removal_by_kit(clock(), device, RevokeReason::Retired, kit);
        self.run_command(clock, Command::Take(Box::new(record.map_err(|it| command(&it))?)))
    }
}
