//! Repair: good copies of what is not whole on this disk.
//!
//! The driver says what is lost ([`crate::Inventory`]). What the index has itself, or what this
//! disk still holds under a damaged name, is copied at once; for the rest the connected peers are
//! asked one after the other, for no more at a time than fits one answer. Copies are checked
//! against their names, appended behind a [`Mend`] that says where they belong, and found there
//! from then on: the newer place counts.

use crate::batch::Staged;
use crate::damage::behind_gap::{find_entry, find_event};
use crate::logs::read::read_or_report;
use crate::pins::read_block;
use crate::pins::tree::index_block;
use crate::rows::{self, BlockRow, EntryRow, EventRow};
use crate::{
    Access, Batch, CloseReason, Damage, Effect, Io, Lost, Membership, Mend, Message, Moved,
    Outcome, Part, Peers, Result, Ticket,
};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid, Codec, Gather};
use rhizome_identity::{Device, DeviceId};
use rhizome_log::{BlockLocation, Gap, LogId, Overlay, ReadError, Spot, read_header};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};

/// Most parts asked for in one message.
const PARTS_MAX: usize = 256;

/// Most bytes of copies in one answer; a frame carries 4 MiB.
const BLOCKS_BYTES_MAX: usize = 2 << 20;

/// How many bytes are asked for at once. Changes wait behind the answer, and none of it counts
/// until all has come: a slow line takes a quarter of a minute.
const BYTES_ASKED: usize = 512 << 10;

/// What is to be repaired.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Repair {
    /// What is not whole.
    pub lost: Vec<Lost>,
    /// Damage of the segments that no repair accounted for yet.
    pub gaps: Vec<Gap>,
}

/// Who had a good copy.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Source {
    /// This device: its index, or bytes whose name alone was damaged.
    Here,
    /// Another one.
    Peer(DeviceId),
}

/// How far a repair is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct RepairStatus {
    /// How many were found.
    pub found: usize,
    /// Of how many.
    pub lost: usize,
    /// Who is asked.
    pub asking: Option<DeviceId>,
}

/// A repair under way.
#[derive(Clone, Debug)]
pub(crate) struct Repairing {
    ticket: Ticket,
    repair: Repair,
    from: Vec<Option<Source>>,
    /// Who was asked, or is.
    asked: BTreeSet<DeviceId>,
    /// Whose turn it is, and from where on it is asked next.
    turn: Option<(DeviceId, usize)>,
    /// What it was asked for and has not answered.
    open: Vec<usize>,
}

/// A good copy of one part, with where its blocks belong.
struct Copied {
    blocks: Vec<(Block, Option<Spot>)>,
    part: Option<Part>,
}

/// Blocks that a peer sent.
type Given = BTreeMap<Cid, Vec<u8>>;

impl Damage {
    pub(crate) fn repair_status(&self) -> Option<RepairStatus> {
        self.repairing.as_ref().map(|one| RepairStatus {
            found: one.from.iter().flatten().count(),
            lost: one.from.len(),
            asking: one.turn.map(|(device, _)| device),
        })
    }

    /// Begins a repair. One that is in progress ends with what it has found.
    pub(crate) fn begin_repair(
        &mut self,
        members: &Membership,
        peers: &Peers,
        batch: &mut Batch,
        io: &mut Io,
        ticket: Ticket,
        repair: Repair,
    ) -> Result<()> {
        self.end_repair(batch, io)?;
        let mut copied = Vec::new();
        let mut from = Vec::with_capacity(repair.lost.len());
        for lost in &repair.lost {
            let copy = match lost {
                Lost::Known { block, spot } => {
                    Some(Copied { blocks: vec![(block.clone(), *spot)], part: None })
                }
                Lost::Part { part, .. } => copy_of(io.access, *part, &repair.gaps, &Given::new())?,
            };
            from.push(copy.is_some().then_some(Source::Here));
            copied.extend(copy);
        }
        stage_copies(batch, copied);
        let (asked, turn, open) = (BTreeSet::new(), None, Vec::new());
        self.repairing = Some(Repairing { ticket, repair, from, asked, turn, open });
        self.ask_for_copies(members, peers, batch, io)
    }

