//! Branches of the control log that lost to what is committed here, and by a reform may win.
//!
//! Their records are set aside, shown to peers that may need them, and looked at whenever one is
//! new: one that leads to a reform which overrules what was confirmed becomes the rival, and this
//! replica rewinds.

use super::{Reforms, Rival, as_reform, generation_of};
use crate::access::{Access, ReplicaError};
use crate::control::brings_secrets;
use crate::input::Effect;
use crate::peers::in_messages;
use crate::replica::Replica;
use crate::rows::{self, EntryRow};
use crate::stage::Staged;
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Block, Cid, SharedSort};
use rhizome_cluster::EntryBody;
use rhizome_identity::{Author, ControlLog, ControlRecord, DeviceId, WAITING_BYTES_MAX};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;

/// Most control records kept aside that lost to what is committed here, because a reform may build
/// on them: an admin that is cut off writes a few.
pub(crate) const LOSING_RECORDS_MAX: usize = 256;

/// Most of them that one sender brought and nothing here leads to yet: an honest one sends parents
/// first, so a few wait for a moment. Whoever sends more pushes out its own.
pub(crate) const LOSING_RECORDS_OF_ONE_MAX: usize = LOSING_RECORDS_MAX / 4;

/// A record that lost to what is committed.
#[derive(Clone, Debug)]
pub(super) struct LosingRecord {
    pub record: ControlRecord,
    /// It was looked at, with all it builds on.
    seen: bool,
    /// It is durable, or about to be.
    staged: bool,
    /// It holds where it stands. Others may be made up by anybody.
    proven: bool,
    /// The device that brought it; those who are unknown count as one.
    from: Option<DeviceId>,
    /// Whose share of those that hold it takes.
    sponsor: Author,
}

impl Reforms {
    /// Records that lost and hold where they stand.
    pub(crate) fn lost(&self) -> impl Iterator<Item = &ControlRecord> {
        self.losing.values().filter(|one| one.proven).map(|one| &one.record)
    }

    /// How many records are kept that nothing here leads to.
    pub(crate) fn unproven(&self) -> usize {
        self.losing.values().filter(|one| !one.proven).count()
    }

    /// Makes room for one more record of a sender among those that nothing leads to yet: it pushes
    /// out its own, or, where all together are too many, those of who brought most.
    fn make_room(&mut self, from: Option<DeviceId>, bytes: usize) {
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

    /// Notes that a record holds where it stands; `false` if its sponsor has too many such.
    fn prove(&mut self, record: &ControlRecord, sponsor: Author) -> bool {
        let known = self.losing.values().filter(|one| one.proven && one.sponsor == sponsor).count();
        let Some(losing) = self.losing.get_mut(&record.cid()) else { return false };
        losing.sponsor = sponsor;
        (losing.seen, losing.proven) = (true, losing.proven || known < LOSING_RECORDS_MAX);
        losing.proven
    }
}

/// The author, or who let it in on this path: a thief can make up as many admins as it likes there.
fn sponsor(author: Author, path: &[ControlRecord]) -> Author {
    path.iter().rev().fold(author, |author, record| match author {
        Author::Device(device) if record.admits(&device) => record.author(),
        _ => author,
    })
}

impl Replica {
    /// Keeps a record that lost to what is committed: a reform may build on it.
    pub(crate) fn keep_losing_record(&mut self, record: ControlRecord, from: Option<DeviceId>) {
        let (cid, bytes) = (record.cid(), record.to_bytes().len());
        if self.reforms.losing.contains_key(&cid) {
            return;
        }
        let from = from.filter(|device| self.control.state().device(device).is_some());
        self.reforms.make_room(from, bytes);
        let (sponsor, seen, staged, proven) = (record.author(), false, false, false);
        let losing = LosingRecord { record, seen, staged, proven, from, sponsor };
        self.reforms.losing.insert(cid, losing);
    }

    /// Notes the generation that a record would have begun which lost, and holds where it stands.
    /// A change of the voters that loses had taken effect only if a reform has undone it.
    fn note_contested(&mut self, lost: &ControlRecord) {
        if as_reform(lost).is_some() || self.newest_reform().is_some() {
            self.reforms.contested.extend(generation_of(lost));
        }
    }

    /// Keeps records that lost to one that is committed now: a reform may build on them.
    pub(crate) fn keep_losing_records(&mut self, lost: Vec<ControlRecord>) {
        if !lost.is_empty() {
            self.tell_of_lost();
        }
        for record in lost.into_iter().filter(|_| !planted(Bug::AsideLost)) {
            self.reforms.losing.remove(&record.cid());
            self.note_contested(&record);
            self.keep_losing_record(record.clone(), None);
            if let Some(losing) = self.reforms.losing.get_mut(&record.cid()) {
                (losing.staged, losing.proven) = (true, true);
            }
        }
    }

