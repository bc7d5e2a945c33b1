//! Values that lost to a concurrent write: listing them, and resolving the conflict.

use crate::context::Context;
use crate::history::{self, LOOK_EVENTS};
use crate::platform::{Platform, Progress};
use crate::space::Spaces;
use crate::write::{self, Wait};
use crate::{merging, scrub};
use rhizome_api::ApiError;
use rhizome_api::conflict::{ListAnswer, ListRequest, ResolveRequest};
use rhizome_api::data::WriteAnswer;
use rhizome_block::{Gather, SharedSort};
use rhizome_doc::{Batch, Mutation};
use rhizome_engine::said;
use rhizome_log::LogId;
use rhizome_replica::{Access, Replica};
use rhizome_request::{Left, api_error};
use rhizome_space::binding::is_within;
use std::collections::BTreeSet;

/// Includes the documents that are bound to a space.
pub(crate) async fn list(
    context: &dyn Context,
    request: ListRequest,
) -> Result<ListAnswer, ApiError> {
    let replica = context.replica()?;
    let mut answer = list_in(&*replica, request.clone()).await?;
    if replica.is_space() {
        return Ok(answer);
    }
    let app = rhizome_request::app(request.app.clone())?;
    let mut bindings = Spaces::of(context)?.visible_bindings()?;
    bindings.retain(|binding| binding.app == app && !binding.unbinding);
    let spaces: BTreeSet<String> = bindings.iter().map(|binding| binding.space.clone()).gather();
    for id in &spaces {
        // An unavailable space must not hide the other conflicts. `status` reports it.
        let Some(space) = Spaces::of(context)?.open_now(id).await else { continue };
        let is_bound =
            |path: &str| bindings.iter().any(|it| it.space == *id && is_within(path, &it.path));
        let mut shared = list_in(&*space, request.clone()).await?;
        shared.documents.retain(|it| is_bound(&it.path));
        answer.more |= shared.more;
        answer.documents.append(&mut shared.documents);
        answer.documents.shared_sort_by(|a, b| a.path.cmp(&b.path));
    }
    let limit = request.limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX);
    answer.more |= answer.documents.len() > limit;
    answer.documents.truncate(limit);
    Ok(answer)
}

/// Lists the documents of one replica that have conflicts.
///
/// # Errors
///
/// Fails if the request is invalid, or the replica is closed or unreadable.
pub async fn list_in(replica: &dyn Platform, request: ListRequest) -> Result<ListAnswer, ApiError> {
    let progress = replica.progress().await?;
    let left = rejected(replica, &*progress, request.app.clone(), request.path.as_deref()).await?;
    let name = |log: &LogId| progress.name(&log.author);
    replica.blocking(|| rhizome_request::conflicts(replica.index(), request, left, name))
}

/// The values of rejected changes; only those of one document if `path` is given.
///
/// # Errors
///
/// As for [`list_in`].
pub async fn rejected(
    replica: &dyn Platform,
    progress: &dyn Progress,
    app: Option<String>,
    path: Option<&str>,
) -> Result<Vec<Left>, ApiError> {
    let (app, index) = (rhizome_request::app(app)?, replica.index());
    let refused = replica.blocking(|| rhizome_request::refused(index, &app, path))?;
    let mut left = Vec::new();
    for chunk in refused.chunks(LOOK_EVENTS) {
        let mut chunk = chunk.to_vec();
        let read = move |replica: &Replica, access: &Access<'_, '_>| {
            for one in chunk.iter_mut().filter(|one| one.said.is_none()) {
                one.said = said(replica, access, &one.log, one.seq);
            }
            chunk
        };
        for one in replica.look(read).await? {
            left.extend(one.left(index, &app, &progress.name(&one.log.author))?);
        }
    }
    Ok(left)
}

pub(crate) async fn resolve(
    context: &dyn Context,
    request: ResolveRequest,
) -> Result<WriteAnswer, ApiError> {
    resolve_in(&*context.replica()?, request).await
}

/// Resolves a document's conflicts: restores one losing value, or keeps the current ones.
///
/// # Errors
///
/// Fails if the document has no such conflict, or the write is refused.
pub async fn resolve_in(
    replica: &dyn Platform,
    request: ResolveRequest,
) -> Result<WriteAnswer, ApiError> {
    let mutation = match revived(replica, &request).await? {
        Some(mutation) => mutation,
        None => {
            let (progress, path) = (replica.progress().await?, Some(&*request.path));
            let left = rejected(replica, &*progress, request.app.clone(), path).await?;
            rhizome_request::settling(replica.index(), &request, &left)?
        }
    };
    let (app, wait) =
        (rhizome_request::app(request.app)?, Wait::of(request.wait, request.timeout_ms));
    let mut batch = Batch::new(vec![mutation]);
    if let Some(id) = request.take.as_deref().filter(|_| scrub::applies(&app, &batch.ops)) {
        let path = &batch.ops[0].path;
        let record = replica.documents(&app).record(replica.index(), path);
        let record = record.map_err(|error| api_error::documents(&error))?.unwrap_or_default();
        batch.ops.extend(merging::paired_times(path, &record, id));
    }
    let done =
        write::save_scrubbed(replica, &app, &batch, merging::Operations::Replaceable).await?;
    write::confirm(replica, &app, &batch, done, wait).await
}

/// The write that restores a losing value which can only be rebuilt from the history. `None` if
/// the conflict itself holds the value, or the history lacks its change.
///
/// # Errors
///
/// Fails if the history is unreadable, or lacks the text that a losing edit was made to.
pub async fn revived(
    replica: &dyn Platform,
    request: &ResolveRequest,
) -> Result<Option<Mutation>, ApiError> {
    let change = rhizome_request::reviving(replica.index(), request)?;
    let (Some(id), Some(change)) = (&request.take, change) else { return Ok(None) };
    let (past, events) = history::up_to(replica, &change).await?;
    past.taking(&events, id)
}
