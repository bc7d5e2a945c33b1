//! A pod's folder is copied to a new computer, or put back.

use super::{link_with, names, until_warned, warning};
use crate::spaces::{admit, eventually, reads, refused, run, trip, write};
use crate::support::folder::{files, lay_out, put_back};
use crate::support::{World, agree, laptop_and_phone};
use rhizome_api::safety::SafetyLevel;
use rhizome_api::status::{Finding, StateWord};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_beside_its_original_warns_and_gets_its_own_keys() {
    let world = World::new();
    let (mut ana, ben, _cloud) = trip(&world).await;
    admit(&ana, &ben);
    ana.stop().await;
    let mut copy = world.node("copy").await;
    lay_out(&copy.dir, &files(&ana.dir));
    copy.start().await;
    until_warned(&copy, "copied").await;
    copy.commit("notes/copy", json!({})).await;
    copy.stop().await;
    ana.start().await;
    ana.commit("notes/original", json!({})).await;
    assert_eq!(warning(&ana, "copied").await, None);
    copy.start().await;
    until_warned(&copy, Finding::SHARED_KEY).await;
    assert_ne!(copy.status().await.safety.unwrap().level, SafetyLevel::Safe);

    link_with((&ana, ""), (&copy, "--new-computer")).await;
    assert_eq!(names(&copy).await, ["Ana", "cloud", "copy"]);
    for what in ["copied", Finding::SHARED_KEY] {
        assert_eq!(warning(&copy, what).await, None);
    }
    eventually(&ben, "space show Trip", |space| space["members"][0]["devices"] == 2).await;
    for (node, other) in [(&ana, &copy), (&copy, &ana)] {
        node.commit(&format!("after/{}", node.name), json!({})).await;
        other.hears(&format!("after/{}", node.name)).await;
        reads(node, "plan", "Rome").await;
        write(node, &node.name, "here");
        reads(other, &node.name, "here").await;
    }
    agree(&[&ana, &copy]).await;
    ana.get("notes/copy").await.unwrap();

    run(&ana, "device lost copy --confirm copy");
    ana.commit("notes/alone", json!({})).await;
    eventually(&ben, "space show Trip", |space| space["members"][0]["devices"] == 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_folder_is_no_twin_and_asks_only_once() {
    let world = World::new();
    let (_laptop, mut phone) = laptop_and_phone(&world).await;
    phone.stop().await;
    let backup = files(&phone.dir);
    phone.start().await;
    phone.commit("notes/since", json!({})).await;
    phone.stop().await;
    crate::put_back::restore_files(&phone, &backup);
    phone.start().await;
    phone.hears("notes/since").await;
    phone.commit("notes/after", json!({})).await;
    assert_eq!(warning(&phone, Finding::SHARED_KEY).await, None);
    until_warned(&phone, "copied").await;
    run(&phone, "device restored");
    phone.stop().await;
    phone.start().await;
    assert_eq!(warning(&phone, "copied").await, None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repaired_rollback_is_a_notice_that_can_be_dismissed() {
    let world = World::new();
    let (laptop, mut phone) = laptop_and_phone(&world).await;
    phone.commit("notes/before", json!({})).await;
    phone.stop().await;
    let image = files(&phone.dir);
    phone.start().await;
    phone.commit("notes/since", json!({})).await;
    phone.stop().await;
    put_back(&phone, &image);
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.cut());
    phone.start().await;
    phone.set("notes/alone", json!({})).await;
    phone.set("notes/more", json!({})).await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.mend());
    laptop.hears("notes/more").await;

    assert!(until_warned(&laptop, "rollback").await.detail.starts_with("phone wrote"));
    eventually(&laptop, "status", |status| status["safety"]["level"] == "safe").await;
    assert_ne!(laptop.status().await.state.is, StateWord::NeedsAttention);
    refused(&laptop, "alarm dismiss xyz", 5, "alarm list");
    let alarm = run(&laptop, "alarm list")["alarms"][0].take();
    assert_eq!(alarm["repaired"], true);
    run(&laptop, &format!("alarm dismiss {}", alarm["id"].as_str().unwrap()));
    assert_eq!(warning(&laptop, "rollback").await, None);
    assert_eq!(run(&laptop, "alarm list")["alarms"][0], alarm, "the evidence stays");
}
