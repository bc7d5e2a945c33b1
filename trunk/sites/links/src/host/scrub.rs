//! Audits links in the background: those in which a read has failed at once, and all of them after
//! the start and then weekly.

use super::audit::Audit;
use super::entry::{Entry, PREFIX};
use super::integrity::Stored;
use super::store::Store;
use crate::protocol::{BlockName, LinkId};
use rhizome_api::ApiError;
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use rhizome_host::records;
use rhizome_node::Node;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::sleep;

const PASS_INTERVAL: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// After a pass in which storage failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// A pass reads 4 MiB per second, or 350 GB per day.
const PAUSE_PER_MIB: Duration = Duration::from_millis(250);

/// Limits the requests for small blocks.
const PAUSE_MIN: Duration = Duration::from_millis(20);

/// The pause after an audit is this many times as long as the audit. A visitor can cause audits by
/// asking for blocks that never existed.
const PAUSE_FACTOR: u32 = 20;

/// The links that await an audit, each with its blocks that seemed corrupt.
#[derive(Default)]
pub(crate) struct Suspects {
    links: Mutex<BTreeMap<LinkId, BTreeSet<BlockName>>>,
    added: Notify,
}

/// Reads a block, and has its link audited if that fails. The error is what was found instead.
pub(super) fn read(
    store: Store,
    id: &LinkId,
    name: &BlockName,
) -> Result<Result<Vec<u8>, Stored>, ApiError> {
    match store.get(id, name)? {
        Stored::Intact(bytes) | Stored::Unchecked(bytes) => Ok(Ok(bytes)),
        found => {
            suspect(store.node, id, (found == Stored::Corrupt).then_some(name));
            Ok(Err(found))
        }
    }
}

/// Runs until the node stops.
pub(crate) async fn run(node: Node) {
    tokio::select! {
        () = node.asked_to_stop() => {}
        () = audit_suspects(&node) => {}
        () = scrub_repeatedly(&node) => {}
    }
}

fn suspect(node: &Node, id: &LinkId, corrupt: Option<&BlockName>) {
    let suspects = node.state::<Suspects>();
    lock(&suspects.links).entry(id.clone()).or_default().extend(corrupt.cloned());
    suspects.added.notify_one();
}

async fn audit_suspects(node: &Node) {
    let suspects = node.state::<Suspects>();
    loop {
        suspects.added.notified().await;
        let links = std::mem::take(&mut *lock(&suspects.links));
        for (id, blocks) in links {
            succeeded(&id, audit(node, &id, &blocks).await);
        }
    }
}

async fn scrub_repeatedly(node: &Node) {
    loop {
        let is_complete = scrub_all(node).await;
        sleep(if is_complete { PASS_INTERVAL } else { RETRY_INTERVAL }).await;
    }
}

async fn scrub_all(node: &Node) -> bool {
    let Ok(keys) = records::list(node, PREFIX) else { return false };
    let id_of = |key: &String| LinkId::try_from(key[PREFIX.len()..].to_owned()).ok();
    let mut ids = Vec::from_iter(keys.iter().filter_map(id_of));
    // A host that restarts more often than a pass takes still reaches every link.
    let first = clock::now_ms().checked_rem(ids.len() as u64).unwrap_or(0);
    ids.rotate_left(first as usize);
    let mut is_complete = true;
    // Missing blocks are found much faster than corrupt ones.
    for id in &ids {
        is_complete &= succeeded(id, audit(node, id, &BTreeSet::new()).await);
    }
    for id in &ids {
        is_complete &= succeeded(id, scrub(node, id).await);
    }
    is_complete
}

async fn audit(node: &Node, id: &LinkId, suspects: &BTreeSet<BlockName>) -> Result<(), ApiError> {
    let Some(entry) = Entry::read(node, id)? else { return Ok(()) };
    let (store, started) = (Store { node, tenant: &entry.tenant()? }, Instant::now());
    let audit = Audit { store, id };
    let outcome = store.locked(|| match store.entry(id)? {
        Some(entry) if !entry.is_expired() => audit.run(&entry, suspects).map(drop),
        _ => audit.clear_damage(),
    });
    sleep(PAUSE_MIN.max(started.elapsed() * PAUSE_FACTOR)).await;
    outcome
}

/// Reads all blocks of a link.
async fn scrub(node: &Node, id: &LinkId) -> Result<(), ApiError> {
    let Some(entry) = Entry::read(node, id)?.filter(|it| !it.is_expired()) else { return Ok(()) };
    let store = Store { node, tenant: &entry.tenant()? };
    for name in store.blocks(id)? {
        match store.get(id, &name)? {
            Stored::Corrupt => suspect(node, id, Some(&name)),
            Stored::Unchecked(_) => store.add_checksum(id, &name)?,
            Stored::Intact(_) | Stored::Missing => {}
        }
        sleep(PAUSE_MIN.max(PAUSE_PER_MIB * name.bytes() as u32 / (1 << 20))).await;
    }
    Ok(())
}

fn succeeded(id: &LinkId, outcome: Result<(), ApiError>) -> bool {
    outcome.inspect_err(|error| tracing::warn!(%error, link = %id, "cannot check a link")).is_ok()
}
