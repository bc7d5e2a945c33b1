//! Reading, writing, querying and hashing documents.

use crate::context::Context;
use crate::holders::Holders;
use crate::platform::{Platform, Progress, Rows};
use crate::receipt;
use crate::write::{self, WAIT_DEFAULT, Wait};
use rhizome_api::changes::{ChangesAnswer, ChangesRequest};
use rhizome_api::data::{
    AggregateAnswer, AggregateRequest, BatchRequest, DeleteRequest, Document, Explain, GetAnswer,
    GetRequest, HashAnswer, LsAnswer, LsRequest, QueryAnswer, QueryRequest, SetRequest,
    UpdateRequest, WaitAnswer, WaitRequest, WriteAnswer,
};
use rhizome_api::{ApiError, Durability, Empty, Problem, ReadLevel};
use rhizome_block::{Gather, SharedSort};
use rhizome_doc::{Aggregate, Batch, Doc, Documents, Mutation, Plan, Query, Record, Scope};
use rhizome_lens::View;
use rhizome_log::Index;
use rhizome_replica::{Access, Replica, Status};
use rhizome_request::hash::{self, Held};
use rhizome_request::{Counted, aggregates_of, api_error, document_json, query_of, value_json};
use rhizome_schema::DocPath;
use rhizome_space::binding::is_in_scope;
use std::collections::BTreeSet;
use std::sync::Arc;

/// How often hashing restarts because of concurrent writes.
const HASH_TRIES: usize = 5;

pub(crate) async fn ls(context: &dyn Context, request: LsRequest) -> Result<LsAnswer, ApiError> {
    let app = rhizome_request::app(request.app.clone())?;
    let scope = request.collection.as_deref().map(rhizome_request::collection).transpose()?;
    let scope = scope.map(Scope::Collection);
    let holders =
        Holders::of(context, &|it| scope.as_ref().is_some_and(|of| is_in_scope(it, &app, of)))
            .await?;
    let (documents, mut pages) = (Documents::new(&app), Vec::new());
    for (at, replica) in holders.replicas.iter().enumerate() {
        replica.refold_for(&documents, &|_| true).await;
        let progress = replica.progress().await?;
        let show = |path: &DocPath, record: &Record| {
            let is_held = holders.position(&app, path.as_str()) == at;
            shown(&documents, path, record, &*progress).filter(|_| is_held)
        };
        let ls = || rhizome_request::ls(&*replica.snapshot(Rows::Documents), request.clone(), show);
        pages.push(replica.blocking(ls)?);
    }
    Ok(merge_pages(pages, request.limit))
}

/// The first page of one collection, from the first pages of its holders.
fn merge_pages(mut pages: Vec<LsAnswer>, limit: Option<u64>) -> LsAnswer {
    if pages.len() == 1 {
        return pages.remove(0);
    }
    let full = pages.iter().find(|page| page.next.is_some()).map(|page| page.documents.len());
    let mut documents = Vec::from_iter(pages.into_iter().flat_map(|page| page.documents));
    let limit = full.or_else(|| usize::try_from(limit?).ok()).unwrap_or(usize::MAX);
    let has_more = full.is_some() || documents.len() > limit;
    documents.shared_sort_by(|a, b| a.path.cmp(&b.path));
    documents.truncate(limit);
    let next = documents.last().filter(|_| has_more).map(|last| last.path.clone());
    LsAnswer { documents, next, ..LsAnswer::default() }
}

pub(crate) async fn changes(
    context: &dyn Context,
    request: ChangesRequest,
) -> Result<ChangesAnswer, ApiError> {
    changes_in(&*context.replica()?, request).await
}

/// Reads one page of a collection's changes, in commit order.
///
/// # Errors
///
/// Fails if the request is invalid, or the replica is closed or unreadable.
pub async fn changes_in(
    replica: &dyn Platform,
    request: ChangesRequest,
) -> Result<ChangesAnswer, ApiError> {
    let order = replica.look(|replica, _| replica.order_origin()).await?;
    replica.blocking(|| {
        rhizome_request::changes(&*replica.snapshot(Rows::WithCommitted), order, request)
    })
}

