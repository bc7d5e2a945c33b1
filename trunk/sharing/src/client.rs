//! The calling side of the space conversation, over QUIC.

use crate::membership::Membership;
use futures_util::future::select_ok;
use rhizome_api::{ApiError, Problem};
use rhizome_channel::{SPACE_STREAM, space_name};
use rhizome_home::clock;
use rhizome_identity::{ControlLog, DeviceId, DeviceKeys, IdentityId, SigningKeys};
use rhizome_net::{ConnectError, Expect, FrameReceiver, FrameSender, Link};
use rhizome_node::Node;
use rhizome_node::peers::dialer::Dial;
use rhizome_space::{Intent, Petition, Request, Response, error};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::timeout;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Devices with their addresses.
pub(crate) type Peers = BTreeMap<DeviceId, Vec<String>>;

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
    ) -> Result<Self, ApiError> {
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
    ) -> Result<Self, ApiError> {
        Self::over(dial(node, &space_name(id), credential, expect, addresses).await?).await
    }

    async fn over(link: Link) -> Result<Self, ApiError> {
        let (sender, receiver) = link.open(SPACE_STREAM).await.map_err(|_| lost())?;
        Ok(Self { link, sender, receiver })
    }

    pub(crate) fn peer(&self) -> DeviceId {
        self.link.peer()
    }

    pub(crate) async fn call(&mut self, request: &Request) -> Result<Response, ApiError> {
        let exchange = async {
            self.sender.send(&request.to_bytes()).await?;
            self.sender.flush().await?;
            self.receiver.receive().await
        };
        let frame = timeout(RESPONSE_TIMEOUT, exchange).await.map_err(|_| lost())?;
        Response::from_bytes(&frame.map_err(|error| lost().caused_by(&error))?.ok_or_else(lost)?)
    }

    /// Runs a petition to its end, starting with `request`.
    pub(crate) async fn finish(
        &mut self,
        mut petition: Petition,
        mut request: Request,
    ) -> Result<ControlLog, ApiError> {
        while let Some(next) = petition.step(clock::tick(), self.call(&request).await?)? {
            request = next;
        }
        petition.into_log().ok_or_else(error::unexpected)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.link.close(0, "finished");
    }
}

impl Membership {
    /// Petitions the voter. A former voter may refuse or lag behind, so all known ones are tried.
    pub(crate) async fn petition(
        &self,
        credential: &DeviceKeys,
        intent: &Intent,
    ) -> Result<ControlLog, ApiError> {
        let mut peers = self.entry()?.voters();
        if let Ok(Some(space)) = self.replica() {
            let (voter, addresses) = self.voter(&space).await?;
            peers.entry(voter).or_default().extend(addresses);
        }
        let mut refusal = None;
        loop {
            let opened = Connection::open(&self.node, &self.space, &credential.signing, &peers);
            let mut connection = match opened.await {
                Ok(connection) => connection,
                Err(error) => return Err(refusal.unwrap_or(error)),
            };
            let petition = Petition::new(self.space, credential.clone(), intent.clone());
            let first = petition.fetch();
            match connection.finish(petition, first).await {
                Ok(log) => return Ok(log),
                Err(error) => refusal = refusal.or(Some(error)),
            }
            peers.remove(&connection.peer());
        }
    }
}

async fn dial(
    node: &Node,
    name: &str,
    credential: &SigningKeys,
    expect: Expect,
    addresses: &[String],
) -> Result<Link, ApiError> {
    let dial = Dial::new(node, name, expect).with_key(*credential.secret());
    dial.connect(addresses).await.map_err(|error| match error.0.first() {
        Some(ConnectError::UnknownName { address: at, .. }) => {
            let message = format!("the peer at {at} does not serve this space, or needs an update");
            ApiError::new(Problem::PEER_REFUSED, message)
        }
        _ => error.explain(unreachable(addresses)),
    })
}

fn unreachable(addresses: &[String]) -> ApiError {
    let at = addresses.first().map(|at| format!(" at {at}")).unwrap_or_default();
    let message = format!("cannot reach the space's cloud peer or owner{at}");
    ApiError::new(Problem::PEER_UNREACHABLE, rhizome_node::api_error::quoted(&message))
        .hint("try again when it is online")
}

fn lost() -> ApiError {
    ApiError::new(Problem::PEER_UNREACHABLE, "lost the connection to the space's peer")
        .hint("run the command again")
}
