//! Sample inputs of each importer, compared with the recorded results.
#![expect(clippy::disallowed_methods, reason = "the fixtures of a test are on disk")]
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod archives;
mod contacts;
mod encodings;
mod events;
mod exports;
mod formats;
mod json;
mod lines;
mod mail;
mod notes;
mod posts;
mod refusals;
mod rich_text;
mod sheets;
mod support;
mod tables;
mod takeout;
mod values;

use std::collections::BTreeMap;
use std::io::{Cursor, Write};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use rhizome_import::{
    Action, AttachmentId, ContentHash, Earlier, Field, Import, Importer, ItemKey, Known, Listed,
    MemorySource, Options, Plan, Provenance, Source, ZipSource, content_hash,
};
use serde_json::{Value, json};
use zip::write::{SimpleFileOptions, ZipWriter};

fn here(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Reads a folder into memory, as the pod's own source does from a disk.
fn folder(root: &Path) -> MemorySource {
    let mut source = MemorySource::new();
    let mut open = vec![root.to_owned()];
    while let Some(folder) = open.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                open.push(path);
                continue;
            }
            let name = path.strip_prefix(root).unwrap().to_str().unwrap().replace('\\', "/");
            source.insert(&name.replace(".js.txt", ".js"), std::fs::read(&path).unwrap(), None);
        }
    }
    source
}

fn plan(import: &mut Import<'_>, earlier: &Earlier) -> Plan {
    let survey = import.survey(&mut |_| ControlFlow::Continue(())).unwrap();
    survey.plan("", earlier, &mut |_| false)
}

/// Everything that an import of `source` does, as JSON.
fn outcome(source: &MemorySource, importer: Importer) -> Value {
    let mut import = Import::open(source, importer, Options::default()).unwrap();
    let plan = plan(&mut import, &Earlier::default());
    let mut earlier = Earlier::default();
    let mut items = Vec::new();
    for item in &plan.items {
        let mut shown = json!({ "path": item.path, "originalId": item.key.original_id });
        match &item.action {
            Action::New => {
                let read = import.read_item(item).unwrap();
                let content_hash = read.provenance.content_hash;
                let known = Known {
                    attachments: 0,
                    content_hash,
                    batch: "first".to_owned(),
                    since_ms: None,
                    outdated: Vec::new(),
                    encoding: None,
                };
                earlier.items.insert(item.key.original_id.clone(), known);
                shown["document"] = json!(format!("{}/{}", read.collection, read.id));
                shown["contentHash"] = json!(read.provenance.content_hash);
                shown["originalTimeMs"] = json!(read.provenance.original_time_ms);
                shown["fields"] = Field::Map(read.fields).to_json();
                shown["attachments"] = json!(read.attachments);
                shown["losses"] =
                    read.losses.iter().map(|loss| json!(loss.what)).collect::<Value>();
            }
            other => shown["action"] = json!(other),
        }
        items.push(shown);
    }
    let mut again = Import::open(source, importer, Options::default()).unwrap();
    let second = self::plan(&mut again, &earlier);
    assert_eq!(second.totals.same, plan.totals.new, "a second import changes nothing");
    assert_eq!(second.totals.new + second.totals.update, 0, "a second import changes nothing");
    let losses: Vec<_> = plan.table_losses.iter().chain(&plan.losses).collect();
    json!({ "totals": plan.totals, "losses": losses, "items": items })
}

#[track_caller]
fn check(name: &str, importer: Importer) {
    let root = here("tests/spec/import").join(name);
    let json = outcome(&folder(&root.join("input")), importer);
    let text = serde_json::to_string_pretty(&json).unwrap() + "\n";
    expect_test::expect_file![root.join("expected.json")].assert_eq(&text);
}

#[test]
fn keep_notes_become_documents_and_broken_ones_are_reported() {
    check("keep", Importer::Keep);
}

#[test]
fn markdown_notes_become_documents() {
    check("markdown", Importer::Markdown);
}

