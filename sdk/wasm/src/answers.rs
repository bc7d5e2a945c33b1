//! The methods of the local API that one device can answer alone.

use crate::durability::Here;
use crate::replica::{Clock, Replica};
use crate::watches::WatchId;
use crate::writing::Field;
use rhizome_api::data::{
    AggregateAnswer, AggregateRequest, Document, Explain, GetAnswer, GetRequest, HashAnswer,
    QueryAnswer, QueryRequest, SearchAnswer, SearchRequest, WatchRequest,
};
use rhizome_api::{self as api, ApiError, Envelope, Method, Problem, ReadLevel};
use rhizome_block::Gather;
use rhizome_doc::{Doc, Documents, Target};
use rhizome_lens::{Plan, View};
use rhizome_request::hash::Held;
use rhizome_request::{
    Counted, ListEdit, TextEdit, aggregates_of, api_error, document_json, query_of, read_list,
    read_text, target_of, value_json,
};
use serde_json::Value as Json;

impl Replica {
    /// Answers `method`, whose request is the JSON text `request`, with the text of an envelope:
    /// `docs/format/local-api.md`. A transaction that waits for other devices is answered with
    /// `{"awaits":N}`, and with its envelope by [`Replica::placed`].
    pub fn ask(&mut self, clock: &mut Clock<'_>, method: &str, request: &str) -> String {
        self.ask_all(clock, &[(method.to_owned(), request.to_owned())]).remove(0)
    }

    /// Answers what shares no append with others.
    pub(crate) fn answer(&mut self, clock: &mut Clock<'_>, method: &str, request: &str) -> String {
        let before = self.awaited.len();
        let answered = match method {
            api::DataGet::NAME => tell::<api::DataGet>(request, |asked| self.get(asked)),
            api::DataQuery::NAME => {
                tell::<api::DataQuery>(request, |asked| self.query(clock, &asked, None))
            }
            api::DataAggregate::NAME => {
                tell::<api::DataAggregate>(request, |asked| self.aggregate(clock, &asked))
            }
            api::DataChanges::NAME => tell::<api::DataChanges>(request, |asked| {
                rhizome_request::changes(&self.index, self.engine.replica().order_origin(), asked)
            }),
            api::DataLs::NAME => tell::<api::DataLs>(request, |asked| self.ls(asked)),
            api::DataHistory::NAME => {
                tell::<api::DataHistory>(request, |asked| self.history(asked))
            }
            api::DataVersion::NAME => {
                tell::<api::DataVersion>(request, |asked| self.version(asked))
            }
            api::DataDeleted::NAME => {
                tell::<api::DataDeleted>(request, |asked| Ok(self.trash(&asked.into())?.into()))
            }
            api::DataTrash::NAME => tell::<api::DataTrash>(request, |asked| self.trash(&asked)),
            api::DataSearch::NAME => tell::<api::DataSearch>(request, |asked| self.search(&asked)),
            api::ConflictList::NAME => {
                tell::<api::ConflictList>(request, |asked| self.conflicts(asked))
            }
            api::DataHash::NAME => tell::<api::DataHash>(request, |_| self.hash()),
            api::TextRead::NAME => tell::<api::TextRead>(request, |asked| {
                let field = Field::of(asked.app, &asked.path, &asked.field)?;
                read_text(&self.record_of(&field)?, &field.field, asked.since.as_deref())
            }),
            api::ListRead::NAME => tell::<api::ListRead>(request, |asked| {
                let field = Field::of(asked.app, &asked.path, &asked.field)?;
                read_list(&self.record_of(&field)?, &field.field, asked.since.as_deref())
            }),
            method => self.answer_views(clock, method, request),
        };
        if let Some(awaited) = self.awaited.get(before) {
            return format!("{{\"awaits\":{}}}", awaited.ticket);
        }
        answered.unwrap_or_else(|error| refusal(method, error))
    }

