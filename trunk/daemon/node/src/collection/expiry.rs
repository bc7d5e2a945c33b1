//! Expires old file versions: daily on an admin device, or at once on request.
//!
//! A pass deletes version documents, waits until all devices have attested that, and releases the
//! contents. The next daily pass deletes nothing before that release, or devices that connect in
//! turns would never attest the last deletion.

use super::{deleted_folders, in_slices, rescue, sweep};
use crate::identity::Identity;
use crate::identity::device::describe;
use crate::snapshot::retention::explain;
use crate::{api_error, snapshot};
use rhizome_api::ApiError;
use rhizome_api::folder::ExpireAnswer;
use rhizome_engine::{FileExpiry, RetentionClock};
use rhizome_files::FolderId;
use rhizome_handlers::files::{Expiry, Versions, all_folders, folder_info};
use rhizome_home::IdentityHome;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_home::json_file::{Content, JsonFile};
use rhizome_identity::DeviceId;
use rhizome_log::Overlay;
use rhizome_replica::{Command, ReleaseObstacle, Replica, known_sets};
use serde::{Deserialize, Serialize};
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::timeout;

/// How long a pass waits for a confirmation or for attestations. A later check completes it.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// The expiry state of an open identity.
pub(super) struct Schedule {
    file: JsonFile<Stored>,
    running: tokio::sync::Mutex<()>,
    /// Why the last pass could not finish.
    obstacle: Mutex<Option<String>>,
}

#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
struct Stored {
    version: u8,
    days: RetentionClock,
    /// Whether today's versions are still to be deleted.
    deletion_due: bool,
    /// Whether the contents of deleted versions are still to be released.
    release_due: bool,
    /// Whether the user asked for that release.
    urgent: bool,
}

impl Default for Stored {
    fn default() -> Self {
        let (days, deletion_due, release_due, urgent) = Default::default();
        Self { version: Self::VERSION, days, deletion_due, release_due, urgent }
    }
}

impl Content for Stored {
    const FILE: &'static str = "expiry.json";
    const VERSION: u8 = 1;
    const WAY_OUT: &'static str = "delete that file and restart the pod";
}

impl Schedule {
    pub(super) fn open(home: &IdentityHome) -> Self {
        let (running, obstacle) = Default::default();
        Self { file: JsonFile::open(home.dir()), running, obstacle }
    }

    /// Writes the file if `change` alters it.
    fn update<T>(&self, change: impl FnOnce(&mut Stored) -> T) -> Result<T, ApiError> {
        let mut changed = Stored::clone(&self.file.now());
        let result = change(&mut changed);
        if changed != *self.file.now() {
            block_in_place(|| self.file.change(|stored| *stored = changed))?;
        }
        Ok(result)
    }

    /// A failure only delays or repeats a release, and must not keep a full disk from being freed.
    fn set_release_due(&self, due: bool, urgent: bool) {
        if let Err(error) = self.update(|it| (it.release_due, it.urgent) = (due, urgent)) {
            tracing::warn!(%error, "cannot save the file expiry schedule");
        }
    }
}

/// Why this device's last attempt to expire file versions could not finish.
#[must_use]
pub fn obstacle(identity: &Identity) -> Option<String> {
    lock(&identity.collector.expiry.obstacle).clone()
}

/// Deletes the selected versions now, and all released file contents on this device. A device that
/// may not sign releases does only the latter.
///
/// # Errors
///
/// Fails if the identity is closed or partly restored, or its store is unusable.
pub async fn expire_now(
    identity: &Identity,
    versions: Versions<'_>,
    expiry: Expiry,
    dry_run: bool,
) -> Result<ExpireAnswer, ApiError> {
    snapshot::refuse_half_restored(identity)?;
    let schedule = &identity.collector.expiry;
    let _running = schedule.running.lock().await;
    let _reserve = (!dry_run).then(|| identity.handle.store().borrow_reserve());
    let mut answer = ExpireAnswer { dry_run, ..ExpireAnswer::default() };
    if let Err(obstacle) = may_expire(identity).await? {
        answer.refused = Some(explain(identity, &obstacle));
    } else {
        let expired = expiry.select(versions)?;
        (answer.versions, answer.bytes) = (expired.versions(), expired.bytes());
        if !dry_run {
            schedule.set_release_due(true, true);
            expired.delete(versions).await?;
            run_hooks(identity, versions.folder()).await?;
            attest(identity).await?;
            answer.waiting = release(identity, true).await?;
            lock(&schedule.obstacle).clone_from(&answer.waiting);
        }
    }
    if !dry_run && !identity.collector.is_importing() {
        rescue(identity).await?;
        let _sweeping = identity.collector.swept.lock().await;
        let mut due = identity
            .handle
            .look(Replica::releases)
            .await?
            .map_err(|error| api_error::replica(&error))?;
        due.retain(|release| release.is_settled && release.expires_files);
        sweep(identity, &due, false).await?;
    }
    Ok(answer)
}

/// Starts or continues the daily pass.
pub(crate) async fn check(identity: &Identity, now_ms: u64) -> Result<(), ApiError> {
    let schedule = &identity.collector.expiry;
    let _running = schedule.running.lock().await;
    let result = daily_pass(identity, now_ms).await;
    *lock(&schedule.obstacle) = result.clone().unwrap_or_else(|error| Some(error.to_string()));
    result.map(drop)
}

