//! History on this disk: checkpoints by themselves, and space that comes back.
//!
//! Now and then the pod looks how much lies above the newest checkpoint of each of its identities.
//! Where it pays (`rhizome_cluster::HistoryPolicy`), it cuts the next one, and schedules a prune at
//! one that everybody sealed and a cloud peer keeps with all its history. The prune waits for 30
//! days (`rhizome_cluster::PruneDelay`), unless the user requests it. The replica decides what may
//! be dropped.
//! Changed data also gets a checkpoint every day, with or without a cloud peer.

use crate::Caller;
use crate::collection;
use crate::identity::Identity;
use crate::identity::actor::PruneOutcome;
use crate::identity::device::describe;
use crate::identity::integrity::is_index_readable;
use crate::identity::membership::give_up;
use crate::identity::{packs, repair};
use crate::peers::dial::is_removed;
use crate::snapshot::expired_history;
use crate::snapshot::fingerprints::{Fingerprints, journal_start};
use crate::snapshot::scheduled_prune::ScheduledPrune;
use crate::{api_error, snapshot};
use rhizome_api::snapshot::{PruneAnswer, PruneRequest};
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Problem};
use rhizome_cluster::{History, HistoryPolicy, PruneDelay};
use rhizome_engine::{PruneAt, prune_start};
use rhizome_home::clock;
use rhizome_home::disk_space::folder_bytes;
use rhizome_identity::DeviceId;
use rhizome_replica::{JournalBase, JournalStart, LogStatus, PruneObstacle, ReleaseObstacle};
use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;
use tokio::task::block_in_place;

/// How often a pod looks: often enough for a disk that fills in an hour, and nothing to notice.
const LOOK_EVERY: Duration = Duration::from_secs(10 * 60);

/// The age at which a checkpoint is replaced if data has changed: the last look within a day.
const CHECKPOINT_AGE_MS_MAX: u64 = (24 * 60 * 60 - LOOK_EVERY.as_secs()) * 1000;

/// To drop history holds writes and reads up, so it waits until nobody has written for so long.
const QUIET: Duration = Duration::from_secs(60);

/// For so many looks in a row at most: some devices are written to day and night.
const PUT_OFF_MAX: u32 = 6;

/// Drops the history below a checkpoint here, or says who still needs it.
pub async fn prune(caller: &Caller, request: PruneRequest) -> Result<PruneAnswer, ApiError> {
    let identity = caller.identity()?;
    let (before, _reserve) = (segment_bytes(&identity), identity.handle.store.borrow_reserve());
    let reclaimed = identity.handle.store.packs().reclaimed_bytes();
    if request.forget {
        prepare_to_forget(caller, &identity).await?;
    }
    let (outcome, released) = if !request.forget {
        (drop_history(&identity, false).await?, Ok(false))
    } else if identity.is_damaged() && !is_index_readable(&identity) {
        // The checkpoint replaces the corrupt history, which allows the index to be rebuilt.
        let outcome = drop_history(&identity, true).await?;
        repair::mend(&identity, &mut *identity.checked.lock().await, None).await?;
        (outcome, Ok(false))
    } else if identity.collector.is_importing() {
        (drop_history(&identity, true).await?, Err(ReleaseObstacle::Importing))
    } else {
        snapshot::refuse_half_restored(&identity)?;
        collection::rescue(&identity).await?;
        let forgotten = identity.handle.forget_history(identity.collector.imports()).await?;
        count_if_pruned(&identity, &forgotten.0);
        forgotten
    };
    let is_pruned = match outcome {
        PruneOutcome::Pruned(_) => true,
        // An earlier prune left the saved indexes. A corrupt journal may still need them.
        PruneOutcome::Needed(PruneObstacle::Nothing) => !identity.is_damaged(),
        _ => false,
    };
    packs::reclaim(&identity, rhizome_store::Reclaim::All).await?;
    let reclaimed = identity.handle.store.packs().reclaimed_bytes() - reclaimed;
    let is_done = reclaimed > 0 && matches!(outcome, PruneOutcome::Needed(PruneObstacle::Nothing));
    let mut answer = describe_outcome(caller, outcome).await?;
    if request.forget && is_pruned {
        block_in_place(|| identity.integrity.delete_kept_indexes());
    }
    answer.needed.take_if(|_| is_done);
    // A segment that became a pack has left the journal, but not the disk.
    let shrunk = before.saturating_sub(answer.bytes).max(reclaimed);
    answer.freed_bytes = if reclaimed > 0 { shrunk } else { answer.freed_bytes };
    match released {
        Ok(true) => (answer.released, answer.needed) = (true, None),
        Ok(false) => {}
        Err(obstacle) => answer.unreleased = Some(explain(&identity, &obstacle)),
    }
    if request.forget && answer.needed.is_none() {
        Fingerprints::check_forgotten(&identity).await?;
    }
    Ok(answer)
}

