//! A directory's file id follows the directory, and no commit puts another's files below it.

use super::recovery::at_each_crash;
use super::{DESK, LAPTOP, Rig, path};
use crate::network::{HOST, Replica};
use crate::oracle::{Line, contents};
use crate::volume::directory;
use rhizome_files::{Digest, FileId, Kind, Version};

/// The lines 0 and 1 are public, and all others are secret.
const FILES: [&str; 4] = ["Outbox/a", "Outbox/sub/b", "Private/a", "Private/sub/c"];

fn holds(version: &Version, line: Line) -> bool {
    version.sha256 == Digest::of(&contents(&[line], false))
}

impl Rig {
    fn make_directory(&mut self, device: usize, name: &str) {
        let now_ms = self.world.borrow().now_ms as i64;
        self.files(device).link(&path(name), directory(now_ms), now_ms);
        self.engine(device).touch(path(name));
    }

    /// The file id of the only current version at a path.
    #[track_caller]
    fn id(&self, name: &str) -> FileId {
        let current = Vec::from_iter(self.versions(name).into_iter().filter(Version::is_current));
        assert_eq!(current.len(), 1, "{name}");
        current[0].file
    }

    fn path_of(&self, file: FileId) -> Option<String> {
        let world = self.world.borrow();
        let mut current = world.network.replicas[LAPTOP].current();
        current.find(|it| it.file == file).map(|it| it.path.to_string())
    }

    /// Runs the laptop, and hands its changes one at a time to `check` and to the desk.
    fn replay(&mut self, check: impl Fn(&Replica)) {
        self.run(LAPTOP);
        self.run(LAPTOP);
        loop {
            let mut guard = self.world.borrow_mut();
            let world = &mut *guard;
            if world.network.send_batches(LAPTOP, HOST, 1, &mut world.rng) == 0 {
                break;
            }
            check(&world.network.replicas[HOST]);
            world.network.send_contents(LAPTOP, HOST, || true);
            world.send(HOST, DESK, false);
            drop(guard);
            self.round(DESK);
        }
        assert!(self.sync().iter().all(|report| report.is_settled() && report.failed == 0));
        let paths = |device| Vec::from_iter(self.files(device).nodes.keys().cloned());
        assert_eq!(paths(LAPTOP), paths(DESK));
    }

    /// Like [`Self::replay`], for a link to a directory.
    fn replay_linked(&mut self, link: FileId) {
        self.replay(|replica| {
            for top in replica.current().filter(|it| it.file == link) {
                for it in replica.current().filter(|it| it.path.starts_with(&top.path)) {
                    let is_public = it.kind == Kind::Directory || holds(it, 0) || holds(it, 1);
                    assert!(is_public, "the link publishes {}", it.path);
                }
            }
        });
    }
}

/// Makes a change on the laptop in several circumstances, and checks where `Outbox` is afterwards.
#[track_caller]
fn check(change: impl Fn(&mut Rig), expected: Option<&str>) {
    for (is_stopped, batch_files_max) in [(false, 1000), (true, 1000), (false, 1)] {
        let mut rig = Rig::with(FILES);
        rig.configure(LAPTOP, |config| config.limits.batch_files_max = batch_files_max);
        rig.round(LAPTOP);
        let [outbox, sub] = ["Outbox", "Outbox/sub"].map(|name| rig.id(name));
        change(&mut rig);
        if is_stopped {
            rig.restart(LAPTOP);
        }
        rig.replay_linked(outbox);
        assert_eq!(rig.path_of(outbox).as_deref(), expected, "{is_stopped} {batch_files_max}");
        assert_eq!(rig.path_of(sub), expected.map(|top| format!("{top}/sub")));
    }
}

#[test]
fn a_renamed_or_moved_directory_keeps_its_id() {
    for to in ["Old", "Zed", "Private/Outbox"] {
        check(|rig| rig.rename(LAPTOP, "Outbox", to), Some(to));
    }
}

