//! Decides what an account's timelines show. Blocks, mutes and follow settings apply when a
//! timeline is read, so they also cover earlier posts, and undoing them brings those back.

use crate::{Follow, Note, Post, State, Status, TimelineItem};

/// A boost is hidden if its post is among this many earlier items: about four screens.
const REPEAT_WINDOW: usize = 80;

/// The post of the home timeline's item `id`, unless the item is hidden.
#[must_use]
pub fn home(state: &State, id: u64) -> Option<Status<'_>> {
    let item = state.feed.home.get(&id)?;
    let status = wanted(state, item)?;
    let is_foreign_boost = item.booster.is_some() && !state.own.contains_key(&id);
    let mut earlier = state.feed.home.range(..id).rev().take(REPEAT_WINDOW).map(|(_, it)| it);
    let is_repeat =
        is_foreign_boost && earlier.any(|it| it.uri == item.uri && wanted(state, it).is_some());
    (!is_repeat).then_some(status)
}

/// Whether a post is by a blocked or muted account, or mentions or answers one.
#[must_use]
pub fn is_filtered(state: &State, status: &Status<'_>) -> bool {
    !status.is_own && (state.hides(&status.author) || involves_hidden(state, status.post))
}

/// Whether the owner has asked to be notified of this post. Replies to others do not count.
pub(crate) fn is_subscribed(state: &State, note: &Note) -> bool {
    let is_own_thread = |uri: &String| state.status(uri).is_some_and(|it| it.author == note.author);
    state.follow(&note.author).is_some_and(|it| it.notifies && has_language(it, &note.post))
        && note.post.in_reply_to.as_ref().is_none_or(is_own_thread)
        && !involves_hidden(state, &note.post)
}

fn wanted<'a>(state: &'a State, item: &TimelineItem) -> Option<Status<'a>> {
    let status = state.status(&item.uri).filter(|it| !is_filtered(state, it))?;
    let is_wanted = match &item.booster {
        Some(by) => {
            !state.hides(&by.actor) && state.follow(&by.actor).is_none_or(|it| !it.hides_boosts)
        }
        None => state.follow(&status.author).is_none_or(|it| has_language(it, status.post)),
    };
    is_wanted.then_some(status)
}

fn involves_hidden(state: &State, post: &Post) -> bool {
    let is_hidden_parent = |uri: &String| match state.status(uri) {
        Some(parent) => state.hides(&parent.author),
        // Most servers put a post's id below its author's.
        None => uri.match_indices('/').skip(2).any(|(end, _)| state.hides(&uri[..end])),
    };
    post.mentions.iter().any(|it| state.hides(&it.actor))
        || post.in_reply_to.as_ref().is_some_and(is_hidden_parent)
}

/// Regions are ignored, and a post without a language always passes.
fn has_language(follow: &Follow, post: &Post) -> bool {
    let primary = |tag: &str| tag.split('-').next().unwrap_or_default().to_ascii_lowercase();
    let Some(language) = post.language.as_deref().map(primary) else { return true };
    follow.languages.is_empty() || follow.languages.iter().any(|it| primary(it) == language)
}
