//! The last source of blocks: the backups that features such as pins can read.

use crate::{Identity, Node};
use rhizome_block::Cid;
use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::{Duration, Instant};

/// The least time between two repairs. Each reads all manifests.
const REPAIR_PAUSE_MIN: Duration = Duration::from_secs(2);
const REPAIR_PAUSE_FACTOR: u32 = 10;
const REPAIR_PAUSE_MAX: Duration = Duration::from_secs(600);

/// The verified bytes of those of the blocks that a backup has.
pub async fn read(identity: &Identity, mut cids: Vec<Cid>) -> BTreeMap<Cid, Vec<u8>> {
    let mut found = BTreeMap::new();
    let Some(node) = identity.file_cache.node.get().and_then(crate::node::WeakNode::upgrade) else {
        return found;
    };
    for hook in node.hooks() {
        cids.retain(|cid| !found.contains_key(cid));
        if !cids.is_empty() {
            found.append(&mut hook.backed_up_blocks(&node, identity, &cids).await);
        }
    }
    found
}

/// Has the backups repair lost contents after each possible loss, until the identity closes.
pub(crate) async fn run(node: Node, weak: Weak<Identity>) {
    let Some(mut losses) = weak.upgrade().map(|it| it.file_cache.losses()) else { return };
    while losses.changed().await.is_ok() {
        let Some(identity) = weak.upgrade().filter(|it| !it.is_closed()) else { return };
        let started = Instant::now();
        for hook in node.hooks() {
            drop(identity.handle.while_open(hook.repair_from_backups(&node, &identity)).await);
        }
        drop(identity);
        let pause = started.elapsed() * REPAIR_PAUSE_FACTOR;
        tokio::time::sleep(pause.clamp(REPAIR_PAUSE_MIN, REPAIR_PAUSE_MAX)).await;
    }
}
