//! Pods of different protocols refuse each other, name the outdated one, and lose nothing.

use super::recording::{await_output, run, run_json};
use super::views::{TRIP, await_attachments, written_files};
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, household, laptop_and_phone, link, skip, until,
};
use rhizome_api::DeviceKind;
use rhizome_api::status::{StateWord, StatusAnswer};
use rhizome_identity::PROTOCOL;
use rhizome_net::{Endpoint, Expect, KeyRing, NetConfig};
use rhizome_pod::Home;
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The absolute path of the last release's binary. `cargo verify upgrade` builds it and sets this.
const VARIABLE: &str = "RHIZOME_RELEASE_PROGRAM";

/// The key of a stopped pod, and the name under which its identity's devices dial each other.
struct Key(String, [u8; 32]);

impl Key {
    fn of(node: &Node) -> Self {
        let home = Home::open(&node.dir).unwrap().identities().unwrap().remove(0);
        let name = format!("{}.rhizome", home.genesis().unwrap().identity_id());
        Self(name, *home.keys().unwrap().device.signing.secret())
    }
}

impl KeyRing for Key {
    fn server_key(&self, name: &str) -> Option<[u8; 32]> {
        (name == self.0).then_some(self.1)
    }
}

async fn status_until(node: &Node, what: &str, holds: impl Fn(&StatusAnswer) -> bool) {
    let look = || async {
        let status = node.status().await;
        holds(&status).then_some(()).ok_or_else(|| format!("{:?}", status.state))
    };
    until(&format!("{}: {what}", node.name), PATIENCE, look).await;
}

