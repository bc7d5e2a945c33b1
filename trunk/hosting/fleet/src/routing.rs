//! Requests between nodes. Each has its own QUIC connection, on which both sides prove the host's
//! transport key. An empty frame accepts the request.

use crate::heartbeat::{self, MISSED_MAX, Member};
use crate::ownership::Owner;
use crate::{Fleet, log_failure};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rhizome_bucket::{decode, encode};
use rhizome_enroll::linking::{self, Dialer};
use rhizome_home::IdentityHome;
use rhizome_home::blocking::block_in_place;
use rhizome_net::{Expect, FrameReceiver, FrameSender, Incoming, Link, PeerAddress};
use rhizome_node::Node;
use rhizome_node::peers::handshakes::Handshakes;
use rhizome_node::storage::{Forwarded, NODE_STREAM};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// An admitter responds to a newcomer's message once its user has typed the digits.
const LINKING_TIMEOUT: Duration = Duration::from_secs(300);
const LINKING_RESPONSES_MAX: usize = 4;

/// Bounds the linking messages whose responses are awaited, fairly between addresses.
static RELAYED: Handshakes = Handshakes::new();

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Request {
    /// The entry with this name changed.
    Refresh(String),
    /// The connection's further streams belong to the client at this address.
    Forward(SocketAddr, Forwarded),
    /// A newcomer's message. The admitter's responses follow the acceptance.
    Linking(IpAddr, ByteBuf),
}

/// Each node has its own name, so a request never reaches another node at a reused address.
pub(crate) fn server_name(id: &str) -> String {
    format!("{id}.node1.rhizome")
}

impl Fleet {
    /// Connects to the owner. If it does not respond, waits until it can be replaced.
    pub(crate) async fn reach_owner(
        &self,
        node: &Node,
        home: &IdentityHome,
        request: &Request,
    ) -> io::Result<Option<Link>> {
        let deadline =
            Instant::now() + (MISSED_MAX + 2) * self.heartbeat_interval + REQUEST_TIMEOUT;
        loop {
            let Owner::Other(owner) = block_in_place(|| self.settle(node, home))? else {
                return Ok(None);
            };
            if Instant::now() > deadline {
                let addresses = owner.heartbeat.addresses.join(", ");
                let message = format!("no response from {addresses}; check its node_address");
                return Err(io::Error::other(message));
            }
            if let Some((link, _)) = call(node, &owner, request).await {
                metrics::counter!("rhizome_forwarded_connections_total").increment(1);
                return Ok(Some(link));
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Has all other nodes mirror an entry. One that misses this learns it from the heartbeat.
    pub(crate) async fn announce(&self, node: &Node, name: &str) {
        let members = log_failure("list the nodes", heartbeat::members(&self.bucket));
        let request = Request::Refresh(name.to_owned());
        let others = members.iter().flatten().filter(|member| member.id != self.id);
        let calls = futures_util::future::join_all(others.map(|it| call(node, it, &request))).await;
        if members.is_none() || calls.iter().any(Option::is_none) {
            self.signals.unannounced.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) async fn offer_linking(
        &self,
        node: &Node,
        from: IpAddr,
        message: &[u8],
        responses: mpsc::WeakSender<Vec<u8>>,
    ) -> Option<()> {
        // As of the last heartbeat: anyone can send this, and must not cause bucket requests.
        let members = crate::lock(&self.signals.others).clone();
        let request = Request::Linking(from, message.to_vec().into());
        let calls = members.iter().map(|member| call(node, member, &request)).collect();
        let (link, mut receiver) = first_success(calls).await?;
        let relay = async move {
            let _open = link;
            while let Some(response) = receiver.receive().await.ok()? {
                responses.upgrade()?.send(response.into()).await.ok()?;
            }
            Some(())
        };
        node.tasks().spawn(RELAYED.run(from, timeout(LINKING_TIMEOUT, relay)));
        Some(())
    }

    /// Serves another node's request. Returns a forwarded connection, for the node to serve.
    pub(crate) async fn respond(&self, node: &Node, link: Link) -> Option<Incoming> {
        if link.peer() != node.transport().device_id() {
            link.close(0, "not a node of this host");
            return None;
        }
        let (_, mut sender, mut receiver) = link.accept_stream().await.ok()?;
        match decode(&receiver.receive().await.ok()??).ok()? {
            Request::Forward(from, conversation) => {
                sender.send(&[]).await.ok()?;
                return accept_forwarded(node, link, from, conversation).await;
            }
            Request::Refresh(name) => {
                log_failure("mirror a tenant", block_in_place(|| self.refresh(node, &name)))?;
                sender.send(&[]).await.ok()?;
                link.closed().await;
            }
            Request::Linking(from, message) => tokio::select! {
                _ = relay_to_admitter(node, from, &message, sender) => {}
                _ = link.closed() => {}
            },
        }
        None
    }
}

async fn accept_forwarded(
    node: &Node,
    link: Link,
    from: SocketAddr,
    conversation: Forwarded,
) -> Option<Incoming> {
    let forwarder = link.peer();
    match conversation {
        Forwarded::Connection(name, peer) => {
            return Some(Incoming {
                link: link.on_behalf_of(peer, &name, from)?,
                name,
                peer,
                refused: None,
            });
        }
        Forwarded::Recovery(identity) => {
            rhizome_host::serve_forwarded_recovery(node, &identity, &link).await;
        }
        Forwarded::Browser => {
            let link = link.on_behalf_of(forwarder, "", from)?;
            rhizome_http::serve_forwarded_browser(node, &link).await;
        }
    }
    None
}

async fn relay_to_admitter(
    node: &Node,
    address: IpAddr,
    message: &[u8],
    mut sender: FrameSender,
) -> Option<()> {
    let (answers, mut queue) = mpsc::channel(LINKING_RESPONSES_MAX);
    let dialer = Dialer { address, answers };
    let mut frame = linking::relay_to_admitter(node, &dialer, message).then(Vec::new)?;
    loop {
        sender.send(&frame).await.ok()?;
        frame = queue.recv().await?;
    }
}

/// Sends a request. `None` if the node declines it or does not respond.
async fn call(node: &Node, member: &Member, request: &Request) -> Option<(Link, FrameReceiver)> {
    let exchange = async {
        let dials = member.heartbeat.addresses.iter().map(|address| dial(node, member, address));
        let link = first_success(dials.collect()).await?;
        let (mut sender, mut receiver) = link.open(NODE_STREAM).await.ok()?;
        sender.send(&encode(request)).await.ok()?;
        receiver.receive().await.ok()??;
        Some((link, receiver))
    };
    timeout(REQUEST_TIMEOUT, exchange).await.ok()?
}

async fn dial(node: &Node, member: &Member, address: &str) -> Option<Link> {
    let (name, key) = (&server_name(&member.id), node.transport());
    let sockets = address.parse::<PeerAddress>().ok()?.resolve().await.ok()?;
    let connect = |socket| async move {
        let expect = Expect::Key(key.device_id());
        node.endpoint().connect(socket, name, *key.secret(), expect).await.ok()
    };
    first_success(sockets.into_iter().map(connect).collect()).await
}

async fn first_success<T, F: Future<Output = Option<T>>>(
    mut all: FuturesUnordered<F>,
) -> Option<T> {
    loop {
        if let Some(success) = all.next().await? {
            return Some(success);
        }
    }
}
