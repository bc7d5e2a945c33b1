//! Collects file system events as paths to scan. Events never decide what changed.
//!
//! On Linux each scanned directory gets its own watch, so that ignored directories, other file
//! systems and `.rhizome` use none. Reads cause no events. A write of ours causes one scan of its
//! path, which finds nothing new.

use crate::rules::{IGNORE_FILE, Rules};
use notify::event::{AccessKind, AccessMode, ModifyKind};
use notify::{
    Config, Event, EventKind, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher as _,
};
use rhizome_files::{RelPath, STATE_DIRECTORY};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// With more changed paths than this, a full scan is as fast and needs no memory.
const PATHS_MAX: usize = 50_000;

/// Other systems watch a whole tree at no cost per directory.
const IS_PER_DIRECTORY: bool = cfg!(target_os = "linux");

/// What may have changed since the last call of [`Directory::changes`](crate::Directory::changes).
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Changes {
    /// Paths to scan, with everything below them.
    pub touched: Vec<RelPath>,
    /// Files that were closed after writing. They may differ even if their metadata does not.
    pub written: Vec<RelPath>,
    /// Whether to scan everything, because events were lost or the folder itself changed.
    pub rescan: bool,
    /// Whether every change causes an event. If not, only frequent scans find them all.
    pub watched: bool,
}

/// The watches of one folder.
pub(crate) struct Watcher {
    backend: Option<RecommendedWatcher>,
    shared: Arc<Shared>,
}

struct Shared {
    top: PathBuf,
    pending: Mutex<Pending>,
    wake: Box<dyn Fn() + Send + Sync>,
}

#[derive(Default)]
struct Pending {
    /// The changed paths, and whether each was closed after writing.
    paths: HashMap<RelPath, bool>,
    rescan: bool,
    /// Whether a watch is missing since the last full scan began.
    has_gaps: bool,
    rules: Option<Arc<Rules>>,
}

impl Watcher {
    pub(crate) fn new(top: PathBuf, wake: Box<dyn Fn() + Send + Sync>) -> Self {
        Self { backend: None, shared: Arc::new(Shared { top, pending: Mutex::default(), wake }) }
    }

    /// Prepares for a full scan, which adds every watch again.
    pub(crate) fn restart(&mut self, rules: Arc<Rules>) {
        let mut started = Ok(());
        if self.backend.is_none() {
            let shared = Arc::clone(&self.shared);
            let kinds = EventKindMask::CORE | EventKindMask::ACCESS_CLOSE;
            let config = Config::default().with_follow_symlinks(false).with_event_kinds(kinds);
            started = RecommendedWatcher::new(move |event| shared.receive(event), config)
                .map(|backend| self.backend = Some(backend));
        }
        let mut pending = self.shared.lock();
        pending.rules = Some(rules);
        if started.is_ok() {
            pending.has_gaps = false;
        }
        drop(pending);
        if let Err(error) = started {
            self.shared.fail(&error);
        }
    }

    /// Watches a directory, given in its local spelling.
    pub(crate) fn add(&mut self, directory: &Path) {
        let Some(backend) = &mut self.backend else { return };
        let added = match (IS_PER_DIRECTORY, directory.as_os_str().is_empty()) {
            (true, true) => backend.watch(&self.shared.top, RecursiveMode::NonRecursive),
            (true, false) => {
                backend.watch(&self.shared.top.join(directory), RecursiveMode::NonRecursive)
            }
            (false, true) => backend.watch(&self.shared.top, RecursiveMode::Recursive),
            (false, false) => Ok(()),
        };
        match added {
            // The parent's watch reports a directory that has just been removed.
            Err(error) if !matches!(error.kind, notify::ErrorKind::PathNotFound) => {
                self.shared.fail(&error);
            }
            _ => {}
        }
    }

    /// Drops the watches of a replaced directory, and asks for the scan that adds new ones.
    pub(crate) fn reset(&mut self) {
        if self.backend.take().is_some() {
            self.shared.update(|pending| pending.rescan = true);
        }
    }

    pub(crate) fn take(&self) -> Changes {
        let mut pending = self.shared.lock();
        let rescan = std::mem::take(&mut pending.rescan);
        let mut changes = Changes { rescan, watched: !pending.has_gaps, ..Changes::default() };
        for (path, is_written) in std::mem::take(&mut pending.paths) {
            if is_written { changes.written.push(path) } else { changes.touched.push(path) }
        }
        changes
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the owner if `change` records the first news since it last took them.
    fn update(&self, change: impl FnOnce(&mut Pending)) {
        let mut pending = self.lock();
        let was_empty = pending.is_empty();
        change(&mut pending);
        let is_first = was_empty && !pending.is_empty();
        drop(pending);
        if is_first {
            (self.wake)();
        }
    }

    fn fail(&self, error: &notify::Error) {
        if !std::mem::replace(&mut self.lock().has_gaps, true) {
            tracing::debug!(%error, "cannot watch a synced folder; scanning it periodically");
            (self.wake)();
        }
    }

    fn receive(&self, event: notify::Result<Event>) {
        match event {
            Ok(event) if event.need_rescan() => self.update(|pending| pending.rescan = true),
            // Windows reports a directory as modified whenever one of its entries changes.
            Ok(event)
                if is_windows_write(event.kind) && event.paths.iter().all(|it| it.is_dir()) => {}
            Ok(event) => self.update(|pending| {
                for path in &event.paths {
                    match path.strip_prefix(&self.top) {
                        Ok(path) => pending.record(path, event.kind),
                        Err(_) => pending.rescan = true,
                    }
                }
            }),
            Err(error) => self.fail(&error),
        }
    }
}

impl Pending {
    fn is_empty(&self) -> bool {
        self.paths.is_empty() && !self.rescan
    }

    fn record(&mut self, local: &Path, kind: EventKind) {
        let is_written = kind == EventKind::Access(AccessKind::Close(AccessMode::Write))
            || is_windows_write(kind);
        let is_data = is_written || matches!(kind, EventKind::Modify(ModifyKind::Data(_)));
        if kind.is_access() && !is_written {
            return;
        }
        if local.starts_with(STATE_DIRECTORY) {
            let is_gone =
                kind.is_remove() || matches!(kind, EventKind::Modify(ModifyKind::Name(_)));
            self.rescan |= is_gone && local == Path::new(STATE_DIRECTORY);
            return;
        }
        // A name that is not a valid path is listed by a scan of its directory.
        let nearest = local.ancestors().enumerate().find_map(|(up, path)| Some((up, parse(path)?)));
        let is_ignored = |path: &RelPath| {
            path.as_str() != IGNORE_FILE
                && self.rules.as_ref().is_some_and(|rules| rules.covers(path, false))
        };
        match nearest {
            Some((0, path)) if is_data && !self.paths.contains_key(&path) && is_ignored(&path) => {}
            Some((1.., _)) | None if is_data => {}
            Some((_, path)) if self.paths.len() < PATHS_MAX || self.paths.contains_key(&path) => {
                *self.paths.entry(path).or_default() |= is_written;
            }
            _ => self.rescan = true,
        }
    }
}

/// Windows has no event for a closed file, and FAT has no change time that would show a write.
fn is_windows_write(kind: EventKind) -> bool {
    cfg!(windows) && kind == EventKind::Modify(ModifyKind::Any)
}

fn parse(local: &Path) -> Option<RelPath> {
    let names: Option<Vec<_>> = local.iter().map(|name| name.to_str()).collect();
    RelPath::parse(&names?.join("/")).ok()
}
