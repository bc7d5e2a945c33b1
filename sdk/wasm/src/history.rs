//! What there is and what happened: documents page by page, their history, and values that lost.

use crate::replica::{Clock, Replica};
use rhizome_api::conflict::{self, ResolveRequest};
use rhizome_api::data::{
    HistoryAnswer, HistoryEntry, HistoryRequest, LsAnswer, LsRequest, RestoreRequest, TrashAnswer,
    TrashRequest, VersionAnswer, VersionRequest, WriteAnswer,
};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_doc::{Doc, Documents, HistoryEntry as Change, Mutation};
use rhizome_engine::{HistoryReader, Opened, device_name, record_at_start, said};
use rhizome_log::{LogId, OpenEvent};
use rhizome_request::{Left, Past, TrashPage, fields_json};

impl Replica {
    /// Lists collections, or the documents of one.
    pub(crate) fn ls(&self, asked: LsRequest) -> Result<LsAnswer, ApiError> {
        let documents = Documents::new(&rhizome_request::app(asked.app.clone())?);
        rhizome_request::ls(&self.index, asked, |path, record| {
            Some(self.told(&documents, &*Doc::of(path, record)?))
        })
    }

    /// Says who changed a document, when, and on which device.
    pub(crate) fn history(&self, asked: HistoryRequest) -> Result<HistoryAnswer, ApiError> {
        let past = Past::of(&self.index, asked.app.clone(), &asked.path)?;
        let changes = past.asked(&asked)?;
        let entries = self.look(|_, access| {
            let tell = |change: &Change| {
                let replica = self.engine().replica();
                let opened = Opened::read(replica, access, &change.log, change.seq);
                let batch = opened.as_ref().and_then(|opened| opened.batch.as_ref());
                let committed = change.at.is_some();
                HistoryEntry {
                    device: self.writer(&change.log),
                    durability: if committed { Durability::Committed } else { Durability::Local },
                    ..past.told(change, batch)
                }
            };
            changes.into_iter().map(tell).collect()
        });
        Ok(HistoryAnswer { path: asked.path, entries, earlier: past.earlier() })
    }

    /// Reads a document as it was after one of its changes.
    pub(crate) fn version(&self, asked: VersionRequest) -> Result<VersionAnswer, ApiError> {
        let VersionRequest { app, path, event } = asked;
        let (past, changes) =
            self.until(&RestoreRequest { app, path, event, ..RestoreRequest::default() })?;
        Ok(VersionAnswer { fields: past.version(&changes)?.as_deref().map(fields_json).into() })
    }

    /// Lists deleted documents, with their last contents if the history here has them.
    pub(crate) fn trash(&self, asked: &TrashRequest) -> Result<TrashAnswer, ApiError> {
        let (app, mut page) = (rhizome_request::app(asked.app.clone())?, TrashPage::new(asked)?);
        page.scan(&self.index, &|_| true)?;
        let (mut answer, mut reader) = (page.finish(), HistoryReader::default());
        for deleted in &mut answer.documents {
            let past = Past::of(&self.index, asked.app.clone(), &deleted.path)?;
            let Some(deletion) = past.deletion() else { continue };
            deleted.by = self.writer(&deletion.log);
            let changes = past.before_deletion().to_vec();
            // One damaged document must not hide the others.
            if let Ok((past, events)) = self.read_changes(&app, past, &changes, &mut reader) {
                past.describe_deleted(&events, deleted);
            }
        }
        Ok(answer)
    }

    /// Writes a document as it was after one of its changes.
    pub(crate) fn restore(
        &mut self,
        clock: &mut Clock<'_>,
        asked: &RestoreRequest,
    ) -> Result<WriteAnswer, ApiError> {
        let (past, changes) = self.until(asked)?;
        let app = rhizome_request::app(asked.app.clone())?;
        self.write_one(clock, &app, past.restoring(&changes)?)
    }

    /// The past of a document, and what the changes say up to the one that a request names.
    fn until(&self, asked: &RestoreRequest) -> Result<(Past, Vec<OpenEvent>), ApiError> {
        let app = rhizome_request::app(asked.app.clone())?;
        let past = Past::of(&self.index, Some(app.clone()), &asked.path)?;
        let changes = past.until(asked)?.to_vec();
        self.read_changes(&app, past, &changes, &mut HistoryReader::default())
    }

    /// Reads the events of a document's changes, and its version in the base checkpoint.
    fn read_changes(
        &self,
        app: &str,
        past: Past,
        changes: &[Change],
        reader: &mut HistoryReader,
    ) -> Result<(Past, Vec<OpenEvent>), ApiError> {
        let replica = self.engine().replica();
        let changes = self.look(|_, access| {
            changes
                .iter()
                .map(|it| reader.read(replica, access, (app, past.path().as_str()), it))
                .collect()
        });
        let gone =
            || ApiError::new(Problem::DAMAGED, "cannot read a change in the document's history");
        let changes = Option::ok_or_else(changes, gone)?;
        let start = self.look(|_, access| record_at_start(replica, access, app, past.path().key()));
        Ok((past.starting_with(start), changes))
    }

    /// Lists documents with values that lost.
    pub(crate) fn conflicts(
        &self,
        asked: conflict::ListRequest,
    ) -> Result<conflict::ListAnswer, ApiError> {
        let left = self.left(asked.app.clone(), asked.path.as_deref())?;
        rhizome_request::conflicts(&self.index, asked, left, |log| self.writer(log))
    }

    /// What is left of changes that did not count.
    fn left(&self, app: Option<String>, path: Option<&str>) -> Result<Vec<Left>, ApiError> {
        let app = rhizome_request::app(app)?;
        let refused = rhizome_request::refused(&self.index, &app, path)?;
        self.look(|_, access| {
            let mut left = Vec::new();
            for mut one in refused {
                let read = || said(self.engine().replica(), access, &one.log, one.seq);
                one.said = one.said.or_else(read);
                left.extend(one.left(&self.index, &app, &self.writer(&one.log))?);
            }
            Ok(left)
        })
    }

    /// Settles the conflicts of a document.
    pub(crate) fn resolve(
        &mut self,
        clock: &mut Clock<'_>,
        asked: ResolveRequest,
    ) -> Result<WriteAnswer, ApiError> {
        let settled = match self.reviving(&asked)? {
            Some(revived) => revived,
            None => {
                let left = self.left(asked.app.clone(), Some(&asked.path))?;
                rhizome_request::settling(&self.index, &asked, &left)?
            }
        };
        self.write_one(clock, &rhizome_request::app(asked.app)?, settled)
    }

    /// The write that brings back what lost where its author knew more than the value says.
    fn reviving(&self, asked: &ResolveRequest) -> Result<Option<Mutation>, ApiError> {
        let change = rhizome_request::reviving(&self.index, asked)?;
        let (Some(id), Some(change)) = (&asked.take, change) else { return Ok(None) };
        let (past, changes) = self.until(&change)?;
        past.taking(&changes, id)
    }

    /// What the device is called that writes a log.
    fn writer(&self, log: &LogId) -> String {
        device_name(self.engine().replica(), &log.author)
    }
}
