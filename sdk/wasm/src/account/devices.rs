//! Promotes this browser and removes other devices.

use crate::replica::{Clock, Replica};
use crate::spaces::text;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Gather;
use rhizome_identity::{Capability, DeviceId, DeviceKind, RecoveryKit};
use rhizome_replica::{Command, RevokeReason};
use rhizome_request::api_error::command;
use rhizome_request::device_error::kit_needed;
use serde_json::Value as Json;

impl Replica {
    pub(super) fn promote(
        &mut self,
        clock: &mut Clock<'_>,
        kit: &RecoveryKit,
    ) -> Result<(), ApiError> {
        if self.is_admin() {
            return Ok(());
        }
        let record = self.engine.replica().promotion_by_kit(clock(), kit);
        self.run_command(clock, Command::Take(Box::new(record.map_err(|it| command(&it))?)))
    }

    /// Removes the device `id` and rotates the keys, unless that is done already.
    pub(super) fn remove_device(
        &mut self,
        clock: &mut Clock<'_>,
        arguments: &Json,
    ) -> Result<(), ApiError> {
        let unknown = || ApiError::new(Problem::UNKNOWN_NAME, "the account has no such device");
        let device: DeviceId = text(&arguments["id"])?.parse().map_err(|_| unknown())?;
        let known = self.members().device(&device).ok_or_else(unknown)?;
        if !known.is_live() {
            return Ok(());
        }
        if device == self.device() {
            return Err(ApiError::new(Problem::PRECONDITION, "a device cannot remove itself"));
        }
        if !known.holds_keys() || !self.engine.replica().may_order_without(&[device].gather()) {
            let message = "removing a host or a required voter needs a pod";
            return Err(ApiError::new(Problem::PRECONDITION, message));
        }
        let reason = RevokeReason::Lost;
        if arguments["kit"].is_null() {
            let allowed = self.engine.replica().may_remove(clock(), device);
            kit_needed(allowed, "this device is not an admin")??;
            return self.run_command(clock, Command::Revoke { device, reason });
        }
        let (kit, certificate) = (self.own_kit(arguments)?, &known.certificate);
        // Only an admin can replace the checkpoints that lose their trust with that device.
        if certificate.may(Capability::Admin) || certificate.body().kind != DeviceKind::Browser {
            self.promote(clock, &kit)?;
        }
        let record = self.engine.replica().removal_by_kit(clock(), device, reason, &kit);
        self.run_command(clock, Command::Take(Box::new(record.map_err(|it| command(&it))?)))
    }
}
