//! One identity that is open in this process.
//!
//! In this folder:
//!
//! - `open`: opening one: its store, its index, the replay of what the index lacks, its actor
//! - `replay`: streaming the segments into the index
//! - `copied`: noticing that its folder is a copy
//! - `close`: closing one while the pod goes on
//! - `actor`: does what is asked of the replica, batch by batch
//! - `handle`: what the rest of the pod holds of it: a way to ask, and the index to read
//! - `write_queue`: how writes get to the actor
//! - `unattended`: calls that go on while nobody polls them
//! - `notices`: what the actor tells the pod
//! - `journal`: the segments, as the engine writes them
//! - `resilient_index`: the index, which is opened again when it fails
//! - `shared_index`: one index for all who are hosted here
//! - `rebuild`: making the index anew from the segments
//! - `integrity`: whether the journal is corrupt, checked before an index is discarded
//! - `repair`: reading all segments again, and getting good copies of what is damaged
//! - `damaged_packs`: the packs that a tenant's automatic repair reads
//! - `salvage`: going on without what nobody has a copy of
//! - `facts`: what is known at one moment: who belongs, who holds what, how far the order is
//! - `device`: what is known of one device
//! - `diagnosis`: alarms, forks and the preconditions of a reform
//! - `control`: shared reads of the control log
//! - `membership`: changing who belongs and who orders, with or without the recovery kit
//! - `admins`: absent admins, and promoting a device
//! - `pins`: which sets of blocks are kept where
//! - `set_totals`: counts of those sets, adjusted by each batch
//! - `scrub`: the paced check of the packs
//! - `store_size`: the size of the segments and packs
//! - `scan_cache`: cached results of scans over those sets

pub mod actor;
pub mod admins;
pub mod close;
pub mod control;
pub mod copied;
pub(crate) mod damaged_packs;
pub mod device;
pub mod diagnosis;
pub mod facts;
pub mod handle;
pub mod integrity;
pub mod journal;
pub mod membership;
pub mod notices;
mod open;
pub mod packs;
pub mod pins;
pub mod rebuild;
pub mod repair;
mod replay;
pub mod resilient_index;
pub mod salvage;
pub(crate) mod scan_cache;
mod scrub;
pub mod set_totals;
pub mod shared_index;
pub(crate) mod store_size;
mod unattended;
pub mod usage;
mod write_queue;

pub use open::{Handover, OpenIdentityError, open};

use crate::documents::attachments::Patience;
use crate::documents::linearizable_read::Latest;
use crate::identity::facts::FactsCache;
use crate::identity::handle::Handle;
use crate::identity::integrity::Integrity;
use crate::identity::journal::Fence;
use crate::peers::connection::Connection;
use crate::peers::inflow::Inflow;
use crate::peers::last_seen::Missed;
use crate::quota::Quota;
use rhizome_home::IdentityHome;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_replica::{Alarm, Evidence};
use rhizome_store::{Report, StoreFolder};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{Notify, Semaphore};

/// Alarms kept for `status`; older ones are in the log.
const ALARMS_MAX: usize = 64;

