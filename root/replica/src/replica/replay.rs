//! Replaying the blocks that the index lacks, when a replica is opened.
//!
//! The index may be behind the segments after a crash, or empty after it was lost. The driver then
//! replays every block after the index's watermark, in order, which yields the same rows as when
//! the blocks were first stored.

use crate::batch::{Staged, StagedEvent};
use crate::control::newer_version::ParsedRecord;
use crate::damage::behind_gap::note_certificate_behind_gap;
use crate::pins::tree::index_block;
use crate::replica::complete::News;
use crate::{Access, Base, Effect, Io, Manifest, Replica, Result};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Block, Cid, Codec, peek_kind};
use rhizome_cluster::{Certificate, Chain, Entry, OrderedEntry};
use rhizome_identity::{ControlRecord, Inserted};
use rhizome_log::{BlockLocation, Event, EventId, Head, LogId, RunSignature, read_header};
use std::collections::{BTreeMap, BTreeSet};

/// The state of a replay: blocks whose meaning depends on later ones.
#[derive(Default)]
pub struct Replay {
    header: Option<(BlockLocation, Cid, Vec<u8>)>,
    tail: BTreeMap<LogId, Vec<(Event, BlockLocation, BlockLocation)>>,
    order: OrderTail,
    /// How far this device signed each of its logs.
    signed: BTreeMap<LogId, u64>,
    /// Events of losing branches.
    dropped: BTreeSet<EventId>,
    /// The first events of losing branches that were stored again after the winning event.
    returned: BTreeMap<(LogId, u64), EventId>,
    /// The effects of the current chunk.
    effects: Vec<Effect>,
}

/// The step of a replay that [`Replica::replay_slice`] precedes.
#[derive(Clone, Copy)]
pub enum Upcoming<'a> {
    /// The control record with these bytes.
    Control(&'a [u8]),
    /// The end of a chunk.
    ChunkEnd,
    /// The end of the replay.
    End,
}

/// The newest entries, which later blocks may show to be leftovers: any part of an unacknowledged
/// batch may have reached the disk, and its positions are assigned again.
#[derive(Default)]
struct OrderTail {
    entries: Vec<Found>,
    /// Covers all of `entries` up to the one it names.
    certificate: Option<(Certificate, BlockLocation)>,
    /// The order was fetched again from its start, because the earlier entries were abandoned.
    restarted: bool,
}

/// A replayed entry.
struct Found {
    entry: OrderedEntry,
    location: BlockLocation,
    /// The event or record that it refers to does not precede it.
    lacks: bool,
}

impl OrderTail {
    /// How many of the entries the certificate covers.
    fn covered(&self) -> usize {
        let Some((certificate, _)) = &self.certificate else { return 0 };
        self.entries.iter().take_while(|one| one.entry.entry.i <= certificate.seen.i).count()
    }

    /// Forgets the entries from `i` on, whose positions are assigned again.
    fn cut(&mut self, i: u64) {
        self.entries.retain(|one| one.entry.entry.i < i);
        if self.certificate.as_ref().is_some_and(|(one, _)| one.seen.i >= i) {
            self.certificate = None;
        }
    }
}

