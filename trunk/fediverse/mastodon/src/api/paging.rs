//! Pagination by id. A page reads only its own range, so its cost is independent of the list.

use super::Call;
use crate::params::Params;
use crate::reply::respond;
use axum::http::HeaderValue;
use axum::response::Response;
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Bound::Excluded;

const LIMIT_DEFAULT: u64 = 20;
const LIMIT_MAX: u64 = 80;

/// Responds with the requested page of the items that `render` accepts, and its `Link` header.
pub(super) fn page<T>(
    call: &Call<'_>,
    items: &BTreeMap<u64, T>,
    render: impl Fn(u64, &T) -> Option<Value>,
) -> Response {
    let url = format!("{}{}", call.account.address.origin, call.parts.uri.path());
    page_at(&call.params, &url, items, render)
}

/// Like [`page`], for the list at `url`.
pub(super) fn page_at<T>(
    params: &Params,
    url: &str,
    items: &BTreeMap<u64, T>,
    render: impl Fn(u64, &T) -> Option<Value>,
) -> Response {
    let (ids, values): (Vec<_>, Vec<_>) = select(params, items, &render).into_iter().unzip();
    let mut response = respond(&Value::Array(values));
    let link = |name: &str, id: &u64, relation: &str| {
        let is_cursor = |key: &str| ["max_id", "min_id", "since_id"].contains(&key);
        let query = url::form_urlencoded::Serializer::new(String::new())
            .extend_pairs(params.pairs.iter().filter(|(key, _)| !is_cursor(key)))
            .append_pair(name, &id.to_string())
            .finish();
        format!("<{url}?{query}>; rel=\"{relation}\"")
    };
    if let Some((newest, oldest)) = ids.first().zip(ids.last()) {
        let links = [link("max_id", oldest, "next"), link("min_id", newest, "prev")];
        let is_last = items.keys().next() == Some(oldest);
        if let Ok(value) = HeaderValue::from_str(&links[usize::from(is_last)..].join(", ")) {
            response.headers_mut().insert("link", value);
        }
    }
    response
}

/// Newest first. `min_id` selects the items just after it, and `since_id` the newest ones.
fn select<T>(
    params: &Params,
    items: &BTreeMap<u64, T>,
    render: &dyn Fn(u64, &T) -> Option<Value>,
) -> Vec<(u64, Value)> {
    let limit = params.number("limit").unwrap_or(LIMIT_DEFAULT).clamp(1, LIMIT_MAX) as usize;
    let low = params.number("min_id").or(params.number("since_id")).unwrap_or(0);
    let high = params.number("max_id").unwrap_or(u64::MAX);
    if low >= high {
        return Vec::new();
    }
    let range = items.range((Excluded(low), Excluded(high)));
    let rendered = range.filter_map(|(id, item)| Some((*id, render(*id, item)?)));
    if params.number("min_id").is_none() {
        return rendered.rev().take(limit).collect();
    }
    let mut page: Vec<_> = rendered.take(limit).collect();
    page.reverse();
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursors_select_their_range_and_hidden_items_do_not_count() {
        let items: BTreeMap<u64, bool> = (1..10).map(|id| (id, id != 8)).collect();
        let ids = |query: &str| {
            let params = Params::from_form(format!("limit=2&{query}").as_bytes());
            let page = select(&params, &items, &|_, shown| shown.then_some(Value::Null));
            Vec::from_iter(page.iter().map(|(id, _)| *id))
        };
        let pages = ["", "max_id=7", "min_id=2", "since_id=2"].map(ids);
        assert_eq!(pages, [[9, 7], [6, 5], [4, 3], [9, 7]]);
        assert!(ids("min_id=5&max_id=5").is_empty());
    }
}
