//! Fediverse input: a line of JSON for each activity or document, signature headers, host-meta, or
//! the text of a post. A fetch returns the line with that id.

use rhizome_activity::delivery::Task;
use rhizome_activity::inbox::{Origin, Relay};
use rhizome_activity::limits::{THREAD_ANCESTORS_MAX, THREAD_PAGES_MAX, THREAD_REPLIES_MAX};
use rhizome_activity::parse::{self, Body, Incoming};
use rhizome_activity::signature::Request;
use rhizome_activity::thread::Walk;
use rhizome_activity::{Actor, Address, Commit, Edit, Follow, Item, Poll, PollOption, Post};
use rhizome_activity::{State, Visibility, edit, html, inbox, render};
use serde_json::Value;

const NOW_MS: u64 = 1_700_000_000_000;
const ORIGIN: &str = "https://a.test";

/// The posts whose threads are walked.
const THREADS_MAX: usize = 3;

/// Returns the number of valid signatures, actors and host-meta documents, of activities that
/// changed the account, and of posts that threads added.
pub fn run(bytes: &[u8]) -> u32 {
    std::hint::black_box((rhizome_mastodon::is_request(bytes), rhizome_posting::is_input(bytes)));
    let Ok(text) = std::str::from_utf8(bytes) else { return 0 };
    assert!(!html::from_text(text, &[]).contains("<script"));
    let clean = html::sanitize(text);
    for tag in ["<script", "<div", "<h1", "<td"] {
        // An attribute's value may contain anything.
        assert!(!clean.split('"').next().is_some_and(|it| it.contains(tag)), "{clean}");
    }
    let fields = text.lines().filter_map(|line| line.split_once(": "));
    let headers = fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let request =
        Request { method: "POST", origin: ORIGIN, target: "/?a", headers, body: Some(b"") };
    let (mut passed, mut state) = (u32::from(request.claim(NOW_MS).is_ok()), account());
    let post = state.post(1).cloned();
    passed += u32::from(parse::host_meta(bytes, "acct:b@b.test").is_some());
    let values: Vec<Value> = text.lines().filter_map(|it| serde_json::from_str(it).ok()).collect();
    for value in &values {
        passed +=
            u32::from(parse::actor(value, NOW_MS).is_some() || parse::webfinger(value).is_some());
        passed += u32::from(receive(&mut state, value, &values).is_some());
    }
    let received = state.feed.notes.values().map(|note| note.uri.clone()).take(THREADS_MAX);
    let roots: Vec<_> = received.chain([state.address.post(1)]).collect();
    for root in roots {
        passed += walk(&mut state, &root, &values);
    }
    for status in state.feed.notes.keys().filter_map(|id| state.status_by_id(*id)) {
        std::hint::black_box((state.counts(&status), state.poll(&status)));
    }
    assert_eq!(state.post(1), post.as_ref(), "another server changed an own post");
    for (target, cursor) in state.deliveries.due(NOW_MS) {
        cursor.tasks.iter().for_each(|id| drop(render::task(&state, *id, target, "", NOW_MS)));
    }
    let snapshot = serde_json::to_vec(&state).expect("a state has a JSON form");
    assert_eq!(serde_json::from_slice(&snapshot).ok(), Some(state));
    passed
}

/// It has a poll, and follows `https://b.test/b`.
fn account() -> State {
    let mut state =
        State::new(Address { name: "a".into(), domain: "a.test".into(), origin: ORIGIN.into() });
    let options = ["x", "y"].map(|title| PollOption { title: title.into(), votes: 0 }).into();
    let poll = Some(Poll { options, ..Poll::default() });
    let post = Post { text: "?".into(), visibility: Visibility::Public, poll, ..Post::default() };
    for (key, item) in
        [("1", Item::Post(post.into())), ("https://b.test/b", Item::Follow(Follow::default()))]
    {
        let changes = edit::plan(&state, &Edit::put(key, item, NOW_MS), NOW_MS);
        state.apply(Commit { at_ms: NOW_MS, changes: changes.expect("the entries are valid") });
    }
    state
}

/// The signer is the activity's actor, unless a `signer` property names another.
fn receive(state: &mut State, value: &Value, served: &[Value]) -> Option<()> {
    let activity = parse::activity(value)?;
    let sender = actor(parse::id(&value["signer"]).unwrap_or(activity.actor));
    let changes = match (Relay::of(state, &sender.id, &activity), &activity.body) {
        (Some((relay, url)), _) if !relay.needs_origin(state, url) => return None,
        (Some((relay, url)), _) if value["down"] == true => Ok(vec![relay.postpone(state, url)?]),
        (Some((relay, url)), _) => relay.apply(state, url, &origin(served, url), NOW_MS),
        (None, Body::Post { object, is_new }) => {
            inbox::post(state, &sender, &parse::note(object, &sender, NOW_MS)?, *is_new, NOW_MS)
        }
        (None, _) => inbox::plan(state, &sender, &activity, NOW_MS),
    };
    state.apply(Commit { at_ms: NOW_MS, changes: changes.ok().filter(|it| !it.is_empty())? });
    Some(())
}

/// Returns the number of new posts.
fn walk(state: &mut State, root: &str, served: &[Value]) -> u32 {
    let (mut walk, mut added) = (Walk::new(state, root), 0);
    let mut left = THREAD_ANCESTORS_MAX + (1 + THREAD_REPLIES_MAX) * (1 + THREAD_PAGES_MAX);
    while let Some(request) = walk.next_request() {
        left = left.checked_sub(1).expect("a thread stays within its bounds");
        let Some(object) = request.embedded().or(find(served, request.url())) else { continue };
        if request.is_page() {
            walk.page(state, &request, object);
        } else if let Some((author, incoming)) = post(object)
            && walk.post(state, &request, object, &incoming)
        {
            let (task, note) = (Task::FetchPost(0), &incoming.note);
            added += u32::from(state.status(&note.uri).is_none());
            let changes = inbox::fetched(state, &task, &author, note, NOW_MS);
            state.apply(Commit { at_ms: NOW_MS, changes });
        }
    }
    added
}

fn origin(served: &[Value], url: &str) -> Origin {
    let Some(object) = find(served, url) else { return Origin::NotFound };
    match (post(object), parse::actor(object, NOW_MS)) {
        _ if parse::is_tombstone(object) => Origin::Gone,
        (Some(post), _) => Origin::Post(Box::new(post)),
        (None, Some(actor)) => Origin::Actor(Box::new(actor)),
        (None, None) => Origin::Unknown,
    }
}

fn find<'a>(served: &'a [Value], url: &str) -> Option<&'a Value> {
    served.iter().find(|object| object["id"] == url)
}

fn post(object: &Value) -> Option<(Actor, Incoming)> {
    let author = actor(parse::author(object)?);
    let incoming = parse::note(object, &author, NOW_MS)?;
    Some((author, incoming))
}

fn actor(id: &str) -> Actor {
    Actor { id: id.to_owned(), ..Actor::default() }
}
