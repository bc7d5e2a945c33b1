//! What the verbs of `rhizome data` take.

use crate::{format, parse};
use clap::{Args, Subcommand, ValueEnum};
use rhizome_api::data::OrderBy;
use rhizome_api::select::{Condition, Selection};
use rhizome_api::{
    DataDelete, DataExport, DataFetchHistory, DataGet, DataHash, DataHistory, DataLs, DataQuery,
    DataRestore, DataSearch, DataSet, DataSettle, DataUndelete, DataUpdate, DataWatch, Durability,
    FileSave, Method, TextEdit,
};
use std::path::PathBuf;
use std::time::Duration;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome data set todos/1 text=\"oat milk\" done=false
  rhizome data update todos/1 done=true --increment edits=1
  rhizome data edit notes/1 body
  rhizome data query todos --where 'done == false' --order text
  rhizome data search oat milk
  rhizome data undelete todos --since 1h
  rhizome data export > documents.jsonl
  rhizome data import documents.jsonl
";

/// The verbs of `data`.
#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// List collections, or the documents in a collection.
    Ls(LsArgs),
    /// Print a document.
    Get(GetArgs),
    /// Create or replace a document, or merge fields into it.
    Set(SetArgs),
    /// Update fields of an existing document.
    Update(UpdateArgs),
    /// Edit a text field in your editor, merging concurrent edits.
    Edit(EditArgs),
    /// Delete a document, keeping its history.
    Delete(DeleteArgs),
    /// Query a collection.
    Query(QueryArgs),
    /// Search document text.
    Search(SearchArgs),
    /// Print a document or query result, then stream its changes.
    Watch(WatchArgs),
    /// Show a document's change history.
    History(HistoryArgs),
    /// Restore an earlier version of a document.
    Restore(RestoreArgs),
    /// Restore deleted documents in bulk.
    Undelete(super::deleted::UndeleteArgs),
    /// Download older history from your cloud peer or another device.
    FetchHistory,
    /// Print all documents as JSON Lines, in canonical order.
    Export(ExportArgs),
    /// Import documents from JSON Lines, keeping existing ones.
    Import(ImportArgs),
    /// Save attachments to a folder.
    Files(FilesArgs),
    /// Wait until all writes reach a durability level.
    Settle(SettleArgs),
    /// Print hashes for comparing this device with another.
    Hash,
}

impl DataCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Ls(_) => DataLs::NAME,
            Self::Get(_) => DataGet::NAME,
            Self::Set(_) => DataSet::NAME,
            Self::Update(_) => DataUpdate::NAME,
            Self::Edit(_) => TextEdit::NAME,
            Self::Delete(_) => DataDelete::NAME,
            Self::Query(_) => DataQuery::NAME,
            Self::Search(_) => DataSearch::NAME,
            Self::Watch(_) => DataWatch::NAME,
            Self::History(_) => DataHistory::NAME,
            Self::Restore(_) => DataRestore::NAME,
            Self::Undelete(_) => DataUndelete::NAME,
            Self::FetchHistory => DataFetchHistory::NAME,
            Self::Export(_) => DataExport::NAME,
            Self::Import(_) => super::import::NAME,
            Self::Files(_) => FileSave::NAME,
            Self::Settle(_) => DataSettle::NAME,
            Self::Hash => DataHash::NAME,
        }
    }
}

/// Flags of `data files`.
#[derive(Args, Debug)]
pub(crate) struct FilesArgs {
    /// A document or a collection [default: all].
    pub(crate) path: Option<String>,
    /// Output folder, created if needed; existing files are kept.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) to: PathBuf,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Whose documents.
#[derive(Args, Debug)]
pub(crate) struct AppFlag {
    /// App that owns the documents [default: the pod's own app].
    #[arg(long, value_name = "APP")]
    pub(crate) app: Option<String>,
}

/// How far a write waits.
#[derive(Args, Debug)]
pub(crate) struct WriteFlags {
    /// Wait for this durability level [default: local].
    #[arg(long, value_enum, value_name = "LEVEL")]
    pub(crate) wait: Option<LevelArg>,
    /// Timeout, such as 500ms, 30s or 2m; a bare number means seconds [default: 10s].
    #[arg(long, value_parser = format::read_span, requires = "wait", value_name = "TIME")]
    pub(crate) timeout: Option<Duration>,
}

/// How far something has travelled, as it is typed.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum LevelArg {
    /// Saved on this device's disk.
    Local,
    /// Also stored on another device or cloud peer.
    Copied,
    /// Committed by a majority of voters.
    #[value(alias = "committed")]
    Confirmed,
    /// Included in a pinned checkpoint.
    Pinned,
}

impl From<LevelArg> for Durability {
    fn from(level: LevelArg) -> Self {
        match level {
            LevelArg::Local => Self::Local,
            LevelArg::Copied => Self::Copied,
            LevelArg::Confirmed => Self::Committed,
            LevelArg::Pinned => Self::Pinned,
        }
    }
}

