//! Nothing waits for ever: in a healed world all that devices which belong wrote has taken effect
//! wherever it can be read. A place in the order alone is not enough for a checkpoint or a verdict.

use super::agreement;
use crate::world::World;
use rhizome_identity::DeviceKind;

pub fn check(world: &World) {
    let readers = world.live().into_iter().map(|at| (at, &world.devices[at]));
    for (at, device) in readers.filter(|(_, device)| device.kind != DeviceKind::CloudPeer) {
        let Some(replica) = device.replica() else { continue };
        for log in replica.status().logs {
            assert!(
                log.effective == log.held || !replica.control().state().is_live(&log.log.author),
                "on device {at} {:?} takes no effect:\n{}",
                log.log,
                agreement::describe(world)
            );
        }
    }
}
