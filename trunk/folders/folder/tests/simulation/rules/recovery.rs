//! Crashes and joins that random seeds once got wrong. Unlike a seed, a script still reaches its
//! case after the engine has changed.

use super::joins::{assert_current_files_kept_their_names, with_old_copy};
use super::{DESK, LAPTOP, Rig, path};
use crate::network::HOST;
use crate::world::Crash;
use rhizome_files::{Version, VersionId};
use rhizome_folder::Change;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// For each point at which `device` can crash after `before`: crashes there, then runs `after`.
pub(super) fn at_each_crash(device: usize, before: impl Fn() -> Rig, after: impl Fn(Rig)) {
    for point in 1.. {
        let mut rig = before();
        let mut world = rig.world.borrow_mut();
        world.send(LAPTOP, DESK, false);
        world.plan.crash_at = Some(world.crash_points + point);
        drop(world);
        let Err(payload) = catch_unwind(AssertUnwindSafe(|| rig.run(device))) else {
            return assert!(point > 5, "the device had nothing to do");
        };
        assert!(payload.is::<Crash>());
        println!("crash at point {point}");
        rig.restart(device);
        after(rig);
    }
}

/// The laptop has saved a change to these files, and the desk has not applied it.
fn changed(names: &[&str], change: impl Fn(&mut Rig)) -> Rig {
    let mut rig = Rig::with(names);
    change(&mut rig);
    rig.run(LAPTOP);
    rig
}

fn lose_state(rig: &mut Rig, device: usize) {
    rig.world.borrow_mut().devices[device].state.clear();
    rig.restart(device);
}

#[test]
fn a_file_that_the_user_brings_back_after_an_interrupted_deletion_stays() {
    let before = || {
        let mut rig = Rig::with(["a"]);
        rig.remove(LAPTOP, "a");
        rig
    };
    at_each_crash(LAPTOP, before, |mut rig| {
        rig.write(LAPTOP, "a", &[0]);
        rig.sync();
        assert_eq!([rig.names(LAPTOP), rig.names(DESK)], [["a"]; 2]);
    });
}

#[test]
fn an_interrupted_removal_does_not_delete_a_newer_equal_file() {
    let before = || changed(&["a"], |rig| rig.remove(LAPTOP, "a"));
    at_each_crash(DESK, before, |mut rig| {
        rig.write(LAPTOP, "a", &[0]);
        rig.sync();
        assert_eq!([rig.names(LAPTOP), rig.names(DESK)], [["a"]; 2]);
    });
}

#[test]
fn a_directory_from_an_interrupted_write_does_not_outlive_its_deletion() {
    let before = || changed(&["a"], |rig| rig.write(LAPTOP, "d/e/b", &[1]));
    at_each_crash(DESK, before, |mut rig| {
        rig.remove(LAPTOP, "d");
        rig.sync();
        assert_eq!([LAPTOP, DESK].map(|device| rig.files(device).nodes.len()), [1; 2]);
    });
}

#[test]
fn a_rename_that_cannot_be_checked_does_not_make_a_new_file_its_edit() {
    let before = || changed(&["a", "d/other"], |rig| rig.rename(LAPTOP, "a", "d/a"));
    at_each_crash(DESK, before, |mut rig| {
        if rig.read(DESK, "a").is_some() {
            return;
        }
        rig.write(DESK, "a", &[7]);
        rig.tamper(DESK, "d", |node| node.unreadable = true);
        rig.run(DESK);
        rig.tamper(DESK, "d", |node| node.unreadable = false);
        rig.engine(DESK).rescan();
        rig.sync();
        rig.sync();
        assert_eq!(["a", "d/a"].map(|name| rig.read(LAPTOP, name)), [Some(vec![7]), Some(vec![0])]);
    });
}

