//! Schedules garbage collection, on devices and for the tenants of a host.
//!
//! Another device's release takes effect after a grace period, during which the user can remove a
//! stolen admin. A tenant that is short of quota does not wait. After automatic file expiry, every
//! replica waits, because an absent device may still need the only copy.
//!
//! In this folder:
//!
//! - `timers`: the stored start of each grace period and absence
//! - `expiry`: deleting old file versions and releasing their contents
//! - `refetch`: downloading a released attachment that is referenced again
//! - `sole_copies`: when a host waits although the tenant is short of quota
//! - `dormancy`: marking absent devices as away, so that they do not block collection

pub mod deleted_folders;
pub(crate) mod dormancy;
pub mod expiry;
pub(crate) mod refetch;
pub(crate) mod sole_copies;
mod timers;

pub use timers::is_grace_over;

use crate::api_error;
use crate::identity::Identity;
use crate::identity::actor::PruneOutcome;
use crate::identity::packs::{self, Reclaimer};
use crate::quota::Quota;
use crate::snapshot::expired_history;
use crate::snapshot::retention::segment_bytes;
use crate::snapshot::scheduled_prune::ScheduledPrune;
use rhizome_api::{ApiError, Problem};
use rhizome_engine::{Rescuer, Sweep};
use rhizome_home::json_file::JsonFile;
use rhizome_home::{IdentityHome, clock};
use rhizome_replica::{Access, Command, ReleaseStatus, Replica, ReplicaError};
use std::sync::{Arc, Weak};
use std::time::Duration;
use timers::Timers;
use tokio::sync::{Mutex, Semaphore};
use tokio::task::block_in_place;

/// The minimum time between two checks of a busy identity.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The time between two checks of an idle identity. A refused message does not wake the loop.
const IDLE_INTERVAL: Duration = Duration::from_secs(30);

/// A failed collection is repeated after this time.
const RETRY_MS: u64 = 60 * 60 * 1000;

/// Old checkpoints are released in groups of this size, which keeps releases rare.
const CHECKPOINTS_MIN: usize = 4;

/// One rewrite at a time, since each needs disk space for a copy of the live data.
static REWRITES: Semaphore = Semaphore::const_new(1);

/// The collection state of an open identity.
pub(crate) struct Collector {
    timers: JsonFile<Timers>,
    expiry: expiry::Schedule,
    pub(crate) history: expired_history::Schedule,
    rescuer: Mutex<Rescuer>,
    /// The inputs of the last sweep: due releases, whether the quota was full, and the hour.
    swept: Mutex<(Vec<ReleaseStatus>, bool, u64)>,
    imports: Arc<()>,
}

impl Collector {
    pub(crate) fn open(home: &IdentityHome) -> Self {
        Self {
            timers: JsonFile::open(home.dir()),
            expiry: expiry::Schedule::open(home),
            history: expired_history::Schedule::open(home),
            rescuer: Mutex::default(),
            swept: Mutex::default(),
            imports: Arc::default(),
        }
    }

    /// No attachment is released or deleted while the result exists.
    pub(crate) fn import_guard(&self) -> Arc<()> {
        Arc::clone(&self.imports)
    }

    pub(crate) fn is_importing(&self) -> bool {
        self.imports().are_running()
    }

    pub(crate) fn imports(&self) -> Imports {
        Imports(Arc::downgrade(&self.imports))
    }
}

impl Identity {
    /// Whether files or attachments are being stored.
    #[doc(hidden)]
    #[must_use]
    pub fn is_importing(&self) -> bool {
        self.collector.is_importing()
    }
}

/// Lets a queued request check for attachment imports when it runs.
pub struct Imports(std::sync::Weak<()>);

impl Imports {
    pub(crate) fn are_running(&self) -> bool {
        self.0.strong_count() > 1
    }
}

