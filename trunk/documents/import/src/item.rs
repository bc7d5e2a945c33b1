//! One thing to import: how it is named, what happens to it, what it turns into, what went wrong.

use std::fmt;

use serde::{Serialize, Serializer};
use sha2::{Digest, Sha256};

use crate::cancellation::Cancellation;
use crate::field::{AttachmentId, ContentHash, Field, Fields, short_base32};
use crate::importer::Importer;
use crate::source::{Refusal, Source, SourceError};

/// Separates document ids from every other use of SHA-256.
const ID_DOMAIN: &[u8] = b"rhizome import document 1\0";

/// The field under which the pod stores where a document came from.
const PROVENANCE_VERSION: i64 = 1;

/// What an item is called at its source; the same key always becomes the same document.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct ItemKey {
    /// The kind of source.
    pub importer: Importer,
    /// Keeps apart two sources whose items have the same names.
    pub scope: String,
    /// The item's own name: a path, a creation time, a row's id.
    pub original_id: String,
}

impl ItemKey {
    /// The id of the document that this item becomes: 20 letters of base32.
    #[must_use]
    pub fn document_id(&self) -> DocumentId {
        let mut hash = Sha256::new();
        hash.update(ID_DOMAIN);
        for part in [self.importer.name(), &self.scope, &self.original_id] {
            hash.update((part.len() as u64).to_be_bytes());
            hash.update(part);
        }
        DocumentId(short_base32(&hash.finalize().into()))
    }
}

/// The id of an imported document.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct DocumentId(String);

impl DocumentId {
    /// The id's 20 letters.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for DocumentId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// What the pod remembers about an item it imported before.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Known {
    /// The hash it had then.
    pub content_hash: ContentHash,
    /// The batch that wrote it.
    pub batch: String,
    /// Since when it is as it is, in milliseconds since 1970, if it says so itself or another
    /// device wrote it. An item that was last changed before does not take its place.
    pub since_ms: Option<i64>,
    /// How many attachments its document has.
    pub attachments: u64,
    /// The hashes that other devices have replaced since the source here was last as new as theirs.
    /// An item that is still like that is a stale copy, whatever the date of its file says.
    pub outdated: Vec<ContentHash>,
    /// The label of the encoding that the user stated for that batch.
    pub encoding: Option<String>,
}

/// What an import will do with an item.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// It becomes a new document.
    New,
    /// It changes a document that an earlier import wrote.
    Update,
    /// It is already there, unchanged.
    Same,
    /// It is left out on purpose.
    Skip(SkipReason),
    /// It cannot be read.
    Fail(String),
}

impl Action {
    /// Whether the item has to be read and written.
    #[must_use]
    pub fn writes(&self) -> bool {
        matches!(self, Action::New | Action::Update)
    }
}

/// Why something is left out without being broken.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum SkipReason {
    /// Hidden files and folders hold settings, not notes.
    #[error("hidden or system file")]
    Hidden,
    /// A file of another kind that no item refers to.
    #[error("no note refers to this file")]
    NotReferenced,
    /// A file that this importer does not read.
    #[error("not supported by this importer")]
    OtherKind,
    /// A table with a header and nothing below it.
    #[error("table has no rows")]
    NoRows,
    /// JSON that is no Keep note.
    #[error("not a Keep note")]
    NotKeep,
    /// A note that the user deleted in Keep.
    #[error("in Keep's trash")]
    Trashed,
    /// Somebody changed the document here, and the item changed, too.
    #[error("edited in Rhizome since the last import; delete the document to import it again")]
    Edited,
    /// The item was not changed since what is here was.
    #[error("a newer version was already imported; delete the document to import this one")]
    Older,
    /// The item was not changed since, and lacks attachments that it has here.
    #[error("already imported with attachments that this source lacks")]
    Poorer,
    /// The item may differ from its document only by a wrong guess of the encoding.
    #[error("imported before, and the encoding is uncertain; pass --encoding, or save as UTF-8")]
    UncertainEncoding,
    /// The source has the same item again, or a newer version of it.
    #[error("the source has another copy of this item that is at least as new")]
    Duplicate,
    /// It lacks details of an event that is already known.
    #[error("a reply, cancellation or partial copy does not replace the complete event")]
    Partial,
    /// An archive inside the source; it may be imported by itself.
    #[error("nested archive: import it separately")]
    NestedArchive,
    /// A reason specific to the format.
    #[error("{0}")]
    Unsupported(&'static str),
    /// A document that was not imported from this item has its id or UID.
    #[error("already exists in Rhizome; delete the document to import this copy")]
    Exists,
    /// The source also has the event that this message cancels.
    #[error("this cancellation is merged with its event")]
    MergedCancellation,
    /// An import does not change an event that the user created or edited.
    #[error("this event was cancelled, but was created or edited in Rhizome; cancel it there")]
    UnappliedCancellation,
}

