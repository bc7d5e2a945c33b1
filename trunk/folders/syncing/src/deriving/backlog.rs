//! The files of one folder that have no results yet, in the order in which to derive them.
//!
//! It reads all versions and packs once, and then only their changes.

use super::child::{is_installed, package};
use rhizome_api::ApiError;
use rhizome_api::folder::{DerivedFiles, MissingProgram};
use rhizome_files::pack::{Entry, PROGRAMS, Pack, PackId, PackKind, State};
use rhizome_files::{APP, Digest, FolderId, Kind, Version, VersionId};
use rhizome_handlers::files::Versions;
use rhizome_node::Identity;
use rhizome_node::listeners::changes::{Changed, Changes};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The pause after a failure that is not the file's doubles within these bounds.
const RETRY_MIN: Duration = Duration::from_secs(5);
const RETRY_MAX: Duration = Duration::from_secs(6 * 60 * 60);

/// A version to derive. Among those that are due together, the newest comes first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Job {
    due: Instant,
    mtime_ms: Reverse<i64>,
    pub version: VersionId,
    /// How long other devices get to derive it, also after each pack of theirs.
    pub courtesy: Duration,
    failures: u32,
}

/// A version that may lack results.
#[derive(Clone, Copy)]
pub(super) struct Candidate {
    pub version: VersionId,
    mtime_ms: i64,
}

pub(super) struct Backlog {
    version_changes: Changes,
    pack_changes: Changes,
    jobs: BTreeSet<Job>,
    /// The best entry of each current file whose state is not `Ok`.
    failed: BTreeMap<Digest, (State, Option<String>)>,
    /// The programs that were installed when all versions were last read.
    installed: Vec<&'static str>,
    /// The contents for which an installed program lacked a codec. A restart tries them again.
    unsupported: BTreeSet<Digest>,
    /// The packs of this task that it has not yet seen as changes.
    own_packs: BTreeSet<PackId>,
    /// When another device last wrote a pack.
    other_pack_at: Option<Instant>,
    opened_at: Instant,
    has_packs: bool,
    /// Whether a file had a known format.
    has_media: bool,
}

/// The kind of results that a version should have.
pub(super) fn kind_of(version: &Version) -> Option<PackKind> {
    let has_contents = version.is_current() && version.kind == Kind::File && version.size > 0;
    PackKind::of(&version.path).filter(|_| has_contents)
}

impl Candidate {
    fn of(version: &Version) -> Option<Self> {
        kind_of(version).map(|_| Self { version: version.id, mtime_ms: version.mtime_ms })
    }
}

impl Backlog {
    pub fn open(replica: &Identity, folder: FolderId, wake: &Arc<Notify>) -> Self {
        let changes = |collection| Changes::open(replica, APP, collection, Arc::clone(wake));
        Self {
            version_changes: changes(folder.versions()),
            pack_changes: changes(Pack::collection(folder)),
            jobs: BTreeSet::new(),
            failed: BTreeMap::new(),
            installed: Vec::new(),
            unsupported: BTreeSet::new(),
            own_packs: BTreeSet::new(),
            other_pack_at: None,
            opened_at: Instant::now(),
            has_packs: false,
            has_media: false,
        }
    }

    /// The versions to [`Self::schedule`] since the last call. It blocks.
    pub fn read_changes(&mut self, versions: Versions<'_>) -> Result<Vec<Candidate>, ApiError> {
        if !self.missing_programs().is_empty() {
            self.installed.retain(|name| is_installed(name));
        }
        let is_new = |name: &str| !self.installed.contains(&name) && is_installed(name);
        let has_new_program = self.missing_programs().into_keys().any(is_new);
        match self.version_changes.take().zip(self.pack_changes.take()) {
            Some((changed, packs)) if !has_new_program && packs.values().all(Option::is_some) => {
                let mut found = self.note_versions(changed);
                found.extend(self.note_packs(packs));
                Ok(found)
            }
            _ => self.read_all(versions).inspect_err(|_| self.version_changes.reset()),
        }
    }

    fn note_versions(&mut self, changed: Changed) -> Vec<Candidate> {
        let documents = changed.into_values().flatten();
        let versions = documents.filter_map(|it| Versions::decode(&it.path, &it.fields).ok());
        let note = |version: Version| {
            self.failed.remove(&version.sha256);
            Candidate::of(&version)
        };
        versions.filter_map(note).collect()
    }

    /// Returns the files that another device could not derive, to count them or to try here.
    fn note_packs(&mut self, changed: Changed) -> Vec<Candidate> {
        let (documents, mut found) = (changed.into_values().flatten(), Vec::new());
        for pack in documents.filter_map(|it| Pack::from_fields(it.path.id(), &it.fields).ok()) {
            self.has_packs = true;
            if self.own_packs.remove(&pack.id) {
                continue;
            }
            self.other_pack_at = Some(Instant::now());
            for entry in pack.entries {
                match entry.state {
                    State::Ok => drop(self.failed.remove(&entry.sha256)),
                    _ => found.push(Candidate { version: entry.version, mtime_ms: 0 }),
                }
            }
        }
        found
    }

