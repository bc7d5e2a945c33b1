//! Opening a replica from the rows of its index.
//!
//! The index may be behind the segments: [`crate::replay`] folds what it lacks.

use crate::access::{Access, ReplicaError};
use crate::control::brings_secrets;
use crate::control::losing_branch::Records;
use crate::damage::missing_tail::MissingTail;
use crate::keys::ReplicaKeys;
use crate::replica::{LogState, OrderState, Replica, Role};
use crate::rows::{self, LogRow, OrderRow, space};
use rhizome_block::{Cid, Gather, SharedSort};
use rhizome_cluster::{Chain, EffectCursors, genesis_chain};
use rhizome_identity::{
    CommitError, ControlError, ControlLog, ControlRecord, ControlState, Genesis, TENTATIVE_MAX,
};
use rhizome_log::{Clock, IndexError, LogId, LogTag};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

impl OrderState {
    /// Where the order stood when its row was written; no part is taken in it yet.
    fn of(row: &OrderRow, control: &ControlLog) -> Self {
        Self {
            chain: Chain::from(row.end),
            slices: crate::order::slices::Slices::default(),
            end: row.end,
            applied: row.applied,
            role: Role::Follower,
            generation: control.committed_state().generation(),
            voters: BTreeMap::new(),
            base_of: row.bases.iter().copied().gather(),
            control_at: row.applied.i,
            spread_to: 0,
            checked: None,
            closing: false,
            proposed_control: None,
            inherited: None,
        }
    }
}

impl Replica {
    /// Opens a replica from the rows of its index.
    pub fn open(
        mut keys: ReplicaKeys,
        genesis: Genesis,
        access: &mut Access<'_, '_>,
    ) -> Result<Self, ReplicaError> {
        let start = genesis_chain(&genesis.identity_id());
        let row: Option<OrderRow> = rows::get(access.index, &rows::order_key())?;
        let mut records = Records::default();
        let control = open_control(genesis, access, row.as_ref(), &mut keys, &mut records)?;
        let row = row.unwrap_or_else(|| OrderRow::at(start, control.committed_head()));
        let next_incarnations = open_next_incarnations(access)?;
        let mut replica = Self {
            order: OrderState::of(&row, &control),
            keys,
            control,
            logs: BTreeMap::new(),
            tags: BTreeMap::new(),
            cursors: EffectCursors::default(),
            peers: BTreeMap::new(),
            support: crate::peers::support::Support::open(access)?,
            parted: BTreeMap::new(),
            parted_behind: BTreeMap::new(),
            blocks: Vec::new(),
            staged: Vec::new(),
            dirty: BTreeSet::new(),
            unsigned: BTreeMap::new(),
            fresh: Vec::new(),
            vouched: BTreeMap::new(),
            vouched_at: None,
            next_incarnations_stored: !next_incarnations.is_empty(),
            next_incarnations,
            first_incarnation: 0,
            missing_tail: MissingTail::open(access)?,
            disputed: BTreeSet::new(),
            forked_generation: None,
            clock: Clock::default(),
            wanted: BTreeSet::new(),
            fetching: BTreeMap::new(),
            journal_start: None,
            releases: crate::collection::exchange::Releases::open(access.index)?,
            prunes_with_peers: false,
            recent: BTreeMap::new(),
            reissues: crate::control::reissue::Reissues::default(),
            records,
            behind_gap: crate::damage::behind_gap::BehindGap::open(access)?,
            restored_backup: None,
            unauthorized_newcomers: crate::removed::newcomers::UnauthorizedNewcomers::default(),
            stranded: crate::sharing::stranded::Attempts::default(),
            reforms: crate::order::reform::Reforms::open(access)?,
            unread: rows::get(access.index, &rows::unread_key())?,
            forks: crate::equivocation::forked_log::Forks::open(access)?,
            retry_after_control: BTreeSet::new(),
            has_no_room: false,
            log_sources: BTreeMap::new(),
            seals: crate::order::seal::Seals::open(access)?,
            newer_records: crate::control::newer_version::NewerRecords::open(access)?,
            repairing: None,
            waits_for_copy: false,
            beginning: None,
            missing_base_record: None,
            appending: false,
        };
        replica.find_beginning(access)?;
        replica.open_logs(access)?;
        Ok(replica)
    }

    fn open_logs(&mut self, access: &Access<'_, '_>) -> Result<(), ReplicaError> {
        let found: Vec<(Vec<u8>, LogRow)> = rows::scan(access.index, &[space::LOG])?;
        for (key, row) in found {
            let Ok(bytes) = <[u8; LogId::BYTES]>::try_from(&key[1..]) else { continue };
            let log = LogId::from_bytes(&bytes);
            self.clock = self.clock.max(row.clock);
            let effective = row.effective;
            self.index_log(log, row.app.as_deref());
            self.logs.insert(log, LogState::new(row));
            self.cursors.restore(log, self.countable(&log), effective);
        }
        Ok(())
    }

