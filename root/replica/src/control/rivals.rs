//! Control branches that lost to the committed one, and may still win through a reform.
//!
//! Their records are kept, sent to peers that may need them, and evaluated whenever a new one
//! arrives. A branch with a reform that overrules committed entries becomes the rival, and this
//! replica rewinds.

use crate::control::brings_secrets;
use crate::control::fences::{as_reform, generation_of};
use crate::peers::in_messages;
use crate::rows::{self, EntryRow};
use crate::{Access, Batch, Effect, Membership, Order, ReplicaKeys, Result};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, SharedSort};
use rhizome_cluster::EntryBody;
use rhizome_identity::{Author, ControlLog, ControlRecord, DeviceId, WAITING_BYTES_MAX};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;

/// Most losing records that are kept because a reform may build on them. A partitioned admin writes
/// only a few.
pub(crate) const LOSING_RECORDS_MAX: usize = 256;

/// Most unproven records of one sender. An honest one sends parents first, so few wait, and only
/// briefly. A sender that exceeds the limit evicts its own.
pub(crate) const LOSING_RECORDS_OF_ONE_MAX: usize = LOSING_RECORDS_MAX / 4;

/// A record that lost to the committed branch.
#[derive(Clone, Debug)]
pub(crate) struct LosingRecord {
    pub record: ControlRecord,
    /// It was evaluated, with all its ancestors.
    seen: bool,
    /// It is durable, or about to be.
    staged: bool,
    /// It is valid on its branch. Anyone can forge the others.
    proven: bool,
    /// The device that sent it; all unknown devices count as one.
    from: Option<DeviceId>,
    /// The author whose quota of proven records it uses.
    sponsor: Author,
}

impl Membership {
    /// Whether a losing reform is known, which a device may have followed.
    pub(crate) fn is_disputed(&self) -> bool {
        let is_reform = |losing: &LosingRecord| as_reform(&losing.record).is_some();
        !self.contested.is_empty() || self.losing.values().any(is_reform)
    }

    /// The losing records that are valid on their branch.
    pub(crate) fn lost(&self) -> impl Iterator<Item = &ControlRecord> {
        self.losing.values().filter(|one| one.proven).map(|one| &one.record)
    }

    /// How many kept records have no known path from the chain.
    pub(crate) fn unproven(&self) -> usize {
        self.losing.values().filter(|one| !one.proven).count()
    }

    /// Makes space for one more unproven record of a sender. It evicts the sender's own or, if the
    /// total is too large, those of the sender with the most.
    fn evict_unproven(&mut self, from: Option<DeviceId>, bytes: usize) {
        loop {
            let mut count: BTreeMap<Option<DeviceId>, usize> = BTreeMap::new();
            let mut held = bytes;
            for one in self.losing.values().filter(|one| !one.proven) {
                *count.entry(one.from).or_default() += 1;
                held += one.record.to_bytes().len();
            }
            let is_full =
                count.values().sum::<usize>() >= LOSING_RECORDS_MAX || held > WAITING_BYTES_MAX;
            let most = count.iter().max_by_key(|(_, count)| **count).map(|(from, _)| *from);
            let whose = match count.get(&from) {
                Some(own) if *own >= LOSING_RECORDS_OF_ONE_MAX => from,
                _ if is_full => match most {
                    Some(most) => most,
                    None => return,
                },
                _ => return,
            };
            let of = |one: &&LosingRecord| !one.proven && one.from == whose;
            let out = self.losing.iter().find(|(_, one)| of(one)).map(|(cid, _)| *cid);
            let Some(out) = out else { return };
            self.losing.remove(&out);
        }
    }

    /// Notes that a record is valid on its branch. Returns `false` if its sponsor's quota is used
    /// up.
    fn prove(&mut self, record: &ControlRecord, sponsor: Author) -> bool {
        let known = self.losing.values().filter(|one| one.proven && one.sponsor == sponsor).count();
        let Some(losing) = self.losing.get_mut(&record.cid()) else { return false };
        losing.sponsor = sponsor;
        (losing.seen, losing.proven) = (true, losing.proven || known < LOSING_RECORDS_MAX);
        losing.proven
    }
}

/// The author, or the device that enrolled it on this path: a thief can invent any number of admins
/// there.
fn sponsor(author: Author, path: &[ControlRecord]) -> Author {
    path.iter().rev().fold(author, |author, record| match author {
        Author::Device(device) if record.admits(&device) => record.author(),
        _ => author,
    })
}

