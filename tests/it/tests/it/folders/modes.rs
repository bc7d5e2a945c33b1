//! One-way directories, and directories that hold files which must not sync.

use super::cache::{evicts_all, hosted, noise};
use super::harness::{Dir, FOLDER, conflict_copies, converge, single, unsynced_pair};
use super::losses::has_risks;
use crate::spaces::eventually;
use crate::support::World;
use serde_json::{Value as Json, json};

/// The paths that a status lists, each with whether it failed.
fn skipped(status: &Json) -> Json {
    let paths = status["folders"][0]["skipped"].as_array().unwrap().iter();
    paths.map(|it| json!([it["path"], it["failed"]])).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_joins_in_one_direction_and_changes_its_mode() {
    let world = World::new();
    let (laptop, desk, _cloud) = unsynced_pair(&world).await;
    laptop.files.write("both", "laptop");
    laptop.files.write("theirs", "laptop only");
    laptop.add(&[]);
    laptop.upload().await;
    desk.files.write("both", "desk");
    desk.files.write("own", "desk only");
    let before = desk.files.tree();
    desk.eventually(&["list"], |it| it["folders"][0]["files"] == 2).await;
    let preview = &desk.add(&["--send-only", "--dry-run"])["preview"];
    assert_eq!([&preview["upload"], &preview["download"], &preview["conflicts"]], [1, 0, 1]);
    for (flags, exit) in [(["--send-only", "--notes"], 6), (["--send-only", "--two-way"], 2)] {
        let words = [&["folder", "add", desk.files.as_str(), "--name", FOLDER], &flags[..]];
        assert_eq!(desk.attempt(&words.concat()).unwrap_err()["exit"], exit, "{flags:?}");
    }

    desk.add(&["--send-only"]);
    laptop.files.receives("both", "desk").await;
    laptop.files.receives("own", "desk only").await;
    laptop.files.until("its edit stays", |tree| conflict_copies(tree).len() == 1).await;
    laptop.files.remove("own");
    desk.eventually(&["wait"], |it| skipped(it) == json!([["own", false]])).await;
    assert_eq!(desk.files.tree(), before);
    assert_eq!(desk.add(&[])["folder"]["mode"], "send-only");

    desk.add(&["--receive-only"]);
    converge(&[&laptop.files, &desk.files]).await;
    desk.files.write("draft", "unsent");
    desk.files.remove("theirs");
    desk.files.receives("theirs", "laptop only").await;
    desk.eventually(&["status"], |it| skipped(it) == json!([["draft", true]])).await;
    assert_eq!(desk.count_versions("draft").await, 0);

    assert!(desk.add(&["--two-way"])["folder"]["mode"].is_null());
    laptop.files.receives("draft", "unsent").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_photo_deleted_from_an_upload_only_directory_stays_and_has_one_copy() {
    let world = World::new();
    let (laptop, _cloud) = hosted(&world).await;
    let photos = [noise(1, 3_000), noise(2, 3_000)];
    laptop.files.write("deleted", &photos[0]);
    laptop.files.write("touched", &photos[1]);
    laptop.add(&["--upload-only"]);
    evicts_all(&laptop).await;
    eventually(&laptop, "status", |status| status["safety"]["risks"].is_null()).await;

    laptop.files.remove("deleted");
    laptop.files.write("touched", &photos[1]);
    laptop.folder(&["wait"]);
    has_risks(&laptop, "waiting", &json!([["one-copy", ["deleted"]]])).await;
    let status = laptop.folder(&["status", FOLDER]);
    assert_eq!(status["folders"][0]["remote"]["files_with_one_copy"], 1, "{status}");

    // A deletion that no scan has seen must not spread after the mode changes.
    laptop.folder(&["pause", FOLDER]);
    laptop.files.remove("touched");
    let two_way = ["folder", "add", laptop.files.as_str(), "--name", FOLDER, "--two-way"];
    assert_eq!(laptop.attempt(&two_way).unwrap_err()["exit"], 6);
    laptop.folder(&["resume", FOLDER]);
    laptop.add(&["--two-way"]);
    laptop.files.receives("deleted", &photos[0]).await;
    laptop.files.receives("touched", &photos[1]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_pods_own_folder_and_files_of_other_synchronizers_do_not_sync() {
    let world = World::new();
    let mut laptop = single(&world).await;
    let home = Dir::create(world.dir().join("home"));
    let pod = Dir::create(home.path("data")).path("pod");
    laptop.stop().await;
    std::fs::rename(&laptop.dir, &pod).unwrap();
    laptop.place(&pod);
    laptop.start().await;

    // Another directory gives the folder a file at a path within the pod's folder.
    laptop.files.write("data/pod/planted", "incoming");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    laptop.folder(&["remove", FOLDER]);
    laptop.files = home;
    laptop.files.write(".rhizomeignore", "!data/pod\n!data/pod/**\n");
    laptop.files.write("data/letter", "text");
    for path in [".stfolder/a", ".stversions/a", ".dropbox.cache/a", ".sync_1f.db", ".sync/ID"] {
        laptop.files.write(path, "foreign");
    }
    let preview = &laptop.add(&["--dry-run"])["preview"];
    assert_eq!([&preview["upload"], &preview["download"]], [2, 0], "{preview}");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    let versions = laptop.versions().await;
    let mut paths = Vec::from_iter(versions.values().map(|it| it["path"].as_str().unwrap()));
    paths.sort_unstable();
    assert_eq!(paths, [".rhizomeignore", "data", "data/letter", "data/pod", "data/pod/planted"]);
    assert!(!pod.join("planted").exists());
}
