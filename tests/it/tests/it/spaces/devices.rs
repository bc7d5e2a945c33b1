//! A member's linked, lost and recovered devices.

use super::{admit, empty, eventually, person, reads, refused, run, trip, write};
use crate::recover::restore;
use crate::support::{Node, World, add_peer, link};
use rhizome_api::{DeviceKind, Durability, Empty, RecoveryKit};

/// Waits until the second member has so many devices and no rotation is due.
async fn second_member_has(owner: &Node, devices: u32) {
    eventually(owner, "space show Trip", |space| {
        space["members"][1]["devices"] == devices && space["warnings"][0].is_null()
    })
    .await;
}

async fn words_file(world: &World, node: &Node) -> String {
    let path = world.dir().join(format!("{}.words", node.name));
    std::fs::write(&path, node.ask::<RecoveryKit>(&Empty {}).await.words.expose()).unwrap();
    format!("--words-file {}", path.display())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn linked_and_recovered_devices_get_the_space_and_lost_ones_lose_it() {
    let world = World::new();
    let (ana, mut ben, cloud) = trip(&world).await;
    add_peer(&ben, &cloud).await;
    admit(&ana, &ben);
    let mut phone = empty(&world, "phone").await;
    link(&ben, &phone, DeviceKind::Phone).await;
    reads(&phone, "plan", "Rome").await;
    write(&phone, "by", "train");
    second_member_has(&ana, 2).await;

    phone.stop().await;
    run(&ben, "device lost phone --confirm phone");
    second_member_has(&ana, 1).await;
    write(&ana, "gift", "surprise");
    reads(&ben, "gift", "surprise").await;
    phone.start().await;
    eventually(&phone, "space show Trip", |space| space["state"] != "active").await;
    refused(&phone, "data get notes/gift --space Trip", 5, "does not exist");

    let words = ben.ask::<RecoveryKit>(&Empty {}).await.words;
    ben.settle(Durability::Committed).await;
    ben.kill();
    let new = empty(&world, "new").await;
    restore(&new, &cloud, &words, &["Ben"]).await;
    reads(&new, "gift", "surprise").await;
    write(&new, "by", "bus");
    reads(&ana, "by", "bus").await;
    second_member_has(&ana, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_follows_its_device_into_another_identity_whose_kit_rescues_it() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    let mut phone = person(&world, "phone").await;
    admit(&ana, &phone);
    link(&ben, &phone, DeviceKind::Phone).await;
    reads(&ben, "plan", "Rome").await;
    eventually(&ben, "space show Trip", |space| space["warnings"][0].is_null()).await;
    second_member_has(&ana, 2).await;

    phone.stop().await;
    refused(&ben, &format!("space rescue Trip {}", words_file(&world, &ana).await), 5, "kit");
    run(&ben, &format!("space rescue Trip {}", words_file(&world, &ben).await));
    second_member_has(&ana, 1).await;
    write(&ben, "by", "train");
    // The phone still belongs to the identity, so it gets the new key and enrolls again.
    phone.start().await;
    reads(&phone, "by", "train").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owner_continues_after_losing_the_host_and_then_every_device() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    refused(&ana, "space reform Trip", 6, "reachable");
    cloud.stop().await;
    run(&ana, "space reform Trip");
    admit(&ana, &ben);
    write(&ben, "by", "train");
    reads(&ana, "by", "train").await;

    let (file, words) = (world.dir().join("backup.car"), words_file(&world, &ana).await);
    let backup = run(&ana, &format!("backup create {}", file.display()));
    let of_space = backup["spaces"][0].as_str().unwrap();
    assert_eq!(run(&ana, &format!("backup verify {of_space} --space Trip"))["documents"], 2);
    write(&ben, "day", "Monday");
    ana.stop().await;
    ben.stop().await;
    let new = empty(&world, "new").await;
    run(&new, &format!("backup restore {} {words} --offline --retire Ana", file.display()));
    refused(&new, &format!("space restore {}", file.display()), 2, "not a backup of a space");
    run(&new, &format!("space restore {of_space}"));
    reads(&new, "by", "train").await;
    write(&new, "plan", "Naples");
    ben.start().await;
    admit(&new, &ben);
    reads(&ben, "plan", "Naples").await;
    reads(&new, "day", "Monday").await;
}
