//! What is wrong with identities of this installation that are not in use. They go on as the one
//! in use does, and nobody looks at them.

use super::status_of;
use crate::clock;
use crate::identity::Identity;
use crate::peers::dial::is_removed;
use crate::pod::Pod;
use rhizome_api::status::{StateWord, StatusAnswer, Troubled};
use rhizome_api::word;
use std::sync::Arc;

/// Those beside `in_use` that do not open, or need a person.
pub(super) async fn troubled(pod: &Pod, in_use: &Identity) -> Vec<Troubled> {
    let mut troubled = unopened(pod);
    for identity in pod.identities().into_iter().filter(|one| one.id() != in_use.id()) {
        troubled.extend(needs_attention(pod, identity).await);
    }
    troubled
}

/// A host tells of these as of its tenants.
fn unopened(pod: &Pod) -> Vec<Troubled> {
    let unserved = if pod.inner.options.host { Vec::new() } else { pod.unserved() };
    let told = unserved.into_iter().map(|one| Troubled {
        name: one.home.meta().map_or_else(|_| one.home.folder_name(), |meta| meta.name),
        reason: format!("it does not open: {}", one.why),
        action: one.way_out.unwrap_or_else(|| format!("see to {}", one.home.dir().display())),
    });
    told.collect()
}

async fn needs_attention(pod: &Pod, identity: Arc<Identity>) -> Option<Troubled> {
    // That it was removed from one stays so, and nobody could make it be told no more.
    if identity.hosted || is_removed(&identity).await {
        return None;
    }
    let name = identity.home.meta().ok().filter(|meta| meta.adopted_by.is_none())?.name;
    let now = StatusAnswer { now_ms: clock::now_ms(), ..StatusAnswer::default() };
    let state = status_of(pod, identity, now).await.ok()?.state;
    let reason = state.reason.filter(|_| state.is == StateWord::NeedsAttention)?;
    let action = format!("rhizome identity use {}, then rhizome status", word(&name));
    Some(Troubled { name, reason, action })
}