#[test]
fn a_renamed_directory_keeps_its_id_when_its_name_is_reused() {
    for to in ["Old", "Zed", "Z/new"] {
        let change = |rig: &mut Rig| {
            rig.make_directory(LAPTOP, "Z");
            rig.rename(LAPTOP, "Outbox", to);
            rig.write(LAPTOP, "Outbox/a", &[7]);
            rig.write(LAPTOP, "Outbox/sub/new", &[8]);
        };
        check(change, Some(to));
    }
    let nest = |rig: &mut Rig| {
        rig.rename(LAPTOP, "Outbox", "aside");
        rig.write(LAPTOP, "Outbox/secret", &[7]);
        rig.rename(LAPTOP, "aside", "Outbox/old");
    };
    check(nest, Some("Outbox/old"));
}

#[test]
fn a_replaced_directory_loses_its_id() {
    let recreate = |rig: &mut Rig| {
        rig.remove(LAPTOP, "Outbox");
        rig.write(LAPTOP, "Outbox/a", &[7]);
    };
    check(recreate, None);
    let replace = |rig: &mut Rig| {
        rig.remove(LAPTOP, "Outbox");
        rig.rename(LAPTOP, "Private", "Outbox");
    };
    check(replace, None);
}

#[test]
fn a_directory_takes_its_id_to_a_used_path_once_the_files_there_are_gone() {
    let replace = |rig: &mut Rig| {
        rig.remove(LAPTOP, "Private");
        rig.rename(LAPTOP, "Outbox", "Private");
    };
    check(replace, Some("Private"));
    for last in ["Outbox", "Zed"] {
        let rotate = |rig: &mut Rig| {
            for (from, to) in [("Private", "aside"), ("Outbox", "Private"), ("aside", last)] {
                rig.rename(LAPTOP, from, to);
            }
        };
        check(rotate, Some("Private"));
    }
}

#[test]
fn an_event_for_only_a_child_or_only_the_new_path_is_enough() {
    for reported in ["Outbox/secret", "Old"] {
        let mut rig = Rig::with(FILES);
        let outbox = rig.id("Outbox");
        let engine = rig.engines[LAPTOP].take();
        rig.rename(LAPTOP, "Outbox", "Old");
        rig.write(LAPTOP, "Outbox/secret", &[7]);
        rig.engines[LAPTOP] = engine;
        rig.engine(LAPTOP).touch(path(reported));
        rig.run(LAPTOP);
        assert_ne!(rig.id("Outbox"), outbox);
        rig.engine(LAPTOP).rescan();
        rig.replay_linked(outbox);
        assert_eq!(rig.id("Old"), outbox);
    }
}

#[test]
fn a_rename_is_one_commit_and_the_other_device_only_renames() {
    let mut rig = Rig::with(FILES);
    rig.make_directory(LAPTOP, "Outbox/empty");
    rig.sync();
    let names = ["", "/empty", "/sub", "/a", "/sub/b"];
    let before = names.map(|name| rig.id(&format!("Outbox{name}")));
    let inode = rig.files(DESK).nodes["Outbox/a"].inode;
    rig.rename(LAPTOP, "Outbox", "Old");
    rig.round(LAPTOP);
    assert_eq!(names.map(|name| rig.id(&format!("Old{name}"))), before);
    rig.replay_linked(before[0]);
    assert_eq!(rig.files(DESK).nodes["Old/a"].inode, inode);

    rig.rename(DESK, "Old", "New");
    rig.sync();
    assert_eq!(names.map(|name| rig.id(&format!("New{name}"))), before);
    let world = rig.world.borrow();
    let mut saved = world.network.replicas[LAPTOP].versions();
    assert!(saved.all(|it| it.device == "laptop" || !it.path.starts_with(&path("Outbox"))));
}

#[test]
fn a_crash_during_a_rename_keeps_the_id() {
    let before = || {
        let mut rig = Rig::with(FILES);
        rig.rename(LAPTOP, "Outbox", "Zed");
        rig.write(LAPTOP, "Outbox/secret", &[7]);
        rig
    };
    let outbox = Rig::with(FILES).id("Outbox");
    at_each_crash(LAPTOP, before, |mut rig| {
        rig.replay_linked(outbox);
        assert_eq!(rig.id("Zed"), outbox);
    });
}

