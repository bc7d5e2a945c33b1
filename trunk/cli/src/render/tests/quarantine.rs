//! What is set aside, and what became of it.

use super::{LOOK, NOW, check, pod};
use crate::look::Look;
use crate::render::{quarantine, status};
use expect_test::expect;
use rhizome_api::quarantine::{
    AcceptAnswer, Change, DiscardAnswer, Entry, Left, ListAnswer, ShowAnswer,
};
use rhizome_api::status::Quarantine;
use serde_json::json;

fn entry() -> Entry {
    Entry {
        id: "k4xq7m2a".into(),
        device: "old phone".into(),
        app: Some("org.rhizome.pod".into()),
        why: "old phone was removed as lost, by laptop".into(),
        waiting: 3,
        documents: 2,
        first_ms: Some(NOW - 7_200_000),
        last_ms: Some(NOW - 3_600_000),
        up_to: 15,
        ..Entry::default()
    }
}

#[test]
fn a_list_says_who_wrote_what_when_and_why_it_does_not_count() {
    let decided = Entry { id: "m2a77xqa".into(), waiting: 0, accepted: 2, ..entry() };
    let answer = ListAnswer { entries: vec![entry(), decided] };
    let programs = Look { plain: true, ..LOOK };
    check(
        &quarantine::list(&answer, &LOOK),
        &expect![[r#"
            ID        DEVICE     APP              CHANGES     WRITTEN
            k4xq7m2a  old phone  org.rhizome.pod  3           1 h ago (2026-03-01T13:02:11Z)
            m2a77xqa  old phone  org.rhizome.pod  2 accepted  1 h ago (2026-03-01T13:02:11Z)

            old phone was removed as lost, by laptop.
        "#]],
    );
    let plain = quarantine::list(&answer, &programs);
    assert!(plain.starts_with("k4xq7m2a\told phone\torg.rhizome.pod\t3\t2026-"), "{plain}");
}

#[test]
fn its_changes_are_shown_with_what_cannot_be_opened() {
    let change = Change {
        transaction: false,
        at: 13,
        at_ms: NOW - 7_200_000,
        path: "notes/1".into(),
        kind: "set".into(),
        fields: json!({ "title": "Milk" }),
    };
    let entry = Entry { closed: 1, ..entry() };
    let answer = ShowAnswer { entry, changes: vec![change], more: true };
    check(
        &quarantine::show(&answer, &LOOK),
        &expect![[r#"
            3 changes to 2 documents, quarantined: old phone was removed as lost, by laptop.

            WHEN                            DOCUMENT  ACTION  FIELDS
            2 h ago (2026-03-01T12:02:11Z)  notes/1   set     {"title":"Milk"}
            More results are available; raise --limit to see them.
            1 cannot be decrypted on this device.
        "#]],
    );
}

#[test]
fn long_changes_are_cut_for_people_and_whole_for_programs() {
    let change = Change { fields: json!({ "text": "x".repeat(300_000) }), ..Change::default() };
    let answer = ShowAnswer { entry: entry(), changes: vec![change], more: false };
    let shown = quarantine::show(&answer, &LOOK);
    assert!(shown.contains("xxx…\n") && shown.len() < 1_000, "{shown}");
    let programs = Look { plain: true, ..LOOK };
    assert!(quarantine::show(&answer, &programs).len() > 300_000);
}

#[test]
fn what_came_back_and_what_did_not_is_told() {
    let left = Left { at: 15, reason: "no document notes/3 to update; create it with set".into() };
    let paths = vec!["notes/1".into()];
    let contested = vec!["notes/1".into()];
    let answer = AcceptAnswer { entry: entry(), accepted: 2, paths, contested, left: vec![left] };
    check(
        &quarantine::accepted(&answer, &LOOK),
        &expect![[r#"
            ✔ Accepted 2 changes from old phone in 1 document
            conflicts in 1 document; after reviewing all entries, run: rhizome conflict list
            still quarantined: change 15: no document notes/3 to update; create it with set
        "#]],
    );
    let nothing = AcceptAnswer::default();
    check(
        &quarantine::accepted(&nothing, &LOOK),
        &expect!["✔ This entry has no changes left to review.\n"],
    );
    let hidden = DiscardAnswer { entry: entry(), discarded: 3, done: true };
    check(
        &quarantine::discarded(&hidden, &LOOK),
        &expect![[r#"
            ✔ Discarded 3 changes from old phone on all devices
        "#]],
    );
}

#[test]
fn status_says_that_something_waits_for_a_decision() {
    let quarantine = Quarantine { waiting: 3, devices: vec!["old phone".into()] };
    let text = status::status(&rhizome_api::status::StatusAnswer { quarantine, ..pod() }, &LOOK);
    let line = text.lines().find(|line| line.starts_with("Quarantine")).unwrap();
    check(line, &expect!["Quarantine    3 changes from old phone: rhizome quarantine list"]);
    assert!(!status::status(&pod(), &LOOK).contains("Quarantine"));
}
