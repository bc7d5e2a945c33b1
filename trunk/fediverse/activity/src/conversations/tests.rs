//! Floods of messages against the bound for strangers.

use super::*;
use crate::{Commit, Follow, Mark, Mention, Post};

const NOW: u64 = 1_700_000_000_000;

fn message(domain: &str, number: usize, bytes: usize) -> Note {
    let (uri, author) = (format!("https://{domain}/{number}"), format!("https://{domain}/user"));
    let post = Post { html: "a".repeat(bytes), ..Post::default() };
    Note { url: uri.clone(), uri, author, post, ..Note::default() }
}

fn commit(state: &mut State, changes: impl IntoIterator<Item = Change>) -> usize {
    let changes = Vec::from_iter(changes);
    let count = changes.len();
    state.apply(Commit { at_ms: NOW, changes });
    count
}

/// Offers messages, and returns how many are kept.
fn flood(state: &mut State, domain: &str, count: usize, bytes: usize) -> usize {
    let mut allowance = Allowance::of(state, NOW);
    let kept = (0..count).filter_map(|number| allowance.keep(&message(domain, number, bytes)));
    let changes = Vec::from_iter(kept);
    commit(state, changes)
}

#[test]
fn strangers_share_a_bound_of_entries_and_one_domain_gets_a_part() {
    let mut state = State::default();
    let kept = ["a", "b", "c", "d", "e", "f"].map(|domain| flood(&mut state, domain, 2_001, 1));
    assert_eq!(kept, [2_000, 2_000, 2_000, 2_000, 2_000, 0]);
    let late = message("f", 0, 1);
    let mentions = vec![Mention { actor: late.author.clone(), handle: String::new() }];
    let reply = Item::Post(Box::new(Post { mentions, ..Post::default() }));
    for (key, item) in [(late.author.as_str(), Item::Follow(Follow::default())), ("1", reply)] {
        let mut state = state.clone();
        assert_eq!(keep(&state, &late, NOW), None);
        commit(&mut state, [Change::put(key, item, NOW)]);
        assert!(keep(&state, &late, NOW).is_some());
    }
}

#[test]
fn neither_large_messages_nor_edits_exceed_the_bound_of_bytes() {
    let mut state = State::default();
    assert_eq!(flood(&mut state, "a", 100, 1), 100);
    assert_eq!(flood(&mut state, "a", 100, 200_000), 20);
    assert!(keep(&state, &message("a", 0, 7), NOW).is_some());
    let kept = ["b", "c", "d", "e", "f"].map(|domain| flood(&mut state, domain, 30, 200_000));
    assert_eq!(kept, [20, 20, 20, 3, 0]);
}

#[test]
fn a_deleted_message_stays_deleted_and_frees_its_place_after_a_week() {
    let mut state = State::default();
    flood(&mut state, "a", 2_000, 1);
    let (first, next) = (message("a", 0, 1), message("a", 2_000, 1));
    commit(&mut state, [Change::delete(Kind::Received, &first.uri, NOW)]);
    assert_eq!((keep(&state, &next, NOW), unkept(&state).count()), (None, 0));
    assert!(keep(&state, &next, NOW + TOMBSTONE_MS).is_some());
    assert_eq!(keep(&state, &first, NOW + TOMBSTONE_MS), None);
}

#[test]
fn cached_messages_mentions_and_replies_belong_in_the_pod() {
    let mut state = State::default();
    let mut notes = ["direct", "mention", "reply", "other", "blocked"].map(|it| message(it, 0, 1));
    notes[1..4].iter_mut().for_each(|note| note.post.visibility = Visibility::Public);
    notes[1].post.mentions.push(Mention { actor: state.address.actor(), handle: String::new() });
    notes[2].post.in_reply_to = Some(state.address.post(1));
    commit(&mut state, notes.iter().map(|note| Change::Note(Box::new(note.clone()))));
    commit(&mut state, [Change::put(&notes[4].author, Item::Block(Mark::default()), NOW)]);
    assert!(unkept(&state).eq(&notes[..3]));
    let changes = Vec::from_iter(unkept(&state).filter_map(|note| keep(&state, note, NOW)));
    assert_eq!(commit(&mut state, changes), 3);
    state.expire(NOW + 31 * DAY_MS);
    assert!(state.feed.notes.values().eq(&notes[..3]));
}
