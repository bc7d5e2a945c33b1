//! A lost host is replaced at the same address.

use super::names;
use crate::spaces::{reads, refused, run, write};
use crate::support::{Node, World, agree, three_that_order};
use serde_json::json;

/// Erases the host, and returns an invitation of the one that takes its address.
async fn reinstall(cloud: &mut Node) -> String {
    cloud.kill();
    std::fs::remove_dir_all(&cloud.dir).unwrap();
    cloud.start().await;
    run(cloud, "admin invite create")["url"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_computer_that_was_off_follows_a_replaced_host_without_a_command() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = three_that_order(&world).await;
    run(&laptop, "space create Trip");
    write(&laptop, "plan", "Rome");
    reads(&desk, "plan", "Rome").await;
    refused(&laptop, "device replace cloud", 6, "peer move");
    [&laptop.cable, &desk.cable].iter().for_each(|cable| cable.cut());
    desk.stop().await;
    let invitation = reinstall(&mut cloud).await;

    let replaced = run(&laptop, &format!("peer add {invitation} --replace cloud"));
    assert_eq!([&replaced["committed"], &replaced["unfinished"]], [&json!(true), &json!([])]);
    laptop.commit("notes/meanwhile", json!({})).await;
    write(&laptop, "by", "train");
    laptop.is_copied_to("cloud-2").await;
    // No hole can be punched to a computer that is off, so only the host can tell the desktop.
    laptop.ordered_by(&["cloud-2"]).await;
    laptop.stop().await;

    desk.start().await;
    desk.hears("notes/meanwhile").await;
    desk.commit("notes/desk", json!({})).await;
    assert_eq!(names(&desk).await, ["cloud-2", "desk", "laptop"]);
    reads(&desk, "by", "train").await;
    write(&desk, "day", "Monday");
    laptop.start().await;
    agree(&[&laptop, &desk]).await;
}
