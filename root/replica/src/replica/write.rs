//! Local writes, including those that restore quarantined events, and reading them back.

use crate::damage::behind_gap::find_event;
use crate::logs::bring_back::{Rewrite, read_payload};
use crate::logs::knowledge::learn;
use crate::logs::large_write::split_payload;
use crate::logs::quarantine::read_deps;
use crate::{
    Access, BringBack, CommandError, Effect, Io, Known, QuarantinedRange, REWRITE_EVENTS_MAX,
    Replica, Result, Tick, Ticket, Write,
};
use rhizome_block::Version;
use rhizome_block::planted::{Bug, planted};
use rhizome_cluster::Ready;
use rhizome_identity::{DeviceId, EpochId, SpaceRule};
use rhizome_log::{
    BodyPart, EVENT_BYTES_MAX, EventError, Knowledge, LogId, PART_BYTES_MAX, Payload, PayloadKind,
};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Replica {
    /// The first incarnation for a journal that was just found to be a copy. The driver stores it,
    /// and passes it to [`Self::write_from`] on every start.
    #[must_use]
    pub fn incarnation_for_copy(&self, chance: u32) -> u32 {
        self.logs.incarnation_beyond(self.device(), chance)
    }

    /// Prevents this device from appending to logs of earlier incarnations.
    pub const fn write_from(&mut self, incarnation: u32) {
        self.logs.write_from(incarnation);
    }

    /// What the author of `log` knew of other logs at event `seq`. Continues from the previous
    /// query in `known`, unless that was for a later event.
    pub fn knew_since<'k>(
        &self,
        access: &Access,
        known: &'k mut Known,
        log: &LogId,
        seq: u64,
    ) -> Result<&'k Knowledge> {
        self.logs.knew_since(access, known, log, seq)
    }

    /// One bounded step of [`Replica::knew_since`]. Returns whether `known` has reached the event.
    pub fn learn_towards(
        &self,
        access: &Access,
        known: &mut Known,
        log: &LogId,
        seq: u64,
    ) -> Result<bool> {
        self.logs.learn_towards(access, known, log, seq)
    }

    /// Like [`Replica::payload`], but the last part of a large write has the whole body.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn whole_payload(&self, access: &Access, log: &LogId, seq: u64) -> Result<Option<Payload>> {
        let Some(mut payload) = read_payload(&self.keys, access, log, seq)? else {
            return Ok(None);
        };
        let read =
            |seq| read_payload(&self.keys, access, log, seq).map(|part| part.map(|part| part.body));
        if let Some(whole) = BodyPart::join(&payload.body, seq, read)? {
            payload.body = whole;
        }
        Ok(Some(payload))
    }

    /// The events in `range` that only lead up to a later one. Unreadable events are left out.
    #[must_use]
    pub fn leading_parts(&self, access: &Access, range: &QuarantinedRange) -> BTreeSet<u64> {
        let is_leading = |seq| {
            let row = find_event(access, &range.log, seq).ok()??;
            let is_full = row.body.bytes as usize >= PART_BYTES_MAX;
            let payload =
                is_full.then(|| read_payload(&self.keys, access, &range.log, seq))?.ok()??;
            Some(BodyPart::is_leading(&payload.body))
        };
        (range.after + 1..=range.to).filter(|seq| is_leading(*seq) == Some(true)).collect()
    }

    /// The quarantined events, by log.
    #[must_use]
    pub fn quarantined(&self) -> Vec<QuarantinedRange> {
        self.logs.quarantined(&self.members)
    }

    /// An event's payload, or `None` if it is missing or this device cannot decrypt it.
    pub fn payload(&self, access: &Access, log: &LogId, seq: u64) -> Result<Option<Payload>> {
        read_payload(&self.keys, access, log, seq)
    }

    /// Restores quarantined events as this device's own: all of them or none.
    pub(super) fn bring_back(&mut self, io: &mut Io, tick: Tick, wanted: &BringBack) -> Result<()> {
        let BringBack { ticket, app, from, events, after } = wanted;
        if let Err(error) = self.members.may_write(&self.keys) {
            io.reject(*ticket, error);
            return Ok(());
        }
        let counting = self.logs.counting(&self.members, from).min(self.logs.opened_to(from));
        let rewrite =
            Rewrite { app, by: self.device(), from: *from, counting, events, after: *after };
        let done = self.rewrite_events(tick, io.access, &rewrite, Some(*ticket))?;
        io.effects.extend(done.err().map(|error| Effect::Rejected(*ticket, error)));
        Ok(())
    }

    /// Reissues events, and returns the log and sequence number of the last one.
    pub(super) fn rewrite_events(
        &mut self,
        tick: Tick,
        access: &Access,
        rewrite: &Rewrite<'_>,
        ticket: Option<Ticket>,
    ) -> Result<Result<(LogId, u64), CommandError>> {
        let tag = self.keys.log_tag(rewrite.app);
        let goes_on = self.logs.rewriting_in(&self.damage, rewrite, tag);
        let payloads = match self.rewritten(tick, access, rewrite, goes_on)? {
            Ok(payloads) => payloads,
            Err(error) => return Ok(Err(error)),
        };
        let log = goes_on
            .unwrap_or_else(|| self.logs.new_log(&mut self.damage, &tick.entropy, rewrite.by, tag));
        let last = payloads.len() - 1;
        for (n, payload) in payloads.into_iter().enumerate() {
            match self.logs.encrypt_event(&mut self.keys, &self.order, tick, log, &payload) {
                Ok(event) => {
                    let Self { keys, logs, peers, batch, .. } = self;
                    let ticket = ticket.filter(|_| n == last);
                    logs.stage_own(keys, peers, batch, event, payload, ticket);
                }
                Err(source) => {
                    self.logs.sign(&self.keys, &mut self.batch, log);
                    return Ok(Err(CommandError::Event { source: Arc::new(source) }));
                }
            }
        }
        // They form their own run, whatever else this batch writes.
        self.logs.sign(&self.keys, &mut self.batch, log);
        Ok(Ok((log, self.logs.held(&log))))
    }

    /// The payloads that replace quarantined events, if those exist and can be decrypted.
    fn rewritten(
        &self,
        tick: Tick,
        access: &Access,
        rewrite: &Rewrite<'_>,
        goes_on: Option<LogId>,
    ) -> Result<Result<Vec<Payload>, CommandError>> {
        let Self { keys, members, logs, .. } = self;
        let branch = self.lost_branch(access, &rewrite.from)?;
        let (from, counting) =
            branch.as_ref().map_or((rewrite.from, rewrite.counting), |lost| (lost.log, lost.after));
        let now = logs.next_clock(tick.now_ms);
        let state = goes_on.and_then(|log| logs.get(&log));
        let mut knows = state.map(|state| Knowledge::clone(&state.knows)).unwrap_or_default();
        let first = rewrite.events.first().map_or(0, |(seq, _)| *seq);
        let mut heads =
            logs.knowledge_at(access, &from, if branch.is_some() { counting } else { first })?;
        heads.insert(from, counting);
        heads.extend(rewrite.after);
        let (mut at, mut payloads) = (first.max(counting + 1) - 1, Vec::new());
        for (seq, body) in rewrite.events {
            let original = match *seq > at && rewrite.events.len() <= REWRITE_EVENTS_MAX {
                true if let Some(branch) = &branch => branch.payload(*seq).cloned(),
                true => read_payload(keys, access, &from, *seq)?,
                false => None,
            };
            let Some(original) = original else { return Ok(Err(CommandError::NotQuarantined)) };
            if let Some(branch) = &branch {
                let earlier = branch.writes.iter().take_while(|write| write.seq <= *seq);
                earlier.for_each(|write| learn(&mut heads, &write.payload.deps));
            } else {
                for between in at + 1..=*seq {
                    learn(&mut heads, &read_deps(access, &rewrite.from, between)?);
                }
            }
            at = *seq;
            let is_first = goes_on.is_none() && payloads.is_empty();
            let deps = logs.unknown_of(members, access, &heads, &mut knows, goes_on)?;
            let hlc = original.hlc.min(now);
            let payload = Payload {
                k: PayloadKind,
                v: Version,
                app: is_first.then(|| rewrite.app.to_owned()),
                after: logs.clock_to_follow(access, &deps, hlc)?,
                deps,
                hlc,
                schema: original.schema,
                body: body.clone(),
            };
            let parts = split_payload(payload);
            if let Err(error) = parts.iter().try_for_each(fits) {
                return Ok(Err(CommandError::Event { source: Arc::new(error) }));
            }
            payloads.extend(parts);
        }
        Ok(if payloads.is_empty() { Err(CommandError::NotQuarantined) } else { Ok(payloads) })
    }

    /// Removed devices that block events although everything stored is sequenced: the event is
    /// theirs, or depends on an unsequenced one of theirs. Each comes with that event;
    /// [`crate::Command::Dormant`] gives the device up.
    pub fn holding_up(&self, access: &Access) -> Result<Vec<(DeviceId, Ready)>> {
        self.logs.holding_up(&self.keys, &self.members, &self.order, access)
    }

    pub(super) fn write(&mut self, io: &mut Io, tick: Tick, write: Write) -> Result<()> {
        let Self { keys, members, logs, order, peers, damage, batch, .. } = self;
        if planted(Bug::WriteWaits) && peers.is_empty() {
            return Ok(());
        }
        if let Err(error) = members.may_write(keys) {
            io.reject(write.ticket, error);
            return Ok(());
        }
        let tag = keys.log_tag(&write.app);
        let log = logs.own_log(damage, &tick.entropy, tag);
        if members.exceeds_log_quota(logs, &log) {
            // `own_log` consumed the note that earlier incarnations must not be continued.
            logs.reserve_incarnation(log);
            io.reject(write.ticket, SpaceRule::TooManyLogs.into());
            return Ok(());
        }
        let first = logs.held(&log) == 0;
        let hlc = logs.advance_clock(tick);
        let deps = logs.changed_heads(members, io.access, &log)?;
        let payload = Payload {
            k: PayloadKind,
            v: Version,
            app: first.then(|| write.app.clone()),
            after: logs.clock_to_follow(io.access, &deps, hlc)?,
            deps,
            hlc,
            schema: write.schema,
            body: write.body,
        };
        let mut parts = split_payload(payload).into_iter().peekable();
        while let Some(payload) = parts.next() {
            let ticket = parts.peek().is_none().then_some(write.ticket);
            match logs.encrypt_event(keys, order, tick, log, &payload) {
                Ok(event) => logs.stage_own(keys, peers, batch, event, payload, ticket),
                Err(source) => {
                    let refused = CommandError::Event { source: Arc::new(source) };
                    io.reject(write.ticket, refused);
                    break;
                }
            }
        }
        Ok(())
    }

    /// Whether the record with the newest keys is only staged. The driver must make it durable
    /// before any write: a power cut could keep an event and lose the record, and no device could
    /// then decrypt that event or apply later entries.
    #[must_use]
    pub fn has_staged_keys(&self) -> bool {
        let newest = self.keys.newest_epoch().map(|EpochId { record, .. }| record);
        let fresh = newest.filter(|record| !self.members.is_durable(record));
        fresh.is_some_and(|record| self.batch.blocks().iter().any(|block| block.cid == record))
    }
}

/// Whether a payload fits into an event.
fn fits(payload: &Payload) -> Result<(), EventError> {
    let plain = rhizome_block::encode(payload)
        .map_err(|source| EventError::Malformed { what: "payload", source })?;
    let bytes = rhizome_seal::body_bytes(plain.len());
    if bytes > EVENT_BYTES_MAX { Err(EventError::TooLarge { bytes }) } else { Ok(()) }
}
