//! Plans and folds of whole exchanges.

mod parsing;
mod reading;
mod relays;
mod threads;

use crate::delivery::{self, Outcome};
use crate::inbox::Rejection;
use crate::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use crate::*;
use serde_json::{Value, json};

const NOW: u64 = 1_700_000_000_000;
const ANA: &str = "https://social.a.test/users/ana";
const BO: &str = "https://b.test/bo";
const CY: &str = "https://b.test/cy";
const NOTE: &str = "https://b.test/1";

fn actor(id: &str) -> Actor {
    let endpoints = json!({ "sharedInbox": "https://b.test/inbox" });
    let object = json!({ "id": id, "type": "Person", "inbox": id, "endpoints": endpoints });
    parse::actor(&object, NOW).unwrap()
}

fn commit(state: &mut State, changes: Vec<Change>) -> usize {
    let count = changes.len();
    state.apply(Commit { at_ms: NOW, changes });
    assert_eq!(serde_json::from_str::<State>(&json!(state).to_string()).unwrap(), *state);
    count
}

fn write(state: &mut State, edit: &Edit) -> Result<usize, Refusal> {
    edit::plan(state, edit, NOW).map(|changes| commit(state, changes))
}

fn receive(state: &mut State, from: &str, kind: &str, object: &Value) -> Result<usize, Rejection> {
    let value =
        json!({ "id": format!("{from}/{kind}"), "type": kind, "actor": from, "object": object });
    let (activity, sender) = (parse::activity(&value).unwrap(), actor(from));
    let changes = match activity.body {
        parse::Body::Post { object, is_new } => {
            inbox::post(state, &sender, &parse::note(object, &sender, NOW).unwrap(), is_new, NOW)
        }
        _ => inbox::plan(state, &sender, &activity, NOW),
    };
    changes.map(|changes| commit(state, changes))
}

/// Attempts every due task, and returns the type and target of what was sent.
fn deliver(state: &mut State, outcome: Outcome, now_ms: u64) -> Vec<String> {
    let (mut sent, mut changes) = (Vec::new(), Vec::new());
    for (target, cursor) in state.deliveries.due(now_ms) {
        for task in &cursor.tasks {
            let activity = render::task(state, *task, target, "", now_ms);
            sent.extend(activity.map(|it| [it["type"].as_str().unwrap(), target.url()].join(" ")));
            changes.push(Change::Progress(cursor.progress(target.clone(), *task, outcome, now_ms)));
        }
    }
    commit(state, changes);
    sent
}

/// Ana and Bo follow each other.
fn account() -> State {
    let (name, domain, origin) = ("ana".into(), "a.test".into(), "https://social.a.test".into());
    let mut state = State::new(Address { name, domain, origin });
    receive(&mut state, BO, "Follow", &json!(ANA)).unwrap();
    write(&mut state, &Edit::put(BO, Item::Follow(Follow::default()), NOW)).unwrap();
    assert_eq!(sent(&mut state), ["Accept https://b.test/bo", "Follow https://b.test/bo"]);
    state
}

fn sent(state: &mut State) -> Vec<String> {
    deliver(state, Outcome::Finished, NOW)
}

fn post(visibility: Visibility, change: impl FnOnce(&mut Post)) -> Edit {
    let mut post = Post { text: "Hello".into(), visibility, ..Post::default() };
    change(&mut post);
    Edit::put("1", Item::Post(Box::new(post)), NOW)
}

fn note(id: &str, author: &str, to: &str) -> Value {
    json!({ "id": id, "type": "Note", "attributedTo": author, "to": to, "content": "first" })
}

#[test]
fn each_visibility_reaches_exactly_its_audience() {
    use Visibility::{Direct, Followers, Public, Unlisted};
    let [mentioned, follower, other] = [CY, BO, "https://c.test/di"].map(Viewer::Actor);
    for (visibility, readers) in [(Public, 5), (Unlisted, 5), (Followers, 3), (Direct, 2)] {
        let (mut state, mention) = (account(), Mention { actor: CY.into(), handle: "cy".into() });
        write(&mut state, &post(visibility, |post| post.mentions.push(mention))).unwrap();
        let viewers = [Viewer::Owner, mentioned, follower, other, Viewer::Anonymous];
        for (index, viewer) in viewers.into_iter().enumerate() {
            let outbox = render::outbox_page(&state, viewer, u64::MAX, NOW).to_string();
            assert_eq!(outbox.contains("Hello"), index < readers, "{visibility:?} {viewer:?}");
        }
        let rendered = render::note(&state, 1, Viewer::Owner, NOW).unwrap();
        let parsed = parse::note(&rendered, &state.own_actor(), NOW).unwrap();
        assert_eq!(parsed.note.post.visibility, visibility);
        let all = ["Create https://b.test/cy", "Create https://b.test/inbox"];
        assert_eq!(sent(&mut state), all[..if visibility == Direct { 1 } else { 2 }]);
        let boosted = receive(&mut state, CY, "Announce", &rendered["id"]).unwrap();
        assert_eq!(boosted > 0, visibility.is_open());
    }
}

#[test]
fn a_deleted_post_is_neither_sent_nor_revived() {
    let (mut state, hello) = (account(), post(Visibility::Public, |_| ()));
    let before = state.charged_bytes();
    write(&mut state, &hello).unwrap();
    assert_eq!(write(&mut state, &hello), Ok(0));
    write(&mut state, &Edit::delete(Kind::Post, "1", NOW)).unwrap();
    assert_eq!(sent(&mut state), ["Delete https://b.test/inbox"]);
    assert_eq!(write(&mut state, &hello), Err(Refusal::Invalid("the post was deleted")));
    assert_eq!(state.charged_bytes(), before);
}

