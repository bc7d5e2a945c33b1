//! Old versions expire and their space returns, while current files and other history stay.

use super::cache::{evicts_all, hosted};
use super::harness::{Device, Dir, FOLDER, converge, pair, unsynced_pair};
use crate::quota::limit;
use crate::spaces::{admit, eventually, person, reads, run, trip, write};
use crate::support::{Node, PATIENCE, SmallDisk, World, folder, is_long, random, skip, until};
use rhizome_api::DeviceKind;
use rhizome_cluster::HistoryPolicy;
use rhizome_pod::{Pod, PodServer, now_ms};
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;
const QUOTA: u64 = 6 << 20;
const TRIP: &[&str] = &["--space", "Trip"];

/// A round writes one file of two chunks and two small ones: a third of the quota.
const ROUND_KIB: [usize; 3] = [1248, 400, 400];

pub fn noise(kib: usize) -> Vec<u8> {
    (0..kib).flat_map(|_| random::<1024>()).collect()
}

/// The size of a pod's journals and packs.
pub fn stored(node: &Node) -> u64 {
    let files = folder::outline(&node.dir).into_iter();
    let files = files.filter(|(path, _)| path.iter().any(|part| part == "segments"));
    files.map(|(_, (_, bytes, _))| bytes).sum()
}

pub fn store_less_than(nodes: &[&Node], limit: u64) -> Result<(), String> {
    let sizes = Vec::from_iter(nodes.iter().map(|node| (&node.name, stored(node))));
    sizes.iter().all(|(_, bytes)| *bytes < limit).then_some(()).ok_or(format!("{sizes:?}"))
}

pub async fn shrink_below(nodes: &[&Node], limit: u64) {
    until("the space returns", PATIENCE, async || store_less_than(nodes, limit)).await;
}

/// Joins the folder again with an empty directory, which must receive every current file.
async fn assert_files_return(device: &Device, flags: &[&str]) {
    let tree = device.files.tree();
    device.folder(&["remove", FOLDER]);
    std::fs::remove_dir_all(&device.files.root).unwrap();
    device.add(flags);
    device.files.until("the files return", |it| *it == tree).await;
}

/// Pods in this process, whose periodic tasks the test runs at times of its choice.
pub struct Calendar {
    pub pods: Vec<Pod>,
    now_ms: Cell<u64>,
}

impl Calendar {
    /// Restarts the nodes. The first one expires versions.
    pub async fn take_over(nodes: [&mut Node; 3]) -> Self {
        let mut pods = Vec::new();
        for node in nodes {
            node.stop().await;
            let server = PodServer::start(node.options()).await.unwrap();
            pods.push(server.pod().clone());
            tokio::spawn(server.serve());
        }
        Self { pods, now_ms: Cell::new(now_ms()) }
    }

    /// Runs the tasks once, after more than a grace period.
    pub async fn advance(&self) {
        let now_ms = self.now_ms.get() + 15 * DAY_MS;
        self.now_ms.set(now_ms);
        let replicas = |pod: &Pod| [pod.identities(), pod.spaces()].concat();
        for replica in replicas(&self.pods[0]) {
            replica.maintain_history(HistoryPolicy::default(), now_ms).await.unwrap();
        }
        for replica in self.pods.iter().flat_map(replicas) {
            replica.collect_garbage(now_ms).await.unwrap();
        }
    }
}

