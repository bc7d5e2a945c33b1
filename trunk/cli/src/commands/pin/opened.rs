//! A pinned backup that is open for reading its synced files.
//!
//! The files' documents are only current once a replica has applied the backup's unconfirmed
//! changes. They are therefore restored into an isolated [`ScratchPod`], of which no other device
//! ever learns. The contents stay at the target until they are read.

use super::scratch::ScratchPod;
use super::{TargetArgs, parse_time};
use crate::commands::folder::HOLDING_KIND;
use crate::commands::folder::sources::versions_at;
use crate::context::Context;
use crate::format::clean_line;
use crate::progress::Progress;
use crate::prompt;
use clap::Args;
use rhizome_api::backup::{HoldingReport, HoldingState};
use rhizome_api::data::GetRequest;
use rhizome_api::files::{self, Entry, FolderInfo, Kind};
use rhizome_api::holding::SPACE;
use rhizome_api::pin::{PinEvent, PinExportAnswer, PinExportRequest, PinLocation, PinnedBackup};
use rhizome_api::recovery::{RestoreAnswer, RestoreEvent, RestoreRequest};
use rhizome_api::{self as api, ApiError, Empty, Problem, Secret};
use rhizome_export::folders::{Contents, Sink, Source, add_notes};
use rhizome_files::Version;
use rhizome_home::client::absolute;
use rhizome_pinning::PinReader;
use rhizome_pod::{Client, Next};
use rhizome_schema::json;
use std::path::PathBuf;
use std::sync::OnceLock;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// The flags that choose a backup.
#[derive(Args, Debug)]
pub(super) struct BackupArgs {
    #[command(flatten)]
    target: TargetArgs,
    /// The backup to read [default: the one with the newest data].
    #[arg(long, value_name = "CID")]
    root: Option<String>,
    /// Read the last backup up to this day or time, such as 2026-03-01 or '3 days ago'.
    #[arg(long, value_name = "TIME", conflicts_with = "root")]
    at: Option<String>,
    /// Read the recovery words from a file, or - for standard input [default: prompt].
    #[arg(long, value_name = "FILE")]
    words_file: Option<PathBuf>,
    /// Continue if the backup's list of files is damaged.
    #[arg(long)]
    incomplete: bool,
}

/// A synced folder of the identity, or of one of its spaces.
pub(super) struct Folder {
    /// Unique in the backup. A shared folder is `NAME (SPACE)`.
    name: String,
    /// Its id among the holdings: `FOLDER`, or `SPACE/FOLDER`.
    holding: String,
    info: FolderInfo,
    client: Client,
}

/// A reason why a listing may lack files.
struct Caveat {
    text: String,
    /// The id of the space or folder that it concerns, or `None` for the whole backup.
    holding: Option<String>,
    /// False for what backups do not cover, and for contents, which extraction reports itself.
    is_failure: bool,
}

pub(super) struct OpenBackup {
    backup: PinnedBackup,
    folders: Vec<Folder>,
    caveats: Vec<Caveat>,
    reader: PinReader,
    /// Once the target is unavailable, the remaining files fail without another timeout each.
    outage: OnceLock<ApiError>,
    _pod: ScratchPod,
}

impl OpenBackup {
    pub(super) async fn open(args: BackupArgs, context: &Context) -> Result<Self, ApiError> {
        let BackupArgs { target, root, at, words_file, incomplete } = args;
        let (at_ms, location) = (parse_time(at, context)?, target.location(None).await?);
        let (file, flag) = (words_file.as_deref(), "--words-file FILE");
        let words = prompt::secret(context, file, prompt::KIT_QUESTION, flag).await?;
        let choice = PinExportRequest { root, at_ms, incomplete, ..Default::default() };
        Self::open_at(location, words, choice, context).await
    }

