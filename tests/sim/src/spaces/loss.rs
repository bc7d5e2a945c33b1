//! The second half of a run: devices prune, the voter is lost, and the founder continues from a
//! copy that may not know the newest member.

use super::backup::Backup;
use super::people::{Person, Space, tick};
use super::reform;
use crate::book::{APP, Fate, mark};
use crate::device::IndexLoss;
use crate::story::{self, heal};
use crate::world::{World, device_keys};
use crate::{prune, rot};
use rhizome_doc::Documents;
use rhizome_identity::{PublicKeys, Role};
use rhizome_replica::{Command, Input, Replica, RevokeReason, SpaceCommand, rekey_request};

/// The copy from which the founder continues.
enum Survivor {
    /// The founder's laptop: only the host is lost.
    Laptop,
    /// A second device that was off.
    Phone(usize),
    /// A backup file.
    File(Box<Backup>),
}

/// Runs the episode in a healed world, and heals it again.
pub fn run(space: &mut Space<'_>) {
    prune_sometimes(space, 50);
    let survivor = make_copy(space);
    let late = join_and_write(space);
    space.pause();
    prune_sometimes(space, 15);
    take_over(space, survivor, &late);
    retire_overruled(space);
    if space.world.dice.chance(30) {
        rejoin(space, late.device);
    }
    if space.world.dice.chance(40) {
        space.add_host();
    }
    space.pause();
    heal(space.world);
    if space.world.dice.chance(30) {
        rejoin(space, late.device);
    }
    prune_sometimes(space, 30);
    heal(space.world);
    check_late_writes(space, &late);
}

/// The background work of pods: they repair their disks, and owners carry lost epochs.
pub fn maintain(world: &mut World) {
    if world.counts.checkpoints > 0 {
        rot::mend(world);
    }
    if world.keyring.is_empty() {
        return;
    }
    for at in world.live() {
        let (tick, keys) = (tick(world), &world.keyring);
        let carry =
            world.devices[at].look(|it, access| it.carry_with_member_keys(tick, access, keys));
        if let Some(record) = carry.flatten() {
            world.command(at, Command::Take(Box::new(record)));
        }
    }
}

/// The founder creates a checkpoint, and random devices prune.
fn prune_sometimes(space: &mut Space<'_>, percent: u64) {
    let world = &mut *space.world;
    if !world.dice.chance(percent) {
        return;
    }
    prune::checkpoint_of(world, space.founder);
    for _ in 0..3 {
        story::mend(world);
        story::pass(world, world.now_ms + 4_000);
        prune::prune(world);
    }
}

fn make_copy(space: &mut Space<'_>) -> Survivor {
    if space.voter() != space.founder && space.world.dice.chance(20) {
        return Survivor::Laptop;
    }
    if space.world.dice.chance(50) {
        return Survivor::File(Backup::create(space.world, space.founder).into());
    }
    let phone = space.enroll(&space.founder_key.clone()).expect("the founder enrolls a device");
    heal(space.world);
    lose(space.world, phone);
    Survivor::Phone(phone)
}

/// A writer joins and writes. Other members may then write events that depend on the newcomer's.
fn join_and_write(space: &mut Space<'_>) -> Person {
    let (late, voter) = (space.join(Role::Writer), space.voter());
    space.meet(space.founder, voter);
    for at in space.world.live().into_iter().rev() {
        let can_write = space.state(at).is_author(&space.world.devices[at].id());
        if at == late.device || can_write && space.world.dice.chance(60) {
            space.meet(at, voter);
            space.world.write(at);
            space.meet(at, voter);
        }
    }
    late
}

fn lose(world: &mut World, at: usize) {
    world.switch_off(at, IndexLoss::Nothing);
    world.gone.insert(world.devices[at].id());
}

