//! Fetches blocks from peers without storing them, for a pod that has no room.
//!
//! The requests bypass the replica, so it does not store the blocks. It still receives every
//! response: a host sends a block once if the replica requested it at about the same time.

use crate::Identity;
use rhizome_api::ApiError;
use rhizome_block::{BLOCK_BYTES_READ_MAX, Cid};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_replica::{Message, WANT_MAX};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// How long a peer may send nothing before the next one is asked.
const TIMEOUT: Duration = Duration::from_secs(20);

/// How long and how much of the blocks that were fetched for a later read stay in memory.
const RECENT_AGE_MAX: Duration = Duration::from_secs(10);
const RECENT_BYTES_MAX: usize = 48 << 20;

type Reply = oneshot::Sender<Option<Vec<u8>>>;

/// A block, after the time of its arrival.
type RecentBlock = (Instant, Cid, Vec<u8>);

/// The open requests of one replica.
#[derive(Default)]
pub(super) struct Transit {
    waiting: Mutex<BTreeMap<(DeviceId, Cid), Vec<Reply>>>,
    /// The peer that last had a block. It is asked first.
    supplier: Mutex<Option<DeviceId>>,
    recent: Arc<Mutex<VecDeque<RecentBlock>>>,
}

impl Transit {
    /// Copies a peer's response to the requests that wait for it.
    pub(super) fn observe(&self, peer: DeviceId, message: &Message) {
        let answer = |cid: Cid, bytes: Option<&[u8]>| {
            let replies = lock(&self.waiting).remove(&(peer, cid)).unwrap_or_default();
            replies.into_iter().for_each(|reply| drop(reply.send(bytes.map(<[u8]>::to_vec))));
        };
        match message {
            Message::Blocks { blocks } => blocks.iter().for_each(|it| answer(it.0, Some(&it.1))),
            Message::Lacks { cids } => cids.iter().for_each(|cid| answer(*cid, None)),
            _ => {}
        }
    }

    pub(super) fn recent(&self, cid: &Cid) -> Option<Vec<u8>> {
        lock(&self.recent).iter().find(|it| it.1 == *cid).map(|it| it.2.clone())
    }

    fn register(&self, peer: DeviceId, cids: &[Cid]) -> Vec<oneshot::Receiver<Option<Vec<u8>>>> {
        let mut waiting = lock(&self.waiting);
        waiting.retain(|_, replies| !replies.iter().all(Reply::is_closed));
        let register = |cid: &Cid| {
            let (reply, answer) = oneshot::channel();
            waiting.entry((peer, *cid)).or_default().push(reply);
            answer
        };
        cids.iter().map(register).collect()
    }
}

/// Keeps blocks in memory for a moment, for [`super::local_block`].
pub(super) fn remember(identity: &Identity, blocks: Vec<(Cid, Vec<u8>)>) {
    let shared = Arc::clone(&identity.file_cache.transit.recent);
    let mut recent = lock(&shared);
    recent.extend(blocks.into_iter().map(|(cid, bytes)| (Instant::now(), cid, bytes)));
    let mut bytes: usize = recent.iter().map(|it| it.2.len()).sum();
    while bytes > RECENT_BYTES_MAX {
        bytes -= recent.pop_front().map_or(bytes, |it| it.2.len());
    }
    drop(recent);
    identity.tasks().spawn(async move {
        tokio::time::sleep(RECENT_AGE_MAX).await;
        lock(&shared).retain(|it| it.0.elapsed() < RECENT_AGE_MAX);
    });
}

/// The verified bytes of those of the blocks that a connected peer has.
pub(super) async fn from_peers(
    identity: &Identity,
    mut cids: Vec<Cid>,
) -> Result<BTreeMap<Cid, Vec<u8>>, ApiError> {
    let mut found = BTreeMap::new();
    for peer in suppliers(identity).await? {
        if cids.is_empty() {
            break;
        }
        let before = found.len();
        identity.handle.while_open(ask(identity, peer, &cids, &mut found)).await??;
        if found.len() > before {
            *lock(&identity.file_cache.transit.supplier) = Some(peer);
            cids.retain(|cid| !found.contains_key(cid));
        }
    }
    Ok(found)
}