/// Flags of `data edit`.
#[derive(Args, Debug)]
pub(crate) struct EditArgs {
    /// Document path.
    pub(crate) path: String,
    /// Text field to edit; created if missing.
    pub(crate) field: String,
    /// Read the new text from a file, or - for standard input, instead of opening `$EDITOR`.
    #[arg(long, value_name = "FILE")]
    pub(crate) from: Option<PathBuf>,
    /// Version that the file is based on; later edits are merged [default: the latest].
    #[arg(long, value_name = "VERSION", requires = "from")]
    pub(crate) base: Option<String>,
    #[command(flatten)]
    pub(crate) app: AppFlag,
    #[command(flatten)]
    pub(crate) write: WriteFlags,
}

/// Flags of `data ls`.
#[derive(Args, Debug)]
pub(crate) struct LsArgs {
    /// Collection to list; omit to list the collections.
    pub(crate) collection: Option<String>,
    /// Maximum number of documents.
    #[arg(long, value_name = "COUNT")]
    pub(crate) limit: Option<u64>,
    /// Start after this path; with --deleted, after the cursor that the previous page printed.
    #[arg(long, value_name = "PATH")]
    pub(crate) after: Option<String>,
    /// List deleted documents with their last contents, newest first.
    #[arg(long)]
    pub(crate) deleted: bool,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data get`.
#[derive(Args, Debug)]
pub(crate) struct GetArgs {
    /// Document path, such as todos/1.
    pub(crate) path: String,
    /// Read only confirmed changes.
    #[arg(long, alias = "committed")]
    pub(crate) confirmed: bool,
    /// Read the latest version confirmed on any device; requires a quorum of voters.
    #[arg(long, conflicts_with = "confirmed")]
    pub(crate) latest: bool,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data set`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome data set todos/1 text=milk done=false
  rhizome data set todos/1 '{\"text\":\"milk\",\"tags\":[\"shop\"]}'
  rhizome data set todos/1 --from todo.json --merge --wait confirmed
")]
pub(crate) struct SetArgs {
    /// Document path.
    pub(crate) path: String,
    /// FIELD=VALUE pairs, or one JSON object. A value that is not valid JSON is stored as a string.
    /// Dots are part of the field name; use `data update` for nested fields.
    #[arg(value_name = "FIELD=VALUE")]
    pub(crate) fields: Vec<String>,
    /// Read a JSON object from a file, or - for standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "fields")]
    pub(crate) from: Option<PathBuf>,
    /// Keep existing fields that are not given.
    #[arg(long)]
    pub(crate) merge: bool,
    #[command(flatten)]
    pub(crate) write: WriteFlags,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data update`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome data update todos/1 done=true
  rhizome data update todos/1 --increment edits=1 --union tags=shop --server-time seen
")]
pub(crate) struct UpdateArgs {
    /// Document path.
    pub(crate) path: String,
    /// FIELD=VALUE; FIELD may be a path such as address.city.
    #[arg(value_name = "FIELD=VALUE")]
    pub(crate) fields: Vec<String>,
    /// Add a number to a field.
    #[arg(long, value_name = "FIELD=NUMBER")]
    pub(crate) increment: Vec<String>,
    /// Add values to an array unless already present.
    #[arg(long, value_name = "FIELD=VALUE")]
    pub(crate) union: Vec<String>,
    /// Remove values from an array.
    #[arg(long, value_name = "FIELD=VALUE")]
    pub(crate) remove: Vec<String>,
    /// Delete a field.
    #[arg(long, value_name = "FIELD")]
    pub(crate) delete: Vec<String>,
    /// Set a field to the time of the write.
    #[arg(long, value_name = "FIELD")]
    pub(crate) server_time: Vec<String>,
    #[command(flatten)]
    pub(crate) write: WriteFlags,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data delete`.
#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    /// Document path.
    pub(crate) path: String,
    #[command(flatten)]
    pub(crate) write: WriteFlags,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Which documents of a collection.
#[derive(Args, Debug)]
pub(crate) struct SelectArgs {
    /// Filter by FIELD OP VALUE (repeatable; all must match). Put field names with spaces in
    /// backticks. 5 is a number, "5" a string and 2024-01-31 a date.
    #[arg(long = "where", value_name = "CONDITION", value_parser = parse::condition)]
    conditions: Vec<Condition>,
    /// Like --where, but only one must match (repeatable). With <, > or !=, documents that lack
    /// that field are excluded.
    #[arg(long = "any", value_name = "CONDITION", value_parser = parse::alternative)]
    any: Vec<Condition>,
    /// Sort by FIELD or FIELD:desc (repeatable; primary key first).
    #[arg(long, value_name = "FIELD", value_parser = parse::order)]
    order: Vec<OrderBy>,
    /// Maximum number of documents.
    #[arg(long, value_name = "COUNT")]
    limit: Option<u64>,
    /// Return the last results instead of the first.
    #[arg(long, requires = "limit", requires = "order")]
    last: bool,
    /// Query all collections with this name, at any depth.
    #[arg(long)]
    group: bool,
}

impl SelectArgs {
    /// What the pod is asked for.
    pub(crate) fn into_selection(self) -> Selection {
        let mut conditions = self.conditions;
        if !self.any.is_empty() {
            conditions.push(Condition::Any { any: self.any });
        }
        Selection {
            group: self.group,
            conditions,
            order: self.order,
            limit: self.limit,
            last: self.last,
            ..Selection::default()
        }
    }
}

/// Flags of `data query`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome data query todos --where 'done == false' --order due:desc --limit 10
  rhizome data query todos --where 'tags array-contains shop' --explain
  rhizome data query todos --any 'done == true' --any 'priority >= 3' --count
  rhizome data query people --where '`First Name` == Ana'
  rhizome data query items --group --sum price
")]
pub(crate) struct QueryArgs {
    /// Collection path.
    pub(crate) collection: String,
    #[command(flatten)]
    pub(crate) select: SelectArgs,
    /// Show the query plan.
    #[arg(long)]
    pub(crate) explain: bool,
    /// Print the number of matches instead of the documents.
    #[arg(long, conflicts_with = "explain")]
    pub(crate) count: bool,
    /// Print the sum of a numeric field over the documents that have it.
    #[arg(long, value_name = "FIELD", conflicts_with = "explain")]
    pub(crate) sum: Vec<String>,
    /// Print the average of a numeric field.
    #[arg(long, value_name = "FIELD", conflicts_with = "explain")]
    pub(crate) average: Vec<String>,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data search`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome data search oat milk
  rhizome data search creme brulee --in recipes
")]
pub(crate) struct SearchArgs {
    /// Search terms; all must match, ignoring case and accents.
    #[arg(required = true, value_name = "WORD")]
    pub(crate) terms: Vec<String>,
    /// Search only this collection.
    #[arg(long = "in", value_name = "COLLECTION")]
    pub(crate) collection: Option<String>,
    /// Maximum number of results [default: 20].
    #[arg(long, value_name = "COUNT")]
    pub(crate) limit: Option<u64>,
    /// App that owns the documents [default: all apps].
    #[arg(long, value_name = "APP")]
    pub(crate) app: Option<String>,
}

/// Flags of `data watch`.
#[derive(Args, Debug)]
pub(crate) struct WatchArgs {
    /// Collection or document path.
    pub(crate) path: String,
    #[command(flatten)]
    pub(crate) select: SelectArgs,
    /// Also report changes in durability level.
    #[arg(long)]
    pub(crate) durability: bool,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data history`.
#[derive(Args, Debug)]
pub(crate) struct HistoryArgs {
    /// Document path.
    pub(crate) path: String,
    /// Maximum number of changes, newest first, up to 1000 [default: 50].
    #[arg(long, value_name = "COUNT")]
    pub(crate) limit: Option<u64>,
    /// Show only changes older than this one.
    #[arg(long, value_name = "CHANGE")]
    pub(crate) before: Option<String>,
    #[command(flatten)]
    pub(crate) app: AppFlag,
}

/// Flags of `data restore`.
#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    /// Path of an existing or deleted document.
    pub(crate) path: String,
    /// Change id from `rhizome data history`, or `checkpoint`.
    pub(crate) change: String,
    #[command(flatten)]
    pub(crate) app: AppFlag,
    #[command(flatten)]
    pub(crate) write: WriteFlags,
}

/// Flags of `data export`.
#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// Collection to export [default: all].
    pub(crate) collection: Option<String>,
    /// App that owns the documents [default: all apps].
    #[arg(long, value_name = "APP")]
    pub(crate) app: Option<String>,
}

/// Flags of `data import`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome data import backup.jsonl
  echo '{\"path\":\"notes/1\",\"fields\":{\"title\":\"Milk\"}}' | rhizome data import -
")]
pub(crate) struct ImportArgs {
    /// File from `rhizome data export`, or - for standard input. Each line has "path", "fields" and
    /// optionally "app".
    pub(crate) from: PathBuf,
    /// Overwrite documents that differ from the file; old versions stay in their history.
    #[arg(long)]
    pub(crate) replace: bool,
}

/// Flags of `data settle`.
#[derive(Args, Debug)]
pub(crate) struct SettleArgs {
    /// Durability level to wait for.
    #[arg(long, value_enum, default_value = "confirmed")]
    pub(crate) level: LevelArg,
    /// Timeout up to 1h, such as 500ms, 30s or 2m; a bare number means seconds [default: 30s].
    #[arg(long, value_parser = format::read_span, value_name = "TIME")]
    pub(crate) timeout: Option<Duration>,
}
