//! A vault: Markdown files that are the documents of `notes`.

use super::harness::{Device, Dir, FOLDER, conflict_copies, converge, single, unsynced_pair};
use crate::spaces::{admit, eventually, run, trip};
use crate::support::{PATIENCE, World, until};
use rhizome_api::data::{ExportEvent, ExportRequest};
use rhizome_api::text::EditRequest;
use rhizome_api::{DataExport, TextEdit};
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, UNIX_EPOCH};

const NOTES: &[&str] = &["--notes"];

/// The id that the name [`FOLDER`] gives a folder.
const FOLDER_ID: &str = "063d37f6476a361fb705001cfc6e2717";

/// Front matter, CRLF, a byte order mark, and no final newline.
const ODD: &str = "\u{feff}---\r\ntags:   [tea]\r\n---\r\n# Tea\r\n\r\n![[pot.png]] green";

/// The fields of all notes, by document path.
async fn notes(device: &Device) -> BTreeMap<String, Json> {
    let request = ExportRequest { app: None, collection: Some("notes".to_owned()) };
    let mut notes = BTreeMap::new();
    let exported = device.stream::<DataExport>(&request).await.finish(|event| {
        let ExportEvent::Document(document) = event;
        notes.insert(document.path, document.fields);
    });
    exported.await.unwrap();
    notes
}

/// Waits for the only note at `path` to satisfy `holds`. Returns its document path.
async fn note(device: &Device, path: &str, holds: impl Fn(&Json) -> bool) -> String {
    let look = async || {
        let mut notes = notes(device).await;
        notes.retain(|_, fields| fields["path"] == path);
        match notes.first_key_value() {
            Some((document, fields)) if notes.len() == 1 && holds(fields) => Ok(document.clone()),
            _ => Err(format!("{notes:#?}")),
        }
    };
    until(&format!("{}: the note {path}", device.name), PATIENCE, look).await
}

/// Edits a note as the console does.
async fn type_into(device: &Device, path: &str, text: &str) {
    let (path, text) = (note(device, path, |_| true).await, Some(text.to_owned()));
    let request = EditRequest { path, field: "body".to_owned(), text, ..EditRequest::default() };
    device.ask::<TextEdit>(&request).await;
}

async fn delete(device: &Device, path: &str) {
    device.attempt(&["data", "delete", &note(device, path, |_| true).await]).unwrap();
}

/// The path of a new note in the device's vault.
fn in_vault(id: &str) -> String {
    format!("notes/vault-{FOLDER_ID}-{id}")
}

