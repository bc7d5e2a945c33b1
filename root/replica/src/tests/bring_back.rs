//! What is set aside: told, and written again by whoever wants it.

use super::removed::{four, quarantined, remove};
use super::world::World;
use crate::QuarantinedRange;
use crate::control::command::{CommandError, RevokeReason};
use rhizome_identity::DeviceKind::Phone;
use rhizome_log::{Delivery, OpenEvent};

const LAPTOP: usize = 0;

/// The laptop removes a phone, which writes "one", "two" and "three" to another that has not heard
/// of it. That one brings them along. Meanwhile the laptop writes "later".
fn brought() -> (World, usize, usize, usize) {
    let (mut world, phone, lost, cloud) = four();
    let far = world.link(LAPTOP, Phone);
    world.disconnect(lost, cloud);
    remove(&mut world, LAPTOP, lost);
    world.connect(far, lost);
    for body in ["one", "two", "three"] {
        world.write(lost, "notes", body.as_bytes());
    }
    world.settle();
    world.disconnect(far, lost);
    world.write(LAPTOP, "notes", b"later");
    world.settle();
    world.connect(far, cloud);
    assert_eq!(world.effective(LAPTOP), ["begin", "later"]);
    (world, phone, lost, far)
}

fn only(world: &World, at: usize) -> QuarantinedRange {
    let all = world.nodes[at].replica.quarantined();
    assert_eq!(all.len(), 1, "{all:?}");
    all[0].clone()
}

/// The event with that body, as a node was shown it.
pub(super) fn event(world: &World, at: usize, body: &str) -> OpenEvent {
    let shown = world.nodes[at].delivered.iter().rev().find_map(|delivery| match delivery {
        Delivery::Pending(event) | Delivery::Effective { event, .. } => {
            (event.body == body.as_bytes()).then(|| event.clone())
        }
        _ => None,
    });
    shown.unwrap_or_else(|| panic!("device {at} was not shown {body}"))
}

#[test]
fn every_device_tells_what_is_set_aside_whose_it_is_and_why() {
    let (mut world, phone, lost, far) = brought();
    let by = world.nodes[LAPTOP].replica.control().head();
    let author = world.nodes[lost].replica.device();
    for device in [LAPTOP, phone, far] {
        let told = only(&world, device);
        assert_eq!((told.log.author, told.app.as_deref()), (author, Some("notes")));
        assert_eq!((told.after, told.to), (1, 4));
        let state = world.nodes[device].replica.control().state();
        let revoked = state.device(&author).unwrap().revoked.as_ref().unwrap();
        assert_eq!((revoked.record, revoked.reason), (by, RevokeReason::Lost));
        for keep_rows in [true, false] {
            world.reopen(device, keep_rows);
            assert_eq!(only(&world, device), told, "device {device}, rows kept: {keep_rows}");
        }
    }
}

#[test]
fn what_is_wanted_is_written_again_as_of_then_and_nothing_else_counts() {
    let (mut world, phone, lost, far) = brought();
    let told = only(&world, LAPTOP);
    let first = world.bring_back(LAPTOP, told.log, &[(2, "one again")], None).unwrap();
    let second = world.bring_back(LAPTOP, told.log, &[(4, "three again")], Some(first)).unwrap();
    assert_eq!(second, (first.0, first.1 + 1), "it goes on in the same log");
    world.settle();
    let (one, three) = (event(&world, far, "one again"), event(&world, far, "three again"));
    let (later, begin) = (event(&world, far, "later"), event(&world, far, "begin"));
    assert_eq!(one.clock, event(&world, lost, "one").clock);
    assert_eq!(three.clock, event(&world, lost, "three").clock);
    assert!(begin.clock < one.clock && one.clock < three.clock && three.clock < later.clock);
    assert_eq!(one.knows.get(&begin.log), Some(&begin.seq), "it knew what its author knew");
    assert_eq!(one.knows.get(&later.log), None, "and not what was written later");

    world.write(LAPTOP, "notes", b"and on");
    world.settle();
    assert!(event(&world, far, "and on").clock > later.clock);
    let all = ["begin", "later", "one again", "three again", "and on"];
    for device in [LAPTOP, phone, far] {
        assert_eq!(world.effective(device), all, "device {device}");
        assert_eq!((quarantined(&world, device), world.pending(device)), (3, 0), "device {device}");
        world.reopen(device, false);
        assert_eq!(world.effective(device), all, "device {device}, from its blocks");
    }
}

#[test]
fn what_counts_or_is_not_there_is_not_written_again_and_nothing_of_it_is() {
    let (mut world, _, lost, far) = brought();
    let told = only(&world, LAPTOP);
    let before = world.effective(LAPTOP);
    for events in [&[][..], &[(1, "begin")], &[(3, "two"), (3, "two")], &[(4, "three"), (5, "?")]] {
        let refused = world.bring_back(LAPTOP, told.log, events, None).unwrap_err();
        assert_eq!(refused, CommandError::NotQuarantined, "{events:?}");
    }
    // More than all the parts of a large write hold.
    let large = "x".repeat(16 * rhizome_log::EVENT_BYTES_MAX);
    let refused = world.bring_back(LAPTOP, told.log, &[(2, "one"), (3, &large)], None).unwrap_err();
    assert!(matches!(refused, CommandError::Event { .. }), "{refused}");
    assert_eq!(world.effective(LAPTOP), before);
    world.connect(far, lost);
    let refused = world.bring_back(lost, told.log, &[(2, "one")], None).unwrap_err();
    assert_eq!(refused, CommandError::Removed);
    world.write(LAPTOP, "notes", b"and on");
    assert_eq!(event(&world, LAPTOP, "and on").log, event(&world, LAPTOP, "later").log);
}

#[test]
fn a_write_in_between_begins_another_log_that_knows_the_first() {
    let (mut world, _, _, far) = brought();
    let told = only(&world, LAPTOP);
    let first = world.bring_back(LAPTOP, told.log, &[(2, "one again")], None).unwrap();
    world.write(LAPTOP, "notes", b"between");
    let second = world.bring_back(LAPTOP, told.log, &[(3, "two again")], Some(first)).unwrap();
    assert!(second.0.incarnation > first.0.incarnation);
    world.settle();
    let two = event(&world, far, "two again");
    assert_eq!(two.knows.get(&first.0), Some(&first.1), "and not what was written in between");
    assert!(two.clock < event(&world, far, "between").clock);
}
