//! Folding blocks of the segments that the index lacks, when a replica is opened.
//!
//! The index may be behind the segments after a crash, or empty after it was lost. Either way the
//! driver replays every block after the index's mark, in order, and the same rows come out as when
//! the blocks were first completed.

use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::Base;
use crate::complete::News;
use crate::control::newer_version::Heard;
use crate::input::Effect;
use crate::pins::manifest::Manifest;
use crate::replica::Replica;
use crate::stage::{Staged, StagedEvent};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Block, Cid, Codec, peek_kind};
use rhizome_cluster::{Certificate, Chain, Entry, EntryBody, OrderedEntry};
use rhizome_identity::{ControlRecord, Inserted};
use rhizome_log::{BlockLocation, Event, EventId, Head, LogId, RunSignature, read_header};
use std::collections::{BTreeMap, BTreeSet};

/// Blocks that wait for what comes after them during a replay.
#[derive(Default)]
pub struct Replay {
    header: Option<(BlockLocation, Cid, Vec<u8>)>,
    tail: BTreeMap<LogId, Vec<(Event, BlockLocation, BlockLocation)>>,
    order: OrderTail,
    /// Logs of this device, and how far it signed each.
    signed: BTreeMap<LogId, u64>,
    /// Events of branches that do not stand.
    dropped: BTreeSet<EventId>,
    /// First events of such branches that were stored again, after the one that is folded there.
    returned: BTreeMap<(LogId, u64), EventId>,
    /// What was delivered since the stretch began.
    effects: Vec<Effect>,
}

/// The newest of the order, which what comes after it may show to be left over: of a batch that was
/// never acknowledged, any part may have reached the disk, and the places it gave are given again.
#[derive(Default)]
struct OrderTail {
    entries: Vec<Found>,
    /// Covers all of `entries` up to the one it names.
    certificate: Option<(Certificate, BlockLocation)>,
    /// The order was taken anew from its start: what was held before led elsewhere.
    restarted: bool,
}

/// An entry as it was found.
struct Found {
    entry: OrderedEntry,
    location: BlockLocation,
    /// What it names does not lie before it.
    lacks: bool,
}

impl OrderTail {
    /// How many of the entries the certificate covers.
    fn covered(&self) -> usize {
        let Some((certificate, _)) = &self.certificate else { return 0 };
        self.entries.iter().take_while(|one| one.entry.entry.i <= certificate.seen.i).count()
    }

    /// Forgets everything from `i` on: it is placed anew.
    fn cut(&mut self, i: u64) {
        self.entries.retain(|one| one.entry.entry.i < i);
        if self.certificate.as_ref().is_some_and(|(one, _)| one.seen.i >= i) {
            self.certificate = None;
        }
    }
}

