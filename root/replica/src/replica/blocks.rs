//! Pin sets and single blocks.

use crate::peers::hello::send_hello;
use crate::pins::cache::plan::{CacheStamp, CacheView};
use crate::pins::cache::{CacheChange, HAS_CACHE, may_cache};
use crate::pins::manifest::DIRECTORY_ONLY_SUFFIX;
use crate::pins::{read_block, store_block, with_root};
use crate::{
    Access, CloseReason, CommandError, Io, KnownSets, Manifest, ManifestError, Message,
    PIN_BLOCKS_MAX, PinPurpose, PinSet, Replica, Result, Ticket, has_block, known_sets, rows,
};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid, Gather};
use rhizome_identity::DeviceId;
use std::collections::BTreeSet;
use std::sync::Arc;

impl Replica {
    /// Stores a pin set that this device created.
    pub(super) fn pin(&mut self, io: &mut Io, ticket: Ticket, set: PinSet) -> Result<()> {
        if !self.members.may_author_set(&self.device(), set.purpose) {
            let refused = match set.purpose {
                PinPurpose::Attachment => crate::control::command::CommandError::ReadOnly,
                _ => rhizome_identity::SpaceRule::NotOwner.into(),
            };
            io.reject(ticket, refused);
            return Ok(());
        }
        if !is_whole(io.access, &set)? {
            io.reject(ticket, crate::control::command::CommandError::BlocksDropped);
            return Ok(());
        }
        let blocks = set.cids.len();
        let seen = set.cut_at.unwrap_or(self.order.applied());
        let mut manifest = Manifest::new(set.purpose, seen, set.cids, set.root);
        let added = manifest.split_if_large();
        let (links, manifest) = (manifest.blocks.len(), manifest.sign(self.keys.signing()));
        if links > PIN_BLOCKS_MAX || manifest.bytes.len() > BLOCK_BYTES_READ_MAX {
            let refused = CommandError::TooManyBlocks { blocks };
            io.reject(ticket, refused);
            return Ok(());
        }
        for block in set.blocks.into_iter().chain(added) {
            store_block(&mut self.batch, io.access, block)?;
        }
        self.batch.stage_manifest(manifest, Some(ticket));
        Ok(())
    }

    /// Signs the manifest of a file set that this device does not store; see
    /// [`Manifest::is_directory_only`]. `None` if it may not write, or the set states no size.
    #[must_use]
    pub fn sign_directory_only(&self, set: PinSet) -> Option<Block> {
        let root = [&set.root, DIRECTORY_ONLY_SUFFIX].concat();
        let manifest = Manifest::new(set.purpose, self.order.applied(), set.cids, root);
        let is_valid = manifest.is_directory_only()
            && manifest.blocks.len() <= PIN_BLOCKS_MAX
            && self.members.may_author_set(&self.device(), set.purpose);
        is_valid.then(|| manifest.sign(self.keys.signing()))
    }

    /// Handles a peer's offer of a pin set.
    pub(super) fn receive_offer(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        bytes: &[u8],
    ) -> Result<()> {
        let block = Block { cid: manifest_cid(bytes), bytes: bytes.to_vec() };
        let state = self.members.state();
        // After a restore from an older backup the author may be unknown: a trusted peer vouches
        // for it.
        let holds_keys = |device: &DeviceId| {
            let known = state.device(device).filter(|one| one.is_live());
            known.is_some_and(rhizome_identity::Device::holds_keys)
        };
        let manifest = match Manifest::read(bytes) {
            // A cloud peer creates no sets.
            Ok(manifest) if self.members.is_keyless(&manifest.author) => return Ok(()),
            Ok(manifest) if self.members.space_refuses_set(&device, &manifest) => {
                self.peers.retry_later(device);
                return Ok(());
            }
            Ok(manifest) if state.device(&manifest.author).is_some() => manifest,
            Ok(manifest) if holds_keys(&device) => manifest,
            Ok(_) => {
                self.peers.retry_later(device);
                return Ok(());
            }
            Err(ManifestError::Version { version }) => {
                // The peer runs a newer version, which is no fault. Its set waits for our update.
                tracing::warn!(peer = %device.short(), version,
                    "peer offered a pin set with an unsupported version");
                return Ok(());
            }
            _ => {
                io.close(device, CloseReason::Misbehaved);
                return Ok(());
            }
        };
        if io.access.index.get(&rows::pin_key(&block.cid))?.is_some() {
            io.send(device, Message::Kept { pins: vec![block.cid] });
            return Ok(());
        }
        if self.releases.is_released(&self.members, &block.cid) {
            return Ok(());
        }
        if self.keys.can_read() && manifest.purpose == PinPurpose::Snapshot {
            return Ok(());
        }
        if self.transfers.is_on_demand() && manifest.is_file_set() {
            self.transfers.decline(io, device, block, &manifest.blocks);
            return Ok(());
        }
        if !self.keys.can_read() {
            self.transfers.evict_fetches();
        }
        self.transfers.fetch_set(&self.peers, &mut self.batch, io, device, block, &manifest)
    }