impl Serialize for SkipReason {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// One line of a plan.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct PlannedItem {
    /// The item's name at its source.
    pub key: ItemKey,
    /// The name that it shares with others there, if it is called otherwise for that.
    #[serde(skip)]
    pub(crate) own: Option<String>,
    /// The calendar of an event whose file states none.
    #[serde(skip)]
    pub(crate) calendar: Option<String>,
    #[serde(skip)]
    pub(crate) cancellation: Option<Box<Cancellation>>,
    /// What will happen to it.
    pub action: Action,
    /// The file it is in.
    pub path: String,
    /// Which row of the file, counted from 0, where a file holds many items.
    pub row: Option<u64>,
    /// How many bytes of the source it stands for, attachments left out.
    pub bytes: u64,
}

impl PlannedItem {
    /// If the item only cancels its stored event, the fields to change in that event. The caller
    /// keeps the other stored fields, and ignores those of [`crate::Import::read_item`].
    pub fn stored_changes(&self, stored: impl FnOnce() -> Fields) -> Option<Fields> {
        self.cancellation.as_ref().filter(|it| it.keeps_stored).map(|it| it.changes(&stored()))
    }

    /// Why it is left out, for a report: one row of many is told by its document.
    #[must_use]
    pub fn skipped_for(&self, reason: &SkipReason) -> String {
        match (self.row, reason) {
            (Some(_), SkipReason::Edited | SkipReason::Older) => {
                format!("document {}: {reason}", self.key.document_id().as_str())
            }
            _ => reason.to_string(),
        }
    }
}

/// One document, ready to be written.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportedItem {
    /// The collection it belongs in.
    pub collection: String,
    /// Its id there.
    pub id: DocumentId,
    /// What it holds.
    pub fields: Fields,
    /// The files it carries; their bytes are read from the source under [`Attachment::path`].
    pub attachments: Vec<Attachment>,
    /// Where it came from.
    pub provenance: Provenance,
    /// What could not be taken over.
    pub losses: Vec<Loss>,
}

/// A file that belongs to an item.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Attachment {
    /// How the item's fields refer to it.
    pub id: AttachmentId,
    /// Where it is in the source.
    pub path: String,
    /// Its file name.
    pub name: String,
    /// Its media type.
    pub media_type: String,
    /// Its length.
    pub bytes: u64,
    /// Its SHA-256, to be compared when the bytes are read.
    #[serde(serialize_with = "hex")]
    pub sha256: [u8; 32],
    /// The content, if it is embedded in the item instead of being a file of the source.
    #[serde(skip)]
    pub embedded: Option<Vec<u8>>,
}

impl Attachment {
    /// Passes the content to `take` in chunks and returns its length.
    ///
    /// # Errors
    ///
    /// As [`Source::stream`].
    pub fn stream(
        &self,
        source: &dyn Source,
        take: &mut dyn FnMut(&[u8]),
    ) -> Result<u64, SourceError> {
        let Some(content) = &self.embedded else {
            return source.stream(&self.path, self.bytes, take);
        };
        content.chunks(64 << 10).for_each(take);
        Ok(self.bytes)
    }
}

fn hex<S: Serializer>(bytes: &[u8; 32], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&data_encoding::HEXLOWER.encode(bytes))
}

/// Where a document came from; with the batch, all that undoing an import needs.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Provenance {
    /// The kind of source.
    pub importer: Importer,
    /// The scope of its key.
    pub scope: String,
    /// The item's own name at its source.
    pub original_id: String,
    /// When it was made or last changed there, milliseconds since 1970.
    pub original_time_ms: Option<i64>,
    /// What [`crate::Plan`] compares the next time.
    pub content_hash: ContentHash,
}

