//! The task that derives the files of one identity or space. An idle one waits for a change.

use super::backlog::{Backlog, Candidate, Job, kind_of};
use super::budget::{self, Budget};
use super::original::Original;
use super::{Deriving, Reports, packs};
use crate::store::Condition;
use rhizome_api::{ApiError, Problem};
use rhizome_files::media::Format;
use rhizome_files::pack::{Builder, Output};
use rhizome_files::{APP, FOLDERS, FolderId};
use rhizome_handlers::files::{Stored, Versions, folders};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_node::identity::facts::Facts;
use rhizome_node::listeners::changes::Changes;
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout_at};

/// The least time between two rounds. Files that arrive together then share a pack.
const PACE: Duration = Duration::from_secs(1);

/// How often an obstacle or a missing program is checked again.
const RECHECK: Duration = Duration::from_secs(15);

/// A sync that never ends lets one batch through after this time.
const DEFERRAL_MAX: Duration = Duration::from_secs(5 * 60);

/// A batch is stored after this many files, bytes or seconds.
const BATCH_FILES_MAX: usize = 128;
const BATCH_BYTES_MAX: usize = 12 << 20;
const BATCH_DURATION_MAX: Duration = Duration::from_secs(10);

struct Worker {
    node: Node,
    replica: Arc<Identity>,
    program: PathBuf,
    wake: Arc<Notify>,
    budget: Budget,
    /// Since when due jobs have waited for sync.
    deferred_since: Option<Instant>,
    /// Why the last batch ended early.
    paused: Option<&'static str>,
}

/// Derives until the replica closes. Closing kills the decoder, and loses one batch at most.
pub(super) async fn run(
    node: Node,
    replica: Arc<Identity>,
    program: PathBuf,
    reports: Arc<Reports>,
) {
    let Ok(collection) = rhizome_request::collection(FOLDERS) else { return };
    let (handle, wake) = (replica.handle.clone(), Arc::new(Notify::new()));
    let _folder_changes = Changes::open(&replica, APP, collection, Arc::clone(&wake));
    let (budget, deferred_since, paused) = Default::default();
    let mut worker = Worker { node, replica, program, wake, budget, deferred_since, paused };
    let mut backlogs = BTreeMap::new();
    let rounds = async {
        loop {
            sleep(PACE).await;
            let next = worker.round(&mut backlogs).await.unwrap_or_else(|error| {
                tracing::debug!(%error, "cannot derive thumbnails or text");
                Some(Instant::now() + RECHECK)
            });
            let report = |(id, it): (&FolderId, &Backlog)| Some((*id, it.report(worker.paused)?));
            *lock(&reports) = backlogs.iter().filter_map(report).collect();
            match next {
                Some(next) => drop(timeout_at(next, worker.wake.notified()).await),
                None => worker.wake.notified().await,
            }
        }
    };
    drop(handle.while_open::<()>(rounds).await);
}

impl Worker {
    /// Derives one batch of each folder, and returns when the next round is due.
    async fn round(
        &mut self,
        backlogs: &mut BTreeMap<FolderId, Backlog>,
    ) -> Result<Option<Instant>, ApiError> {
        let existing = block_in_place(|| folders(&*self.replica))?;
        backlogs.retain(|id, _| existing.iter().any(|folder| folder.id() == *id));
        let mut has_arrivals = false;
        for id in existing.iter().map(rhizome_files::Folder::id) {
            let open = || Backlog::open(&self.replica, id, &self.wake);
            let backlog = backlogs.entry(id).or_insert_with(open);
            let found = block_in_place(|| backlog.read_changes(Versions::new(&*self.replica, id)))?;
            has_arrivals |= !found.is_empty();
            self.schedule(id, backlog, found).await.inspect_err(|_| backlog.reset())?;
        }
        let now = Instant::now();
        if backlogs.values().any(|it| it.due().is_some_and(|due| due <= now)) {
            let condition = Condition::of(&self.replica).await?;
            if condition.pause.is_some() || condition.is_read_only || self.replica.is_damaged() {
                self.paused = Some("this device cannot write to the folder");
                return Ok(Some(now + RECHECK));
            }
            let mut facts = Facts::of(&self.replica).await?;
            let is_busy = has_arrivals || budget::is_syncing(&self.replica, &mut facts)?;
            if is_busy && now < *self.deferred_since.get_or_insert(now) + DEFERRAL_MAX {
                return Ok(Some(now));
            }
            (self.deferred_since, self.paused) = (None, None);
            for (id, backlog) in backlogs.iter_mut() {
                self.batch(*id, backlog, &facts).await.inspect_err(|_| backlog.reset())?;
            }
        }
        let recheck = Instant::now() + RECHECK;
        let lacks_program = backlogs.values().any(|it| !it.missing_programs().is_empty());
        let due =
            backlogs.values().filter_map(Backlog::due).chain(lacks_program.then_some(recheck));
        Ok(due.min().map(|due| if self.paused.is_some() { due.max(recheck) } else { due }))
    }

