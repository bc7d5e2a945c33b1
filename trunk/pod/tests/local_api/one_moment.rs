//! Listings and exports show one moment, whatever is written while they are read.

use crate::client::{Lines, TestPod};
use rhizome_api::data::{BatchRequest, ExportEvent, ExportRequest, LsRequest, Merge, Write};
use rhizome_api::{DataBatch, DataExport, DataLs};
use serde_json::{Value, json};
use std::cell::Cell;
use std::ops::Range;

const APP: &str = "org.example.notes";

/// More than two of the pages in which documents are read.
const NOTES: usize = 600;

async fn batch(pod: &TestPod, app: &str, ops: Vec<Write>) {
    let request = BatchRequest { app: Some(app.into()), ops, ..BatchRequest::default() };
    pod.call::<DataBatch>(&request).await.unwrap();
}

fn sets(ids: Range<usize>, fields: &Value) -> Vec<Write> {
    let path = |id| format!("notes/{id:03}");
    let set = |id| Write::Set { path: path(id), fields: fields.clone(), merge: Merge::default() };
    ids.map(set).collect()
}

fn deletes(ids: Range<usize>) -> Vec<Write> {
    ids.map(|id| Write::Delete { path: format!("notes/{id:03}") }).collect()
}

/// An export that has begun, and waits in its first page: that is more than a socket holds.
async fn export_that_waits(pod: &TestPod) -> Lines<DataExport> {
    for first in (0..NOTES).step_by(50) {
        let fields = json!({ "round": 0, "text": "x".repeat(16_000) });
        batch(pod, APP, sets(first..first + 50, &fields)).await;
    }
    let request = ExportRequest { app: Some(APP.into()), collection: None };
    let mut export = pod.stream::<DataExport>(&request).await;
    export.event().await;
    export
}

/// The rest of it is all other documents, as they were.
async fn ends_as_it_began(export: Lines<DataExport>) {
    let (rest, _) = export.all().await.unwrap();
    let is_old = |ExportEvent::Document(document): &&ExportEvent| document.fields["round"] == 0;
    assert_eq!((rest.len(), rest.iter().filter(is_old).count()), (NOTES - 1, NOTES - 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listing_shows_all_of_a_batch_or_nothing() {
    let pod = TestPod::new().await;
    batch(&pod, APP, sets(0..NOTES, &json!({ "round": 0 }))).await;
    let is_written = Cell::new(false);
    let writes = async {
        // Small batches, so that many land during one listing: each changes both of its ends.
        for round in 1..300 {
            let ends = [0..1, NOTES - 1..NOTES].map(|end| sets(end, &json!({ "round": round })));
            batch(&pod, APP, ends.concat()).await;
        }
        is_written.set(true);
    };
    let (app, collection) = (Some(APP.into()), Some("notes".into()));
    let request = LsRequest { app, collection, ..LsRequest::default() };
    let lists = async {
        while !is_written.get() {
            let listed = pod.call::<DataLs>(&request).await.unwrap().documents;
            assert_eq!((listed.len(), &listed[0].fields), (NOTES, &listed[NOTES - 1].fields));
        }
    };
    tokio::join!(writes, lists);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_shows_nothing_that_is_changed_added_or_deleted_while_it_is_read() {
    let pod = TestPod::new().await;
    let export = export_that_waits(&pod).await;
    let later = json!({ "round": 1 });
    let ops = [sets(0..500, &later), deletes(500..550), sets(NOTES..NOTES + 10, &later)];
    batch(&pod, APP, ops.concat()).await;
    ends_as_it_began(export).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_of_one_app_outlasts_whatever_is_replaced_in_another() {
    let (pod, other) = (TestPod::new().await, "org.example.other");
    let large = json!({ "text": "x".repeat(1_000_000) });
    let count = rhizome_store::UNDO_BYTES_MAX / 1_000_000 + 1;
    for id in 0..count {
        batch(&pod, other, sets(id..id + 1, &large)).await;
    }
    let export = export_that_waits(&pod).await;
    batch(&pod, other, deletes(0..count)).await;
    ends_as_it_began(export).await;
}
