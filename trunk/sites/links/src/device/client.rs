//! Sends link requests over the identity's existing connection to a cloud peer.

use crate::protocol::{BlockName, LinkId, Request, STREAM, Status, from_frame, to_frame};
use rhizome_api::{ApiError, PROBLEMS, Problem};
use rhizome_identity::DeviceId;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// How long to wait for a connection: the pod may have started for this command.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Enough for a full frame on a slow uplink. A dead connection fails much sooner.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(600);

/// Held during a request, because a new stream cancels the previous one of its kind.
#[derive(Default)]
pub(crate) struct StreamLock(tokio::sync::Mutex<()>);

/// One cloud peer of an identity.
pub(super) struct Client {
    pub(super) node: Node,
    pub(super) identity: Arc<Identity>,
    pub(super) host: DeviceId,
    pub(super) name: String,
}

impl Client {
    pub(super) async fn all(node: &Node, identity: &Arc<Identity>) -> Result<Vec<Self>, ApiError> {
        let facts = Facts::of(identity).await?;
        let hosts = facts.members.values().filter(|member| member.live && !member.trusted);
        let client =
            |host, name| Self { node: node.clone(), identity: identity.clone(), host, name };
        Ok(hosts.map(|member| client(member.id, member.name.clone())).collect())
    }

    /// The cloud peer with this name or id, or else the only one.
    pub(super) async fn choose(
        node: &Node,
        identity: &Arc<Identity>,
        peer: Option<&str>,
    ) -> Result<Self, ApiError> {
        let mut all = Self::all(node, identity).await?;
        all.retain(|it| peer.is_none_or(|name| it.name == name || it.id().starts_with(name)));
        let (message, hint) = match (all.len(), peer) {
            (1, _) => return Ok(all.remove(0)),
            (0, None) => ("a link needs a cloud peer", "rhizome peer add INVITATION"),
            (0, Some(_)) => ("no cloud peer has that name or id", "rhizome peer list"),
            _ => ("this identity has several cloud peers", "choose one with --peer"),
        };
        Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
    }

    pub(super) fn id(&self) -> String {
        self.host.to_string()
    }

    pub(super) async fn list(&self) -> Result<Vec<Status>, ApiError> {
        self.call(&Request::List { now_ms: rhizome_home::clock::now_ms() }, &[]).await
    }

    /// A link's head, or one of its blocks.
    pub(super) async fn read(
        &self,
        id: &LinkId,
        block: Option<BlockName>,
    ) -> Result<Vec<u8>, ApiError> {
        let ((), bytes) = self.exchange(&Request::Read { id: id.clone(), block }, &[]).await?;
        Ok(bytes)
    }

    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        request: &Request,
        blocks: &[u8],
    ) -> Result<T, ApiError> {
        Ok(self.exchange(request, blocks).await?.0)
    }

    /// Returns the response, and the bytes that follow it.
    async fn exchange<T: DeserializeOwned>(
        &self,
        request: &Request,
        blocks: &[u8],
    ) -> Result<(T, Vec<u8>), ApiError> {
        let frame = to_frame(request, blocks);
        // A request is repeated once if the connection ends under it.
        for _ in 0..2 {
            let deadline = Instant::now() + CONNECT_TIMEOUT;
            let connection = self.identity.connections().link(self.host, deadline).await;
            let connection = connection.map_err(|_| self.unreachable())?;
            let _alone = self.node.state::<StreamLock>().0.lock().await;
            let exchange = async {
                let (mut sender, mut receiver) = connection.open(STREAM).await?;
                sender.send(&frame).await?;
                receiver.receive().await
            };
            match timeout(REQUEST_TIMEOUT, exchange).await.map_err(|_| self.unreachable())? {
                Ok(Some(frame)) => {
                    let (response, bytes) = from_frame::<Result<T, ApiError>>(&frame)?;
                    return Ok((response.map_err(|it| refusal(&it))?, bytes.to_vec()));
                }
                _ if connection.ended().is_some() => {}
                _ => {
                    let message = format!("cloud peer {} does not support links", self.name);
                    let error = ApiError::new(Problem::PEER_VERSION, message);
                    return Err(error.hint("ask its operator to update Rhizome"));
                }
            }
        }
        Err(self.unreachable())
    }

    pub(super) fn unreachable(&self) -> ApiError {
        ApiError::new(Problem::PEER_UNREACHABLE, format!("cannot reach cloud peer {}", self.name))
            .hint("run the command again later; an upload resumes where it stopped")
    }
}

/// Hints are chosen here, because a host must not suggest commands to the user.
fn refusal(error: &ApiError) -> ApiError {
    let problem = *PROBLEMS.iter().find(|it| it.id == error.id).unwrap_or(&Problem::PEER_REFUSED);
    let hint = match problem {
        Problem::ABORTED | Problem::HOST_STORAGE => "run the command again",
        Problem::PRECONDITION | Problem::NOT_PERMITTED | Problem::DISK => "ask the host's operator",
        _ => "rhizome link list",
    };
    ApiError::new(problem, format!("{:.1000}", error.message)).hint(hint)
}