#[test]
fn contents_stay_on_the_disk_until_their_conflict_copy_is_there() {
    let mut rig = Rig::with(["a"]);
    for device in [LAPTOP, DESK] {
        rig.configure(device, |config| config.limits.batch_files_max = 1);
        rig.write(device, "a", &[5 + device as u32]);
        rig.run(device);
    }
    rig.world.borrow_mut().send(LAPTOP, DESK, false);
    rig.world.borrow_mut().send(DESK, LAPTOP, false);
    for device in [LAPTOP, DESK] {
        for _ in 0..5 {
            rig.round(device);
            rig.pass(200);
            let own = Some(vec![5 + device as u32]);
            assert!(rig.names(device).iter().any(|name| rig.read(device, name) == own));
        }
        assert_eq!(rig.names(device).len(), 2);
    }
}

#[test]
fn files_that_were_unreadable_during_a_join_are_matched_later_even_after_a_restart() {
    let mut rig = changed(&["d/deleted", "d/edited"], |rig| {
        rig.remove(LAPTOP, "d/deleted");
        rig.write(LAPTOP, "d/edited", &[5]);
    });
    rig.tamper(DESK, "d", |node| node.unreadable = true);
    lose_state(&mut rig, DESK);
    assert!(!rig.sync()[DESK].joining);
    rig.restart(DESK);
    rig.tamper(DESK, "d", |node| node.unreadable = false);
    assert_eq!(rig.sync()[DESK].held_incoming, 1);
    assert_eq!(rig.names(LAPTOP), ["d/edited"]);
    assert_eq!(rig.read(DESK, "d/edited"), Some(vec![5]));
}

#[test]
fn an_interrupted_join_of_an_old_copy_takes_no_name_from_a_current_file() {
    let before = || with_old_copy(2);
    at_each_crash(DESK, before, |mut rig| {
        let world = rig.world.get_mut();
        world.devices[DESK].volume.lose_power(&mut world.rng);
        rig.sync();
        assert_current_files_kept_their_names(&rig, 2);
    });
}

#[test]
fn a_joining_file_gets_the_executable_bit_of_its_version() {
    let mut rig = Rig::with(["a"]);
    rig.tamper(DESK, "a", |node| node.executable = true);
    lose_state(&mut rig, DESK);
    rig.sync();
    assert!(!rig.files(DESK).nodes["a"].executable);
    assert_eq!(rig.versions("a").len(), 1);
}

#[test]
fn damage_anywhere_in_the_state_saves_nothing_again() {
    let before = || {
        let mut rig = changed(&["a"], |rig| rig.rename(LAPTOP, "a", "b"));
        rig.sync();
        rig
    };
    let length = before().world.borrow().devices[LAPTOP].state.len();
    for at in (0..length).step_by(100) {
        let mut rig = before();
        rig.world.borrow_mut().devices[LAPTOP].state[at] ^= 1;
        rig.restart(LAPTOP);
        rig.sync();
        assert_eq!(rig.versions("b").len(), 1, "byte {at}");
    }
}

#[test]
fn a_rename_that_another_device_also_made_and_that_loses_deletes_nothing() {
    for sees_both_paths in [true, false] {
        let mut rig = Rig::with(["a"]);
        let old = rig.versions("a").remove(0);
        // The lower id wins, and keeps the file at its path.
        let child = |id, name| Version {
            id: VersionId([id; 16]),
            parents: vec![old.id],
            path: path(name),
            ..old.clone()
        };
        rig.publish(Change { add: vec![child(0, "b")], end: vec![old.id] });
        rig.sync();
        if sees_both_paths {
            rig.rename(DESK, "b", "c");
        } else {
            let node = rig.files(DESK).nodes.remove("b").unwrap();
            rig.files(DESK).nodes.insert(path("c"), node);
            rig.engine(DESK).touch(path("c"));
        }
        rig.publish(Change { add: vec![child(1, "c")], end: vec![] });
        rig.world.borrow_mut().send(HOST, DESK, false);
        rig.run(DESK);
        rig.engine(DESK).rescan();
        rig.sync();
        assert_eq!([rig.names(LAPTOP), rig.names(DESK)], [["b"]; 2]);
    }
}