impl Provenance {
    /// The value to store beside the document for the batch that wrote it.
    #[must_use]
    pub fn to_field(&self, batch: &str) -> Field {
        let time = self.original_time_ms.and_then(|time_ms| time_ms.checked_mul(1_000));
        let entries = [
            ("v", Field::Int(PROVENANCE_VERSION)),
            ("batch", Field::text(batch)),
            ("source", Field::text(self.importer.name())),
            ("scope", Field::text(&*self.scope)),
            ("originalId", Field::text(&*self.original_id)),
            ("originalTime", time.map_or(Field::Null, Field::TimestampMicros)),
            ("contentHash", Field::text(self.content_hash.to_string())),
        ];
        Field::Map(entries.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }
}

impl Known {
    /// Reads back what [`Provenance::to_field`] stored; none if it is something else.
    #[must_use]
    pub fn from_field(field: &Field) -> Option<Known> {
        let Field::Map(fields) = field else { return None };
        if fields.get("v") != Some(&Field::Int(PROVENANCE_VERSION)) {
            return None;
        }
        let content_hash = fields.get("contentHash")?.as_text()?.parse().ok()?;
        let batch = fields.get("batch")?.as_text()?.to_owned();
        Some(Known {
            content_hash,
            batch,
            since_ms: None,
            attachments: 0,
            outdated: Vec::new(),
            encoding: None,
        })
    }
}

/// Something that could not be taken over, although its item was.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Loss {
    /// The file it happened in.
    pub path: String,
    /// What happened.
    pub what: LossKind,
}

/// What could not be taken over.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum LossKind {
    /// The file is not UTF-8 and does not say what it is.
    #[error("not UTF-8: read as {encoding} (see --encoding)")]
    Encoding {
        /// The encoding that was assumed.
        encoding: &'static str,
    },
    /// As `Encoding`, but the guess is too uncertain to replace a stored document.
    #[error("not UTF-8: read as {encoding}, but {reason} (see --encoding)")]
    UncertainEncoding {
        /// The encoding that was assumed.
        encoding: &'static str,
        /// Why it may be wrong.
        reason: &'static str,
    },
    /// Some bytes stand for nothing in the file's encoding.
    #[error("some bytes are not {encoding} and were replaced")]
    Replaced {
        /// The file's encoding.
        encoding: &'static str,
    },
    /// The front matter is not valid YAML, or too large; it stays in the text.
    #[error("front matter is left in the text: {reason}")]
    FrontMatter {
        /// What the parser said.
        reason: String,
    },
    /// A file that the item refers to is not in the source.
    #[error("attachment not found: {target}")]
    AttachmentMissing {
        /// What the item calls it.
        target: String,
    },
    /// A file that the item refers to could not be read or is too large.
    #[error("attachment skipped: {target}: {reason}")]
    AttachmentLeftOut {
        /// What the item calls it.
        target: String,
        /// Why.
        reason: String,
    },
    /// A list was cut.
    #[error("only the first {max} entries of {list} were imported")]
    ListCut {
        /// The field.
        list: &'static str,
        /// How many were taken.
        max: usize,
    },
    /// A value nests too deeply and is kept as JSON text.
    #[error("{name} nests too deeply and is kept as text")]
    Nested {
        /// The field.
        name: String,
    },
    /// A field is of an unexpected kind and is kept among the properties.
    #[error("{name} has an unexpected type and is kept as a property")]
    Unexpected {
        /// The field.
        name: String,
    },
    /// A field had to be renamed.
    #[error("renamed {from:?} to {to:?}")]
    Renamed {
        /// The name at the source.
        from: String,
        /// The name in the document.
        to: String,
    },
    /// The input is ambiguous. The text names the interpretation and how to override it.
    #[error("{0}")]
    Assumed(String),
    /// A part of the item was not imported.
    #[error("not imported: {0}")]
    Omitted(String),
    /// A row has another number of cells than the header.
    #[error("row on line {line} has {cells} cells instead of {columns}")]
    Ragged {
        /// Where the row starts.
        line: u64,
        /// How many cells it has.
        cells: usize,
        /// How many the header has.
        columns: usize,
    },
    /// A quote is never closed, so all that follows is one cell.
    #[error("row on line {line} opens a quote and never closes it: the rest is one cell")]
    OpenQuote {
        /// Where the row starts.
        line: u64,
    },
    /// Text follows a closing quote: most likely one that was meant as a letter opened the cell.
    #[error("row on line {line} has a stray quote: it may include the following rows")]
    StrayQuote {
        /// Where the row starts.
        line: u64,
    },
    /// A row repeats another row's id and is named after its content instead.
    #[error("row on line {line} repeats an id and is identified by its content")]
    RepeatedId {
        /// Where the row starts.
        line: u64,
    },
}

