//! Attachments, one chunk per request. Chunks travel as Base64, so every tab can make requests.
//!
//! A persistent browser replica keeps the blocks in its block store. Other replicas keep uploads in
//! the journal, and downloads in memory.

mod download;
mod store;
mod upload;

pub use store::BlockStore;

use crate::replica::{Clock, Replica, refused};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_doc::{Batch, Documents, References};
use rhizome_engine::{EngineError, Rescuer, Work};
use rhizome_identity::DeviceKind;
use rhizome_log::{Index, IndexError, Overlay, scan_prefix};
use rhizome_replica::{Effect, Input, Manifest, PinPurpose, PinSet, ReplicaError, Ticket, space};
use rhizome_request::api_error;
use rhizome_schema::BlobRef;
use std::ops::ControlFlow;

/// The uploads and downloads in progress.
#[derive(Default)]
pub(crate) struct Transfers {
    downloads: download::Downloads,
    uploads: Vec<upload::Upload>,
    store: Option<store::Attached>,
    rescuer: Rescuer,
}

impl Transfers {
    /// The disk has refused a write, so an upload that does not fit must not keep it full.
    pub(crate) fn note_refused_write(&mut self) {
        self.store.iter_mut().for_each(store::Attached::abandon_uploads);
    }

    /// Starts to read a block from the block store, and returns whether it is there.
    fn load(&mut self, cid: Cid) -> bool {
        self.store.as_mut().is_some_and(|store| store.load(cid))
    }
}

/// An attachment that was uploaded here.
pub(crate) struct Stored {
    pub(crate) set: PinSet,
}

impl Stored {
    pub(crate) fn has(&self, block: &Cid) -> bool {
        self.set.cids.contains(block)
    }
}

impl Replica {
    /// The number of attachments that no current host or pod has acknowledged.
    pub(crate) fn pending_attachments(&self) -> Result<usize, ApiError> {
        let devices = self.engine.replica().control().state().devices();
        let holders = devices
            .filter(|(_, it)| it.is_live() && it.certificate.body().kind != DeviceKind::Browser);
        let holders = Vec::from_iter(holders.map(|(id, _)| id));
        let mut pending = 0;
        for (set, _) in self.unreleased_sets(space::PIN)? {
            let mut is_kept = false;
            for holder in &holders {
                let key = [&[space::KEPT][..], &holder.0, &set.to_bytes()].concat();
                is_kept |= self.index.get(&key).map_err(unindexed)?.is_some();
            }
            pending += usize::from(!is_kept);
        }
        Ok(pending)
    }

    /// Checks that each reference in a batch was uploaded here, or is in a document already.
    pub(crate) fn check_references(
        &self,
        documents: &Documents,
        batch: &Batch,
    ) -> Result<(), ApiError> {
        let new = documents.unknown_blobs(&self.index, batch);
        let mut new = new.map_err(|error| api_error::write(&error))?;
        // From the cheapest source to the scan of all documents.
        for source in 0..4 {
            if new.is_empty() {
                return Ok(());
            }
            let links = match source {
                0 => self.blocks_of_sets(space::PIN)?,
                1 => self.links_in_targets(documents, batch),
                2 => self.blocks_of_sets(space::LISTED)?,
                _ => {
                    let mut found = References::default();
                    found.add_documents(&Overlay::new(&self.index)).map_err(unindexed)?;
                    Vec::from_iter(found.links)
                }
            };
            new.retain(|(_, reference)| !links.contains(&reference.link));
        }
        // A released upload that is still whole here is pinned again after the write.
        for (_, set) in self.attachment_sets(space::PIN)? {
            if !set.is_file_set() && self.stores_all(&set.blocks) {
                new.retain(|(_, reference)| !set.blocks.contains(&reference.link));
            }
        }
        let Some((path, _)) = new.first() else { return Ok(()) };
        let message = format!(
            "cannot write {path}: its new attachment is not stored here; it was never uploaded \
             here, or was deleted to free quota"
        );
        Err(ApiError::new(Problem::INVALID, message).hint("upload the file first"))
    }

