//! Applies commits. Every node derives the same state and ids from the same log.

use super::State;
use crate::delivery::{Target, Task, Verb};
use crate::{Booster, Change, Commit, Entry, Item, Kind, Note, Post, Reaction, TimelineItem};
use crate::{Visibility, actor_number};
use std::collections::BTreeSet;

impl State {
    /// Applies the log's next commit.
    pub fn apply(&mut self, commit: Commit) {
        self.last_id = self.last_id.max(commit.at_ms << 16);
        commit.changes.into_iter().for_each(|change| self.change(change));
        self.feed.trim();
    }

    /// Drops the expired part of the feed. Runs only on the copy that becomes a snapshot.
    pub fn expire(&mut self, now_ms: u64) {
        let kinds = self.entries.keys().filter(|kind| **kind != Kind::Post);
        let kept = kinds.flat_map(|kind| self.live(*kind)).map(|(key, _)| key.to_owned()).collect();
        self.feed.expire(now_ms, kept);
        self.failures.expire(now_ms);
        let (own, notes) = (&self.own, &self.feed.notes);
        self.replies.retain(|_, ids| {
            ids.retain(|id| own.contains_key(id) || notes.contains_key(id));
            !ids.is_empty()
        });
    }

    fn change(&mut self, change: Change) {
        self.last_id += 2;
        let id = self.last_id;
        match change {
            Change::Put { kind, key, item, updated_ms } => self.put(kind, key, item, updated_ms),
            Change::Actor(actor) => {
                self.revive(&actor.id);
                self.feed.actors.insert(actor_number(&actor.id), *actor);
            }
            Change::ForgetActor(actor) => self.forget_actor(&actor),
            Change::Note(note) => self.store_note(*note),
            Change::ForgetNote(uri) => {
                if let Some(old) = self.feed.note_ids.remove(&uri) {
                    self.feed.notes.remove(&old);
                }
                self.unlist(&uri);
                self.feed.tombstones.insert(id, uri);
            }
            Change::Home(item) => {
                let note = self.feed.note_ids.get(&item.uri).filter(|_| item.booster.is_none());
                self.feed.home.insert(note.copied().unwrap_or(id), item);
            }
            Change::Notify(new) => {
                if !self.feed.notifications.values().any(|old| *old == new) {
                    self.feed.notifications.insert(id, new);
                }
            }
            Change::Dismiss(Some(id)) => drop(self.feed.notifications.remove(&id)),
            Change::Dismiss(None) => self.feed.notifications.clear(),
            Change::React { post, actor, reaction } => {
                let all = self.reactions.entry(post).or_default();
                match reaction {
                    Reaction::Like(activity) => drop(all.likes.insert(actor, activity)),
                    Reaction::Boost(activity) => drop(all.boosts.insert(actor, activity)),
                    Reaction::Vote(option) => all.votes.entry(actor).or_default().extend([option]),
                }
            }
            Change::Undo { actor, activity } => self.undo(&Booster { actor, activity }),
            Change::Schedule { task, followers, targets } => {
                self.schedule(task, followers, targets);
            }
            Change::Progress(progress) => self.deliveries.advance(&progress, &mut self.failures),
            Change::Lease(lease) => self.deliveries.lease = lease,
            Change::PollClosed(post) => self.open_polls.retain(|open, _| *open != post),
            Change::MediaBytes(by) => self.media_bytes = self.media_bytes.saturating_add_signed(by),
            Change::Moved(target) => self.moved_to = Some(target),
            Change::Returned => {
                self.moved_to = None;
                self.deliveries.cancel_moves();
            }
            Change::Closed => self.is_closed = true,
        }
    }

    fn put(&mut self, kind: Kind, key: String, item: Option<Item>, updated_ms: u64) {
        let old = self.entries.entry(kind).or_default().remove(&key);
        let old = old.and_then(|entry| Some((entry.id, entry.item?)));
        let id = match (&old, &item) {
            _ if kind == Kind::Post => key.parse().unwrap_or_default(),
            (Some((id, _)), _) => *id,
            (None, Some(Item::Boost(mark))) => self.backdated_id(mark.created_ms),
            (None, _) => self.last_id,
        };
        if let Some((_, old)) = &old {
            self.tally(old, -1);
            self.unindex(id, &key, old, item.as_ref());
        }
        if let Some(item) = &item {
            self.tally(item, 1);
            self.index(id, &key, item);
        }
        self.revision += 1;
        let entry = Entry { id, revision: self.revision, updated_ms, item };
        self.entries.entry(kind).or_default().insert(key, entry);
    }

    /// An unused id that sorts a restored boost among the posts of its time.
    fn backdated_id(&self, created_ms: u64) -> u64 {
        let is_free = |id: &u64| {
            !self.own.contains_key(id)
                && !self.feed.home.contains_key(id)
                && !self.feed.notes.contains_key(id)
        };
        (created_ms << 16..self.last_id).step_by(2).find(is_free).unwrap_or(self.last_id)
    }

    fn tally(&mut self, item: &Item, sign: isize) {
        let count = self.counts.entry(item.kind()).or_default();
        *count = count.saturating_add_signed(sign);
        let bytes = sign as i64 * item.bytes() as i64;
        self.entry_bytes = self.entry_bytes.saturating_add_signed(bytes);
        if matches!(item, Item::Follower(follower) if !follower.approved) {
            self.follow_requests = self.follow_requests.saturating_add_signed(sign);
        }
    }

