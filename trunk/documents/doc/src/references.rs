//! Finds the attachments that documents and events refer to, for garbage collection.
//!
//! The search is conservative: any bytes that form the CID of an encrypted block count. A new kind
//! of record or operation therefore protects its attachments without a change here, unless it is
//! compressed, as list edits are.

use crate::{Batch, BatchError, Outcome, Record, attached, keys};
use rhizome_block::{Cid, Codec};
use rhizome_log::{IndexError, Overlay};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// A slice of documents ends after this many bytes of records.
const SLICE_BYTES: usize = 256 << 10;

/// The length of a CID in base32.
const CID_LETTERS: usize = 59;

/// The blocks that the scanned data may refer to.
#[derive(Clone, Debug, Default)]
pub struct References {
    /// The root blocks of attachments.
    pub links: BTreeSet<Cid>,
    /// Whether some data was unreadable, and may refer to any attachment.
    pub is_incomplete: bool,
    reads_text: bool,
}

impl References {
    /// A search that also finds CIDs in JSON text and in base64, as in compacted reducer states.
    #[must_use]
    pub fn including_text() -> Self {
        Self { reads_text: true, ..Self::default() }
    }

    /// Scans the documents, conflicts and rejected batches of all apps.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn add_documents(&mut self, index: &Overlay<'_>) -> Result<(), IndexError> {
        for space in [keys::VIEW, keys::COMMITTED] {
            index.scan_prefix(&[space], &mut |_, bytes| {
                self.is_incomplete |= !self.add_record(bytes);
                ControlFlow::Continue(())
            })?;
        }
        index.scan_prefix(&[keys::OUTCOME], &mut |_, bytes| {
            self.is_incomplete |= !self.add_outcome(bytes);
            ControlFlow::Continue(())
        })
    }

    /// Like [`Self::add_documents`] for one slice, starting at the cursor `from`, which is empty at
    /// first. The references of `app` go to `of_app` instead. Returns the next cursor, if any.
    ///
    /// A document's pending and committed records are in the same slice, so only a new event can
    /// add a reference that the slices miss.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn add_slice(
        &mut self,
        index: &Overlay<'_>,
        from: &[u8],
        (app, of_app): (&str, &mut Self),
    ) -> Result<Option<Vec<u8>>, IndexError> {
        let (mut next, mut read) = (None::<Vec<u8>>, 0);
        for space in [keys::VIEW, keys::COMMITTED, keys::OUTCOME] {
            let key = |rest: &[u8]| [&[space], rest].concat();
            let (end, prefix) = (next.as_deref().map(key), keys::Keys::new(app).space(space));
            let end = end.unwrap_or_else(|| vec![space + 1]);
            index.scan(&key(from), Some(&end), &mut |key, bytes| {
                if space == keys::VIEW && read >= SLICE_BYTES {
                    next = Some(key[1..].to_vec());
                    return ControlFlow::Break(());
                }
                read += bytes.len();
                let found = if key.starts_with(&prefix) { &mut *of_app } else { &mut *self };
                let is_read = match space {
                    keys::OUTCOME => found.add_outcome(bytes),
                    _ => found.add_record(bytes),
                };
                found.is_incomplete |= !is_read;
                ControlFlow::Continue(())
            })?;
        }
        Ok(next)
    }

    /// Scans one value of a checkpoint's tree.
    pub fn add_checkpoint_entry(&mut self, bytes: &[u8]) {
        if !self.add_record(bytes) {
            self.add_outcome(bytes);
            self.add_bytes(bytes);
        }
    }

    /// Scans the body of an event.
    pub fn add_event(&mut self, body: &[u8]) {
        self.add_bytes(body);
        match Batch::from_body(body) {
            Ok(batch) => {
                let blobs = batch.ops.iter().flat_map(attached::referred_to);
                self.links.extend(blobs.map(|blob| blob.link));
            }
            Err(error) => self.is_incomplete |= matches!(error, BatchError::Version { .. }),
        }
    }

    fn add_record(&mut self, bytes: &[u8]) -> bool {
        let Ok(mut record) = Record::from_bytes(bytes) else { return false };
        // The edit history of a list still contains its deleted elements.
        match std::mem::take(&mut record.shared).is_empty() {
            true => self.add_bytes(bytes),
            false => self.add_bytes(&record.to_bytes()),
        }
        true
    }

    fn add_outcome(&mut self, bytes: &[u8]) -> bool {
        let Ok(outcome) = Outcome::from_bytes(bytes) else { return false };
        outcome.said.iter().for_each(|said| self.add_event(&said.body));
        true
    }

    fn add_bytes(&mut self, bytes: &[u8]) {
        self.add_binary(bytes);
        if self.reads_text {
            self.add_text(bytes);
        }
    }

    fn add_text(&mut self, bytes: &[u8]) {
        for (at, letters) in bytes.windows(4).enumerate() {
            // The first four bytes of a CID, at each of the three offsets in a base64 group.
            let (before, length) = match letters {
                b"AVUS" => (0, 48),
                b"FVEi" => (2, 52),
                b"VRIg" => (4, 52),
                b"bafk" => {
                    let text =
                        bytes.get(at..at + CID_LETTERS).and_then(|it| str::from_utf8(it).ok());
                    self.links.extend(text.and_then(|text| text.parse::<Cid>().ok()));
                    continue;
                }
                _ => continue,
            };
            let encoded = at.checked_sub(before).and_then(|from| bytes.get(from..from + length));
            if let Some(Ok(decoded)) = encoded.map(|it| data_encoding::BASE64.decode(it)) {
                self.add_binary(&decoded);
            }
        }
    }

    fn add_binary(&mut self, bytes: &[u8]) {
        let [version, codec, ..] = Cid::from_digest(Codec::Raw, [0; 32]).to_bytes();
        let candidates = bytes.windows(Cid::BYTES).filter(|it| it[0] == version && it[1] == codec);
        self.links.extend(candidates.filter_map(|bytes| Cid::from_bytes(bytes).ok()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{Replica, body, event, set};
    use crate::{FieldOp, List, ListSplice, Mutation};
    use rhizome_schema::{BlobRef, Fields, Value};

    fn link(n: u8) -> Cid {
        Cid::of(Codec::Raw, &[n])
    }

    fn blob(n: u8) -> Value {
        let media_type = "x".repeat(250);
        BlobRef { link: link(n), key: [7; 32], bytes: 3, depth: 0, media_type, name: None }
            .to_value()
    }

    fn attach(path: &str, n: u8) -> Vec<u8> {
        body(&[Mutation::set(path.parse().unwrap(), Fields::from([("file".to_owned(), blob(n))]))])
    }

    fn found_in(replica: &Replica) -> BTreeSet<Cid> {
        let mut references = References::default();
        references.add_documents(&Overlay::new(&replica.index)).unwrap();
        assert!(!references.is_incomplete);
        references.links
    }

    #[test]
    fn values_and_conflicts_count_but_overwritten_values_do_not() {
        let mut replica = Replica::default();
        replica.commit(&event(1, 1, 5, &[], attach("n/a", 1)));
        replica.commit(&event(1, 2, 6, &[], attach("n/a", 2)));
        replica.commit(&event(2, 1, 7, &[], attach("n/a", 3)));
        assert_eq!(found_in(&replica), [link(2), link(3)].into());
    }

    #[test]
    fn text_and_base64_count_on_request() {
        let base64 = |before, after| {
            let bytes = [vec![0; before], link(1).to_bytes().to_vec(), vec![0; after]].concat();
            data_encoding::BASE64.encode(&bytes)
        };
        let encoded = (0..3).flat_map(|before| (0..4).map(move |after| base64(before, after)));
        for text in encoded.chain([rhizome_schema::json::to_json(&blob(1))]) {
            let fields = Fields::from([("state".to_owned(), Value::from(text.as_str()))]);
            let event = body(&[Mutation::set("n/a".parse().unwrap(), fields)]);
            let found = [References::default(), References::including_text()].map(|mut it| {
                it.add_event(&event);
                Vec::from_iter(it.links)
            });
            assert_eq!(found, [vec![], vec![link(1)]], "{text}");
        }
    }

    #[test]
    fn a_list_element_counts_in_its_edit_and_in_its_document() {
        let splice = ListSplice { at: 0, delete: 0, insert: vec![blob(1), blob(2)] };
        let edit = List::of(&[]).edit([1; 16], None, &[splice]).unwrap().unwrap();
        let ops = vec![("files".parse().unwrap(), FieldOp::Edit(edit.change))];
        let edit = body(&[Mutation::update("n/a".parse().unwrap(), ops)]);
        let mut references = References::default();
        references.add_event(&edit);
        assert_eq!(references.links, [link(1), link(2)].into());

        let mut replica = Replica::default();
        replica.commit(&event(1, 1, 5, &[], body(&[set("n/a", r#"{"files":[]}"#)])));
        replica.commit(&event(1, 2, 6, &[], edit));
        assert_eq!(found_in(&replica), references.links);
    }
}
