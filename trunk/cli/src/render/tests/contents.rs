//! Documents, logs, checkpoints, recoveries and imports.

use super::{LOOK, NOW, ana, check, checkpoint, cloud, phone};
use crate::render;
use expect_test::expect;
use rhizome_api::data::{
    Change, ChangeKind, Collection, Document, Explain, HashAnswer, HistoryAnswer, HistoryEntry,
    LsAnswer, QueryAnswer, SettleAnswer, WriteAnswer,
};
use rhizome_api::import::{
    ApplyAnswer, ImportKind, Item, Loss, PlanAnswer, SampleDocument, UndoAnswer,
};
use rhizome_api::log::{Damage, Entry, SalvageAnswer, VerifyAnswer as LogVerifyAnswer};
use rhizome_api::recovery::{
    KitAnswer, RestoreAnswer, TestAnswer as Rehearsal, TestedAttachments, TestedPeer,
};
use rhizome_api::snapshot::VerifyAnswer as SnapshotVerifyAnswer;
use rhizome_api::snapshot::{Audit, CreateAnswer as Cut, ListAnswer as Snapshots};
use rhizome_api::{Durability, Secret};
use serde_json::json;

#[test]
fn documents_and_writes() {
    let document = Document {
        path: "todos/1".into(),
        fields: json!({"text": "oat milk", "done": false}),
        durability: Durability::Committed,
        updated_ms: Some(NOW - 60_000),
        conflicts: 1,
        ..Document::default()
    };
    let long = Document {
        path: "todos/2".into(),
        fields: json!({"text": "x".repeat(80)}),
        ..Document::default()
    };
    let found = QueryAnswer { documents: vec![document.clone(), long], explain: None };
    check(
        &render::data::query(&found, &LOOK),
        &expect![[r#"
        PATH     STATE       FIELDS
        todos/1  confirmed   {"done":false,"text":"oat milk"}
        todos/2  saved here  {"text":"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx…
    "#]],
    );
    check(
        &render::data::travelled(&document, &LOOK),
        &expect!["confirmed · changed 1 min ago (2026-03-01T14:01:11Z) · 1 conflicting value"],
    );
    let get = rhizome_api::data::GetAnswer { document };
    check(
        &render::data::get(&get, &LOOK),
        &expect![[r#"
        {
          "done": false,
          "text": "oat milk"
        }
    "#]],
    );
    let collections = vec![Collection { path: "todos".into(), documents: 1_284 }];
    let ls = LsAnswer { collections, ..LsAnswer::default() };
    check(
        &render::data::ls(&ls, &LOOK),
        &expect![[r#"
        COLLECTION  DOCUMENTS
        todos       1 284
    "#]],
    );
    let written = WriteAnswer { paths: vec!["todos/1".into()], copies: 1, ..Default::default() };
    check(
        &render::data::written(&written, &LOOK),
        &expect![[r#"
        ✔ todos/1: saved here · on 1 other device
    "#]],
    );
    let explain = Explain { index: None, scanned: 1_284, matched: 2, took_us: 310 };
    check(
        &render::data::explain(&explain),
        &expect!["collection scan: 1 284 scanned, 2 matched, 310 µs"],
    );
    let (level, is_cut_off) = (Durability::Committed, false);
    let settled =
        SettleAnswer { level, events: 84, waited_ms: 1_234, is_cut_off, omitted: Vec::new() };
    check(
        &render::data::settled(&settled, &LOOK),
        &expect![[r#"
        ✔ 84 changes confirmed, after 1.2 s
    "#]],
    );
}

#[test]
fn changes_history_and_hashes() {
    let change = |kind| Change {
        kind,
        path: "todos/1".into(),
        fields: json!({"done": true}),
        ..Change::default()
    };
    let kinds = [ChangeKind::Added, ChangeKind::Modified, ChangeKind::Removed];
    let text: String = kinds.map(|kind| render::data::change(&change(kind), &LOOK)).concat();
    check(
        &text,
        &expect![[r#"
        + todos/1  {"done":true}  [saved here]
        ~ todos/1  {"done":true}  [saved here]
        - todos/1  {"done":true}  [saved here]
    "#]],
    );
    let long = Change { fields: json!({"text": "x".repeat(80)}), ..change(ChangeKind::Added) };
    let text = render::data::change(&long, &LOOK);
    assert!(text.ends_with("xxx…  [saved here]\n"), "{text}");
    let entry = HistoryEntry {
        event: "bafyreioavhuou4".into(),
        at_ms: NOW - 3_600_000,
        device: "desk".into(),
        kind: "set".into(),
        fields: json!({"a": 1}),
        yielded: true,
        ..HistoryEntry::default()
    };
    let history = HistoryAnswer { path: "todos/1".into(), entries: vec![entry], earlier: 0 };
    check(
        &render::data::history(&history, &LOOK),
        &expect![[r#"
            CHANGE    WHEN                            DEVICE  ACTION  FIELDS   STATE
            oavhuou4  1 h ago (2026-03-01T13:02:11Z)  desk    set     {"a":1}  saved here, conflict
        "#]],
    );
    let hash = HashAnswer {
        documents: 2,
        export_hash: "aa".into(),
        state_hash: "bb".into(),
        committed_hash: "cc".into(),
        indexes_ok: true,
    };
    check(
        &render::data::hash(&hash, &LOOK),
        &expect![[r#"
            documents  2
            export     aa
            state      bb
            confirmed  cc
            indexes    consistent
        "#]],
    );
}

#[test]
fn logs_and_damage() {
    let entry = Entry {
        id: "bafyreiacig7uemcqwslcici".into(),
        at_ms: NOW,
        device: "laptop".into(),
        app: Some("todo".into()),
        seq: 7,
        summary: "set todos/1".into(),
        ..Entry::default()
    };
    check(
        &render::log::entry(&entry, &LOOK),
        &expect![[r#"
        2026-03-01T14:02:11Z  laptop  todo  7  -  set todos/1  saved here  bafyreiacig7
    "#]],
    );
    let mut answer = LogVerifyAnswer {
        segments: 2,
        blocks: 2_600,
        events: 1_290,
        signatures: 88,
        bytes: 1_258_291,
        took_ms: 42,
        ..LogVerifyAnswer::default()
    };
    check(
        &render::log::verify(&answer, &LOOK),
        &expect![[r#"
            ✔ Verified 2 segments, 2 600 blocks, 1 290 events, 88 signatures, 1.1 MiB in 42 ms.
        "#]],
    );
    answer.mended = 2;
    check(
        &render::log::verify(&answer, &LOOK),
        &expect![[r#"
            ✔ Verified 2 segments, 2 600 blocks, 1 290 events, 88 signatures, 1.1 MiB in 42 ms.
              2 damaged ranges were repaired earlier.
        "#]],
    );
    let damage = |repaired, from: &[&str]| Damage {
        segment: "0001.car".into(),
        offset: 4_096,
        what: "hash differs".into(),
        repaired,
        from: from.iter().map(|name| (*name).to_owned()).collect(),
        hides_changes: false,
    };
    answer.damage =
        vec![damage(true, &["cloud", "phone"]), damage(true, &[]), damage(false, &["cloud"])];
    answer.damage.push(Damage { hides_changes: true, ..damage(false, &[]) });
    check(
        &render::log::verify(&answer, &LOOK),
        &expect![[r#"
        Read 2 segments, 2 600 blocks, 1 290 events, 88 signatures, 1.1 MiB in 42 ms.
        ✔ 0001.car at 4096: hash differs (repaired from cloud and phone)
        ✔ 0001.car at 4096: hash differs (repaired from local data)
        ✘ 0001.car at 4096: hash differs (no reachable device has a copy)
        ✘ 0001.car at 4096: hash differs (later changes are hidden)
    "#]],
    );
}

#[test]
fn salvages() {
    let done = SalvageAnswer { given_up: 1, salvaged: 240, lost: 1, unnamed: 0, blocks: 2 };
    let waits = SalvageAnswer { unnamed: 3, ..SalvageAnswer::default() };
    let all = [done, waits, SalvageAnswer::default()].map(|one| render::log::salvaged(&one, &LOOK));
    check(
        &all.concat(),
        &expect![[r#"
            ✔ Recovered 240 changes.
              Abandoned 1 damaged range, losing at least 1 change.
              Abandoned 2 blocks of attachments. `rhizome data files --to FOLDER` lists them.
            ✔ Recovered 0 changes.
              Not recovered yet: 3 changes from an app whose name was in a damaged range.
              Write something with that app, then run this again.
            ✔ No changes are hidden by damage.
        "#]],
    );
}

#[test]
fn checkpoints() {
    let cut = Cut { snapshot: checkpoint(), waiting_for: vec!["phone".into()], ..Cut::default() };
    check(
        &render::snapshot::created(&cut, &LOOK),
        &expect![[r#"
            ✔ Checkpoint bafyreiacig7: 1 284 records, 2.2 MiB (79.1 KiB new).
              Pinned by cloud.
              Waiting for phone.
        "#]],
    );
    let list = Snapshots { snapshots: vec![checkpoint()] };
    check(
        &render::snapshot::list(&list, &LOOK),
        &expect![[r#"
            CHECKPOINT    CREATED                         RECORDS  SIZE     ATTESTED  PINNED BY
            bafyreiacig7  1 h ago (2026-03-01T13:02:11Z)  1 284    2.2 MiB  yes       cloud
        "#]],
    );
    let audit = |holder: &str, had| Audit { holder: holder.into(), asked: 8, had };
    let mut verified = SnapshotVerifyAnswer {
        snapshot: checkpoint(),
        root_matches: true,
        blocks: 312,
        holders: vec![audit("cloud", 8), audit("box", 7)],
        ..SnapshotVerifyAnswer::default()
    };
    check(
        &render::snapshot::verified(&verified, &LOOK),
        &expect![[r#"
        ✔ bafyreiacig7: verified 312 blocks; the state hash matches.
        ✔ cloud returned 8 of 8 sampled blocks
        ✘ box returned 7 of 8 sampled blocks
    "#]],
    );
    verified.root_matches = false;
    verified.missing = vec!["bafyreia2x5mgcqwslci2apn3d5t6".into()];
    check(
        &render::snapshot::verified(&verified, &LOOK),
        &expect![[r#"
        ✘ bafyreia2x5m is missing or damaged
        ✔ cloud returned 8 of 8 sampled blocks
        ✘ box returned 7 of 8 sampled blocks
    "#]],
    );
}

#[test]
fn the_recovery_kit_is_a_sheet_to_write_down() {
    let words: Vec<String> = (1..=24).map(|number| format!("word{number}")).collect();
    let kit = KitAnswer {
        identity: "Ana".into(),
        words: Secret(words.join(" ")),
        code: Secret(["AAAA"; 13].join("-")),
        key_id: "K-7F3A".into(),
        peers: vec!["pods.example.org:7733".into()],
        ..KitAnswer::default()
    };
    check(
        &render::recovery::kit(&kit, &LOOK),
        &expect![[r#"
            Recovery kit K-7F3A for Ana

               1. word1          2. word2          3. word3          4. word4
               5. word5          6. word6          7. word7          8. word8
               9. word9         10. word10        11. word11        12. word12
              13. word13        14. word14        15. word15        16. word16
              17. word17        18. word18        19. word19        20. word20
              21. word21        22. word22        23. word23        24. word24

            Recovery code (equivalent to the words):
              AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA-AAAA

            Encrypted copy at: pods.example.org:7733

            Anyone with this kit can read all your data. Write it down or print it, and keep it away
            from this computer. It stays valid when you add or remove devices. To restore:
              rhizome recovery restore --peer ADDRESS   from a cloud peer
              rhizome recovery restore --file FILE      from a backup
        "#]],
    );
}

#[test]
fn a_rehearsal_says_whether_all_came_back() {
    let mut test = Rehearsal {
        complete: true,
        documents: 1_284,
        documents_here: 1_284,
        from: "cloud".into(),
        took_ms: 2_140,
        newer_here: 2,
        lacking: 0,
        ..Rehearsal::default()
    };
    check(
        &render::recovery::tested(&test, &LOOK),
        &expect![[r#"
        ✔ Test restored all 1 284 documents from cloud in 2.1 s.
          There are changes after that checkpoint; a restore includes those the peer has.
    "#]],
    );
    test.complete = false;
    test.documents = 1_200;
    test.attachments = Some(TestedAttachments { kept: 9, asked: 9, damaged: 1, lacking: 2 });
    let peer = |from: &str, whole, untested: Option<&str>| TestedPeer {
        from: from.into(),
        whole,
        untested: untested.map(Into::into),
    };
    test.others =
        vec![peer("a", true, None), peer("b", false, None), peer("c", false, Some("away"))];
    check(
        &render::recovery::tested(&test, &LOOK),
        &expect![[r#"
            ✘ Test restored 1 200 of 1 284 documents from cloud in 2.1 s.
            ✘ 1 of 11 attachments damaged on the peer.
            ✘ 2 of 11 attachments missing from the peer.
              There are changes after that checkpoint; a restore includes those the peer has.
            ✔ Test restored everything from a.
            ✘ The copy on b is also incomplete.
            • c was not tested: away
        "#]],
    );
}

#[test]
fn what_is_found_and_what_is_back_after_a_loss() {
    let found = render::recovery::found("Ana", &[phone(), cloud()], Some(NOW - 86_400_000), &LOOK);
    check(
        &found,
        &expect![[r#"
            Found Ana, last changed 24 h ago (2026-02-28T14:02:11Z) or later, 2 devices
            NAME   TYPE            ID
            phone  phone           bafyreia3jgn
            cloud  encrypted copy  bafyreia4kjm"#]],
    );
    let restored = RestoreAnswer {
        identity: ana(),
        documents: 1_284,
        bytes: 2_400_000,
        retired: vec!["laptop".into()],
        newest_ms: Some(NOW - 86_400_000),
        took_ms: 9_800,
        ..RestoreAnswer::default()
    };
    check(
        &render::recovery::restored(&restored, false, &LOOK),
        &expect![[r#"
            ✔ Restored 1 284 documents in 9.8 s (identity "Ana").
              Latest change: 2026-02-28T14:02:11Z.
              Removed: laptop.
        "#]],
    );
    check(
        &render::recovery::restored(&restored, true, &LOOK),
        &expect![[r#"
            ✔ The recovery kit can decrypt identity "Ana"; nothing was changed.
            ✔ Verified 1 284 documents.
        "#]],
    );
    let cut = RestoreAnswer { file_damaged: true, ..restored };
    check(
        &render::recovery::restored(&cut, true, &LOOK),
        &expect![[r#"
            ✔ The recovery kit can decrypt identity "Ana"; nothing was changed.
            ✔ Verified 1 284 documents.
            warning: The backup is truncated or damaged. Its documents are intact.
              Create a new backup: rhizome backup create FILE
        "#]],
    );
}

fn item(path: &str, reason: &str) -> Item {
    Item { path: path.into(), reason: reason.into() }
}

#[test]
fn an_import_is_shown_before_it_happens() {
    let plan = PlanAnswer {
        path: "/home/ana/notes".into(),
        collection: "notes".into(),
        new: 411,
        updated: 1,
        unchanged: 0,
        attachments: 12,
        bytes: 2_400_000,
        sample: vec![SampleDocument {
            path: "notes/x1".into(),
            source: "a/b.md".into(),
            fields: json!({"title": "B"}),
        }],
        losses: vec![Loss { what: "comments".into(), count: 3, path: "a.md".into() }],
        failed: vec![item("../etc/passwd", "path leaves the folder")],
        ..PlanAnswer::default()
    };
    check(
        &render::import::plan(&plan, &LOOK),
        &expect![[r#"
            /home/ana/notes → notes: 411 new, 1 changed, 0 already there, 12 attachments, 2.2 MiB
              notes/x1  from a/b.md
                {"title":"B"}
            warning: comments, 3 times, first in a.md
            cannot be read: ../etc/passwd: path leaves the folder
        "#]],
    );
}

#[test]
fn an_import_reports_a_failure_of_the_whole_source_first() {
    let failed = vec![item("", "no photo is imported")];
    let report = ApplyAnswer { imported: 1, failed, ..ApplyAnswer::default() };
    let text = render::import::report(&report, "/takeout.zip", &LOOK);
    assert!(text.starts_with("warning: no photo is imported\n") && text.lines().count() == 2);
}

#[test]
fn imports_tell_what_they_did_and_what_was_taken_back() {
    let report = ApplyAnswer {
        batch: "b1".into(),
        collection: "notes".into(),
        imported: 411,
        updated: 1,
        failed: (0..22).map(|at| item(&format!("n{at}.md"), "not UTF-8")).collect(),
        bytes: 2_400_000,
        took_ms: 2_140,
        ..ApplyAnswer::default()
    };
    let text = render::import::report(&report, "/notes", &LOOK);
    assert_eq!(text.lines().count(), 22, "20 of 22 are shown");
    let head = text.lines().next().expect("a summary").replace(", ", "\n");
    check(
        &head,
        &expect![[r#"
        ✔ 411 imported
        1 updated
        0 already there
        0 skipped
        22 failed
        0 attachments
        2.2 MiB in 2.1 s"#]],
    );
    let ends: Vec<&str> = text.lines().skip(1).take(1).chain(text.lines().last()).collect();
    check(
        &ends.join("\n"),
        &expect![[r#"
            failed: n0.md: not UTF-8
              … and 2 more; --json lists all"#]],
    );
    let nothing =
        ApplyAnswer { gone: 1, other_kind: Some(ImportKind::Keep), ..ApplyAnswer::default() };
    let text = render::import::report(&nothing, "/My Takeout", &LOOK);
    check(
        &text.lines().skip(1).collect::<Vec<_>>().join("\n"),
        &expect![[r#"
            1 document of an earlier import is no longer in the source; it stays here
            wrong format: try rhizome import keep '/My Takeout'"#]],
    );
    let undone = UndoAnswer {
        batch: "b1".into(),
        removed: 410,
        restored: 1,
        kept: vec![item("notes/x1", "changed on phone since")],
        ..UndoAnswer::default()
    };
    check(
        &render::import::undone(&undone, &LOOK),
        &expect![[r#"
            ✔ Import b1 undone: 410 documents removed, 1 restored.
            kept: notes/x1: changed on phone since
        "#]],
    );
}
