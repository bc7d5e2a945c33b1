//! Installs schemas, and runs document requests through them.

use super::{call, confine_and_perform, data};
use crate::apps::{confine, foreign};
use crate::reply::Reply;
use crate::request::read_json;
use bytes::Bytes;
use futures_util::StreamExt;
use rhizome_api::schema::{InstalledSchema, SchemaAddRequest, SchemaListAnswer};
use rhizome_api::{self as api, ApiError, DataQuery, DataWatch, Method, Problem, StreamLine};
use rhizome_doc::Batch;
use rhizome_lens::registry::{self, Registry};
use rhizome_lens::{Call, Named};
use rhizome_node::Caller;
use rhizome_node::documents::writes::{self, Wait};
use rhizome_schema::DocPath;
use serde_json::{Map, Value as Json};
use tokio::task::block_in_place;

/// Installs a schema in the caller's identity, which also serves its requests to spaces.
pub async fn add(caller: &Caller, request: SchemaAddRequest) -> Result<InstalledSchema, ApiError> {
    let app = caller.grant().map(|grant| grant.app.clone()).or(request.app);
    let (identity, request) = (caller.person()?, SchemaAddRequest { app, ..request });
    let registry = caller.node().state::<Registry>();
    let (added, write) = block_in_place(|| registry.add(identity.handle.index(), &request))?;
    if let Some(write) = write {
        writes::write(&identity, &added.app, &Batch::new(vec![write]), Wait::of(None, None))
            .await?;
    }
    Ok(added)
}

pub async fn list(caller: &Caller) -> Result<SchemaListAnswer, ApiError> {
    let identity = caller.person()?;
    Ok(SchemaListAnswer { schemas: block_in_place(|| registry::list(identity.handle.index()))? })
}

/// The app that a request names, or else the caller's own.
pub(super) fn app_of(caller: &Caller, named: Option<String>) -> Result<String, ApiError> {
    rhizome_request::app(named.or_else(|| caller.grant().map(|grant| grant.app.clone())))
}

/// Translates a request, runs it with the usual permission checks, and translates the reply.
pub(super) async fn through(
    caller: Caller,
    name: &str,
    named: Named,
    body: &str,
) -> Result<Reply, ApiError> {
    let mut translated = translate(&caller, name, named, body)?;
    let body = Bytes::from(translated.request.take().to_string());
    if let Some(lens) = translated.plan() {
        // Translating documents before they are encoded keeps a query as fast as a direct one.
        let body = caller.grant().map_or(Ok(body.clone()), |grant| confine(grant, name, &body))?;
        let caller = rhizome_sharing::binding::route(caller, name, &body).await?;
        let query = |caller, request| async move {
            data::query_through(&caller, request, Some(lens)).await
        };
        return Ok(call::<DataQuery, _>(caller, body, query).await);
    }
    Ok(match confine_and_perform(caller, &translated.method, body).await {
        Reply::Envelope { json, error } => {
            let json = translated.envelope(name, &String::from_utf8_lossy(&json))?.into();
            Reply::Envelope { json, error }
        }
        Reply::Lines(lines) => {
            let translate = move |line| std::future::ready(translate_line(&mut translated, line));
            Reply::Lines(lines.filter_map(translate).boxed())
        }
    })
}

fn translate(caller: &Caller, name: &str, named: Named, body: &str) -> Result<Call, ApiError> {
    check_shape(name, body)?;
    let app = app_of(caller, named.app)?;
    if let Some(grant) = caller.grant().filter(|grant| grant.app != app) {
        let message = format!("app {} can use only its own schemas", grant.app);
        return Err(ApiError::new(Problem::NOT_PERMITTED, message));
    }
    let (person, identity) = (caller.person()?, caller.identity()?);
    let view =
        caller.node().state::<Registry>().view(person.handle.index(), &app, &named.schema)?;
    // Without access the request is refused later, and its error must not depend on the document.
    let exists = |app: &str, path: &DocPath| {
        caller.grant().is_some_and(|grant| !foreign::may_read(grant, app, &path.collection()))
            || matches!(
                identity.handle.documents(app).get(identity.handle.index(), path),
                Ok(Some(_))
            )
    };
    Call::new(view, name, body, &exists)
}

/// Refuses unknown fields and oversized integers in the parts that translation rebuilds.
fn check_shape(name: &str, body: &str) -> Result<(), ApiError> {
    rhizome_schema::json::check_numbers(body)
        .map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
    let mut request: Map<String, Json> = read_json(body.as_bytes())?;
    request.remove("schema");
    let request = Json::Object(request);
    let unknown = match name {
        api::DataSet::NAME => api::unknown_field::<api::DataSet>(&request),
        api::DataUpdate::NAME => api::unknown_field::<api::DataUpdate>(&request),
        api::DataDelete::NAME => api::unknown_field::<api::DataDelete>(&request),
        api::DataBatch::NAME => api::unknown_field::<api::DataBatch>(&request),
        api::DataAggregate::NAME => api::unknown_field::<api::DataAggregate>(&request),
        DataQuery::NAME => api::unknown_field::<DataQuery>(&request),
        DataWatch::NAME => api::unknown_field::<DataWatch>(&request),
        _ => None,
    };
    unknown.map_or(Ok(()), |field| Err(ApiError::new(Problem::USAGE, field.to_string())))
}

fn translate_line(call: &mut Call, line: Bytes) -> Option<Bytes> {
    let parsed = StreamLine::<DataWatch>::from_text(&String::from_utf8_lossy(&line));
    let Ok(Some(StreamLine::Event(event))) = parsed else { return Some(line) };
    let line: StreamLine<DataWatch> =
        call.event(event).transpose()?.map_or_else(StreamLine::Failed, StreamLine::Event);
    Some((line.to_text().ok()? + "\n").into())
}
