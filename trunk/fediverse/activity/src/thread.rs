//! Decides what to fetch for a thread: a post's missing ancestors, and its `replies` collections.
//!
//! Other servers choose every URL, so a thread can be endless or circular. A [`Walk`] requests no
//! URL twice, and stops at the bounds in [`crate::limits`].

use crate::limits::{THREAD_ANCESTORS_MAX, THREAD_PAGES_MAX, THREAD_REPLIES_MAX};
use crate::network::is_same_origin;
use crate::parse::{self, Incoming};
use crate::{Kind, State, Visibility};
use serde_json::Value;
use std::collections::{BTreeSet, VecDeque};

/// One traversal of a thread, breadth first. Responses may arrive in any order.
#[derive(Debug, Default)]
pub struct Walk {
    queue: VecDeque<Request>,
    /// The posts and pages that are known or requested.
    seen: BTreeSet<String>,
    ancestors: usize,
    replies: usize,
}

/// A document to fetch.
#[derive(Clone, Debug)]
pub struct Request {
    url: String,
    role: Role,
}

#[derive(Clone, Debug)]
enum Role {
    /// The post that the owner opened.
    Root,
    Ancestor,
    /// With the post, if its author's own collection embeds it.
    Reply(Option<Value>),
    Page(Collection),
}

/// The position in one post's `replies`.
#[derive(Clone, Debug)]
struct Collection {
    /// The post's author, who shares the origin of the post and of every page.
    author: String,
    pages: usize,
}

impl Request {
    /// The URL of a page, or the id of a post.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Whether the response goes to [`Walk::page`] rather than [`Walk::post`].
    #[must_use]
    pub fn is_page(&self) -> bool {
        matches!(self.role, Role::Page(_))
    }

    /// The post, if it needs no fetch.
    #[must_use]
    pub fn embedded(&self) -> Option<&Value> {
        if let Role::Reply(post) = &self.role { post.as_ref() } else { None }
    }
}

impl Walk {
    /// Starts at an own or received post. A direct post causes no request: its server would learn
    /// when the owner reads it.
    #[must_use]
    pub fn new(state: &State, uri: &str) -> Self {
        let mut walk = Self::default();
        let status = state.status(uri).filter(|it| it.post.visibility != Visibility::Direct);
        let Some(status) = status else { return walk };
        if status.is_own {
            walk.reply(state, &status.uri, None);
        } else {
            walk.seen.insert(status.uri.clone());
            walk.queue.push_back(Request { url: status.uri, role: Role::Root });
        }
        walk.ascend(state, status.post.in_reply_to.as_deref());
        walk
    }

    /// The next document to fetch. Responses can add more.
    pub fn next_request(&mut self) -> Option<Request> {
        // Pages are of no use once no further reply may be fetched.
        let is_full = self.replies >= THREAD_REPLIES_MAX;
        std::iter::from_fn(|| self.queue.pop_front()).find(|it| !(is_full && it.is_page()))
    }

    /// Takes a fetched post as JSON and parsed. Returns whether it belongs to the thread and may be
    /// stored.
    pub fn post(
        &mut self,
        state: &State,
        request: &Request,
        object: &Value,
        incoming: &Incoming,
    ) -> bool {
        let (note, parent) = (&incoming.note, incoming.note.post.in_reply_to.as_deref());
        let belongs = match request.role {
            Role::Root => note.uri == request.url,
            _ if note.uri != request.url && !self.seen.insert(note.uri.clone()) => false,
            Role::Ancestor => is_readable(state, incoming),
            Role::Reply(_) => {
                parent.is_some_and(|it| self.seen.contains(it))
                    && is_readable(state, incoming)
                    && incoming.choice.is_none()
                    && !state.blocks(&note.author)
            }
            Role::Page(_) => false,
        };
        if belongs && matches!(request.role, Role::Ancestor) {
            self.ascend(state, parent);
        } else if belongs {
            let collection = Collection { author: note.author.clone(), pages: 0 };
            self.follow(state, collection, &object["replies"]);
        }
        belongs
    }

    /// Takes a fetched collection or page.
    pub fn page(&mut self, state: &State, request: &Request, object: &Value) {
        if let Role::Page(collection) = &request.role
            && let Some(page) = parse::collection(object)
        {
            self.read(state, collection.clone(), page);
        }
    }

    /// Passes the known ancestors, and requests the first missing one.
    fn ascend<'a>(&mut self, state: &'a State, mut parent: Option<&'a str>) {
        while let Some(uri) = parent.filter(|uri| self.seen.insert((*uri).to_owned())) {
            let Some(known) = state.status(uri) else {
                if self.ancestors < THREAD_ANCESTORS_MAX && is_fetchable(state, uri) {
                    self.ancestors += 1;
                    self.queue.push_front(Request { url: uri.to_owned(), role: Role::Ancestor });
                }
                return;
            };
            parent = known.post.in_reply_to.as_deref();
        }
    }

    /// Continues a collection with an embedded or linked page.
    fn follow(&mut self, state: &State, collection: Collection, next: &Value) {
        if collection.pages >= THREAD_PAGES_MAX || self.replies >= THREAD_REPLIES_MAX {
            return;
        }
        if let Some(page) = parse::collection(next) {
            self.read(state, collection, page);
        } else if let Some(url) = parse::id(next)
            && is_same_origin(url, &collection.author)
            && self.seen.insert(url.to_owned())
        {
            self.queue.push_back(Request { url: url.to_owned(), role: Role::Page(collection) });
        }
    }

    fn read(&mut self, state: &State, mut collection: Collection, page: parse::Page<'_>) {
        for item in page.items.iter().take(THREAD_REPLIES_MAX) {
            // As in an inbox, only an author vouches for a post's content.
            let is_own =
                parse::author(item) == Some(&collection.author) && item["content"].is_string();
            if let Some(uri) = parse::id(item) {
                self.reply(state, uri, is_own.then_some(item));
            }
        }
        collection.pages += 1;
        if let Some(next) = page.next {
            self.follow(state, collection, next);
        }
    }

    /// Requests a reply. The account has received the replies to an own post, so those come next.
    fn reply(&mut self, state: &State, uri: &str, mut embedded: Option<&Value>) {
        let mut stack = vec![uri.to_owned()];
        while let Some(url) = stack.pop().filter(|_| self.replies < THREAD_REPLIES_MAX) {
            let (known, embedded) = (state.status(&url), embedded.take());
            let is_direct =
                known.as_ref().is_some_and(|it| it.post.visibility == Visibility::Direct);
            if is_direct || !self.seen.insert(url.clone()) {
                continue;
            }
            if let Some(own) = known.filter(|it| it.is_own) {
                stack.extend(state.replies(&own.uri).into_iter().rev().map(|it| it.uri));
            } else if is_fetchable(state, &url) {
                self.replies += 1;
                self.queue.push_back(Request { url, role: Role::Reply(embedded.cloned()) });
            }
        }
    }
}

fn is_fetchable(state: &State, uri: &str) -> bool {
    state.own_post_id(uri).is_none() && !state.feed.is_deleted(uri) && !state.blocks(uri)
}

/// Whether the owner is in a post's audience. A faulty server also serves other posts.
fn is_readable(state: &State, incoming: &Incoming) -> bool {
    let (note, own) = (&incoming.note, state.address.actor());
    let is_follower = state.follow(&note.author).is_some_and(|follow| follow.accepted);
    note.post.visibility.is_open()
        || (note.post.visibility == Visibility::Followers && is_follower)
        || note.post.is_mentioning(&own)
        || incoming.audience.contains(&own)
        || state.has(Kind::Received, &note.uri)
}