/// The ready pods and hosts that say when they lack a block.
async fn suppliers(identity: &Identity) -> Result<Vec<DeviceId>, ApiError> {
    identity.connections().settled().await;
    let mut peers = Vec::from_iter(identity.connections().ready_devices());
    let look = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        let is_pod = |id: &DeviceId| {
            let device = state.device(id).filter(|it| it.is_live());
            device.is_some_and(|it| it.certificate.body().kind != DeviceKind::Browser)
        };
        peers.retain(is_pod);
        peers
    });
    let (mut peers, last) = (look.await?, *lock(&identity.file_cache.transit.supplier));
    peers.sort_by_key(|peer| Some(*peer) != last);
    Ok(peers)
}

async fn ask(
    identity: &Identity,
    peer: DeviceId,
    cids: &[Cid],
    found: &mut BTreeMap<Cid, Vec<u8>>,
) -> Result<(), ApiError> {
    let mut changes = identity.connections().watch();
    let Some(connection) = identity.connections().id(&peer) else { return Ok(()) };
    let answers = identity.file_cache.transit.register(peer, cids);
    for cids in cids.chunks(WANT_MAX) {
        identity.handle.send_to(peer, Message::WantBlocks { cids: cids.to_vec() }).await?;
    }
    let mut disconnected = std::pin::pin!(async {
        while identity.connections().id(&peer) == Some(connection) {
            changes.changed().await;
        }
    });
    for (cid, answer) in cids.iter().zip(answers) {
        let bytes = tokio::select! {
            biased;
            bytes = answer => bytes.ok().flatten(),
            () = &mut disconnected => break,
            () = identity.inflow.silent_for(TIMEOUT) => break,
        };
        let is_intact =
            |it: &Vec<u8>| it.len() <= BLOCK_BYTES_READ_MAX && block_in_place(|| cid.names(it));
        found.extend(bytes.filter(is_intact).map(|bytes| (*cid, bytes)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::session::takes;
    use crate::{Node, PodOptions};
    use rhizome_block::Block;
    use std::pin::pin;

    #[tokio::test(flavor = "multi_thread")]
    async fn one_response_serves_both_a_read_and_the_replica() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("mine", "laptop", DeviceKind::Laptop).unwrap();
        let (handle, peer) = (identity.handle.clone(), identity.handle.device);
        let (outbox, _queue) = tokio::sync::mpsc::channel(999);
        handle.peer_up(peer, 1, outbox, None).await.unwrap();

        let (shared, read_only) = (Block::raw(vec![1; 100]), Block::raw(vec![2; 100]));
        let mut stored = pin!(handle.want(vec![shared.cid]));
        tokio::select! {
            biased;
            _ = &mut stored => panic!("the block has not arrived yet"),
            looked = handle.look(|_, _| ()) => looked.unwrap(),
        }
        let reads = identity.file_cache.transit.register(peer, &[read_only.cid, shared.cid]);
        for (block, read) in [&read_only, &shared].into_iter().zip(reads) {
            let message = Message::Blocks { blocks: vec![(block.cid, block.bytes.clone().into())] };
            assert!(takes(&node, &identity, peer, (&message, block.bytes.len())).await);
            handle.peer_said(peer, 1, message).await.unwrap();
            assert_eq!(read.await.unwrap().as_ref(), Some(&block.bytes));
        }
        stored.await.unwrap();
        assert_eq!(handle.block(shared.cid).await.unwrap(), Some(shared.bytes));
        assert_eq!(handle.block(read_only.cid).await.unwrap(), None);
        drop(identity);
        node.stop().await;
    }
}