/// Verifies the index and deletes the fingerprints, unless no history can be forgotten now.
async fn prepare_to_forget(caller: &Caller, identity: &Identity) -> Result<(), ApiError> {
    let planned = plan(identity, PruneAt::Newest { forget: true }).await?;
    let is_pruned =
        planned == Err(PruneObstacle::Nothing) && journal_start(identity).await?.is_some();
    if planned.is_err() && !is_pruned {
        return Ok(());
    }
    let fingerprints = Fingerprints::deletable(identity).await?;
    if planned.is_ok() || fingerprints.is_some() {
        identity.verify_by_replay().await?;
    }
    // Pruning must still free a full disk. The final check reports what remains.
    if let Some(fingerprints) = fingerprints
        && let Err(error) = fingerprints.delete(caller).await
    {
        tracing::warn!(%error, "cannot delete the fingerprints of expired files");
    }
    Ok(())
}

pub(crate) fn explain(identity: &Identity, obstacle: &ReleaseObstacle) -> String {
    if identity.is_space() && *obstacle == ReleaseObstacle::NotAdmin {
        return "only an owner of the space can free its storage".to_owned();
    }
    obstacle.to_string()
}

async fn describe_outcome(caller: &Caller, outcome: PruneOutcome) -> Result<PruneAnswer, ApiError> {
    let identity = caller.identity()?;
    match outcome {
        PruneOutcome::Pruned(compacted) => Ok(PruneAnswer {
            freed_bytes: compacted.bytes_before.saturating_sub(compacted.bytes_after),
            bytes: segment_bytes(&identity),
            ..PruneAnswer::default()
        }),
        PruneOutcome::Needed(PruneObstacle::Nothing)
            if snapshot::list(caller).await?.snapshots.is_empty() =>
        {
            let message = "cannot prune history: there is no checkpoint yet";
            Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome snapshot create"))
        }
        PruneOutcome::Needed(obstacle) => {
            let mut waiting_for = Vec::new();
            for device in awaited(&obstacle) {
                waiting_for.push(describe(&identity, device).await.name);
            }
            let bytes = segment_bytes(&identity);
            let needed = Some(obstacle.to_string());
            Ok(PruneAnswer { bytes, needed, waiting_for, ..PruneAnswer::default() })
        }
        PruneOutcome::NoRoom => {
            let message = "cannot prune history: not enough disk space; it needs up to 32 MiB, \
                           plus the size of the changes since the checkpoint";
            Err(ApiError::new(Problem::DISK, message).hint("rhizome snapshot list"))
        }
        PruneOutcome::Refused(what) => {
            let message = format!("cannot prune history now: {what}");
            Err(ApiError::new(Problem::DISK, message).hint("rhizome log verify"))
        }
    }
}

async fn drop_history(identity: &Identity, forget: bool) -> Result<PruneOutcome, ApiError> {
    let outcome = identity.handle.prune(forget).await?;
    count_if_pruned(identity, &outcome);
    Ok(outcome)
}

pub(super) fn count_if_pruned(identity: &Identity, outcome: &PruneOutcome) {
    if matches!(outcome, PruneOutcome::Pruned(_)) {
        restart_schedule(identity);
    }
}

/// Forgets the sizes and the scheduled prune, after the start of the journal has moved.
pub(crate) fn restart_schedule(identity: &Identity) {
    ScheduledPrune::cancel(&identity.home);
    count_from_here(identity);
}

/// Warns if the disk may fill up while an automatic prune waits.
#[must_use]
pub fn disk_warning(identity: &Identity) -> Option<Finding> {
    let scheduled = ScheduledPrune::load(&identity.home)?;
    scheduled.warning(segment_bytes(identity), fs4::available_space(identity.home.dir()).ok()?)
}

/// Notes the size from which growth makes the next checkpoint due. It outlasts the process: a
/// laptop may never write enough between two starts.
pub(super) fn count_from_here(identity: &Identity) {
    let bytes = Some(segment_bytes(identity));
    if let Err(error) = block_in_place(|| identity.home.change_meta(|meta| meta.cut_bytes = bytes))
    {
        tracing::warn!(%error, "cannot save the checkpoint schedule");
    }
}

