//! Which writes skip the dry run, and that skipping it changes no outcome.

use super::*;
use rhizome_doc::{Batch, Documents, Mutation, Terms};
use rhizome_log::Position;
use rhizome_request::DEFAULT_APP;
use rhizome_schema::{DEPTH_MAX, DOCUMENT_BYTES_MAX};

/// A replica with the plain document `notes/plain` and a collaborative text in `notes/text`.
fn replica() -> Device {
    let mut host = Host::new();
    let replica = host.open();
    host.set(&replica, "notes/plain", "a");
    host.set(&replica, "notes/text", "a");
    let edit = json!({"path": "notes/text", "field": "title", "text": "ab"});
    assert_eq!(host.ask(&replica, "text.edit", &edit)["ok"], true);
    replica
}

fn set(path: &str, fields: Json) -> Json {
    Json::from_iter([("op", "set".into()), ("path", path.into()), ("fields", fields)])
}

fn mutations(writes: &[Json]) -> Vec<Mutation> {
    let parse = |write: &Json| serde_json::from_value(write.clone()).unwrap();
    writes.iter().map(|write| rhizome_request::mutation(&parse(write)).unwrap()).collect()
}

fn nested(levels: usize) -> Json {
    (0..levels).fold(json!(1), |inner, _| json!({ "a": inner }))
}

/// A document of exactly `bytes` bytes.
fn sized(bytes: usize) -> Json {
    json!({ "a": "x".repeat(bytes - 4) })
}

#[track_caller]
fn check(device: &Device, batch: &Batch, is_skipped: bool) {
    let replica = device.lock();
    let documents = Documents::new(DEFAULT_APP);
    assert_eq!(replica.is_always_allowed(&documents, batch), is_skipped);
    let full = replica.check_references(&documents, batch);
    let full = full.and_then(|()| replica.check(documents.clone(), batch));
    let [full, actual] = [full, replica.check_asked(documents, batch)]
        .map(|result| result.map(|checked| (checked.body, checked.paths)));
    assert_eq!(actual, full);
}

#[test]
fn unconditional_replacements_and_deletions_skip_the_dry_run() {
    let replica = replica();
    let delete = json!({"op": "delete", "path": "notes/plain"});
    for writes in [
        vec![set("notes/new", json!({"a": [1]})), set("notes/new", json!({}))],
        vec![delete, set("notes/plain", json!({"a": 1}))],
        vec![set("notes/plain", nested(DEPTH_MAX))],
        vec![set("notes/plain", sized(DOCUMENT_BYTES_MAX))],
        // Too large for one batch.
        vec![set("notes/plain", sized(DOCUMENT_BYTES_MAX)); 11],
    ] {
        check(&replica, &Batch::new(mutations(&writes)), true);
    }
}

#[test]
fn writes_that_can_be_refused_keep_the_dry_run() {
    let replica = replica();
    let plain = || set("notes/new", json!({}));
    for write in [
        json!({"op": "create", "path": "notes/plain", "fields": {}}),
        json!({"op": "update", "path": "notes/missing", "fields": {"a": 1}}),
        json!({"op": "set", "path": "notes/plain", "fields": {"a": 1}, "merge": true}),
        set("notes/plain", json!({"a": {"$increment": 1}})),
        set("notes/plain", json!({"a": {"__blob__": 1}})),
        set("notes/plain", nested(DEPTH_MAX + 1)),
        set("notes/plain", sized(DOCUMENT_BYTES_MAX + 1)),
        set("notes/text", json!({"title": "ab"})),
    ] {
        check(&replica, &Batch::new(mutations(&[plain(), write])), false);
    }
    let terms = Terms::new(Vec::new(), Position { g: 1, i: 1 });
    check(&replica, &Batch::transaction(terms, mutations(&[plain()])), false);
}
