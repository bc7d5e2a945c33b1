//! A device that signs two events for one place: what the others make of it.

use super::thief::holding_up;
use super::world::World;
use crate::{Alarm, Command, Effect, Fork, Input, RevokeReason, Ticket};
use rhizome_identity::DeviceKind::{Laptop, Phone};
use rhizome_log::read_header;
use std::collections::VecDeque;

/// What the phone is told; the laptop hears of "one" and "two".
const STORIES: [&[&str]; 3] = [&["ten"], &["ten", "six"], &["ten", "six", "nine"]];

/// A laptop that orders and heard one story, and a phone that heard another; they have not met
/// since.
fn two_stories(other: &[&str]) -> (World, usize) {
    let mut world = World::new(Laptop);
    let (phone, liar) = (world.link(0, Phone), world.link(0, Laptop));
    world.connect(0, phone);
    world.connect(0, liar);
    world.write(liar, "notes", b"before");
    world.settle();
    world.disconnect(0, phone);
    let before = world.fork(liar);
    world.write(liar, "notes", b"one");
    world.write(liar, "notes", b"two");
    world.settle();
    world.disconnect(0, liar);
    world.restore(liar, before);
    world.reopen(liar, true);
    world.connect(phone, liar);
    for body in other {
        world.write(liar, "notes", body.as_bytes());
    }
    world.settle();
    world.disconnect(phone, liar);
    (world, phone)
}

/// They meet. Whoever folds its journal anew hangs up, and meets the others again.
fn meet(world: &mut World, phone: usize) {
    for _ in 0..2 {
        world.connect(0, phone);
        world.settle();
    }
}

fn proofs(world: &World, at: usize) -> Vec<Fork> {
    let proof = |effect: &Effect| match effect {
        Effect::Alarm(Alarm::ForkedLog { proof, .. }) => Some((**proof).clone()),
        _ => None,
    };
    world.nodes[at].log.iter().filter_map(proof).collect()
}

#[test]
fn the_story_that_was_ordered_stands_and_both_have_the_proof() {
    for other in STORIES {
        let (mut world, phone) = two_stories(other);
        meet(&mut world, phone);
        for at in [0, phone] {
            assert_eq!(world.effective(at), ["before", "one", "two"], "on {at}, {other:?}");
            assert_eq!(world.pending(at), 0);
            let proof = proofs(&world, at).first().and_then(Fork::at);
            assert!(matches!(proof, Some(2 | 3)), "on {at}: {proof:?}");
        }
        // The journal of the phone holds both; an index built anew knows which stands.
        world.reopen(phone, false);
        assert_eq!(world.effective(phone), ["before", "one", "two"]);
        world.write(phone, "notes", b"after");
        meet(&mut world, phone);
        assert_eq!(world.effective(0), ["before", "one", "two", "after"]);
    }
}

#[test]
fn a_story_that_fell_and_stands_again_does_so_without_the_index() {
    let (mut world, phone) = two_stories(&["ten"]);
    let tablet = world.link_by_kit(phone, Phone);
    super::reform::meet(&mut world, &[phone, tablet]);
    world.disconnect(phone, tablet);
    meet(&mut world, phone);
    assert_eq!(world.effective(phone), ["before", "one", "two"]);
    world.disconnect(0, phone);
    world.reform_by_kit(tablet, tablet, &[0]);
    super::reform::meet(&mut world, &[phone, tablet]);
    assert_eq!(world.effective(phone), ["before", "ten"]);
    for keep_rows in [false, true] {
        world.reopen(phone, keep_rows);
        assert_eq!(world.effective(phone), ["before", "ten"]);
    }
}

#[test]
fn two_runs_of_one_log_prove_nothing() {
    let (mut world, phone) = two_stories(STORIES[1]);
    meet(&mut world, phone);
    let Fork { ours, theirs } = proofs(&world, phone).remove(0);
    assert_eq!(Fork { ours: ours.clone(), theirs: ours.clone() }.at(), None);
    let mut forged = theirs;
    forged.signature = ours.signature.clone();
    assert_eq!(Fork { ours, theirs: forged }.at(), None, "nobody signed it");
}

