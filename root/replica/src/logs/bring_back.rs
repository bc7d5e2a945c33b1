//! Listing and restoring quarantined events.
//!
//! [`super::quarantine`] decides which events count. The others stay in the logs without effect. If
//! the user wants them, this device reissues them as its own events ([`BringBack`]), which
//! validates nothing in the removed author's log. A reissued event keeps the original's timestamp
//! and dependencies, so that it merges as the original would have. It therefore needs a new
//! incarnation, because timestamps within a log only grow. The layer above decides what to restore.

use crate::damage::behind_gap::find_event;
use crate::logs::LogState;
use crate::logs::incarnations::random_for;
use crate::logs::read::read_event;
use crate::{Access, Damage, Logs, Membership, ReplicaKeys, Result, Ticket};
use rhizome_identity::DeviceId;
use rhizome_log::{DEPS_MAX, Dep, Knowledge, LogId, LogTag, Payload};
use rhizome_seal::EventKey;

/// Most events that are reissued at once, so that they fit into one run and one append.
pub const REWRITE_EVENTS_MAX: usize = 256;

/// The quarantined events of one log: those after `after`, up to `to`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct QuarantinedRange {
    /// The log.
    pub log: LogId,
    /// The name of its app, if this device can decrypt it.
    pub app: Option<String>,
    /// The last event that counts, or will.
    pub after: u64,
    /// The last event held.
    pub to: u64,
}

/// A request to reissue quarantined events as this device's own.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct BringBack {
    /// The request id. The response names the last new event.
    pub ticket: Ticket,
    /// Name of the app.
    pub app: String,
    /// The log of the originals.
    pub from: LogId,
    /// Each original's sequence number, ascending, and its new body; at most
    /// [`REWRITE_EVENTS_MAX`].
    pub events: Vec<(u64, Vec<u8>)>,
    /// The last event written for the same log before, which these follow.
    pub after: Option<(LogId, u64)>,
}

/// Events to reissue, from the quarantine or from a losing branch.
pub(crate) struct Rewrite<'a> {
    /// Name of the app.
    pub app: &'a str,
    /// The new author: this device, or its earlier id.
    pub by: DeviceId,
    /// The log of the originals.
    pub from: LogId,
    /// The last event there that counts.
    pub counting: u64,
    /// As in [`BringBack`].
    pub events: &'a [(u64, Vec<u8>)],
    /// As in [`BringBack`].
    pub after: Option<(LogId, u64)>,
}

impl Logs {
    pub(crate) fn quarantined(&self, members: &Membership) -> Vec<QuarantinedRange> {
        // An enrollment by a live device on a losing branch is reissued. In a space, that needs an
        // owner and a valid invite, so it may never happen.
        let (state, unauthorized_newcomers) = (members.state(), members.unauthorized_newcomers());
        let is_settled = |author: &DeviceId| {
            state.is_space()
                || state.device(author).is_some()
                || unauthorized_newcomers.contains(author)
        };
        let one = |(log, state): (&LogId, &LogState)| {
            let (after, to) = (self.counting(members, log), state.row.held_seq());
            (after < to && is_settled(&log.author)).then(|| QuarantinedRange {
                log: *log,
                app: state.row.app.clone(),
                after,
                to,
            })
        };
        self.logs.iter().filter_map(one).collect()
    }

    /// The log that took the preceding reissued events, if it can continue.
    pub(crate) fn rewriting_in(
        &self,
        damage: &Damage,
        rewrite: &Rewrite<'_>,
        tag: LogTag,
    ) -> Option<LogId> {
        let (log, seq) = rewrite.after?;
        let is_open = self.newest_own(tag) == Some(log)
            && log.incarnation >= self.first_incarnation
            && !damage.has_missing_tail()
            && !self.next_incarnations.contains_key(&tag);
        (self.held(&log) == seq && (is_open || rewrite.by != self.device())).then_some(log)
    }

    /// An unused log. Peers may hold any log of this device's earlier id.
    pub(crate) fn new_log(
        &mut self,
        damage: &mut Damage,
        entropy: &[u8; 32],
        author: DeviceId,
        tag: LogTag,
    ) -> LogId {
        if author == self.device() {
            self.next_incarnations.entry(tag).or_default();
            return self.own_log(damage, entropy, tag);
        }
        LogId {
            author,
            tag,
            incarnation: self.incarnation_beyond(author, random_for(entropy, tag)),
        }
    }

    /// Dependencies on the `heads` that are not known yet, up to their last valid events: depending
    /// on a quarantined event would validate it.
    pub(crate) fn unknown_of(
        &self,
        members: &Membership,
        access: &Access,
        heads: &Knowledge,
        knows: &mut Knowledge,
        own: Option<LogId>,
    ) -> Result<Vec<Dep>> {
        let mut deps = Vec::new();
        for (log, seq) in heads.iter().filter(|(log, _)| Some(**log) != own) {
            let opened = self.opened_to(log);
            let seq = opened.min(self.visible(members, log).unwrap_or(opened)).min(*seq);
            if seq <= knows.get(log).copied().unwrap_or(0) || deps.len() >= DEPS_MAX {
                continue;
            }
            // Pruned events have no id here, and every device has them.
            if let Some(id) = self.event_id(access, log, seq)? {
                deps.push(Dep { log: *log, seq, id });
                knows.insert(*log, seq);
            }
        }
        Ok(deps)
    }
}

pub(crate) fn read_payload(
    keys: &ReplicaKeys,
    access: &Access,
    log: &LogId,
    seq: u64,
) -> Result<Option<Payload>> {
    let Some(row) = find_event(access, log, seq)? else { return Ok(None) };
    let Some(event) = read_event(access, &row)? else { return Ok(None) };
    let secret = keys.secret_of(&event.header.epoch);
    let key = secret.map(|secret| EventKey::derive(secret, &log.tag.0));
    Ok(key.and_then(|key| event.open(&key).ok()))
}
