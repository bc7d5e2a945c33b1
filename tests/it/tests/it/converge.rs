//! Devices that were apart hold the same once they talk again.

use crate::support::{Node, World, add_peer, agree, export, household, laptop_and_phone, link};
use rhizome_api::conflict::{ListRequest, ResolveRequest};
use rhizome_api::text::{EditRequest, Splice};
use rhizome_api::{ConflictList, ConflictResolve, DeviceKind, Durability, TextEdit};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn devices_that_were_apart_hold_the_same_once_they_talk_again() {
    let world = World::new();
    let (laptop, phone, cloud) = household(&world).await;
    // As large as a document may be.
    let text = "written before anybody else was there; ".repeat(26_800);
    laptop.set("notes/early", json!({ "text": text })).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.hears("notes/early").await;
    for n in 0..20 {
        laptop.set(&format!("notes/laptop-{n}"), json!({ "n": n })).await;
        phone.set(&format!("notes/phone-{n}"), json!({ "n": n })).await;
    }
    laptop
        .set(
            "notes/shared",
            json!({ "title": "first", "count": 0, "tags": ["a"], "body": "milk, eggs" }),
        )
        .await;
    phone.hears("notes/shared").await;
    agree(&[&laptop, &phone]).await;

    let cables = [&laptop.cable, &phone.cable, &cloud.cable];
    cables.iter().for_each(|cable| cable.cut());
    edit_apart(&laptop, "laptop", "b").await;
    edit_apart(&phone, "phone", "c").await;
    insert(&laptop, 0, "oat ").await;
    insert(&phone, 10, ", bread").await;
    insert(&phone, 6, "12 ").await;
    assert!(phone.get("notes/apart-laptop").await.is_err(), "the network is not cut");
    assert!(laptop.get("notes/apart-phone").await.is_err(), "the network is not cut");
    let apart = (laptop.hash().await.unwrap(), phone.hash().await.unwrap());
    assert_ne!(apart.0.state_hash, apart.1.state_hash);

    cables.iter().for_each(|cable| cable.mend());
    laptop.hears("notes/apart-phone").await;
    phone.hears("notes/apart-laptop").await;
    laptop.settle(Durability::Committed).await;
    let both = agree(&[&laptop, &phone]).await;
    let (documents, exported) = export(&laptop).await;
    assert_eq!(exported.hash, both.export_hash);
    assert_eq!(documents.len(), 1 + 40 + 1 + 2, "{:?}", documents.keys());
    assert_eq!(phone.get("notes/early").await.unwrap()["text"].as_str(), Some(&*text));
    let shared = laptop.get("notes/shared").await.unwrap();
    assert_eq!(shared["count"], json!(2), "both increments count: {shared}");
    assert_eq!(shared["title"], json!("phone"), "the later edit wins: {shared}");
    assert_eq!(
        shared["body"],
        json!("oat milk, 12 eggs, bread"),
        "edits of a text merge: {shared}"
    );
    let tags = shared["tags"].as_array().unwrap();
    assert!(["a", "b", "c"].iter().all(|tag| tags.contains(&json!(tag))), "{shared}");
    settle_title(&laptop, &phone).await;
}

/// The title that lost is shown on both, and comes back on both.
async fn settle_title(laptop: &Node, phone: &Node) {
    let contested =
        async |node: &Node| node.ask::<ConflictList>(&ListRequest::default()).await.documents;
    let found = contested(phone).await;
    assert_eq!(found, contested(laptop).await);
    let [document] = found.as_slice() else { panic!("{found:?}") };
    let lost = document.lost.iter().find(|lost| lost.field.as_deref() == Some("title")).unwrap();
    assert_eq!((&lost.value, lost.device.as_str()), (&Some(json!("laptop")), "laptop"));
    let take = ResolveRequest {
        path: document.path.clone(),
        take: Some(lost.id.clone()),
        ..ResolveRequest::default()
    };
    phone.ask::<ConflictResolve>(&take).await;
    phone.settle(Durability::Committed).await;
    agree(&[laptop, phone]).await;
    assert_eq!(laptop.get("notes/shared").await.unwrap()["title"], json!("laptop"));
    assert_eq!(contested(laptop).await, []);
}

/// Writes into the text of the shared document.
async fn insert(node: &Node, at: u64, insert: &str) {
    let insert = insert.to_owned();
    let request = EditRequest {
        path: "notes/shared".to_owned(),
        field: "body".to_owned(),
        changes: vec![Splice { at, insert, ..Splice::default() }],
        ..EditRequest::default()
    };
    node.ask::<TextEdit>(&request).await;
}

/// Edits the shared document and writes one of its own.
async fn edit_apart(node: &Node, name: &str, tag: &str) {
    use rhizome_api::DataUpdate;
    use rhizome_api::data::UpdateRequest;
    node.set(&format!("notes/apart-{name}"), json!({ "by": name })).await;
    let fields = [
        ("title", json!(name)),
        ("count", json!({ "$increment": 1 })),
        ("tags", json!({ "$arrayUnion": [tag] })),
    ];
    let fields = fields.map(|(field, value)| (field.to_owned(), value)).into();
    let path = "notes/shared".to_owned();
    node.ask::<DataUpdate>(&UpdateRequest { path, fields, ..UpdateRequest::default() }).await;
}

/// Nothing commits, so only the pod's timer ends the deferral of the phone's view.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_offline_histories_merge_without_a_voter() {
    let world = World::new();
    let (mut laptop, phone) = laptop_and_phone(&world).await;
    let mut tablet = world.node("tablet").await;
    tablet.start().await;
    link(&laptop, &tablet, DeviceKind::Phone).await;
    phone.meets("tablet").await;
    agree(&[&laptop, &phone, &tablet]).await;
    laptop.stop().await;
    let cables = [&phone.cable, &tablet.cable];
    cables.iter().for_each(|cable| cable.cut());
    for (node, writes) in [(&tablet, 64), (&phone, 1024)] {
        for n in (0..writes).step_by(4) {
            let write = || node.set("notes/long", json!({ "n": n }));
            tokio::join!(write(), write(), write(), write());
        }
    }
    cables.iter().for_each(|cable| cable.mend());
    agree(&[&phone, &tablet]).await;
    assert_eq!(tablet.get("notes/long").await.unwrap(), json!({ "n": 1020 }));
    assert_eq!(phone.ask::<ConflictList>(&ListRequest::default()).await.documents.len(), 1);
}
