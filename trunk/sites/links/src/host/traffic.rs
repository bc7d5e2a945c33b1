//! The bytes served for each link. Each node counts in memory, and adds to the link's entry.

use super::entry::Entry;
use crate::protocol::LinkId;
use rhizome_api::Problem;
use rhizome_home::blocking::lock;
use rhizome_node::Node;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::timeout;

/// A crash loses the counts of at most this long.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// About how far each further node can exceed a cap.
const UNSAVED_BYTES_MAX: u64 = 16 << 20;

#[derive(Default)]
pub(crate) struct Unsaved(Mutex<BTreeMap<LinkId, u64>>);

pub(super) fn unsaved(node: &Node, id: &LinkId) -> u64 {
    lock(&node.state::<Unsaved>().0).get(id).copied().unwrap_or(0)
}

pub(super) fn add(node: &Node, id: &LinkId, bytes: u64) {
    *lock(&node.state::<Unsaved>().0).entry(id.clone()).or_default() += bytes;
    if unsaved(node, id) >= UNSAVED_BYTES_MAX {
        save(node, id);
    }
}

pub(crate) async fn run(node: Node) {
    loop {
        let is_stopping = timeout(SAVE_INTERVAL, node.asked_to_stop()).await.is_ok();
        let ids = Vec::from_iter(lock(&node.state::<Unsaved>().0).keys().cloned());
        ids.iter().for_each(|id| save(&node, id));
        if is_stopping {
            return;
        }
    }
}

/// A count that cannot be written stays in memory, so the cap also holds on a full disk.
fn save(node: &Node, id: &LinkId) {
    let counts = &node.state::<Unsaved>().0;
    let Some(bytes) = lock(counts).remove(id) else { return };
    let add = |entry: &mut Entry| entry.served_bytes = entry.served_bytes.saturating_add(bytes);
    if let Err(error) = Entry::change(node, id, add)
        && error.id != Problem::UNKNOWN_NAME.id
    {
        tracing::warn!(%error, "cannot save the traffic of a link");
        *lock(counts).entry(id.clone()).or_default() += bytes;
    }
}
