//! QUIC datagrams over a WebSocket, for networks that block UDP. See `docs/format/tunnel.md`.
//!
//! A tunnel carries one connection and has its own quinn endpoint. The handshake and all layers
//! above it are the same as over UDP.

mod client;
mod socket;
mod url;

pub(crate) use client::Client;
pub use client::TunnelError;
pub use url::TunnelUrl;

use bytes::Bytes;
use futures_util::{Sink, SinkExt, Stream, StreamExt};
use socket::QueueSocket;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

/// The HTTP path of the WebSocket.
pub const TUNNEL_PATH: &str = "/v1/quic";

/// The largest WebSocket message. A message is one datagram.
pub const TUNNEL_MESSAGE_BYTES_MAX: usize = 1472;

/// The size of a WebSocket's read and write buffers: one TLS record.
pub const TUNNEL_BUFFER_BYTES: usize = 16 << 10;

/// Datagrams queued in each direction. Excess outgoing ones are dropped, which slows QUIC down.
const QUEUE_MAX: usize = 256;

/// The time that the last datagrams get when a tunnel ends. They carry the close reason.
const LINGER: Duration = Duration::from_millis(250);

/// An open WebSocket with a QUIC endpoint on it. Dropping it closes both.
pub(crate) struct Tunnel {
    pub(crate) quinn: quinn::Endpoint,
    pump: JoinHandle<()>,
}

impl Tunnel {
    pub(crate) fn new(
        remote: SocketAddr,
        server: Option<quinn::ServerConfig>,
        sink: impl Sink<Bytes> + Send + 'static,
        stream: impl Stream<Item = Bytes> + Send + 'static,
    ) -> Self {
        let (outgoing, unsent) = mpsc::channel(QUEUE_MAX);
        let (received, incoming) = mpsc::channel(QUEUE_MAX);
        let socket = Arc::new(QueueSocket { remote, outgoing, incoming: incoming.into() });
        // With the UDP socket's reset secret, this endpoint would reveal the reset token of any
        // UDP connection (RFC 9000, section 21.11).
        let (settings, runtime) = (crate::reset::settings(None), Arc::new(quinn::TokioRuntime));
        let quinn = quinn::Endpoint::new_with_abstract_socket(settings, server, socket, runtime)
            .expect("a queue socket always has a local address");
        let pump = tokio::spawn(async {
            tokio::select! {
                _ = write(unsent, sink) => {}
                _ = read(stream, received) => {}
            }
        });
        Self { quinn, pump }
    }

    /// Waits for the client's handshake. No second one is accepted once the tunnel runs.
    pub(crate) async fn accept(&mut self) -> Option<quinn::Incoming> {
        tokio::select! {
            arriving = self.quinn.accept() => arriving,
            _ = &mut self.pump => None,
        }
    }

    /// Carries the connection until it ends, the WebSocket ends, or `closing` becomes true.
    pub(crate) async fn run(mut self, mut closing: watch::Receiver<bool>) {
        let refuse_others = async {
            while let Some(arriving) = self.quinn.accept().await {
                arriving.ignore();
            }
        };
        tokio::select! {
            () = self.quinn.wait_idle() => {}
            () = refuse_others => {}
            _ = &mut self.pump => {}
            _ = closing.wait_for(|closing| *closing) => {
                self.quinn.close(0_u32.into(), b"endpoint closed");
            }
        }
        tokio::time::sleep(LINGER).await;
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.quinn.close(0_u32.into(), b"tunnel closed");
        self.pump.abort();
    }
}

async fn write(mut unsent: mpsc::Receiver<Bytes>, sink: impl Sink<Bytes>) -> Option<()> {
    let (mut sink, carried) = (pin!(sink), carried_bytes());
    loop {
        let datagram = unsent.recv().await?;
        carried.increment(datagram.len() as u64);
        sink.feed(datagram).await.ok()?;
        if unsent.is_empty() {
            sink.flush().await.ok()?;
        }
    }
}

async fn read(stream: impl Stream<Item = Bytes>, received: mpsc::Sender<Bytes>) -> Option<()> {
    let (mut stream, carried) = (pin!(stream), carried_bytes());
    loop {
        let datagram = stream.next().await?;
        carried.increment(datagram.len() as u64);
        received.send(datagram).await.ok()?;
    }
}

fn carried_bytes() -> metrics::Counter {
    metrics::counter!("rhizome_relay_bytes_total")
}
