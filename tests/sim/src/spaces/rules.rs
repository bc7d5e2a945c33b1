//! The `--rules` scenario: `--spaces` with changing write rules, and writers that ignore them.
//!
//! These writes go to the same app as the usual ones, so all invariants on states cover them.

use super::backup::Backup;
use super::people::{FOUNDER, Space};
use crate::book::APP;
use crate::dice::Dice;
use crate::story::heal;
use crate::world::World;
use rhizome_doc::{Batch, Documents, Mutation, Terms, WriteRule, WriteRules};
use rhizome_identity::{DeviceKind, MemberId, Role};
use rhizome_replica::{Command, Input, RevokeReason, SpaceCommand, Write};
use rhizome_schema::{DocPath, Fields, Value};

/// Documents in each collection: few, so that members collide.
const DOCUMENTS: u64 = 4;

/// The state of the scenario.
#[derive(Default)]
pub(crate) struct RuledWrites {
    /// Whether every device has the first rules.
    is_enforced: bool,
    /// A member that is never an owner, and keeps trying to remove the rules.
    forger: Option<MemberId>,
}

/// Switches the space to write rules while writes are pending, and sets the first rules.
pub(super) fn switch(space: &mut Space<'_>, forger: MemberId) {
    space.meet(FOUNDER, space.voter());
    space.command(FOUNDER, SpaceCommand::EnableWriteRules);
    space.pause();
    heal(space.world);
    let rules = random_rules(&mut space.world.dice);
    append(space.world, FOUNDER, &transaction(rules.to_mutation()));
    heal(space.world);
    space.world.ruled = Some(RuledWrites { is_enforced: true, forger: Some(forger) });
}

/// A member is promoted and demoted, while a device that started from a checkpoint follows.
pub(super) fn change_roles(space: &mut Space<'_>) {
    let restored = Backup::create(space.world, FOUNDER).restore(space.world, &space.founder_key);
    heal(space.world);
    let member = space.join(Role::Writer);
    for role in [Role::Owner, Role::Writer] {
        space.pause();
        space.meet(FOUNDER, space.voter());
        space.command(FOUNDER, SpaceCommand::SetRole { member: member.id(), role });
        space.meet(FOUNDER, space.voter());
    }
    space.expect_removed(member.device);
    heal(space.world);
    space.enroll(&member.key).expect("a demoted member enrolls again");
    space.pause();
    heal(space.world);
    space.check();
    let (device, reason) = (space.world.devices[restored].id(), RevokeReason::Retired);
    assert_eq!(space.world.command(FOUNDER, Command::Revoke { device, reason }), None);
    space.expect_removed(restored);
    heal(space.world);
    let outcomes = Documents::new(APP).outcomes(space.world.devices[FOUNDER].index());
    let denials = outcomes.expect("memory answers").into_iter().filter(|it| it.2.is_denial());
    space.world.counts.denials += denials.count() as u64;
}

/// Writes a document or the rules, without the local check.
pub(crate) fn write(world: &mut World, at: usize) {
    let Some(RuledWrites { is_enforced, forger }) = world.ruled else { return };
    let device = &world.devices[at];
    let Some(replica) = device.replica().filter(|_| device.takes_writes()) else { return };
    let state = replica.control().state();
    let (Some(own), Some(space)) = (state.member_of(&device.id()), state.space()) else { return };
    let members: Vec<_> = space.members().map(|(id, _)| id).collect();
    let dice = &mut world.dice;
    let mutation = |dice: &mut Dice| {
        let collection = if is_enforced && dice.chance(50) { "posts" } else { "drafts" };
        let path = document(collection, dice.below(DOCUMENTS));
        let uid = dice.pick(&members).filter(|_| dice.chance(25)).unwrap_or(own);
        let field = |name: &str, id: MemberId| (name.to_owned(), Value::Text(id.to_string()));
        match dice.below(4) {
            0 => Mutation::delete(path),
            1 => Mutation::merge(path, Fields::from([field("signer", own)])),
            _ => Mutation::set(path, Fields::from([field("signer", own), field("uid", uid)])),
        }
    };
    let batch = match dice.below(6) {
        0 if forger == Some(own) => transaction(WriteRules::default().to_mutation()),
        0 => transaction(random_rules(dice).to_mutation()),
        1 => transaction(mutation(dice)),
        2 => Batch::new(vec![mutation(dice), mutation(dice)]),
        _ => Batch::new(vec![mutation(dice)]),
    };
    append(world, at, &batch);
}

/// No device that has rules shows a post that another member than its author wrote, even as
/// pending. If `is_healed`, every device has rules.
pub(crate) fn check(world: &World, is_healed: bool) {
    if !world.ruled.as_ref().is_some_and(|ruled| ruled.is_enforced) {
        return;
    }
    let documents = Documents::new(APP);
    for at in world.live() {
        let device = &world.devices[at];
        if documents.write_rules(device.index()).expect("memory answers").is_empty() {
            assert!(!is_healed || device.kind == DeviceKind::CloudPeer, "device {at} has no rules");
            continue;
        }
        for path in (0..DOCUMENTS).map(|n| document("posts", n)) {
            let post = documents.get(device.index(), &path).expect("memory answers");
            let is_authentic =
                post.is_none_or(|it| it.fields.get("uid") == it.fields.get("signer"));
            assert!(is_authentic, "device {at} shows a forged write to {path}");
        }
    }
}

/// Only authors update `posts`. Everything else varies.
fn random_rules(dice: &mut Dice) -> WriteRules {
    let mut groups = || u8::try_from(dice.below(8)).expect("three bits fit");
    let posts = [WriteRule::WRITERS, WriteRule::AUTHOR, groups()];
    let mut rules = WriteRules::default();
    for (pattern, allowed) in [("posts", posts), ("drafts", [groups(), groups(), groups()])] {
        rules.push(WriteRule { pattern, author: Some("uid"), allowed }).expect("the rule is valid");
    }
    rules
}

fn transaction(mutation: Mutation) -> Batch {
    Batch::transaction(Terms { reads: Vec::new(), until: u64::from(u32::MAX) }, vec![mutation])
}

fn append(world: &mut World, at: usize, batch: &Batch) {
    let (ticket, body) = (world.ticket(), batch.to_body().expect("the batch is valid"));
    world.counts.ruled_writes += 1;
    world.step(at, vec![Input::Write(Write { ticket, app: APP.to_owned(), schema: None, body })]);
}

fn document(collection: &str, n: u64) -> DocPath {
    format!("{collection}/{n}").parse().expect("a valid path")
}
