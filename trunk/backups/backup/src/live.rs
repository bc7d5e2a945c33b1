//! The blocks of a backup on this device. Files and pins copy them.

use super::create::{may_publish_checkpoint, records, settled_runs};
use super::spool::Spool;
use super::{Contents, SetReader, omitted, sets, unconfirmed};
use rhizome_api::backup::HoldingReport;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_log::Run;
use rhizome_node::documents::totals::Totals;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, api_error, file_cache, snapshot};
use rhizome_replica::{Base, Manifest};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use tokio::task::block_in_place;

/// The current state of an identity or a space.
pub struct LiveBackup {
    identity: Arc<Identity>,
    /// The blocks of a checkpoint, and the manifests, that are not in the store.
    spool: Arc<Spool>,
    /// The first blocks of the attachments that documents refer to.
    referenced: BTreeSet<Cid>,
    /// Everything that the root links.
    pub contents: Contents,
    /// Number of attachments that no known set contains.
    pub missing: u64,
}

impl LiveBackup {
    /// Reuses the newest checkpoint if it is current and intact, and creates one otherwise.
    /// An identity passes its [`Plan::listing`](super::Plan::listing). The `copied` blocks are
    /// not read. A checkpoint that cannot be stored goes to a temporary file in `scratch`.
    ///
    /// # Errors
    ///
    /// Fails if the identity is partly restored, or no intact checkpoint can be created.
    pub async fn of(
        identity: &Arc<Identity>,
        listing: Option<&[u8]>,
        copied: &BTreeSet<Cid>,
        scratch: &Path,
    ) -> Result<Self, ApiError> {
        snapshot::refuse_half_restored(identity)?;
        rhizome_node::identity::repair::refuse_hidden_documents(identity).await?;
        let runs = settled_runs(identity).await?;
        if !may_publish_checkpoint(identity).await? {
            return Self::detached(identity, runs, listing, copied, scratch).await;
        }
        if let Some(id) = snapshot::current(identity).await? {
            match Self::checked(identity, id, runs.clone(), listing, copied).await {
                Err(error) if error.id == Problem::DAMAGED.id => {
                    tracing::warn!(%error, "retrying the backup with a new checkpoint");
                }
                backup => return backup,
            }
        }
        match snapshot::cut_confirmed(identity).await {
            Err(error) if error.id == Problem::DISK.id => {
                Self::detached(identity, runs, listing, copied, scratch).await
            }
            cut => Self::checked(identity, cut?.snapshot.id, runs, listing, copied).await,
        }
    }

    /// Starts reading the blocks below a manifest, except the `copied` ones.
    ///
    /// # Errors
    ///
    /// Fails if the manifest is damaged on this device.
    pub fn set(&self, manifest: Cid, copied: &BTreeSet<Cid>) -> Result<SetReader, ApiError> {
        let (identity, spool) = (Arc::clone(&self.identity), Arc::clone(&self.spool));
        block_in_place(|| SetReader::open(identity, spool, manifest, |cid| copied.contains(cid)))
    }

    /// A report, with a hint, for each folder that has versions outside the sets of `contents`.
    /// It reads every manifest and version, so call it only if something was omitted.
    pub async fn incomplete_folders(&self) -> Vec<HoldingReport> {
        let reports = match self.omitted_attachments() {
            Ok(roots) => Box::pin(omitted::reports(&self.identity, &roots)).await,
            Err(error) => Err(error),
        };
        reports.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot name the files that the backup omits");
            Vec::new()
        })
    }

    /// Whether `contents` lacks only old versions that were never stored. That is no failure.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed or its index is unreadable.
    pub async fn lacks_only_overwritten(&self) -> Result<bool, ApiError> {
        let (roots, facts) = (self.omitted_attachments()?, Facts::of(&self.identity).await?);
        Ok(!roots.is_empty()
            && block_in_place(|| file_cache::are_overwritten(&self.identity, &facts, &roots))?)
    }

    fn omitted_attachments(&self) -> Result<BTreeSet<Cid>, ApiError> {
        let mut roots = self.referenced.clone();
        for manifest in &self.contents.attachments {
            let set = self.set(*manifest, &BTreeSet::new())?;
            for block in set.unread() {
                roots.remove(block);
            }
        }
        Ok(roots)
    }

    /// Creates a checkpoint outside the store.
    pub(super) async fn detached(
        identity: &Arc<Identity>,
        runs: Vec<Run>,
        listing: Option<&[u8]>,
        copied: &BTreeSet<Cid>,
        scratch: &Path,
    ) -> Result<Self, ApiError> {
        let mut spool = block_in_place(|| Spool::create(scratch));
        let mut sink = |block: Block| spool.add(block);
        let (base, checkpoint) = snapshot::detached::cut_into(identity, &mut sink).await?;
        Self::new(identity, (checkpoint, spool), &base, runs, listing, copied).await
    }

    /// The stored checkpoint `id` and the events of `runs` after it. Also returns its manifest.
    pub(super) async fn at(
        identity: &Arc<Identity>,
        id: String,
        runs: Vec<Run>,
        listing: Option<&[u8]>,
        copied: &BTreeSet<Cid>,
    ) -> Result<(Self, Manifest), ApiError> {
        let (snapshot, manifest, checkpoint) = snapshot::find(identity, Some(id)).await?;
        let cid = snapshot.id.parse::<Cid>().map_err(|error| api_error::internal(&error))?;
        let stored = (cid, Spool::default());
        Ok((Self::new(identity, stored, &checkpoint.base, runs, listing, copied).await?, manifest))
    }

    async fn new(
        identity: &Arc<Identity>,
        (checkpoint, mut spool): (Cid, Spool),
        base: &Base,
        runs: Vec<Run>,
        listing: Option<&[u8]>,
        copied: &BTreeSet<Cid>,
    ) -> Result<Self, ApiError> {
        let facts = Facts::of(identity).await?;
        let referenced = block_in_place(|| -> Result<BTreeSet<Cid>, ApiError> {
            let totals = Totals::of(identity, &facts)?;
            let roots = totals.each_attachment().map(|it| it.0).collect();
            Ok(roots)
        })?;
        let (mut attachments, missing) =
            block_in_place(|| sets::select(identity.handle.index(), referenced.clone()))?;
        for manifest in block_in_place(|| file_cache::partial_sets(identity, &attachments, copied))?
        {
            attachments.push(manifest.cid);
            spool.add(manifest);
        }
        attachments.sort_unstable();
        attachments.dedup();
        let mut records = records(identity, base.seen.i).await?;
        records.extend(listing.map(<[u8]>::to_vec));
        let unconfirmed = block_in_place(|| unconfirmed::after(base, runs))?;
        let contents = Contents { records, checkpoint, unconfirmed, attachments };
        let (identity, spool) = (Arc::clone(identity), Arc::new(spool));
        Ok(Self { identity, spool, referenced, contents, missing })
    }

    async fn checked(
        identity: &Arc<Identity>,
        id: String,
        runs: Vec<Run>,
        listing: Option<&[u8]>,
        copied: &BTreeSet<Cid>,
    ) -> Result<Self, ApiError> {
        let (backup, _) = Self::at(identity, id, runs, listing, copied).await?;
        let mut checkpoint = backup.set(backup.contents.checkpoint, copied)?;
        while checkpoint.next_batch().await?.is_some() {}
        Ok(backup)
    }
}