async fn events(device: &Device) -> u64 {
    device.folder(&["wait"]);
    device.status().await.storage.events
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_and_notes_are_the_same_data() {
    let world = World::new();
    let device = single(&world).await;
    let (files, large) = (&device.files, "x".repeat((512 << 10) + 1));
    files.write("kitchen/tea.md", ODD);
    files.write("media/pot.png", "first picture");
    files.write("large.md", &large);
    files.write("latin.md", b"caf\xe9");
    let before = files.tree();
    device.folder(&["add", files.as_str(), "--name", FOLDER, "--notes", "--dry-run"]);
    assert_eq!(notes(&device).await.len(), 0);
    device.add(NOTES);
    let shows = |bytes: usize| move |it: &Json| it["attachments"][0]["bytes"] == bytes;
    note(&device, "kitchen/tea.md", |it| it["tags"] == json!(["tea"]) && shows(13)(it)).await;
    let settled = events(&device).await;
    assert_eq!((notes(&device).await.len(), files.tree()), (1, before));
    assert_eq!(events(&device).await, settled, "no echo");

    type_into(&device, "kitchen/tea.md", "# Tea\r\n\r\n![[pot.png]] black").await;
    files.receives("kitchen/tea.md", ODD.replace("green", "black")).await;
    files.write("media/pot.png", "second");
    let tea = note(&device, "kitchen/tea.md", shows(6)).await;
    files.rename("kitchen/tea.md", "tea.md");
    assert_eq!(note(&device, "tea.md", |_| true).await, tea);

    // A file changes its kind in both directions.
    files.write("large.md", "small now");
    note(&device, "large.md", |it| it["body"] == "small now").await;
    files.write("large.md", &large);
    files.rename("tea.md", ".trash/tea.md");
    device.folder(&["wait"]);
    assert_eq!(notes(&device).await.len(), 0);
    files.rename(".trash/tea.md", "tea.md");
    note(&device, "tea.md", |it| it["title"] == "Tea").await;
    device.folder(&["wait"]);
    assert_eq!(conflict_copies(&files.tree()), [""; 0]);
    files.receives("large.md", &large).await;

    console_notes_become_files(&device).await;
    history_trash_and_restore(&device).await;
    restore_to_a_time(&device).await;
    restore_replaces_damaged_notes(&device).await;
    an_empty_note_gives_way(&device).await;
    hostile_paths_are_refused(&device).await;
    run(&device, "space create Trip");
    let bound = device.attempt(&["space", "bind", "Trip", "notes"]);
    assert!(bound.unwrap_err().to_string().contains("holds the notes"));
}

async fn console_notes_become_files(device: &Device) {
    let files = &device.files;
    device.set(&in_vault("one"), json!({"title": "To do: a/b", "body": "milk"})).await;
    files.receives("To do- a-b.md", "milk").await;
    device.attempt(&["data", "update", &in_vault("one"), "title=List"]).unwrap();
    files.receives("List.md", "milk").await;
    files.loses("To do- a-b.md").await;
    device.set(&in_vault("two"), json!({"title": "list", "body": "tea"})).await;
    files.receives("list (2).md", "tea").await;

    let keep = Dir::create(files.root.with_file_name("keep"));
    let exported = json!({"title": "Shop", "textContent": "Soon", "createdTimestampUsec": 1,
        "listContent": [{"text": "oats"}], "attachments": [{"filePath": "p.jpg"}]});
    keep.write("n.json", exported.to_string());
    keep.write("p.jpg", "a picture");
    device.attempt(&["import", "keep", keep.as_str()]).unwrap();
    device.folder(&["notes", FOLDER, "--add-all"]);
    let id = note(device, "Shop.md", |_| true).await.replace("notes/", "");
    files.receives(&format!("files/{id}/p.jpg"), "a picture").await;
    let text = format!("Soon\n\n- [ ] oats\n\n![p.jpg](<files/{id}/p.jpg>)\n");
    files.receives("Shop.md", text).await;
}

async fn history_trash_and_restore(device: &Device) {
    let (files, plan) = (&device.files, format!("{FOLDER}/plan.md"));
    files.write("plan.md", "one");
    device.folder(&["wait"]);
    let document = note(device, "plan.md", |_| true).await;
    device.folder(&["history", &plan]);
    files.write("plan.md", "two");
    let history = device.folder(&["history", &plan]);
    let first = history["entries"].as_array().unwrap().last().unwrap()["version"].as_str().unwrap();
    device.folder(&["restore", &plan, "--version", first]);
    files.receives("plan.md", "one").await;
    let is_trashed = || device.folder(&["trash", FOLDER]).to_string().contains("plan.md");
    assert!(!is_trashed());

    type_into(device, "plan.md", "three").await;
    files.receives("plan.md", "three").await;
    delete(device, "plan.md").await;
    files.loses("plan.md").await;
    assert!(is_trashed());
    device.folder(&["restore", &plan]);
    files.receives("plan.md", "three").await;
    assert_eq!(note(device, "plan.md", |it| it["body"] == "three").await, document);
    assert!(!is_trashed());

    files.rename("plan.md", "moved.md");
    let history = device.folder(&["history", &format!("{FOLDER}/moved.md")]);
    let ids = history["entries"].as_array().unwrap().iter().map(|it| it["version"].to_string());
    assert_eq!(BTreeSet::from_iter(ids.clone()).len(), ids.len(), "{history}");
    assert!(history.to_string().contains(first));
}

async fn restore_to_a_time(device: &Device) {
    let files = &device.files;
    for text in ["a draft", "a draft, longer", "a draft, longer still"] {
        files.write("draft.md", text);
        device.folder(&["wait"]);
    }
    let (before, then) = (files.tree(), super::commands::now());
    files.write("draft.md", "a draft, longer still!");
    files.write("tea.md", "ENCRYPTED");
    files.remove("List.md");
    assert_eq!(device.folder(&["restore", FOLDER, "--at", &then])["changed"], 3);
    files.until("the earlier texts", |tree| *tree == before).await;

    // A change that removes much keeps the text, however recently another was kept.
    files.write("draft.md", "oops");
    let history = device.folder(&["history", &format!("{FOLDER}/draft.md")]);
    assert_eq!(history["entries"][0]["bytes"], "a draft, longer still".len(), "{history}");
}

async fn restore_replaces_damaged_notes(device: &Device) {
    let files = &device.files;
    device.folder(&["wait"]);
    let (before, then) = (files.tree(), super::commands::now());
    files.write("draft.md", b"\xff damaged");
    files.write("moved.md", b"\xff damaged once");
    device.folder(&["wait"]);
    files.write("moved.md", b"\xff damaged twice");
    device.folder(&["wait"]);
    assert_eq!(device.folder(&["restore", FOLDER, "--at", &then])["changed"], 2);
    files.until("the notes under their names", |tree| *tree == before).await;
}

async fn an_empty_note_gives_way(device: &Device) {
    device.set(&in_vault("a"), json!({"path": "day.md", "body": ""})).await;
    device.files.receives("day.md", "").await;
    device.set(&in_vault("b"), json!({"path": "day.md", "body": "Met Ben"})).await;
    device.files.receives("day.md", "Met Ben").await;
    device.files.until("the empty copy", |tree| conflict_copies(tree).len() == 1).await;
    device.folder(&["wait"]);
}

async fn hostile_paths_are_refused(device: &Device) {
    let before = device.files.tree();
    let paths = ["../outside.md", "/outside.md", ".obsidian/plugin.md", "run.sh"];
    for (number, path) in paths.into_iter().enumerate() {
        device.set(&in_vault(&format!("bad{number}")), json!({"path": path, "body": "x"})).await;
    }
    device.attempt(&["data", "update", &in_vault("one"), "path=../List.md"]).unwrap();
    assert_eq!(device.attempt(&["folder", "wait"]).unwrap_err()["exit"], 9);
    let status = device.folder(&["status"]);
    assert_eq!(status["folders"][0]["skipped"].as_array().unwrap().len(), 5, "{status}");
    assert_eq!(device.files.tree(), before);
    assert!(!device.files.path("../outside.md").exists());
    for id in ["bad0", "bad1", "bad2", "bad3", "one"] {
        device.attempt(&["data", "delete", &in_vault(id)]).unwrap();
    }
    device.folder(&["wait"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_changes_keep_every_edit() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = unsynced_pair(&world).await;
    for name in ["merged", "same", "deleted", "edited", "assigned", "renamed", "twice"] {
        laptop.files.write(&format!("{name}.md"), format!("{name}: milk, eggs\n"));
    }
    laptop.add(NOTES);
    desk.join(&[]).await;
    converge(&[&laptop.files, &desk.files]).await;
    desk.go_offline().await;

    type_into(&laptop, "merged.md", "merged: oat milk, eggs\n").await;
    delete(&laptop, "deleted.md").await;
    let assigned = note(&laptop, "assigned.md", |_| true).await;
    laptop.attempt(&["data", "update", &assigned, "body=replaced"]).unwrap();
    laptop.files.write("same.md", "same: milk, eggs 950\n");
    laptop.files.write("edited.md", "edited: milk\n");
    laptop.files.rename("renamed.md", "moved/renamed.md");
    laptop.files.rename("twice.md", "b.md");
    laptop.files.write("new.md", "from the laptop");
    laptop.files.write("equal.md", "from both");
    laptop.folder(&["wait"]);
    laptop.files.write("same.md", "the same: milk, eggs 950\n");
    laptop.upload().await;

    // Neither sees the other's changes before it has saved its own.
    tokio::join!(laptop.stop(), cloud.stop());
    desk.files.write("merged.md", "merged: milk, eggs\ntea\n");
    desk.files.write("same.md", "same: milk, eggs 950\n");
    desk.files.write("deleted.md", "deleted: milk, eggs, kept\n");
    desk.files.remove("edited.md");
    desk.files.write("assigned.md", "assigned: milk, eggs, mine\n");
    desk.files.write("renamed.md", "renamed: milk\n");
    desk.files.rename("twice.md", "a.md");
    desk.files.write("new.md", "from the desk");
    desk.files.write("equal.md", "from both");
    desk.start().await;
    desk.folder(&["wait"]);
    tokio::join!(laptop.start(), cloud.start());

    for device in [&laptop, &desk] {
        device.files.receives("merged.md", "merged: oat milk, eggs\ntea\n").await;
        device.files.receives("same.md", "the same: milk, eggs 950\n").await;
        device.files.receives("deleted.md", "deleted: milk, eggs, kept\n").await;
        device.files.receives("edited.md", "edited: milk\n").await;
        device.files.receives("moved/renamed.md", "renamed: milk\n").await;
        device.files.receives("a.md", "twice: milk, eggs\n").await;
        device.files.until("two copies", |tree| conflict_copies(tree).len() == 2).await;
        eventually(device, "status", |status| status["conflicts"].is_null()).await;
        device.folder(&["wait"]);
    }
    let tree = converge(&[&laptop.files, &desk.files]).await;
    let texts = Vec::from_iter(tree.values().filter_map(|entry| entry.contents()));
    for text in ["replaced", "assigned: milk, eggs, mine\n", "from the laptop", "from the desk"] {
        assert!(texts.contains(&text.as_bytes()), "{text}: {tree:#?}");
    }
    assert_eq!((texts.len(), notes(&laptop).await.len()), (11, 11), "{tree:#?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_is_adopted_and_devices_that_join_apart_share_their_notes() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = unsynced_pair(&world).await;
    let write = |path: &str, text: &str| [&laptop, &desk].map(|it| it.files.write(path, text));
    write("tea.md", ODD);
    write("pot.png", "a picture");
    write("typed.md", "one two");
    write("other.markdown", "stays an ordinary file");
    laptop.files.write("grown.md", "one two three");
    let import = laptop.attempt(&["import", "markdown", laptop.files.as_str()]).unwrap();
    type_into(&laptop, "typed.md", "one two, typed").await;
    write("later.md", "not imported");
    write("changed.md", "as joined");
    laptop.files.write("grown.md", "one two three four");
    note(&desk, "typed.md", |it| it["body"] == "one two, typed").await;

    tokio::join!(desk.stop(), cloud.stop());
    assert_eq!(laptop.add(&["--notes", "--dry-run"])["preview"]["conflicts"], 0);
    laptop.add(NOTES);
    laptop.folder(&["wait"]);
    laptop.files.write("changed.md", "as joined, then edited");
    laptop.folder(&["wait"]);
    laptop.stop().await;
    desk.start().await;
    desk.add(NOTES);
    desk.folder(&["wait"]);
    tokio::join!(laptop.start(), cloud.start());

    for device in [&laptop, &desk] {
        device.files.receives("grown.md", "one two three four").await;
        device.files.receives("typed.md", "one two, typed").await;
        device.files.receives("changed.md", "as joined, then edited").await;
        note(device, "tea.md", |it| it["attachments"][0]["version"].is_string()).await;
        eventually(device, "status", |status| status["conflicts"].is_null()).await;
    }
    let undone = laptop.attempt(&["import", "undo", import["batch"].as_str().unwrap()]);
    assert_eq!(undone.unwrap_or_else(|it| it["data"].clone())["removed"], 1, "only other.markdown");
    laptop.folder(&["wait"]);
    let tree = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!((tree.len(), notes(&laptop).await.len()), (7, 5), "{tree:#?}");
    assert_eq!(tree["tea.md"].contents(), Some(ODD.as_bytes()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_sees_half_of_a_conversion_loses_nothing() {
    let world = World::new();
    let (laptop, desk, _cloud) = unsynced_pair(&world).await;
    let (files, large) = (&laptop.files, "x".repeat((512 << 10) + 1));
    (0..8).for_each(|number| files.write(&format!("{number}.md"), format!("note {number}")));
    files.write("shrinks.md", &large);
    files.write("slow.md", "[[link]] ".repeat(4_000));
    laptop.add(NOTES);
    desk.join(&[]).await;
    converge(&[files, &desk.files]).await;

    // One commit, in which a long edit separates the new versions from the notes' deletion.
    laptop.folder(&["pause", FOLDER]);
    (0..6).for_each(|it| files.rename(&format!("{it}.md"), &format!("{it}.txt")));
    files.write("6.md", &large);
    files.write("7.md", b"caf\xe9");
    files.write("shrinks.md", "small");
    files.write("slow.md", "[[links]] ".repeat(4_000));
    let expected = files.tree();
    laptop.folder(&["resume", FOLDER]);
    laptop.upload().await;
    desk.files.until("the conversions", |tree| *tree == expected).await;
    desk.upload().await;
    laptop.folder(&["wait"]);
    assert_eq!(converge(&[files, &desk.files]).await, expected);
    assert_eq!(notes(&laptop).await.len(), 2);

    // A note that an app puts on a file's path gives way.
    desk.set(&in_vault("late"), json!({"path": "7.md", "body": "late"})).await;
    let tree = files.until("the copy", |tree| conflict_copies(tree).len() == 1).await;
    assert_eq!(tree["7.md"], expected["7.md"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_kill_during_saves_applies_no_edit_twice() {
    let world = World::new();
    let mut device = single(&world).await;
    let names = Vec::from_iter((0..60).map(|number| format!("{number}.md")));
    let mut text = "start".to_owned();
    names.iter().for_each(|name| device.files.write(name, format!("{name} {text}")));
    device.add(NOTES);
    device.folder(&["wait"]);
    // Killed once the intent is recorded, and once the edits are in the replica.
    let segment = crate::support::folder::segment(&device);
    let ledger = crate::support::folder::files(&device.dir).into_keys();
    let ledger = ledger.into_iter().find(|path| path.extension().is_some_and(|it| it == "notes"));
    for watched in [device.dir.join(ledger.unwrap()), segment] {
        let modified = || std::fs::metadata(&watched).unwrap().modified().unwrap();
        let (before, deadline) = (modified(), std::time::Instant::now() + PATIENCE);
        text.push_str(" saved");
        names.iter().for_each(|name| device.files.write(name, format!("{name} {text}")));
        tokio::task::block_in_place(|| {
            while modified() == before && std::time::Instant::now() < deadline {
                std::thread::sleep(std::time::Duration::from_micros(200));
            }
        });
        device.kill();
        text.push_str(" offline");
        names.iter().for_each(|name| device.files.write(name, format!("{name} {text}")));
        device.start().await;
        device.folder(&["wait"]);
    }
    let notes = notes(&device).await;
    assert_eq!(notes.len(), names.len());
    for fields in notes.values() {
        assert_eq!(fields["body"], format!("{} {text}", fields["path"].as_str().unwrap()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_has_a_vault_too() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    let [ana, ben] = [ana, ben].map(|node| Device::new(&world, node));
    admit(&ana, &ben);
    ana.files.write("plan.md", "Rome");
    ana.add(&["--notes", "--space", "Trip"]);
    ben.join(&["--space", "Trip"]).await;
    ben.files.receives("plan.md", "Rome").await;
    ben.files.write("plan.md", "Rome, Pisa");
    run(&ben, &format!("data set {} title=Food body=Pizza --space Trip", in_vault("food")));
    ana.files.receives("plan.md", "Rome, Pisa").await;
    ana.files.receives("Food.md", "Pizza").await;
    assert!(run(&ana, "data query notes --space Trip").to_string().contains("Rome, Pisa"));
    assert_eq!(notes(&ana).await.len(), 0, "the private notes are separate");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notes_keep_their_modification_times() {
    let world = World::new();
    let (laptop, desk, _cloud) = unsynced_pair(&world).await;
    let modified = || std::fs::metadata(desk.files.path("old.md")).unwrap().modified().unwrap();
    let save = |text: &str, seconds: u64| {
        let (draft, time) = (world.dir().join("draft"), UNIX_EPOCH + Duration::from_secs(seconds));
        std::fs::write(&draft, text).unwrap();
        std::fs::File::options().write(true).open(&draft).unwrap().set_modified(time).unwrap();
        std::fs::rename(draft, laptop.files.path("old.md")).unwrap();
        time
    };
    let created = save("first", 1_500_000_000);
    laptop.add(NOTES);
    desk.join(&[]).await;
    desk.files.receives("old.md", "first").await;
    assert_eq!(modified(), created);

    let older = save("an older text", 1_400_000_000);
    desk.files.receives("old.md", "an older text").await;
    assert_eq!(modified(), older);

    type_into(&laptop, "old.md", "typed today").await;
    desk.files.receives("old.md", "typed today").await;
    assert!(modified() > created);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overlapping_saves_keep_both_texts_and_count_as_conflicts() {
    // The base, the text that keeps the name, and the text of the copy.
    let cases = [
        ("rent", ["900", "800", "950"]),
        ("rating", ["---\nrating: 3\n---\nx", "---\nrating: 4\n---\nx", "---\nrating: 5\n---\nx"]),
        ("tags", ["x\n", "---\ntags: [x]\n---\nx\n", "---\ntags: [y]\n---\nx\n"]),
        ("heading", ["# Tea\n", "# Cocoa\n", "# Coffee\n"]),
        ("typed", ["at 9am", "at 10am", "at 8am"]),
    ];
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = unsynced_pair(&world).await;
    for (name, [base, ..]) in cases {
        laptop.files.write(&format!("{name}.md"), base);
    }
    laptop.add(NOTES);
    desk.join(&[]).await;
    converge(&[&laptop.files, &desk.files]).await;
    desk.go_offline().await;

    for (name, [_, kept, copied]) in cases {
        let path = format!("{name}.md");
        match name {
            "typed" => type_into(&laptop, &path, kept).await,
            _ => laptop.files.write(&path, kept),
        }
        desk.files.write(&path, copied);
    }
    laptop.upload().await;
    tokio::join!(laptop.stop(), cloud.stop());
    desk.start().await;
    desk.folder(&["wait"]);
    tokio::join!(laptop.start(), cloud.start());

    for device in [&laptop, &desk] {
        for (name, [_, kept, copied]) in cases {
            let start = format!("{name} (conflict ");
            let tree = device.files.until(&start, |it| it.keys().any(|at| at.starts_with(&start)));
            let copy = tree.await.into_iter().find(|(at, _)| at.starts_with(&start)).unwrap().1;
            assert_eq!(copy.contents(), Some(copied.as_bytes()));
            device.files.receives(&format!("{name}.md"), kept).await;
        }
        device.eventually(&["status"], |it| it["folders"][0]["conflicts"] == cases.len()).await;
        let paths = device.folder(&["status"])["folders"][0]["conflict_paths"].take();
        assert_eq!(paths.as_array().map(Vec::len), Some(cases.len()));
        let warning = format!("{FOLDER}: {} conflict copies", cases.len());
        eventually(device, "status", |it| it["warnings"].to_string().contains(&warning)).await;
        let list = || device.command(&["conflict", "list"]).output().unwrap();
        let said = String::from_utf8(tokio::task::block_in_place(list).stderr).unwrap();
        assert!(said.contains(&warning) && !said.contains("No conflicts"), "{said}");
        eventually(device, "status", |it| !it["safety"].to_string().contains(&warning)).await;
        eventually(device, "status", |status| status["conflicts"].is_null()).await;
        device.folder(&["wait"]);
    }
    assert_eq!(converge(&[&laptop.files, &desk.files]).await.len(), 2 * cases.len());
}
