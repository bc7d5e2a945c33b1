//! Documents: reading, writing, finding, exporting, comparing. Following them is `watch`'s.

use rhizome_api::changes::{ChangesAnswer, ChangesRequest};
use rhizome_api::data::{
    AggregateAnswer, AggregateRequest, BatchRequest, DeleteRequest, Document, ExportAnswer,
    ExportEvent, ExportRequest, GetAnswer, GetRequest, HashAnswer, HistoryAnswer, HistoryRequest,
    LsAnswer, LsRequest, QueryAnswer, QueryRequest, RestoreRequest, SearchAnswer, SearchRequest,
    SetRequest, UpdateRequest, VersionAnswer, VersionRequest, WaitAnswer, WaitRequest, WriteAnswer,
};
use rhizome_api::{ApiError, Durability, Problem, ReadLevel};
use rhizome_doc::{Batch, Doc, Record};
use rhizome_lens::{Plan, View};
use rhizome_log::LogId;
use rhizome_node::Caller;
use rhizome_node::api_error;
use rhizome_node::documents::linearizable_read;
use rhizome_node::documents::receipt;
use rhizome_node::documents::writes::{self, WAIT_DEFAULT, Wait};
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::Facts;
use rhizome_replica::{Access, Replica};
use rhizome_request::hash::{self, ExportHash, Held};
use rhizome_request::walk::{self, Walk};
use rhizome_request::{aggregates_of, document_json, query_of, value_json};
use rhizome_schema::DocPath;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// How often hashes are taken again when something was written meanwhile.
const HASH_TRIES: usize = 5;

/// Lists collections, or the documents of one.
pub async fn ls(caller: &Caller, request: LsRequest) -> Result<LsAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let told = |path: &DocPath, record: &Record| shown(path, record, &facts);
    block_in_place(|| rhizome_request::ls(&identity.handle.all_documents(), request, told))
}

/// Reads a page of the changes feed.
pub async fn changes(caller: &Caller, request: ChangesRequest) -> Result<ChangesAnswer, ApiError> {
    caller.identity()?.changes(request).await
}

/// Reads one document.
pub async fn get(caller: &Caller, request: GetRequest) -> Result<GetAnswer, ApiError> {
    let identity = caller.identity()?;
    let app = rhizome_request::app(request.app)?;
    let path = rhizome_request::document(&request.path)?;
    if request.level == ReadLevel::Latest {
        linearizable_read::meet(caller, &identity, &app, WAIT_DEFAULT).await?;
    }
    let facts = Facts::of(&identity).await?;
    let index = identity.handle.index();
    let documents = identity.handle.documents(&app);
    let record = match request.level {
        ReadLevel::Local => documents.record(index, &path),
        ReadLevel::Committed | ReadLevel::Latest => documents.committed_record(index, &path),
    };
    let record = record.map_err(|error| api_error::documents(&error))?;
    let document = record.and_then(|record| shown(&path, &record, &facts));
    document.map(|document| GetAnswer { document }).ok_or_else(|| api_error::missing(&app, &path))
}

/// A document as it is told, if it exists.
fn shown(path: &DocPath, record: &Record, facts: &Facts) -> Option<Document> {
    Some(document_json(&*Doc::of(path, record)?, facts.durability(record)))
}

/// How far the newest change of a document of a result has travelled.
fn durability_of(
    identity: &Identity,
    app: &str,
    doc: &Doc,
    facts: &Facts,
) -> Result<Durability, ApiError> {
    match doc.at {
        Some(at) if !doc.pending => Ok(facts.durability_at(at)),
        _ => {
            let record = identity.handle.documents(app).record(identity.handle.index(), &doc.path);
            let record = record.map_err(|error| api_error::documents(&error))?;
            Ok(record.map_or(Durability::Local, |record| facts.durability(&record)))
        }
    }
}

/// Writes one document.
pub async fn set(caller: &Caller, request: SetRequest) -> Result<WriteAnswer, ApiError> {
    let mutation = rhizome_request::set(&request.path, &request.fields, &request.merge)?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let app = rhizome_request::app(request.app)?;
    write(caller, &app, &Batch::new(vec![mutation]), wait).await
}

/// Changes fields of a document.
pub async fn update(caller: &Caller, request: UpdateRequest) -> Result<WriteAnswer, ApiError> {
    let mutation = rhizome_request::update(&request.path, &request.fields)?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let app = rhizome_request::app(request.app)?;
    write(caller, &app, &Batch::new(vec![mutation]), wait).await
}

