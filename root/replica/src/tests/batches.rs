//! Inputs that share a batch: the later one meets what the earlier one has only staged.

use super::reform::{LAPTOP, agree, meet, part, three};
use super::world::World;
use crate::{Command, Input, Message, ReformPlan, RevokeReason, Ticket, Write};
use rhizome_identity::DeviceKind::{Laptop, Phone};
use std::collections::BTreeSet;

/// What one node says to another while something happens, taken off the wire.
fn kept(world: &mut World, from: usize, to: usize, happen: impl FnOnce(&mut World)) -> Vec<Input> {
    let sender = world.nodes[from].replica.device();
    world.stall(from, to);
    happen(world);
    world.settle();
    let said = world.stalled.remove(&(from, to)).into_iter().flatten().flatten();
    said.map(|message| Input::PeerSaid(sender, message)).collect()
}

fn write(body: &str) -> Input {
    let (ticket, app) = (Ticket(0), "notes".to_owned());
    Input::Write(Write { ticket, app, schema: None, body: body.into() })
}

#[test]
fn a_reform_does_not_go_on_behind_places_that_came_in_its_batch() {
    let (mut world, phone, cloud) = three();
    let mut batch = kept(&mut world, cloud, LAPTOP, |world| world.write(phone, "notes", b"late"));
    let (voter, revoked) = (world.nodes[LAPTOP].replica.device(), BTreeSet::new());
    let plan = ReformPlan { voter, revoked, reason: RevokeReason::Lost };
    batch.push(Input::Command(Ticket(9), Command::Reform(plan)));
    world.step_all(LAPTOP, batch);
    let all = [LAPTOP, phone, cloud];
    part(&mut world, &all);
    meet(&mut world, &all);
    agree(&world, &all, &["begin", "late"]);
}

/// A laptop that orders, and a phone that is put back to before it wrote "one" and "two".
fn put_back() -> (World, usize) {
    let mut world = World::new(Laptop);
    let phone = world.link(LAPTOP, Phone);
    world.connect(LAPTOP, phone);
    world.write(phone, "notes", b"begin");
    world.settle();
    let before = world.fork(phone);
    world.step_all(phone, vec![write("one"), write("two")]);
    world.settle();
    world.disconnect(LAPTOP, phone);
    world.restore(phone, before);
    (world, phone)
}

#[test]
fn a_fork_at_an_event_of_the_same_batch_is_found_without_another_connection() {
    let (mut world, phone) = put_back();
    let mut batch = kept(&mut world, LAPTOP, phone, |world| world.connect(LAPTOP, phone));
    batch.insert(0, write("ten"));
    world.step_all(phone, batch);
    world.settle();
    assert!(world.nodes[phone].replica.signed_log_heads().iter().any(|head| head.forked));
    meet(&mut world, &[LAPTOP, phone]);
    assert_eq!(world.effective(LAPTOP), ["begin", "one", "two", "ten"]);
}

#[test]
fn what_a_batch_writes_on_a_branch_that_falls_in_it_is_written_again() {
    let (mut world, phone) = put_back();
    // As many as its copy wrote: nothing tells it to go on in another incarnation.
    world.write(phone, "notes", b"ten");
    world.write(phone, "notes", b"six");
    let said = kept(&mut world, LAPTOP, phone, |world| world.connect(LAPTOP, phone));
    // The order comes first, and names the other branch; then that.
    let is_run = |input: &Input| matches!(input, Input::PeerSaid(_, Message::Run { .. }));
    world.step_all(phone, said.into_iter().filter(|input| !is_run(input)).collect());
    let (laptop, log) =
        (world.nodes[LAPTOP].replica.device(), world.nodes[phone].replica.status().logs[0].log);
    let want =
        Input::PeerSaid(world.nodes[phone].replica.device(), Message::Want { log, after: 1 });
    let mut batch = kept(&mut world, LAPTOP, phone, |world| world.step(LAPTOP, want));
    batch.insert(0, write("before"));
    batch.extend([Input::PeerDown(laptop), write("after")]);
    world.step_all(phone, batch);
    part(&mut world, &[LAPTOP, phone]);
    meet(&mut world, &[LAPTOP, phone]);
    assert_eq!(world.effective(LAPTOP), ["begin", "one", "two", "ten", "six", "before", "after"]);
}