/// Returns what the pass waits for.
async fn daily_pass(identity: &Identity, now_ms: u64) -> Result<Option<String>, ApiError> {
    let look = identity.handle.look(|it, _| (it.applied(), it.is_current()));
    let (schedule, (applied, is_current)) = (&identity.collector.expiry, look.await?);
    let folders = block_in_place(|| all_folders(identity))?;
    let Some(days_max) = folders.iter().map(|it| folder_info(it).keep_days).max() else {
        return Ok(None);
    };
    let is_new_day = schedule.update(|stored| {
        let is_new = stored.days.observe(now_ms, applied.into(), days_max);
        stored.deletion_due |= is_new;
        is_new
    })?;
    match may_expire(identity).await? {
        Ok(()) => {}
        Err(ReleaseObstacle::NotAdmin) => return Ok(None),
        Err(obstacle) => return Ok(Some(explain(identity, &obstacle))),
    }
    let stored = schedule.file.now();
    if stored.release_due {
        // A device that was past the first position could not attest it.
        if is_new_day {
            attest(identity).await?;
        }
        return release(identity, stored.urgent).await;
    }
    // A device that is behind may not know that a retention was extended.
    if !stored.deletion_due || !is_current {
        return Ok(None);
    }
    let mut has_deleted = false;
    for folder in &folders {
        if let Some(position) = stored.days.known_for(folder_info(folder).keep_days, now_ms) {
            let expiry = match deleted_folders::is_due(identity, folder, position).await? {
                true => Expiry { whole_folder: true, ..Expiry::default() },
                false => Expiry { confirmed_by: Some(position), ..Expiry::default() },
            };
            let versions = Versions::new(identity, folder.id());
            has_deleted |= expiry.select(versions)?.delete(versions).await?;
        }
        has_deleted |= run_hooks(identity, folder.id()).await?;
    }
    schedule.update(|stored| (stored.deletion_due, stored.release_due) = (false, true))?;
    if has_deleted {
        attest(identity).await?;
    }
    release(identity, false).await
}

/// Hooks delete only here, before the attestation: a later deletion would postpone the release.
async fn run_hooks(identity: &Identity, folder: FolderId) -> Result<bool, ApiError> {
    let Some(node) = identity.file_cache.node() else { return Ok(false) };
    let Some(replica) = node.open_in(&identity.home) else { return Ok(false) };
    let mut has_written = false;
    for hook in node.hooks() {
        has_written |= hook.versions_expired(&replica, folder).await?;
    }
    Ok(has_written)
}

async fn may_expire(identity: &Identity) -> Result<Result<(), ReleaseObstacle>, ApiError> {
    Ok(identity.handle.look(|replica, _| replica.may_sign_release()).await?)
}

/// Asks all devices to attest a position after this device's writes, and waits a moment for them.
async fn attest(identity: &Identity) -> Result<(), ApiError> {
    let handle = &identity.handle;
    timeout(PEER_TIMEOUT, handle.until(Replica::has_settled)).await.ok().transpose()?;
    let i = handle.seal_and_look(|replica, _| replica.applied().i).await?;
    let attested = handle.until(move |replica| not_attested(replica, i).is_empty());
    timeout(PEER_TIMEOUT, attested).await.ok().transpose()?;
    Ok(())
}

/// The awaited devices whose last attestation precedes order index `i`.
fn not_attested(replica: &Replica, i: u64) -> Vec<DeviceId> {
    let devices = replica.awaited_attesters().into_iter();
    devices.filter(|device| replica.last_sealed_by(device) < i).collect()
}

/// Releases the file contents that nothing refers to, or returns what that waits for.
async fn release(identity: &Identity, urgent: bool) -> Result<Option<String>, ApiError> {
    // An upload's versions are written after its sets, which must therefore be listed first.
    let sets = block_in_place(|| known_sets(&Overlay::new(identity.handle.index())));
    let sets = sets.map_err(|error| api_error::replica(&error))?;
    if identity.collector.is_importing() {
        return Ok(Some("files are being saved or imported".to_owned()));
    }
    let start = identity.handle.look(move |it, access| FileExpiry::start(it, access, sets, urgent));
    let expiry = start.await?.map_err(|error| api_error::replica(&error))?;
    match in_slices(identity, expiry, FileExpiry::advance).await?.0 {
        Ok(releases) => {
            for release in releases {
                tracing::info!(sets = release.sets.len(), urgent, "releasing expired file sets");
                identity.handle.command(Command::Release(Box::new(release))).await?;
            }
            identity.collector.expiry.set_release_due(false, false);
            Ok(None)
        }
        Err(ReleaseObstacle::Unsettled) => awaited_devices(identity).await.map(Some),
        Err(obstacle) => Ok(Some(explain(identity, &obstacle))),
    }
}

async fn awaited_devices(identity: &Identity) -> Result<String, ApiError> {
    let absent = identity.handle.look(|it, _| not_attested(it, it.last_sealed_by(&it.device())));
    let mut names = Vec::new();
    for device in absent.await? {
        names.push(describe(identity, device).await.name);
    }
    if names.is_empty() {
        // The deletions were confirmed after the last attestation, or are still pending.
        identity.handle.command(Command::Seal).await?;
        return Ok("the deletion of the versions is not confirmed yet".to_owned());
    }
    Ok(format!("these devices must connect first: {}", names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_is_read() {
        let stored = Stored::read(include_bytes!("../../fixtures/expiry-v1.json")).unwrap();
        assert_eq!(stored.days.known_for(1, u64::MAX).map(|position| position.i), Some(412));
        assert!(stored.release_due);
    }

    #[test]
    fn the_engine_knows_the_app_of_file_versions() {
        assert_eq!(rhizome_engine::FILES_APP, rhizome_handlers::files::APP);
    }
}
