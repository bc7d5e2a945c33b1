//! What a synced directory may have that the pod lacks, and so no backup or other device has.

use crate::catalog::Known;
use crate::folders::Folders;
use crate::worker::View;
use rhizome_api::format::counted;
use rhizome_node::Node;
use std::time::Duration;
use tokio::time::timeout;

/// The most paths that a description names.
const NAMED_MAX: usize = 20;

/// How long a request waits for the changes that its scan found. A file may never stop changing.
const SAVE_WAIT: Duration = Duration::from_secs(30);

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
    pub fn of(node: &Node, known: &Known, covers: impl Fn(&str) -> bool) -> Option<Self> {
        let folders = Folders::of(node);
        if let Err(error) = folders.checked_list() {
            let reason = format!("no folder syncs: {}", error.message);
            return Some(Self { reason, hint: error.hint.unwrap_or_default() });
        }
        let (entry, argument) = (known.entry.as_ref()?, known.argument());
        let worker = folders.worker(node, entry.key);
        let (last_rescan, view) = (worker.last_rescan(), worker.view());
        let (state, hint) = if entry.paused {
            let state = "it is paused, so changes to its files are not saved".to_owned();
            (Some(state), format!("rhizome folder resume {argument}"))
        } else if let Some(obstacle) = view.obstacle(entry) {
            (Some(format!("it is paused: {}", obstacle.reason)), obstacle.hint)
        } else if view.saved < last_rescan {
            let state = "recent changes to its files are not saved yet".to_owned();
            (Some(state), format!("rhizome folder wait {argument}"))
        } else {
            let remedy = "fix the cause, move the files out, or add them to .rhizomeignore";
            (None, format!("{remedy}; see rhizome folder status {argument}"))
        };
        let paths = Vec::from_iter(view.unsaved.iter().filter(|it| covers(&it.path)));
        let parts = Vec::from_iter(state.into_iter().chain(name_paths(&paths)));
        (!parts.is_empty()).then(|| Self { reason: parts.join("; "), hint })
    }

    /// Like [`Self::of`], after scanning the directory and saving its changes.
    pub async fn after_scan(
        node: &Node,
        known: &Known,
        covers: impl Fn(&str) -> bool,
    ) -> Option<Self> {
        let entry = known.entry.as_ref()?;
        let worker = Folders::of(node).worker(node, entry.key);
        let (request, mut views) = (worker.rescan(), worker.watch());
        // The scan of a large directory has no time limit. The sender lives as long as `worker`.
        drop(views.wait_for(|view| view.served >= request || view.has_ended).await);
        let is_done = |view: &View| {
            let is_stopped = view.has_ended || entry.paused || view.obstacle(entry).is_some();
            view.saved >= request || is_stopped
        };
        drop(timeout(SAVE_WAIT, views.wait_for(is_done)).await);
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

fn name_paths(paths: &[&rhizome_folder::Skipped]) -> Option<String> {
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
