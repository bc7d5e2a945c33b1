//! Compares the index with a replay of the journal, before the history is forgotten.
//!
//! A checkpoint is read from the index. If no other device attests it, only the history can reveal
//! a fault in that index.

use super::Fallback;
use super::draft::check_ordinary;
use super::scratch_index::ScratchIndex;
use crate::identity::Identity;
use crate::identity::journal::{Fence, Segments};
use crate::identity::open::{SCRATCH_FOLDER, opened};
use rhizome_api::{ApiError, Problem};
use rhizome_engine::Sealing;
use rhizome_home::blocking::block_in_place;
use rhizome_home::disk_space::folder_bytes;
use rhizome_store::{Moment, Store, has_room_for};

/// The confirmed documents and the journal at one position.
struct Claim {
    sealing: Sealing,
    documents: Moment,
    journal: Store,
    /// The state that was attested there, possibly from an index that has been rebuilt since.
    attested: Option<[u8; 32]>,
}

impl Identity {
    /// Replays the journal if this is the only awaited attester. It passes if no replay is
    /// possible, since forgetting history must still free a full disk and remove corrupt history.
    ///
    /// # Errors
    ///
    /// Fails if the replay yields other documents, or the identity is closed.
    pub(crate) async fn verify_by_replay(&self) -> Result<(), ApiError> {
        if self.is_damaged() || self.is_half_restored() {
            return Ok(());
        }
        let handle = self.handle.clone();
        let look = self.handle.look(move |replica, _| {
            if replica.awaited_attesters().len() > 1 || !replica.has_applied_all() {
                return None;
            }
            check_ordinary(&*handle.index.as_it_is()).ok()?;
            Some(Claim {
                sealing: Sealing::of(replica)?,
                documents: handle.committed_now(),
                journal: handle.store.renewed().frozen(),
                attested: replica.sealed_at(&replica.applied()),
            })
        });
        let Some(claim) = look.await? else { return Ok(()) };
        let holds = block_in_place(|| claim.matches_replay(self)).unwrap_or_else(|reason| {
            tracing::warn!(%reason, "cannot verify the index by a replay");
            true
        });
        if holds {
            return Ok(());
        }
        let message = "cannot forget history: the index or the checkpoint does not match it";
        let hint = "rhizome doctor --rebuild, change any document, then rhizome snapshot create";
        Err(ApiError::new(Problem::DAMAGED, message).hint(hint))
    }
}

impl Claim {
    fn matches_replay(self, identity: &Identity) -> Result<bool, Fallback> {
        let folder = identity.folder.index_path();
        let live = self.sealing.state(&self.documents.of(identity.handle.index()))?;
        if !has_room_for(&folder, folder_bytes(&folder))? {
            return Err("not enough disk space for a second index".into());
        }
        let replayed = ScratchIndex::new(&folder.join(SCRATCH_FOLDER));
        let journal = Segments::new(self.journal, Fence::default());
        let engine = opened(&identity.home, identity.hosted, &replayed, &journal)?;
        check_ordinary(&replayed)?;
        if engine.replica().applied() != self.sealing.seen || !engine.replica().has_applied_all() {
            return Err("the history folds to a different position".into());
        }
        let state = self.sealing.state(&replayed)?;
        Ok(state == live && self.attested.is_none_or(|attested| attested == state))
    }
}

#[cfg(test)]
mod tests {
    use crate::snapshot;
    use crate::test_pod::Pod;
    use rhizome_api::Problem;
    use rhizome_doc::{Batch, Mutation, VIEW_SPACE};
    use rhizome_log::{Overlay, scan_prefix};
    use rhizome_schema::{Fields, Value};
    use std::ops::ControlFlow;

    #[tokio::test(flavor = "multi_thread")]
    async fn an_index_that_lost_a_document_is_refused() {
        let pod = Pod::laptop().await;
        let handle = &pod.identity.handle;
        for n in 0..3 {
            let fields = Fields::from([("v".to_owned(), Value::Int(n))]);
            let set = Mutation::set(format!("notes/{n}").parse().unwrap(), fields);
            handle.write("app", None, Batch::new(vec![set]).to_body().unwrap()).await.unwrap();
        }
        snapshot::cut(&pod.identity).await.unwrap();
        pod.identity.verify_by_replay().await.unwrap();

        let mut first = Vec::new();
        let scanned = scan_prefix(handle.index(), &[VIEW_SPACE], false, &mut |key, _| {
            first = key.to_vec();
            ControlFlow::Break(())
        });
        scanned.unwrap();
        let lose = move |index: &mut Overlay<'_>| {
            index.remove(first);
            Ok(())
        };
        handle.edit(lose).await.unwrap();
        assert_eq!(pod.identity.verify_by_replay().await.unwrap_err().id, Problem::DAMAGED.id);
        pod.stop().await;
    }
}
