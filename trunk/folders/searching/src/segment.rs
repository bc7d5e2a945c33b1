//! An immutable part of a folder's text index, as rows of the replica's index.
//!
//! A segment is the search index of a collection that has no stored documents. They exist only in
//! memory, while it is built, so the index holds no copy of the text.

use rhizome_api::ApiError;
use rhizome_doc::search::{Content, SearchIndex};
use rhizome_doc::{COUNTER_SPACE, Record, VIEW_SPACE};
use rhizome_files::{APP, Digest, FolderId, derive_id};
use rhizome_log::{Index, IndexError, MemoryIndex, Overlay, Visit, WriteBatch, scan_prefix};
use rhizome_request::api_error;
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};
use serde::{Deserialize, Serialize};
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

/// The kind of the rows that list segments, among the counters.
const MANIFEST: u8 = 7;

/// Segments of other versions are rebuilt.
const VERSION: u8 = 2;

const TEXT: &str = "text";

/// An indexed file: its hash, whether it is plain text, and its number among equal files. A rename
/// therefore changes no segment.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Member(pub(crate) Digest, pub(crate) bool, pub(crate) u32);

/// What a segment holds. A member's position is its document id.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub(crate) struct Manifest {
    v: u8,
    /// The size of the texts.
    pub(crate) bytes: usize,
    pub(crate) members: Vec<Member>,
}

#[derive(Clone)]
pub(crate) struct Segment {
    folder: FolderId,
    id: Digest,
    index: SearchIndex,
    pub(crate) manifest: Manifest,
}

impl Segment {
    /// A folder's segments. One whose manifest is unreadable has no members.
    pub(crate) fn stored(rows: &dyn Index, folder: FolderId) -> Result<Vec<Self>, ApiError> {
        let (prefix, mut found) = (manifests(folder), Vec::new());
        let scanned = scan_prefix(rows, &prefix, false, &mut |key, value| {
            let manifest =
                serde_json::from_slice(value).ok().filter(|it: &Manifest| it.v == VERSION);
            let id = key[prefix.len()..].try_into().map(Digest);
            found.extend(id.map(|id| Self::new(folder, id, manifest.unwrap_or_default())));
            ControlFlow::Continue(())
        });
        scanned.map_err(|error| api_error::index(&error)).map(|()| found)
    }

    /// Indexes texts, and returns the rows to store.
    pub(crate) fn build(
        folder: FolderId,
        texts: Vec<(Member, String)>,
    ) -> Result<(Self, WriteBatch), ApiError> {
        let bytes = texts.iter().map(|(_, text)| text.len()).sum();
        let members = texts.iter().map(|(member, _)| *member).collect();
        let manifest = Manifest { v: VERSION, bytes, members };
        let json = serde_json::to_vec(&manifest).expect("a manifest is plain data");
        let segment = Self::new(folder, Digest::of(&json), manifest);
        let view = |(at, (_, text)): (usize, (Member, String))| {
            let path =
                collection(folder, segment.id).doc(&at.to_string()).expect("digits are an id");
            ([&space(VIEW_SPACE)[..], &path.key()].concat(), record(text))
        };
        let views: MemoryIndex = texts.into_iter().enumerate().map(view).collect();
        let (mut overlay, mut next) = (Overlay::new(&views), Some(0));
        while let Some(cursor) = next {
            let step = segment.index.update(&mut overlay, cursor);
            next = step.map_err(|error| api_error::documents(&error))?;
        }
        overlay.put(segment.manifest_key(), json);
        Ok((segment, overlay.into_batch()))
    }

    pub(crate) fn remove(&self, overlay: &mut Overlay<'_>) -> Result<(), ApiError> {
        overlay.remove(self.manifest_key());
        self.index.discard(overlay).map_err(|error| api_error::documents(&error))
    }

    pub(crate) const fn index(&self) -> &SearchIndex {
        &self.index
    }

    /// The member that a search result stands for.
    pub(crate) fn member(&self, path: &DocPath) -> Option<Member> {
        self.manifest.members.get(path.id().parse::<usize>().ok()?).copied()
    }