/// Deletes the released data that is due at `now_ms`, and returns the number of bytes freed.
///
/// It is idempotent, and extra or overlapping calls never shorten a grace period.
///
/// # Errors
///
/// Fails without deleting anything if the store is damaged or the disk has no space for the copy.
pub async fn collect(identity: &Identity, now_ms: u64) -> Result<u64, ApiError> {
    let (collector, quota) = (&identity.collector, identity.quota.as_ref());
    let mut swept = collector.swept.lock().await;
    update_quota(identity).await?;
    let releases = identity.handle.look(Replica::releases).await?;
    let mut releases = releases.map_err(|error| api_error::replica(&error))?;
    if releases.is_empty() || identity.is_half_restored() || collector.is_importing() {
        return Ok(0);
    }
    let expired = block_in_place(|| timers::track(&collector.timers, &releases, now_ms));
    let (is_tight, is_full) =
        (quota.is_some_and(Quota::is_tight), quota.is_some_and(Quota::is_full));
    releases.retain(|one| {
        one.is_settled && (one.is_urgent && (one.is_own || is_tight) || expired.contains(&one.id))
    });
    let inputs = (releases, is_full, now_ms / RETRY_MS);
    let mut freed = 0;
    if *swept != inputs {
        *swept = inputs;
        let mut due = Vec::new();
        for one in &swept.0 {
            let is_early = !one.is_own && !expired.contains(&one.id);
            if !(is_early && sole_copies::are_at_risk(identity, &one.id).await?) {
                due.push(*one);
            }
        }
        freed = sweep(identity, &due, is_full).await?;
        update_quota(identity).await?;
        block_in_place(|| timers::finish(&collector.timers, &expired));
    }
    Ok(freed)
}

async fn sweep(identity: &Identity, due: &[ReleaseStatus], is_full: bool) -> Result<u64, ApiError> {
    if due.is_empty() {
        return Ok(0);
    }
    let stored = segment_bytes(identity);
    let checkpoint_bytes_min = if is_full { 0 } else { stored / 4 };
    let due = due.iter().map(|one| one.id).collect();
    let _permit = identity.handle.while_open(REWRITES.acquire()).await?;
    let failed = |why| ApiError::new(Problem::DISK, format!("cannot delete released data: {why}"));
    let mut spared = identity.collector.history.checkpoints();
    spared.extend(ScheduledPrune::load(&identity.home).map(|it| it.checkpoint()));
    let sweep = Sweep { due, start: None, checkpoint_bytes_min, spared };
    let outcome = identity.handle.collect(sweep, identity.collector.imports()).await?;
    let reclaimed = packs::reclaim(identity, rhizome_store::Reclaim::All).await?;
    match outcome {
        PruneOutcome::Pruned(_) => Ok(stored.saturating_sub(segment_bytes(identity))),
        PruneOutcome::Needed(_) => Ok(reclaimed),
        PruneOutcome::NoRoom => Err(failed("not enough disk space to copy the live data".into())),
        PruneOutcome::Refused(why) => Err(failed(why)),
    }
}

/// Recounts the quota after a rewrite, and lets a full tenant upload the checkpoint that replaces
/// its history. Devices resend refused data only in a new session.
async fn update_quota(identity: &Identity) -> Result<(), ApiError> {
    let Some(quota) = &identity.quota else { return Ok(()) };
    let store = identity.handle.store.renewed();
    let rewrites = u64::from(store.start().generation) + store.packs().reclaimed_bytes();
    let mut reconnects = quota.recount(rewrites);
    let awaited = match quota.is_full() {
        true => identity.handle.look(Replica::awaited_checkpoint).await?,
        false => Ok(None),
    };
    reconnects |= quota.set_overdraft(awaited.map_err(|error| api_error::replica(&error))?);
    if reconnects {
        identity.connections().restart_all();
    }
    Ok(())
}

