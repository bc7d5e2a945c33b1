//! History on this disk: checkpoints by themselves, and space that comes back.
//!
//! Now and then the pod looks how much lies above the newest checkpoint of each of its identities.
//! Where it pays (`rhizome_cluster::HistoryPolicy`), it cuts the next one, and drops what lies
//! below one that everybody sealed and a cloud peer keeps with all its history. A person may ask
//! for the latter at any time. What may be dropped is the replica's to say, not this file's.

use crate::disk_space::folder_bytes;
use crate::identity::Identity;
use crate::identity::actor::PruneOutcome;
use crate::identity::device::describe;
use crate::pod::Pod;
use crate::snapshot;
use rhizome_api::snapshot::{PruneAnswer, PruneRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_cluster::HistoryPolicy;
use rhizome_identity::DeviceId;
use rhizome_replica::PruneObstacle;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::task::block_in_place;

/// How often a pod looks: often enough for a disk that fills in an hour, and nothing to notice.
const LOOK_EVERY: Duration = Duration::from_secs(10 * 60);

/// Drops the history below a checkpoint here, or says who still needs it.
pub async fn prune(pod: &Pod, request: PruneRequest) -> Result<PruneAnswer, ApiError> {
    let identity = pod.current()?;
    match identity.handle.prune(request.forget).await? {
        PruneOutcome::Pruned(compacted) => Ok(PruneAnswer {
            freed_bytes: compacted.bytes_before.saturating_sub(compacted.bytes_after),
            bytes: segment_bytes(&identity),
            ..PruneAnswer::default()
        }),
        PruneOutcome::Needed(PruneObstacle::Nothing)
            if snapshot::list(pod).await?.snapshots.is_empty() =>
        {
            let message = "there is no checkpoint yet that history could be dropped below";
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
            let message = "history cannot be dropped now: the disk has no room for a copy of what \
                           stays, the checkpoint and attachments; make some, and try again";
            Err(ApiError::new(Problem::DISK, message).hint("rhizome snapshot list"))
        }
        PruneOutcome::Refused(what) => {
            let message = format!("history cannot be dropped now: {what}");
            Err(ApiError::new(Problem::DISK, message).hint("rhizome log verify"))
        }
    }
}

fn awaited(obstacle: &PruneObstacle) -> BTreeSet<DeviceId> {
    match obstacle {
        PruneObstacle::Unsealed { missing } => missing.clone(),
        PruneObstacle::Behind { devices } => devices.clone(),
        _ => BTreeSet::new(),
    }
}

fn segment_bytes(identity: &Identity) -> u64 {
    block_in_place(|| folder_bytes(&identity.home.store_dir().join("segments")))
}

/// Looks after the history of an identity for as long as it is open.
pub async fn keep(identity: Weak<Identity>) {
    let policy = HistoryPolicy::default();
    let mut bytes_then = None;
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let Some(identity) = identity.upgrade() else { return };
        if identity.handle.ask.is_closed() {
            return;
        }
        if let Err(error) = look_after(&identity, &policy, &mut bytes_then).await {
            tracing::info!(%error, "no checkpoint now");
        }
    }
}

/// Cuts a checkpoint and drops history, where that pays.
async fn look_after(
    identity: &Arc<Identity>,
    policy: &HistoryPolicy,
    bytes_then: &mut Option<u64>,
) -> Result<(), ApiError> {
    // One whose documents go over to another identity may still be read from its beginning.
    if identity.home.meta().is_ok_and(|meta| meta.adopted_by.is_some()) {
        return Ok(());
    }
    let keeper = identity.handle.look(|replica, _| {
        let mut devices = replica.control().state().devices();
        devices.any(|(_, one)| one.is_live() && !one.holds_keys())
    });
    // Without a cloud peer nobody keeps a checkpoint, nor what lies below it.
    if !keeper.await? {
        return Ok(());
    }
    let mut history = snapshot::history(identity).await?;
    history.bytes = segment_bytes(identity);
    history.bytes_then = *bytes_then.get_or_insert(history.bytes);
    if policy.wants_checkpoint(&history) {
        let cut = snapshot::cut(identity).await?.snapshot;
        history.bytes = segment_bytes(identity);
        (history.bytes_then, history.checkpoint_bytes) = (history.bytes, cut.bytes);
        *bytes_then = Some(history.bytes);
    }
    if policy.wants_pruning(&history) {
        let outcome = identity.handle.prune(false).await?;
        tracing::info!(?outcome, "history below a checkpoint");
        *bytes_then = Some(segment_bytes(identity));
    }
    Ok(())
}
