//! When a device was last heard is true while it is there, and after a crash.

use crate::support::{
    Node, PATIENCE, World, add_peer, household, is_long, laptop_and_phone, until,
};
use rhizome_api::device::Device;
use rhizome_pod::Home;
use serde_json::json;
use std::time::Duration;

/// What a crash may forget.
const FORGOTTEN_MAX: Duration = Duration::from_secs(60);

async fn phone_of(laptop: &Node) -> (Device, u64) {
    let status = laptop.status().await;
    let phone = status.devices.into_iter().find(|device| device.name == "phone").unwrap();
    (phone, status.now_ms)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_is_connected_and_confirms_nothing_is_waited_for_since_the_change() {
    let world = World::new();
    let (laptop, _phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.meets("cloud").await;
    // The link outlasts that by a minute.
    cloud.cable.cut();
    laptop.set("notes/first", json!({})).await;
    let written_ms = laptop.status().await.now_ms;
    tokio::time::sleep(Duration::from_millis(50)).await;
    laptop.set("notes/second", json!({})).await;
    let status = laptop.status().await;
    assert!(status.devices.iter().any(|one| one.name == "cloud" && one.connected));
    let order = status.order.waiting.iter().find(|one| one.what.contains("confirmation")).unwrap();
    assert!((written_ms - 60_000..=written_ms).contains(&order.since_ms), "{status:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_was_heard_a_moment_ago_for_as_long_as_it_is_there() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    laptop.meets("phone").await;
    let (seen, now_ms) = phone_of(&laptop).await;
    let heard = seen.last_heard_ms.expect("it is there");
    assert!(heard.abs_diff(now_ms) < 5_000, "{heard} at {now_ms}");

    let noted = || async {
        let home = Home::open(&laptop.dir).unwrap().identities().unwrap().remove(0);
        let heard = home.meta().unwrap().heard_ms;
        if heard.contains_key(&seen.id) { Ok(()) } else { Err(format!("{heard:?}")) }
    };
    until("it is written down that the phone is there", PATIENCE, noted).await;
    if is_long() {
        tokio::time::sleep(2 * FORGOTTEN_MAX).await;
    }
    let (_, killed_ms) = phone_of(&laptop).await;
    laptop.kill();
    phone.kill();
    laptop.start().await;
    let (seen, _) = phone_of(&laptop).await;
    let heard = seen.last_heard_ms.expect("it was there");
    assert!(!seen.connected && heard + (FORGOTTEN_MAX.as_millis() as u64) > killed_ms, "{seen:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_the_system_ends_takes_its_leave() {
    let world = World::new();
    let (laptop, mut phone) = laptop_and_phone(&world).await;
    laptop.meets("phone").await;
    phone.terminate();
    assert!(phone.end().await.success());
    // Who is only missed is missed after a minute.
    let gone = || async {
        let (seen, _) = phone_of(&laptop).await;
        if seen.connected { Err(format!("{seen:?}")) } else { Ok(()) }
    };
    until("the phone is known to be gone", Duration::from_secs(10), gone).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pending_dial_does_not_replace_the_connection_of_a_returning_device() {
    let world = World::new();
    let (laptop, mut phone) = laptop_and_phone(&world).await;
    laptop.meets("phone").await;
    phone.stop().await;
    phone.cable.cut();
    let dropped = phone.cable.counts().dropped_datagrams;
    let dialling = || async {
        let counts = phone.cable.counts();
        if counts.dropped_datagrams > dropped { Ok(()) } else { Err(format!("{counts:?}")) }
    };
    until("the laptop dials", PATIENCE, dialling).await;
    phone.start().await;
    laptop.meets("phone").await;
    let before = phone.cable.counts().down_bytes;
    phone.cable.mend();
    // A pending handshake would be retransmitted in this time, and get at least a full datagram.
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert!(phone.cable.counts().down_bytes - before < 1_200, "{:?}", phone.cable.counts());
    laptop.meets("phone").await;
}
