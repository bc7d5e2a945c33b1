//! `pod.backlog`: what is still to be exchanged with the connected devices.

use futures_util::future::join_all;
use rhizome_api::holding::SPACE;
use rhizome_api::pod::{Backlog, BacklogAnswer};
use rhizome_api::{ApiError, DeviceKind, Empty};
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::missing_originals;
use rhizome_node::identity::facts::Facts;
use rhizome_node::peers::connections::PeerState;
use rhizome_node::peers::session::part_from_silent;
use rhizome_node::{Caller, Identity};
use tokio::task::block_in_place;

/// Reports on the identity and each of its spaces.
pub async fn backlog(caller: &Caller, _: Empty) -> Result<BacklogAnswer, ApiError> {
    let answer = of_all(caller).await?;
    if answer.replicas.iter().any(|it| it.peers.is_empty() || it.incoming > 0 || it.outgoing > 0) {
        return Ok(answer);
    }
    // The connection to a peer that has died or restarted lasts a minute, and shows no backlog.
    let (node, replicas) = (caller.node(), super::alarm::replicas(caller).await?);
    join_all(replicas.iter().map(|it| part_from_silent(node, it, it.handle.device()))).await;
    of_all(caller).await
}

async fn of_all(caller: &Caller) -> Result<BacklogAnswer, ApiError> {
    let identity = caller.identity()?;
    let mut replicas = of_replica("private data".to_owned(), &identity).await?;
    for space in caller.node().holdings(&identity).await {
        if space.kind() == SPACE {
            let name = space.to_string();
            replicas.extend(match space.replica() {
                Some(replica) => of_replica(name, replica).await?,
                None => vec![Backlog { name, ..Backlog::default() }],
            });
        }
    }
    Ok(BacklogAnswer { replicas })
}

/// Returns nothing if there is no device that this pod could dial. A connected device without a
/// hello may have any number of changes, so it gets an entry of its own, with no peers.
async fn of_replica(name: String, replica: &Identity) -> Result<Vec<Backlog>, ApiError> {
    replica.connections().settled().await;
    let mut facts = Facts::of(replica).await?;
    if facts.removed.is_some() || facts.others().all(|it| it.kind == DeviceKind::Browser) {
        return Ok(Vec::new());
    }
    facts.overlook_stalled(replica);
    let index = replica.handle.index();
    block_in_place(|| facts.count_attachments(index))?;
    let mut missing = block_in_place(|| replica.attachment_counts())?.missing;
    // Thumbnails and text that no peer offers may be lost, and are then derived again.
    if missing > 0 && replica.handle.look(|it, _| it.blocks_awaited()).await? == 0 {
        let totals = block_in_place(|| Totals::of(replica, &facts))?;
        missing = block_in_place(|| missing_originals(replica, &totals))?.len() as u64;
    }
    let status = &facts.status;
    let unconfirmed = if facts.lacks_quorum() { 0 } else { facts.unplaced() };
    let incoming = missing + unconfirmed + status.checkpoint_blocks_awaited;
    let mut backlog = Backlog { name, incoming, ..Backlog::default() };
    for peer in status.ready_peers().filter(|it| facts.is_connected(&it.device)) {
        let Some(member) = facts.members.get(&peer.device).filter(|it| facts.keeps_copy(it)) else {
            continue;
        };
        backlog.peers.push(member.name.clone());
        let unapplied = peer.order_at.saturating_sub(status.applied.i);
        backlog.incoming = backlog.incoming.saturating_add(peer.ahead.max(unapplied));
        backlog.outgoing += peer.lacking;
        // A pod declines what it fetches on demand, but a cloud peer only what exceeds its quota.
        if facts.fetches_attachments(member) || member.kind == DeviceKind::CloudPeer {
            backlog.outgoing += facts.lacks_attachments(&member.id);
        }
    }
    let unheard = facts.others().filter(|it| match replica.connections().state(&it.id) {
        PeerState::Offline | PeerState::Stalled => false,
        PeerState::Connecting | PeerState::Silent => true,
        // Its hello may be newer than `facts`.
        PeerState::Ready => !facts.is_greeted(&it.id),
    });
    let unheard = unheard.filter(|it| facts.keeps_copy(it));
    let names = unheard.map(|it| format!("{} on {}", backlog.name, it.name));
    let mut entries = Vec::from_iter(names.map(|name| Backlog { name, ..Backlog::default() }));
    entries.insert(0, backlog);
    Ok(entries)
}
