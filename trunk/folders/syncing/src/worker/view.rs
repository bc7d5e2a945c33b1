//! What a worker publishes about its folder, so that requests never wait for a round.

use crate::conflicts::Conflicts;
use crate::list::Entry;
use rhizome_api::folder::{Progress, Skipped};
use rhizome_api::{ApiError, Problem, word};
use rhizome_folder::{Engine, Held, Pause, Reason, Report};
use rhizome_node::api_error::with_causes;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

/// The most skipped paths that a status names.
const SKIPPED_MAX: usize = 1_000;

/// A folder's state after its last round, and the progress of the current one.
#[derive(Clone, Default)]
pub(crate) struct View {
    /// The number of requests that this state reflects.
    pub served: u64,
    /// The number of requests as of the last round that left no local change waiting.
    pub saved: u64,
    /// The last round, if one has finished since the pod started.
    pub report: Option<Report>,
    /// Whether that round belongs to the running session.
    pub is_current: bool,
    /// Why no rounds run, unless the user paused the folder.
    pub blocked: Option<Blocked>,
    pub progress: Option<Progress>,
    /// The first skipped paths, failures first.
    pub skipped: Arc<[Skipped]>,
    pub skipped_count: u64,
    /// All skipped paths whose contents the pod may lack.
    pub unsaved: Arc<[rhizome_folder::Skipped]>,
    /// All paths that were changed elsewhere, in a directory that only sends.
    pub outdated: Arc<BTreeSet<String>>,
    pub held: Arc<[Held]>,
    pub conflicts: Arc<Conflicts>,
    pub is_watching: bool,
    /// The [`disk_warning`] as of the last scan.
    pub disk_warning: Option<String>,
    pub scanned_ms: Option<u64>,
    /// Whether the worker has ended.
    pub has_ended: bool,
}

/// Why a folder does not sync.
#[derive(Clone, Debug)]
pub(crate) struct Blocked {
    pub reason: String,
    pub hint: String,
    /// Whether it usually ends by itself within moments.
    pub is_transient: bool,
}

/// The warning for a directory whose file system cannot replace a file atomically. It blocks.
pub(crate) fn disk_warning(dir: &Path) -> Option<String> {
    let text = "on this FUSE or network file system, a write can be lost if an incoming version \
                replaces the file at that moment; pause the folder while a program keeps writing";
    rhizome_directory::may_lose_writes(dir).then(|| text.to_owned())
}

impl View {
    /// Notes that no session runs.
    pub(super) fn stop(&mut self, served: u64, blocked: Option<Blocked>) {
        (self.served, self.blocked, self.progress) = (served, blocked, None);
        (self.is_current, self.is_watching) = (false, false);
    }

    /// Copies the skipped and held paths.
    pub(super) fn note_paths(&mut self, engine: &Engine) {
        let mut skipped = engine.skipped();
        skipped.sort_by_key(|it| !it.reason.is_failure());
        self.unsaved = engine.unsaved().into();
        let outdated = skipped.iter().filter(|it| it.reason == Reason::ChangedElsewhere);
        self.outdated = Arc::new(outdated.map(|it| it.path.clone()).collect());
        self.skipped_count = skipped.len() as u64;
        let convert = |it: rhizome_folder::Skipped| Skipped {
            path: it.path,
            reason: it.reason.to_string(),
            failed: it.reason.is_failure(),
        };
        self.skipped = skipped.into_iter().take(SKIPPED_MAX).map(convert).collect();
        self.held = engine.held().into();
    }

    /// Why the folder does not sync although the user has not paused it.
    pub fn obstacle(&self, entry: &Entry) -> Option<Blocked> {
        let pause = self.report.as_ref().and_then(|report| report.pause.as_ref());
        let paused = || pause.filter(|_| self.is_current).map(|pause| Blocked::of(pause, entry));
        self.blocked.clone().or_else(paused).filter(|_| !entry.paused)
    }

    /// Whether the last round left nothing to do.
    pub fn is_settled(&self) -> bool {
        self.is_current && self.report.as_ref().is_some_and(Report::is_settled)
    }
}

impl Blocked {
    pub(super) fn by(error: &ApiError) -> Self {
        let hint = error.hint.clone().unwrap_or_else(|| "rhizome doctor".to_owned());
        let transient = [Problem::SPACE_NOT_READY, Problem::POD_UNREACHABLE, Problem::ABORTED];
        let is_transient = transient.iter().any(|problem| error.id == problem.id);
        Self { reason: with_causes(error), hint, is_transient }
    }

    pub fn of(pause: &Pause, entry: &Entry) -> Self {
        let (dir, name) = (entry.dir.to_string_lossy(), word(entry.shown()));
        let space = entry.space.as_ref().map(|id| format!(" --space {id}")).unwrap_or_default();
        if entry.read_only && *pause == Pause::MarkerMissing {
            let reason = "the directory is missing or empty; the disk may not be mounted".into();
            let hint = format!("mount the disk, or stop syncing it: {}", entry.remove_command());
            return Self { reason, hint, is_transient: false };
        }
        let hint = match pause {
            Pause::MarkerMissing => format!(
                "mount the disk; if you moved the directory or want a new copy: \
                 rhizome folder add DIR --name {name}{space}"
            ),
            Pause::Disk(_) => format!("check the permissions and free space of {}", word(&dir)),
            Pause::Incomplete => "bring another device or the cloud peer online".to_owned(),
            Pause::Removed => entry.remove_command(),
            Pause::Store(_) => "rhizome doctor".to_owned(),
        };
        Self { reason: pause.to_string(), hint, is_transient: *pause == Pause::Incomplete }
    }
}
