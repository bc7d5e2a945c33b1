//! The calling side of the space conversation, over QUIC.

use futures_util::future::select_ok;
use rhizome_api::{ApiError, Problem};
use rhizome_channel::{SPACE_STREAM, space_name};
use rhizome_handlers::Pending;
use rhizome_handlers::space::{self, Peers, connection_lost, unreachable};
use rhizome_identity::{DeviceId, IdentityId, SigningKeys};
use rhizome_net::{ConnectError, Expect, FrameReceiver, FrameSender, Link};
use rhizome_node::Node;
use rhizome_node::peers::dialer::Dial;
use rhizome_space::{Request, Response};
use std::time::Duration;
use tokio::time::timeout;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// A connection, closed on drop.
pub(crate) struct Connection {
    link: Link,
    sender: FrameSender,
    receiver: FrameReceiver,
}

impl Connection {
    /// Connects to whichever of `peers` answers first for the space or identity `id`.
    pub(crate) async fn open(
        node: &Node,
        id: &IdentityId,
        credential: &SigningKeys,
        peers: &Peers,
    ) -> Result<Box<dyn space::Connection>, ApiError> {
        if peers.is_empty() {
            return Err(unreachable(&[]));
        }
        let name = space_name(id);
        let dials = peers
            .iter()
            .map(|(peer, at)| Box::pin(dial(node, &name, credential, Expect::Key(*peer), at)));
        let dials: Vec<_> = dials.collect();
        Self::over(select_ok(dials).await?.0).await
    }

    /// Connects to the pod at `addresses`, whose key may be unknown.
    pub(crate) async fn open_at(
        node: &Node,
        id: &IdentityId,
        credential: &SigningKeys,
        expect: Expect,
        addresses: &[String],
    ) -> Result<Box<dyn space::Connection>, ApiError> {
        Self::over(dial(node, &space_name(id), credential, expect, addresses).await?).await
    }

    async fn over(link: Link) -> Result<Box<dyn space::Connection>, ApiError> {
        let (sender, receiver) = link.open(SPACE_STREAM).await.map_err(|_| connection_lost())?;
        Ok(Box::new(Self { link, sender, receiver }))
    }
}

impl space::Connection for Connection {
    fn peer(&self) -> DeviceId {
        self.link.peer()
    }

    fn call<'a>(&'a mut self, request: &'a Request) -> Pending<'a, Response> {
        Box::pin(async {
            let exchange = async {
                self.sender.send(&request.to_bytes()).await?;
                self.sender.flush().await?;
                self.receiver.receive().await
            };
            let frame = timeout(RESPONSE_TIMEOUT, exchange).await.map_err(|_| connection_lost())?;
            let frame = frame.map_err(|error| connection_lost().caused_by(&error))?;
            Response::from_bytes(&frame.ok_or_else(connection_lost)?)
        })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.link.close(0, "finished");
    }
}

async fn dial(
    node: &Node,
    name: &str,
    credential: &SigningKeys,
    expect: Expect,
    addresses: &[String],
) -> Result<Link, ApiError> {
    let dial = Dial::new(node, name, expect).with_key(*credential.secret()).probed();
    dial.connect(addresses).await.map_err(|error| match error.0.first() {
        Some(ConnectError::UnknownName { address: at, .. }) => {
            let message = format!("the peer at {at} does not serve this space");
            ApiError::new(Problem::PEER_REFUSED, message)
        }
        _ => error.explain(unreachable(addresses)),
    })
}
