//! A group to which nothing happens says next to nothing, and is there when it is needed. Time is
//! virtual.

use super::world::World;
use crate::bounds::{ANSWER_HEARTBEATS, CALM_HEARTBEATS, REST_HEARTBEATS};
use crate::testing::device;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const HEARTBEAT: Duration = Duration::from_millis(40);

/// In so many heartbeats a silent leader is replaced: a lease, and two tries.
const ELECTION: u32 = 50;

/// A group that has just begun to rest, and who leads it.
async fn resting(numbers: &[u8]) -> (World, u8) {
    let mut world = World::of(numbers, &[]).await;
    world.commit(3).await;
    sleep(HEARTBEAT * (CALM_HEARTBEATS + 5)).await;
    let leader = world.leader().await;
    (world, leader)
}

impl World {
    fn terms(&self) -> Vec<u64> {
        self.voters.values().map(|voter| voter.order.metrics().term).collect()
    }

    async fn calls_in(&self, heartbeats: u32) -> u32 {
        let before = self.net.calls.load(Ordering::SeqCst);
        sleep(HEARTBEAT * heartbeats).await;
        self.net.calls.load(Ordering::SeqCst) - before
    }

    /// Something happens to the replica of a voter.
    fn stir(&self, n: u8) {
        self.voter(n).stock.changes.fetch_add(1, Ordering::SeqCst);
    }

    /// Ends a voter whose connections stay.
    async fn silence(&mut self, n: u8) {
        self.voters.remove(&n).unwrap().order.stop().await;
    }

    async fn heartbeats_until_somebody_leads(&self) -> u32 {
        let began = Instant::now();
        self.leader().await;
        began.elapsed().div_duration_f64(HEARTBEAT) as u32
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_group_keeps_its_leader_with_one_heartbeat_in_a_hundred() {
    for (numbers, delay) in [(&[1, 2, 3][..], 0), (&[1, 2, 3, 4, 5], 4)] {
        let (mut world, _) = resting(numbers).await;
        *world.net.delay.lock().unwrap() = HEARTBEAT * delay;
        let (terms, followers) = (world.terms(), numbers.len() as u32 - 1);
        let calls = world.calls_in(10 * REST_HEARTBEATS).await;
        assert!((8 * followers..=10 * followers).contains(&calls), "{calls}");
        let began = Instant::now();
        world.commit(1).await;
        assert!(began.elapsed() < HEARTBEAT * (2 * delay + 1), "{:?}", began.elapsed());
        assert_eq!(world.terms(), terms);
        world.check();
        world.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_to_which_something_happens_wakes_its_leader_and_elects_nobody() {
    let (world, leader) = resting(&[1, 2, 3]).await;
    let terms = world.terms();
    world.stir(leader % 3 + 1);
    assert!(world.calls_in(CALM_HEARTBEATS).await > CALM_HEARTBEATS);
    sleep(HEARTBEAT * 10).await;
    assert_eq!(world.calls_in(REST_HEARTBEATS / 2).await, 0, "it rests again");
    assert_eq!(world.terms(), terms);
    world.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_dies_at_rest_is_replaced_as_soon_as_one_voter_needs_it() {
    let (mut world, leader) = resting(&[1, 2, 3]).await;
    world.silence(leader).await;
    world.stir(leader % 3 + 1);
    let heartbeats = world.heartbeats_until_somebody_leads().await;
    assert!(heartbeats < ELECTION + 20, "{heartbeats}");
    world.commit(1).await;
    world.stop().await;
}

#[tokio::test(start_paused = true)]
async fn one_that_nobody_needs_is_replaced_when_its_rest_is_over() {
    let (mut world, leader) = resting(&[1, 2, 3]).await;
    world.silence(leader).await;
    let heartbeats = world.heartbeats_until_somebody_leads().await;
    let rest = REST_HEARTBEATS + ANSWER_HEARTBEATS;
    assert!((REST_HEARTBEATS..rest + ELECTION).contains(&heartbeats), "{heartbeats}");
    world.stop().await;
}

#[tokio::test(start_paused = true)]
async fn one_whose_connections_end_is_replaced_at_once() {
    let (world, leader) = resting(&[1, 2, 3]).await;
    world.net.cut(leader);
    let heartbeats = world.heartbeats_until_somebody_leads().await;
    assert!(heartbeats < ELECTION, "{heartbeats}");
    world.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_starts_anew_hears_its_leader_in_time() {
    for is_missed in [true, false] {
        let (mut world, leader) = resting(&[1, 2, 3]).await;
        let (terms, follower) = (world.terms(), leader % 3 + 1);
        let crashed = world.crash(follower).await;
        if is_missed {
            sleep(HEARTBEAT * 3).await;
        } else {
            // Its new connection is all that the leader notices.
            world.stir(leader);
        }
        world.restart(crashed).await;
        sleep(HEARTBEAT * 2 * REST_HEARTBEATS).await;
        assert_eq!(world.terms(), terms);
        assert_eq!(world.voter(follower).order.leader(), Some(device(leader)));
        world.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_resting_leader_that_is_to_leave_hands_over_at_once() {
    let (world, leader) = resting(&[1, 2, 3]).await;
    world.voter(leader).order.set_may_lead(false);
    sleep(HEARTBEAT * ELECTION).await;
    assert!(world.voters.values().any(|it| it.number != leader && it.order.is_leader()));
    world.stop().await;
}
