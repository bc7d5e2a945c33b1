//! A base: where a replica begins that takes a checkpoint in place of the history below it.
//!
//! It says how far the order and each log had taken effect when the checkpoint was cut. A replica
//! that stores it holds no events up to there; its documents come out of the checkpoint's tree. The
//! base is a block in the segments like everything else, so an index built anew begins there too.
//! Drawn in `docs/format/base.md`.

use crate::checkpoints::log_tail::add_tails;
use crate::rows::LogRow;
use crate::{Access, Logs, Membership, Order, ReplicaKeys, Result};
use rhizome_block::{Block, CborError, Cid, SharedSort, Version, decode, kind};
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
    /// The log and its last sequence number.
    pub(crate) fn end(&self) -> (LogId, u64) {
        (self.log, self.head.map_or(0, |head| head.seq))
    }

    /// Encodes knowledge of the sorted `ends` of the logs as bits. Each new log knows all earlier
    /// ones, so a few hundred logs would otherwise fill a checkpoint.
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

    /// Its whole knowledge, by log.
    pub(crate) fn knowledge(&self, ends: &[(LogId, u64)]) -> Vec<(LogId, u64)> {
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

    /// The base as a peer gets it: like a cloud peer's, plus the clocks and tails of logs that may
    /// be its own. A rolled-back device finds its fork point from them.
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

pub(crate) fn base(
    keys: &ReplicaKeys,
    members: &Membership,
    logs: &Logs,
    order: &Order,
    access: &Access,
) -> Result<Option<Base>> {
    if !logs.has_applied_all(members, order) {
        return Ok(None);
    }
    let heads = logs.iter().filter(|(_, state)| state.row.placed > 0);
    let heads = heads.map(|(log, state)| base_log(logs, access, *log, &state.row));
    let mut heads: Vec<BaseLog> = heads.collect::<Result<_, _>>()?;
    let ends: Vec<_> = heads.iter().map(BaseLog::end).collect();
    heads.iter_mut().for_each(|one| one.fold_knowledge(&ends));
    add_tails(keys, logs, access, &mut heads)?;
    Ok(Some(Base {
        k: BaseKind,
        v: Version,
        seen: order.applied(),
        control: members.control().committed_head(),
        generations: order.base_of().iter().map(|(g, seen)| (*g, *seen)).collect(),
        logs: heads,
        manifest: None,
    }))
}

fn base_log(logs: &Logs, access: &Access, log: LogId, row: &LogRow) -> Result<BaseLog> {
    let (placed, allowed, app) = (row.placed, row.allowed, row.app.clone());
    let knows_whole = Vec::new();
    if row.effective == row.opened && row.effective == row.held_seq() {
        let (head, clock, knows) = (row.held, row.clock, row.knows.clone());
        return Ok(BaseLog { log, head, placed, allowed, clock, knows, knows_whole, app });
    }
    let seq = row.effective;
    let head = logs.event_id(access, &log, seq)?.map(|id| Head { seq, id });
    let clock = logs.event_clock(access, &log, seq)?.unwrap_or_default();
    let knows = logs.knowledge_at(access, &log, row.effective)?.into_iter().collect();
    Ok(BaseLog { log, head, placed, allowed, clock, knows, knows_whole, app })
}