pub(crate) async fn get(context: &dyn Context, request: GetRequest) -> Result<GetAnswer, ApiError> {
    let replica = &*context.replica()?;
    let app = rhizome_request::app(request.app)?;
    let path = rhizome_request::document(&request.path)?;
    if request.level == ReadLevel::Latest {
        write::read_barrier(replica, &app, context.is_read_only(), WAIT_DEFAULT).await?;
    }
    let documents = Documents::new(&app);
    if request.level == ReadLevel::Local {
        replica.refold_for(&documents, &|it| *it == path).await;
    }
    let progress = replica.progress().await?;
    let index = replica.index();
    let record = match request.level {
        ReadLevel::Local => documents.record(index, &path),
        ReadLevel::Committed | ReadLevel::Latest => documents.committed_record(index, &path),
    };
    let record = record.map_err(|error| api_error::documents(&error))?;
    let document = record.and_then(|record| shown(&documents, &path, &record, &*progress));
    document.map(|document| GetAnswer { document }).ok_or_else(|| api_error::missing(&app, &path))
}

/// The API form of a document, unless it is deleted.
fn shown(
    documents: &Documents,
    path: &DocPath,
    record: &Record,
    progress: &dyn Progress,
) -> Option<Document> {
    Some(document_json(&*Doc::of(path, record)?, progress.document(documents, path, record)))
}

pub(crate) async fn set(
    context: &dyn Context,
    request: SetRequest,
) -> Result<WriteAnswer, ApiError> {
    let ops = vec![rhizome_request::set(&request.path, &request.fields, &request.merge)?];
    write(context, request.app, ops, Wait::of(request.wait, request.timeout_ms)).await
}

pub(crate) async fn update(
    context: &dyn Context,
    request: UpdateRequest,
) -> Result<WriteAnswer, ApiError> {
    let ops = vec![rhizome_request::update(&request.path, &request.fields)?];
    write(context, request.app, ops, Wait::of(request.wait, request.timeout_ms)).await
}

pub(crate) async fn delete(
    context: &dyn Context,
    request: DeleteRequest,
) -> Result<WriteAnswer, ApiError> {
    let ops = vec![rhizome_request::delete(&request.path)?];
    write(context, request.app, ops, Wait::of(request.wait, request.timeout_ms)).await
}

pub(crate) async fn batch(
    context: &dyn Context,
    request: BatchRequest,
) -> Result<WriteAnswer, ApiError> {
    let ops = request.ops.iter().map(rhizome_request::mutation).collect::<Result<Vec<_>, _>>()?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let Some(reads) = request.reads else { return write(context, request.app, ops, wait).await };
    write::transaction(context, &rhizome_request::app(request.app)?, &reads, ops, wait).await
}

/// Writes a batch. If the documents move to an identity that this device joins, it retries there.
async fn write(
    context: &dyn Context,
    app: Option<String>,
    ops: Vec<Mutation>,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let (app, batch) = (rhizome_request::app(app)?, Batch::new(ops));
    let mut replica = context.replica()?;
    loop {
        let written = write::write(&*replica, &app, &batch, wait).await;
        let refused = written.as_ref().is_err_and(|error| error.id == Problem::ABORTED.id);
        if !refused || !replica.has_moved() {
            return written;
        }
        let before = std::mem::replace(&mut replica, context.replica()?);
        if before.id() == replica.id() {
            return written;
        }
    }
}

