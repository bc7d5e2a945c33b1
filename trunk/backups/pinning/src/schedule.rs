//! Stores each identity's pins with their results, and runs them when they are due.

use crate::audit::Audit;
use crate::{Events, repair, run, source, targets};
use futures_util::FutureExt;
use rhizome_api::backup::BackupFailure;
use rhizome_api::pin::{ISOLATED_FILE, PinLocation, PinRun, PinStatus};
use rhizome_api::status::{Finding, StatusAnswer};
use rhizome_api::{ApiError, Problem, word};
use rhizome_block::Cid;
use rhizome_home::clock;
use rhizome_home::json_file::{Content, JsonFile};
use rhizome_identity::IdentityId;
use rhizome_node::file_cache;
use rhizome_node::holdings::FOLDER;
use rhizome_node::{Features, Identity, IdentityHook, Node, PodOptions, api_error};
use rhizome_pin::AUDIT_PAUSE_MS;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{Mutex, MutexGuard, mpsc};
use tokio::task::block_in_place;

/// Also how often the wall clock is polled: timers do not advance while a laptop sleeps.
pub(crate) const INTERVAL_MS_MIN: u64 = 60_000;

/// Lets the pod reach its peers before an overdue pin runs.
const STARTUP_DELAY: Duration = Duration::from_secs(2);

const RETRY_MS: u64 = 15 * 60_000;

/// Bounds `pins.json`. With more lost blocks, every audit is a full one.
const LOST_BLOCKS_MAX: usize = 4096;

/// An identity's pins, by name.
pub(crate) type Entries = BTreeMap<String, Entry>;

#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct Entry {
    pub location: PinLocation,
    pub interval_ms: u64,
    /// Number of backups to keep, if more than one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<u32>,
    pub last: Option<PinRun>,
    pub failure: Option<BackupFailure>,
    /// Whether damage remains unrepaired. A sample could miss it, so the next audit is full.
    pub is_damaged: bool,
    /// The blocks of earlier backups that the last run could not repair.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_blocks: Vec<String>,
    /// Set if the pin is only read, because a restore left files there. It has every version from
    /// before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_ms: Option<u64>,
    /// The folders that were deleted during the last run, which may have omitted their files.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub deleted_folders: BTreeSet<String>,
}

impl Entry {
    /// Uses absolute differences, so that a clock that once ran ahead does not suspend runs.
    fn is_due(&self, now_ms: u64) -> bool {
        match (&self.failure, &self.last) {
            _ if self.restored_ms.is_some() => false,
            (Some(failure), _) if self.is_damaged => {
                now_ms.abs_diff(failure.at_ms) >= AUDIT_PAUSE_MS
            }
            (Some(failure), _) => now_ms.abs_diff(failure.at_ms) >= RETRY_MS,
            (None, Some(last)) => now_ms.abs_diff(last.at_ms) >= self.interval_ms,
            (None, None) => true,
        }
    }

