//! Forwarded activities, groups, and the limit on strangers.

use super::*;
use crate::delivery::Task;
use crate::inbox::{Origin, Relay};
use crate::render::PUBLIC;

const DI: &str = "https://c.test/di";
const POST: &str = "https://c.test/1";
const REPLY: &str = "https://c.test/2";

fn served(object: &Value) -> Origin {
    let author = actor(parse::author(object).unwrap());
    let incoming = parse::note(object, &author, NOW).unwrap();
    Origin::Post(Box::new((author, incoming)))
}

fn by(actor: &str, kind: &str, object: &Value) -> Value {
    json!({ "id": format!("{actor}/{kind}"), "type": kind, "actor": actor, "object": object })
}

/// Handles an activity that `sender` relays. Returns whether the origin was asked.
fn relay(state: &mut State, sender: &str, value: &Value, origin: &Origin) -> bool {
    let (relay, url) = Relay::of(state, sender, &parse::activity(value).unwrap()).unwrap();
    let is_asked = relay.needs_origin(state, url);
    let origin = if is_asked { origin } else { &Origin::Unknown };
    let changes = relay.apply(state, url, origin, NOW).unwrap();
    commit(state, changes);
    is_asked
}

fn reply(parent: &str) -> Value {
    let mut reply = note(REPLY, DI, PUBLIC);
    reply["inReplyTo"] = json!(parent);
    reply
}

/// Bo is a group, and has announced Di's post.
fn member() -> State {
    let (mut state, post) = (account(), note(POST, DI, PUBLIC));
    commit(&mut state, vec![Change::Actor(Box::new(Actor { is_group: true, ..actor(BO) }))]);
    assert!(relay(&mut state, BO, &by(BO, "Announce", &by(DI, "Create", &post)), &served(&post)));
    state
}

#[test]
fn a_relayed_deletion_applies_only_if_the_origin_confirms_it() {
    let delete = by(DI, "Delete", &json!({ "id": POST, "type": "Tombstone" }));
    let moderated = by(CY, "Delete", &json!(POST));
    let forms = [by(BO, "Announce", &delete), by(BO, "Announce", &moderated), delete];
    for value in forms.into_iter().chain([by(BO, "Delete", &json!(POST))]) {
        let alive = served(&note(POST, DI, PUBLIC));
        let origins = [(Origin::Gone, 0), (Origin::NotFound, 0), (Origin::Unknown, 1), (alive, 1)];
        for (origin, left) in origins {
            let mut state = member();
            assert!(relay(&mut state, BO, &value, &origin));
            assert_eq!((state.feed.notes.len(), state.feed.home.len()), (left, left), "{value}");
        }
    }
}

#[test]
fn a_404_deletes_no_private_post_and_counts_for_no_stranger() {
    let (mut state, delete) = (member(), |uri| by(DI, "Delete", &json!(uri)));
    receive(&mut state, DI, "Create", &note(REPLY, DI, ANA)).unwrap();
    relay(&mut state, BO, &delete(REPLY), &Origin::NotFound);
    relay(&mut state, CY, &delete(POST), &Origin::NotFound);
    assert_eq!(state.feed.notes.len(), 2);
    relay(&mut state, CY, &delete(REPLY), &Origin::Gone);
    assert!(state.status(REPLY).is_none());
}

#[test]
fn a_relayed_edit_takes_its_text_from_the_origin() {
    let (mut forged, mut edited) = (note(POST, DI, PUBLIC), note(POST, DI, PUBLIC));
    (forged["content"], edited["content"]) = (json!("forged"), json!("second"));
    for value in [by(DI, "Update", &forged), by(BO, "Announce", &by(DI, "Update", &forged))] {
        let mut state = member();
        relay(&mut state, BO, &value, &served(&edited));
        let post = state.status(POST).unwrap().post;
        assert_eq!((post.html.as_str(), post.group.as_deref()), ("second", Some(BO)));
    }
}

#[test]
fn a_relayed_deletion_of_an_account_needs_a_410() {
    let (mut state, delete) = (member(), by(DI, "Delete", &json!(DI)));
    relay(&mut state, BO, &delete, &Origin::NotFound);
    assert!(state.status(POST).is_some());
    relay(&mut state, BO, &by(BO, "Announce", &delete), &Origin::Gone);
    assert!(state.status(POST).is_none());
}