pub(crate) async fn wait(
    context: &dyn Context,
    request: WaitRequest,
) -> Result<WaitAnswer, ApiError> {
    let is_named = request.app.is_some();
    let app = rhizome_request::app(request.app)?;
    let write @ (log, _) = receipt::read(&request.receipt)?;
    let mut replica = context.replica()?;
    // The owner may have selected another identity since the write.
    if replica.look(move |replica, _| replica.held(&log) == 0).await? {
        replica = context.identity_of(&log.author).unwrap_or(replica);
    }
    let owner = Some(app.clone());
    let is_own = move |replica: &Replica, _: &Access<'_, '_>| {
        replica.status().logs.iter().any(|one| one.log == log && one.app == owner)
    };
    // Receipts can be guessed, so an app may ask only about its own writes.
    if is_named && !replica.look(is_own).await? {
        return Err(ApiError::new(Problem::INVALID, "the receipt is not for a write by this app"));
    }
    write::replicated(&*replica, write, Wait::of(Some(request.level), request.timeout_ms)).await?;
    let outcome = write::took_effect(&*replica, &app, write, Problem::PRECONDITION);
    // The user's own writes share this log, and a reason can name a document outside the grant.
    if app == rhizome_request::DEFAULT_APP
        && context.grant().is_some_and(|grant| grant.app != app)
        && outcome.as_ref().is_err_and(|error| error.id == Problem::PRECONDITION.id)
    {
        return Err(rhizome_request::write_conflict(Problem::PRECONDITION, "it was rejected"));
    }
    outcome?;
    let (documents, is_conditional) =
        (replica.documents(&app), receipt::is_conditional(&request.receipt));
    rhizome_request::check_verdict_known(&documents, replica.index(), write, is_conditional)?;
    Ok(WaitAnswer { level: request.level })
}

pub(crate) async fn query(
    context: &dyn Context,
    request: QueryRequest,
) -> Result<QueryAnswer, ApiError> {
    query_through(context, request, None).await
}

/// Runs a query on stored documents, and translates its result if a lens planned it.
///
/// # Errors
///
/// Fails if the query is invalid, or the replica is closed or unreadable.
pub async fn query_through(
    context: &dyn Context,
    request: QueryRequest,
    lens: Option<(&View, &rhizome_lens::Plan)>,
) -> Result<QueryAnswer, ApiError> {
    let app = rhizome_request::app(request.app)?;
    let query = query_of(&request.collection, &request.selection)?;
    let holders = Holders::of(context, &|it| is_in_scope(it, &app, &query.scope)).await?;
    let replica = &holders.replicas[0];
    let (documents, mut progress) = (replica.documents(&app), Vec::new());
    replica.refold_for(&documents, &|it| query.scope.holds(it)).await;
    let merged = if holders.is_single() { None } else { Some(holders.query(&app, &query).await?) };
    for holder in &holders.replicas {
        progress.push(holder.progress().await?);
    }
    replica.blocking(|| {
        let since_us = replica.now_us();
        let prepared = replica.prepare_query(&documents, &query);
        let (index, plan) = prepared.map_err(|error| api_error::query(&error))?;
        let elapsed_us = || replica.now_us().saturating_sub(since_us);
        let plan = request.explain.then_some(&plan);
        let (own, mut explain) = run_query(&*index, &documents, &query, plan, &elapsed_us)?;
        drop(index);
        let mut found = merged.unwrap_or(own);
        if let Some((view, plan)) = lens {
            found = view.finish(plan, found);
        }
        explain.iter_mut().for_each(|explain| explain.matched = found.len() as u64);
        let show = |doc: &Arc<Doc>| {
            let stored = lens.and_then(|(view, _)| view.pending_as_stored(doc));
            let stored = stored.as_ref().unwrap_or(doc);
            let at = holders.position(&app, doc.path.as_str());
            let reached = durability(&*holders.replicas[at], &documents, stored, &*progress[at])?;
            Ok(document_json(doc, reached))
        };
        let documents = found.iter().map(show).collect::<Result<_, ApiError>>()?;
        Ok(QueryAnswer { documents, explain })
    })
}

