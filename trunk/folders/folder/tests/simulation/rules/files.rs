//! How single files are detected, read, written and skipped.

use super::{DESK, LAPTOP, Rig, path};
use crate::network::HOST;
use crate::oracle::contents;
use rhizome_files::{Digest, FileId, Kind, Version, VersionId};
use rhizome_folder::{Change, IGNORE_FILE, Observer, Reason};
use std::cell::Cell;

#[test]
fn a_save_waits_for_a_second_of_quiet_and_becomes_one_version() {
    let mut rig = Rig::with(["a"]);
    for line in [1, 2] {
        rig.write(LAPTOP, "a", &[line]);
        rig.pass(900);
        let report = rig.round(LAPTOP);
        assert_eq!((report.done.saved, report.next_ms), (0, rig.world.borrow().now_ms + 100));
    }
    rig.pass(100);
    assert_eq!(rig.round(LAPTOP).done.saved, 1);
    rig.world.borrow_mut().send(LAPTOP, DESK, false);
    assert_eq!(rig.round(DESK).done.written, 1);
    rig.sync();
    assert_eq!((rig.versions("a").len(), rig.read(DESK, "a")), (2, Some(vec![2])));
}

#[test]
fn a_save_that_first_moves_the_file_away_is_an_edit() {
    let mut rig = Rig::with(["a"]);
    rig.remove(LAPTOP, "a");
    rig.round(LAPTOP);
    rig.pass(500);
    rig.write(LAPTOP, "a", &[1]);
    rig.sync();
    let [one, other] = &rig.versions("a")[..] else { panic!("not two versions") };
    assert_eq!(one.file, other.file);
}

#[test]
fn changes_without_events_are_found_hourly_or_each_minute_without_watches() {
    for (watched, interval_ms) in [(true, 3_600_000), (false, 60_000)] {
        let mut rig = Rig::with(["a"]);
        rig.configure(LAPTOP, |config| config.watched = watched);
        rig.engine(LAPTOP).rescan();
        let next_ms = rig.round(LAPTOP).next_ms;
        assert_eq!(next_ms, rig.world.borrow().now_ms + interval_ms);
        rig.write_quietly(LAPTOP, "a", &[1]);
        rig.pass(interval_ms - 1);
        assert_eq!(rig.round(LAPTOP).done.saved, 0);
        rig.pass(1);
        assert_eq!(rig.round(LAPTOP).done.saved, 1);
    }
}

#[test]
fn a_write_that_keeps_the_stamp_is_found_while_racy_or_on_close_and_bit_rot_is_not() {
    let mut rig = Rig::with(["a"]);
    rig.write(LAPTOP, "a", &[1]);
    rig.pass(1000);
    rig.round(LAPTOP);
    rig.tamper(LAPTOP, "a", |node| node.contents = contents(&[2], false).into());
    rig.sync();
    assert_eq!(rig.read(DESK, "a"), Some(vec![2]));
    rig.tamper(LAPTOP, "a", |node| node.contents = contents(&[3], false).into());
    rig.restart(LAPTOP);
    rig.sync();
    assert_eq!(rig.read(DESK, "a"), Some(vec![2]));
    rig.engine(LAPTOP).written(path("a"));
    rig.sync();
    assert_eq!(rig.read(DESK, "a"), Some(vec![3]));
}

#[test]
fn a_file_gets_six_versions_a_minute_and_its_last_state_arrives() {
    let mut rig = Rig::with(["other"]);
    for line in 1..=9 {
        rig.write(LAPTOP, "a", &[line]);
        rig.run(LAPTOP);
    }
    assert_eq!((rig.versions("a").len(), rig.reason(LAPTOP, "a")), (6, Some(Reason::RateLimited)));
    rig.engine(LAPTOP).flush();
    assert_eq!(rig.round(LAPTOP).done.saved, 1);
    rig.pass(10);
    rig.write(LAPTOP, "a", &[10]);
    rig.run(LAPTOP);
    assert_eq!(rig.reason(LAPTOP, "a"), Some(Reason::RateLimited));
    rig.pass(20_000);
    rig.sync();
    assert_eq!(rig.read(DESK, "a"), Some(vec![10]));
}

