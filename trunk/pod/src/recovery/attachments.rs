//! Waiting for attachments: a host offers them as it does to every device, and does not say which
//! it lacks. So they are waited for as long as any come, and the rest is counted.

use crate::documents::totals::Totals;
use crate::identity::Identity;
use rhizome_api::ApiError;
use rhizome_api::recovery::RestoreEvent;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// How long a host that is connected may offer nothing before it is taken to have no more.
const OFFER_WAIT: Duration = Duration::from_secs(3);

/// How long it may be away, or send nothing of what it offered.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// How often it is looked.
const LOOK_PAUSE: Duration = Duration::from_millis(200);

/// Returns once all attachments are here that documents refer to, or no more come.
pub(super) async fn await_attachments(
    identity: &Identity,
    totals: &Totals,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<(), ApiError> {
    let mut last = (None, Instant::now());
    loop {
        let missing = block_in_place(|| totals.missing(identity.handle.index()))?;
        let blocks = identity.handle.look(|replica, _| replica.blocks_awaited()).await?;
        if missing == 0 {
            return Ok(());
        }
        let is_idle = blocks == 0 && !identity.links().is_empty();
        if last.0 != Some((missing, blocks, is_idle)) {
            last = (Some((missing, blocks, is_idle)), Instant::now());
            let total = totals.attachments();
            // A client that went away does not stop a restore.
            let _ = events.try_send(RestoreEvent::Attachments { here: total - missing, total });
        } else if identity.inflow.silence(last.1) > if is_idle { OFFER_WAIT } else { SILENCE_MAX } {
            return Ok(());
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}
