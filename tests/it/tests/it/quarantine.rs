//! A phone that was removed while it was offline kept writing. Found again and linked again, it
//! brings that along: every device shows it, none counts it, and a person decides about it.

use crate::support::{Node, PATIENCE, World, agree, laptop_and_phone, link, until};
use rhizome_api::data::{HistoryRequest, Merge, SetRequest};
use rhizome_api::device::LostRequest;
use rhizome_api::quarantine::{
    AcceptRequest, DiscardRequest, Entry, ListRequest, ShowAnswer, ShowRequest,
};
use rhizome_api::status::{DoctorRequest, StateWord};
use rhizome_api::{
    ConflictList, DataHistory, DataSet, DeviceKind, DeviceLost, Doctor, Durability, Problem,
    QuarantineAccept, QuarantineDiscard, QuarantineList, QuarantineShow,
};
use serde_json::json;

const TODO: &str = "org.example.todo";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_removed_phone_wrote_is_shown_and_comes_back_if_it_is_wanted() {
    let world = World::new();
    let (mut laptop, mut phone) = (world.node("laptop").await, world.node("phone").await);
    let mut tablet = world.node("tablet").await;
    for node in [&mut laptop, &mut phone, &mut tablet] {
        node.start().await;
    }
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    link(&laptop, &tablet, DeviceKind::Phone).await;
    laptop.commit("notes/list", json!({ "title": "Milk", "count": 1 })).await;
    phone.hears("notes/list").await;

    phone.kill();
    lose_phone(&laptop).await;
    laptop.kill();
    tablet.kill();
    phone.start().await;
    write_offline(&phone).await;
    laptop.start().await;
    tablet.start().await;
    phone.start_over(&laptop).await;

    let [notes, todos] = waiting(&laptop, 2).await.try_into().unwrap();
    assert_eq!((notes.device.as_str(), notes.waiting, notes.documents), ("phone", 3, 2));
    assert_eq!((todos.app.as_deref(), todos.waiting), (Some(TODO), 1));
    assert_eq!(notes.why, "phone was removed as lost by laptop");
    assert!(laptop.get("notes/trip").await.is_err() && phone.get("notes/trip").await.is_err());
    for node in [&phone, &tablet] {
        assert_eq!(waiting(node, 2).await, [notes.clone(), todos.clone()], "{}", node.name);
        assert_eq!(node.status().await.quarantine.waiting, 4);
    }
    agree(&[&laptop, &phone, &tablet]).await;

    accept(&laptop, &phone, &notes).await;
    discard(&tablet, &laptop, &todos).await;
    for node in [&laptop, &phone, &tablet] {
        assert_eq!(waiting(node, 0).await, [], "{}", node.name);
        assert_eq!(node.get("notes/trip").await.unwrap(), json!({ "title": "Lisbon" }));
    }
    let before = agree(&[&laptop, &phone, &tablet]).await;

    // It is the same with an index that is built anew, and after a start.
    laptop.ask::<Doctor>(&DoctorRequest { rebuild: true }).await;
    tablet.stop().await;
    tablet.start().await;
    for node in [&laptop, &tablet] {
        let all = node.ask::<QuarantineList>(&ListRequest { all: true }).await.entries;
        let decided = all.iter().map(|entry| (entry.accepted, entry.discarded, entry.waiting));
        let mut decided: Vec<_> = decided.collect();
        decided.sort_unstable();
        assert_eq!(decided, [(0, 1, 0), (3, 0, 0)], "{}", node.name);
    }
    assert_eq!(agree(&[&laptop, &phone, &tablet]).await, before);
    for mut node in [laptop, phone, tablet] {
        node.stop().await;
    }
}

/// A laptop, and a phone that is linked again and whose four changes are set aside.
async fn found_again(world: &World) -> (Node, Node) {
    let (mut laptop, mut phone) = laptop_and_phone(world).await;
    laptop.commit("notes/list", json!({ "title": "Milk" })).await;
    phone.hears("notes/list").await;
    phone.kill();
    lose_phone(&laptop).await;
    laptop.kill();
    phone.start().await;
    write_offline(&phone).await;
    laptop.start().await;
    phone.start_over(&laptop).await;
    waiting(&laptop, 2).await;
    (laptop, phone)
}

