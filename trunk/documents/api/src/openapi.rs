//! The same contract for programs: `docs/format/openapi.json` is written from the types of this
//! crate, and must not differ from them. OpenAPI 3.1, because its schemas are those of JSON Schema.

use crate::policy::Lens;
use crate::{ApiError, Empty, Method, PATH_PREFIX, Visitor, schema_name, visit_methods};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The file.
const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/format/openapi.json");

/// Where OpenAPI keeps schemas that have a name.
const SCHEMAS: &str = "#/components/schemas/";

const DESCRIPTION: &str = "The API of a Rhizome pod. Authorized apps (docs/guide/apps.md) use a \
                           bearer token. They cannot call a method whose `x-rhizome-policy` has \
                           `apps: no`: it requires the pod's local socket \
                           (docs/format/local-api.md). Clients must ignore \
                           unknown response fields.";

/// Draws each method as a path, and collects the schemas of what travels.
struct Paths {
    schemas: SchemaGenerator,
    /// How a schema is called, by what the generator called it. Its own names lack the module, and
    /// several modules have an answer to `list`.
    names: BTreeMap<String, String>,
    paths: Map<String, Value>,
}

impl Paths {
    /// A reference to the schema of `T`, which the documentation calls `name`.
    fn schema<T: JsonSchema>(&mut self, name: &str) -> Value {
        let schema = self.schemas.subschema_for::<T>().to_value();
        if let Some(found) = schema["$ref"].as_str().and_then(|to| to.strip_prefix(SCHEMAS)) {
            self.names.insert(found.to_owned(), title(name));
        }
        schema
    }
}

/// `data::GetRequest` as the one word that generated code can use: `DataGetRequest`.
fn title(name: &str) -> String {
    let name = name.replace(' ', "");
    let (module, name) = name.split_once("::").unwrap_or(("", &name));
    let mut letters = module.chars();
    let first = letters.next().map(|letter| letter.to_ascii_uppercase());
    first.into_iter().chain(letters).chain(name.chars()).collect()
}

impl Visitor for Paths {
    fn visit<M: Method>(&mut self) {
        let (request, answer, event) = M::TYPES;
        let mut request = self.schema::<M::Request>(request);
        if M::POLICY.takes_space() {
            let space = json!({ "type": "string", "description": "The shared space to act on." });
            request["properties"] = json!({ "space": space });
        }
        if let Some(default) = M::POLICY.allows_stale() {
            let description = "Read the private copy of bound documents, with a warning, if their \
                               space is unavailable. Ignored for apps.";
            request["properties"]["allow_stale"] =
                json!({ "type": "boolean", "default": default, "description": description });
        }
        if M::POLICY.lens == Lens::Yes {
            let description = "The id of an installed schema that translates the request.";
            request["properties"]["schema"] =
                json!({ "type": "string", "description": description });
        }
        let data = self.schema::<M::Answer>(answer);
        let (kind, answered) = if M::STREAMS {
            let event = self.schema::<M::Event>(event);
            ("application/x-ndjson", line(&event, &data))
        } else {
            ("application/json", envelope(M::NAME, &data))
        };
        let tag = M::NAME.split('.').next().unwrap_or_default();
        let operation = json!({
            "operationId": M::NAME,
            "summary": M::PURPOSE.trim(),
            "tags": [tag],
            "x-rhizome-policy": M::POLICY,
            "requestBody": {
                "required": true,
                "content": { "application/json": { "schema": request } },
            },
            "responses": {
                "200": { "description": "Success.", "content": { kind: { "schema": answered } } },
                "default": { "$ref": "#/components/responses/Refusal" },
            },
        });
        self.paths.insert(format!("{PATH_PREFIX}{}", M::NAME), json!({ "post": operation }));
    }
}

/// What an answer comes in.
fn envelope(method: &str, data: &Value) -> Value {
    json!({
        "type": "object",
        "required": ["schema", "ok", "data"],
        "properties": {
            "schema": { "const": schema_name(method) },
            "ok": { "const": true },
            "data": data,
            "warnings": { "type": "array", "items": { "type": "string" } },
        },
    })
}

/// One line of a stream.
fn line(event: &Value, data: &Value) -> Value {
    let end = |word: &str, name: &str, schema: &Value| {
        json!({
            "type": "object",
            "required": ["event", name],
            "properties": { "event": { "const": word }, name: schema },
        })
    };
    let error = json!({ "$ref": format!("{SCHEMAS}ApiError") });
    json!({
        "description": "One event per line, ending with `done` or `error`.",
        "oneOf": [event, end("done", "data", data), end("error", "error", &error)],
    })
}

/// What a refusal comes in.
fn refusal(error: &Value) -> Value {
    let schema = json!({
        "type": "object",
        "required": ["schema", "ok", "error"],
        "properties": {
            "schema": { "type": "string" },
            "ok": { "const": false },
            "error": error,
        },
    });
    json!({
        "description": "The request failed; see `error`.",
        "content": { "application/json": { "schema": schema } },
    })
}