/// Runs a query. Given its plan, it also explains how the result was found.
///
/// # Errors
///
/// Fails if the query is invalid or the index is unreadable.
pub fn run_query(
    index: &dyn Index,
    documents: &Documents,
    query: &Query,
    explained: Option<&Plan>,
    elapsed_us: &dyn Fn() -> u64,
) -> Result<(Vec<Arc<Doc>>, Option<Explain>), ApiError> {
    let counted = Counted::new(index);
    let found = documents.query(if explained.is_some() { &counted } else { index }, query);
    let found = found.map_err(|error| api_error::query(&error))?;
    let explain = explained.map(|plan| Explain {
        took_us: elapsed_us(),
        index: plan.is_indexed().then(|| plan.explain()),
        scanned: counted.scanned(found.len()),
        matched: found.len() as u64,
    });
    Ok((found, explain))
}

/// The durability of a document in a query result.
fn durability(
    replica: &dyn Platform,
    documents: &Documents,
    doc: &Doc,
    progress: &dyn Progress,
) -> Result<Durability, ApiError> {
    if let Some(at) = doc.at.filter(|_| !doc.pending) {
        return Ok(progress.durability_at(at));
    }
    let record = documents.record(replica.index(), &doc.path);
    let record = record.map_err(|error| api_error::documents(&error))?;
    Ok(record.map_or(Durability::Local, |record| progress.document(documents, &doc.path, &record)))
}

pub(crate) async fn aggregate(
    context: &dyn Context,
    request: AggregateRequest,
) -> Result<AggregateAnswer, ApiError> {
    let app = rhizome_request::app(request.app)?;
    let query = query_of(&request.collection, &request.selection)?;
    let aggregates = aggregates_of(&request.numbers)?;
    let holders = Holders::of(context, &|it| is_in_scope(it, &app, &query.scope)).await?;
    if !holders.is_single() {
        let values = Aggregate::over(&aggregates, &holders.query(&app, &query).await?);
        return Ok(AggregateAnswer { values: values.iter().map(value_json).collect() });
    }
    let replica = &holders.replicas[0];
    let documents = replica.documents(&app);
    replica.refold_for(&documents, &|it| query.scope.holds(it)).await;
    let values = replica.blocking(|| {
        documents.aggregate(&*replica.prepare_query(&documents, &query)?.0, &query, &aggregates)
    });
    let values = values.map_err(|error| api_error::query(&error))?;
    Ok(AggregateAnswer { values: values.iter().map(value_json).collect() })
}

/// The app that a request names, or else all apps except the keyring.
///
/// # Errors
///
/// Fails if the name is invalid or the replica is closed.
pub async fn apps(replica: &dyn Platform, named: Option<String>) -> Result<Vec<String>, ApiError> {
    if named.is_some() {
        return Ok(vec![rhizome_request::app(named)?]);
    }
    let apps = replica.look(|replica, _| apps_of(&replica.status())).await?;
    Ok(apps.into_iter().filter(|app| app != rhizome_request::KEYRING_APP).collect())
}

fn apps_of(status: &Status) -> BTreeSet<String> {
    status.logs.iter().filter_map(|log| log.app.clone()).gather()
}

pub(crate) async fn hash(context: &dyn Context, _: Empty) -> Result<HashAnswer, ApiError> {
    let replica = context.replica()?;
    let state = |replica: &Replica, _: &Access<'_, '_>| {
        let (status, control) = (replica.status(), replica.control());
        let control = (control.head(), control.committed_head());
        (Held { apps: apps_of(&status), control, applied: status.applied }, status.logs)
    };
    let (mut held, mut logs) = replica.look(state).await?;
    for _ in 0..HASH_TRIES {
        let answer = replica.blocking(|| hash::of(replica.index(), &held))?;
        let (after, logs_after) = replica.look(state).await?;
        if (&logs, held.applied, held.control) == (&logs_after, after.applied, after.control) {
            return Ok(answer);
        }
        (held, logs) = (after, logs_after);
    }
    Err(ApiError::new(Problem::ABORTED, "cannot hash: writes interrupted every attempt")
        .hint("pause all writers, then: rhizome data settle"))
}
