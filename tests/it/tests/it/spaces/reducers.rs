//! The examples that fold streams of spaces, and a pod's reducer in a space.

#[expect(dead_code, reason = "its `main` is not called")]
#[path = "../../../../../examples/expenses/main.rs"]
mod expenses;
#[expect(dead_code, reason = "its `main` is not called")]
#[path = "../../../../../examples/feed/main.rs"]
mod feed;

use super::{admit, eventually, person, run, trip};
use crate::support::{PATIENCE, World, add_peer, until};
use feed::Feed;
use rhizome_sdk::Rhizome;

async fn balances(rhizome: &Rhizome, expected: &[&str]) {
    let look = async || {
        let lines = expenses::run(rhizome, "Trip", &[]).await.unwrap();
        if lines == expected { Ok(()) } else { Err(format!("{lines:?}")) }
    };
    until("the balances agree", PATIENCE, look).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_agree_on_expenses_after_offline_events() {
    let world = World::new();
    let (ana, ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    eventually(&ana, "space show Trip", |space| space["members"][1].is_object()).await;
    let (hers, his) = tokio::try_join!(Rhizome::open(&ana.dir), Rhizome::open(&ben.dir)).unwrap();
    expenses::run(&hers, "Trip", &["paid", "1200", "dinner"]).await.unwrap();
    balances(&his, &["Ana +600", "Ben -600"]).await;

    let (ben_pays, ana_pays) = (["repaid", "600", "Ana"], ["paid", "100", "tea"]);
    cloud.stop().await;
    expenses::run(&hers, "Trip", &ana_pays).await.unwrap();
    for _ in 0..2 {
        let offline = expenses::run(&his, "Trip", &ben_pays).await.unwrap();
        assert_eq!(offline.last().unwrap(), "Some payments are not confirmed yet.");
    }
    cloud.start().await;
    let twice = "Not counted: repaid: that member is not owed so much";
    for rhizome in [&hers, &his] {
        balances(rhizome, &["Ana +50", "Ben -50", twice]).await;
    }

    let (module, costs) = (world.dir().join("total.wasm"), "Trip:org.example.expenses/costs");
    std::fs::write(&module, include_bytes!("../../../../../examples/total/total.wasm")).unwrap();
    run(&ben, &format!("reducer add {} --from {costs}", module.display()));
    run(&ana, &format!("reducer emit {costs} paid cents=7"));
    eventually(&ben, "reducer get total", |total| total["states"][""] == 1_307).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_feed_merges_the_posts_of_friends_who_do_not_see_each_other() {
    let world = World::new();
    let mut cloud = world.host("cloud").await;
    std::fs::create_dir_all(&cloud.dir).unwrap();
    std::fs::write(cloud.dir.join("config.toml"), "[pod]\nbrowsers = '127.0.0.1:0'\n").unwrap();
    cloud.start().await;
    let (mut people, mut handles, mut feeds) = (Vec::new(), Vec::new(), Vec::new());
    for name in ["ana", "ben", "cyd"] {
        let node = person(&world, name).await;
        add_peer(&node, &cloud).await;
        handles.push(
            run(&node, &format!("space handle {name}"))["handle"].as_str().unwrap().to_owned(),
        );
        people.push(node);
    }
    for (from, to) in [(0, 1), (1, 0), (0, 2), (2, 0)] {
        run(&people[from], &format!("space friend {}", handles[to]));
    }
    for node in &people {
        eventually(node, "space friend", |list| !list.to_string().contains("false")).await;
        feeds.push(Feed::open(&Rhizome::open(&node.dir).await.unwrap()).await.unwrap());
    }
    let post = |by: usize, text: &str| format!("{}: {text}", handles[by]);
    for (count, (by, text)) in [(2, "one"), (0, "two"), (1, "three")].into_iter().enumerate() {
        feeds[by].post(text).await.unwrap();
        while feeds[0].lines().len() <= count {
            tokio::time::timeout(PATIENCE, feeds[0].changed()).await.unwrap().unwrap();
        }
    }
    let hers = vec![post(2, "one"), "me: two".into(), post(1, "three")];
    for (feed, expected) in feeds.iter_mut().zip([hers, vec![post(0, "two"), "me: three".into()]]) {
        while feed.lines() != expected {
            let changed = tokio::time::timeout(PATIENCE, feed.changed()).await;
            changed.unwrap_or_else(|_| panic!("{:?}", feed.lines())).unwrap();
        }
    }
}
