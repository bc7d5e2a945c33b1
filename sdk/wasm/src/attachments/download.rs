//! Reads an attachment's chunks from this device, or fetches them from peers.

use super::{Transfers, invalid};
use crate::links::LinkId;
use crate::replica::Replica;
use data_encoding::BASE64;
use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::{CHUNK_BYTES, FANOUT, TreeRef, Walk, node_links};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid, Codec, Link};
use rhizome_replica::Message;
use rhizome_request::api_error;
use rhizome_schema::BlobRef;
use rhizome_seal::open_block;
use serde_json::{Value as Json, json};

/// The blocks in memory, from which synchronous code reads.
const CACHE_BYTES_MAX: usize = 16 << 20;

/// Requested blocks that are remembered; the oldest is forgotten first.
const WANTED_MAX: usize = 4096;

/// Smaller packets, such as keepalives, do not indicate a download.
const BULK_BYTES_MIN: usize = 16 << 10;

#[derive(Default)]
pub(super) struct Downloads {
    wanted: Vec<Cid>,
    /// Encrypted blocks, oldest first.
    cache: Vec<Block>,
    /// Grows while data arrives, so the caller can tell a slow connection from a missing block.
    activity: u64,
}

impl Downloads {
    /// Keeps an intact block in memory, and evicts the oldest ones.
    pub(super) fn remember(&mut self, block: Block) {
        self.cache.retain(|other| other.cid != block.cid);
        self.cache.push(block);
        self.activity += 1;
        let mut bytes: usize = self.cache.iter().map(|block| block.bytes.len()).sum();
        while bytes > CACHE_BYTES_MAX {
            bytes -= self.cache.remove(0).bytes.len();
        }
    }
}

impl Transfers {
    pub(crate) fn note_packet(&mut self, bytes: usize) {
        self.downloads.activity += u64::from(bytes >= BULK_BYTES_MIN);
    }

    /// Caches the requested blocks in a peer's message.
    pub(crate) fn receive(&mut self, message: &Message) {
        let (Message::Blocks { blocks }, downloads) = (message, &mut self.downloads) else {
            return;
        };
        for (cid, bytes) in blocks {
            let Some(at) = downloads.wanted.iter().position(|it| it == cid) else { continue };
            let block = Block { cid: *cid, bytes: bytes.to_vec() };
            if !block.holds() {
                continue;
            }
            downloads.wanted.remove(at);
            if let Some(store) = self.store.as_mut().filter(|_| cid.codec() == Codec::Raw) {
                store.put(&block, false);
            }
            downloads.remember(block);
        }
    }
}

impl Replica {
    /// Takes `{reference, chunk, resend}`. Returns `{bytes}`, or `{peers, activity}` while a block
    /// is missing; the caller then repeats the request.
    pub(crate) fn read_attachment(&mut self, request: &Json) -> Result<Json, ApiError> {
        let blob = BlobRef::from_value(&rhizome_request::value(&request["reference"])?);
        let BlobRef { link, key, bytes, mut depth, .. } =
            blob.map_err(|error| api_error::invalid(&error))?;
        let mut link = Link { cid: link, key };
        // Checks that the depth matches the length.
        Walk::new(TreeRef { link, bytes, depth }, u64::MAX).map_err(|_| invalid("reference"))?;
        let chunk = request["chunk"].as_u64().ok_or_else(|| invalid("chunk"))?;
        let rest = bytes.checked_sub(chunk.saturating_mul(CHUNK_BYTES as u64));
        let length = rest.ok_or_else(|| invalid("chunk"))?.min(CHUNK_BYTES as u64);
        let corrupt = || ApiError::new(Problem::DAMAGED, "attachment does not match its reference");
        loop {
            let Some(sealed) = self.available_block(&link.cid)? else {
                return Ok(self.request_block(link.cid, request["resend"] == true));
            };
            let plain = open_block(&link.cid, &link.key, &sealed, BLOCK_BYTES_MAX);
            let plain = plain.map_err(|_| corrupt())?;
            if depth == 0 {
                let response = || json!({ "bytes": BASE64.encode(&plain) });
                return (plain.len() as u64 == length).then(response).ok_or_else(corrupt);
            }
            depth -= 1;
            let child = chunk / (FANOUT as u64).pow(depth.into()) % FANOUT as u64;
            let children = node_links(link.cid, &plain).map_err(|_| corrupt())?;
            link = *children.get(child as usize).ok_or_else(corrupt)?;
        }
    }

    /// An encrypted block from memory or the journal. See also [`crate::Browser::local_block`].
    pub(crate) fn available_block(&self, cid: &Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let cached = self.transfers.downloads.cache.iter().find(|block| block.cid == *cid);
        cached.map_or_else(|| self.stored_block(cid), |block| Ok(Some(block.bytes.clone())))
    }

    /// Asks the peers for the blocks that are not available. Returns whether any may still arrive.
    pub(crate) fn request_blocks(&mut self, cids: &[Cid], resend: bool) -> Result<bool, ApiError> {
        let mut is_pending = false;
        for cid in cids {
            if self.available_block(cid)?.is_none() {
                is_pending |= self.request_block(*cid, resend)["peers"] != 0;
            }
        }
        Ok(is_pending)
    }

    /// The connections whose hello was applied.
    pub(crate) fn ready_links(&self) -> Vec<LinkId> {
        let mut peers = self.links.peers();
        peers.retain(|peer| self.engine.replica().is_peer_ready(peer));
        peers.iter().filter_map(|peer| self.links.to(peer)).collect()
    }

    /// Whether all of these blocks are available.
    pub(crate) fn has_blocks(&self, cids: &[Cid]) -> bool {
        cids.iter().all(|cid| matches!(self.available_block(cid), Ok(Some(_))))
    }

    fn request_block(&mut self, cid: Cid, resend: bool) -> Json {
        if self.transfers.load(cid) {
            return json!({ "peers": 1_u8, "activity": self.transfers.downloads.activity });
        }
        let (replica, mut peers) = (self.engine.replica(), self.links.peers());
        // A member without a hello cannot be asked yet, but may have the block.
        let expected = peers.iter().filter(|peer| replica.control().state().is_live(peer)).count();
        peers.retain(|peer| replica.is_peer_ready(peer));
        let Downloads { wanted, activity, .. } = &mut self.transfers.downloads;
        if !peers.is_empty() && (resend || !wanted.contains(&cid)) {
            wanted.retain(|other| *other != cid);
            wanted.push(cid);
            wanted.drain(..wanted.len().saturating_sub(WANTED_MAX));
            for peer in &peers {
                self.links.say(peer, &Message::WantBlocks { cids: vec![cid] });
            }
        }
        json!({ "peers": expected, "activity": activity })
    }
}
