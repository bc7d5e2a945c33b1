//! `net.check`: probes the user's cloud peers or given addresses, and answers other pods' probes.

mod diagnosis;

use futures_util::future::join_all;
use rhizome_api::net::{NetCheckAnswer, NetCheckRequest, NetProbe};
use rhizome_api::{ApiError, DeviceKind};
use rhizome_enroll::add_host::parse;
use rhizome_home::addresses_of;
use rhizome_net::{Expect, Incoming, LinkError};
use rhizome_node::identity::facts::Facts;
use rhizome_node::peers::dialer::{Dial, Route};
use rhizome_node::peers::path_probe;
use rhizome_node::{Caller, Node};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::timeout;

/// The TLS server name of a probe.
pub(crate) const PROBE_NAME: &str = "netcheck.rhizome";

/// How long a probe waits for the observed address after the handshake.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);

/// Tells a prober its own address, as the close reason.
pub(crate) async fn report_address(_: Node, incoming: Incoming) {
    incoming.link.close(0, &incoming.link.remote_addr().to_string());
}

/// Probes all addresses concurrently. Needs no identity.
pub(super) async fn check(
    caller: &Caller,
    request: NetCheckRequest,
) -> Result<NetCheckAnswer, ApiError> {
    let (node, mut targets, mut devices) = (caller.node(), Vec::new(), Vec::new());
    for text in &request.addresses {
        let way = parse(text)?;
        targets.push((way.address.host().to_owned(), way.addresses));
    }
    if let Ok(identity) = caller.identity() {
        let mut facts = Facts::of(&identity).await?;
        facts.overlook_stalled(&identity);
        for member in facts.others() {
            devices.push(facts.device(member));
            if request.addresses.is_empty() && member.kind == DeviceKind::CloudPeer {
                targets.push((member.name.clone(), addresses_of(&facts.meta, &member.id)));
            }
        }
    }
    devices.sort_by(|a, b| a.name.cmp(&b.name));
    let probing = targets.into_iter().map(|(peer, addresses)| probe_peer(node, peer, addresses));
    let probes = join_all(probing).await.concat();
    let nat = diagnosis::nat(&probes, node.listening().port(), &node.local_addresses());
    Ok(NetCheckAnswer {
        listening: node.listening().to_string(),
        reachable: probes.iter().any(|probe| probe.error.is_none()),
        advice: diagnosis::advice(&probes, nat, node.listening()),
        nat,
        probes,
        devices,
    })
}

async fn probe_peer(node: &Node, peer: String, addresses: Vec<String>) -> Vec<NetProbe> {
    let (mut routes, unresolved) = Route::udp(&addresses).await;
    routes.extend(Route::tunnels(node, &addresses));
    let blank = NetProbe { peer, ..NetProbe::default() };
    let mut probes = Vec::new();
    for error in unresolved {
        probes.push(NetProbe { error: Some(error.to_string()), ..blank.clone() });
    }
    let probing = routes.into_iter().map(|route| probe_route(node, route, blank.clone()));
    probes.extend(join_all(probing).await);
    probes
}

async fn probe_route(node: &Node, route: Route, mut probe: NetProbe) -> NetProbe {
    (probe.address, probe.websocket) = (route.to_string(), matches!(route, Route::Tunnel(_)));
    let (mut probe, carries) = tokio::join!(handshake(node, &route, probe), async {
        matches!(route, Route::Tunnel(_)) || path_probe::carries(node, &route).await.unwrap_or(true)
    });
    if !carries && probe.error.is_none() {
        probe.error = Some("the handshake succeeds, but data does not get through".to_owned());
    }
    probe
}

async fn handshake(node: &Node, route: &Route, mut probe: NetProbe) -> NetProbe {
    let link = match Dial::new(node, PROBE_NAME, Expect::Any).over(route.clone()).await {
        Ok(link) => link,
        Err(error) => return NetProbe { error: Some(error.to_string()), ..probe },
    };
    probe.round_trip_ms = link.rtt().as_millis().try_into().ok();
    if !probe.websocket
        && let Ok(LinkError::ClosedByPeer { reason, .. }) =
            timeout(REPORT_TIMEOUT, link.closed()).await
    {
        probe.observed = reason.parse().ok().map(|address: SocketAddr| address.to_string());
    }
    probe
}
