//! The `--spaces` scenario: membership changes and attacks in a shared space, between the usual
//! writes and network, power and disk faults. Pruning and the loss of the voter follow.

mod backup;
mod loss;
mod people;
pub(crate) mod rules;

pub(crate) use self::loss::maintain;
use self::people::{FOUNDER, Person, Space};
use crate::story::heal;
use crate::world::{World, device_keys};
use rhizome_identity::{DeviceKeys, DeviceKind, PublicKeys, Role};
use rhizome_replica::{Command, ReformPlan, RevokeReason, SpaceCommand, rekey_request};
use std::collections::BTreeSet;

/// Number of pauses in a run, over which its random actions are spread.
const PAUSES: u64 = 10;

/// Runs the scenario, heals the world and checks the invariants that are specific to spaces.
pub(crate) fn run(world: &mut World, acts: u64) {
    let mut space = Space::found(world, acts / PAUSES);
    if space.world.dice.chance(70) {
        space.add_host();
    }
    let owner = space.join(Role::Writer);
    space.meet(FOUNDER, space.voter());
    space.command(FOUNDER, SpaceCommand::SetRole { member: owner.id(), role: Role::Owner });
    space.meet(FOUNDER, owner.device);
    space.pause();
    let writer = space.join(Role::Writer);
    if space.world.ruled.is_some() {
        rules::switch(&mut space, writer.id());
    }
    let mut episodes = vec![0, 1, 2];
    while !episodes.is_empty() {
        space.pause();
        match episodes.swap_remove(space.world.dice.index(episodes.len())) {
            0 => remove_member(&mut space),
            1 => race_thief(&mut space, &writer),
            _ => depose_owner(&mut space, &owner, writer.device),
        }
    }
    space.pause();
    heal(space.world);
    space.check();
    if space.world.ruled.is_some() {
        rules::change_roles(&mut space);
    }
    loss::run(&mut space);
    space.check();
}

/// The founder removes a member while offline. The member may enroll a device first, which makes
/// the removal lose its fork.
fn remove_member(space: &mut Space<'_>) {
    let role = if space.world.dice.chance(50) { Role::Reader } else { Role::Writer };
    let member = space.join(role);
    space.pause();
    space.meet(FOUNDER, space.voter());
    space.isolate(FOUNDER);
    space.remove(&member);
    if space.world.dice.chance(60)
        && let Some(device) = space.enroll(&member.key)
    {
        space.expect_removed(device);
    }
}

/// A thief with a member's device and member key races the member's rekey.
fn race_thief(space: &mut Space<'_>, victim: &Person) {
    let stolen = space.enroll(&victim.key).expect("a member can enroll a device");
    space.pause();
    space.expect_removed(stolen);
    space.retired.push(victim.key.clone());
    let is_thief_first = space.world.dice.chance(50);
    if is_thief_first {
        let key = rekey(space, &victim.key, stolen).expect("the first rekey wins");
        space.retired.push(key);
        space.expect_removed(victim.device);
        space.pause();
    }
    let rekeyed = rekey(space, &victim.key, victim.device);
    assert_eq!(rekeyed.is_none(), is_thief_first, "exactly one rekey must win");
    if is_thief_first {
        let key = rekey(space, &victim.rescue, victim.device).expect("the rescue key wins");
        space.enroll(&key).expect("the rescued member can enroll a device");
    }
    assert!(rekey(space, &victim.key, stolen).is_none(), "a retired key rekeyed");
    assert!(space.enroll(&victim.key).is_none(), "a retired key enrolled a device");
}

fn rekey(space: &mut Space<'_>, signer: &DeviceKeys, keep: usize) -> Option<DeviceKeys> {
    let new = device_keys(&mut space.world.dice);
    let keep = vec![space.world.devices[keep].id()];
    let public = PublicKeys::of(&new);
    space.submit(|state, tick| rekey_request(state, signer, public, keep, tick)).then_some(new)
}

/// The founder removes another owner, whose device answers with a reform that makes it the voter.
fn depose_owner(space: &mut Space<'_>, owner: &Person, bystander: usize) {
    let (rebel, voter) = (owner.device, space.voter());
    space.meet(FOUNDER, voter);
    space.isolate(rebel);
    if !space.state(rebel).is_custodian(&space.world.devices[rebel].id()) {
        space.meet(rebel, voter);
    }
    [rebel, bystander, FOUNDER].into_iter().for_each(|at| space.isolate(at));
    space.remove(owner);
    reform(space, rebel, rebel);
    space.world.write(rebel);
    match space.world.dice.below(3) {
        // The reform reaches the host before the removal, which the founder must then reissue.
        0 if space.world.devices[voter].kind == DeviceKind::CloudPeer => {
            space.meet(rebel, voter);
            space.meet(FOUNDER, voter);
        }
        // A member that missed the removal follows the reform, until the founder's overrules it.
        1 => {
            space.meet(FOUNDER, voter);
            space.meet(rebel, bystander);
            space.world.write(bystander);
            reform(space, FOUNDER, voter);
        }
        _ => {
            heal(space.world);
            let generation = space.state(FOUNDER).generation();
            for at in space.world.live() {
                space.show_records(rebel, at);
                assert_eq!(space.state(at).generation(), generation, "{at} follows a former owner");
            }
        }
    }
    heal(space.world);
}

fn reform(space: &mut Space<'_>, by: usize, voter: usize) {
    let voter = space.world.devices[voter].id();
    let plan = ReformPlan { voter, revoked: BTreeSet::new(), reason: RevokeReason::Lost };
    assert_eq!(space.world.command(by, Command::Reform(plan)), None);
    space.world.counts.reforms += 1;
}
