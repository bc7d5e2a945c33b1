//! One engine over one open replica and one directory. All of it blocks.

use super::meter::Meter;
use super::{Inbox, Worker, disk_warning};
use crate::list::{Entry, STATE_DIRECTORY};
use crate::mode;
use crate::notes::{Vault, VaultSettings, VaultWatch};
use crate::store::{Condition, ConflictCopies, Contents, PodStore, Recovery};
use rhizome_api::{ApiError, Problem};
use rhizome_directory::Directory;
use rhizome_files::{Folder, FolderId, KEEP_DAYS_DEFAULT, RelPath};
use rhizome_folder::{Config, Engine, Limits, Observer, Progress, Report, Store};
use rhizome_handlers::files::{save_folder, stored_folder};
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use rhizome_node::file_cache::Lease;
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::runtime;
use tokio::sync::Notify;

const DAY_MS: u64 = 86_400_000;

/// How often progress is published. A shorter round publishes none.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// A folder that is being synced.
pub(super) struct Session {
    replica: Arc<Identity>,
    engine: Engine,
    directory: Directory,
    dir: PathBuf,
    store: OpenStore,
    vault: Option<VaultSettings>,
    is_read_only: bool,
    meter: Meter,
    next_ms: u64,
    recovery: Recovery,
    /// Suspends eviction until the first round has leased the downloads that a restart interrupted.
    resuming: Option<Lease>,
    /// Held while only some paths are synced.
    selection: Option<Lease>,
}

/// A folder's store, with the parts that the worker reads.
pub(crate) struct OpenStore {
    pub store: Box<dyn Store + Send>,
    contents: Contents,
    conflict_copies: ConflictCopies,
    vault: Option<VaultWatch>,
}

/// Publishes the progress of one round, and cancels it when it is no longer wanted.
struct Watch<'a> {
    node: &'a Node,
    worker: &'a Worker,
    replica: &'a Identity,
    meter: &'a mut Meter,
    published: Instant,
    has_scanned: bool,
}

/// The engine's settings for an entry.
pub(crate) fn config(entry: &Entry, folder: &Folder, condition: &Condition) -> Config {
    let ancestor_ms = Timing::get().ancestor.as_millis().try_into().unwrap_or(u64::MAX);
    Config {
        limits: Limits { ancestor_ms, ..Limits::default() },
        space: entry.space.is_some(),
        notes: folder.notes,
        only: entry.only.clone(),
        read_only: condition.is_read_only,
        mode: mode::for_engine(entry.mode),
        retention_ms: u64::from(folder.keep_days.unwrap_or(KEEP_DAYS_DEFAULT)) * DAY_MS,
        ..Config::new(entry.id(), &condition.device)
    }
}

/// The settings for the next round. It writes the folder's document again if that has vanished,
/// as after a restore from an older backup.
pub(super) fn prepare(
    replica: &Identity,
    entry: &Entry,
) -> Result<(Config, Option<VaultSettings>), ApiError> {
    let runtime = runtime::Handle::current();
    let condition = runtime.block_on(Condition::of(replica))?;
    let stored = stored_folder(replica, entry.id())?;
    let mut folder = stored.clone().unwrap_or_else(|| entry.new_folder());
    folder.notes |= entry.notes && !folder.is_former_vault();
    folder.separate_notes |= entry.separate_notes;
    mode::check_folder(entry, &folder)?;
    let may_write = condition.pause.is_none() && !condition.is_read_only && !folder.is_deleted();
    if stored.as_ref() != Some(&folder) && may_write {
        runtime.block_on(save_folder(replica, &folder))?;
    }
    Ok((config(entry, &folder, &condition), VaultSettings::of(&folder, &entry.dir)))
}

/// Opens a folder's store. Without `notes_file`, a vault writes nothing.
pub(crate) fn open_store(
    replica: &Arc<Identity>,
    folder: FolderId,
    settings: Option<VaultSettings>,
    wake: &Arc<Notify>,
    notes_file: Option<PathBuf>,
) -> Result<OpenStore, ApiError> {
    let (replica, runtime) = (Arc::clone(replica), runtime::Handle::current());
    let own = PodStore::open(Arc::clone(&replica), folder, runtime.clone(), Arc::clone(wake));
    let (contents, conflict_copies) = (own.contents(), own.conflict_copies());
    let mut store: Box<dyn Store + Send> = Box::new(own);
    let mut vault = None;
    if let Some(settings) = settings {
        let opened = Vault::open(replica, settings, runtime, Arc::clone(wake), store, notes_file)?;
        vault = Some(opened.watch());
        store = Box::new(opened);
    }
    Ok(OpenStore { store, contents, conflict_copies, vault })
}

impl Session {
    pub fn open(
        node: &Node,
        worker: &Worker,
        entry: &Entry,
        replica: Arc<Identity>,
        config: Config,
        vault: Option<VaultSettings>,
    ) -> Result<Self, ApiError> {
        let states = node.dir().join(STATE_DIRECTORY);
        rhizome_store::create_private_folder(&states).map_err(|error| {
            let message = format!("cannot create {}", states.display());
            ApiError::new(Problem::of_unwritten(&error), message).caused_by(&error)
        })?;
        let notes_file = Some(entry.key.notes_file(node.dir()));
        let store = open_store(&replica, config.folder, vault.clone(), &worker.wake, notes_file)?;
        let mut directory = entry.directory(node.dir());
        let wake = Arc::clone(&worker.wake);
        directory.watch(move || wake.notify_one());
        worker.view.send_modify(|view| view.stop(view.served, None));
        let recovery = Recovery::new(Arc::clone(&replica), config.folder);
        let engine = Engine::new(config, clock::random());
        Ok(Self {
            recovery,
            resuming: Some(replica.file_cache().lease_all()),
            selection: None,
            replica,
            engine,
            directory,
            dir: entry.dir.clone(),
            store,
            vault,
            is_read_only: entry.read_only,
            meter: Meter::default(),
            next_ms: 0,
        })
    }

