//! Proposals from submission to decision.

use super::{admit, attempt, eventually, invite, person, reads, refused, run, trip, write};
use crate::support::{Node, World, rhizome};
use serde_json::{Value as Json, json};

fn propose(world: &World, author: &Node, ops: &Json) -> String {
    let file = world.dir().join("changes.json");
    std::fs::write(&file, ops.to_string()).unwrap();
    let line = format!("proposal create {} --title Canary --space Trip", file.display());
    run(author, &line)["id"].as_str().unwrap()[..10].to_owned()
}

fn set_text(id: &str, text: &str) -> Json {
    json!({"op": "set", "path": format!("notes/{id}"), "fields": {"text": text}})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_proposes_while_the_owner_is_offline() {
    let world = World::new();
    let (mut ana, ben, _cloud) = trip(&world).await;
    run(&ben, &format!("space join {}", invite(&ana, "--role reader")));
    reads(&ben, "plan", "Rome").await;
    ana.stop().await;
    let first = propose(&world, &ben, &json!([set_text("plan", "Oslo"), set_text("by", "bus")]));
    let second = propose(&world, &ben, &json!([{"op": "delete", "path": "notes/plan"}]));
    refused(&ben, &format!("proposal accept {first}"), 4, "RZ-0102");

    ana.start().await;
    write(&ana, "plan", "Bern");
    eventually(&ana, "proposal list", |list| list["proposals"][1]["author"] == "Ben").await;
    let diff = rhizome(&ana.dir, &["proposal", "show", &first]).output().unwrap().stdout;
    let diff = String::from_utf8(diff).unwrap();
    assert!(diff.contains("- \"Rome\"\n+ \"Oslo\"\nCollides") && diff.contains("Bern"), "{diff}");
    for (flags, reason) in [("", "collides"), (" --only notes/typo", "does not change")] {
        let error = attempt(&ana, &format!("proposal accept {first}{flags}")).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
    run(&ana, &format!("proposal accept {first} --only notes/plan --prefer proposed"));
    run(&ana, &format!("proposal reject {second}"));

    let line = format!("proposal show {second}");
    let rejected = eventually(&ben, &line, |proposal| proposal["status"] == "rejected").await;
    assert_eq!(rejected["decided_by"], "Ana");
    assert_eq!(run(&ben, "proposal list")["proposals"], json!([]));
    reads(&ben, "plan", "Oslo").await;
    refused(&ben, "data get notes/by --space Trip", 5, "does not exist");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_accepts_apply_a_proposal_once() {
    let world = World::new();
    let ((ana, ben, _cloud), cy) = tokio::join!(trip(&world), person(&world, "Cy"));
    admit(&ana, &ben);
    admit(&ana, &cy);
    write(&cy, "list", "tent\n");
    let id = propose(&world, &cy, &json!([set_text("list", "tent\nstove\n")]));
    write(&cy, "list", "map\ntent\n");
    for member in [&ana, &ben] {
        reads(member, "list", "map\ntent\n").await;
    }
    let start = |member: &Node| {
        let mut command = rhizome(&member.dir, &["--json", "proposal", "accept", &id]);
        command.stdout(std::process::Stdio::piped()).spawn().unwrap()
    };
    let mut outputs = [&ana, &ben].map(start).map(|child| child.wait_with_output().unwrap());
    outputs.sort_by_key(|output| !output.status.success());
    let refusal = String::from_utf8_lossy(&outputs[1].stdout);
    assert!(outputs[0].status.success() && refusal.contains("already accepted"), "{outputs:?}");
    for member in [&ana, &ben, &cy] {
        reads(member, "list", "map\ntent\nstove\n").await;
    }
}
