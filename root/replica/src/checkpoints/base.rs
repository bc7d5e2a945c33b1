//! A base: where a replica begins that takes a checkpoint in place of the history below it.
//!
//! It says how far the order and each log had taken effect when the checkpoint was cut. A replica
//! that stores it holds no events up to there; its documents come out of the checkpoint's tree. The
//! base is a block in the segments like everything else, so an index built anew begins there too.
//! Drawn in `docs/format/base.md`.

use crate::access::{Access, ReplicaError};
use crate::control::belongs;
use crate::input::{Effect, Ticket};
use crate::order::reform::as_reform;
use crate::replica::{LogState, Replica};
use crate::rows::{self, FloorRow, LogRow};
use crate::stage::Staged;
use crate::{CommandError, Outcome};
use rhizome_block::{Block, CborError, Cid, Gather, SharedSort, Version, decode, kind};
use rhizome_cluster::{Certificate, Chain};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Clock, Head, LogId};
use serde::{Deserialize, Serialize};

/// Version of the format.
const VERSION: u8 = 1;

/// Most logs that are all named where one knew of them.
const NAMED_MAX: usize = 16;

kind! {
    /// Kind of a base.
    pub BaseKind = "base"
}

/// One log at a checkpoint.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct BaseLog {
    /// Which.
    pub log: LogId,
    /// Its last event that had taken effect; nothing of a removed device whose events do not count.
    pub head: Option<Head>,
    /// The last event that the order had placed: the same, but for a removed device.
    pub placed: u64,
    /// The last event that takes effect, where the author was removed.
    pub allowed: Option<Head>,
    /// The effective clock of `head`.
    pub clock: Clock,
    /// What its author knew of other logs at `head`.
    pub knows: Vec<(LogId, u64)>,
    /// More of that, where it is much: a bit for each log of the base that it knew to its `head`.
    /// Fingerprints of the last events may follow the bitmap (`docs/format/base.md`).
    #[serde(default, skip_serializing_if = "Vec::is_empty", with = "serde_bytes")]
    pub knows_whole: Vec<u8>,
    /// Name of the app.
    pub app: Option<String>,
}

impl BaseLog {
    /// How far it goes.
    pub(crate) fn end(&self) -> (LogId, u64) {
        (self.log, self.head.map_or(0, |head| head.seq))
    }

    /// Notes as bits what it knew to the `ends` of the logs, which are sorted. Each new log knows
    /// all before it, so some hundred of them would fill a checkpoint otherwise.
    fn fold_knowledge(&mut self, ends: &[(LogId, u64)]) {
        if self.knows.len() <= NAMED_MAX {
            return;
        }
        self.knows_whole = vec![0; ends.len().div_ceil(8)];
        self.knows.retain(|known| {
            let at = ends.binary_search(known);
            at.inspect(|at| self.knows_whole[at / 8] |= 1 << (at % 8)).is_err()
        });
    }

    /// All that it knew, by log.
    fn knowledge(&self, ends: &[(LogId, u64)]) -> Vec<(LogId, u64)> {
        let is_set =
            |at: usize| self.knows_whole.get(at / 8).is_some_and(|it| it >> (at % 8) & 1 == 1);
        let whole = (0..ends.len()).filter(|at| is_set(*at)).map(|at| ends[at]);
        let mut all: Vec<_> = self.knows.iter().copied().chain(whole).collect();
        all.shared_sort();
        all
    }
}

/// Everything a replica needs to go on after a checkpoint.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Base {
    /// Kind.
    pub k: BaseKind,
    /// Version.
    pub v: Version<VERSION>,
    /// The last entry that had taken effect.
    pub seen: ChainPosition,
    /// The control record that was final.
    pub control: Cid,
    /// The last entry before each generation.
    pub generations: Vec<(u64, ChainPosition)>,
    /// The logs.
    pub logs: Vec<BaseLog>,
    /// The checkpoint's manifest, once it has one.
    pub manifest: Option<Cid>,
}

impl Base {
    /// Reads a stored base.
    pub fn read(bytes: &[u8]) -> Result<Self, CborError> {
        decode(bytes)
    }

