//! Recovery from a lost, replaced or rolled-back host, by the step that `status` names.

use super::{admit, empty, eventually, invite, person, reads, refused, run, trip, write};
use crate::peer_move::host;
use crate::support::folder::{files, put_back};
use crate::support::{Node, World, add_peer, link, rhizome};
use rhizome_api::DeviceKind;
use serde_json::Value as Json;
use tokio::task::block_in_place;

/// The actions of the warnings about spaces.
fn steps(status: &Json) -> Vec<&str> {
    let warnings = status["warnings"].as_array().into_iter().flatten();
    warnings.filter(|it| it["what"] == "space").filter_map(|it| it["action"].as_str()).collect()
}

pub(super) async fn is_advised(node: &Node, step: &str) {
    eventually(node, "status", |status| steps(status).iter().any(|it| it.ends_with(step))).await;
}

async fn follow_advice(node: &Node, line: &str) -> Json {
    is_advised(node, &format!("rhizome {line}")).await;
    run(node, line)
}

/// Both members sync and have no warnings, and the host confirms changes without the owner.
async fn has_recovered(ana: &mut Node, ben: &Node) {
    write(ana, "after", "Ana");
    reads(ben, "after", "Ana").await;
    for node in [&*ana, ben] {
        eventually(node, "status", |status| steps(status).is_empty()).await;
    }
    ana.stop().await;
    write(ben, "after", "Ben");
}