    fn read_all(&mut self, versions: Versions<'_>) -> Result<Vec<Candidate>, ApiError> {
        drop((self.version_changes.snapshot(), self.pack_changes.snapshot()));
        (self.jobs, self.failed, self.own_packs, self.has_packs) = Default::default();
        let (mut complete, mut found) = (BTreeSet::new(), Vec::new());
        versions.each_pack(&mut |pack| {
            self.has_packs = true;
            complete
                .extend(pack.entries.iter().filter(|it| it.state == State::Ok).map(|it| it.sha256));
        })?;
        versions.each(&mut |version| {
            let lacking = version.ok().filter(|version| !complete.contains(&version.sha256));
            found.extend(lacking.as_ref().and_then(Candidate::of));
        })?;
        if !found.is_empty() {
            self.installed = PROGRAMS.into_iter().filter(|name| is_installed(name)).collect();
        }
        Ok(found)
    }

    /// Queues a version, to be derived once no other device has done so for `courtesy`.
    pub fn schedule(&mut self, candidate: Candidate, courtesy: Duration) {
        let due = if courtesy.is_zero() { self.opened_at } else { Instant::now() + courtesy };
        let Candidate { version, mtime_ms } = candidate;
        self.jobs.insert(Job { due, mtime_ms: Reverse(mtime_ms), version, courtesy, failures: 0 });
    }

    /// When the next job is due.
    pub fn due(&self) -> Option<Instant> {
        self.jobs.first().map(|job| job.due)
    }

    pub fn pop_due(&mut self) -> Option<Job> {
        self.due().filter(|due| *due <= Instant::now()).and_then(|_| self.jobs.pop_first())
    }

    /// Queues a job again without a delay.
    pub fn put_back(&mut self, job: Job) {
        self.jobs.insert(job);
    }

    /// Queues a job again if another device is still writing packs, and returns whether it did.
    pub fn yields(&mut self, job: Job) -> bool {
        let due = self.other_pack_at.map(|at| at + job.courtesy).filter(|at| *at > Instant::now());
        self.jobs.extend(due.map(|due| Job { due, ..job }));
        due.is_some()
    }

    /// Queues a job of this device as if it were another's, which allows a download.
    pub fn defer(&mut self, job: Job, courtesy: Duration) {
        let courtesy = courtesy.max(Duration::from_millis(1));
        self.jobs.insert(Job { due: Instant::now() + courtesy, courtesy, ..job });
    }

    pub fn retry(&mut self, job: Job) {
        let pause = RETRY_MAX.min(RETRY_MIN.saturating_mul(2_u32.saturating_pow(job.failures)));
        self.jobs.insert(Job { due: Instant::now() + pause, failures: job.failures + 1, ..job });
    }

    /// Makes the next [`Self::read_changes`] find the jobs whose results were not stored.
    pub fn reset(&self) {
        self.version_changes.reset();
    }

    /// Whether this pod can add to the results for some contents. It blocks.
    pub fn is_wanted(&mut self, versions: Versions<'_>, sha256: Digest) -> Result<bool, ApiError> {
        let found = if self.has_packs { versions.derived(sha256)? } else { None };
        let Some((_, entry)) = found else { return Ok(true) };
        self.note_state(&entry);
        Ok(entry.program.is_some_and(|name| is_installed(&name))
            && !self.unsupported.contains(&sha256))
    }

    /// Notes a decoder's entry, and returns whether it is news to the other devices.
    pub fn note_decoded(&mut self, entry: &Entry) -> bool {
        let is_repeat = entry.program.is_some() && self.failed.contains_key(&entry.sha256);
        if entry.program.as_deref().is_some_and(is_installed) {
            self.unsupported.insert(entry.sha256);
        }
        self.note_state(entry);
        !is_repeat
    }

    fn note_state(&mut self, entry: &Entry) {
        match entry.state {
            State::Ok => self.failed.remove(&entry.sha256),
            state => self.failed.insert(entry.sha256, (state, entry.program.clone())),
        };
    }

    pub const fn note_media(&mut self) {
        self.has_media = true;
    }

    pub fn note_written(&mut self, packs: Vec<PackId>) {
        self.has_packs |= !packs.is_empty();
        self.own_packs.extend(packs);
    }

    /// The number of files that wait for each program.
    pub fn missing_programs(&self) -> BTreeMap<&str, u64> {
        let mut counts = BTreeMap::new();
        for program in self.failed.values().filter_map(|(_, program)| program.as_deref()) {
            *counts.entry(program).or_default() += 1;
        }
        counts
    }

    /// `None` while no file had a known format.
    pub fn report(&self, paused: Option<&str>) -> Option<DerivedFiles> {
        let count = |state| self.failed.values().filter(|it| it.0 == state).count() as u64;
        let missing = |(program, files): (&str, u64)| MissingProgram {
            program: program.to_owned(),
            package: package(program).to_owned(),
            files,
        };
        let now = Instant::now();
        let is_waiting = |job: &&Job| job.due <= now || job.failures > 0;
        let waiting = self.jobs.iter().filter(is_waiting).count() as u64;
        (self.has_packs || self.has_media).then(|| DerivedFiles {
            waiting,
            paused: paused.filter(|_| waiting > 0).map(str::to_owned),
            damaged: count(State::Damaged),
            too_large: count(State::TooLarge),
            missing_programs: self.missing_programs().into_iter().map(missing).collect(),
        })
    }
}