    pub(crate) fn change(
        &mut self,
        clock: &mut Clock<'_>,
        method: &str,
        request: &str,
    ) -> Result<String, ApiError> {
        match method {
            api::DataBatch::NAME => tell::<api::DataBatch>(request, |asked| {
                let ops = asked.ops.iter().map(rhizome_request::mutation);
                let ops = ops.collect::<Result<_, _>>()?;
                self.transact(clock, asked.app, &asked.reads.unwrap_or_default(), ops)
            }),
            api::SnapshotPrune::NAME => {
                tell::<api::SnapshotPrune>(request, |asked| self.forget_history(clock, &asked))
            }
            api::DataRestore::NAME => {
                tell::<api::DataRestore>(request, |asked| self.restore(clock, &asked))
            }
            api::ConflictResolve::NAME => {
                tell::<api::ConflictResolve>(request, |asked| self.resolve(clock, asked))
            }
            api::DataSave::NAME => {
                tell::<api::DataSave>(request, |asked| self.save_draft(clock, &asked))
            }
            api::TextEdit::NAME => tell::<api::TextEdit>(request, |mut asked| {
                let field = Field::of(asked.app.take(), &asked.path, &asked.field)?;
                let edit = TextEdit::of(asked)?;
                self.edit(clock, field, |record, field, actor| edit.edit(record, field, actor))
            }),
            api::ListEdit::NAME => tell::<api::ListEdit>(request, |asked| {
                let field = Field::of(asked.app.clone(), &asked.path, &asked.field)?;
                let edit = ListEdit::of(&asked)?;
                self.edit(clock, field, |record, field, actor| edit.edit(record, field, actor))
            }),
            method => self.answer_private(clock, method, request),
        }
    }

