//! Tests whether a path carries data. Some firewalls pass a QUIC handshake and drop what follows.
//!
//! The probe has its own connection, because one for an identity would replace a working one.

use crate::Node;
use crate::peers::dialer::{Dial, Route};
use crate::peers::handshakes::unproven;
use rhizome_net::{ConnectError, Expect, Incoming, Link};
use std::time::Duration;
use tokio::time::timeout;

/// The TLS server name of the probe.
pub const NAME: &str = "echo.rhizome";

/// How much the probe sends in each direction.
const BYTES: usize = 64 << 10;

/// The kind of its stream.
const STREAM: u8 = 0xEC;

/// How long the exchange may take.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the prober's frame.
pub async fn answer(_: Node, Incoming { link, .. }: Incoming) {
    let echo = async {
        let (_, mut sender, mut receiver) = link.accept_stream().await.ok()?;
        let frame = receiver.receive().await.ok()?.filter(|frame| frame.len() <= BYTES)?;
        sender.send(&frame).await.ok()?;
        sender.finish().await.ok()?;
        Some(link.closed().await)
    };
    unproven(&link, timeout(TIMEOUT, echo)).await;
}

/// Whether `route` carries data in both directions.
///
/// # Errors
///
/// Fails if the handshake does.
pub async fn carries(node: &Node, route: &Route) -> Result<bool, ConnectError> {
    let link = Dial::new(node, NAME, Expect::Any).over(route.clone()).await?;
    let outcome = timeout(TIMEOUT, exchange(&link)).await;
    link.close(0, "probe finished");
    Ok(outcome.is_ok_and(|echoed| echoed.is_some()))
}

/// Sends a frame, and returns `None` unless it comes back whole.
async fn exchange(link: &Link) -> Option<()> {
    let (mut sender, mut receiver) = link.open(STREAM).await.ok()?;
    sender.send(&vec![0; BYTES]).await.ok()?;
    sender.finish().await.ok()?;
    (receiver.receive().await.ok()??.len() == BYTES).then_some(())
}
