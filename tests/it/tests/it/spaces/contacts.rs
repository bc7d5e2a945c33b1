//! Handles, the inbox and friends.

use super::{eventually, reads, refused, run, trip};
use crate::support::folder::{contains, searchable};
use crate::support::{World, add_peer};
use rhizome_sdk::Rhizome;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_invite_and_befriend_each_other_by_handle() {
    let world = World::new();
    let (ana, ben, mut cloud) = trip(&world).await;
    refused(&ben, "space handle ben", 6, "cloud peer");
    refused(&ana, "space handle ana", 4, "HTTPS");
    cloud.stop().await;
    std::fs::write(cloud.dir.join("config.toml"), "[pod]\nbrowsers = '127.0.0.1:0'\n").unwrap();
    cloud.start().await;
    add_peer(&ben, &cloud).await;
    let hers = run(&ana, "space handle Ana")["handle"].as_str().unwrap().to_owned();
    refused(&ben, "space handle ana", 4, "taken");
    let his = run(&ben, "space handle ben")["handle"].as_str().unwrap().to_owned();

    refused(&ana, &format!("space invite Trip --to x{his}"), 5, "does not exist");
    run(&ana, &format!("space invite Trip --to {his}"));
    assert!(!searchable(&cloud.dir).values().any(|bytes| contains(bytes, b"space-link")));
    let spaces = Rhizome::open(&ben.dir).await.unwrap().spaces();
    let [item] = &spaces.inbox().await.unwrap()[..] else { panic!("expected one item") };
    assert_eq!((item.from.as_ref(), &*item.name, item.verified), (Some(&hers), "Trip", false));
    spaces.accept(item).await.unwrap();
    reads(&ben, "plan", "Rome").await;

    let key = run(&ben, "space handle --new-key")["key"].take();
    refused(&ana, &format!("space friend {his}"), 6, key.as_str().unwrap());
    let request = run(&ana, &format!("space friend {his} --trust-new-key"));
    run(&ana, &format!("data set posts/1 text=hello --space {his}"));
    assert_eq!(run(&ben, &format!("space friend {hers}"))["space"], request["space"]);
    let post = eventually(&ben, &format!("data get posts/1 --space {hers}"), |_| true).await;
    assert_eq!(post["document"]["fields"]["text"], "hello");
    eventually(&ana, "space friend", |list| list["friends"][0]["accepted"] == true).await;

    run(&ana, &format!("space invite Trip --to {his}"));
    run(&ben, &format!("space dismiss {}", spaces.inbox().await.unwrap()[0].id));
    assert_eq!(run(&ben, "space inbox")["items"], json!([]));
    run(&ben, "space handle --remove");
    refused(&ana, &format!("space invite Trip --to {his}"), 5, "does not exist");
}
