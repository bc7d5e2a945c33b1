//! `rhizome import`: plan, apply, report, undo.

use crate::context::Context;
use crate::progress::Progress;
use crate::{prompt, render};
use clap::{Args, Subcommand};
use rhizome_api::import::{
    ApplyAnswer, ApplyEvent, ApplyRequest, ColumnType, DateOrder, ImportKind, ImportOptions,
    PlanRequest, TakeoutFolder, UndoRequest,
};
use rhizome_api::{
    ApiError, Empty, Exit, ImportApply, ImportList, ImportPlan, ImportUndo, Method, word,
};
use rhizome_home::client::absolute;
use serde::de::DeserializeOwned;
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome import auto ~/Downloads/takeout.zip --dry-run
  rhizome import markdown ~/notes
  rhizome import contacts contacts.vcf
  rhizome import csv books.csv --collection books
  rhizome import undo BATCH
";

/// The verbs of `import`.
#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Detect the format and import it.
    Auto(AutoArgs),
    /// A folder or archive of Markdown or plain text notes.
    Markdown(SourceArgs),
    /// Google Keep notes from Google Takeout.
    Keep(SourceArgs),
    /// CSV or TSV tables, or Excel workbooks (.xlsx).
    Csv(TableArgs),
    /// JSON arrays or JSON Lines.
    Json(RowArgs),
    /// Contacts in vCard files (.vcf).
    Contacts(SourceArgs),
    /// Events and tasks in iCalendar files (.ics).
    Calendar(SourceArgs),
    /// Browser bookmarks, exported as HTML.
    Bookmarks(SourceArgs),
    /// Evernote notebooks (.enex).
    Evernote(SourceArgs),
    /// A Notion export, as Markdown or HTML.
    Notion(SourceArgs),
    /// A Roam Research graph, exported as JSON.
    Roam(SourceArgs),
    /// Mail in mbox or .eml files.
    Mbox(SourceArgs),
    /// Posts in a Mastodon archive.
    Mastodon(SourceArgs),
    /// Posts in a Twitter (X) archive.
    Twitter(SourceArgs),
    /// Google Takeout: photos, Drive, Keep, contacts, calendars, bookmarks and mail.
    Takeout(TakeoutArgs),
    /// Undo an import. Documents and files edited since then are kept.
    Undo(UndoArgs),
    /// List past imports.
    List,
}

/// Flags of every import.
#[derive(Args, Clone, Debug)]
pub(crate) struct SourceArgs {
    /// A file, a folder, or a zip, tar or tgz archive.
    path: PathBuf,
    /// Preview counts, sample documents and warnings without importing.
    #[arg(long)]
    dry_run: bool,
    /// Target collection [default: depends on the format].
    #[arg(long, value_name = "COLLECTION")]
    collection: Option<String>,
    /// Name the batch, or resume the interrupted batch with this name.
    #[arg(long, value_name = "BATCH", conflicts_with = "dry_run")]
    batch: Option<String>,
    /// Encoding of text and file names that are not UTF-8, such as gbk [default: guessed].
    #[arg(long, value_name = "ENCODING")]
    encoding: Option<String>,
    /// How to read dates such as 01/02/2024 in notes and tables: dmy, mdy or ymd.
    #[arg(long, value_name = "ORDER", value_parser = variant::<DateOrder>)]
    date_order: Option<DateOrder>,
}

/// Flags of imports whose items are rows.
#[derive(Args, Debug)]
pub(crate) struct RowArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// Column or field that identifies rows [default: id, uuid, guid, uid or _id].
    #[arg(long, value_name = "COLUMN")]
    id_column: Option<String>,
}

/// Flags of table imports.
#[derive(Args, Debug)]
pub(crate) struct TableArgs {
    #[command(flatten)]
    rows: RowArgs,
    /// Line with the column names, counted from 1 [default: detected].
    #[arg(long, value_name = "LINE")]
    header_row: Option<u64>,
    /// The table has no header row; number the columns.
    #[arg(long, conflicts_with = "header_row")]
    no_header: bool,
    /// Character between cells, or "tab" [default: detected].
    #[arg(long, value_name = "CHARACTER")]
    separator: Option<String>,
    /// Set a column's type: text, number, decimal-comma, boolean or date. Repeatable.
    #[arg(long, value_name = "COLUMN=TYPE", value_parser = column_type)]
    column_type: Vec<(String, ColumnType)>,
}

