//! Loading the control log from the index.

use crate::control::brings_secrets;
use crate::control::losing_branch::Records;
use crate::control::newer_version::NewerRecords;
use crate::control::reissue::Reissues;
use crate::control::sharing::stranded::Attempts;
use crate::rows::{OrderRow, space};
use crate::{Access, Membership, ReplicaKeys, Result};
use rhizome_block::{Cid, Gather, SharedSort};
use rhizome_identity::{
    CommitError, ControlError, ControlLog, ControlRecord, ControlState, Genesis, TENTATIVE_MAX,
};
use rhizome_log::IndexError;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

impl Membership {
    /// Loads the stored records, and gives `keys` the secrets that they contain.
    pub(crate) fn open(
        keys: &mut ReplicaKeys,
        genesis: Genesis,
        access: &Access,
        row: Option<&OrderRow>,
    ) -> Result<Self> {
        let mut records = Records::default();
        Ok(Self {
            device: keys.device(),
            control: open_control(genesis, access, row, keys, &mut records)?,
            records,
            reissues: Reissues::default(),
            newer_records: NewerRecords::open(access)?,
            losing: BTreeMap::new(),
            contested: BTreeSet::new(),
            bases: BTreeMap::new(),
            voters: BTreeMap::new(),
            read_at: None,
            voters_read_to: None,
            newcomers_checked_at: None,
            stranded: Attempts::default(),
        })
    }
}

/// How many records of the chain are tentative at once while a replica is opened.
const OPEN_AT_ONCE: u64 = TENTATIVE_MAX as u64 / 2;

fn committed_height(control: &ControlLog) -> u64 {
    control.committed_state().height()
}

fn open_control(
    genesis: Genesis,
    access: &Access,
    row: Option<&OrderRow>,
    keys: &mut ReplicaKeys,
    known: &mut Records,
) -> Result<ControlLog> {
    let mut stored = Vec::new();
    access.index.scan_prefix(&[space::CONTROL], &mut |_, bytes| {
        stored.push(ControlRecord::from_bytes(bytes));
        ControlFlow::Continue(())
    })?;
    let mut records = Vec::new();
    for record in stored {
        records.push(
            record.map(|record| (record.cid(), record)).map_err(|error| inconsistent(&error))?,
        );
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
    let others =
        insert_stored(&mut control, records, &committed).map_err(|error| inconsistent(&error))?;
    if let Some(row) = row {
        control.commit(row.control).map_err(|error| inconsistent(&error))?;
    }
    // The winning branch first: any former admin can write a losing one.
    keys.learn(control.state());
    others.iter().for_each(|state| keys.hold(state));
    keys.learn(control.state());
    Ok(control)
}

/// Inserts the stored records and commits `chain`. Returns the states after the other records that
/// contain secrets.
fn insert_stored(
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
        // Commit with a delay: a commit forgets the losing branches, whose secrets are needed too.
        // The delay is short, because few records may be tentative at once.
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

/// Rows that are not a control log of this identity are an index error, which a rebuild may fix.
fn inconsistent(error: &dyn std::error::Error) -> IndexError {
    IndexError { what: format!("its control log is inconsistent: {error}") }
}