#[test]
fn a_file_that_is_added_during_a_rename_does_not_bring_the_id_back() {
    let mut rig = Rig::with(FILES);
    let outbox = rig.id("Outbox");
    rig.rename(LAPTOP, "Outbox", "Old");
    rig.write(DESK, "Outbox/late", &[7]);
    rig.run(DESK);
    rig.sync();
    rig.sync();
    assert!(rig.id("Old") == outbox && rig.id("Outbox") != outbox);
}

#[test]
fn a_restored_pod_does_not_give_a_directory_the_id_of_the_one_that_it_replaced() {
    let mut rig = Rig::with(FILES);
    let (outbox, backup) = (rig.id("Outbox"), rig.world.borrow().network.replicas[LAPTOP].clone());
    rig.remove(LAPTOP, "Outbox");
    rig.write(LAPTOP, "Outbox/secret", &[7]);
    rig.run(LAPTOP);
    rig.world.borrow_mut().network.restore(LAPTOP, backup);
    rig.restart(LAPTOP);
    rig.replay_linked(outbox);
    assert_eq!(rig.path_of(outbox), None);
}

#[test]
fn a_copied_folder_or_a_state_without_identities_saves_nothing() {
    for was_coarse in [false, true] {
        let mut rig = Rig::numbered(0);
        rig.files(LAPTOP).format.coarse = was_coarse;
        rig.write(LAPTOP, "Outbox/a", &[0]);
        rig.make_directory(LAPTOP, "empty");
        rig.sync();
        let outbox = rig.id("Outbox");
        let mut files = rig.files(LAPTOP);
        (files.format.coarse, files.format.volume) = (false, 1);
        files.nodes.values_mut().for_each(|node| node.inode += 1000);
        drop(files);
        rig.restart(LAPTOP);
        rig.sync();
        assert_eq!(["Outbox", "empty"].map(|name| rig.versions(name).len()), [1, 1]);
        rig.rename(LAPTOP, "Outbox", "Old");
        rig.sync();
        assert_eq!(rig.id("Old"), outbox);
    }
}

#[test]
fn without_identities_a_directory_that_loses_all_its_files_counts_as_replaced() {
    let mut rig = Rig::numbered(0);
    rig.files(LAPTOP).format.coarse = true;
    rig.write(LAPTOP, "Outbox/a", &[0]);
    rig.sync();
    let outbox = rig.id("Outbox");
    rig.write(LAPTOP, "Outbox/a", &[1]);
    rig.sync();
    rig.rename(LAPTOP, "Outbox/a", "Outbox/b");
    rig.sync();
    assert_eq!(rig.id("Outbox"), outbox);
    rig.rename(LAPTOP, "Outbox", "Old");
    rig.write(LAPTOP, "Outbox/secret", &[7]);
    rig.replay_linked(outbox);
    assert_eq!(rig.path_of(outbox), None);
}

#[test]
fn a_renamed_file_is_saved_before_the_file_that_takes_its_name() {
    for (to, batch_files_max) in [("z", 1000), ("z", 1), ("y/z", 1)] {
        let mut rig = Rig::with(["scan"]);
        rig.configure(LAPTOP, |config| config.limits.batch_files_max = batch_files_max);
        let node = rig.files(LAPTOP).nodes.remove("scan").unwrap();
        rig.write(LAPTOP, "scan", &[7]);
        // The moved file is the later one to be quiet.
        let later_ms = rig.world.borrow().now_ms as i64 + 900;
        rig.files(LAPTOP).link(&path(to), node, later_ms);
        rig.engine(LAPTOP).touch(path(to));
        rig.replay(|replica| assert!(replica.current().any(|it| holds(it, 0))));
    }
}

#[test]
fn files_that_swap_names_are_saved_together() {
    let mut rig = Rig::with(["a", "b"]);
    rig.configure(LAPTOP, |config| config.limits.batch_files_max = 1);
    for (from, to) in [("a", "c"), ("b", "a"), ("c", "b")] {
        rig.rename(LAPTOP, from, to);
    }
    assert_eq!(rig.round(LAPTOP).done.saved, 2);
}
