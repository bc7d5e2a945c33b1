//! Documents: batches, stored records, edits of texts and lists, schemas and lenses.
//!
//! Mended: the checksum of an edit.

use rhizome_block::{Cid, Codec};
use rhizome_doc::{Batch, List, Record, Text};
use rhizome_lens::{Chain, Schema, View, check, json_schema};

/// How many forms the bytes have.
pub fn run(bytes: &[u8]) -> u32 {
    json_reader(bytes);
    let merges = edit(bytes) || mended(bytes).is_some_and(|bytes| edit(&bytes));
    u32::from(batch(bytes))
        + u32::from(record(bytes))
        + u32::from(merges)
        + u32::from(schema(bytes))
}

/// The fast JSON reader may decline any text, but must agree with `serde_json` on the rest.
fn json_reader(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let mut reader = rhizome_schema::json::Reader::new(text);
    if let Some(fields) = reader.fields().filter(|_| reader.is_finished()) {
        let tree = serde_json::from_str(text).expect("the reader accepts only JSON");
        assert_eq!(rhizome_schema::json::fields_from_tree(&tree).ok(), Some(fields));
    }
}

fn batch(bytes: &[u8]) -> bool {
    let joined = rhizome_log::BodyPart::join(bytes, 16, |_| Ok::<_, ()>(Some(bytes.to_vec())));
    if let Ok(Some(whole)) = joined {
        assert!(bytes.ends_with(&whole), "a part does not join with copies of itself");
    }
    let Ok(batch) = Batch::from_body(bytes) else { return false };
    let again = batch.to_body().expect("what was read can be written");
    assert_eq!(again, bytes, "a batch has one form");
    true
}

fn record(bytes: &[u8]) -> bool {
    let Ok(record) = Record::from_bytes(bytes) else { return false };
    let again = Record::from_bytes(&record.to_bytes()).expect("what was written can be read");
    assert_eq!(again, record);
    for text in record.shared.values() {
        drop(Text::from_bytes(text));
    }
    true
}

fn schema(bytes: &[u8]) -> bool {
    let json: serde_json::Value = serde_json::from_slice(bytes).unwrap_or_default();
    drop(json_schema::import(&json, Some(("app", "items"))));
    let from = include_str!("../../../examples/kanban/web/schema.json").parse().expect("JSON");
    if let Ok(chain) = Chain::new(&from, std::slice::from_ref(&json), &[]) {
        chain.schemas().for_each(|to| drop(check::compare(to, &chain.schema)));
        return View::new(chain).map(|view| view.describe()).is_ok();
    }
    let Ok(schema) = Schema::from_json(&json).or(Schema::from_bytes(bytes)) else { return false };
    assert_eq!(Schema::from_json(&schema.to_json()), Ok(schema));
    true
}

/// With the checksum that a change of automerge has behind its magic.
fn mended(bytes: &[u8]) -> Option<Vec<u8>> {
    const MAGIC: &[u8] = b"\x85\x6f\x4a\x83";
    let chunk = bytes.strip_prefix(MAGIC)?.get(4..)?;
    Some([MAGIC, &Cid::of(Codec::Raw, chunk).digest()[..4], chunk].concat())
}

fn edit(bytes: &[u8]) -> bool {
    drop(List::of(&["milk".into()]).merge(bytes));
    let mut text = Text::of("milk, eggs");
    if text.merge(bytes).is_err() {
        return false;
    }
    let stored = Text::from_bytes(text.as_bytes()).expect("what was merged can be read");
    assert_eq!(stored.value(), text.value());
    true
}
