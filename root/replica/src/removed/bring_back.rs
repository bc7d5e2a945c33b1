//! What is set aside, told to whoever decides about it, and written again if it is wanted.
//!
//! [`super::quarantine`] says what counts; the rest stays in the logs, has no effect, and is told
//! here; the control log says why its author does not count. If a person wants it all the same,
//! this device writes it as events of its own ([`BringBack`]): nothing of the removed author's log
//! counts by that. Such an event says when the original was written and what its author knew, so
//! that it meets what others wrote as the original would have. For that it stands in an incarnation
//! of its own, because an event is later than all that stands before it in its log. What is
//! decided, and by whom, is the layer above's.

use crate::access::{Access, ReplicaError};
use crate::control::command::CommandError;
use crate::damage::behind_gap::find_event;
use crate::equivocation::copied::chance;
use crate::input::{Effect, Tick, Ticket};
use crate::knowledge::learn;
use crate::replica::Replica;
use rhizome_block::Version;
use rhizome_identity::DeviceId;
use rhizome_log::{
    DEPS_MAX, Dep, EVENT_BYTES_MAX, EventError, Knowledge, LogId, LogTag, Payload, PayloadKind,
};
use rhizome_seal::EventKey;
use std::sync::Arc;

/// Most events that are written again at once: one run, and one append, have room for them.
pub const REWRITE_EVENTS_MAX: usize = 256;

/// What is set aside of one log: all events behind `after`, up to `to`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct QuarantinedRange {
    /// The log.
    pub log: LogId,
    /// Name of its app, where this device can read.
    pub app: Option<String>,
    /// The last event that counts, or will.
    pub after: u64,
    /// The last event held.
    pub to: u64,
}

/// Events that are set aside, to be written again by this device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct BringBack {
    /// Who asks; told where the last one stands.
    pub ticket: Ticket,
    /// Name of the app.
    pub app: String,
    /// The log they stand in.
    pub from: LogId,
    /// The place of each there, ascending, and what is written for it; at most
    /// [`REWRITE_EVENTS_MAX`].
    pub events: Vec<(u64, Vec<u8>)>,
    /// The last event written for the same log before, which these follow.
    pub after: Option<(LogId, u64)>,
}

/// Events to be written again, wherever they come from.
pub(crate) struct Rewrite<'a> {
    /// Name of the app.
    pub app: &'a str,
    /// Who writes them: this device, or the one that it was before.
    pub by: DeviceId,
    /// The log they stand in.
    pub from: LogId,
    /// The last event there that counts.
    pub counting: u64,
    /// As in [`BringBack`].
    pub events: &'a [(u64, Vec<u8>)],
    /// As in [`BringBack`].
    pub after: Option<(LogId, u64)>,
}

impl Replica {
    /// What is set aside here, by log.
    #[must_use]
    pub fn quarantined(&self) -> Vec<QuarantinedRange> {
        // Whom a live device let in on a branch that lost is let in again. In a space, that needs
        // an owner and a valid invite, so it may never happen.
        let (state, unauthorized_newcomers) = (self.control.state(), self.unauthorized_newcomers());
        let is_settled = |author: &DeviceId| {
            state.is_space()
                || state.device(author).is_some()
                || unauthorized_newcomers.contains(author)
        };
        let one = |(log, state): (&LogId, &crate::replica::LogState)| {
            let (after, to) = (self.counting(log), state.row.held_seq());
            (after < to && is_settled(&log.author)).then(|| QuarantinedRange {
                log: *log,
                app: state.row.app.clone(),
                after,
                to,
            })
        };
        self.logs.iter().filter_map(one).collect()
    }