/// An identity that is open in this process.
pub struct Identity {
    /// Its folder.
    pub home: IdentityHome,
    /// Asks its actor.
    pub handle: Handle,
    /// Whether it is somebody else's, hosted here.
    pub hosted: bool,
    /// What was found when the segments were opened.
    pub report: Report,
    /// Whether that was only what the index did not know yet.
    pub had_index: bool,
    /// When it was opened here.
    pub opened_ms: u64,
    /// When it last came to hear somebody after a long time alone.
    pub back_ms: AtomicU64,
    /// Live connections.
    pub links: Mutex<BTreeMap<DeviceId, (u64, Connection)>>,
    /// Why devices were not reached when they were last tried.
    pub missed: Mutex<BTreeMap<DeviceId, Missed>>,
    /// Which devices need an update, according to peers.
    pub(crate) outdated_reports: crate::peers::outdated::Reports,
    /// Whether the hosts that are connected are full, as far as they have said.
    pub full_hosts: Mutex<BTreeMap<DeviceId, bool>>,
    /// Room for connections of which it is not known yet whether they belong: each may keep some
    /// megabytes that it said.
    pub strangers: Semaphore,
    /// How much it may store here, if there is a limit.
    pub quota: Option<Quota>,
    /// This device is being linked again, as another one, and catches up with its own removal.
    pub is_replaced: AtomicBool,
    /// Wakes whoever dials.
    pub wake: Notify,
    /// The newest alarms that accuse nobody: what proves a lie is kept in the folder.
    pub alarms: Mutex<Vec<Alarm>>,
    /// When everything was last read and repaired; locked while that goes on.
    pub checked: tokio::sync::Mutex<Option<repair::Checked>>,
    pub(crate) integrity: Arc<Integrity>,
    /// Whether it was seen without a restore under way: none begins after that.
    is_restored: AtomicBool,
    /// Holds the index's mark back for other appenders.
    pub fence: Fence,
    /// The group of voters, while this device is one of several.
    pub order: crate::order::Slot,
    /// What was known when somebody looked last.
    pub facts_cache: FactsCache,
    /// The events that reads took which must know everything.
    pub latest: Latest,
    /// How long a file is waited for that is not here.
    pub patience: Patience,
    /// Whether a long message is arriving.
    pub inflow: Inflow,
    /// The devices whose own addresses were received since the identity was opened.
    pub(crate) announced: tokio::sync::watch::Sender<std::collections::BTreeSet<DeviceId>>,
    pub(crate) collector: crate::collection::Collector,
    pub(crate) file_cache: crate::file_cache::FileCache,
    pub(crate) presence: tokio::sync::watch::Sender<rhizome_space::Presence>,
    pub(crate) checkpoint_failure: crate::snapshot::health::CheckpointFailure,
    /// Locks the folder for as long as the identity is open.
    pub folder: StoreFolder,
    /// Declared last, so that it closes after the folder is unlocked.
    alive: tokio::sync::watch::Sender<()>,
}

impl Identity {
    /// The identity's id.
    #[must_use]
    pub fn id(&self) -> IdentityId {
        self.handle.identity
    }

    /// Whether its actor has ended.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.handle.ask.is_closed()
    }

    /// Resolves once the last reference is dropped and the folder is unlocked.
    pub(crate) fn dropped(&self) -> impl Future<Output = ()> + use<> {
        let mut alive = self.alive.subscribe();
        async move { while alive.changed().await.is_ok() {} }
    }

    pub(crate) fn tasks(&self) -> crate::Tasks {
        self.handle.tasks.clone()
    }

    /// Locks the table of connections. Prefer [`Self::connections`], which knows which are ready.
    pub fn links(&self) -> std::sync::MutexGuard<'_, BTreeMap<DeviceId, (u64, Connection)>> {
        self.links.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Locks what is known of devices that were not reached.
    pub fn missed(&self) -> std::sync::MutexGuard<'_, BTreeMap<DeviceId, Missed>> {
        self.missed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Locks what the hosts have said of their room.
    pub fn full_hosts(&self) -> std::sync::MutexGuard<'_, BTreeMap<DeviceId, bool>> {
        self.full_hosts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether its restore has not ended.
    #[must_use]
    pub fn is_half_restored(&self) -> bool {
        if self.is_restored.load(Ordering::Relaxed) {
            return false;
        }
        let is_half = self.home.meta().is_ok_and(|meta| meta.restoring.is_some());
        self.is_restored.store(!is_half, Ordering::Relaxed);
        is_half
    }

    /// Whether something on this disk is damaged, as far as is known.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.integrity.is_damaged()
    }

    /// Notes whether it is.
    pub fn set_damaged(&self, damaged: bool) {
        self.integrity.set_damaged(damaged);
    }

    /// Keeps an alarm for `status`, and what it proves for good.
    pub fn raise(&self, alarm: Alarm) {
        tracing::error!(?alarm, "ALARM");
        let mut alarms = self.alarms.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(evidence) = Evidence::of(&alarm) {
            let liars = evidence.liars();
            alarms.retain(|one| match one {
                // What could not be explained is by now.
                Alarm::Misplaced { log, .. } => !liars.contains(&log.author),
                _ => true,
            });
            let kept = self.home.keep_evidence(&evidence);
            return kept
                .unwrap_or_else(|error| tracing::error!(%error, "cannot save alarm evidence"));
        }
        if alarms.len() < ALARMS_MAX && !alarms.contains(&alarm) {
            alarms.push(alarm);
        }
    }
}
