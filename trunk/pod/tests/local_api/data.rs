//! Documents through the socket.

use crate::client::{LIMIT, TestPod};
use crate::household::{create, link, until};
use rhizome_api::data::{
    AggregateRequest, BatchRequest, ChangeKind, DeleteRequest, Document, ExportEvent,
    ExportRequest, GetRequest, HistoryRequest, LsRequest, Merge, QueryRequest, Read,
    RestoreRequest, SetRequest, SettleRequest, UpdateRequest, WatchEvent, WatchRequest, Write,
};
use rhizome_api::{
    DataAggregate, DataBatch, DataDelete, DataExport, DataGet, DataHash, DataHistory, DataLs,
    DataQuery, DataRestore, DataSet, DataSettle, DataUpdate, DataWatch, DeviceKind, Durability,
    Empty, ReadLevel, TextEdit,
};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

async fn get(pod: &TestPod, path: &str) -> Value {
    let request = GetRequest { path: path.into(), ..GetRequest::default() };
    pod.call::<DataGet>(&request).await.unwrap().document.fields
}

fn query(pod_query: Value) -> QueryRequest {
    serde_json::from_value(pod_query).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_is_written_changed_read_and_deleted() {
    let pod = TestPod::new().await;
    let written = pod
        .set("notes/a", json!({"title": "A", "n": 1, "at": {"$timestamp": "2026-01-02T03:04:05Z"}}))
        .await;
    assert_eq!(written.paths, ["notes/a"]);
    // A device that is alone orders alone, and nobody else holds a copy.
    assert_eq!((written.durability, written.copies), (Durability::Committed, 0));
    let update = json!({"path": "notes/a", "fields": {
        "n": {"$increment": 2}, "tags": {"$arrayUnion": ["x"]}, "title": {"$delete": true}}});
    let update: UpdateRequest = serde_json::from_value(update).unwrap();
    pod.call::<DataUpdate>(&update).await.unwrap();
    let expected = json!({"n": 3, "tags": ["x"], "at": {"$timestamp": "2026-01-02T03:04:05Z"}});
    assert_eq!(get(&pod, "notes/a").await, expected);
    let merge = SetRequest {
        path: "notes/a".into(),
        fields: json!({"title": "B"}),
        merge: Merge::All(true),
        ..SetRequest::default()
    };
    pod.call::<DataSet>(&merge).await.unwrap();
    assert_eq!(get(&pod, "notes/a").await["title"], "B");

    let request = HistoryRequest { path: "notes/a".into(), ..HistoryRequest::default() };
    let none = HistoryRequest { limit: Some(0), ..request.clone() };
    assert_eq!(pod.call::<DataHistory>(&none).await.unwrap_err().id, "RZ-0104");
    let history = pod.call::<DataHistory>(&request).await.unwrap().entries;
    let kinds: Vec<&str> = history.iter().map(|entry| entry.kind.as_str()).collect();
    assert_eq!(kinds, ["merge", "update", "set"]);
    assert_eq!(history[1].fields["n"], json!({"$increment": 2}));
    assert!(history.iter().all(|entry| entry.device == "laptop" && entry.position.is_some()));
    let older = HistoryRequest { before: Some(history[0].event.clone()), ..request.clone() };
    assert_eq!(pod.call::<DataHistory>(&older).await.unwrap().entries.len(), 2);

    let request = DeleteRequest { path: "notes/a".into(), ..DeleteRequest::default() };
    pod.call::<DataDelete>(&request).await.unwrap();
    let request = GetRequest { path: "notes/a".into(), ..GetRequest::default() };
    let error = pod.call::<DataGet>(&request).await.unwrap_err();
    assert_eq!((error.id.as_str(), error.exit), ("RZ-0105", 5));

    let merge = Merge::Fields(vec!["title".into()]);
    let fields = json!({ "title": "back", "n": 9 });
    let request = SetRequest {
        path: "notes/b".into(),
        fields: fields.clone(),
        merge,
        ..SetRequest::default()
    };
    pod.call::<DataSet>(&request).await.unwrap();
    assert_eq!(get(&pod, "notes/b").await, json!({ "title": "back" }), "the mask names no more");
    let merge = Merge::Fields(vec!["missing".into()]);
    let refused = pod.call::<DataSet>(&SetRequest { merge, ..request }).await.unwrap_err();
    assert!(refused.message.contains("missing"), "{refused:?}");

    let event = history[1].event[history[1].event.len() - 8..].to_owned();
    let request = RestoreRequest { path: "notes/a".into(), event, ..RestoreRequest::default() };
    pod.call::<DataRestore>(&request).await.unwrap();
    assert_eq!(get(&pod, "notes/a").await, expected, "as the update left it");
    let request = RestoreRequest { event: "nosuchchange".into(), ..request };
    assert_eq!(pod.call::<DataRestore>(&request).await.unwrap_err().id, "RZ-0105");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_that_would_bring_nothing_back_says_so() {
    let (pod, path) = (TestPod::new().await, "notes/a".to_owned());
    pod.set(&path, json!({ "title": "gone" })).await;
    let delete = DeleteRequest { path: path.clone(), ..DeleteRequest::default() };
    pod.call::<DataDelete>(&delete).await.unwrap();
    let history = HistoryRequest { path: path.clone(), ..HistoryRequest::default() };
    let event = pod.call::<DataHistory>(&history).await.unwrap().entries.remove(0).event;
    let request = RestoreRequest { path, event, ..RestoreRequest::default() };
    let refused = pod.call::<DataRestore>(&request).await.unwrap_err();
    assert_eq!(
        refused.message,
        "cannot restore that version: the document was deleted at that point"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_documents_do_not_allow_is_refused_and_changes_nothing() {
    let pod = TestPod::new().await;
    let update: UpdateRequest =
        serde_json::from_value(json!({"path": "notes/none", "fields": {"a": 1}})).unwrap();
    assert_eq!(pod.call::<DataUpdate>(&update).await.unwrap_err().id, "RZ-0105");
    for (path, fields) in [
        ("notes", json!({})),
        ("notes/a", json!([])),
        ("notes/a", json!({"__blob__": 1})),
        ("notes/a", json!({"x": {"$fly": 1}})),
        ("notes/a", json!({"x": [[1]]})),
    ] {
        let request = SetRequest { path: path.into(), fields, ..SetRequest::default() };
        assert_eq!(pod.call::<DataSet>(&request).await.unwrap_err().id, "RZ-0104");
    }
    let large = json!({"text": "a".repeat(800 << 10)});
    let write = |path: &str| Write::Set {
        path: path.into(),
        fields: large.clone(),
        merge: Merge::default(),
    };
    let ops = vec![write("notes/a"); 14];
    let request = BatchRequest { ops, ..BatchRequest::default() };
    assert_eq!(pod.call::<DataBatch>(&request).await.unwrap_err().id, "RZ-0112");
    let half = BatchRequest {
        ops: vec![
            Write::Set { path: "notes/b".into(), fields: json!({}), merge: Merge::default() },
            Write::Update { path: "notes/none".into(), fields: [("a".into(), json!(1))].into() },
        ],
        ..BatchRequest::default()
    };
    assert_eq!(pod.call::<DataBatch>(&half).await.unwrap_err().id, "RZ-0105");
    let hash = pod.call::<DataHash>(&Empty {}).await.unwrap();
    assert_eq!(hash.documents, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_takes_effect_only_if_what_it_read_is_still_so() {
    let pod = TestPod::new().await;
    pod.set("accounts/ana", json!({"balance": 10})).await;
    let committed = GetRequest {
        path: "accounts/ana".into(),
        level: ReadLevel::Committed,
        ..GetRequest::default()
    };
    let settled =
        SettleRequest { app: None, own: false, level: Durability::Committed, timeout_ms: None };
    pod.call::<DataSettle>(&settled).await.unwrap();
    let version = pod.call::<DataGet>(&committed).await.unwrap().document.version;
    assert!(version.is_some());
    let reads = vec![
        Read { path: "accounts/ana".into(), version },
        Read { path: "accounts/ben".into(), version: None },
    ];
    let set = |path: &str, balance: i64| Write::Set {
        path: path.into(),
        fields: json!({ "balance": balance }),
        merge: Merge::default(),
    };
    let transfer = BatchRequest {
        ops: vec![set("accounts/ana", 4), set("accounts/ben", 6)],
        reads: Some(reads),
        ..BatchRequest::default()
    };
    let done = pod.call::<DataBatch>(&transfer).await.unwrap();
    assert_eq!(done.durability, Durability::Committed);
    assert_eq!(pod.call::<DataBatch>(&transfer).await.unwrap_err().id, "RZ-0109");
    let found = pod.call::<DataGet>(&committed).await.unwrap().document;
    assert_eq!(found.fields, json!({"balance": 4}));
}

#[tokio::test(flavor = "multi_thread")]
async fn who_names_no_app_hears_which_others_have_documents() {
    let pod = TestPod::new().await;
    pod.set("notes/1", json!({})).await;
    for app in ["org.example.todo", "org.example", "org.zebra"] {
        let (app, path) = (Some(app.to_owned()), "todos/1".to_owned());
        let set = SetRequest { app, path, fields: json!({}), ..SetRequest::default() };
        pod.call::<DataSet>(&set).await.unwrap();
    }
    let others = pod.call::<DataLs>(&LsRequest::default()).await.unwrap().apps;
    assert_eq!(others, ["org.example", "org.example.todo", "org.zebra"]);
    let named = LsRequest { app: Some("org.example".into()), ..LsRequest::default() };
    let named = pod.call::<DataLs>(&named).await.unwrap();
    assert_eq!((named.collections[0].path.as_str(), named.apps.len()), ("todos", 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn documents_are_listed_and_found_page_by_page() {
    let pod = TestPod::new().await;
    let ops = (0..600).map(|n| Write::Set {
        path: format!("notes/{n:03}"),
        fields: json!({"n": n, "even": n % 2 == 0}),
        merge: Merge::default(),
    });
    let batch = BatchRequest { ops: ops.collect(), ..BatchRequest::default() };
    assert_eq!(pod.call::<DataBatch>(&batch).await.unwrap().paths.len(), 600);
    pod.set("notes/000/comments/x", json!({})).await;
    let all = pod.call::<DataLs>(&LsRequest::default()).await.unwrap().collections;
    let all: Vec<_> = all.iter().map(|one| (one.path.as_str(), one.documents)).collect();
    assert_eq!(all, [("notes", 600), ("notes/000/comments", 1)]);
    let mut seen = Vec::new();
    let mut after = None;
    loop {
        let request = LsRequest {
            collection: Some("notes".into()),
            limit: Some(250),
            after,
            ..LsRequest::default()
        };
        let page = pod.call::<DataLs>(&request).await.unwrap();
        seen.extend(page.documents.into_iter().map(|document| document.path));
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert_eq!(seen.len(), 600);
    assert!(seen.is_sorted());
    let found = query(json!({"collection": "notes", "explain": true, "limit": 3,
        "where": [{"field": "even", "op": "==", "value": true},
            {"field": "n", "op": ">", "value": 9}],
        "order": [{"field": "n", "dir": "desc"}]}));
    let request = found;
    let found = pod.call::<DataQuery>(&request).await.unwrap();
    let numbers: Vec<&Value> = found.documents.iter().map(|one| &one.fields["n"]).collect();
    assert_eq!(numbers, [598, 596, 594]);
    let explain = found.explain.unwrap();
    assert_eq!((explain.index, explain.scanned, explain.matched), (None, 600, 3));
    // The first query had an index built, a stretch at a time; soon it is read instead.
    let since = std::time::Instant::now();
    let by_index = loop {
        assert!(since.elapsed().as_secs() < 60, "no index was built");
        let found = pod.call::<DataQuery>(&request).await.unwrap();
        if found.explain.as_ref().unwrap().index.is_some() {
            break found;
        }
    };
    let explain = by_index.explain.unwrap();
    assert_eq!((explain.scanned, explain.matched), (3, 3));
    assert_eq!(by_index.documents, found.documents);
    let by_another = query(json!({"collection": "notes", "explain": true,
        "where": [{"field": "n", "op": ">", "value": 598}], "order": [{"field": "even"}]}));
    let explain = loop {
        assert!(since.elapsed().as_secs() < 60, "no second index was built");
        let explain = pod.call::<DataQuery>(&by_another).await.unwrap().explain.unwrap();
        if explain.index.is_some() {
            break explain;
        }
    };
    assert_eq!((explain.scanned, explain.matched), (600, 1), "only the first field narrows");
    let odd = query(json!({"collection": "notes",
        "where": [{"field": "n", "op": "!=", "value": 1},
            {"field": "even", "op": "!=", "value": true}]}));
    let error = pod.call::<DataQuery>(&odd).await.err().map(|error| error.code);
    assert_eq!(error.map(rhizome_api::ErrorCode::as_str), Some("invalid-argument"));
}

#[tokio::test(flavor = "multi_thread")]
async fn conditions_cursors_groups_and_numbers_are_understood() {
    let pod = TestPod::new().await;
    for n in 0..6 {
        pod.set(&format!("lists/a/items/i{n}"), json!({"n": n, "even": n % 2 == 0})).await;
    }
    pod.set("items/i9", json!({"n": 9, "even": false})).await;
    let paths = async |request: Value| {
        let found = pod.call::<DataQuery>(&query(request)).await.unwrap();
        let id = |one: Document| one.path.rsplit('/').next().unwrap_or_default().to_owned();
        found.documents.into_iter().map(id).collect::<Vec<_>>().join(" ")
    };
    let either = json!({"any": [{"field": "n", "op": "<", "value": 1}, {"all": [
        {"field": "even", "op": "==", "value": false}, {"field": "n", "op": ">", "value": 3}]}]});
    let order = json!([{"field": "n", "dir": "desc"}]);
    let one = json!({"collection": "lists/a/items", "where": [either.clone()]});
    assert_eq!(paths(one).await, "i0 i5");
    let group =
        json!({"collection": "items", "group": true, "where": [either.clone()], "order": order});
    assert_eq!(paths(group).await, "i9 i5 i0");
    let last = json!({"collection": "items", "group": true, "order": order,
        "limit": 2, "last": true,
        "start": {"values": [5]}, "end": {"values": [1], "inclusive": true}});
    assert_eq!(paths(last).await, "i2 i1");
    let named = json!({"collection": "lists/a/items",
        "where": [{"field": "__name__", "op": "in", "value": ["i4", "lists/a/items/i2"]}]});
    assert_eq!(paths(named).await, "i2 i4");
    let request = json!({"collection": "items", "group": true, "where": [either],
        "numbers": ["count", {"sum": "n"}, {"average": "n"}]});
    let request: AggregateRequest = serde_json::from_value(request).unwrap();
    let answer = pod.call::<DataAggregate>(&request).await.unwrap();
    assert_eq!(answer.values.len(), 3);
    assert_eq!((&answer.values[0], &answer.values[1]), (&json!(3), &json!(14)));
    let numbers = request.numbers.iter().cycle().take(101).cloned().collect();
    assert!(pod.call::<DataAggregate>(&AggregateRequest { numbers, ..request }).await.is_err());
    let elsewhere = query(json!({"collection": "lists/a/items", "group": true}));
    let error = pod.call::<DataQuery>(&elsewhere).await.err().map(|error| error.code);
    assert_eq!(error.map(rhizome_api::ErrorCode::as_str), Some("invalid-argument"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_is_in_order_and_its_hash_is_that_of_its_lines() {
    let pod = TestPod::new().await;
    for path in ["b/1", "a/2", "a/1"] {
        pod.set(path, json!({"z": 1, "a": {"$bytes": "AAE="}})).await;
    }
    let other = SetRequest {
        app: Some("org.example.todo".into()),
        path: "todos/1".into(),
        fields: json!({"x": 1.0}),
        ..SetRequest::default()
    };
    pod.call::<DataSet>(&other).await.unwrap();
    let stream = pod.stream::<DataExport>(&ExportRequest::default()).await;
    let (events, done) = stream.all().await.unwrap();
    let lines: Vec<String> =
        events.iter().map(|ExportEvent::Document(document)| document.line() + "\n").collect();
    expect_test::expect![[r#"
        {"app":"org.example.todo","fields":{"x":1.0},"path":"todos/1"}
        {"app":"org.rhizome.pod","fields":{"a":{"$bytes":"AAE="},"z":1},"path":"a/1"}
        {"app":"org.rhizome.pod","fields":{"a":{"$bytes":"AAE="},"z":1},"path":"a/2"}
        {"app":"org.rhizome.pod","fields":{"a":{"$bytes":"AAE="},"z":1},"path":"b/1"}
    "#]]
    .assert_eq(&lines.concat());
    let digest = Sha256::digest(lines.concat().as_bytes());
    let digest: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!((done.documents, &done.hash), (4, &digest));
    let hash = pod.call::<DataHash>(&Empty {}).await.unwrap();
    assert_eq!((hash.documents, hash.export_hash, hash.indexes_ok), (4, digest, true));
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_for_what_nobody_acknowledges_says_that_the_write_is_saved() {
    let pod = TestPod::new().await;
    let request = |wait| SetRequest {
        path: "notes/a".into(),
        fields: json!({"a": 1}),
        wait: Some(wait),
        timeout_ms: Some(50),
        ..SetRequest::default()
    };
    let committed = pod.call::<DataSet>(&request(Durability::Committed)).await.unwrap();
    assert_eq!(committed.durability, Durability::Committed);
    for level in [Durability::Copied, Durability::Pinned] {
        let error = pod.call::<DataSet>(&request(level)).await.unwrap_err();
        assert_eq!((error.id.as_str(), error.exit, error.saved), ("RZ-0107", 7, true));
        let settle = SettleRequest { app: None, own: false, level, timeout_ms: Some(20) };
        assert_eq!(pod.call::<DataSettle>(&settle).await.unwrap_err().id, "RZ-0107");
    }
    let settle = SettleRequest {
        app: None,
        own: false,
        level: Durability::Committed,
        timeout_ms: Some(5_000),
    };
    assert_eq!(pod.call::<DataSettle>(&settle).await.unwrap().events, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_hears_everything_at_first_and_each_change_after() {
    let mut pod = TestPod::new().await;
    pod.set("notes/a", json!({"n": 1})).await;
    let request: WatchRequest = serde_json::from_value(json!({"path": "notes",
        "where": [{"field": "n", "op": ">", "value": 0}], "order": [{"field": "n"}]}))
    .unwrap();
    let mut stream = pod.stream::<DataWatch>(&request).await;
    let next = async |stream: &mut crate::client::Lines<DataWatch>| {
        let WatchEvent::Snapshot { changes, .. } = stream.event().await;
        let one = |change: &rhizome_api::data::Change| {
            (change.kind, change.path.clone(), change.old_index, change.new_index)
        };
        changes.iter().map(one).collect::<Vec<_>>()
    };
    let path = |id: &str| format!("notes/{id}");
    assert_eq!(next(&mut stream).await, [(ChangeKind::Added, path("a"), None, Some(0))]);
    pod.set("notes/b", json!({"n": 0})).await;
    pod.set("notes/c", json!({"n": 2})).await;
    assert_eq!(next(&mut stream).await, [(ChangeKind::Added, path("c"), None, Some(1))]);
    pod.set("notes/a", json!({"n": 3})).await;
    assert_eq!(next(&mut stream).await, [(ChangeKind::Modified, path("a"), Some(0), Some(1))]);
    pod.set("notes/c", json!({"n": -1})).await;
    assert_eq!(next(&mut stream).await, [(ChangeKind::Removed, path("c"), Some(0), None)]);
    // An open listener does not keep the pod from ending.
    pod.stop().await;
    assert!(stream.all().await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn listeners_hear_whole_batches_and_only_what_they_changed() {
    const ROUNDS: u64 = 100;
    let pod = TestPod::new().await;
    pod.set("notes/same", json!({})).await;
    let request = WatchRequest { path: "notes".into(), ..WatchRequest::default() };
    let mut streams = Vec::new();
    for _ in 0..6 {
        let mut stream = pod.stream::<DataWatch>(&request).await;
        stream.event().await;
        streams.push(stream);
    }
    let set =
        |path: &str, fields| Write::Set { path: path.into(), fields, merge: Merge::default() };
    for n in 1..=ROUNDS {
        let mut ops = vec![set("notes/same", json!({}))];
        ops.extend(["notes/a", "notes/b"].map(|path| set(path, json!({"n": n}))));
        pod.call::<DataBatch>(&BatchRequest { ops, ..BatchRequest::default() }).await.unwrap();
        // Whoever hears this late must not find the next batch in it.
        pod.set("notes/a", json!({"n": n})).await;
    }
    for mut stream in streams {
        let mut last = 0;
        while last < ROUNDS {
            let WatchEvent::Snapshot { changes, .. } = stream.event().await;
            let [a, b] = &changes[..] else { panic!("not one batch: {changes:?}") };
            assert_eq!(a.fields, b.fields);
            let n = a.fields["n"].as_u64().unwrap();
            assert!(n > std::mem::replace(&mut last, n));
        }
    }
}

/// With its feature `raw_value`, serde_json reads the text under this name as JSON again, with no
/// limit of depth: any app could end the pod. This fails if a dependency turns that feature on.
#[tokio::test(flavor = "multi_thread")]
async fn no_name_of_a_field_means_anything_to_the_parser() {
    let pod = TestPod::new().await;
    let fields = json!({"$serde_json::private::RawValue": "[1]", "z": 1});
    pod.set("notes/a", fields.clone()).await;
    assert_eq!(get(&pod, "notes/a").await, fields);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_would_keep_the_pod_busy_for_minutes_is_refused() {
    let pod = TestPod::new().await;
    let order: Vec<_> = (0..101).map(|n| json!({"field": format!("f{n}")})).collect();
    let ordered = query(json!({"collection": "notes", "order": order}));
    assert_eq!(pod.call::<DataQuery>(&ordered).await.unwrap_err().id, "RZ-0104");
    pod.set("notes/a", json!({"body": "a"})).await;
    let marks = vec![json!({"at": 0, "length": 1, "name": "bold", "value": true}); 1_001];
    let edit = json!({"path": "notes/a", "field": "body", "marks": marks});
    let edit = serde_json::from_value(edit).unwrap();
    assert_eq!(pod.call::<TextEdit>(&edit).await.unwrap_err().id, "RZ-0104");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_that_waits_for_other_devices_keeps_no_other_edit_waiting() {
    let (laptop, mut phone) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    link(&laptop, &phone, "phone", DeviceKind::Phone).await;
    phone.stop().await;
    laptop.set("notes/a", json!({"body": ""})).await;
    let edit = async |text: &str, wait: &str| {
        let edit = json!({"path": "notes/a", "field": "body", "text": text, "wait": wait,
            "timeout_ms": 3_600_000});
        laptop.call::<TextEdit>(&serde_json::from_value(edit).unwrap()).await
    };
    let next = async {
        let is_saved = || async { (get(&laptop, "notes/a").await["body"] == "one").then_some(()) };
        until("the first is saved", is_saved).await;
        tokio::time::timeout(LIMIT, edit("two", "local")).await.expect("it waits for nobody")
    };
    tokio::select! {
        first = edit("one", "copied") => panic!("nobody took a copy: {first:?}"),
        next = next => drop(next.unwrap()),
    }
}