    fn new(folder: FolderId, id: Digest, manifest: Manifest) -> Self {
        Self { folder, id, index: SearchIndex::new(APP, collection(folder, id), content), manifest }
    }

    fn manifest_key(&self) -> Vec<u8> {
        [&manifests(self.folder)[..], &self.id.0].concat()
    }
}

/// A replica's rows as a query of segments needs them: each result's document exists, and is empty.
pub(crate) struct WithoutTexts<'a>(pub(crate) Box<dyn Index + 'a>);

impl Index for WithoutTexts<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        match key.first() {
            Some(&VIEW_SPACE) => Ok(Some(record(String::new()))),
            _ => self.0.get(key),
        }
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        self.0.scan(from, to, reverse, visit)
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        self.0.write(batch)
    }
}

fn record(text: String) -> Vec<u8> {
    let fields = Fields::from([(TEXT.to_owned(), Value::Text(text))]);
    Record { value: Some(Arc::new(fields)), ..Record::default() }.to_bytes()
}

fn content(fields: &Fields) -> Option<Content<'_>> {
    match fields.get(TEXT)? {
        Value::Text(text) => Some(Content { texts: vec![text], ..Content::default() }),
        _ => None,
    }
}

/// The name is short, because every row of the segment repeats it.
fn collection(folder: FolderId, segment: Digest) -> CollectionPath {
    let name = FolderId(derive_id("rhizome text segment v1", &[&folder.0, &segment.0]));
    CollectionPath::parse(&name.to_string()).expect("hex digits are a name")
}

fn space(space: u8) -> Vec<u8> {
    [&[space][..], APP.as_bytes(), &[0]].concat()
}

fn manifests(folder: FolderId) -> Vec<u8> {
    [&space(COUNTER_SPACE)[..], &[MANIFEST], &folder.0].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_doc::search::{SearchQuery, Source, Visible, search};

    const FOLDER: FolderId = FolderId([1; 16]);

    fn member(byte: u8) -> Member {
        Member(Digest([byte; 32]), true, 0)
    }

    #[test]
    fn a_stored_segment_finds_its_members_and_leaves_no_row_behind() {
        // The long text makes a second shard.
        let texts = ["the lease".to_owned(), "x ".repeat(700_000), "a Léase, a lease".to_owned()];
        let texts = (1..).map(member).zip(texts).collect();
        let rows = MemoryIndex::default();
        rows.write(Segment::build(FOLDER, texts).unwrap().1).unwrap();
        assert!(Segment::stored(&rows, FolderId([2; 16])).unwrap().is_empty());
        let segment = Segment::stored(&rows, FOLDER).unwrap().pop().unwrap();

        let (rows, visible) = (WithoutTexts(Box::new(rows)), &Visible::Except(Vec::new()));
        let source = Source { rows: &rows, index: segment.index(), visible, scan: false };
        let hits = search(&[source], &SearchQuery::parse("leas").unwrap(), 0..9).unwrap().hits;
        let found = Vec::from_iter(hits.iter().map(|hit| segment.member(&hit.path).unwrap()));
        assert_eq!(found, [member(3), member(1)]);

        let mut overlay = Overlay::new(&rows);
        segment.remove(&mut overlay).unwrap();
        rows.write(overlay.into_batch()).unwrap();
        let mut left = |key: &[u8], _: &[u8]| -> ControlFlow<()> { panic!("{key:?}") };
        rows.scan(Bound::Unbounded, Bound::Unbounded, false, &mut left).unwrap();
    }

    #[test]
    fn the_manifest_has_its_documented_form() {
        let (segment, _) = Segment::build(FOLDER, vec![(member(0), "word".to_owned())]).unwrap();
        let expected = format!(r#"{{"v":2,"bytes":4,"members":[["{:064}",true,0]]}}"#, 0);
        assert_eq!(serde_json::to_string(&segment.manifest).unwrap(), expected);
    }
}