/// Pins the released attachments that this device still refers to, so that they replicate again.
pub(crate) async fn rescue(identity: &Identity) -> Result<(), ApiError> {
    let mut guard = identity.collector.rescuer.lock().await;
    let mut rescuer = std::mem::take(&mut *guard);
    let sets;
    (sets, rescuer) = in_slices(identity, rescuer, |rescuer, replica, access| {
        rescuer.prepare(replica, access)?.then(|| rescuer.scan(replica, access)).transpose()
    })
    .await?;
    for set in sets {
        tracing::info!(blocks = set.cids.len(), "keeping a released attachment that is in use");
        match identity.handle.pin(set).await {
            // An incomplete attachment must not hold up the others.
            Ok(_) | Err(crate::identity::handle::AskError::Refused(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    *guard = rescuer;
    Ok(())
}

/// One slice of a long read. It returns the result after the last.
type Slice<S, T> = fn(&mut S, &Replica, &Access<'_, '_>) -> Result<Option<T>, ReplicaError>;

/// Repeats `slice` on the actor, which handles writes in between.
async fn in_slices<S: Send + 'static, T: Send + 'static>(
    identity: &Identity,
    mut state: S,
    slice: Slice<S, T>,
) -> Result<(T, S), ApiError> {
    loop {
        let look = identity.handle.look(move |it, access| (slice(&mut state, it, access), state));
        let (result, advanced) = look.await?;
        match result.map_err(|error| api_error::replica(&error))? {
            Some(result) => return Ok((result, advanced)),
            None => state = advanced,
        }
    }
}

/// On an admin device, releases the checkpoints before the newest two.
pub(crate) async fn release_checkpoints(identity: &Identity) -> Result<(), ApiError> {
    let is_urgent = identity.full_hosts().values().any(|is_full| *is_full);
    let count_min = if is_urgent { 1 } else { CHECKPOINTS_MIN };
    let plan = identity.handle.look(move |replica, access| {
        rhizome_engine::release_checkpoints(replica, access, count_min)
    });
    if let Some(release) = plan.await?.map_err(|error| api_error::replica(&error))? {
        identity.handle.command(Command::Release(Box::new(release))).await?;
    }
    Ok(())
}

/// Rescues and collects until the identity closes. With `keeps_all` it only rescues.
pub(crate) async fn run(weak: Weak<Identity>, keeps_all: bool) {
    let Some(mut changes) = weak.upgrade().map(|identity| identity.handle.pulse()) else { return };
    let mut reclaimer = Reclaimer::default();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let Some(identity) = weak.upgrade().filter(|it| !it.handle.ask.is_closed()) else { return };
        changes.mark_unchanged();
        let mut result = rescue(&identity).await;
        if result.is_ok() && !keeps_all {
            result = collect(&identity, clock::now_ms()).await.map(drop);
        }
        let result = result.and(reclaimer.run_if_due(&identity).await);
        let error = result.err().filter(|_| !identity.handle.ask.is_closed());
        // A pod may have many spaces, so they wake only for a grace period.
        let sleeps = identity.is_space() && !identity.collector.timers.now().has_grace_period();
        let idle = if sleeps { Duration::MAX } else { IDLE_INTERVAL };
        drop(identity);
        match error {
            Some(error) => {
                tracing::warn!(%error, "garbage collection failed");
                tokio::time::sleep(IDLE_INTERVAL).await;
            }
            None => drop(tokio::time::timeout(idle, changes.changed()).await),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Node, PodOptions, snapshot};
    use rhizome_doc::{Batch, Mutation};
    use rhizome_identity::DeviceKind;
    use rhizome_schema::{Fields, Value};

    #[tokio::test(flavor = "multi_thread")]
    async fn old_checkpoints_are_deleted_once_and_the_history_stays() {
        let dir = tempfile::tempdir().unwrap();
        // The background loop must not collect first.
        let options =
            PodOptions { dir: dir.path().into(), keep_history: true, ..Default::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("ana", "laptop", DeviceKind::Laptop).unwrap();
        let mut writes = Vec::new();
        for _ in 0..CHECKPOINTS_MIN + 2 {
            let noise = Value::Bytes((0..200).flat_map(|_| clock::random::<1000>()).collect());
            let fields = Fields::from([("noise".to_owned(), noise)]);
            let batch = Batch::new(vec![Mutation::set("notes/1".parse().unwrap(), fields)]);
            writes
                .push(identity.handle.write("app", None, batch.to_body().unwrap()).await.unwrap());
            snapshot::cut(&identity).await.unwrap();
            release_checkpoints(&identity).await.unwrap();
        }
        assert!(collect(&identity, 0).await.unwrap() > 800_000);
        assert_eq!(collect(&identity, RETRY_MS).await.unwrap(), 0);
        let left = identity.handle.look(move |replica, access| {
            writes.retain(|one| replica.event(access, &one.log, one.seq).unwrap().is_some());
            (replica.checkpoints(access).unwrap().len(), writes.len())
        });
        assert_eq!(left.await.unwrap(), (2, CHECKPOINTS_MIN + 2));
        drop(identity);
        node.stop().await;
    }
}
