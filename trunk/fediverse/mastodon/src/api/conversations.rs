//! The list of direct conversations, and what the owner has read or removed from it.

use super::paging::page;
use super::{Call, entities, number, settings};
use crate::reply::{Failure, Reply};
use rhizome_activity::State;
use rhizome_activity::conversation::{self, Conversation};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The ids of the last posts when it was read, marked as unread, and removed. A later post undoes
/// each.
#[derive(Clone, Copy, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Progress {
    read: u64,
    unread: u64,
    hidden: u64,
}

pub(super) fn list(call: &Call<'_>) -> Reply {
    let (state, settings) = (&*call.account.state()?, settings::read(call)?);
    Ok(page(call, &conversation::all(state), |last, it| {
        let progress = settings.conversation(it.id);
        (last > progress.hidden).then(|| render(state, it, progress))?
    }))
}

/// `action` is `read` or `unread`. `None` removes the conversation from the list; its posts stay.
pub(super) fn mark(call: &Call<'_>, id: &str, action: Option<&str>) -> Result<Value, Failure> {
    let (state, id) = (&*call.account.state()?, number(id)?);
    let all = conversation::all(state);
    let found = all.values().find(|it| it.id == id).ok_or_else(Failure::not_found)?;
    let existing: BTreeSet<_> = all.values().map(|it| it.id).collect();
    let progress = settings::change_conversations(call, |stored| {
        stored.retain(|id, _| existing.contains(id));
        let progress = stored.entry(id).or_default();
        match action {
            Some("read") => (progress.read, progress.unread) = (found.last.id, 0),
            Some(_) => progress.unread = found.last.id,
            None => progress.hidden = found.last.id,
        }
        *progress
    })?;
    Ok(action.and_then(|_| render(state, found, progress)).unwrap_or_else(|| json!({})))
}

fn render(state: &State, conversation: &Conversation<'_>, progress: Progress) -> Option<Value> {
    let (last, own) = (&conversation.last, state.address.actor());
    let is_unread = progress.unread == last.id || (!last.is_own && progress.read < last.id);
    let accounts = conversation.participants.iter().filter(|it| !state.blocks(it));
    let mut accounts: Vec<_> = accounts.map(|it| entities::account(state, it)).collect();
    // Apps expect an account even in a note to self.
    if accounts.is_empty() {
        accounts.push(entities::account(state, &own));
    }
    Some(json!({
        "id": conversation.id.to_string(),
        "unread": is_unread,
        "accounts": accounts,
        "last_status": entities::status(state, last)?,
    }))
}
