//! The tools that read documents.

use super::{Outcome, Tool, invalid, own_app};
use crate::access::Authorizer;
use crate::connection::Connection;
use crate::phones::PhoneQuery;
use crate::{field_types, output};
use rhizome_api::data::{
    CompareOp, Direction, Document, Filter, GetRequest, OrderBy, QueryRequest,
};
use rhizome_api::file_search::{FileHit, FileSearchAnswer, FileSearchRequest};
use rhizome_api::search::{Hit, SearchAnswer, SearchRequest};
use rhizome_api::select::{Condition, Cursor, Selection};
use rhizome_api::{ApiError, DataGet, DataQuery, DataSearchRanked, FilesSearch, Problem};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;

const LIMIT_DEFAULT: u64 = 20;

/// The audit log names this many documents of a response.
const LIMIT_MAX: u64 = 100;

/// The longest title or excerpt of a search result.
const EXCERPT_BYTES_MAX: usize = 1 << 10;

/// The document id, as a query field.
const ID: &str = "__name__";

/// Searches the text of the allowed collections, also in allowed spaces, best matches first. Pass a
/// result's `path` and `space` to `get`. Matches inside the PDF, office and text files of allowed
/// folders come last, and have a `folder`. `files_not_searched` says what was left out.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Search {
    /// Words that must all match. Supports `"a phrase"`, `tag:name` and `-excluded`. A phone
    /// number finds its contact in any notation.
    query: String,
    /// Search only this collection.
    collection: Option<String>,
    /// Search only this shared space.
    space: Option<String>,
    /// Results per page. Default 20, maximum 100.
    limit: Option<u64>,
    /// The `next_offset` of the previous page.
    #[serde(default)]
    offset: u64,
}

/// Reads a document. A single field, or the JSON of a long document, comes as pages of `text`. A
/// `$file` value is an attachment for `read_file`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Get {
    /// The document, as COLLECTION/ID.
    path: String,
    /// Read only this field, such as `body`.
    field: Option<String>,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
    /// The `next_offset` of the previous page.
    #[serde(default)]
    offset: usize,
}

/// Lists, filters and sorts the documents of a collection. Use `get` for a `$truncated` value, and
/// for the current version of a note that was shared by itself. Use `agenda` for events by date.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Query {
    /// The collection, such as `contacts`.
    collection: String,
    /// Conditions that must all match. A timestamp is `{"$timestamp": "2026-03-01T00:00:00Z"}`.
    #[serde(default, rename = "where")]
    filters: Vec<Filter>,
    /// Sort keys. Documents without such a field are left out.
    #[serde(default)]
    order: Vec<OrderBy>,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
    /// Documents per page. Default 20, maximum 100.
    limit: Option<u64>,
    /// The `next_after` of the previous page.
    after: Option<String>,
}

impl Tool for Search {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let limit = page_size(self.limit)?;
        let mut pod = authorizer.connect(self.space.clone()).await?;
        let by_phone = self.by_phone(&authorizer, &mut pod).await?;
        let words = self.query.clone();
        let covers_files = self.collection.is_none() && is_granted(&pod, "org.rhizome.files");
        let request = SearchRequest {
            app: own_app(),
            collection: None,
            collections: self.collection.into_iter().collect(),
            words: self.query,
            limit: Some(limit),
            offset: Some(self.offset.saturating_sub(by_phone.len() as u64)),
            ranked: true,
        };
        let answer = match covers_files && !is_granted(&pod, rhizome_request::DEFAULT_APP) {
            true => SearchAnswer::default(),
            false => pod.call::<DataSearchRanked>(request).await?,
        };
        let found = answer.found + by_phone.len() as u64;
        let offset = Some(self.offset.saturating_sub(found));
        let inside = FileSearchRequest { words, limit: Some(limit), offset };
        let files = match covers_files {
            true => pod.call::<FilesSearch>(inside).await?,
            false => FileSearchAnswer::default(),
        };
        let show = |hit: &Hit| {
            // A bound document of another space is reached by its path alone.
            let space = hit.space.as_ref().filter(|space| pod.grant().spaces.contains(space));
            let title = hit.title.as_ref().map(|title| output::prefix(title, EXCERPT_BYTES_MAX));
            let excerpt = output::prefix(&hit.excerpt, EXCERPT_BYTES_MAX);
            json!({ "path": hit.path, "space": space, "title": title, "excerpt": excerpt })
        };
        // Offsets count the contacts that the index finds again, but results omit them.
        let is_repeated = |hit: &Value| {
            by_phone.iter().any(|it| it["path"] == hit["path"] && it["space"] == hit["space"])
        };
        let ranked = answer
            .documents
            .iter()
            .map(show)
            .map(|it| if is_repeated(&it) { Value::Null } else { it });
        let all = by_phone.iter().skip(self.offset as usize).cloned().chain(ranked);
        let all = all.chain(files.hits.iter().map(show_file));
        let mut results = output::fitting(all.take(limit as usize));
        let (count, found) = (results.len() as u64, found + files.found);
        results.retain(|it| !it.is_null());
        let end = self.offset.saturating_add(count);
        let unavailable = BTreeSet::from_iter(answer.unavailable.iter().chain(&files.unavailable));
        Ok(json!({
            "results": results,
            "total": found.saturating_sub(count - results.len() as u64),
            "approximate": answer.approximate,
            "unavailable_spaces": unavailable,
            "files_not_searched": Vec::from_iter(files.unsearched.iter().map(ToString::to_string)),
            "next_offset": (count > 0 && end < found).then_some(end),
        }))
    }
}