impl Replica {
    /// Folds one block of the segments. Effects are gathered by [`Self::finish_replay`].
    ///
    /// Behind the record by which a reform makes what was ordered void nothing is folded: the
    /// replica went back there when it ran, so a fold does ([`Replica::rewinds`]).
    pub fn replay(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        location: BlockLocation,
        cid: Cid,
        bytes: &[u8],
    ) -> Result<(), ReplicaError> {
        let mut news = News::default();
        if self.is_rewinding() {
            return Ok(());
        }
        if cid.codec() == Codec::Raw {
            return self.replay_raw(access, replay, location, cid, bytes);
        }
        match peek_kind(bytes) {
            Some("event") => replay.header = Some((location, cid, bytes.to_vec())),
            Some("run") => self.replay_signature(access, replay, bytes)?,
            Some("control") => match self.hear_record(bytes) {
                Heard::Record(record) => {
                    self.replay_control(access, replay, location, *record, bytes)?;
                }
                Heard::NewerVersion => {
                    if let Some(staged) = self.newer_records.stage(bytes) {
                        self.note(access, staged, location, location, &mut news)?;
                    }
                }
                Heard::Malformed(_) => {}
            },
            Some("entry") => {
                if let Ok(entry) = Entry::read(bytes) {
                    self.replay_entry(access, replay, location, entry, &mut news)?;
                }
            }
            Some("certificate") => self.replay_certificate(access, replay, location, bytes)?,
            Some("base") => {
                if let Ok(base) = Base::read(bytes) {
                    let staged = Staged::Base(Box::new(base));
                    self.note(access, staged, location, location, &mut news)?;
                }
            }
            Some("base-part") => self.note_base_part(access, bytes.to_vec(), &mut news.done)?,
            Some("past-groups") => self.reforms.past_groups.replay(access, bytes),
            Some("mend") => {
                let staged = Staged::Mend(Block { cid, bytes: bytes.to_vec() });
                self.note(access, staged, location, location, &mut news)?;
            }
            Some("evidence") => {
                if let Some(staged) = self.read_fork(bytes) {
                    self.note(access, staged, location, location, &mut news)?;
                }
            }
            Some("release") => {
                self.note_release(access, Block { cid, bytes: bytes.to_vec() });
            }
            Some("seal") => {
                let staged = Staged::Seal { bytes: bytes.to_vec() };
                self.note(access, staged, location, location, &mut news)?;
            }
            Some("manifest-node") => crate::pins::tree::index_block(access, &cid, location)?,
            Some("manifest") if Manifest::read(bytes).is_ok() => {
                let staged = Staged::Pin { manifest: cid, bytes: bytes.to_vec(), ticket: None };
                self.note(access, staged, location, location, &mut news)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn replay_certificate(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        location: BlockLocation,
        bytes: &[u8],
    ) -> Result<(), ReplicaError> {
        let Ok(certificate) = Certificate::read(bytes) else { return Ok(()) };
        let end = self.order.chain.end();
        if certificate.seen == end {
            replay.order.certificate = Some((certificate, location));
        } else if certificate.seen.i > end.i {
            self.note_certificate_behind_gap(access, certificate)?;
        }
        Ok(())
    }

    /// A record is judged by what the order had placed when it came.
    fn replay_control(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        location: BlockLocation,
        record: ControlRecord,
        bytes: &[u8],
    ) -> Result<(), ReplicaError> {
        let mut news = News::default();
        if !self.is_left_over(&replay.order) {
            self.settle_order(access, &mut replay.order, &mut news)?;
            self.order.chain = Chain::from(self.order.end);
        }
        self.deliver(access, &mut replay.effects)?;
        let (cid, height) = (record.cid(), record.height());
        match self.insert_control(record, None) {
            Ok(Inserted::Placed { placed, change, .. }) => {
                placed.iter().for_each(|cid| self.hold_secrets(cid));
                if self.has_reform(change.entered.iter().chain(&change.left)) {
                    self.learn_reforms();
                }
            }
            Ok(Inserted::Known | Inserted::Waiting { .. }) => {}
            Err(error) => {
                tracing::debug!(%cid, %error, "ignored a stored control record");
            }
        }
        self.weigh_losing_branches(access)?;
        let staged = Staged::Control { cid, height, bytes: bytes.to_vec() };
        self.note(access, staged, location, location, &mut news)?;
        self.keys.learn(self.control.state());
        self.settle_reform(access)?;
        Ok(())
    }

    /// An entry that goes on where the order ends shows that what it goes on from counted.
    fn replay_entry(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        location: BlockLocation,
        entry: Entry,
        news: &mut News,
    ) -> Result<(), ReplicaError> {
        if entry.i <= self.order.end.i {
            if entry.i == self.first_place() {
                replay.order.restarted = true;
                self.note_stray_order();
            }
            return Ok(());
        }
        replay.order.cut(entry.i);
        if replay.order.covered() == replay.order.entries.len() {
            self.settle_order(access, &mut replay.order, news)?;
        }
        let end = replay.order.entries.last().map_or(self.order.end, |one| one.entry.seen);
        self.order.chain = Chain::from(end);
        let mut chain = self.order.chain;
        if entry.i > end.i + 1 {
            self.note_entry_behind_gap(access, &entry, location);
        } else if let Ok(entry) = chain.extend(entry)
            && !self.reforms.is_void(&entry.seen, location)
        {
            self.order.chain = chain;
            // It may come later, for the second time.
            let lacks = !self.has_named(&entry.entry.body);
            replay.order.entries.push(Found { entry, location, lacks });
        }
        Ok(())
    }

    /// Notes the certified entries of the tail, and drops those that no certificate covers.
    fn settle_order(
        &mut self,
        access: &mut Access<'_, '_>,
        tail: &mut OrderTail,
        news: &mut News,
    ) -> Result<(), ReplicaError> {
        let covered = tail.covered();
        for Found { entry, location, .. } in tail.entries.drain(..).take(covered) {
            self.note(access, Staged::Entry(Box::new(entry)), location, location, news)?;
        }
        if let Some((certificate, location)) = tail.certificate.take() {
            self.note(access, Staged::Certificate(certificate), location, location, news)?;
        }
        Ok(())
    }

    /// Whether this device ordered the tail alone and lacks what it names, or the record that
    /// begins its generation. It never does that: both were in the same batch or before. Either
    /// that batch was never acknowledged, or the disk went bad.
    fn is_left_over(&self, tail: &OrderTail) -> bool {
        if planted(Bug::LeftOverCounts) {
            return false;
        }
        let known = self.control.state().generation();
        let lacks = |one: &Found| one.lacks || one.entry.seen.g > known;
        tail.certificate.as_ref().is_some_and(|(one, _)| self.certified_alone(one))
            && tail.entries.iter().take(tail.covered()).any(lacks)
    }

    /// Keeps places aside whose batch may never have been acknowledged. If it was, what they name
    /// went bad since, and others have it: then they count.
    fn note_tail_behind_gap(
        &mut self,
        access: &mut Access<'_, '_>,
        tail: &mut OrderTail,
    ) -> Result<(), ReplicaError> {
        let covered = tail.covered();
        for Found { entry, location, .. } in tail.entries.drain(..).take(covered) {
            self.note_entry_behind_gap(access, &entry.entry, location);
        }
        match tail.certificate.take() {
            Some((certificate, _)) => self.note_certificate_behind_gap(access, certificate),
            None => Ok(()),
        }
    }

    /// Whether nobody but this device signed a certificate.
    pub(crate) fn certified_alone(&self, certificate: &Certificate) -> bool {
        matches!(&certificate.acks[..], [(by, _)] if *by == self.device())
    }

    /// Whether what an entry places is here.
    pub(crate) fn has_named(&self, body: &EntryBody) -> bool {
        match body {
            EntryBody::Control { record } => self.knows_record(record),
            EntryBody::Range { log, head, .. } => self.held(log) >= head.seq,
        }
    }

    fn replay_raw(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        location: BlockLocation,
        cid: Cid,
        bytes: &[u8],
    ) -> Result<(), ReplicaError> {
        if let Some((header_location, _, header)) = replay.header.take()
            && read_header(&header).is_ok_and(|header| header.ct_hash == *cid.digest())
        {
            if let Ok(event) = Event::read(header, bytes.to_vec()) {
                let tail = replay.tail.entry(event.header.log).or_default();
                tail.push((event, header_location, location));
            }
            return Ok(());
        }
        self.note(access, Staged::Block(cid), location, location, &mut News::default())
    }

    /// A signature makes what came before it count.
    fn replay_signature(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        bytes: &[u8],
    ) -> Result<(), ReplicaError> {
        let Ok(signature) = RunSignature::read(bytes) else { return Ok(()) };
        let (log, signed) = (signature.log, signature.head.seq);
        if log.author == self.device() {
            // What is left of a run that was cut is signed later, and ends earlier.
            replay.signed.insert(log, signed.max(replay.signed.get(&log).copied().unwrap_or(0)));
        }
        let mut news = News::default();
        let mut behind_gap = Vec::new();
        for (event, header, body) in replay.tail.remove(&log).unwrap_or_default() {
            let (seq, next) = (event.header.seq, self.held(&log) + 1);
            if seq < next {
                self.note_stored_last(replay, &event);
            }
            if self.is_of_dropped_branch(replay, &event) {
                continue;
            }
            if seq < next && self.is_other_branch(access, &event)? {
                return Ok(());
            }
            if seq > next && seq <= signed {
                behind_gap.push((event, header, body));
                continue;
            }
            if seq != next || seq > signed {
                continue;
            }
            let (id, lacks_secret) = (event.id, !self.knows_epoch(&event.header.epoch));
            let payload = self.open_event(&event);
            self.log_mut(log).row.held = Some(Head { seq, id });
            let staged = StagedEvent { log, seq, id, payload, lacks_secret, ticket: None };
            self.note(access, Staged::Body(Box::new(staged)), header, body, &mut news)?;
        }
        self.note_events_behind_gap(access, behind_gap, &signature);
        if self.logs.get(&log).and_then(|state| state.row.held) == Some(signature.head) {
            self.log_mut(log).row.signed = signed;
            let staged = Staged::Signature(signature);
            self.note(
                access,
                staged,
                BlockLocation::default(),
                BlockLocation::default(),
                &mut news,
            )?;
        }
        Ok(())
    }

    /// Whether an event stands on a branch of its log that was dropped, or begins it.
    fn is_of_dropped_branch(&self, replay: &mut Replay, event: &Event) -> bool {
        let follows = event.header.prev.is_some_and(|prev| replay.dropped.contains(&prev));
        let dropped = follows || self.forks.is_dropped(&event.id);
        if dropped {
            replay.dropped.insert(event.id);
        }
        dropped
    }

    /// Whether another event was folded in the place of this one. A second one is stored only if it
    /// stands, also in a log of this device: an index that was lost knew that.
    fn is_other_branch(
        &mut self,
        access: &Access<'_, '_>,
        event: &Event,
    ) -> Result<bool, ReplicaError> {
        let (log, seq) = (event.header.log, event.header.seq);
        let known = self.event_id(access, &log, seq)?.filter(|known| *known != event.id);
        if let Some(known) = known {
            self.forks.drop_from(known);
            self.reforms.fold_anew();
        }
        Ok(known.is_some())
    }

    /// Notes which event was stored last for a place that is folded. A reform can make a branch
    /// stand again that had fallen, and then it is stored again.
    fn note_stored_last(&self, replay: &mut Replay, event: &Event) {
        let place = (event.header.log, event.header.seq);
        if self.forks.is_dropped(&event.id) {
            replay.returned.insert(place, event.id);
        } else {
            replay.returned.remove(&place);
        }
    }

    /// Lets the branches stand that were stored last. Only the end of the segments tells which.
    fn take_returned(
        &mut self,
        access: &Access<'_, '_>,
        replay: &mut Replay,
    ) -> Result<(), ReplicaError> {
        for ((log, seq), id) in std::mem::take(&mut replay.returned) {
            if let Some(folded) = self.event_id(access, &log, seq)?.filter(|one| *one != id) {
                self.forks.exchange(folded, id);
                self.reforms.fold_anew();
            }
        }
        Ok(())
    }

    /// Ends a stretch of the replay: delivers what opened and took effect, and writes the rows.
    /// After the last stretch (`at_end`) what no signature covers is cut: it was never
    /// acknowledged, and this device goes on in a new incarnation.
    pub fn finish_replay(
        &mut self,
        access: &mut Access<'_, '_>,
        replay: &mut Replay,
        at_end: bool,
    ) -> Result<Vec<Effect>, ReplicaError> {
        let mut effects = std::mem::take(&mut replay.effects);
        if at_end && !self.is_rewinding() {
            self.take_returned(access, replay)?;
        }
        let keeps = !planted(Bug::FoldForgetsOrder) && !self.is_rewinding();
        if at_end && keeps {
            if self.is_left_over(&replay.order) {
                self.note_tail_behind_gap(access, &mut replay.order)?;
            } else {
                self.settle_order(access, &mut replay.order, &mut News::default())?;
            }
        }
        self.deliver(access, &mut effects)?;
        if at_end {
            let me = self.device();
            // Such a log may have had no other event, and then be known by this alone.
            let unsigned = replay.tail.keys().filter(|log| log.author == me);
            // Or by a signature alone, where damage took its first event.
            let is_newest = |log: &LogId| self.newest_own(log.tag).is_none_or(|one| one <= *log);
            let is_cut = |(log, seq): &(&LogId, &u64)| self.held(log) < **seq && is_newest(log);
            let cut: Vec<&LogId> =
                replay.signed.iter().filter(is_cut).map(|(log, _)| log).collect();
            for log in unsigned.chain(cut) {
                let next = self.next_incarnations.entry(log.tag).or_default();
                *next = (*next).max(log.incarnation.saturating_add(1));
            }
            self.order.chain = Chain::from(self.order.end);
            self.control_changed(&mut effects);
            self.weigh_losing_branches(access)?;
            // What a branch that wins consists of lies in the segments already.
            (self.blocks, self.staged) = (Vec::new(), Vec::new());
            if replay.order.restarted {
                self.note_stray_order();
            }
            self.forget_passed(access)?;
            self.settle_reform(access)?;
        }
        self.write_rows(access);
        Ok(effects)
    }

    /// The driver cut, lost or could not read bytes this device may have signed: no log of its own
    /// goes on, so that no place is signed twice.
    pub fn start_new_incarnations(&mut self) {
        let me = self.device();
        for log in self.logs.keys().filter(|log| log.author == me) {
            self.next_incarnations.entry(log.tag).or_default();
        }
    }
}
