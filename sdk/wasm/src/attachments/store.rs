//! The blocks of attachments in a browser's block store, outside the journal.
//!
//! The journal has only an upload's manifest, so the replica offers the set as any other. This
//! module serves its blocks, which arrive asynchronously, and decides which may be evicted. An
//! evicted set has a `LISTED` row instead of a `PIN` row, as in a pod's file cache.

use super::unindexed;
use crate::browser::Browser;
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_block::{Block, Cid, Gather};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_log::{Index, WriteBatch};
use rhizome_replica::{CommandError, Input, Manifest, Message, PinSet, has_block, space};
use rhizome_request::api_error;
use std::collections::{BTreeMap, BTreeSet};

/// After this long without a new block, the unfinished uploads count as abandoned.
const UNPINNED_MS_MAX: u64 = 10 * 60_000;

/// The most blocks that peers wait for. They ask again for the others.
const REQUESTED_MAX: usize = 4096;

/// Encrypted blocks on a disk that can only be read asynchronously.
pub trait BlockStore: Send + Sync {
    /// Whether the block is stored.
    fn has(&self, cid: &Cid) -> bool;

    /// Stores a block. An upload's is durable before any later append; a download's may be lost.
    fn put(&self, block: &Block, is_upload: bool);

    /// Starts to read a block, and later calls [`Replica::block_loaded`].
    fn load(&self, cid: &Cid);
}

/// A [`BlockStore`], with the reads and uploads in progress.
pub(crate) struct Attached {
    store: Box<dyn BlockStore>,
    loading: BTreeSet<Cid>,
    requested: Vec<(DeviceId, Cid)>,
    /// Stored blocks that could not be read. They are downloaded again, or keep an upload pending.
    corrupt: BTreeSet<Cid>,
    /// The blocks of unfinished uploads, and the time at which the last one was stored.
    unpinned: BTreeSet<Cid>,
    uploaded_ms: u64,
}

impl Attached {
    pub(super) fn has(&self, cid: &Cid) -> bool {
        !self.corrupt.contains(cid) && self.store.has(cid)
    }

    pub(super) fn put(&mut self, block: &Block, is_upload: bool) {
        self.corrupt.remove(&block.cid);
        self.store.put(block, is_upload);
    }

    /// Makes their blocks evictable. An upload that goes on fails if one is evicted.
    pub(super) fn abandon_uploads(&mut self) {
        self.unpinned.clear();
    }

    /// Starts to read a block, and returns whether it is stored.
    pub(super) fn load(&mut self, cid: Cid) -> bool {
        let is_stored = self.has(&cid);
        if is_stored && self.loading.insert(cid) {
            self.store.load(&cid);
        }
        is_stored
    }
}

impl Browser {
    /// An encrypted block from memory, the journal or the block store.
    pub(crate) async fn local_block(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let check = || {
            let mut replica = self.lock();
            let block = replica.available_block(&cid);
            let is_loading = matches!(block, Ok(None)) && replica.transfers.load(cid);
            (!is_loading).then_some(block)
        };
        self.wait_for(check).await?
    }
}

