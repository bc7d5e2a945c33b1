//! A device that held data of its own joins, and its documents come along; one that was removed
//! finds them set aside.

use crate::support::{
    PATIENCE, World, add_peer, agree, begin_join, export, household, laptop_and_phone, link,
    show_code, until,
};
use rhizome_api::device::LostRequest;
use rhizome_api::status::StateWord;
use rhizome_api::{DeviceKind, DeviceLost, Durability, Problem};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_joins_brings_its_own_documents_along() {
    let world = World::new();
    let (laptop, mut phone, cloud) = household(&world).await;
    phone.create("Earlier", DeviceKind::Phone).await;
    for n in 0..15 {
        laptop.set(&format!("notes/laptop-{n}"), json!({ "n": n })).await;
        phone.set(&format!("notes/phone-{n}"), json!({ "n": n })).await;
        phone.set(&format!("notes/phone-{n}"), json!({ "n": n, "again": true })).await;
    }
    laptop.set("notes/both", json!({ "laptop": 1, "same": "laptop" })).await;
    phone.set("notes/both", json!({ "phone": 2, "same": "phone" })).await;
    let earlier = phone.status().await.identity.unwrap().id;
    add_peer(&laptop, &cloud).await;

    let joined = link(&laptop, &phone, DeviceKind::Phone).await;
    assert_eq!(joined.adopted, 16, "{joined:?}");
    let now = phone.status().await.identity.unwrap().id;
    assert_ne!(now, earlier);
    assert_eq!(now, laptop.status().await.identity.unwrap().id);
    laptop.hears("notes/phone-14").await;
    phone.hears("notes/laptop-14").await;
    laptop.settle(Durability::Committed).await;
    phone.settle(Durability::Committed).await;
    agree(&[&laptop, &phone]).await;
    let (documents, _) = export(&laptop).await;
    assert_eq!(documents.len(), 31, "{:?}", documents.keys());
    for n in 0..15 {
        let found = laptop.get(&format!("notes/phone-{n}")).await.unwrap();
        assert_eq!(found, json!({ "n": n, "again": true }));
    }
    let both = laptop.get("notes/both").await.unwrap();
    assert_eq!(both["same"], json!("phone"), "the later edit wins: {both}");

    // What it writes now goes to the identity it joined, also after it started anew.
    phone.stop().await;
    phone.start().await;
    phone.set("notes/phone-later", json!({ "n": 99 })).await;
    laptop.hears("notes/phone-later").await;
    agree(&[&laptop, &phone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_belongs_is_told_so_before_it_is_let_in_again() {
    let world = World::new();
    let (laptop, phone) = laptop_and_phone(&world).await;
    let (_shown, code) = show_code(&laptop).await.unwrap();
    let mut joining = begin_join(&phone, code, DeviceKind::Phone).await.unwrap();
    let refused = joining.event().await.expect_err("it shows no digits");
    assert_eq!(refused.id, Problem::EXISTS.id, "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cloud_peer_is_not_let_in_to_read_whom_it_hosts() {
    let world = World::new();
    let (laptop, _phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    let (_shown, code) = show_code(&laptop).await.unwrap();
    let mut joining = begin_join(&cloud, code, DeviceKind::Desktop).await.unwrap();
    let refused = joining.event().await.expect_err("it shows no digits");
    assert!(refused.message.contains("encrypted copy"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_device_links_again_with_new_keys_and_loses_nothing() {
    let world = World::new();
    let (laptop, phone, _cloud) = household(&world).await;
    let first = link(&laptop, &phone, DeviceKind::Phone).await;
    laptop.set("notes/one", json!({ "n": 1 })).await;
    phone.hears("notes/one").await;
    phone.settle(Durability::Committed).await;
    let cables = [&laptop.cable, &phone.cable];
    cables.iter().for_each(|cable| cable.cut());
    phone.set("notes/late", json!({ "n": 2 })).await;
    let (device, confirm) = ("phone".to_owned(), Some("phone".to_owned()));
    laptop.ask::<DeviceLost>(&LostRequest { device, confirm, ..LostRequest::default() }).await;
    cables.iter().for_each(|cable| cable.mend());
    let told = || async {
        let state = phone.status().await.state;
        if state.is == StateWord::NeedsAttention { Ok(()) } else { Err(format!("{state:?}")) }
    };
    until("the phone knows that it is out", PATIENCE, told).await;

    let again = link(&laptop, &phone, DeviceKind::Phone).await;
    assert_ne!(again.device.id, first.device.id, "a removed device never returns");
    phone.hears("notes/one").await;
    phone.commit("notes/back", json!({ "n": 3 })).await;
    laptop.hears("notes/back").await;
    agree(&[&laptop, &phone]).await;

    // What it wrote after its removal came along, and counts nowhere.
    assert_eq!(again.quarantined, 1);
    for node in [&laptop, &phone] {
        assert!(node.get("notes/late").await.is_err(), "{}", node.name);
    }
}
