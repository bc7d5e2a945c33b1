//! Staging, placing, removing and renaming.

use super::{Fixture, path};
use crate::remove_marker;
use rhizome_files::Kind;
use rhizome_folder::{Attributes, Disk, DiskError, StageId};
use std::fs::{self, File};
use std::io::{self, Read, Write};
#[cfg(unix)]
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};

#[test]
fn a_placed_file_has_its_attributes_and_the_stamp_that_a_scan_finds() {
    let mut folder = Fixture::new();
    let id = folder.try_stage(Kind::File, true, "text").unwrap();
    folder.disk.flush().unwrap();
    folder.restart();
    assert_eq!(folder.disk.is_staged(id), Ok(true));
    let placed = folder.disk.place(id, &path("a/b/c"), None).unwrap();
    folder.disk.flush().unwrap();
    assert_eq!(folder.disk.is_staged(id), Ok(false));
    assert_eq!(folder.disk.stat(&path("a/b/c")), Ok(Some(placed)));
    assert_eq!(
        (placed.executable, placed.stamp.mtime_ns),
        (cfg!(unix).then_some(true), 1_700_000_000_123_000_000)
    );
    assert_eq!(folder.text("a/b/c"), "text");
}

#[test]
#[cfg(unix)]
fn a_replaced_file_keeps_its_permissions() {
    let mut folder = Fixture::new();
    let cases = [
        (0o600, false, 0o600),
        (0o640, true, 0o750),
        (0o755, false, 0o644),
        (0o744, true, 0o744),
        (0o444, false, 0o444),
    ];
    folder.write("a", "text");
    for (old, executable, new) in cases {
        fs::set_permissions(folder.top.join("a"), fs::Permissions::from_mode(old)).unwrap();
        let id = folder.try_stage(Kind::File, executable, "new").unwrap();
        let expected = folder.expected("a");
        let placed = folder.disk.place(id, &path("a"), Some(expected)).unwrap();
        assert_eq!(folder.disk.stat(&path("a")), Ok(Some(placed)));
        assert_eq!(folder.top.join("a").metadata().unwrap().mode() & 0o777, new, "{old:o}");
    }
}

#[test]
#[cfg(unix)]
fn other_users_cannot_read_staged_or_displaced_files() {
    let mut folder = Fixture::new();
    folder.write("a", "old");
    folder.replace("a", "new");
    for name in [".rhizome", ".rhizome/tmp", ".rhizome/displaced"] {
        assert_eq!(folder.top.join(name).metadata().unwrap().mode() & 0o077, 0, "{name}");
    }
}

#[test]
#[cfg(any(target_os = "linux", target_os = "macos"))]
fn a_replaced_file_keeps_its_extended_attributes() {
    use rustix::fs::{XattrFlags, getxattr, setxattr};
    let mut folder = Fixture::new();
    folder.write("a", "old");
    let (file, mut tags) = (folder.top.join("a"), [0_u8; 3]);
    setxattr(&file, "user.xdg.tags", b"tax", XattrFlags::empty()).unwrap();
    let placed = folder.replace("a", "new");
    assert_eq!(folder.disk.stat(&path("a")), Ok(Some(placed)));
    getxattr(&file, "user.xdg.tags", &mut tags[..]).unwrap();
    assert_eq!((&tags, folder.text("a").as_str()), (b"tax", "new"));
}

/// An encrypted container is edited this way.
#[test]
fn an_edit_that_keeps_the_size_and_the_time_is_not_replaced() {
    let mut folder = Fixture::new();
    folder.write("a", "old");
    let (id, expected, file) = (folder.stage("new"), folder.expected("a"), folder.top.join("a"));
    let modified = file.metadata().unwrap().modified().unwrap();
    // The clock must tick between the two writes.
    let has_ticked = (0..100_000).any(|_| {
        folder.write("a", "own");
        File::options().write(true).open(&file).unwrap().set_modified(modified).unwrap();
        folder.stamp("a") != expected.stamp
    });
    assert!(has_ticked);
    assert_eq!(folder.stamp("a").mtime_ns, expected.stamp.mtime_ns);
    assert_eq!(folder.disk.place(id, &path("a"), Some(expected)), Err(DiskError::Changed));
    assert_eq!(folder.text("a"), "own");
}