    /// Opens the backup that the `root`, `at_ms` and `incomplete` of `choice` select.
    pub(super) async fn open_at(
        location: PinLocation,
        words: Secret,
        choice: PinExportRequest,
        context: &Context,
    ) -> Result<Self, ApiError> {
        let pod = ScratchPod::start().await?;
        let (to, incomplete) = (absolute(&pod.dir().join("backup.car"))?, choice.incomplete);
        let request = PinExportRequest { to, skip_pieces: true, ..choice };
        let (reader, download) =
            download(location, words.clone(), request.clone(), context).await?;
        let client = pod.client();
        let restored = restore(&client, words, request.to, context).await?;
        let is_skipped = request.root.is_none()
            && incomplete
            && download.others.iter().any(|other| other.position.is_none());
        let is_partial =
            download.blocks_damaged + restored.documents_missing + restored.records_missing > 0;
        let mut opened = Self {
            backup: download.backup,
            folders: Vec::new(),
            caveats: Vec::new(),
            reader,
            outage: OnceLock::new(),
            _pod: pod,
        };
        if is_skipped {
            opened.warn(None, true, "another backup is unreadable, and may have newer files");
        }
        if is_partial {
            opened.warn(None, true, "the backup is damaged, so files may be absent or outdated");
        }
        if opened.reader.is_incomplete() {
            opened.warn(None, false, "the backup was incomplete when it was created");
        }
        opened.add_folders(&client, None).await?;
        for holding in &restored.holdings {
            opened.add_holding(&client, holding).await?;
        }
        Ok(opened)
    }

    pub(super) const fn backup(&self) -> &PinnedBackup {
        &self.backup
    }

    /// Whether reading contents has found the target unavailable.
    pub(super) fn has_outage(&self) -> bool {
        self.outage.get().is_some()
    }

    /// The private folders come first.
    pub(super) fn folders(&self) -> &[Folder] {
        &self.folders
    }

    /// The warnings about one folder or about all, and whether their listing has every file.
    pub(super) fn warnings(&self, folder: Option<&Folder>) -> (Vec<String>, bool) {
        let applies = |it: &&Caveat| {
            folder.zip(it.holding.as_ref()).is_none_or(|(folder, id)| folder.holding == *id)
        };
        let caveats = self.caveats.iter().filter(applies);
        let is_complete = !caveats.clone().any(|it| it.is_failure);
        (caveats.map(|it| it.text.clone()).collect(), is_complete)
    }

    /// The contents of a folder's versions.
    pub(super) const fn contents<'a>(&'a self, folder: &'a Folder) -> impl Contents {
        PinContents { backup: self, folder }
    }

    fn warn(&mut self, holding: Option<&String>, is_failure: bool, text: &str) {
        self.caveats.push(Caveat { text: clean_line(text), holding: holding.cloned(), is_failure });
    }

    /// The restore saw no attachments, so it calls most spaces incomplete.
    async fn add_holding(&mut self, client: &Client, it: &HoldingReport) -> Result<(), ApiError> {
        let HoldingReport { kind, id, name, state, detail, .. } = it;
        let detail = detail.as_deref().unwrap_or("it has no file");
        match state {
            // A folder is reported only if it had unsaved files, or is excluded with its space.
            _ if kind == HOLDING_KIND && *state != HoldingState::Excluded => {
                self.warn(Some(id), true, &format!("folder {name}: {detail}"));
            }
            _ if kind != SPACE => {}
            HoldingState::ReadOnly | HoldingState::Incomplete => {
                self.add_folders(&client.clone().in_space(id), Some(it)).await?;
            }
            _ => {
                let text = format!("the backup has no folders of space {name}: {detail}");
                self.warn(Some(id), it.is_failure(), &text);
            }
        }
        Ok(())
    }

    async fn add_folders(
        &mut self,
        client: &Client,
        space: Option<&HoldingReport>,
    ) -> Result<(), ApiError> {
        for info in client.call::<api::FilesFolders>(&Empty {}).await?.0.folders {
            let holding = space.map(|it| format!("{}/", it.id)).unwrap_or_default() + &info.id;
            // Another person may have chosen the space's name, so it must not act as a path.
            let is_unsafe = |one: char| one.is_control() || one == '/' || one == '\\';
            let space = space.map(|space| format!(" ({})", space.name.replace(is_unsafe, "_")));
            let wanted = rhizome_files::nfc(&(info.name.clone() + &space.unwrap_or_default()));
            let (mut name, mut number) = (wanted.clone(), 1);
            while self.folders.iter().any(|folder| folder.name == name) {
                number += 1;
                name = format!("{wanted} {number}");
            }
            self.folders.push(Folder { name, holding, info, client: client.clone() });
        }
        Ok(())
    }
}

