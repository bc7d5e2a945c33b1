//! One link is enough: once nothing is on its way, devices that are connected hold the same.
//!
//! Healing connects everybody with everybody, and a third device then brings what a session left
//! out. Devices behind routers have no third.

use super::{agreement, events};
use crate::device::Device;
use crate::world::World;
use rhizome_log::LogId;
use rhizome_replica::LogStatus;

/// Asked when the network is quiet.
pub fn check(world: &World) {
    let working = |id| world.at(id).filter(|at| is_sound(world, &world.devices[*at]));
    for (a, b) in world.network.pairs() {
        let Some((one, other)) = working(a).zip(working(b)) else { continue };
        for (from, to) in [(one, other), (other, one)] {
            let Some(owed) = owed(world, &world.devices[from], &world.devices[to]) else {
                continue;
            };
            let all = agreement::describe(world);
            panic!("device {to} lacks {owed} that {from} holds, and nothing is on its way:\n{all}");
        }
    }
}

/// Whether its disk takes writes, and gives back what it took.
fn is_sound(world: &World, device: &Device) -> bool {
    device.takes_writes() && (!world.kind.rots() || device.is_whole())
}

/// Something that the receiver would take, and has not got.
fn owed(world: &World, from: &Device, to: &Device) -> Option<String> {
    let (status, receiver) = (from.replica()?.status(), to.replica()?);
    status.peers.iter().find(|peer| peer.device == to.id() && peer.greeted)?;
    let base = from.look(|one, access| one.standing(access).expect("memory answers"))?;
    if base.is_some_and(|base| base.seen.i > receiver.applied().i || world.backup.orders_twice()) {
        // It has dropped what comes next, or what the other has not got in its own order.
        return None;
    }
    if world.backup.orders_twice() {
        return owed_log(from, to);
    }
    let sender = from.replica()?;
    if receiver.control().record(&sender.control().head()).is_none()
        && sender.control().state().height() > 0
    {
        return Some("control records".to_owned());
    }
    // What voters tell each other waits for the group's next turn; those to come are in it.
    let states = [sender.control().committed_state(), sender.control().state()];
    let is_voter = |one: &Device| states.iter().any(|state| state.voters().contains(&one.id()));
    // Who waits for an event cannot know yet who confirms the generations behind it.
    let end = receiver.status().end;
    let waits = receiver.applied().i < end.i && receiver.applied().g < status.end.g;
    if end.i < status.end.i && !waits && !(is_voter(from) && is_voter(to)) {
        return Some("places of the order".to_owned());
    }
    owed_log(from, to)
}

/// A log of which it has not acknowledged everything.
fn owed_log(from: &Device, to: &Device) -> Option<String> {
    let (status, receiver) = (from.replica()?.status(), to.replica()?);
    // Keys of a branch that lost reach others only once an admin has taken them along.
    let has_keys = |log: &LogId| {
        let events = from.look(|one, access| events::behind(one, access, log, 0));
        events.iter().flatten().all(|event| receiver.keys().has_epoch(&event.epoch))
    };
    let is_forked = |log: &LogId| {
        let mut heads = receiver.signed_log_heads().into_iter();
        heads
            .any(|one| one.forked && (one.author, one.incarnation) == (log.author, log.incarnation))
    };
    let is_taken = |log: &LogId| {
        receiver.control().state().is_live(&log.author)
            && !is_forked(log)
            && (!receiver.keys().can_read() || has_keys(log))
    };
    let is_owed =
        |one: &&LogStatus| one.held > 0 && !one.held_by.contains(&to.id()) && is_taken(&one.log);
    status.logs.iter().find(is_owed).map(|one| format!("events of {:?}", one.log))
}