/// The exit code and everything that a command prints for a person.
pub(super) fn printed(node: &Node, line: &str) -> (Option<i32>, String) {
    let words = Vec::from_iter(line.split(' '));
    let output = block_in_place(|| rhizome(&node.dir, &words).output().unwrap());
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Rolls the host back past a change of `recent`, and has it confirm one of `stale` instead.
async fn fork(recent: &mut Node, stale: &mut Node, cloud: &mut Node) {
    write(recent, "before", "recent");
    reads(stale, "before", "recent").await;
    tokio::join!(stale.stop(), cloud.stop());
    let image = files(&cloud.dir);
    cloud.start().await;
    write(recent, "recent", "kept");
    tokio::join!(recent.stop(), cloud.stop());
    put_back(cloud, &image);
    cloud.start().await;
    stale.start().await;
    write(stale, "stale", "kept");
    recent.start().await;
}

fn back_up(world: &World, cloud: &Node) -> String {
    let folder = world.dir().join("backups").display().to_string();
    run(cloud, &format!("admin backup create --to {folder}"));
    folder
}

async fn restore(cloud: &mut Node, backup: &str) {
    cloud.stop().await;
    std::fs::remove_dir_all(&cloud.dir).unwrap();
    run(cloud, &format!("admin backup restore {backup}"));
    cloud.start().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reform_merges_the_histories_of_a_rolled_back_host() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    fork(&mut ana, &mut ben, &mut cloud).await;

    let list = eventually(&ana, "alarm list", |list| list["alarms"][0]["space"] == "Trip").await;
    for line in ["alarm list", "alarm list --space Trip", "space show Trip"] {
        let (_, text) = printed(&ana, line);
        assert!(text.contains("rhizome space reform Trip"), "{line}: {text}");
        assert!(!text.contains("cluster reform") && !text.contains("device lost"), "{text}");
    }
    let (id, proof) = (list["alarms"][0]["id"].as_str().unwrap(), world.dir().join("proof"));
    run(&ana, &format!("alarm export {id} {}", proof.display()));
    refused(&ana, "cluster reform --space Trip", 2, "rhizome space reform Trip");
    refused(&ana, "space host Trip", 6, "rhizome space reform Trip");

    assert_eq!(follow_advice(&ana, "space reform Trip").await["hosted"], true);
    reads(&ana, "stale", "kept").await;
    reads(&ben, "recent", "kept").await;
    assert!(run(&ana, "alarm list")["alarms"][0]["action"].is_null());
    has_recovered(&mut ana, &ben).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_on_the_lost_history_is_told_what_to_ask_an_owner() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    fork(&mut ben, &mut ana, &mut cloud).await;
    is_advised(&ben, "ask an owner to run: rhizome space reform Trip --anyway").await;
    refused(&ben, "space reform Trip", 4, "owner");
    run(&ana, "space reform Trip --anyway");
    reads(&ana, "recent", "kept").await;
    reads(&ben, "stale", "kept").await;
    has_recovered(&mut ana, &ben).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_moves_from_a_lost_cloud_peer_to_its_replacement() {
    let world = World::new();
    let (mut ana, ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    let (mut phone, new) = tokio::join!(empty(&world, "phone"), host(&world, "new"));
    link(&ben, &phone, DeviceKind::Phone).await;
    reads(&phone, "plan", "Rome").await;
    let unused = invite(&ana, "");
    cloud.stop().await;
    run(&ben, "data set notes/by text=train --space Trip");
    let (exit, text) = printed(&ana, &format!("space uninvite Trip {unused}"));
    assert!(exit == Some(7) && !text.contains("Revoked"), "{text}");

    add_peer(&ana, &new).await;
    refused(&ana, "space host Trip", 6, "rhizome space reform Trip");
    let removal = run(&ana, "peer remove cloud");
    assert!(removal["cautions"].to_string().contains("space Trip"), "{removal}");
    assert_eq!(follow_advice(&ana, "space reform Trip").await["hosted"], true);

    is_advised(&ben, "rhizome space join 'LINK'").await;
    admit(&ana, &ben);
    reads(&ana, "by", "train").await;
    // One link is enough for all of a member's devices.
    reads(&phone, "by", "train").await;
    phone.stop().await;
    has_recovered(&mut ana, &ben).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_follow_a_space_away_from_a_removed_peer_that_still_runs() {
    let world = World::new();
    let (mut ana, ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    let new = host(&world, "new").await;
    add_peer(&ana, &new).await;
    let removal = run(&ana, "device lost cloud --confirm cloud");
    assert!(removal["cautions"].to_string().contains("space Trip"), "{removal}");
    follow_advice(&ana, "space host Trip").await;
    write(&ana, "by", "train");
    reads(&ben, "by", "train").await;
    cloud.stop().await;
    has_recovered(&mut ana, &ben).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_follow_a_host_that_was_set_up_again_at_its_address() {
    let world = World::new();
    let (mut ana, ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    cloud.stop().await;
    std::fs::remove_dir_all(&cloud.dir).unwrap();
    cloud.start().await;
    run(&ana, "peer remove cloud");
    add_peer(&ana, &cloud).await;
    assert_eq!(follow_advice(&ana, "space host Trip").await["hosted"], true);
    has_recovered(&mut ana, &ben).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_that_is_newer_than_the_hosts_backup_is_hosted_again() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) =
        tokio::join!(person(&world, "Ana"), person(&world, "Ben"), host(&world, "cloud"));
    add_peer(&ana, &cloud).await;
    let backup = back_up(&world, &cloud);
    run(&ana, "space create Trip");
    admit(&ana, &ben);
    // The empty host must not sign this change's position a second time.
    ana.stop().await;
    write(&ben, "by", "train");
    restore(&mut cloud, &backup).await;
    is_advised(&ben, "rhizome space join 'LINK'").await;
    ben.stop().await;

    ana.start().await;
    follow_advice(&ana, "space host Trip").await;
    write(&ana, "plan", "Rome");
    ben.start().await;
    reads(&ana, "by", "train").await;
    has_recovered(&mut ana, &ben).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reform_ends_a_restored_hosts_wait_for_an_absent_member() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    ben.stop().await;
    let backup = back_up(&world, &cloud);
    restore(&mut cloud, &backup).await;
    run(&ana, "data set notes/by text=train --space Trip");
    eventually(&ana, "space show Trip", |it| it.to_string().contains("not confirming")).await;
    follow_advice(&ana, "space reform Trip").await;
    // A new connection must not return the vote to the waiting host.
    ana.stop().await;
    ana.start().await;
    eventually(&ana, "space show Trip", |space| space["connected"] == true).await;
    write(&ana, "by", "bus");
    ben.start().await;
    reads(&ben, "by", "bus").await;
    run(&ana, "space host Trip");
    has_recovered(&mut ana, &ben).await;
}
