//! The guided restore, after everything but a pin was lost.

use super::cache::noise;
use super::harness::{Device, Dir, converge};
use crate::spaces::backups::{owner, path, prints, words};
use crate::spaces::{admit, empty, eventually, run, trip, write};
use crate::support::{Node, World, add_peer};
use serde_json::json;
use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};
use tokio::task::block_in_place;

/// Ana has a private folder, and shares one with Ben in the space Trip, which her host orders.
struct Household {
    ana: Device,
    ben: Device,
    cloud: Node,
    private: Dir,
    /// The command that restores Ana's pin.
    restore: String,
}

impl Household {
    async fn new(world: &World) -> Self {
        let (ana, ben, cloud) = trip(world).await;
        let [ana, ben] = [ana, ben].map(|node| Device::new(world, node));
        admit(&ana, &ben);
        let private = Dir::create(world.dir().join("diary"));
        private.write("2026/film", noise(1, 2_500_000));
        ana.folder(&["add", private.as_str()]);
        ana.files.write("plan.txt", "Rome");
        ana.add(&["--space", "Trip"]);
        ben.join(&["--space", "Trip"]).await;
        ben.files.write("photos/rome.jpg", noise(2, 1_200_000));
        ana.files.receives("photos/rome.jpg", noise(2, 1_200_000)).await;
        converge(&[&ana.files, &ben.files]).await;
        let disk = path(world, "disk");
        run(&ana, &format!("pin add disk {disk}"));
        let restore = format!("pin restore {disk} {} --name new", words(world, &ana).await);
        Self { ana, ben, cloud, private, restore }
    }
}

