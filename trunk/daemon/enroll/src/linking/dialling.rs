//! Connects a joining device to the one that shows the code.

use super::INPUTS_MAX;
use rhizome_api::{ApiError, Problem};
use rhizome_channel::{LINK_NAME, LINK_STREAM};
use rhizome_net::{ConnectError, Expect, FrameSender, Link};
use rhizome_node::Node;
use rhizome_node::api_error::undialled;
use rhizome_node::peers::dialer::Dial;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// How long an address is tried alone. Those of the code come first, and anybody on the network may
/// have announced the later ones: so this is a round trip of a slow line, and more.
const ADDRESS_STAGGER: Duration = Duration::from_millis(500);

pub(super) type Line = (FrameSender, mpsc::Receiver<Vec<u8>>, Link);

/// Why no address could be used.
#[derive(Default)]
pub(super) struct Unreached {
    /// One sentence per failed attempt.
    pub(super) reasons: Vec<String>,
    /// The error of a pod that speaks another protocol.
    pub(super) other_protocol: Option<Box<ApiError>>,
}

/// Connects to the first address that answers, and returns that address too.
pub(super) async fn dial(node: &Node, at: &[String]) -> Result<(Line, String), Unreached> {
    let mut tries = JoinSet::new();
    for (n, address) in (0..).zip(at.iter().cloned()) {
        let node = node.clone();
        tries.spawn(async move {
            tokio::time::sleep(ADDRESS_STAGGER * n).await;
            open_line(&node, &address).await.map(|line| (line, address))
        });
    }
    let mut all = Unreached::default();
    while let Some(Ok(tried)) = tries.join_next().await {
        match tried {
            Ok(reached) => return Ok(reached),
            Err(Unreached { reasons, other_protocol }) => {
                all.reasons.extend(reasons);
                all.other_protocol = all.other_protocol.or(other_protocol);
            }
        }
    }
    Err(all)
}

async fn open_line(node: &Node, address: &str) -> Result<Line, Unreached> {
    let addresses = [address.to_owned()];
    let link = Dial::new(node, LINK_NAME, Expect::Any).probed().connect(&addresses).await;
    let link = link.map_err(|errors| {
        let refusal = errors.0.iter().find(|it| matches!(it, ConnectError::Protocol { .. }));
        let unreachable = || ApiError::new(Problem::PEER_UNREACHABLE, "cannot join");
        Unreached {
            reasons: errors.0.iter().map(|error| format!("{address}: {error}")).collect(),
            other_protocol: refusal.map(|error| Box::new(undialled(error, unreachable()))),
        }
    })?;
    let opened = tokio::time::timeout(ADDRESS_STAGGER, link.open(LINK_STREAM)).await;
    let Ok(Ok((sender, mut receiver))) = opened else {
        let reasons = vec![format!("{address}: cannot open a stream")];
        return Err(Unreached { reasons, other_protocol: None });
    };
    let (said, queue) = mpsc::channel(INPUTS_MAX);
    node.tasks().spawn(async move {
        while let Ok(Some(bytes)) = receiver.receive().await {
            if said.send(bytes.to_vec()).await.is_err() {
                return;
            }
        }
    });
    Ok((sender, queue, link))
}
