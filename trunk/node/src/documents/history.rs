//! What happened to documents, and what lost: telling it, and going back.
//!
//! What that is stands in `trunk/request`; who wrote it, and how far it travelled, comes in here.

use crate::documents::quarantine;
use crate::documents::totals::Totals;
use crate::documents::writes::{self, Wait};
use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::conflict::{self, ResolveRequest};
use rhizome_api::data::{
    HistoryAnswer, HistoryEntry, HistoryRequest, RestoreRequest, VersionAnswer, VersionRequest,
    WriteAnswer,
};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_doc::{Batch, HistoryEntry as Change, Mutation};
use rhizome_engine::{HistoryReader, Opened, record_at_start, said};
use rhizome_home::blocking::block_in_place;
use rhizome_log::{LogId, OpenEvent};
use rhizome_replica::{Access, Replica};
use rhizome_request::{Left, Past};
use rhizome_schema::DocPath;

/// Most events that are read in one look at the replica, so that writers wait for a few only.
const LOOK_EVENTS: usize = 16;

impl Identity {
    /// Says who changed a document, when, and on which device.
    pub async fn history(&self, request: HistoryRequest) -> Result<HistoryAnswer, ApiError> {
        if request.limit == Some(0) {
            return Err(ApiError::new(Problem::INVALID, "the limit must be at least 1"));
        }
        let facts = Facts::of(self).await?;
        let past = self.past(request.app.clone(), &request.path)?;
        let asked = past.asked(&request)?;
        let opened = self.opened(asked.iter().map(|change| (change.log, change.seq))).await?;
        let mut entries = Vec::new();
        for (change, opened) in asked.into_iter().zip(opened) {
            let batch = opened.as_ref().and_then(|opened| opened.batch.as_ref());
            entries.push(HistoryEntry {
                device: facts.name(&change.log.author),
                first_by: batch.and_then(quarantine::first_by).map(|device| facts.name(&device)),
                durability: match change.at {
                    Some(at) => facts.durability_at(at),
                    None => facts.durability_of(&change.log, change.seq).min(Durability::Copied),
                },
                ..past.told(change, batch)
            });
        }
        Ok(HistoryAnswer { path: request.path, entries, earlier: past.earlier() })
    }

    /// Writes a document as it was after one of its changes.
    pub async fn restore(&self, request: RestoreRequest) -> Result<WriteAnswer, ApiError> {
        let (past, changes) = self.until(&request).await?;
        let wait = Wait::of(request.wait, request.timeout_ms);
        self.write_one(&rhizome_request::app(request.app)?, past.restoring(&changes)?, wait).await
    }

    /// Reads a document as it was after one of its changes.
    ///
    /// # Errors
    ///
    /// Fails if the document has no such change, or the version depends on pruned history.
    pub async fn version(&self, request: VersionRequest) -> Result<VersionAnswer, ApiError> {
        let VersionRequest { app, path, event } = request;
        let request = RestoreRequest { app, path, event, wait: None, timeout_ms: None };
        let (past, changes) = self.until(&request).await?;
        let fields = block_in_place(|| past.version(&changes))?;
        Ok(VersionAnswer { fields: fields.as_deref().map(rhizome_request::fields_json).into() })
    }

    /// The past of a document, and what the changes say up to the one that a request names.
    pub(super) async fn until(
        &self,
        request: &RestoreRequest,
    ) -> Result<(Past, Vec<OpenEvent>), ApiError> {
        let app = rhizome_request::app(request.app.clone())?;
        let past = self.past(Some(app.clone()), &request.path)?;
        let changes = past.until(request)?.to_vec();
        self.read_changes(app, past, changes, &mut HistoryReader::default()).await
    }

    /// Reads the events of a document's changes, and its version in the base checkpoint.
    pub(super) async fn read_changes(
        &self,
        app: String,
        past: Past,
        changes: Vec<Change>,
        reader: &mut HistoryReader,
    ) -> Result<(Past, Vec<OpenEvent>), ApiError> {
        let changes = self.taken_in((&app, past.path()), changes, reader).await?;
        if past.earlier() == 0 {
            // Writers would wait for a look into the checkpoint, which has nothing of it.
            return Ok((past, changes));
        }
        let key = past.path().key();
        let start = move |replica: &Replica, access: &Access<'_, '_>| {
            record_at_start(replica, access, &app, key)
        };
        Ok((past.starting_with(self.handle.look(start).await?), changes))
    }

