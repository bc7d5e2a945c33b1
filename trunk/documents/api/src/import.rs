//! Imports from other platforms: plan, apply, report, undo.

use crate::file::MendAnswer;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// The source format.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ImportKind {
    /// A folder or archive of Markdown or plain text notes.
    #[default]
    Markdown,
    /// Google Keep notes from Google Takeout.
    Keep,
    /// CSV or TSV tables.
    Csv,
    /// JSON arrays or JSON Lines.
    Json,
    /// Contacts in vCard files (.vcf).
    Contacts,
    /// Events and tasks in iCalendar files (.ics).
    Calendar,
    /// Browser bookmarks, exported as HTML.
    Bookmarks,
    /// Evernote notebooks (.enex).
    Evernote,
    /// A Notion export, as Markdown or HTML.
    Notion,
    /// A Roam Research graph, exported as JSON.
    Roam,
    /// Mail in mbox or .eml files.
    Mbox,
    /// Posts in a Mastodon archive.
    Mastodon,
    /// Posts in a Twitter (X) archive.
    Twitter,
    /// Google Takeout: photos, Drive, Keep, contacts, calendars, bookmarks and mail.
    Takeout,
    /// Detect the format. The plan and the batch name the detected kind.
    Auto,
}

impl ImportKind {
    /// All of them.
    pub const ALL: [Self; 15] = [
        Self::Markdown,
        Self::Keep,
        Self::Csv,
        Self::Json,
        Self::Contacts,
        Self::Calendar,
        Self::Bookmarks,
        Self::Evernote,
        Self::Notion,
        Self::Roam,
        Self::Mbox,
        Self::Mastodon,
        Self::Twitter,
        Self::Takeout,
        Self::Auto,
    ];

    /// The word for it, on the command line and where imports are noted.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Markdown => "markdown",
            Self::Keep => "keep",
            Self::Csv => "csv",
            Self::Json => "json",
            Self::Contacts => "contacts",
            Self::Calendar => "calendar",
            Self::Bookmarks => "bookmarks",
            Self::Evernote => "evernote",
            Self::Notion => "notion",
            Self::Roam => "roam",
            Self::Mbox => "mbox",
            Self::Mastodon => "mastodon",
            Self::Twitter => "twitter",
            Self::Takeout => "takeout",
            Self::Auto => "auto",
        }
    }
}

/// Overrides for what an import would otherwise detect.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ImportOptions {
    /// The encoding of text and zip entry names that are not UTF-8, such as `shift_jis`.
    #[serde(default)]
    pub encoding: Option<String>,
    /// The line with a table's column names, counted from 1; 0 if there is none.
    #[serde(default)]
    pub header_row: Option<u64>,
    /// The character between a table's cells, or `tab`.
    #[serde(default)]
    pub separator: Option<String>,
    /// Column types, by column name.
    #[serde(default)]
    pub column_types: BTreeMap<String, ColumnType>,
    /// How to read dates such as `01/02/2024`.
    #[serde(default)]
    pub date_order: Option<DateOrder>,
    /// The column or JSON field that identifies rows.
    #[serde(default)]
    pub id_column: Option<String>,
    /// The synced folder for a Takeout's photos. Defaults to `Photos`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub photos_folder: Option<String>,
    /// The synced folder for a Takeout's Drive files. Defaults to `Drive`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drive_folder: Option<String>,
}

/// The type of a table column.
#[derive(Clone, Copy, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ColumnType {
    /// Text, as written.
    Text,
    /// Numbers such as `1,234.5`.
    Number,
    /// Numbers such as `1.234,5`.
    DecimalComma,
    /// `true` or `false`, `yes` or `no`, `1` or `0`.
    Boolean,
    /// Dates, with or without a time.
    Date,
}

/// The order of day, month and year in a numeric date.
#[derive(Clone, Copy, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DateOrder {
    /// Day first.
    Dmy,
    /// Month first.
    Mdy,
    /// Year first.
    Ymd,
}