#[test]
fn nothing_unexpected_is_overwritten_or_removed() {
    let mut folder = Fixture::new();
    folder.write("a", "old");
    folder.write("d/b", "other");
    let (id, stale, a) = (folder.stage("new"), folder.expected("a"), path("a"));
    folder.write("a", "edited");
    let (current, directory) = (folder.stamp("a"), folder.expected("d"));
    let disk = &mut folder.disk;
    let errors = [
        disk.place(id, &a, Some(stale)).err(),
        disk.place(id, &a, None).err(),
        disk.place(id, &path("a/b"), None).err(),
        disk.place(id, &path("d"), Some(directory)).err(),
        disk.place(id, &path("missing"), Some(stale)).err(),
        disk.remove(&a, stale).err(),
        disk.remove(&path("d"), directory).err(),
        disk.rename(&a, &path("c"), stale.stamp).err(),
        disk.rename(&a, &path("d/b"), current).err(),
        disk.create_directory(&a).err(),
        disk.remove_directory(&a).err(),
    ];
    assert_eq!(errors.to_vec(), vec![Some(DiskError::Changed); 11]);
    assert_eq!(disk.remove_directory(&path("d")), Err(DiskError::NotEmpty));
    let long = disk.place(id, &path(&"n".repeat(300)), None);
    assert!(matches!(long, Err(DiskError::DoesNotFit(_))), "{long:?}");
    assert_eq!(disk.is_staged(id), Ok(true));
    assert_eq!(folder.scan(None), ["a File", "d Directory", "d/b File"]);
    assert_eq!([folder.text("a"), folder.text("d/b")], ["edited", "other"]);
    assert_eq!(folder.displaced(), [""; 0]);
}

#[test]
#[cfg(unix)]
fn no_write_goes_through_a_link() {
    let mut folder = Fixture::new();
    let secret = folder.outside.join("secret");
    fs::write(&secret, "kept").unwrap();
    symlink(&folder.outside, folder.top.join("d")).unwrap();
    let link = folder.try_stage(Kind::Symlink, false, secret.to_str().unwrap()).unwrap();
    folder.disk.flush().unwrap();
    folder.disk.place(link, &path("link"), None).unwrap();
    assert_eq!(folder.top.join("link").read_link().unwrap(), secret);

    assert_eq!(folder.create("d/new", "text"), Err(DiskError::Changed));
    assert_eq!(folder.disk.create_directory(&path("d/new")), Err(DiskError::Changed));
    folder.replace("link", "replaced");
    let expected = folder.expected("d");
    folder.disk.remove(&path("d"), expected).unwrap();
    assert_eq!(folder.scan(None), ["link File"]);
    assert_eq!(folder.outside.read_dir().unwrap().count(), 1);
    assert_eq!(fs::read_to_string(secret).unwrap(), "kept");
    for target in ["", "a\0b", &"n".repeat(5000)] {
        let staged = folder.try_stage(Kind::Symlink, false, target);
        assert!(matches!(staged, Err(DiskError::DoesNotFit(_))), "{staged:?}");
    }
}

#[test]
fn a_late_write_to_a_displaced_file_survives_a_restart_and_the_folder_s_removal() {
    let mut folder = Fixture::new();
    folder.write("d/open", "old");
    folder.write("gone", "deleted");
    let mut editor = File::options().append(true).open(folder.top.join("d/open")).unwrap();
    let expected = folder.expected("gone");
    folder.replace("d/open", "new");
    folder.disk.remove(&path("gone"), expected).unwrap();
    editor.write_all(b" and late").unwrap();
    drop(editor);

    folder.restart();
    assert_eq!(folder.displaced(), ["d/open: old and late", "gone: deleted"]);
    let files = folder.disk.displaced().unwrap();
    assert_eq!((files[0].expected.stamp.size, files[0].found.stamp.size), (3, 12));
    assert_eq!(files[1].expected.stamp.mtime_ns, files[1].found.stamp.mtime_ns);
    assert_eq!((files[1].expected.version, files[1].expected.at_ms), (expected.version, 1000));

    remove_marker(&folder.top).unwrap();
    assert_eq!(folder.disk.marker(), Ok(None));
    folder.disk.set_marker(super::MARKER).unwrap();
    assert_eq!(folder.displaced(), ["d/open: old and late"]);
    folder.disk.discard(files[0].id).unwrap();
    remove_marker(&folder.top).unwrap();
    assert!(!folder.top.join(".rhizome").exists());
    assert_eq!(folder.text("d/open"), "new");
}

