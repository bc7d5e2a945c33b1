//! Exports everything of an identity in open formats, to leave with or to import again.
//!
//! The pod is asked for all documents once, which become the lines of `documents.jsonl`. What else
//! there is to write is made from those lines, one after the other, so that all files tell of the
//! same moment. Only contacts, calendars and bookmarks are collected in memory.
//!
//! The export is a client of the local API. The command line calls [`export`], and the console
//! uses the [`Exporter`] that [`register`] adds to a pod.
#![expect(clippy::disallowed_methods, reason = "IO shell: writes files and asks the pod")]

mod archive;
mod attachments;
mod batch;
mod documents;
mod exporter;
pub mod fields;
pub mod folders;
mod notes;
mod observer;
mod origins;
mod platform;
mod readme;
mod records;
mod spaces;
mod tables;
mod target;
pub mod unsaved;

pub use attachments::Attachments;
pub use exporter::{Exporter, register};
pub use observer::{Meter, Observer, Stage};
pub use target::{Renamed, SyncPaths, Target};

use batch::Batch;
use documents::Documents;
use notes::Notes;
use origins::Origins;
use records::Records;
use rhizome_api::data::{ExportDocument, ExportRequest};
use rhizome_api::import::Item;
use rhizome_api::{ApiError, Empty, Problem, Status};
use rhizome_home::client::Client;
use serde::Serialize;
use std::fs::File;
use std::io::{BufWriter, Read, Seek, SeekFrom, Write};
use std::path::Path;
use tables::Tables;
use target::unwritten;

/// The file with every document.
const DOCUMENTS: &str = "documents.jsonl";

/// What was written.
#[derive(Debug, Default, Serialize)]
pub struct Exported {
    /// Where.
    pub to: String,
    /// Notes, each a Markdown file.
    pub notes: u64,
    /// Tables, each a CSV file.
    pub tables: u64,
    /// Contacts in vCard files.
    pub contacts: u64,
    /// Events and tasks in iCalendar files.
    pub events: u64,
    /// Bookmarks in HTML files.
    pub bookmarks: u64,
    /// Attachments.
    pub files: u64,
    /// Synced folders, each a directory in `folders`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub folders: Vec<folders::Copied>,
    /// The user's documents, each a line of JSON. Import records are not counted.
    pub documents: u64,
    /// Shared spaces, each exported to a folder in `spaces`.
    pub spaces: Vec<Exported>,
    /// The names of the spaces that could not be exported.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub spaces_omitted: Vec<String>,
    /// The holdings that an export does not contain, such as `site blog`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub excluded: Vec<String>,
    /// Bound paths that were exported from their private copy, because the space is unavailable.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub outdated: Vec<String>,
    /// What could not have the name it had.
    pub renamed: Vec<Renamed>,
    /// Documents whose files are not here, and why.
    pub missing: Vec<Item>,
}

/// A finished export.
#[derive(Debug)]
pub struct Outcome {
    /// What was written.
    pub exported: Exported,
    /// Why data may be missing. The [`Observer`] has received each of them.
    pub warnings: Vec<String>,
}

impl Outcome {
    /// Whether nothing is known or suspected to be missing.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.exported.missing.is_empty() && self.warnings.is_empty()
    }
}

/// Exports the pod's current identity, or the space that the client names, to a new or empty
/// folder or a new `.zip` file. `connect` is only called if `to` can be used.
///
/// The future blocks its thread on file IO. Dropping it removes the unfinished files.
///
/// # Errors
///
/// Fails if `to` is taken or cannot be written, if the pod cannot be read or changes its identity,
/// or if `request` names an app or collection without documents.
pub async fn export<Connecting: Future<Output = Result<Client, ApiError>>>(
    to: &Path,
    request: ExportRequest,
    connect: impl Fn() -> Connecting,
    sync: SyncPaths,
    observer: &dyn Observer,
) -> Result<Outcome, ApiError> {
    let written = async {
        let target = Target::begin(to)?;
        if let Some(left) = target.left_beside() {
            let left = left.display();
            observer.warning(&format!("{left} contains an unfinished or running export"));
        }
        write_all(target, connect().await?, request, sync, observer).await
    };
    match written.await {
        Err(error) => Err(name_corruption(error, "nothing was exported", connect()).await),
        done => done,
    }
}