impl Membership {
    /// Keeps a record that lost to the committed branch: a reform may build on it.
    pub(crate) fn keep_losing_record(&mut self, record: ControlRecord, from: Option<DeviceId>) {
        let (cid, bytes) = (record.cid(), record.to_bytes().len());
        if self.losing.contains_key(&cid) {
            return;
        }
        let from = from.filter(|device| self.control.state().device(device).is_some());
        self.evict_unproven(from, bytes);
        let (sponsor, seen, staged, proven) = (record.author(), false, false, false);
        let losing = LosingRecord { record, seen, staged, proven, from, sponsor };
        self.losing.insert(cid, losing);
    }

    /// Notes the generation that a valid losing record would have started. A losing change of
    /// voters had taken effect only if a reform undid it.
    fn note_contested(&mut self, lost: &ControlRecord) {
        if as_reform(lost).is_some() || self.newest_reform().is_some() {
            self.contested.extend(generation_of(lost));
        }
    }

    /// Keeps the records that lost to a newly committed one: a reform may build on them.
    pub(crate) fn keep_losing_records(&mut self, lost: Vec<ControlRecord>) {
        if !lost.is_empty() {
            self.mark_losing_records_new();
        }
        for record in lost.into_iter().filter(|_| !planted(Bug::AsideLost)) {
            self.losing.remove(&record.cid());
            self.note_contested(&record);
            self.keep_losing_record(record.clone(), None);
            if let Some(losing) = self.losing.get_mut(&record.cid()) {
                (losing.staged, losing.proven) = (true, true);
            }
        }
    }

    /// Evaluates the losing branches: their secrets are kept for reading, and one with a reform may
    /// overrule the committed branch. Their records are staged, so that they survive a restart.
    pub(crate) fn evaluate_losing_branches(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        access: &Access,
    ) -> Result<()> {
        let fresh = self.losing.values().filter(|one| !one.seen);
        let mut fresh: Vec<ControlRecord> = fresh.map(|one| one.record.clone()).collect();
        // Parents first, as in a replay, so that the same reform overrules in both.
        fresh.shared_sort_by_key(ControlRecord::height);
        for record in fresh {
            if order.has_rival() {
                return Ok(());
            }
            let Some((fork, path)) = self.path_to(&record) else { continue };
            if fork >= self.control.committed_state().height() {
                continue;
            }
            let mut log = self.control.reopened(fork);
            let holds = path.iter().all(|record| log.insert(record.clone()).is_ok());
            let state = log.state_after(&record.cid()).filter(|_| holds);
            // Adding a signature to another author's record creates a new record.
            let signer = record.signatures().last().map_or(record.author(), |signed| signed.by);
            let sponsor = sponsor(signer, &path);
            let Some(state) = state.filter(|_| self.prove(&record, sponsor)) else {
                self.losing.remove(&record.cid());
                continue;
            };
            let (entered, kept) = (log.cid_at(fork + 1), self.control.cid_at(fork + 1));
            let overrules = as_reform(&record).is_some()
                && self.is_reform_by_owner(state, &path)
                && self.may_overrule(order, access, fork, &path)?;
            if state.is_space() && as_reform(&record).is_some() && entered != kept && !overrules {
                // If it were stored and relayed, it would win on devices that are catching up.
                self.losing.remove(&record.cid());
                continue;
            }
            if brings_secrets(&record) {
                keys.hold(state);
            }
            self.note_contested(&record);
            for record in &path {
                self.stage_losing_record(batch, record);
            }
            self.note_reissues([record.clone()]);
            self.note_lost(&record);
            if !overrules {
                continue;
            }
            if entered != kept && !order.can_follow(self, &log) {
                order.note_overruled(&record);
            } else if entered != kept {
                tracing::warn!(reform = %record.cid(), "a reform overrides confirmed entries");
                order.set_rival(fork, log);
            }
        }
        Ok(())
    }

    /// The control log with the branch that leads to a losing record, and nothing committed after
    /// the fork point.
    pub(crate) fn reopened_for(&self, lost: &Cid) -> Option<ControlLog> {
        let (fork, path) = self.path_to(&self.losing.get(lost)?.record)?;
        let mut log = self.control.reopened(fork);
        let holds = path.into_iter().all(|record| log.insert(record).is_ok());
        (holds && log.state_after(lost).is_some()).then_some(log)
    }

