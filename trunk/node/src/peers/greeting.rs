//! The interval between a device's connection and its hello.
//!
//! The device counts as connected, but the replica sends it no request and knows nothing of its
//! state. A caller that concludes something from the peers' responses must wait for the hello.

use crate::{AskError, Identity};
use rhizome_home::blocking::lock;
use rhizome_identity::DeviceId;
use rhizome_replica::Replica;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

/// Counted from the connection, not from each call: a new device sends no hello while it downloads
/// a checkpoint, which may take minutes.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Two devices that dial at once may close each other's connection, and reconnect within this time.
const RECONNECT: Duration = Duration::from_secs(2);

/// Tracks the registration of an identity's connections.
#[derive(Default)]
pub(crate) struct NewConnections {
    registered: Notify,
    /// Until when each device's hello is expected.
    deadlines: Mutex<BTreeMap<DeviceId, Instant>>,
}

impl NewConnections {
    pub(super) fn note(&self, device: DeviceId) {
        let (mut deadlines, now) = (lock(&self.deadlines), Instant::now());
        deadlines.retain(|_, deadline| *deadline > now);
        deadlines.insert(device, now + TIMEOUT);
        self.registered.notify_one();
    }

    /// Resolves after a registration. Only the dialler waits for this.
    pub(super) async fn registered(&self) {
        self.registered.notified().await;
    }

    fn deadline(&self, device: &DeviceId) -> Option<Instant> {
        lock(&self.deadlines).get(device).copied().filter(|deadline| *deadline > Instant::now())
    }
}

/// Resolves once each member that is connected now has sent its hello, disconnected or timed out.
///
/// # Errors
///
/// Fails if the identity is closed.
pub async fn until_greeted(identity: &Identity) -> Result<(), AskError> {
    let devices = Vec::from_iter(identity.links().keys().copied());
    for device in devices {
        let Some(deadline) = identity.new_connections.deadline(&device) else { continue };
        let is_greeted = move |replica: &Replica| {
            !replica.control().state().is_live(&device)
                || replica.status().peers.iter().any(|it| it.device == device && it.greeted)
        };
        tokio::select! {
            result = identity.handle.until(is_greeted) => result?,
            () = until_gone(identity, device) => {}
            () = sleep_until(deadline) => {}
        }
    }
    Ok(())
}

/// Resolves once the device's connection has ended and no other has replaced it.
async fn until_gone(identity: &Identity, device: DeviceId) {
    let current = || identity.links().get(&device).map(|(_, connection)| connection.clone());
    while let Some(connection) = current() {
        connection.closed().await;
        sleep(RECONNECT).await;
    }
}

/// The ids of the current connections, or `None` while one of them lacks its hello.
///
/// # Errors
///
/// Fails if the identity is closed.
pub async fn greeted_connections(identity: &Identity) -> Result<Option<Vec<u64>>, AskError> {
    let ids = Vec::from_iter(identity.links().values().map(|(id, _)| *id));
    let peers = identity.handle.look(|replica, _| replica.status().peers).await?;
    Ok((peers.iter().filter(|peer| peer.greeted).count() == ids.len()).then_some(ids))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file_cache::fetch_blocks;
    use crate::identity::facts::Facts;
    use crate::test_pod::{self, Pod};
    use rhizome_block::Block;
    use rhizome_home::Home;
    use rhizome_home::blocking::block_in_place;
    use std::pin::pin;
    use tokio::sync::oneshot;
    use tokio::time::timeout;

    /// Connects a phone to the laptop, which sends no hello until the sender is dropped. A busy
    /// actor behaves like this, while its endpoint still accepts connections.
    async fn connect_without_hello(laptop: &Pod) -> (Pod, oneshot::Sender<()>) {
        let dir = laptop.link(false).await.stop().await;
        // On a new port the laptop cannot dial it, so there is exactly one connection.
        Home::open(dir.path()).unwrap().set_port(0).unwrap();
        let ((paused, is_paused), (resume, is_resumed)) = (oneshot::channel(), oneshot::channel());
        let handle = laptop.identity.handle.clone();
        let pause = move || paused.send(()).map(|()| block_in_place(|| is_resumed.blocking_recv()));
        tokio::spawn(async move { handle.look(|_, _| pause()).await });
        is_paused.await.unwrap();
        let phone = Pod::open(dir, false).await;
        let connected = async {
            while phone.identity.links().is_empty() {
                sleep(Duration::from_millis(10)).await;
            }
        };
        timeout(test_pod::TIMEOUT, connected).await.unwrap();
        (phone, resume)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_connected_peer_is_asked_for_blocks_once_its_hello_arrives() {
        let (laptop, block) = (Pod::laptop().await, Block::raw(b"photo".to_vec()));
        laptop.identity.handle.keep(vec![block.clone()]).await.unwrap();
        let (phone, pause) = connect_without_hello(&laptop).await;
        let fetched = {
            let cids = [block.cid, Block::raw(b"nobody has this".to_vec()).cid];
            let mut fetch = pin!(fetch_blocks(&phone.identity, &cids));
            let early = timeout(Duration::from_millis(300), &mut fetch).await;
            assert!(early.is_err(), "gave up before the hello: {early:?}");
            drop(pause);
            fetch.await.unwrap()
        };
        assert_eq!(fetched, [Some(block.bytes), None]);
        tokio::join!(phone.stop(), laptop.stop());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_peer_is_connected_before_it_is_greeted() {
        let laptop = Pod::laptop().await;
        let (phone, pause) = connect_without_hello(&laptop).await;
        let state = async || {
            let (facts, peer) = (Facts::of(&phone.identity).await, laptop.identity.handle.device());
            let (facts, ids) =
                (facts.unwrap(), greeted_connections(&phone.identity).await.unwrap());
            (facts.is_connected(&peer), facts.is_greeted(&peer), ids.map(|ids| ids.len()))
        };
        assert_eq!(state().await, (true, false, None));
        drop(pause);
        until_greeted(&phone.identity).await.unwrap();
        assert_eq!(state().await, (true, true, Some(1)));
        tokio::join!(phone.stop(), laptop.stop());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_wait_outlasts_a_closed_connection() {
        let laptop = Pod::laptop().await;
        let (phone, pause) = connect_without_hello(&laptop).await;
        {
            let mut greeted = pin!(until_greeted(&phone.identity));
            let short = Duration::from_millis(100);
            timeout(short, &mut greeted).await.unwrap_err();
            phone.identity.links().values().for_each(|(_, it)| it.close(0, "replaced"));
            timeout(short, &mut greeted).await.unwrap_err();
            drop(pause);
            greeted.await.unwrap();
        }
        tokio::join!(phone.stop(), laptop.stop());
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_does_not_extend_the_deadline_of_another_device() {
        let (connections, [slow, other]) = (NewConnections::default(), [1, 2].map(|it| [it; 32]));
        connections.note(DeviceId(slow));
        tokio::time::advance(TIMEOUT / 2).await;
        connections.note(DeviceId(other));
        tokio::time::advance(TIMEOUT / 2).await;
        assert_eq!(connections.deadline(&DeviceId(slow)), None);
        assert_eq!(connections.deadline(&DeviceId(other)), Some(Instant::now() + TIMEOUT / 2));
    }
}