/// Runs a command on a terminal, where the user types `typed`. Returns what the terminal showed.
fn on_terminal(node: &Node, line: &str, typed: &str) -> String {
    let command = node.command(&Vec::from_iter(line.split(' ')));
    let words = [command.get_program()].into_iter().chain(command.get_args());
    let line = Vec::from_iter(words.map(|word| format!("'{}'", word.display()))).join(" ");
    let mut script = Command::new("script");
    script.args(["-qec", &line, "/dev/null"]).env("TERM", "dumb");
    let mut script = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut keyboard = script.stdin.take().unwrap();
    keyboard.write_all(typed.as_bytes()).unwrap();
    let output = block_in_place(|| script.wait_with_output().unwrap());
    let shown = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{shown}");
    shown
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_command_brings_back_private_and_shared_folders_after_everything_was_lost() {
    let world = World::new();
    let Household { mut ana, ben, mut cloud, private, restore } = Household::new(&world).await;
    tokio::join!(ana.stop(), cloud.stop());
    fs::remove_dir_all(&ana.dir).unwrap();
    fs::remove_dir_all(&cloud.dir).unwrap();

    let (new, home) = (empty(&world, "new").await, path(&world, "home"));
    let inside = format!("{restore} --all-lost --folders-to {}/x", new.dir.display());
    assert!(prints(&new, &inside, 2).contains("inside the pod's folder"));
    let shown = if cfg!(target_os = "linux") {
        let shown = on_terminal(&new, &restore, &format!("desk\nall\n{home}\ny\n"));
        assert!(shown.contains("no device is named `desk`"), "{shown}");
        shown
    } else {
        prints(&new, &format!("{restore} --all-lost --folders-to {home}"), 0)
    };
    let [diary, shared] =
        ["diary", "docs (Trip)"].map(|name| Dir { root: world.dir().join("home").join(name) });
    assert_eq!((diary.tree(), shared.tree()), (private.tree(), ben.files.tree()), "{shown}");
    let after = shown.split_once("[y/N]").map_or(shown.as_str(), |(_, after)| after);
    assert!(!after.contains("Waiting for") && after.matches("rhizome ").count() == 3, "{shown}");
    let status = prints(&new, "status", 0);
    for stale in ["reform", "lost", "unreachable", "read-only", "await", "paused", "settle"] {
        assert!(!status.contains(stale), "{status}");
    }
    run(&new, "data set notes/a text=new --wait committed");

    // The steps that it names are all that is left.
    let mut host = world.host("second").await;
    host.start().await;
    add_peer(&new, &host).await;
    eventually(&new, "space show Trip", |space| space["hosted"] == true).await;
    let invite = run(&new, "space invite Trip");
    run(&ben, &format!("space join {}", invite["link"].as_str().unwrap()));
    shared.write("plan.txt", "Pisa");
    ben.files.receives("plan.txt", "Pisa").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_whose_host_may_return_is_read_only_and_an_occupied_directory_is_left_alone() {
    let world = World::new();
    let Household { mut ana, ben, mut cloud, restore, .. } = Household::new(&world).await;
    tokio::join!(ana.stop(), cloud.stop());

    let (mut new, home) = (world.node("new").await, path(&world, "home"));
    new.set_timing("dial_ms=1000");
    new.start().await;
    let occupied = Dir::create(world.dir().join("home/diary"));
    occupied.write("other.txt", "not Ana's");
    let before = occupied.tree();
    let shown = prints(&new, &format!("{restore} --lost Ana --folders-to {home}"), 9);
    assert!(shown.contains("diary exists and is not an empty directory"), "{shown}");
    assert!(shown.contains("permanently lost: rhizome space reform Trip"), "{shown}");
    let shared = Dir { root: world.dir().join("home/docs (Trip)") };
    assert_eq!((occupied.tree(), shared.tree()), (before, ben.files.tree()));

    shared.write("early.txt", "written while it was read-only");
    cloud.start().await;
    ben.files.receives("early.txt", "written while it was read-only").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_was_killed_while_it_wrote_the_folders_can_be_repeated() {
    let world = World::new();
    let Household { mut ana, ben, mut cloud, private, restore } = Household::new(&world).await;
    for number in 0..300 {
        private.write(&format!("notes/{number}"), noise(number, 100));
    }
    run(&ana, "pin sync");
    tokio::join!(ana.stop(), cloud.stop());

    let (mut new, home) = (empty(&world, "new").await, world.dir().join("home"));
    let restore = format!("{restore} --all-lost --folders-to {}", home.display());
    let mut command = new.command(&Vec::from_iter(restore.split(' ')));
    let mut first = command.stdout(Stdio::null()).spawn().unwrap();
    while !home.join("diary").exists() {
        assert!(first.try_wait().unwrap().is_none());
        tokio::task::yield_now().await;
    }
    new.kill();
    assert!(!block_in_place(|| first.wait().unwrap()).success());
    new.start().await;
    let shown = prints(&new, &restore, 0);
    assert!(shown.contains("space invite Trip") && !shown.contains("Waiting for"), "{shown}");
    let tree = |name| Dir { root: home.join(name) }.tree();
    assert_eq!((tree("diary"), tree("docs (Trip)")), (private.tree(), ben.files.tree()));
    assert!(prints(&new, &restore, 6).contains("already exists here"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_is_restored_from_stays_and_keeps_ordering_the_space() {
    let world = World::new();
    let Household { mut ana, ben, cloud, private, .. } = Household::new(&world).await;
    run(&ana, "data settle --level copied");
    let (kit, home) = (words(&world, &ana).await, world.dir().join("home"));
    ana.stop().await;

    let (new, peer) = (empty(&world, "new").await, cloud.listen);
    let flags = format!("--peer {peer} {kit} --all-lost --folders-to {}", home.display());
    let answer = run(&new, &format!("recovery restore {flags}"));
    assert_eq!(
        (&answer["retired"], &answer["guided"]["cloud_peers"]),
        (&json!(["Ana"]), &json!(1))
    );
    let [diary, shared] = ["diary", "docs (Trip)"].map(|name| Dir { root: home.join(name) });
    assert_eq!((diary.tree(), shared.tree()), (private.tree(), ben.files.tree()));
    shared.write("plan.txt", "Pisa");
    ben.files.receives("plan.txt", "Pisa").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_the_backup_lacks_are_named_and_an_unhosted_space_is_taken_over() {
    let world = World::new();
    let mut ana = Device::new(&world, owner(&world).await);
    ana.files.write("film", noise(1, 3_000_000));
    ana.add(&[]);
    let (file, kit) = (path(&world, "backup.car"), words(&world, &ana).await);
    run(&ana, &format!("backup create {file}"));
    ana.stop().await;
    let mut bytes = fs::read(&file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, bytes).unwrap();

    let (new, home) = (empty(&world, "new").await, path(&world, "home"));
    let flags = format!("{kit} --incomplete --lost Ana --folders-to {home}");
    let shown = prints(&new, &format!("backup restore {file} {flags}"), 9);
    assert!(shown.contains("not written") && shown.contains("  film: "), "{shown}");
    assert!(!Dir { root: world.dir().join("home/docs") }.tree().contains_key("film"));
    write(&new, "by", "train");
}
