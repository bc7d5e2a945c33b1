//! Dialling and accepting through [tunnels](crate::tunnel), under the endpoint's limits.

use super::intake::{Servers, count_handshake};
use super::{ConnectError, Endpoint, Incoming};
use crate::link::{Carrier, Link};
use crate::tls::Expect;
use crate::tunnel::{Client, Tunnel, TunnelError, TunnelUrl};
use bytes::Bytes;
use futures_util::{Sink, Stream};
use std::net::SocketAddr;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

pub(super) struct Tunnels {
    client: Client,
    servers: Servers,
    /// Weak, so that [`Endpoint::accept`] ends when the endpoint closes.
    arrived: mpsc::WeakSender<Incoming>,
    /// Each open tunnel holds one receiver.
    pub(super) closing: watch::Sender<bool>,
}

impl Tunnels {
    pub(super) fn new(mut servers: Servers, arrived: &mpsc::Sender<Incoming>) -> Self {
        servers.usual.max_incoming(1);
        let (arrived, closing) = (arrived.downgrade(), watch::Sender::new(false));
        Self { client: Client::default(), servers, arrived, closing }
    }
}

impl Endpoint {
    /// Like [`Endpoint::connect`], through a WebSocket.
    ///
    /// # Errors
    ///
    /// Fails if the WebSocket cannot be opened, or the handshake in it fails.
    pub async fn connect_tunnel(
        &self,
        url: &TunnelUrl,
        name: &str,
        seed: [u8; 32],
        expect: Expect,
    ) -> Result<Link, ConnectError> {
        let inner = &self.inner;
        let opening = Box::pin(inner.tunnels.client.open(inner.local.ip(), url));
        let opened = timeout(inner.config.handshake_timeout, opening).await;
        let (tunnel, remote) = opened
            .unwrap_or(Err(TunnelError::Timeout))
            .map_err(|reason| ConnectError::Tunnel { url: url.clone(), reason })?;
        let carrier = Carrier::DialledTunnel(url.clone());
        let link = self.handshake(&tunnel.quinn, carrier, remote, name, seed, expect).await?;
        tokio::spawn(tunnel.run(inner.tunnels.closing.subscribe()));
        Ok(link)
    }

    /// Performs the handshake on a WebSocket that `client` opened, given as its binary messages.
    /// The connection then arrives at [`Endpoint::accept`], and the WebSocket closes with it.
    pub async fn accept_tunnel(
        &self,
        client: SocketAddr,
        sink: impl Sink<Bytes> + Send + 'static,
        stream: impl Stream<Item = Bytes> + Send + 'static,
    ) {
        let inner = &self.inner;
        let (servers, limit) = (inner.tunnels.servers.clone(), inner.config.handshake_timeout);
        let has_room = self.links() < inner.config.links_max;
        // TCP has validated the address.
        let Some(Ok(slot)) = has_room.then(|| inner.gate.admit(client.ip(), true)) else {
            return count_handshake("refused");
        };
        let mut tunnel = Tunnel::new(client, Some(servers.usual.clone()), sink, stream);
        let Ok(Some(arriving)) = timeout(limit, tunnel.accept()).await else { return };
        let Some(arrived) = inner.tunnels.arrived.upgrade() else { return };
        servers.shake_hands(arriving, Carrier::AcceptedTunnel, slot, arrived).await;
        tokio::spawn(tunnel.run(inner.tunnels.closing.subscribe()));
    }
}
