//! `console.watch`: notifies the page when the identity or a space changes.

use axum::body::Bytes;
use futures_util::stream::{self, FuturesUnordered, StreamExt};
use rhizome_node::identity::Identity;
use rhizome_node::{Caller, Node};
use rhizome_service::reply::Reply;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Combines the changes of a burst into few notifications.
const INTERVAL_MIN: Duration = Duration::from_millis(200);

/// How soon a newly opened identity or space is noticed.
const RESCAN: Duration = Duration::from_secs(2);

/// For each replica: the applied position, then the progress of each log.
type Revision = Vec<Option<(u64, Vec<[u64; 3]>)>>;

/// Sends one event at once, so that the page misses no change from before the subscription.
pub(crate) fn watch(node: Node) -> Reply {
    Reply::Lines(Box::pin(stream::unfold((node, None), |(node, sent)| async move {
        let revision = next_revision(&node, sent).await;
        Some((Bytes::from_static(b"{\"event\":\"changed\"}\n"), (node, Some(revision))))
    })))
}

async fn next_revision(node: &Node, sent: Option<Revision>) -> Revision {
    loop {
        sleep(INTERVAL_MIN).await;
        let (mut revision, mut activity) = (Revision::new(), FuturesUnordered::new());
        // No replica is held during the wait, which would keep it from closing.
        for identity in replicas(node) {
            let mut pulse = identity.handle.pulse();
            pulse.mark_unchanged();
            activity.push(async move { pulse.changed().await });
            let status = identity.handle.look(|replica, _| replica.status()).await;
            revision.push(status.ok().map(|status| {
                let logs = status.logs.iter().map(|log| [log.held, log.effective, log.quarantined]);
                (status.applied.i, logs.collect())
            }));
        }
        if sent.as_ref() != Some(&revision) {
            return revision;
        }
        if let Ok(None) = timeout(RESCAN, activity.next()).await {
            sleep(RESCAN).await;
        }
    }
}

fn replicas(node: &Node) -> Vec<Arc<Identity>> {
    let mut replicas = node.spaces();
    replicas.extend(Caller::owner(node).identity().ok());
    replicas
}
