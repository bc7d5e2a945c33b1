//! Compaction in separate steps, so that the caller can index the new segments before they count.

use super::Store;
use crate::segments::{Rewritten, remove, rewrite};
use crate::{BlockLocation, CompactError, Compacted, Front, Mended, StoreError};
use rhizome_block::Cid;
use std::sync::{Arc, PoisonError};

/// New segments that are durable but not active. Dropping this deletes the files that do not count:
/// the new ones, or the old ones after [`Self::commit`].
pub struct PreparedCompaction {
    store: Store,
    rewritten: Rewritten,
    obsolete: Vec<String>,
}

impl Store {
    /// Writes the segments of [`Store::compact_mended`] without activating them. The caller must
    /// start no other compaction while the result exists.
    ///
    /// # Errors
    ///
    /// Fails, leaving the store unchanged, on a disk error or on unrepaired corruption.
    pub fn prepare_compaction(
        &self,
        first: Front<'_>,
        mended: &Mended,
        keep: &mut dyn FnMut(BlockLocation, &Cid, &[u8]) -> bool,
    ) -> Result<PreparedCompaction, CompactError> {
        let ended = self.change(|segments| segments.end_active(&first))?;
        let limit = self.shared.segment_bytes_max;
        let rewritten = rewrite(&*self.shared.disk, limit, ended, first, mended, keep)?;
        Ok(PreparedCompaction { store: self.clone(), obsolete: rewritten.names(), rewritten })
    }

    /// A handle for reading, whose scans and marks ignore later appends.
    #[must_use]
    pub fn frozen(&self) -> Self {
        Self { frozen: Some(self.extent()), ..self.clone() }
    }
}

impl PreparedCompaction {
    /// A [frozen](Store::frozen) handle on the store as it would be if this were committed now.
    #[must_use]
    pub fn preview(&self) -> Store {
        let (end, layout) = self.store.extent();
        let layout = Arc::new(self.rewritten.applied_to(&layout));
        Store { generation: layout.generation(), frozen: Some((end, layout)), ..self.store.clone() }
    }

    /// Activates the new segments with one rename and one directory sync. Call it once.
    ///
    /// # Errors
    ///
    /// After a disk error, the old segments are still active or the store has failed.
    pub fn commit(&mut self) -> Result<Compacted, StoreError> {
        // After an error either set of files may count, so both stay.
        self.obsolete.clear();
        self.obsolete = self.store.change(|segments| segments.switch(&self.rewritten))?;
        let compacted = self.rewritten.compacted();
        metrics::counter!("rhizome_store_compactions_total").increment(1);
        tracing::info!(?compacted, "segments compacted");
        Ok(compacted)
    }
}

impl Drop for PreparedCompaction {
    fn drop(&mut self) {
        let shared = &*self.store.shared;
        let _no_scans = shared.visiting.write().unwrap_or_else(PoisonError::into_inner);
        remove(&*shared.disk, &self.obsolete);
    }
}
