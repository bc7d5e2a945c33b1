//! A pod is restored from a backup while a merge of its unsent edit is not on the disk yet.

use super::recovery::at_each_crash;
use super::{DESK, LAPTOP, Rig};
use crate::oracle::{census, contents};

/// The desk is backed up and then adds the line 9 to `a`, which the laptop has moved to `to`.
fn moved_and_edited(to: &str, reuses_name: bool) -> Rig {
    let mut rig = Rig::with(["a"]);
    rig.configure(DESK, |config| config.limits.batch_files_max = 1);
    let world = rig.world.get_mut();
    world.devices[DESK].pod_backup =
        (world.network.replicas[DESK].clone(), world.devices[DESK].state.clone());
    // A move into a directory with the file's own name is a rename only in two steps.
    rig.rename(LAPTOP, "a", "between");
    rig.run(LAPTOP);
    rig.remove(LAPTOP, "between");
    rig.write(LAPTOP, to, &[0]);
    rig.run(LAPTOP);
    if reuses_name {
        rig.write(LAPTOP, "a", &[5]);
        rig.run(LAPTOP);
    }
    rig.write(DESK, "a", &[0, 9]);
    rig.run(DESK);
    rig
}

/// Like [`moved_and_edited`]. The desk has displaced `a`, and cannot write its successor `d/a`.
fn stranded() -> Rig {
    let mut rig = moved_and_edited("d/a", false);
    rig.files(DESK).format.folds_case = true;
    rig.write(DESK, "D", &[7]);
    rig.world.get_mut().send(LAPTOP, DESK, false);
    rig.run(DESK);
    assert_eq!(rig.names(DESK), ["D"]);
    rig
}

fn roll_back(rig: &mut Rig, with_state: bool) {
    let world = rig.world.get_mut();
    let (replica, state) = world.devices[DESK].pod_backup.clone();
    world.network.restore(DESK, replica);
    if with_state {
        world.devices[DESK].state = state;
    }
}

#[track_caller]
fn assert_arrives(rig: &mut Rig, line: u32) {
    rig.sync();
    rig.sync();
    assert!(census(&rig.files(LAPTOP)).contains_key(&line), "{:?}", rig.names(LAPTOP));
}

#[test]
fn an_unsent_edit_of_a_moved_file_survives_a_rollback_at_any_step() {
    for (to, reuses_name) in [("a/b", false), ("b", true), ("b", false)] {
        for with_state in [false, true] {
            let after = |mut rig| {
                roll_back(&mut rig, with_state);
                assert_arrives(&mut rig, 9);
            };
            at_each_crash(DESK, || moved_and_edited(to, reuses_name), after);
        }
    }
}

#[test]
fn a_displaced_file_stays_until_its_merge_is_on_the_disk() {
    let mut rig = stranded();
    rig.pass(3_600_000);
    rig.run(DESK);
    assert_eq!(rig.files(DESK).displaced.len(), 1);
    rig.remove(DESK, "D");
    rig.engine(DESK).rescan();
    for _ in 0..2 {
        rig.pass(600_000);
        rig.sync();
    }
    assert_eq!([LAPTOP, DESK].map(|device| rig.names(device)), [["d/a"]; 2]);
    assert_eq!(rig.read(DESK, "d/a"), Some(vec![0, 9]));
    assert_eq!(rig.files(DESK).displaced.len(), 0);
}

#[test]
fn a_displaced_file_whose_merge_vanished_is_saved_once() {
    let mut rig = stranded();
    roll_back(&mut rig, true);
    rig.restart(DESK);
    assert_arrives(&mut rig, 9);
    let has_edit = |name: &&String| rig.read(LAPTOP, name) == Some(vec![0, 9]);
    let name = rig.names(LAPTOP).iter().find(has_edit).unwrap().clone();
    rig.remove(LAPTOP, &name);
    rig.sync();
    rig.restart(DESK);
    rig.sync();
    assert!(!census(&rig.files(LAPTOP)).contains_key(&9));
}

#[test]
fn a_write_to_a_displaced_file_is_saved_again_if_its_version_vanishes() {
    let mut rig = Rig::with(["a"]);
    rig.remove(LAPTOP, "a");
    rig.sync();
    let world = rig.world.get_mut();
    world.devices[DESK].pod_backup.0 = world.network.replicas[DESK].clone();
    let now_ms = world.now_ms as i64;
    for (_, _, node) in rig.files(DESK).displaced.values_mut() {
        node.write(&contents(&[0, 9], false), now_ms);
    }
    rig.pass(60_000);
    assert_eq!((rig.round(DESK).done.saved, rig.read(DESK, "a")), (1, None));
    // As in a quarantine, the engine keeps running.
    roll_back(&mut rig, false);
    rig.pass(60_000);
    assert_arrives(&mut rig, 9);
}

#[test]
fn a_rollback_does_not_bring_back_a_file_that_another_device_replaced_or_deleted() {
    let mut rig = Rig::with(["other"]);
    let world = rig.world.get_mut();
    world.devices[DESK].pod_backup.0 = world.network.replicas[DESK].clone();
    for line in [1, 2] {
        rig.write(LAPTOP, "a", &[line]);
        rig.sync();
    }
    rig.remove(LAPTOP, "a");
    rig.sync();
    assert_eq!(rig.files(DESK).displaced.len(), 2);
    roll_back(&mut rig, false);
    rig.restart(DESK);
    rig.run(DESK);
    rig.sync();
    assert_eq!([LAPTOP, DESK].map(|device| rig.names(device)), [["other"]; 2]);
}
