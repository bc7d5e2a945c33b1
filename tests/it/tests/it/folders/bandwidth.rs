//! The settings `upload_bandwidth` and `download_bandwidth`.

use super::cache::noise;
use super::harness::Device;
use crate::support::{World, laptop_and_phone};
use serde_json::json;
use std::time::{Duration, Instant};

/// Restarts the laptop with a limit, and returns it with an unlimited device of the same folder.
async fn limited_pair(world: &World, setting: &str, rate: &str) -> (Device, Device) {
    let (laptop, phone) = laptop_and_phone(world).await;
    let (mut laptop, phone) = (Device::new(world, laptop), Device::new(world, phone));
    laptop.attempt(&["config", "set", setting, rate]).unwrap();
    laptop.stop().await;
    laptop.start().await;
    laptop.add(&[]);
    phone.join(&[]).await;
    (laptop, phone)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_limited_transfer_completes_and_is_no_faster_than_the_limit() {
    let transfer = async |setting: &str| {
        let world = World::new();
        let (laptop, phone) = limited_pair(&world, setting, "200kB").await;
        let (from, to) =
            if setting == "upload_bandwidth" { (&laptop, &phone) } else { (&phone, &laptop) };
        let (contents, since) = (noise(1, 1_700_000), Instant::now());
        from.files.write("film", &contents);
        to.files.receives("film", &contents).await;
        assert!(since.elapsed() >= Duration::from_secs(8), "{setting}: {:?}", since.elapsed());
    };
    tokio::join!(transfer("upload_bandwidth"), transfer("download_bandwidth"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_overtakes_a_limited_download_that_fills_the_stream_window() {
    let world = World::new();
    let (laptop, phone) = limited_pair(&world, "download_bandwidth", "64KiB").await;
    assert_eq!(
        laptop.attempt(&["config", "set", "upload_bandwidth", "1kB"]).unwrap_err()["exit"],
        2
    );
    phone.files.write("film", noise(2, 12_000_000));
    phone.folder(&["wait"]);
    for round in 0..3 {
        let path = format!("lists/{round}");
        phone.set(&path, json!({ "milk": 1 })).await;
        laptop.hears(&path).await;
    }
    assert!(!laptop.files.path("film").exists());
}
