//! Imports through the socket.

use crate::client::{Lines, TestPod};
use crate::household::{create, has, link, status, until};
use rhizome_api::data::{DeleteRequest, GetRequest, LsRequest, SetRequest, UpdateRequest};
use rhizome_api::file::{SaveEvent, SaveRequest};
use rhizome_api::import::{
    ApplyAnswer, ApplyEvent, ApplyRequest, ImportKind, ImportOptions, PlanRequest, UndoAnswer,
    UndoRequest,
};
use rhizome_api::{
    DataDelete, DataGet, DataHash, DataLs, DataSet, DataUpdate, DeviceKind, Empty, FileSave,
    ImportApply, ImportList, ImportPlan, ImportUndo, Status,
};
use serde_json::json;
use std::path::Path;
use std::time::{Duration, SystemTime};

fn request(path: &Path) -> ApplyRequest {
    ApplyRequest {
        kind: ImportKind::Markdown,
        path: path.display().to_string(),
        ..ApplyRequest::default()
    }
}

pub async fn apply(pod: &TestPod, path: &Path) -> (Vec<ApplyEvent>, ApplyAnswer) {
    let (mut events, answer) = pod.stream::<ImportApply>(&request(path)).await.all().await.unwrap();
    // On a slow machine there are some.
    events.retain(|event| !matches!(event, ApplyEvent::Planning { .. }));
    (events, answer)
}

/// The next event, once it has looked at the source.
async fn event(stream: &mut Lines<ImportApply>) -> ApplyEvent {
    loop {
        match stream.event().await {
            ApplyEvent::Planning { .. } => {}
            event => return event,
        }
    }
}

async fn undo(pod: &TestPod, batch: &str) -> UndoAnswer {
    pod.call::<ImportUndo>(&UndoRequest { batch: batch.into(), dry_run: false }).await.unwrap()
}

