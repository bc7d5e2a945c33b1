//! Reads other servers' documents as plain JSON. JSON-LD contexts are never fetched.
//!
//! Everything returned is bounded in size, its HTML is sanitized, and its URLs are `http(s)`.

mod activity;
mod actor;
mod attachment;
mod collection;
mod host_meta;
mod note;

pub use activity::{Activity, Body, Claim, Reference, activity};
pub use actor::{actor, key_owner, webfinger};
pub use collection::{Page, collection};
pub use host_meta::host_meta;
pub use note::{Incoming, author, is_tombstone, note};

use crate::network::is_web_url;
use crate::time;
use attachment::media;
use serde_json::Value;

const NAME_CHARS_MAX: usize = 255;
const TEXT_CHARS_MAX: usize = 1_500;

/// The id of an object, or the link that stands for it.
#[must_use]
pub fn id(value: &Value) -> Option<&str> {
    let value = first(value);
    let id = value.as_str().or(value["id"].as_str()).or(value["href"].as_str());
    id.filter(|id| is_web_url(id))
}

/// A property's values: it can be absent, single or an array.
fn all(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        single => std::slice::from_ref(single),
    }
}

fn first(value: &Value) -> &Value {
    all(value).first().unwrap_or(&Value::Null)
}

fn owned_id(value: &Value) -> Option<String> {
    id(value).map(str::to_owned)
}

fn types(object: &Value) -> impl Iterator<Item = &str> {
    all(&object["type"]).iter().filter_map(|name| name.as_str()?.rsplit([':', '#']).next())
}

fn has_type(object: &Value, names: &[&str]) -> bool {
    types(object).any(|name| names.contains(&name))
}

/// A text property, or else its first translation.
fn string<'a>(object: &'a Value, name: &str) -> &'a str {
    let translated = || object[format!("{name}Map")].as_object()?.values().next()?.as_str();
    first(&object[name]).as_str().or_else(translated).unwrap_or_default()
}

fn text(object: &Value, name: &str, chars_max: usize) -> String {
    let characters = string(object, name).chars();
    characters.filter(|it| *it == '\n' || !it.is_control()).take(chars_max).collect()
}

fn instant(value: &Value) -> Option<u64> {
    time::parse(first(value).as_str()?)
}

/// The web page of an object, or else `fallback`.
fn page(object: &Value, fallback: &str) -> String {
    let is_page = |link: &&Value| matches!(string(link, "mediaType"), "" | "text/html");
    all(&object["url"]).iter().filter(is_page).find_map(id).unwrap_or(fallback).to_owned()
}

/// Clients add counts up, so they are limited to 32 bits.
fn count(value: &Value) -> Option<u64> {
    value.as_u64().map(|count| count.min(u32::MAX.into()))
}
