//! Checkpoints are cut, history is dropped below them, devices stay away for so long that nobody
//! waits for them, and others begin at a checkpoint because nothing else is left.

use crate::book::APP;
use crate::invariants;
use crate::rot;
use crate::story::{admin, mend, pass};
use crate::world::World;
use rhizome_doc::Documents;
use rhizome_engine::Cut;
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_replica::{Command, Input};

/// How many seconds whatever is on its way has to arrive: connections take seconds at most.
const CALM_S: u64 = 4;

/// How often the person does not want the dropped history to be kept anywhere, of a hundred times.
const FORGETS: u64 = 25;

/// A device that holds keys and takes writes.
fn trusted(world: &mut World) -> Option<usize> {
    let holds_keys = |at: &usize| {
        let device = &world.devices[*at];
        device.kind != DeviceKind::CloudPeer && device.takes_writes()
    };
    let able: Vec<usize> = world.live().into_iter().filter(holds_keys).collect();
    world.dice.pick(&able)
}

/// A device cuts a checkpoint, if all that has a place took effect, and says what the state is.
pub fn checkpoint(world: &mut World) {
    if let Some(at) = trusted(world) {
        checkpoint_of(world, at);
    }
}

pub(crate) fn checkpoint_of(world: &mut World, at: usize) {
    let device = &world.devices[at];
    let cut = device.look(|replica, access| Cut::of(replica, access, device.index())).flatten();
    let Some(cut) = cut else { return };
    let (blocks, checkpoint) = cut.seal("Ana".to_owned(), world.now_ms).expect("a tree is built");
    let nonce = *world.dice.bytes32().first_chunk().expect("32 bytes hold 24");
    let replica = world.devices[at].replica().expect("the device is on");
    let set = checkpoint.pin_set(blocks, replica.keys(), nonce);
    let set = set.expect("whoever cuts a checkpoint holds keys");
    invariants::checkpointed(world, at);
    let ticket = world.ticket();
    if world.step(at, vec![Input::Pin(ticket, set)]) {
        world.counts.checkpoints += 1;
        world.command(at, Command::Seal);
    }
}

/// A calm moment: whoever is on is connected, a checkpoint is cut and sealed, and who can drops the
/// history below it. Without such moments nearly everything is needed by somebody.
pub fn season(world: &mut World) {
    mend(world);
    welcome(world);
    for act in [checkpoint, prune, prune, prune] {
        for _ in 0..CALM_S {
            pass(world, world.now_ms + 1_000);
            world.tick_groups();
        }
        act(world);
    }
}

/// A device drops the history below a checkpoint, if that is not needed any more.
pub fn prune(world: &mut World) {
    let Some(at) = trusted(world) else { return };
    let forget = world.dice.chance(FORGETS);
    prune_at(world, at, forget);
}

/// Whoever has damaged history of which nobody has a good copy drops it, as `log verify` proposes.
pub fn drop_damaged(world: &mut World) {
    for at in world.live() {
        let is_damaged = !rot::is_whole_at(world, at);
        let holds_keys = world.devices[at].kind != DeviceKind::CloudPeer;
        if is_damaged && holds_keys && !prune_at(world, at, true) {
            checkpoint_of(world, at);
        }
    }
}

/// Whether it has dropped history. Damage above its newest checkpoint takes another one.
fn prune_at(world: &mut World, at: usize, forget: bool) -> bool {
    let Some(journal_start) = world.devices[at].prunable(forget) else { return false };
    let documents = |world: &World| {
        Documents::new(APP).state_hash(world.devices[at].index()).expect("memory answers")
    };
    let before = documents(world);
    let has_begun = world.begin(at, &journal_start);
    world.counts.prunes += u64::from(has_begun);
    assert!(before == documents(world), "{at} has other documents without their history");
    has_begun
}

/// A device that is off counts as away: nobody waits for it.
pub fn away(world: &mut World) {
    let off = |at: &usize| !world.devices[*at].is_on() && !world.is_removed(*at);
    let off: Vec<DeviceId> =
        (0..world.devices.len()).filter(off).map(|at| world.devices[at].id()).collect();
    let (Some(by), Some(device)) = (admin(world, false), world.dice.pick(&off)) else { return };
    world.command(by, Command::Dormant { device, dormant: true });
}

/// Whoever was away and is here says so, as a pod does when it is connected.
pub fn welcome(world: &mut World) {
    for at in world.live() {
        let device = world.devices[at].id();
        let away = world.devices[at].replica().is_some_and(|replica| {
            replica.control().state().device(&device).is_some_and(|one| one.dormant)
        });
        if away && world.devices[at].takes_writes() {
            world.command(at, Command::Dormant { device, dormant: false });
        }
    }
}