/// A phone whose copy went on with "one" and "two". Put back, it told another story, and
/// has not met the laptop since.
fn put_back(other: &[&str]) -> (World, usize) {
    let mut world = World::new(Laptop);
    let phone = world.link(0, Phone);
    meet(&mut world, phone);
    world.write(phone, "notes", b"before");
    world.settle();
    let before = world.fork(phone);
    world.write(phone, "notes", b"one");
    world.write(phone, "notes", b"two");
    world.settle();
    world.disconnect(0, phone);
    world.restore(phone, before);
    world.reopen(phone, true);
    for body in other {
        world.write(phone, "notes", body.as_bytes());
    }
    (world, phone)
}

/// Both hold all that the phone ever wrote, once, and it goes on writing.
fn assert_healed(world: &mut World, phone: usize, other: &[&str]) {
    meet(world, phone);
    world.write(phone, "notes", b"after");
    meet(world, phone);
    let all = [&["before", "one", "two"], other, &["after"]].concat();
    for at in [0, phone] {
        assert_eq!(world.effective(at), all, "on {at}");
        assert_eq!(world.pending(at), 0);
    }
}

#[test]
fn a_device_that_was_put_back_keeps_what_it_wrote_since() {
    for other in STORIES {
        let (mut world, phone) = put_back(other);
        assert_healed(&mut world, phone, other);
    }
}

#[test]
fn a_device_that_was_put_back_knows_without_its_index_which_of_its_stories_stands() {
    for other in STORIES {
        let (mut world, phone) = put_back(other);
        meet(&mut world, phone);
        world.disconnect(0, phone);
        world.reopen(phone, false);
        assert_eq!(world.effective(phone), world.effective(0), "{other:?}");
        assert_healed(&mut world, phone, other);
    }
}

#[test]
fn a_device_that_is_shown_its_fork_twice_at_once_writes_again_only_once() {
    for other in STORIES {
        let (mut world, phone) = put_back(other);
        world.stall(0, phone);
        world.connect(0, phone);
        world.go_on_in_bursts(0, phone);
        assert_healed(&mut world, phone, other);
    }
}

/// A power cut may keep an event of an append, and lose the record that brought its keys.
#[test]
fn what_is_written_again_shares_no_append_with_its_keys() {
    for other in STORIES {
        let (mut world, phone) = put_back(other);
        let laptop = world.nodes[0].replica.device();
        world.stall(0, phone);
        world.connect(0, phone);
        for _ in 0..6 {
            let held = world.stalled.insert((0, phone), VecDeque::new()).into_iter().flatten();
            let said = held.flatten().map(|message| Input::PeerSaid(laptop, message));
            let rotate = Input::Command(Ticket(9), Command::Rotate);
            world.step_all(phone, [rotate].into_iter().chain(said).collect());
            world.settle();
        }
        world.go_on_in_bursts(0, phone);
        for effect in &world.nodes[phone].log {
            let Effect::Append(blocks) = effect else { continue };
            for header in blocks.iter().filter_map(|block| read_header(&block.bytes).ok()) {
                assert!(blocks.iter().all(|block| block.cid != header.epoch.record), "{other:?}");
            }
        }
        assert_healed(&mut world, phone, other);
    }
}

/// What the phone wrote before it was put back is with two others; one built on it. The
/// phone's shorter story is ordered first.
#[test]
fn a_forked_log_is_padded_for_who_built_on_the_longer_branch_once_all_were_heard() {
    let mut world = World::new(Laptop);
    let all @ [phone, early, tablet, spare] = [(); 4].map(|()| world.link(0, Phone));
    all.into_iter().for_each(|at| meet(&mut world, at));
    all.into_iter().for_each(|at| world.disconnect(0, at));
    let before = world.fork(phone);
    world.connect(phone, tablet);
    world.connect(phone, early);
    world.write(phone, "notes", b"one");
    world.write(phone, "notes", b"two");
    world.settle();
    world.disconnect(phone, early);
    world.write(phone, "notes", b"six");
    world.settle();
    world.disconnect(phone, tablet);
    world.write(tablet, "notes", b"tablet");
    world.restore(phone, before);
    world.reopen(phone, true);
    world.write(phone, "notes", b"ten");
    meet(&mut world, phone);
    // The first proof that the phone keeps shows less than the tablet built on.
    for other in [early, tablet] {
        meet(&mut world, other);
        world.connect(phone, other);
    }
    assert_eq!(world.effective(0), ["ten"], "the spare one may hold more of the phone");
    world.connect(phone, spare);
    assert_eq!(world.effective(0), ["ten", "", "", "tablet"]);

    // The log goes on, and what is written there is acknowledged as ever.
    world.write(phone, "notes", b"after");
    world.settle();
    let peers = world.nodes[phone].replica.status().peers;
    assert!(peers.iter().all(|peer| peer.lacking == 0), "{peers:?}");
}

