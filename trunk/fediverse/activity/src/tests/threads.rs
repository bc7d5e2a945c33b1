//! Walks of scripted threads, and the counts of refreshed posts.

use super::*;
use crate::delivery::Task;
use crate::limits::{THREAD_ANCESTORS_MAX, THREAD_PAGES_MAX, THREAD_REPLIES_MAX};
use crate::render::PUBLIC;
use crate::thread::Walk;

fn url(number: usize) -> String {
    format!("https://b.test/{number}")
}

fn number(url: &str) -> usize {
    url.rsplit('/').next().unwrap().parse().unwrap()
}

fn status(id: &str, parent: Option<&str>, replies: Value) -> Value {
    let mut status = note(id, BO, PUBLIC);
    (status["inReplyTo"], status["replies"]) = (json!(parent), replies);
    status
}

fn store(state: &mut State, object: &Value, now_ms: u64) -> usize {
    let author = actor(parse::author(object).unwrap());
    let note = parse::note(object, &author, now_ms).unwrap().note;
    let changes = inbox::fetched(state, &Task::FetchPost(0), &author, &note, now_ms);
    commit(state, changes)
}

/// Walks the thread of `root`, and returns the requested URLs.
fn walk(state: &mut State, root: &str, serve: impl Fn(&str) -> Value) -> Vec<String> {
    if state.status(root).is_none() {
        store(state, &serve(root), NOW);
    }
    let (mut walk, mut requested) = (Walk::new(state, root), Vec::new());
    while let Some(request) = walk.next_request() {
        let object = request.embedded().cloned().unwrap_or_else(|| {
            requested.push(request.url().to_owned());
            serve(request.url())
        });
        if request.is_page() {
            walk.page(state, &request, &object);
            continue;
        }
        let incoming = parse::note(&object, &actor(parse::author(&object).unwrap()), NOW).unwrap();
        if walk.post(state, &request, &object, &incoming) {
            store(state, &object, NOW);
        }
    }
    requested
}

#[test]
fn a_thread_without_a_beginning_or_end_stops_at_its_bounds() {
    let mut state = account();
    let requested = walk(&mut state, &url(500), |id| {
        let (parent, reply) = (url(number(id) - 1), url(number(id) + 1));
        status(id, Some(&parent), json!({ "items": [reply] }))
    });
    let bound = 1 + THREAD_ANCESTORS_MAX + THREAD_REPLIES_MAX;
    assert_eq!((requested.len(), state.feed.notes.len()), (bound, bound));
}

#[test]
fn endless_and_circular_pages_stop() {
    for (step, pages) in [(1, THREAD_PAGES_MAX), (0, 1)] {
        let requested = walk(&mut account(), NOTE, |id| match number(id) {
            1 => status(id, None, json!(url(2))),
            page => json!({ "type": "CollectionPage", "items": [], "next": url(page + step) }),
        });
        assert_eq!(requested.len(), 1 + pages);
    }
}

#[test]
fn a_circular_thread_is_fetched_once() {
    let requested = walk(&mut account(), NOTE, |id| {
        let all = json!({ "orderedItems": [url(0), url(1), url(2)] });
        status(id, Some(&url((number(id) + 1) % 3)), all)
    });
    assert_eq!(requested.len(), 3);
}

#[test]
fn a_collection_adds_only_readable_replies_in_their_authors_words() {
    let (mut state, foreign) = (account(), "https://c.test/6");
    let mut forged = note(foreign, "https://c.test/di", PUBLIC);
    (forged["inReplyTo"], forged["content"]) = (json!(NOTE), json!("forged"));
    let items = json!([status(&url(2), Some(NOTE), Value::Null), url(3), url(4), url(5), forged]);
    let requested = walk(&mut state, NOTE, |id| {
        let mut served = status(id, Some(NOTE), Value::Null);
        match number(id) {
            1 => served["replies"]["first"] = json!({ "items": items, "next": "https://c.test/9" }),
            3 => served["inReplyTo"] = Value::Null,
            4 => served["to"] = json!(CY),
            5 => served["to"] = json!(ANA),
            _ => served["attributedTo"] = forged["attributedTo"].clone(),
        }
        served
    });
    assert_eq!(requested, [NOTE, &url(3), &url(4), &url(5), foreign]);
    let replies: Vec<_> = state.replies(NOTE).into_iter().map(|it| it.uri).collect();
    assert_eq!(replies, [&url(2), &url(5), foreign]);
    assert!(!json!(state).to_string().contains("forged") && state.status(&url(3)).is_none());
}

#[test]
fn an_own_thread_continues_at_its_received_replies() {
    let mut state = account();
    write(&mut state, &post(Visibility::Public, |_| ())).unwrap();
    let own = state.address.post(1);
    let serve = |id: &str| match number(id) {
        1 => status(id, Some(&own), json!([url(2), own])),
        _ => status(id, Some(NOTE), json!({ "id": url(3), "totalItems": 0 })),
    };
    receive(&mut state, BO, "Create", &serve(NOTE)).unwrap();
    assert_eq!(walk(&mut state, &own, serve), [url(1), url(2)]);
}

#[test]
fn a_direct_post_causes_no_request() {
    let mut state = account();
    receive(&mut state, BO, "Create", &note(NOTE, BO, ANA)).unwrap();
    assert!(Walk::new(&state, NOTE).next_request().is_none());
    assert_eq!(inbox::gone(&state, NOTE, NOW), []);
}

#[test]
fn the_owners_vote_and_like_count_once() {
    let poll = |votes: u64, likes: u64| {
        let mut poll = status(NOTE, None, json!({ "totalItems": 3 }));
        let option = |name, votes| json!({ "name": name, "replies": { "totalItems": votes } });
        poll["oneOf"] = json!([option("a", votes), option("b", 0)]);
        (poll["likes"], poll["shares"]) =
            (json!({ "totalItems": likes }), json!({ "totalItems": 7 }));
        poll
    };
    let shown = |state: &State| {
        let status = state.status(NOTE).unwrap();
        let (poll, counts) = (state.poll(&status).unwrap(), state.counts(&status));
        [poll.options[0].votes, poll.voters, counts.likes, counts.boosts, counts.replies]
    };
    let mut state = account();
    store(&mut state, &poll(5, 40), NOW - 1);
    assert_eq!(shown(&state), [5, 5, 40, 7, 3]);
    let vote = Item::Vote(Vote { created_ms: NOW, choices: vec![0] });
    for item in [vote, Item::Like(Mark { created_ms: NOW, author: None })] {
        write(&mut state, &Edit::put(NOTE, item, NOW)).unwrap();
    }
    assert_eq!(store(&mut state, &poll(5, 40), NOW + 1), 0);
    assert_eq!(shown(&state), [6, 6, 41, 7, 3]);
    store(&mut state, &poll(100, 41), NOW + 2);
    assert_eq!(shown(&state), [100, 100, 41, 7, 3]);
}

#[test]
fn new_counts_do_not_rewrite_the_pods_copy() {
    let (mut state, mut mention) = (account(), note(NOTE, BO, ANA));
    receive(&mut state, BO, "Create", &mention).unwrap();
    let revision = state.revision;
    mention["likes"] = json!({ "totalItems": 2 });
    store(&mut state, &mention, NOW);
    assert_eq!((state.revision, state.counts(&state.status(NOTE).unwrap()).likes), (revision, 2));
}
