//! What only Windows has: forbidden names, open files that block others, attributes, access lists.

use super::{Fixture, path};
use rhizome_folder::{Disk, DiskError, Source};
use rhizome_system::{is_open_to_others, windows};
use std::fs::{self, File};
use std::os::windows::fs::{MetadataExt, OpenOptionsExt};
use std::time::Duration;

#[test]
fn a_forbidden_name_is_refused_and_counts_as_absent() {
    let mut folder = Fixture::new();
    for name in ["a:b", "a?", "dot.", "space ", "nul", "COM1.txt", "CONIN$", r"..\up", "a*/b"] {
        let created = folder.create(name, "text");
        assert!(matches!(created, Err(DiskError::DoesNotFit(_))), "{name}: {created:?}");
        assert_eq!(folder.disk.stat(&path(name)), Ok(None), "{name}");
    }
    assert_eq!(folder.scan(None), [""; 0]);
    folder.create("a", "lower").unwrap();
    assert_eq!(folder.create("A", "upper"), Err(DiskError::Collides));
}

#[test]
fn a_file_in_use_is_listed_and_kept_and_the_error_names_the_cause() {
    let mut folder = Fixture::new();
    folder.write("a", "old");
    let (id, expected) = (folder.stage("new"), folder.expected("a"));
    let editor = File::options().write(true).share_mode(0).open(folder.top.join("a")).unwrap();
    let in_use = Some(DiskError::Other("it is in use by another program".to_owned()));
    assert_eq!(folder.scan(None), ["a File"]);
    assert_eq!(folder.read(Source::Path(&path("a")), expected.stamp).err(), in_use);
    assert_eq!(folder.disk.place(id, &path("a"), Some(expected)).err(), in_use);
    assert_eq!(folder.disk.remove(&path("a"), expected).err(), in_use);
    drop(editor);
    assert_eq!(folder.text("a"), "old");
    folder.disk.place(id, &path("a"), Some(expected)).unwrap();
    assert_eq!(folder.text("a"), "new");
}

#[test]
fn a_displaced_file_stays_while_a_program_can_write_to_it() {
    let mut folder = Fixture::new();
    folder.write("a", "old");
    let editor = File::options().append(true).open(folder.top.join("a")).unwrap();
    folder.replace("a", "new");
    let id = folder.disk.displaced().unwrap()[0].id;
    assert!(folder.disk.discard(id).is_err());
    drop(editor);
    folder.disk.discard(id).unwrap();
}

#[test]
fn the_state_directory_is_hidden() {
    let folder = Fixture::new();
    assert_ne!(folder.top.join(".rhizome").metadata().unwrap().file_attributes() & 2, 0);
}

/// Wine has no streams, stores no offline attribute and reduces access lists to Unix modes.
mod not_under_wine {
    use super::*;

    #[test]
    fn a_replaced_file_keeps_its_access_list() {
        let mut folder = Fixture::new();
        windows::set_access_list(&folder.top, "D:P(A;OICI;FA;;;WD)").unwrap();
        let file = folder.top.join("secret");
        drop(rhizome_system::create_private_file(&file).unwrap());
        folder.create("public", "text").unwrap();
        folder.replace("secret", "new");
        assert!(is_open_to_others(&folder.top.join("public")).unwrap());
        assert!(!is_open_to_others(&file).unwrap());
    }

    #[test]
    fn a_replaced_file_keeps_its_streams() {
        let mut folder = Fixture::new();
        folder.write("a", "old");
        folder.write("a:Zone.Identifier", "[ZoneTransfer]");
        assert_eq!(folder.replace("a", "new").stamp.mtime_ns, 1_700_000_000_123_000_000);
        assert_eq!([folder.text("a"), folder.text("a:Zone.Identifier")], ["new", "[ZoneTransfer]"]);
    }

    #[test]
    fn a_new_file_inherits_from_its_own_directory() {
        let mut folder = Fixture::new();
        windows::set_access_list(&folder.top, "D:P(A;OICI;FA;;;WD)").unwrap();
        rhizome_system::create_private_folder(&folder.top.join("private")).unwrap();
        folder.create("private/a", "text").unwrap();
        assert!(!is_open_to_others(&folder.top.join("private/a")).unwrap());
    }

    #[test]
    fn a_placeholder_is_skipped_instead_of_read() {
        const OFFLINE: u32 = 0x1000;
        let mut folder = Fixture::new();
        let file = folder.top.join("a");
        File::options().write(true).create_new(true).attributes(OFFLINE).open(file).unwrap();
        assert!(folder.scan(None)[0].contains("online only"));
    }
}

#[test]
fn a_write_forces_a_read_of_its_file() {
    let mut folder = Fixture::new();
    folder.write("a", "text");
    let (sender, wakes) = std::sync::mpsc::channel();
    folder.disk.watch(move || sender.send(()).unwrap_or_default());
    folder.scan(None);
    fs::write(folder.top.join("a"), "next").unwrap();
    while !folder.disk.changes().written.contains(&path("a")) {
        wakes.recv_timeout(Duration::from_secs(30)).unwrap();
    }
}