    pub(super) fn receive_declined(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        sets: &[Cid],
    ) -> Result<()> {
        if HAS_CACHE {
            self.transfers.forget_holder(&self.peers, &from, sets, io.effects);
        }
        self.peers.peer_declined(&self.members, &self.releases, io, from, sets)
    }

    pub(super) fn change_cache(
        &mut self,
        io: &mut Io,
        ticket: Ticket,
        change: CacheChange,
    ) -> Result<()> {
        let Self { members, logs, order, peers, releases, transfers, batch, .. } = self;
        if transfers.change_cache(members, peers, releases, batch, io, change)? {
            for device in peers.informed() {
                send_hello(members, logs, order, io, device)?;
            }
        }
        batch.acknowledge(ticket, crate::Outcome::Unchanged, io.effects);
        Ok(())
    }

    /// The state from which the driver plans the next [`crate::Command::Cache`].
    #[must_use]
    pub fn cache_view(&self) -> CacheView {
        self.transfers.cache_view(&self.members, &self.peers, &self.releases)
    }

    /// Shows whether [`Self::cache_view`] may have changed.
    #[must_use]
    pub fn cache_stamp(&self) -> CacheStamp {
        self.transfers.cache_stamp(&self.members, &self.peers, &self.releases)
    }

    /// Whether this device may leave file sets to a cloud peer.
    #[must_use]
    pub fn may_cache(&self) -> bool {
        may_cache(&self.members)
    }

    /// Whether offered file sets are declined, so that their blocks must be requested.
    #[must_use]
    pub const fn is_on_demand(&self) -> bool {
        self.transfers.is_on_demand()
    }

    /// Whether a peer has yet to respond to a request for this wanted block.
    #[must_use]
    pub fn is_requested(&self, cid: &Cid) -> bool {
        self.transfers.is_requested(cid)
    }

    /// Reads a stored block or manifest.
    pub fn block(&self, access: &Access, cid: &Cid) -> Result<Option<Vec<u8>>> {
        read_block(access, cid)
    }

    /// Completes a checkpoint's manifest from the blocks here; see [`Manifest::with_root`].
    ///
    /// # Errors
    ///
    /// Fails if the index or the disk is unreadable.
    pub fn with_root(&self, access: &Access, manifest: Manifest) -> Result<Manifest> {
        with_root(access, manifest)
    }

    /// The known pin sets and the peers that acknowledged each, including checkpoints that only
    /// cloud peers store.
    pub fn pins(&self, access: &Access) -> Result<KnownSets> {
        known_sets(access.index)
    }

    /// The sets that a connected peer has reported storing.
    pub fn sets_of(&self, peer: &DeviceId) -> impl Iterator<Item = Cid> {
        self.peers.get(peer).into_iter().flat_map(|peer| peer.kept.iter().copied())
    }

    /// The sorted sets that are not held here, and that a peer declined in its handshake without a
    /// [`Message::Declined`].
    #[must_use]
    pub fn sets_listed_by(&self, peer: &DeviceId) -> Option<Arc<[Cid]>> {
        self.peers.get(peer)?.offers.listed()
    }

    /// Compares digests from this many sets on, until the replica is reopened. For tests.
    pub const fn set_compared_sets_min(&mut self, count: usize) {
        self.peers.set_compared_sets_min(count);
    }

    /// The size of the file sets that are being fetched, including what has arrived of them.
    #[must_use]
    pub fn incoming_file_bytes(&self) -> u64 {
        let sets = self.transfers.incoming_manifests().filter_map(Manifest::of_row);
        let files = sets.filter(Manifest::is_file_set);
        files.map(|set| set.estimated_bytes()).fold(0, u64::saturating_add)
    }

    /// How many blocks of incoming pin sets are missing. A block counts once for each peer that it
    /// was requested from.
    #[must_use]
    pub fn blocks_awaited(&self) -> usize {
        self.transfers.blocks_awaited()
    }
}

fn manifest_cid(bytes: &[u8]) -> Cid {
    Cid::of(rhizome_block::Codec::DagCbor, bytes)
}

/// Whether the blocks that were stored in advance still exist: no manifest has protected them.
fn is_whole(access: &Access, set: &PinSet) -> Result<bool> {
    let brought: BTreeSet<Cid> = set.blocks.iter().map(|block| block.cid).gather();
    for cid in set.cids.iter().filter(|cid| !brought.contains(cid)) {
        if !has_block(access, cid)? {
            return Ok(false);
        }
    }
    Ok(true)
}
