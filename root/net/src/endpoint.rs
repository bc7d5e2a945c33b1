//! The endpoint: the one UDP socket of a process, over which it dials and is dialled.
//!
//! It performs the mutual proof of device keys, tells by the dialled name which identity is meant,
//! and keeps floods of handshakes within bounds. It leaves to others who is admitted.

mod intake;
mod tunnels;
mod unidentified;

use crate::address::ResolveError;
use crate::alpn;
use crate::config::{NetConfig, SOCKET_BUFFER_BYTES};
use crate::congestion::Closing;
use crate::link::{Carrier, Link, LinkError};
use crate::reset;
use crate::tls::{Expect, KeyRing, Tls, device_in};
use crate::tunnel::{TunnelError, TunnelUrl};
use intake::{Gate, Intake, Servers};
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig};
use quinn::{ConnectionError, TransportErrorCode, VarInt};
use rhizome_identity::{DeviceId, OtherProtocol};
use rustls_pki_types::CertificateDer;
use std::fmt;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::mpsc;
use tunnels::Tunnels;

/// How many finished handshakes may wait for [`Endpoint::accept`]. Further ones keep their
/// handshake slot, so that a slow acceptor slows the intake down.
const ARRIVALS_MAX: usize = 64;

/// How long [`Endpoint::close`] waits for the peers to hear of it; they would notice by silence.
const CLOSE_WAIT: Duration = Duration::from_secs(2);

/// The TLS alert `access_denied` (RFC 8446, section 6.2), by which a server says that nobody there
/// answers for a name.
const ALERT_ACCESS_DENIED: u8 = 49;

/// The alert `no_application_protocol` (RFC 7301, section 3.2): the peer has protocol 1.
const ALERT_NO_APPLICATION_PROTOCOL: u8 = 120;

/// Closes a connection between two protocols. `docs/format/conversations.md` lists all codes.
const OTHER_PROTOCOL_CODE: u32 = 6;

/// Why an endpoint could not be bound.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BindError {
    /// The address is taken, or not ours.
    #[error("cannot bind socket to {listen}")]
    Socket {
        /// The address.
        listen: SocketAddr,
        /// What the system said.
        source: std::io::Error,
    },
    /// TLS refused its settings.
    #[error("cannot configure TLS")]
    Tls {
        /// What TLS said.
        source: rustls::Error,
    },
}

/// Why a peer could not be reached.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConnectError {
    /// Another device answered. Either the address is stale, or somebody is in between.
    #[error("handshake failed: reached device {found}, expected {expected}")]
    WrongKey {
        /// The device that was wanted.
        expected: DeviceId,
        /// The key that was shown. It was not proven, since it was not wanted.
        found: DeviceId,
    },
    /// Nobody there answers for the name.
    #[error("peer at {address} does not serve {name}")]
    UnknownName {
        /// The address.
        address: SocketAddr,
        /// The name.
        name: String,
    },
    /// The peer speaks another version of the protocol.
    #[error("peer at {address} {protocol}")]
    Protocol {
        /// The address.
        address: SocketAddr,
        /// Which side needs an update.
        protocol: OtherProtocol,
    },
    /// The peer takes no further handshakes at the moment.
    #[error("{address} refused the connection")]
    Refused {
        /// The address.
        address: SocketAddr,
    },
    /// Nobody answered in time.
    #[error("{address} did not respond within {} ms{}", .after.as_millis(), consent_hint(.address))]
    Silent {
        /// The address.
        address: SocketAddr,
        /// How long we waited.
        after: Duration,
    },
    /// The name or the address cannot be dialled at all.
    #[error("cannot connect to {name} at {address}")]
    Undialable {
        /// The address.
        address: SocketAddr,
        /// The name.
        name: String,
        /// What QUIC said.
        source: quinn::ConnectError,
    },
    /// TLS refused our own key or settings.
    #[error("cannot configure TLS")]
    Tls {
        /// What TLS said.
        source: rustls::Error,
    },
    /// The handshake failed.
    #[error("handshake with {address} failed")]
    Handshake {
        /// The address.
        address: SocketAddr,
        /// How it ended.
        source: LinkError,
    },
    /// The peer's name did not resolve.
    #[error(transparent)]
    Resolve(ResolveError),
    /// The WebSocket could not be opened.
    #[error("cannot connect to {url}: {reason}")]
    Tunnel {
        /// The WebSocket address.
        url: TunnelUrl,
        /// What failed.
        reason: TunnelError,
    },
}

impl ConnectError {
    /// Whether a server responded that it is not the wanted peer.
    #[must_use]
    pub const fn is_response(&self) -> bool {
        matches!(self, Self::WrongKey { .. } | Self::UnknownName { .. } | Self::Protocol { .. })
    }
}