/// Rewrites more than the quota, or ten times the quota in a long run, without any command.
async fn rewrite_in_rounds(mut admin: Device, mut other: Device, mut cloud: Node, flags: &[&str]) {
    limit(&cloud, QUOTA).await;
    let calendar = Calendar::take_over([&mut admin.node, &mut other.node, &mut cloud]).await;
    let data = |words: &[&str]| admin.attempt(&[&["data"], words, flags].concat()).unwrap();
    data(&["set", "notes/diary", "text=draft"]);
    data(&["set", "notes/diary", "text=final"]);
    admin.add(flags);
    other.join(flags).await;
    admin.folder(&["keep", FOLDER, "1d"]);
    for round in 0..if is_long() { 30 } else { 4 } {
        let writer = [&admin, &other][round % 2];
        for (n, kib) in ROUND_KIB.into_iter().enumerate() {
            // One path gets only six versions per minute.
            if round > 0 && round % 4 == 0 {
                writer.files.remove(&format!("{}-{n}", round / 4 - 1));
            }
            writer.files.write(&format!("{}-{n}", round / 4), noise(kib));
        }
        // It shares a set with files that expire.
        writer.files.write(&format!("kept-{round}"), round.to_string());
        let files = converge(&[&admin.files, &other.files]).await.len();
        let is_flat = async || {
            calendar.advance().await;
            tokio::time::sleep(Duration::from_millis(100)).await;
            match admin.folder(&["expire", FOLDER, "--dry-run"]) {
                old if old["versions"] != 0 => Err(format!("{old} {}", admin.folder(&["status"]))),
                _ => store_less_than(&[&admin, &other, &cloud], QUOTA * 55 / 100),
            }
        };
        until(&format!("round {round} expires"), PATIENCE, is_flat).await;
        assert_eq!(files, ROUND_KIB.len() + round + 1);
    }
    let by_other = other.attempt(&["folder", "expire", FOLDER, "--dry-run"]);
    assert_eq!(by_other.is_err(), flags == TRIP, "only owners expire versions: {by_other:?}");
    assert!(data(&["history", "notes/diary"]).to_string().contains("draft"));

    assert_files_return(&other, flags).await;
    for pod in &calendar.pods {
        pod.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn rewriting_a_folder_leaves_storage_flat_while_note_history_stays() {
    let world = World::new();
    let (laptop, desk, cloud) = unsynced_pair(&world).await;
    rewrite_in_rounds(laptop, desk, cloud, &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn rewriting_a_folder_in_a_space_leaves_storage_flat_while_note_history_stays() {
    let world = World::new();
    let (ana, ben, cloud) = trip(&world).await;
    admit(&ana, &ben);
    rewrite_in_rounds(Device::new(&world, ana), Device::new(&world, ben), cloud, TRIP).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn emptying_the_trash_waits_for_an_absent_device_and_keeps_what_it_renamed() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = pair(&world).await;
    limit(&cloud, QUOTA).await;
    laptop.files.write("video", noise(3500));
    laptop.files.write("letter", "Dear Ben");
    laptop.files.write("plan", "first");
    converge(&[&laptop.files, &desk.files]).await;
    desk.go_offline().await;
    desk.files.rename("letter", "sent");
    laptop.files.remove("video");
    laptop.files.remove("letter");
    laptop.files.write("plan", "second");
    laptop.upload().await;

    let count = |flag| laptop.folder(&["expire", FOLDER, "--dry-run", flag])["versions"].take();
    assert_eq!(["--older-than=0s", "--older-than=1h", "--trash"].map(count), [3, 0, 2]);
    let waiting = laptop.attempt(&["folder", "expire", FOLDER, "--trash"]).unwrap_err();
    assert!(waiting["exit"] == 9 && waiting.to_string().contains("desk"), "{waiting}");
    assert!(laptop.folder(&["status"])["folders"][0]["expiry_waits"].to_string().contains("desk"));
    assert!(stored(&laptop) > 3 << 20);

    // The desk saves the rename before it learns that the version has expired.
    laptop.go_offline().await;
    cloud.stop().await;
    desk.start().await;
    desk.folder(&["wait"]);
    cloud.start().await;
    laptop.go_online().await;
    laptop.files.receives("sent", "Dear Ben").await;
    assert_eq!(converge(&[&laptop.files, &desk.files]).await.len(), 2);
    for device in [&laptop, &desk] {
        device.eventually(&["expire", FOLDER, "--trash"], |_| true).await;
        assert_eq!(device.folder(&["wait"])["folders"][0]["skipped_count"], 0);
    }
    shrink_below(&[&laptop, &desk, &cloud], 2 << 20).await;
    run(&laptop, "data set notes/a text=a");
    run(&laptop, "data delete notes/a");
    run(&laptop, "data undelete --since 1h");
    assert_eq!(laptop.count_versions("plan").await, 2);
    assert_eq!(laptop.versions().await.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owner_forgets_the_history_of_a_space_and_absent_and_new_members_catch_up() {
    let world = World::new();
    let ((ana, mut ben, cloud), cleo) = tokio::join!(trip(&world), person(&world, "Cleo"));
    limit(&cloud, QUOTA).await;
    admit(&ana, &ben);
    reads(&ben, "plan", "Rome").await;
    ben.stop().await;

    let mut ana = Device::new(&world, ana);
    ana.files.write("photo.md", "![](a.png)");
    ana.files.write("a.png", noise(3500));
    let import = format!("import markdown {} --space Trip", ana.files.as_str());
    let batch = run(&ana, &import)["batch"].take();
    let is_hosted = async || store_less_than(&[&cloud], 3500 << 10).err().ok_or(String::new());
    until("the host stores the photo", PATIENCE, is_hosted).await;
    run(&ana, &format!("import undo {} --space Trip", batch.as_str().unwrap()));
    write(&ana, "plan", "Pisa");
    run(&ana, "snapshot create --space Trip");
    let forget = "snapshot prune --forget-history --space Trip";
    eventually(&ana, forget, |answer| answer["released"] == true).await;
    shrink_below(&[&ana, &cloud], 2 << 20).await;

    admit(&ana, &cleo);
    ana.stop().await;
    ben.start().await;
    reads(&ben, "plan", "Pisa").await;
    write(&ben, "packing", "boots");
    reads(&cleo, "packing", "boots").await;
    reads(&cleo, "plan", "Pisa").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_without_the_contents_frees_a_full_host_which_keeps_the_survivors() {
    let world = World::new();
    let (laptop, cloud) = hosted(&world).await;
    limit(&cloud, QUOTA).await;
    for n in 0..5 {
        laptop.files.write(&format!("photo-{n}"), noise(800));
    }
    laptop.add(&[]);
    evicts_all(&laptop).await;
    shrink_below(&[&laptop], 2 << 20).await;
    laptop.files.write("video", noise(3000));
    laptop.ordered_by(&["laptop"]).await;
    (1..5).for_each(|n| laptop.files.remove(&format!("photo-{n}")));
    laptop.eventually(&["expire", FOLDER, "--dry-run"], |it| it["versions"] == 4).await;

    laptop.eventually(&["expire", FOLDER], |_| true).await;
    laptop.eventually(&["wait"], |_| true).await;
    evicts_all(&laptop).await;
    shrink_below(&[&laptop], 2 << 20).await;
    assert_files_return(&laptop, &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn emptying_the_trash_frees_a_full_disk() {
    let world = World::new();
    let disk = match SmallDisk::new(&Dir::create(world.dir().join("disk")).root, 200) {
        Ok(disk) => Arc::new(disk),
        Err(why) => return skip(&why),
    };
    let mut laptop = Device::new(&world, world.node("laptop").await);
    laptop.inhabit(&disk);
    laptop.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    laptop.files.write("video", noise(8000));
    laptop.files.write("plan", "kept");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    // Within the reserve, which only operations that free space may use.
    disk.fill(11 << 20);
    laptop.files.remove("video");
    laptop.folder(&["wait"]);
    assert_eq!(laptop.folder(&["expire", FOLDER, "--trash"])["versions"], 1);
    assert!(laptop.status().await.storage.segment_bytes < 2 << 20);
    disk.free();
    assert_files_return(&laptop, &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_host_that_is_short_of_quota_keeps_the_grace_period_if_another_device_has_a_cache() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = pair(&world).await;
    limit(&cloud, QUOTA).await;
    desk.folder(&["cache", "0"]);
    desk.files.write("video", noise(3500));
    converge(&[&laptop.files, &desk.files]).await;
    evicts_all(&desk).await;
    let calendar = Calendar::take_over([&mut laptop.node, &mut desk.node, &mut cloud]).await;
    laptop.files.remove("video");
    desk.files.loses("video").await;
    laptop.eventually(&["expire", FOLDER], |_| true).await;
    let is_settled = async || {
        let tenant = calendar.pods[2].identities().pop().ok_or("no tenant")?;
        let all = tenant.handle.look(rhizome_replica::Replica::releases).await.unwrap().unwrap();
        all.iter().any(|it| it.is_settled).then_some(tenant).ok_or(format!("{all:?}"))
    };
    let tenant = until("the host has the release", PATIENCE, is_settled).await;
    tenant.collect_garbage(now_ms()).await.unwrap();
    assert!(stored(&cloud) > 3500 << 10);
    tenant.collect_garbage(now_ms() + 15 * DAY_MS).await.unwrap();
    shrink_below(&[&cloud], 2 << 20).await;
    drop(tenant);
    for pod in &calendar.pods {
        pod.stop().await;
    }
}
