//! Invites, roles, removal and leaving.

use super::{admit, eventually, invite, person, reads, refused, run, trip, write};
use crate::support::{World, add_peer};
use serde_json::json;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_people_share_without_ever_being_online_together() {
    let world = World::new();
    let (mut ana, mut ben, cloud) = trip(&world).await;
    let link = invite(&ana, "");
    ana.stop().await;
    let space = run(&ben, &format!("space join {link} --as Benjamin"));
    assert_eq!((&space["name"], &space["role"]), (&json!("Trip"), &json!("writer")));
    assert_eq!(run(&ben, &format!("space join {link}"))["member"], space["member"]);
    reads(&ben, "plan", "Rome").await;
    write(&ben, "plan", "Naples");
    ben.stop().await;

    cloud.cable.cut();
    ana.start().await;
    run(&ana, "data set notes/plan text=Turin --space Trip");
    cloud.cable.mend();
    let names_ben = |data: &serde_json::Value| data.to_string().contains("Benjamin");
    eventually(&ana, "conflict list --space Trip", names_ben).await;
    assert!(names_ben(&run(&ana, "data history notes/plan --space Trip")));
    refused(&ana, "data get notes/plan", 5, "does not exist");
    refused(&ana, "data get notes/x --space Trip", 5, "rhizome data ls notes --space Trip");
    refused(&ana, "device list --space Trip", 2, "--space");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bad_link_is_explained_and_leaves_nothing_behind() {
    let world = World::new();
    let (ana, ben, mut cloud) = trip(&world).await;
    let (expired, revoked) = (invite(&ana, "--expires 3s"), invite(&ana, ""));
    let (used, good) = (invite(&ana, ""), invite(&ana, "--url https://example.org/notes"));
    run(&ana, &format!("space uninvite Trip {revoked}"));
    run(&person(&world, "Cy").await, &format!("space join {used}"));
    tokio::time::sleep(Duration::from_secs(3)).await;
    for (link, reason) in [(expired, "expired"), (revoked, "revoked"), (used, "used")] {
        refused(&ben, &format!("space join {link}"), 4, reason);
    }
    refused(&ben, &format!("space join {}", &good[..good.len() - 4]), 2, "malformed");
    cloud.stop().await;
    refused(&ben, &format!("space join {good}"), 1, "cannot reach");
    assert_eq!(run(&ben, "space list")["spaces"], json!([]));
    assert!(!ben.dir.join("spaces").exists());
    cloud.start().await;
    run(&ben, &format!("space join {good}"));
    reads(&ben, "plan", "Rome").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn roles_change_and_a_removed_member_gets_nothing_new() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    let has_role = async |role: &str| {
        eventually(&ben, "space show Trip", |it| it["role"] == role && it["state"] == "active")
            .await
    };
    run(&ben, &format!("space join {}", invite(&ana, "--role reader")));
    refused(&ben, "data set notes/x a=1 --space Trip", 4, "read");
    refused(&ben, "space invite Trip", 4, "owner");
    run(&ana, "space role Trip Ben writer");
    has_role("writer").await;
    write(&ben, "by", "train");
    reads(&ana, "by", "train").await;
    run(&ana, "space role Trip Ben reader");
    has_role("reader").await;
    write(&ana, "day", "Monday");
    reads(&ben, "day", "Monday").await;
    refused(&ben, "data set notes/x a=1 --space Trip", 4, "read");

    run(&ana, "space remove Trip Ben");
    write(&ana, "gift", "surprise");
    eventually(&ben, "space show Trip", |space| space["state"] == "removed").await;
    refused(&ben, "data get notes/gift --space Trip", 5, "does not exist");
    refused(&ben, "data set notes/x a=1 --space Trip", 4, "or was removed from it");
    reads(&ben, "by", "train").await;

    admit(&ana, &ben);
    reads(&ben, "gift", "surprise").await;
    write(&ben, "by", "bus");
    run(&ben, "space leave Trip");
    assert_eq!(run(&ben, "space list")["spaces"], json!([]));
    eventually(&ana, "space show Trip", |space| space["members"][1].is_null()).await;
    reads(&ana, "by", "bus").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_without_a_host_moves_to_one_that_is_added_later() {
    let world = World::new();
    let (mut ana, ben) = tokio::join!(person(&world, "Ana"), person(&world, "Ben"));
    assert_eq!(run(&ana, "space create Trip")["hosted"], false);
    admit(&ana, &ben);
    write(&ben, "plan", "Rome");
    let mut cloud = world.host("cloud").await;
    cloud.start().await;
    add_peer(&ana, &cloud).await;
    eventually(&cloud, "admin tenant list", |list| {
        list["tenants"].as_array().unwrap().iter().any(|tenant| tenant["connected"] == 2)
    })
    .await;
    run(&ana, "space host Trip");
    ana.stop().await;
    write(&ben, "by", "train");
}
