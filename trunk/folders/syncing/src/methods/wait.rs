//! `folder.wait`: scans now, and reports progress until nothing remains to do.

use super::{chosen, statuses};
use crate::folders::Folders;
use crate::list::Entry;
use crate::unsaved;
use futures_util::future::try_join_all;
use rhizome_api::folder::{ListAnswer, WaitEvent, WaitRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_node::{Caller, Node};
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::{Instant, timeout, timeout_at};

/// How long a pause that usually ends by itself is waited out, such as that of a device which is
/// still receiving its identity.
const TRANSIENT_WAIT: Duration = Duration::from_secs(30);

pub(crate) async fn wait(
    caller: &Caller,
    request: WaitRequest,
    events: Sender<WaitEvent>,
) -> Result<ListAnswer, ApiError> {
    let (node, folder) = (caller.node(), request.folder.as_deref());
    // Only the entries are kept: a replica must be able to close meanwhile.
    let entries = chosen(caller, folder)?.into_iter().map(|known| known.synced().cloned());
    let entries = entries.collect::<Result<Vec<_>, _>>()?;
    if request.only_saving {
        unsaved::save(node, &entries, Some(&events)).await;
        return statuses(node, &chosen(caller, folder)?);
    }
    let settled = try_join_all(entries.iter().map(|entry| settle(node, entry, &events)));
    let limit = request.timeout_ms.map_or(Duration::MAX, Duration::from_millis);
    timeout(limit, settled).await.map_err(|_| {
        let message = format!("the sync did not finish within {} ms", limit.as_millis());
        ApiError::new(Problem::NOT_CONFIRMED, message).hint("rhizome folder status")
    })??;
    statuses(node, &chosen(caller, folder)?)
}

/// Resolves once a round that began after this call has left the folder idle or paused.
async fn settle(node: &Node, entry: &Entry, events: &Sender<WaitEvent>) -> Result<(), ApiError> {
    let folders = Folders::of(node);
    let worker = folders.worker(node, entry.key);
    let (request, mut views) = (worker.rescan(), worker.watch());
    let (mut shown, patience) = (None, Instant::now() + TRANSIENT_WAIT);
    loop {
        let (view, list) = (views.borrow_and_update().clone(), folders.list());
        let Some(entry) = list.get(entry.key).filter(|_| !view.has_ended) else {
            let message = format!("the folder {} stopped syncing", entry.shown());
            return Err(ApiError::new(Problem::INTERRUPTED, message));
        };
        if let Some(progress) = view.progress.filter(|_| view.progress != shown) {
            shown = view.progress;
            // A slow reader skips states.
            drop(
                events.try_send(WaitEvent::Progress { folder: entry.shown().to_owned(), progress }),
            );
        }
        let is_served = view.served >= request;
        match view.obstacle(entry).filter(|_| is_served) {
            Some(obstacle) if obstacle.is_transient && Instant::now() < patience => {
                drop(timeout_at(patience, views.changed()).await);
            }
            Some(_) => return Ok(()),
            None if is_served && (entry.paused || view.is_settled()) => return Ok(()),
            // The sender lives as long as `worker`.
            None => drop(views.changed().await),
        }
    }
}