/// Whether the grant has any collection of `app`.
fn is_granted(pod: &Connection, app: &str) -> bool {
    let (access, prefix) = (&pod.grant().access, format!("/{app}/"));
    access.read.iter().chain(&access.write).any(|it| it.starts_with(&prefix))
}

fn show_file(FileHit { folder_name, path, space, page, excerpt, .. }: &FileHit) -> Value {
    json!({ "folder": folder_name, "path": path, "space": space, "page": page, "excerpt": excerpt })
}

impl Search {
    /// The contacts that have the query as a phone number.
    async fn by_phone(&self, authorizer: &Authorizer, pod: &mut Connection) -> Outcome<Vec<Value>> {
        let (grant, mut results) = (pod.grant().clone(), Vec::new());
        let contacts = format!("/{}/contacts", rhizome_request::DEFAULT_APP);
        let is_wanted = self.collection.as_ref().is_none_or(|it| it == "contacts")
            && grant.access.read.iter().chain(&grant.access.write).any(|it| *it == contacts);
        let Some(number) = PhoneQuery::parse(&self.query).filter(|_| is_wanted) else {
            return Ok(results);
        };
        let mut add = |space: Option<&str>, it: Document| {
            let name = it.fields["name"].as_str().map(|it| output::prefix(it, EXCERPT_BYTES_MAX));
            results.extend(number.find(&it.fields).map(|found| {
                let excerpt = output::prefix(found, EXCERPT_BYTES_MAX);
                json!({ "path": it.path, "space": space, "title": name, "excerpt": excerpt })
            }));
        };
        let own = pod.space().map(str::to_owned);
        each(pod, "contacts", &[], |it| add(own.as_deref(), it)).await?;
        let spaces = if own.is_none() { &grant.spaces[..] } else { &[] };
        for space in spaces {
            let mut pod = authorizer.connect(Some(space.clone())).await?;
            // The ranked search reports a space that is unavailable.
            drop(each(&mut pod, "contacts", &[], |it| add(Some(space), it)).await);
        }
        Ok(results)
    }
}

impl Tool for Get {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let mut pod = authorizer.connect(self.space).await?;
        let document = output::document(get(&mut pod, &self.path).await?);
        let value = match &self.field {
            Some(name) => field(&document["fields"], name)?,
            None if self.offset == 0 && document.to_string().len() <= output::PAYLOAD_BYTES => {
                return Ok(document);
            }
            None => &document["fields"],
        };
        let mut page = output::text_page(value, self.offset)?;
        page["updated_ms"] = document["updated_ms"].clone();
        Ok(page)
    }
}

impl Tool for Query {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let Self { collection, filters, mut order, space, limit, after } = self;
        let limit = page_size(limit)?;
        filters.iter().try_for_each(|filter| check_filter(&collection, filter))?;
        let mut pod = authorizer.connect(space).await?;
        if order.iter().all(|key| key.field != ID) {
            let dir = order.last().map(|key| key.dir).unwrap_or_default();
            order.push(OrderBy { field: ID.to_owned(), dir });
        }
        let start = match after {
            Some(path) => Some(cursor_after(&mut pod, &collection, &order, &path).await?),
            None => None,
        };
        let conditions = filters.into_iter().map(Condition::Is).collect();
        let selection =
            Selection { conditions, order, start, limit: Some(limit), ..Selection::default() };
        let found = query(&mut pod, &collection, selection).await?;
        let count = found.len();
        let documents = output::fitting(found.into_iter().map(output::listed_document));
        let may_continue = documents.len() < count || count as u64 == limit;
        let next = documents.last().filter(|_| may_continue).map(|last| &last["path"]);
        Ok(json!({ "documents": documents, "next_after": next }))
    }
}