#[test]
fn exports_of_other_projects_are_imported() {
    let root = here("../../../../shared/fixtures/import");
    if !root.is_dir() {
        // Not `eprintln!`: the test harness hides that output when a test passes.
        writeln!(std::io::stderr(), "import # SKIP {} is missing", root.display()).unwrap();
        return;
    }
    let mut totals = String::new();
    for (path, importer) in [
        ("obsidian-importer/keep", Importer::Keep),
        ("obsidian-importer/markdown", Importer::Markdown),
        ("obsidian-importer/bear/expected/markdown-samples", Importer::Markdown),
        ("obsidian-importer/csv", Importer::Csv),
        ("obsidian-importer/roam", Importer::Roam),
        ("vcard", Importer::Contacts),
        ("icalendar", Importer::Calendar),
        ("bookmarks", Importer::Bookmarks),
        ("enex", Importer::Evernote),
        ("mbox", Importer::Mbox),
    ] {
        let json = &outcome(&folder(&root.join(path)), importer)["totals"];
        let (new, failed, files) = (&json["new"], &json["fail"], &json["attachments"]);
        totals += &format!("{importer}: {new} new, {failed} failed, {files} attachments\n");
    }
    expect_test::expect![[r#"
        keep: 13 new, 1 failed, 0 attachments
        markdown: 10 new, 0 failed, 0 attachments
        markdown: 5 new, 0 failed, 0 attachments
        csv: 15 new, 0 failed, 0 attachments
        roam: 30 new, 0 failed, 0 attachments
        contacts: 17 new, 0 failed, 8 attachments
        calendar: 32 new, 0 failed, 1 attachments
        bookmarks: 92 new, 0 failed, 0 attachments
        evernote: 26 new, 0 failed, 6 attachments
        mbox: 22 new, 0 failed, 15 attachments
    "#]]
    .assert_eq(&totals);
}

#[test]
fn tables_become_documents() {
    check("csv", Importer::Csv);
}

#[test]
fn our_own_sample_notes_import_without_any_loss() {
    let source = folder(&here("../../../examples/notes-sample"));
    let mut import = Import::open(&source, Importer::Markdown, Options::default()).unwrap();
    let plan = plan(&mut import, &Earlier::default());
    assert_eq!(plan.losses, []);
    assert!(plan.items.iter().all(|item| item.action == Action::New), "{:?}", plan.items);
    assert_eq!((plan.totals.new, plan.totals.attachments), (12, 1));
    for item in &plan.items {
        let read = import.read_item(item).unwrap();
        let title = |name: &str| read.fields.get(name).and_then(Field::as_text).map(str::to_owned);
        assert!(title("title").is_some() && read.fields.contains_key("tags"), "{}", item.path);
    }
}

/// Packs `source` into a zip archive and opens that.
fn zipped(source: &MemorySource) -> ZipSource<Cursor<Vec<u8>>> {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default();
    let mut pack = |listed: Listed| {
        writer.start_file(listed.path(), options).unwrap();
        writer.write_all(&source.read(listed.path(), u64::MAX).unwrap()).unwrap();
    };
    source.entries(&mut pack).unwrap();
    ZipSource::open(writer.finish().unwrap()).unwrap()
}

#[test]
fn a_zip_and_a_folder_of_the_same_files_become_the_same_documents() {
    for (name, importer) in [
        ("tests/spec/import/keep/input", Importer::Keep),
        ("tests/spec/import/csv/input", Importer::Csv),
        ("../../../examples/notes-sample", Importer::Markdown),
    ] {
        let source = folder(&here(name));
        let documents = |source: &dyn Source| {
            let mut import = Import::open(source, importer, Options::default()).unwrap();
            let plan = plan(&mut import, &Earlier::default());
            let new = plan.items.iter().filter(|item| item.action.writes());
            let read = |item| {
                let read = import.read_item(item).unwrap();
                (read.id, read.provenance.content_hash)
            };
            new.map(read).collect::<BTreeMap<_, _>>()
        };
        let from_folder = documents(&source);
        assert!(!from_folder.is_empty(), "{name}");
        assert_eq!(documents(&zipped(&source)), from_folder, "{name}");
    }
}

/// Version 1 of everything that later releases must compute alike; `docs/format/import.md`.
#[test]
fn ids_hashes_and_provenance_are_those_of_version_1() {
    let key = ItemKey {
        importer: Importer::Markdown,
        scope: "vault".to_owned(),
        original_id: "a/b.md".to_owned(),
    };
    let attachment = AttachmentId::of(&[7; 32]);
    let values = [
        ("null", Field::Null),
        ("bool", Field::Bool(true)),
        ("int", Field::Int(-1)),
        ("double", Field::Double(0.5)),
        ("time", Field::TimestampMicros(1)),
        ("text", Field::text("é")),
        ("list", Field::List(vec![Field::Int(1), Field::text("2")])),
        ("map", Field::Map(BTreeMap::from([("x".to_owned(), Field::Null)]))),
        ("attachment", Field::Attachment(attachment.clone())),
    ];
    let fields = values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let provenance = Provenance {
        importer: Importer::Markdown,
        scope: "vault".to_owned(),
        original_id: "a/b.md".to_owned(),
        original_time_ms: Some(1_700_000_000_000),
        content_hash: ContentHash([1; 32]),
    };
    let json = json!({
        "documentId": key.document_id(),
        "attachmentId": attachment,
        "contentHash": content_hash("notes", &fields),
        "provenance": provenance.to_field("batch-1").to_json(),
    });
    let text = serde_json::to_string_pretty(&json).unwrap() + "\n";
    expect_test::expect_file![here("fixtures/v1.json")].assert_eq(&text);
}