    fn warning(&self, name: &str, now_ms: u64) -> Option<Finding> {
        if self.restored_ms.is_some() {
            let detail = format!("pin {name} has files that do not fit here, and is only read");
            let action = format!("rhizome pin add NAME {}", word(&self.location.address));
            return Some(Finding::warning("backup", detail, action));
        }
        let overdue_ms = self.interval_ms.saturating_add(AUDIT_PAUSE_MS);
        let (detail, action) = match (&self.failure, &self.last) {
            (Some(failure), _) => (format!("failed: {}", failure.message), "fix the cause, then "),
            (_, Some(last)) if now_ms.saturating_sub(last.at_ms) > overdue_ms => {
                ("is overdue; pins run only while the pod is running".to_owned(), "")
            }
            (_, Some(PinRun { left_out: count @ 1.., holdings, .. })) => {
                let failed = holdings.iter().filter(|it| it.is_failure());
                // A folder counts as one, unless it has a hint: that is about counted attachments.
                let (folders, others): (Vec<_>, Vec<_>) =
                    failed.partition(|it| it.kind == FOLDER && it.hint.is_none());
                let mut parts = Vec::new();
                if let count @ 1.. = count.saturating_sub(folders.len() as u64) {
                    parts.push(format!("omits {count} of the attachments and spaces"));
                }
                for folder in folders {
                    parts.push(format!("may lack unsaved files of the folder {}", folder.name));
                }
                parts
                    .extend(others.iter().map(|it| format!("{} {} is affected", it.kind, it.name)));
                let has_remedy = others.iter().any(|it| it.kind == FOLDER);
                let first = if has_remedy { "for details, " } else { "run rhizome doctor, then " };
                (parts.join("; "), first)
            }
            (_, Some(last)) if !last.backups_damaged.is_empty() => {
                let count = last.backups_damaged.len();
                let detail = format!("pin {name} cannot repair {count} of its earlier backups");
                let action = format!("check the target; rhizome pin history {name} lists them");
                return Some(Finding::warning("backup", detail, action));
            }
            (_, Some(PinRun { blocks_damaged: count @ 1.., .. })) => (
                format!("lost at least {count} of its blocks and was repaired"),
                "check the target, then ",
            ),
            _ => return None,
        };
        let action = format!("{action}run rhizome pin sync {name}");
        Some(Finding::warning("backup", format!("pin {name} {detail}"), action))
    }
}

#[derive(Clone, Deserialize, Serialize)]
struct Stored {
    version: u8,
    /// By identity id. No value is empty.
    pins: BTreeMap<String, Entries>,
}

impl Stored {
    fn change<T>(&mut self, identity: IdentityId, change: impl FnOnce(&mut Entries) -> T) {
        change(self.pins.entry(identity.to_string()).or_default());
        self.pins.retain(|_, entries| !entries.is_empty());
        self.version = Self::VERSION;
    }
}

impl Default for Stored {
    fn default() -> Self {
        Self { version: Self::VERSION, pins: BTreeMap::new() }
    }
}

impl Content for Stored {
    const FILE: &'static str = "pins.json";
    const VERSION: u8 = 3;
    const VERSION_MIN: u8 = 1;
    const WAY_OUT: &'static str = "delete that file, then run rhizome stop and rhizome pin add";
}

struct Scheduler {
    file: JsonFile<Stored>,
    running: Mutex<()>,
}

/// Registers the stored pins and their scheduler.
pub fn register(features: &mut Features, options: &PodOptions) {
    features.add_state(Scheduler { file: JsonFile::open(&options.dir), running: Mutex::default() });
    features.add_hook(ScheduleHook);
}

/// The pins of an identity.
///
/// # Errors
///
/// Fails if `pins.json` is unreadable.
pub fn statuses(node: &Node, identity: &Identity) -> Result<Vec<PinStatus>, ApiError> {
    let status =
        |(name, Entry { location, interval_ms, keep, last, failure, restored_ms, .. })| PinStatus {
            read_only: restored_ms.is_some(),
            name,
            address: location.address,
            interval_ms,
            keep,
            unsaved: node.state::<Scheduler>().file.is_unsaved(),
            last,
            failure,
        };
    Ok(entries(node, identity)?.into_iter().map(status).collect())
}

/// A warning for each pin that failed, is overdue or incomplete, or needed repair.
#[must_use]
pub fn warnings(node: &Node, identity: &Identity) -> Vec<Finding> {
    match entries(node, identity) {
        Ok(all) => all.iter().filter_map(|(name, it)| it.warning(name, clock::now_ms())).collect(),
        Err(it) => vec![Finding::warning("backup", it.message, it.hint.unwrap_or_default())],
    }
}

pub(crate) fn entries(node: &Node, identity: &Identity) -> Result<Entries, ApiError> {
    let file = &node.state::<Scheduler>().file;
    file.check()?;
    Ok(file.now().pins.get(&identity.id().to_string()).cloned().unwrap_or_default())
}

