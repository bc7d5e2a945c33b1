//! Attachments, one chunk per request. Chunks travel as Base64, so every tab can make requests.
//!
//! Uploads go into the journal and replicate like a pod's. Downloads stay out of it, because a
//! browser holds its whole journal in memory.

mod download;
mod upload;

use crate::replica::{Clock, Replica, refused};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_doc::{Batch, Documents};
use rhizome_engine::{EngineError, Rescuer, Work};
use rhizome_replica::{Effect, Input, PinPurpose, PinSet, ReplicaError, Ticket};
use rhizome_request::api_error;

/// The uploads and downloads in progress.
#[derive(Default)]
pub(crate) struct Transfers {
    pub(crate) downloads: download::Downloads,
    uploads: Vec<upload::Upload>,
    rescuer: Rescuer,
}

/// An attachment in the journal.
pub(crate) struct Stored {
    set: PinSet,
    is_acknowledged: bool,
}

impl Stored {
    pub(crate) fn has(&self, block: &Cid) -> bool {
        self.set.cids.contains(block)
    }
}

impl Replica {
    /// The number of attachments that no other device has acknowledged.
    pub(crate) fn pending_attachments(&self) -> Result<usize, ApiError> {
        Ok(self.stored_attachments()?.iter().filter(|one| !one.is_acknowledged).count())
    }

    /// Checks that each reference in a batch is in its document already, or was uploaded here.
    pub(crate) fn check_references(
        &self,
        documents: &Documents,
        batch: &Batch,
    ) -> Result<(), ApiError> {
        let new = documents.unknown_blobs(&self.index, batch);
        let new = new.map_err(|error| api_error::write(&error))?;
        let stored = if new.is_empty() { Vec::new() } else { self.stored_attachments()? };
        for (path, reference) in new {
            if !stored.iter().any(|one| one.has(&reference.link)) {
                let message = format!("cannot write {path}: its new attachment is not stored here");
                return Err(ApiError::new(Problem::INVALID, message).hint("upload the file first"));
            }
        }
        Ok(())
    }

    pub(crate) fn stored_attachments(&self) -> Result<Vec<Stored>, ApiError> {
        let mut sets = self.look(rhizome_replica::Replica::pins).map_err(unreadable)?;
        sets.retain(|cid, _| !self.engine.replica().is_released(cid));
        let sets =
            sets.into_values().filter(|(manifest, _)| manifest.purpose == PinPurpose::Attachment);
        Ok(sets
            .map(|(set, holders)| Stored {
                set: PinSet::like(&set),
                is_acknowledged: !holders.is_empty(),
            })
            .collect())
    }

    /// Copies an attachment from before linking. References carry their keys, so they stay valid.
    pub(crate) fn copy_attachment(
        &mut self,
        clock: &mut Clock<'_>,
        from: &Self,
        stored: Stored,
    ) -> Result<(), ApiError> {
        for cid in &stored.set.cids {
            // A corrupt attachment must not hold up the documents.
            let Some(bytes) = from.stored_block(cid)? else { return Ok(()) };
            self.submit(clock, |ticket| Input::Keep(ticket, vec![Block { cid: *cid, bytes }]))?;
        }
        self.submit(clock, |ticket| Input::Pin(ticket, stored.set))
    }

    /// Pins the released uploads that this device still refers to, so that they replicate again.
    pub(crate) fn rescue_attachments(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        let mut rescuer = std::mem::take(&mut self.transfers.rescuer);
        let sets =
            self.look(|replica, access| rescuer.scan(replica, access)).map_err(unreadable)?;
        // Pinning scans again, and must not find the same sets.
        self.transfers.rescuer = rescuer;
        let pin = |set| self.submit(clock, |ticket| Input::Pin(ticket, set));
        sets.into_iter()
            .try_for_each(pin)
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

fn invalid(field: &str) -> ApiError {
    ApiError::new(Problem::INVALID, format!("attachment request has an invalid `{field}`"))
}