    /// Makes a log known under its tag, and an adopted one also under the tag of its app here.
    pub(crate) fn index_log(&mut self, log: LogId, app: Option<&str>) {
        self.tags.entry(log.tag).or_default().insert(log);
        if let Some(app) = app.filter(|_| self.keys.is_adopted(log.tag)) {
            let tag = self.keys.log_tag(app);
            self.tags.entry(tag).or_default().insert(log);
        }
    }
}

fn open_next_incarnations(access: &Access<'_, '_>) -> Result<BTreeMap<LogTag, u32>, ReplicaError> {
    let row: Option<Vec<(LogTag, u32)>> = rows::get(access.index, &rows::next_incarnations_key())?;
    Ok(row.into_iter().flatten().gather())
}

/// How many records of the chain are tentative at once while a replica is opened.
const OPEN_AT_ONCE: u64 = TENTATIVE_MAX as u64 / 2;

fn committed_height(control: &ControlLog) -> u64 {
    control.committed_state().height()
}

fn open_control(
    genesis: Genesis,
    access: &Access<'_, '_>,
    row: Option<&OrderRow>,
    keys: &mut ReplicaKeys,
    known: &mut Records,
) -> Result<ControlLog, ReplicaError> {
    let mut stored = Vec::new();
    access.index.scan_prefix(&[space::CONTROL], &mut |_, bytes| {
        stored.push(ControlRecord::from_bytes(bytes));
        ControlFlow::Continue(())
    })?;
    let mut records = Vec::new();
    for record in stored {
        records.push(record.map(|record| (record.cid(), record)).map_err(|error| unfit(&error))?);
    }
    let parents: BTreeMap<_, _> = records.iter().map(|(cid, one)| (*cid, one.prev())).gather();
    known.durable.extend(parents.keys());
    let mut committed = Vec::new();
    let mut at = row.map(|row| row.control);
    while let Some((cid, prev)) = at.and_then(|cid| Some((cid, *parents.get(&cid)?))) {
        committed.push(cid);
        at = Some(prev);
    }
    committed.reverse();
    let mut control = ControlLog::new(genesis);
    let others = place_stored(&mut control, records, &committed).map_err(|error| unfit(&error))?;
    if let Some(row) = row {
        control.commit(row.control).map_err(|error| unfit(&error))?;
    }
    // What counts first: whoever was an admin once can write any branch that lost.
    keys.learn(control.state());
    others.iter().for_each(|state| keys.hold(state));
    keys.learn(control.state());
    Ok(control)
}

/// Places stored records, and makes `chain` final. Returns the states after the others that bring
/// secrets.
fn place_stored(
    control: &mut ControlLog,
    mut records: Vec<(Cid, ControlRecord)>,
    chain: &[Cid],
) -> Result<Vec<ControlState>, CommitError> {
    let is_final = |(cid, record): &(Cid, ControlRecord)| {
        usize::try_from(record.height()).is_ok_and(|at| chain.get(at.wrapping_sub(1)) == Some(cid))
    };
    records.shared_sort_by_key(|one| (one.1.height(), !is_final(one)));
    let (mut others, mut crowded_out) = (Vec::new(), Vec::new());
    for one @ (cid, record) in &records {
        // What is final is so again, but somewhat later: a commit forgets the branches that lost,
        // and their secrets are wanted, too. Not much later, because few may be tentative at once.
        let done = committed_height(control);
        if is_final(one) && control.is_full_behind(&record.prev()) {
            control.commit(record.prev())?;
        } else if record.height() > done + OPEN_AT_ONCE
            && let Some(next) = usize::try_from(done).ok().and_then(|at| chain.get(at))
        {
            control.commit(*next)?;
        }
        match control.insert(record.clone()) {
            Err(ControlError::Full { .. }) => crowded_out.push(record),
            Err(error) => tracing::warn!(%error, "rejected a stored control record"),
            Ok(_) if is_final(one) || !brings_secrets(record) => {}
            Ok(_) => others.extend(control.state_after(cid).cloned()),
        }
    }
    if let Some(last) = chain.last() {
        control.commit(*last)?;
    }
    for record in crowded_out {
        let _ = control.insert(record.clone());
    }
    Ok(others)
}

/// Rows that are no control log of this identity are the index's fault: another one may help.
fn unfit(error: &dyn std::error::Error) -> IndexError {
    IndexError { what: format!("its control log is inconsistent: {error}") }
}