    fn index(&mut self, id: u64, key: &str, item: &Item) {
        let listed = match item {
            Item::Post(post) => {
                self.index_reply(id, post);
                let end = post.poll.as_ref().and_then(|poll| poll.ends_ms);
                let end = end.filter(|end| *end > self.last_id >> 16);
                self.open_polls.extend(end.map(|end| (id, end)));
                TimelineItem { uri: self.address.post(id), booster: None }
            }
            Item::Boost(_) => {
                let booster = Booster { actor: self.address.actor(), activity: String::new() };
                TimelineItem { uri: key.to_owned(), booster: Some(booster) }
            }
            Item::Received(note) => return self.store_note((**note).clone()),
            _ => return,
        };
        self.own.insert(id, listed.clone());
        self.feed.home.insert(id, listed);
    }

    fn unindex(&mut self, id: u64, key: &str, old: &Item, new: Option<&Item>) {
        match (old, new) {
            (Item::Post(old), Some(Item::Post(new))) => {
                let polls = old.poll.as_ref().zip(new.poll.as_ref());
                if !polls.is_some_and(|(old, new)| old.has_options_of(new)) {
                    self.open_polls.remove(&id);
                    self.reactions.entry(id).and_modify(|all| all.votes.clear());
                }
            }
            (Item::Post(_), None) => {
                self.own.remove(&id);
                self.reactions.remove(&id);
                self.open_polls.remove(&id);
                self.unlist(&self.address.post(id));
            }
            (Item::Boost(_), None) => {
                self.own.remove(&id);
                self.feed.home.remove(&id);
            }
            (Item::Follow(_), None) => {
                let notes = &self.feed.notes;
                self.feed.home.retain(|id, item| match &item.booster {
                    Some(booster) => booster.actor != key,
                    None => notes.get(id).is_none_or(|note| {
                        note.author != key || note.post.visibility == Visibility::Direct
                    }),
                });
            }
            (Item::Follower(_), None) => {
                self.feed.notifications.retain(|_, it| it.actor != key || it.post.is_some());
            }
            _ => {}
        }
    }

    fn store_note(&mut self, note: Note) {
        let id = *self.feed.note_ids.entry(note.uri.clone()).or_insert(self.last_id);
        self.index_reply(id, &note.post);
        self.feed.notes.insert(id, note);
    }

    fn index_reply(&mut self, id: u64, post: &Post) {
        let Some(parent) = &post.in_reply_to else { return };
        let own = self.own_post_id(parent).map(|own| self.address.post(own));
        self.replies.entry(own.unwrap_or_else(|| parent.clone())).or_default().insert(id);
    }

    fn unlist(&mut self, uri: &str) {
        self.feed.home.retain(|_, item| item.uri != uri);
        self.feed.notifications.retain(|_, it| it.post.as_deref() != Some(uri));
    }

    fn forget_actor(&mut self, actor: &str) {
        let feed = &mut self.feed;
        feed.notes.retain(|_, note| note.author != actor);
        feed.note_ids.retain(|_, id| feed.notes.contains_key(id));
        feed.notifications.retain(|_, notification| notification.actor != actor);
        feed.home.retain(|_, item| item.booster.as_ref().is_none_or(|it| it.actor != actor));
        for reactions in self.reactions.values_mut() {
            reactions.likes.remove(actor);
            reactions.boosts.remove(actor);
        }
    }

    fn undo(&mut self, undone: &Booster) {
        let all = self.reactions.values_mut().flat_map(|all| [&mut all.likes, &mut all.boosts]);
        for by_actor in all.filter(|it| it.get(&undone.actor) == Some(&undone.activity)) {
            by_actor.remove(&undone.actor);
        }
        self.feed.home.retain(|_, item| item.booster.as_ref() != Some(undone));
        self.deliveries.cancel_boost(undone);
    }

    fn schedule(&mut self, task: Task, followers: bool, targets: Vec<Target>) {
        let is_new_follow = matches!(&task, Task::Respond { accepted: true, .. })
            || matches!(&task, Task::Do(action) if action.verb == Verb::Follow);
        targets.iter().filter(|_| is_new_follow).for_each(|target| self.revive(target.url()));
        let mut targets = self.recipients(followers, targets);
        targets.retain(|target| !self.failures.is_gone(target, self.last_id >> 16));
        self.deliveries.schedule(self.last_id, task, targets);
    }

    /// Delivers to an actor again although its inbox has answered 410.
    fn revive(&mut self, actor: &str) {
        let inbox = self.follower(actor).map(|follower| Target::Inbox(follower.inbox.clone()));
        for target in inbox.into_iter().chain([Target::Actor(actor.to_owned())]) {
            self.failures.revive(&target);
        }
    }

    fn recipients(&self, followers: bool, targets: Vec<Target>) -> BTreeSet<Target> {
        let is_covered = |target: &Target| {
            matches!(target, Target::Actor(actor)
                if *actor == self.address.actor() || (followers && self.is_followed_by(actor)))
        };
        let inbox = |(_, entry): (&str, &Entry)| match &entry.item {
            Some(Item::Follower(it)) if it.approved => Some(Target::Inbox(it.inbox.clone())),
            _ => None,
        };
        let inboxes = self.live(Kind::Follower).take_while(|_| followers).filter_map(inbox);
        targets.into_iter().filter(|target| !is_covered(target)).chain(inboxes).collect()
    }
}
