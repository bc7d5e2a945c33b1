//! A build of the latest release syncs an identity and a space with this build.

use super::recording::{assert_documents, await_output, run, run_json};
use super::views::{TRIP, await_attachments, written_files};
use crate::folders::harness::{Device, Dir, FOLDER};
use crate::support::{Node, World, add_peer, agree, folder, link, skip};
use rhizome_api::DeviceKind;
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The absolute path of the release's binary. `cargo verify mixed` builds it and sets this.
pub const VARIABLE: &str = "RHIZOME_RELEASE_PROGRAM";

/// The pods that run the release. `owner` and `phone` are Ana's devices, and `member` is Ben's.
const MIXTURES: &[&[&str]] = &[
    &["host"],
    &["owner"],
    &["member"],
    &["phone", "member"],
    &["host", "owner"],
    &["host", "phone", "member"],
    &["owner", "phone", "member"],
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_release_syncs_an_identity_and_a_space_with_this_build() {
    let Some(release) = std::env::var_os(VARIABLE).map(PathBuf::from) else {
        return skip("run by `cargo verify mixed`");
    };
    for old in MIXTURES {
        println!("on the release: {old:?}");
        sync_and_upgrade(&release, old).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_release_syncs_a_folder_whose_versions_expire_once_all_pods_support_it() {
    let Some(release) = std::env::var_os(VARIABLE).map(PathBuf::from) else {
        return skip("run by `cargo verify mixed`");
    };
    let world = World::new();
    let mut cloud = world.host("cloud").await;
    let mut laptop = Device::new(&world, world.node("laptop").await);
    let mut desk = Device::new(&world, world.node("desk").await);
    let needs_update = !has_support_level_2(&release);
    (cloud.program, desk.program) = (Some(release.clone()), Some(release));
    tokio::join!(cloud.start(), laptop.start(), desk.start());
    laptop.create("Ana", DeviceKind::Laptop).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    laptop.files.write("kept", "unchanged");
    laptop.files.write("large", attachment(&"large".repeat(30)));
    laptop.files.write("plan", "first");
    laptop.add(&[]);
    laptop.upload().await;
    laptop.files.write("plan", "second");
    laptop.upload().await;

    let has_file_release = |pod: &Node| {
        let files = folder::files(&folder::store(&pod.dir).join("segments"));
        files.values().any(|bytes| folder::contains(bytes, b"survivors"))
    };
    laptop.is_copied_to("desk").await;
    let outdated = if needs_update { vec![&mut cloud, &mut desk.node] } else { Vec::new() };
    for (n, old) in outdated.into_iter().enumerate() {
        let refused = laptop.attempt(&["folder", "expire", FOLDER]).unwrap_err();
        assert!(refused["data"]["refused"].to_string().contains(&old.name), "{refused}");
        laptop.commit("notes/synced", json!({ "n": n })).await;
        laptop.is_copied_to(&old.name).await;
        assert!(laptop.count_versions("plan").await == 2 && !has_file_release(&laptop));
        old.stop().await;
        old.program = None;
        old.start().await;
    }
    laptop.eventually(&["expire", FOLDER], |_| true).await;
    assert!(laptop.count_versions("plan").await == 1 && has_file_release(&laptop));
    agree(&[&laptop, &desk]).await;
    desk.eventually(&["expire", FOLDER], |_| true).await;

    // The desk has the files from the time when it ran the release.
    laptop.stop().await;
    cloud.stop().await;
    desk.add(&[]);
    desk.files.until("the files arrive", |tree| *tree == laptop.files.tree()).await;
    assert_eq!(run_json(&desk, &["alarm", "list"])["alarms"], json!([]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_release_syncs_a_renamed_folder_and_prevents_its_deletion() {
    let Some(release) = std::env::var_os(VARIABLE).map(PathBuf::from) else {
        return skip("run by `cargo verify mixed`");
    };
    let help = Command::new(&release).args(["folder", "delete", "--help"]).output().unwrap();
    if help.status.success() {
        return skip("the release can delete folders");
    }
    let world = World::new();
    let mut cloud = world.host("cloud").await;
    let mut laptop = Device::new(&world, world.node("laptop").await);
    let mut desk = Device::new(&world, world.node("desk").await);
    (cloud.program, desk.program) = (Some(release.clone()), Some(release));
    tokio::join!(cloud.start(), laptop.start(), desk.start());
    laptop.create("Ana", DeviceKind::Laptop).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    laptop.add(&[]);
    desk.join(&[]).await;
    laptop.folder(&["rename", FOLDER, "papers"]);
    laptop.files.write("plan", "first");
    desk.files.receives("plan", "first").await;

    let refused = laptop.attempt(&["folder", "delete", "papers"]).unwrap_err();
    assert!(refused["exit"] == 6 && refused.to_string().contains("(desk)"), "{refused}");
    let [home, work] = ["home", "work"].map(|name| Dir::create(world.dir().join(name)));
    laptop.folder(&["add", home.as_str(), "--name", "home", "--notes"]);
    let second = ["folder", "add", work.as_str(), "--name", "work", "--notes"];
    let refused = laptop.attempt(&second).unwrap_err();
    assert!(refused["exit"] == 6 && refused.to_string().contains("second vault"), "{refused}");
    desk.stop().await;
    desk.program = None;
    desk.start().await;
    laptop.eventually(&["delete", "papers"], |_| true).await;
    laptop.attempt(&second).unwrap();
    desk.eventually(&["list"], |list| list["deleted"][0]["name"] == "papers").await;
    assert_eq!(desk.files.tree(), laptop.files.tree());
}

/// Whether a release reads write rules and expired files. Both came with `folder expire`.
pub fn has_support_level_2(release: &Path) -> bool {
    Command::new(release).args(["folder", "expire", "--help"]).output().unwrap().status.success()
}

async fn sync_and_upgrade(release: &Path, old: &[&str]) {
    let world = World::new();
    let mut pods = [
        world.host("host").await,
        world.node("owner").await,
        world.node("phone").await,
        world.node("member").await,
    ];
    for pod in &mut pods {
        pod.program = old.contains(&pod.name.as_str()).then(|| release.to_owned());
        pod.start().await;
    }
    let (mut private, mut shared) = (Notes::new(&[]), Notes::new(TRIP));
    let [host, owner, phone, member] = &mut pods;
    owner.create("Ana", DeviceKind::Laptop).await;
    member.create("Ben", DeviceKind::Laptop).await;
    add_peer(owner, host).await;
    assert_eq!(run_json(owner, &["space", "create", "Trip"])["hosted"], true);
    private.exchange(&[owner]).await;
    shared.exchange(&[owner]).await;
    run(owner, &["snapshot", "create"]);

    // Late arrivals must read whatever the owner and the host wrote between themselves.
    link(owner, phone, DeviceKind::Phone).await;
    let invite = run_json(owner, &["space", "invite", "Trip"]);
    run(member, &["space", "join", invite["link"].as_str().unwrap()]);
    private.exchange(&[owner, phone]).await;
    shared.exchange(&[owner, phone, member]).await;
    agree(&[owner, phone]).await;

    // The host confirms without the owner, who then catches up and rotates the keys.
    owner.stop().await;
    private.exchange(&[phone]).await;
    shared.exchange(&[phone, member]).await;
    owner.start().await;
    private.assert_on(owner).await;
    shared.assert_on(owner).await;
    phone.stop().await;
    run(owner, &["device", "lost", "phone", "--confirm", "phone"]);
    shared.exchange(&[owner, member]).await;

    for pod in [&mut *host, &mut *owner, &mut *member] {
        if pod.program.take().is_some() {
            pod.stop().await;
            pod.start().await;
        }
    }
    private.exchange(&[owner]).await;
    shared.exchange(&[owner, member]).await;
    for (pod, flags) in [(&*owner, &[][..]), (owner, TRIP), (member, TRIP)] {
        assert_eq!(run_json(pod, &[&["alarm", "list"], flags].concat())["alarms"], json!([]));
    }
}

/// The notes written to one replica. Each has an attachment.
struct Notes {
    /// The flags that select the replica.
    flags: &'static [&'static str],
    names: Vec<String>,
}

impl Notes {
    fn new(flags: &'static [&'static str]) -> Self {
        Self { flags, names: Vec::new() }
    }

    /// Each pod writes a note, and then all have the same documents and every attachment.
    async fn exchange(&mut self, pods: &[&Node]) {
        for pod in pods {
            self.assert_on(pod).await;
            self.write(pod);
        }
        let export = run(pods[pods.len() - 1], &[&["data", "export"], self.flags].concat());
        for pod in pods {
            self.assert_on(pod).await;
            assert_documents(pod, self.flags, &export);
        }
    }

    fn write(&mut self, pod: &Node) {
        let name = format!("{:02}-{}", self.names.len(), pod.name);
        let vault = tempfile::tempdir().unwrap();
        let vault = vault.path().to_str().unwrap();
        fs::write(format!("{vault}/{name}.md"), format!("![]({name}.png)")).unwrap();
        fs::write(format!("{vault}/{name}.png"), attachment(&name)).unwrap();
        run(pod, &[&["import", "markdown", vault, "--yes"], self.flags].concat());
        let field = format!("name={name}");
        let set = ["data", "set", "state/latest", &field, "--wait=confirmed", "--timeout=60s"];
        run(pod, &[&set, self.flags].concat());
        self.names.push(name);
    }

    async fn assert_on(&self, pod: &Node) {
        let Some(latest) = self.names.last() else { return };
        let get = ["data", "get", "state/latest", "--committed"];
        await_output(pod, &[&get, self.flags].concat(), latest).await;
        await_attachments(pod, self.flags).await;
        let mut files = written_files(pod, &[self.flags, &["data", "files", "--to"]].concat());
        files.sort();
        let expected = self.names.iter().map(|name| attachment(name));
        assert!(files.into_iter().eq(expected), "{}: attachments of {:?}", pod.name, self.names);
    }
}

fn attachment(name: &str) -> Vec<u8> {
    name.repeat(10_000).into_bytes()
}
