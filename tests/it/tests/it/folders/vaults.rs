//! Several vaults in one identity.

use super::harness::{Dir, FOLDER, conflict_copies, converge, unsynced_pair};
use crate::support::World;
use serde_json::json;
use std::time::{SystemTime, UNIX_EPOCH};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_vault_keeps_its_own_notes() {
    let world = World::new();
    let (laptop, mut desk, _cloud) = unsynced_pair(&world).await;
    let [work, desk_work] = ["work", "desk-work"].map(|name| Dir::create(world.dir().join(name)));
    for (dir, plan) in [(&laptop.files, "garden\n"), (&work, "budget\n")] {
        dir.write("Welcome.md", "the same in both\n");
        dir.write("Plan.md", plan);
    }
    laptop.add(&["--notes"]);
    // It becomes a vault while it syncs.
    laptop.folder(&["add", work.as_str()]);
    laptop.folder(&["wait"]);
    let added = laptop.folder(&["add", work.as_str(), "--notes"]);
    let id = added["folder"]["id"].as_str().unwrap();
    laptop.set("notes/home", json!({"title": "Milk", "body": "oat"})).await;
    laptop.folder(&["notes", FOLDER, "--add", "home"]);
    laptop.set(&format!("notes/vault-{id}-new"), json!({"title": "Memo", "body": "call"})).await;
    laptop.files.receives("Milk.md", "oat").await;
    work.receives("Memo.md", "call").await;
    laptop.upload().await;
    desk.eventually(&["list"], |it| it["folders"][1]["files"] == 3).await;
    desk.join(&[]).await;
    desk.folder(&["add", desk_work.as_str(), "--name", "work"]);
    let home = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!(Vec::from_iter(home.keys()), ["Milk.md", "Plan.md", "Welcome.md"]);
    let tree = converge(&[&work, &desk_work]).await;
    assert_eq!(Vec::from_iter(tree.keys()), ["Memo.md", "Plan.md", "Welcome.md"]);
    work.receives("Plan.md", "budget\n").await;

    // A conflict copy and a deletion stay in their vault.
    desk.go_offline().await;
    work.write("Plan.md", "budget 950\n");
    work.remove("Welcome.md");
    desk_work.write("Plan.md", "budget 800\n");
    laptop.upload().await;
    desk.go_online().await;
    work.until("a conflict copy", |tree| conflict_copies(tree).len() == 1).await;
    let tree = converge(&[&work, &desk_work]).await;
    assert_eq!((tree.len(), tree.contains_key("Welcome.md")), (3, false));
    assert_eq!(converge(&[&laptop.files, &desk.files]).await, home);

    let out = world.dir().join("out");
    laptop.attempt(&["export", out.to_str().unwrap()]).unwrap();
    let exported = |name: &str| Dir::create(out.join("folders").join(name)).tree();
    assert_eq!((exported(FOLDER), exported("work")), (home, tree));

    // Restoring one vault to a time leaves the other.
    let at_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    let (folder, at_ms) = (id.to_owned(), u64::try_from(at_ms).ok());
    laptop.files.write("Plan.md", "pond\n");
    work.write("Memo.md", "write");
    laptop.folder(&["wait"]);
    let request = rhizome_api::files::RestoreRequest { folder, at_ms, ..Default::default() };
    assert_eq!(laptop.ask::<rhizome_api::FilesRestore>(&request).await.changed, 1);
    work.receives("Memo.md", "call").await;
    desk.files.receives("Plan.md", "pond\n").await;
}