    /// Looks at the branches that were set aside: their secrets are kept for reading, and one that
    /// leads to a reform may win over what is committed here. Their records are staged, so that a
    /// later run knows them, too.
    pub(crate) fn weigh_losing_branches(
        &mut self,
        access: &Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        let fresh = self.reforms.losing.values().filter(|one| !one.seen);
        let mut fresh: Vec<ControlRecord> = fresh.map(|one| one.record.clone()).collect();
        // Parents first, which is how a fold meets them: the same reform overrules there as here.
        fresh.shared_sort_by_key(ControlRecord::height);
        for record in fresh {
            if self.reforms.rival.is_some() {
                return Ok(());
            }
            let Some((fork, path)) = self.path_to(&record) else { continue };
            if fork >= self.control.committed_state().height() {
                continue;
            }
            let mut log = self.control.reopened(fork);
            let holds = path.iter().all(|record| log.insert(record.clone()).is_ok());
            let state = log.state_after(&record.cid()).filter(|_| holds);
            // Whoever adds a signature to the record of another makes a new one.
            let signer = record.signatures().last().map_or(record.author(), |signed| signed.by);
            let sponsor = sponsor(signer, &path);
            let Some(state) = state.filter(|_| self.reforms.prove(&record, sponsor)) else {
                self.reforms.losing.remove(&record.cid());
                continue;
            };
            let (entered, kept) = (log.cid_at(fork + 1), self.control.cid_at(fork + 1));
            let overrules = as_reform(&record).is_some()
                && self.is_reform_by_owner(state, &path)
                && self.may_overrule(access, fork, &path)?;
            if state.is_space() && as_reform(&record).is_some() && entered != kept && !overrules {
                // If it were stored and relayed, it would win on devices that are catching up.
                self.reforms.losing.remove(&record.cid());
                continue;
            }
            if brings_secrets(&record) {
                self.keys.hold(state);
            }
            self.note_contested(&record);
            for record in &path {
                self.stage_losing_record(record);
            }
            self.note_reissues([record.clone()]);
            self.note_lost(&record);
            if !overrules {
                continue;
            }
            if entered != kept && !self.can_follow(&log) {
                self.note_overruled(&record);
            } else if entered != kept {
                tracing::warn!(reform = %record.cid(), "a reform overrides confirmed entries");
                self.reforms.rival = Some(Rival { fork, log });
            }
        }
        Ok(())
    }

    /// The control log with the branch that leads to a record which lost, and nothing final from
    /// where that forks off.
    pub(crate) fn reopened_for(&self, lost: &Cid) -> Option<ControlLog> {
        let (fork, path) = self.path_to(&self.reforms.losing.get(lost)?.record)?;
        let mut log = self.control.reopened(fork);
        let holds = path.into_iter().all(|record| log.insert(record).is_ok());
        (holds && log.state_after(lost).is_some()).then_some(log)
    }

    /// What earlier runs set aside: peers may need it, and fellow voters confirm nothing behind a
    /// place that names it until they hold it.
    pub(crate) fn remember_losing_records(&mut self, lost: &[ControlRecord]) {
        let is_reform = |record: &ControlRecord| as_reform(record).is_some();
        let voters = self.control.committed_state().voters();
        let votes = voters.len() > 1 && voters.contains(&self.device());
        let wanted = votes || lost.iter().any(is_reform) || self.knows_newcomers(lost);
        if self.reforms.bases.is_empty() && !wanted && !self.may_lose_carries() {
            return;
        }
        for record in &lost[lost.len().saturating_sub(LOSING_RECORDS_MAX)..] {
            self.note_contested(record);
            // Power may have failed between a reform that wins and the going back.
            let seen = !is_reform(record);
            let (sponsor, record, from) = (record.author(), record.clone(), None);
            let losing = LosingRecord { record, seen, staged: true, proven: true, from, sponsor };
            self.reforms.losing.entry(losing.record.cid()).or_insert(losing);
        }
    }

    /// A peer cannot take what we hold: what it was written under may be of a branch that lost.
    pub(crate) fn show_losing_records(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        let Some(peer) = self.peers.get_mut(&device) else { return };
        if self.reforms.losing.is_empty() || std::mem::replace(&mut peer.shown_losing_records, true)
        {
            return;
        }
        let mut records: Vec<ControlRecord> =
            self.reforms.losing.values().map(|losing| losing.record.clone()).collect();
        records.shared_sort_by_key(ControlRecord::height);
        let records = records.into_iter().map(|record| ByteBuf::from(record.to_bytes()));
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    fn stage_losing_record(&mut self, record: &ControlRecord) {
        let losing = self.reforms.losing.get_mut(&record.cid());
        if losing.is_none_or(|losing| std::mem::replace(&mut losing.staged, true)) {
            return;
        }
        let (cid, height, bytes) = (record.cid(), record.height(), record.to_bytes());
        self.blocks.push(Block { cid, bytes: bytes.clone() });
        self.staged.push(Staged::Control { cid, height, bytes });
    }

    /// The records from the chain to a reform that was set aside, oldest first, and the height of
    /// the one they follow.
    fn path_to(&self, reform: &ControlRecord) -> Option<(u64, Vec<ControlRecord>)> {
        let mut path = vec![reform.clone()];
        let mut at = reform.prev();
        for _ in 0..=LOSING_RECORDS_MAX {
            if let Some(height) = self.height_of(&at) {
                path.reverse();
                return Some((height, path));
            }
            let losing = self.reforms.losing.get(&at).map(|losing| &losing.record);
            let record = losing.or_else(|| self.control.record(&at))?;
            at = record.prev();
            path.push(record.clone());
        }
        None
    }

    /// A reform does not undo the removal of who signed it, or anything that leads to it: the kit
    /// alone may. And it may only overrule what was placed behind its base: whoever knew an order
    /// that far knew the record.
    fn may_overrule(
        &self,
        access: &Access<'_, '_>,
        fork: u64,
        path: &[ControlRecord],
    ) -> Result<bool, ReplicaError> {
        let Some(record) = path.last() else { return Ok(false) };
        let state = self.control.committed_state();
        // A device that nobody here knows was let in on the path, by somebody who is judged there.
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
        for i in reform.base.i + 1..=self.order.applied.i {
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
}
