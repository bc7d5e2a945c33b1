//! Several identities on one installation: what is wrong with one is told, and stops no other.

use crate::client::TestPod;
use crate::household::{create, has, link, status};
use rhizome_api::data::GetRequest;
use rhizome_api::device::{JoinRequest, LinkEvent, LinkRequest};
use rhizome_api::identity::{CreateRequest, UseRequest};
use rhizome_api::status::DoctorRequest;
use rhizome_api::{
    DataGet, DeviceJoin, DeviceKind, DeviceLink, Doctor, Empty, IdentityCreate, IdentityList,
    IdentityUse, Problem,
};
use serde_json::json;
use std::path::{Path, PathBuf};

/// Makes the identity `work`, which is in use from then on.
pub async fn create_work(pod: &TestPod) {
    let work = CreateRequest { name: "work".into(), ..CreateRequest::default() };
    pod.call::<IdentityCreate>(&work).await.unwrap();
}

/// Chooses the identity of that name.
pub async fn choose(pod: &TestPod, name: &str) {
    pod.call::<IdentityUse>(&UseRequest { id: name.into() }).await.unwrap();
}

/// The folder of the only identity of a pod.
fn only_identity(pod: &TestPod) -> PathBuf {
    std::fs::read_dir(pod.dir.path().join("identities")).unwrap().next().unwrap().unwrap().path()
}

/// A stopped pod on which `ana` and `work` each have a note, and the folder of `ana`.
async fn two_with_in_use(name: &str) -> (TestPod, PathBuf) {
    let mut pod = TestPod::new().await;
    pod.set("notes/ana", json!({})).await;
    let ana = only_identity(&pod);
    create_work(&pod).await;
    pod.set("notes/work", json!({})).await;
    choose(&pod, name).await;
    pod.stop().await;
    (pod, ana)
}

fn spoil(folder: &Path, name: &str) {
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
async fn what_is_left_of_a_damaged_identity_is_not_written_over() {
    let (mut pod, phone) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&pod, "laptop").await;
    link(&pod, &phone, "phone", DeviceKind::Phone).await;
    let ana = only_identity(&pod);
    create_work(&pod).await;
    choose(&pod, "Ana").await;
    pod.stop().await;
    spoil(&ana, "genesis");
    let left = || ["keys", "store/index/db"].map(|name| std::fs::read(ana.join(name)).unwrap());
    let before = left();
    pod.start().await;
    pod.call::<Doctor>(&DoctorRequest { rebuild: true }).await.unwrap_err();

    let mut shown = phone.stream::<DeviceLink>(&LinkRequest {}).await;
    let LinkEvent::Code { words, addresses, .. } = shown.event().await else { panic!("no code") };
    let request = JoinRequest { code: words, at: addresses, ..JoinRequest::default() };
    let refused = pod.stream::<DeviceJoin>(&request).await.all().await.unwrap_err();
    assert_eq!(refused.id, Problem::DAMAGED.id, "{refused:?}");
    assert!(left() == before);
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
