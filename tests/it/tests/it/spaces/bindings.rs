//! Private documents that are bound into a space.

use super::{admit, attempt, empty, eventually, invite, reads, refused, run, trip, write};
use crate::support::{Node, PATIENCE, World, link};
use rhizome_api::{DeviceKind, Durability};
use rhizome_sdk::{App, Code, Rhizome};
use serde_json::{Value as Json, json};

async fn has(node: &Node, path: &str, fields: Json) {
    eventually(node, &format!("data get {path}"), |data| data["document"]["fields"] == fields)
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn offline_private_edits_survive_unbinding() {
    let world = World::new();
    let (ana, mut ben, _cloud) = trip(&world).await;
    admit(&ana, &ben);
    let mut phone = empty(&world, "phone").await;
    link(&ben, &phone, DeviceKind::Phone).await;
    run(&ben, "data set notes/list text=tent\n by=bus");
    run(&ben, "data set notes/diary text=private");
    has(&phone, "notes/diary", json!({"text": "private"})).await;
    ben.stop().await;
    run(&phone, "data update notes/list text=map\ntent\n by=bike");
    phone.stop().await;
    ben.start().await;

    assert_eq!(run(&ben, "space bind Trip notes/list")["changed"], 1);
    for line in ["space bind Trip notes", "space leave Trip"] {
        assert!(attempt(&ben, line).unwrap_err().to_string().contains("unbind it first"));
    }
    run(&ben, "data update notes/list text=tent\nstove\n");
    reads(&ana, "list", "tent\nstove\n").await;
    refused(&ana, "data get notes/diary --space Trip", 5, "does not exist");
    run(&ana, "data update notes/list by=train --space Trip");
    phone.start().await;
    phone.settle(Durability::Committed).await;
    for device in [&ben, &phone] {
        has(device, "notes/list", json!({"text": "tent\nstove\n", "by": "train"})).await;
    }

    assert_eq!(run(&ben, "space unbind Trip notes/list")["collisions"], json!(["notes/list"]));
    for device in [&ben, &phone] {
        has(device, "notes/list", json!({"text": "map\ntent\nstove\n", "by": "bike"})).await;
    }
    eventually(&ben, "conflict list", |all| all.to_string().contains("train")).await;
    assert_eq!(run(&ben, "space bindings")["bindings"], json!([]));
    reads(&ana, "list", "tent\nstove\n").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn attachments_and_listeners_follow_a_binding() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    let (vault, saved) = (world.dir().join("vault"), world.dir().join("saved"));
    std::fs::create_dir(&vault).unwrap();
    std::fs::write(vault.join("map.md"), "![](map.png)").unwrap();
    std::fs::write(vault.join("map.png"), [7; 5000]).unwrap();
    run(&ben, &format!("import markdown {}", vault.display()));

    // Ben's app uses his pod's socket; Cy's is embedded.
    for (name, dir) in [("ben", ben.dir.clone()), ("cy", world.dir().join("cy"))] {
        let (member, app) = (Rhizome::open(dir).await.unwrap(), App::new("org.rhizome.pod"));
        let space = member.spaces().join(&invite(&ana, "")).await.unwrap();
        let db = member.connect(app.clone()).unwrap();
        let [note, diary] =
            ["notes", "diary"].map(|at| db.collection::<Json>(at).unwrap().doc(name).unwrap());
        let mut listener = note.watch().await.unwrap();
        let bound = space.bind(&app, "notes").await.unwrap();
        // The space has notes already, so Ben's own needs his approval.
        assert_eq!(bound.withheld.len(), usize::from(name == "ben"));
        if let Some(digest) = bound.digest {
            assert_eq!(space.bind_approved(&app, "notes", &digest).await.unwrap().changed, 1);
        }
        write(&ana, name, "hello");
        let arrives = async { while listener.next().await.unwrap().is_none() {} };
        tokio::time::timeout(PATIENCE, arrives).await.unwrap();
        let written = note.set(&json!({"text": "hi"})).await.unwrap();
        written.reached(Durability::Committed, PATIENCE).await.unwrap();
        reads(&ana, name, "hi").await;
        let across = db.batch().delete(&note).delete(&diary).commit().await;
        assert_eq!(across.err().unwrap().code(), Code::FailedPrecondition);
        let proposal = space.propose("Tidy up", db.batch().delete(&note)).await.unwrap();
        space.accept(&proposal.id).await.unwrap();
        assert!(note.get().await.unwrap().is_none());
        member.close().await;
    }
    run(&ana, &format!("data files notes --to {} --space Trip", saved.display()));
    assert_eq!(std::fs::read(saved.join("map.png")).unwrap(), [7; 5000]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attachment_that_is_added_after_binding_is_stored_in_the_space() {
    let world = World::new();
    let (ana, _ben, _cloud) = trip(&world).await;
    let [vault, saved, all, one] = ["vault", "saved", "all", "one"].map(|it| world.dir().join(it));
    std::fs::create_dir(&vault).unwrap();
    std::fs::write(vault.join("map.md"), "![](map.png)").unwrap();
    std::fs::write(vault.join("map.png"), [7; 5000]).unwrap();
    run(&ana, &format!("import markdown {} --collection drafts", vault.display()));
    let draft = run(&ana, "data query drafts")["documents"][0].take();
    run(&ana, "space bind Trip notes");
    let fields = json!({ "attachments": draft["fields"]["attachments"] });
    run(&ana, &format!("data set notes/map {fields}"));
    run(&ana, &format!("data files notes/map --to {}", saved.display()));
    assert_eq!(std::fs::read(saved.join("map.png")).unwrap(), [7; 5000]);
    assert_eq!(run(&ana, &format!("export {} --collection notes", one.display()))["files"], 1);

    // A full export has the attachments of the current bound documents.
    run(&ana, "space bind Trip drafts");
    run(&ana, &format!("data delete {}", draft["path"].as_str().unwrap()));
    let exported = run(&ana, &format!("export {}", all.display()));
    assert!(exported["files"] == 1 && exported["missing"] == json!([]), "{exported}");
}
