//! A pod without any free space is backed up to another disk.

use super::{DISK_MIB, all_there, on_small_disk, write};
use crate::spaces::backups::{path, says, words};
use crate::spaces::{self, empty, reads, run};
use crate::support::World;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_schedules_and_pins_need_no_space_on_the_pods_disk() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    laptop.place(&disk.outside().join("laptop"));
    let [file, pins, files] = ["backup.car", "pins", "files"].map(|name| path(&world, name));
    let kit = words(&world, &laptop).await;
    run(&laptop, "space create Trip");
    run(&laptop, &format!("backup schedule {files}"));
    spaces::write(&laptop, "plan", "Rome");
    for n in 0..3 {
        write(&laptop, n, 20_000).await.unwrap();
    }
    for command in [format!("backup create {file}"), "backup create".to_owned()] {
        disk.fill(0);
        says(&laptop, &command, 0, "Trip is in the backup");
    }
    disk.fill(0);
    says(&laptop, &format!("pin add disk {pins} --keep 2"), 0, "the pod's disk is full");

    for (kind, source) in [("backup", file), ("pin", pins)] {
        let new = empty(&world, kind).await;
        let restored = run(&new, &format!("{kind} restore {source} {kit} --offline"));
        assert_eq!(restored["identity"]["name"], "Ana");
        run(&new, "doctor --rebuild");
        all_there(&new, &[0, 1, 2]).await;
        reads(&new, "plan", "Rome").await;
    }
    disk.free();
    run(&laptop, "pin sync");
    assert!(run(&laptop, "pin list")["pins"][0]["unsaved"].is_null());
}
