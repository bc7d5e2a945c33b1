//! Decrypting durable events, each after its predecessor and its dependencies.

use crate::batch::StagedEvent;
use crate::logs::given_up::is_given_up;
use crate::logs::knowledge::learn;
use crate::logs::read::read_event;
use crate::rows::{self, EventRow};
use crate::{Access, Forks, Logs, Membership, ReplicaKeys, Result};
use rhizome_block::Gather;
use rhizome_block::planted::{Bug, planted};
use rhizome_log::{BlockLocation, Clock, Dep, LogId, LogTag, OpenEvent, Payload};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Most bytes of an app's name: those are domain names, and every checkpoint repeats them.
pub const APP_BYTES_MAX: usize = 255;

impl Logs {
    pub(crate) fn note_event(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        forks: &Forks,
        access: &mut Access,
        event: StagedEvent,
        (header, body): (BlockLocation, BlockLocation),
    ) -> Result<()> {
        let StagedEvent { log, seq, id, payload, lacks_secret, .. } = event;
        let deps = payload.as_ref().map(|payload| payload.deps.clone()).unwrap_or_default();
        self.note_deps(members, access, &log, seq, &deps)?;
        let bytes = u64::from(header.bytes) + u64::from(body.bytes);
        let counted = &mut self.log_mut(log).row.bytes;
        *counted = counted.map(|before| before + bytes);
        let upto = *counted;
        let row = EventRow { id, header, body, deps, clock: Clock::default(), lacks_secret, upto };
        if keys.can_read()
            && !lacks_secret
            && self.may_open(members, forks, access, log, seq, &row)?
        {
            self.open_next(keys, access, log, seq, row, payload);
        } else {
            rows::put(access, rows::event_key(&log, seq), &row);
        }
        Ok(())
    }

    /// Opens an event for which [`Self::may_open`] holds.
    fn open_next(
        &mut self,
        keys: &ReplicaKeys,
        access: &mut Access,
        log: LogId,
        seq: u64,
        mut row: EventRow,
        payload: Option<Payload>,
    ) {
        let previous = self.log_mut(log).row.clock;
        let claimed = payload.as_ref().map(|payload| payload.effective_clock(previous));
        let mut clock = claimed.unwrap_or_else(|| previous.next());
        if planted(Bug::ArrivalClock) {
            clock = clock.max(self.clock.next());
        }
        row.clock = clock;
        rows::put(access, rows::event_key(&log, seq), &row);
        self.opened(keys, log, seq, &row, payload);
    }

    /// Advances a log past a decrypted event, and keeps the event for delivery.
    fn opened(
        &mut self,
        keys: &ReplicaKeys,
        log: LogId,
        seq: u64,
        row: &EventRow,
        payload: Option<Payload>,
    ) {
        let app = payload
            .as_ref()
            .and_then(|payload| payload.app.as_deref())
            .filter(|app| is_app_name(app))
            .filter(|app| keys.log_tag(app) == log.tag || keys.is_adopted(log.tag))
            .map(Arc::<str>::from);
        let clock = row.clock;
        self.clock = payload.as_ref().map_or(self.clock, |payload| self.clock.max(payload.hlc));
        let state = self.log_mut(log);
        state.row.opened = seq;
        state.row.clock = clock;
        if let Some(app) = app {
            state.row.app = Some(app.to_string());
            state.app = Some(Arc::clone(&app));
            self.index_log(keys, log, Some(&app));
        }
        let state = self.log_mut(log);
        if !row.deps.is_empty() {
            let knows = Arc::make_mut(&mut state.knows);
            learn(knows, &row.deps);
            state.row.knows = knows.iter().map(|(log, seq)| (*log, *seq)).collect();
        }
        if state.row.shown.is_some() {
            return;
        }
        let (Some(payload), Some(app)) = (payload, state.app.clone()) else { return };
        let knows = Arc::clone(&state.knows);
        let Payload { hlc, schema, body, .. } = payload;
        let id = row.id;
        self.fresh.push(OpenEvent { id, log, seq, app, hlc, clock, knows, schema, body });
    }