    /// Loads the stored losing records. Peers may need them, and other voters commit nothing after
    /// an entry that refers to one until they have it.
    pub(super) fn remember_losing_records(&mut self, lost: &[ControlRecord]) {
        let is_reform = |record: &ControlRecord| as_reform(record).is_some();
        let voters = self.control.committed_state().voters();
        let votes = voters.len() > 1 && voters.contains(&self.device());
        let wanted = votes || lost.iter().any(is_reform) || self.knows_newcomers(lost);
        if self.bases.is_empty() && !wanted && !self.may_lose_carries() {
            return;
        }
        for record in &lost[lost.len().saturating_sub(LOSING_RECORDS_MAX)..] {
            self.note_contested(record);
            // The power may have failed between a winning reform and the rewind.
            let seen = !is_reform(record);
            let (sponsor, record, from) = (record.author(), record.clone(), None);
            let losing = LosingRecord { record, seen, staged: true, proven: true, from, sponsor };
            self.losing.entry(losing.record.cid()).or_insert(losing);
        }
    }

    fn stage_losing_record(&mut self, batch: &mut Batch, record: &ControlRecord) {
        let losing = self.losing.get_mut(&record.cid());
        if losing.is_none_or(|losing| std::mem::replace(&mut losing.staged, true)) {
            return;
        }
        batch.push_record(record);
    }

    /// The records from the chain to a losing reform, oldest first, and the height of their parent.
    fn path_to(&self, reform: &ControlRecord) -> Option<(u64, Vec<ControlRecord>)> {
        let mut path = vec![reform.clone()];
        let mut at = reform.prev();
        for _ in 0..=LOSING_RECORDS_MAX {
            if let Some(height) = self.height_of(&at) {
                path.reverse();
                return Some((height, path));
            }
            let losing = self.losing.get(&at).map(|losing| &losing.record);
            let record = losing.or_else(|| self.control.record(&at))?;
            at = record.prev();
            path.push(record.clone());
        }
        None
    }

    /// A reform cannot undo the removal of its signer, or of a signer on its path; only the
    /// recovery kit can. It may overrule only records sequenced after its base, because its author
    /// knew the others.
    fn may_overrule(
        &self,
        order: &Order,
        access: &Access,
        fork: u64,
        path: &[ControlRecord],
    ) -> Result<bool> {
        let Some(record) = path.last() else { return Ok(false) };
        let state = self.control.committed_state();
        // A device that is unknown here was enrolled on the path, by a signer that is checked too.
        let removed = |by: &Author| match by {
            Author::Device(id) => state.device(id).is_some_and(|one| !one.is_live()),
            Author::Recovery | Author::Root => false,
        };
        let by_kit = record.signatures().iter().any(|signed| signed.by == Author::Recovery);
        let judged = if by_kit { std::slice::from_ref(record) } else { path };
        let mut signatures = judged.iter().flat_map(ControlRecord::signatures);
        if !state.is_space() && signatures.any(|signed| removed(&signed.by)) {
            tracing::warn!(reform = %record.cid(), "refused a reform from a removed device");
            return Ok(false);
        }
        let Some(reform) = as_reform(record) else { return Ok(false) };
        let at_base: Option<EntryRow> = rows::get(access.index, &rows::entry_key(reform.base.i))?;
        if at_base.is_none_or(|row| row.seen != reform.base) {
            return Ok(true);
        }
        let first = self.control.chain_from(fork + 1).first().map(|record| record.cid());
        for i in reform.base.i + 1..=order.applied().i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            if let Some(EntryBody::Control { record }) = row.map(|row| row.body)
                && Some(record) == first
            {
                return Ok(true);
            }
        }
        tracing::warn!(reform = %record.cid(), "refused a reform that omits earlier history");
        Ok(false)
    }

    pub(crate) fn send_all_losing_records(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let mut records: Vec<ControlRecord> =
            self.losing.values().map(|losing| losing.record.clone()).collect();
        records.shared_sort_by_key(ControlRecord::height);
        let records = records.into_iter().map(|record| ByteBuf::from(record.to_bytes()));
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    pub(crate) fn has_losing_records(&self) -> bool {
        !self.losing.is_empty()
    }
}
