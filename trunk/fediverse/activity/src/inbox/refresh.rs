//! Posts that are fetched because the owner looks at them.

use super::fetched;
use crate::delivery::Task;
use crate::{Actor, Change, Note, Post, State};

/// The changes for a post that no activity announced. Its counts and poll always apply, but its
/// text only if `updated` is later: a cache can still serve the text from before an undated edit.
#[must_use]
pub fn refreshed(state: &State, author: &Actor, note: &Note, now_ms: u64) -> Vec<Change> {
    let mut note = note.clone();
    if let Some(old) = state.feed.note(&note.uri)
        && old.post.edited_ms == note.post.edited_ms
    {
        note.post = Post { poll: note.post.poll, ..old.post.clone() };
    }
    fetched(state, &Task::FetchPost(0), author, &note, now_ms)
}