#[test]
fn two_branches_of_one_length_are_noticed_before_either_is_ordered() {
    let mut world = World::new(Laptop);
    let (phone, tablet) = (world.link(0, Phone), world.link(0, Phone));
    for at in [phone, tablet] {
        meet(&mut world, at);
        world.disconnect(0, at);
    }
    let before = world.fork(phone);
    world.write(phone, "notes", b"one");
    world.connect(phone, tablet);
    world.disconnect(phone, tablet);
    world.restore(phone, before);
    world.reopen(phone, true);
    world.write(phone, "notes", b"ten");
    world.connect(phone, tablet);
    for at in [phone, tablet] {
        let forked = |one: &Effect| matches!(one, Effect::Alarm(Alarm::ForkedLog { .. }));
        assert!(world.nodes[at].log.iter().any(forked), "on {at}");
    }
}

#[test]
fn a_device_that_orders_alone_and_was_put_back_keeps_all_of_it() {
    for other in STORIES {
        let mut world = World::new(Laptop);
        let phone = world.link(0, Phone);
        meet(&mut world, phone);
        world.write(0, "notes", b"before");
        world.settle();
        let before = world.fork(0);
        world.write(0, "notes", b"one");
        world.write(0, "notes", b"two");
        world.settle();
        world.disconnect(0, phone);
        world.write(phone, "notes", b"phone");
        world.restore(0, before);
        world.reopen(0, true);
        for body in other {
            world.write(0, "notes", body.as_bytes());
        }
        meet(&mut world, phone);
        meet(&mut world, phone);
        world.write(0, "notes", b"after");
        meet(&mut world, phone);
        let mut all = [&["before", "one", "two", "phone"], other, &["after"]].concat();
        all.sort_unstable();
        for at in [0, phone] {
            let mut held = world.effective(at);
            held.sort_unstable();
            assert_eq!(held, all, "on {at}");
            assert_eq!(world.pending(at), 0);
        }
        assert_eq!(world.effective(0), world.effective(phone));
        world.disconnect(0, phone);
        world.reopen(0, false);
        assert_eq!(world.effective(0), world.effective(phone), "without its index");
        world.write(0, "notes", b"last");
        meet(&mut world, phone);
        assert_eq!(world.effective(phone).len(), all.len() + 1, "it still orders");
    }
}

#[test]
fn a_device_that_was_put_back_and_decided_something_goes_on_behind_what_it_had_decided_before() {
    for by_kit in [false, true] {
        let mut world = World::new(Laptop);
        let (phone, thief) = (world.link(0, Phone), world.link(0, Phone));
        meet(&mut world, phone);
        let before = world.fork(0);
        let tablet = world.link(0, Phone);
        world.write(0, "notes", b"one");
        world.settle();
        world.disconnect(0, phone);
        world.restore(0, before);
        world.reopen(0, true);
        world.nodes[0].delivered.clear();
        // Its own order goes on then, which takes a copy that knows that it is one.
        world.nodes[0].replica.write_from(u32::from(by_kit) << 16);
        let device = world.nodes[thief].replica.device();
        match by_kit {
            true => world.remove_by_kit(0, thief),
            false => world.command(0, Command::Revoke { device, reason: RevokeReason::Lost }),
        }
        world.write(0, "notes", b"ten");
        for other in [phone, phone, phone, tablet] {
            meet(&mut world, other);
        }
        world.write(0, "notes", b"after");
        world.settle();
        for at in [0, phone, tablet] {
            let control = world.nodes[at].replica.control();
            assert!(!control.state().is_live(&device), "on {at}, by the kit: {by_kit}");
            let mut effective = world.effective(at);
            effective.sort_unstable();
            assert_eq!(effective, ["after", "one", "ten"], "on {at}, by the kit: {by_kit}");
        }
    }
}

