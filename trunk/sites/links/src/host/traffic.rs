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
pub(crate) struct Unsaved(Mutex<BTreeMap<LinkId, Count>>);

/// One link's traffic on this node. Its methods take the total in the caller's copy of the entry.
#[derive(Clone, Copy, Default)]
struct Count {
    unsaved: u64,
    /// The total after the latest download. It also covers the bytes that are being saved.
    latest: u64,
}

impl Count {
    fn served(self, stored: u64) -> u64 {
        self.latest.max(stored.saturating_add(self.unsaved))
    }

    fn add(&mut self, stored: u64, bytes: u64) {
        self.latest = self.served(stored).saturating_add(bytes);
        self.unsaved += bytes;
    }

    fn take_unsaved(&mut self) -> u64 {
        std::mem::take(&mut self.unsaved)
    }
}

/// The bytes served for a link whose entry has counted `stored`.
pub(super) fn served(node: &Node, id: &LinkId, stored: u64) -> u64 {
    lock(&node.state::<Unsaved>().0).get(id).map_or(stored, |count| count.served(stored))
}

/// Counts a download of a link whose entry has counted `stored`.
pub(super) fn add(node: &Node, id: &LinkId, stored: u64, bytes: u64) {
    let is_due = {
        let mut counts = lock(&node.state::<Unsaved>().0);
        let count = counts.entry(id.clone()).or_default();
        count.add(stored, bytes);
        count.unsaved >= UNSAVED_BYTES_MAX
    };
    if is_due {
        save(node, id);
    }
}

pub(crate) async fn run(node: Node) {
    loop {
        let is_stopping = timeout(SAVE_INTERVAL, node.asked_to_stop()).await.is_ok();
        let ids = {
            let mut counts = lock(&node.state::<Unsaved>().0);
            counts.retain(|_, count| count.unsaved > 0);
            Vec::from_iter(counts.keys().cloned())
        };
        ids.iter().for_each(|id| save(&node, id));
        if is_stopping {
            return;
        }
    }
}

/// A count that cannot be written stays in memory, so the cap also holds on a full disk.
fn save(node: &Node, id: &LinkId) {
    let counts = &node.state::<Unsaved>().0;
    let Some(bytes @ 1..) = lock(counts).get_mut(id).map(Count::take_unsaved) else { return };
    let add = |entry: &mut Entry| entry.served_bytes = entry.served_bytes.saturating_add(bytes);
    if let Err(error) = Entry::change(node, id, add)
        && error.id != Problem::UNKNOWN_NAME.id
    {
        tracing::warn!(%error, "cannot save the traffic of a link");
        lock(counts).entry(id.clone()).or_default().unsaved += bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_count_once_before_during_and_after_a_save() {
        let mut count = Count::default();
        count.add(100, 8);
        assert_eq!(count.served(100), 108);
        assert_eq!(count.take_unsaved(), 8);
        assert_eq!([count.served(100), count.served(108)], [108, 108]);
        count.add(100, 2);
        assert_eq!([count.served(100), count.served(108)], [110, 110]);
        assert_eq!(count.served(158), 160, "another node has added 50");
    }
}