/// A peer that has dialled us and proven its key. Whether it is welcome is for the caller to say.
#[derive(Debug)]
pub struct Incoming {
    /// The name it dialled; the key ring has a key for it.
    pub name: String,
    /// The device it has proven to be.
    pub peer: DeviceId,
    /// The link to it.
    pub link: Link,
    /// Present if the peer was refused for its protocol. The link is then closed.
    pub refused: Option<OtherProtocol>,
}

/// The endpoint of a process. Cloning is cheap; dropping the last clone closes all its links.
#[derive(Clone)]
pub struct Endpoint {
    inner: Arc<Inner>,
}

struct Inner {
    quinn: quinn::Endpoint,
    /// Dials IPv6 where `quinn` listens for IPv4 alone; made when first needed.
    ipv6: OnceLock<quinn::Endpoint>,
    tunnels: Tunnels,
    tls: Tls,
    config: NetConfig,
    dialling: Arc<quinn::TransportConfig>,
    closing: Closing,
    arrivals: tokio::sync::Mutex<mpsc::Receiver<Incoming>>,
    gate: Arc<Gate>,
    local: SocketAddr,
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Endpoint({})", self.inner.local)
    }
}

impl Endpoint {
    /// Binds the socket and begins to answer for the names in `ring`. Needs a tokio runtime.
    pub fn bind(config: NetConfig, ring: Arc<dyn KeyRing>) -> Result<Self, BindError> {
        let (tls, closing, listen) = (Tls::new(config.protocol), Closing::default(), config.listen);
        let server = tls.server(ring).map_err(|source| BindError::Tls { source })?;
        let servers = Servers::new(&config, server, &closing);
        let (quinn, local) = open_socket(&config, listen, Some(servers.usual.clone()))
            .map_err(|source| BindError::Socket { listen, source })?;
        let (arrived, arrivals) = mpsc::channel(ARRIVALS_MAX);
        let tunnels = Tunnels::new(servers.clone(), &arrived);
        let gate = Arc::new(Gate::new(&config));
        let links_max = config.links_max;
        let intake =
            Intake { quinn: quinn.clone(), gate: gate.clone(), servers, arrived, links_max };
        tokio::spawn(intake.run());
        tracing::info!(%local, "listening");
        let dialling = config.transport(config.keep_alive, &closing);
        let (arrivals, ipv6) = (arrivals.into(), OnceLock::new());
        let inner =
            Inner { quinn, ipv6, tunnels, tls, config, dialling, closing, arrivals, gate, local };
        Ok(Self { inner: Arc::new(inner) })
    }

    /// Where the endpoint listens, with the port it was given.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.inner.local
    }

    /// Dials `address` and asks for `name`, as the device whose secret is `seed`. Returns once the
    /// peer has proven the key that `expect` wants.
    pub async fn connect(
        &self,
        address: SocketAddr,
        name: &str,
        seed: [u8; 32],
        expect: Expect,
    ) -> Result<Link, ConnectError> {
        let socket = self.inner.dialling_to(address);
        self.handshake(socket, Carrier::Udp, address, name, seed, expect).await
    }

    async fn handshake(
        &self,
        socket: &quinn::Endpoint,
        carrier: Carrier,
        address: SocketAddr,
        name: &str,
        seed: [u8; 32],
        expect: Expect,
    ) -> Result<Link, ConnectError> {
        let seed = zeroize::Zeroizing::new(seed);
        let (tls, expected) =
            self.inner.tls.client(&seed, expect).map_err(|source| ConnectError::Tls { source })?;
        let crypto = QuicClientConfig::try_from(tls)
            .expect("the algorithms of ring contain the one that QUIC begins with");
        let mut client = quinn::ClientConfig::new(Arc::new(crypto));
        client.transport_config(self.inner.dialling.clone());
        client.token_store(Arc::new(quinn::NoneTokenStore));
        let connecting = socket.connect_with(client, address, name);
        let connecting = connecting.map_err(|source| ConnectError::Undialable {
            address,
            name: name.to_owned(),
            source,
        })?;
        let after = self.inner.config.handshake_timeout;
        let connection = match tokio::time::timeout(after, connecting).await {
            Ok(Ok(connection)) => connection,
            Ok(Err(error)) => {
                return Err(match expected.mismatch() {
                    Some((expected, found)) => ConnectError::WrongKey { expected, found },
                    None => dial_error(address, name, after, error),
                });
            }
            Err(_) => return Err(ConnectError::Silent { address, after }),
        };
        let peer = proven_peer(&connection).expect("the handshake has checked the key");
        let (_, selected) = handshake_data(&connection).expect("QUIC requires ALPN");
        if let Some(protocol) = alpn::server_protocol(self.inner.config.protocol, &selected) {
            // The server closes the connection once it has our key.
            tokio::time::timeout(CLOSE_WAIT, connection.closed()).await.ok();
            return Err(ConnectError::Protocol { address, protocol });
        }
        tracing::debug!(%address, name, %peer, "connection opened");
        metrics::counter!("rhizome_net_links_opened_total", "side" => "dialled").increment(1);
        Ok(Link::new(connection, carrier, peer, name.to_owned()))
    }

    /// The next peer that has dialled us, or `None` once the endpoint is closed.
    pub async fn accept(&self) -> Option<Incoming> {
        self.inner.arrivals.lock().await.recv().await
    }

    /// Handshakes under way that others began.
    #[must_use]
    pub fn handshakes(&self) -> u32 {
        self.inner.gate.in_progress()
    }

    /// Links that are open, both ways, and handshakes that have begun.
    #[must_use]
    pub fn links(&self) -> usize {
        let udp: usize = self.inner.sockets().map(quinn::Endpoint::open_connections).sum();
        udp + self.inner.tunnels.closing.receiver_count()
    }

    /// Closes all links and stops listening; waits a moment for the peers to hear of it.
    pub async fn close(&self) {
        self.inner.shut();
        for socket in self.inner.sockets() {
            tokio::time::timeout(CLOSE_WAIT, socket.wait_idle()).await.ok();
        }
        tokio::time::timeout(CLOSE_WAIT, self.inner.tunnels.closing.closed()).await.ok();
    }
}

