//! Connects to a peer's addresses: over UDP if possible, otherwise through a WebSocket.
//!
//! Sync, linking, hosting, spaces and recovery all dial through [`Dial`].

use crate::Node;
use crate::peers::path_probe;
use futures_util::future::{BoxFuture, join_all};
use futures_util::stream::{FuturesUnordered, StreamExt};
use rhizome_api::ApiError;
use rhizome_api::pin::ISOLATED_FILE;
use rhizome_home::clock;
use rhizome_net::{Carrier, ConnectError, Expect, Link, PeerAddress, TunnelUrl};
use std::collections::BTreeSet;
use std::fmt;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The head start of each address over the next: an intercontinental round trip.
const STAGGER: Duration = Duration::from_millis(300);

/// The head start of UDP over WebSockets, enough for one retransmission.
const UDP_HEAD_START: Duration = Duration::from_secs(1);

/// The most UDP addresses that one dial tries.
const SOCKETS_MAX: usize = 16;

/// The most WebSocket addresses that one dial tries.
const TUNNELS_MAX: usize = 4;

/// One way to reach a peer.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Route {
    /// QUIC over UDP.
    Udp(SocketAddr),
    /// QUIC over a WebSocket.
    Tunnel(TunnelUrl),
}

impl Route {
    /// The route to the peer of `link`. There is none if the peer opened a tunnel to this pod.
    #[must_use]
    pub fn of(link: &Link) -> Option<Self> {
        match link.carrier() {
            Carrier::Udp => Some(Self::Udp(link.remote_addr())),
            Carrier::DialledTunnel(url) => Some(Self::Tunnel(url.clone())),
            Carrier::AcceptedTunnel => None,
        }
    }

    /// The UDP routes among `addresses`, and the errors of the names that did not resolve.
    pub async fn udp(addresses: &[String]) -> (Vec<Self>, Vec<ConnectError>) {
        let parsed: Vec<PeerAddress> = addresses.iter().filter_map(|at| at.parse().ok()).collect();
        let (mut sockets, mut errors) = (Vec::new(), Vec::new());
        for resolved in join_all(parsed.iter().map(PeerAddress::resolve)).await {
            match resolved {
                Ok(found) => sockets.extend(found),
                Err(error) => errors.push(ConnectError::Resolve(error)),
            }
        }
        (in_dial_order(sockets).into_iter().map(Self::Udp).collect(), errors)
    }

    /// The WebSocket routes among `addresses`, or else those that their DNS names imply.
    #[must_use]
    pub fn tunnels(node: &Node, addresses: &[String]) -> Vec<Self> {
        let mut urls: Vec<TunnelUrl> = addresses.iter().filter_map(|at| at.parse().ok()).collect();
        // Behind a reverse proxy, a host may announce only its loopback listener.
        if urls.iter().all(|url| url.authority().is_loopback()) {
            urls.extend(addresses.iter().filter_map(|at| TunnelUrl::implied_by(&at.parse().ok()?)));
        }
        // A pod that listens on loopback stays off the network, as it does with UDP.
        let (is_confined, mut seen) = (node.listening().ip().is_loopback(), BTreeSet::new());
        urls.retain(|url| !is_confined || url.authority().is_loopback());
        urls.retain(|url| seen.insert(url.clone()));
        urls.into_iter().take(TUNNELS_MAX).map(Self::Tunnel).collect()
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Udp(address) => address.fmt(f),
            Self::Tunnel(url) => url.fmt(f),
        }
    }
}

fn in_dial_order(mut sockets: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let mut seen = BTreeSet::new();
    sockets.retain(|socket| seen.insert(*socket));
    // Anyone on the LAN can put discovered addresses before the configured ones: keep both ends.
    while sockets.len() > SOCKETS_MAX {
        sockets.remove(SOCKETS_MAX / 2);
    }
    // Discovery reports link-local addresses even for pods that listen only on IPv4.
    sockets.sort_by_key(|socket| matches!(socket, SocketAddr::V6(at) if at.scope_id() != 0));
    sockets
}

/// Why each route failed. Responses from a pod come first.
#[derive(Debug)]
pub struct DialError(pub Vec<ConnectError>);

impl DialError {
    /// Adds the causes to `unreachable`, or replaces it if the peer runs another protocol version.
    #[must_use]
    pub fn explain(&self, unreachable: ApiError) -> ApiError {
        match self.0.first() {
            Some(first) if first.is_response() || self.0.len() == 1 => {
                crate::api_error::undialled(first, unreachable)
            }
            Some(_) => unreachable.caused_by(self),
            None => unreachable,
        }
    }
}

impl fmt::Display for DialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
    }
}

impl std::error::Error for DialError {}

/// The service to connect to, and the keys of both sides.
#[derive(Clone, Copy)]
pub struct Dial<'a> {
    node: &'a Node,
    name: &'a str,
    expect: Expect,
    seed: Option<[u8; 32]>,
    is_probed: bool,
}

impl<'a> Dial<'a> {
    /// Dials the TLS server name `name` with a fresh key, which links no two connections.
    #[must_use]
    pub const fn new(node: &'a Node, name: &'a str, expect: Expect) -> Self {
        Self { node, name, expect, seed: None, is_probed: false }
    }

    /// Authenticates with this secret key instead.
    #[must_use]
    pub const fn with_key(self, seed: [u8; 32]) -> Self {
        Self { seed: Some(seed), ..self }
    }

