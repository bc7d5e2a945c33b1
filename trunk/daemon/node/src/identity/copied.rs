//! Noticing that the folder of an identity is a copy: put back from a backup, or moved here.
//!
//! What follows from that is the replica's (`root/replica/src/logs/incarnations.rs`). To take a
//! folder for a copy that is none costs one more log for each app that writes.
//!
//! A restored folder receives the events that it wrote before. If it receives events with its own
//! key that were written after it diverged, a second computer uses that key.

mod record;

pub use record::CopyRecord;

use crate::Identity;
use rhizome_api::ApiError;
use rhizome_home::clock;
use rhizome_home::{IdentityHome, IdentityMeta};
use rhizome_log::Run;
use rhizome_replica::Replica;
use rhizome_store::Arrival;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// How long a received run may take to be stored.
const STORE_TIMEOUT: Duration = Duration::from_secs(30);

/// The first incarnation in which this folder writes: a new one if its segments arrived at another
/// time than was noted.
pub(super) fn first_incarnation(
    home: &IdentityHome,
    meta: &IdentityMeta,
    arrival: Arrival,
    replica: &Replica,
) -> u32 {
    let (made_ms, put_ms) = (ms(arrival.made).or(meta.made_ms), ms(arrival.put).or(meta.put_ms));
    let mut first = meta.first_incarnation;
    if (made_ms, put_ms) != (meta.made_ms, meta.put_ms) {
        if meta.begun {
            tracing::info!("this folder may be a copy; starting new logs");
            first = Some(replica.incarnation_for_copy(u32::from_le_bytes(clock::random())));
        }
        let noted = home.change_meta(|meta| {
            (meta.made_ms, meta.put_ms, meta.first_incarnation) = (made_ms, put_ms, first);
        });
        let noted = noted.and_then(|()| match meta.begun {
            true => CopyRecord::change(home, |it| it.note_copied(clock::now_ms())),
            false => Ok(()),
        });
        if let Err(error) = noted {
            tracing::warn!(%error, "cannot save the marker that detects copied folders");
        }
    }
    first.unwrap_or(0)
}

/// Checks a run from a peer for events that another computer wrote with this device's key.
pub(crate) async fn inspect(identity: &Arc<Identity>, run: &Run) {
    let log = run.log;
    if identity.hosted || log.author != identity.handle.device() || identity.is_damaged() {
        return;
    }
    let last = run.first.saturating_add(run.events() as u64).saturating_sub(1);
    let is_stored = move |replica: &Replica| replica.held(&log) >= last;
    if identity.handle.look(move |replica, _| is_stored(replica)).await.unwrap_or(true) {
        return;
    }
    let identity = Arc::clone(identity);
    identity.tasks().spawn(async move {
        // Only a run with a valid signature is stored.
        let _ = tokio::time::timeout(STORE_TIMEOUT, identity.handle.until(is_stored)).await;
        let read = identity.handle.look(move |it, access| it.payload(access, &log, last).ok()?);
        if let Ok(Some(payload)) = read.await {
            let note =
                |it: &mut CopyRecord| it.note_own_event(payload.hlc.0 >> 16, clock::now_ms());
            if let Err(error) = CopyRecord::change(&identity.home, note) {
                tracing::warn!(%error, "cannot record that this device's own events arrived");
            }
        }
    });
}

/// Whether another computer has recently written with this device's key. A device that was linked
/// since then is presumed to be that computer.
///
/// # Errors
///
/// Fails if the replica is closed.
pub async fn has_twin(identity: &Identity) -> Result<bool, ApiError> {
    let Some(twin_ms) = CopyRecord::of(&identity.home).recent_twin_ms(clock::now_ms()) else {
        return Ok(false);
    };
    let look = identity.handle.look(move |replica, _| {
        replica.control().state().devices().all(|(_, it)| it.admitted.clock >> 16 < twin_ms)
    });
    Ok(look.await?)
}

fn ms(time: Option<SystemTime>) -> Option<u64> {
    time?.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()
}
