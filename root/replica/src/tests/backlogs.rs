//! A backlog that two peers hold is downloaded once, and completely if its source fails.

use super::world::World;
use crate::peers::backlogs::IDLE_TICKS_MAX;
use crate::{Effect, Input, Message};
use rhizome_identity::DeviceKind::{Laptop, Phone};

const AUTHOR: usize = 0;
const RELAY: usize = 1;
const OTHER_RELAY: usize = 2;
const READER: usize = 3;

/// Events of the backlog. Each is a run, and two fill a sender's first window.
const EVENTS: usize = 8;

/// Everyone but the disconnected reader holds the backlog.
fn backlog(has_timer: bool) -> World {
    let mut world = World::new(Laptop);
    for _ in RELAY..=READER {
        let phone = world.link(AUTHOR, Phone);
        world.connect(AUTHOR, phone);
    }
    world.disconnect(AUTHOR, READER);
    (0..EVENTS).for_each(|_| write(&mut world));
    if has_timer {
        world.step(READER, Input::TimerStarted);
    }
    world
}

fn write(world: &mut World) {
    world.write(AUTHOR, "notes", &vec![7; 140_000]);
    world.settle();
}

/// Connects holders to the reader, and holds back what follows their hellos.
fn connect(world: &mut World, holders: &[usize]) {
    for &holder in holders {
        world.stall(holder, READER);
        world.connect(holder, READER);
        deliver_through(world, holder, |message| matches!(message, Message::Hello(_)));
    }
}

fn deliver_through(world: &mut World, holder: usize, is_last: fn(&Message) -> bool) {
    let from = world.nodes[holder].replica.device();
    while let Some(Some(message)) = world.stalled.get_mut(&(holder, READER)).unwrap().pop_front() {
        let is_last = is_last(&message);
        world.step(READER, Input::PeerSaid(from, message));
        world.settle();
        if is_last {
            return;
        }
    }
}

/// Delivers one run of each holder per round.
fn deliver(world: &mut World, holders: &[usize], rounds: usize) {
    for holder in holders.repeat(rounds) {
        deliver_through(world, holder, |message| matches!(message, Message::Run { .. }));
    }
}

fn tick(world: &mut World, count: u32) {
    for _ in 0..count {
        if world.nodes[READER].replica.needs_timer() {
            world.step(READER, Input::TimerFired);
            world.settle();
        }
    }
}

fn runs_sent(world: &World, holder: usize) -> usize {
    let reader = world.nodes[READER].replica.device();
    let is_run =
        |it: &&Effect| matches!(it, Effect::Send(to, Message::Run { .. }) if *to == reader);
    world.nodes[holder].log.iter().filter(is_run).count()
}

fn received(world: &World) -> usize {
    world.effective(READER).len()
}

#[test]
fn the_second_holder_sends_only_its_first_window_and_later_events() {
    for holders in [[AUTHOR, RELAY], [RELAY, AUTHOR], [RELAY, OTHER_RELAY]] {
        let mut world = backlog(true);
        connect(&mut world, &holders);
        for _ in 0..EVENTS {
            deliver(&mut world, &holders, 1);
            tick(&mut world, 1);
        }
        assert_eq!(holders.map(|holder| runs_sent(&world, holder)), [EVENTS, 2], "{holders:?}");
        assert!(!world.nodes[READER].replica.needs_timer());
        write(&mut world);
        world.go_on(holders[1], READER);
        assert_eq!(received(&world), EVENTS + 1);
    }
}

#[test]
fn another_holder_resumes_when_the_source_times_out_stalls_or_disconnects() {
    let failures: [fn(&mut World); 3] = [
        |world| tick(world, 1),
        |world| world.step(READER, Input::PeerStalled(world.nodes[AUTHOR].replica.device())),
        |world| world.disconnect(AUTHOR, READER),
    ];
    for fail in failures {
        let mut world = backlog(true);
        connect(&mut world, &[AUTHOR, RELAY]);
        deliver(&mut world, &[AUTHOR], 3);
        world.go_on(RELAY, READER);
        tick(&mut world, IDLE_TICKS_MAX - 1);
        assert_eq!(received(&world), 3);
        fail(&mut world);
        world.settle();
        assert_eq!(received(&world), EVENTS);
    }
}

#[test]
fn a_holder_that_is_ahead_of_the_source_sends_the_rest() {
    let mut world = backlog(true);
    world.disconnect(AUTHOR, RELAY);
    write(&mut world);
    connect(&mut world, &[RELAY, AUTHOR]);
    deliver(&mut world, &[RELAY, AUTHOR], EVENTS + 1);
    assert_eq!((received(&world), runs_sent(&world, AUTHOR)), (EVENTS + 1, 3));
}

#[test]
fn a_fast_holder_that_connects_later_takes_over() {
    let mut world = backlog(true);
    connect(&mut world, &[RELAY]);
    deliver(&mut world, &[RELAY], 1);
    tick(&mut world, IDLE_TICKS_MAX);
    world.connect(AUTHOR, READER);
    assert_eq!(received(&world), EVENTS);
}

/// Browsers and released pods have no timer.
#[test]
fn a_reader_without_a_timer_gets_from_a_relay_what_the_author_fails_to_send() {
    let mut world = backlog(false);
    connect(&mut world, &[AUTHOR]);
    world.stall(RELAY, READER);
    world.connect(RELAY, READER);
    deliver(&mut world, &[AUTHOR], 3);
    world.go_on(RELAY, READER);
    assert_eq!(received(&world), EVENTS);
}