    /// What an event says. `None`: it is not here, or does not open with the keys at hand.
    pub fn payload(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<Payload>, ReplicaError> {
        let Some(row) = find_event(access, log, seq)? else { return Ok(None) };
        let Some(event) = self.read_event(access, &row)? else { return Ok(None) };
        let secret = self.keys.secret_of(&event.header.epoch);
        let key = secret.map(|secret| EventKey::derive(secret, &log.tag.0));
        Ok(key.and_then(|key| event.open(&key).ok()))
    }

    /// Writes events that were set aside again, as this device's: all of them or none.
    pub(crate) fn bring_back(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
        wanted: &BringBack,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let BringBack { ticket, app, from, events, after } = wanted;
        if let Err(error) = self.may_write() {
            effects.push(Effect::Rejected(*ticket, error));
            return Ok(());
        }
        let counting = self.counting(from).min(self.opened_to(from));
        let rewrite =
            Rewrite { app, by: self.device(), from: *from, counting, events, after: *after };
        let done = self.rewrite_events(tick, access, &rewrite, Some(*ticket))?;
        effects.extend(done.err().map(|error| Effect::Rejected(*ticket, error)));
        Ok(())
    }

    /// Does the same, whoever asks. Returns where the last one stands.
    pub(crate) fn rewrite_events(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
        rewrite: &Rewrite<'_>,
        ticket: Option<Ticket>,
    ) -> Result<Result<(LogId, u64), CommandError>, ReplicaError> {
        let tag = self.keys.log_tag(rewrite.app);
        let goes_on = self.rewriting_in(rewrite, tag);
        let payloads = match self.rewritten(tick, access, rewrite, goes_on)? {
            Ok(payloads) => payloads,
            Err(error) => return Ok(Err(error)),
        };
        let log = goes_on.unwrap_or_else(|| self.new_log(&tick.entropy, rewrite.by, tag));
        let last = payloads.len() - 1;
        for (n, payload) in payloads.into_iter().enumerate() {
            match self.seal(tick, log, &payload) {
                Ok(event) => self.stage_own(event, payload, ticket.filter(|_| n == last)),
                Err(source) => {
                    self.sign(log);
                    return Ok(Err(CommandError::Event { source: Arc::new(source) }));
                }
            }
        }
        // They are a run of their own, however much else this batch writes.
        self.sign(log);
        Ok(Ok((log, self.held(&log))))
    }

    /// The log in which the events before these were written again, if it can go on.
    fn rewriting_in(&self, rewrite: &Rewrite<'_>, tag: LogTag) -> Option<LogId> {
        let (log, seq) = rewrite.after?;
        let is_open = self.newest_own(tag) == Some(log)
            && log.incarnation >= self.first_incarnation
            && self.missing_tail.is_none()
            && !self.next_incarnations.contains_key(&tag);
        (self.held(&log) == seq && (is_open || rewrite.by != self.device())).then_some(log)
    }

    /// A log in which nothing was written yet. Of the device that this one was, others may hold
    /// any.
    fn new_log(&mut self, entropy: &[u8; 32], author: DeviceId, tag: LogTag) -> LogId {
        if author == self.device() {
            self.next_incarnations.entry(tag).or_default();
            return self.own_log(entropy, tag);
        }
        LogId { author, tag, incarnation: self.incarnation_beyond(author, chance(entropy, tag)) }
    }

    /// What is written for events that are set aside, if they are and open here.
    fn rewritten(
        &self,
        tick: Tick,
        access: &Access<'_, '_>,
        rewrite: &Rewrite<'_>,
        goes_on: Option<LogId>,
    ) -> Result<Result<Vec<Payload>, CommandError>, ReplicaError> {
        let branch = self.lost_branch(access, &rewrite.from)?;
        let (from, counting) =
            branch.as_ref().map_or((rewrite.from, rewrite.counting), |lost| (lost.log, lost.after));
        let now = self.next_clock(tick.now_ms);
        let state = goes_on.and_then(|log| self.logs.get(&log));
        let mut knows = state.map(|state| Knowledge::clone(&state.knows)).unwrap_or_default();
        let first = rewrite.events.first().map_or(0, |(seq, _)| *seq);
        let mut heads =
            self.knew(access, &from, if branch.is_some() { counting } else { first })?;
        heads.insert(from, counting);
        heads.extend(rewrite.after);
        let (mut at, mut payloads) = (first.max(counting + 1) - 1, Vec::new());
        for (seq, body) in rewrite.events {
            let original = match *seq > at && rewrite.events.len() <= REWRITE_EVENTS_MAX {
                true if let Some(branch) = &branch => branch.payload(*seq).cloned(),
                true => self.payload(access, &from, *seq)?,
                false => None,
            };
            let Some(original) = original else { return Ok(Err(CommandError::NotQuarantined)) };
            if let Some(branch) = &branch {
                let earlier = branch.writes.iter().take_while(|write| write.seq <= *seq);
                earlier.for_each(|write| learn(&mut heads, &write.payload.deps));
            } else {
                for between in at + 1..=*seq {
                    learn(&mut heads, &self.deps(access, &rewrite.from, between)?);
                }
            }
            at = *seq;
            let is_first = goes_on.is_none() && payloads.is_empty();
            let deps = self.unknown_of(access, &heads, &mut knows, goes_on)?;
            let hlc = original.hlc.min(now);
            let payload = Payload {
                k: PayloadKind,
                v: Version,
                app: is_first.then(|| rewrite.app.to_owned()),
                after: self.clock_to_follow(access, &deps, hlc)?,
                deps,
                hlc,
                schema: original.schema,
                body: body.clone(),
            };
            let parts = self.split(payload);
            if let Err(error) = parts.iter().try_for_each(fits) {
                return Ok(Err(CommandError::Event { source: Arc::new(error) }));
            }
            payloads.extend(parts);
        }
        Ok(if payloads.is_empty() { Err(CommandError::NotQuarantined) } else { Ok(payloads) })
    }

    /// Dependencies on those of `heads` that are not known yet, as far as they count: to build on
    /// what is set aside would make that count.
    fn unknown_of(
        &self,
        access: &Access<'_, '_>,
        heads: &Knowledge,
        knows: &mut Knowledge,
        own: Option<LogId>,
    ) -> Result<Vec<Dep>, ReplicaError> {
        let mut deps = Vec::new();
        for (log, seq) in heads.iter().filter(|(log, _)| Some(**log) != own) {
            let opened = self.opened_to(log);
            let seq = opened.min(self.visible(log).unwrap_or(opened)).min(*seq);
            if seq <= knows.get(log).copied().unwrap_or(0) || deps.len() >= DEPS_MAX {
                continue;
            }
            // Below a checkpoint nothing has a name here, and everybody has it.
            if let Some(id) = self.event_id(access, log, seq)? {
                deps.push(Dep { log: *log, seq, id });
                knows.insert(*log, seq);
            }
        }
        Ok(deps)
    }
}

/// Whether a payload has room in an event.
fn fits(payload: &Payload) -> Result<(), EventError> {
    let plain = rhizome_block::encode(payload)
        .map_err(|source| EventError::Malformed { what: "payload", source })?;
    let bytes = rhizome_seal::body_bytes(plain.len());
    if bytes > EVENT_BYTES_MAX { Err(EventError::TooLarge { bytes }) } else { Ok(()) }
}
