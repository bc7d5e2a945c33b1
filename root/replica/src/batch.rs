//! The blocks that wait to become durable, and what each will mean then.
//!
//! Staging updates memory at once, so that one batch can hold a chain of events. Index rows,
//! deliveries and acknowledgements wait for [`crate::Input::Durable`]. If the append fails, the
//! driver drops the replica and opens it again from the disk.

use crate::{Base, Effect, Outcome, Part, Placement, Ticket};
use rhizome_block::{Block, Cid, Codec};
use rhizome_cluster::{Certificate, OrderedEntry};
use rhizome_identity::ControlRecord;
use rhizome_log::{EventId, LogId, Payload, RunSignature};
use std::collections::BTreeSet;

/// An event between its staging and its durability.
#[derive(Clone, Debug)]
pub(crate) struct StagedEvent {
    pub log: LogId,
    pub seq: u64,
    pub id: EventId,
    /// Its contents, if this replica could decrypt it.
    pub payload: Option<Payload>,
    /// Its epoch secret is not known yet.
    pub lacks_secret: bool,
    /// The request to acknowledge.
    pub ticket: Option<Ticket>,
}

/// What a staged block means once it is durable.
#[derive(Clone, Debug)]
pub(crate) enum Staged {
    /// Header of the event that follows.
    Header,
    /// Body of an event.
    Body(Box<StagedEvent>),
    /// A signed head.
    Signature(RunSignature),
    /// A control record.
    Control { cid: Cid, height: u64, bytes: Vec<u8> },
    /// A control record of a later version.
    NewerRecord {
        /// How many came before it.
        n: u64,
        bytes: Vec<u8>,
    },
    /// An entry of the order.
    Entry(Box<OrderedEntry>),
    /// Proof for the entries before it.
    Certificate(Certificate),
    /// The base at which the journal starts.
    Base(Box<Base>),
    /// One part of a large base.
    BasePart(Vec<u8>),
    /// An encrypted block, or a manifest node.
    Block(Cid),
    /// The manifest that completes a pin set.
    Pin { manifest: Cid, bytes: Vec<u8>, ticket: Option<Ticket> },
    /// An attestation.
    Seal { bytes: Vec<u8> },
    /// A signed release.
    Release(Block),
    /// The evidence of a forked log.
    Fork(LogId, Vec<u8>),
    /// The last block of a good copy of indexed data.
    Copy(Part),
    /// An intact copy of a block that is corrupt in this pack.
    PackRepair(u32),
    /// A discard record.
    Discard(Vec<u8>),
    /// A block whose index row is already correct.
    Bare,
    /// A repair record, which says where copies belong.
    Mend(Block),
    /// No block: a command to acknowledge.
    Command(Ticket, Outcome),
}

/// The blocks of the next append.
#[derive(Default)]
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Batch {
    blocks: Vec<Block>,
    /// What each block means, and the commands to acknowledge in between.
    staged: Vec<Staged>,
    /// The blocks of sets among them.
    set_blocks: BTreeSet<Cid>,
    /// An append was handed to the driver and is not durable yet.
    appending: bool,
}

impl Batch {
    pub(crate) fn is_empty(&self) -> bool {
        self.staged.is_empty()
    }

    pub(crate) fn is_appending(&self) -> bool {
        self.appending
    }

    pub(crate) fn blocks(&self) -> &[Block] {
        &self.blocks
    }

    pub(crate) fn staged(&self) -> &[Staged] {
        &self.staged
    }

    pub(crate) fn placements(&self) -> Vec<Placement> {
        let placement = |staged: &Staged| match staged {
            Staged::Command(..) => None,
            Staged::Block(cid) if cid.codec() == Codec::Raw => Some(Placement::Pack),
            Staged::PackRepair(pack) => Some(Placement::Repair(*pack)),
            _ => Some(Placement::Journal),
        };
        self.staged.iter().filter_map(placement).collect()
    }

    /// Whether a log has staged events, which are neither durable nor indexed.
    pub(crate) fn has_staged(&self, log: &LogId) -> bool {
        self.staged.iter().any(|one| matches!(one, Staged::Body(event) if event.log == *log))
    }

    pub(crate) fn stage_entry(&mut self, placed: OrderedEntry) {
        let block = placed.block.clone();
        self.push(Staged::Entry(Box::new(placed)), block);
    }

    pub(crate) fn stage_certificate(&mut self, certificate: Certificate) {
        let block = certificate.block();
        self.push(Staged::Certificate(certificate), block);
    }

    /// Two peers can deliver the same block before it has an index row. It is stored once.
    pub(crate) fn stage_block(&mut self, block: Block) {
        if self.set_blocks.insert(block.cid) {
            self.push(Staged::Block(block.cid), block);
        }
    }

    pub(crate) fn stage_seal(&mut self, block: Block) {
        self.push(Staged::Seal { bytes: block.bytes.clone() }, block);
    }

    pub(crate) fn stage_manifest(&mut self, block: Block, ticket: Option<Ticket>) {
        let (manifest, bytes) = (block.cid, block.bytes.clone());
        self.push(Staged::Pin { manifest, bytes, ticket }, block);
    }

    /// Adds a block to the next append, with what it means once it is durable.
    pub(crate) fn push(&mut self, staged: Staged, block: Block) {
        self.staged.push(staged);
        self.blocks.push(block);
    }

    /// Ends the append, and returns what its blocks mean.
    pub(crate) fn finish_append(&mut self) -> Vec<Staged> {
        self.appending = false;
        self.set_blocks.clear();
        std::mem::take(&mut self.staged)
    }

    /// Acknowledges a command once the staged blocks are durable.
    pub(crate) fn acknowledge_later(&mut self, ticket: Ticket, outcome: Outcome) {
        self.staged.push(Staged::Command(ticket, outcome));
    }

    /// Acknowledges a command, at once if nothing is staged.
    pub(crate) fn acknowledge(
        &mut self,
        ticket: Ticket,
        outcome: Outcome,
        effects: &mut Vec<Effect>,
    ) {
        match self.staged.is_empty() {
            true => effects.push(Effect::Done(ticket, outcome)),
            false => self.acknowledge_later(ticket, outcome),
        }
    }

    pub(crate) fn stage_base(&mut self, base: Base) {
        let blocks = base.journal_blocks();
        match blocks.len() {
            1 => self.staged.push(Staged::Base(Box::new(base))),
            _ => self.staged.extend(blocks.iter().map(|part| Staged::BasePart(part.bytes.clone()))),
        }
        self.blocks.extend(blocks);
    }

    pub(crate) fn push_record(&mut self, record: &ControlRecord) {
        let (cid, height, bytes) = (record.cid(), record.height(), record.to_bytes());
        self.push(Staged::Control { cid, height, bytes: bytes.clone() }, Block { cid, bytes });
    }

    /// Hands the staged blocks to the driver.
    pub(crate) fn start_append(&mut self, effects: &mut Vec<Effect>) {
        if !self.blocks.is_empty() {
            self.appending = true;
            effects.push(Effect::Append(std::mem::take(&mut self.blocks)));
        }
    }

    pub(crate) fn clear(&mut self) {
        (self.blocks, self.staged) = (Vec::new(), Vec::new());
        self.set_blocks.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_is_staged_once_per_append() {
        let (mut batch, block) = (Batch::default(), Block::raw(vec![1]));
        for _ in 0..2 {
            batch.stage_block(block.clone());
            batch.stage_block(block.clone());
            batch.start_append(&mut Vec::new());
            assert_eq!(batch.finish_append().len(), 1);
        }
    }
}