#[test]
fn two_timestamps_in_the_future_delay_the_second_reading_only_once() {
    for (mtime_s, ctime_s) in [(590, 900), (900, 590)] {
        let mut rig = Rig::with(["a"]);
        let now_ms = rig.world.borrow().now_ms as i64;
        rig.tamper(LAPTOP, "a", |node| {
            (node.mtime_ms, node.ctime_ms) = (now_ms + mtime_s * 1000, now_ms + ctime_s * 1000);
        });
        rig.engine(LAPTOP).rescan();
        let writes = [0, 600_000, 600_000].map(|ms| {
            rig.pass(ms);
            rig.run(LAPTOP);
            rig.world.borrow().writes
        });
        assert_eq!(writes[1], writes[2], "mtime {mtime_s}, ctime {ctime_s}");
    }
}

#[test]
fn a_write_to_a_displaced_file_is_merged_and_the_file_goes_after_ten_minutes() {
    let mut rig = Rig::with(["a"]);
    rig.write(LAPTOP, "a", &[1, 2, 3]);
    rig.sync();
    rig.pass(600_000);
    rig.write(LAPTOP, "a", &[4, 2, 3]);
    rig.sync();
    let now_ms = rig.world.borrow().now_ms as i64;
    for (_, _, node) in rig.files(DESK).displaced.values_mut() {
        (node.contents, node.mtime_ms) = (contents(&[1, 2, 5], false).into(), now_ms);
    }
    rig.pass(60_000);
    rig.sync();
    assert_eq!(rig.read(LAPTOP, "a"), Some(vec![4, 2, 5]));
    assert_eq!(rig.files(DESK).displaced.len(), 2);
    rig.pass(600_000);
    rig.sync();
    assert_eq!(rig.files(DESK).displaced.len(), 0);
}

#[test]
fn a_write_that_a_displaced_file_s_time_hides_is_saved_before_the_file_goes() {
    let mut rig = Rig::with(["a"]);
    rig.files(DESK).format.hides_writes = true;
    rig.write(LAPTOP, "a", &[1, 2, 3]);
    rig.sync();
    rig.pass(600_000);
    rig.write(LAPTOP, "a", &[4, 2, 3]);
    rig.sync();
    for (_, _, node) in rig.files(DESK).displaced.values_mut() {
        let edited = contents(&[1, 2, 5], false);
        assert_eq!(edited.len(), node.contents.len());
        node.contents = edited.into();
    }
    for _ in 0..2 {
        rig.pass(600_000);
        rig.sync();
    }
    assert_eq!(rig.read(LAPTOP, "a"), Some(vec![4, 2, 5]));
    assert_eq!(rig.files(DESK).displaced.len(), 0);
}

#[test]
fn a_displaced_file_that_the_history_lacks_stays_for_the_retention_period() {
    let mut rig = Rig::with(["a"]);
    rig.remove(LAPTOP, "a");
    rig.sync();
    rig.world.borrow_mut().network.replicas[DESK].contents.clear();
    for (days, kept) in [(29, 1), (1, 0)] {
        rig.pass(days * 86_400_000);
        rig.round(DESK);
        assert_eq!(rig.files(DESK).displaced.len(), kept);
    }
}

#[test]
fn without_the_ancestor_two_edits_become_a_conflict_after_ten_minutes() {
    let mut rig = Rig::with(["other"]);
    rig.write(LAPTOP, "a", &[1, 2, 3]);
    rig.sync();
    rig.world.borrow_mut().network.replicas.iter_mut().for_each(|it| it.contents.clear());
    for (device, lines) in [(LAPTOP, [4, 2, 3]), (DESK, [1, 2, 5])] {
        rig.write(device, "a", &lines);
        rig.run(device);
    }
    rig.sync();
    assert_eq!(rig.reason(DESK, "a"), Some(Reason::ContentMissing));
    rig.pass(10 * 60_000);
    rig.sync();
    for device in [LAPTOP, DESK] {
        let copies = rig.names(device).into_iter().filter(|name| name.starts_with('a'));
        let mut texts = Vec::from_iter(copies.filter_map(|name| rig.read(device, &name)));
        texts.sort();
        assert_eq!(texts, [[1, 2, 5], [4, 2, 3]]);
    }
}

