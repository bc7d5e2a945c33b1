//! Write rules between pods.

use super::{admit, attempt, eventually, run, trip};
use crate::support::{Node, World};
use rhizome_sdk::{Allow, App, Code, Rhizome, Rule, Rules};
use serde_json::{Value as Json, json};

/// The command that gives Trip's `posts` an author, and lets only that member change them.
pub(super) fn set_command(world: &World) -> String {
    let rules =
        json!({ "posts": { "author": "uid", "create": ["writers"], "update": ["author"] } });
    let file = world.dir().join("rules.json");
    std::fs::write(&file, rules.to_string()).unwrap();
    format!("space rules Trip --set {}", file.display())
}

fn post(author: &Node, id: &str) -> String {
    let member = run(author, "space show Trip")["member"].take();
    format!("data set posts/{id} uid={} --space Trip --wait committed", member.as_str().unwrap())
}

#[track_caller]
fn fails(node: &Node, line: &str, id: &str) {
    let error = attempt(node, line).expect_err(line);
    assert_eq!(error["id"], id, "{line}: {error}");
}

/// Ana sets the rules while Ben is offline. His forgery is rejected, and his own post accepted.
async fn set_rules_while_offline(world: &World, ana: &Node, ben: &mut Node, cloud: &mut Node) {
    fails(ben, &set_command(world), "RZ-0102");
    ben.stop().await;
    run(ana, &set_command(world));
    run(ana, &post(ana, "a"));

    // Ben has not received the rules, so his pod accepts the write.
    cloud.stop().await;
    ben.start().await;
    run(ben, "data set posts/a text=forged --space Trip");
    ben.stop().await;
    cloud.start().await;
    ben.start().await;
    reject_forgery(ana, ben).await;
    run(ben, &post(ben, "b"));
}

/// Waits until both pods have the same state, in which the write to `posts/a` was rejected.
async fn reject_forgery(ana: &Node, ben: &Node) {
    for node in [ana, ben] {
        let is_listed = |it: &Json| it.to_string().contains("forged");
        eventually(node, "conflict list --space Trip", is_listed).await;
        let found = run(node, "data get posts/a --space Trip");
        assert!(found["document"]["fields"]["text"].is_null(), "{found}");
    }
    let hash = "data hash --space Trip";
    eventually(ben, hash, |it| it["state_hash"] == run(ana, hash)["state_hash"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rules_bind_an_offline_writer_and_outlast_a_rescue() {
    let world = World::new();
    let (ana, mut ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    set_rules_while_offline(&world, &ana, &mut ben, &mut cloud).await;

    let words = world.dir().join("words");
    std::fs::write(&words, run(&ben, "recovery kit")["words"].as_str().unwrap()).unwrap();
    run(&ben, &format!("space rescue Trip --words-file {}", words.display()));
    run(&ben, "data update posts/b text=mine --space Trip --wait committed");
    fails(&ben, "data update posts/a text=mine --space Trip", "RZ-0504");
    fails(&ben, &post(&ana, "c"), "RZ-0504");
    run(&ana, "space rules Trip --clear");
    eventually(&ben, "data delete posts/a --space Trip", |_| true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_embedded_pod_sets_and_enforces_rules() {
    let (world, app) = (World::new(), App::new("org.example.chat"));
    let pod = Rhizome::open(world.dir().join("ana")).await.unwrap();
    let space = pod.spaces().create("Chat").await.unwrap();
    let rule = Rule::default().create(&[Allow::Author]);
    let invalid = space.set_rules(&app, &Rules::from([("posts".into(), rule.clone())])).await;
    assert_eq!(invalid.unwrap_err().code(), Code::InvalidArgument);
    let rules = Rules::from([("posts".into(), rule.author("uid"))]);
    space.set_rules(&app, &rules).await.unwrap();
    assert_eq!(space.rules(&app).await.unwrap(), rules);

    let doc = space.connect(app).unwrap().collection::<Json>("posts").unwrap().doc("a").unwrap();
    let fields = json!({ "uid": space.info().await.unwrap().member });
    doc.set(&fields).await.unwrap();
    assert_eq!(doc.set(&fields).await.err().map(|it| it.code()), Some(Code::PermissionDenied));
    pod.close().await;
}
