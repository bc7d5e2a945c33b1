//! Warnings about checkpoints: approaching limits, and a failed automatic checkpoint.

use crate::api_error;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::ApiError;
use rhizome_api::status::Finding;
use rhizome_replica::Replica;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::timeout;

/// Approximate limits of an identity; see `docs/limits.md`.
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
/// Fails if the identity is closed.
pub async fn warnings(identity: &Identity, facts: &Facts) -> Result<Vec<Finding>, ApiError> {
    let height = identity.handle.look(|replica, _| replica.control().state().height()).await?;
    let mut warnings = Vec::from_iter(identity.checkpoint_failure.warning());
    warnings.extend(unreceived(identity, facts).await);
    warnings.extend(super::retention::disk_warning(identity));
    warnings.extend(identity_limits(facts.status.logs.len() as u64, height));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_and_control_records_warn_from_eighty_percent() {
        assert_eq!(identity_limits(11_999, 47_999), []);
        let warnings = identity_limits(12_000, 48_000);
        assert!(warnings[0].detail.starts_with("12000 of about 15000 logs"));
        assert!(warnings[1].detail.starts_with("48000 of about 60000 control records"));
    }
}
