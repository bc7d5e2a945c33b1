//! Changing provider keeps everything, including data that only the old host has.

use crate::collection::{assert_attachment, forget, import, restore};
use crate::quota::limit;
use crate::spaces::{admit, empty, person, reads, refused, run, write};
use crate::support::{Node, PATIENCE, World, add_peer, household, link, three_that_order, until};
use rhizome_api::{DeviceKind, Durability, Empty, SnapshotCreate, SnapshotList};
use serde_json::json;

pub async fn host(world: &World, name: &str) -> Node {
    let mut host = world.host(name).await;
    std::fs::create_dir_all(&host.dir).unwrap();
    std::fs::write(host.dir.join("config.toml"), "[pod]\nbrowsers = '127.0.0.1:0'\n").unwrap();
    host.start().await;
    host
}

fn move_command(to: &Node, quota: &str) -> String {
    let invitation = run(to, &format!("admin invite create --quota {quota}"));
    format!("peer move {}", invitation["url"].as_str().unwrap())
}

async fn hosts(node: &Node) -> Vec<String> {
    node.devices().await.into_iter().filter(|it| !it.trusted).map(|it| it.name).collect()
}

async fn is_pinned(node: &Node, checkpoint: &str, host: &str) {
    let look = async || {
        let all = node.ask::<SnapshotList>(&Empty {}).await.snapshots;
        let found = all.iter().any(|it| it.id == checkpoint && it.pinned_by == [host]);
        found.then_some(()).ok_or(format!("{all:?}"))
    };
    until("the host has the checkpoint", PATIENCE, look).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_move_resumes_and_the_new_host_restores_everything() {
    let world = World::new();
    let (mut laptop, mut phone, mut old) = household(&world).await;
    let (new, fresh) = tokio::join!(host(&world, "new"), empty(&world, "fresh"));
    let command = move_command(&new, "1MiB");
    refused(&laptop, &command, 6, "no other cloud peer");
    link(&laptop, &phone, DeviceKind::Phone).await;
    add_peer(&laptop, &old).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.commit("notes/early", json!({ "n": 1 })).await;
    phone.meets("cloud").await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.prune(false).await;
    laptop.stop().await;
    // The laptop now lacks the early history, this attachment and this checkpoint.
    let (note, picture) = import(&world, &phone, "trip", 2 << 20).await;
    phone.settle(Durability::Committed).await;
    let checkpoint = phone.ask::<SnapshotCreate>(&Empty {}).await.snapshot.id;
    is_pinned(&phone, &checkpoint, "cloud").await;
    phone.is_copied_to("cloud").await;
    phone.stop().await;
    laptop.start().await;

    refused(&laptop, &command, 10, "cloud was not removed: the data does not fit the quota");
    laptop.kill();
    laptop.start().await;
    laptop.commit("notes/between", json!({ "n": 2 })).await;
    assert_eq!(hosts(&laptop).await, ["cloud", "cloud-2"]);
    limit(&new, 1 << 30).await;
    let moved = run(&laptop, &command);
    assert_eq!(
        (&moved["offline_devices"], &moved["left_behind"]),
        (&json!(["phone"]), &json!([])),
        "{moved}"
    );
    assert_eq!(hosts(&laptop).await, ["cloud-2"]);
    is_pinned(&laptop, &checkpoint, "cloud-2").await;
    laptop.commit("notes/late", json!({ "n": 3 })).await;
    laptop.is_copied_to("cloud-2").await;

    laptop.stop().await;
    phone.start().await;
    phone.hears("notes/late").await;
    phone.stop().await;
    // As if the phone had learned of the removal before the new address.
    let home = rhizome_pod::Home::open(&phone.dir).unwrap().identities().unwrap().remove(0);
    let address = new.cable.local_addr().to_string();
    home.change_meta(|meta| meta.addresses.retain(|_, known| !known.contains(&address))).unwrap();
    phone.start().await;
    phone.meets("cloud-2").await;
    phone.stop().await;
    old.stop().await;
    laptop.start().await;
    run(&laptop, "device rename cloud-2 cloud");
    restore(laptop, &new, &fresh).await;
    assert_attachment(&fresh, &note, &picture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn spaces_and_the_handle_move_along() {
    let world = World::new();
    let (mut old, new) = tokio::join!(host(&world, "old"), host(&world, "new"));
    let (mut ana, mut ben) = tokio::join!(person(&world, "Ana"), person(&world, "Ben"));
    add_peer(&ana, &old).await;
    run(&ana, "space create Trip");
    admit(&ana, &ben);
    write(&ben, "plan", "Rome");
    let handle = run(&ana, "space handle ana")["handle"].take();
    run(&ben, "space create Club");
    run(&ben, &format!("space invite Club --to {}", handle.as_str().unwrap()));
    ben.stop().await;

    let command = move_command(&new, "1GiB");
    refused(&ana, &command, 6, "its inbox has invites");
    let invite = run(&ana, "space inbox")["items"][0]["id"].take();
    run(&ana, &format!("space dismiss {}", invite.as_str().unwrap()));
    let site = world.dir().join("blog");
    std::fs::create_dir(&site).unwrap();
    std::fs::write(site.join("index.html"), "Hello").unwrap();
    run(&ana, &format!("site publish {} --peer cloud", site.display()));
    refused(&ana, &command, 6, "site blog is published");
    run(&ana, "site unpublish blog");
    run(&ana, &format!("site publish {} --peer cloud-2", site.display()));
    let moved = run(&ana, &command);
    assert!(moved["handle"].is_string() && moved["handle"] != handle, "{moved}");
    write(&ana, "plan", "Oslo");
    ana.stop().await;
    ben.start().await;
    reads(&ben, "plan", "Oslo").await;
    old.stop().await;
    write(&ben, "plan", "Riga");
    run(&ben, &format!("space invite Club --to {}", moved["handle"].as_str().unwrap()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_that_cannot_be_copied_stays_behind_only_with_force() {
    let world = World::new();
    let (laptop, fresh, old) = household(&world).await;
    laptop.commit("notes/1", json!({ "n": 1 })).await;
    forget(&laptop).await;
    add_peer(&laptop, &old).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.commit("notes/2", json!({ "n": 2 })).await;
    let checkpoint = laptop.ask::<SnapshotCreate>(&Empty {}).await.snapshot.id;
    is_pinned(&laptop, &checkpoint, "cloud").await;
    laptop.prune(false).await;

    let new = host(&world, "new").await;
    let command = move_command(&new, "1GiB");
    refused(&laptop, &command, 6, "history from before");
    run(&laptop, &format!("{command} --force"));
    run(&laptop, "device rename cloud-2 cloud");
    restore(laptop, &new, &fresh).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_new_host_replaces_the_old_one_among_three_voters() {
    let world = World::new();
    let ((laptop, desk, mut old), new) =
        tokio::join!(three_that_order(&world), host(&world, "new"));
    desk.commit("notes/before", json!({ "n": 1 })).await;
    run(&laptop, &move_command(&new, "1GiB"));
    old.stop().await;
    laptop.ordered_by(&["cloud-2", "desk", "laptop"]).await;
    desk.commit("notes/after", json!({ "n": 2 })).await;
    desk.is_copied_to("cloud-2").await;
    assert_eq!(laptop.hears("notes/after").await, json!({ "n": 2 }));
}