/// Turns a failed read from a damaged pod into exit code 9, with the `outcome` and the repair.
/// `client` is only awaited for such a read.
pub async fn name_corruption(
    error: ApiError,
    outcome: &str,
    client: impl Future<Output = Result<Client, ApiError>>,
) -> ApiError {
    let read_failures = [Problem::DISK.id, Problem::DAMAGED.id, Problem::ABORTED.id];
    if read_failures.contains(&error.id.as_str())
        && let Ok(client) = client.await
        && let Ok((status, _)) = client.call::<Status>(&Empty {}).await
        && status.storage.damaged
    {
        let message = format!("{outcome}: corruption makes some documents unreadable");
        let mut partial = ApiError::new(Problem::PARTIAL, message).caused_by(&error);
        partial.causes.extend(error.causes);
        return partial.hint("rhizome log verify");
    }
    error
}

async fn write_all(
    mut target: Target,
    client: Client,
    request: ExportRequest,
    sync: SyncPaths,
    observer: &dyn Observer,
) -> Result<Outcome, ApiError> {
    let client = client.staying().await?;
    let mut warnings = warn_if_partial(&client, observer).await;
    let has_folders = request == ExportRequest::default();
    let is_everything = has_folders && !client.is_in_space();
    if has_folders {
        let synced = unsaved::save(&client, observer).await;
        for warning in unsaved::describe(&synced, &client).await {
            observer.warning(&warning);
            warnings.push(warning);
        }
    }
    let documents = match client.is_in_space() {
        true => Documents::of_space(&client, &request),
        false => Documents::of_identity(&client, &request).await?,
    };
    let mut done = write(&mut target, &client, documents, request, observer).await?;
    if has_folders {
        folders::write(&mut target, &client, client.is_in_space(), observer, &mut done).await?;
    }
    if is_everything {
        spaces::write(&target, &client, sync, observer, &mut done, &mut warnings).await?;
    }
    for path in &done.outdated {
        let warning = format!("`{path}` may be outdated: it is bound to an unavailable space");
        observer.warning(&warning);
        warnings.push(warning);
    }
    if warnings.is_empty() {
        // Reading may have uncovered corruption.
        warnings = warn_if_partial(&client, observer).await;
    }
    if !done.missing.is_empty() {
        warnings.extend(warn_of_absent_hosts(&client, observer).await);
    }
    readme::write(&mut target, &done)?;
    target.finish(sync).await?;
    Ok(Outcome { exported: done, warnings })
}

/// Writes the documents of one identity or space.
async fn write(
    target: &mut Target,
    client: &Client,
    mut documents: Documents,
    request: ExportRequest,
    observer: &dyn Observer,
) -> Result<Exported, ApiError> {
    let origins = Origins::read(client).await?;
    let mut tables = Tables::default();
    let mut done = Exported { to: target.shown(), ..Exported::default() };
    done.outdated = documents.outdated();
    let progress = observer.begin(Stage::Documents);
    let (file, _) = target.create(DOCUMENTS)?;
    let mut lines = BufWriter::new(file);
    let failed = |error| unwritten(DOCUMENTS.as_ref(), &error);
    // The sort key, offset and length of each line that holds a document of the user.
    let (mut index, mut offset) = (Vec::new(), 0);
    while let Some(document) = documents.next().await? {
        // Versions are exported as the current files of their folders.
        if document.app == rhizome_files::APP && request.app.is_none() {
            continue;
        }
        let line = document.line();
        writeln!(lines, "{line}").map_err(failed)?;
        if !origins.is_of_ledger(&document.app, &document.path) {
            index.push((origins.position(&document.path), offset, line.len()));
            tables.add(&origins, &document)?;
            done.documents += 1;
            progress.set(done.documents, None, 0);
        }
        offset += line.len() as u64 + 1;
    }
    let file = lines.into_inner().map_err(|error| failed(error.into_error()))?;
    rhizome_home::platform::sync_file(&file).map_err(failed)?;
    if let (0, Some(name)) = (offset, request.collection.or(request.app)) {
        let message = format!("cannot export `{name}`: it has no documents");
        return Err(ApiError::new(Problem::NOT_FOUND, message).hint("rhizome data ls"));
    }

    let mut lines = File::open(target.place(DOCUMENTS)).map_err(failed)?;
    let (mut notes, mut records) = (Notes::new(documents, origins), Records::default());
    index.sort_unstable();
    let (mut unread, mut at) = (index.into_iter().map(|it| (it.1, it.2)).peekable(), 0);
    while unread.peek().is_some() {
        for (document, files) in
            read_batch(&mut lines, &mut unread, &notes)?.fetch(&notes.documents).await?
        {
            let (app, path) = (&document.app, &document.path);
            let may_be_row = !notes.origins.is_note(app, path) && !notes.origins.is_record(path);
            let is_row = may_be_row && tables.write(target, &document)?;
            let format = notes.origins.format(app, path).filter(|_| !is_row);
            if !is_row {
                notes.write(target, &document, files, &mut done).await?;
            }
            records.add(document, format, is_row)?;
            at += 1;
            progress.set(at, Some(done.documents), 0);
            // Ctrl-C is heard between two documents.
            tokio::task::yield_now().await;
        }
    }
    tables.warn_of_unfit(observer);
    done.tables = tables.finish()?;
    records.sort_calendars(client).await;
    records.write((target, &notes.attachments), observer, &mut done)?;
    notes.attachments.write(target)?;
    drop(progress);
    done.renamed = std::mem::take(&mut target.renamed);
    Ok(done)
}