pub(crate) fn has_pins(node: &Node) -> bool {
    !node.state::<Scheduler>().file.now().pins.is_empty()
}

/// Whether any pin is on a server.
pub(crate) fn has_remote_pins(node: &Node) -> bool {
    let stored = node.state::<Scheduler>().file.now();
    let is_remote = |it: &Entry| !std::path::Path::new(&it.location.address).is_absolute();
    stored.pins.values().flat_map(Entries::values).any(is_remote)
}

/// Lets an identity that is about to be restored read the files that stay at `location`.
pub(crate) fn add_restored(
    node: &Node,
    identity: IdentityId,
    location: &PinLocation,
    restored_ms: u64,
) -> Result<(), ApiError> {
    let add = |entries: &mut Entries| {
        entries.retain(|_, it| it.restored_ms.is_none() || it.location.address != location.address);
        let names =
            (1..).map(|n| if n == 1 { "restored".to_owned() } else { format!("restored-{n}") });
        let name = names.into_iter().find(|name| !entries.contains_key(name)).unwrap_or_default();
        if entries.values().all(|it| it.location.address != location.address) {
            let (location, restored_ms) = (location.clone(), Some(restored_ms));
            entries.insert(name, Entry { location, restored_ms, ..Entry::default() });
        }
    };
    let file = &node.state::<Scheduler>().file;
    block_in_place(|| file.change(|stored| stored.change(identity, add)))
}

pub(crate) fn entry(node: &Node, identity: &Identity, name: &str) -> Result<Entry, ApiError> {
    entries(node, identity)?.remove(name).ok_or_else(|| {
        ApiError::new(Problem::UNKNOWN_NAME, format!("no pin is named `{name}`"))
            .hint("rhizome pin list")
    })
}

/// Adds or updates pins. It succeeds on a full disk, so that the pod can still be backed up.
pub(crate) fn change<T>(
    node: &Node,
    identity: &Identity,
    change: impl FnOnce(&mut Entries) -> T,
) -> Result<(), ApiError> {
    let file = &node.state::<Scheduler>().file;
    block_in_place(|| file.change_or_defer(|stored| stored.change(identity.id(), change)))
}

pub(crate) fn remove(node: &Node, identity: &Identity, name: &str) -> Result<(), ApiError> {
    let file = &node.state::<Scheduler>().file;
    block_in_place(|| file.change(|stored| stored.change(identity.id(), |all| all.remove(name))))
}

/// Excludes other runs. There is one lock for all pins, since two addresses can name one target.
pub(crate) async fn lock(node: &Node) -> MutexGuard<'_, ()> {
    node.state::<Scheduler>().running.lock().await
}

