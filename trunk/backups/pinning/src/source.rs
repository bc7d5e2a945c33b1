//! Serves a running pod the blocks that only its pins have.

use crate::audit::fetch_all;
use crate::history::{self, Candidate};
use crate::schedule;
use crate::targets::{Namespace, Target, redact};
use futures_util::TryStreamExt;
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_identity::IdentityId;
use rhizome_node::{Identity, Node};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// How long opened targets are reused, and an unavailable one is left alone.
const OPEN_TIME: Duration = Duration::from_secs(20);

type Targets = Vec<Arc<dyn Target>>;

/// The targets that were opened lately, by identity or space.
#[derive(Default)]
pub(crate) struct OpenTargets(Mutex<BTreeMap<IdentityId, Targets>>);

/// The backups at the pins that may cover a replica, newest first for each pin. They include those
/// of other devices. An unavailable pin is skipped.
pub(crate) async fn backups(node: &Node, replica: &Identity) -> Vec<Candidate> {
    let mut found = Vec::new();
    for person in node.identities() {
        if person.hosted || !replica.is_space() && person.id() != replica.id() {
            continue;
        }
        for (name, entry) in schedule::entries(node, &person).unwrap_or_default() {
            let read =
                async { history::read(&entry.location, &Namespace::of(&person).await?).await };
            match read.await {
                Ok(backups) => found.extend(backups),
                Err(error) => {
                    let error = redact(error, &entry.location);
                    tracing::debug!(%error, name, "cannot read from a pin");
                }
            }
        }
    }
    found
}

/// The verified bytes of those of the blocks that a pin has.
pub(crate) async fn read(node: &Node, replica: &Identity, cids: &[Cid]) -> BTreeMap<Cid, Vec<u8>> {
    let mut found = BTreeMap::new();
    for target in open(node, replica).await {
        let missing = cids.iter().copied().filter(|cid| !found.contains_key(cid)).collect();
        if add_blocks(&*target, missing, &mut found).await.is_err() {
            let mut open = node.state::<OpenTargets>().0.lock().await;
            open.values_mut().for_each(|all| all.retain(|other| !Arc::ptr_eq(other, &target)));
        }
    }
    found
}

/// Forgets the opened targets, because a pin has changed.
pub(crate) async fn close(node: &Node) {
    node.state::<OpenTargets>().0.lock().await.clear();
}

async fn add_blocks(
    target: &dyn Target,
    cids: Vec<Cid>,
    found: &mut BTreeMap<Cid, Vec<u8>>,
) -> Result<(), ApiError> {
    let mut fetched = fetch_all(target, cids);
    while let Some((cid, bytes)) = fetched.try_next().await? {
        found.extend(bytes.map(|bytes| (cid, bytes)));
    }
    Ok(())
}

async fn open(node: &Node, replica: &Identity) -> Targets {
    let (mut open, id) = (node.state::<OpenTargets>().0.lock().await, replica.id());
    if let Some(targets) = open.get(&id) {
        return targets.clone();
    }
    let mut targets = Targets::new();
    for Candidate { target, .. } in backups(node, replica).await {
        if !targets.iter().any(|known| Arc::ptr_eq(known, &target)) {
            targets.push(target);
        }
    }
    // Finding none in a folder is cheap, and its disk may be plugged in at any moment.
    if !targets.is_empty() || schedule::has_remote_pins(node) {
        open.insert(id, targets.clone());
        let owner = node.clone();
        node.tasks().spawn(async move {
            tokio::time::sleep(OPEN_TIME).await;
            owner.state::<OpenTargets>().0.lock().await.remove(&id);
        });
    }
    targets
}
