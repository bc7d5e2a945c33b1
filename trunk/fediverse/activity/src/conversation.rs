//! Groups an account's direct posts into conversations: one for each thread and set of accounts.

use crate::{State, Status, Visibility, actor_number};
use std::collections::{BTreeMap, BTreeSet};

/// The direct posts of one thread among the same accounts.
#[derive(Clone, Debug)]
pub struct Conversation<'a> {
    /// Derived from the thread's first post and the participants.
    pub id: u64,
    /// The actor ids of the other accounts.
    pub participants: BTreeSet<String>,
    /// The newest post.
    pub last: Status<'a>,
}

/// The conversations, by the id of their newest post. Posts of blocked accounts, and of accounts
/// that are muted with their notifications, do not count.
#[must_use]
pub fn all(state: &State) -> BTreeMap<u64, Conversation<'_>> {
    let own = state.address.actor();
    let is_direct =
        |id: &&u64| state.post(**id).is_some_and(|it| it.visibility == Visibility::Direct);
    let sent = state.own.keys().filter(is_direct);
    let received = state.feed.notes.iter().filter(|(_, note)| {
        note.post.visibility == Visibility::Direct && !state.silences(&note.author)
    });
    let ids: BTreeSet<u64> = sent.chain(received.map(|(id, _)| id)).copied().collect();
    let (mut roots, mut by_id) = (BTreeMap::new(), BTreeMap::<u64, Vec<_>>::new());
    for last in ids.into_iter().filter_map(|id| state.status_by_id(id)) {
        let mentioned = last.post.mentions.iter().map(|it| &it.actor);
        let participants: BTreeSet<_> =
            mentioned.chain([&last.author]).filter(|it| **it != own).cloned().collect();
        let start = root(state, &last, &mut roots);
        let id = actor_number(&participants.iter().fold(start, |all, one| all + " " + one));
        by_id.entry(id).or_default().push(Conversation { id, participants, last });
    }
    by_id.into_values().filter_map(|all| newest(state, all)).map(|it| (it.last.id, it)).collect()
}

/// The last unanswered post to arrive. Restored and fetched posts arrive after their replies.
fn newest<'a>(state: &State, all: Vec<Conversation<'a>>) -> Option<Conversation<'a>> {
    let parents = all.iter().filter_map(|it| state.status(it.last.post.in_reply_to.as_ref()?));
    let answered: BTreeSet<u64> = parents.map(|parent| parent.id).collect();
    all.into_iter().max_by_key(|it| (!answered.contains(&it.last.id), it.last.id))
}

/// The URI at which a post's thread starts, which may be that of a missing post. `known` has the
/// earlier results, so that each post is visited once.
fn root(state: &State, status: &Status<'_>, known: &mut BTreeMap<u64, String>) -> String {
    let (mut path, mut current) = (BTreeSet::new(), status.clone());
    let root = loop {
        if let Some(root) = known.get(&current.id) {
            break root.clone();
        }
        let is_new = path.insert(current.id);
        let Some(uri) = current.post.in_reply_to.as_ref().filter(|_| is_new) else {
            break current.uri;
        };
        match state.status(uri) {
            Some(parent) => current = parent,
            None => break uri.clone(),
        }
    };
    known.extend(path.into_iter().map(|id| (id, root.clone())));
    root
}
