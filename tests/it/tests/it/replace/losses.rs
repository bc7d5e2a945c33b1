//! Data that the old device has not sent yet stops a replacement.

use super::{names, words_flag};
use crate::checkpoint_sync::{VERSIONS, link_slowly, versions, write_history};
use crate::folders::cache::{evicts_all, hosted};
use crate::spaces::{empty, eventually, refused, run};
use crate::support::{World, laptop_and_phone, link, lone_laptop, random};
use data_encoding::BASE64;
use rhizome_api::DeviceKind;
use serde_json::{Value as Json, json};
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use tokio::task::block_in_place;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_only_holder_of_the_history_stays_until_it_has_sent_it() {
    let world = World::new();
    let (laptop, new) = (lone_laptop(&world).await, empty(&world, "new").await);
    write_history(&laptop).await;
    let words = words_flag(&world, &laptop).await;
    link_slowly(&laptop, &new, &[]).await;
    let plan = run(&new, "device replace laptop --dry-run");
    assert!(plan["losses"].to_string().contains("older versions"), "{plan}");

    [&laptop, &new].iter().for_each(|it| it.cable.rate(2_000_000));
    let replaced = run(&new, &format!("device replace laptop {words}"));
    assert_eq!([&replaced["done"], &replaced["losses"]], [&json!(true), &json!([])]);
    assert_eq!(versions(&new).await, VERSIONS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missing_old_version_stops_a_replacement_until_the_old_device_answers() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    laptop.files.write("plan", "first");
    laptop.add(&[]);
    evicts_all(&laptop).await;
    laptop.files.write("plan", "the second");
    evicts_all(&laptop).await;
    cloud.stop().await;
    laptop.stop().await;
    laptop.start().await;
    run(&laptop, "peer remove cloud");
    eventually(&laptop, "status", |it| it["storage"]["attachments_missing"] == 1).await;
    let mut phone = empty(&world, "phone").await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.stop().await;

    let is_offline = |plan: &Json| plan["device"]["connected"] == false;
    eventually(&laptop, "device replace phone --dry-run", is_offline).await;
    refused(&laptop, "device replace phone", 6, "lacks 1 file");

    laptop.stop().await;
    laptop.set_timing("stall_ms=3000");
    laptop.start().await;
    phone.start().await;
    laptop.meets("phone").await;
    let replaced = run(&laptop, "device replace phone");
    assert_eq!([&replaced["done"], &replaced["losses"]], [&json!(true), &json!([])]);
    assert!(replaced["cautions"].to_string().contains("only old versions"), "{replaced}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_disconnects_while_it_sends_is_not_removed() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    laptop.stop().await;
    for n in 0..32 {
        let noise = BASE64.encode(&random::<48_000>());
        phone.set(&format!("notes/{n}"), json!({ "noise": noise })).await;
    }
    [&laptop, &phone].iter().for_each(|it| it.cable.rate(30_000));
    laptop.set_timing("stall_ms=6000");
    laptop.start().await;
    let plan = "device replace phone --dry-run";
    let is_sending = |it: &Json| it["risks"] == json!([]) && it["losses"] != json!([]);
    eventually(&laptop, plan, is_sending).await;

    let mut command = laptop.command(&["--yes", "device", "replace", "phone"]);
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    block_in_place(|| lines.find(|line| line.contains("Waiting for any data"))).unwrap();
    eventually(&laptop, plan, is_sending).await;
    phone.stop().await;
    eventually(&laptop, plan, |it| it["risks"] != json!([])).await;

    // It names the changes, or the risk if the phone left before they were counted.
    let printed = block_in_place(|| Vec::from_iter(lines).join("\n"));
    assert_eq!(child.wait().unwrap().code(), Some(6), "{printed}");
    assert!(printed.contains("lacks") || printed.contains("unsent data"), "{printed}");
    assert_eq!(names(&laptop).await, ["laptop", "phone"]);
}
