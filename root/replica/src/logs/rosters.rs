//! Delivers a space's roster between the events where it changes.
//!
//! Documents cannot look roles up in the control log: a replay has applied later records by the
//! time it delivers an event.

use crate::Membership;
use rhizome_block::Cid;
use rhizome_identity::ControlState;
use rhizome_log::{Delivery, Roster, Signer};

/// The rosters that the next deliveries include.
#[derive(Clone, Default)]
pub(crate) struct Rosters {
    /// The committed and the tentative control head of the latest roster.
    heads: Option<(Cid, Cid)>,
    /// Each with the number of events that took effect before it.
    undelivered: Vec<(usize, Roster)>,
}

impl Rosters {
    /// Notes the roster after `effective` events of this batch, if the control log has changed.
    pub(crate) fn note(&mut self, members: &Membership, effective: usize) {
        if !members.has_write_rules() {
            return;
        }
        let heads = (members.control().committed_head(), members.control().head());
        if self.heads.replace(heads) == Some(heads) {
            return;
        }
        let mut roster = Roster::new(members.device());
        // A device whose enrollment is tentative can only have pending events.
        for (device, _) in members.state().devices() {
            let signer = |state: &ControlState| {
                let member = state.member_of(&device)?;
                Some(Signer { member, is_owner: state.is_custodian(&device) })
            };
            if let Some(it) = signer(members.committed_state()).or_else(|| signer(members.state()))
            {
                roster.push(device, it);
            }
        }
        self.undelivered.push((effective, roster));
    }

    /// Inserts the rosters into `deliveries`, whose effective events start at index `first`.
    pub(crate) fn insert_into(&mut self, deliveries: &mut Vec<Delivery>, first: usize) {
        while let Some((effective, roster)) = self.undelivered.pop() {
            deliveries.insert(first + effective, Delivery::Roster(roster));
        }
    }
}
