//! Event streams, and the caches of their reducers.

use super::schema::app_of;
use crate::apps::foreign;
use crate::reply::Reply;
use crate::request::read_json;
use crate::streams;
use rhizome_api::cache::{CacheContents, CacheReadRequest, CacheWriteRequest, CacheWritten};
use rhizome_api::data::{WatchEvent, WriteAnswer};
use rhizome_api::events::{EmitRequest, StreamName, StreamPage, StreamReadRequest};
use rhizome_api::{ApiError, DataSet, DataWatch, Envelope, Method, Problem};
use rhizome_home::clock;
use rhizome_identity::DeviceId;
use rhizome_node::{Caller, EditError, api_error};
use rhizome_reduce::cache::Cache;
use rhizome_reduce::stream::{self, EventIds, Group, Stream};
use rhizome_schema::CollectionPath;
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};
use std::collections::HashMap;
use tokio::task::block_in_place;

pub async fn emit(caller: &Caller, request: EmitRequest) -> Result<WriteAnswer, ApiError> {
    let EmitRequest { app, schema, stream, kind, key, data, wait, timeout_ms } = request;
    if kind.is_empty() {
        return Err(ApiError::new(Problem::INVALID, "an event needs a type"));
    }
    let name = StreamName { app: app_of(caller, app)?, stream };
    let id = caller.node().state::<EventIds>().next(clock::now_ms(), clock::random());
    let path = format!("{}/{id}", Stream::new(&name)?.items);
    let set = json!({
        "app": name.app,
        "schema": schema,
        "path": path,
        "fields": { "type": kind, "key": key, "data": data },
        "wait": wait,
        "timeout_ms": timeout_ms,
    });
    nested(caller, DataSet::NAME, &set).await
}

pub async fn read(caller: &Caller, request: StreamReadRequest) -> Result<StreamPage, ApiError> {
    let identity = caller.identity()?;
    let handle = &identity.handle;
    for (name, stream) in request.streams.iter().zip(Stream::all(&request.streams)?) {
        check_access(caller, &name.app, &stream.items)?;
        if stream.needs_build(handle.index()) {
            handle.edit(move |overlay| stream.build(overlay)).await.map_err(unedited)?;
        }
    }
    let index = block_in_place(|| handle.point_in_time());
    // After the events, so that it has all of their authors.
    let members = handle.look(|replica, _| {
        let state = replica.control().state();
        HashMap::<_, _>::from_iter(
            state.devices().filter_map(|(id, _)| Some((id, state.member_of(&id)?))),
        )
    });
    let members = members.await?;
    let page = block_in_place(|| {
        let author =
            |id: &DeviceId| members.get(id).map_or_else(|| id.to_string(), ToString::to_string);
        stream::read(&index, &Group { id: identity.id().to_string(), author: &author }, &request)
    })?;
    // Compacted states can derive from other streams, so access to the events does not cover them.
    if page.snapshot.is_some() {
        for name in &request.streams {
            check_access(caller, &name.app, &Stream::new(name)?.snapshot)?;
        }
    }
    Ok(page)
}

/// Handles `data.watch` with `stream`: sends an empty snapshot now and after each change.
pub(super) fn watch(
    caller: Caller,
    app: Option<String>,
    stream: String,
) -> Result<Reply, ApiError> {
    let name = StreamName { app: app_of(&caller, app)?, stream };
    let stream = Stream::new(&name)?;
    check_access(&caller, &name.app, &stream.items)?;
    Ok(streams::start::<DataWatch, _>(caller.node().clone(), |events| async move {
        let identity = caller.identity()?;
        let (handle, mut seen) = (&identity.handle, None);
        let mut batches = handle.pulse();
        loop {
            batches.mark_unchanged();
            let heads =
                stream.heads(handle.index()).map_err(|error| api_error::documents(&error))?;
            if seen.replace(heads) != Some(heads) {
                let signal =
                    WatchEvent::Snapshot { changes: Vec::new(), pending: false, from_cache: false };
                // A full channel holds a signal already.
                let _ = events.try_send(signal);
            }
            let is_open = tokio::select! {
                () = caller.leaves(handle) => false,
                changed = handle.while_open(batches.changed()) => changed?.is_ok(),
            };
            if !is_open {
                let message = "the identity was closed or switched; restart the listener";
                return Err(ApiError::new(Problem::ABORTED, message));
            }
        }
    }))
}

pub async fn read_cache(
    caller: &Caller,
    request: CacheReadRequest,
) -> Result<CacheContents, ApiError> {
    let (identity, cache) = (caller.identity()?, cache(caller, request.app, &request.name)?);
    block_in_place(|| cache.read(&identity.handle.point_in_time()))
}

pub async fn write_cache(
    caller: &Caller,
    request: CacheWriteRequest,
) -> Result<CacheWritten, ApiError> {
    let (identity, cache) =
        (caller.identity()?, cache(caller, request.app.clone(), &request.name)?);
    identity
        .handle
        .edit(move |overlay| Ok(cache.write(overlay, &request)))
        .await
        .map_err(unedited)?
}

/// Calls another method as the same caller, so that its permission checks apply.
pub(super) async fn nested<T: DeserializeOwned>(
    caller: &Caller,
    method: &str,
    request: &Json,
) -> Result<T, ApiError> {
    let data = match super::answer(caller.clone(), method, request.to_string().into()).await {
        Reply::Envelope { error: Some(error), .. } => return Err(error),
        Reply::Envelope { json, .. } => read_json::<Envelope<T>>(&json)?.data,
        Reply::Lines(_) => None,
    };
    data.ok_or_else(|| ApiError::new(Problem::INTERNAL, format!("`{method}` returned no data")))
}

fn cache(caller: &Caller, app: Option<String>, name: &str) -> Result<Cache, ApiError> {
    // An app's caches count towards one quota, also for streams of other apps.
    let app = caller.grant().map(|grant| grant.app.clone()).or(app);
    Cache::new(caller.grant().map_or("", |grant| &grant.id), app, name)
}

fn check_access(caller: &Caller, app: &str, path: &CollectionPath) -> Result<(), ApiError> {
    let denied = caller.grant().filter(|grant| !foreign::may_read(grant, app, path));
    denied.map_or(Ok(()), |grant| {
        let message =
            format!("app {} does not have permission to read `{path}` of {app}", grant.app);
        Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome app grant --help"))
    })
}

fn unedited(error: EditError) -> ApiError {
    match error {
        EditError::Ask(error) => error.into(),
        error => ApiError::from_error(Problem::DAMAGED, &error).hint("rhizome doctor --rebuild"),
    }
}
