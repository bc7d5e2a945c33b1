//! No event stays undecided: after healing, every stored event is applied or listed in quarantine.

use super::agreement;
use crate::world::World;

pub fn check(world: &World) {
    for at in world.live() {
        let Some(replica) = world.devices[at].replica().filter(|it| it.keys().can_read()) else {
            continue;
        };
        let quarantined = replica.quarantined();
        for status in replica.status().logs {
            let unapplied = (status.effective, replica.held(&status.log));
            let listed = quarantined.iter().find(|range| range.log == status.log);
            assert!(
                unapplied.0 == unapplied.1
                    || listed.is_some_and(|it| (it.after, it.to) == unapplied),
                "device {at} neither applies nor quarantines {unapplied:?} of {:?}:\n{}",
                status.log,
                agreement::describe(world)
            );
        }
    }
}
