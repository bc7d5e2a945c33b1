//! Files and directories that only their owner may access stay so.

use super::harness::{Device, Dir, FOLDER, conflict_copies, converge, pair, single};
use crate::spaces::backups::{path, words};
use crate::support::{PATIENCE, World, until};
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

fn chmod(dir: &Dir, path: &str, mode: u32) {
    fs::set_permissions(dir.path(path), Permissions::from_mode(mode)).unwrap();
}

#[track_caller]
fn mode(path: impl AsRef<Path>) -> u32 {
    fs::metadata(path).unwrap().mode() & 0o777
}

/// A private file and a private script in a private directory, and a file for everyone.
fn fill(dir: &Dir) {
    for (path, mode) in [("keys/id", 0o600), ("keys/run", 0o700), ("open/list", 0o644)] {
        dir.write(path, path);
        chmod(dir, path, mode);
    }
    chmod(dir, "keys", 0o700);
}

#[track_caller]
fn check(root: &Path) {
    assert_eq!(
        ["keys", "keys/id", "keys/run"].map(|it| mode(root.join(it))),
        [0o700, 0o600, 0o700]
    );
    assert_ne!(mode(root.join("open/list")) & 0o077, 0, "the tests need a umask such as 022");
}

async fn becomes(device: &Device, path: &str, wanted: u32) {
    let look = async || match mode(device.files.path(path)) {
        found if found == wanted => Ok(()),
        found => Err(format!("{found:o}")),
    };
    until(&format!("{path} gets the mode {wanted:o}"), PATIENCE, look).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn private_modes_and_a_chmod_reach_another_device_and_its_conflict_copies() {
    let world = World::new();
    let (laptop, mut desk, _cloud) = pair(&world).await;
    fill(&laptop.files);
    converge(&[&laptop.files, &desk.files]).await;
    becomes(&desk, "keys", 0o700).await;
    check(&desk.files.root);

    chmod(&laptop.files, "open/list", 0o600);
    chmod(&laptop.files, "open", 0o700);
    becomes(&desk, "open/list", 0o600).await;
    becomes(&desk, "open", 0o700).await;

    // Opening a file spreads to no other disk, and is not undone on this one.
    chmod(&desk.files, "open/list", 0o644);
    desk.files.write("open/list", "edited");
    laptop.files.receives("open/list", "edited").await;
    for device in [&laptop, &desk] {
        device.folder(&["wait"]);
    }
    assert_eq!([&laptop, &desk].map(|it| mode(it.files.path("open/list"))), [0o600, 0o644]);
    assert_eq!(laptop.count_versions("open/list").await, 3);
    assert_eq!(laptop.count_versions("open").await, 2);

    desk.go_offline().await;
    desk.files.write("keys/id", b"\0desk");
    laptop.files.write("keys/id", b"\0laptop");
    laptop.upload().await;
    desk.go_online().await;
    laptop.files.until("a conflict copy", |tree| !conflict_copies(tree).is_empty()).await;
    let tree = converge(&[&laptop.files, &desk.files]).await;
    for path in [conflict_copies(&tree)[0], "keys/id"] {
        assert_eq!([&laptop, &desk].map(|it| mode(it.files.path(path))), [0o600; 2], "{path}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn private_modes_and_old_times_survive_the_trash_an_export_and_a_pin() {
    let world = World::new();
    let laptop = single(&world).await;
    let words = words(&world, &laptop).await;
    let at = |name: &str| path(&world, name);
    let old = UNIX_EPOCH - Duration::from_hours(24);
    fill(&laptop.files);
    File::open(laptop.files.path("open/list")).unwrap().set_modified(old).unwrap();
    laptop.add(&[]);
    laptop.folder(&["wait"]);

    laptop.attempt(&["export", &at("export")]).unwrap();
    let exported = Path::new(&at("export")).join("folders").join(FOLDER);
    check(&exported);
    assert_eq!(fs::metadata(exported.join("open/list")).unwrap().modified().unwrap(), old);
    laptop.attempt(&["export", &at("all.zip")]).unwrap();
    assert_eq!(mode(at("all.zip")), 0o600);

    laptop.attempt(&["pin", "add", "disk", &at("disk")]).unwrap();
    for (path, to) in [("docs", "all"), ("docs/keys/id", "one")] {
        let (disk, to) = (at("disk"), at(to));
        let command = ["pin", "extract", &disk, path, "--to", &to];
        laptop.attempt(&Vec::from_iter(command.into_iter().chain(words.split(' ')))).unwrap();
    }
    check(at("all").as_ref());
    assert_eq!(mode(at("one/id")), 0o600);

    laptop.files.remove("keys");
    laptop.folder(&["wait"]);
    laptop.folder(&["restore", "docs/keys", "--to", &at("trash")]);
    assert_eq!(mode(at("trash/id")), 0o600);
    laptop.folder(&["restore", "docs/keys"]);
    laptop.folder(&["wait"]);
    check(&laptop.files.root);
}