#[test]
fn a_name_that_collides_is_listed_and_never_deleted() {
    let mut rig = Rig::with(["a", "docs/b"]);
    rig.files(DESK).format.folds_case = true;
    rig.write(LAPTOP, "A", &[5]);
    rig.rename(LAPTOP, "docs", "Docs");
    rig.sync();
    rig.restart(DESK);
    assert_eq!(rig.sync()[DESK].failed, 1);
    assert_eq!(rig.reason(DESK, "A"), Some(Reason::Collides));
    assert!(rig.engine(DESK).unsaved().is_empty(), "the pod has the file");
    assert_eq!(rig.names(DESK), ["Docs/b", "a"]);
    assert_eq!(rig.names(LAPTOP), ["A", "Docs/b", "a"]);
}

#[test]
fn an_executable_bit_that_was_not_written_is_inherited() {
    for space in [false, true] {
        let mut rig = Rig::with(["other"]);
        rig.configure(DESK, |config| config.space = space);
        rig.files(DESK).format.coarse = !space;
        rig.write(LAPTOP, "run", &[1]);
        rig.tamper(LAPTOP, "run", |node| node.executable = true);
        rig.sync();
        assert!(!space || !rig.files(DESK).nodes["run"].executable);
        rig.write(DESK, "run", &[2]);
        rig.sync();
        assert!(
            rig.read(LAPTOP, "run") == Some(vec![2]) && rig.files(LAPTOP).nodes["run"].executable
        );
    }
}

#[test]
fn a_space_writes_no_links_and_no_hidden_names() {
    let mut rig = Rig::with(["a"]);
    rig.configure(DESK, |config| config.space = true);
    rig.write(LAPTOP, ".config/rc", &[1]);
    rig.write(LAPTOP, "link", &[2]);
    rig.tamper(LAPTOP, "link", |node| node.kind = Kind::Symlink);
    assert!(rig.sync()[DESK].is_settled());
    assert_eq!(rig.files(DESK).nodes.len(), 1);
    assert_eq!(rig.reason(DESK, "link"), Some(Reason::NotInSpaces));
}

#[test]
fn an_open_database_is_neither_read_nor_replaced() {
    // A multiple of 512 bytes.
    let pages = |line| vec![line; 512];
    let mut rig = Rig::with(["travel", "travel-journal"]);
    rig.write(LAPTOP, "read.db", &pages(0));
    rig.write(LAPTOP, "replaced.db", &pages(1));
    rig.write(LAPTOP, "text", &pages(2));
    rig.write(LAPTOP, "text-wal", &[3]);
    rig.sync();
    rig.write(LAPTOP, "read.db", &pages(5));
    rig.write(LAPTOP, "replaced.db", &pages(7));
    rig.write(LAPTOP, "read.db-wal", &[]);
    for (device, name) in [(LAPTOP, "read.db-shm"), (DESK, "replaced.db-journal")] {
        rig.write(device, name, &[]);
        rig.tamper(device, name, |node| node.contents = contents(&[8], true).into());
    }
    rig.sync();
    let first_lines =
        |rig: &Rig| ["read.db", "replaced.db"].map(|it| rig.read(DESK, it).unwrap()[0]);
    assert_eq!(first_lines(&rig), [0, 1]);
    assert_eq!(rig.reason(LAPTOP, "read.db"), Some(Reason::DatabaseInUse));
    rig.remove(LAPTOP, "read.db-wal");
    rig.write(DESK, "replaced.db-journal", &[]);
    rig.sync();
    assert_eq!(first_lines(&rig), [5, 7]);
    let (laptop, mut synced) = (rig.names(LAPTOP), rig.names(DESK));
    synced.retain(|name| laptop.contains(name));
    assert_eq!(synced, ["read.db", "replaced.db", "text", "text-wal", "travel", "travel-journal"]);
}