async fn lose_phone(laptop: &Node) {
    let lost =
        LostRequest { device: "phone".into(), confirm: Some("phone".into()), ..Default::default() };
    assert!(laptop.ask::<DeviceLost>(&lost).await.done);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_two_devices_bring_back_at_once_is_no_conflict() {
    let world = World::new();
    let (mut laptop, mut phone) = found_again(&world).await;
    agree(&[&laptop, &phone]).await;
    phone.stop().await;
    laptop.accepts(4).await;
    laptop.stop().await;
    phone.start().await;
    phone.accepts(4).await;
    laptop.start().await;
    phone.settle(Durability::Committed).await;
    agree(&[&laptop, &phone]).await;
    assert_eq!(laptop.ask::<ConflictList>(&Default::default()).await, Default::default());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_set_aside_does_not_come_along_into_another_identity() {
    let world = World::new();
    let (laptop, mut phone) = found_again(&world).await;
    phone.kill();
    lose_phone(&laptop).await;
    let mut other = world.node("other").await;
    other.start().await;
    other.create("Ben", DeviceKind::Laptop).await;
    link(&other, &laptop, DeviceKind::Laptop).await;
    assert_eq!(laptop.get("notes/list").await.unwrap(), json!({ "title": "Milk" }));
    assert!(laptop.get("notes/trip").await.is_err());
}

/// The phone has not heard that it was removed.
async fn write_offline(phone: &Node) {
    phone.set("notes/trip", json!({ "title": "Lisboa" })).await;
    phone.set("notes/trip", json!({ "title": "Lisbon" })).await;
    let more = json!({ "title": "Milk and bread" });
    let merge = SetRequest {
        path: "notes/list".into(),
        fields: more,
        merge: Merge::All(true),
        ..Default::default()
    };
    phone.ask::<DataSet>(&merge).await;
    let (app, path) = (Some(TODO.to_owned()), "todos/1".to_owned());
    let todo = SetRequest { app, path, fields: json!({ "text": "call" }), ..Default::default() };
    phone.ask::<DataSet>(&todo).await;
}

impl Node {
    /// Hears that it was removed, and is linked again.
    async fn start_over(&self, trusted: &Node) {
        let look = || async {
            let state = self.status().await.state;
            let is = state.is == StateWord::NeedsAttention;
            if is { Ok(()) } else { Err(format!("{state:?}")) }
        };
        until("the phone hears that it was removed", PATIENCE, look).await;
        let late =
            SetRequest { path: "notes/late".into(), fields: json!({}), ..Default::default() };
        let refused = self.client.ask::<DataSet>(&late).await.unwrap_err();
        assert_eq!(refused.id, Problem::NOT_PERMITTED.id);
        link(trusted, self, DeviceKind::Phone).await;
        self.meets(&trusted.name).await;
        self.commit("notes/back", json!({ "n": 1 })).await;
    }
}

/// Waits until a device lists so many entries; the one of notes comes first.
async fn waiting(node: &Node, count: usize) -> Vec<Entry> {
    let look = || async {
        let mut entries = node.ask::<QuarantineList>(&ListRequest::default()).await.entries;
        entries.sort_by_key(|entry| entry.app.clone() == Some(TODO.to_owned()));
        let changes: u64 = entries.iter().map(|entry| entry.waiting).sum();
        let is = entries.len() == count && (count == 0 || changes == 4);
        if is { Ok(entries) } else { Err(format!("{entries:?}")) }
    };
    until(&format!("{} lists {count} entries", node.name), PATIENCE, look).await
}

/// Brings the notes back; the later edit wins, whoever brought the earlier one when.
async fn accept(laptop: &Node, phone: &Node, notes: &Entry) {
    let request = ShowRequest { id: notes.id[..5].to_owned(), limit: None };
    let ShowAnswer { changes, .. } = laptop.ask::<QuarantineShow>(&request).await;
    let told: Vec<_> = changes.iter().map(|one| (one.path.as_str(), one.kind.as_str())).collect();
    let expected = [("notes/trip", "set"), ("notes/trip", "set"), ("notes/list", "merge")];
    assert_eq!(told, expected);
    laptop.commit("notes/list", json!({ "title": "Nothing", "count": 2 })).await;
    let done = laptop
        .ask::<QuarantineAccept>(&AcceptRequest { id: notes.id.clone(), ..Default::default() })
        .await;
    assert_eq!((done.accepted, done.left.len(), done.entry.waiting), (3, 0, 0), "{done:?}");
    assert_eq!(done.paths, ["notes/list", "notes/trip"]);
    laptop.settle(Durability::Committed).await;
    let list = laptop.get("notes/list").await.unwrap();
    assert_eq!(list, json!({ "title": "Nothing", "count": 2 }));
    phone.hears("notes/trip").await;
    phone.settle(Durability::Committed).await;
    let history = HistoryRequest { path: "notes/trip".into(), ..HistoryRequest::default() };
    let entry = phone.ask::<DataHistory>(&history).await.entries.swap_remove(0);
    let who = (entry.device.as_str(), entry.first_by.as_deref(), entry.durability);
    assert_eq!(who, ("laptop", Some("phone"), Durability::Committed));
    let again = laptop
        .ask::<QuarantineAccept>(&AcceptRequest { id: notes.id.clone(), ..Default::default() })
        .await;
    assert_eq!((again.accepted, again.left.len()), (0, 0), "what came back comes back once");
}

/// Hides the rest, on one device for all.
async fn discard(tablet: &Node, laptop: &Node, todos: &Entry) {
    let plan = DiscardRequest { id: todos.id.clone(), dry_run: true, ..Default::default() };
    let planned = tablet.ask::<QuarantineDiscard>(&plan).await;
    assert_eq!((planned.discarded, planned.done), (1, false));
    let request = DiscardRequest { up_to: Some(planned.entry.up_to), dry_run: false, ..plan };
    assert!(tablet.ask::<QuarantineDiscard>(&request).await.done);
    tablet.settle(Durability::Committed).await;
    // Ids are random base32, which has no zero.
    let unknown = ShowRequest { id: "00".into(), limit: None };
    let refused = laptop.client.ask::<QuarantineShow>(&unknown).await.unwrap_err();
    assert_eq!(refused.id, Problem::UNKNOWN_NAME.id);
}
