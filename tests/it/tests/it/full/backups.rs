//! A pod without any free space is backed up to another disk.

use super::{DISK_MIB, all_there, on_small_disk, write};
use crate::folders::cache::{evicts_all, leave_to_host, noise};
use crate::folders::harness::Device;
use crate::spaces::backups::{path, words};
use crate::spaces::{empty, reads, run};
use crate::support::{World, add_peer, binary};
use tokio::task::block_in_place;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_schedules_and_pins_need_no_space_on_the_pods_disk() {
    let world = World::new();
    let Some((disk, laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    let says = |line: &str, expected: &str| {
        let mut command = disk.command(&binary());
        command.args(["--no-start", "--dir"]).arg(&laptop.dir).args(line.split(' '));
        let output = block_in_place(|| command.output().unwrap());
        let text = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
        assert!(output.status.success() && text.contains(expected), "{line}: {text}");
    };
    let [file, pins, files] = ["backup.car", "pins", "files"].map(|name| path(&world, name));
    let kit = words(&world, &laptop).await;
    says("space create Trip", "Trip");
    says(&format!("backup schedule {files}"), "");
    says("data set notes/plan text=Rome --space Trip", "");
    for n in 0..3 {
        write(&laptop, n, 20_000).await.unwrap();
    }
    for command in [format!("backup create {file}"), "backup create".to_owned()] {
        disk.fill(0);
        says(&command, "Trip is in the backup");
    }
    disk.fill(0);
    says(&format!("pin add disk {pins} --keep 2"), "the pod's disk is full");

    for (kind, source) in [("backup", file), ("pin", pins)] {
        let new = empty(&world, kind).await;
        let restored =
            run(&new, &format!("{kind} restore {source} {kit} --offline --retire laptop"));
        assert_eq!(restored["identity"]["name"], "Ana");
        run(&new, "doctor --rebuild");
        all_there(&new, &[0, 1, 2]).await;
        reads(&new, "plan", "Rome").await;
    }
    disk.free();
    says("pin sync", "up to date");
    assert!(disk.outside().join("laptop/pins.json").exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evicted_files_are_backed_up_while_the_disk_takes_documents_but_no_file_contents() {
    let world = World::new();
    let Some((disk, laptop)) = on_small_disk(&world, 256).await else { return };
    let (laptop, mut cloud) = (Device::new(&world, laptop), world.host("cloud").await);
    cloud.start().await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.folder(&["cache", "0"]);
    laptop.files.write("photo", noise(1, 5_000));
    laptop.add(&[]);
    evicts_all(&laptop).await;
    leave_to_host(&laptop, "photo", "other");

    // File contents stop at 24 MiB of free space, and other writes at 16 MiB.
    disk.fill(22 << 20);
    let backup = laptop.attempt(&["backup", "create", &path(&world, "whole.car")]).unwrap();
    assert_eq!(backup["left_out"], 0, "{backup}");
    assert_eq!(laptop.folder(&["cache"])["cached_bytes"], 0);
}
