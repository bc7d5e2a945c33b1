//! Restarts from each state that a crash can leave in `.rhizome/displaced`.

use super::Fixture;
use rhizome_folder::{Disk, StageId};
use std::fs;
use std::path::PathBuf;

/// The start of a displaced file's name: version 1, id 0x2a, 3 bytes.
const NAME: &str = "1-2a-cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcd-3-5-3e8";

/// A folder in which `d/a` is about to be replaced by staged file 1.
struct Crash {
    folder: Fixture,
    file: PathBuf,
    staged: PathBuf,
    displaced: PathBuf,
}

impl Crash {
    fn new(intent: &str) -> Self {
        let mut folder = Fixture::new();
        folder.write("d/a", "old");
        folder.stage("new");
        folder.write(".rhizome/displaced/paths", include_str!("../../fixtures/paths-v1.bin"));
        let staged = folder.top.join(".rhizome/tmp/0000000000000001");
        let intent = intent
            .replace("INODE", &format!("{:x}", rhizome_system::last_change(&staged).unwrap().file));
        let displaced = folder.top.join(format!(".rhizome/displaced/{NAME}-{intent}"));
        Self { file: folder.top.join("d/a"), folder, staged, displaced }
    }

    #[track_caller]
    fn check(mut self, text: &str, is_staged: bool, displaced: &[&str]) {
        for _ in 0..2 {
            self.folder.restart();
            assert_eq!(self.folder.scan(Some("d/a")), ["d/a File"]);
            assert_eq!(self.folder.text("d/a"), text);
            assert_eq!(self.folder.disk.is_staged(StageId(1)), Ok(is_staged));
            assert_eq!(self.folder.displaced(), displaced);
        }
    }
}

#[test]
fn an_exchange_counts_as_placed_exactly_if_it_happened() {
    let before = Crash::new("x-1-INODE");
    fs::rename(&before.staged, &before.displaced).unwrap();
    before.check("old", true, &[]);

    let after = Crash::new("x-1-INODE");
    fs::rename(&after.file, &after.displaced).unwrap();
    fs::rename(&after.staged, &after.file).unwrap();
    after.check("new", false, &["d/a: old"]);
}

#[test]
fn a_file_that_was_moved_aside_returns_unless_its_successor_arrived() {
    for intent in ["m-1", "r"] {
        let between = Crash::new(intent);
        fs::rename(&between.file, &between.displaced).unwrap();
        between.check("old", true, &[]);

        let taken = Crash::new(intent);
        fs::rename(&taken.file, &taken.displaced).unwrap();
        fs::write(&taken.file, "saved meanwhile").unwrap();
        taken.check("saved meanwhile", true, &["d/a: old"]);
    }
    let after = Crash::new("m-1");
    fs::rename(&after.file, &after.displaced).unwrap();
    fs::rename(&after.staged, &after.file).unwrap();
    after.check("new", false, &["d/a: old"]);
}

#[test]
fn a_displaced_file_outlives_a_torn_log() {
    let crash = Crash::new("d");
    fs::write(&crash.displaced, "removed").unwrap();
    crash.folder.write(".rhizome/displaced/paths", "\x002a 3 d");
    crash.check("old", true, &["recovered-cdcdcdcd: removed"]);
}

#[test]
fn the_version_of_a_name_says_whether_the_file_is_stranded() {
    let v1 = include_str!("../../fixtures/displaced-v1.txt");
    let v2 = include_str!("../../fixtures/displaced-v2.txt");
    for (name, is_stranded) in [(v1, false), (v2, true)] {
        let (mut folder, path) = (Fixture::new(), format!(".rhizome/displaced/{}", name.trim()));
        folder.write(&path, "old");
        folder.restart();
        let [file] = &folder.disk.displaced().unwrap()[..] else { panic!("{name} is not listed") };
        assert_eq!((file.expected.is_stranded(), file.expected.time_ms()), (is_stranded, 1000));
        folder.disk.discard(file.id).unwrap();
        assert!(!folder.top.join(path).exists());
    }
}
