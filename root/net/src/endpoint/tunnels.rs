//! Dialling and accepting through [tunnels](crate::tunnel), under the endpoint's limits.

use super::{ConnectError, Endpoint, Incoming, Slot, count_handshake, shake_hands};
use crate::admission::Verdict;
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
    server: quinn::ServerConfig,
    /// Weak, so that [`Endpoint::accept`] ends when the endpoint closes.
    arrived: mpsc::WeakSender<Incoming>,
    /// Each open tunnel holds one receiver.
    pub(super) closing: watch::Sender<bool>,
}

impl Tunnels {
    pub(super) fn new(mut server: quinn::ServerConfig, arrived: &mpsc::Sender<Incoming>) -> Self {
        server.max_incoming(1);
        let (arrived, closing) = (arrived.downgrade(), watch::Sender::new(false));
        Self { client: Client::default(), server, arrived, closing }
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
        let (inner, address) = (&self.inner, client.ip());
        let (gate, limit) = (inner.gate.clone(), inner.config.handshake_timeout);
        // TCP has validated the address.
        let is_admitted = self.links() < inner.config.links_max
            && matches!(gate.lock().consider(gate.now_ms(), address, true), Verdict::Accept);
        if !is_admitted {
            return count_handshake("refused");
        }
        let slot = Slot { gate, address, proven: true, completed: false };
        let mut tunnel = Tunnel::new(client, Some(inner.tunnels.server.clone()), sink, stream);
        let Ok(Some(arriving)) = timeout(limit, tunnel.accept()).await else { return };
        let Some(arrived) = inner.tunnels.arrived.upgrade() else { return };
        shake_hands(arriving, Carrier::AcceptedTunnel, slot, arrived, limit).await;
        tokio::spawn(tunnel.run(inner.tunnels.closing.subscribe()));
    }
}