/// Deletes one document.
pub async fn delete(caller: &Caller, request: DeleteRequest) -> Result<WriteAnswer, ApiError> {
    let mutation = rhizome_request::delete(&request.path)?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let app = rhizome_request::app(request.app)?;
    write(caller, &app, &Batch::new(vec![mutation]), wait).await
}

/// Applies several writes as one event.
pub async fn batch(caller: &Caller, request: BatchRequest) -> Result<WriteAnswer, ApiError> {
    let ops = request.ops.iter().map(rhizome_request::mutation).collect::<Result<Vec<_>, _>>()?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let app = rhizome_request::app(request.app)?;
    match request.reads {
        Some(reads) => writes::transaction(caller, &app, &reads, ops, wait).await,
        None => write(caller, &app, &Batch::new(ops), wait).await,
    }
}

/// Writes a batch where the documents are: what waited while they went over to the identity that
/// this device joins is written there.
async fn write(
    caller: &Caller,
    app: &str,
    batch: &Batch,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let mut identity = caller.identity()?;
    loop {
        let written = writes::write(&identity, app, batch, wait).await;
        let refused = written.as_ref().is_err_and(|error| error.id == Problem::ABORTED.id);
        if !refused || !identity.handle.has_moved() {
            return written;
        }
        let before = std::mem::replace(&mut identity, caller.identity()?);
        if before.id() == identity.id() {
            return written;
        }
    }
}

/// Finds documents.
pub async fn query(caller: &Caller, request: QueryRequest) -> Result<QueryAnswer, ApiError> {
    query_through(caller, request, None).await
}

/// Runs a stored query, and translates its result if it was planned by a lens.
pub(super) async fn query_through(
    caller: &Caller,
    request: QueryRequest,
    lens: Option<(&View, &Plan)>,
) -> Result<QueryAnswer, ApiError> {
    let identity = caller.identity()?;
    let app = rhizome_request::app(request.app)?;
    let query = query_of(&request.collection, &request.selection)?;
    let facts = Facts::of(&identity).await?;
    block_in_place(|| {
        let documents = identity.handle.documents(&app);
        let (mut found, mut explain) =
            identity.handle.query(&documents, &query, request.explain)?;
        if let Some((view, plan)) = lens {
            found = view.finish(plan, found);
            explain.iter_mut().for_each(|explain| explain.matched = found.len() as u64);
        }
        let one = |doc: &Arc<Doc>| {
            let stored = lens.and_then(|(view, _)| view.pending_as_stored(doc));
            let durability =
                durability_of(&identity, &app, stored.as_ref().unwrap_or(doc), &facts)?;
            Ok(document_json(doc, durability))
        };
        let documents = found.iter().map(one).collect::<Result<_, ApiError>>()?;
        Ok(QueryAnswer { documents, explain })
    })
}

/// Counts, sums and averages documents.
pub async fn aggregate(
    caller: &Caller,
    request: AggregateRequest,
) -> Result<AggregateAnswer, ApiError> {
    let identity = caller.identity()?;
    let app = rhizome_request::app(request.app)?;
    let query = query_of(&request.collection, &request.selection)?;
    let asked = aggregates_of(&request.numbers)?;
    block_in_place(|| {
        let documents = identity.handle.documents(&app);
        identity.handle.plan(&documents, &query).map_err(|error| api_error::query(&error))?;
        let index = identity.handle.for_query(&documents, &query);
        let values = index.and_then(|index| documents.aggregate(&index, &query, &asked));
        let values = values.map_err(|error| api_error::query(&error))?;
        Ok(AggregateAnswer { values: values.iter().map(value_json).collect() })
    })
}

/// Says who changed a document, when, and on which device.
pub async fn history(caller: &Caller, request: HistoryRequest) -> Result<HistoryAnswer, ApiError> {
    caller.identity()?.history(request).await
}

/// Writes a document as it was after one of its changes.
pub async fn restore(caller: &Caller, request: RestoreRequest) -> Result<WriteAnswer, ApiError> {
    caller.identity()?.restore(request).await
}

/// Reads a document as it was after one of its changes.
pub async fn version(caller: &Caller, request: VersionRequest) -> Result<VersionAnswer, ApiError> {
    caller.identity()?.version(request).await
}