    /// Ends the current repair with what it has found.
    pub(crate) fn end_repair(&mut self, batch: &mut Batch, io: &mut Io) -> Result<()> {
        let Some(Repairing { ticket, repair, from, .. }) = self.repairing.take() else {
            return Ok(());
        };
        let mut open = Vec::new();
        for (lost, _) in repair.lost.iter().zip(&from).filter(|(_, from)| from.is_none()) {
            if let Lost::Part { part, spot } = lost {
                open.push(*spot);
                open.extend(spots(io.access, part)?);
            }
        }
        let is_whole = |gap: &Gap| !open.iter().any(|spot| gap.held(*spot));
        let whole: Vec<Gap> = repair.gaps.into_iter().filter(is_whole).collect();
        if !whole.is_empty() {
            stage_mend(batch, &Mend::new(Vec::new(), whole));
        }
        let outcome = Outcome::Repaired { from };
        if batch.blocks().is_empty() {
            io.effects.push(Effect::Done(ticket, outcome));
        } else {
            batch.acknowledge_later(ticket, outcome);
        }
        Ok(())
    }

    /// Continues without a peer that disconnected or reconnected, and so will not respond.
    pub(crate) fn repair_without(
        &mut self,
        members: &Membership,
        peers: &Peers,
        batch: &mut Batch,
        io: &mut Io,
        device: DeviceId,
    ) -> Result<()> {
        match &mut self.repairing {
            Some(one) if one.turn.is_some_and(|(asked, _)| asked == device) => {
                (one.turn, one.open) = (None, Vec::new());
                self.ask_for_copies(members, peers, batch, io)
            }
            _ => Ok(()),
        }
    }

    /// Requests the missing parts from the current peer, then from the next.
    fn ask_for_copies(
        &mut self,
        members: &Membership,
        peers: &Peers,
        batch: &mut Batch,
        io: &mut Io,
    ) -> Result<()> {
        let state = members.state();
        let greeted = peers.iter().filter(|(_, peer)| peer.greeted).map(|(device, _)| *device);
        // Hosts last: an unresponsive one would keep all others from being asked.
        let holds_keys = |device: &DeviceId| state.device(device).is_some_and(Device::holds_keys);
        let (devices, hosts): (Vec<DeviceId>, Vec<DeviceId>) = greeted.partition(holds_keys);
        while let Some(one) = &mut self.repairing {
            let fresh = devices.iter().chain(&hosts).find(|device| !one.asked.contains(device));
            let is_done = one.from.iter().all(Option::is_some);
            let next = one.turn.or(fresh.map(|device| (*device, 0)));
            let Some((device, from)) = next.filter(|_| !is_done) else {
                return self.end_repair(batch, io);
            };
            one.asked.insert(device);
            let (open, next) = one.missing(io.access, from)?;
            if open.is_empty() {
                one.turn = None;
                continue;
            }
            let part = |at: &usize| match &one.repair.lost[*at] {
                Lost::Part { part, .. } => Some(*part),
                Lost::Known { .. } => None,
            };
            let parts = open.iter().filter_map(part).collect();
            io.send(device, Message::Damaged { parts });
            (one.turn, one.open) = (Some((device, next)), open);
            return Ok(());
        }
        Ok(())
    }

    /// Handles a peer's response with copies.
    pub(crate) fn take_copies(
        &mut self,
        members: &Membership,
        peers: &Peers,
        batch: &mut Batch,
        io: &mut Io,
        device: DeviceId,
        blocks: Vec<(Cid, ByteBuf)>,
    ) -> Result<()> {
        let Some(one) = &mut self.repairing else { return Ok(()) };
        if one.open.is_empty() || one.turn.is_none_or(|(asked, _)| asked != device) {
            return Ok(());
        }
        let is_good =
            |(cid, bytes): &(Cid, ByteBuf)| bytes.len() <= BLOCK_BYTES_READ_MAX && cid.names(bytes);
        if !blocks.iter().all(is_good) {
            io.close(device, CloseReason::Misbehaved);
            return self.repair_without(members, peers, batch, io, device);
        }
        let given: Given = blocks.into_iter().map(|(cid, bytes)| (cid, bytes.into_vec())).gather();
        let mut copied = Vec::new();
        for at in std::mem::take(&mut one.open) {
            let Lost::Part { part, .. } = one.repair.lost[at] else { continue };
            if let Some(copy) = copy_of(io.access, part, &one.repair.gaps, &given)? {
                one.from[at] = Some(Source::Peer(device));
                copied.push(copy);
            }
        }
        stage_copies(batch, copied);
        self.ask_for_copies(members, peers, batch, io)
    }
}

