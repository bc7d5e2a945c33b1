//! A folder in a space, between several people.

use super::harness::{Device, FOLDER, conflict_copies, converge};
use crate::spaces::{admit, eventually, person, refused, run, trip};
use crate::support::World;

const TRIP: &[&str] = &["--space", "Trip"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_share_a_folder_a_reader_only_receives_and_leaving_keeps_the_files() {
    let world = World::new();
    let ((ana, ben, _cloud), cleo) = tokio::join!(trip(&world), person(&world, "Cleo"));
    let [ana, mut ben, cleo] = [ana, ben, cleo].map(|node| Device::new(&world, node));
    admit(&ana, &ben);
    let invite = run(&ana, "space invite Trip --role reader");
    run(&cleo, &format!("space join {}", invite["link"].as_str().unwrap()));

    ana.files.write("plan.txt", "day 1\n\nday 2\n\nday 3\n");
    ana.add(TRIP);
    tokio::join!(ben.join(TRIP), cleo.join(TRIP));
    let private = format!("folder add {}", world.dir().join(FOLDER).display());
    refused(&ben, &private, 2, "--space Trip");
    ben.files.write("photos/rome.jpg", [7; 50_000]);
    ana.files.receives("photos/rome.jpg", [7; 50_000]).await;
    converge(&[&ana.files, &ben.files, &cleo.files]).await;

    // Ben's space opens after his pod has started.
    ben.folder(&["wait"]);
    ben.stop().await;
    ben.files.write("plan.txt", "day 1: Rome\n\nday 2\n\nday 3\n");
    ana.files.write("plan.txt", "day 1\n\nday 2\n\nday 3: Pisa\n");
    cleo.files.write("mine.txt", "a reader's file");
    ana.folder(&["wait"]);
    ben.start().await;
    for device in [&ana, &ben, &cleo] {
        device.files.receives("plan.txt", "day 1: Rome\n\nday 2\n\nday 3: Pisa\n").await;
    }
    assert_eq!(cleo.attempt(&["folder", "wait"]).unwrap_err()["exit"], 9);
    assert_eq!(cleo.folder(&["status"])["folders"][0]["skipped"][0]["path"], "mine.txt");
    let tree = converge(&[&ana.files, &ben.files]).await;
    assert!(conflict_copies(&tree).is_empty() && !tree.contains_key("mine.txt"), "{tree:#?}");

    // Racing merges leave no document conflicts behind.
    eventually(&ana, "status", |status| status["conflicts"].is_null()).await;
    let holdings = ana.status().await.holdings;
    assert!(
        holdings.iter().any(|it| it.kind == "folder" && it.name == "Trip/docs"),
        "{holdings:?}"
    );

    // Rejoining reopens the space with new keys, while the folder uses it.
    run(&ben, "data settle --space Trip");
    run(&ana, "space remove Trip Ben");
    eventually(&ben, "space show Trip", |space| space["state"] == "removed").await;
    admit(&ana, &ben);
    ben.files.write("back.txt", "again");
    ana.files.receives("back.txt", "again").await;
    ana.files.remove("back.txt");
    ben.files.loses("back.txt").await;

    // Leaving sends the files that were just written, or is refused.
    run(&ben, "data settle --space Trip");
    ben.folder(&["pause", FOLDER]);
    ben.files.write("parting.txt", "bye");
    refused(&ben, "space leave Trip", 6, "it is paused");
    ben.folder(&["resume", FOLDER]);
    run(&ben, "space leave Trip");
    ana.files.receives("parting.txt", "bye").await;
    ben.eventually(&["status"], |it| it["folders"][0]["state"] == "paused").await;
    ben.folder(&["remove", FOLDER]);
    ben.files.remove("parting.txt");
    assert_eq!(ben.files.tree(), tree);
}
