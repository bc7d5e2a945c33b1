//! The `replies`, `likes` and `shares` of an own post. Each is `None` unless the viewer may read
//! that post.

use crate::delivery::Verb;
use crate::{Kind, State, Status, Viewer, may_see};
use serde_json::{Value, json};

/// Every delivery of an edit embeds the first page.
const PAGE_REPLIES: usize = 40;

/// The collection of replies, with its first page.
#[must_use]
pub fn replies(state: &State, id: u64, viewer: Viewer<'_>) -> Option<Value> {
    let status = readable(state, id, viewer)?;
    let listed = listed(state, &status);
    Some(json!({
        "id": format!("{}/replies", status.uri),
        "type": "Collection",
        "totalItems": listed.len(),
        "first": page(&status, &listed, 0),
    }))
}

/// The replies with ids above `after`, oldest first.
#[must_use]
pub fn replies_page(state: &State, id: u64, after: u64, viewer: Viewer<'_>) -> Option<Value> {
    let status = readable(state, id, viewer)?;
    Some(page(&status, &listed(state, &status), after))
}

/// The number of likes, or else of boosts.
#[must_use]
pub fn reactions(state: &State, id: u64, verb: Verb, viewer: Viewer<'_>) -> Option<Value> {
    let (status, all) = (readable(state, id, viewer)?, state.reactions.get(&id));
    let (name, kind, others) = match verb {
        Verb::Like => ("likes", Kind::Like, all.map(|it| it.likes.len())),
        _ => ("shares", Kind::Boost, all.map(|it| it.boosts.len())),
    };
    let total = others.unwrap_or(0) + usize::from(state.has(kind, &status.uri));
    let id = format!("{}/{name}", status.uri);
    Some(json!({ "id": id, "type": "Collection", "totalItems": total }))
}

fn readable<'a>(state: &'a State, id: u64, viewer: Viewer<'_>) -> Option<Status<'a>> {
    state.status_by_id(id).filter(|it| it.is_own && may_see(state, it, viewer))
}

/// Only replies that anyone may read, because one copy of a post goes to all of its readers.
fn listed<'a>(state: &'a State, status: &Status<'_>) -> Vec<Status<'a>> {
    let mut all = state.replies(&status.uri);
    all.retain(|it| it.post.visibility.is_open() && !state.blocks(&it.author));
    all.sort_by_key(|it| it.id);
    all
}

fn page(status: &Status<'_>, listed: &[Status<'_>], after: u64) -> Value {
    let collection = format!("{}/replies", status.uri);
    let rest = &listed[listed.partition_point(|it| it.id <= after)..];
    let (shown, later) = rest.split_at(rest.len().min(PAGE_REPLIES));
    json!({
        "id": format!("{collection}/{after}"),
        "type": "CollectionPage",
        "partOf": collection,
        "next": later.first().and(shown.last()).map(|last| format!("{collection}/{}", last.id)),
        "items": Value::from_iter(shown.iter().map(|it| it.uri.as_str())),
    })
}