/// Reads the next lines, given their offsets and lengths.
fn read_batch(
    lines: &mut File,
    unread: &mut impl Iterator<Item = (u64, usize)>,
    notes: &Notes,
) -> Result<Batch, ApiError> {
    let mut batch = Batch::default();
    while !batch.is_full()
        && let Some((offset, length)) = unread.next()
    {
        let document = read_line(lines, offset, length);
        let document = document.map_err(|error| unwritten(DOCUMENTS.as_ref(), &error))?;
        let wanted_bytes = notes.wanted_bytes(&document)?;
        batch.add(document, length, wanted_bytes);
    }
    Ok(batch)
}

fn read_line(file: &mut File, offset: u64, length: usize) -> std::io::Result<ExportDocument> {
    let mut line = vec![0; length];
    file.seek(SeekFrom::Start(offset))?;
    file.read_exact(&mut line)?;
    Ok(serde_json::from_slice(&line)?)
}

/// Says why documents may be missing from what this pod gives out, and returns what it said.
pub async fn warn_if_partial(client: &Client, observer: &dyn Observer) -> Vec<String> {
    let status = match client.call::<Status>(&Empty {}).await {
        Ok((status, _)) => status,
        Err(error) if error.id == Problem::POD_NOT_UNDERSTOOD.id => {
            let warning = format!("cannot check whether documents are missing: {}", error.message);
            observer.warning(&warning);
            return vec![warning];
        }
        // A pod that cannot say how it is may still give out its documents.
        Err(_) => return Vec::new(),
    };
    let doubts = [
        (status.storage.damaged, "this pod is damaged", "rhizome log verify"),
        (status.storage.restoring, "a restore is still in progress", "rhizome status"),
    ];
    let said = |(_, why, look)| format!("{why}, and documents may be missing: {look}");
    let warnings: Vec<String> = doubts.into_iter().filter(|(is, ..)| *is).map(said).collect();
    warnings.iter().for_each(|warning| observer.warning(warning));
    warnings
}

/// Names the unreachable cloud peers, which may have the missing files, and returns the warning.
async fn warn_of_absent_hosts(client: &Client, observer: &dyn Observer) -> Option<String> {
    let (status, _) = client.call::<Status>(&Empty {}).await.ok()?;
    let hosts = status.devices.iter().filter(|it| !it.trusted && !it.connected && !it.this);
    let names = Vec::from_iter(hosts.map(|it| it.name.as_str())).join(", ");
    if names.is_empty() {
        return None;
    }
    let warning = format!("the missing files may be on {names}; bring it online and export again");
    observer.warning(&warning);
    Some(warning)
}
