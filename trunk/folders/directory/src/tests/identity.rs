//! What identifies a directory on a real disk.

use super::{Fixture, MARKER, path};
use crate::Directory;
use rhizome_folder::{Disk, Identity, Scanned};
use std::fs;
use std::ops::ControlFlow;

fn identity(folder: &mut Fixture, name: &str) -> Identity {
    let found = folder.disk.stat(&path(name)).unwrap().unwrap();
    let mut first = None;
    let mut visit = |scanned| {
        first = Some(scanned);
        ControlFlow::Break(())
    };
    folder.disk.scan(Some(&path(name)), &mut visit).unwrap();
    assert_eq!(first, Some(Scanned::Found(path(name), found)));
    found.identity
}

#[test]
fn a_directory_keeps_its_identity_through_changes_moves_and_restarts() {
    let mut folder = Fixture::new();
    folder.write("Outbox/sub/a", "text");
    let before = ["Outbox", "Outbox/sub"].map(|name| identity(&mut folder, name));
    assert_ne!(before[0], before[1]);
    folder.write("Outbox/b", "text");
    assert_eq!(identity(&mut folder, "Outbox/b"), Identity::UNKNOWN);
    fs::rename(folder.top.join("Outbox"), folder.top.join("Old")).unwrap();
    fs::create_dir(folder.top.join("Outbox")).unwrap();
    folder.restart();
    assert_eq!(["Old", "Old/sub"].map(|name| identity(&mut folder, name)), before);
    assert_ne!(identity(&mut folder, "Outbox"), before[0]);
}

#[test]
fn a_recreated_directory_differs_even_if_it_gets_the_same_inode() {
    let mut folder = Fixture::new();
    let outbox = folder.top.join("Outbox");
    fs::create_dir(&outbox).unwrap();
    let (before, Ok(born)) =
        (identity(&mut folder, "Outbox"), outbox.metadata().unwrap().created())
    else {
        return;
    };
    assert_ne!(before.birth_ns, 0);
    // File times advance in ticks of a few milliseconds.
    for _ in 0..100_000 {
        fs::remove_dir(&outbox).unwrap();
        fs::create_dir(&outbox).unwrap();
        if outbox.metadata().unwrap().created().unwrap() != born {
            break;
        }
    }
    let after = identity(&mut folder, "Outbox");
    assert!(after.volume == before.volume && after != before, "{before:?} {after:?}");
}

#[test]
fn a_copy_of_the_folder_is_another_volume() {
    let mut folder = Fixture::new();
    fs::create_dir(folder.top.join("Outbox")).unwrap();
    let before = identity(&mut folder, "Outbox");
    fs::create_dir(folder.outside.join("Outbox")).unwrap();
    folder.disk = Directory::new(folder.outside.clone(), folder.top.with_file_name("state"));
    folder.disk.set_marker(MARKER).unwrap();
    assert_ne!(identity(&mut folder, "Outbox").volume, before.volume);
}
