//! Whole commands against a small server: what is printed where, and how they end.

mod served;

use crate::arguments;
use crate::context::Context;
use expect_test::{Expect, expect};
use served::{JSON, LINES, Served, serve};

const PING: Served = (
    "pod.ping",
    JSON,
    &[concat!(
        r#"{"schema":"rhizome.pod.ping/1","ok":true,"data":{"version":""#,
        env!("CARGO_PKG_VERSION"),
        r#"","pid":1}}"#
    )],
);

const IN_USE: Served = (
    "identity.current",
    JSON,
    &[r#"{"schema":"rhizome.identity.current/1","ok":true,"data":{"id":"a"}}"#],
);

const STATUS: Served = (
    "status",
    JSON,
    &[r#"{"schema":"rhizome.status/1","ok":true,"data":{"version":"","dir":"","now_ms":0,
        "identity":{"id":"b","name":"Ana","current":true,"kit_key_id":"K",
        "kit_confirmed":false},
        "state":{"is":"up-to-date"},"devices":[],"order":{"generation":0,"index":0,"applied":0,
        "voters":[],"committed_all":true,"waiting":[]},"storage":{"segment_bytes":0,
        "index_bytes":0,"events":0,"documents":0,"attachments":0},"durability":{"local_only":0,
        "copied":0,"committed":0,"pinned":0,"full_copies":0}}}"#],
);

/// Longer lines of JSON are broken at their keys, so that they can be read here.
const WIDTH: usize = 80;

/// Runs a command line, and compares how it ended and what it wrote; messages begin with `2> `.
async fn check(answers: &'static [Served], line: &[&str], expected: &Expect) {
    let dir = serve(answers).await;
    let words: Vec<_> = ["rhizome"].iter().chain(line).map(Into::into).collect();
    let cli = arguments::read(&words).unwrap();
    let mut context = Context::for_tests();
    context.dir = dir.path().to_owned();
    context.json = cli.global.json;
    context.yes = cli.global.yes;
    let end = match super::perform(cli.command, &context).await {
        Ok(exit) => format!("exit {}", exit.number()),
        Err(error) => format!("exit {}: {}", error.exit, error.message),
    };
    let written = context.written();
    let broken = |line: &str| match line.len() > WIDTH && line.starts_with('{') {
        true => line.replace(",\"", ",\n\""),
        false => line.trim_end().to_owned(),
    };
    let shown: Vec<String> = written.lines().map(broken).collect();
    expected.assert_eq(&format!("{}\n{end}\n", shown.join("\n")));
}

