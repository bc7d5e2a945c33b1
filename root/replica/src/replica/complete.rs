//! Ending a batch: the append, and then index rows, deliveries, acknowledgements and messages.

use crate::batch::{Staged, StagedEvent};
use crate::checkpoints::bootstrap::retry_bootstrap;
use crate::control::newer_version::send_newer_records;
use crate::damage::repair::note_copy;
use crate::pins::tree::index_block;
use crate::rows::{self, EntryRow};
use crate::{Access, Effect, Io, Outcome, Part, Replica, Result, Tick};
use rhizome_block::Cid;
use rhizome_log::{BlockLocation, LogId, RunSignature};
use std::collections::{BTreeMap, BTreeSet};

impl Replica {
    pub(super) fn complete(&mut self, io: &mut Io, locations: &[BlockLocation]) -> Result<()> {
        let (before, committed) = (self.order.end(), self.members.control().committed_head());
        let mut locations = locations.iter().copied();
        let mut header = BlockLocation::default();
        let mut news = News::default();
        for staged in self.batch.finish_append() {
            let location = match &staged {
                Staged::Command(..) => BlockLocation::default(),
                _ => locations.next().expect("the driver gives a location for each block"),
            };
            if let Staged::Header = staged {
                header = location;
                continue;
            }
            self.note(io.access, staged, header, location, &mut news)?;
        }
        self.deliver(io)?;
        self.write_rows(io.access);
        io.effects.append(&mut news.done);
        if !news.arrived.is_empty() {
            io.effects.push(Effect::Arrived(std::mem::take(&mut news.arrived)));
        }
        if news.control || self.order.may_begin(&self.members) {
            self.control_changed(io.effects);
        }
        // The order may have chosen another branch than the one that peers were sent.
        let applied_control = committed != self.members.control().committed_head();
        let control = news.control || applied_control;
        if control {
            self.peers.retry_deferred(&self.members, &self.logs, &self.order, io)?;
            self.greet_known(io)?;
        }
        self.notify_peers(io, &news.moved, before, control)?;
        // A change of voters can apply batches after its entry arrived. The entry was left to Raft
        // then, but this device or the peer may no longer be in the group.
        if applied_control && self.order.end() == before && !self.order.is_rewinding() {
            self.peers.sync_order(&self.keys, &self.members, &self.order, io)?;
        }
        self.announce_pins(io, &news.kept)?;
        self.sync_releases(io, &news)?;
        if news.repaired || news.control {
            retry_bootstrap(&self.members, &self.order, io)?;
        }
        if news.repaired || !news.kept.is_empty() {
            self.begin_if_complete(io)?;
        }
        self.ship_repaired(io, &news.copied, news.copied_order)?;
        send_newer_records(&self.peers.greeted(), &news.newer_records, io.effects);
        self.peers.broadcast_seals(&news.seals, io.effects);
        if !news.seals.is_empty() {
            self.seals.compare_seals(io.effects);
            self.releases.check_survivors();
        }
        self.take_behind_gap(io)?;
        let Self { members, logs, order, peers, forks, damage, .. } = self;
        damage.settle_missing_tail(members, logs, order, peers, forks, io.access);
        self.evaluate_losing_branches(io.access)?;
        self.peers.forward_losing_records(&mut self.members, io.effects);
        self.order.settle_reform(&self.members, io.access)?;
        self.logs.forget_recent();
        Ok(())
    }