#[test]
fn changes_to_unknown_and_own_posts_cause_no_request() {
    let mut state = member();
    write(&mut state, &post(Visibility::Public, |_| ())).unwrap();
    let (own, before) = (note(&state.address.post(1), ANA, PUBLIC), state.feed.clone());
    let unknown = ["Update", "Delete"].map(|kind| by(DI, kind, &reply(POST)));
    for value in unknown.into_iter().chain(["Create", "Delete"].map(|it| by(ANA, it, &own))) {
        assert!(!relay(&mut state, BO, &by(BO, "Announce", &value), &Origin::Gone), "{value}");
    }
    let unfollowed = by(CY, "Announce", &by(DI, "Create", &reply(POST)));
    assert!(!relay(&mut state, CY, &unfollowed, &served(&reply(POST))));
    assert_eq!(state.feed, before);
}

#[test]
fn a_reply_joins_its_thread_if_a_followed_account_relays_it() {
    let (create, origin) = (by(DI, "Create", &reply(POST)), served(&reply(POST)));
    let wrapped = by(BO, "Announce", &create);
    for (sender, value, replies) in [(BO, &create, 1), (BO, &wrapped, 1), (CY, &create, 0)] {
        let mut state = member();
        relay(&mut state, sender, value, &origin);
        assert_eq!((state.replies(POST).len(), state.feed.home.len()), (replies, 1));
    }
    let mut state = account();
    relay(&mut state, BO, &wrapped, &origin);
    assert!(matches!(state.deliveries.tasks().collect::<Vec<_>>()[..], [Task::FetchPost(_)]));
}

#[test]
fn private_and_blocked_replies_are_not_taken_from_a_relay() {
    let (mut state, mut private) = (member(), reply(POST));
    private["to"] = json!(BO);
    relay(&mut state, BO, &by(DI, "Create", &private), &served(&private));
    write(&mut state, &Edit::put(DI, Item::Block(Mark::default()), NOW)).unwrap();
    relay(&mut state, BO, &by(DI, "Create", &reply(POST)), &served(&reply(POST)));
    assert!(state.status(REPLY).is_none());
}

#[test]
fn a_group_post_appears_once_in_both_forms() {
    let mut state = member();
    assert_eq!(receive(&mut state, BO, "Announce", &note(POST, DI, PUBLIC)), Ok(0));
    assert_eq!(state.feed.home.len(), 1);
}

#[test]
fn only_a_followed_account_postpones_a_check() {
    let (state, delete) = (member(), by(DI, "Delete", &json!(POST)));
    let postpones = |sender| {
        let (relay, url) = Relay::of(&state, sender, &parse::activity(&delete).unwrap()).unwrap();
        relay.postpone(&state, url).is_some()
    };
    assert_eq!([BO, CY].map(postpones), [true, false]);
}

#[test]
fn votes_and_moderation_in_a_group_are_ignored() {
    let kinds = ["Like", "Dislike", "EmojiReact", "Lock", "Block", "Add", "Follow", "Announce"];
    for inner in kinds.map(|kind| by(DI, kind, &json!(POST))) {
        for value in [by(DI, "Undo", &inner), inner] {
            let wrapped = by(BO, "Announce", &value);
            let body = parse::activity(&wrapped).unwrap().body;
            assert!(matches!(body, parse::Body::Ignored), "{value}");
        }
    }
}

#[test]
fn followers_are_not_strangers() {
    let mut state = account();
    for index in 0..24 {
        let follower = format!("{DI}{index}");
        receive(&mut state, &follower, "Follow", &json!(ANA)).unwrap();
        let mention = note(&format!("{follower}/1"), &follower, ANA);
        receive(&mut state, &follower, "Create", &mention).unwrap();
    }
    receive(&mut state, DI, "Create", &note(POST, DI, ANA)).unwrap();
    assert_eq!(state.feed.notes.len(), 25);
}

#[test]
fn a_chat_message_is_a_direct_mention() {
    let (mut state, mut message) = (account(), note(POST, DI, ANA));
    message["type"] = json!("ChatMessage");
    receive(&mut state, DI, "Create", &message).unwrap();
    let post = state.status(POST).unwrap().post;
    assert_eq!((post.html.as_str(), post.visibility), ("first", Visibility::Direct));
    assert!(state.feed.notifications.values().any(|it| it.post.as_deref() == Some(POST)));
}
