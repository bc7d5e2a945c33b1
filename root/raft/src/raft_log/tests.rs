//! The order and its chain stay right while a log grows, is cut and is purged.

use super::*;
use crate::NodeId;
use crate::testing::{batch, bodies_entry, entry};
use expect_test::expect;

const ORIGIN: ChainPosition = ChainPosition { g: 1, i: 100, c: [7; 32] };

fn raft_log() -> RaftLog {
    let mut raft_log = RaftLog::new(2, ORIGIN);
    let members = Members { configs: vec![[NodeId([1; 32])].into()], nodes: [].into() };
    raft_log.push(entry(0, 0, Payload::Members(members)));
    raft_log.push(entry(1, 1, Payload::Blank));
    raft_log.push(bodies_entry(1, 2, &[1, 2]));
    raft_log.push(bodies_entry(1, 3, &[3]));
    raft_log
}

#[test]
fn the_membership_at_an_index_is_the_last_one_before_it_that_was_not_cut_off() {
    let mut log = raft_log();
    let others = Members { configs: vec![[NodeId([2; 32])].into()], nodes: [].into() };
    log.push(entry(1, 4, Payload::Members(others)));
    log.push(bodies_entry(1, 5, &[4]));
    let set_at = |log: &RaftLog, index| log.members_before(index).map(|(at, _)| at.index);
    assert_eq!([0, 3, 4, 5, 9].map(|index| set_at(&log, index)), [0, 0, 4, 4, 4].map(Some));
    log.truncate(4);
    log.push(bodies_entry(2, 4, &[5]));
    assert_eq!(set_at(&log, 9), Some(0));
}

#[test]
fn only_bodies_move_the_order_and_the_chain_goes_on_from_the_former_generation() {
    let raft_log = raft_log();
    let ends: Vec<_> = raft_log.iter().map(|held| (held.end.g, held.end.i)).collect();
    expect![[r#"
        [
            (
                1,
                100,
            ),
            (
                1,
                100,
            ),
            (
                2,
                102,
            ),
            (
                2,
                103,
            ),
        ]
    "#]]
    .assert_debug_eq(&ends);
    let mut chain = Chain::from(ORIGIN);
    for n in 1..=3 {
        chain.push(2, batch(&[n]).0[0].clone());
    }
    assert_eq!(raft_log.end(), chain.end());
    assert_eq!(raft_log.at_order(102).unwrap().0.index, 2);
    assert_eq!(raft_log.at_order(100).map(|(at, _)| at.index), Some(0));
    assert!(raft_log.at_order(101).is_none(), "inside a batch there is no end");
    assert!(raft_log.at_order(104).is_none());
}

#[test]
fn placed_entries_are_cut_exactly_where_asked() {
    let raft_log = raft_log();
    let at = |from, to, limit| -> Vec<u64> {
        raft_log.placed(from, to, limit).iter().map(|entry| entry.i).collect()
    };
    assert_eq!(at(100, 103, 9), [101, 102, 103]);
    assert_eq!(at(101, 102, 9), [102]);
    assert_eq!(at(100, 103, 2), [101, 102]);
    assert!(at(103, 103, 9).is_empty());
}

#[test]
fn a_position_that_was_cut_off_is_never_signed_under_another_hash() {
    let mut raft_log = raft_log();
    let old = raft_log.end();
    raft_log.truncate(3);
    raft_log.push(bodies_entry(2, 3, &[9]));
    let new = raft_log.end();
    assert_eq!((old.i, old.c == new.c), (103, false));
    assert!(!raft_log.signable(&new));
    assert!(raft_log.signable(&old), "signing the same again says nothing new");
    raft_log.push(bodies_entry(2, 4, &[9]));
    assert!(raft_log.signable(&raft_log.end()));
    raft_log.truncate(3);
    raft_log.push(bodies_entry(3, 3, &[9]));
    assert_eq!(raft_log.end(), new);
    assert!(!raft_log.signable(&new), "the first hash stays the only one");
    raft_log.forget_spent(103);
    assert!(raft_log.signable(&new));
}

#[test]
fn purging_keeps_the_end_and_a_base_replaces_a_log_that_lacks_it() {
    let mut log = raft_log();
    let (last, end) = (log.last(), log.end());
    let base = log.base_at(2).unwrap();
    log.set_base(base.clone());
    assert!(log.purge(base.last).is_some());
    assert_eq!((log.last(), log.end(), log.next()), (last, end, 4));
    assert_eq!(log.end_at(Some(base.last)), Some(base.end));
    assert_eq!(log.members().unwrap(), &base.members);

    let mut behind = RaftLog::new(2, ORIGIN);
    behind.push(entry(0, 0, Payload::Blank));
    assert!(behind.purge(base.last).is_none(), "nothing tells the order there");
    behind.expect_base(base.clone());
    assert_eq!(behind.purge(base.last), Some(base.end));
    assert_eq!((behind.next(), behind.end()), (3, base.end));
}
