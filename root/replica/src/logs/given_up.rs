//! Giving up on a removed device: its events stop waiting for dependencies, and none waits for
//! them.
//!
//! An event takes effect after its dependencies. One may never arrive, because a thief invented it
//! or it was lost with its author, and no checkpoint could be created from then on. The order
//! cannot tell "not yet" from "never", since a voter without keys routinely sequences events before
//! their dependencies. So an admin decides, with a record that marks the removed device as dormant.
//! It applies on every device from its position on. The driver chooses how long to wait first.

use crate::logs::quarantine::read_deps;
use crate::{Access, Logs, Membership, Order, ReplicaKeys, Result};
use rhizome_cluster::Ready;
use rhizome_identity::{ControlState, Device, DeviceId};
use rhizome_log::LogId;

/// Whether the author of a log was removed, and then given up.
pub(crate) fn is_given_up(state: &ControlState, log: &LogId) -> bool {
    state.device(&log.author).is_some_and(Device::is_given_up)
}

impl Logs {
    pub(crate) fn holding_up(
        &self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
        access: &Access,
    ) -> Result<Vec<(DeviceId, Ready)>> {
        let mut found = Vec::new();
        if !keys.can_read()
            || self.waits_for_copy
            || self.is_opening
            || !self.all_committed(members, order)
        {
            return Ok(found);
        }
        for waiting in self.cursors.stuck() {
            let mut lacking = read_deps(access, &waiting.log, waiting.seq)?;
            lacking.retain(|dep| self.cursors.placed(&dep.log) < dep.seq);
            for log in lacking.iter().map(|dep| &dep.log).chain([&waiting.log]) {
                if self.allowed(members, log).is_some() && !is_given_up(members.state(), log) {
                    found.push((log.author, waiting));
                }
            }
        }
        Ok(found)
    }
}
