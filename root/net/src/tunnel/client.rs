//! Opens the WebSocket of a tunnel, using the system's root certificates and `HTTPS_PROXY`.

use super::{TUNNEL_BUFFER_BYTES, TUNNEL_MESSAGE_BYTES_MAX, TUNNEL_PATH, Tunnel, TunnelUrl};
use crate::http;
use futures_util::{SinkExt, StreamExt};
use reqwest::{StatusCode, header};
use std::future::ready;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use tokio::sync::OnceCell;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::client::generate_key;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{self, Message};

/// Why a WebSocket could not be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TunnelError {
    /// DNS, TCP, TLS or HTTP failed. Holds the innermost cause; the others only name layers.
    #[error("{0}")]
    Request(String),
    /// The server responded with this status instead of upgrading.
    #[error("{TUNNEL_PATH} returned HTTP {0}; the host is outdated or a proxy blocks WebSockets")]
    Status(u16),
    /// The server did not respond.
    #[error("timed out")]
    Timeout,
}

impl From<reqwest::Error> for TunnelError {
    fn from(error: reqwest::Error) -> Self {
        Self::Request(http::root_cause(&error).to_string())
    }
}

/// HTTP clients, built on first use because loading root certificates is slow.
#[derive(Default)]
pub(crate) struct Client {
    plain: OnceCell<reqwest::Client>,
    tls: OnceCell<reqwest::Client>,
}

impl Client {
    /// Connects from the endpoint's `local` address. Also returns the TCP peer's address.
    pub(crate) async fn open(
        &self,
        local: IpAddr,
        url: &TunnelUrl,
    ) -> Result<(Tunnel, SocketAddr), TunnelError> {
        let (client, scheme) = if url.tls { (&self.tls, "https") } else { (&self.plain, "http") };
        let client = client.get_or_try_init(|| ready(build(local, url.tls))).await?;
        let request = client
            .get(format!("{scheme}://{}{TUNNEL_PATH}", url.authority()))
            .header(header::CONNECTION, "Upgrade")
            .header(header::UPGRADE, "websocket")
            .header(header::SEC_WEBSOCKET_VERSION, "13")
            .header(header::SEC_WEBSOCKET_KEY, generate_key());
        let response = request.send().await?;
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            return Err(TunnelError::Status(response.status().as_u16()));
        }
        let unknown = (Ipv4Addr::LOCALHOST, url.authority().port()).into();
        let remote = response.remote_addr().unwrap_or(unknown);
        let config = WebSocketConfig::default()
            .read_buffer_size(TUNNEL_BUFFER_BYTES)
            .write_buffer_size(TUNNEL_BUFFER_BYTES)
            .max_write_buffer_size(4 * TUNNEL_BUFFER_BYTES)
            .max_frame_size(Some(TUNNEL_MESSAGE_BYTES_MAX))
            .max_message_size(Some(TUNNEL_MESSAGE_BYTES_MAX));
        let upgraded = response.upgrade().await?;
        let socket = WebSocketStream::from_raw_socket(upgraded, Role::Client, Some(config)).await;
        let (sink, stream) = socket.split();
        let sink = sink.with(|bytes| ready(Ok::<_, tungstenite::Error>(Message::Binary(bytes))));
        // The stream ends after an error.
        let stream = stream
            .filter_map(|read| ready(read.ok().filter(Message::is_binary).map(Message::into_data)));
        Ok((Tunnel::new(remote, None, sink, stream), remote))
    }
}

fn build(local: IpAddr, tls: bool) -> reqwest::Result<reqwest::Client> {
    let builder = http::client()
        .http1_only()
        .pool_max_idle_per_host(0)
        .local_address(Some(local).filter(|local| !local.is_unspecified()));
    let builder = if tls { builder } else { builder.tls_certs_only([]) };
    if tls && !local.is_loopback() { builder.build() } else { builder.no_proxy().build() }
}