impl LossKind {
    /// The encoding that was guessed, or that did not fit.
    pub(crate) const fn encoding(&self) -> Option<&'static str> {
        match self {
            Self::Encoding { encoding }
            | Self::UncertainEncoding { encoding, .. }
            | Self::Replaced { encoding } => Some(encoding),
            _ => None,
        }
    }
}

impl Serialize for LossKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Why one item cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ItemError {
    /// The source did not hand out its bytes.
    #[error("cannot read the file")]
    Source {
        /// What the source said.
        #[from]
        source: SourceError,
    },
    /// The source refuses the entry.
    #[error("refused")]
    Refused {
        /// Why.
        #[from]
        source: Refusal,
    },
    /// The text has NUL characters.
    #[error("not text: binary, or UTF-16 without a byte order mark")]
    Binary,
    /// The JSON does not parse.
    #[error("not valid JSON")]
    Json {
        /// What the parser said.
        #[from]
        source: serde_json::Error,
    },
    /// The table does not parse.
    #[error("not a readable table")]
    Csv {
        /// What the parser said.
        #[from]
        source: csv::Error,
    },
    /// The table has no header row.
    #[error("table is empty")]
    EmptyTable,
    /// A quote in the row that names the columns is never closed.
    #[error("the first line opens a quote and never closes it")]
    OpenHeader,
    /// It is another kind of text, of which rows would make nonsense.
    #[error("this is {what}, not a table")]
    NoTable {
        /// What it is.
        what: &'static str,
    },
    /// The table has more columns than are taken.
    #[error("table has more than {columns_max} columns")]
    TooManyColumns {
        /// The limit.
        columns_max: usize,
    },
    /// One cell is larger than is taken, which mostly means an unclosed quote.
    #[error("cell on line {line} is larger than {bytes_max} bytes: is a quote missing?")]
    CellTooLarge {
        /// Where the row starts.
        line: u64,
        /// The limit.
        bytes_max: usize,
    },
    /// The input violates its format, or an option does not apply to it.
    #[error("{0}")]
    Invalid(String),
    /// The input is valid, but is not imported.
    #[error("{0}")]
    Skipped(SkipReason),
    /// The file no longer holds what was planned.
    #[error("file changed during the import; run the import again")]
    Changed,
}

impl From<std::io::Error> for ItemError {
    fn from(source: std::io::Error) -> Self {
        SourceError::Read { source }.into()
    }
}

impl ItemError {
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::Invalid(message.into())
    }

    /// The message with all its causes, for a report.
    #[must_use]
    pub fn chain(&self) -> String {
        let mut text = self.to_string();
        let mut cause = std::error::Error::source(self);
        while let Some(error) = cause {
            text.push_str(": ");
            text.push_str(&error.to_string());
            cause = error.source();
        }
        text
    }
}

/// An item that could not be read after all.
#[derive(Debug, thiserror::Error)]
#[error("cannot import {path}")]
pub struct ItemFailure {
    /// The file it is in.
    pub path: String,
    /// Why.
    pub source: ItemError,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_becomes_the_same_document_every_time_and_scopes_keep_apart() {
        let key = |scope: &str, id: &str| ItemKey {
            importer: Importer::Markdown,
            scope: scope.to_owned(),
            original_id: id.to_owned(),
        };
        let id = key("", "a.md").document_id();
        assert_eq!(id, key("", "a.md").document_id());
        assert_eq!(id.as_str().len(), 20);
        assert_ne!(key("a", "b").document_id(), key("", "ab").document_id());
        assert_ne!(key("home", "a.md").document_id(), key("work", "a.md").document_id());
    }

    #[test]
    fn what_is_stored_beside_a_document_is_recognised_the_next_time() {
        let provenance = Provenance {
            importer: Importer::Keep,
            scope: String::new(),
            original_id: "1".to_owned(),
            original_time_ms: Some(5),
            content_hash: ContentHash([7; 32]),
        };
        let known = Known::from_field(&provenance.to_field("b1")).unwrap();
        let (content_hash, batch) = (ContentHash([7; 32]), "b1".to_owned());
        assert_eq!(
            known,
            Known {
                content_hash,
                batch,
                since_ms: None,
                attachments: 0,
                outdated: Vec::new(),
                encoding: None
            }
        );
        assert_eq!(Known::from_field(&Field::Null), None);
    }
}
