//! A backup in a file, and the words: all that is left of a lost laptop that had no cloud peer.

use crate::client::TestPod;
use crate::household::{confirmed, has, link, names, status};
use crate::imports::{apply, vault};
use rhizome_api::data::LsRequest;
use rhizome_api::file::SaveRequest;
use rhizome_api::recovery::{RestoreAnswer, RestoreRequest};
use rhizome_api::snapshot::ExportRequest;
use rhizome_api::status::DoctorRequest;
use rhizome_api::{
    ApiError, DataLs, DeviceKind, Doctor, Empty, FileSave, RecoveryKit, RecoveryRestore, Secret,
    SnapshotCreate, SnapshotExport,
};
use rhizome_block::{Cid, Codec, car};
use serde_json::{Value, json};
use std::path::Path;

pub async fn restore(
    pod: &TestPod,
    file: &Path,
    words: &Secret,
) -> Result<RestoreAnswer, ApiError> {
    ask(pod, file, words, false).await
}

/// Says what is in a backup, and changes nothing.
async fn look(pod: &TestPod, file: &Path, words: &Secret) -> Result<RestoreAnswer, ApiError> {
    ask(pod, file, words, true).await
}

async fn ask(
    pod: &TestPod,
    file: &Path,
    words: &Secret,
    dry_run: bool,
) -> Result<RestoreAnswer, ApiError> {
    let request = request(file, words, dry_run);
    pod.stream::<RecoveryRestore>(&request).await.all().await.map(|(_, answer)| answer)
}

pub fn request(file: &Path, words: &Secret, dry_run: bool) -> RestoreRequest {
    RestoreRequest {
        dry_run,
        check: dry_run,
        words: words.clone(),
        file: Some(file.display().to_string()),
        kind: Some(DeviceKind::Laptop),
        name: Some("new laptop".to_owned()),
        retire: vec!["laptop".to_owned()],
        ..RestoreRequest::default()
    }
}

pub async fn notes(pod: &TestPod) -> Vec<(String, Value)> {
    let request = LsRequest { collection: Some("notes".into()), ..LsRequest::default() };
    let found = pod.call::<DataLs>(&request).await.unwrap().documents;
    found.into_iter().map(|document| (document.path, document.fields)).collect()
}

/// Whoever has another identity goes on with that one until the restore is done, and is told of it.
async fn beside_another_identity(bad: &Path, whole: &Path, words: &Secret) {
    let owner = TestPod::new().await;
    let in_use = status(&owner).await.identity.map(|identity| identity.id);
    restore(&owner, bad, words).await.unwrap_err();
    assert_eq!(status(&owner).await.identity.map(|identity| identity.id), in_use);
    let restored = restore(&owner, whole, words).await.unwrap();
    assert_eq!(restored.in_use_before, in_use);
    assert_eq!(status(&owner).await.identity.unwrap().id, restored.identity.id);
    let back = rhizome_api::identity::UseRequest { id: in_use.unwrap() };
    owner.call::<rhizome_api::IdentityUse>(&back).await.unwrap();
    let hint = restore(&owner, whole, words).await.unwrap_err().hint.unwrap();
    assert!(hint.contains(&format!("identity use {}", restored.identity.id)), "{hint}");
}

/// Flips a bit of a block in the store of a stopped pod.
pub fn damage_block(pod: &TestPod, block: &[u8]) {
    let identity = std::fs::read_dir(pod.dir.path().join("identities")).unwrap();
    let folder = identity.map(|one| one.unwrap().path()).find(|one| one.is_dir()).unwrap();
    let files = std::fs::read_dir(folder.join("store/segments")).unwrap();
    let found = files.map(|one| one.unwrap().path()).find_map(|pack| {
        let bytes = std::fs::read(&pack).unwrap();
        let at = bytes.windows(block.len()).position(|one| one == block)?;
        Some((pack, bytes, at))
    });
    let (pack, mut bytes, at) = found.unwrap();
    bytes[at] ^= 1;
    std::fs::write(pack, bytes).unwrap();
}