/// The voter is lost. Unless the laptop survives, the founder also cuts it off with a rekey.
fn take_over(space: &mut Space<'_>, survivor: Survivor, late: &Person) {
    let (laptop, voter, old_key) = (space.founder, space.voter(), space.founder_key.clone());
    lose(space.world, voter);
    space.world.counts.losses += 1;
    let successor = match survivor {
        Survivor::Laptop => return reform(space, laptop, laptop),
        Survivor::Phone(phone) => {
            space.world.gone.remove(&space.world.devices[phone].id());
            story::tend(space.world, phone);
            phone
        }
        Survivor::File(backup) => {
            let restored = backup.restore(space.world, &old_key);
            reform(space, restored, restored);
            restored
        }
    };
    space.world.note("takeover", successor.to_string().as_bytes());
    lose(space.world, laptop);
    space.founder = successor;
    let (key, tick) = (device_keys(&mut space.world.dice), tick(space.world));
    let keep = vec![space.world.devices[successor].id()];
    let rekey = rekey_request(space.state(successor), &old_key, PublicKeys::of(&key), keep, tick);
    space.command(successor, SpaceCommand::Submit(rekey.expect("the key is valid").into()));
    if space.voter() != successor {
        reform(space, successor, successor);
    }
    [laptop, late.device].into_iter().for_each(|at| space.expect_removed(at));
    space.retired.extend([old_key.clone(), late.key.clone(), late.rescue.clone()]);
    space.world.keyring = vec![key, old_key];
}

/// A device that has pruned past the founder's copy cannot follow. It must report that and keep its
/// documents, for its user to export.
fn retire_overruled(space: &mut Space<'_>) {
    for at in 0..space.world.devices.len() {
        let id = space.world.devices[at].id();
        let is_lost = space.world.gone.remove(&id);
        story::tend(space.world, at);
        let is_overruled = !replica(space, at).can_follow(space.control(space.founder));
        if is_overruled && !is_lost {
            let documents = |world: &World| {
                Documents::new(APP).state_hash(world.devices[at].index()).expect("memory answers")
            };
            let before = documents(space.world);
            space.show_records(space.founder, at);
            assert!(replica(space, at).is_overruled(), "device {at} stalls without a warning");
            assert_eq!(documents(space.world), before, "overruled device {at} lost documents");
        }
        if is_overruled && !space.world.is_removed(at) {
            let revoke = Command::Revoke { device: id, reason: RevokeReason::Retired };
            assert_eq!(space.world.command(space.founder, revoke), None);
            space.expect_removed(at);
        }
        if is_lost {
            lose(space.world, at);
        }
    }
}

/// A stranded device joins with a new link and its old keys, unless it has been removed by then.
fn rejoin(space: &mut Space<'_>, at: usize) {
    let keys = space.world.devices[at].keys.clone();
    follow_link(space, at);
    if space.state(at).device(&keys.device_id()).is_some() {
        return;
    }
    let [invite, key, rescue] = [(); 3].map(|()| device_keys(&mut space.world.dice));
    if space.admit(Role::Writer, [&invite, &key, &rescue, &keys]) {
        follow_link(space, at);
        space.world.removed.remove(&keys.device_id());
    }
}

/// A device takes the voter's control log, as it does when its user opens a link.
fn follow_link(space: &mut Space<'_>, at: usize) {
    story::tend(space.world, at);
    let chain = space.control(space.voter()).chain_from(1).into_iter();
    let new = chain.filter(|record| space.control(at).record(&record.cid()).is_none());
    for record in new.cloned().collect::<Vec<_>>() {
        let ticket = space.world.ticket();
        space.world.step(at, vec![Input::Command(ticket, Command::Take(Box::new(record)))]);
    }
}

/// Each write of the newest member is in the space or in that member's quarantine. A device that
/// is overruled still shows them all.
fn check_late_writes(space: &mut Space<'_>, late: &Person) {
    let at = late.device;
    follow_link(space, at);
    let can_follow = replica(space, at).can_follow(space.control(space.founder));
    let index = space.world.devices[if can_follow { space.founder } else { at }].index();
    let quarantined = replica(space, at).quarantined();
    for (n, promise) in space.world.book.promises.iter().filter(|(_, it)| it.device == at) {
        let Fate::Acknowledged { log, seq } = promise.fate else { continue };
        let is_applied =
            Documents::new(APP).get(index, &mark(*n)).expect("memory answers").is_some();
        let is_listed =
            quarantined.iter().any(|it| it.log == log && it.after < seq && seq <= it.to);
        assert!(is_applied || is_listed, "write {n} of the stranded device {at} has vanished");
    }
    if space.world.is_removed(at) {
        space.retired.push(space.world.devices[at].keys.clone());
    }
}

fn replica<'a>(space: &'a Space<'_>, at: usize) -> &'a Replica {
    space.world.devices[at].replica().expect("the device is on")
}
