//! Pruning: a checkpoint stands for the history below it, and the journal begins there.
//!
//! Three replicas want that: one whose history takes room, one that was away for so long that
//! nobody it meets holds what it lacks, and a new one that meets nobody else. For all of them the
//! journal is written anew ([`Pruned`]): what the checkpoint needs stands in front, then whatever
//! lies above it, in its old order; the driver empties the index and folds that. So a replica that
//! was pruned is one that began at the checkpoint, and its own events above it are where they were.
//!
//! Nothing is dropped here that is not sealed, that a device which is not dormant never merged, or
//! of which no cloud peer holds the history, unless the person chose to forget it
//! ([`PruneObstacle`]). When it pays is the pod's to say.

use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::Base;
use crate::damage::inventory::{LOST_MAX, Lost};
use crate::damage::repair::{Repair, spots};
use crate::peers::message::Part;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows::{self, LogRow, space};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Block, Cid, Codec, Gather, SharedSort, peek_kind};
use rhizome_cluster::{Certificate, Entry};
use rhizome_identity::{ControlRecord, DeviceId};
use rhizome_log::{EventId, Gap, Index, LogId, RunSignature, read_header};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Why the history below a checkpoint is still needed here.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum PruneObstacle {
    /// The journal begins there, or above, already.
    #[error(
        "there is no history older than a checkpoint on this device; create a newer checkpoint"
    )]
    Nothing,
    /// The disk may have forgotten something, or the order was redone not long ago.
    #[error(
        "this device has not verified its history yet: its disk was restored from a backup, or \
         the order has not passed the entries that a reform voided"
    )]
    Uncertain,
    /// The order that is held here may fall, and what a checkpoint stands for is not taken anew.
    #[error("two conflicting orders were signed, and no reform has chosen between them yet")]
    TwoOrders,
    /// Too few devices came to the same documents there.
    #[error("the checkpoint is not yet attested by a majority of trusted devices")]
    Unsealed {
        /// Whose word is missing.
        missing: BTreeSet<DeviceId>,
    },
    /// Devices that did not say since that they hold everything below.
    #[error("some devices do not yet have all history before the checkpoint")]
    Behind {
        /// Which.
        devices: BTreeSet<DeviceId>,
    },
    /// No cloud peer that is connected holds the checkpoint and all history below it.
    #[error(
        "no connected cloud peer has the history before the checkpoint; add or reconnect one, or \
         discard that history with --forget-history"
    )]
    Unkept,
}

/// A journal that begins at a checkpoint.
#[derive(Clone, Debug)]
pub struct Pruned {
    /// What stands in front, in this order.
    pub first: Vec<Block>,
    /// What is kept of the rest.
    pub keep: Keep,
    /// Whether copies of damaged blocks lie elsewhere than where they belong ([`crate::Mends`]).
    pub is_mended: bool,
}

/// Says of each block of a journal, in their order, whether it is needed above a checkpoint.
#[derive(Clone, Debug, Default)]
pub struct Keep {
    /// The last event of each log that the checkpoint stands for.
    floors: BTreeMap<LogId, u64>,
    /// The last entry it stands for; entries above are kept, unless the order is taken anew.
    placed: Option<u64>,
    /// Blocks that stand in front already.
    front: BTreeSet<Cid>,
    /// Sealed blocks, manifests and seals that are kept.
    kept: BTreeSet<Cid>,
    /// Released manifests and their exclusive blocks.
    discarded: BTreeSet<Cid>,
    /// Whether everything else is kept, because no history is pruned.
    is_unpruned: bool,
    /// Events of branches of logs that do not stand.
    dropped: BTreeSet<EventId>,
    /// Body of the event whose header came last, and whether that is kept.
    body: Option<([u8; 32], bool)>,
}

impl Keep {
    /// Also drops these manifests and blocks.
    pub fn discard(&mut self, blocks: BTreeSet<Cid>) {
        self.discarded = blocks;
    }

    /// Also drops these blocks, whatever their kind.
    pub(crate) fn omit(&mut self, blocks: impl Iterator<Item = Cid>) {
        self.front.extend(blocks);
    }

