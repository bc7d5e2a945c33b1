//! Three steady devices vote; any one of them may stop; when devices leave, one orders again.

use crate::support::{Node, PATIENCE, World, add_peer, agree, link, three_that_order, until};
use rhizome_api::device::LostRequest;
use rhizome_api::snapshot::PruneRequest;
use rhizome_api::{
    DeviceKind, DeviceLost, Durability, Empty, RecoveryKit, SnapshotCreate, SnapshotPrune,
};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_devices_vote_and_any_one_may_stop() {
    let world = World::new();
    let (mut desktop, mut laptop) = (world.node("desktop").await, world.node("laptop").await);
    let mut cloud = world.host("cloud").await;
    grow(&mut desktop, &mut laptop, &mut cloud).await;
    let mut trio = [desktop, laptop, cloud];
    for stopped in [2, 0, 1] {
        trio[stopped].kill();
        let name = trio[stopped].name.clone();
        let writer = usize::from(stopped == 0);
        for n in 0..3 {
            trio[writer].commit(&format!("notes/without-{name}-{n}"), json!({ "n": n })).await;
        }
        trio[stopped].start().await;
        trio[writer].meets(&name).await;
        trio[writer].commit(&format!("notes/with-{name}"), json!({ "n": 0 })).await;
    }
    let [desktop, laptop, _] = &trio;
    desktop.settle(Durability::Committed).await;
    laptop.settle(Durability::Committed).await;
    agree(&[desktop, laptop]).await;
    assert_eq!(desktop.status().await.order.voters.len(), 3);

    // Two of three gone is no majority: writing goes on, confirming does not.
    let [mut desktop, mut laptop, mut cloud] = trio;
    laptop.kill();
    cloud.kill();
    let before = desktop.status().await.order.index;
    desktop.set("notes/minority", json!({ "n": 1 })).await;
    tokio::time::sleep(std::time::Duration::from_millis(1500)).await;
    assert_eq!(desktop.status().await.order.index, before, "one of three confirms nothing");
    laptop.start().await;
    cloud.start().await;
    laptop.hears("notes/minority").await;
    desktop.settle(Durability::Committed).await;
    agree(&[&desktop, &laptop]).await;

    // A device leaves: two are worse than one.
    let request = LostRequest {
        device: "laptop".to_owned(),
        confirm: Some("laptop".to_owned()),
        dry_run: false,
        words: None,
    };
    desktop.ask::<DeviceLost>(&request).await;
    votes(&desktop, 1).await;
    laptop.kill();
    desktop.commit("notes/after", json!({ "n": 2 })).await;
    cloud.stop().await;
    desktop.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_voters_fall_silent_and_replace_a_leader_that_died_meanwhile() {
    let world = World::new();
    let mut trio: [Node; 3] = three_that_order(&world).await.into();
    trio[0].commit("notes/before", json!({})).await;
    let carried = || -> u64 {
        trio.iter().map(|node| node.cable.counts()).map(|it| it.up_bytes + it.down_bytes).sum()
    };
    let is_silent = async || {
        let before = carried();
        // Longer than followers wait for a leader that does not rest.
        tokio::time::sleep(std::time::Duration::from_secs(3)).await;
        match carried() - before {
            ..2_000 => Ok(()),
            bytes => Err(format!("{bytes} bytes in three seconds")),
        }
    };
    until("the voters rest", PATIENCE, is_silent).await;

    let leader = trio[0].status().await.order.leader.expect("somebody leads");
    let leader = trio.iter().position(|node| node.name == leader).unwrap();
    trio[leader].kill();
    trio[usize::from(leader == 0)].commit("notes/after", json!({})).await;
}

/// The third one does not administer, and it is the one that dials.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_computers_vote_as_soon_as_the_third_is_linked() {
    let world = World::new();
    let mut all = [world.node("a").await, world.node("b").await, world.node("c").await];
    for node in &mut all {
        node.start().await;
    }
    let [a, b, c] = &all;
    a.create("Ana", DeviceKind::Desktop).await;
    link(a, b, DeviceKind::Desktop).await;
    link(a, c, DeviceKind::Desktop).await;
    a.ordered_by(&["a", "b", "c"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_made_a_voter_while_most_of_the_present_ones_are_off() {
    let world = World::new();
    let (laptop, mut desk, mut cloud) = three_that_order(&world).await;
    desk.stop().await;
    cloud.stop().await;
    let mut next = world.node("next").await;
    next.start().await;
    link(&laptop, &next, DeviceKind::Desktop).await;
    let voters = laptop.status().await.order.voters;
    assert!(!voters.contains(&next.name), "{voters:?}");

    // One that is removed meanwhile still votes, but nobody is sent to look for it.
    let device = "desk".to_owned();
    let request = LostRequest { confirm: Some(device.clone()), device, ..LostRequest::default() };
    let cautions = laptop.ask::<DeviceLost>(&request).await.cautions;
    assert!(cautions.iter().any(|one| one.contains("until cloud can be reached")), "{cautions:?}");
    let waiting = laptop.status().await.order.waiting;
    let is_awaited = |name: &str| waiting.iter().any(|one| one.for_whom == name);
    assert!(is_awaited("cloud") && !is_awaited("desk"), "{waiting:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cloud_peer_that_is_replaced_hands_its_vote_over() {
    replace_cloud_peer(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_does_one_that_the_words_remove() {
    replace_cloud_peer(true).await;
}

/// The other computer is off meanwhile: what is left of the old voters would confirm nothing.
async fn replace_cloud_peer(by_words: bool) {
    let world = World::new();
    let (laptop, mut desk, cloud) = three_that_order(&world).await;
    let words = by_words.then_some(laptop.ask::<RecoveryKit>(&Empty {}).await.words);
    desk.stop().await;
    let mut next = world.host("next").await;
    next.start().await;
    add_peer(&laptop, &next).await;
    laptop.settle(Durability::Committed).await;
    let device = "cloud".to_owned();
    let request = LostRequest { confirm: Some(device.clone()), device, words, dry_run: false };
    let answer = laptop.ask::<DeviceLost>(&request).await;
    assert!(answer.committed, "{answer:?}");
    drop(cloud);
    laptop.commit("notes/moved", json!({ "n": 1 })).await;
    desk.start().await;
    desk.hears("notes/moved").await;
}

/// Until the others have changed over they need whoever leaves: one of them is gone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_voter_that_leaves_stays_until_the_others_can_do_without() {
    let world = World::new();
    let (laptop, mut desk, mut cloud) = three_that_order(&world).await;
    desk.kill();
    let mut next = world.node("next").await;
    next.start().await;
    link(&laptop, &next, DeviceKind::Desktop).await;
    // Whoever is reached anew is a reason to look who should vote.
    cloud.kill();
    cloud.start().await;
    let votes = || async {
        let voters = laptop.status().await.order.voters;
        let changed = voters.iter().any(|name| name == "next");
        if changed { Ok(()) } else { Err(format!("{voters:?} vote")) }
    };
    until("the new computer votes", PATIENCE, votes).await;
    laptop.commit("notes/after", json!({ "n": 1 })).await;
    next.hears("notes/after").await;
}

/// Nothing is ordered if a leader forgets that it leads, and nobody else may lead meanwhile.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_drops_its_history_goes_on_leading() {
    let world = World::new();
    let (mut desktop, mut laptop) = (world.node("desktop").await, world.node("laptop").await);
    let mut cloud = world.host("cloud").await;
    grow(&mut desktop, &mut laptop, &mut cloud).await;
    // A cloud peer has nothing to drop.
    cloud.kill();
    let leads = || async {
        let leader = desktop.status().await.order.leader;
        leader.clone().filter(|name| name != "cloud").ok_or_else(|| format!("{leader:?} leads"))
    };
    let leader = until("another leads", PATIENCE, leads).await;
    cloud.start().await;
    let node = if leader == "laptop" { &laptop } else { &desktop };
    node.commit("notes/before", json!({ "n": 1 })).await;
    node.ask::<SnapshotCreate>(&Empty {}).await;
    node.settle(Durability::Pinned).await;
    let pruned = async || {
        let answer = node.ask::<SnapshotPrune>(&PruneRequest { forget: true }).await;
        answer.needed.map_or(Ok(()), Err)
    };
    until("history may go", PATIENCE, pruned).await;
    node.commit("notes/after", json!({ "n": 2 })).await;
    agree(&[&desktop, &laptop]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_prune_in_the_background_while_writes_commit() {
    let world = World::new();
    let (mut desktop, mut laptop) = (world.node("desktop").await, world.node("laptop").await);
    let mut cloud = world.host("cloud").await;
    grow(&mut desktop, &mut laptop, &mut cloud).await;
    for (pruner, writer) in [(&desktop, &laptop), (&laptop, &desktop)] {
        agree(&[pruner, writer]).await;
        pruner.ask::<SnapshotCreate>(&Empty {}).await;
        pruner.settle(Durability::Pinned).await;
        let writes = async {
            for n in 0..20 {
                writer.commit(&format!("{}/{n}", writer.name), json!({ "n": n })).await;
            }
        };
        tokio::join!(pruner.prune(false), writes);
        let log = std::fs::read_to_string(&pruner.log).unwrap();
        assert!(log.contains("segments compacted") && !log.contains("cannot prune"), "{log}");
    }
    // Both must load their Raft logs to form a quorum.
    for node in [&mut cloud, &mut desktop, &mut laptop] {
        node.kill();
    }
    desktop.start().await;
    laptop.start().await;
    desktop.commit("notes/after", json!({})).await;
    agree(&[&desktop, &laptop]).await;
    for node in [&desktop, &laptop] {
        node.hears("desktop/19").await;
        node.hears("laptop/19").await;
    }
}

/// Links three steady devices and waits until all vote.
pub async fn grow(desktop: &mut Node, laptop: &mut Node, cloud: &mut Node) {
    desktop.start().await;
    laptop.start().await;
    cloud.start().await;
    desktop.create("Ana", DeviceKind::Desktop).await;
    desktop.commit("notes/alone", json!({ "n": 0 })).await;
    let alone = desktop.status().await.order;
    assert_eq!((alone.voters.len(), alone.generation), (1, 1), "{alone:?}");
    link(desktop, laptop, DeviceKind::Laptop).await;
    add_peer(desktop, cloud).await;
    votes(desktop, 3).await;
    votes(laptop, 3).await;
    desktop.commit("notes/three", json!({ "n": 3 })).await;
    let order = desktop.status().await.order;
    assert!(order.generation > alone.generation, "three voters are another generation: {order:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_computers_that_reach_only_the_cloud_peer_both_hear_what_is_confirmed() {
    let world = World::new();
    let (laptop, desk, _cloud) = three_that_order(&world).await;
    for node in [&laptop, &desk] {
        node.commit(&format!("home/{}", node.name), json!({})).await;
    }
    // As behind two routers. Mostly one of them leads.
    [&laptop.cable, &desk.cable].iter().for_each(|cable| cable.cut());
    for node in [&laptop, &desk, &laptop] {
        node.commit(&format!("notes/{}", node.name), json!({})).await;
    }
}

/// Waits until a device knows of that many voters.
pub async fn votes(node: &Node, wanted: usize) {
    let what = format!("{} knows {wanted} voters", node.name);
    let look = || async {
        let order = node.status().await.order;
        if order.voters.len() == wanted { Ok(()) } else { Err(format!("{order:?}")) }
    };
    until(&what, PATIENCE, look).await;
}

/// The link to one that was switched off lasts for a minute.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_leaves_hands_the_order_to_those_who_answer() {
    let world = World::new();
    let (laptop, mut desk, _cloud) = three_that_order(&world).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    desk.kill();
    let (device, confirm) = ("cloud".to_owned(), Some("cloud".to_owned()));
    laptop.ask::<DeviceLost>(&LostRequest { device, confirm, ..LostRequest::default() }).await;
    laptop.commit("notes/after", json!({ "n": 2 })).await;
}