    /// The block that is stored.
    #[must_use]
    pub fn block(&self) -> Block {
        Block::encode(self).expect("a base has a DAG-CBOR form")
    }

    /// What a cloud peer may know of it: neither names of apps nor who knew what.
    #[must_use]
    pub fn blinded(&self) -> Self {
        let blind = |one: &BaseLog| BaseLog {
            clock: Clock::default(),
            knows: Vec::new(),
            knows_whole: Vec::new(),
            app: None,
            ..one.clone()
        };
        Self { logs: self.logs.iter().map(blind).collect(), manifest: None, ..self.clone() }
    }

    /// What a peer is shown of it: no more than a cloud peer, except for the clocks and tails of
    /// logs that may be its own. A rolled-back device finds its fork point from them.
    pub(crate) fn shown_with(&self, clocks_of: impl Fn(&DeviceId) -> bool) -> Self {
        let mut shown = self.blinded();
        for (blind, one) in shown.logs.iter_mut().zip(&self.logs) {
            if clocks_of(&one.log.author) {
                blind.clock = one.clock;
                if let Some(tail) = one.tail(self.logs.len()) {
                    blind.set_tail(self.logs.len(), &tail);
                }
            }
        }
        shown
    }
}

impl Replica {
    /// Whether everything held that counts has taken effect: then a checkpoint holds all there
    /// is. What strangers wrote does not count.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let known = self.control.state();
        let settled = |(log, state): (&LogId, &LogState)| {
            let held = state.row.held_seq();
            let due = self.allowed(log).map_or(held, |allowed| allowed.min(held));
            state.row.effective == due || !belongs(known, log, held)
        };
        self.unread.is_none()
            && !self.lacks_base_record()
            && self.all_committed()
            && self.logs.iter().all(settled)
    }

    /// Whether all that has a place took effect: then the committed state is a function of the
    /// order, whatever waits for a place above it.
    #[must_use]
    pub fn has_applied_all(&self) -> bool {
        self.order.applied == self.order.end && self.has_applied_prefix() || self.is_settled()
    }

    /// Whether every event that the applied entries name has taken effect.
    pub(crate) fn has_applied_prefix(&self) -> bool {
        let applied =
            |(log, state): (&LogId, &LogState)| state.row.effective == self.countable(log);
        let is_whole = self.unread.is_none() && !self.lacks_base_record();
        is_whole && self.logs.iter().all(applied)
    }

    /// Where a checkpoint cut now would begin, if [`Self::has_applied_all`].
    pub fn base(&self, access: &Access<'_, '_>) -> Result<Option<Base>, ReplicaError> {
        if !self.has_applied_all() {
            return Ok(None);
        }
        let logs = self.logs.iter().filter(|(_, state)| state.row.placed > 0);
        let logs = logs.map(|(log, state)| self.base_log(access, *log, &state.row));
        let mut logs: Vec<BaseLog> = logs.collect::<Result<_, _>>()?;
        let ends: Vec<_> = logs.iter().map(BaseLog::end).collect();
        logs.iter_mut().for_each(|one| one.fold_knowledge(&ends));
        self.add_tails(access, &mut logs)?;
        Ok(Some(Base {
            k: BaseKind,
            v: Version,
            seen: self.order.applied,
            control: self.control.committed_head(),
            generations: self.order.base_of.iter().map(|(g, seen)| (*g, *seen)).collect(),
            logs,
            manifest: None,
        }))
    }

    fn base_log(
        &self,
        access: &Access<'_, '_>,
        log: LogId,
        row: &LogRow,
    ) -> Result<BaseLog, ReplicaError> {
        let (placed, allowed, app) = (row.placed, row.allowed, row.app.clone());
        let knows_whole = Vec::new();
        if row.effective == row.opened && row.effective == row.held_seq() {
            let (head, clock, knows) = (row.held, row.clock, row.knows.clone());
            return Ok(BaseLog { log, head, placed, allowed, clock, knows, knows_whole, app });
        }
        let seq = row.effective;
        let head = self.event_id(access, &log, seq)?.map(|id| Head { seq, id });
        let clock = self.event_clock(access, &log, seq)?.unwrap_or_default();
        let knows = self.knew(access, &log, row.effective)?.into_iter().collect();
        Ok(BaseLog { log, head, placed, allowed, clock, knows, knows_whole, app })
    }

    /// Begins at a base. Only a replica without any order or log of its own can.
    pub(crate) fn begin_at(
        &mut self,
        ticket: Ticket,
        base: Base,
        proof: Option<Box<Certificate>>,
        effects: &mut Vec<Effect>,
    ) {
        if self.order.applied.i != 0 || !self.logs.is_empty() {
            effects.push(Effect::Rejected(ticket, CommandError::NotEmpty));
            return;
        }
        let proof = proof.filter(|proof| proof.seen == base.seen);
        let blocks = base.journal_blocks();
        match blocks.len() {
            1 => self.staged.push(Staged::Base(Box::new(base))),
            _ => self.staged.extend(blocks.iter().map(|part| Staged::BasePart(part.bytes.clone()))),
        }
        self.blocks.extend(blocks);
        if let Some(proof) = proof {
            self.stage_certificate(*proof);
        }
        let record = self.control.committed_head();
        self.staged.push(Staged::Command(ticket, Outcome::Recorded { record }));
    }

    /// Finds where the journal begins, and whether the control record that was final there is
    /// missing, or was when this was opened first.
    pub(crate) fn find_beginning(&mut self, access: &Access<'_, '_>) -> Result<(), ReplicaError> {
        let Some(base) = self.standing(access)? else { return Ok(()) };
        let committed = self.control.committed_state().height();
        let is_final = self.height_of(&base.control).is_some_and(|height| height <= committed);
        self.missing_base_record = (!is_final).then_some(base.seen);
        self.beginning = Some((&base).into());
        Ok(())
    }

    /// Whether nothing can be said of the order, for want of the control record where the journal
    /// begins. A reform that goes on from there needs it no more.
    pub(crate) fn lacks_base_record(&self) -> bool {
        self.missing_base_record.is_some_and(|seen| {
            let reform = self.newest_reform().and_then(as_reform);
            reform.is_none_or(|reform| reform.base.i < seen.i)
        })
    }

    /// Whether a control record is here with all before it, on whichever branch.
    pub(crate) fn has_placed(&self, record: &Cid) -> bool {
        *record == self.control.genesis().identity_id().0 || self.control.record(record).is_some()
    }

    /// Moves the state to a durable base.
    pub(crate) fn note_base(
        &mut self,
        access: &mut Access<'_, '_>,
        base: Base,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.order.applied.i != 0 {
            return Ok(());
        }
        access.index.put(rows::base_key(), base.block().bytes);
        self.beginning = Some((&base).into());
        if let Err(error) = self.control.commit(base.control) {
            tracing::error!(%error, "checkpoint base refers to a missing control record");
            self.missing_base_record = Some(base.seen);
        }
        self.order.chain = Chain::from(base.seen);
        (self.order.end, self.order.applied) = (base.seen, base.seen);
        self.order.base_of = base.generations.gather();
        let ends: Vec<_> = base.logs.iter().map(BaseLog::end).collect();
        for one in base.logs {
            let ((_, seq), knows) = (one.end(), one.knowledge(&ends));
            let floor = FloorRow { head: one.head, clock: one.clock, knows: knows.clone() };
            rows::put(access, rows::floor_key(&one.log), &floor);
            let row = LogRow {
                held: one.head,
                signed: seq,
                opened: seq,
                placed: one.placed,
                effective: seq,
                clock: one.clock,
                knows,
                app: one.app.clone(),
                floor: seq,
                allowed: one.allowed,
                shown: None,
                bytes: Some(0),
            };
            self.clock = self.clock.max(one.clock);
            self.index_log(one.log, one.app.as_deref());
            self.logs.insert(one.log, LogState::new(row));
            self.cursors.restore(one.log, self.countable(&one.log), seq);
            self.dirty.insert(one.log);
        }
        self.control_changed(effects);
        Ok(())
    }
}
