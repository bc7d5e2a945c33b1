//! The list of tools. A tool is its argument type, whose doc comments describe it to the model.

mod access;
mod agenda;
mod events;
mod file;
mod read;
mod write;

use crate::access::Authorizer;
use crate::picture::Picture;
use futures_util::future::BoxFuture;
use rhizome_api::{ApiError, Problem};
use rmcp::model::ToolAnnotations;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::sync::Arc;

type Outcome<T = Value> = Result<T, ApiError>;

/// The result of a tool.
pub(crate) struct Reply {
    pub(crate) json: Value,
    pub(crate) picture: Option<Picture>,
}

impl From<Value> for Reply {
    fn from(json: Value) -> Self {
        Self { json, picture: None }
    }
}

pub(crate) struct Entry {
    pub(crate) definition: rmcp::model::Tool,
    pub(crate) call: fn(Arc<Authorizer>, Value) -> BoxFuture<'static, Outcome<Reply>>,
}

trait Tool<R = Value>: DeserializeOwned + JsonSchema + Send + 'static {
    fn run(self, authorizer: Arc<Authorizer>) -> impl Future<Output = Outcome<R>> + Send;
}

pub(crate) fn all() -> Vec<Entry> {
    let reads = || ToolAnnotations::new().read_only(true);
    let writes = || ToolAnnotations::new().read_only(false).destructive(true);
    vec![
        entry::<access::RequestAccess, _>("request_access", writes().destructive(false)),
        entry::<access::ListCollections, _>("list_collections", reads()),
        entry::<read::Search, _>("search", reads()),
        entry::<read::Get, _>("get", reads()),
        entry::<read::Query, _>("query", reads()),
        entry::<agenda::Agenda, _>("agenda", reads()),
        entry::<file::ReadFile, _>("read_file", reads()),
        entry::<write::Set, _>("set", writes()),
        entry::<write::EditText, _>("edit_text", writes()),
        entry::<write::Delete, _>("delete", writes()),
    ]
}

fn entry<T: Tool<R>, R: Into<Reply> + Send + 'static>(
    name: &'static str,
    hints: ToolAnnotations,
) -> Entry {
    // Some clients do not resolve `$ref`.
    let settings = SchemaSettings::draft2020_12().with(|it| it.inline_subschemas = true);
    let mut schema = settings
        .with_transform(RecursiveTransform(simplify))
        .into_generator()
        .into_root_schema_for::<T>()
        .ensure_object()
        .clone();
    schema.remove("title");
    let description = schema.remove("description").unwrap_or_default();
    let description = description.as_str().unwrap_or_default().replace('\n', " ");
    let definition = rmcp::model::Tool::new(name, description, Arc::new(schema));
    Entry { definition: definition.with_annotations(hints.open_world(false)), call: call::<T, R> }
}

/// Avoids the forms that Gemini's clients refuse: lists of types, `const` and unknown formats. An
/// optional argument still accepts null.
fn simplify(schema: &mut schemars::Schema) {
    let Some(schema) = schema.as_object_mut() else { return };
    schema.remove("format");
    schema.retain(|name, value| name != "default" || !value.is_null());
    if let Some(Value::Array(types)) = schema.get("type")
        && let Some(main) = types.iter().find(|it| *it != "null")
    {
        schema.insert("type".to_owned(), main.clone());
    }
    let constants =
        |all: &Vec<Value>| all.iter().map(|it| it.get("const").cloned()).collect::<Option<Value>>();
    if let Some(names) = schema.get("oneOf").and_then(Value::as_array).and_then(constants) {
        schema.remove("oneOf");
        schema.extend([("type".to_owned(), "string".into()), ("enum".to_owned(), names)]);
    }
}

fn call<T: Tool<R>, R: Into<Reply> + Send + 'static>(
    authorizer: Arc<Authorizer>,
    arguments: Value,
) -> BoxFuture<'static, Outcome<Reply>> {
    Box::pin(async move {
        let tool = serde_json::from_value::<T>(arguments);
        let tool = tool.map_err(|error| invalid("invalid arguments").caused_by(&error))?;
        tool.run(authorizer).await.map(Into::into)
    })
}

/// The `app` of every document request.
fn own_app() -> Option<String> {
    Some(rhizome_request::DEFAULT_APP.to_owned())
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(Problem::INVALID, message)
}
