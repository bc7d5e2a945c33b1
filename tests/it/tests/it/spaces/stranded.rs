//! An owner continues a space from a backup or a phone that does not know the newest member.

use super::{admit, empty, eventually, invite, person, reads, refused, run, write};
use crate::support::{Node, World, add_peer, link};
use rhizome_api::{DeviceKind, Empty, RecoveryKit};

/// The pods after the loss. Ben and Cleo are stopped.
struct Survivors {
    ana: Node,
    ben: Node,
    cleo: Node,
}

/// Cleo joins and writes twice, under a new epoch. Ben's change depends on her first.
async fn late_member(world: &World, ana: &Node, ben: &mut Node) -> Node {
    let mut cleo = person(world, "Cleo").await;
    admit(ana, &cleo);
    eventually(&cleo, "space show Trip", |space| space["warnings"][0].is_null()).await;
    write(&cleo, "seen", "museum");
    reads(ben, "seen", "museum").await;
    write(ben, "reply", "yes");
    ben.stop().await;
    write(&cleo, "unseen", "beach");
    cleo.stop().await;
    cleo
}

async fn words_flag(world: &World, node: &Node) -> String {
    let path = world.dir().join("words");
    std::fs::write(&path, node.ask::<RecoveryKit>(&Empty {}).await.words.expose()).unwrap();
    format!("--words-file {}", path.display())
}

async fn restored_from_backup(world: &World) -> Survivors {
    let (mut cloud, mut ben) = (world.host("cloud").await, world.node("Ben").await);
    let (mut laptop, (), ()) = tokio::join!(person(world, "Ana"), cloud.start(), ben.start());
    ben.create("Ben", DeviceKind::Laptop).await;
    add_peer(&laptop, &cloud).await;
    run(&laptop, "space create Trip");
    write(&laptop, "plan", "Rome");
    admit(&laptop, &ben);
    let (file, words) = (world.dir().join("backup.car"), words_flag(world, &laptop).await);
    let backup = run(&laptop, &format!("backup create {}", file.display()));
    let mut cleo = late_member(world, &laptop, &mut ben).await;
    tokio::join!(laptop.stop(), cloud.stop());
    let mut ana = world.node("new").await;
    // Several dials to the lost host must time out. `continued_on_phone` keeps the default.
    for node in [&mut ana, &mut ben, &mut cleo] {
        node.set_timing("dial_ms=3000");
    }
    ana.start().await;
    run(&ana, &format!("backup restore {} {words} --offline --retire Ana", file.display()));
    run(&ana, &format!("space restore {}", backup["spaces"][0].as_str().unwrap()));
    Survivors { ana, ben, cleo }
}

async fn continued_on_phone(world: &World) -> Survivors {
    let (mut laptop, mut ben, mut ana) =
        tokio::join!(person(world, "Ana"), person(world, "Ben"), empty(world, "phone"));
    let words = words_flag(world, &laptop).await;
    run(&laptop, "space create Trip --local");
    admit(&laptop, &ben);
    write(&laptop, "plan", "Rome");
    link(&laptop, &ana, DeviceKind::Phone).await;
    reads(&ana, "plan", "Rome").await;
    ana.stop().await;
    let cleo = late_member(world, &laptop, &mut ben).await;
    laptop.stop().await;
    ana.start().await;
    run(&ana, &format!("device lost Ana --confirm Ana {words}"));
    eventually(&ana, "space show Trip", |space| space["members"][0]["devices"] == 1).await;
    Survivors { ana, ben, cleo }
}

async fn late_member_returns_first(Survivors { ana, mut ben, mut cleo }: Survivors) {
    cleo.start().await;
    admit(&ana, &cleo);
    for node in [&cleo, &ana] {
        reads(node, "seen", "museum").await;
        reads(node, "unseen", "beach").await;
    }
    ben.start().await;
    admit(&ana, &ben);
    write(&ben, "after", "train");
    reads(&cleo, "after", "train").await;
    assert!(run(&cleo, "quarantine list --space Trip")["entries"][0].is_null());
}

async fn earlier_member_returns_first(Survivors { ana, mut ben, mut cleo }: Survivors) {
    ben.start().await;
    admit(&ana, &ben);
    write(&ben, "after", "train");
    for (id, text) in [("seen", "museum"), ("reply", "yes"), ("after", "train")] {
        reads(&ana, id, text).await;
    }
    assert_eq!(run(&ana, "space show Trip")["members"].as_array().unwrap().len(), 2);

    cleo.start().await;
    let joined = admit(&ana, &cleo);
    assert!(joined["warnings"].to_string().contains("quarantine list --space Trip"), "{joined}");
    let list = "quarantine list --space Trip";
    let listed = eventually(&cleo, list, |list| list["entries"][0]["waiting"] == 1).await;
    assert_eq!(listed["entries"][0]["device"], "Cleo");
    refused(&ana, "data get notes/unseen --space Trip", 5, "does not exist");
    let id = listed["entries"][0]["id"].as_str().unwrap();
    run(&cleo, &format!("quarantine accept {id} --space Trip"));
    reads(&ben, "unseen", "beach").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_late_members_changes_return_after_a_restore() {
    let world = World::new();
    late_member_returns_first(restored_from_backup(&world).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_late_members_changes_return_after_a_lost_laptop() {
    let world = World::new();
    late_member_returns_first(continued_on_phone(&world).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_that_depend_on_a_late_member_sync_after_a_restore() {
    let world = World::new();
    earlier_member_returns_first(restored_from_backup(&world).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_that_depend_on_a_late_member_sync_after_a_lost_laptop() {
    let world = World::new();
    earlier_member_returns_first(continued_on_phone(&world).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_names_a_step_when_a_limit_keeps_changes_blocked() {
    let world = World::new();
    let Survivors { ana, mut ben, .. } = continued_on_phone(&world).await;
    // No invite is left for a placeholder. Ben may connect as soon as he starts.
    let links = [(); rhizome_identity::INVITES_MAX].map(|()| invite(&ana, ""));
    ben.start().await;
    run(&ben, &format!("space join {}", links[0]));
    let step = "space remove Trip Ben";
    eventually(&ana, "status", |status| status.to_string().contains(step)).await;
    run(&ana, step);
    admit(&ana, &ben);
    reads(&ana, "reply", "yes").await;
}