    async fn schedule(
        &self,
        folder: FolderId,
        backlog: &mut Backlog,
        found: Vec<Candidate>,
    ) -> Result<(), ApiError> {
        if found.is_empty() {
            return Ok(());
        }
        let (facts, versions) = (Facts::of(&self.replica).await?, self.versions(folder));
        block_in_place(|| {
            for candidate in found {
                let author = versions.author(candidate.version)?;
                backlog.schedule(candidate, budget::courtesy(&self.replica, &facts, author));
            }
            Ok(())
        })
    }

    async fn batch(
        &mut self,
        folder: FolderId,
        backlog: &mut Backlog,
        facts: &Facts,
    ) -> Result<(), ApiError> {
        let (mut outputs, mut bytes) = (Vec::<Output>::new(), 0);
        let deadline = Instant::now() + BATCH_DURATION_MAX;
        while let Some(job) = backlog.pop_due() {
            match self.derive(folder, backlog, job, (facts, &outputs)).await {
                Ok(Some(output)) if backlog.note_decoded(&output.entry) => {
                    bytes += output.results.iter().map(Vec::len).sum::<usize>();
                    outputs.push(output);
                }
                Ok(_) => {}
                Err(error)
                    if error.id == Problem::FILE_UNAVAILABLE.id && job.courtesy.is_zero() =>
                {
                    backlog.defer(job, Timing::get().derive);
                }
                Err(error) if error.id == Problem::FILE_UNAVAILABLE.id => backlog.retry(job),
                Err(error) => {
                    tracing::warn!(%error, version = %job.version, "cannot derive from a file");
                    backlog.retry(job);
                }
            }
            let is_full = outputs.len() >= BATCH_FILES_MAX || bytes >= BATCH_BYTES_MAX;
            let must_end = self.paused.is_some() || self.replica.is_importing();
            if is_full || must_end || Instant::now() >= deadline {
                break;
            }
            // Closing the replica takes effect only at an `await` that is pending.
            tokio::task::yield_now().await;
        }
        // A file may have expired while the others were decoded.
        let versions = self.versions(folder);
        outputs.retain(|it| matches!(versions.get(it.entry.version), Ok(Stored::Version(_))));
        let drafts = Builder::drafts(outputs).into_iter().map(|draft| (draft, Vec::new()));
        backlog.note_written(packs::write(&self.replica, folder, drafts.collect()).await?);
        self.budget.note_stored(bytes as u64);
        Ok(())
    }

    /// `None` if there is nothing to store for the job now.
    async fn derive(
        &mut self,
        folder: FolderId,
        backlog: &mut Backlog,
        job: Job,
        (facts, unstored): (&Facts, &[Output]),
    ) -> Result<Option<Output>, ApiError> {
        let versions = self.versions(folder);
        let Stored::Version(version) = versions.get(job.version)? else { return Ok(None) };
        let Some(kind) = kind_of(&version) else { return Ok(None) };
        if unstored.iter().any(|it| it.entry.sha256 == version.sha256)
            || !block_in_place(|| backlog.is_wanted(versions, version.sha256))?
            || backlog.yields(job)
        {
            return Ok(None);
        }
        let may_download = !job.courtesy.is_zero();
        let original = Original::new(&self.node, &self.replica, folder, &version, may_download);
        let Some(format) = Format::sniff(kind, &original.head().await?) else { return Ok(None) };
        backlog.note_media();
        let bytes = unstored.iter().flat_map(|it| &it.results).map(|it| it.len() as u64).sum();
        self.paused = self.budget.obstacle(&self.node, &self.replica, facts, bytes).await?;
        if self.paused.is_some() {
            backlog.put_back(job);
            return Ok(None);
        }
        let mut scratch = self.node.state::<Deriving>().scratch.lock().await;
        scratch.decode(&self.program, &original, kind, format).await.map(Some)
    }

    fn versions(&self, folder: FolderId) -> Versions<'_> {
        Versions::new(&*self.replica, folder)
    }
}