impl Inner {
    fn shut(&self) {
        self.closing.begin();
        self.tunnels.closing.send_replace(true);
        self.sockets().for_each(|socket| socket.close(VarInt::from_u32(0), b"endpoint closed"));
    }

    fn sockets(&self) -> impl Iterator<Item = &quinn::Endpoint> {
        std::iter::once(&self.quinn).chain(self.ipv6.get())
    }

    /// The socket that reaches an address, if any does. One that is kept to loopback or to one
    /// network stays there.
    fn dialling_to(&self, address: SocketAddr) -> &quinn::Endpoint {
        let local = match (self.local.ip(), address) {
            (IpAddr::V4(local), SocketAddr::V6(_)) if local.is_unspecified() => {
                Ipv6Addr::UNSPECIFIED
            }
            (IpAddr::V4(local), SocketAddr::V6(_)) if local.is_loopback() => Ipv6Addr::LOCALHOST,
            _ => return &self.quinn,
        };
        // A socket opened after the close would stay open.
        if self.ipv6.get().is_none() && !self.closing.has_begun() {
            match open_socket(&self.config, (local, 0).into(), None) {
                Ok((opened, _)) => drop(self.ipv6.set(opened)),
                Err(error) => tracing::debug!(%error, "IPv6 is unavailable"),
            }
        }
        self.ipv6.get().unwrap_or(&self.quinn)
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.shut();
    }
}

/// Binds a socket for QUIC, which answers on it as `server`.
fn open_socket(
    config: &NetConfig,
    listen: SocketAddr,
    server: Option<quinn::ServerConfig>,
) -> std::io::Result<(quinn::Endpoint, SocketAddr)> {
    let socket = crate::socket::bind_udp(listen, SOCKET_BUFFER_BYTES)?;
    let runtime = Arc::new(quinn::TokioRuntime);
    let settings = reset::settings(config.reset_secret);
    let quinn = quinn::Endpoint::new_with_abstract_socket(settings, server, socket, runtime)?;
    let local = quinn.local_addr()?;
    Ok((quinn, local))
}

/// macOS drops packets to the local network until the user allows them.
fn consent_hint(address: &SocketAddr) -> &'static str {
    let is_local = match address.ip().to_canonical() {
        IpAddr::V4(ip) => ip.is_private() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    };
    match cfg!(target_os = "macos") && is_local {
        true => "; check that System Settings > Privacy & Security > Local Network allows Rhizome",
        false => "",
    }
}

/// What a failed dial means.
fn dial_error(
    address: SocketAddr,
    name: &str,
    after: Duration,
    error: ConnectionError,
) -> ConnectError {
    match &error {
        ConnectionError::TimedOut => return ConnectError::Silent { address, after },
        ConnectionError::ConnectionClosed(close) => {
            if close.error_code == TransportErrorCode::CONNECTION_REFUSED {
                return ConnectError::Refused { address };
            }
            if close.error_code == TransportErrorCode::crypto(ALERT_ACCESS_DENIED) {
                return ConnectError::UnknownName { address, name: name.to_owned() };
            }
            if close.error_code == TransportErrorCode::crypto(ALERT_NO_APPLICATION_PROTOCOL) {
                return ConnectError::Protocol { address, protocol: OtherProtocol::Older };
            }
        }
        _ => {}
    }
    ConnectError::Handshake { address, source: error.into() }
}

/// The device the other side has proven to be.
fn proven_peer(connection: &quinn::Connection) -> Option<DeviceId> {
    let keys = connection.peer_identity()?.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    device_in(keys.first()?).ok()
}

/// The server name and the ALPN name of a completed handshake.
fn handshake_data(connection: &quinn::Connection) -> Option<(Option<String>, Vec<u8>)> {
    let data = connection.handshake_data()?.downcast::<HandshakeData>().ok()?;
    Some((data.server_name, data.protocol?))
}

#[cfg(test)]
mod tests;