#[test]
fn backoff_grows_to_six_hours_honours_retry_after_and_ends_after_a_week() {
    let (mut state, mut times) = (account(), vec![NOW]);
    write(&mut state, &post(Visibility::Public, |_| ())).unwrap();
    deliver(&mut state, Outcome::Failed(HOUR_MS), NOW);
    while let Some(due) = delivery::next_due_ms(&state) {
        assert_eq!(state.deliveries.due(due - 1).count(), 0);
        deliver(&mut state, Outcome::Failed(0), due);
        times.push(due);
    }
    let waits: Vec<_> = times.windows(2).map(|pair| (pair[1] - pair[0]) / MINUTE_MS).collect();
    assert_eq!(waits[..11], [60, 2, 4, 8, 16, 32, 64, 128, 256, 360, 360]);
    assert_eq!((times.last().unwrap() - NOW) / DAY_MS, 7);
    assert_eq!(state.deliveries, delivery::Deliveries::default());
}

#[test]
fn only_the_author_changes_a_post_and_late_copies_are_ignored() {
    let (mut state, first) = (account(), note(NOTE, BO, ANA));
    let mut second = first.clone();
    (second["content"], second["updated"]) = (json!("second"), json!(time::format(NOW)));
    receive(&mut state, BO, "Create", &first).unwrap();
    receive(&mut state, BO, "Update", &second).unwrap();
    second["attributedTo"] = json!(CY);
    let ignored = [
        (BO, "Create", &first),
        (BO, "Update", &first),
        (CY, "Update", &second),
        (CY, "Delete", &first),
    ];
    for (from, kind, object) in ignored {
        assert_eq!(receive(&mut state, from, kind, object), Ok(0), "{from} {kind}");
    }
    assert_eq!(state.status(NOTE).unwrap().post.html, "second");
    receive(&mut state, BO, "Delete", &first).unwrap();
    assert_eq!(receive(&mut state, BO, "Create", &first), Ok(0));
    assert!(!json!(state).to_string().contains("second"));
    assert_eq!(parse::note(&note("https://c.test/1", BO, ANA), &actor(BO), NOW), None);
}

#[test]
fn strangers_are_limited_and_only_their_messages_outlast_the_feed() {
    let mut state = account();
    assert_eq!(receive(&mut state, CY, "Create", &note(NOTE, CY, render::PUBLIC)), Ok(0));
    for index in 0..=limits::STRANGER_MENTIONS_MAX {
        let outcome = receive(&mut state, CY, "Create", &note(&format!("{CY}/{index}"), CY, ANA));
        assert_eq!(outcome == Err(Rejection::Excess), index == limits::STRANGER_MENTIONS_MAX);
    }
    receive(&mut state, BO, "Create", &note(NOTE, BO, ANA)).unwrap();
    state.expire(NOW + 31 * DAY_MS);
    assert_eq!(state.feed.note_ids.len(), limits::STRANGER_MENTIONS_MAX + 1);
    let kept = Vec::from_iter(state.live(Kind::Received).map(|(uri, _)| uri.to_owned()));
    for uri in kept.iter().filter(|uri| *uri != NOTE) {
        write(&mut state, &Edit::delete(Kind::Received, uri, NOW)).unwrap();
    }
    state.expire(NOW + 31 * DAY_MS);
    assert_eq!(state.feed.note_ids.keys().collect::<Vec<_>>(), [NOTE]);
    assert!(state.feed.actor(CY).is_none() && state.feed.actor(BO).is_some());
}

#[test]
fn a_voter_counts_once_and_learns_the_result() {
    let mut state = account();
    let options = ["a", "b"].map(|title| PollOption { title: title.into(), votes: 0 }).into();
    let poll = Poll { options, ends_ms: Some(NOW + 1), ..Poll::default() };
    write(
        &mut state,
        &Edit { announce: false, ..post(Visibility::Public, |it| it.poll = Some(poll)) },
    )
    .unwrap();
    for name in ["b", "b", "a"] {
        let mut vote = json!({ "id": NOTE, "type": "Note", "attributedTo": CY, "name": name });
        vote["inReplyTo"] = json!(state.address.post(1));
        receive(&mut state, CY, "Create", &vote).unwrap();
    }
    let poll = state.poll(&state.status_by_id(1).unwrap()).unwrap();
    assert_eq!((poll.voters, poll.options[0].votes, poll.options[1].votes), (1, 0, 1));
    let changes = delivery::close_polls(&state, NOW + 1);
    commit(&mut state, changes);
    assert_eq!(sent(&mut state), ["Update https://b.test/cy", "Update https://b.test/inbox"]);
    assert_eq!(delivery::next_due_ms(&state), None);
}

#[test]
fn a_block_ends_follows_in_both_directions() {
    for (key, item) in
        [(BO, Item::Block(Mark::default())), ("test", Item::DomainBlock(Mark::default()))]
    {
        let mut state = account();
        write(&mut state, &Edit::put(key, item, NOW)).unwrap();
        assert_eq!(sent(&mut state)[..2], ["Undo https://b.test/bo", "Reject https://b.test/bo"]);
        assert_eq!((state.count(Kind::Follow), state.follower_count()), (0, 0));
        assert_eq!(receive(&mut state, BO, "Follow", &json!(ANA)), Err(Rejection::Blocked));
    }
}

#[test]
fn a_move_needs_the_alias() {
    let (mut state, mut target) = (account(), actor(CY));
    assert_eq!(inbox::moved(&state, BO, &target, NOW), []);
    target.profile.also_known_as.push(BO.into());
    let changes = inbox::moved(&state, BO, &target, NOW);
    commit(&mut state, changes);
    assert_eq!(sent(&mut state), ["Undo https://b.test/bo", "Follow https://b.test/cy"]);
}
