//! What stays apart: private data, the host, the keyring, quotas and broken spaces.

use super::{admit, attempt, eventually, reads, refused, run, trip, write};
use crate::support::folder::{contains, searchable};
use crate::support::{Node, World, rhizome};
use serde_json::json;
use std::path::Path;

fn holds(folder: &Path, canary: &str) -> bool {
    searchable(folder).values().any(|bytes| contains(bytes, canary.as_bytes()))
}

fn tenants(cloud: &Node) -> usize {
    let list = run(cloud, "admin tenant list");
    list["tenants"].as_array().unwrap().iter().filter(|it| it["removed_ms"].is_null()).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn canaries_reach_neither_other_members_nor_the_host_nor_exports() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) = trip(&world).await;
    let identity = ana.status().await.identity.unwrap().id;
    ana.commit("notes/diary", json!({ "text": "private-canary" })).await;
    run(&ben, &format!("space join {} --as member-canary", super::invite(&ana, "")));
    write(&ana, "path-canary", "shared-canary");
    reads(&ben, "path-canary", "shared-canary").await;
    run(&ana, "snapshot create --space Trip");

    refused(&ana, "data ls --app org.rhizome.keyring", 4, "reserved");
    refused(&ana, "app grant org.rhizome.keyring", 4, "reserved");
    for line in ["data ls", "data search Trip", "status"] {
        assert!(!format!("{:?}", attempt(&ana, line)).contains("keyring"), "{line}");
    }
    assert!(!contains(&rhizome(&ana.dir, &["log", "tail"]).output().unwrap().stdout, b"keyring"));
    let export = world.dir().join("export");
    assert_eq!(run(&ana, &format!("export {}", export.display()))["documents"], 1);
    assert!(holds(&export.join("spaces/Trip"), "shared-canary"));
    assert!(!holds(&export.join("spaces"), "private-canary") && !holds(&export, "keyring"));

    tokio::join!(ana.stop(), ben.stop(), cloud.stop());
    // The control: an index holds plaintext, so the scan finds what a pod can read.
    assert!(holds(&ana.dir, "private-canary") && holds(&ben.dir, "shared-canary"));
    assert!(!holds(&ben.dir, "private-canary") && !holds(&ben.dir, &identity));
    assert!(!holds(&cloud.dir, "-canary"));
    assert!(!std::fs::read_to_string(&cloud.log).unwrap().contains("-canary"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broken_space_harms_nothing_else_and_is_fetched_again() {
    let world = World::new();
    let (ana, mut ben, _cloud) = trip(&world).await;
    let id = admit(&ana, &ben)["id"].as_str().unwrap().to_owned();
    run(&ben, "space create Other");
    ben.stop().await;
    let folder = ben.dir.join("spaces").join(&id[id.len() - 20..]);
    for file in ["keys", "keys.copy"] {
        std::fs::write(folder.join(file), "corrupt").unwrap();
    }
    ben.start().await;
    let spaces = run(&ben, "space list")["spaces"].take();
    assert_eq!([&spaces[0]["state"], &spaces[1]["state"]], ["active", "unavailable"]);
    refused(&ben, "data get notes/plan --space Trip", 8, "corrupt");
    eventually(&ben, "status", |status| status["warnings"].to_string().contains("Trip")).await;
    run(&ben, "data set notes/a n=1 --space Other --wait committed");
    ben.commit("notes/own", json!({})).await;
    std::fs::rename(folder, world.dir().join("broken")).unwrap();
    reads(&ben, "plan", "Rome").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn spaces_share_the_quota_and_the_fate_of_their_sponsor() {
    let world = World::new();
    let (ana, _ben, cloud) = trip(&world).await;
    let id = ana.status().await.identity.unwrap().id;
    let tenant = &id[id.len() - 20..];
    run(&ana, "space create Brief");
    assert_eq!(tenants(&cloud), 3);
    run(&ana, "space leave Brief");
    run(&cloud, &format!("admin tenant remove {tenant}"));
    assert_eq!(tenants(&cloud), 0);
    run(&cloud, &format!("admin tenant restore {tenant}"));
    assert_eq!(tenants(&cloud), 2);

    for n in 0..3 {
        let noise = (0..20_000).flat_map(|_| crate::support::random::<32>()).collect::<Vec<_>>();
        let text = data_encoding::BASE64.encode(&noise);
        ana.commit(&format!("large/{n}"), json!({ "text": text })).await;
    }
    ana.is_copied_to("cloud").await;
    run(&cloud, &format!("admin tenant quota {tenant} 1500kB"));
    eventually(&ana, "space show Trip", |it| it["warnings"].to_string().contains("quota")).await;
    let unhosted = run(&ana, "space create Late");
    assert!(unhosted["hosted"] == false && unhosted["warnings"].to_string().contains("quota"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_chosen_name_cannot_pose_as_a_short_id_or_a_handle() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    let shown = run(&ana, "space rename Trip cy@example.org");
    let short_id = &shown["member"].as_str().unwrap()[..16];
    let invite = run(&ana, "space invite cy@example.org");
    let link = invite["link"].as_str().unwrap();
    assert_eq!(run(&ben, &format!("space join {link} --as {short_id}"))["name"], "cy_example.org");
    eventually(&ana, "space show cy@example.org", |space| !space["members"][1].is_null()).await;
    let error = attempt(&ana, &format!("space role cy@example.org {short_id} owner")).unwrap_err();
    assert!(error.to_string().contains("2 members match"), "{error}");
}