#[test]
fn a_rename_keeps_the_inode_and_only_empty_directories_are_removed() {
    let mut folder = Fixture::new();
    folder.write("d/a", "text");
    let before = folder.stamp("d/a");
    let moved = folder.disk.rename(&path("d/a"), &path("e/f/A"), before).unwrap();
    let moved = folder.disk.rename(&path("e/f/A"), &path("e/f/a"), moved.stamp).unwrap();
    assert_eq!((moved.stamp, moved.stamp.inode), (folder.stamp("e/f/a"), before.inode));
    folder.write("d/.DS_Store", "ignored");
    assert_eq!(folder.disk.remove_directory(&path("d")), Err(DiskError::NotEmpty));
    fs::remove_file(folder.top.join("d/.DS_Store")).unwrap();
    for _ in 0..2 {
        folder.disk.remove_directory(&path("d")).unwrap();
        folder.disk.create_directory(&path("e/empty")).unwrap();
    }
    folder.disk.flush().unwrap();
    let expected = ["e Directory", "e/empty Directory", "e/f Directory", "e/f/a File"];
    assert_eq!(folder.scan(None), expected);
}

#[test]
fn a_failed_or_oversized_transfer_leaves_nothing() {
    struct Broken;
    impl Read for Broken {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::Error::other("wrong hash"))
        }
    }
    let mut folder = Fixture::new();
    let file = Attributes {
        kind: Kind::File,
        size: 4,
        mtime_ms: i64::MIN,
        executable: false,
        private: false,
    };
    let broken = folder.disk.stage(StageId(1), file, &mut b"text".chain(Broken));
    assert_eq!(broken, Err(DiskError::Other("wrong hash".to_owned())));
    let huge = Attributes { size: u64::MAX, ..file };
    assert_eq!(folder.disk.stage(StageId(2), huge, &mut io::empty()), Err(DiskError::Full));
    folder.disk.stage(StageId(3), file, &mut &b"text"[..]).unwrap();
    assert_eq!(folder.top.join(".rhizome/tmp").read_dir().unwrap().count(), 1);
    folder.disk.clear_staged().unwrap();
    assert_eq!(folder.disk.is_staged(StageId(3)), Ok(false));
}

#[test]
fn a_large_batch_is_flushed_and_the_log_of_paths_shrinks() {
    let mut folder = Fixture::new();
    let names: Vec<_> = (0..1100).map(|n| format!("{}/é{n}", n / 25)).collect();
    for name in &names {
        folder.create(name, name).unwrap();
    }
    folder.disk.flush().unwrap();
    for name in &names {
        let expected = folder.expected(name);
        folder.disk.remove(&path(name), expected).unwrap();
    }
    folder.disk.flush().unwrap();
    for file in &folder.disk.displaced().unwrap()[1..] {
        folder.disk.discard(file.id).unwrap();
    }
    assert!(folder.text(".rhizome/displaced/paths").len() < 1000);
    folder.restart();
    assert_eq!(folder.displaced(), ["0/é0: 0/é0"]);
}

#[test]
#[cfg(unix)]
fn a_program_that_appends_during_replacements_loses_no_line() {
    const LINES: usize = 2000;
    let mut folder = Fixture::new();
    folder.write("log", "");
    let log = folder.top.join("log");
    let program = std::thread::spawn(move || {
        for line in 0..LINES {
            let mut file = File::options().create(true).append(true).open(&log).unwrap();
            file.write_all(format!("{line}\n").as_bytes()).unwrap();
            std::thread::yield_now();
        }
    });
    let mut staged = folder.stage("");
    while !program.is_finished() {
        let expected = folder.expected("log");
        match folder.disk.place(staged, &path("log"), Some(expected)) {
            Ok(placed) => {
                assert_eq!(placed.stamp.size, 0, "the stamp includes no later write");
                staged = folder.stage("");
            }
            Err(error) => assert_eq!(error, DiskError::Changed),
        }
    }
    program.join().unwrap();
    let text = folder.displaced().concat() + &folder.text("log");
    assert_eq!(text.matches('\n').count(), LINES);
}

/// On a case-insensitive FUSE disk, Linux caches the first lookup as an alias of the old directory.
#[test]
fn a_removed_directory_can_return_in_another_case() {
    let mut folder = Fixture::new();
    folder.disk.create_directory(&path("Album")).unwrap();
    assert_eq!(folder.disk.stat(&path("album")), Ok(None));
    folder.disk.remove_directory(&path("Album")).unwrap();
    folder.create("album/photo", "pixels").unwrap();
    assert_eq!(folder.scan(None), ["album Directory", "album/photo File"]);
}
