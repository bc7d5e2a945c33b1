//! One import under way: a source, an importer, and what is remembered between its items.

use encoding_rs::Encoding;

use crate::csv_table::{self, Table};
use crate::field::{ContentHash, Field, Fields, content_hash};
use crate::importer::Importer;
use crate::item::{
    Attachment, ImportedItem, ItemError, ItemFailure, ItemKey, Loss, LossKind, PlannedItem,
    Provenance, SkipReason,
};
use crate::library::{ENTRIES_MAX, Library, Reference};
use crate::names::cut;
use crate::options::Options;
use crate::path::file_name;
use crate::records::{self, RecordCursor};
use crate::revision::Revision;
use crate::source::{Source, SourceError};
use crate::time::parse_informal;
use crate::{google_keep, markdown, notion};

/// Why an import cannot begin.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The source could not be listed.
    #[error("cannot list the source")]
    Source {
        /// What the source said.
        #[from]
        source: SourceError,
    },
    /// The source lists more entries than are taken.
    #[error("source has more than {entries_max} entries")]
    TooManyEntries {
        /// The limit.
        entries_max: usize,
    },
    /// The stated encoding does not exist.
    #[error("unknown encoding {label:?}: use a name such as windows-1252, gbk or shift_jis")]
    Encoding {
        /// What was stated.
        label: String,
    },
    /// The requested separator is not usable.
    #[error("cannot use {separator:?} as separator: use an ASCII character other than a quote")]
    Separator {
        /// The requested separator.
        separator: char,
    },
}

/// An import under way. It remembers the listing, the hashes of attachments and the table it last
/// read, so that planning and then reading every item touches nothing more often than it must.
pub struct Import<'s> {
    pub(crate) importer: Importer,
    pub(crate) options: Options,
    pub(crate) library: Library,
    pub(crate) source: &'s dyn Source,
    pub(crate) encoding: Option<&'static Encoding>,
    table: Option<Table>,
    cursor: Option<RecordCursor<'s>>,
}

/// What an importer needs to read one item.
pub(crate) struct Origin<'a> {
    pub(crate) source: &'a dyn Source,
    pub(crate) options: &'a Options,
    pub(crate) encoding: Option<&'static Encoding>,
    pub(crate) library: &'a mut Library,
}

impl Origin<'_> {
    /// Adds the referenced file to the draft's `attachments` and returns its index there, or
    /// reports why it cannot.
    pub(crate) fn attach(&mut self, reference: &Reference<'_>, draft: &mut Draft) -> Option<usize> {
        let attached = self.library.attach(self.source, self.options, reference, draft);
        let field = attached.map_err(|loss| draft.losses.push(loss)).ok()??;
        draft.push("attachments", field);
        Some(draft.attachment_count() - 1)
    }
}