    /// Whether something that is needed above the checkpoint is known to the index alone. Segments
    /// that were cut between two sections look whole.
    #[must_use]
    pub fn misses(&self, damage: &Repair) -> bool {
        // Where so much is lost there may be more.
        damage.lost.len() >= LOST_MAX || damage.lost.iter().any(|lost| self.needs(lost))
    }

    /// Whether something that is damaged is needed above the checkpoint.
    fn needs(&self, lost: &Lost) -> bool {
        let part = match lost {
            Lost::Part { part, .. } => part,
            Lost::Known { block, .. } => return self.clone().wants(&block.cid, &block.bytes),
        };
        match part {
            Part::Event { log, seq } => self.is_above(log, *seq),
            Part::Entry { i } => self.is_placed(*i),
            Part::Block { cid } => self.keeps_block(cid),
        }
    }

    fn keeps_block(&self, cid: &Cid) -> bool {
        (self.is_unpruned || self.kept.contains(cid)) && !self.discarded.contains(cid)
    }

    fn is_above(&self, log: &LogId, seq: u64) -> bool {
        self.floors.get(log).is_none_or(|floor| seq > *floor)
    }

    fn is_placed(&self, i: u64) -> bool {
        self.placed.is_some_and(|placed| i > placed)
    }

    /// Whether the next block is kept.
    pub fn wants(&mut self, cid: &Cid, bytes: &[u8]) -> bool {
        if self.front.contains(cid) {
            return false;
        }
        if cid.codec() == Codec::Raw {
            let body = self.body.take().filter(|(hash, _)| hash == cid.digest());
            return body.map_or_else(|| self.keeps_block(cid), |(_, kept)| kept);
        }
        match peek_kind(bytes) {
            Some("event") => {
                let Ok(header) = read_header(bytes) else { return true };
                let id = EventId(*cid);
                if header.prev.is_some_and(|prev| self.dropped.contains(&prev)) {
                    self.dropped.insert(id);
                }
                let kept = self.is_above(&header.log, header.seq)
                    && !self.dropped.contains(&id)
                    && !planted(Bug::UnsentDropped);
                self.body = Some((header.ct_hash, kept));
                kept
            }
            Some("run") => {
                RunSignature::read(bytes).map_or(true, |one| self.is_above(&one.log, one.head.seq))
            }
            Some("entry") => Entry::read(bytes).is_ok_and(|entry| self.is_placed(entry.i)),
            Some("certificate") => {
                Certificate::read(bytes).is_ok_and(|one| self.is_placed(one.seen.i))
            }
            Some("base" | "base-part") if self.is_unpruned => true,
            // Copies lie where they belong from now on.
            Some("base" | "base-part" | "mend") => false,
            Some("manifest" | "manifest-node" | "seal" | "release") => self.keeps_block(cid),
            // What the driver keeps here, and what came since.
            _ => true,
        }
    }
}

/// Whether a row of the index outlasts a journal that is written anew: no block tells it, and it
/// names no place in the journal.
#[must_use]
pub fn outlasts_prune(key: &[u8]) -> bool {
    key == rows::overtaken_key()
        || matches!(key, [space::MISSING_TAIL | space::SUPPORT, ..])
        || key.starts_with(&crate::equivocation::lost_branch::LOST_BRANCHES)
}

impl Replica {
    /// The base at which the journal begins, if it does not begin at the start.
    pub fn standing(&self, access: &Access<'_, '_>) -> Result<Option<Base>, ReplicaError> {
        let bytes = access.index.get(&rows::base_key())?;
        Ok(bytes.map(|bytes| Base::read(&bytes)).transpose().map_err(rows::RowError::from)?)
    }