    /// Writes the index rows of one durable block.
    pub(super) fn note(
        &mut self,
        access: &mut Access,
        staged: Staged,
        header: BlockLocation,
        location: BlockLocation,
        news: &mut News,
    ) -> Result<()> {
        let Self { keys, members, logs, forks, checkpoints, releases, transfers, .. } = self;
        let done = &mut news.done;
        match staged {
            Staged::Header | Staged::Bare => {}
            Staged::PackRepair(_) => news.repaired = true,
            Staged::Discard(bytes) => crate::discard::note(access, bytes, location.into()),
            Staged::Mend(block) => {
                access.index.put(rows::mend_key(&block.cid), block.bytes);
                news.repaired = true;
            }
            Staged::Copy(part) => {
                news.copied_order |= matches!(part, Part::Entry { .. });
                news.copied.extend(note_copy(access, part, header, location)?);
            }
            Staged::Body(event) => {
                let StagedEvent { log, seq, id, ticket, .. } = *event;
                logs.note_event(keys, members, forks, access, *event, (header, location))?;
                done.extend(ticket.map(|ticket| Effect::Written { ticket, log, seq, id }));
            }
            Staged::Signature(signature) => note_signature(access, &signature, news),
            Staged::Control { cid, height, bytes } => {
                access.index.put(rows::control_key(height, &cid), bytes);
                self.members.note_durable(cid);
                news.control = true;
            }
            Staged::NewerRecord { n, bytes } => {
                access.index.put(rows::newer_record_key(n), bytes.clone());
                news.newer_records.push(bytes);
            }
            Staged::Entry(placed) => {
                let (cid, seen, i) = (placed.block.cid, placed.seen, placed.entry.i);
                let row = EntryRow { location, cid, seen, body: placed.entry.body };
                rows::put(access, rows::entry_key(i), &row);
            }
            Staged::Certificate(certificate) => self.order.note_certificate(access, &certificate),
            Staged::Base(base) => self.note_base(&mut Io::new(access, done), *base)?,
            Staged::BasePart(part) => self.note_base_part(&mut Io::new(access, done), part)?,
            Staged::Block(cid) => {
                index_block(access, &cid, location)?;
                news.arrived.extend(transfers.note_arrived(&cid).then_some(cid));
            }
            Staged::Pin { manifest, bytes, ticket } => {
                self.peers.note_set(&bytes);
                access.index.put(rows::pin_key(&manifest), bytes);
                crate::pins::cache::unlist(access, &manifest)?;
                transfers.cancel_fetch(&manifest);
                releases.note_set(&manifest);
                news.kept.push(manifest);
                done.extend(ticket.map(|it| Effect::Done(it, Outcome::Pinned { manifest })));
            }
            Staged::Release(block) => {
                news.released |=
                    releases.note_release(members, checkpoints, transfers, access, block);
            }
            Staged::Fork(log, bytes) => access.index.put(rows::forked_key(&log), bytes),
            Staged::Seal { bytes } => {
                news.seals.extend(self.seals.note_seal(access, bytes.clone()).then_some(bytes));
            }
            Staged::Command(ticket, outcome) => done.push(Effect::Done(ticket, outcome)),
        }
        Ok(())
    }

    /// Delivers the events that this batch decrypted or applied.
    pub(super) fn deliver(&mut self, io: &mut Io) -> Result<()> {
        let bytes_max = self.order.slice_bytes_max();
        self.logs.retry_opening(
            &mut self.keys,
            &self.members,
            &self.forks,
            io.access,
            bytes_max,
        )?;
        let head = self.members.control().head();
        let ready = self.apply_order(io)?;
        if head != self.members.control().head() {
            // The order chose another branch, on which fewer dependencies may be awaited.
            let Self { keys, members, logs, forks, .. } = self;
            logs.open_waiting(keys, members, forks, io.access, usize::MAX)?;
        }
        let deliveries =
            self.logs.take_deliveries(&mut self.keys, &self.members, io.access, &ready)?;
        if !deliveries.is_empty() {
            io.effects.push(Effect::Deliver(deliveries));
        }
        Ok(())
    }

    /// Writes the index rows that changed.
    pub(super) fn write_rows(&mut self, access: &mut Access) {
        self.logs.write_log_rows(access);
        self.order.write_order_row(&self.members, access);
    }

    /// Signs the staged local events, sequences what it can, and hands the append to the driver.
    pub(super) fn flush(&mut self, io: &mut Io, tick: Tick) -> Result<()> {
        self.reissue_forked_events(tick, io.access)?;
        self.pad_forked_logs(tick, io.access)?;
        if self.members.state().is_space() {
            self.maintain_space(io, tick)?;
        } else {
            self.reissue(tick, io.effects);
            self.settle_unauthorized_newcomers(tick, io.effects);
        }
        self.releases.relist_survivors(&self.members, &mut self.batch, io.access)?;
        self.logs.sign_staged(&self.keys, &mut self.batch);
        self.sequence_staged(io)?;
        self.peers.review_backlogs(&self.logs, &self.forks, io)?;
        self.transfers.review_holders(&mut self.peers, tick.now_ms, io.effects);
        self.batch.start_append(io.effects);
        Ok(())
    }
}

fn note_signature(access: &mut Access, signature: &RunSignature, news: &mut News) {
    let seq = signature.head.seq;
    rows::put(access, rows::signature_key(&signature.log, seq), signature);
    news.moved.insert(signature.log, seq);
}

/// What a batch changed, for callers and peers.
#[derive(Default)]
pub(crate) struct News {
    /// Acknowledgements, in order.
    pub done: Vec<Effect>,
    /// Blocks that the engine waits for.
    pub arrived: Vec<Cid>,
    /// Pin sets that are now complete.
    pub kept: Vec<Cid>,
    /// New attestations.
    pub seals: Vec<Vec<u8>>,
    /// Control records of a later version.
    pub newer_records: Vec<Vec<u8>>,
    /// Whether a new release was stored.
    pub released: bool,
    /// Whether data was repaired.
    pub repaired: bool,
    /// Logs with repaired events.
    pub copied: BTreeSet<LogId>,
    /// Whether order entries were repaired.
    pub copied_order: bool,
    /// Logs whose signed head moved.
    pub moved: BTreeMap<LogId, u64>,
    /// Whether a control record arrived.
    pub control: bool,
}
