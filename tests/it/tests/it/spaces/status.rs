//! `status`, `doctor`, `data settle` and `conflict list` cover spaces and sites.

use super::{admit, eventually, reads, refused, run, trip};
use crate::support::{Node, PATIENCE, World, add_peer, folder, rhizome, until};
use tokio::task::block_in_place;

fn printed(node: &Node, words: &[&str]) -> String {
    let output = block_in_place(|| rhizome(&node.dir, words).output().unwrap());
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

async fn status_shows(node: &Node, text: &str) {
    let shows = async || {
        let status = printed(node, &["status"]);
        status.contains(text).then_some(()).ok_or(status)
    };
    until(text, PATIENCE, shows).await;
}

fn confirm_kit(node: &Node) {
    let kit = run(node, "recovery kit");
    let words = kit["words"].as_str().unwrap().split(' ').zip(1..=3);
    let answers: Vec<_> = words.map(|(word, position)| format!("{position} {word}\n")).collect();
    let file = node.dir.with_extension("answers");
    std::fs::write(&file, answers.concat()).unwrap();
    run(node, &format!("recovery kit --answers-file {}", file.display()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_space_without_another_copy_is_not_called_safe() {
    let world = World::new();
    let (ana, _ben, _cloud) = trip(&world).await;
    confirm_kit(&ana);
    status_shows(&ana, "● All changes confirmed").await;

    run(&ana, "space create Diary --local");
    run(&ana, "data set days/1 n=1 --space Diary");
    status_shows(&ana, "◐ Check space Diary: 1 change on this device only.").await;
    assert!(printed(&ana, &["doctor"]).contains("rhizome space host Diary"));
    refused(&ana, "data settle --level copied", 7, "space Diary");

    run(&ana, "space host Diary");
    status_shows(&ana, "● All changes confirmed").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unsent_changes_conflicts_and_removal_in_a_space_are_reported() {
    let world = World::new();
    let (mut ana, mut ben, mut cloud) = trip(&world).await;
    let mut own = world.host("own").await;
    own.start().await;
    add_peer(&ben, &own).await;
    confirm_kit(&ben);
    admit(&ana, &ben);
    run(&ben, "space bind Trip notes");
    reads(&ben, "plan", "Rome").await;
    status_shows(&ben, "● All changes confirmed").await;

    tokio::join!(ana.stop(), cloud.stop());
    run(&ben, "data set notes/plan text=Oslo");
    status_shows(&ben, "◐ Saved here; waiting for space Trip").await;
    status_shows(&ben, "Trip: 1 change on this device only").await;
    refused(&ben, "data settle --timeout 1s", 7, "space Trip");

    ben.stop().await;
    cloud.start().await;
    ana.start().await;
    super::write(&ana, "plan", "Bern");
    ben.start().await;
    eventually(&ben, "conflict list", |it| it["documents"][0]["path"] == "notes/plan").await;
    status_shows(&ana, "rhizome conflict list --space Trip").await;
    assert_eq!(ana.status().await.conflicts, 1);
    let listed = printed(&ana, &["conflict", "list"]);
    assert!(listed.contains("space Trip has conflicts") && !listed.contains("No conflicts"));

    run(&ana, "space remove Trip Ben");
    status_shows(&ben, "Trip: you were removed").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn corruption_in_a_space_is_found_and_repaired() {
    let world = World::new();
    let (ana, _ben, _cloud) = trip(&world).await;
    let spaces = ana.dir.join("spaces");
    let mut files = folder::files(&spaces).into_iter();
    let is_segment = |path: &std::path::Path| path.extension().is_some_and(|it| it == "car");
    let (path, bytes) = files.find(|(path, _)| is_segment(path)).unwrap();
    let at = bytes.iter().rposition(|byte| *byte != 0).unwrap() / 2;
    let mut file = std::fs::OpenOptions::new().write(true).open(spaces.join(path)).unwrap();
    std::io::Seek::seek(&mut file, std::io::SeekFrom::Start(at as u64)).unwrap();
    std::io::Write::write_all(&mut file, &[!bytes[at]]).unwrap();

    let damage = ana.repair().await.damage;
    assert!(damage[0].segment.starts_with("space Trip/") && damage[0].repaired, "{damage:?}");
    run(&ana, "doctor");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_site_without_its_host_is_reported_until_it_is_unpublished() {
    let world = World::new();
    let (ana, _phone, cloud) = crate::support::household(&world).await;
    add_peer(&ana, &cloud).await;
    let site = world.dir().join("blog");
    std::fs::create_dir(&site).unwrap();
    std::fs::write(site.join("index.html"), "<p>Hello").unwrap();
    run(&ana, &format!("site publish {}", site.display()));
    run(&ana, "peer remove cloud");
    status_shows(&ana, "rhizome site unpublish blog").await;
    run(&ana, "site unpublish blog");
    assert!(!printed(&ana, &["status"]).contains("blog"));
}