/// Sends a peer good copies of the parts that are damaged there.
pub(crate) fn send_copies(io: &mut Io, device: DeviceId, parts: &[Part]) -> Result<()> {
    let mut blocks: Vec<(Cid, ByteBuf)> = Vec::new();
    let mut bytes = 0;
    for part in parts.iter().take(PARTS_MAX) {
        let found = blocks_of(io.access, part)?;
        bytes += found.iter().map(|block| block.bytes.len()).sum::<usize>();
        if bytes > BLOCKS_BYTES_MAX && !blocks.is_empty() {
            break;
        }
        blocks.extend(found.into_iter().map(|one| (one.cid, ByteBuf::from(one.bytes))));
    }
    io.send(device, Message::Copies { blocks });
    Ok(())
}

/// Includes blocks after a local gap: the peer may need them to send the data that fills it.
fn blocks_of(access: &Access, part: &Part) -> Result<Vec<Block>> {
    let found = match part {
        Part::Event { log, seq } => {
            let Some(row) = find_event(access, log, *seq)? else { return Ok(Vec::new()) };
            return halves_of(access, &row);
        }
        Part::Entry { i } => {
            let Some((location, cid)) = find_entry(access, *i)? else { return Ok(Vec::new()) };
            read_or_report(access, location, &cid)?.map(|bytes| Block { cid, bytes })
        }
        Part::Block { cid } => read_block(access, cid)?.map(|bytes| Block { cid: *cid, bytes }),
    };
    Ok(found.into_iter().collect())
}

/// Appends a good copy of an encrypted block that is damaged at `spot`.
pub(crate) fn stage_copy_of(batch: &mut Batch, block: Block, spot: Spot) {
    let part = Some(Part::Block { cid: block.cid });
    stage_copies(batch, vec![Copied { blocks: vec![(block, Some(spot))], part }]);
}

fn stage_copies(batch: &mut Batch, mut copied: Vec<Copied>) {
    for one in &mut copied {
        if let Some(pack) = one.blocks[0].1.and_then(|spot| spot.pack()) {
            batch.push(Staged::PackRepair(pack), one.blocks.remove(0).0);
        }
    }
    copied.retain(|one| !one.blocks.is_empty());
    // The blocks that the repair record names follow it directly.
    let is_named = |one: &Copied| one.blocks.iter().all(|(_, spot)| spot.is_some());
    let (mut copied, others): (Vec<_>, Vec<_>) = copied.into_iter().partition(is_named);
    copied.extend(others);
    let spots = copied.iter().flat_map(|one| &one.blocks);
    let moved = spots.filter_map(|(block, spot)| Some(Moved { cid: block.cid, spot: (*spot)? }));
    let moved: Vec<Moved> = moved.collect();
    if !moved.is_empty() {
        stage_mend(batch, &Mend::new(moved, Vec::new()));
    }
    for Copied { blocks, part } in copied {
        let last = blocks.len() - 1;
        for (at, (block, _)) in blocks.into_iter().enumerate() {
            let staged = match part {
                Some(part) if at == last => Staged::Copy(part),
                Some(_) => Staged::Header,
                None => Staged::Bare,
            };
            batch.push(staged, block);
        }
    }
}

fn stage_mend(batch: &mut Batch, mend: &Mend) {
    let block = mend.block();
    batch.push(Staged::Mend(block.clone()), block);
}

impl Repairing {
    /// The missing parts from index `from` on, as many as fit one response, and where to continue.
    fn missing(&self, access: &Access, from: usize) -> Result<(Vec<usize>, usize)> {
        let (mut found, mut bytes) = (Vec::new(), 0);
        for at in from..self.repair.lost.len() {
            let Lost::Part { part, .. } = &self.repair.lost[at] else { continue };
            if self.from[at].is_some() {
                continue;
            }
            let locations = locations(access, part)?;
            bytes += locations.iter().map(|location| location.bytes as usize).sum::<usize>();
            if found.len() == PARTS_MAX || (bytes > BYTES_ASKED && !found.is_empty()) {
                return Ok((found, at));
            }
            found.push(at);
        }
        Ok((found, self.repair.lost.len()))
    }
}

/// An event's header, and its body if that is intact too: the requester may have the other half.
fn halves_of(access: &Access, row: &EventRow) -> Result<Vec<Block>> {
    let header = read_or_report(access, row.header, &row.id.0)?;
    let Some(bytes) = header else { return Ok(Vec::new()) };
    let body = read_header(&bytes).ok().map(|read| Cid::from_digest(Codec::Raw, read.ct_hash));
    let mut found = vec![Block { cid: row.id.0, bytes }];
    if let Some(cid) = body {
        let bytes = read_or_report(access, row.body, &cid)?;
        found.extend(bytes.map(|bytes| Block { cid, bytes }));
    }
    Ok(found)
}