fn awaited(obstacle: &PruneObstacle) -> BTreeSet<DeviceId> {
    match obstacle {
        PruneObstacle::Unsealed { missing } => missing.clone(),
        PruneObstacle::Behind { devices } => devices.clone(),
        _ => BTreeSet::new(),
    }
}

/// The size of the segments and the packs.
pub(crate) fn segment_bytes(identity: &Identity) -> u64 {
    block_in_place(|| folder_bytes(&identity.home.store_dir().join("segments")))
}

/// Looks after the history of an identity for as long as it is open. Where it `keeps_all`, it
/// never prunes, and creates only the daily checkpoint.
pub async fn keep(identity: Weak<Identity>, keeps_all: bool) {
    let (mut tidier, mut held_up) = (Tidier::default(), Vec::new());
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let Some(identity) = identity.upgrade() else { return };
        if identity.handle.ask.is_closed() {
            return;
        }
        if !identity.connections().is_empty() && !identity.is_damaged() {
            // A link may last for months.
            repair::scrub(&identity);
        }
        held_up = give_up(&identity, &held_up).await;
        if let Err(error) = tidier.look_after(&identity, keeps_all, clock::now_ms()).await {
            tracing::info!(%error, "automatic checkpoint skipped");
        }
    }
}

impl Identity {
    /// Runs the periodic checkpoint and pruning step at a given time, without waiting for a pause
    /// in writes.
    ///
    /// # Errors
    ///
    /// Fails if the identity is closed, or a checkpoint or the schedule cannot be stored.
    #[doc(hidden)]
    pub async fn maintain_history(
        &self,
        policy: HistoryPolicy,
        now_ms: u64,
    ) -> Result<(), ApiError> {
        Tidier { policy, put_off: PUT_OFF_MAX }.look_after(self, false, now_ms).await
    }

    /// Deletes the released data that is due at a given time, and returns the bytes freed.
    ///
    /// # Errors
    ///
    /// Fails if the identity is closed or its store is damaged.
    #[doc(hidden)]
    pub async fn collect_garbage(&self, now_ms: u64) -> Result<u64, ApiError> {
        collection::collect(self, now_ms).await
    }
}

/// In a space, only owners create checkpoints.
pub(super) async fn may_cut(identity: &Identity) -> bool {
    crate::peers::is_trusted(identity, identity.handle.device()).await
}

/// Cuts checkpoints and drops history by itself.
#[derive(Default)]
struct Tidier {
    policy: HistoryPolicy,
    /// At how many looks in a row history stayed because somebody was writing.
    put_off: u32,
}

impl Tidier {
    /// Creates the daily checkpoint, and tidies an identity whose history a cloud peer keeps.
    async fn look_after(
        &mut self,
        identity: &Identity,
        keeps_all: bool,
        now_ms: u64,
    ) -> Result<(), ApiError> {
        // One whose documents go over to another identity may still be read from its beginning.
        if identity.home.meta().is_ok_and(|meta| meta.adopted_by.is_some()) {
            return Ok(());
        }
        if identity.is_half_restored() || is_removed(identity).await {
            return Ok(());
        }
        // A failure must not prevent pruning, which may free the space that was missing.
        if may_cut(identity).await
            && is_daily_due(identity, now_ms).await?
            && let Err(error) = snapshot::cut_confirmed(identity).await
        {
            tracing::warn!(%error, "daily checkpoint failed");
            report(identity, &error);
        }
        if let Err(error) = collection::dormancy::check(identity, now_ms).await {
            tracing::warn!(%error, "cannot check for absent devices");
        }
        if !keeps_all && let Err(error) = collection::release_checkpoints(identity).await {
            tracing::warn!(%error, "cannot release old checkpoints");
        }
        if !keeps_all && let Err(error) = collection::expiry::check(identity, now_ms).await {
            tracing::warn!(%error, "cannot expire old file versions");
        }
        if !keeps_all
            && let Err(error) =
                expired_history::check(identity, now_ms, || self.puts_off(identity)).await
        {
            tracing::warn!(%error, "cannot delete expired history");
        }
        let keeper = identity.handle.look(|replica, _| {
            let mut devices = replica.control().state().devices();
            devices.any(|(_, one)| one.is_live() && !one.holds_keys())
        });
        // Without a cloud peer nobody keeps a checkpoint, nor what lies below it.
        if !keeps_all && keeper.await? {
            return self.tidy(identity, now_ms).await;
        }
        ScheduledPrune::cancel(&identity.home);
        Ok(())
    }

