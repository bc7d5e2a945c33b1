//! Hysteresis for the voter planner. A laptop that sleeps would otherwise cost one control record
//! when it loses its vote and another when it wakes, and every device keeps those forever.
//!
//! Leaving the vote with the sleeping device would also save the records, but the group would then
//! stop whenever one more voter is off.

use rhizome_identity::{ControlBody, ControlLog, ControlRecord, DeviceId};
use std::collections::{BTreeMap, BTreeSet};

/// A device that lost its vote this often within [`WINDOW_MS`] is intermittent.
const LOSSES_MAX: usize = 3;

const WINDOW_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// How many of the newest records are examined.
const RECORDS_MAX: usize = 256;

/// The devices that keep losing their vote. The control log decides, so that all admins agree.
pub(crate) fn intermittent(control: &ControlLog, now_ms: u64) -> BTreeSet<DeviceId> {
    let newest = control.iter_from(1).rev().take(RECORDS_MAX);
    let changes: Vec<_> = newest.filter_map(voter_change).collect();
    let mut losses: BTreeMap<DeviceId, usize> = BTreeMap::new();
    for pair in changes.windows(2) {
        let ((at_ms, after), (_, before)) = (pair[0], pair[1]);
        if at_ms.abs_diff(now_ms) <= WINDOW_MS {
            for device in before.iter().filter(|device| !after.contains(device)) {
                *losses.entry(*device).or_default() += 1;
            }
        }
    }
    losses.into_iter().filter(|(_, count)| *count >= LOSSES_MAX).map(|(id, _)| id).collect()
}

fn voter_change(record: &ControlRecord) -> Option<(u64, &[DeviceId])> {
    let ControlBody::ChangeVoters(change) = record.body() else { return None };
    Some((record.clock() >> 16, &change.voters))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::world::World;
    use rhizome_cluster::{Candidate, VoterPolicy, plan_stable_voters};
    use rhizome_identity::DeviceKind::{CloudPeer, Desktop, Laptop};
    use rhizome_identity::{Author, ChangeVoters};

    #[test]
    fn a_laptop_that_sleeps_four_times_a_day_costs_six_records_a_month() {
        let mut world = World::new(Desktop);
        let devices =
            [(0, Desktop), (world.link(0, CloudPeer), CloudPeer), (world.link(0, Laptop), Laptop)];
        let (start_ms, admin) = (world.tick().now_ms, &world.nodes[0].replica);
        let mut control = admin.control().clone();
        for step in 0..8 * 85 {
            let now_ms = start_ms + step * 3 * 60 * 60 * 1000;
            let candidates = devices.map(|(at, kind)| {
                let device = world.nodes[at].replica.device();
                Candidate { device, kind, present: kind != Laptop || step % 2 == 0, full: false }
            });
            let current = control.state().voters().iter().copied().collect();
            let excluded = intermittent(&control, now_ms);
            let next = plan_stable_voters(&candidates, &current, &excluded, VoterPolicy::default());
            assert!(candidates.iter().all(|one| one.present || !next.contains(&one.device)));
            if next != current {
                let (generation, voters) = (control.state().generation() + 1, Vec::from_iter(next));
                let change = ChangeVoters { generation, voters, base: admin.applied() };
                let (author, body) =
                    (Author::Device(admin.device()), ControlBody::ChangeVoters(change));
                let draft = control.draft(author, now_ms << 16, None, body);
                control.insert(draft.sign(admin.keys().signing())).unwrap();
            }
        }
        assert_eq!(control.state().height() - admin.control().state().height(), 3 * 6);
    }
}
