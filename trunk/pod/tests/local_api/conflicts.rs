//! Changes of two devices that did not know each other, and how what lost comes back.

use crate::client::TestPod;
use crate::household::{create, has, link, status, until};
use crate::imports::apply;
use rhizome_api::conflict::{ListRequest, ResolveRequest};
use rhizome_api::data::{GetRequest, HistoryRequest, LsRequest, RestoreRequest};
use rhizome_api::log::{TailEvent, TailRequest};
use rhizome_api::snapshot::PruneRequest;
use rhizome_api::{
    ConflictList, ConflictResolve, DataDelete, DataGet, DataHistory, DataLs, DataRestore,
    DeviceKind, LogTail, SnapshotCreate, SnapshotPrune,
};
use serde_json::{Value as Json, json};

async fn fields(pod: &TestPod, path: &str) -> Option<Json> {
    let request = GetRequest { path: path.to_owned(), ..GetRequest::default() };
    pod.call::<DataGet>(&request).await.ok().map(|answer| answer.document.fields)
}

/// Two pods that wrote the same document before they were linked; what the first wrote lost.
async fn linked_late() -> (TestPod, TestPod) {
    let (desk, tablet) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&desk, "desk").await;
    create(&tablet, "tablet").await;
    tablet.set("notes/same", json!({ "text": "of the tablet" })).await;
    desk.set("notes/same", json!({ "text": "of the desk" })).await;
    tablet.set("notes/here", json!({})).await;
    link(&desk, &tablet, "tablet", DeviceKind::Laptop).await;
    has(&desk, "notes/here").await;
    (desk, tablet)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_lost_is_restored_as_its_author_saw_it() {
    let (desk, tablet) = linked_late().await;
    let path = "notes/same".to_owned();
    for pod in [&desk, &tablet] {
        assert_eq!(fields(pod, &path).await.unwrap()["text"], "of the desk");
    }
    let request = HistoryRequest { path: path.clone(), ..HistoryRequest::default() };
    let history = desk.call::<DataHistory>(&request).await.unwrap().entries;
    let lost = history.iter().find(|one| one.yielded).expect("one of the two lost");
    assert_eq!(lost.device, "tablet", "it has the name that it had before it was linked");
    let event = lost.event.clone();
    desk.call::<DataRestore>(&RestoreRequest { path, event, ..RestoreRequest::default() })
        .await
        .unwrap();
    until("both have what was restored", || async {
        let texts = (fields(&desk, "notes/same").await?, fields(&tablet, "notes/same").await?);
        (texts.0["text"] == "of the tablet" && texts.0 == texts.1).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_lost_against_a_deletion_brings_the_whole_document_back() {
    let (mut desk, mut tablet) = linked_late().await;
    let path = "notes/gone".to_owned();
    desk.set(&path, json!({ "text": "first", "keep": "me" })).await;
    has(&tablet, &path).await;
    desk.stop().await;
    let update = json!({ "path": path, "fields": { "text": "edited" } }).to_string();
    tablet.ask("data.update", &update).await.unwrap();
    tablet.stop().await;
    desk.start().await;
    let gone = rhizome_api::data::DeleteRequest { path: path.clone(), ..Default::default() };
    desk.call::<DataDelete>(&gone).await.unwrap();
    tablet.start().await;
    let request = ListRequest { path: Some(path.clone()), ..ListRequest::default() };
    let lost = until("the edit lost against the deletion", || async {
        let listed = desk.call::<ConflictList>(&request).await.ok()?;
        listed.documents.into_iter().next().filter(|one| one.fields.is_none())?.lost.pop()
    })
    .await;
    assert_eq!(status(&desk).await.conflicts, 2, "the deleted document counts, too");
    let take = ResolveRequest { path: path.clone(), take: Some(lost.id), ..Default::default() };
    desk.call::<ConflictResolve>(&take).await.unwrap();
    assert_eq!(fields(&desk, &path).await.unwrap(), json!({ "text": "edited", "keep": "me" }));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_note_stays_deleted_until_the_later_offline_update_is_accepted() {
    let (mut desk, mut tablet) = linked_late().await;
    let path = "notes/1".to_owned();
    desk.set(&path, json!({ "title": "Soup" })).await;
    has(&tablet, &path).await;
    tablet.stop().await;
    desk.ask("data.delete", &json!({ "path": path }).to_string()).await.unwrap();
    desk.stop().await;
    tablet.start().await;
    let update = json!({ "path": path, "fields": { "pinned": true } }).to_string();
    tablet.ask("data.update", &update).await.unwrap();
    desk.start().await;
    let request = ListRequest { path: Some(path.clone()), ..ListRequest::default() };
    let lost = until("the update is a conflict", || async {
        desk.call::<ConflictList>(&request).await.ok()?.documents.pop()?.lost.pop()
    })
    .await;
    assert_eq!((fields(&desk, &path).await, lost.field.as_deref()), (None, Some("pinned")));
    let take = ResolveRequest { path: path.clone(), take: Some(lost.id), ..Default::default() };
    desk.call::<ConflictResolve>(&take).await.unwrap();
    assert_eq!(fields(&desk, &path).await.unwrap(), json!({ "title": "Soup", "pinned": true }));
}

#[tokio::test(flavor = "multi_thread")]
async fn all_that_was_typed_comes_back_with_its_first_letter() {
    let (mut desk, mut tablet) = linked_late().await;
    let path = "notes/typed".to_owned();
    desk.set(&path, json!({ "text": ">" })).await;
    has(&tablet, &path).await;
    tablet.stop().await;
    desk.set(&path, json!({ "text": "replaced" })).await;
    desk.stop().await;
    tablet.start().await;
    for text in [">H", ">Hi", ">Hi!"] {
        let edit = json!({ "path": path, "field": "text", "text": text }).to_string();
        tablet.ask("text.edit", &edit).await.unwrap();
    }
    desk.start().await;
    let request = ListRequest { path: Some(path.clone()), ..ListRequest::default() };
    let mut lost = until("three edits lost", || async {
        let listed = desk.call::<ConflictList>(&request).await.ok()?.documents.pop()?;
        Some(listed.lost).filter(|lost| lost.len() == 3)
    })
    .await;
    let take = Some(lost.remove(0).id);
    let take = ResolveRequest { path: path.clone(), take, ..Default::default() };
    desk.call::<ConflictResolve>(&take).await.unwrap();
    assert_eq!(fields(&desk, &path).await.unwrap()["text"], ">Hi!");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_batch_said_that_did_not_count_can_be_written_after_all() {
    let (mut desk, mut tablet) = linked_late().await;
    desk.stop().await;
    let batch = json!({ "ops": [
        { "op": "create", "path": "days/monday", "fields": { "mood": "of the tablet" } },
        { "op": "set", "path": "diary/1", "fields": { "text": "a long entry" } },
        { "op": "update", "path": "notes/here", "fields": { "text": "more" } },
    ] });
    tablet.ask("data.batch", &batch.to_string()).await.unwrap();
    tablet.stop().await;
    desk.start().await;
    desk.set("days/monday", json!({ "mood": "of the desk" })).await;
    tablet.start().await;
    let lost = |path: &str| {
        let request = ListRequest { path: Some(path.to_owned()), ..ListRequest::default() };
        let tablet = &tablet;
        async move {
            let listed = tablet.call::<ConflictList>(&request).await.ok()?;
            Some(listed.documents.into_iter().next()?.lost.pop()?.id)
        }
    };
    let id = until("the batch did not count", || lost("diary/1")).await;
    assert_eq!(lost("days/monday").await.unwrap(), id, "it stands for all that the batch said");
    let all = tablet.call::<ConflictList>(&ListRequest::default()).await.unwrap().documents;
    assert!(all.iter().any(|one| one.path == "diary/1" && one.fields.is_none()));

    let (events, _) = tablet.stream::<LogTail>(&TailRequest::default()).await.all().await.unwrap();
    let refused = |TailEvent::Entry(entry): &TailEvent| entry.summary.contains(", rejected: ");
    assert_eq!(events.iter().filter(|event| refused(event)).count(), 1);

    // The second checkpoint is cut from the first alone.
    for round in 0..2 {
        tablet.set("rounds/last", json!({ "round": round })).await;
        until("history is dropped", || async {
            tablet.call::<SnapshotCreate>(&Default::default()).await.ok()?;
            tablet.call::<SnapshotPrune>(&PruneRequest { forget: true }).await.ok()
        })
        .await;
        assert_eq!(lost("diary/1").await.as_ref(), Some(&id), "a checkpoint carries it");
    }

    let take = ResolveRequest { path: "diary/1".into(), take: Some(id), ..Default::default() };
    tablet.call::<ConflictResolve>(&take).await.unwrap();
    let id = lost("notes/here").await;
    let take = ResolveRequest { path: "notes/here".into(), take: id, ..Default::default() };
    tablet.call::<ConflictResolve>(&take).await.unwrap();
    assert_eq!(fields(&tablet, "notes/here").await.unwrap()["text"], "more");
    let keep = ResolveRequest { path: "days/monday".into(), ..Default::default() };
    tablet.call::<ConflictResolve>(&keep).await.unwrap();
    assert_eq!(fields(&tablet, "diary/1").await.unwrap()["text"], "a long entry");
    assert_eq!(fields(&tablet, "days/monday").await.unwrap()["mood"], "of the desk");
    let is_settled = async |path| lost(path).await.is_none();
    assert!(is_settled("diary/1").await && is_settled("days/monday").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn notes_of_the_same_names_stay_apart_when_their_devices_are_linked() {
    let (desk, tablet) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    let (home, away) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for (pod, folder, name) in [(&desk, &home, "desk"), (&tablet, &away, "tablet")] {
        create(pod, name).await;
        let notes = folder.path().join("notes");
        std::fs::create_dir(&notes).unwrap();
        std::fs::write(notes.join("diary.md"), format!("# Diary of the {name}\n")).unwrap();
        apply(pod, &notes).await;
    }
    link(&desk, &tablet, "tablet", DeviceKind::Laptop).await;
    let request = LsRequest { collection: Some("notes".to_owned()), ..LsRequest::default() };
    for pod in [&desk, &tablet] {
        until("both diaries are there", || async {
            let listed = pod.call::<DataLs>(&request).await.unwrap().documents;
            (listed.len() == 2).then_some(())
        })
        .await;
    }
    for (pod, folder) in [(&desk, &home), (&tablet, &away)] {
        let (_, again) = apply(pod, &folder.path().join("notes")).await;
        assert_eq!((again.imported, again.updated, again.unchanged), (0, 0, 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn status_counts_open_conflicts_until_they_are_resolved() {
    let (desk, _tablet) = linked_late().await;
    let open = status(&desk).await;
    assert_eq!(open.conflicts, 1);
    assert_eq!(open.warnings[0].action.as_deref(), Some("rhizome conflict list"));
    let keep = ResolveRequest { path: "notes/same".to_owned(), ..ResolveRequest::default() };
    desk.call::<ConflictResolve>(&keep).await.unwrap();
    let resolved = status(&desk).await;
    assert_eq!((resolved.conflicts, resolved.warnings), (0, Vec::new()));
}