    /// Reads and opens the events that waited for other logs of their app, up to `bytes_max`.
    pub(crate) fn open_waiting(
        &mut self,
        keys: &mut ReplicaKeys,
        members: &Membership,
        forks: &Forks,
        access: &mut Access,
        bytes_max: usize,
    ) -> Result<()> {
        self.is_opening = false;
        if !keys.can_read() {
            return Ok(());
        }
        let behind = self.logs.iter().filter(|(_, state)| state.row.opened < state.row.held_seq());
        let tags: BTreeSet<LogTag> = behind.map(|(log, _)| log.tag).gather();
        let logs: Vec<LogId> =
            tags.iter().filter_map(|tag| self.tags.get(tag)).flatten().copied().collect();
        let (mut counted, mut bytes) = (self.fresh.len(), 0);
        loop {
            let mut moved = false;
            for log in &logs {
                while self.open_from_disk(keys, members, forks, access, *log)? {
                    moved = true;
                    bytes += self.fresh.get(counted).map_or(0, |event| event.body.len());
                    counted = self.fresh.len();
                    if bytes >= bytes_max {
                        self.is_opening = true;
                        return Ok(());
                    }
                }
            }
            if !moved {
                return Ok(());
            }
        }
    }

    fn open_from_disk(
        &mut self,
        keys: &mut ReplicaKeys,
        members: &Membership,
        forks: &Forks,
        access: &mut Access,
        log: LogId,
    ) -> Result<bool> {
        let Some(state) = self.logs.get(&log) else { return Ok(false) };
        let (next, held) = (state.row.opened + 1, state.row.held_seq());
        if next > held {
            return Ok(false);
        }
        let Some(mut row): Option<EventRow> =
            rows::get(access.index, &rows::event_key(&log, next))?
        else {
            return Ok(false);
        };
        let Some(event) = read_event(access, &row)? else {
            self.waits_for_copy = true;
            return Ok(false);
        };
        if !keys.knows_epoch(&event.header.epoch) {
            return Ok(false);
        }
        let key = keys.event_key(&event.header.epoch, &log.tag);
        let payload = key.and_then(|key| event.open(&key).ok());
        if std::mem::take(&mut row.lacks_secret) {
            row.deps = payload.as_ref().map(|payload| payload.deps.clone()).unwrap_or_default();
            rows::put(access, rows::event_key(&log, next), &row);
            let deps = row.deps.clone();
            self.note_deps(members, access, &log, next, &deps)?;
        }
        let may_open = self.may_open(members, forks, access, log, next, &row)?;
        if may_open {
            self.open_next(keys, access, log, next, row, payload);
        }
        Ok(may_open)
    }

    /// Whether an event up to `seq` lacks its epoch secret. Its dependencies are then unknown, so
    /// it cannot take effect. This happens only in a replay that reads the event before the record
    /// with the secret: runs of unknown epochs are refused.
    pub(crate) fn lacks_epoch_secret(
        &self,
        keys: &ReplicaKeys,
        access: &Access,
        log: &LogId,
        seq: u64,
    ) -> Result<bool> {
        if !keys.can_read() {
            return Ok(false);
        }
        let opened = self.logs.get(log).map_or(0, |state| state.row.opened);
        for at in opened + 1..=seq {
            let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, at))?;
            if row.is_some_and(|row| row.lacks_secret) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the event is the next of its log, and its dependencies are open.
    fn may_open(
        &mut self,
        members: &Membership,
        forks: &Forks,
        access: &Access,
        log: LogId,
        seq: u64,
        row: &EventRow,
    ) -> Result<bool> {
        let state = self.log_mut(log);
        if state.row.opened + 1 != seq {
            return Ok(false);
        }
        let opened = |log: &LogId| self.logs.get(log).map_or(0, |state| state.row.opened);
        let is_free = is_given_up(members.state(), &log);
        let waits = |dep: &&Dep| {
            !is_free && opened(&dep.log) < dep.seq && !forks.is_lost_cause(members, self, dep)
        };
        for dep in row.deps.iter().filter(waits) {
            // If a different event has that sequence number, the order does not wait either.
            if self.event_id(access, &dep.log, dep.seq)?.is_none_or(|there| there == dep.id) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Opens what it can, including events that were damaged at the last attempt.
    pub(crate) fn retry_opening(
        &mut self,
        keys: &mut ReplicaKeys,
        members: &Membership,
        forks: &Forks,
        access: &mut Access,
        bytes_max: usize,
    ) -> Result<()> {
        self.waits_for_copy = false;
        self.open_waiting(keys, members, forks, access, bytes_max)
    }
}

/// Whether `app` is a valid app name. Other names in events are ignored.
#[must_use]
pub fn is_app_name(app: &str) -> bool {
    (1..=APP_BYTES_MAX).contains(&app.len()) && !app.contains(char::is_control)
}
