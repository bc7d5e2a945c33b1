//! Several logs on one store stand for the nodes of a host.

use super::*;
use rhizome_activity::{Edit, Item, Kind, Post, edit};
use rhizome_records::FileRecords;
use std::collections::BTreeMap;

fn nodes(dir: &tempfile::TempDir) -> [Log; 3] {
    let records: Arc<dyn Records> = Arc::new(FileRecords::open(dir.path()));
    [(); 3].map(|()| Log::new(Arc::clone(&records), "a/".to_owned()))
}

fn post(id: usize, text: &str) -> Edit {
    Edit::put(
        &id.to_string(),
        Item::Post(Box::new(Post { text: text.into(), ..Post::default() })),
        0,
    )
}

fn write(log: &Log, edit: &Edit) {
    log.commit(&mut |state, now_ms| Ok(edit::plan(state, edit, now_ms).unwrap())).unwrap();
}

#[test]
fn racing_nodes_lose_nothing_across_pages_and_snapshots() {
    let dir = tempfile::tempdir().unwrap();
    let ([first, second, cold], text) = (nodes(&dir), "a".repeat(5_000));
    first.create(Address::default()).unwrap();
    for id in 0..20 {
        let mut rival = Some(post(100 + id, &text));
        let mut plan = |state: &State, now_ms| {
            rival.take().iter().for_each(|edit| write(&second, edit));
            Ok(edit::plan(state, &post(id, &text), now_ms).unwrap())
        };
        first.commit(&mut plan).unwrap();
    }
    let (head, state) = (cold.read_head().unwrap().head, cold.read().unwrap());
    assert!(head.generation > 0 && !head.pages.is_empty());
    assert_eq!(state.count(Kind::Post), 40);
    assert!(state == first.read().unwrap() && state == second.read().unwrap());
    cold.records.delete(&cold.part_key(&head.pages[0].name)).unwrap();
    assert_eq!(nodes(&dir)[0].read().unwrap_err().id, Problem::DAMAGED.id);
}

#[test]
fn two_sweeps_remove_deleted_text_from_every_record() {
    let dir = tempfile::tempdir().unwrap();
    let ([log, cold, _], later) = (nodes(&dir), clock::now_ms() + 2 * DAY_MS);
    let is_stored = || {
        let read = |key: &String| String::from_utf8(log.records.get(key).unwrap().unwrap().bytes);
        log.records.list("a/").unwrap().iter().any(|key| read(key).unwrap().contains("regret"))
    };
    log.create(Address::default()).unwrap();
    [post(1, "regret"), post(2, "kept")].iter().for_each(|edit| write(&log, edit));
    log.sweep(later).unwrap();
    write(&log, &Edit::delete(Kind::Post, "1", 0));
    log.sweep(later + HOUR_MS).unwrap();
    assert!(is_stored());
    log.sweep(later + 2 * HOUR_MS).unwrap();
    assert!(!is_stored());
    assert_eq!(cold.read().unwrap().post(2).unwrap().text, "kept");
}

fn load(log: &Log, fixture: &str) -> Arc<State> {
    let records: BTreeMap<String, serde_json::Value> = serde_json::from_str(fixture).unwrap();
    for (key, record) in records {
        log.records.create(&format!("a/{key}"), record.to_string().as_bytes()).unwrap();
    }
    log.read().unwrap()
}

#[test]
fn a_log_of_version_2_is_read_with_its_queues() {
    let dir = tempfile::tempdir().unwrap();
    let [log, ..] = nodes(&dir);
    let state = load(&log, include_str!("../../../fixtures/social-log-v2.json"));
    let mut outages = delivery::outages(&state, log.read_head().unwrap().head.snapshot_ms);
    outages.sort_by(|one, other| one.server.cmp(&other.server));
    let reasons = Vec::from_iter(outages.iter().map(|it| (it.reason.as_str(), it.waiting > 0)));
    assert_eq!(reasons, [("HTTP 429", true), ("HTTP 500", true), ("HTTP 410", false)]);
    assert_eq!((state.count(Kind::Received), state.moved_to.as_ref()), (1, None));
}

#[test]
fn a_log_of_version_1_is_read_and_a_newer_one_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let [log, cold, _] = nodes(&dir);
    let state = load(&log, include_str!("../../../fixtures/social-log-v1.json"));
    assert_eq!(state.address.handle(), "ana@pods.test");
    assert!(state.count(Kind::Post) > 0 && !state.feed.notes.is_empty());
    write(&log, &post(1, "in version 2"));
    assert_eq!(cold.read().unwrap().count(Kind::Post), state.count(Kind::Post) + 1);
    let version = log.read_head().unwrap().version;
    log.records.replace("a/head", &version, br#"{"version":3}"#).unwrap();
    assert_eq!(log.read().unwrap_err().id, Problem::FORMAT.id);
}
