//! What `rhizome export` makes of what was imported.

use crate::support::{World, lone_laptop, rhizome};
use rhizome_api::FileBatch;
use rhizome_api::file::ReadBatchRequest;
use serde_json::{Value as Json, json};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notes_and_a_table_of_one_collection_are_exported_as_what_they_were() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    std::fs::write(at("a.md"), "a note").unwrap();
    std::fs::write(at("notes.csv"), "id,name\n1,Ana\n").unwrap();
    let run = |words: &[&str]| rhizome(&laptop.dir, words).output().unwrap().stderr;
    run(&["import", "markdown", &at("a.md")]);
    run(&["import", "csv", &at("notes.csv")]);
    laptop.set("notes/listed", json!({ "id": 2, "name": ["Ben"] })).await;
    // Imports keep their own notes there.
    std::fs::write(at("wine.md"), "Bordeaux").unwrap();
    let refused = run(&["import", "markdown", &at("wine.md"), "--collection", "imports"]);
    assert!(String::from_utf8(refused).unwrap().contains("is reserved"));
    run(&["import", "markdown", &at("wine.md"), "--collection", "cellar"]);
    let said = String::from_utf8(run(&["export", &at("out")])).unwrap();
    let read = |name: &str| std::fs::read_to_string(at(name)).unwrap();
    assert_eq!(read("out/tables/notes.csv").lines().collect::<Vec<_>>(), ["id,name", "1,Ana"]);
    assert_eq!(read("out/notes/a/a.md"), "a note");
    assert_eq!(read("out/notes/wine/wine.md"), "Bordeaux");
    let back = read("out/README.md");
    let all = "```sh\nrhizome data import documents.jsonl\n```";
    assert!(back.contains(all), "{back}");
    assert!(said.contains("1 document has no row"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_command_brings_all_of_an_export_into_another_pod_with_its_attachments() {
    let (world, other_world) = (World::new(), World::new());
    let (laptop, other) = tokio::join!(lone_laptop(&world), lone_laptop(&other_world));
    let at = |name: &str| world.dir().join(name).display().to_string();
    let run = |dir, words: &[&str]| {
        String::from_utf8(rhizome(dir, words).output().unwrap().stdout).unwrap()
    };
    let long = format!("---\ntitle: Long\n---\n{}", "a line of it\n".repeat(90_000));
    let keep = "long too\n".repeat(130_000);
    let keep =
        json!({ "title": "Kept", "textContent": keep, "createdTimestampUsec": 1 }).to_string();
    let files = [
        ("vault/a.md", "![](a.png)"),
        ("vault/a.png", "first picture"),
        ("vault/b.md", "![](b.png)"),
        ("vault/b.png", "other picture"),
        ("vault/long.md", &long),
        ("keep/kept.json", &keep),
    ];
    for (name, text) in files {
        std::fs::create_dir_all(std::path::Path::new(&at(name)).parent().unwrap()).unwrap();
        std::fs::write(at(name), text).unwrap();
    }
    run(&laptop.dir, &["import", "markdown", &at("vault"), "--collection", "work"]);
    run(&laptop.dir, &["import", "keep", &at("keep")]);
    run(&laptop.dir, &["export", &at("out")]);

    std::fs::write(at("out/notes/vault/b.png"), "OTHER picture").unwrap();
    let import = ["data", "import", &at("out/documents.jsonl")];
    let said = run(&other.dir, &import);
    assert!(said.contains("b.png does not match its expected SHA-256"), "{said}");
    assert_eq!(said.matches("rejected").count(), 1, "{said}");
    std::fs::write(at("out/notes/vault/b.png"), "other picture").unwrap();
    let said = run(&other.dir, &import);
    assert!(said.contains("1 document written") && !said.contains("differ"), "{said}");

    run(&other.dir, &["export", &at("again")]);
    let read = |name: String| std::fs::read_to_string(at(&name)).unwrap();
    for (name, text) in &files[..5] {
        assert!(read(format!("again/notes/{name}")) == *text, "{name}");
    }
    let kept = |folder: &str| read(format!("{folder}/notes/Keep/Kept.md"));
    assert!(kept("again") == kept("out") && kept("out").len() > 1 << 20);
    assert_eq!(run(&other.dir, &["data", "ls"]), run(&laptop.dir, &["data", "ls"]));

    std::fs::write(at("vault/a.png"), "FIRST picture").unwrap();
    run(&laptop.dir, &["import", "markdown", &at("vault"), "--collection", "work"]);
    run(&laptop.dir, &["export", &at("newer"), "--collection", "work"]);
    let said = run(&other.dir, &["data", "import", &at("newer/documents.jsonl")]);
    assert!(said.contains("2 unchanged, 1 skipped (local version differs)"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attachment_whose_folders_cannot_be_made_keeps_none_from_being_written() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    let run = |words: &[&str]| {
        let done = rhizome(&laptop.dir, words).output().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).unwrap()
    };
    std::fs::create_dir(at("vault")).unwrap();
    std::fs::write(at("vault/a.md"), "![](a.png)").unwrap();
    std::fs::write(at("vault/a.png"), "picture").unwrap();
    run(&["import", "markdown", &at("vault")]);
    let note: Json = serde_json::from_str(&run(&["data", "export", "notes"])).unwrap();
    let content = &note["fields"]["attachments"][0]["content"];
    let deep = format!("{}/", "d".repeat(150)).repeat(27) + "deep.png";
    for (n, path) in ["pics", "pics/below.png", &deep, "z.png"].into_iter().enumerate() {
        laptop.set(&format!("odd/{n}"), json!({ "a": { "content": content, "path": path } })).await;
    }
    run(&["data", "files", "odd", "--to", &at("files")]);
    for name in ["pics", "below.png", "deep.png", "z.png"] {
        assert_eq!(std::fs::read_to_string(at(&format!("files/{name}"))).unwrap(), "picture");
    }
    run(&["export", &at("out")]);
}

const IMPORT_SAMPLES: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../trunk/documents/import/tests/spec");

/// Runs a command that must succeed, and returns its output.
fn succeed(dir: &std::path::Path, words: &[&str]) -> String {
    let done = rhizome(dir, words).output().unwrap();
    assert!(done.status.success(), "{words:?}: {done:?}");
    String::from_utf8(done.stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_format_is_detected_previewed_imported_exported_and_undone() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    let check = |words: &[&str], expected: &str| {
        let said = succeed(&laptop.dir, words);
        assert!(said.contains(expected), "{words:?}: {said}");
    };
    let sample = |kind: &str| format!("{IMPORT_SAMPLES}/import/{kind}/input");
    std::fs::copy(sample("twitter") + "/data/tweets.js.txt", at("tweets.js")).unwrap();
    let kinds = [
        ("json", 5),
        ("contacts", 2),
        ("calendar", 3),
        ("bookmarks", 3),
        ("evernote", 2),
        ("notion", 4),
        ("roam", 2),
        ("mbox", 2),
        ("mastodon", 2),
        ("twitter", 1),
    ];
    for (kind, count) in kinds {
        let path = if kind == "twitter" { at("tweets.js") } else { sample(kind) };
        check(&["import", "auto", &path, "--dry-run"], &format!(": {count} new"));
        check(&["import", "auto", &path, "--batch", kind], &format!("{count} imported"));
        check(&["import", kind, &path], &format!("0 imported, 0 updated, {count} already there"));
    }
    check(&["export", &at("out")], "2 contacts, 3 events, 3 bookmarks, 6 files, 26 documents");
    for note in ["Evernote/Garden/Seed list.md", "input/Plans/2024.md", "Notion/Shed/plan.svg"] {
        assert!(world.dir().join("out/notes").join(note).is_file(), "{note}");
    }
    let mut tar = std::process::Command::new("tar");
    assert!(
        tar.args(["czf", "out.tgz", "out"]).current_dir(world.dir()).status().unwrap().success()
    );
    // The card without a UID has gained one, and is skipped as a known contact.
    check(&["import", "takeout", &at("out.tgz")], "0 imported, 0 updated, 7 already there");
    for (kind, count) in kinds {
        check(&["import", "undo", kind, "--yes"], &format!("undone: {count} document"));
    }
    check(&["import", "takeout", &at("out.tgz"), "--batch", "all"], "8 imported");
    check(&["import", "contacts", &sample("contacts")], "0 imported, 0 updated, 1 already there");
    check(&["import", "undo", "all", "--yes"], "8 documents removed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_is_exported_in_the_order_of_its_latest_import() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    let run = |words: &[&str]| succeed(&laptop.dir, words);
    let first = std::fs::read_to_string(format!("{IMPORT_SAMPLES}/cases/order.csv")).unwrap();
    let rows = (1..=8).rev().map(|step| format!("Ana,{step},Do {step}\n"));
    let second = format!("by,step,what\n{}", rows.collect::<String>());
    for (text, result) in [(first, "8 imported"), (second, "8 already there")] {
        std::fs::write(at("order.csv"), &text).unwrap();
        assert!(
            run(&["import", "csv", &at("order.csv"), "--column-type", "step=text"])
                .contains(result)
        );
        assert!(run(&["export", &at(result)]).contains(" 8 documents"));
        assert_eq!(std::fs::read_to_string(at(result) + "/tables/order.csv").unwrap(), text);
    }
    assert!(run(&["data", "export", "order"]).contains(r#""step":"1""#));
    let summary = rhizome(&laptop.dir, &["data", "export"]).output().unwrap().stderr;
    assert!(String::from_utf8(summary).unwrap().starts_with("8 documents"));
    let array = format!("{IMPORT_SAMPLES}/cases/array.json");
    assert!(run(&["data", "import", &array]).contains("2 documents written"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn attachments_beyond_the_limits_of_a_batch_are_exported_too() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    let picture = |n: u8| vec![n; if n == 0 { 300_000 } else { 250_000 }];
    std::fs::create_dir(at("vault")).unwrap();
    for n in 0..19 {
        std::fs::write(at(&format!("vault/{n}.md")), format!("![]({n}.png)")).unwrap();
        std::fs::write(at(&format!("vault/{n}.png")), picture(n)).unwrap();
    }
    succeed(&laptop.dir, &["import", "markdown", &at("vault")]);
    let mut paths = vec!["notes/absent".to_owned()];
    for line in succeed(&laptop.dir, &["data", "export", "notes"]).lines() {
        paths.push(serde_json::from_str::<Json>(line).unwrap()["path"].as_str().unwrap().into());
    }
    let files = laptop.ask::<FileBatch>(&ReadBatchRequest { app: None, paths }).await.files;
    assert_eq!((files.len(), files.iter().any(|file| file.name == "0.png")), (16, false));
    assert!(succeed(&laptop.dir, &["export", &at("out")]).contains("19 files"));
    for n in 0..19 {
        assert!(std::fs::read(at(&format!("out/notes/vault/{n}.png"))).unwrap() == picture(n));
    }
}
