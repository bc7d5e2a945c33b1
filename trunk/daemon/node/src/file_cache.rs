//! Keeps the stored contents of synced files within the cache size.
//!
//! The replica decides what may be evicted ([`rhizome_replica::CacheView`]). This module supplies
//! the limit, protects the blocks that are in use, and runs the plans.
//!
//! - `settings`: the pod's cache size, which its identities and spaces share
//! - `settled`: when the last plan still holds
//! - `lease`: protection from eviction
//! - `room`: how much of the disk the contents may take
//! - `directory_only`: the sets that do not fit
//! - `fetch`: reading a block from the store, a synced directory, a peer or a backup
//! - `transit`, `backups`: the last two, without storing it
//! - `source`: rebuilding blocks from the synced directories
//! - `offers`, `supply`: sending those blocks to peers
//! - `placement`: which devices have a file's contents
//! - `exposure`: which files are stored only once, or nowhere
//! - `references`: which versions refer to given attachments
//! - `arrivals`: whether more file sets may arrive
//! - `file_scans`: cached results of passes over all versions
//! - `availability`: fetching whole files, to prove that they can be read
//! - `evacuate`: fetching last copies before their holder is removed
//! - `repairs`: the blocks that are corrupt on a peer or here
//! - `salvage`: leaving a cloud peer that has corrupt files

mod arrivals;
mod availability;
pub(crate) mod backups;
mod directory_only;
mod evacuate;
mod exposure;
mod fetch;
mod file_scans;
mod lease;
mod offers;
mod placement;
mod references;
pub(crate) mod repairs;
mod room;
mod salvage;
mod settings;
mod settled;
mod source;
pub(crate) mod supply;
mod transit;
mod version_search;

pub use availability::fetch_files;
pub use backups::read as read_from_backups;
pub use directory_only::{directory_only, list_directory_only};
pub use evacuate::{evacuate, last_copies, removal_caution};
pub use exposure::{
    Exposure, Scope, Storage, are_overwritten, count_missing, count_missing_current,
    count_only_in_directories, each_lacking, list_overwritten,
};
pub use fetch::{await_blocks, fetch_blocks, read_blocks};
pub use file_scans::Derived;
pub(crate) use file_scans::FileScans;
pub use lease::Lease;
pub use offers::partial_sets;
pub use placement::{Holders, Placement};
pub use references::deleted_folders;
pub use references::{References, is_pack, missing_originals, references};
pub use repairs::{corrupt_on_peers, offer_repairs};
pub use room::{Room, list as list_sets};
pub use salvage::{corrupt_files, salvage_sets};
pub use settings::CacheSettings;
pub use source::{BlockSource, local_block, present_files, rebuild_blocks};
pub(crate) use source::{repair_blocks, unstored};

use crate::node::WeakNode;
use crate::{Identity, Node, api_error};
use lease::{Hold, Leases};
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_replica::{Command, Replica};
use settled::{Inputs, Settled};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::sleep;

/// The least time between two checks. The first leaves folders time to lease their downloads.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A check may read every manifest, so the next one waits this many times as long as it took.
const PAUSE_FACTOR: u32 = 20;

/// A transfer trims the cache itself after storing an eighth of the limit, and at least this much.
const UNTRIMMED_BYTES_MIN: u64 = 16 << 20;

/// The file cache of one identity or space.
#[derive(Default)]
pub struct FileCache {
    leases: Arc<Leases>,
    usage: Mutex<Usage>,
    /// The limit of the last trim. Locked during a trim.
    limit: tokio::sync::Mutex<Option<u64>>,
    settled: Mutex<Option<Settled>>,
    untrimmed_bytes: AtomicU64,
    losses: watch::Sender<u64>,
    repairs: repairs::RepairRequests,
    /// Unset on a host, and in a pod that cannot sync folders.
    source: OnceLock<Box<dyn BlockSource>>,
    /// Unset on a host.
    node: OnceLock<WeakNode>,
    gauge: room::Gauge,
    transit: transit::Transit,
    offers: offers::Offers,
    requests: supply::Requests,
    unoffered: Mutex<arrivals::Unoffered>,
    /// The number of blocks that the last evacuation could not fetch.
    unfetched: AtomicU64,
    /// The cloud peer that had last copies and was connected when its removal was planned.
    announced: Mutex<Option<DeviceId>>,
}

/// The state of a cache at its last trim.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Usage {
    /// The size of the stored file contents.
    pub bytes: u64,
    /// Whether the limit applies to them.
    pub is_limited: bool,
    listed_sets: u64,
    lost_sets: u64,
}

impl Identity {
    /// The cache of its synced files.
    #[must_use]
    pub const fn file_cache(&self) -> &FileCache {
        &self.file_cache
    }
}

impl FileCache {
    /// Protects these blocks from eviction.
    pub fn lease(&self, cids: &[Cid]) -> Lease {
        self.leases.add(Hold::Blocks(cids.to_vec()))
    }

