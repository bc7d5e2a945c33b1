//! Turns the owner's edits into changes, with the activities that announce them.

mod validate;

pub use validate::check;

use crate::delivery::{Action, Target, Task, Verb};
use crate::limits::{ENTRIES_MAX, FOLLOWERS_MAX, FOLLOWS_MAX};
use crate::render::Audience;
use crate::{Change, Follower, Item, Kind, Mark, Post, State, Visibility, Vote, html, network};

/// Writes or deletes one entry.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Edit {
    /// The collection.
    pub kind: Kind,
    /// The key in it.
    pub key: String,
    /// `None` deletes.
    pub item: Option<Item>,
    /// When the owner made the edit.
    pub updated_ms: u64,
    /// Whether other servers are told. False for restores and imports.
    pub announce: bool,
}

/// Why an edit is not allowed.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Refusal {
    /// It breaks a rule.
    #[error("{0}")]
    Invalid(&'static str),
    /// It exceeds a limit.
    #[error("the limit is {0} {1}")]
    Limit(usize, &'static str),
}

impl Edit {
    /// An announced write.
    #[must_use]
    pub fn put(key: &str, item: Item, updated_ms: u64) -> Self {
        Self {
            kind: item.kind(),
            key: key.to_owned(),
            item: Some(item),
            updated_ms,
            announce: true,
        }
    }

    /// An announced deletion.
    #[must_use]
    pub fn delete(kind: Kind, key: &str, updated_ms: u64) -> Self {
        Self { kind, key: key.to_owned(), item: None, updated_ms, announce: true }
    }
}

/// The changes for an edit; none if the entry already has that value.
///
/// # Errors
///
/// Fails if the item is invalid, exceeds a limit, or contradicts the state.
pub fn plan(state: &State, edit: &Edit, now_ms: u64) -> Result<Vec<Change>, Refusal> {
    let (kind, key) = (edit.kind, edit.key.as_str());
    let (old, mut new) = (state.item(kind, key), edit.item.clone());
    if let Some(item) = new.as_mut().filter(|item| Some(&**item) != old) {
        require(item.kind() == kind, "the item belongs to another collection")?;
        check(key, item)?;
        if old.is_none() {
            check_capacity(state, kind)?;
        }
        normalize(state, edit, item, now_ms)?;
    }
    if old == new.as_ref() {
        return Ok(Vec::new());
    }
    let mut changes = new.as_ref().map_or_else(Vec::new, |new| sever(state, edit, new, now_ms));
    if edit.announce {
        changes.extend(announce(state, key, old, new.as_ref()));
    }
    changes.extend(new.as_ref().filter(|_| old.is_none()).and_then(|it| missing(state, key, it)));
    changes.push(Change::Put { kind, key: key.to_owned(), item: new, updated_ms: edit.updated_ms });
    Ok(changes)
}

/// Redirects the account and its followers to `target`.
#[must_use]
pub fn move_to(state: &State, target: &str) -> Vec<Change> {
    if state.moved_to.as_deref() == Some(target) {
        return Vec::new();
    }
    // Personal inboxes, because some servers do not route a `Move` from their shared one.
    let followers = state.live(Kind::Follower).filter(|(actor, _)| state.is_followed_by(actor));
    let targets = followers.map(|(actor, _)| Target::Actor(actor.to_owned())).collect();
    let task = Task::Move(target.to_owned());
    vec![Change::Moved(target.to_owned()), Change::Schedule { task, followers: false, targets }]
}

/// Ends the redirect. Followers that have moved stay with the other account.
#[must_use]
pub fn cancel_move(state: &State) -> Vec<Change> {
    let update = Change::Schedule { task: Task::UpdateActor, followers: true, targets: Vec::new() };
    if state.moved_to.is_some() { vec![Change::Returned, update] } else { Vec::new() }
}

/// Closes the account, and tells its followers and the accounts that it follows.
#[must_use]
pub fn close(state: &State) -> Vec<Change> {
    let targets = state.live(Kind::Follow).map(|(id, _)| Target::Actor(id.to_owned())).collect();
    vec![Change::Closed, Change::Schedule { task: Task::DeleteActor, followers: true, targets }]
}

/// Schedules a task for a post's audience, and for the accounts that reacted or replied to it.
pub(crate) fn publish(state: &State, id: u64, post: &Post, task: Task) -> Change {
    let reactions = state.reactions.get(&id).into_iter();
    let reactors =
        reactions.flat_map(|it| it.likes.keys().chain(it.boosts.keys()).chain(it.votes.keys()));
    let repliers = state.replies(&state.address.post(id)).into_iter().map(|reply| reply.author);
    let parent = post.in_reply_to.as_ref().and_then(|uri| state.status(uri));
    let others = repliers.chain(parent.map(|it| it.author)).filter(|_| post.visibility.is_open());
    let mentioned = post.mentions.iter().map(|mention| &mention.actor).chain(&post.group);
    let targets = mentioned.chain(reactors).cloned().chain(others).map(Target::Actor).collect();
    Change::Schedule { task, followers: post.visibility != Visibility::Direct, targets }
}

pub(crate) fn check_capacity(state: &State, kind: Kind) -> Result<(), Refusal> {
    within(state.entry_count() + 1, ENTRIES_MAX, "entries in an account")?;
    match kind {
        Kind::Follow => within(state.count(kind) + 1, FOLLOWS_MAX, "followed accounts"),
        Kind::Follower => within(state.count(kind) + 1, FOLLOWERS_MAX, "followers"),
        _ => Ok(()),
    }
}

fn require(holds: bool, otherwise: &'static str) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(Refusal::Invalid(otherwise)) }
}

fn within(count: usize, limit: usize, unit: &'static str) -> Result<(), Refusal> {
    if count <= limit { Ok(()) } else { Err(Refusal::Limit(limit, unit)) }
}

fn normalize(state: &State, edit: &Edit, item: &mut Item, now_ms: u64) -> Result<(), Refusal> {
    let (key, old) = (edit.key.as_str(), state.item(edit.kind, &edit.key));
    require(key != state.address.actor(), "this is your own account")?;
    if matches!(edit.kind, Kind::Follow | Kind::Follower) {
        require(!state.blocks(key), "you have blocked this account or its domain")?;
    }
    match (item, old) {
        (Item::Post(post), _) => normalize_post(state, edit, post)?,
        (Item::Received(note), _) => note.post.html = html::sanitize(&note.post.html),
        // Other servers know the first activity's id, and only they can accept a follow.
        (Item::Follow(new), Some(Item::Follow(old))) => {
            (new.created_ms, new.accepted) = (old.created_ms, old.accepted);
            new.handle.clone_from(&old.handle);
        }
        (item, Some(old @ (Item::Like(_) | Item::Boost(_) | Item::Block(_)))) => {
            *item = old.clone();
        }
        (Item::Follow(follow), None) if edit.announce => follow.accepted = false,
        (Item::Like(mark) | Item::Boost(mark), None) => {
            if let Some(status) = state.status(key) {
                let is_allowed = edit.kind == Kind::Like || status.post.visibility.is_open();
                require(is_allowed, "only public and unlisted posts can be boosted")?;
                mark.author = Some(status.author);
            }
        }
        (Item::Vote(vote), _) if edit.announce => check_vote(state, key, vote, now_ms)?,
        _ => {}
    }
    Ok(())
}

fn normalize_post(state: &State, edit: &Edit, post: &mut Post) -> Result<(), Refusal> {
    let generated = html::from_text(&post.text, &post.mentions);
    let is_generated = post.html.is_empty() || post.html == generated;
    post.html = if is_generated { generated } else { html::sanitize(&post.html) };
    match state.entry(Kind::Post, &edit.key).map(|entry| &entry.item) {
        None => {
            let parent = post.in_reply_to.as_ref().and_then(|uri| state.status(uri));
            let group = post.group.take().or_else(|| parent?.post.group.clone());
            // A group republishes what it receives.
            post.group = group.filter(|it| post.visibility.is_open() && !state.blocks(it));
            require(state.moved_to.is_none(), "this account has moved")
        }
        Some(Some(Item::Post(old))) => {
            post.group.clone_from(&old.group);
            require(old.visibility == post.visibility, "a post's visibility cannot be changed")?;
            if edit.announce && *post != **old {
                // Receivers compare whole seconds, and ignore an edit that is not newer.
                let earliest = old.edited_ms.unwrap_or(old.created_ms).saturating_add(1_000);
                post.edited_ms = Some(edit.updated_ms.max(earliest));
            }
            Ok(())
        }
        Some(_) => Err(Refusal::Invalid("the post was deleted")),
    }
}

fn check_vote(state: &State, uri: &str, vote: &mut Vote, now_ms: u64) -> Result<(), Refusal> {
    require(!state.has(Kind::Vote, uri), "you have already voted")?;
    let poll = state.feed.note(uri).and_then(|note| note.post.poll.as_ref());
    let poll = poll.ok_or(Refusal::Invalid("this is not another account's poll"))?;
    require(!poll.is_closed(now_ms), "the poll has ended")?;
    vote.choices.sort_unstable();
    vote.choices.dedup();
    require(poll.multiple || vote.choices.len() == 1, "the poll allows exactly one choice")?;
    let exists = vote.choices.last().is_some_and(|last| *last < poll.options.len());
    require(exists, "the poll has no such option")
}

/// A block ends the follows in both directions.
fn sever(state: &State, edit: &Edit, new: &Item, now_ms: u64) -> Vec<Change> {
    let mut changes = Vec::new();
    for kind in [Kind::Follow, Kind::Follower] {
        let actors = match new {
            Item::Block(_) => vec![edit.key.as_str()],
            Item::DomainBlock(_) => {
                let all = state.live(kind).map(|(actor, _)| actor);
                all.filter(|actor| network::is_under(actor, |domain| domain == edit.key)).collect()
            }
            _ => Vec::new(),
        };
        for actor in actors {
            changes.extend(
                plan(state, &Edit::delete(kind, actor, now_ms), now_ms).unwrap_or_default(),
            );
        }
    }
    changes
}

/// Fetches what a restored or offline entry refers to.
fn missing(state: &State, key: &str, item: &Item) -> Option<Change> {
    let actor = match item {
        Item::Follow(_) => key,
        Item::Received(note) => &note.author,
        Item::Bookmark(_) | Item::Boost(_) if state.status(key).is_none() => {
            return Some(Change::fetch(Task::FetchPost(0), key));
        }
        _ => return None,
    };
    state.feed.actor(actor).is_none().then(|| Change::fetch(Task::FetchActor, actor))
}

fn announce(state: &State, key: &str, old: Option<&Item>, new: Option<&Item>) -> Vec<Change> {
    let id = key.parse().unwrap_or_default();
    let respond = |accepted, follower: &Follower| {
        vec![Change::send(Task::Respond { accepted, activity: follower.activity.clone() }, key)]
    };
    match (old, new) {
        (_, Some(Item::Profile(_))) | (Some(Item::Profile(_)), None) => {
            vec![Change::Schedule { task: Task::UpdateActor, followers: true, targets: Vec::new() }]
        }
        (None, Some(Item::Post(post))) => vec![publish(state, id, post, Task::Create(id))],
        (Some(Item::Post(post)), None) => {
            let audience = Audience::of(&state.address, post);
            vec![publish(state, id, post, Task::Retract { post: id, audience })]
        }
        (Some(Item::Post(old)), Some(Item::Post(new))) => {
            let added = new.mentions.iter().filter(|it| !old.is_mentioning(&it.actor));
            let added = added.map(|it| Change::send(Task::Create(id), &it.actor));
            let removed = old.mentions.iter().filter(|it| !new.is_mentioning(&it.actor));
            let removed = removed.map(|it| Change::send(Task::Update(id), &it.actor));
            added.chain(removed).chain([publish(state, id, new, Task::Update(id))]).collect()
        }
        (_, Some(Item::Follower(new))) if new.approved != state.is_followed_by(key) => {
            respond(new.approved, new)
        }
        (Some(Item::Follower(old)), None) => respond(false, old),
        (None, Some(Item::Vote(vote))) => {
            let ballot = |choice: &usize| {
                let note = state.feed.note(key)?;
                let title = note.post.poll.as_ref()?.options.get(*choice)?.title.clone();
                Some(Change::send(Task::Vote { poll: key.to_owned(), title }, &note.author))
            };
            vote.choices.iter().filter_map(ballot).collect()
        }
        (None, Some(item)) => act(key, item, Task::Do).into_iter().collect(),
        (Some(item), None) => act(key, item, Task::Undo).into_iter().collect(),
        _ => Vec::new(),
    }
}

fn act(key: &str, item: &Item, task: fn(Action) -> Task) -> Option<Change> {
    let on_actor = |created_ms| Mark { created_ms, author: Some(key.to_owned()) };
    let (verb, mark) = match item {
        Item::Follow(follow) => (Verb::Follow, on_actor(follow.created_ms)),
        Item::Block(mark) => (Verb::Block, on_actor(mark.created_ms)),
        Item::Like(mark) => (Verb::Like, mark.clone()),
        Item::Boost(mark) => (Verb::Announce, mark.clone()),
        _ => return None,
    };
    let targets = mark.author.iter().cloned().map(Target::Actor).collect();
    let task = task(Action { verb, object: key.to_owned(), mark });
    Some(Change::Schedule { task, followers: verb == Verb::Announce, targets })
}
