//! Packs the small blocks of a folder or bucket. The layout is in `docs/format/pins.md`.
//!
//! - `read_ahead`: serves neighbouring blocks from one read
//! - `sweep`: deletes and rewrites packs

mod read_ahead;
mod sweep;

use super::{Committed, REQUESTS_MAX, Target};
use futures_util::{StreamExt, TryStreamExt, stream};
use read_ahead::ReadAhead;
use rhizome_api::ApiError;
use rhizome_block::{Block, Cid, Codec, peek_kind};
use rhizome_pin::{
    Catalog, PACK_BYTES_MAX, PACKED_BLOCK_BYTES_MAX, PackBuilder, PackEntry, PackName,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Mutex as AsyncMutex;
use tokio::task::block_in_place;

/// How often a reader looks again when a run of another process has rewritten a pack.
const ATTEMPTS: usize = 3;

/// Storage for packs. As a [`Target`], it has the roots and the loose blocks.
#[async_trait::async_trait]
pub(super) trait PackStore: Target {
    /// This device's packs, with their sizes.
    async fn packs(&self) -> Result<BTreeMap<PackName, usize>, ApiError>;

    /// The unverified bytes in a range, or `None` if the pack does not exist.
    async fn read_pack(
        &self,
        name: PackName,
        range: Range<usize>,
    ) -> Result<Option<Vec<u8>>, ApiError>;

    /// The pack may be unreadable until the next flush or commit.
    async fn put_pack(&self, name: PackName, bytes: Vec<u8>) -> Result<(), ApiError>;

    /// Makes the packs durable.
    async fn flush(&self) -> Result<(), ApiError>;

    async fn delete_packs(&self, names: &[PackName]) -> Result<(), ApiError>;
}

pub(super) struct Packed {
    store: Box<dyn PackStore>,
    builder: AsyncMutex<PackBuilder>,
    /// Held while indexes load, so that concurrent reads load them once.
    loading: AsyncMutex<()>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    catalog: Catalog,
    /// Whether the catalog has every pack, as far as is known.
    is_current: bool,
    read_ahead: ReadAhead,
    /// Their repairs stay loose, so that they replace the corrupt objects.
    corrupt_loose: BTreeSet<Cid>,
}

/// The blocks of a pack, and whether its index is intact.
type Index = (Vec<PackEntry>, bool);

impl Packed {
    pub fn new(store: impl PackStore + 'static) -> Self {
        let (builder, loading, state) = Default::default();
        Self { store: Box::new(store), builder, loading, state }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lists the packs even if the catalog seems current.
    async fn reload(&self) -> Result<(), ApiError> {
        self.state().is_current = false;
        self.load().await
    }

    /// Makes the catalog current. Reads only the indexes that it lacks.
    async fn load(&self) -> Result<(), ApiError> {
        let _loading = self.loading.lock().await;
        for _ in 0..ATTEMPTS {
            if self.state().is_current {
                break;
            }
            let mut packs = self.store.packs().await?;
            self.state().catalog.retain(|name, bytes| packs.get(&name) == Some(&bytes));
            packs.retain(|name, _| self.state().catalog.pack_bytes(*name).is_none());
            let read = |(name, bytes)| async move {
                self.read_index(name, bytes).await.map(|index| (name, bytes, index))
            };
            let mut indexes = stream::iter(packs).map(read).buffered(REQUESTS_MAX).boxed();
            let mut has_all = true;
            while let Some((name, bytes, index)) = indexes.try_next().await? {
                let Some((entries, is_intact)) = index else {
                    has_all = false;
                    continue;
                };
                let mut state = self.state();
                state.catalog.add(name, bytes, &entries);
                if !is_intact {
                    tracing::warn!(%name, "a pack of the pin has a damaged index");
                    state.catalog.mark_damaged(name);
                }
            }
            self.state().is_current = has_all;
        }
        self.state().is_current = true;
        Ok(())
    }

    /// Returns `None` if the pack no longer exists.
    async fn read_index(&self, name: PackName, bytes: usize) -> Result<Option<Index>, ApiError> {
        if let Some(range) = name.index_range(bytes) {
            let Some(index) = self.store.read_pack(name, range).await? else { return Ok(None) };
            if let Some(entries) = name.read_index(&index, bytes) {
                return Ok(Some((entries, true)));
            }
        }
        let pack = self.read_whole(name, bytes).await?;
        Ok(pack.map(|pack| (block_in_place(|| name.scan(&pack)), false)))
    }

    async fn read_whole(&self, name: PackName, bytes: usize) -> Result<Option<Vec<u8>>, ApiError> {
        match bytes {
            // S3 refuses an empty range.
            0 => Ok(Some(Vec::new())),
            _ => self.store.read_pack(name, 0..bytes.min(PACK_BYTES_MAX)).await,
        }
    }

    /// The first intact copy among the packs in the catalog.
    async fn get_packed(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let copies: Vec<_> = self.state().catalog.locate(cid).collect();
        for (name, range) in copies {
            let window = {
                let mut state = self.state();
                let pack_bytes = state.catalog.pack_bytes(name).unwrap_or(0);
                state.read_ahead.window(name, &range, pack_bytes)
            };
            match window.read(&*self.store, &range).await? {
                Some(bytes) if cid.names(bytes) => return Ok(Some(bytes.to_vec())),
                Some(_) => self.state().catalog.mark_damaged(name),
                None => self.state().is_current = false,
            }
            // A later read must see a repair.
            self.state().read_ahead.forget(name);
        }
        Ok(None)
    }

    async fn get_loose(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let Some(bytes) = self.store.get(cid).await? else { return Ok(None) };
        if cid.names(&bytes) {
            return Ok(Some(bytes));
        }
        self.state().corrupt_loose.insert(cid);
        Ok(None)
    }

    /// A backup's root block is loose, so that an older release can read its version.
    fn stays_loose(&self, block: &Block) -> bool {
        block.bytes.len() >= PACKED_BLOCK_BYTES_MAX
            || (block.cid.codec() == Codec::DagCbor && peek_kind(&block.bytes) == Some("pin"))
            || self.state().corrupt_loose.contains(&block.cid)
    }

    /// It may replace a damaged pack of the same name.
    async fn put_pack(&self, (name, bytes): (PackName, Vec<u8>)) -> Result<(), ApiError> {
        self.store.put_pack(name, bytes).await?;
        let mut state = self.state();
        state.catalog.retain(|other, _| other != name);
        state.read_ahead.forget(name);
        Ok(())
    }
}

#[async_trait::async_trait]
impl Target for Packed {
    async fn backups(&self) -> Result<Vec<Committed>, ApiError> {
        let backups = self.store.backups().await?;
        // A new backup comes with new packs.
        self.state().is_current = false;
        Ok(backups)
    }

    async fn list(&self) -> Result<Option<BTreeSet<Cid>>, ApiError> {
        let mut cids = self.store.list().await?.unwrap_or_default();
        self.reload().await?;
        cids.extend(self.state().catalog.cids());
        Ok(Some(cids))
    }

    async fn get(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        self.get_intact(cid).await
    }

    /// Loads indexes only after a miss, so that reading root blocks needs none.
    async fn get_intact(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        if let Some(bytes) = self.get_packed(cid).await? {
            return Ok(Some(bytes));
        }
        let mut found = self.get_loose(cid).await?;
        for _ in 0..ATTEMPTS {
            if found.is_some() {
                break;
            }
            self.load().await?;
            found = self.get_packed(cid).await?;
        }
        Ok(found)
    }

    async fn put(&self, blocks: Vec<Block>) -> Result<(), ApiError> {
        let (loose, small): (Vec<_>, _) = blocks.into_iter().partition(|it| self.stays_loose(it));
        let mut builder = self.builder.lock().await;
        for block in small {
            if let Some(pack) = builder.push(block) {
                self.put_pack(pack).await?;
            }
        }
        if loose.is_empty() { Ok(()) } else { self.store.put(loose).await }
    }

    async fn commit(&self, root: Cid) -> Result<(), ApiError> {
        let last = self.builder.lock().await.finish();
        if let Some(pack) = last {
            self.put_pack(pack).await?;
        }
        self.store.commit(root).await?;
        self.state().is_current = false;
        Ok(())
    }

    async fn retain(&self, live: &BTreeSet<Cid>) -> Result<(), ApiError> {
        self.sweep(live, false).await
    }

    async fn retain_exactly(&self, live: &BTreeSet<Cid>) -> Result<(), ApiError> {
        self.sweep(live, true).await
    }

    async fn copy_from(&self, device: &str) -> Result<(), ApiError> {
        let copied = self.store.copy_from(device).await;
        self.state().is_current = false;
        copied
    }

    fn has_packs(&self) -> bool {
        true
    }
}