/// Runs a pin and stores the result. Removing or reconfiguring the pin cancels the run.
pub(crate) async fn run_pin(
    _lock: &MutexGuard<'_, ()>,
    node: &Node,
    identity: &Arc<Identity>,
    name: &str,
    is_full: bool,
    events: &Events,
) -> Result<(), ApiError> {
    let mut changes = node.state::<Scheduler>().file.subscribe();
    let pin = entry(node, identity, name)?;
    // Otherwise the new backup would omit what an earlier one has.
    repair::repair_all(node, identity).boxed().await;
    if pin.restored_ms.is_some() {
        let address = word(&pin.location.address);
        let message = format!("it is only read, so add it first: rhizome pin add NAME {address}");
        return if is_full { Err(ApiError::new(Problem::PRECONDITION, message)) } else { Ok(()) };
    }
    let mut deleted = deleted_folders(node, identity);
    let lost = pin.lost_blocks.iter().filter_map(|cid| cid.parse().ok());
    let mut audit = Audit::new(is_full || pin.is_damaged, lost.collect());
    let reconfigured = async {
        while changes.changed().await.is_ok()
            && entry(node, identity, name)
                .is_ok_and(|now| now.location == pin.location && now.keep == pin.keep)
        {}
    };
    let result = tokio::select! {
        result = run::run(node, identity, &pin, &mut audit, events).boxed() => result,
        () = reconfigured => {
            return Err(ApiError::new(Problem::ABORTED, format!("pin {name} was reconfigured")));
        }
    };
    source::close(node).await;
    let result = result.map_err(|error| targets::redact(error, &pin.location));
    deleted.append(&mut deleted_folders(node, identity));
    let record = |entry: &mut Entry| match &result {
        Ok((run, lost)) => {
            entry.deleted_folders = deleted;
            (entry.last, entry.failure, entry.is_damaged) = (Some(run.clone()), None, false);
            entry.lost_blocks =
                lost.iter().take(LOST_BLOCKS_MAX).map(ToString::to_string).collect();
        }
        // An interrupted run stays due.
        Err(_) if identity.handle.is_closed() => {}
        Err(error) => {
            let message = api_error::with_causes(error);
            entry.failure = Some(BackupFailure { at_ms: clock::now_ms(), message });
            entry.is_damaged |= !audit.findings.damaged().is_empty();
        }
    };
    change(node, identity, |entries| entries.get_mut(name).map(record))?;
    result.map(drop)
}

/// The deleted folders of an identity and of the open spaces.
fn deleted_folders(node: &Node, identity: &Identity) -> BTreeSet<String> {
    let spaces = node.spaces();
    let replicas = spaces.iter().filter(|it| !it.hosted).map(|it| &**it).chain([identity]);
    block_in_place(|| replicas.flat_map(file_cache::deleted_folders).collect())
}

/// Starts no timer while the identity has no pins.
async fn run_when_due(node: Node, id: String, identity: Weak<Identity>) {
    let mut changes = node.state::<Scheduler>().file.subscribe();
    let mut pause = STARTUP_DELAY;
    while changes.wait_for(|stored| stored.pins.contains_key(&id)).await.is_ok() {
        tokio::time::sleep(pause).await;
        pause = Duration::from_millis(INTERVAL_MS_MIN);
        let Some(identity) = identity.upgrade().filter(|it| !it.handle.is_closed()) else { return };
        let _ = identity.handle.while_open(run_due(&node, &identity).boxed()).await;
    }
}

async fn run_due(node: &Node, identity: &Arc<Identity>) {
    block_in_place(|| node.state::<Scheduler>().file.save_deferred());
    let events = mpsc::channel(1).0;
    for name in entries(node, identity).unwrap_or_default().into_keys() {
        let lock = lock(node).await;
        if entry(node, identity, &name).is_ok_and(|entry| entry.is_due(clock::now_ms()))
            && let Err(error) = run_pin(&lock, node, identity, &name, false, &events).await
        {
            tracing::warn!(%error, name, "scheduled pin failed");
        }
    }
}

struct ScheduleHook;

#[async_trait::async_trait]
impl IdentityHook for ScheduleHook {
    async fn backed_up_blocks(
        &self,
        node: &Node,
        replica: &Identity,
        cids: &[Cid],
    ) -> BTreeMap<Cid, Vec<u8>> {
        source::read(node, replica, cids).await
    }

    async fn repair_from_backups(&self, node: &Node, replica: &Arc<Identity>) {
        repair::repair(node, replica).await;
    }

    fn backed_up_ms(&self, node: &Node, identity: &Identity) -> Option<u64> {
        let pins = entries(node, identity).ok()?.into_values();
        let complete_ms = |it: Entry| {
            it.restored_ms.or(it.last.filter(|run| run.left_out == 0).map(|run| run.at_ms))
        };
        let misses_folder = |it: &Entry| {
            !it.deleted_folders.is_empty()
                && !it.deleted_folders.is_subset(&deleted_folders(node, identity))
        };
        pins.filter(|it| it.failure.is_none() && !it.is_damaged && !misses_folder(it))
            .filter_map(complete_ms)
            .max()
    }