/// Notes, one with an attachment of several blocks, one too long for an event.
pub fn vault() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for n in 0..250 {
        std::fs::write(dir.path().join(format!("{n}.md")), format!("# Note {n}\n")).unwrap();
    }
    let noise: Vec<u8> =
        (0..3_000_000_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    std::fs::write(dir.path().join("photo.png"), noise).unwrap();
    std::fs::write(dir.path().join("with.md"), "# With\n\n![](photo.png)\n").unwrap();
    std::fs::write(dir.path().join("long.md"), "word ".repeat(200_000)).unwrap();
    dir
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_is_planned_applied_and_repeated_without_effect() {
    let pod = TestPod::new().await;
    let vault = vault();
    let plan = PlanRequest {
        kind: ImportKind::Markdown,
        path: vault.path().display().to_string(),
        ..PlanRequest::default()
    };
    let planned = pod.call::<ImportPlan>(&plan).await.unwrap();
    assert_eq!((planned.new, planned.attachments, planned.collection.as_str()), (252, 1, "notes"));
    assert!(!planned.sample.is_empty());

    let (events, done) = apply(&pod, vault.path()).await;
    assert!(matches!(&events[0], ApplyEvent::Started { batch } if *batch == done.batch));
    let last = events.last().unwrap();
    assert!(matches!(last, ApplyEvent::Progress { done: 252, total: 252, .. }), "{last:?}");
    assert!(events.len() > 3, "an import of several events tells its progress");
    assert_eq!((done.imported, done.attachments, done.failed.len()), (252, 1, 0));

    let status = pod.call::<Status>(&Empty {}).await.unwrap();
    // The photo, and the text that was too long.
    assert_eq!(status.storage.attachments, 2);
    let before = pod.call::<DataHash>(&Empty {}).await.unwrap();
    let (_, again) = apply(&pod, vault.path()).await;
    assert_eq!((again.imported, again.updated, again.unchanged), (0, 0, 252));
    assert_eq!(pod.call::<DataHash>(&Empty {}).await.unwrap(), before);
    let batches = pod.call::<ImportList>(&Empty {}).await.unwrap().batches;
    assert_eq!(batches.len(), 1);
    assert!(batches[0].finished && batches[0].imported == 252);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stated_encoding_corrects_a_guess_and_no_later_guess_undoes_that() {
    let (pod, dir) = (TestPod::new().await, tempfile::tempdir().unwrap());
    std::fs::write(dir.path().join("n.md"), b"\xa3ukasz Wi\x9cniewski").unwrap();
    apply(&pod, dir.path()).await;
    let options = ImportOptions { encoding: Some("macintosh".into()), ..ImportOptions::default() };
    let stated = ApplyRequest { options, ..request(dir.path()) };
    let (_, corrected) = pod.stream::<ImportApply>(&stated).await.all().await.unwrap();
    let (_, again) = apply(&pod, dir.path()).await;
    assert_eq!((corrected.updated, again.updated, again.skipped.len()), (1, 0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn attachments_are_files_again() {
    let pod = TestPod::new().await;
    let (vault, out) = (vault(), tempfile::tempdir().unwrap());
    apply(&pod, vault.path()).await;
    let to = out.path().join("files").display().to_string();
    let request = SaveRequest { to, ..SaveRequest::default() };
    let (folder, photo) = (out.path().join("files"), vault.path().join("photo.png"));
    let photo = std::fs::read(photo).unwrap();
    // Somebody else's file of that name and length, which ends otherwise.
    let mut other = photo.clone();
    *other.last_mut().unwrap() ^= 1;
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("photo.png"), &other).unwrap();
    for round in 1..=2 {
        let (events, answer) = pod.stream::<FileSave>(&request).await.all().await.unwrap();
        // The photo, and the text that no document has room for.
        assert_eq!((events.len(), answer.files, answer.missing.len()), (2, 2, 0), "{round}");
    }
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 3, "the second round adds none");
    let read = |name: &str| std::fs::read(folder.join(name)).unwrap();
    assert!(read("photo.png") == other && read("photo (2).png") == photo);
    assert!(read("long.md") == std::fs::read(vault.path().join("long.md")).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_is_written_once_and_where_it_was() {
    let pod = TestPod::new().await;
    let (vault, out) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for year in ["2023", "2024"] {
        let folder = vault.path().join(year);
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(folder.join("scan.pdf"), year).unwrap();
        std::fs::write(folder.join("a.md"), "![[scan.pdf]] and ![](scan.pdf)").unwrap();
    }
    apply(&pod, vault.path()).await;
    let to = out.path().display().to_string();
    let request = SaveRequest { to, ..SaveRequest::default() };
    let (events, answer) = pod.stream::<FileSave>(&request).await.all().await.unwrap();
    assert_eq!(answer.files, 2);
    for event in events {
        let SaveEvent::Saved { file, field, path, .. } = event;
        assert_eq!((field.as_str(), path), ("attachments.0.content", Some(file.clone())));
        let text = std::fs::read_to_string(out.path().join(&file)).unwrap();
        assert_eq!(file, format!("{text}/scan.pdf"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_comes_back_with_its_attachment_where_that_is() {
    let (pod, other) = (TestPod::new().await, TestPod::new().await);
    let vault = tempfile::tempdir().unwrap();
    std::fs::write(vault.path().join("a.png"), "png").unwrap();
    std::fs::write(vault.path().join("a.md"), "![[a.png]]").unwrap();
    apply(&pod, vault.path()).await;
    let ls = LsRequest { collection: Some("notes".into()), ..LsRequest::default() };
    let note = pod.call::<DataLs>(&ls).await.unwrap().documents.remove(0);
    let path = note.path.clone();
    let delete = DeleteRequest { path: path.clone(), ..DeleteRequest::default() };
    pod.call::<DataDelete>(&delete).await.unwrap();

    let set = SetRequest { path, fields: note.fields.clone(), ..SetRequest::default() };
    pod.call::<DataSet>(&set).await.unwrap();
    let back = pod.call::<DataLs>(&ls).await.unwrap().documents.remove(0);
    assert_eq!(back.fields, note.fields);
    let refused = other.call::<DataSet>(&set).await.unwrap_err();
    assert!(refused.message.contains("its attachment `a.png` is not stored"), "{refused}");
    assert!(refused.hint.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn sources_of_one_name_stay_apart_and_so_does_what_was_changed_here() {
    let pod = TestPod::new().await;
    let dir = tempfile::tempdir().unwrap();
    let readme = |place: &str| dir.path().join(place).join("notes/README.md");
    let vault = |place: &str| dir.path().join(place).join("notes");
    for place in ["home", "work"] {
        std::fs::create_dir_all(vault(place)).unwrap();
        std::fs::write(readme(place), format!("# {place}\n")).unwrap();
        let (_, done) = apply(&pod, &vault(place)).await;
        assert_eq!((done.imported, done.updated), (1, 0), "{place}");
    }
    let ls = LsRequest { collection: Some("notes".into()), ..LsRequest::default() };
    let found = pod.call::<DataLs>(&ls).await.unwrap().documents;
    assert_eq!(found.len(), 2, "{found:?}");
    let home = found.iter().find(|doc| doc.fields["title"] == "home").unwrap();
    let fields = [("rating".to_owned(), json!(5))].into();
    let path = home.path.clone();
    let update = UpdateRequest { path: path.clone(), fields, ..UpdateRequest::default() };
    pod.call::<DataUpdate>(&update).await.unwrap();

    for place in ["home", "work"] {
        std::fs::write(readme(place), format!("# {place}, later\n")).unwrap();
    }
    let (_, done) = apply(&pod, &vault("home")).await;
    assert_eq!((done.updated, done.skipped.len()), (0, 1), "{done:?}");
    let (_, done) = apply(&pod, &vault("work")).await;
    assert_eq!((done.updated, done.skipped.len()), (1, 0), "{done:?}");
    let get = GetRequest { path, ..GetRequest::default() };
    let kept = pod.call::<DataGet>(&get).await.unwrap().document.fields;
    assert_eq!((&kept["title"], &kept["rating"]), (&json!("home"), &json!(5)));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_is_undone_except_for_what_somebody_changed() {
    let pod = TestPod::new().await;
    let dir = tempfile::tempdir().unwrap();
    for name in ["a", "b"] {
        std::fs::write(dir.path().join(format!("{name}.md")), format!("# {name}\n")).unwrap();
    }
    let (_, first) = apply(&pod, dir.path()).await;
    std::fs::write(dir.path().join("a.md"), "# a\n\nmore\n").unwrap();
    std::fs::write(dir.path().join("c.md"), "# c\n").unwrap();
    let (_, second) = apply(&pod, dir.path()).await;
    assert_eq!((second.imported, second.updated, second.unchanged), (1, 1, 1));
    let look = UndoRequest { batch: second.batch.clone(), dry_run: true };
    let foreseen = pod.call::<ImportUndo>(&look).await.unwrap();
    let taken = undo(&pod, &second.batch).await;
    assert_eq!((taken.removed, taken.restored, taken.kept.len()), (1, 1, 0));
    assert_eq!(foreseen, taken);
    let kept = {
        let request =
            rhizome_api::data::LsRequest { collection: Some("notes".into()), ..Default::default() };
        pod.call::<rhizome_api::DataLs>(&request).await.unwrap().documents
    };
    assert_eq!(kept.len(), 2);
    assert!(kept.iter().all(|note| !note.fields.to_string().contains("more")));
    pod.set(&kept[0].path, json!({"mine": true})).await;
    let taken = undo(&pod, &first.batch).await;
    assert_eq!((taken.removed, taken.kept.len()), (1, 1));
    assert_eq!(taken.kept[0].path, kept[0].path);
    let mine = GetRequest { path: kept[0].path.clone(), ..GetRequest::default() };
    assert_eq!(pod.call::<DataGet>(&mine).await.unwrap().document.fields, json!({"mine": true}));
    let again = pod.call::<ImportUndo>(&UndoRequest { batch: "none".into(), dry_run: true }).await;
    assert_eq!(again.unwrap_err().id, "RZ-0110");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_whose_caller_goes_away_stops_and_goes_on_later() {
    let pod = TestPod::new().await;
    let vault = tempfile::tempdir().unwrap();
    for n in 0..3_000 {
        let text = format!("# Note {n}\n\n{}\n", "word ".repeat(400));
        std::fs::write(vault.path().join(format!("{n}.md")), text).unwrap();
    }
    let mut stream = pod.stream::<ImportApply>(&request(vault.path())).await;
    let ApplyEvent::Started { batch } = event(&mut stream).await else { panic!("it starts") };
    let ApplyEvent::Progress { done, .. } = event(&mut stream).await else { panic!("it goes on") };
    assert!(done < 3_000);
    drop(stream);
    let batches = pod.call::<ImportList>(&Empty {}).await.unwrap().batches;
    assert!(!batches[0].finished && batches[0].imported >= done, "{batches:?}");
    // It goes on in the same batch, and nothing is there twice.
    let (events, rest) = apply(&pod, vault.path()).await;
    assert!(matches!(&events[0], ApplyEvent::Started { batch: same } if *same == batch));
    assert_eq!(rest.imported + rest.unchanged, 3_000);
    assert!(rest.unchanged >= done);
    let batches = pod.call::<ImportList>(&Empty {}).await.unwrap().batches;
    assert_eq!((batches.len(), batches[0].imported), (1, 3_000));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_that_is_not_there_is_refused() {
    let pod = TestPod::new().await;
    let plan = PlanRequest { path: "/nowhere/at/all".into(), ..PlanRequest::default() };
    assert_eq!(pod.call::<ImportPlan>(&plan).await.unwrap_err().id, "RZ-0401");
    let relative = PlanRequest { path: "notes".into(), ..PlanRequest::default() };
    assert_eq!(pod.call::<ImportPlan>(&relative).await.unwrap_err().id, "RZ-0002");
}

#[tokio::test(flavor = "multi_thread")]
async fn attachments_come_along_when_a_device_joins() {
    let (laptop, tablet) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    create(&tablet, "tablet").await;
    apply(&tablet, vault().path()).await;
    link(&laptop, &tablet, "tablet", DeviceKind::Laptop).await;
    for pod in [&tablet, &laptop] {
        until("both attachments are here", || async {
            let storage = status(pod).await.storage;
            ((storage.attachments, storage.attachments_missing) == (2, 0)).then_some(())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_source_does_not_take_the_place_of_one_that_moved() {
    let (pod, home) = (TestPod::new().await, tempfile::tempdir().unwrap());
    let (old, new) = (home.path().join("notes"), home.path().join("moved/notes"));
    std::fs::create_dir(&old).unwrap();
    std::fs::write(old.join("diary.md"), "# Diary\n").unwrap();
    apply(&pod, &old).await;
    std::fs::create_dir(home.path().join("moved")).unwrap();
    std::fs::rename(&old, &new).unwrap();
    std::fs::write(new.join("diary.md"), "# Diary, edited\n").unwrap();
    assert_eq!(apply(&pod, &new).await.1.updated, 1, "it is the same source");
    std::fs::create_dir(&old).unwrap();
    std::fs::write(old.join("diary.md"), "# Another diary\n").unwrap();
    let (_, another) = apply(&pod, &old).await;
    assert_eq!((another.imported, another.updated), (1, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_is_whole_in_each_collection_that_it_goes_to() {
    let pod = TestPod::new().await;
    let dir = tempfile::tempdir().unwrap();
    for name in ["a", "b"] {
        std::fs::write(dir.path().join(format!("{name}.md")), format!("# {name}\n")).unwrap();
    }
    for (collection, imported) in [("one", 2), ("two", 2), ("one", 0)] {
        let to = ApplyRequest { collection: Some(collection.into()), ..request(dir.path()) };
        let (_, done) = pod.stream::<ImportApply>(&to).await.all().await.unwrap();
        assert_eq!((done.imported, done.updated), (imported, 0), "{collection}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_later_import_brought_again_stays_when_an_earlier_one_is_undone() {
    let pod = TestPod::new().await;
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("a.md"), "# a\n").unwrap();
    let (_, first) = apply(&pod, dir.path()).await;
    let ls = LsRequest { collection: Some("notes".into()), ..LsRequest::default() };
    let path = pod.call::<DataLs>(&ls).await.unwrap().documents.remove(0).path;
    let delete = DeleteRequest { path, ..DeleteRequest::default() };
    pod.call::<DataDelete>(&delete).await.unwrap();
    let again = ApplyRequest { batch: Some("again".into()), ..request(dir.path()) };
    let (_, second) = pod.stream::<ImportApply>(&again).await.all().await.unwrap();
    assert_eq!(second.imported, 1, "{second:?}");
    let undone = undo(&pod, &first.batch).await;
    assert_eq!((undone.removed, undone.kept.len()), (0, 1), "{undone:?}");
    assert_eq!(pod.call::<DataLs>(&ls).await.unwrap().documents.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_of_another_program_replaces_nothing_wherever_it_lies() {
    let (pod, home) = (TestPod::new().await, tempfile::tempdir().unwrap());
    let (file, moved) = (home.path().join("export.csv"), home.path().join("other/export.csv"));
    std::fs::create_dir(home.path().join("other")).unwrap();
    let import = async |path: &Path, rows: &str| {
        std::fs::write(path, rows).unwrap();
        let request = ApplyRequest { kind: ImportKind::Csv, ..request(path) };
        let (_, done) = pod.stream::<ImportApply>(&request).await.all().await.unwrap();
        (done.imported, done.updated, done.gone)
    };
    assert_eq!(import(&file, "id,name,phone\n1,Ana,+41 1\n2,Bo,+41 2\n").await, (2, 0, 0));
    assert_eq!(import(&file, "id,invoice,total\n1,INV-1,9.5\n").await, (1, 0, 0));
    std::fs::remove_file(&file).unwrap();
    assert_eq!(import(&moved, "id,item,price\n1,tea,3.5\n").await, (1, 0, 0));
    // One with the same columns is the same one, and so is one that has a column more.
    assert_eq!(import(&file, "id,name,phone\n1,Ana,+41 3\n").await, (0, 1, 1));
    let more = "id,name,phone,city\n1,Ana,+41 3,Bern\n2,Bo,+41 2,Chur\n";
    assert_eq!(import(&file, more).await, (0, 2, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_another_device_imported_is_there_and_gives_way_only_to_what_is_newer() {
    let (laptop, tablet) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    let home = tempfile::tempdir().unwrap();
    let notes = home.path().join("notes");
    let write = |name: &str, text: &str| {
        let path = notes.join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::File::options().write(true).open(path).unwrap()
    };
    std::fs::create_dir(&notes).unwrap();
    for name in ["a.md", "b.md", "c.md", "d.md", "e.md"] {
        write(name, name);
    }
    apply(&laptop, &notes).await;
    link(&laptop, &tablet, "tablet", DeviceKind::Laptop).await;
    until("the tablet knows the import", || async {
        let batches = tablet.call::<ImportList>(&Empty {}).await.unwrap().batches;
        batches.first().is_some_and(|batch| batch.finished).then_some(())
    })
    .await;
    let batches = tablet.call::<ImportList>(&Empty {}).await.unwrap().batches;
    assert_eq!(batches[0].device, "laptop");
    let (_, same) = apply(&tablet, &notes).await;
    assert_eq!((same.imported, same.updated, same.unchanged), (0, 0, 5), "{same:?}");

    let now = SystemTime::now();
    write("a.md", "older").set_modified(now - Duration::from_secs(3_600)).unwrap();
    write("b.md", "newer").set_modified(now + Duration::from_secs(60)).unwrap();
    let (_, done) = apply(&tablet, &notes).await;
    assert_eq!((done.imported, done.updated, done.unchanged), (0, 1, 3), "{done:?}");
    assert_eq!((done.skipped.len(), done.skipped[0].path.as_str()), (1, "a.md"));

    // What the laptop has is as it was, whatever its date says.
    tablet.set("notes/after", json!({})).await;
    has(&laptop, "notes/after").await;
    write("b.md", "b.md").set_modified(now + Duration::from_secs(3_600)).unwrap();
    let (_, done) = apply(&laptop, &notes).await;
    assert!(done.skipped.iter().any(|one| one.path == "b.md"), "{done:?}");

    // So is what the tablet only found to be there already.
    write("c.md", "changed on the laptop");
    apply(&laptop, &notes).await;
    laptop.set("notes/later", json!({})).await;
    has(&tablet, "notes/later").await;
    write("c.md", "c.md").set_modified(now + Duration::from_secs(3_600)).unwrap();
    let (_, done) = apply(&tablet, &notes).await;
    assert!(done.skipped.iter().any(|one| one.path == "c.md"), "{done:?}");
    // Once it has caught up, the same is a change.
    write("c.md", "changed on the laptop");
    let (_, done) = apply(&tablet, &notes).await;
    assert_eq!(done.unchanged, 5, "{done:?}");
    write("c.md", "c.md").set_modified(now + Duration::from_secs(3_600)).unwrap();
    assert_eq!(apply(&tablet, &notes).await.1.updated, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_says_what_the_import_then_does() {
    let (pod, dir) = (TestPod::new().await, tempfile::tempdir().unwrap());
    for name in ["edited", "gone", "source"] {
        std::fs::write(dir.path().join(format!("{name}.md")), format!("# {name}\n")).unwrap();
    }
    apply(&pod, dir.path()).await;
    let ls = LsRequest { collection: Some("notes".into()), ..LsRequest::default() };
    let found = pod.call::<DataLs>(&ls).await.unwrap().documents;
    let edited = found.iter().find(|doc| doc.fields["title"] == "edited").unwrap();
    pod.set(&edited.path, json!({"mine": true})).await;
    std::fs::remove_file(dir.path().join("gone.md")).unwrap();
    for name in ["edited", "source"] {
        std::fs::write(dir.path().join(format!("{name}.md")), "---\na: [\n---\nlater").unwrap();
    }
    let path = dir.path().display().to_string();
    let plan = PlanRequest { path, ..PlanRequest::default() };
    let planned = pod.call::<ImportPlan>(&plan).await.unwrap();
    let (_, done) = apply(&pod, dir.path()).await;
    assert_eq!((planned.new, planned.updated, planned.unchanged, planned.gone), (0, 1, 0, 1));
    assert_eq!((done.imported, done.updated, done.unchanged, done.gone), (0, 1, 0, 1));
    assert_eq!(planned.skipped, done.skipped);
    assert_eq!(planned.losses, done.losses);
    assert_eq!(done.losses[0].path, "source.md");
}

/// A folder with one note, and the document that its import made.
async fn one_note(pod: &TestPod) -> (tempfile::TempDir, String, String) {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("a.md"), "first").unwrap();
    let (kind, path) = (ImportKind::Markdown, dir.path().display().to_string());
    let plan = PlanRequest { kind, path, ..PlanRequest::default() };
    let plan = pod.call::<ImportPlan>(&plan).await.unwrap();
    let batch = apply(pod, dir.path()).await.1.batch;
    (dir, plan.sample[0].path.clone(), batch)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_by_hand_that_lost_to_an_import_is_not_settled_by_the_next() {
    let (mut desk, mut tablet) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&desk, "desk").await;
    let (folder, path, _) = one_note(&desk).await;
    link(&desk, &tablet, "tablet", DeviceKind::Laptop).await;
    has(&tablet, &path).await;
    desk.stop().await;
    tablet.set(&path, json!({ "body": "by hand" })).await;
    tablet.set("notes/after", json!({})).await;
    tablet.stop().await;
    desk.start().await;
    std::fs::write(folder.path().join("a.md"), "second").unwrap();
    let (_, second) = apply(&desk, folder.path()).await;
    assert_eq!(second.updated, 1);
    tablet.start().await;
    has(&desk, "notes/after").await;
    std::fs::write(folder.path().join("a.md"), "third").unwrap();
    let (_, done) = apply(&desk, folder.path()).await;
    assert_eq!((done.updated, done.skipped.len()), (0, 1));
    assert_eq!(undo(&desk, &second.batch).await.kept.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_stays_that_is_made_while_an_import_stores_attachments() {
    let pod = TestPod::new().await;
    let (dir, path, _) = one_note(&pod).await;
    std::fs::write(dir.path().join("a.md"), "second").unwrap();
    std::fs::write(dir.path().join("b.md"), "![](film.mp4)").unwrap();
    let mut film = vec![0; 24 << 20];
    blake3::Hasher::new().finalize_xof().fill(&mut film);
    std::fs::write(dir.path().join("film.mp4"), film).unwrap();
    let mut stream = pod.stream::<ImportApply>(&request(dir.path())).await;
    event(&mut stream).await;
    // Whether it comes before the note's turn, while that waits, or after all: it stays.
    tokio::time::sleep(Duration::from_millis(50)).await;
    pod.set(&path, json!({ "body": "by hand" })).await;
    stream.all().await.unwrap();
    let found = pod.call::<DataGet>(&GetRequest { path, ..GetRequest::default() }).await.unwrap();
    assert_eq!(found.document.fields["body"], "by hand");
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_imported_among_the_notes_of_the_pod() {
    let (pod, dir) = (TestPod::new().await, tempfile::tempdir().unwrap());
    let (kind, path) = (ImportKind::Markdown, dir.path().display().to_string());
    let hidden =
        PlanRequest { kind, path, collection: Some("imports".into()), ..Default::default() };
    let refused = pod.call::<ImportPlan>(&hidden).await.unwrap_err();
    assert!(refused.message.contains("is reserved"), "{refused:?}");
}

/// Writes a note by hand, imports its folder, and finds the note as it was written.
async fn is_left_alone(pod: &TestPod, folder: &Path, path: String) {
    let fields = json!({ "body": "my own" });
    let set = SetRequest { path: path.clone(), fields: fields.clone(), ..SetRequest::default() };
    pod.call::<DataSet>(&set).await.unwrap();
    let (_, done) = apply(pod, folder).await;
    assert_eq!((done.imported, done.updated, done.skipped.len()), (0, 0, 1));
    let found = pod.call::<DataGet>(&GetRequest { path, ..GetRequest::default() }).await.unwrap();
    assert_eq!(found.document.fields, fields);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_stays_though_its_source_went_into_another_collection_too() {
    let pod = TestPod::new().await;
    let (dir, path, _) = one_note(&pod).await;
    let aside = ApplyRequest { collection: Some("archive".into()), ..request(dir.path()) };
    pod.stream::<ImportApply>(&aside).await.all().await.unwrap();
    std::fs::write(dir.path().join("a.md"), "second").unwrap();
    is_left_alone(&pod, dir.path(), path).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_of_which_no_import_knows_is_not_overwritten() {
    let pod = TestPod::new().await;
    let (dir, path, batch) = one_note(&pod).await;
    undo(&pod, &batch).await;
    is_left_alone(&pod, dir.path(), path).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_are_known_again_when_another_one_lies_beside_them() {
    let pod = TestPod::new().await;
    let dir = tempfile::tempdir().unwrap();
    let tables = ApplyRequest { kind: ImportKind::Csv, ..request(dir.path()) };
    for (there, name) in (0..).zip(["people.csv", "books.csv"]) {
        std::fs::write(dir.path().join(name), "id,name\n1,Ana\n").unwrap();
        let (_, done) = pod.stream::<ImportApply>(&tables).await.all().await.unwrap();
        assert_eq!((done.imported, done.unchanged), (1, there));
    }
    let (_, again) = pod.stream::<ImportApply>(&tables).await.all().await.unwrap();
    assert_eq!((again.unchanged, again.collection.as_str()), (2, "books"));
    // Another program's folder in the same place, with one table of the same kind.
    std::fs::remove_file(dir.path().join("books.csv")).unwrap();
    for name in ["people.csv", "albums.csv"] {
        std::fs::write(dir.path().join(name), "id,name\n1,Ben\n").unwrap();
    }
    let (_, done) = pod.stream::<ImportApply>(&tables).await.all().await.unwrap();
    assert_eq!((done.imported, done.updated), (2, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_by_a_clock_that_was_ahead_hides_no_later_one() {
    let (pod, vault) = (TestPod::new().await, tempfile::tempdir().unwrap());
    let import = async |text: &str| {
        std::fs::write(vault.path().join("note.md"), text).unwrap();
        apply(&pod, vault.path()).await.1
    };
    let path = format!("imports/{}", import("one").await.batch);
    let fields = [("at".to_owned(), json!({ "$timestamp": "2999-01-01T00:00:00Z" }))].into();
    pod.call::<DataUpdate>(&UpdateRequest { path, fields, ..Default::default() }).await.unwrap();
    assert_eq!((import("two!").await.updated, import("three").await.updated), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_does_not_go_on_behind_a_later_one() {
    let (pod, dir) = (TestPod::new().await, tempfile::tempdir().unwrap());
    let import = async |text: &str, batch: Option<&str>| {
        std::fs::write(dir.path().join("a.md"), text).unwrap();
        let request = ApplyRequest { batch: batch.map(Into::into), ..request(dir.path()) };
        let done = pod.stream::<ImportApply>(&request).await.all().await;
        done.map(|(_, answer)| answer.imported + answer.updated).map_err(|error| error.exit)
    };
    assert_eq!(import("one", Some("daily")).await, Ok(1));
    assert_eq!(import("two", Some("daily")).await, Ok(1));
    let (batch, collection) = (Some("daily".to_owned()), Some("others".to_owned()));
    let elsewhere = ApplyRequest { batch, collection, ..request(dir.path()) };
    assert_eq!(pod.stream::<ImportApply>(&elsewhere).await.all().await.unwrap_err().exit, 6);
    assert_eq!(import("three", None).await, Ok(1));
    assert_eq!(import("four", Some("daily")).await, Err(6));
    assert_eq!(import("five", None).await, Ok(1), "the note does not pass for changed here");
}
