//! Finds where one of this device's logs diverges from a checkpoint, without the pruned events.
//!
//! Events up to the fork point are part of the checkpoint; [`super::forked_log`] rewrites the rest.
//! A result that is too high loses writes, and one that is too low applies them twice. It is exact
//! within the checkpoint's `LogTail`. Before the tail it is estimated from clocks, erring low.

use crate::damage::behind_gap::find_event;
use crate::logs::bring_back::read_payload;
use crate::logs::read::read_event;
use crate::{Access, Membership, ReplicaKeys, Result};
use rhizome_log::{Clock, LogId};

/// Whether a sequenced event may have been written after the rollback. Only a sole voter can
/// sequence such an event.
pub(crate) fn may_follow_rollback(
    keys: &ReplicaKeys,
    members: &Membership,
    access: &Access,
    log: &LogId,
    seq: u64,
    horizon: Clock,
) -> Result<bool> {
    let Some(row) = find_event(access, log, seq)? else { return Ok(false) };
    let Some(event) = read_event(access, &row)? else { return Ok(false) };
    let mut sets = members.voter_history().range(event.header.seen.g..).flat_map(|(_, sets)| sets);
    Ok(sets.any(|voters| voters.len() == 1 && voters.contains(&log.author))
        && read_payload(keys, access, log, seq)?.is_some_and(|payload| payload.hlc > horizon))
}