    /// The references of the documents that a batch writes, such as the source of a move.
    fn links_in_targets(&self, documents: &Documents, batch: &Batch) -> Vec<Cid> {
        let mut found = Vec::new();
        for mutation in &batch.ops {
            let record = documents.record(&self.index, &mutation.path).ok().flatten();
            let values = record.iter().flat_map(|it| &it.value).flat_map(|fields| fields.values());
            values.for_each(|value| BlobRef::gather(value, &mut found));
        }
        found.into_iter().map(|reference| reference.link).collect()
    }

    fn blocks_of_sets(&self, space: u8) -> Result<Vec<Cid>, ApiError> {
        Ok(self.unreleased_sets(space)?.into_iter().flat_map(|(_, set)| set.blocks).collect())
    }

    /// The uploads of this device, including those that were evicted because a peer has them.
    pub(crate) fn stored_attachments(&self) -> Result<Vec<Stored>, ApiError> {
        let sets = [self.unreleased_sets(space::PIN)?, self.unreleased_sets(space::LISTED)?];
        Ok(sets.iter().flatten().map(|(_, set)| Stored { set: PinSet::like(set) }).collect())
    }

    fn unreleased_sets(&self, space: u8) -> Result<Vec<(Cid, Manifest)>, ApiError> {
        let mut sets = self.attachment_sets(space)?;
        sets.retain(|(cid, _)| !self.engine.replica().is_released(cid));
        Ok(sets)
    }

    /// The attachments with a `PIN` or a `LISTED` row.
    fn attachment_sets(&self, space: u8) -> Result<Vec<(Cid, Manifest)>, ApiError> {
        let mut sets = Vec::new();
        let scanned = scan_prefix(&self.index, &[space], false, &mut |key, row| {
            let set = Manifest::of_row(row).filter(|set| set.purpose == PinPurpose::Attachment);
            sets.extend(Cid::from_bytes(&key[1..]).ok().zip(set));
            ControlFlow::Continue(())
        });
        scanned.map(|()| sets).map_err(unindexed)
    }

    /// Copies an attachment from before linking. References carry their keys, so they stay valid.
    /// JavaScript has copied the blocks that were in a block store. Returns whether it is whole.
    pub(crate) fn copy_attachment(
        &mut self,
        clock: &mut Clock<'_>,
        from: &Self,
        stored: Stored,
    ) -> Result<bool, ApiError> {
        for &cid in &stored.set.cids {
            if !self.stores_all(&[cid]) {
                // A corrupt or evicted attachment must not hold up the documents.
                let Some(bytes) = from.stored_block(&cid)? else { return Ok(false) };
                self.keep_blocks(clock, vec![Block { cid, bytes }])?;
            }
        }
        self.pin_set(clock, stored.set).map(|()| true)
    }

    /// Pins the released uploads that this device still refers to, so that they replicate again.
    pub(crate) fn rescue_attachments(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        let mut rescuer = std::mem::take(&mut self.transfers.rescuer);
        let mut sets =
            self.look(|replica, access| rescuer.scan(replica, access)).map_err(unreadable)?;
        // Pinning scans again, and must not find the same sets.
        self.transfers.rescuer = rescuer;
        sets.retain(|set| self.transfers.store.is_none() || self.stores_all(&set.cids));
        sets.into_iter()
            .try_for_each(|set| self.pin_set(clock, set))
            .inspect_err(|_| self.transfers.rescuer = Rescuer::default())
    }

    fn stored_block(&self, cid: &Cid) -> Result<Option<Vec<u8>>, ApiError> {
        self.look(|replica, access| replica.block(access, cid)).map_err(unreadable)
    }

    pub(crate) fn submit(
        &mut self,
        clock: &mut Clock<'_>,
        input: impl FnOnce(Ticket) -> Input,
    ) -> Result<(), ApiError> {
        let ticket = self.next_ticket();
        self.work(clock, Work::Input(input(ticket)))?.effects.iter().try_for_each(|effect| {
            match effect {
                Effect::Rejected(other, error) if *other == ticket => {
                    Err(api_error::command(error))
                }
                _ => Ok(()),
            }
        })
    }
}

pub(crate) fn unreadable(error: ReplicaError) -> ApiError {
    refused(&EngineError::from(error).into())
}

fn unindexed(error: IndexError) -> ApiError {
    unreadable(error.into())
}

fn invalid(field: &str) -> ApiError {
    ApiError::new(Problem::INVALID, format!("attachment request has an invalid `{field}`"))
}
