//! Pruning: a checkpoint stands for the history below it, and the journal begins there.
//!
//! Three replicas want that: one whose history takes room, one that was away for so long that
//! nobody it meets holds what it lacks, and a new one that meets nobody else. For all of them the
//! journal is written anew ([`Pruned`]): what the checkpoint needs stands in front, then
//! whatever lies above it, in its old order; the driver empties the index and folds that. So a
//! replica that was pruned is one that began at the checkpoint, and its own events above it are
//! where they were.
//!
//! Nothing is dropped here that is not sealed, that a device which is not dormant never merged, or
//! of which no cloud peer holds the history, unless the person chose to forget it
//! ([`PruneObstacle`]). When it pays is the pod's to say.

use crate::damage::repair::spots;
use crate::equivocation::lost_branch::LOST_BRANCHES;
use crate::pins::{read_block, stored_manifests, with_root};
use crate::replica::voided::CONFIRMED;
use crate::rows::{self, LogRow, space};
use crate::{
    Access, Base, Damage, Forks, LOST_MAX, Lost, Manifest, Membership, Order, PackedRef, Part,
    Peers, PinPurpose, Releases, Repair, ReplicaKeys, Result, block_location,
};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Block, Cid, Codec, Gather, SharedSort, peek_kind};
use rhizome_cluster::{Certificate, Entry};
use rhizome_identity::{ControlRecord, DeviceId};
use rhizome_log::{BlockLocation, EventId, Gap, Index, LogId, RunSignature, read_header};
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
    /// Keeps the `kept` blocks and what follows `base`, except the blocks that are already `first`.
    pub(crate) fn above(
        forks: &Forks,
        base: &Base,
        keeps_order: bool,
        first: &[Block],
        kept: BTreeSet<Cid>,
    ) -> Self {
        Self {
            floors: base.logs.iter().filter_map(|one| Some((one.log, one.head?.seq))).gather(),
            placed: keeps_order.then_some(base.seen.i),
            front: first.iter().map(|block| block.cid).gather(),
            kept,
            dropped: forks.dropped().clone(),
            ..Self::default()
        }
    }

    /// Keeps everything except dropped branches.
    pub(crate) fn all(forks: &Forks) -> Self {
        let dropped = forks.dropped().clone();
        Self { placed: Some(0), is_unpruned: true, dropped, ..Self::default() }
    }

    /// Also drops these manifests and blocks.
    pub fn discard(&mut self, blocks: BTreeSet<Cid>) {
        self.discarded = blocks;
    }

    /// Also drops these blocks, whatever their kind.
    pub fn omit(&mut self, blocks: impl Iterator<Item = Cid>) {
        self.front.extend(blocks);
    }

    /// Whether something that is needed above the checkpoint is known to the index alone. Segments
    /// that were cut between two sections look whole.
    #[must_use]
    pub fn misses(&self, damage: &Repair) -> bool {
        // At the limit, more may be lost than is listed.
        damage.lost.len() >= LOST_MAX || damage.lost.iter().any(|lost| self.needs(lost))
    }

    /// Whether damaged data is needed after the checkpoint.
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

    /// Like [`Self::wants`], but also drops discarded sets and blocks and outdated references.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn wants_live(&mut self, index: &dyn Index, cid: &Cid, bytes: &[u8]) -> Result<bool> {
        let is_body = self.body.is_some_and(|(hash, _)| hash == *cid.digest());
        if !self.wants(cid, bytes) {
            return Ok(false);
        }
        let is_inline = || Ok(block_location(index, cid)?.is_some_and(|it| it.pack().is_none()));
        if cid.codec() == Codec::Raw {
            return if is_body { Ok(true) } else { is_inline() };
        }
        match peek_kind(bytes) {
            Some("manifest") => Ok(index.get(&rows::pin_key(cid))?.is_some()),
            Some("manifest-node") => is_inline(),
            Some("packed") => PackedRef::read(bytes).map_or(Ok(false), |(block, location)| {
                Ok(block_location(index, &block)? == Some(location))
            }),
            _ => Ok(true),
        }
    }

    /// The kept blocks of attachments that are stored in the journal itself, as in store format 1.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn inline_attachments(&self, index: &dyn Index) -> Result<BTreeMap<Cid, BlockLocation>> {
        let (mut inline, mut listed) = (BTreeMap::new(), BTreeMap::new());
        crate::visit_blocks(index, &mut |cid, location| {
            let is_inline = cid.codec() == Codec::Raw && location.pack().is_none();
            if is_inline && self.keeps_block(&cid) && !self.front.contains(&cid) {
                inline.insert(cid, location);
            }
        })?;
        rhizome_log::scan_prefix(index, &[space::PIN], false, &mut |_, row| {
            let set = Manifest::of_row(row).filter(|set| set.purpose == PinPurpose::Attachment);
            let blocks = set.iter().flat_map(|set| &set.blocks);
            listed.extend(blocks.filter_map(|cid| inline.remove_entry(cid)));
            if inline.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(listed)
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
            Some("base" | "base-part" | "mend" | "discard") => false,
            Some("packed") => PackedRef::read(bytes).is_some_and(|it| self.keeps_block(&it.0)),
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
        || key == rows::two_orders_key()
        || matches!(key, [space::MISSING_TAIL | space::KEPT | space::LISTED, ..])
        || key.starts_with(&LOST_BRANCHES)
        || key.starts_with(&CONFIRMED)
}

pub(crate) fn stored_base(access: &Access) -> Result<Option<Base>> {
    let bytes = access.index.get(&rows::base_key())?;
    Ok(bytes.map(|bytes| Base::read(&bytes)).transpose().map_err(rows::RowError::from)?)
}

pub(crate) fn stored_checkpoints(
    members: &Membership,
    access: &Access,
) -> Result<Vec<(Cid, Manifest)>> {
    let read = |(cid, bytes): (Cid, Vec<u8>)| Some((cid, Manifest::of_row(&bytes)?));
    let all = stored_manifests(access)?.into_iter().filter_map(read);
    let counts =
        |one: &Manifest| one.purpose == PinPurpose::Snapshot && !members.is_fenced(&one.seen);
    let mut found: Vec<_> = all.filter(|(_, manifest)| counts(manifest)).collect();
    found.shared_sort_by_key(|(_, manifest)| manifest.seen.i);
    found.into_iter().map(|(cid, list)| Ok((cid, with_root(access, list)?))).collect()
}

pub(crate) fn certificate_at(access: &Access, i: u64) -> Result<Option<Certificate>> {
    rows::get(access.index, &rows::certificate_key(i))
}

/// Whether a checkpoint may be on a fork that a restored sole voter made: a connected peer
/// announced an order that this replica has not been able to follow. There may be no proof,
/// because pruned peers cannot show where the orders diverge.
pub(crate) fn may_have_forked(
    members: &Membership,
    order: &Order,
    peers: &Peers,
    access: &Access,
    base: &Base,
) -> Result<bool> {
    let certificate = certificate_at(access, base.seen.i)?;
    if certificate.is_none_or(|certificate| certificate.acks.len() > 1) {
        return Ok(false);
    }
    for (device, peer) in peers.iter() {
        let end = &peer.order_end;
        let counts = end.g >= members.reformed_generation() && !members.is_untrusted_member(device);
        if counts && (end.i > order.end().i || order.contradicts(members, access, end)?) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the disk has lost nothing, and no reform left void positions above `i`.
pub(crate) fn is_certain_above(
    members: &Membership,
    order: &Order,
    damage: &Damage,
    i: u64,
) -> bool {
    !damage.has_missing_tail()
        && !order.is_rewinding()
        && !order.is_overruled(members)
        && !order.reforms().is_void_above(i)
}

/// Whether a connected cloud peer holds all history below a checkpoint, and the checkpoint
/// itself unless it `is_released`.
pub(crate) fn holds_below(
    members: &Membership,
    peers: &Peers,
    device: &DeviceId,
    base: &Base,
    is_released: bool,
) -> bool {
    let Some(peer) = peers.get(device).filter(|_| members.is_cloud_peer(device)) else {
        return false;
    };
    let mut heads = base.logs.iter().filter_map(|one| Some((one.log, one.head?.seq)));
    peer.greeted
        && !peers.is_left_behind(members, device)
        && base.manifest.is_some_and(|manifest| is_released || peer.kept.contains(&manifest))
        && peer.order_at >= base.seen.i
        && heads.all(|(log, seq)| peer.session.theirs(&log) >= seq)
}

/// The first blocks of a journal that starts at `base`. `None` if one of them is missing.
pub(crate) fn journal_prefix(
    members: &Membership,
    access: &Access,
    base: &Base,
    certificate: Option<&Certificate>,
) -> Result<Option<Vec<Block>>> {
    if !members.has_placed(&base.control) {
        return Ok(None);
    }
    let mut first = control_blocks(members, access, &base.control)?;
    if let Some(manifest) = base.manifest
        && !add_set(access, manifest, &mut first)?
    {
        return Ok(None);
    }
    first.extend(base.journal_blocks());
    first.extend(certificate.map(Certificate::block));
    Ok(Some(first))
}

pub(crate) fn needless_gaps(
    access: &Access,
    damage: &Repair,
    keep: &Keep,
) -> Result<BTreeSet<Gap>> {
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

/// All control records, the ancestors of `head` first, because few others may be tentative beside
/// them. Losing records are included, since events may be encrypted under their keys, and so are
/// later ones, which may let this device read the checkpoint.
pub(crate) fn control_blocks(
    members: &Membership,
    access: &Access,
    head: &Cid,
) -> Result<Vec<Block>> {
    let before = |record: &&ControlRecord| members.control().record(&record.prev());
    let chain = std::iter::successors(members.control().record(head), before);
    // Then the rest of the winning branch: keys are taken from the first record that is read.
    let chain = chain.chain(members.control().chain_from(1));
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
fn add_set(access: &Access, manifest: Cid, first: &mut Vec<Block>) -> Result<bool> {
    let Some(bytes) = access.index.get(&rows::pin_key(&manifest))? else { return Ok(false) };
    let Ok(list) = Manifest::read(&bytes) else { return Ok(false) };
    for cid in list.all_blocks(access)?.blocks {
        let Some(bytes) = read_block(access, &cid)? else { return Ok(false) };
        let row: Option<rows::BlockRow> = rows::get(access.index, &rows::block_key(&cid))?;
        let reference = row.and_then(|row| PackedRef::block(cid, row.location));
        first.push(reference.unwrap_or(Block { cid, bytes }));
    }
    first.push(Block { cid: manifest, bytes });
    Ok(true)
}

/// The CIDs of attestations, attachments and later checkpoints, and of their blocks.
pub(crate) fn kept_above(
    keys: &ReplicaKeys,
    releases: &Releases,
    access: &Access,
    base: &Base,
) -> Result<BTreeSet<Cid>> {
    let mut kept: BTreeSet<Cid> = releases.ids().gather();
    for (cid, bytes) in stored_manifests(access)? {
        let Some(manifest) = Manifest::of_row(&bytes) else { continue };
        let later = manifest.seen.i > base.seen.i;
        if manifest.purpose == PinPurpose::Attachment || later || !keys.can_read() {
            kept.insert(cid);
            kept.extend(manifest.all_blocks(access)?.blocks);
        }
    }
    // Cached blocks of the file sets that a cloud peer stores.
    access.index.scan_prefix(&[space::LISTED], &mut |_, row| {
        let set = Manifest::of_row(row).filter(Manifest::is_file_set);
        kept.extend(set.into_iter().flat_map(|set| set.blocks));
        ControlFlow::Continue(())
    })?;
    access.index.scan_prefix(&[space::SEAL], &mut |_, bytes| {
        kept.insert(Cid::of(Codec::DagCbor, bytes));
        ControlFlow::Continue(())
    })?;
    Ok(kept)
}

/// Whether the checkpoint at which the journal begins stands for the event at `seq` of a log.
pub fn is_pruned(index: &dyn Index, log: &LogId, seq: u64) -> Result<bool> {
    let Some(row) = index.get(&rows::log_key(log))? else { return Ok(false) };
    Ok(seq <= rows::parse::<LogRow>(&row)?.floor)
}
