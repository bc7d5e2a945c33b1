//! The marker, scans, ignore rules and reads.

use super::{Fixture, MARKER, path};
use crate::{Directory, read_marker};
use rhizome_files::Kind;
use rhizome_folder::{Disk, DiskError, Source};
use std::fs;
use std::ops::ControlFlow;
#[cfg(unix)]
use std::os::unix::{fs::symlink, net::UnixListener};

#[test]
fn the_marker_matches_its_fixture_and_other_contents_are_refused() {
    let mut folder = Fixture::new();
    assert_eq!(folder.text(".rhizome/id"), include_str!("../../fixtures/id-v1.txt"));
    assert_eq!(read_marker(&folder.top), Ok(Some(MARKER)));
    for (text, why) in
        [("", "damaged"), ("rhizome-folder 1 x 1", "damaged"), ("rhizome-folder 2", "upgrade")]
    {
        folder.write(".rhizome/id", text);
        assert!(folder.disk.marker().unwrap_err().to_string().contains(why), "{text}");
    }
    assert_eq!(read_marker(&folder.outside), Ok(None));
    assert_eq!(read_marker(&folder.outside.join("missing")), Ok(None));
}

#[test]
fn a_directory_that_is_replaced_during_a_round_fails_instead_of_looking_empty() {
    let mut folder = Fixture::new();
    folder.write("a", "text");
    let away = folder.outside.join("away");
    fs::rename(&folder.top, &away).unwrap();
    assert!(folder.disk.set_marker(MARKER).is_err() && !folder.top.exists());
    fs::create_dir(&folder.top).unwrap();
    assert!(folder.try_scan(None).is_err());
    assert!(folder.disk.stat(&path("a")).is_err());
    assert!(folder.disk.set_marker(MARKER).is_err());
    assert_eq!(folder.disk.marker(), Ok(None));

    fs::remove_dir(&folder.top).unwrap();
    fs::rename(&away, &folder.top).unwrap();
    assert_eq!(folder.disk.marker(), Ok(Some(MARKER)));
    assert_eq!(folder.scan(None), ["a File"]);
    fs::remove_dir_all(folder.top.join(".rhizome")).unwrap();
    assert!(folder.try_scan(Some("a")).is_err());
    assert!(folder.disk.set_marker(MARKER).is_err());
}

#[test]
fn a_dry_run_writes_nothing() {
    let mut folder = Fixture::new();
    fs::write(folder.outside.join("a"), "text").unwrap();
    folder.disk = Directory::new(folder.outside.clone(), folder.outside.join("state"));
    assert_eq!(folder.scan(None), ["a File"]);
    assert_eq!(state(&mut folder), "");
    assert_eq!(folder.outside.read_dir().unwrap().count(), 1);
}

fn state(folder: &mut Fixture) -> String {
    std::io::read_to_string(folder.disk.load_state().unwrap()).unwrap()
}

#[test]
fn a_scratch_file_returns_its_bytes_and_has_no_name() {
    let mut folder = Fixture::new();
    folder.disk = Directory::new(folder.outside.clone(), folder.outside.join("state"));
    let (mut scratch, mut buffer) = (folder.disk.scratch(), [0; 3]);
    scratch.write(4096, b"two").unwrap();
    scratch.write(0, b"one").unwrap();
    scratch.read(4096, &mut buffer).unwrap();
    assert_eq!(&buffer, b"two");
    // Windows removes the name when the file is closed.
    assert_eq!(folder.outside.read_dir().unwrap().count(), usize::from(cfg!(windows)));
    scratch.clear();
    assert_eq!(folder.outside.read_dir().unwrap().count(), 0);
    scratch.read(0, &mut buffer).unwrap_err();
}

#[test]
fn the_state_is_appended_and_replaced() {
    let mut folder = Fixture::new();
    folder.disk.append_state(b"one").unwrap();
    folder.disk.append_state(b"two").unwrap();
    assert_eq!(state(&mut folder), "onetwo");
    folder.disk.replace_state(&mut [b"n".to_vec(), b"ew".to_vec()].into_iter()).unwrap();
    assert_eq!(state(&mut folder), "new");
}

#[test]
#[cfg(unix)]
fn a_scan_follows_no_link_and_explains_what_it_skips() {
    let mut folder = Fixture::new();
    folder.write("d/a", "text");
    folder.write("d/.rhizome/id", "text");
    fs::write(folder.outside.join("secret"), "text").unwrap();
    symlink(&folder.outside, folder.top.join("link")).unwrap();
    let _socket = UnixListener::bind(folder.top.join("socket")).unwrap();
    let below = ["d Directory", "d/.rhizome unnamed Ignored", "d/a File"];
    assert_eq!(folder.scan(None), [&below[..], &["link Symlink", "socket Special"]].concat());
    assert_eq!(folder.scan(Some("d")), below);
    for absent in ["link/secret", "d/a/b", "d/b", "D", "socket/a", &"n".repeat(300)] {
        assert_eq!(folder.scan(Some(absent)), [""; 0]);
        assert_eq!(folder.disk.stat(&path(absent)), Ok(None));
    }
    assert!(folder.disk.stat(&path("socket")).is_err());
    let stamp = folder.stamp("link");
    let target = folder.read(Source::Path(&path("link")), stamp).unwrap();
    assert_eq!(target, folder.outside.to_str().unwrap());
}

