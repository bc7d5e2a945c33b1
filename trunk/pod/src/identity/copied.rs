//! Noticing that the folder of an identity is a copy: put back from a backup, or moved here.
//!
//! What follows from that is the replica's (`root/replica/src/equivocation/copied.rs`). To take a
//! folder for a copy that is none costs one more log for each app that writes.

use crate::clock;
use crate::home::{IdentityHome, IdentityMeta};
use rhizome_replica::Replica;
use std::time::{SystemTime, UNIX_EPOCH};

/// The first incarnation in which this folder writes: a new one if its segments `arrived` later than
/// was noted.
pub fn first_incarnation(
    home: &IdentityHome,
    meta: &IdentityMeta,
    arrived: Option<SystemTime>,
    replica: &Replica,
) -> u32 {
    let since = arrived.and_then(|arrived| arrived.duration_since(UNIX_EPOCH).ok());
    let arrived_ms = since.and_then(|since| u64::try_from(since.as_millis()).ok());
    let mut first = meta.first_incarnation;
    if arrived_ms > meta.arrived_ms {
        if meta.begun {
            tracing::info!("this folder may be a copy: it goes on in logs of its own");
            first = Some(replica.incarnation_for_copy(u32::from_le_bytes(clock::random())));
        }
        let noted = home.change_meta(|meta| {
            (meta.arrived_ms, meta.first_incarnation) = (arrived_ms, first);
        });
        if let Err(error) = noted {
            tracing::warn!(%error, "not noted since when the journal lies here");
        }
    }
    first.unwrap_or(0)
}
