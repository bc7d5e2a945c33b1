//! Fediverse input: a line of JSON for each activity, signature headers, or the text of a post.

use rhizome_activity::parse::{self, Body};
use rhizome_activity::signature::Request;
use rhizome_activity::{Actor, Address, Commit, Edit, Follow, Item, Poll, PollOption, Post};
use rhizome_activity::{State, Visibility, edit, html, inbox, render};
use serde_json::Value;

const NOW_MS: u64 = 1_700_000_000_000;
const ORIGIN: &str = "https://a.test";

/// Returns the number of valid signatures, actors, and activities that changed the account.
pub fn run(bytes: &[u8]) -> u32 {
    std::hint::black_box((rhizome_mastodon::is_request(bytes), rhizome_posting::is_input(bytes)));
    let Ok(text) = std::str::from_utf8(bytes) else { return 0 };
    assert!(!html::from_text(text, &[]).contains("<script"));
    let fields = text.lines().filter_map(|line| line.split_once(": "));
    let headers = fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let request =
        Request { method: "POST", origin: ORIGIN, target: "/?a", headers, body: Some(b"") };
    let (mut passed, mut state) = (u32::from(request.claim(NOW_MS).is_ok()), account());
    let post = state.post(1).cloned();
    for value in text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        passed +=
            u32::from(parse::actor(&value, NOW_MS).is_some() || parse::webfinger(&value).is_some());
        passed += u32::from(receive(&mut state, &value).is_some());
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

fn receive(state: &mut State, value: &Value) -> Option<()> {
    let activity = parse::activity(value)?;
    let sender = Actor { id: activity.actor.to_owned(), ..Actor::default() };
    let changes = match activity.body {
        Body::Post { object, is_new } => {
            inbox::post(state, &sender, &parse::note(object, &sender, NOW_MS)?, is_new, NOW_MS)
        }
        _ => inbox::plan(state, &sender, &activity, NOW_MS),
    };
    state.apply(Commit { at_ms: NOW_MS, changes: changes.ok().filter(|it| !it.is_empty())? });
    Some(())
}
