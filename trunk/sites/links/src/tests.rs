//! The formats of version 1. `trunk/console/test/link-viewer.test.js` opens the same link.

use crate::cipher::{CHUNK_BYTES, HeadKey, Key, Object};
use crate::device::record::Record;
use crate::host::entry::Entry;
use crate::host::store::Usage;
use crate::listing::{Layout, Listed, Listing};
use crate::protocol::{BLOCKS_MAX, BlockName, LinkId};
use data_encoding::{BASE64, BASE64URL_NOPAD};
use serde_json::{Value, json};

#[test]
fn a_link_is_encrypted_as_in_version_1() {
    let (id, key, password) = (LinkId::of("tenant", Key([1; 32])), Key([2; 32]), "cafe\u{301} 1");
    let (contents, object) = (b"Hello".to_vec(), Object { key: Key([3; 32]), bytes: 5 });
    let (path, caption) = ("a/b.txt".to_owned(), Some("Tea".to_owned()));
    let file = Listed { caption, ..Listed::new(path, object) };
    let (layout, files) = (Layout::Folder, &[file]);
    let listed = Listing { v: 1, layout, title: "A", files, omitted: 0, hidden_text: false };
    let listed = listed.to_bytes();
    let listing = Object { key: Key([4; 32]), bytes: listed.len() as u64 };
    let block = |object: Object, chunk| BASE64.encode(&object.encrypt(0, [5; 12], chunk));
    let link = json!({
        "id": id,
        "key": BASE64URL_NOPAD.encode(&key.0),
        "password": password,
        "head": HeadKey::new(key, Some(password)).head(&id, [6; 12], listing),
        "blocks": {
            object.block(0).as_str(): block(object, contents),
            listing.block(0).as_str(): block(listing, listed),
        },
    });
    rhizome_fixture::check("link-v1.json", format!("{link:#}\n").as_bytes());
}

#[test]
fn records_of_version_1_are_read() {
    let stored: Value = serde_json::from_str(include_str!("../fixtures/records-v1.json")).unwrap();
    assert_eq!(json!(Record::from_json(stored["keyring"].clone()).unwrap()), stored["keyring"]);
    let entry: Entry = serde_json::from_value(stored["entry"].clone()).unwrap();
    assert_eq!(json!(entry), stored["entry"]);
    let usage: Usage = serde_json::from_value(stored["usage"].clone()).unwrap();
    assert_eq!(json!(usage), stored["usage"]);
}

#[test]
fn a_record_of_version_2_is_read() {
    let stored: Value = serde_json::from_str(Record::FIXTURE).unwrap();
    assert_eq!(json!(Record::from_json(stored.clone()).unwrap()), stored);
}

#[test]
fn the_owner_reads_back_only_its_own_head_and_blocks() {
    let (id, other) = (LinkId::of("ana", Key([1; 32])), LinkId::of("ben", Key([1; 32])));
    let (key, object) = (HeadKey::new(Key([2; 32]), None), Object { key: Key([3; 32]), bytes: 5 });
    let head = key.head(&id, [4; 12], object).into_bytes();
    assert!(key.open(&id, &head) == Some(object) && key.open(&other, &head).is_none());
    let mut block = object.encrypt(0, [5; 12], b"Hello".to_vec());
    assert_eq!(object.decrypt(0, block.clone()).unwrap(), b"Hello");
    block[20] ^= 1;
    assert_eq!([block, Vec::new()].map(|it| object.decrypt(0, it)), [None, None]);
}

#[test]
fn names_cannot_leave_their_folder_or_lie_about_a_length() {
    let name = "0123456789abcdef".repeat(2);
    assert_eq!(BlockName::try_from(format!("{name}-4124")).unwrap().bytes(), 4124);
    for length in ["", "0", "04124", "+4124", "4124/..", "1048605", "-1"] {
        assert!(BlockName::try_from(format!("{name}-{length}")).is_err(), "{length}");
    }
    for id in ["", "..", &name[1..], &name.to_uppercase(), &format!("{name}/a")] {
        assert!(LinkId::try_from(id.to_owned()).is_err(), "{id}");
    }
    assert_ne!(LinkId::of("ana", Key([1; 32])), LinkId::of("ben", Key([1; 32])));
}

#[test]
fn the_largest_commit_fits_a_frame() {
    let full = Object { key: Key([1; 32]), bytes: CHUNK_BYTES as u64 }.block(0);
    assert!((full.as_str().len() as u64 + 3) * BLOCKS_MAX + 2048 < 4 << 20);
}
