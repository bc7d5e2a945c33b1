//! Deletes the fingerprints of expired file versions when the user forgets history.
//!
//! They are documents, so they are gone only once the journal starts after their deletion.

use crate::identity::Identity;
use crate::{Caller, api_error, snapshot};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Mutation};
use rhizome_handlers::files::{APP, ExpiredVersion, all_folders};
use rhizome_handlers::write::{Wait, write_own};
use rhizome_home::blocking::block_in_place;
use rhizome_log::Position;
use rhizome_replica::Replica;
use rhizome_request::walk::Walk;
use rhizome_schema::DocPath;

const DELETIONS_PER_BATCH_MAX: usize = 256;

/// The fingerprint documents of all folders, at one moment.
#[derive(Default)]
pub(super) struct Fingerprints {
    existing: Vec<DocPath>,
    /// Whether a change to one is unconfirmed.
    is_pending: bool,
    /// The last confirmed change to any, including deletions.
    changed_at: Option<Position>,
}

impl Fingerprints {
    /// Finds none on a device that may not delete them: only an admin or an owner may.
    async fn read(identity: &Identity) -> Result<Self, ApiError> {
        let mut found = Self::default();
        let may = identity.handle.look(|replica, _| replica.may_sign_release());
        if may.await?.is_err() {
            return Ok(found);
        }
        for folder in block_in_place(|| all_folders(identity))? {
            let collection = ExpiredVersion::collection(folder.id());
            block_in_place(|| {
                let walk = Walk::new(identity.handle.index(), APP, Some(&collection), None);
                walk.each_record(|path, record| {
                    found.is_pending |= record.pending > 0;
                    found.changed_at = found.changed_at.max(record.at);
                    if record.value.is_some() || !record.conflicts.is_empty() {
                        found.existing.push(path);
                    }
                    true
                })
            })?;
        }
        Ok(found)
    }

    /// The fingerprints to delete now, if any. A damaged store must be repaired first.
    pub(super) async fn deletable(identity: &Identity) -> Result<Option<Self>, ApiError> {
        if identity.is_damaged() || identity.is_half_restored() {
            return Ok(None);
        }
        let found = Self::read(identity).await?;
        Ok((!found.existing.is_empty()).then_some(found))
    }

    /// Deletes the documents, and creates a checkpoint without them.
    pub(super) async fn delete(self, caller: &Caller) -> Result<(), ApiError> {
        let identity = caller.identity()?;
        for paths in self.existing.chunks(DELETIONS_PER_BATCH_MAX) {
            let batch = Batch::new(paths.iter().cloned().map(Mutation::delete).collect());
            write_own(&*identity, APP, &batch, Wait::of(None, None)).await?;
        }
        snapshot::create(caller).await.map(drop)
    }

    /// Fails if the documents or the remaining history still hold a fingerprint.
    pub(super) async fn check_forgotten(identity: &Identity) -> Result<(), ApiError> {
        let (found, start) = (Self::read(identity).await?, journal_start(identity).await?);
        if found.existing.is_empty() && !found.is_pending && found.changed_at <= start {
            return Ok(());
        }
        let message = "history was forgotten, but the fingerprints of expired files remain";
        let hint = "with all devices connected: rhizome snapshot create, then repeat this command";
        Err(ApiError::new(Problem::PARTIAL, message).hint(hint))
    }
}

/// The position of the checkpoint at which a pruned journal starts.
pub(super) async fn journal_start(identity: &Identity) -> Result<Option<Position>, ApiError> {
    let base = identity.handle.look(Replica::standing).await?;
    Ok(base.map_err(|error| api_error::replica(&error))?.map(|base| base.seen.into()))
}