/// The tablet heard the story that fell, and comes back when all that is long over.
#[test]
fn what_a_device_said_before_it_went_on_is_not_held_against_it_later() {
    let mut world = World::new(Laptop);
    let (phone, tablet) = (world.link(0, Phone), world.link(0, Phone));
    world.connect(0, tablet);
    meet(&mut world, phone);
    world.write(0, "notes", b"before");
    world.settle();
    world.disconnect(0, tablet);
    let before = world.fork(0);
    for body in [b"one", b"two", b"six"] {
        world.write(0, "notes", body);
    }
    world.settle();
    world.disconnect(0, phone);
    world.restore(0, before);
    world.reopen(0, true);
    world.connect(0, tablet);
    for body in [b"ten", b"ton"] {
        world.write(0, "notes", body);
    }
    world.settle();
    world.disconnect(0, tablet);
    for _ in 0..2 {
        meet(&mut world, phone);
    }
    let generation = |world: &World| world.nodes[0].replica.status().generation;
    let went_on = generation(&world);
    world.wait_a_day();
    world.wait_a_day();
    for _ in 0..3 {
        meet(&mut world, tablet);
    }
    world.write(0, "notes", b"after");
    meet(&mut world, tablet);
    assert_eq!(generation(&world), went_on, "it goes on once");
    let mut all = world.effective(0);
    assert_eq!((world.effective(phone), world.effective(tablet)), (all.clone(), all.clone()));
    all.sort_unstable();
    assert_eq!(all, ["after", "before", "one", "six", "ten", "ton", "two"]);
}

#[test]
fn who_read_the_story_that_fell_goes_on_once_the_liar_is_removed() {
    let (mut world, phone) = two_stories(&["ten", "six", "nine", "two"]);
    world.write(phone, "notes", b"reply");
    meet(&mut world, phone);
    assert_eq!(world.pending_bodies(phone), ["reply"], "it is not lost from sight");
    assert_eq!(world.pending_bodies(0), ["reply"]);
    let device = world.nodes[2].replica.device();
    world.command(0, Command::Revoke { device, reason: RevokeReason::Compromised });
    meet(&mut world, phone);
    for at in [0, phone] {
        assert_eq!(world.effective(at), ["before", "one", "two", "reply"], "on {at}");
    }
}

#[test]
fn who_read_a_story_that_falls_after_the_removal_goes_on_once_the_liar_is_given_up() {
    let (mut world, phone) = two_stories(&["ten", "six", "nine", "two"]);
    world.write(phone, "notes", b"reply");
    let device = world.nodes[2].replica.device();
    world.command(0, Command::Revoke { device, reason: RevokeReason::Compromised });
    meet(&mut world, phone);
    assert_eq!(holding_up(&world, 0), [device]);
    world.command(0, Command::Dormant { device, dormant: true });
    meet(&mut world, phone);
    for at in [0, phone] {
        assert_eq!(world.effective(at), ["before", "one", "two", "reply"], "on {at}");
        assert_eq!(world.pending(at), 0, "on {at}");
    }
}

#[test]
fn a_copy_and_its_original_that_have_heard_of_each_other_go_on_apart() {
    let mut world = World::new(Laptop);
    let tag = world.nodes[0].replica.keys().log_tag("notes");
    world.write(0, "notes", b"before");
    let replica = &mut world.nodes[0].replica;
    let mut goes_on_in = |first| {
        replica.write_from(first);
        let author = replica.device();
        replica.logs.reserve_incarnation(rhizome_log::LogId { author, tag, incarnation: 70_001 });
        replica.logs.own_log(&mut replica.damage, &[7; 32], tag).incarnation
    };
    assert_ne!(goes_on_in(0), goes_on_in(70_000));
}

#[test]
fn a_copy_that_may_have_forgotten_its_first_log_does_not_begin_it_again() {
    const FIRST: u32 = 1 << 24;
    let mut world = World::new(Laptop);
    world.link(0, Phone);
    world.reopen_in_doubt(0, &[]);
    let replica = &mut world.nodes[0].replica;
    replica.write_from(FIRST);
    let tag = replica.keys().log_tag("notes");
    assert!(replica.logs.own_log(&mut replica.damage, &[7; 32], tag).incarnation > FIRST);
}
