//! Collections and their pages.

use super::{all, first, id};
use serde_json::Value;

/// The items of a collection or one of its pages, and how it continues.
#[derive(Clone, Copy, Debug)]
pub struct Page<'a> {
    /// Objects or their ids.
    pub items: &'a [Value],
    /// The next page, embedded or as a link. Pages can form cycles.
    pub next: Option<&'a Value>,
}

/// Reads an embedded or fetched collection or page. `None` if `value` only links to one.
#[must_use]
pub fn collection(value: &Value) -> Option<Page<'_>> {
    if let Value::Array(items) = value {
        return Some(Page { items, next: None });
    }
    let is_present = |name: &&str| !value[*name].is_null();
    let items = ["orderedItems", "items"].into_iter().find(is_present).map(|it| all(&value[it]));
    // A page may repeat its collection's `first`.
    let is_page = super::types(value).any(|name| name.ends_with("Page"));
    let links = if is_page { &["next"][..] } else { &["next", "first"] };
    let next = links.iter().copied().find(is_present).map(|name| first(&value[name]));
    let is_empty = value["totalItems"] == 0 && items.is_none_or(<[Value]>::is_empty);
    if is_empty && !is_page {
        return Some(Page { items: &[], next: None });
    }
    let is_link = items.is_none() && next.is_none() && id(value).is_some();
    (!is_link).then(|| Page { items: items.unwrap_or_default(), next })
}