impl Replica {
    /// Keeps later uploads and downloads in `store`. Call it before the first connection.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn attach_store(&mut self, store: Box<dyn BlockStore>) -> Result<(), ApiError> {
        self.transfers.store = Some(Attached {
            store,
            loading: BTreeSet::new(),
            requested: Vec::new(),
            corrupt: BTreeSet::new(),
            unpinned: BTreeSet::new(),
            uploaded_ms: 0,
        });
        self.list_evicted()
    }

    /// Stores the blocks of an upload whose set is pinned later.
    pub(crate) fn keep_blocks(
        &mut self,
        clock: &mut Clock<'_>,
        blocks: Vec<Block>,
    ) -> Result<(), ApiError> {
        let Some(store) = &mut self.transfers.store else {
            return self.submit(clock, |ticket| Input::Keep(ticket, blocks));
        };
        self.batches += 1;
        for block in blocks {
            store.put(&block, true);
            store.unpinned.insert(block.cid);
            store.uploaded_ms = clock().now_ms;
            self.transfers.downloads.remember(block);
        }
        Ok(())
    }

    /// Completes an upload, which is then offered to the peers.
    pub(crate) fn pin_set(&mut self, clock: &mut Clock<'_>, set: PinSet) -> Result<(), ApiError> {
        let (replica, me) = (self.engine.replica(), self.device());
        let (state, seen) = (replica.control().state(), replica.applied());
        let may_write = !state.is_space() || state.was_custodian(&me) || state.is_author(&me);
        // The replica refuses a reader with its own error.
        if self.transfers.store.is_none() || !may_write {
            return self.submit(clock, |ticket| Input::Pin(ticket, set));
        }
        if !set.surely_fits() {
            return Err(api_error::command(&CommandError::TooManyBlocks {
                blocks: set.cids.len(),
            }));
        }
        self.keep_blocks(clock, set.blocks)?;
        if !self.stores_all(&set.cids) {
            return Err(api_error::command(&CommandError::BlocksDropped));
        }
        let manifest = Manifest::new(set.purpose, seen, set.cids.clone(), set.root);
        let manifest = vec![manifest.sign(&self.keys.signing)];
        self.submit(clock, |ticket| Input::Keep(ticket, manifest))?;
        if let Some(store) = &mut self.transfers.store {
            set.cids.iter().for_each(|cid| _ = store.unpinned.remove(cid));
        }
        Ok(())
    }

    /// Whether each block is in the block store or the journal.
    pub(crate) fn stores_all(&self, cids: &[Cid]) -> bool {
        let store = self.transfers.store.as_ref();
        cids.iter().all(|cid| store.is_some_and(|it| it.has(cid)) || self.is_in_journal(cid))
    }

    /// An unreadable index must not make a set count as evicted.
    fn is_in_journal(&self, cid: &Cid) -> bool {
        self.look(|_, access| has_block(access, cid)).unwrap_or(true)
    }

    /// Starts to load the stored blocks that a member requests. Returns what is left of `message`.
    pub(crate) fn serve_from_store(&mut self, peer: DeviceId, message: Message) -> Option<Message> {
        let replica = self.engine.replica();
        let is_member = replica.control().state().is_live(&peer) && replica.is_peer_ready(&peer);
        match (message, &mut self.transfers.store) {
            (Message::WantBlocks { mut cids }, Some(store)) if is_member && !cids.is_empty() => {
                cids.retain(|cid| {
                    let is_served = store.requested.len() < REQUESTED_MAX && store.load(*cid);
                    store.requested.extend(is_served.then_some((peer, *cid)));
                    !is_served
                });
                (!cids.is_empty()).then_some(Message::WantBlocks { cids })
            }
            (message, _) => Some(message),
        }
    }

    /// Takes the result of [`BlockStore::load`], and responds to the peers that wait for it.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot handle the request for a block that turned out to be missing.
    pub fn block_loaded(&mut self, clock: &mut Clock<'_>, block: Block) -> Result<(), ApiError> {
        let Some(store) = &mut self.transfers.store else { return Ok(()) };
        let (cid, is_intact) = (block.cid, block.holds());
        self.batches += 1;
        store.loading.remove(&cid);
        store.corrupt.extend((!is_intact).then_some(cid));
        let mut peers = Vec::from_iter(store.requested.extract_if(.., |it| it.1 == cid));
        peers.dedup();
        for (peer, _) in peers {
            if is_intact {
                let blocks = vec![(cid, block.bytes.clone().into())];
                self.links.say(&peer, &Message::Blocks { blocks });
            } else {
                let request = Input::PeerSaid(peer, Message::WantBlocks { cids: vec![cid] });
                self.work(clock, rhizome_engine::Work::Input(request))?;
            }
        }
        if is_intact {
            self.transfers.downloads.remember(block);
        }
        Ok(())
    }

    /// The blocks that must not be evicted: those of uploads that are unfinished, or that no
    /// connected host has reported. Without a host, a connected pod counts. Stored
    /// acknowledgements do not, because they outlive the loss of the host.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn needed_blocks(&mut self, now_ms: u64) -> Result<Vec<Cid>, ApiError> {
        let mut sets: BTreeMap<Cid, Manifest> =
            self.attachment_sets(space::PIN)?.into_iter().gather();
        let replica = self.engine.replica();
        let live = replica.control().state().devices().filter(|(_, it)| it.is_live());
        let kinds = Vec::from_iter(live.map(|(id, it)| (id, it.certificate.body().kind)));
        let has_host = kinds.iter().any(|(_, kind)| *kind == DeviceKind::CloudPeer);
        for (peer, kind) in kinds {
            if kind == DeviceKind::CloudPeer || !has_host && kind != DeviceKind::Browser {
                replica.sets_of(&peer).for_each(|set| _ = sets.remove(&set));
            }
        }
        // A released set is rescued once this device has caught up, if it is still referenced.
        sets.retain(|set, _| !replica.is_released(set) || !replica.is_current());
        let mut needed = Vec::from_iter(sets.into_values().flat_map(|set| set.blocks));
        if let Some(store) = &mut self.transfers.store {
            if now_ms.abs_diff(store.uploaded_ms) >= UNPINNED_MS_MAX {
                store.abandon_uploads();
            }
            needed.extend(&store.unpinned);
        }
        Ok(needed)
    }

    /// Stops reporting the sets of which a block was evicted as stored here. A rebuilt index has
    /// their `PIN` rows again, so this also follows each opening.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn list_evicted(&mut self) -> Result<(), ApiError> {
        let Some(Attached { store, .. }) = &self.transfers.store else { return Ok(()) };
        let (mut pins, mut changes) = (Vec::new(), Vec::new());
        for (set, manifest) in self.attachment_sets(space::PIN)? {
            if manifest.blocks.iter().any(|cid| !store.has(cid) && !self.is_in_journal(cid)) {
                let key = |space: u8| [&[space][..], &set.to_bytes()].concat();
                let row = self.index.get(&key(space::PIN)).map_err(unindexed)?;
                changes.extend([(key(space::PIN), None), (key(space::LISTED), row)]);
                pins.push(set);
            }
        }
        if pins.is_empty() {
            return Ok(());
        }
        self.index.write(WriteBatch { changes }).map_err(unindexed)?;
        self.saved.lacks_fields = true;
        for peer in self.links.peers() {
            self.links.say(&peer, &Message::Declined { pins: pins.clone() });
        }
        Ok(())
    }
}
