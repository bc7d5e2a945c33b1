//! The verbs of `rhizome folder`, and folders in `rhizome status` and `rhizome export`.

use super::harness::{Device, Dir, Entry, FOLDER, conflict_copies, converge};
use super::harness::{pair, single, unsynced_pair};
use crate::support::World;
use serde_json::{Value as Json, json};
use std::os::unix::fs::{PermissionsExt, symlink};
use tokio::task::block_in_place;

/// More than 20, so that deleting them trips the guard.
const MANY: usize = 24;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_and_trash_restore_a_file_and_a_folder() {
    let world = World::new();
    let device = single(&world).await;
    let files = &device.files;
    files.write("plan.txt", "one");
    files.write("letters/to ben.txt", "dear Ben");
    files.write(
        "letters/film.bin",
        (0..2_500_000_u32).map(|n| n.to_le_bytes()[1]).collect::<Vec<_>>(),
    );
    device.add(&[]);
    device.folder(&["wait"]);
    let (before, then) = (files.tree(), now());
    files.write("plan.txt", "two");
    files.remove("letters");

    // Each command sees the changes that were made just before it.
    let plan = files.path("plan.txt").display().to_string();
    let history = device.folder(&["history", &plan]);
    assert_eq!(column(&history["entries"], "until_ms")[0], Json::Null, "{history}");
    assert_eq!(history["entries"].as_array().unwrap().len(), 2, "{history}");
    let trash = device.folder(&["trash", FOLDER]);
    assert!(column(&trash["entries"], "path").contains(&json!("letters/to ben.txt")), "{trash}");

    let first = &history["entries"][1]["version"].as_str().unwrap()[..12];
    device.folder(&["restore", &plan, "--version", first]);
    device.folder(&["restore", "docs/letters/to ben.txt"]);
    assert_eq!([read(files, "plan.txt"), read(files, "letters/to ben.txt")], ["one", "dear Ben"]);
    assert!(!files.path("letters/film.bin").exists());

    files.write("plan.txt", "three");
    files.write("later.txt", "stays");
    let edited = files.tree();
    let planned = device.folder(&["restore", FOLDER, "--at", &then, "--dry-run"]);
    assert_eq!(planned["paths"], json!(["letters/film.bin", "plan.txt"]));
    let copy = Dir::create(world.dir().join("copy"));
    let to = ["folder", "restore", FOLDER, "--at", &then, "--to", copy.as_str()];
    assert_eq!(device.attempt(&to).unwrap()["files"], 3);
    assert_eq!((copy.tree(), files.tree()), (before.clone(), edited));
    copy.write("plan.txt", "mine");
    assert_eq!(device.attempt(&to).unwrap_err()["exit"], 6);
    assert_eq!(read(&copy, "plan.txt"), "mine");

    device.folder(&["restore", files.as_str(), "--at", &then]);
    let mut restored = files.tree();
    assert!(restored.remove("later.txt").is_some(), "a restore deletes nothing");
    assert_eq!(restored, before);
    assert_eq!(device.count_versions("plan.txt").await, 5);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joining_with_an_old_copy_updates_stale_files_and_holds_deleted_ones() {
    let world = World::new();
    let (laptop, desk, _cloud) = unsynced_pair(&world).await;
    for files in [&laptop.files, &desk.files] {
        for name in ["equal", "stale", "deleted"] {
            files.write(name, name);
        }
    }
    desk.files.write("new", "only on the desk");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    laptop.files.write("stale", "edited since");
    laptop.files.remove("deleted");
    laptop.upload().await;
    desk.eventually(&["trash", FOLDER], |trash| trash["entries"][0]["path"] == "deleted").await;
    desk.eventually(&["history", "docs/stale"], |it| it["entries"][1].is_object()).await;
    let listed = printed(&desk, &["folder", "list"]);
    assert!(listed.contains("not joined"), "{listed}");
    assert!(listed.contains("rhizome folder add DIR --name docs"), "{listed}");

    let old = desk.files.tree();
    let preview = desk.add(&["--dry-run"])["preview"].take();
    let counts = ["equal", "stale", "deleted", "upload", "conflicts"].map(|key| &preview[key]);
    assert_eq!(json!(counts), json!([1, 1, 1, 1, 0]), "{preview}");
    assert!(desk.files.tree() == old && !desk.files.path(".rhizome").exists());

    assert_eq!(desk.add(&[])["joined"], true);
    desk.files.receives("stale", "edited since").await;
    laptop.files.receives("new", "only on the desk").await;
    assert_eq!(held(&desk)["paths"], json!(["deleted"]));
    assert!(desk.files.path("deleted").exists() && !laptop.files.path("deleted").exists());
    desk.folder(&["confirm", FOLDER]);
    let tree = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!(tree.keys().collect::<Vec<_>>(), ["equal", "new", "stale"]);
    assert_eq!(desk.count_versions("equal").await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_joining_directory_uploads_nothing_that_the_folder_ignores() {
    let world = World::new();
    let device = single(&world).await;
    device.files.write(".rhizomeignore", ".env\n");
    device.add(&[]);
    device.folder(&["wait"]);
    device.folder(&["remove", FOLDER]);

    let other = Dir::create(world.dir().join("other"));
    other.write(".env", "secret");
    other.write("public", "public");
    let add = ["add", other.as_str(), "--name", FOLDER];
    assert_eq!(device.folder(&[&add[..], &["--dry-run"]].concat())["preview"]["upload"], 1);
    device.folder(&add);
    device.folder(&["wait"]);
    assert_eq!(
        [device.count_versions("public").await, device.count_versions(".env").await],
        [1, 0]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mass_deletion_is_held_across_a_restart_until_restored_or_confirmed() {
    let world = World::new();
    let (mut laptop, desk, _cloud) = pair(&world).await;
    (0..MANY).for_each(|n| laptop.files.write(&format!("photos/{n}.jpg"), n.to_string()));
    laptop.files.write("kept.txt", "kept");
    let whole = converge(&[&laptop.files, &desk.files]).await;

    laptop.files.remove("photos");
    assert_eq!(held(&laptop)["outgoing"], MANY);
    laptop.stop().await;
    laptop.go_online().await;
    assert_eq!(held(&laptop)["outgoing"], MANY);
    let status = printed(&laptop, &["status"]);
    assert!(status.contains("deletions held") && !status.contains('●'), "{status}");
    let status = printed(&laptop, &["folder", "status"]);
    assert!(status.contains("rhizome folder confirm docs"), "{status}");
    laptop.files.write("kept.txt", "edits still sync");
    desk.files.receives("kept.txt", "edits still sync").await;
    assert_eq!(desk.files.tree().len(), whole.len());
    laptop.folder(&["restore", FOLDER]);
    assert_eq!(laptop.files.tree(), desk.files.tree());

    // Restoring to a time brings held deletions back too, although their versions are current.
    let then = now();
    laptop.files.remove("photos");
    laptop.folder(&["restore", FOLDER, "--at", &then]);
    assert_eq!(laptop.files.tree(), desk.files.tree());

    laptop.files.remove("photos");
    laptop.folder(&["confirm", FOLDER]);
    desk.files.loses("photos").await;
    laptop.folder(&["wait"]);
    let trash = desk.folder(&["trash", FOLDER]);
    let kinds = column(&trash["entries"], "kind");
    assert_eq!(kinds.iter().filter(|kind| **kind == "file").count(), MANY, "{trash}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_pause_and_remove_limit_this_device_and_delete_nothing() {
    let world = World::new();
    let (laptop, mut desk, _cloud) = unsynced_pair(&world).await;
    laptop.files.write("work/a", "a");
    laptop.files.write("home/b", "b");
    laptop.add(&[]);
    desk.join(&["--only", "work/"]).await;
    desk.files.receives("work/a", "a").await;
    desk.folder(&["wait"]);
    assert!(!desk.files.path("home").exists());
    desk.folder(&["only", FOLDER, "home"]);
    desk.files.receives("home/b", "b").await;
    desk.folder(&["only", FOLDER, "--all"]);
    let whole = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!(whole.keys().collect::<Vec<_>>(), ["home", "home/b", "work", "work/a"]);

    desk.folder(&["pause", desk.files.as_str()]);
    desk.stop().await;
    desk.go_online().await;
    desk.files.write("from desk", "paused");
    laptop.files.write("from laptop", "running");
    desk.eventually(&["history", "docs/from laptop"], |it| it["entries"][0].is_object()).await;
    assert_eq!(desk.attempt(&["folder", "wait"]).unwrap_err()["exit"], 9);
    assert!(!desk.files.path("from laptop").exists());
    assert_eq!(desk.count_versions("from desk").await, 0);
    desk.folder(&["resume", FOLDER]);
    let whole = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!((whole.len(), conflict_copies(&whole).len()), (6, 0));

    assert_eq!(desk.folder(&["keep", FOLDER, "90d"])["keep_days"], 90);
    desk.folder(&["remove", FOLDER]);
    assert_eq!(desk.files.tree(), whole);
    desk.files.remove("work");
    assert_eq!(desk.folder(&["list"])["folders"][0]["state"], "remote");
    desk.folder(&["wait"]);
    laptop.eventually(&["list"], |list| list["folders"][0]["keep_days"] == 90).await;
    laptop.folder(&["wait"]);
    assert_eq!(laptop.files.tree(), whole);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_input_and_overlaps_are_refused_and_change_nothing() {
    let world = World::new();
    let device = single(&world).await;
    device.files.write("inner/file", "text");
    device.add(&[]);
    device.folder(&["wait"]);
    let (tree, versions) = (device.files.tree(), device.versions().await);
    let text = |path: std::path::PathBuf| path.display().to_string();
    let (inner, alias) = (text(device.files.path("inner/new")), text(world.dir().join("alias")));
    let (all, in_pod) = (text(world.dir().to_owned()), text(device.dir.join("files")));
    let (free, file) = (text(world.dir().join("free")), text(world.dir().join("file")));
    symlink(device.files.path("inner"), &alias).unwrap();
    std::fs::write(&file, "no directory").unwrap();
    for overlapping in [&inner, &alias, &all, &in_pod] {
        let error = device.attempt(&["folder", "add", overlapping, "--name", "other"]).unwrap_err();
        assert_eq!(error["error"]["id"], "RZ-0882", "{overlapping}: {error}");
    }
    let refused: [(&[&str], i32); 15] = [
        (&["add", &free, "--name", "a/b"], 2),
        (&["add", &free, "--name", FOLDER], 6),
        (&["add", &free, "--only", "../up"], 2),
        (&["add", &free, "--space", "nowhere"], 5),
        (&["pause", "unknown"], 5),
        (&["remove", "docs/inner"], 2),
        (&["only", FOLDER], 2),
        (&["keep", FOLDER, "0d"], 2),
        (&["wait", "--timeout", "soon"], 2),
        (&["history", "docs/missing"], 5),
        (&["history", &free], 5),
        (&["restore", "docs/../up"], 2),
        (&["restore", FOLDER, "--at", "2999-01-01"], 2),
        (&["restore", FOLDER, "--at", "1h", "--version", "ab"], 2),
        (&["restore", "docs/inner/file", "--version", "0123456789ab"], 5),
    ];
    for (words, exit) in refused {
        let error = device.attempt(&[&["folder"], words].concat()).unwrap_err();
        assert_eq!(error["exit"], exit, "{words:?}: {error}");
    }
    assert!(device.attempt(&["folder", "add", &file]).is_err());
    assert!([&free, &inner, &in_pod].iter().all(|path| !std::path::Path::new(path).exists()));
    assert_eq!(column(&device.folder(&["list"])["folders"], "name"), [FOLDER]);
    assert_eq!((device.files.tree(), device.versions().await), (tree, versions));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_has_the_current_files_of_each_folder_vault_and_space() {
    let world = World::new();
    let device = single(&world).await;
    let [vault, shared] = ["vault", "shared"].map(|name| Dir::create(world.dir().join(name)));
    let files = &device.files;
    files.write(".config/run.sh", "old");
    files.write("deleted.txt", "deleted");
    std::fs::create_dir(files.path("empty")).unwrap();
    symlink("../..", files.path("up")).unwrap();
    vault.write("daily/soup.md", "\u{feff}---\r\ntags: [food]\r\n---\r\n# Soup\r\n");
    vault.write("soup.png", [0, 1, 2]);
    shared.write("plan.txt", "Rome");
    device.add(&[]);
    device.folder(&["add", vault.as_str(), "--notes"]);
    device.attempt(&["space", "create", "Trip", "--local"]).unwrap();
    device.folder(&["add", shared.as_str(), "--space", "Trip"]);
    device.folder(&["wait"]);
    files.write(".config/run.sh", "new");
    std::fs::set_permissions(files.path(".config/run.sh"), PermissionsExt::from_mode(0o755))
        .unwrap();
    files.remove("deleted.txt");
    device.folder(&["wait"]);

    let out = Dir::create(world.dir().join("out"));
    let exported = device.attempt(&["export", out.as_str()]).unwrap();
    assert_eq!(exported["excluded"], Json::Null, "{exported}");
    let tree = |path| Dir { root: out.path(path) }.tree();
    assert_eq!(tree("folders/docs"), files.tree());
    assert_eq!(tree("folders/docs")["up"], Entry::Symlink("../..".into()));
    assert_eq!(tree("folders/vault"), vault.tree());
    assert_eq!(tree("spaces/Trip/folders/shared"), shared.tree());
    assert!(!out.path("files").exists(), "earlier versions are not exported");

    // Notes have no current version, yet a copy of an earlier time has them, and no later ones.
    let (before, then) = (vault.tree(), now());
    vault.write("later.md", "# Later");
    let copy = Dir::create(world.dir().join("copy"));
    device.folder(&["restore", "vault", "--at", &then, "--to", copy.as_str()]);
    assert_eq!(copy.tree(), before);
}

/// The time with milliseconds, as `--at` takes it. Later versions have a later time.
pub(super) fn now() -> String {
    let now_ms = rhizome_pod::now_ms();
    while rhizome_pod::now_ms() == now_ms {
        std::thread::yield_now();
    }
    rhizome_api::format::moment(now_ms).replace('Z', &format!(".{:03}Z", now_ms % 1_000))
}

/// The deletions that the folder holds after a scan. They make `wait` exit with 9.
#[track_caller]
fn held(device: &Device) -> Json {
    let mut waited = device.attempt(&["folder", "wait"]).unwrap_err();
    assert_eq!(waited["exit"], 9, "{waited}");
    waited["data"]["folders"][0]["held"].take()
}

/// What a command shows to a person.
fn printed(device: &Device, words: &[&str]) -> String {
    let output = block_in_place(|| device.command(words).output().unwrap());
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

fn column(rows: &Json, key: &str) -> Vec<Json> {
    rows.as_array().unwrap().iter().map(|row| row[key].clone()).collect()
}

fn read(dir: &Dir, path: &str) -> String {
    std::fs::read_to_string(dir.path(path)).unwrap()
}