/// Gives schemas their names, also where they are referred to.
fn rename(value: &mut Value, names: &BTreeMap<String, String>) {
    match value {
        Value::Object(fields) => {
            if let Some(Value::String(to)) = fields.get_mut("$ref") {
                let name = to.strip_prefix(SCHEMAS).and_then(|name| names.get(name));
                *to = name.map_or_else(|| to.clone(), |name| format!("{SCHEMAS}{name}"));
            }
            fields.values_mut().for_each(|field| rename(field, names));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| rename(item, names)),
        _ => {}
    }
}

/// Names the forms of a condition that hold others: generators do not follow a circle without.
fn name_circles(schemas: &mut Map<String, Value>) {
    for (at, name) in [(1, "AllOf"), (2, "AnyOf")] {
        let named = json!({ "$ref": format!("{SCHEMAS}{name}") });
        let form = std::mem::replace(&mut schemas["Condition"]["anyOf"][at], named);
        schemas.insert(name.to_owned(), form);
    }
}

/// Writes schemas as generators of code understand them: `{}` for anything, one `enum` for words
/// that come with a description each, and no defaults, for which some require a field.
fn simplify(value: &mut Value) {
    let fields = match value {
        Value::Object(fields) => fields,
        Value::Array(items) => return items.iter_mut().for_each(simplify),
        _ => return,
    };
    if let Some(items) = fields.get_mut("items").filter(|items| **items == Value::Bool(true)) {
        *items = json!({});
    }
    let properties = fields.get_mut("properties").and_then(Value::as_object_mut);
    for property in properties.into_iter().flat_map(Map::values_mut) {
        property.as_object_mut().map(|property| property.remove("default"));
    }
    let words = fields.get("oneOf").and_then(Value::as_array).and_then(|forms| {
        let word = |form: &Value| Some((form["const"].as_str()?.to_owned(), described(form)));
        forms.iter().map(word).collect::<Option<Vec<_>>>()
    });
    if let Some(words) = words {
        let about = fields.get("description").and_then(Value::as_str).unwrap_or_default();
        let each = words.iter().map(|(word, about)| format!("\n- `{word}`: {about}"));
        let about = each.fold(about.to_owned(), |text, line| text + &line);
        let words: Vec<&str> = words.iter().map(|(word, _)| word.as_str()).collect();
        let words = json!({ "type": "string", "enum": words, "description": about.trim_start() });
        *value = words;
        return;
    }
    fields.values_mut().for_each(simplify);
}

fn described(schema: &Value) -> String {
    schema["description"].as_str().unwrap_or_default().to_owned()
}

fn document() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| {
        settings.definitions_path = "/components/schemas".into();
    });
    let schemas = settings.into_generator();
    let mut drawn = Paths { schemas, names: BTreeMap::new(), paths: Map::new() };
    let error = drawn.schema::<ApiError>("ApiError");
    drawn.schema::<Empty>("Empty");
    visit_methods(&mut drawn);
    let Paths { mut schemas, names, paths } = drawn;
    let mut schemas = schemas.take_definitions(true);
    name_circles(&mut schemas);
    let renamed = names.iter().filter_map(|(old, new)| Some((new.clone(), schemas.remove(old)?)));
    let renamed: Vec<(String, Value)> = renamed.collect();
    for (name, schema) in renamed {
        let before = schemas.insert(name.clone(), schema);
        assert!(before.is_none(), "two schemas would be called {name}");
    }
    let mut document = json!({
        "openapi": "3.1.0",
        "info": { "title": "Rhizome", "version": "1", "description": DESCRIPTION },
        "servers": [{ "url": "http://127.0.0.1:7717" }],
        "security": [{ "token": [] }],
        "paths": paths,
        "components": {
            "schemas": schemas,
            "responses": { "Refusal": refusal(&error) },
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
        },
    });
    rename(&mut document, &names);
    simplify(&mut document);
    document
}

#[test]
#[expect(clippy::disallowed_methods, reason = "test: reads, and on request writes, a file")]
fn the_file_says_what_the_code_says() {
    let document = format!("{:#}\n", document());
    if std::env::var("UPDATE_EXPECT").is_ok() {
        std::fs::write(FILE, &document).unwrap();
    }
    let written = std::fs::read_to_string(FILE).unwrap_or_default();
    assert!(written == document, "run with UPDATE_EXPECT=1 to write {FILE} again");
}

#[test]
fn schemas_have_names_of_their_own() {
    let document = document();
    let schemas = document["components"]["schemas"].as_object().unwrap();
    let numbered: Vec<&String> =
        schemas.keys().filter(|name| name.ends_with(|last: char| last.is_ascii_digit())).collect();
    assert!(numbered.is_empty(), "two types with one name: give one another: {numbered:?}");
}