/// Waits until the status of `node` names exactly these devices as outdated.
async fn names_outdated(node: &Node, names: &[&str]) {
    status_until(node, &format!("{names:?} need an update"), |status| {
        let outdated = status.devices.iter().filter(|it| it.needs_update);
        let reason = status.state.reason.as_deref().unwrap_or_default();
        outdated.map(|it| it.name.as_str()).eq(names.iter().copied())
            && names.iter().all(|name| reason.contains(name) && reason.contains("an update"))
            && (status.state.is == StateWord::NeedsAttention) != names.is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_only_the_host_has_refused_is_named_until_it_connects() {
    let world = World::new();
    let (laptop, mut phone, mut cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.meets("cloud").await;
    phone.stop().await;

    let (key, config) = (Key::of(&phone), NetConfig { protocol: 1, ..NetConfig::default() });
    let (name, seed) = (key.0.clone(), key.1);
    let old = Endpoint::bind(config, Arc::new(key)).unwrap();
    let redial = async {
        loop {
            if let Ok(link) = old.connect(cloud.listen, &name, seed, Expect::Any).await {
                link.closed().await;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    tokio::select! {
        () = redial => {}
        () = names_outdated(&laptop, &["phone"]) => {}
    }
    old.close().await;
    cloud.stop().await;
    cloud.start().await;
    laptop.commit("notes/after", json!({ "n": 1 })).await;
    names_outdated(&laptop, &["phone"]).await;

    phone.start().await;
    phone.hears("notes/after").await;
    names_outdated(&laptop, &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_says_which_side_of_a_refused_connection_needs_an_update() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    phone.stop().await;
    let (older, newer) = ("phone needs an update", "so this device needs an update");
    for (protocol, reason) in [(1, older), (PROTOCOL + 1, newer)] {
        laptop.stop().await;
        let config = NetConfig { protocol, listen: phone.listen, ..NetConfig::default() };
        let other = Endpoint::bind(config, Arc::new(Key::of(&phone))).unwrap();
        laptop.start().await;
        let says =
            |it: &StatusAnswer| it.state.reason.as_ref().is_some_and(|it| it.contains(reason));
        status_until(&laptop, reason, says).await;
        other.close().await;
        drop(other);
        let is_free =
            || async { std::net::UdpSocket::bind(phone.listen).map_err(|it| it.to_string()) };
        until("the port is free", PATIENCE, is_free).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_release_is_refused_and_syncs_after_its_update_if_the_host_is_updated_first() {
    let Some(release) = std::env::var_os(VARIABLE).map(PathBuf::from) else {
        return skip("run by `cargo verify upgrade`");
    };
    let world = World::new();
    let [mut cloud, mut laptop, mut phone, mut ben] = on_release(&world, &release).await;
    update(&mut cloud).await;
    await_output(&laptop, &["status"], "cloud uses another protocol version").await;
    write(&laptop, &[], "old-laptop");
    write(&ben, TRIP, "old-ben");

    update(&mut laptop).await;
    names_outdated(&laptop, &["phone"]).await;
    laptop.is_copied_to("cloud").await;
    await_output(&laptop, &["status"], "Trip: devices of Ana, Ben need an update").await;
    write(&laptop, &[], "new-laptop");
    write(&phone, &[], "old-phone");
    write(&phone, TRIP, "old-phone");
    await_output(&phone, &["status"], "cloud uses another protocol version").await;
    assert!(!run(&phone, &["data", "export"]).contains("new-laptop"));
    assert!(!run(&laptop, &["data", "export"]).contains("old-phone"));

    update(&mut phone).await;
    update(&mut ben).await;
    holds(&[&laptop, &phone], &[], &["before", "new-laptop", "old-laptop", "old-phone"]).await;
    holds(&[&laptop, &phone, &ben], TRIP, &["before", "old-ben", "old-phone"]).await;
    agree(&[&laptop, &phone]).await;
    names_outdated(&laptop, &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_release_is_refused_and_syncs_after_its_update_if_the_host_is_updated_last() {
    let Some(release) = std::env::var_os(VARIABLE).map(PathBuf::from) else {
        return skip("run by `cargo verify upgrade`");
    };
    let world = World::new();
    let [mut cloud, mut laptop, mut phone, mut ben] = on_release(&world, &release).await;
    update(&mut laptop).await;
    names_outdated(&laptop, &["cloud", "phone"]).await;
    write(&laptop, &[], "new-laptop");
    write(&laptop, TRIP, "new-laptop");
    write(&phone, &[], "old-phone");
    update(&mut ben).await;
    await_output(&ben, &["status"], "its cloud peer runs an older version").await;
    write(&ben, TRIP, "new-ben");
    let invitation = run_json(&cloud, &["admin", "invite", "create"]).to_string();
    let invitation = invitation.split('"').find(|it| it.starts_with("rhizome-peer:")).unwrap();
    let refused = ben.command(&["peer", "add", invitation]).output().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("RZ-0210"), "{refused:?}");

    update(&mut phone).await;
    update(&mut cloud).await;
    holds(&[&laptop, &phone], &[], &["before", "new-laptop", "old-phone"]).await;
    holds(&[&laptop, &phone, &ben], TRIP, &["before", "new-ben", "new-laptop"]).await;
    agree(&[&laptop, &phone]).await;
    names_outdated(&laptop, &[]).await;
}

/// A host, Ana's two devices and Ben, who share the space Trip.
async fn on_release(world: &World, release: &Path) -> [Node; 4] {
    let mut pods = [
        world.host("cloud").await,
        world.node("laptop").await,
        world.node("phone").await,
        world.node("ben").await,
    ];
    for pod in &mut pods {
        pod.program = Some(release.to_owned());
        pod.start().await;
    }
    let [cloud, laptop, phone, ben] = &pods;
    laptop.create("Ana", DeviceKind::Laptop).await;
    ben.create("Ben", DeviceKind::Laptop).await;
    add_peer(laptop, cloud).await;
    run(laptop, &["space", "create", "Trip"]);
    link(laptop, phone, DeviceKind::Phone).await;
    let invite = run_json(laptop, &["space", "invite", "Trip"]);
    run(ben, &["space", "join", invite["link"].as_str().unwrap()]);
    write(laptop, &[], "before");
    write(laptop, TRIP, "before");
    holds(&[phone], &[], &["before"]).await;
    holds(&[phone, ben], TRIP, &["before"]).await;
    pods
}

async fn update(pod: &mut Node) {
    pod.stop().await;
    pod.program = None;
    pod.start().await;
}

/// Writes a note with an attachment to the replica that `flags` select.
fn write(pod: &Node, flags: &[&str], name: &str) {
    let vault = tempfile::tempdir().unwrap();
    let vault = vault.path().to_str().unwrap();
    fs::write(format!("{vault}/{name}.md"), format!("![]({name}.png)")).unwrap();
    fs::write(format!("{vault}/{name}.png"), attachment(name)).unwrap();
    run(pod, &[&["import", "markdown", vault, "--yes"], flags].concat());
}

/// Waits until each pod has the notes of these sorted names, with their attachments.
async fn holds(pods: &[&Node], flags: &[&str], names: &[&str]) {
    for pod in pods {
        for name in names {
            await_output(pod, &[&["data", "export"], flags].concat(), name).await;
        }
        await_attachments(pod, flags).await;
        let mut files = written_files(pod, &[flags, &["data", "files", "--to"]].concat());
        files.sort();
        assert!(files.into_iter().eq(names.iter().map(|it| attachment(it))), "{}", pod.name);
        assert_eq!(run_json(pod, &[&["alarm", "list"], flags].concat())["alarms"], json!([]));
    }
}

fn attachment(name: &str) -> Vec<u8> {
    name.repeat(10_000).into_bytes()
}
