//! Several identities on one installation: what is wrong with one is told, and stops no other.

use crate::client::TestPod;
use crate::household::{has, status};
use rhizome_api::data::GetRequest;
use rhizome_api::identity::{CreateRequest, UseRequest};
use rhizome_api::{DataGet, Empty, IdentityCreate, IdentityList, IdentityUse, Problem};
use serde_json::json;
use std::path::PathBuf;

/// Makes the identity `work`, which is in use from then on.
pub async fn create_work(pod: &TestPod) {
    let work = CreateRequest { name: "work".into(), ..CreateRequest::default() };
    pod.call::<IdentityCreate>(&work).await.unwrap();
}

/// Chooses the identity of that name.
pub async fn choose(pod: &TestPod, name: &str) {
    pod.call::<IdentityUse>(&UseRequest { id: name.into() }).await.unwrap();
}

/// A stopped pod on which `ana` and `work` each have a note, and the folder of `ana`.
async fn two_with_in_use(name: &str) -> (TestPod, PathBuf) {
    let mut pod = TestPod::new().await;
    pod.set("notes/ana", json!({})).await;
    let ana = std::fs::read_dir(pod.dir.path().join("identities")).unwrap().next();
    create_work(&pod).await;
    pod.set("notes/work", json!({})).await;
    choose(&pod, name).await;
    pod.stop().await;
    (pod, ana.unwrap().unwrap().path())
}

fn spoil(folder: &std::path::Path, name: &str) {
    for name in [name.to_owned(), format!("{name}.copy")] {
        assert!(folder.join(&name).exists(), "{name}");
        std::fs::write(folder.join(name), "junk").unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_of_an_identity_that_is_not_in_use_is_told() {
    let (mut pod, ana) = two_with_in_use("work").await;
    pod.start().await;
    assert_eq!(status(&pod).await.troubled, []);
    pod.stop().await;
    std::fs::write(ana.join("store/segments/00000001.car"), "junk").unwrap();
    pod.start().await;
    let troubled = status(&pod).await.troubled;
    assert_eq!(troubled.iter().map(|one| &one.name).collect::<Vec<_>>(), ["ana"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_identity_that_does_not_open_stops_no_other() {
    let (mut pod, ana) = two_with_in_use("work").await;
    let keys = std::fs::read(ana.join("keys")).unwrap();
    spoil(&ana, "keys");
    pod.start().await;
    has(&pod, "notes/work").await;
    let troubled = status(&pod).await.troubled.remove(0);
    assert!(troubled.name == "ana" && troubled.reason.contains("keys"), "{troubled:?}");

    std::fs::write(ana.join("keys"), keys).unwrap();
    assert_eq!(status(&pod).await.troubled, []);
    choose(&pod, "ana").await;
    has(&pod, "notes/ana").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_that_is_meant_for_a_damaged_identity_goes_to_another() {
    let (mut pod, ana) = two_with_in_use("ana").await;
    spoil(&ana, "meta.json");
    pod.start().await;
    let get = GetRequest { path: "notes/work".into(), ..GetRequest::default() };
    assert_eq!(pod.call::<DataGet>(&get).await.unwrap_err().id, Problem::DAMAGED.id);
    let listed = pod.call::<IdentityList>(&Empty {}).await.unwrap().identities;
    assert!(listed.iter().all(|one| !one.current), "{listed:?}");
    choose(&pod, "work").await;
    has(&pod, "notes/work").await;
}