/// The raw blocks from the checkpoint's first one on.
fn sealed_sections(file: &[u8]) -> impl Iterator<Item = car::Section> {
    car::sections(file, car::read_header(file).unwrap().1)
        .map(Result::unwrap)
        .skip_while(|one| rhizome_block::peek_kind(one.data(file)) != Some("manifest"))
        .filter(|one| one.cid.codec() == Codec::Raw)
}

/// All but attachments lies in a backup twice: whatever is damaged in one place is no loss.
async fn from_a_damaged_copy(other: &TestPod, file: &Path, words: &Secret) {
    let whole = std::fs::read(file).unwrap();
    let bad = file.with_file_name("bad.car");
    let damage = |places: &[usize]| {
        let mut bytes = whole.clone();
        places.iter().for_each(|at| bytes[*at] ^= 1);
        std::fs::write(&bad, bytes).unwrap();
    };
    let (roots, start) = car::read_header(&whole).unwrap();
    let sections: Vec<_> = car::sections(&whole, start).map(Result::unwrap).collect();
    let places = |cid: Cid| -> Vec<usize> {
        sections.iter().filter(|one| one.cid == cid).map(|one| one.start).collect()
    };
    let sealed: Vec<Cid> = sealed_sections(&whole).map(|one| one.cid).collect();
    let once = sealed.iter().rev().skip(1).find(|cid| places(**cid).len() == 1).unwrap();

    // A copy begins nothing if attachments are missing at its end.
    let begins = places(*once)[0];
    let before = sections.iter().map(|one| one.end).filter(|end| *end < begins).max().unwrap();
    for cut in [before, begins] {
        std::fs::write(&bad, &whole[..cut]).unwrap();
        let refused = restore(other, &bad, words).await.unwrap_err();
        assert_eq!(refused.exit, 8, "{refused:?}");
        assert!(refused.hint.unwrap().contains("--incomplete"));
    }
    assert!(status(other).await.identity.is_none());
    let third = TestPod::reachable(false).await;
    let request = RestoreRequest { incomplete: true, ..request(&bad, words, false) };
    let (_, answer) = third.stream::<RecoveryRestore>(&request).await.all().await.unwrap();
    assert_eq!(answer.attachments_missing, 1);

    // Later on only what lies there a second time.
    std::fs::write(&bad, &whole[..whole.len() - 1000]).unwrap();
    assert!(look(other, &bad, words).await.unwrap().file_damaged);
    assert!(!look(other, file, words).await.unwrap().file_damaged);
    let unknown = RestoreRequest { retire: vec!["nosuch".into()], dry_run: true, ..request };
    let refused = other.stream::<RecoveryRestore>(&unknown).await.all().await.unwrap_err();
    assert_eq!(refused.exit, 5, "{refused:?}");

    let names = |cid: Cid| places(cid).into_iter().flat_map(|at| at - Cid::BYTES - 3..at);
    let here_and_there = (0..whole.len()).step_by(whole.len() / 100);
    let all = here_and_there.chain(names(roots[0])).chain(whole.len() - 60..whole.len());
    for at in (0..start).chain(all) {
        damage(&[at]);
        look(other, &bad, words).await.unwrap_or_else(|error| panic!("byte {at}: {error:?}"));
    }
    // The second place of a block is looked at, too, and an attachment is missed without its list.
    damage(&[places(sealed[0])[1]]);
    assert!(look(other, &bad, words).await.unwrap().file_damaged);
    let mut lists = sections.iter().filter(|one| one.cid.codec() == Codec::DagCbor);
    damage(&[lists.find(|one| places(one.cid).len() == 1).unwrap().start]);
    assert_eq!(look(other, &bad, words).await.unwrap().attachments_missing, 1);
    for cid in [sections[1].cid, roots[0], sealed[0]] {
        let both = places(cid);
        assert_eq!(both.len(), 2);
        damage(&both);
        let refused = look(other, &bad, words).await.unwrap_err();
        assert_eq!(refused.exit, 8, "{refused:?}");
        let refused = restore(other, &bad, words).await.unwrap_err();
        assert_eq!(refused.exit, 8, "{refused:?}");
    }
    beside_another_identity(&bad, file, words).await;
    // Also where it is not known any more where the next block begins. A damaged attachment keeps
    // nobody from the documents.
    let length = sections[0].start - Cid::BYTES - 1;
    damage(&[length, places(sealed[0])[1], places(roots[0])[0], places(*once)[0]]);
    assert_eq!(look(other, &bad, words).await.unwrap().attachments_missing, 1);
    assert_eq!(restore(other, &bad, words).await.unwrap().attachments_missing, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lone_laptop_comes_back_from_a_file_and_the_words() {
    let (mut laptop, other) = (TestPod::new().await, TestPod::reachable(false).await);
    let (vault, out) = (vault(), tempfile::tempdir().unwrap());
    apply(&laptop, vault.path()).await;
    laptop.set("notes/one", json!({ "text": "written last" })).await;
    let words = laptop.call::<RecoveryKit>(&Empty {}).await.unwrap().words;
    let file = out.path().join("backup.car");
    let request = ExportRequest { to: file.display().to_string(), id: None };
    laptop.call::<SnapshotExport>(&request).await.unwrap();
    let refused = laptop.call::<SnapshotExport>(&request).await.unwrap_err();
    assert!(refused.message.contains("already exists"), "{refused:?}");
    let before = notes(&laptop).await;
    laptop.stop().await;

    from_a_damaged_copy(&other, &file, &words).await;
    assert_eq!(notes(&other).await, before);
    let storage = status(&other).await.storage;
    assert_eq!((storage.attachments, storage.attachments_missing), (1, 1));
    confirmed(&other).await;

    let third = TestPod::reachable(false).await;
    let answer = restore(&third, &file, &words).await.unwrap();
    assert_eq!(answer.retired, ["laptop"]);
    third.call::<Doctor>(&DoctorRequest { rebuild: true }).await.unwrap();
    assert_eq!(notes(&third).await, before);
    let to = out.path().join("files").display().to_string();
    let request = SaveRequest { to, ..SaveRequest::default() };
    let (_, saved) = third.stream::<FileSave>(&request).await.all().await.unwrap();
    assert_eq!((saved.files, saved.missing.len()), (2, 0));
    third.set("notes/two", json!({ "text": "it goes on" })).await;
    confirmed(&third).await;
    assert_eq!(names(&third).await, ["new laptop"]);

    // Whoever joins begins where this one did.
    let phone = TestPod::reachable(false).await;
    link(&third, &phone, "phone", DeviceKind::Phone).await;
    has(&phone, "notes/two").await;
    has(&phone, "notes/one").await;
    assert_eq!(notes(&phone).await.len(), before.len() + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_is_made_though_the_newest_checkpoint_is_damaged() {
    let (mut pod, out) = (TestPod::new().await, tempfile::tempdir().unwrap());
    pod.set("notes/one", json!({ "text": "whole" })).await;
    let to =
        |name: &str| ExportRequest { to: out.path().join(name).display().to_string(), id: None };
    let first =
        std::fs::read(pod.call::<SnapshotExport>(&to("1.car")).await.unwrap().path).unwrap();
    pod.stop().await;
    let block = sealed_sections(&first).next().unwrap().data(&first);
    damage_block(&pod, block);

    pod.start().await;
    let second = pod.call::<SnapshotExport>(&to("2.car")).await.unwrap().path;
    let words = pod.call::<RecoveryKit>(&Empty {}).await.unwrap().words;
    let seen = look(&TestPod::empty().await, Path::new(&second), &words).await.unwrap();
    assert_eq!((seen.documents, seen.file_damaged), (1, false));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_checkpoint_says_how_little_of_it_is_new() {
    let pod = TestPod::new().await;
    apply(&pod, vault().path()).await;
    let first = pod.call::<SnapshotCreate>(&Empty {}).await.unwrap().snapshot;
    assert_eq!(first.new_bytes, first.bytes);
    pod.set("notes/one more", json!({})).await;
    let second = pod.call::<SnapshotCreate>(&Empty {}).await.unwrap().snapshot;
    assert!(0 < second.new_bytes && second.new_bytes < second.bytes / 2, "{second:?}");
}