/// Streams documents in canonical order, all as they were when it began.
pub async fn export(
    caller: &Caller,
    request: ExportRequest,
    sender: mpsc::Sender<ExportEvent>,
) -> Result<ExportAnswer, ApiError> {
    let identity = caller.identity()?;
    let collection = request.collection.as_deref().map(rhizome_request::collection).transpose()?;
    let apps = apps(&identity, request.app).await?;
    let mut hash = ExportHash::default();
    // Its reader may be slow: what is replaced elsewhere meanwhile must not use up its undo log.
    let read = apps.iter().map(|app| walk::prefix(app, collection.as_ref())).collect();
    let index = block_in_place(|| identity.handle.all_documents()).narrowed(read);
    for app in apps {
        let mut walk = Walk::new(&index, &app, collection.as_ref(), None);
        loop {
            let page = block_in_place(|| walk.page())?;
            if page.is_empty() {
                break;
            }
            for (path, record) in page {
                let Some(document) = hash.add(&app, &path, &record) else { continue };
                let sent = sender.send(ExportEvent::Document(document));
                let sent = identity.handle.while_open(sent).await?;
                sent.map_err(|_| ApiError::new(Problem::INTERRUPTED, "the client disconnected"))?;
            }
        }
    }
    Ok(hash.answer())
}

/// Finds words in the texts of documents.
pub async fn search(caller: &Caller, request: SearchRequest) -> Result<SearchAnswer, ApiError> {
    let identity = caller.identity()?;
    let apps = apps(&identity, request.app.clone()).await?;
    block_in_place(|| rhizome_request::search(&identity.handle.all_documents(), &apps, &request))
}

/// The app that a request names, or all of them.
async fn apps(identity: &Identity, named: Option<String>) -> Result<Vec<String>, ApiError> {
    match named {
        Some(app) => Ok(vec![rhizome_request::app(Some(app))?]),
        None => {
            let apps = Facts::of(identity).await?.apps().into_iter();
            Ok(apps.filter(|app| app != rhizome_request::KEYRING_APP).collect())
        }
    }
}

/// Waits until one write has travelled far enough.
pub async fn wait(caller: &Caller, request: WaitRequest) -> Result<WaitAnswer, ApiError> {
    let named = request.app.is_some();
    let app = rhizome_request::app(request.app)?;
    let write = receipt::read(&request.receipt)?;
    let identity = where_written(caller, write.0).await?;
    let (log, is_own) = (write.0, app.clone());
    let is_own = move |replica: &Replica, _: &Access<'_, '_>| {
        replica.status().logs.iter().any(|one| one.log == log && one.app.as_ref() == Some(&is_own))
    };
    // Places can be guessed: an app hears of no write but those of its own.
    if named && !identity.handle.look(is_own).await? {
        return Err(ApiError::new(Problem::INVALID, "the receipt is not for a write by this app"));
    }
    let wait = Wait::of(Some(request.level), request.timeout_ms);
    writes::travelled(&identity, write, wait).await?;
    writes::took_effect(&identity, &app, write, Problem::PRECONDITION)?;
    if receipt::is_of_transaction(&request.receipt) {
        rhizome_request::check_verdict_known(identity.handle.index(), &write.0, write.1)?;
    }
    Ok(WaitAnswer { level: request.level })
}

/// The identity that holds a log of this device: another one may have been chosen since.
async fn where_written(caller: &Caller, log: LogId) -> Result<Arc<Identity>, ApiError> {
    let current = caller.identity()?;
    // The logs of a device that has joined another identity live on there.
    if current.handle.look(move |replica, _| replica.held(&log) > 0).await? {
        return Ok(current);
    }
    Ok(caller.identity_of(&log.author).unwrap_or(current))
}

/// Hashes of what this device holds.
pub async fn hash(caller: &Caller) -> Result<HashAnswer, ApiError> {
    let identity = caller.identity()?;
    let mut before = Facts::of(&identity).await?;
    for _ in 0..HASH_TRIES {
        let held =
            Held { apps: before.apps(), control: before.control, applied: before.status.applied };
        let answer = block_in_place(|| hash::of(identity.handle.index(), &held))?;
        let after = Facts::of(&identity).await?;
        if (&before.status.logs, before.status.applied, before.control)
            == (&after.status.logs, after.status.applied, after.control)
        {
            return Ok(answer);
        }
        before = after;
    }
    Err(ApiError::new(Problem::ABORTED, "cannot hash: writes interrupted every attempt")
        .hint("pause all writers, then: rhizome data settle"))
}