    /// Methods outside the local API, which only `sdk/js` and the phone app call.
    fn answer_private(
        &mut self,
        clock: &mut Clock<'_>,
        method: &str,
        request: &str,
    ) -> Result<String, ApiError> {
        let data = match method {
            "attachment.read" => self.read_attachment(&parsed(request)?)?,
            "attachment.write" => self.write_attachment(clock, &parsed(request)?)?,
            "attachment.pending" => self.pending_attachments()?.into(),
            "replica.decide" => self.decide_proposal(clock, parsed(request)?)?,
            "replica.file" => self.file_proposal(clock, parsed(request)?)?,
            "replica.overview" => self.overview(),
            "replica.timeline" => self.timeline(&parsed(request)?),
            method => {
                let message = format!("the WebAssembly replica does not support `{method}`");
                return Err(ApiError::new(Problem::INVALID, message));
            }
        };
        Ok(format!(r#"{{"ok":true,"data":{data}}}"#))
    }

    fn search(&self, asked: &SearchRequest) -> Result<SearchAnswer, ApiError> {
        let apps = match asked.app {
            Some(_) => vec![rhizome_request::app(asked.app.clone())?],
            None => rhizome_request::walk::apps(&self.index)?,
        };
        rhizome_request::search(&self.index, &apps, asked)
    }

    fn get(&self, asked: GetRequest) -> Result<GetAnswer, ApiError> {
        let path = rhizome_request::document(&asked.path)?;
        let app = rhizome_request::app(asked.app)?;
        let documents = Documents::new(&app);
        let found = match asked.level {
            ReadLevel::Local => documents.get(&self.index, &path),
            ReadLevel::Committed | ReadLevel::Latest => documents.committed(&self.index, &path),
        };
        let found = found.map_err(|error| api_error::documents(&error))?;
        let doc = found.ok_or_else(|| api_error::missing(&app, &path))?;
        Ok(GetAnswer { document: self.told(&documents, &doc) })
    }

    /// A document as it is told.
    pub(crate) fn told(&self, documents: &Documents, doc: &Doc) -> Document {
        let here = Here { index: &self.index, replica: self.engine.replica() };
        document_json(doc, here.durability(documents, doc))
    }

    pub(crate) fn query(
        &mut self,
        clock: &mut Clock<'_>,
        asked: &QueryRequest,
        lens: Option<(&View, &Plan)>,
    ) -> Result<QueryAnswer, ApiError> {
        let since_ms = clock().now_ms;
        let documents = self.indexing.documents(&rhizome_request::app(asked.app.clone())?);
        let query = query_of(&asked.collection, &asked.selection)?;
        let refused = |error| api_error::query(&error);
        let plan = self.plan(&documents, &query, since_ms).map_err(refused)?;
        let counted = Counted::new(&self.index);
        let mut found = documents.query(&counted, &query).map_err(refused)?;
        let scanned = counted.scanned(found.len());
        if let Some((view, plan)) = lens {
            found = view.finish(plan, found);
        }
        let explain = asked.explain.then(|| Explain {
            index: plan.is_indexed().then(|| plan.explain()),
            scanned,
            matched: found.len() as u64,
            took_us: clock().now_ms.saturating_sub(since_ms) * 1000,
        });
        let show = |doc: &Doc| match lens.and_then(|(view, _)| view.pending_as_stored(doc)) {
            Some(stored) => {
                Document { path: doc.path.to_string(), ..self.told(&documents, &stored) }
            }
            None => self.told(&documents, doc),
        };
        let documents = found.iter().map(|doc| show(doc)).collect();
        Ok(QueryAnswer { documents, explain })
    }

    fn hash(&self) -> Result<HashAnswer, ApiError> {
        let replica = self.engine().replica();
        let status = replica.status();
        let held = Held {
            apps: status.logs.iter().filter_map(|log| log.app.clone()).gather(),
            control: (replica.control().head(), replica.control().committed_head()),
            applied: status.applied,
        };
        rhizome_request::hash::of(&self.index, &held)
    }

    fn aggregate(
        &mut self,
        clock: &mut Clock<'_>,
        asked: &AggregateRequest,
    ) -> Result<AggregateAnswer, ApiError> {
        let documents = self.indexing.documents(&rhizome_request::app(asked.app.clone())?);
        let query = query_of(&asked.collection, &asked.selection)?;
        let numbers = aggregates_of(&asked.numbers)?;
        self.plan(&documents, &query, clock().now_ms).map_err(|error| api_error::query(&error))?;
        let values = documents.aggregate(&self.index, &query, &numbers);
        let values = values.map_err(|error| api_error::query(&error))?;
        Ok(AggregateAnswer { values: values.iter().map(value_json).collect() })
    }

    /// Begins to listen, with the request of `data.watch`; what is heard comes with
    /// [`Replica::news`].
    pub(crate) fn watch_stored(
        &mut self,
        clock: &mut Clock<'_>,
        request: &str,
    ) -> Result<WatchId, ApiError> {
        let asked: WatchRequest = parsed(request)?;
        let documents = self.indexing.documents(&rhizome_request::app(asked.app.clone())?);
        if let Target::Query(query) = target_of(&asked.path, &asked.selection)? {
            let planned = self.plan(&documents, &query, clock().now_ms);
            planned.map_err(|error| api_error::query(&error))?;
        }
        let here = Here { index: &self.index, replica: self.engine.replica() };
        self.watches.begin(here, documents, &asked)
    }
}

/// Reads a request.
pub fn parsed<T: serde::de::DeserializeOwned>(request: &str) -> Result<T, ApiError> {
    serde_json::from_str(request).map_err(|error| api_error::invalid(&error))
}

/// Answers one method with the text of its envelope.
fn tell<M: Method>(
    request: &str,
    answer: impl FnOnce(M::Request) -> Result<M::Answer, ApiError>,
) -> Result<String, ApiError> {
    Ok(envelope::<M>(answer(parsed(request)?)))
}

/// The text of the envelope of what came of a method.
pub fn envelope<M: Method>(outcome: Result<M::Answer, ApiError>) -> String {
    match outcome {
        Ok(answer) => serde_json::to_string(&Envelope::answer::<M>(answer, Vec::new()))
            .expect("an answer has a JSON form"),
        Err(error) => refusal(M::NAME, error),
    }
}

/// The text of the envelope of an error.
pub fn refusal(method: &str, error: ApiError) -> String {
    let refusal: Envelope<Json> = Envelope::refusal(method, error);
    serde_json::to_string(&refusal).expect("a refusal has a JSON form")
}