#[test]
fn a_saved_database_is_unsaved_while_its_write_ahead_log_has_contents() {
    let mut rig = Rig::with(["other"]);
    rig.write(LAPTOP, "mail.db", &[0; 512]);
    rig.sync();
    rig.write(LAPTOP, "mail.db-wal", &[]);
    rig.sync();
    assert!(rig.engine(LAPTOP).unsaved().is_empty());
    rig.write(LAPTOP, "mail.db-wal", &[]);
    rig.tamper(LAPTOP, "mail.db-wal", |node| node.contents = contents(&[8], true).into());
    rig.sync();
    let unsaved = rig.engine(LAPTOP).unsaved();
    assert_eq!(Vec::from_iter(unsaved.iter().map(|it| it.path.as_str())), ["mail.db"]);
    rig.remove(LAPTOP, "mail.db-wal");
    rig.sync();
    assert!(rig.engine(LAPTOP).unsaved().is_empty());
}

#[test]
fn incoming_ignore_rules_are_written_before_anything_is_saved() {
    let mut rig = Rig::with(["in/a"]);
    rig.configure(DESK, |config| config.only = vec![path("in")]);
    rig.write(LAPTOP, IGNORE_FILE, &[1]);
    rig.run(LAPTOP);
    rig.write(DESK, "in/new", &[2]);
    let world = rig.world.get_mut();
    world.network.send_batches(LAPTOP, DESK, usize::MAX, &mut world.rng);
    let report = rig.run(DESK);
    assert!(report.to_save == 1 && report.next_ms > rig.world.borrow().now_ms, "{report:?}");
    rig.world.borrow_mut().send(LAPTOP, DESK, false);
    rig.engine(DESK).contents_arrived();
    let [first, second] = [(); 2].map(|()| rig.round(DESK).done);
    assert_eq!((first.written, first.saved, second.saved), (1, 0, 1));
}

#[test]
fn two_sets_of_ignore_rules_are_united() {
    let mut rig = Rig::with(["a"]);
    rig.write(LAPTOP, IGNORE_FILE, &[1, 2]);
    rig.write(DESK, IGNORE_FILE, &[1, 3]);
    rig.sync();
    let mut rules = rig.read(LAPTOP, IGNORE_FILE).unwrap();
    rules.sort_unstable();
    assert_eq!((rules, rig.names(DESK).len()), (vec![1, 2, 3], 2));
}

#[test]
fn missing_contents_keep_the_old_file_while_others_continue() {
    let mut rig = Rig::with(["a", "b"]);
    rig.write(LAPTOP, "a", &[5]);
    rig.write(LAPTOP, "b", &[]);
    rig.run(LAPTOP);
    let world = rig.world.get_mut();
    world.network.send_batches(LAPTOP, DESK, usize::MAX, &mut world.rng);
    assert_eq!(rig.run(DESK).to_write, 1);
    assert_eq!([rig.read(DESK, "a"), rig.read(DESK, "b")], [Some(vec![0]), Some(vec![])]);
    assert_eq!(rig.reason(DESK, "a"), Some(Reason::ContentMissing));
    rig.sync();
    assert_eq!(rig.read(DESK, "a"), Some(vec![5]));
}

#[test]
fn a_full_disk_keeps_the_old_file_until_there_is_space() {
    let mut rig = Rig::with(["a"]);
    rig.world.borrow_mut().devices[DESK].disk_full = true;
    rig.write(LAPTOP, "a", &[5]);
    rig.sync();
    assert_eq!((rig.read(DESK, "a"), rig.reason(DESK, "a")), (Some(vec![0]), Some(Reason::Full)));
    assert!(rig.engine(DESK).unsaved().is_empty(), "the pod has both versions");
    rig.world.borrow_mut().devices[DESK].disk_full = false;
    rig.pass(60_000);
    rig.sync();
    assert_eq!(rig.read(DESK, "a"), Some(vec![5]));
}

#[test]
fn contents_that_do_not_match_their_hash_are_not_written() {
    let mut rig = Rig::with(["a"]);
    let old = rig.versions("a").remove(0);
    let (id, file, sha256) = (VersionId([1; 16]), FileId([1; 16]), Digest::of(b"other"));
    let forged = Version { id, file, sha256, path: path("b"), ..old };
    rig.publish(Change { add: vec![forged], end: Vec::new() });
    assert_eq!(rig.sync()[DESK].failed, 1);
    assert_eq!(rig.names(DESK), ["a"]);
}

