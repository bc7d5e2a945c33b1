//! Fixtures, JSON Schema, TypeScript, and breaking changes.

use super::{chain, schema, stored};
use crate::{Chain, Schema, View, check, json_schema, registry, typescript};
use expect_test::expect;
use serde_json::{Value as Json, json};

#[test]
fn blocks_keep_their_bytes_and_version_1_stays_readable() {
    let (chain, lens) = (chain(), chain().head().bytes);
    let bytes = rhizome_fixture::read("schema-v2.cbor", || chain.schema.to_block().bytes);
    assert_eq!(Schema::from_bytes(&bytes).unwrap(), chain.schema);
    assert!(chain.schema.cid().names(&bytes));
    rhizome_fixture::check("lens-v1.cbor", &lens);
    let old = include_bytes!("../../../schema/fixtures/schema-v1.cbor");
    let released = rhizome_schema::Schema::from_bytes(old).unwrap();
    assert_eq!(
        Schema::from_bytes(old).unwrap().to_json()["collections"],
        json!(released.collections)
    );
    assert!(Schema::from_json(&json!({ "v": 3 })).unwrap_err().message.contains("version 3"));
}

#[test]
fn the_published_schema_of_imports_keeps_its_cid() {
    // Lenses refer to it. A change needs another built-in revision.
    expect!["bafyreianltmvgpgc56d5lkoq7veb3gfj5gryifwhogu6nvi6ynyt6pxvtu"]
        .assert_eq(&registry::imported_revisions()[0].schema.cid().to_string());
    expect!["bafyreiclr7pxxisfss35xvtxks6nevoorx3krwznhwsmp6cc3sffnw45om"]
        .assert_eq(&registry::imported_revisions()[1].schema.cid().to_string());
    expect!["bafyreibju2tdcba3rgadkoiubwjimme43i2y7frw6iv7uopa22eiwqvmbq"]
        .assert_eq(&registry::imported().schema.cid().to_string());
}

#[test]
fn json_schema_exports_import_without_loss() {
    for schema in chain().schemas().chain([&registry::imported().schema, &registry::files().schema])
    {
        let imported = json_schema::import(&json_schema::export(schema), None).unwrap();
        assert_eq!(imported, (schema.clone(), Vec::new()));
    }
}

#[test]
fn other_json_schemas_import_with_warnings() {
    let task = json!({
        "type": "object",
        "required": ["title", "note", "by"],
        "properties": {
            "title": { "type": "string", "minLength": 1 },
            "note": { "anyOf": [{ "type": "string" }, { "type": "null" }] },
            "due": { "type": "string", "format": "date-time" },
            "by": { "$ref": "#/$defs/user" },
            "parent": { "$ref": "#" },
        },
        "$defs": { "user": { "required": ["id"], "properties": { "id": { "type": "integer" } } } },
    });
    let (schema, warnings) = json_schema::import(&task, Some(("a", "tasks"))).unwrap();
    let fields = json!({
        "title": "text!", "note": "text", "due": "timestamp", "by.id": "int!", "parent": "map",
    });
    assert_eq!(schema.to_json()["collections"]["tasks"], fields);
    assert_eq!(warnings, ["field `title`: `minLength` is not checked"]);
    for reference in ["#", "other.json"] {
        assert!(json_schema::import(&json!({ "$ref": reference }), Some(("a", "b"))).is_err());
    }
}

#[test]
fn typescript_has_nested_optional_and_literal_types() {
    expect![[r#"
        // Generated from schema bafyreih2vnsyhro5et2rqvewm37c5th6l47zojwx543hu2yqsmqmkarn34.

        export type Collections = {
          boards: {
            name?: string | null;
          };
          cards: {
            city?: string | null;
            extra?: Record<string, unknown> | null;
            lane?: string | null;
            owners?: unknown[] | null;
            status?: string | null;
            tag?: string | null;
            title: string;
            votes?: number | null;
            z?: {
              rank?: number | null;
            };
          };
          "cards/*/steps": {
            n?: number | null;
          };
        };

        export type Streams = {
          log: {
            moved: {
              to: "a";
            };
          };
        };
    "#]]
    .assert_eq(&typescript::export(&chain().schema));
}

#[test]
fn breaking_changes_come_with_a_lens_that_compiles() {
    let read = |json: &Json| Schema::from_json(json).unwrap();
    let mut wider = stored();
    wider["collections"]["todos"]["note"] = json!("text");
    assert!(check::compare(&read(&stored()), &read(&wider)).documents.is_empty());
    let tasks = json!({
        "title": "text!", "done": { "type": "text", "values": ["no", "yes"] }, "rank": "bytes",
        "secret": "text", "tags": "text", "owner": "array", "meta.city": "text!", "flag": "bool!",
    });
    let new = schema("todo", 2, &json!({ "tasks": tasks, "tasks/*/steps": { "n": "int" } }));
    let report = check::compare(&read(&stored()), &read(&new));
    View::new(Chain::new(&new, &[json!({ "to": stored(), "ops": report.ops })], &[]).unwrap())
        .unwrap();
    let lines = report.documents.into_iter().chain(report.ops.iter().map(Json::to_string));
    expect![[r#"
        collection `todos` was replaced by `tasks`
        todos: field `done` changed from bool to ["no","yes"]
        todos: field `flag` is new and required
        todos: field `meta.city` became required
        todos: field `owner` changed from text to array
        todos: field `rank` changed from int to bytes
        todos: field `secret` became optional
        todos: field `tags` changed from array to text
        todos: field `text` was replaced by `title`
        todos: field `extra` was removed
        todos: field `meta.zip` was removed
        {"rename":["tasks","todos"]}
        {"in":"todos","map":"done","values":[["no",false],["yes",true]]}
        {"add":"flag","default":false,"in":"todos"}
        {"add":"meta.city","default":"","in":"todos"}
        {"in":"todos","wrap":"owner"}
        {"in":"todos","widen":"rank"}
        {"first":"tags","in":"todos"}
        {"in":"todos","move":["title","text"]}
        {"hide":"extra","in":"todos"}
        {"hide":"meta.zip","in":"todos"}
    "#]]
    .assert_eq(&String::from_iter(lines.map(|line| line + "\n")));
    let silent = Schema { streams: [].into(), ..chain().schema };
    assert_eq!(check::compare(&chain().schema, &silent).events, ["event log/moved was removed"]);
}