    /// Prefers a WebSocket to a UDP path that passes only the handshake. This costs a probe, so it
    /// is for rare connections and for paths that have stalled.
    #[must_use]
    pub const fn probed(self) -> Self {
        Self { is_probed: true, ..self }
    }

    /// Returns the first connection to any of `addresses`. Malformed addresses are skipped.
    ///
    /// # Errors
    ///
    /// Fails once every route has failed.
    pub fn connect(self, addresses: &'a [String]) -> BoxFuture<'a, Result<Link, DialError>> {
        Box::pin(async move {
            self.udp_then_tunnels(addresses).await.map_err(|mut errors| {
                errors
                    .sort_by_key(|it| (!it.is_response(), matches!(it, ConnectError::Resolve(_))));
                DialError(errors)
            })
        })
    }

    /// Connects over one route.
    ///
    /// # Errors
    ///
    /// Fails if the peer is unreachable, does not serve the name, or has another key.
    pub fn over(self, route: Route) -> BoxFuture<'a, Result<Link, ConnectError>> {
        let Self { node, name, expect, seed, .. } = self;
        let (endpoint, seed) = (node.endpoint(), seed.unwrap_or_else(clock::random));
        Box::pin(async move {
            match route {
                Route::Udp(address) => endpoint.connect(address, name, seed, expect).await,
                Route::Tunnel(url) => endpoint.connect_tunnel(&url, name, seed, expect).await,
            }
        })
    }

    async fn udp_then_tunnels(self, addresses: &[String]) -> Result<Link, Vec<ConnectError>> {
        let tunnels = Route::tunnels(self.node, addresses);
        let is_probed = self.is_probed && !tunnels.is_empty();
        let mut udp = pin!(Self { is_probed, ..self }.udp(addresses));
        let mut tunnels = pin!(self.race(tunnels, Vec::new()));
        let (udp_errors, tunnel_errors) = match timeout(UDP_HEAD_START, &mut udp).await {
            Ok(Ok(link)) => return Ok(link),
            Ok(Err(errors)) if errors.iter().any(ConnectError::is_response) => return Err(errors),
            Ok(Err(errors)) => match tunnels.await {
                Ok(link) => return Ok(link),
                Err(more) => (errors, more),
            },
            // Inverted, so that the first success ends both.
            Err(_) => match tokio::try_join!(invert(udp), invert(&mut tunnels)) {
                Ok(errors) => errors,
                Err(link) => return Ok(link),
            },
        };
        Err(udp_errors.into_iter().chain(tunnel_errors).collect())
    }

    /// Connects without the WebSocket fallback.
    pub(super) async fn udp(self, addresses: &[String]) -> Result<Link, Vec<ConnectError>> {
        let (routes, errors) = Route::udp(addresses).await;
        self.race(routes, errors).await
    }

    /// Connects over a UDP route that carries data, if there is one.
    pub(super) async fn working_udp(self, addresses: &[String]) -> Option<Link> {
        let probe = |route: Route| async move {
            path_probe::carries(self.node, &route).await.ok()?.then_some(route)
        };
        let (routes, _) = Route::udp(addresses).await;
        let routes = routes.into_iter().filter(|_| !self.is_isolated());
        let mut probes: FuturesUnordered<_> = routes.map(probe).collect();
        while let Some(probed) = probes.next().await {
            if let Some(route) = probed
                && let Ok(link) = self.over(route).await
            {
                return Some(link);
            }
        }
        None
    }

    fn is_isolated(self) -> bool {
        self.node.dir().join(ISOLATED_FILE).exists()
    }

    /// Starts the routes in quick succession, so that an unresponsive one delays no other.
    async fn race(
        self,
        routes: Vec<Route>,
        mut errors: Vec<ConnectError>,
    ) -> Result<Link, Vec<ConnectError>> {
        if self.is_isolated() {
            return Err(errors);
        }
        let attempt = |delay: Duration, route: Route| async move {
            sleep(delay).await;
            // A probe that times out has given the WebSocket its chance. UDP may only be slow.
            if self.is_probed
                && matches!(route, Route::Udp(_))
                && let Err(error) = path_probe::carries(self.node, &route).await
            {
                return (Err(error), route);
            }
            (self.over(route.clone()).await, route)
        };
        let mut attempts: FuturesUnordered<_> =
            (0..).zip(routes).map(|(n, route)| attempt(STAGGER * n, route)).collect();
        let mut retried = BTreeSet::new();
        while let Some((outcome, route)) = attempts.next().await {
            match outcome {
                Ok(link) => return Ok(link),
                // A host that is being added learns the name long before other routes time out.
                Err(ConnectError::UnknownName { .. })
                    if !attempts.is_empty() && retried.insert(route.clone()) =>
                {
                    attempts.push(attempt(2 * STAGGER, route));
                }
                Err(error) => errors.push(error),
            }
        }
        Err(errors)
    }
}

async fn invert<T, E>(outcome: impl Future<Output = Result<T, E>>) -> Result<E, T> {
    outcome.await.map_or_else(Ok, Err)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn link_local_addresses_keep_their_zone_and_are_tried_last() {
        let known = ["[fe80::1%3]:7", "192.0.2.1:7", "wss://pods.example", "192.0.2.1:7"];
        let (routes, errors) = Route::udp(&known.map(str::to_owned)).await;
        let routes: Vec<_> = routes.iter().map(ToString::to_string).collect();
        assert_eq!(routes, ["192.0.2.1:7", "[fe80::1%3]:7"]);
        assert!(errors.is_empty());
    }
}