impl<'s> Import<'s> {
    /// Lists `source` and gets ready to plan.
    ///
    /// # Errors
    ///
    /// When the source cannot be listed, or an option makes no sense.
    pub fn open(
        source: &'s dyn Source,
        importer: Importer,
        options: Options,
    ) -> Result<Import<'s>, OpenError> {
        let encoding = options.check()?;
        let library = Library::list(source)?;
        if library.overfull {
            return Err(OpenError::TooManyEntries { entries_max: ENTRIES_MAX });
        }
        Ok(Import { importer, options, library, source, encoding, table: None, cursor: None })
    }

    /// Reads one planned item.
    ///
    /// # Errors
    ///
    /// When the item is broken, or no longer what it was when it was planned. The import goes on
    /// with the next one.
    pub fn read_item(&mut self, item: &PlannedItem) -> Result<ImportedItem, ItemFailure> {
        let draft = self.draft(item.key.importer, &item.path, item.row);
        let draft =
            draft.and_then(
                |draft| if names(&draft, item) { Ok(draft) } else { Err(ItemError::Changed) },
            );
        match draft {
            Ok(mut draft) => {
                let calendar = item.calendar.clone().map(Field::Text);
                draft.unhashed.extend(calendar.map(|name| ("calendar".to_owned(), name)));
                if let Some(cancellation) = &item.cancellation {
                    draft.unhashed.extend(cancellation.changes(&draft.fields));
                }
                Ok(draft.finish(&item.key, &item.path))
            }
            Err(source) => Err(ItemFailure { path: item.path.clone(), source }),
        }
    }

    /// Reads the item at `path`, or item number `row` of that file.
    pub(crate) fn draft(
        &mut self,
        format: Importer,
        path: &str,
        row: Option<u64>,
    ) -> Result<Draft, ItemError> {
        match (format, row) {
            (Importer::Markdown, _) => markdown::read(&mut self.origin(), path),
            (Importer::Notion, _) => notion::read(&mut self.origin(), path),
            (Importer::Keep, _) => google_keep::read(&mut self.origin(), path)?
                .ok_or(ItemError::Skipped(SkipReason::NotKeep)),
            (Importer::Csv, _) => self.table(path)?.draft(row.unwrap_or(0)),
            (_, None) => Err(ItemError::Changed),
            (_, Some(row)) => {
                let record = self.record(format, path, row)?.ok_or(ItemError::Changed)?;
                record.convert(&mut self.origin())
            }
        }
    }

    /// Record number `row` of a file. Reading in ascending order takes one pass over the file.
    pub(crate) fn record(
        &mut self,
        format: Importer,
        path: &str,
        row: u64,
    ) -> Result<Option<records::Record>, ItemError> {
        let cursor = match self.cursor.take().filter(|cursor| cursor.can_reach(path, row)) {
            Some(cursor) => cursor,
            None => {
                let file = records::Input {
                    source: self.source,
                    path: path.to_owned(),
                    encoding: self.encoding,
                };
                RecordCursor::open(format, &file)?
            }
        };
        Ok(self.cursor.insert(cursor).advance_to(row))
    }

    /// The table at `path`, read once.
    pub(crate) fn table(&mut self, path: &str) -> Result<&mut Table, ItemError> {
        let table = match self.table.take().filter(|table| table.path() == path) {
            Some(table) => table,
            None => csv_table::load(&mut self.origin(), path)?,
        };
        Ok(self.table.insert(table))
    }

    /// Reads files in `encoding` from now on, and returns the previous one.
    pub(crate) fn replace_encoding(
        &mut self,
        encoding: Option<&'static Encoding>,
    ) -> Option<&'static Encoding> {
        (self.table, self.cursor) = (None, None);
        std::mem::replace(&mut self.encoding, encoding)
    }

    pub(crate) fn origin(&mut self) -> Origin<'_> {
        Origin {
            source: self.source,
            options: &self.options,
            encoding: self.encoding,
            library: &mut self.library,
        }
    }
}

/// Whether `draft` is what was planned as `item`.
fn names(draft: &Draft, item: &PlannedItem) -> bool {
    draft.original_id == *item.own.as_ref().unwrap_or(&item.key.original_id)
}

/// How an earlier release identified an item. Matching on it prevents duplicates after an upgrade.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Former {
    /// Its original id, if that differs.
    pub(crate) name: Option<String>,
    /// The content hash of a row, or the body hash of a note.
    pub(crate) hash: ContentHash,
}

/// A document before it has its id.
pub(crate) struct Draft {
    pub(crate) collection: String,
    pub(crate) original_id: String,
    /// What it is called after if others have that name, too; none if none can.
    pub(crate) twin: Option<String>,
    /// Whether unrelated items in other files may have the same `original_id`.
    pub(crate) has_weak_id: bool,
    /// Whether the source marks it as deleted.
    pub(crate) is_deleted: bool,
    pub(crate) former: Option<Box<Former>>,
    /// The original ids of documents that an earlier release wrongly made from this item.
    pub(crate) replaces: Vec<String>,
    /// If set, several copies of the item in one source become one document.
    pub(crate) revision: Option<Box<Revision>>,
    pub(crate) fields: Fields,
    pub(crate) attachments: Vec<Attachment>,
    pub(crate) losses: Vec<LossKind>,
    pub(crate) original_time_ms: Option<i64>,
    /// When it was last changed at its source, if it says so itself.
    pub(crate) changed_ms: Option<i64>,
    unhashed: Fields,
}

impl Draft {
    pub(crate) fn new(collection: impl Into<String>, original_id: String) -> Draft {
        Draft {
            collection: collection.into(),
            original_id,
            twin: None,
            has_weak_id: false,
            is_deleted: false,
            former: None,
            replaces: Vec::new(),
            revision: None,
            fields: Fields::new(),
            attachments: Vec::new(),
            losses: Vec::new(),
            original_time_ms: None,
            changed_ms: None,
            unhashed: Fields::new(),
        }
    }