/// Previews an import.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PlanRequest {
    /// The format of the source.
    pub kind: ImportKind,
    /// The absolute path of the source on the pod's computer.
    pub path: String,
    /// The target collection. The default depends on the format.
    #[serde(default)]
    pub collection: Option<String>,
    /// Overrides for ambiguous input, such as the header row or the encoding.
    #[serde(default)]
    pub options: ImportOptions,
}

/// The import preview.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PlanAnswer {
    /// The source format.
    pub kind: ImportKind,
    /// The source path.
    pub path: String,
    /// The target collection.
    pub collection: String,
    /// Number of new documents.
    pub new: u64,
    /// Number of updated documents.
    pub updated: u64,
    /// Number of unchanged documents.
    pub unchanged: u64,
    /// Number of attachments.
    pub attachments: u64,
    /// Total size of documents and attachments, in bytes.
    pub bytes: u64,
    /// The first few documents.
    pub sample: Vec<SampleDocument>,
    /// Warnings: omitted content, and guesses about ambiguous input.
    pub losses: Vec<Loss>,
    /// Unreadable items, with reasons.
    pub failed: Vec<Item>,
    /// Skipped items, with reasons.
    #[serde(default)]
    pub skipped: Vec<Item>,
    /// Counts of items beyond the limit of 1,000 per list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlisted: Option<Unlisted>,
    /// Number of previously imported documents that are no longer in the source. They are kept.
    #[serde(default)]
    pub gone: u64,
    /// The detected format, if nothing in the source has the requested one.
    #[serde(default)]
    pub other_kind: Option<ImportKind>,
    /// A Takeout's photos and Drive files. The counts above include them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takeout: Option<TakeoutReport>,
}

/// The photos and Drive files of a Takeout.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TakeoutReport {
    /// The names of the archives that were read together.
    pub archives: Vec<String>,
    /// Google Photos, if the source has it.
    #[serde(default)]
    pub photos: Option<TakeoutFolder>,
    /// Google Drive, if the source has it.
    #[serde(default)]
    pub drive: Option<TakeoutFolder>,
}

/// Accounts for every file of one Google product: `found` is the sum of the next seven counts.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TakeoutFolder {
    /// The name of the synced folder.
    pub folder: String,
    /// Number of files in the source.
    pub found: u64,
    /// Number of new files.
    pub stored: u64,
    /// Number of earlier undated photos that moved to their month.
    pub moved: u64,
    /// Number of files that the folder already had.
    pub unchanged: u64,
    /// Number of further copies in the source, such as those in albums.
    pub duplicates: u64,
    /// Number of JSON files that describe a photo or an album.
    pub metadata: u64,
    /// Number of system files and other JSON files. They are listed in `skipped`.
    pub skipped: u64,
    /// Number of files that were not imported. They are listed in `failed`.
    pub failed: u64,
    /// Number of distinct photos without a capture date.
    pub undated: u64,
    /// Number of albums in the source.
    pub albums: u64,
}

/// Counts of items beyond the limit of 1,000 per list.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Unlisted {
    /// Number of skipped items.
    pub skipped: u64,
    /// Number of unreadable items.
    pub failed: u64,
}

/// A preview of one document.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SampleDocument {
    /// The document path.
    pub path: String,
    /// The path within the source.
    pub source: String,
    /// Its fields, truncated, with placeholders for attachments.
    pub fields: Value,
}

/// A warning.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Loss {
    /// A description of the data.
    pub what: String,
    /// How often it occurs.
    pub count: u64,
    /// Where it occurs first.
    #[serde(default)]
    pub path: String,
}

/// A source item that was not imported.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Item {
    /// The path within the source.
    pub path: String,
    /// The reason.
    pub reason: String,
}