impl Replica {
    /// Replays one block of the segments. [`Self::finish_replay`] returns the effects.
    ///
    /// Blocks after a reform that voids entries are ignored: the replica rewound at that record
    /// when it first saw it, so a replay does too ([`Replica::rewinds`]).
    pub fn replay(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        location: BlockLocation,
        cid: Cid,
        bytes: &[u8],
    ) -> Result<()> {
        let mut news = News::default();
        if self.order.is_rewinding() {
            return Ok(());
        }
        if cid.codec() == Codec::Raw {
            return self.replay_raw(access, replay, location, cid, bytes);
        }
        let block = || Block { cid, bytes: bytes.to_vec() };
        let mut staged = None;
        match peek_kind(bytes) {
            Some("event") => replay.header = Some((location, cid, bytes.to_vec())),
            Some("run") => self.replay_signature(access, replay, bytes)?,
            Some("control") => match self.members.parse_record(bytes) {
                ParsedRecord::Record(record) => {
                    self.replay_control(access, replay, location, *record, bytes)?;
                }
                ParsedRecord::NewerVersion => staged = self.members.keep_newer_record(bytes),
                ParsedRecord::Malformed(_) => {}
            },
            Some("entry") => {
                if let Ok(entry) = Entry::read(bytes) {
                    self.replay_entry(access, replay, location, entry, &mut news)?;
                }
            }
            Some("certificate") => self.replay_certificate(access, replay, location, bytes)?,
            Some("base") => staged = Base::read(bytes).ok().map(|base| Staged::Base(base.into())),
            Some("base-part") => staged = Some(Staged::BasePart(bytes.to_vec())),
            Some("past-groups") => self.order.replay_past_groups(access, bytes),
            Some("mend") => staged = Some(Staged::Mend(block())),
            Some("evidence") => staged = self.forks.read_fork(bytes),
            Some("release") => staged = Some(Staged::Release(block())),
            Some("seal") => staged = Some(Staged::Seal { bytes: bytes.to_vec() }),
            Some("discard") => staged = Some(Staged::Discard(bytes.to_vec())),
            Some("packed") => {
                if let Some((cid, location)) = crate::PackedRef::read(bytes) {
                    index_block(access, &cid, location)?;
                }
            }
            Some("manifest-node") => index_block(access, &cid, location)?,
            Some("manifest") if Manifest::read(bytes).is_ok() => {
                staged = Some(Staged::Pin { manifest: cid, bytes: bytes.to_vec(), ticket: None });
            }
            _ => {}
        }
        staged.map_or(Ok(()), |staged| self.note(access, staged, location, location, &mut news))
    }