pub(super) async fn get(pod: &mut Connection, path: &str) -> Result<Document, ApiError> {
    let request = GetRequest { app: own_app(), path: path.to_owned(), ..GetRequest::default() };
    Ok(pod.call::<DataGet>(request).await?.document)
}

/// Like [`get`], for a document that may not exist.
pub(super) async fn find(pod: &mut Connection, path: &str) -> Outcome<Option<Document>> {
    match get(pod, path).await {
        Err(error) if error.id == Problem::NOT_FOUND.id => Ok(None),
        found => found.map(Some),
    }
}

/// Visits all matching documents, in pages that the audit log names completely.
pub(super) async fn each(
    pod: &mut Connection,
    collection: &str,
    filters: &[Filter],
    mut visit: impl FnMut(Document) + Send,
) -> Outcome<()> {
    let mut selection = Selection {
        conditions: filters.iter().cloned().map(Condition::Is).collect(),
        order: vec![OrderBy { field: ID.to_owned(), dir: Direction::Ascending }],
        limit: Some(LIMIT_MAX),
        ..Selection::default()
    };
    loop {
        let page = query(pod, collection, selection.clone()).await?;
        let last = page.last().filter(|_| page.len() as u64 == LIMIT_MAX);
        selection.start =
            last.map(|it| Cursor { values: vec![it.path.clone().into()], inclusive: false });
        page.into_iter().for_each(&mut visit);
        if selection.start.is_none() {
            return Ok(());
        }
    }
}

async fn query(
    pod: &mut Connection,
    collection: &str,
    selection: Selection,
) -> Result<Vec<Document>, ApiError> {
    let collection = collection.to_owned();
    let request = QueryRequest { app: own_app(), collection, selection, explain: false };
    Ok(pod.call::<DataQuery>(request).await?.documents)
}

/// The position after a document. Sort values can be long, so the model only passes its path.
async fn cursor_after(
    pod: &mut Connection,
    collection: &str,
    order: &[OrderBy],
    path: &str,
) -> Result<Cursor, ApiError> {
    let mut fields = Value::Null;
    if order.len() > 1 {
        // `data.get` would follow a binding, and could return other sort values.
        let filter = Filter { field: ID.to_owned(), op: CompareOp::Equal, value: path.into() };
        let selection = Selection { conditions: vec![Condition::Is(filter)], ..Default::default() };
        let gone = || invalid("the document in `after` no longer exists; start the query again");
        fields = query(pod, collection, selection).await?.pop().ok_or_else(gone)?.fields;
    }
    let value = |key: &OrderBy| match key.field.as_str() {
        ID => Ok(Value::from(path)),
        name => field(&fields, name).cloned(),
    };
    Ok(Cursor { values: order.iter().map(value).collect::<Result<_, _>>()?, inclusive: false })
}

fn field<'a>(fields: &'a Value, path: &str) -> Result<&'a Value, ApiError> {
    let parsed = rhizome_request::field(path)?;
    parsed.names().iter().try_fold(fields, |value, name| value.get(name)).ok_or_else(|| {
        ApiError::new(Problem::NOT_FOUND, format!("the document has no field `{path}`"))
    })
}

fn check_filter(collection: &str, Filter { field, op, value }: &Filter) -> Result<(), ApiError> {
    let check = |value: &Value| field_types::check(collection, field, value);
    match (op, value) {
        (_, Value::Null) => Ok(()),
        (CompareOp::In | CompareOp::NotIn, Value::Array(values)) => {
            values.iter().try_for_each(check)
        }
        (CompareOp::ArrayContains, _) => check(&json!([value])),
        _ => check(value),
    }
}

fn page_size(limit: Option<u64>) -> Result<u64, ApiError> {
    match limit.unwrap_or(LIMIT_DEFAULT) {
        0 => Err(invalid("`limit` must be at least 1")),
        limit => Ok(limit.min(LIMIT_MAX)),
    }
}