    /// Changes as the documents took them in, read in looks of which each is short.
    async fn taken_in(
        &self,
        (app, path): (&str, &DocPath),
        changes: Vec<Change>,
        reader: &mut HistoryReader,
    ) -> Result<Vec<OpenEvent>, ApiError> {
        let mut events = Vec::new();
        while events.len() < changes.len() {
            let portion: Vec<Change> =
                changes[events.len()..].iter().take(LOOK_EVENTS).cloned().collect();
            let (app, path, mut lent) = (app.to_owned(), path.clone(), std::mem::take(reader));
            let look = move |replica: &Replica, access: &Access<'_, '_>| {
                let mut taken = Vec::new();
                for one in &portion {
                    // A change far into a log takes several looks.
                    if !lent.prepare(replica, access, one) {
                        break;
                    }
                    taken.push(lent.read(replica, access, (&app, path.as_str()), one)?);
                }
                Some((taken, lent))
            };
            let gone = || ApiError::new(Problem::DAMAGED, "cannot read a change in the history");
            let (taken, learned) =
                self.handle.look(look).await?.ok_or_else(|| gone().hint("rhizome doctor"))?;
            events.extend(taken);
            *reader = learned;
        }
        Ok(events)
    }

    /// Lists documents with values that lost.
    pub async fn conflicts(
        &self,
        request: conflict::ListRequest,
    ) -> Result<conflict::ListAnswer, ApiError> {
        let facts = Facts::of(self).await?;
        let left = self.left(&facts, request.app.clone(), request.path.as_deref()).await?;
        let name = |log: &LogId| facts.name(&log.author);
        block_in_place(|| rhizome_request::conflicts(self.handle.index(), request, left, name))
    }

    /// The number of documents that [`Self::conflicts`] lists, for each app that has any.
    #[doc(hidden)]
    pub async fn conflict_counts(&self, facts: &Facts) -> Result<Vec<(String, u64)>, ApiError> {
        let totals = block_in_place(|| Totals::of(self, facts))?;
        let mut counts = Vec::new();
        for app in facts.apps().into_iter().filter(|app| app != rhizome_request::KEYRING_APP) {
            let mut paths = totals.conflicted.get(&app).cloned().unwrap_or_default();
            let refused = self.left(facts, Some(app.clone()), None).await?;
            paths.extend(refused.iter().map(|change| change.path().clone()));
            if !paths.is_empty() {
                counts.push((app, paths.len() as u64));
            }
        }
        Ok(counts)
    }

    /// What is left of changes that did not count; of one document, if `path` names one.
    async fn left(
        &self,
        facts: &Facts,
        app: Option<String>,
        path: Option<&str>,
    ) -> Result<Vec<Left>, ApiError> {
        let (app, index) = (rhizome_request::app(app)?, self.handle.index());
        let refused = block_in_place(|| rhizome_request::refused(index, &app, path))?;
        let mut left = Vec::new();
        for portion in refused.chunks(LOOK_EVENTS) {
            let mut portion = portion.to_vec();
            let read = move |replica: &Replica, access: &Access<'_, '_>| {
                for one in portion.iter_mut().filter(|one| one.said.is_none()) {
                    one.said = said(replica, access, &one.log, one.seq);
                }
                portion
            };
            for one in self.handle.look(read).await? {
                left.extend(one.left(index, &app, &facts.name(&one.log.author))?);
            }
        }
        Ok(left)
    }

    /// Reads events, a few at a time.
    async fn opened(
        &self,
        events: impl Iterator<Item = (LogId, u64)>,
    ) -> Result<Vec<Option<Opened>>, ApiError> {
        let events: Vec<_> = events.collect();
        let mut opened = Vec::with_capacity(events.len());
        for portion in events.chunks(LOOK_EVENTS) {
            let portion = portion.to_vec();
            let look = move |replica: &Replica, access: &Access<'_, '_>| {
                let read = |(log, seq): &(LogId, u64)| Opened::read(replica, access, log, *seq);
                portion.iter().map(read).collect::<Vec<_>>()
            };
            opened.extend(self.handle.look(look).await?);
        }
        Ok(opened)
    }

    /// Settles the conflicts of a document: one value comes back, or everything stays as it is.
    pub async fn resolve(&self, request: ResolveRequest) -> Result<WriteAnswer, ApiError> {
        let settled = match self.reviving(&request).await? {
            Some(revived) => revived,
            None => {
                let (facts, path) = (Facts::of(self).await?, Some(&*request.path));
                let left = self.left(&facts, request.app.clone(), path).await?;
                rhizome_request::settling(self.handle.index(), &request, &left)?
            }
        };
        let app = rhizome_request::app(request.app)?;
        self.write_one(&app, settled, Wait::of(request.wait, request.timeout_ms)).await
    }

    /// The write that brings back what lost where its author knew more than the value says.
    async fn reviving(&self, request: &ResolveRequest) -> Result<Option<Mutation>, ApiError> {
        let change = rhizome_request::reviving(self.handle.index(), request)?;
        let (Some(id), Some(change)) = (&request.take, change) else { return Ok(None) };
        let (past, changes) = self.until(&change).await?;
        past.taking(&changes, id)
    }

    pub(super) fn past(&self, app: Option<String>, path: &str) -> Result<Past, ApiError> {
        block_in_place(|| Past::of(self.handle.index(), app, path))
    }

    async fn write_one(
        &self,
        app: &str,
        write: Mutation,
        wait: Wait,
    ) -> Result<WriteAnswer, ApiError> {
        writes::write_own(self, app, &Batch::new(vec![write]), wait).await
    }
}