    /// The checkpoints that are whole here and not void, oldest first.
    pub fn checkpoints(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Vec<(Cid, Manifest)>, ReplicaError> {
        let read = |(cid, bytes): (Cid, Vec<u8>)| Some((cid, Manifest::of_row(&bytes)?));
        let all = self.manifests(access)?.into_iter().filter_map(read);
        let counts =
            |one: &Manifest| one.purpose == PinPurpose::Snapshot && !self.is_fenced(&one.seen);
        let mut found: Vec<_> = all.filter(|(_, manifest)| counts(manifest)).collect();
        found.shared_sort_by_key(|(_, manifest)| manifest.seen.i);
        found.into_iter().map(|(cid, list)| Ok((cid, self.with_root(access, list)?))).collect()
    }

    /// The proof of the order that ends at `i`, if one is kept that ends there.
    pub fn certificate_at(
        &self,
        access: &Access<'_, '_>,
        i: u64,
    ) -> Result<Option<Certificate>, ReplicaError> {
        rows::get(access.index, &rows::certificate_key(i))
    }

    /// Whether the history below a checkpoint of this device is needed here no more. `forget`: the
    /// person does not want it to be kept anywhere.
    pub fn may_prune(
        &self,
        access: &Access<'_, '_>,
        base: &Base,
        forget: bool,
    ) -> Result<Result<(), PruneObstacle>, ReplicaError> {
        if let Some(obstacle) = self.local_obstacle(access, base)? {
            return Ok(Err(obstacle));
        }
        if self.sealed_at(&base.seen).is_none() {
            return Ok(Err(PruneObstacle::Unsealed { missing: self.silent_at(&base.seen) }));
        }
        let devices = self.not_sealed_since(access, &base.seen)?;
        if !devices.is_empty() {
            return Ok(Err(PruneObstacle::Behind { devices }));
        }
        let kept = forget || self.peers.keys().any(|device| self.holds_below(device, base, false));
        Ok(if kept { Ok(()) } else { Err(PruneObstacle::Unkept) })
    }

    /// Repeats the checks for a checkpoint that [`Self::may_prune`] accepted weeks ago. Since then,
    /// newer attestations may have evicted its own, and a release may have superseded it.
    ///
    /// # Errors
    ///
    /// The outer error means that the index cannot be read.
    pub fn may_still_prune(
        &self,
        access: &Access<'_, '_>,
        base: &Base,
    ) -> Result<Result<(), PruneObstacle>, ReplicaError> {
        if let Some(obstacle) = self.local_obstacle(access, base)? {
            return Ok(Err(obstacle));
        }
        if self.place(access, base.seen.i)? != Some(base.seen) {
            return Ok(Err(PruneObstacle::Nothing));
        }
        let devices = self.not_sealed_since(access, &base.seen)?;
        if !devices.is_empty() {
            return Ok(Err(PruneObstacle::Behind { devices }));
        }
        let is_released = base.manifest.is_some_and(|manifest| self.is_released(&manifest));
        let kept = self.peers.keys().any(|device| self.holds_below(device, base, is_released));
        Ok(if kept { Ok(()) } else { Err(PruneObstacle::Unkept) })
    }

    /// The obstacle in this replica's own journal or order, if there is one.
    fn local_obstacle(
        &self,
        access: &Access<'_, '_>,
        base: &Base,
    ) -> Result<Option<PruneObstacle>, ReplicaError> {
        let stands = self.standing(access)?.is_some_and(|old| old.seen.i >= base.seen.i);
        Ok(if stands || base.seen.i == 0 || base.seen.i > self.order.applied.i {
            Some(PruneObstacle::Nothing)
        } else if !self.is_certain_above(base.seen.i) {
            Some(PruneObstacle::Uncertain)
        } else if self.has_two_orders() {
            Some(PruneObstacle::TwoOrders)
        } else {
            self.may_have_forked(access, base)?.then_some(PruneObstacle::Uncertain)
        })
    }

    /// Whether a checkpoint may be on a fork that a restored sole voter made: a connected peer
    /// announced an order that this replica has not been able to follow. There may be no proof,
    /// because pruned peers cannot show where the orders diverge.
    fn may_have_forked(&self, access: &Access<'_, '_>, base: &Base) -> Result<bool, ReplicaError> {
        let certificate = self.certificate_at(access, base.seen.i)?;
        if certificate.is_none_or(|certificate| certificate.acks.len() > 1) {
            return Ok(false);
        }
        for (device, peer) in &self.peers {
            let end = &peer.order_end;
            let counts = end.g >= self.reformed_generation() && !self.is_untrusted_member(device);
            if counts && (end.i > self.order.end.i || self.contradicts(access, end)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the disk has forgotten nothing, and no reform left void places above `i`.
    pub(crate) fn is_certain_above(&self, i: u64) -> bool {
        self.missing_tail.is_none()
            && !self.is_rewinding()
            && !self.is_overruled()
            && !self.reforms.is_void_above(i)
    }

    /// Whether a connected cloud peer holds all history below a checkpoint, and the checkpoint
    /// itself unless it `is_released`.
    fn holds_below(&self, device: &DeviceId, base: &Base, is_released: bool) -> bool {
        let Some(peer) = self.peers.get(device).filter(|_| self.is_cloud_peer(device)) else {
            return false;
        };
        let mut heads = base.logs.iter().filter_map(|one| Some((one.log, one.head?.seq)));
        peer.greeted
            && !self.is_left_behind(device)
            && base.manifest.is_some_and(|manifest| is_released || peer.kept.contains(&manifest))
            && peer.order_at >= base.seen.i
            && heads.all(|(log, seq)| peer.session.theirs(&log) >= seq)
    }

    /// The journal as it is when it begins at `base`, whose order `certificate` proves. `None`: not
    /// all that it takes is here. Whoever held less of the order than the base (`behind`) takes the
    /// order above it anew, unless it is damage that it ends at: what lies behind that may be
    /// nowhere else.
    pub fn pruned(
        &self,
        access: &Access<'_, '_>,
        base: &Base,
        certificate: Option<&Certificate>,
    ) -> Result<Option<Pruned>, ReplicaError> {
        let Some(mut first) = self.front(access, base, certificate)? else { return Ok(None) };
        first.extend(self.past_groups_block(access, base)?);
        let behind = self.order.end.i < base.seen.i && !self.behind_gap.has_entries();
        let floors = base.logs.iter().filter_map(|one| Some((one.log, one.head?.seq)));
        let keep = Keep {
            floors: floors.gather(),
            placed: (!behind).then_some(base.seen.i),
            front: first.iter().map(|block| block.cid).gather(),
            kept: self.kept_above(access, base)?,
            dropped: self.forks.dropped().clone(),
            ..Keep::default()
        };
        Ok(Some(Pruned { first, keep, is_mended: is_mended(access)? }))
    }

    /// The first blocks of a journal that starts at `base`. `None` if one of them is missing.
    pub(crate) fn front(
        &self,
        access: &Access<'_, '_>,
        base: &Base,
        certificate: Option<&Certificate>,
    ) -> Result<Option<Vec<Block>>, ReplicaError> {
        if !self.has_placed(&base.control) {
            return Ok(None);
        }
        let mut first = self.records(access, &base.control)?;
        if let Some(manifest) = base.manifest
            && !self.add_set(access, manifest, &mut first)?
        {
            return Ok(None);
        }
        first.extend(base.journal_blocks());
        first.extend(certificate.map(Certificate::block));
        Ok(Some(first))
    }

    /// The journal with all of its history, for a rewrite that only [discards](Keep::discard) sets.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn unpruned(&self, access: &Access<'_, '_>) -> Result<Pruned, ReplicaError> {
        let dropped = self.forks.dropped().clone();
        let keep = Keep { placed: Some(0), is_unpruned: true, dropped, ..Keep::default() };
        Ok(Pruned { first: Vec::new(), keep, is_mended: is_mended(access)? })
    }

    /// The gaps that held nothing but what the checkpoint stands for: a journal that begins there
    /// lacks nothing without them, also where nobody had good copies.
    pub fn needless_gaps(
        &self,
        access: &Access<'_, '_>,
        damage: &Repair,
        keep: &Keep,
    ) -> Result<BTreeSet<Gap>, ReplicaError> {
        let (mut known, mut needed) = (BTreeSet::new(), BTreeSet::new());
        if damage.lost.len() >= LOST_MAX {
            // There may be more.
            return Ok(BTreeSet::new());
        }
        for lost in &damage.lost {
            let spots = match lost {
                Lost::Part { part, .. } => spots(access, part)?,
                Lost::Known { spot, .. } => spot.iter().copied().collect(),
            };
            for gap in &damage.gaps {
                if spots.iter().any(|spot| gap.held(*spot)) {
                    known.insert(*gap);
                    needed.extend(keep.needs(lost).then_some(*gap));
                }
            }
        }
        Ok(known.into_iter().filter(|gap| !needed.contains(gap)).gather())
    }

    /// All control records, those that lead to `head` first: few others have room beside them.
    /// Those that lost, too: events may be sealed under their keys. And those that came later: they
    /// may be what let this device read the checkpoint.
    pub(crate) fn records(
        &self,
        access: &Access<'_, '_>,
        head: &Cid,
    ) -> Result<Vec<Block>, ReplicaError> {
        let before = |record: &&ControlRecord| self.control.record(&record.prev());
        let chain = std::iter::successors(self.control.record(head), before);
        // And what counts behind it: keys are first taken from what is read first.
        let chain = chain.chain(self.control.chain_from(1));
        let chain: BTreeSet<Cid> = chain.map(ControlRecord::cid).gather();
        let mut records = Vec::new();
        access.index.scan_prefix(&[space::CONTROL], &mut |_, bytes| {
            records.push(Block { cid: Cid::of(Codec::DagCbor, bytes), bytes: bytes.to_vec() });
            ControlFlow::Continue(())
        })?;
        let (mut counting, lost): (Vec<_>, Vec<_>) =
            records.into_iter().partition(|record| chain.contains(&record.cid));
        counting.extend(lost);
        Ok(counting)
    }

    /// Adds the blocks of a set and its manifest; `false` if one of them is not here.
    fn add_set(
        &self,
        access: &Access<'_, '_>,
        manifest: Cid,
        first: &mut Vec<Block>,
    ) -> Result<bool, ReplicaError> {
        let Some(bytes) = access.index.get(&rows::pin_key(&manifest))? else { return Ok(false) };
        let Ok(list) = Manifest::read(&bytes) else { return Ok(false) };
        for cid in list.all_blocks(access)?.blocks {
            let Some(bytes) = self.block(access, &cid)? else { return Ok(false) };
            first.push(Block { cid, bytes });
        }
        first.push(Block { cid: manifest, bytes });
        Ok(true)
    }

    /// Seals, attachments and later checkpoints: their names and those of their blocks.
    fn kept_above(
        &self,
        access: &Access<'_, '_>,
        base: &Base,
    ) -> Result<BTreeSet<Cid>, ReplicaError> {
        let mut kept: BTreeSet<Cid> = self.releases.ids().gather();
        for (cid, bytes) in self.manifests(access)? {
            let Some(manifest) = Manifest::of_row(&bytes) else { continue };
            let later = manifest.seen.i > base.seen.i;
            if manifest.purpose == PinPurpose::Attachment || later || !self.keys.can_read() {
                kept.insert(cid);
                kept.extend(manifest.all_blocks(access)?.blocks);
            }
        }
        access.index.scan_prefix(&[space::SEAL], &mut |_, bytes| {
            kept.insert(Cid::of(Codec::DagCbor, bytes));
            ControlFlow::Continue(())
        })?;
        Ok(kept)
    }
}

/// Whether the checkpoint at which the journal begins stands for the event at `seq` of a log.
pub fn is_pruned(index: &dyn Index, log: &LogId, seq: u64) -> Result<bool, ReplicaError> {
    let Some(row) = index.get(&rows::log_key(log))? else { return Ok(false) };
    Ok(seq <= rows::parse::<LogRow>(&row)?.floor)
}

/// Whether something was repaired since the journal was written anew.
fn is_mended(access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
    let mut found = false;
    access.index.scan_prefix(&[space::MEND], &mut |_, _| {
        found = true;
        ControlFlow::Break(())
    })?;
    Ok(found)
}
