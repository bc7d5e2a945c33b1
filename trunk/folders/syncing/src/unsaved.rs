//! What a synced directory may have that the pod lacks, and so no backup or other device has.

use crate::catalog::Known;
use crate::folders::Folders;
use crate::list::Entry;
use futures_util::future::join_all;
use rhizome_api::folder::{Phase, WaitEvent};
use rhizome_api::format::counted;
use rhizome_folder::{Reason, Skipped};
use rhizome_node::Node;
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::{Instant, timeout_at};

/// The most paths that a description names.
const NAMED_MAX: usize = 20;

/// Saving counts as stalled after this long without progress. A file may never stop changing.
const STALL: Duration = Duration::from_secs(15);

/// A directory that a program keeps filling delays a request by at most this long.
const SAVING_MAX: Duration = Duration::from_secs(600);

/// Why the pod may lack files of a directory.
pub(crate) struct Unsaved {
    reason: String,
    hint: String,
}

impl Unsaved {
    /// The state after the last round, for the paths that `covers` accepts.
    ///
    /// A change on its way counts only until the last requested scan is saved. Otherwise, editing
    /// a file during a scheduled backup would mark that backup as incomplete.
    pub fn of(node: &Node, known: &Known, covers: impl Fn(&Skipped) -> bool) -> Option<Self> {
        let folders = Folders::of(node);
        if let Err(error) = folders.checked_list() {
            let reason = format!("no folder syncs: {}", error.message);
            return Some(Self { reason, hint: error.hint.unwrap_or_default() });
        }
        let (entry, argument) = (known.entry.as_ref()?, known.argument());
        let worker = folders.worker(node, entry.key);
        let (last_rescan, view) = (worker.last_rescan(), worker.view());
        let paths = Vec::from_iter(view.unsaved.iter().filter(|it| covers(it)));
        let (state, hint) = if entry.paused {
            let state = "it is paused, so changes to its files are not saved".to_owned();
            (Some(state), format!("rhizome folder resume {argument}"))
        } else if let Some(obstacle) = view.obstacle(entry) {
            (Some(format!("it is paused: {}", obstacle.reason)), obstacle.hint)
        } else if view.saved < last_rescan {
            let state = "recent changes to its files are not saved yet".to_owned();
            (Some(state), format!("rhizome folder wait {argument}"))
        } else if paths.iter().all(|it| it.reason == Reason::NotSelected) {
            let remedy = "add them to .rhizomeignore, or select them";
            (None, format!("{remedy}: rhizome folder only {argument} --all"))
        } else {
            let remedy = "fix the cause, move the files out, or add them to .rhizomeignore";
            (None, format!("{remedy}; see rhizome folder status {argument}"))
        };
        let parts = Vec::from_iter(state.into_iter().chain(name_paths(&paths)));
        (!parts.is_empty()).then(|| Self { reason: parts.join("; "), hint })
    }

    /// Like [`Self::of`], after scanning the directory and saving its changes.
    pub async fn after_scan(
        node: &Node,
        known: &Known,
        covers: impl Fn(&Skipped) -> bool,
    ) -> Option<Self> {
        save_one(node, known.entry.as_ref()?, None).await;
        Self::of(node, known, covers)
    }

    /// A clause about the folder, with the paths.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// What the user can do about it.
    pub fn hint(&self) -> &str {
        &self.hint
    }
}

/// Scans the directories, and waits while their changes are being saved. It cannot fail, because a
/// backup must not depend on the folders' health.
pub(crate) async fn save(node: &Node, entries: &[Entry], events: Option<&Sender<WaitEvent>>) {
    let saving = Vec::from_iter(entries.iter().map(|entry| save_one(node, entry, events)));
    join_all(saving).await;
}

async fn save_one(node: &Node, entry: &Entry, events: Option<&Sender<WaitEvent>>) {
    let folders = Folders::of(node);
    let worker = folders.worker(node, entry.key);
    let (request, mut views) = (worker.rescan(), worker.watch());
    let (start, mut shown) = (Instant::now(), None);
    let mut deadline = start + STALL;
    loop {
        let (view, list) = (views.borrow_and_update().clone(), folders.list());
        let Some(entry) = list.get(entry.key).filter(|_| !view.has_ended) else { return };
        let is_stopped = entry.paused || view.obstacle(entry).is_some_and(|it| !it.is_transient);
        // Until a scan that another request began is saved, the folder counts as unsaved too.
        if view.saved >= worker.last_rescan() || is_stopped && view.served >= request {
            return;
        }
        if let Some(progress) = view.progress.filter(|_| view.progress != shown) {
            shown = view.progress;
            if progress.phase != Phase::Downloading {
                deadline = (Instant::now() + STALL).min(start + SAVING_MAX);
            }
            if let Some(events) = events {
                let folder = entry.shown().to_owned();
                drop(events.try_send(WaitEvent::Progress { folder, progress }));
            }
        }
        if !matches!(timeout_at(deadline, views.changed()).await, Ok(Ok(()))) {
            return;
        }
    }
}

fn name_paths(paths: &[&Skipped]) -> Option<String> {
    if paths.is_empty() {
        return None;
    }
    let named = paths.iter().take(NAMED_MAX).map(|it| format!("`{}` ({})", it.path, it.reason));
    let mut named = Vec::from_iter(named);
    if paths.len() > NAMED_MAX {
        named.push(format!("and {} more", paths.len() - NAMED_MAX));
    }
    let count = counted(paths.len() as u64, "path is", "paths are");
    Some(format!("{count} not saved: {}", named.join(", ")))
}