impl Folder {
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn is_shared(&self) -> bool {
        self.client.is_in_space()
    }

    /// The file at `path`, or everything below that directory. `None` if it does not exist.
    pub(super) async fn select(&self, path: &str) -> Result<Option<Vec<Source>>, ApiError> {
        let (folder, path) = (self.info.id.clone(), path.to_owned());
        let request = files::RestoreRequest { folder, path, ..Default::default() };
        let (mut sources, exists) = match versions_at(&self.client, &request).await {
            Err(error) if error.id == Problem::FILE_NOT_FOUND.id => (Vec::new(), false),
            listed => (listed?, true),
        };
        if self.info.notes {
            add_notes(&self.client, &self.info.id, &request.path, None, &mut sources).await?;
        }
        sources.retain(|it| it.entry.kind != Kind::Directory || it.entry.path != request.path);
        Ok((exists || !sources.is_empty()).then_some(sources))
    }
}

struct PinContents<'a> {
    backup: &'a OpenBackup,
    folder: &'a Folder,
}

impl Contents for PinContents<'_> {
    async fn read(&self, entry: &Entry, sink: &mut Sink<'_>) -> Result<(), ApiError> {
        let Self { backup, folder } = self;
        if let Some(outage) = backup.outage.get() {
            return Err(outage.clone());
        }
        let (folders, id) = (rhizome_files::FOLDERS, &folder.info.id);
        let path = format!("{folders}/{id}/versions/{}", entry.version);
        let app = Some(rhizome_files::APP.to_owned());
        let request = GetRequest { app, path, ..GetRequest::default() };
        let document = folder.client.call::<api::DataGet>(&request).await?.0.document;
        let fields = json::fields_from_tree(&document.fields);
        let fields = fields.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?;
        let version = Version::from_fields(&entry.version, &fields);
        let version = version.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        let Some(content) = version.content else { return Ok(()) };
        backup.reader.read(&content, sink).await.inspect_err(|error| {
            if error.id == Problem::PIN_UNAVAILABLE.id {
                backup.outage.get_or_init(|| error.clone());
            }
        })
    }
}

/// Runs in a task of its own. The download waits with a nested `block_on`, which on the main thread
/// would consume the wake-ups of the command's other futures.
async fn download(
    location: PinLocation,
    words: Secret,
    request: PinExportRequest,
    context: &Context,
) -> Result<(PinReader, PinExportAnswer), ApiError> {
    let (sender, mut events) = mpsc::channel(1);
    // Dropping the set aborts the task.
    let mut task = JoinSet::new();
    task.spawn(async move { PinReader::open(&location, &words, &request, sender).await });
    let progress = Progress::new(context, "blocks read");
    while let Some(PinEvent::Reading { blocks, bytes }) = events.recv().await {
        progress.set(blocks, None, bytes);
    }
    let result = task.join_next().await.expect("the set has a task");
    result.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?
}

/// The file has no attachments, which only an `incomplete` restore accepts.
async fn restore(
    client: &Client,
    words: Secret,
    file: String,
    context: &Context,
) -> Result<RestoreAnswer, ApiError> {
    let (file, progress) = (Some(file), Progress::new(context, "documents"));
    let (offline, isolate, incomplete) = (true, true, true);
    let request =
        RestoreRequest { words, file, offline, isolate, incomplete, ..Default::default() };
    let mut events = client.stream::<api::RecoveryRestore>(&request).await?;
    loop {
        match events.next().await? {
            Next::Event(RestoreEvent::Progress(it)) => {
                progress.set(it.documents, it.documents_total, it.bytes);
            }
            Next::Event(_) => {}
            Next::Done(answer) => return Ok(answer),
        }
    }
}
