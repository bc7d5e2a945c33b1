//! The paths at which the current versions may differ from the agreed tree.

use crate::Limits;
use crate::local::RETRY_MS_MAX;
use crate::report::Reason;
use crate::tree::{ancestors, below};
use rhizome_files::RelPath;
use std::collections::{BTreeMap, BTreeSet};

/// The longest delay between checks for missing contents.
const CONTENT_POLL_MS_MAX: u64 = 10_000;

/// Incoming work.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// Paths to examine.
    pub ready: BTreeSet<RelPath>,
    /// Paths that were examined and have something to write.
    pub arriving: BTreeSet<RelPath>,
    /// Paths that could not be brought up to date. They stay listed while they are tried again.
    pub waiting: BTreeMap<RelPath, Wait>,
    /// Files whose removal waits for a decision.
    pub held: BTreeSet<RelPath>,
    /// Files whose removal the user has confirmed.
    pub confirmed: BTreeSet<RelPath>,
    /// For the new path of a moved file, the old path, which stays until the new one is written.
    pub sources: BTreeMap<RelPath, RelPath>,
    /// Whether a tree has changed since the waits without a reason were last tried.
    has_changed: bool,
}

/// Why a step was put off, and for how long.
#[derive(Clone, Debug)]
pub(crate) struct Wait {
    /// `None` if it depends on another path, which is itself pending or listed.
    pub reason: Option<Reason>,
    pub since_ms: u64,
    pub retry_ms: u64,
}

impl Wait {
    /// The next delay after `previous`. It grows with the time already spent waiting.
    pub fn after(
        previous: Option<&Self>,
        reason: Option<Reason>,
        now_ms: u64,
        limits: &Limits,
    ) -> Self {
        let previous = previous.filter(|previous| previous.reason == reason);
        let since_ms = previous.map_or(now_ms, |previous| previous.since_ms);
        let waited_ms = now_ms.saturating_sub(since_ms);
        let delay_ms = match &reason {
            Some(reason) if reason.is_exclusion() => u64::MAX,
            Some(Reason::ChangedElsewhere) => u64::MAX,
            // Each attempt copies the contents, so only full scans repeat this one.
            Some(Reason::DoesNotFit(_)) => u64::MAX,
            Some(Reason::ContentMissing) => {
                (waited_ms / 4).min(CONTENT_POLL_MS_MAX).max(limits.content_poll_ms)
            }
            Some(_) => waited_ms.min(RETRY_MS_MAX).max(limits.retry_ms),
            None => waited_ms.min(RETRY_MS_MAX).max(limits.content_poll_ms),
        };
        Self { reason, since_ms, retry_ms: now_ms.saturating_add(delay_ms.max(1)) }
    }

    pub fn is_for_content(&self) -> bool {
        self.reason == Some(Reason::ContentMissing)
    }
}

impl Queue {
    pub fn wait(&mut self, path: &RelPath, reason: Option<Reason>, now_ms: u64, limits: &Limits) {
        let wait = Wait::after(self.waiting.get(path), reason, now_ms, limits);
        self.waiting.insert(path.clone(), wait);
    }

    /// Tries the waiting paths that satisfy `is_due` again.
    pub fn wake(&mut self, is_due: impl Fn(&Wait) -> bool) {
        let due = self.waiting.iter().filter(|(_, wait)| is_due(wait));
        self.ready.extend(due.map(|(path, _)| path.clone()));
    }

    /// Tries the paths again whose delay is over, or whose obstacle may be gone.
    pub fn wake_due(&mut self, now_ms: u64) {
        let has_changed = std::mem::take(&mut self.has_changed);
        self.wake(|wait| wait.retry_ms <= now_ms || has_changed && wait.reason.is_none());
        self.sources.retain(|_, from| self.waiting.contains_key(from));
    }

    /// Examines `path` again, and the waiting paths above and below it.
    pub fn wake_around(&mut self, path: &RelPath) {
        self.ready.insert(path.clone());
        self.has_changed = true;
        let above = ancestors(path).filter_map(|at| self.waiting.get_key_value(at));
        self.ready.extend(above.chain(below(&self.waiting, path)).map(|(path, _)| path.clone()));
    }

    /// Whether `path` has work that is due, delayed or held.
    pub fn contains(&self, path: &RelPath) -> bool {
        [&self.ready, &self.arriving, &self.held].iter().any(|paths| paths.contains(path))
            || self.waiting.contains_key(path)
    }

    /// The reason why `path` is listed.
    pub fn reason(&self, path: &RelPath) -> Option<&Reason> {
        self.waiting.get(path)?.reason.as_ref()
    }
}
