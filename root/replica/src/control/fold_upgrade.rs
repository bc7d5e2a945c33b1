//! Switches an identity to the newest merge rules once all its devices support them.
//!
//! The policy record permits writing in the new version, and stops older builds that are enrolled
//! later. Each event names its own rules. See `docs/decision/versions.md`.

use crate::access::Access;
use crate::control::command::CommandError;
use crate::control::genesis::FOLD_VERSION;
use crate::input::{Effect, Tick};
use crate::peers::support::Feature;
use crate::replica::Replica;
use rhizome_identity::{Capability, ControlBody, DeviceId, Policy};

impl Replica {
    /// Whether the switch to [`FOLD_VERSION`] is committed.
    #[must_use]
    pub fn uses_newest_fold(&self) -> bool {
        self.control.committed_state().fold() >= FOLD_VERSION
    }

    /// The connected devices that are not known to support the identity's merge rules. An older
    /// build stops applying the order at the switch, so it must not become a voter.
    #[must_use]
    pub fn peers_with_old_fold(&self) -> Vec<DeviceId> {
        if self.control.state().fold() < FOLD_VERSION {
            return Vec::new();
        }
        let lacking = self.lacking(Feature::Fold2).into_iter();
        lacking.filter(|device| self.peers.contains_key(device)).collect()
    }

    /// Whether this device should switch now, because a second device can write concurrently.
    ///
    /// To avoid forking the control log, only one of the connected admins does, and only while it
    /// is in sync with the voters.
    #[must_use]
    pub fn is_fold_upgrade_due(&self) -> bool {
        let state = self.control.state();
        if state.fold() >= FOLD_VERSION || self.control.head() != self.control.committed_head() {
            return false;
        }
        let writers = state.devices().filter(|(id, one)| one.is_live() && self.is_trusted(id));
        let rank = |device: &DeviceId| (!state.voters().contains(device), *device);
        let goes_first = |peer: &DeviceId| {
            state.may(peer, Capability::Admin) && rank(peer) < rank(&self.device())
        };
        let peers = self.greeted();
        !peers.is_empty()
            && writers.count() > 1
            && !peers.iter().any(goes_first)
            && self.all_support(Feature::Fold2)
            && self.is_current()
            && !self.may_lack_placed_entries()
    }

    /// Stages the switch, unless the control log has it already. The caller then flushes.
    ///
    /// # Errors
    ///
    /// [`CommandError::OldFold`] if a device lacks support, or this one may not decide.
    pub fn upgrade_fold(
        &mut self,
        tick: Tick,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), CommandError> {
        if self.control.state().fold() >= FOLD_VERSION {
            return Ok(());
        }
        if !self.all_support(Feature::Fold2)
            || self.is_rewinding()
            || self.may_decide(access).is_err()
        {
            return Err(CommandError::OldFold);
        }
        let policy = ControlBody::SetPolicy(Policy { fold: Some(FOLD_VERSION) });
        let record = self.record(tick, policy)?;
        self.note_signed(access, record);
        self.control_changed(effects);
        Ok(())
    }
}