    /// Cuts a checkpoint and schedules a prune, where that pays.
    async fn tidy(&mut self, identity: &Identity, now_ms: u64) -> Result<(), ApiError> {
        let may_prune = !expired_history::will_release(identity).await?;
        match may_prune {
            true => self.prune_if_due(identity, now_ms).await?,
            false => ScheduledPrune::cancel(&identity.home),
        }
        let mut history = measure(identity).await?;
        if self.policy.wants_checkpoint(&history) && may_cut(identity).await {
            snapshot::cut(identity).await.inspect_err(|error| report(identity, error))?;
            history = measure(identity).await?;
        }
        if may_prune
            && self.policy.wants_pruning(&history)
            && ScheduledPrune::load(&identity.home).is_none_or(|it| it.delay().is_first_day())
            && let Ok(start) = plan(identity, PruneAt::Newest { forget: false }).await?
            && let JournalBase::Checkpoint(checkpoint) = start.journal_base
        {
            ScheduledPrune::new(checkpoint, PruneDelay::start(&history, now_ms))
                .save(&identity.home)?;
        }
        Ok(())
    }

    /// Advances the scheduled prune, and performs it once its delay is over.
    async fn prune_if_due(&mut self, identity: &Identity, now_ms: u64) -> Result<(), ApiError> {
        let Some(mut scheduled) = ScheduledPrune::load(&identity.home) else { return Ok(()) };
        let at = PruneAt::Scheduled(scheduled.checkpoint());
        if plan(identity, at).await? == Err(PruneObstacle::Nothing) {
            // A reform voided the checkpoint, or the journal now starts after it.
            ScheduledPrune::cancel(&identity.home);
            return Ok(());
        }
        scheduled.observe(&identity.home, now_ms)?;
        if scheduled.delay().days_left() == 0 && !self.puts_off(identity) {
            let outcome = identity.handle.prune_at(at).await?;
            count_if_pruned(identity, &outcome);
            tracing::info!(?outcome, "automatic pruning finished");
        }
        Ok(())
    }

    /// Whether history stays until the next look.
    fn puts_off(&mut self, identity: &Identity) -> bool {
        let written = identity.handle.pulse.borrow().written;
        let is_in_use = written.is_some_and(|written| written.elapsed() < QUIET);
        self.put_off = if is_in_use && self.put_off < PUT_OFF_MAX { self.put_off + 1 } else { 0 };
        self.put_off > 0
    }
}

pub(super) async fn plan(
    identity: &Identity,
    at: PruneAt,
) -> Result<Result<JournalStart, PruneObstacle>, ApiError> {
    let look = identity.handle.look(move |replica, access| prune_start(replica, access, at));
    look.await?.map_err(|error| api_error::replica(&error))
}

/// Whether data has changed since the newest checkpoint, and that is a day old. Checkpoints that
/// other devices pinned count, so that a host does not receive one per device.
async fn is_daily_due(identity: &Identity, now_ms: u64) -> Result<bool, ApiError> {
    let newest = snapshot::manifests(identity).await?.into_iter().rev().find_map(|one| one.2.ok());
    if newest.as_ref().is_some_and(|one| now_ms.abs_diff(one.made_ms) < CHECKPOINT_AGE_MS_MAX) {
        return Ok(false);
    }
    let covered = newest.map(|one| one.base.logs).unwrap_or_default();
    let has_changed = |log: &LogStatus| {
        let head = covered.iter().find(|one| one.log == log.log).and_then(|one| one.head);
        log.effective > head.map_or(0, |head| head.seq)
    };
    Ok(identity.handle.look(|replica, _| replica.status().logs).await?.iter().any(has_changed))
}

/// Records a failed checkpoint for `status`, which already reports waiting for other devices.
fn report(identity: &Identity, error: &ApiError) {
    identity.checkpoint_failure.set(Some(error).filter(|it| it.id != Problem::NOT_CONFIRMED.id));
}

