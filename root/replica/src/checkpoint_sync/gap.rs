//! The history that a device lacks because its journal starts at a checkpoint.

use super::CertifiedCheckpoint;
use crate::access::{Access, ReplicaError};
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use std::ops::Range;

impl Replica {
    /// The order indexes before this journal, except for the history that an admin has released.
    #[must_use]
    pub fn missing_history(&self) -> Range<u64> {
        let start = self.forgotten_before().map_or(0, |seen| seen.i);
        start..self.base_place().map_or(0, |seen| seen.i)
    }

    /// The checkpoint at which the journal starts, if its certificate is stored.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn base_checkpoint(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Option<CertifiedCheckpoint>, ReplicaError> {
        let manifest = self.standing(access)?.and_then(|base| base.manifest);
        let mut covered = self.covered_checkpoints(access)?.into_iter().map(|(_, it)| it);
        Ok(covered.find(|it| Some(it.manifest_block().cid) == manifest))
    }

    /// The manifest of a checkpoint at which fetched history may start. Its author may have been
    /// removed, as after a recovery, so the driver must reject history that changes the documents.
    #[must_use]
    pub fn origin_manifest(&self, checkpoint: &CertifiedCheckpoint) -> Option<Manifest> {
        Manifest::read(&checkpoint.manifest).ok().filter(|manifest| {
            manifest.purpose == PinPurpose::Snapshot
                && manifest.seen == checkpoint.certificate.seen
                && self.control.state().was_custodian(&manifest.author)
                && self.is_certified(&checkpoint.certificate)
        })
    }
}