#[test]
fn a_file_on_the_path_of_a_directory_gets_the_conflict_name() {
    let mut rig = Rig::with(["other"]);
    rig.write(LAPTOP, "a", &[1]);
    rig.write(DESK, "a/b", &[2]);
    rig.sync();
    let names = rig.names(LAPTOP);
    assert!(names[0].starts_with("a (conflict laptop ") && names[1] == "a/b", "{names:?}");
    assert_eq!((rig.read(DESK, &names[0]), rig.names(DESK)), (Some(vec![1]), names));
}

#[test]
fn an_edit_replaces_what_was_on_the_disk_and_not_what_the_pod_received() {
    let mut rig = Rig::with(["a"]);
    rig.write(LAPTOP, "a", &[1, 2, 3]);
    rig.sync();
    rig.write(LAPTOP, "a", &[4, 2, 3]);
    rig.run(LAPTOP);
    rig.world.borrow_mut().send(LAPTOP, HOST, false);
    rig.world.borrow_mut().send(HOST, DESK, false);
    rig.write(DESK, "a", &[1, 2, 5]);
    rig.sync();
    assert_eq!((rig.names(LAPTOP).len(), rig.read(LAPTOP, "a")), (1, Some(vec![4, 2, 5])));
}

#[test]
fn ended_versions_stop_neither_saving_nor_receiving() {
    let mut rig = Rig::with(["a", "b"]);
    for round in 0..3 {
        rig.write(LAPTOP, "b", &[10 + round]);
        rig.sync();
    }
    rig.write(LAPTOP, "new", &[5]);
    rig.write(DESK, "a", &[6]);
    let [report, _] = rig.sync();
    assert_eq!(report.pause, None);
    assert_eq!((rig.read(LAPTOP, "a"), rig.read(DESK, "new")), (Some(vec![6]), Some(vec![5])));
}

/// Cancels a round after so many checks.
struct Countdown(Cell<u32>);

impl Observer for Countdown {
    fn is_cancelled(&self) -> bool {
        self.0.replace(self.0.get().saturating_sub(1)) == 0
    }
}

#[test]
fn the_next_round_continues_one_that_was_cancelled_at_any_point() {
    for checks in 0..30 {
        let mut rig = Rig::with(["edited", "removed", "renamed"]);
        rig.write(LAPTOP, "edited", &[5]);
        rig.remove(LAPTOP, "removed");
        rig.rename(LAPTOP, "renamed", "to");
        for device in [LAPTOP, DESK] {
            rig.world.borrow_mut().send(LAPTOP, device, false);
            rig.engine(device).rescan();
            for _ in 0..2 {
                let mut countdown = Countdown(Cell::new(checks));
                let report = rig.observed_round(device, &mut countdown);
                assert!(checks > 0 || !report.is_settled());
                rig.pass(1000);
            }
            rig.run(device);
        }
        assert_eq!([rig.names(LAPTOP), rig.names(DESK)], [["edited", "to"]; 2], "{checks}");
        assert_eq!((rig.read(DESK, "edited"), rig.versions("edited").len()), (Some(vec![5]), 2));
    }
}

#[test]
fn many_files_share_a_commit_and_one_save_appends_little_state() {
    let mut rig = Rig::with(["a"]);
    (0..200).for_each(|line| rig.write(LAPTOP, &format!("{line}"), &[line]));
    rig.pass(3000);
    let writes = rig.world.borrow().writes;
    assert_eq!(rig.round(LAPTOP).done.saved, 200);
    // The contents, the marker, the intents, the commit and the entries.
    assert_eq!(rig.world.borrow().writes - writes, 200 + 4);
    let state = rig.world.borrow().devices[LAPTOP].state.clone();
    rig.write(LAPTOP, "a", &[1]);
    rig.run(LAPTOP);
    let world = rig.world.borrow();
    assert!(world.devices[LAPTOP].state.strip_prefix(&state[..]).unwrap().len() < 1500);
}