#[tokio::test]
async fn an_answer_is_data_and_what_may_come_next_a_message() {
    const USE: Served = (
        "identity.use",
        JSON,
        &[r#"{"schema":"rhizome.identity.use/1","ok":true,"data":{"identity":{"id":"b","name":
            "Work","current":true,"kit_key_id":"K","kit_confirmed":true}},"warnings":["slow"]}"#],
    );
    check(
        &[PING, USE],
        &["identity", "use", "Work"],
        &expect![[r#"
            2> warning: slow
            ✔ Switched to identity Work.
            2> Next: rhizome status  check sync status
            exit 0
        "#]],
    )
    .await;
    check(
        &[PING, USE],
        &["identity", "use", "Work", "--json"],
        &expect![[r#"
        {"schema":"rhizome.identity.use/1",
        "ok":true,
        "data":{"identity":{"id":"b",
        "name":"Work",
        "current":true,
        "kit_key_id":"K",
        "kit_confirmed":true,
        "kit_here":false,
        "locked":false}},
        "warnings":["slow"]}
        exit 0
    "#]],
    )
    .await;
}

#[tokio::test]
async fn a_pod_of_another_release_is_refused_but_can_be_stopped() {
    const OLD: Served = (
        "pod.ping",
        JSON,
        &[r#"{"schema":"rhizome.pod.ping/1","ok":true,"data":{"version":"0.2.0","pid":1}}"#],
    );
    const STOP: Served =
        ("pod.stop", JSON, &[r#"{"schema":"rhizome.pod.stop/1","ok":true,"data":{}}"#]);
    let dir = serve(&[OLD, STOP]).await;
    let mut context = Context::for_tests();
    context.dir = dir.path().to_owned();
    let command = |word: &str| arguments::read(&["rhizome".into(), word.into()]).unwrap().command;

    let error = super::perform(command("status"), &context).await.unwrap_err();
    assert_eq!((error.exit, error.hint.as_deref()), (11, Some("restart it: rhizome stop")));
    assert!(error.message.starts_with("the running pod has version 0.2.0, but"), "{error:?}");

    super::perform(command("stop"), &context).await.unwrap();
    assert!(context.written().contains("The pod has stopped."), "{}", context.written());
}

#[tokio::test]
async fn hashes_that_differ_from_rebuilt_indexes_end_with_8() {
    const HASH: Served = (
        "data.hash",
        JSON,
        &[r#"{"schema":"rhizome.data.hash/1","ok":true,"data":{"documents":1,"export_hash":"a",
            "state_hash":"b","committed_hash":"c","indexes_ok":false}}"#],
    );
    check(
        &[PING, HASH],
        &["data", "hash"],
        &expect![[r#"
        documents  1
        export     a
        state      b
        confirmed  c
        indexes    differ from rebuilt ones
        2> Next: rhizome doctor --rebuild  rebuild the indexes
        exit 8
    "#]],
    )
    .await;
}

#[tokio::test]
async fn what_is_saved_but_not_confirmed_in_time_ends_with_7() {
    const SETTLE: Served = (
        "data.settle",
        JSON,
        &[r#"{"schema":"rhizome.data.settle/1","ok":false,"error":{"code":"deadline-exceeded",
            "id":"RZ-0107","message":"3 changes are not confirmed","saved":true,"exit":7}}"#],
    );
    check(
        &[PING, SETTLE],
        &["data", "settle", "--timeout", "1s"],
        &expect![[r#"

        exit 7: 3 changes are not confirmed
    "#]],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_fails_if_bindings_folders_or_spaces_cannot_be_parsed() {
    const SAVED: Served =
        ("folder.wait", LINES, &["{\"event\":\"done\",\"data\":{\"folders\":[]}}\n"]);
    const DOCUMENTS: Served = (
        "data.export",
        LINES,
        &["{\"event\":\"done\",\"data\":{\"documents\":0,\"hash\":\"00\"}}\n"],
    );
    const IMPORTS: Served = (
        "import.list",
        JSON,
        &[r#"{"schema":"rhizome.import.list/1","ok":true,"data":{"batches":[]}}"#],
    );
    const BINDINGS: Served = (
        "space.bindings",
        JSON,
        &[r#"{"schema":"rhizome.space.bindings/1","ok":true,"data":{"bindings":[]}}"#],
    );
    const FOLDERS: Served = (
        "files.folders",
        JSON,
        &[r#"{"schema":"rhizome.files.folders/1","ok":true,"data":{"folders":[]}}"#],
    );
    const SPACES: Served = (
        "space.list",
        JSON,
        &[r#"{"schema":"rhizome.space.list/1","ok":true,"data":{"spaces":[]}}"#],
    );
    let export = async |garbled: &'static str| {
        // The server uses the first response that it has for a method.
        let mut responses: Vec<Served> = vec![(garbled, JSON, &["{"])];
        responses.extend([PING, IN_USE, STATUS, SAVED, DOCUMENTS]);
        responses.extend([IMPORTS, BINDINGS, FOLDERS, SPACES]);
        let dir = serve(responses.leak()).await;
        let mut context = Context::for_tests();
        context.dir = dir.path().to_owned();
        let to = dir.path().join("out");
        let cli = arguments::read(&["rhizome".into(), "export".into(), to.clone().into()]).unwrap();
        let error = super::perform(cli.command, &context).await.err();
        (error.map(|error| error.id), to.exists())
    };
    assert_eq!(export("no.method").await, (None, true));
    for method in ["space.bindings", "files.folders", "space.list"] {
        assert_eq!(export(method).await, (Some("RZ-0005".to_owned()), false), "{method}");
    }
}

#[tokio::test]
async fn an_export_is_one_line_per_document_and_its_hash_a_message() {
    const EXPORT: Served = (
        "data.export",
        LINES,
        &[
            "{\"event\":\"document\",\"path\":\"n/1\",\"fields\":{\"b\":1.0,",
            "\"a\":2},\"app\":\"x\"}\n",
            "{\"event\":\"done\",\"data\":{\"documents\":1,\"hash\":\"00\"}}\n",
        ],
    );
    check(
        &[PING, EXPORT],
        &["data", "export"],
        &expect![[r#"
        {"app":"x","fields":{"a":2,"b":1.0},"path":"n/1"}
        2> 1 document, SHA-256 00
        exit 0
    "#]],
    )
    .await;
    check(
        &[PING, EXPORT],
        &["data", "export", "--json"],
        &expect![[r#"
        {"event":"document","app":"x","fields":{"a":2,"b":1.0},"path":"n/1"}
        {"event":"done","data":{"documents":1,"hash":"00"}}
        exit 0
    "#]],
    )
    .await;
}

#[tokio::test]
async fn whoever_looks_around_hears_of_other_apps() {
    const LS: Served = (
        "data.ls",
        JSON,
        &[r#"{"schema":"rhizome.data.ls/1","ok":true,"data":{"collections":[{"path":"notes",
            "documents":2}],"documents":[],"apps":["org.example.todo","org.zebra"]}}"#],
    );
    check(
        &[PING, LS],
        &["data", "ls"],
        &expect![[r#"
        COLLECTION  DOCUMENTS
        notes       2
        2> Other apps with documents: org.example.todo, org.zebra
        2> Next: rhizome data ls --app org.example.todo  list that app's collections
        exit 0
    "#]],
    )
    .await;
}

#[tokio::test]
async fn a_history_that_may_be_longer_says_how_to_see_more() {
    const HISTORY: Served = (
        "data.history",
        JSON,
        &[r#"{"schema":"rhizome.data.history/1","ok":true,"data":{"path":"n/1","entries":[
            {"event":"bafy12345678","at_ms":0,"device":"laptop","kind":"set",
            "durability":"local"}]}}"#],
    );
    check(
        &[PING, HISTORY],
        &["data", "history", "n/1", "--limit", "1"],
        &expect![[r#"
            CHANGE    WHEN                        DEVICE  ACTION  FIELDS  STATE
            12345678  now (1970-01-01T00:00:00Z)  laptop  set     null    saved here
            2> For older changes, add --before 12345678
            exit 0
        "#]],
    )
    .await;
}

#[tokio::test]
async fn an_import_that_failed_in_part_ends_with_9() {
    const APPLY: Served = (
        "import.apply",
        LINES,
        &[
            "{\"event\":\"started\",\"batch\":\"my b1\"}\n",
            "{\"event\":\"progress\",\"done\":1,\"total\":2,\"bytes\":9,\"eta_ms\":null}\n",
            "{\"event\":\"done\",\"data\":{\"batch\":\"my b1\",\"collection\":\"notes\",",
            "\"imported\":1,",
            "\"updated\":0,\"unchanged\":0,\"attachments\":0,\"skipped\":[],\"failed\":[{\"path\":",
            "\"x.md\",\"reason\":\"not UTF-8\"}],\"bytes\":9,\"took_ms\":5}}\n",
        ],
    );
    check(
        &[PING, APPLY],
        &["import", "markdown", "/notes"],
        &expect![[r#"
        2> Batch my b1. Ctrl-C stops; the same command resumes.
        ✔ 1 imported, 0 updated, 0 already there, 0 skipped, 1 failed, 0 attachments, 9 B in 5 ms
        failed: x.md: not UTF-8
        2> Next: rhizome data ls notes        list the documents
        2>       rhizome import undo 'my b1'  undo this import
        exit 9
    "#]],
    )
    .await;
}

#[tokio::test]
async fn linking_without_a_terminal_says_how_to_answer_and_goes_on() {
    const LINK: Served = (
        "device.link",
        LINES,
        &[
            "{\"event\":\"asking\",\"session\":\"s1\",\"name\":\"phone\",\"kind\":\"phone\",",
            "\"address\":\"192.0.2.9\"}\n{\"event\":\"done\",\"data\":{\"device\":{\"id\":\"b\",",
            "\"name\":\"phone\",\"kind\":\"phone\",\"this\":false,\"trusted\":true,",
            "\"role\":\"follows\",\"connected\":true,\"holds_all\":false}}}\n",
        ],
    );
    const WITH_KIT: Served = (
        "identity.list",
        JSON,
        &[
            "{\"schema\":\"rhizome.identity.list/1\",\"ok\":true,\"data\":{\"identities\":[{",
            "\"id\":\"a\",\"name\":\"Ana\",\"current\":true,\"kit_key_id\":\"K-7F3A\",",
            "\"kit_confirmed\":false,\"kit_here\":true,\"locked\":false}]}}",
        ],
    );
    check(
        &[PING, LINK, WITH_KIT],
        &["device", "link"],
        &expect![[r#"
            2> "phone" (phone) wants to join, from 192.0.2.9
            2> Approve it with its digits: rhizome device link --session s1 --digits DIGITS
            ✔ Linked: phone (phone).
            2> Next: rhizome device list   check sync progress
            2>       rhizome recovery kit  write down your recovery kit
            exit 0
        "#]],
    )
    .await;
}

#[tokio::test]
async fn what_a_device_has_comes_along_only_if_somebody_says_so() {
    const ANA: Served = (
        "identity.list",
        JSON,
        &[r#"{"schema":"rhizome.identity.list/1","ok":true,"data":{"identities":[{"id":"a",
            "name":"Ana","current":true,"kit_key_id":"k","kit_confirmed":false}]}}"#],
    );
    const SOME: Served = (
        "data.ls",
        JSON,
        &[r#"{"schema":"rhizome.data.ls/1","ok":true,"data":{"collections":[{"path":"notes",
            "documents":2}],"documents":[]}}"#],
    );
    const NONE: Served = (
        "data.ls",
        JSON,
        &[r#"{"schema":"rhizome.data.ls/1","ok":true,"data":{"collections":[],"documents":[]}}"#],
    );
    const ALONE: Served = (
        "device.list",
        JSON,
        &[r#"{"schema":"rhizome.device.list/1","ok":true,"data":{"devices":[]}}"#],
    );
    const OTHERS: Served = (
        "device.list",
        JSON,
        &[r#"{"schema":"rhizome.device.list/1","ok":true,"data":{"devices":[{"id":"b",
            "name":"phone","kind":"phone","this":false,"trusted":true,"role":"follows",
            "connected":false,"holds_all":false}]}}"#],
    );
    check(
        &[PING, ANA, ALONE, SOME],
        &["device", "join"],
        &expect![
            "\n\n\
             exit 2: cannot prompt without a terminal: Ana has 2 documents on this device. \
             Joining merges all of its data, including earlier versions and deleted documents, \
             and every device of the other identity can read it. Continue? [y/N]\n"
        ],
    )
    .await;
    let goes_on = expect![[r#"

        exit 2: cannot prompt without a terminal: Type the code that the other device shows:
    "#]];
    check(&[PING, ANA, SOME], &["device", "join", "--yes"], &goes_on).await;
    check(&[PING, ANA, SOME], &["device", "join", "--apart"], &goes_on).await;
    check(&[PING, ANA, ALONE, NONE], &["device", "join"], &goes_on).await;
    // Nothing comes along from where other devices go on.
    check(&[PING, ANA, OTHERS], &["device", "join"], &goes_on).await;
}

#[tokio::test]
async fn losing_a_device_needs_its_name() {
    const PLAN: Served = (
        "device.lost",
        JSON,
        &[r#"{"schema":"rhizome.device.lost/1","ok":true,"data":{"device":{"id":"b",
            "name":"phone",
            "kind":"phone","this":false,"trusted":true,"role":"follows","connected":false,
            "holds_all":false},"done":false,"steps":["change the keys"],"may_hold_documents":2}}"#],
    );
    check(
        &[PING, IN_USE, PLAN],
        &["device", "lost", "phone"],
        &expect![[r#"
        2> Removing phone will:
          • change the keys
        The device may still have the data it already synced: 2 documents.
        Last seen: never.

        exit 2: cannot prompt without a terminal: Type the device name to confirm:
    "#]],
    )
    .await;
    check(
        &[PING, PLAN],
        &["device", "lost", "phone", "--dry-run"],
        &expect![[r#"
        Removing phone will:
          • change the keys
        The device may still have the data it already synced: 2 documents.
        Last seen: never.
        exit 0
    "#]],
    )
    .await;
}

#[tokio::test]
async fn init_is_safe_to_repeat_and_refuses_another_name() {
    check(
        &[PING, STATUS],
        &["init"],
        &expect![[r#"
            ✔ Identity Ana already exists; nothing was changed.
            exit 0
        "#]],
    )
    .await;
    check(
        &[PING, STATUS],
        &["init", "--name", "Work"],
        &expect![[r#"

        exit 6: this pod already has an identity named Ana
    "#]],
    )
    .await;
}

#[tokio::test]
async fn a_peer_that_cannot_be_reached_ends_with_1_and_undo_asks_first() {
    const TEST: Served = (
        "peer.test",
        JSON,
        &[r#"{"schema":"rhizome.peer.test/1","ok":true,"data":{"peer":"cloud","reachable":false,
            "steps":[{"what":"connection","ok":false,"detail":"timed out"}]}}"#],
    );
    check(
        &[PING, TEST],
        &["peer", "test", "cloud"],
        &expect![[r#"
            ✘ connection: timed out
            cloud is unreachable; your changes are still saved on this device.
            If the peer is running, a firewall or this network may be blocking UDP.
            If so, use its wss:// address, as in: rhizome peer add INVITATION --via wss://HOST
            exit 1
        "#]],
    )
    .await;
    check(
        &[PING, IN_USE],
        &["import", "undo", "b1"],
        &expect![[r#"

            exit 2: cannot prompt without a terminal: Undo import b1? [y/N]
        "#]],
    )
    .await;
}

#[tokio::test]
async fn documents_that_are_gone_on_both_sides_are_no_conflict() {
    const GONE: Served = (
        "conflict.list",
        JSON,
        &[r#"{"schema":"rhizome.conflict.list/1","ok":true,"data":{"documents":[{"path":"notes/1",
            "fields":null,"lost":[{"id":"1f","field":null,"device":"phone","at_ms":0,
            "overwritten":true}]}],"more":false}}"#],
    );
    const APPS: Served = (
        "data.ls",
        JSON,
        &[r#"{"schema":"rhizome.data.ls/1","ok":true,
            "data":{"collections":[],"documents":[],"apps":["org.example.notes"]}}"#],
    );
    check(
        &[PING, GONE, STATUS, APPS],
        &["conflict", "list"],
        &expect![[r#"
            DOCUMENT  FIELD  CURRENT  LOSING  WRITTEN  BY  ID
            2> No conflicts.
            exit 0
        "#]],
    )
    .await;
}

#[tokio::test]
async fn what_is_hidden_for_good_is_asked_for_and_is_what_was_shown() {
    const HIDDEN: Served = (
        "quarantine.discard",
        JSON,
        &[r#"{"schema":"rhizome.quarantine.discard/1","ok":true,"data":{"entry":{"id":"k4xq",
            "device":"phone","device_id":"b","why":"lost","waiting":3,"closed":0,"documents":2,
            "accepted":0,"discarded":0,"up_to":15},"discarded":3,"done":true}}"#],
    );
    check(
        &[PING, IN_USE, HIDDEN],
        &["quarantine", "discard", "k4"],
        &expect![[r#"

        exit 2: cannot prompt without a terminal: Permanently discard 3 changes from phone? [y/N]
    "#]],
    )
    .await;
    check(
        &[PING, IN_USE, HIDDEN],
        &["quarantine", "discard", "k4", "--yes"],
        &expect![[r#"
            ✔ Discarded 3 changes from phone on all devices
            exit 0
        "#]],
    )
    .await;
}

#[tokio::test]
async fn what_cannot_be_brought_back_ends_with_9() {
    const ACCEPT: Served = (
        "quarantine.accept",
        JSON,
        &[r#"{"schema":"rhizome.quarantine.accept/1","ok":true,"data":{"entry":{"id":"k4xq",
            "device":"phone","device_id":"b","why":"lost","waiting":1,"closed":1,"documents":0,
            "accepted":0,"discarded":0,"up_to":15},"accepted":0,"paths":[],"left":[{"at":15,
            "reason":"this device has no keys that open it"}]}}"#],
    );
    check(
        &[PING, ACCEPT],
        &["quarantine", "accept", "k4"],
        &expect![[r#"
        still quarantined: change 15: this device has no keys that open it
        exit 9
    "#]],
    )
    .await;
}

#[tokio::test]
async fn an_import_of_documents_leaves_what_differs_here() {
    const GET: Served = (
        "data.get",
        JSON,
        &[r#"{"schema":"rhizome.data.get/1","ok":true,"data":{"document":{"path":"x/1",
            "fields":{"n":1},"durability":"local"}}}"#],
    );
    const BATCH: Served = (
        "data.batch",
        JSON,
        &[r#"{"schema":"rhizome.data.batch/1","ok":true,"data":{"paths":["x/2"],"event":"b",
            "durability":"local"}}"#],
    );
    const CURRENT: Served = (
        "identity.current",
        JSON,
        &[r#"{"schema":"rhizome.identity.current/1","ok":true,"data":{"id":"b"}}"#],
    );
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("export");
    let (same, other) = (
        r#"{"app":"a","fields":{"n":1},"path":"x/1"}"#,
        r#"{"app":"a","fields":{"n":2},"path":"x/2"}"#,
    );
    std::fs::write(&file, format!("{same}\n{other}\n")).unwrap();
    let file = file.to_str().unwrap();
    check(
        &[PING, CURRENT, GET, BATCH],
        &["data", "import", file],
        &expect![[r#"
            ✔ 0 documents written, 1 unchanged, 1 skipped (local version differs).
            2> Existing documents that differ were kept. Use --replace to overwrite them.
            exit 0
        "#]],
    )
    .await;
    check(
        &[PING, CURRENT, GET, BATCH],
        &["data", "import", "--replace", file],
        &expect![[r#"
            ✔ 1 document written, 1 unchanged.
            exit 0
        "#]],
    )
    .await;
}

#[tokio::test]
async fn stopping_what_does_not_run_is_fine() {
    let dir = tempfile::tempdir().unwrap();
    let mut context = Context::for_tests();
    context.dir = dir.path().to_owned();
    let exit = super::run::stop(&context).await.unwrap();
    assert_eq!((exit.number(), context.written().as_str()), (0, "2> No pod is running.\n"));
}
