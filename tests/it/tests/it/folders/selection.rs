//! The selection of a folder follows a rename. The engine's simulation has the other cases.

use super::harness::single;
use crate::support::World;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_renamed_directory_stays_selected_after_a_restart() {
    let world = World::new();
    let mut device = single(&world).await;
    device.files.write("2026/taxes/form", "draft");
    device.add(&["--only", "2026/taxes"]);
    device.folder(&["wait"]);

    device.files.rename("2026", "archive");
    device.folder(&["wait"]);
    device.stop().await;
    device.files.write("archive/taxes/form", "signed");
    device.start().await;
    device.folder(&["wait"]);
    assert_eq!(device.folder(&["status"])["folders"][0]["only"], json!(["archive/taxes"]));
    let versions = device.versions().await.into_values().filter(|it| it["kind"] == "file");
    let files: Vec<_> = versions.map(|mut version| version["file"].take()).collect();
    assert_eq!(files, vec![files[0].clone(); 3], "one file was saved, moved and edited");
}
