//! The executor's public face: takes events and decisions, and runs rounds.

use crate::config::{Config, MINUTE_MS};
use crate::disk::Disk;
use crate::ids::Ids;
use crate::paged::recover;
use crate::report::{Observer, Pause, Preview, Report, Skipped};
use crate::round::{Requests, Round};
use crate::state::State;
use crate::store::{Status, Store};
use rhizome_files::RelPath;

/// A smaller step of the clock backwards only delays timers.
const CLOCK_STEP_MS_MAX: u64 = 5000;

/// Syncs one folder. Dropping it at any point is like a crash, and loses nothing.
#[derive(Debug)]
pub struct Engine {
    config: Config,
    ids: Ids,
    requests: Requests,
    /// `None` before the first round and after a failure. It is then loaded from the disk.
    state: Option<State>,
    last_ms: u64,
    failing_since_ms: Option<u64>,
}

/// What to do with held deletions.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Decision {
    /// Carry them out.
    Confirm,
    /// Bring the files back.
    Restore,
}

/// A file whose deletion waits for a [`Decision`].
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Held {
    /// The file.
    pub path: RelPath,
    /// Whether it was deleted on another device and is still on this disk.
    pub incoming: bool,
}

impl Engine {
    /// Creates an engine. New ids derive from `seed`, so it must be random and never used again.
    #[must_use]
    pub fn new(config: Config, seed: [u8; 32]) -> Self {
        let (ids, requests) = (Ids::new(seed), Requests::default());
        Self { config, ids, requests, state: None, last_ms: 0, failing_since_ms: None }
    }

    /// Reports what joining the folder would do to a directory, and changes nothing. The directory
    /// needs no marker.
    ///
    /// # Errors
    ///
    /// Fails if the directory or the versions cannot be read.
    #[expect(clippy::needless_pass_by_value, reason = "takes its settings like `new`")]
    pub fn preview(
        config: Config,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        observer: &mut dyn Observer,
    ) -> Result<Preview, Pause> {
        recover(|| crate::preview::preview(&config, disk, store, observer))?
    }

    /// Schedules a scan of `path` and everything below it.
    pub fn touch(&mut self, path: RelPath) {
        self.requests.touch(path, false);
    }

    /// Like [`Engine::touch`], for a file that was closed after writing. It is read even if its
    /// stamp is unchanged.
    pub fn written(&mut self, path: RelPath) {
        self.requests.touch(path, true);
    }

    /// Schedules a scan of everything, and a new attempt at every path that failed.
    pub fn rescan(&mut self) {
        self.requests.rescan();
    }

    /// Like [`Engine::rescan`], and also exempts the changes made so far from the rate limit.
    pub fn flush(&mut self) {
        self.requests.flush = true;
        self.rescan();
    }

    /// Makes the next round check again for contents that were missing.
    pub fn contents_arrived(&mut self) {
        self.requests.contents_arrived = true;
    }

    /// Changes the settings.
    pub fn configure(&mut self, config: Config) {
        if config != self.config {
            self.config = config;
            self.rescan();
        }
    }

    /// The selected paths. A round changes them when selected files move. The caller must then
    /// store them before the next round, and pass them to [`Engine::configure`] from then on.
    #[must_use]
    pub fn selection(&self) -> &[RelPath] {
        &self.config.only
    }

    /// Decides on the deletions that are held in the next round. It is dropped if that one pauses.
    pub fn decide(&mut self, decision: Decision) {
        self.requests.decision = Some(decision);
    }

    /// The paths that are not in sync, in order.
    #[must_use]
    pub fn skipped(&self) -> Vec<Skipped> {
        self.state.as_ref().map(State::skipped).unwrap_or_default()
    }

    /// The paths at which the disk may have contents that no version has, although no rule leaves
    /// them out. They include new and changed files outside the selection. An incoming version that
    /// cannot be written is not one of them.
    #[must_use]
    pub fn unsaved(&self) -> Vec<Skipped> {
        self.state.as_ref().map(State::unsaved).unwrap_or_default()
    }

    /// The deletions that wait for a decision.
    #[must_use]
    pub fn held(&self) -> Vec<Held> {
        let held = self.state.iter().flat_map(State::held);
        held.map(|(path, incoming)| Held { path: path.clone(), incoming }).collect()
    }

    /// Does a bounded amount of work: scans, saves local changes, resolves concurrent versions and
    /// applies incoming ones. Call it again at [`Report::next_ms`], or after any change.
    pub fn round(
        &mut self,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        observer: &mut dyn Observer,
        now_ms: u64,
    ) -> Report {
        if now_ms.saturating_add(CLOCK_STEP_MS_MAX) < std::mem::replace(&mut self.last_ms, now_ms) {
            self.state = None;
        }
        let result = recover(|| self.run(disk, store, observer, now_ms));
        let result = result.unwrap_or_else(|error| Err(error.into()));
        if let Some(only) = self.requests.selection.take() {
            self.config.only = only;
        }
        let pause = match result {
            Ok(report) => {
                self.failing_since_ms = None;
                return report;
            }
            Err(pause) => pause,
        };
        self.requests.decision = None;
        let mut delay_ms = self.config.limits.retry_ms;
        // Each attempt after such a failure loads and scans everything.
        if matches!(pause, Pause::Disk(_) | Pause::Store(_)) {
            let since_ms = *self.failing_since_ms.get_or_insert(now_ms);
            delay_ms = now_ms.saturating_sub(since_ms).min(MINUTE_MS).max(delay_ms);
        }
        let report = self.state.as_ref().map(State::report).unwrap_or_default();
        Report { pause: Some(pause), next_ms: now_ms + delay_ms, ..report }
    }

    fn run(
        &mut self,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        observer: &mut dyn Observer,
        now_ms: u64,
    ) -> Result<Report, Pause> {
        // The state is put back only on success, so that every failure recovers like a crash.
        let state = self.state.take();
        let marker = disk.marker()?.ok_or(Pause::MarkerMissing)?;
        let state = state.filter(|state| state.marker() == marker);
        if let Status::Paused(pause) = store.status()? {
            self.state = state;
            return Err(pause);
        }
        let Self { config, ids, requests, .. } = self;
        let mut state = match state.filter(|_| marker.folder == config.folder) {
            Some(state) => state,
            None => {
                requests.rescan();
                State::load(config, marker, disk, store, ids)?
            }
        };
        if state.awaits_history(config, store)? {
            self.state = Some(state);
            return Err(Pause::Incomplete);
        }
        let done = Default::default();
        let round =
            Round { config, ids, requests, state: &mut state, disk, store, observer, now_ms, done };
        let report = round.run()?;
        self.state = Some(state);
        Ok(report)
    }
}