    /// Applies one slice of the backlog that the `upcoming` step would apply at once. Returns the
    /// effects so far if more is left: the driver then delivers them and calls this again.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn replay_slice(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        upcoming: Upcoming<'_>,
        events_max: usize,
    ) -> Result<Option<Vec<Effect>>> {
        let applies = match upcoming {
            Upcoming::Control(bytes) => {
                matches!(self.members.parse_record(bytes), ParsedRecord::Record(_))
            }
            Upcoming::ChunkEnd => true,
            Upcoming::End => replay.returned.is_empty() && !planted(Bug::FoldForgetsOrder),
        };
        if !applies || self.order.is_rewinding() {
            return Ok(None);
        }
        if !matches!(upcoming, Upcoming::ChunkEnd) {
            if self.is_left_over(&replay.order) {
                return Ok(None);
            }
            self.settle_order(access, &mut replay.order, &mut News::default())?;
            self.order.set_chain(Chain::from(self.order.end()));
        }
        let limit = self.order.limit_slices(Some(events_max));
        let delivered = self.deliver(&mut Io::new(access, &mut replay.effects));
        self.order.limit_slices(limit);
        delivered?;
        if !self.order.has_backlog() {
            return Ok(None);
        }
        self.write_rows(access);
        Ok(Some(std::mem::take(&mut replay.effects)))
    }

    fn replay_certificate(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        location: BlockLocation,
        bytes: &[u8],
    ) -> Result<()> {
        let Ok(certificate) = Certificate::read(bytes) else { return Ok(()) };
        let end = self.order.chain().end();
        if certificate.seen == end {
            replay.order.certificate = Some((certificate, location));
        } else if certificate.seen.i > end.i {
            note_certificate_behind_gap(access, certificate)?;
        }
        Ok(())
    }

    /// A record is judged by the order as it was when the record arrived.
    fn replay_control(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        location: BlockLocation,
        record: ControlRecord,
        bytes: &[u8],
    ) -> Result<()> {
        let mut news = News::default();
        if !self.is_left_over(&replay.order) {
            self.settle_order(access, &mut replay.order, &mut news)?;
            self.order.set_chain(Chain::from(self.order.end()));
        }
        self.deliver(&mut Io::new(access, &mut replay.effects))?;
        let (cid, height) = (record.cid(), record.height());
        match self.members.insert_control(record, None) {
            Ok(Inserted::Placed { placed, change, .. }) => {
                placed.iter().for_each(|cid| self.members.hold_secrets(&mut self.keys, cid));
                if self.members.has_reform(change.entered.iter().chain(&change.left)) {
                    self.members.learn_reforms();
                }
            }
            Ok(Inserted::Known | Inserted::Waiting { .. }) => {}
            Err(error) => {
                tracing::debug!(%cid, %error, "ignored a stored control record");
            }
        }
        self.evaluate_losing_branches(access)?;
        let staged = Staged::Control { cid, height, bytes: bytes.to_vec() };
        self.note(access, staged, location, location, &mut news)?;
        self.keys.learn(self.members.state());
        self.order.settle_reform(&self.members, access)?;
        Ok(())
    }

    /// An entry that continues the order confirms the entries before it.
    fn replay_entry(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        location: BlockLocation,
        entry: Entry,
        news: &mut News,
    ) -> Result<()> {
        if entry.i <= self.order.end().i {
            if entry.i == self.order.first_position() {
                replay.order.restarted = true;
                self.order.note_stray_order(&self.members);
            }
            return Ok(());
        }
        replay.order.cut(entry.i);
        if replay.order.covered() == replay.order.entries.len() {
            self.settle_order(access, &mut replay.order, news)?;
        }
        let end = replay.order.entries.last().map_or(self.order.end(), |one| one.entry.seen);
        self.order.set_chain(Chain::from(end));
        let mut chain = self.order.chain();
        if entry.i > end.i + 1 {
            self.damage.note_entry_behind_gap(access, &entry, location);
        } else if let Ok(entry) = chain.extend(entry)
            && !self.order.reforms().is_void(&entry.seen, location)
        {
            self.order.set_chain(chain);
            // It may be stored a second time later.
            let lacks = !self.logs.has_named(&self.members, &entry.entry.body);
            replay.order.entries.push(Found { entry, location, lacks });
        }
        Ok(())
    }

    /// Notes the certified entries of the tail, and drops those that no certificate covers.
    fn settle_order(
        &mut self,
        access: &mut Access,
        tail: &mut OrderTail,
        news: &mut News,
    ) -> Result<()> {
        let covered = tail.covered();
        for Found { entry, location, .. } in tail.entries.drain(..).take(covered) {
            self.note(access, Staged::Entry(Box::new(entry)), location, location, news)?;
        }
        if let Some((certificate, location)) = tail.certificate.take() {
            self.note(access, Staged::Certificate(certificate), location, location, news)?;
        }
        Ok(())
    }

    /// Whether this device sequenced the tail alone, but lacks something that it refers to or the
    /// record that starts its generation. Both are always stored in the same batch or earlier, so
    /// that batch was never acknowledged or the disk is corrupt.
    fn is_left_over(&self, tail: &OrderTail) -> bool {
        if planted(Bug::LeftOverCounts) {
            return false;
        }
        let known = self.members.state().generation();
        let lacks = |one: &Found| one.lacks || one.entry.seen.g > known;
        tail.certificate.as_ref().is_some_and(|(one, _)| self.members.certified_alone(one))
            && tail.entries.iter().take(tail.covered()).any(lacks)
    }

    /// Keeps entries whose batch may never have been acknowledged. If it was, the data that they
    /// refer to was corrupted later, and they count once a peer supplies it.
    fn note_tail_behind_gap(&mut self, access: &mut Access, tail: &mut OrderTail) -> Result<()> {
        let covered = tail.covered();
        for Found { entry, location, .. } in tail.entries.drain(..).take(covered) {
            self.damage.note_entry_behind_gap(access, &entry.entry, location);
        }
        match tail.certificate.take() {
            Some((certificate, _)) => note_certificate_behind_gap(access, certificate),
            None => Ok(()),
        }
    }

    fn replay_raw(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        location: BlockLocation,
        cid: Cid,
        bytes: &[u8],
    ) -> Result<()> {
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

    /// A signature validates the events before it.
    fn replay_signature(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        bytes: &[u8],
    ) -> Result<()> {
        let Ok(signature) = RunSignature::read(bytes) else { return Ok(()) };
        let (log, signed) = (signature.log, signature.head.seq);
        if log.author == self.device() {
            // The rest of a truncated run is signed later, and ends earlier.
            replay.signed.insert(log, signed.max(replay.signed.get(&log).copied().unwrap_or(0)));
        }
        let mut news = News::default();
        let mut behind_gap = Vec::new();
        for (event, header, body) in replay.tail.remove(&log).unwrap_or_default() {
            let (seq, next) = (event.header.seq, self.logs.held(&log) + 1);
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
            let (id, lacks_secret) = (event.id, !self.keys.knows_epoch(&event.header.epoch));
            let payload = self.keys.open_event(&event);
            self.logs.set_held(log, Head { seq, id });
            let staged = StagedEvent { log, seq, id, payload, lacks_secret, ticket: None };
            self.note(access, Staged::Body(Box::new(staged)), header, body, &mut news)?;
        }
        self.damage.note_events_behind_gap(access, behind_gap, &signature);
        if self.logs.get(&log).and_then(|state| state.row.held) == Some(signature.head) {
            self.logs.set_signed(log, signed);
            let staged = Staged::Signature(signature);
            let nowhere = BlockLocation::default();
            self.note(access, staged, nowhere, nowhere, &mut news)?;
        }
        Ok(())
    }

    /// Whether an event starts or continues a dropped branch of its log.
    fn is_of_dropped_branch(&self, replay: &mut Replay, event: &Event) -> bool {
        let follows = event.header.prev.is_some_and(|prev| replay.dropped.contains(&prev));
        let dropped = follows || self.forks.is_dropped(&event.id);
        if dropped {
            replay.dropped.insert(event.id);
        }
        dropped
    }

    /// Whether a different event was replayed with this sequence number. A second event is stored
    /// only if its branch wins, even in this device's logs: the lost index knew that.
    fn is_other_branch(&mut self, access: &Access, event: &Event) -> Result<bool> {
        let (log, seq) = (event.header.log, event.header.seq);
        let known = self.logs.event_id(access, &log, seq)?.filter(|known| *known != event.id);
        if let Some(known) = known {
            self.forks.drop_from(known);
            self.order.request_rewind();
        }
        Ok(known.is_some())
    }

    /// Notes which event was stored last for a replayed sequence number. A reform can restore a
    /// dropped branch, which is then stored again.
    fn note_stored_last(&self, replay: &mut Replay, event: &Event) {
        let place = (event.header.log, event.header.seq);
        if self.forks.is_dropped(&event.id) {
            replay.returned.insert(place, event.id);
        } else {
            replay.returned.remove(&place);
        }
    }

    /// Restores the branches that were stored last, which only the end of the segments shows.
    fn restore_returned_branches(&mut self, access: &Access, replay: &mut Replay) -> Result<()> {
        for ((log, seq), id) in std::mem::take(&mut replay.returned) {
            if let Some(folded) = self.logs.event_id(access, &log, seq)?.filter(|one| *one != id) {
                self.forks.exchange(folded, id);
                self.order.request_rewind();
            }
        }
        Ok(())
    }

    /// Ends a chunk of the replay: delivers its events and writes the index rows. After the last
    /// chunk (`at_end`), unsigned events are discarded. They were never acknowledged, and this
    /// device continues in a new incarnation.
    pub fn finish_replay(
        &mut self,
        access: &mut Access,
        replay: &mut Replay,
        at_end: bool,
    ) -> Result<Vec<Effect>> {
        let mut effects = std::mem::take(&mut replay.effects);
        if at_end && !self.order.is_rewinding() {
            self.restore_returned_branches(access, replay)?;
        }
        let keeps = !planted(Bug::FoldForgetsOrder) && !self.order.is_rewinding();
        if at_end && keeps {
            if self.is_left_over(&replay.order) {
                self.note_tail_behind_gap(access, &mut replay.order)?;
            } else {
                self.settle_order(access, &mut replay.order, &mut News::default())?;
            }
        }
        self.deliver(&mut Io::new(access, &mut effects))?;
        if at_end {
            let me = self.device();
            // The log may have no other event, and then only this one reveals it.
            let unsigned = replay.tail.keys().filter(|log| log.author == me);
            // Or only a signature does, if damage destroyed its first event.
            let is_newest =
                |log: &LogId| self.logs.newest_own(log.tag).is_none_or(|one| one <= *log);
            let is_cut =
                |(log, seq): &(&LogId, &u64)| self.logs.held(log) < **seq && is_newest(log);
            let cut: Vec<&LogId> =
                replay.signed.iter().filter(is_cut).map(|(log, _)| log).collect();
            for log in unsigned.chain(cut) {
                self.logs.retire(log);
            }
            self.order.set_chain(Chain::from(self.order.end()));
            self.control_changed(&mut effects);
            self.evaluate_losing_branches(access)?;
            // The records of a winning branch are already in the segments.
            self.batch.clear();
            if replay.order.restarted {
                self.order.note_stray_order(&self.members);
            }
            self.damage.forget_passed(&self.logs, &self.order, access)?;
            self.order.settle_reform(&self.members, access)?;
        }
        self.write_rows(access);
        Ok(effects)
    }

    /// Continues each of this device's logs in a new incarnation, so that no sequence number is
    /// signed twice. For a driver that truncated, lost or cannot read data that the device may have
    /// signed.
    pub fn start_new_incarnations(&mut self) {
        self.logs.start_new_incarnations();
    }
}