/// Gives up a sealed block that is damaged: the index vouches for it no more.
pub fn give_up_block(index: &mut Overlay<'_>, cid: &Cid) {
    index.remove(rows::block_key(cid));
}

/// Where the blocks of a part should be.
pub(crate) fn spots(access: &Access, part: &Part) -> Result<Vec<Spot>> {
    Ok(locations(access, part)?.into_iter().map(Spot::from).collect())
}

/// The indexed locations of a part.
fn locations(access: &Access, part: &Part) -> Result<Vec<BlockLocation>> {
    Ok(match part {
        Part::Event { log, seq } => {
            let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, *seq))?;
            row.map_or_else(Vec::new, |row| vec![row.header, row.body])
        }
        Part::Entry { i } => {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(*i))?;
            row.map(|row| row.location).into_iter().collect()
        }
        Part::Block { cid } => {
            let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(cid))?;
            row.map(|row| row.location).into_iter().collect()
        }
    })
}

/// A complete copy of a part, from the blocks that a peer sent and those that are readable here.
fn copy_of(access: &Access, part: Part, gaps: &[Gap], given: &Given) -> Result<Option<Copied>> {
    let block = |location: BlockLocation, cid: Cid| -> Result<Option<(Block, Spot)>> {
        let bytes = match access.blocks.read(location, &cid) {
            Ok(bytes) => Some(bytes),
            Err(ReadError::Damaged { .. }) => given.get(&cid).cloned(),
            Err(error) => return Err(error.into()),
        };
        Ok(bytes.map(|bytes| (Block { cid, bytes }, location.into())))
    };
    let blocks = match part {
        Part::Event { log, seq } => {
            let row: Option<EventRow> = rows::get(access.index, &rows::event_key(&log, seq))?;
            let Some(row) = row else { return Ok(None) };
            let Some(header) = block(row.header, row.id.0)? else { return Ok(None) };
            let Ok(read) = read_header(&header.0.bytes) else { return Ok(None) };
            let body = block(row.body, Cid::from_digest(Codec::Raw, read.ct_hash))?;
            body.map(|body| vec![header, body])
        }
        Part::Entry { i } => {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            let Some(row) = row else { return Ok(None) };
            block(row.location, row.cid)?.map(|one| vec![one])
        }
        Part::Block { cid } => {
            let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(&cid))?;
            let Some(row) = row else {
                // It was damaged when the index was built. Stored in front, it precedes its
                // manifest.
                let bytes = given.get(&cid).cloned();
                let block = bytes.map(|bytes| (Block { cid, bytes }, Some(Spot::default())));
                return Ok(block.map(|one| Copied { blocks: vec![one], part: Some(part) }));
            };
            block(row.location, cid)?.map(|one| vec![one])
        }
    };
    let Some(blocks) = blocks else { return Ok(None) };
    // An event stays together: its row names the copies of both blocks.
    let is_lost = |spot: Spot| spot.pack().is_some() || gaps.iter().any(|gap| gap.held(spot));
    let is_gap = blocks.iter().any(|(_, spot)| is_lost(*spot));
    let blocks = blocks.into_iter().map(|(block, spot)| (block, is_gap.then_some(spot)));
    Ok(Some(Copied { blocks: blocks.collect(), part: Some(part) }))
}

/// Moves the row of a part to its good copy, which is durable. Returns the log of an event.
pub(crate) fn note_copy(
    access: &mut Access,
    part: Part,
    header: BlockLocation,
    location: BlockLocation,
) -> Result<Option<LogId>> {
    match part {
        Part::Event { log, seq } => {
            let key = rows::event_key(&log, seq);
            let row: Option<EventRow> = rows::get(access.index, &key)?;
            if let Some(row) = row {
                rows::put(access, key, &EventRow { header, body: location, ..row });
            }
            return Ok(Some(log));
        }
        Part::Entry { i } => {
            let key = rows::entry_key(i);
            let row: Option<EntryRow> = rows::get(access.index, &key)?;
            if let Some(row) = row {
                rows::put(access, key, &EntryRow { location, ..row });
            }
        }
        Part::Block { cid } => index_block(access, &cid, location)?,
    }
    Ok(None)
}
