//! The local, federated and hashtag timelines. They show only public posts.

use super::paging::page_at;
use super::reader::Reader;
use crate::local::Local;
use crate::params::Params;
use crate::reply::{Failure, Reply};
use axum::http::request::Parts;
use rhizome_activity::{Address, Note, State, Visibility, hashtag, network};
use rhizome_node::Node;
use rhizome_social::host::{self, Account};
use serde_json::{Value, json};
use std::sync::Arc;

/// Each hashtag of a request is compared with every indexed post, and the request needs no token.
const TAGS_MAX: usize = 32;

struct Selection {
    only_media: bool,
    /// Folded hashtags. `any` is empty unless this is a hashtag's timeline.
    any: Vec<String>,
    all: Vec<String>,
    none: Vec<String>,
}

impl Selection {
    fn new(params: &Params, tag: Option<&str>) -> Result<Self, Failure> {
        let folded = |name| Vec::from_iter(params.list(name).into_iter().map(hashtag::fold));
        let mut any = folded("any");
        any.extend(tag.map(|it| hashtag::fold(&decode(it))));
        let (all, none) = (folded("all"), folded("none"));
        if any.len() + all.len() + none.len() > TAGS_MAX {
            return Err(Failure::invalid("A timeline can combine at most 32 hashtags"));
        }
        Ok(Self { only_media: params.is_set("only_media"), any, all, none })
    }

    /// As in Mastodon, replies to other accounts appear only in the timelines of their hashtags.
    fn accepts(&self, has_media: bool, is_reply: bool, tags: &[String]) -> bool {
        let has = |tag| tags.contains(tag);
        (has_media || !self.only_media)
            && if self.any.is_empty() { !is_reply } else { self.any.iter().any(has) }
            && self.all.iter().all(has)
            && !self.none.iter().any(has)
    }

    fn accepts_note(&self, state: &State, note: &Note) -> bool {
        let is_foreign = |uri: &String| state.status(uri).is_none_or(|it| it.author != note.author);
        let is_reply = note.post.in_reply_to.as_ref().is_some_and(is_foreign);
        let tags: Vec<_> = note.post.tags.iter().map(|it| hashtag::fold(it)).collect();
        note.post.visibility == Visibility::Public
            && self.accepts(!note.post.media.is_empty(), is_reply, &tags)
    }
}

/// The domain's posts, and those that have reached `viewer`. Without a viewer, only the former.
pub(super) async fn public(
    (node, domain): (&Node, &str),
    viewer: Option<&Account>,
    parts: &Parts,
    tag: Option<&str>,
) -> Reply {
    let (local, params) = (Local::of(node, domain).await?, Params::from_query(parts));
    let (origin, selection) = (host::origin(node, domain), Selection::new(&params, tag)?);
    let state = match viewer {
        Some(account) => account.state()?,
        None => Arc::new(State::new(Address { origin, domain: domain.into(), ..<_>::default() })),
    };
    let (reader, origin) = (Reader { state: &state, local: &local }, &state.address.origin);
    let wants_local = !params.is_set("remote");
    let mut posts = reader
        .local_posts(|_, it| wants_local && selection.accepts(it.has_media, it.is_reply, &it.tags));
    for (id, note) in state.feed.notes.iter().take_while(|_| !params.is_set("local")) {
        if selection.accepts_note(&state, note)
            && !network::is_same_origin(&note.uri, origin)
            && !host::is_blocked(node, &note.author)?
        {
            posts.insert(*id, None);
        }
    }
    let url = format!("{origin}{}", parts.uri.path());
    local.finish(page_at(&params, &url, &posts, |id, source| {
        reader.render(id, *source, |it| reader.is_wanted(it))
    }))
}

/// Describes the hashtag in a path segment.
pub(super) fn tag(origin: &str, segment: &str) -> Result<Value, Failure> {
    let name = hashtag::fold(&decode(segment));
    let is_valid = hashtag::name_at(&name) == Some(&name);
    is_valid.then(|| tag_entity(origin, &name)).ok_or_else(Failure::not_found)
}

pub(super) fn tag_entity(origin: &str, name: &str) -> Value {
    json!({ "name": name, "url": hashtag::url(origin, name), "history": [], "following": false })
}

fn decode(segment: &str) -> String {
    let query = format!("name={}", segment.replace('&', "%26"));
    Params::from_form(query.as_bytes()).text("name").to_owned()
}
