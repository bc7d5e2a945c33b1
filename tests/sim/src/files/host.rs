//! The host is restored from a disk image, then lost, and then replaced.

use super::deliver_all;
use super::upkeep::Upkeep;
use crate::device::IndexLoss;
use crate::invariants::files::{Ledger, check_copies};
use crate::story::{heal, tend};
use crate::world::World;
use crate::{lost, put_back};
use rhizome_identity::DeviceKind;
use rhizome_replica::{Command, RevokeReason};

/// The host that was added last.
pub(super) fn current(world: &World) -> usize {
    let host = world.devices.iter().rposition(|device| device.kind == DeviceKind::CloudPeer);
    host.expect("the run starts with a host")
}

pub(super) fn back_up(world: &mut World, host: usize) {
    tend(world, host);
    put_back::copy_of(world, host);
}

/// The pods stay disconnected from the restored host, with its acknowledgements in their indexes.
pub(super) fn roll_back(world: &mut World, ledger: &mut Ledger, upkeep: &mut Upkeep, host: usize) {
    put_back::put_back(world);
    deliver_all(world);
    upkeep.restart_grace();
    ledger.write_off(world, host);
}

pub(super) fn lose(world: &mut World, ledger: &mut Ledger, upkeep: &mut Upkeep, host: usize) {
    if world.backup.orders_twice() {
        heal(world);
    }
    (0..world.devices.len()).for_each(|at| tend(world, at));
    check_copies(world, ledger);
    world.note("lost", format!("host {host}").as_bytes());
    world.switch_off(host, IndexLoss::Nothing);
    world.gone.insert(world.devices[host].id());
    world.counts.losses += 1;
    // Until a pod notices the disconnect, it cannot know that the host's copy is gone.
    deliver_all(world);
    upkeep.restart_grace();
    ledger.write_off(world, host);
}

pub(super) fn replace(world: &mut World, host: usize) {
    tend(world, 0);
    let (device, admin) = (world.devices[host].id(), world.devices[0].replica());
    if admin.expect("it was started").control().state().voters().contains(&device) {
        lost::reform_by(world, 0, 0, [device].into());
    } else {
        let refusal = world.command(0, Command::Revoke { device, reason: RevokeReason::Lost });
        assert_eq!(refusal, None, "the lost host cannot be removed");
    }
    world.removed.insert(device);
    world.link(0, DeviceKind::CloudPeer).expect("the admin's disk works");
    world.counts.links += 1;
    world.counts.removals += 1;
}