/// Flags of `import auto`.
#[derive(Args, Debug)]
pub(crate) struct AutoArgs {
    #[command(flatten)]
    table: TableArgs,
    #[command(flatten)]
    folders: FolderArgs,
}

/// Flags of `import takeout`.
#[derive(Args, Debug)]
pub(crate) struct TakeoutArgs {
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    folders: FolderArgs,
}

#[derive(Args, Debug)]
struct FolderArgs {
    /// Synced folder for a Takeout's photos [default: Photos].
    #[arg(long, value_name = "NAME")]
    photos_folder: Option<String>,
    /// Synced folder for a Takeout's Drive files [default: Drive].
    #[arg(long, value_name = "NAME")]
    drive_folder: Option<String>,
}

impl TableArgs {
    fn options(&self) -> ImportOptions {
        ImportOptions {
            header_row: self.header_row.or(self.no_header.then_some(0)),
            separator: self.separator.clone(),
            column_types: self.column_type.iter().cloned().collect(),
            id_column: self.rows.id_column.clone(),
            ..ImportOptions::default()
        }
    }
}

impl FolderArgs {
    fn add_to(&self, options: ImportOptions) -> ImportOptions {
        let (photos_folder, drive_folder) = (self.photos_folder.clone(), self.drive_folder.clone());
        ImportOptions { photos_folder, drive_folder, ..options }
    }
}

fn variant<T: DeserializeOwned>(name: &str) -> Result<T, String> {
    serde_json::from_value(name.to_lowercase().into()).map_err(|error| error.to_string())
}

fn column_type(text: &str) -> Result<(String, ColumnType), String> {
    let (column, kind) = text.rsplit_once('=').ok_or("expected COLUMN=TYPE, such as zip=text")?;
    Ok((column.to_owned(), variant(kind)?))
}

/// Flags of `import undo`.
#[derive(Args, Debug)]
pub(crate) struct UndoArgs {
    /// The name of the batch, from its report or from `import list`.
    batch: String,
    /// Preview without changing anything.
    #[arg(long)]
    dry_run: bool,
}

impl ImportCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match (self, self.source()) {
            (_, Some((_, args))) if args.dry_run => ImportPlan::NAME,
            (_, Some(_)) => ImportApply::NAME,
            (Self::Undo(_), None) => ImportUndo::NAME,
            (_, None) => ImportList::NAME,
        }
    }

    const fn source(&self) -> Option<(ImportKind, &SourceArgs)> {
        Some(match self {
            Self::Auto(args) => (ImportKind::Auto, &args.table.rows.source),
            Self::Markdown(args) => (ImportKind::Markdown, args),
            Self::Keep(args) => (ImportKind::Keep, args),
            Self::Csv(args) => (ImportKind::Csv, &args.rows.source),
            Self::Json(args) => (ImportKind::Json, &args.source),
            Self::Contacts(args) => (ImportKind::Contacts, args),
            Self::Calendar(args) => (ImportKind::Calendar, args),
            Self::Bookmarks(args) => (ImportKind::Bookmarks, args),
            Self::Evernote(args) => (ImportKind::Evernote, args),
            Self::Notion(args) => (ImportKind::Notion, args),
            Self::Roam(args) => (ImportKind::Roam, args),
            Self::Mbox(args) => (ImportKind::Mbox, args),
            Self::Mastodon(args) => (ImportKind::Mastodon, args),
            Self::Twitter(args) => (ImportKind::Twitter, args),
            Self::Takeout(args) => (ImportKind::Takeout, &args.source),
            Self::Undo(_) | Self::List => return None,
        })
    }

    /// The options that only some verbs have.
    fn options(&self) -> ImportOptions {
        match self {
            Self::Auto(args) => args.folders.add_to(args.table.options()),
            Self::Takeout(args) => args.folders.add_to(ImportOptions::default()),
            Self::Csv(args) => args.options(),
            Self::Json(args) => {
                ImportOptions { id_column: args.id_column.clone(), ..ImportOptions::default() }
            }
            _ => ImportOptions::default(),
        }
    }
}

