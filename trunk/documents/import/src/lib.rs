//! Archives of other platforms, read into documents; and documents as notes and tables again.
//!
//! An import has two phases. [`Import::survey`] looks at everything, and [`Survey::plan`] says what
//! would happen to each item; [`Import::read_item`] then reads one planned item at a time, so that
//! the caller can show progress, stop between two items, and start again later without doing
//! anything twice.
//!
//! What a document looks like as a file stands beside the code that reads it: [`note_text`] and
//! [`TableWriter`].
//!
//! This crate decides and parses. It never opens a file: bytes come through [`Source`], which has a
//! twin in memory and one over zip archives here. `rhizome-importing` provides one over folders. It
//! also stores documents and attachments, names batches and undoes them, and finds all it needs in
//! [`Provenance`].

mod bookmarks;
mod calendar;
mod cancellation;
pub mod capture_date;
mod contacts;
mod content_lines;
mod copies;
mod csv_table;
mod detect;
mod earlier;
mod evernote;
#[cfg(test)]
mod fold;
mod google_keep;
mod html;
mod import;
mod importer;
mod item;
mod json;
mod layout;
mod library;
mod maildir;
mod markdown;
mod mastodon;
mod mbox;
mod media;
mod misread;
mod names;
mod notion;
mod options;
mod path;
mod plan;
mod records;
mod report;
mod resource;
mod revision;
mod roam;
pub mod served;
mod source;
mod survey;
mod takeout;
mod text;
mod time;
mod twins;
mod twitter;
mod unpacked;
mod unsupported;
mod value;
mod vcard_version;
mod zip_source;

use rhizome_lines::field;

pub use bookmarks::bookmarks_html;
pub use calendar::with_settings;
pub use calendar::{CalendarWriter, Component, LocalTime, Property, TimeZones, define_zones};
pub use contacts::vcard_text;
pub use csv_table::{CELL_BYTES_MAX, COLUMNS_MAX, CSV_BYTES_MAX, TableWriter, split_sheet};
pub use detect::detect;
pub use earlier::{Columns, Earlier, Place, body_hash};
pub use field::{AttachmentId, ContentHash, FIELD_DEPTH_MAX, Field, Fields, content_hash};
pub use google_keep::{ITEM_IN_BODY, KEEP_BYTES_MAX};
pub use import::{Import, OpenError};
pub use importer::Importer;
pub use item::{
    Action, Attachment, DocumentId, ImportedItem, ItemError, ItemFailure, ItemKey, Known, Loss,
    LossKind, PlannedItem, Provenance, SkipReason,
};
pub use json::JsonElements;
pub use layout::{Column, Layout};
pub use markdown::{
    Embeds, NOTE_BYTES_MAX, VaultFiles, note_fields, note_name, note_path, note_text,
};
pub use mbox::MailKey;
pub use names::{disk_name, disk_path};
pub use options::{ATTACHMENT_BYTES_MAX, ColumnType, DateOrder, Options};
pub use plan::{ITEMS_MAX, Plan, PlanError, Progress, Sample, Totals, eta_ms};
pub use records::{FILE_BYTES_MAX, RECORD_BYTES_MAX};
pub use report::{REPORT_LINES_MAX, Report, ReportLine};
pub use resource::{Resource, ResourceError, read_icalendar, read_vcard};
pub use revision::{Existing, Revision};
pub use source::{Entry, Listed, MemorySource, Refusal, Source, SourceError};
pub use survey::Survey;
pub use takeout::{FileFolders, Product, names_photos};
pub use unpacked::{Unpacked, is_zip_of_parts};
pub use unsupported::{is_zipped_document, undetected_cause};
pub use value::{MissingAttachment, preview_value, stored_value};
pub use vcard_version::{VcardVersion, convert_vcard};
pub use zip_source::{
    ZIP_ENTRIES_MAX, ZIP_RATIO_MAX, ZIP_RATIO_SLACK_BYTES, ZipOpenError, ZipSource,
};