    /// A draft for the record `id` in the file at `path`. The id is prefixed with the format,
    /// because one Takeout import holds several.
    pub(crate) fn record(format: Importer, path: &str, id: &str) -> Draft {
        let mut draft = Draft::new(format.collection(path), format!("{format}:{id}"));
        draft.twin = Some(format!("{}/{}", draft.original_id, file_name(path)));
        draft
    }

    /// Notes what an earlier release made of this item, so that importing it again corrects that
    /// document and adds no second one.
    pub(crate) fn corrects(&mut self, old: &Draft) {
        let name = Some(old.original_id.clone()).filter(|name| *name != self.original_id);
        let hash = content_hash(&old.collection, &old.fields);
        self.former = Some(Box::new(Former { name, hash }));
    }

    pub(crate) fn set(&mut self, name: &str, field: Field) {
        self.fields.insert(name.to_owned(), field);
    }

    /// Appends to the list `name`.
    pub(crate) fn push(&mut self, name: &str, field: Field) {
        match self.fields.get_mut(name) {
            Some(Field::List(items)) => items.push(field),
            _ => self.set(name, Field::List(vec![field])),
        }
    }

    /// Sets a text field, unless the text is missing or blank.
    pub(crate) fn optional(&mut self, name: &str, text: Option<&str>) {
        if let Some(text) = text.map(str::trim).filter(|text| !text.is_empty()) {
            self.text(name, text);
        }
    }

    /// Parses a date, and reports one that is not recognized.
    pub(crate) fn date(&mut self, text: Option<&str>) -> Option<i64> {
        let text = text.filter(|text| !text.trim().is_empty())?;
        let report = |error| LossKind::Omitted(format!("{:?}, which {error}", cut(text, 60)));
        parse_informal(text, None).map_err(|error| self.losses.push(report(error))).ok()
    }

    /// Sets `createdAt`, `modifiedAt` and the times that provenance and planning use.
    pub(crate) fn times(&mut self, created: Option<i64>, modified: Option<i64>) {
        self.time("createdAt", created);
        self.time("modifiedAt", modified);
        self.original_time_ms = created.or(modified).map(|micros| micros / 1_000);
        self.changed_ms = modified.or(created).map(|micros| micros / 1_000);
    }

    pub(crate) fn text(&mut self, name: &str, text: impl Into<String>) {
        self.fields.insert(name.to_owned(), Field::Text(text.into()));
    }

    /// A list of texts, each once, in order; nothing when there are none.
    pub(crate) fn texts(&mut self, name: &str, texts: Vec<String>) {
        let mut seen = std::collections::BTreeSet::new();
        let unique: Vec<Field> =
            texts.into_iter().filter(|text| seen.insert(text.clone())).map(Field::Text).collect();
        if !unique.is_empty() {
            self.fields.insert(name.to_owned(), Field::List(unique));
        }
    }

    pub(crate) fn time(&mut self, name: &str, micros: Option<i64>) {
        if let Some(micros) = micros {
            self.fields.insert(name.to_owned(), Field::TimestampMicros(micros));
        }
    }

    /// A time that does not count when two imports are compared.
    pub(crate) fn unhashed_time(&mut self, name: &str, micros: Option<i64>) {
        if let Some(micros) = micros {
            self.unhashed.insert(name.to_owned(), Field::TimestampMicros(micros));
        }
    }

    /// Sets a field that is stored as `field`, but counts as it was set before for the hash.
    pub(crate) fn unhashed(&mut self, name: &str, field: Field) {
        self.unhashed.insert(name.to_owned(), field);
    }

    pub(crate) fn finish(self, key: &ItemKey, path: &str) -> ImportedItem {
        let content_hash = content_hash(&self.collection, &self.fields);
        let mut fields = self.fields;
        fields.extend(self.unhashed);
        let loss = |what| Loss { path: path.to_owned(), what };
        ImportedItem {
            collection: self.collection,
            id: key.document_id(),
            fields,
            attachments: self.attachments,
            provenance: Provenance {
                importer: key.importer,
                scope: key.scope.clone(),
                original_id: key.original_id.clone(),
                original_time_ms: self.original_time_ms,
                content_hash,
            },
            losses: self.losses.into_iter().map(loss).collect(),
        }
    }
}
