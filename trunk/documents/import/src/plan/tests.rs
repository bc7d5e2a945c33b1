//! Imports that repeat, stop and go on, and report everything they found.

use std::ops::ControlFlow;

use expect_test::expect;
use proptest::prelude::*;

use super::*;
use crate::{ContentHash, Import, ItemError, Known, MemorySource, Options, Report, Source};

fn go(_: Progress) -> ControlFlow<()> {
    ControlFlow::Continue(())
}

fn plan(import: &mut Import<'_>, earlier: &Earlier) -> Plan {
    import.survey(&mut go).unwrap().plan("", earlier, &mut |_| false)
}

/// Plans and carries out an import against `pod`, as the real pod does.
fn run(source: &dyn Source, pod: &mut Earlier) -> Report {
    let mut import = Import::open(source, Importer::Markdown, Options::default()).unwrap();
    let plan = plan(&mut import, pod);
    let mut report = Report::begin("batch", &plan);
    for item in plan.items.iter().filter(|item| item.action.writes()) {
        match import.read_item(item) {
            Ok(read) => {
                report.wrote(&item.action, &read);
                let known = known(read.provenance.content_hash);
                pod.items.insert(read.provenance.original_id, known);
            }
            Err(failure) => report.failed(&failure),
        }
    }
    report
}

fn known(content_hash: ContentHash) -> Known {
    Known {
        content_hash,
        batch: "earlier".to_owned(),
        since_ms: None,
        attachments: 0,
        outdated: Vec::new(),
        encoding: None,
    }
}

#[test]
fn a_second_import_changes_nothing_and_a_third_only_what_changed() {
    let mut pod = Earlier::default();
    let source = MemorySource::new().with("a.md", "A").with("b.md", "B");
    let first = run(&source, &mut pod);
    assert_eq!((first.imported, first.updated, first.same), (2, 0, 0));
    let before = pod.clone();
    let second = run(&source, &mut pod);
    assert_eq!((second.imported, second.updated, second.same), (0, 0, 2));
    assert_eq!(pod, before);
    let third = run(&source.with("b.md", "changed").with("c.md", "C"), &mut pod);
    assert_eq!((third.imported, third.updated, third.same), (1, 1, 1));
    assert_eq!(pod.items.len(), 3);
}

#[test]
fn an_import_stopped_between_items_goes_on_where_it_was() {
    let source = MemorySource::new().with("a.md", "A").with("b.md", "B").with("c.md", "C");
    let mut pod = Earlier::default();
    run(&MemorySource::new().with("a.md", "A"), &mut pod);
    let rest = run(&source, &mut pod);
    assert_eq!((rest.imported, rest.same), (2, 1));
}

