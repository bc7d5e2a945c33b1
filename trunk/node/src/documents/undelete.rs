//! Restores deleted documents in bulk.
//!
//! Each document is its own event, with the precondition that it does not exist. If another device
//! recreates one meanwhile, only that event is rejected.

use super::writes;
use crate::checkpoint_sync::fetch_history;
use crate::identity::{Identity, pins};
use futures_util::future::join_all;
use rhizome_api::data::{UndeleteAnswer, UndeleteEvent, UndeleteRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_doc::{Batch, Record};
use rhizome_engine::HistoryReader;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_request::{FETCH_HISTORY, LastVersion, UndeleteScope};
use rhizome_schema::{BlobRef, DocPath};
use tokio::sync::mpsc;

/// Documents that are held in memory and share a group commit.
const DOCUMENTS_AT_ONCE: usize = 64;

/// Write errors that concern one document. Others, such as a full disk, end the request.
const DOCUMENT_PROBLEMS: [Problem; 4] =
    [Problem::EXISTS, Problem::INVALID, Problem::PRECONDITION, Problem::TOO_LARGE];

/// An app and the path of one of its documents.
type Target = (String, DocPath);

/// One request, which may span several replicas.
pub struct Undelete {
    scope: UndeleteScope,
    may_fetch: bool,
    events: mpsc::Sender<UndeleteEvent>,
    answer: UndeleteAnswer,
}

impl Undelete {
    /// Validates a request.
    ///
    /// # Errors
    ///
    /// Fails if it is invalid.
    pub fn new(
        request: &UndeleteRequest,
        events: mpsc::Sender<UndeleteEvent>,
    ) -> Result<Self, ApiError> {
        let answer = UndeleteAnswer { dry_run: request.dry_run, ..UndeleteAnswer::default() };
        Ok(Self {
            scope: UndeleteScope::new(request)?,
            may_fetch: !request.no_fetch,
            events,
            answer,
        })
    }

    /// The deletions that the request undoes.
    #[must_use]
    pub const fn scope(&self) -> &UndeleteScope {
        &self.scope
    }

    /// Restores the documents that `replica` holds, and fetches its history if they need that.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot be read or written. The documents restored so far stay.
    pub async fn restore_in(
        &mut self,
        replica: &Identity,
        holds: &(dyn Fn(&str, &DocPath) -> bool + Sync),
    ) -> Result<(), ApiError> {
        let mut targets = Vec::new();
        for app in self.scope.apps(replica.handle.index())? {
            let select = || self.scope.select(replica.handle.index(), &app, &|it| holds(&app, it));
            let selected = block_in_place(select)?;
            self.answer.older += selected.older;
            targets.extend(selected.paths.into_iter().map(|path| (app.clone(), path)));
        }
        self.send(UndeleteEvent::Found { documents: targets.len() as u64 }).await;
        let pruned = self.restore_all(replica, &targets).await?;
        if !pruned.is_empty() {
            let reason = self.fetch(replica).await;
            for (app, path) in self.restore_all(replica, &pruned).await? {
                self.fail(&app, path.as_str(), &reason).await;
            }
        }
        Ok(())
    }

    /// Reports a document or a bound path that cannot be restored.
    pub async fn fail(&mut self, app: &str, path: &str, reason: &str) {
        self.answer.failed += 1;
        let (app, path, reason) = (app.to_owned(), path.to_owned(), reason.to_owned());
        self.send(UndeleteEvent::Failed { app, path, reason }).await;
    }

    /// The totals.
    #[must_use]
    pub fn finish(self) -> UndeleteAnswer {
        self.answer
    }

    /// Fetches history. Returns the reason for the documents that still lack theirs afterwards.
    async fn fetch(&self, replica: &Identity) -> String {
        if !self.may_fetch {
            return format!("its history is not on this device; run {FETCH_HISTORY}");
        }
        let progress =
            |done, total| drop(self.events.try_send(UndeleteEvent::Fetching { done, total }));
        match fetch_history(replica, &progress).await {
            Ok(fetched) if fetched.complete => "its history was deleted permanently".to_owned(),
            Ok(_) => "no connected device or cloud peer has its history".to_owned(),
            Err(error) => error.message,
        }
    }

    /// Returns the targets whose last version precedes this device's history.
    async fn restore_all(
        &mut self,
        replica: &Identity,
        targets: &[Target],
    ) -> Result<Vec<Target>, ApiError> {
        let (mut reader, mut pruned, mut attached) =
            (HistoryReader::default(), Vec::new(), Vec::new());
        for chunk in targets.chunks(DOCUMENTS_AT_ONCE) {
            let mut writes = Vec::new();
            for target in chunk {
                match last_version(replica, target, &mut reader).await {
                    Ok(LastVersion::Found { record, deleted_ms, .. })
                        if self.scope.includes(deleted_ms) =>
                    {
                        let dry_run = self.answer.dry_run;
                        writes.push(async move {
                            let written = recreate(replica, target, &record, dry_run).await;
                            (target, written.map(|()| attachments(&record)))
                        });
                    }
                    Ok(LastVersion::Found { .. }) => self.answer.older += 1,
                    Ok(LastVersion::Pruned) => pruned.push(target.clone()),
                    Ok(LastVersion::Empty) => {}
                    Err(error) => self.fail(&target.0, target.1.as_str(), &error.message).await,
                }
            }
            for (target @ (app, path), written) in join_all(writes).await {
                match written {
                    Ok(links) => {
                        attached.push((target, links));
                        self.answer.restored += 1;
                        let (app, path) = (app.clone(), path.as_str().to_owned());
                        self.send(UndeleteEvent::Restored { app, path }).await;
                    }
                    Err(error) if DOCUMENT_PROBLEMS.iter().any(|it| error.id == it.id) => {
                        self.fail(app, path.as_str(), &error.message).await;
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        self.check_attachments(replica, attached).await.map(|()| pruned)
    }

    async fn check_attachments(
        &mut self,
        replica: &Identity,
        attached: Vec<(&Target, Vec<Cid>)>,
    ) -> Result<(), ApiError> {
        let links: Vec<Cid> = attached.iter().flat_map(|(_, links)| links).copied().collect();
        let stored = block_in_place(|| pins::kept_of(replica.handle.index(), links.into_iter()))?;
        for ((app, path), links) in attached {
            if !links.iter().all(|link| stored.contains(link)) {
                self.answer.incomplete += 1;
                let (app, path) = (app.clone(), path.as_str().to_owned());
                self.send(UndeleteEvent::Incomplete { app, path }).await;
            }
        }
        Ok(())
    }

    /// The request is cancelled when its caller disconnects, so a failure needs no handling.
    async fn send(&self, event: UndeleteEvent) {
        let _ = self.events.send(event).await;
    }
}

async fn last_version(
    replica: &Identity,
    (app, path): &Target,
    reader: &mut HistoryReader,
) -> Result<LastVersion, ApiError> {
    let past = replica.past(Some(app.clone()), path.as_str())?;
    if past.deletion().is_none() {
        return past.last_version(&[]);
    }
    let changes = past.before_deletion().to_vec();
    let (past, events) = replica.read_changes(app.clone(), past, changes, reader).await?;
    block_in_place(|| past.last_version(&events))
}

async fn recreate(
    replica: &Identity,
    (app, path): &Target,
    record: &Record,
    dry_run: bool,
) -> Result<(), ApiError> {
    let unreadable = || ApiError::new(Problem::INVALID, "the marks of its text cannot be read");
    let mutations = record.recreate_mutations(path, clock::random()).ok_or_else(unreadable)?;
    if dry_run {
        return Ok(());
    }
    let done = writes::save(replica, app, &Batch::new(mutations)).await?;
    writes::took_effect(replica, app, (done.log, done.seq), Problem::EXISTS)
}

fn attachments(record: &Record) -> Vec<Cid> {
    let mut blobs = Vec::new();
    let values = record.value.iter().flat_map(|fields| fields.values());
    values.for_each(|value| BlobRef::gather(value, &mut blobs));
    blobs.into_iter().map(|blob| blob.link).collect()
}