    /// Protects the file with this first block, and the rest of its set.
    pub fn lease_file(&self, root: Cid) -> Lease {
        self.leases.add(Hold::File(root))
    }

    /// Suspends eviction.
    pub fn lease_all(&self) -> Lease {
        self.leases.add(Hold::All)
    }

    /// Has new files fetched on demand even before the cache is full.
    pub fn select(&self) -> Lease {
        self.leases.add(Hold::Selection)
    }

    /// Counts the events after which contents may be lost: the start, a removal, a reform, and a
    /// change of the sets without a holder. Each counts once the peers have reported their sets.
    /// A peer's request to repair a block that is not stored here counts at once.
    pub fn losses(&self) -> watch::Receiver<u64> {
        self.losses.subscribe()
    }

    /// Counts file contents that were stored, for [`trim_if_due`].
    pub fn note_stored(&self, bytes: u64) {
        self.untrimmed_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn set_source(&self, source: Box<dyn BlockSource>) {
        self.source.get_or_init(|| source);
    }

    pub(crate) fn set_node(&self, node: &Node) {
        self.node.get_or_init(|| WeakNode::of(node));
    }

    /// The node of an identity or space that is not hosted.
    pub(crate) fn node(&self) -> Option<Node> {
        self.node.get()?.upgrade()
    }

    fn usage(&self) -> Usage {
        *lock(&self.usage)
    }
}

/// Applies the pod's cache size to one identity or space now.
///
/// # Errors
///
/// Fails if the index is unreadable or the eviction cannot be recorded.
pub async fn trim(node: &Node, identity: &Identity) -> Result<Usage, ApiError> {
    let mut limit = identity.file_cache.limit.lock().await;
    *limit = limit_of(node, identity).await?;
    identity.file_cache.gauge.set_keeps_all(keeps_all(node).await?);
    trim_to(identity, *limit).await
}

/// Trims the cache if much was stored since the last time, so that no transfer outruns eviction.
pub async fn trim_if_due(identity: &Identity) {
    let untrimmed = || identity.file_cache.untrimmed_bytes.load(Ordering::Relaxed);
    if untrimmed() < UNTRIMMED_BYTES_MIN {
        return;
    }
    let limit = identity.file_cache.limit.lock().await;
    if limit.is_some_and(|limit| untrimmed() >= limit / 8)
        && let Err(error) = trim_to(identity, *limit).await
    {
        tracing::debug!(%error, "cannot trim the file cache");
    }
}

/// This replica's share of the cache: what the others leave, and at least an equal part. `None` if
/// it keeps everything.
///
/// # Errors
///
/// Fails if the replica is closed, or the settings are unreadable.
pub async fn limit_of(node: &Node, identity: &Identity) -> Result<Option<u64>, ApiError> {
    if node.options().host || !identity.handle.look(|replica, _| replica.may_cache()).await? {
        return Ok(None);
    }
    let Some(limit) = node.cache_settings().limit_bytes()? else { return Ok(None) };
    // A space does not know the kinds of its members' devices.
    if identity.is_space() && keeps_all(node).await? {
        return Ok(None);
    }
    let all = [node.identities(), node.spaces()].concat();
    let others = all.iter().filter(|it| it.id() != identity.id()).map(|it| it.file_cache.usage());
    let others = others.filter(|it| it.is_limited && it.bytes > 0);
    let (count, used) = others.fold((1, 0), |(count, used), it| (count + 1, used + it.bytes));
    Ok(Some(limit.saturating_sub(used).max(limit / count)))
}

/// Whether the pod is meant to store every file.
async fn keeps_all(node: &Node) -> Result<bool, ApiError> {
    for person in node.identities().iter().filter(|it| !it.hosted) {
        if person.handle.look(|replica, _| is_home_server(replica)).await.unwrap_or(false) {
            return Ok(true);
        }
    }
    Ok(node.cache_settings().limit_bytes()?.is_none())
}

fn is_home_server(replica: &Replica) -> bool {
    let own = replica.control().state().device(&replica.device());
    own.is_some_and(|own| own.certificate.body().kind == DeviceKind::HomeServer)
}

async fn trim_to(identity: &Identity, limit: Option<u64>) -> Result<Usage, ApiError> {
    let (cache, handle) = (&identity.file_cache, &identity.handle);
    cache.untrimmed_bytes.store(0, Ordering::Relaxed);
    let inputs = Inputs::of(identity, limit).await?;
    if lock(&cache.settled).as_ref().is_some_and(|last| last.holds_for(&inputs)) {
        return Ok(cache.usage());
    }
    let view = handle.look(|replica, _| replica.cache_view()).await?;
    let plan = block_in_place(|| view.plan(handle.index(), inputs.policy()));
    let plan = plan.map_err(|error| api_error::replica(&error))?;
    metrics::counter!("rhizome_file_cache_plans_total").increment(1);
    *lock(&cache.settled) = plan.change.is_none().then(|| Settled::new(inputs, plan.lacking_bytes));
    if let Some(mut change) = plan.change {
        change.spare(&cache.leases.policy(limit));
        let _reserve = handle.store().borrow_reserve();
        handle.command(Command::Cache(Box::new(change))).await?;
    }
    let (listed_sets, lost_sets) = (plan.listed_sets, plan.lost_sets);
    let usage =
        Usage { bytes: plan.used_bytes, is_limited: limit.is_some(), listed_sets, lost_sets };
    *lock(&cache.usage) = usage;
    Ok(usage)
}

/// Trims the cache after changes, until the identity closes.
pub(crate) async fn run(node: Node, weak: Weak<Identity>) {
    let parts = |it: Arc<Identity>| (it.handle.pulse(), Arc::clone(&it.file_cache.leases));
    let Some((mut changes, leases)) = weak.upgrade().map(parts) else { return };
    let (mut pause, mut watch) = (CHECK_INTERVAL, LossWatch::default());
    loop {
        sleep(pause).await;
        let Some(identity) = weak.upgrade().filter(|it| !it.is_closed()) else { return };
        changes.mark_unchanged();
        let started = Instant::now();
        if let Err(error) = check(&node, &identity).await {
            tracing::debug!(%error, "cannot trim the file cache");
        }
        if let Err(error) = Box::pin(offers::update(&identity)).await {
            tracing::debug!(%error, "cannot offer files from the synced directories");
        }
        pause = (started.elapsed() * PAUSE_FACTOR).clamp(CHECK_INTERVAL, 30 * CHECK_INTERVAL);
        let is_unsettled = watch.observe(&identity).await.unwrap_or(false);
        drop(identity);
        if !is_unsettled {
            tokio::select! {
                _ = changes.changed() => {}
                () = leases.changed() => {}
            }
        }
    }
}

/// Trims the cache, unless the replica holds everything and its store is far below the limit.
async fn check(node: &Node, identity: &Identity) -> Result<(), ApiError> {
    let (cache, before) = (&identity.file_cache, identity.file_cache.usage());
    let mut limit = cache.limit.lock().await;
    *limit = limit_of(node, identity).await?;
    cache.gauge.set_keeps_all(keeps_all(node).await?);
    let room = block_in_place(|| Room::of(identity));
    let is_large = |limit: u64| {
        room.bytes() < 0 || block_in_place(|| identity.recent_segment_bytes()) > limit / 8
    };
    let is_busy = move |replica: &Replica| {
        let incoming = replica.incoming_file_bytes();
        replica.is_on_demand() || incoming > 0 && !room.fits(incoming, false)
    };
    let is_due = before.listed_sets > 0
        || limit.is_some_and(|limit| cache.leases.has_selection() || is_large(limit))
        || identity.handle.look(move |replica, _| is_busy(replica)).await?;
    if is_due && trim_to(identity, *limit).await?.bytes > before.bytes {
        // The shares of the others have shrunk.
        let all = [node.identities(), node.spaces()].concat();
        let others = all.iter().filter(|other| other.id() != identity.id());
        others.for_each(|other| other.file_cache.leases.notify());
    }
    Ok(())
}

/// The numbers of removed devices, of reforms and of sets without a holder.
type LossCounts = (usize, u64, u64);

/// Finds the events that [`FileCache::losses`] counts.
#[derive(Default)]
struct LossWatch {
    reported: Option<LossCounts>,
    /// The counts and the number of listed sets at the last check.
    previous: Option<(LossCounts, u64)>,
}

impl LossWatch {
    /// Returns whether another check must follow. Offers may be arriving until two checks agree.
    async fn observe(&mut self, identity: &Identity) -> Result<bool, ApiError> {
        let usage = identity.file_cache.usage();
        let look = identity.handle.look(move |replica, _| {
            let (state, status) = (replica.control().state(), replica.status());
            let hosts = || state.devices().filter(|(_, it)| it.is_live() && !it.holds_keys());
            let is_informed =
                hosts().next().is_none() || hosts().any(|(id, _)| replica.is_peer_ready(&id));
            let removed = state.devices().filter(|(_, it)| !it.is_live()).count();
            let counts = (removed, status.generation, usage.lost_sets);
            (is_informed && replica.blocks_awaited() == 0).then_some(counts)
        });
        let counts = look.await?.filter(|counts| Some(*counts) != self.reported);
        let now = counts.map(|counts| (counts, usage.listed_sets));
        if std::mem::replace(&mut self.previous, now) == now && now.is_some() {
            self.reported = counts;
            identity.file_cache.losses.send_modify(|count| *count += 1);
            return Ok(false);
        }
        Ok(now.is_some())
    }
}