/// Runs an import.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ApplyRequest {
    /// The source format.
    pub kind: ImportKind,
    /// The absolute source path on the pod's computer.
    pub path: String,
    /// The target collection. The default depends on the format.
    #[serde(default)]
    pub collection: Option<String>,
    /// The name of an interrupted batch to resume. Generated if omitted.
    #[serde(default)]
    pub batch: Option<String>,
    /// Overrides for ambiguous input, such as the header row or the encoding.
    #[serde(default)]
    pub options: ImportOptions,
}

/// Progress of an import.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum ApplyEvent {
    /// The source is being scanned.
    Planning {
        /// Number of items scanned.
        done: u64,
        /// Number of bytes scanned.
        bytes: u64,
    },
    /// The name of the batch, before anything is written.
    Started {
        /// For `import undo`.
        batch: String,
    },
    /// Items are being imported.
    Progress {
        /// How many items are done.
        done: u64,
        /// Total number of items.
        total: u64,
        /// How many bytes were written.
        bytes: u64,
        /// Estimated time remaining, once known.
        #[serde(default)]
        eta_ms: Option<u64>,
    },
}

/// The import result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ApplyAnswer {
    /// The name of the batch.
    pub batch: String,
    /// The target collection.
    pub collection: String,
    /// Number of new documents.
    pub imported: u64,
    /// Number of updated documents.
    pub updated: u64,
    /// Number of unchanged documents.
    pub unchanged: u64,
    /// Number of attachments.
    pub attachments: u64,
    /// Skipped items, with reasons.
    pub skipped: Vec<Item>,
    /// Unreadable items, with reasons.
    pub failed: Vec<Item>,
    /// Warnings: omitted content, and guesses about ambiguous input.
    #[serde(default)]
    pub losses: Vec<Loss>,
    /// Total size of documents and attachments, in bytes.
    pub bytes: u64,
    /// Duration, in milliseconds.
    pub took_ms: u64,
    /// Counts of items beyond the limit of 1,000 per list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlisted: Option<Unlisted>,
    /// Number of previously imported documents that are no longer in the source. They are kept.
    #[serde(default)]
    pub gone: u64,
    /// The detected format, if nothing in the source has the requested one.
    #[serde(default)]
    pub other_kind: Option<ImportKind>,
    /// Missing attachments restored from the source files, if any were missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mended: Option<MendAnswer>,
    /// A Takeout's photos and Drive files. The counts above include them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takeout: Option<TakeoutReport>,
}

/// Undoes an import.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UndoRequest {
    /// The name of the batch.
    pub batch: String,
    /// Report the effects without changing anything.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

/// The result of undoing an import.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UndoAnswer {
    /// The name of the batch.
    pub batch: String,
    /// How many documents were deleted.
    pub removed: u64,
    /// Number of documents restored to their previous content.
    pub restored: u64,
    /// Documents kept because they changed after the import.
    pub kept: Vec<Item>,
    /// How many more were kept than are listed.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub kept_unlisted: u64,
    /// Number of files moved to the trash of their synced folder.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub files_removed: u64,
}

/// The imports so far.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// Newest first.
    pub batches: Vec<Batch>,
}

/// One import.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Batch {
    /// Its name.
    pub id: String,
    /// The source format.
    pub kind: ImportKind,
    /// The source path.
    pub path: String,
    /// Import time, in Unix milliseconds.
    pub at_ms: u64,
    /// Number of new documents.
    pub imported: u64,
    /// Number of updated documents.
    pub updated: u64,
    /// How many items failed.
    pub failed: u64,
    /// Whether the import finished.
    pub finished: bool,
    /// Whether the import was undone.
    pub undone: bool,
    /// The name of the importing device. Empty if unknown.
    #[serde(default)]
    pub device: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_is_listed_and_called_as_it_travels() {
        let travels = |kind| serde_json::to_value(kind).unwrap();
        assert!(ImportKind::ALL.iter().all(|kind| travels(*kind) == kind.name()));
        let schema = serde_json::to_value(schemars::schema_for!(ImportKind)).unwrap();
        let listed = schema["oneOf"].as_array().unwrap().len();
        assert_eq!(listed, ImportKind::ALL.len());
    }
}
