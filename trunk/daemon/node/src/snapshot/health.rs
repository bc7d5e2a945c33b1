//! Warnings about checkpoints: approaching limits, and a failed automatic checkpoint.

use crate::api_error;
use crate::documents::totals::DocumentCounts;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::ApiError;
use rhizome_api::status::Finding;
use rhizome_block::peek_version;
use rhizome_home::blocking::block_in_place;
use rhizome_identity::DeviceId;
use rhizome_replica::{Feature, PIN_BLOCKS_MAX, Replica};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::timeout;

/// Approximate capacities of a flat manifest; see `docs/limits.md`.
const RECORDS_MAX: u64 = 700_000;
const LOGS_MAX: u64 = 2_000;

/// Fewer records than this would need gigabytes to approach the block limit.
const RECORDS_FEW: u64 = 4_000;

/// Approximate limits that apply with every manifest version.
const SHARED_LOGS_MAX: u64 = 15_000;
const CONTROL_RECORDS_MAX: u64 = 60_000;

/// Share of a limit at which the warning starts.
const WARN_PERCENT: u64 = 80;

/// How long this device's own writes may take to be applied once they are sequenced.
const APPLY_WAIT: Duration = Duration::from_secs(2);

/// Why the last automatic checkpoint failed, if it did.
#[derive(Default)]
pub(crate) struct CheckpointFailure(Mutex<Option<String>>);

impl CheckpointFailure {
    pub(super) fn set(&self, error: Option<&ApiError>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = error.map(api_error::with_causes);
    }

    fn warning(&self) -> Option<Finding> {
        let why = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        let detail = format!("the automatic checkpoint failed: {why}");
        let action = "fix the cause, then run rhizome snapshot create";
        Some(Finding::warning("checkpoint", detail, action))
    }
}

/// The warnings for `status` and `doctor`.
///
/// # Errors
///
/// Fails if the identity is closed or its index is unreadable.
pub async fn warnings(identity: &Identity, facts: &Facts) -> Result<Vec<Finding>, ApiError> {
    let look = identity.handle.look(|replica, _| {
        let height = replica.control().state().height();
        (height, replica.lacking(Feature::ManifestTree), replica.blocked_until_updated())
    });
    let (height, older, blocked) = look.await?;
    let mut warnings = Vec::from_iter(identity.checkpoint_failure.warning());
    warnings.extend(unreceived(identity, facts).await);
    warnings.extend(super::retention::disk_warning(identity));
    warnings.extend(identity_limits(facts.status.logs.len() as u64, height));
    if !older.is_empty() {
        warnings.extend(flat_limit(identity, facts, &older).await?);
    }
    warnings.extend(blocked.iter().map(|device| {
        let name = facts.name(device);
        let detail = format!("{name} runs an older version that cannot read the pruned history");
        Finding::warning("version", detail, format!("update Rhizome on {name}"))
    }));
    Ok(warnings)
}

/// The warning for a device that knows of a confirmed change, and has no peer to fetch it from.
async fn unreceived(identity: &Identity, facts: &Facts) -> Option<Finding> {
    let is_offline =
        facts.others().next().is_some() && facts.others().all(|it| !facts.is_connected(&it.id));
    if !is_offline || facts.removed.is_some() || identity.is_damaged() {
        return None;
    }
    timeout(APPLY_WAIT, identity.handle.until(Replica::has_applied_all)).await.err()?;
    let detail = "backups fail until this device receives a change that is already confirmed";
    let action =
        "bring another device online; to save all local documents now: rhizome export FOLDER";
    Some(Finding::warning("backup", detail.to_owned(), action))
}

fn identity_limits(logs: u64, control_records: u64) -> Vec<Finding> {
    let limits = [
        (logs, SHARED_LOGS_MAX, "logs; new devices then need unpruned history or a backup"),
        (control_records, CONTROL_RECORDS_MAX, "control records; no host can be added after that"),
    ];
    let action = "keep a copy with rhizome export FOLDER, and put new data in another identity";
    let near = limits.into_iter().filter(|(used, max, _)| used * 100 >= max * WARN_PERCENT);
    let details = near.map(|(used, max, what)| format!("{used} of about {max} {what}"));
    details.map(|detail| Finding::warning("identity size", detail, action)).collect()
}

/// The warning for the limits of flat manifests, which the `older` devices require.
async fn flat_limit(
    identity: &Identity,
    facts: &Facts,
    older: &[DeviceId],
) -> Result<Option<Finding>, ApiError> {
    let records = block_in_place(|| DocumentCounts::of(identity, facts))?.records;
    let mut blocks = 0;
    if records >= RECORDS_FEW
        && let Some((_, manifest, Ok(checkpoint), _)) = super::manifests(identity).await?.pop()
    {
        blocks = dense_blocks(peek_version(&checkpoint.to_bytes()), manifest.blocks.len());
    }
    let names: Vec<String> = older.iter().map(|device| facts.name(device)).collect();
    Ok(nearest_limit(records, blocks, facts.status.logs.len() as u64, &names.join(", ")))
}

/// The blocks that count towards the limit. Sparse trees (version 1, and possibly 3) do not: they
/// are repacked into far fewer blocks when they reach 90% of it.
const fn dense_blocks(version: Option<u64>, blocks: usize) -> u64 {
    match version {
        Some(1) => 0,
        Some(3) if blocks <= PIN_BLOCKS_MAX / 10 * 9 => 0,
        _ => blocks as u64,
    }
}

fn nearest_limit(records: u64, blocks: u64, logs: u64, older: &str) -> Option<Finding> {
    let limits = [
        (records, RECORDS_MAX, "documents, including deleted ones"),
        (blocks, PIN_BLOCKS_MAX as u64, "blocks"),
        (logs, LOGS_MAX, "logs"),
    ];
    let near = limits.into_iter().filter(|(used, max, _)| used * 100 >= max * WARN_PERCENT);
    let (used, max, unit) = near.max_by_key(|(used, max, _)| used * 100 / max)?;
    let detail = format!("{used} of about {max} {unit}; backups and pruning stop at the limit");
    let action = format!("update Rhizome on {older} and connect, which lifts the limit");
    Some(Finding::warning("checkpoint size", detail, action))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_limit_warns_from_eighty_percent() {
        assert_eq!(nearest_limit(559_999, 39_999, 1_599, "phone"), None);
        let detail =
            |records, blocks, logs| nearest_limit(records, blocks, logs, "phone").unwrap().detail;
        assert!(detail(560_000, 0, 1).starts_with("560000 of about 700000 documents"));
        assert!(detail(560_000, 49_000, 1).starts_with("49000 of about 50000 blocks"));
        assert!(detail(1, 1, 1_600).starts_with("1600 of about 2000 logs"));
    }

    #[test]
    fn logs_and_control_records_warn_from_eighty_percent() {
        assert_eq!(identity_limits(11_999, 47_999), []);
        let warnings = identity_limits(12_000, 48_000);
        assert!(warnings[0].detail.starts_with("12000 of about 15000 logs"));
        assert!(warnings[1].detail.starts_with("48000 of about 60000 control records"));
    }

    #[test]
    fn trees_that_can_still_be_repacked_do_not_count() {
        assert_eq!([1, 2, 3].map(|version| dense_blocks(Some(version), 44_000)), [0, 44_000, 0]);
        assert_eq!(dense_blocks(Some(3), 46_000), 46_000);
    }
}
