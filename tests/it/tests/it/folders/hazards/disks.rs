//! Disks that disappear, return from a backup, are unreadable or full. The desk's pod runs in its
//! own user and mount namespace, so nothing is mounted outside the test.

use super::super::harness::{Device, Dir, FOLDER, conflict_copies, converge, unsynced_pair};
use super::{listed, read, restart_under, round_trip, shell, status};
use crate::support::{PATIENCE, SmallDisk, World, is_long, skip, until};
use rhizome_api::folder::State;

/// The desk, with its folder on a small disk.
struct Confined {
    device: Device,
    disk: SmallDisk,
}

impl Confined {
    /// Runs a script in the namespace, at the top of the small disk.
    #[track_caller]
    fn run(&self, script: &str) {
        let top = Dir { root: self.disk.inside().to_owned() };
        shell(self.disk.command("sh".as_ref()), &top, script);
    }

    /// Scans, and returns the exit code of `folder wait`.
    fn wait(&self) -> u64 {
        self.device.attempt(&["folder", "wait"]).err().map_or(0, |it| it["exit"].as_u64().unwrap())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missing_unreadable_restored_or_full_disk_deletes_nothing() {
    let world = World::new();
    let disk = match SmallDisk::new(&Dir::create(world.dir().join("disk")).root, 8) {
        Ok(disk) => disk,
        Err(why) => return skip(&format!("cannot mount a disk here: {why}")),
    };
    let (laptop, mut desk, _cloud) = unsynced_pair(&world).await;
    for path in ["mounted/file", "locked/file", "restored/edited", "restored/deleted", "large"] {
        laptop.files.write(path, path);
    }
    laptop.add(&[]);
    // The namespace's root could read every directory.
    let mut prefix = disk.command("setpriv".as_ref());
    prefix.arg("--bounding-set=-dac_override,-dac_read_search");
    restart_under(&mut desk, &prefix).await;
    let mut desk = Confined { device: desk, disk };
    desk.run("mkdir stick docs; mount --bind stick docs");
    desk.device.files = Dir { root: desk.disk.inside().join(FOLDER) };
    desk.device.join(&[]).await;
    desk.device.files = Dir { root: desk.disk.outside().join(FOLDER) };
    converge(&[&laptop.files, &desk.device.files]).await;

    an_unmounted_disk_pauses(&laptop, &desk).await;
    hidden_files_are_not_deleted(&laptop, &desk).await;
    a_full_disk_keeps_the_old_file(&laptop, &desk).await;
    a_restored_disk_joins_afresh(&laptop, &desk).await;
    scans_replace_missing_watches(&laptop, &mut desk).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_read_only_source_sends_its_files_and_pauses_while_it_is_unmounted() {
    let world = World::new();
    let disk = match SmallDisk::new(&Dir::create(world.dir().join("disk")).root, 8) {
        Ok(disk) => disk,
        Err(why) => return skip(&format!("cannot mount a disk here: {why}")),
    };
    let (laptop, mut desk, _cloud) = unsynced_pair(&world).await;
    restart_under(&mut desk, &disk.command("env".as_ref())).await;
    desk.files = Dir { root: disk.inside().join(FOLDER) };
    let desk = Confined { device: desk, disk };
    let mount = "mount --bind card docs && mount -o remount,bind,ro docs";
    desk.run(&format!("mkdir card docs; printf one >card/first; {mount}"));
    let add = ["folder", "add", desk.device.files.as_str()];
    let error = desk.device.attempt(&add).unwrap_err();
    assert!(error["error"]["try"].as_str().unwrap().ends_with("--send-only"), "{error}");
    desk.device.add(&["--send-only"]);
    laptop.join(&[]).await;
    laptop.files.receives("first", "one").await;

    desk.run("for try in $(seq 100); do umount docs && exit; sleep 0.1; done; exit 1");
    assert_eq!(desk.wait(), 9);
    let reason = status(&desk.device).await.reason.unwrap();
    assert!(reason.contains("missing or empty"), "{reason}");
    desk.device.add(&[]);
    desk.run(&format!("printf two >card/second; {mount}"));
    assert_eq!(desk.wait(), 0);
    laptop.files.receives("second", "two").await;
    assert_eq!(laptop.files.tree(), Dir { root: desk.disk.outside().join("card") }.tree());
    assert_eq!(desk.device.count_versions("first").await, 1);
    assert!(!desk.disk.outside().join("card/.rhizome").exists());

    desk.run("mount -o remount,bind,rw docs");
    desk.device.add(&["--two-way"]);
    laptop.files.write("third", "three");
    Dir { root: desk.disk.outside().join("card") }.receives("third", "three").await;
}

async fn an_unmounted_disk_pauses(laptop: &Device, desk: &Confined) {
    let before = laptop.files.tree();
    // This succeeds only while the pod holds nothing open.
    desk.run("for try in $(seq 100); do umount docs && exit; sleep 0.1; done; exit 1");
    laptop.files.write("while-unmounted", "text");
    assert_eq!(desk.wait(), 9);
    let paused = status(&desk.device).await;
    assert_eq!(paused.state, State::Paused);
    assert!(paused.reason.unwrap().contains("missing"));
    laptop.upload().await;
    assert_eq!(desk.device.files.root.read_dir().unwrap().count(), 0, "the mount point is empty");

    desk.run("mount --bind stick docs");
    desk.device.files.receives("while-unmounted", "text").await;
    let after = converge(&[&laptop.files, &desk.device.files]).await;
    assert!(before.iter().all(|(path, entry)| after.get(path) == Some(entry)), "{after:#?}");
}

/// A bind mount has the device number of the folder itself.
async fn hidden_files_are_not_deleted(laptop: &Device, desk: &Confined) {
    desk.run("mkdir other; echo foreign >other/foreign; mount --bind other docs/mounted");
    desk.run("echo secret >docs/secret; chmod 000 docs/secret docs/locked");
    assert_eq!(desk.wait(), 9);
    listed(&desk.device, "mounted", "another file system").await;
    listed(&desk.device, "locked", "Permission denied").await;
    listed(&desk.device, "secret", "Permission denied").await;
    laptop.files.write("mounted/new", "text");
    laptop.files.write("visible", "text");
    // The test may be unable to read the whole tree now.
    let look =
        async || std::fs::read(desk.device.files.path("visible")).map_err(|it| it.to_string());
    until("other files still sync", PATIENCE, look).await;
    desk.wait();
    desk.run(
        "test \"$(ls other)\" = foreign; umount docs/mounted; chmod 755 docs/locked docs/secret",
    );
    assert_eq!(desk.wait(), 0);
    let tree = converge(&[&laptop.files, &desk.device.files]).await;
    for path in ["mounted/file", "mounted/new", "locked/file", "secret"] {
        assert!(tree.contains_key(path), "{path}");
    }
    assert_eq!(laptop.count_versions("locked/file").await, 1);
    assert_eq!(laptop.count_versions("mounted/foreign").await, 0);
}

async fn a_full_disk_keeps_the_old_file(laptop: &Device, desk: &Confined) {
    let (large, files) = (vec![7; 600_000], &desk.device.files);
    desk.disk.fill(300_000);
    laptop.files.write("large", &large);
    laptop.files.write("small", "fits");
    listed(&desk.device, "large", "disk space").await;
    files.receives("small", "fits").await;
    assert_eq!((desk.wait(), read(files, "large")), (9, "large".to_owned()));

    files.write("saved-when-full", "text");
    desk.run("cat /dev/zero >rest || true");
    laptop.files.receives("saved-when-full", "text").await;
    desk.run("rm rest");
    desk.disk.free();
    assert_eq!(desk.wait(), 0);
    files.receives("large", large).await;
}

async fn a_restored_disk_joins_afresh(laptop: &Device, desk: &Confined) {
    desk.device.folder(&["pause", FOLDER]);
    desk.run("cp -a stick backup");
    desk.device.folder(&["resume", FOLDER]);
    laptop.files.write("restored/edited", "newer");
    laptop.files.write("restored/added", "newer");
    laptop.files.remove("restored/deleted");
    converge(&[&laptop.files, &desk.device.files]).await;
    desk.run("umount --lazy docs; echo new >backup/restored/own; mount --bind backup docs");
    assert_eq!(desk.wait(), 9, "the removal of the stale file is held");
    assert_eq!(status(&desk.device).await.held.unwrap().paths, ["restored/deleted"]);
    laptop.files.receives("restored/own", "new\n").await;
    desk.device.folder(&["confirm", FOLDER]);
    let tree = converge(&[&laptop.files, &desk.device.files]).await;
    assert!(conflict_copies(&tree).is_empty() && !tree.contains_key("restored/deleted"));
    assert_eq!(
        ["restored/edited", "restored/added"].map(|it| read(&laptop.files, it)),
        ["newer"; 2]
    );
    // The watches have moved to the new directory.
    round_trip(laptop, &desk.device, "restored/watched").await;
}

async fn scans_replace_missing_watches(laptop: &Device, desk: &mut Confined) {
    assert!(status(&desk.device).await.watching);
    desk.device.stop().await;
    // This limit belongs to the test's own user namespace.
    let mut limit = desk.disk.command("sh".as_ref());
    limit.args(["-c", "echo 0 >/proc/sys/user/max_inotify_watches"]);
    if !limit.output().unwrap().status.success() {
        return skip("cannot limit inotify watches here");
    }
    desk.device.files.write("while-stopped", "text");
    desk.device.go_online().await;
    laptop.files.receives("while-stopped", "text").await;
    assert_eq!(desk.wait(), 0);
    assert!(!status(&desk.device).await.watching);
    desk.device.files.write("unwatched", "text");
    if is_long() {
        let look =
            async || std::fs::read(laptop.files.path("unwatched")).map_err(|it| it.to_string());
        until("the scan of each minute finds the file", 2 * PATIENCE, look).await;
    }
    assert_eq!(desk.wait(), 0);
    laptop.files.receives("unwatched", "text").await;
}