#[test]
fn everything_found_is_in_the_report_with_its_reason() {
    let source = MemorySource::new()
        .with("good.md", "![](gone.png)")
        .with("binary.md", &b"\x00\x01"[..])
        .with("../escape.md", "x")
        .with(".obsidian/app.json", "{}")
        .with(".obsidian/core.json", "{}")
        .with("loose.png", "x")
        .with("more.zip", "PK");
    let report = run(&source, &mut Earlier::default());
    assert!(report.is_partial());
    expect![[r#"
        {
          "v": 1,
          "batch": "batch",
          "importer": "markdown",
          "imported": 1,
          "updated": 0,
          "same": 0,
          "attachments": 0,
          "attachment_bytes": 0,
          "skipped": [
            {
              "path": ".obsidian",
              "reason": "hidden or system file"
            },
            {
              "path": "loose.png",
              "reason": "no note refers to this file"
            },
            {
              "path": "more.zip",
              "reason": "nested archive: import it separately"
            }
          ],
          "failed": [
            {
              "path": "../escape.md",
              "reason": "refused: name contains `..`"
            },
            {
              "path": "binary.md",
              "reason": "not text: binary, or UTF-16 without a byte order mark"
            }
          ],
          "losses": [
            {
              "path": "good.md",
              "what": "attachment not found: gone.png"
            }
          ],
          "skipped_count": 3,
          "failed_count": 2,
          "losses_left_out": 0,
          "stopped": false
        }
    "#]]
    .assert_eq(&(serde_json::to_string_pretty(&report).unwrap() + "\n"));
}

#[test]
fn a_file_that_changes_after_planning_is_no_surprise() {
    let source = MemorySource::new().with("a.csv", "id,x\n1,2\n3,4\n");
    let mut import = Import::open(&source, Importer::Csv, Options::default()).unwrap();
    let plan = plan(&mut import, &Earlier::default());
    let changed = MemorySource::new().with("a.csv", "id,x\n9,9\n");
    let mut import = Import::open(&changed, Importer::Csv, Options::default()).unwrap();
    for item in &plan.items {
        let failure = import.read_item(item).unwrap_err();
        assert!(matches!(failure.source, ItemError::Changed));
    }
}

#[test]
fn planning_stops_when_asked() {
    let source = MemorySource::new().with("a.md", "A").with("b.md", "B");
    let mut import = Import::open(&source, Importer::Markdown, Options::default()).unwrap();
    let stopped = import.survey(&mut |_| ControlFlow::Break(()));
    assert!(matches!(stopped, Err(PlanError::Stopped)));
}

#[test]
fn progress_ends_at_the_whole() {
    let source = MemorySource::new().with("a.md", "AA").with("b.md", "B");
    let mut import = Import::open(&source, Importer::Markdown, Options::default()).unwrap();
    let mut last = Progress::default();
    let mut follow = |progress| {
        last = progress;
        ControlFlow::Continue(())
    };
    import.survey(&mut follow).unwrap();
    assert_eq!(last, Progress { items: 2, bytes_done: 3, bytes: 3 });
    assert_eq!(eta_ms(1_000, 1, 4), Some(3_000));
    assert_eq!(eta_ms(1_000, 0, 4), None);
}

#[test]
fn attachments_can_be_left_behind_or_capped() {
    let source = MemorySource::new().with("a.md", "![](p.png)").with("p.png", "12345");
    let read = |options: Options| {
        let mut import = Import::open(&source, Importer::Markdown, options).unwrap();
        let plan = plan(&mut import, &Earlier::default());
        (plan.totals.attachments, plan.totals.skip, plan.losses.len())
    };
    assert_eq!(read(Options::default()), (1, 0, 0));
    assert_eq!(read(Options { attachments: false, ..Options::default() }), (0, 0, 0));
    assert_eq!(read(Options { attachment_bytes_max: 4, ..Options::default() }), (0, 0, 1));
}

#[test]
fn what_was_changed_here_or_is_newer_stays_and_is_said_before() {
    let mut source = MemorySource::new().with("gone.md", "G");
    for name in ["edited.md", "newer.md", "older.md"] {
        source.insert(name, name.into(), Some(1_000));
    }
    let mut pod = Earlier::default();
    run(&source, &mut pod);
    let mut later = MemorySource::new();
    for (name, time_ms) in [("edited.md", 3_000), ("newer.md", 3_000), ("older.md", 1_999)] {
        pod.items.get_mut(name).unwrap().since_ms = Some(2_000);
        later.insert(name, "other".into(), Some(time_ms));
    }
    let mut import = Import::open(&later, Importer::Markdown, Options::default()).unwrap();
    let mut edited = |key: &ItemKey| key.original_id == "edited.md";
    let plan = import.survey(&mut go).unwrap().plan("", &pod, &mut edited);
    let actions: Vec<&Action> = plan.items.iter().map(|item| &item.action).collect();
    let (edited, older) = (Action::Skip(SkipReason::Edited), Action::Skip(SkipReason::Older));
    assert_eq!(actions, [&edited, &Action::Update, &older]);
    assert_eq!((plan.totals.update, plan.totals.skip, plan.totals.gone), (1, 2, 1));
}

#[test]
fn rows_that_repeat_an_id_are_known_again_however_they_are_sorted() {
    let read = |text: &str, earlier: &Earlier| {
        let source = MemorySource::new().with("t.csv", text);
        let mut import = Import::open(&source, Importer::Csv, Options::default()).unwrap();
        let plan = plan(&mut import, earlier);
        let mut brought = earlier.clone();
        for item in plan.items.iter().filter(|item| item.action.writes()) {
            let provenance = import.read_item(item).unwrap().provenance;
            brought.items.insert(provenance.original_id, known(provenance.content_hash));
        }
        (plan.totals, brought)
    };
    let (_, mut both) = read("id,name\n1,first\n1,second\n2,x\n", &Earlier::default());
    for version in ["this", "the one before"] {
        for rows in ["1,second\n1,first\n2,x\n", "1,second\n2,x\n", "1,first\n2,x\n"] {
            let (totals, _) = read(&format!("id,name\n{rows}"), &both);
            assert_eq!((totals.new, totals.update), (0, 0), "{rows:?} after {version}");
        }
        // That called the first one by its id alone.
        let (_, alone) = read("id,name\n1,first\n", &Earlier::default());
        let first = alone.items["t.csv#id=1"].clone();
        both.items.retain(|_, known| known.content_hash != first.content_hash);
        both.items.insert("t.csv#id=1".to_owned(), first);
    }
}

#[test]
fn what_a_table_loses_as_a_whole_is_in_the_report() {
    let source = MemorySource::new().with("t.csv", &b"a,a\nJ\xfcrgen,1\n"[..]);
    let mut import = Import::open(&source, Importer::Csv, Options::default()).unwrap();
    let report = Report::begin("batch", &plan(&mut import, &Earlier::default()));
    let losses: Vec<String> = report.losses.iter().map(|loss| loss.what.to_string()).collect();
    let encoding = "not UTF-8: read as windows-1252 (see --encoding)";
    assert_eq!(losses, [encoding, r#"renamed "a" to "a 2""#]);
}

#[test]
fn a_source_of_another_kind_is_known_as_what_it_is() {
    let note = r#"{"textContent": "x", "createdTimestampUsec": 1}"#;
    let takeout = MemorySource::new().with("Keep/a.json", note).with("Keep/a.html", "x");
    let table = MemorySource::new().with("a.csv", "a\n1\n").with("a.json", "{}");
    let other = |source: &MemorySource, importer| {
        Import::open(source, importer, Options::default()).unwrap().other_importer()
    };
    assert_eq!(other(&takeout, Importer::Markdown), Some(Importer::Keep));
    assert_eq!(other(&table, Importer::Markdown), Some(Importer::Csv));
    assert_eq!(other(&MemorySource::new().with("a.png", "x"), Importer::Markdown), None);
}

proptest! {
    #[test]
    fn any_files_are_imported_or_reported(
        files in proptest::collection::btree_map("[a-c./\\\\]{1,6}(\\.md)?", any::<Vec<u8>>(), 0..6)
    ) {
        let mut source = MemorySource::new();
        for (path, bytes) in files {
            source.insert(&path, bytes, None);
        }
        run(&source, &mut Earlier::default());
    }
}
