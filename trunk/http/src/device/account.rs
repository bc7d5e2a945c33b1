//! The account conversation and the link relay over a browser channel.

use super::ASKED;
use super::forwarded::Socket;
use super::wire::{News, Wire};
use rhizome_channel::Channel;
use rhizome_enroll::linking::RelayListener;
use rhizome_host::signup::Responder;
use rhizome_node::{Node, limits};
use rhizome_signup::relay::{RELAY_STREAM, RelayMessage};
use rhizome_signup::{ACCOUNT_STREAM, REQUEST_BYTES_MAX};
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::{Instant, interval_at};

/// Long enough for linking, during which the user types.
pub(super) const TIMEOUT: Duration = Duration::from_secs(600);

/// Total size of the requests on one connection, whose caller may be anyone.
const REQUESTS_BYTES_MAX: u64 = 4 * REQUEST_BYTES_MAX as u64;

/// The same for a registered admitter. An admission can have 4 MiB, and may be repeated.
const RELAYED_BYTES_MAX: u64 = 16 << 20;

/// Responds to requests until the browser disconnects.
pub(super) async fn converse(
    node: &Node,
    name: &str,
    from: IpAddr,
    socket: &mut Socket,
    channel: Channel,
) -> Option<()> {
    let caller = channel.peer();
    let responder = Responder::new(node, name, caller, from);
    let wire = Wire::new(socket, channel).hearing(REQUESTS_BYTES_MAX);
    let mut wire = wire.metered(limits::address_meter(node, from));
    let (mut relay, mut keepalive) = (None, interval_at(Instant::now() + ASKED, ASKED));
    loop {
        let (stream, frame) = tokio::select! {
            biased;
            news = wire.next() => match news? {
                News::Frame(stream, frame) => (stream, frame),
                News::Sent => continue,
            },
            Some(request) = next_request(&mut relay), if wire.is_idle() => {
                wire.say(RELAY_STREAM, &request.to_bytes())?;
                continue;
            }
            _ = keepalive.tick() => {
                wire.keep_alive()?;
                continue;
            }
        };
        // A caller that does not read its responses must not make them pile up.
        wire.flush().await?;
        if stream == ACCOUNT_STREAM {
            wire.say(stream, &responder.respond(&frame).await)?;
        } else if stream == RELAY_STREAM {
            // For each frame, since the device may have been removed.
            let tenant = responder.tenant().await.ok()?;
            if relay.is_none() {
                relay = Some(RelayListener::new(node, &tenant, caller));
                wire = wire.hearing(RELAYED_BYTES_MAX);
            }
            if let Some(reply) = relay.as_mut()?.receive(RelayMessage::from_bytes(&frame).ok()?) {
                wire.say(stream, &reply.to_bytes())?;
            }
        }
    }
}

async fn next_request(relay: &mut Option<RelayListener>) -> Option<RelayMessage> {
    relay.as_mut()?.next_request().await
}
