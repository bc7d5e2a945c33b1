//! Giving up on a removed device: its events wait for nothing in vain, and nothing waits for it.
//!
//! An event takes effect once all has that it depends on. That may never come: a thief made it up,
//! or it was lost with its author. No checkpoint could be cut from then on. The order cannot tell
//! "not yet" from "never", for a blind voter places events before what they depend on all the time;
//! so an admin says it, by a record that calls the removed device dormant. From its place on it
//! holds on every device alike. How long to wait before that is the driver's to say.

use crate::access::{Access, ReplicaError};
use crate::replica::Replica;
use rhizome_cluster::Ready;
use rhizome_identity::{ControlState, Device, DeviceId};
use rhizome_log::LogId;

/// Whether the author of a log was removed, and then given up.
pub(crate) fn is_given_up(state: &ControlState, log: &LogId) -> bool {
    state.device(&log.author).is_some_and(Device::is_given_up)
}

impl Replica {
    /// Removed devices that keep events from taking effect although all that is held has its place:
    /// such an event is theirs, or waits for one of theirs that has no place. Each comes with the
    /// event; [`crate::Command::Dormant`] gives it up.
    pub fn holding_up(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Vec<(DeviceId, Ready)>, ReplicaError> {
        let mut found = Vec::new();
        if !self.keys.can_read() || self.waits_for_copy || !self.all_committed() {
            return Ok(found);
        }
        for waiting in self.cursors.stuck() {
            let mut lacking = self.deps(access, &waiting.log, waiting.seq)?;
            lacking.retain(|dep| self.cursors.placed(&dep.log) < dep.seq);
            for log in lacking.iter().map(|dep| &dep.log).chain([&waiting.log]) {
                if self.allowed(log).is_some() && !is_given_up(self.control.state(), log) {
                    found.push((log.author, waiting));
                }
            }
        }
        Ok(found)
    }
}