    /// Whether it can continue with this replica and these settings.
    pub fn suits(
        &self,
        replica: &Arc<Identity>,
        entry: &Entry,
        vault: Option<&VaultSettings>,
    ) -> bool {
        Arc::ptr_eq(&self.replica, replica)
            && (self.vault.as_ref(), self.is_read_only) == (vault, entry.read_only)
    }

    pub const fn replica(&self) -> &Arc<Identity> {
        &self.replica
    }

    pub const fn contents(&self) -> &Contents {
        &self.store.contents
    }

    pub fn vault(&self) -> Option<VaultWatch> {
        self.store.vault.clone()
    }

    pub const fn recovery(&self) -> &Recovery {
        &self.recovery
    }

    /// The selection, which follows selected files when they move.
    pub fn only(&self) -> &[RelPath] {
        self.engine.selection()
    }

    /// When the next round is due, in Unix milliseconds.
    pub const fn next_ms(&self) -> u64 {
        self.next_ms
    }

    /// Runs one round and publishes its result.
    pub fn round(&mut self, node: &Node, worker: &Worker, config: Config, inbox: Inbox) {
        if config.only.is_empty() == self.selection.is_some() {
            self.selection = (!config.only.is_empty()).then(|| self.replica.file_cache().select());
        }
        let may_write = !config.read_only;
        self.store.contents.begin_round();
        let (changes, engine) = (self.directory.changes(), &mut self.engine);
        engine.configure(Config { watched: changes.watched, ..config });
        changes.touched.into_iter().for_each(|path| engine.touch(path));
        changes.written.into_iter().for_each(|path| engine.written(path));
        if inbox.rescan {
            engine.flush();
        } else if changes.rescan {
            engine.rescan();
        }
        if let Some(decision) = inbox.decision {
            engine.decide(decision);
        }
        if self.store.contents.take_arrivals() {
            engine.contents_arrived();
        }
        let (replica, meter, published) = (&*self.replica, &mut self.meter, Instant::now());
        let mut watch = Watch { node, worker, replica, meter, published, has_scanned: false };
        let report =
            engine.round(&mut self.directory, &mut *self.store.store, &mut watch, clock::now_ms());
        self.store.contents.end_round();
        self.resuming.take();
        let has_scanned = watch.has_scanned || inbox.rescan || self.next_ms == 0;
        if watch.is_cancelled() {
            self.next_ms = 0;
            return;
        }
        self.next_ms = report.next_ms;
        let (recovery, can_recover) = (&mut self.recovery, may_write && report.pause.is_none());
        let stepped = recovery
            .search(can_recover, has_scanned)
            .and_then(|()| Ok(can_recover && recovery.step(&|| watch.is_cancelled())?));
        match stepped {
            Ok(true) => self.next_ms = clock::now_ms(),
            Ok(false) => {}
            Err(error) => tracing::warn!(%error, "cannot recover lost files from the directory"),
        }
        self.publish(worker, report, inbox.requests, has_scanned, changes.watched);
    }

    fn publish(
        &mut self,
        worker: &Worker,
        report: Report,
        served: u64,
        has_scanned: bool,
        is_watching: bool,
    ) {
        let (mut view, now_ms) = (worker.view(), clock::now_ms());
        let held = report.held_local + report.held_incoming;
        // Listing them costs time for each path, which consecutive rounds would repeat.
        let is_continuing = report.next_ms <= now_ms && !report.is_settled();
        let is_saved = report.to_save == 0 && report.pause.is_none();
        let saved = if is_saved { served } else { view.saved };
        let is_awaited = served > view.served || saved > view.saved;
        if !is_continuing || is_awaited || held != view.held.len() as u64 {
            view.note_paths(&self.engine);
        }
        view.saved = saved;
        if has_scanned && report.pause.is_none() {
            view.scanned_ms = Some(now_ms);
            view.disk_warning = disk_warning(&self.dir);
        }
        view.progress = self.meter.end_round(&report);
        let notes = self.store.vault.as_ref().map(VaultWatch::conflict_copies);
        let mut conflicts = notes.unwrap_or_default();
        lock(&self.store.conflict_copies).values().for_each(|path| conflicts.add(path));
        view.conflicts = Arc::new(conflicts);
        (view.served, view.is_current, view.is_watching) = (served, true, is_watching);
        view.report = Some(report);
        worker.view.send_replace(view);
    }
}

impl Observer for Watch<'_> {
    fn progress(&mut self, step: Progress<'_>) {
        self.has_scanned |= matches!(step, Progress::Scanning(_));
        let progress = self.meter.step(step);
        if self.published.elapsed() >= PROGRESS_INTERVAL {
            self.published = Instant::now();
            self.worker.view.send_modify(|view| view.progress = Some(progress));
        }
    }

    fn is_cancelled(&self) -> bool {
        self.worker.is_interrupted.load(Ordering::Relaxed)
            || self.replica.is_closed()
            || self.node.is_stopping()
    }
}