/// Runs the command.
pub(super) async fn perform(command: ImportCommand, context: &Context) -> Result<Exit, ApiError> {
    if let Some((kind, args)) = command.source() {
        return bring(kind, args.clone(), command.options(), context).await;
    }
    if let ImportCommand::Undo(args) = command {
        return undo(args, context).await;
    }
    context.answer::<ImportList>(&Empty {}, render::import::list).await?;
    Ok(Exit::Ok)
}

async fn bring(
    kind: ImportKind,
    args: SourceArgs,
    options: ImportOptions,
    context: &Context,
) -> Result<Exit, ApiError> {
    let (path, collection) = (absolute(&args.path)?, args.collection);
    let options = ImportOptions { encoding: args.encoding, date_order: args.date_order, ..options };
    if args.dry_run {
        let request = PlanRequest { kind, path, collection, options };
        let plan = context.answer::<ImportPlan>(&request, render::import::plan).await?;
        if kind == ImportKind::Auto {
            context.say(&format!("Detected format: {}.", plan.kind.name()));
        }
        context.say("Nothing was changed. Run without --dry-run to import.");
        return Ok(Exit::Ok);
    }
    let request = ApplyRequest { kind, path: path.clone(), collection, batch: args.batch, options };
    let answer = follow(&request, context).await?;
    if !context.json {
        context.print(&render::import::report(&answer, &path, &context.data));
    }
    let list = format!("rhizome data ls {}", word(&answer.collection));
    let undo = format!("rhizome import undo {}", word(&answer.batch));
    let folders = answer.takeout.iter().flat_map(|it| it.photos.iter().chain(&it.drive));
    let join = |it: &TakeoutFolder| format!("rhizome folder add DIR --name {}", word(&it.folder));
    let joins = Vec::from_iter(folders.filter(|it| it.stored > 0).map(join));
    let mut steps = Vec::from_iter(joins.iter().map(|it| (&**it, "sync the files to a directory")));
    steps.extend(steps.is_empty().then_some((&*list, "list the documents")));
    steps.push((&*undo, "undo this import"));
    if answer.imported + answer.updated > 0 {
        context.next_steps(&steps);
    }
    Ok(if answer.failed.is_empty() && answer.other_kind.is_none() {
        Exit::Ok
    } else {
        Exit::Partial
    })
}

/// Starts the import and shows its progress.
async fn follow(request: &ApplyRequest, context: &Context) -> Result<ApplyAnswer, ApiError> {
    let events = context.client().await?.stream::<ImportApply>(request).await?;
    Progress::follow(context, "items", events, |progress, event| match event {
        ApplyEvent::Planning { done, bytes } => progress.set(done, None, bytes),
        ApplyEvent::Started { batch } => {
            let note = format!("Batch {batch}. Ctrl-C stops; the same command resumes.");
            progress.aside(|| context.say(&note));
        }
        ApplyEvent::Progress { done, total, bytes, .. } => {
            progress.set(done, Some(total), bytes);
        }
    })
    .await
}

async fn undo(args: UndoArgs, context: &Context) -> Result<Exit, ApiError> {
    let context = &context.staying().await?;
    let look = UndoRequest { batch: args.batch, dry_run: true };
    if args.dry_run {
        context.answer::<ImportUndo>(&look, render::import::to_undo).await?;
        return Ok(Exit::Ok);
    }
    if context.may_ask() && !context.yes {
        let (answer, _) = context.client().await?.call::<ImportUndo>(&look).await?;
        context.say(render::import::to_undo(&answer, &context.errors).trim_end());
    }
    prompt::confirm(context, &format!("Undo import {}?", look.batch)).await?;
    let request = UndoRequest { dry_run: false, ..look };
    let answer = context.answer::<ImportUndo>(&request, render::import::undone).await?;
    Ok(if answer.kept.is_empty() { Exit::Ok } else { Exit::Partial })
}