    fn status(&self, node: &Node, identity: &Identity, status: &mut StatusAnswer) {
        // An unreadable file is among the warnings.
        status.pins = statuses(node, identity).unwrap_or_default();
    }

    fn warnings(&self, node: &Node, identity: &Identity) -> Vec<Finding> {
        let (mut all, marker) = (warnings(node, identity), node.dir().join(ISOLATED_FILE));
        if marker.exists() {
            let detail = "this pod was restored to an earlier date, and contacts no peer";
            let action = format!("to sync again, delete {}", marker.display());
            all.push(Finding::warning("backup", detail.to_owned(), action));
        }
        all
    }

    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted {
            let id = identity.id().to_string();
            node.tasks().spawn(run_when_due(node.clone(), id, Arc::downgrade(identity)));
        }
    }

    /// Pins follow the documents. The previous identity's backups stay at the targets.
    fn documents_moved(
        &self,
        node: &Node,
        from: &IdentityId,
        to: &IdentityId,
    ) -> Result<(), ApiError> {
        let (file, from) = (&node.state::<Scheduler>().file, from.to_string());
        let Some(entries) = file.now().pins.get(&from).cloned() else { return Ok(()) };
        file.change(|stored| {
            stored.pins.remove(&from);
            let moved = stored.pins.entry(to.to_string()).or_default();
            for (name, Entry { location, interval_ms, keep, restored_ms, .. }) in entries {
                moved.entry(name).or_insert(Entry {
                    location,
                    interval_ms,
                    keep,
                    restored_ms,
                    ..Entry::default()
                });
            }
        })
    }

    fn documents_returned(&self, node: &Node, from: &IdentityId, to: &IdentityId) {
        if let Err(error) = self.documents_moved(node, from, to) {
            tracing::warn!(%error, "cannot move the pins to the earlier identity");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// A daily pin that last ran on day 10.
    fn fixture() -> Entry {
        let stored = Stored::read(include_bytes!("../fixtures/pins-v1.json")).unwrap();
        stored.pins["identity"]["offsite"].clone()
    }

    #[test]
    fn a_pin_is_due_after_its_interval_a_clock_correction_or_a_retry_delay() {
        let due = [11 * DAY_MS - 1, 11 * DAY_MS, DAY_MS].map(|now| fixture().is_due(now));
        assert_eq!(due, [false, true, true]);
        let failed = Entry { failure: Some(BackupFailure::default()), ..fixture() };
        assert_eq!([RETRY_MS - 1, RETRY_MS].map(|now| failed.is_due(now)), [false, true]);
        let damaged = Entry { is_damaged: true, ..failed };
        assert_eq!([RETRY_MS, DAY_MS].map(|now| damaged.is_due(now)), [false, true]);
    }

    #[test]
    fn version_2_adds_retention_and_lost_blocks() {
        let stored = Stored::read(include_bytes!("../fixtures/pins-v2.json")).unwrap();
        let pin = &stored.pins["identity"]["offsite"];
        assert_eq!((fixture().keep, pin.keep, pin.lost_blocks.len()), (None, Some(30), 1));
        assert!(pin.warning("offsite", 10 * DAY_MS).unwrap().detail.contains("cannot repair 1"));
    }

    #[test]
    fn version_3_adds_pins_that_are_only_read() {
        let stored = Stored::read(include_bytes!("../fixtures/pins-v3.json")).unwrap();
        let pin = &stored.pins["identity"]["restored"];
        assert_eq!((pin.restored_ms, pin.is_due(DAY_MS)), (Some(7), false));
    }

    #[test]
    fn an_overdue_pin_warns() {
        assert_eq!(fixture().warning("offsite", 12 * DAY_MS), None);
        assert!(fixture().warning("offsite", 13 * DAY_MS).unwrap().detail.contains("overdue"));
    }
}