async fn measure(identity: &Identity) -> Result<History, ApiError> {
    let bytes = segment_bytes(identity);
    let counts_anew = match identity.home.meta()?.cut_bytes {
        // They shrink, too, where a device that was away for long begins at another's checkpoint.
        Some(then) => then > bytes,
        // What a newcomer has fetched is no growth.
        None => !snapshot::manifests(identity).await?.is_empty(),
    };
    if counts_anew {
        count_from_here(identity);
    }
    let bytes_then = identity.home.meta()?.cut_bytes.unwrap_or(0);
    Ok(History { bytes, bytes_then, ..snapshot::history(identity).await? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Node, PodOptions};
    use rhizome_doc::{Batch, Mutation};
    use rhizome_identity::DeviceKind;
    use rhizome_request::DEFAULT_APP;
    use rhizome_schema::{Fields, Value};

    /// Due after every third of the writes below, and eager to drop history.
    const POLICY: HistoryPolicy = HistoryPolicy {
        events_max: u64::MAX,
        bytes_min: 250_000,
        share_percent_max: 0,
        freed_bytes_min: 0,
    };

    /// Starts the pod, writes 100 kB over one document, tidies, and counts its checkpoints.
    async fn a_day(dir: &std::path::Path) -> usize {
        let options = PodOptions { dir: dir.to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let create = |_| node.create_identity("ana", "laptop", DeviceKind::Laptop);
        let identity = node.selected().or_else(create).unwrap();
        let noise =
            (0..3_125).flat_map(|_| rhizome_home::clock::random::<32>()).collect::<Vec<_>>();
        let fields = Fields::from_iter([("noise".to_owned(), Value::Bytes(noise))]);
        let batch = Batch::new(vec![Mutation::set("notes/1".parse().unwrap(), fields)]);
        identity.handle.write(DEFAULT_APP, None, batch.to_body().unwrap()).await.unwrap();
        Tidier { policy: POLICY, put_off: 0 }.tidy(&identity, 0).await.unwrap();
        let checkpoints = snapshot::manifests(&identity).await.unwrap().len();
        drop(identity);
        node.stop().await;
        checkpoints
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn little_by_little_makes_a_checkpoint_due_across_restarts_while_history_must_stay() {
        let dir = tempfile::tempdir().unwrap();
        let mut checkpoints = Vec::new();
        for _ in 0..6 {
            checkpoints.push(a_day(dir.path()).await);
        }
        assert!(matches!(checkpoints[..], [0, .., 2]), "{checkpoints:?}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn changed_data_gets_a_daily_checkpoint_and_a_failure_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("ana", "laptop", DeviceKind::Laptop).unwrap();
        let write = async || {
            identity.handle.write("app", None, vec![0xa0]).await.unwrap();
            identity.handle.until(rhizome_replica::Replica::is_settled).await.unwrap();
        };
        let checkpoints_and_warnings = async |hours: u64| {
            let now_ms = clock::now_ms() + hours * 3_600_000;
            Tidier::default().look_after(&identity, true, now_ms).await.unwrap();
            let facts = crate::identity::facts::Facts::of(&identity).await.unwrap();
            let warnings = snapshot::health::warnings(&identity, &facts).await.unwrap();
            (snapshot::manifests(&identity).await.unwrap().len(), warnings.len())
        };
        assert_eq!(checkpoints_and_warnings(0).await, (0, 0), "no data");
        write().await;
        assert_eq!(checkpoints_and_warnings(0).await, (1, 0));
        assert_eq!(checkpoints_and_warnings(48).await, (1, 0), "unchanged");
        write().await;
        assert_eq!(checkpoints_and_warnings(23).await, (1, 0));
        // A checkpoint holds the identity's name, so it fails while that is unreadable.
        let files = ["meta.json", "meta.json.copy"].map(|name| identity.home.dir().join(name));
        let intact = std::fs::read(&files[0]).unwrap();
        files.iter().for_each(|file| std::fs::write(file, "{").unwrap());
        assert_eq!(checkpoints_and_warnings(24).await, (1, 1));
        files.iter().for_each(|file| std::fs::write(file, &intact).unwrap());
        assert_eq!(checkpoints_and_warnings(24).await, (2, 0));
        drop(identity);
        node.stop().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn history_stays_while_somebody_writes_but_not_for_ever() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("ana", "laptop", DeviceKind::Laptop).unwrap();
        let mut tidier = Tidier::default();
        assert!(!tidier.puts_off(&identity));
        identity.handle.write("app", None, vec![0xa0]).await.unwrap();
        identity.handle.look(|_, _| ()).await.unwrap();
        let looks = (0..100).take_while(|_| tidier.puts_off(&identity));
        assert_eq!(looks.count(), PUT_OFF_MAX as usize);
        drop(identity);
        node.stop().await;
    }
}