#[test]
fn a_scan_stops_when_asked_and_at_its_depth_limit() {
    let mut folder = Fixture::new();
    folder.write(&format!("{}file", "d/".repeat(140)), "text");
    assert!(folder.scan(None).pop().unwrap().contains("Unreadable(\"it is nested more than"));
    let mut visits = 0;
    let mut visit = |_| {
        visits += 1;
        ControlFlow::Break(())
    };
    folder.disk.scan(None, &mut visit).unwrap();
    assert_eq!(visits, 1);
}

#[test]
#[cfg(target_os = "linux")]
fn names_are_normalized_and_those_that_collide_or_are_not_utf_8_are_listed() {
    use std::os::unix::ffi::OsStrExt;
    let mut folder = Fixture::new();
    folder.write("cafe\u{301}/the\u{301}", "old");
    folder.write("\u{212a}elvin", "sign");
    fs::write(folder.top.join(std::ffi::OsStr::from_bytes(b"bad\xff")), "text").unwrap();
    let invalid = "bad\u{fffd} unnamed InvalidName(\"the name is not UTF-8\")";
    assert_eq!(folder.scan(None), ["Kelvin File", invalid, "café Directory", "café/thé File"]);

    folder.restart();
    assert_eq!(folder.scan(Some("Kelvin")), ["Kelvin File"]);
    folder.replace("café/thé", "new");
    folder.create("café/crème", "added").unwrap();
    assert_eq!(folder.create("café/crème", "again"), Err(DiskError::Changed));
    assert_eq!(folder.text("cafe\u{301}/the\u{301}"), "new");
    assert_eq!(folder.text("cafe\u{301}/crème"), "added");

    folder.write("café/other", "twin");
    folder.disk.marker().unwrap();
    assert_eq!(folder.scan(None), ["Kelvin File", invalid, "café Collides"]);
    assert_eq!(folder.scan(Some("café/thé")), ["café Collides"]);
    assert_eq!(folder.disk.stat(&path("café/thé")), Err(DiskError::Collides));
    assert_eq!(folder.create("café/new", "text"), Err(DiskError::Collides));
}

#[test]
fn the_default_rules_match_temporary_files_and_no_documents() {
    let mut folder = Fixture::new();
    let ignored = ".git/config a/.git .GIT/hooks/x .a.md.swp d/.a.swo .a.swx a.md~ .#a #a# \
        ~$a.docx .~lock.a.odt# ~WRL0001.tmp d/.DS_Store ._a v/.obsidian/workspace-mobile.json \
        a.crdownload .nfs000000000123456700000001 lost+found/x";
    let synced = "a.md .gitignore .env.backup movie.swf a.swp #tag a.tmp 4913 ~a .rhizomeignore \
        .obsidian/app.json workspace.json d/lost+found .nfs-notes";
    for (names, expected) in [(ignored, true), (synced, false)] {
        for name in names.split(' ') {
            assert_eq!(folder.disk.ignores(&path(name), Kind::File), expected, "{name}");
        }
    }
}

#[test]
fn the_ignore_file_has_the_meaning_of_a_gitignore() {
    let mut folder = Fixture::new();
    for name in ["build/keep", "a.log", "keep.log", "d/top", "top", "kept~", "é"] {
        folder.write(name, "text");
    }
    let rules = "\u{feff}build/\r\n!build/keep\n*.log\n!keep.log\n/top\n!kept~\ne\u{301}\n[z-a]\n";
    folder.write(".rhizomeignore", rules);
    let mut lines = folder.scan(None);
    assert!(lines.remove(1).contains("the rule in line 8 has no effect"));
    let expected = ".rhizomeignore File, a.log Ignored, build Ignored, d Directory, d/top File, \
        keep.log File, kept~ File, top Ignored, é Ignored";
    assert_eq!(lines.join(", "), expected);
    assert_eq!(folder.scan(Some("build/keep")), ["build Ignored"]);
    assert!(folder.disk.ignores(&path("build/keep"), Kind::File));
    assert!(!folder.disk.ignores(&path("d/build"), Kind::File));
}

#[test]
#[cfg(unix)]
fn unreadable_rules_stop_scans_instead_of_exposing_ignored_files() {
    let mut folder = Fixture::new();
    folder.write("secret", "text");
    folder.scan(None);
    symlink("elsewhere", folder.top.join(".rhizomeignore")).unwrap();
    let error = folder.try_scan(None).unwrap_err().to_string();
    assert_eq!(error, "cannot read `.rhizomeignore`: not a regular file");
    assert!(folder.try_scan(Some("secret")).is_err());
    assert!(folder.disk.ignores(&path("secret"), Kind::File));
}

#[test]
fn a_read_fails_if_the_file_changes_before_or_during_it() {
    let mut folder = Fixture::new();
    let (name, file) = (path("a"), folder.top.join("a"));
    for during in ["longer text", ""] {
        folder.write("a", "text");
        let stamp = folder.stamp("a");
        assert_eq!(folder.read(Source::Path(&name), stamp).unwrap(), "text");
        let mut bytes = Vec::new();
        let read = folder.disk.read(Source::Path(&name), stamp, &mut |reader| {
            fs::write(&file, during).unwrap();
            assert_eq!(reader.read_to_end(&mut bytes).is_err(), during.is_empty());
        });
        assert_eq!((read, bytes.len() <= 4), (Err(DiskError::Changed), true));
        assert_eq!(folder.read(Source::Path(&name), stamp), Err(DiskError::Changed));
    }
    let stamp = folder.stamp("a");
    fs::remove_file(file).unwrap();
    assert_eq!(folder.read(Source::Path(&name), stamp), Err(DiskError::Changed));
}
