//! The account conversation over a browser channel.

use super::forwarded::Socket;
use super::wire::{News, Wire};
use rhizome_channel::Channel;
use rhizome_host::signup::Responder;
use rhizome_node::{Node, limits};
use rhizome_signup::{ACCOUNT_STREAM, REQUEST_BYTES_MAX};
use std::net::IpAddr;
use std::time::Duration;

pub(super) const TIMEOUT: Duration = Duration::from_secs(120);

/// Total size of the requests on one connection, whose caller may be anyone.
const REQUESTS_BYTES_MAX: u64 = 1 << 20;

const _: () = assert!((REQUEST_BYTES_MAX as u64) < REQUESTS_BYTES_MAX);

/// Responds to requests until the browser disconnects.
pub(super) async fn converse(
    node: &Node,
    name: &str,
    from: IpAddr,
    socket: &mut Socket,
    channel: Channel,
) -> Option<()> {
    let responder = Responder::new(node, name, channel.peer(), from);
    let wire = Wire::new(socket, channel).hearing(REQUESTS_BYTES_MAX);
    let mut wire = wire.metered(limits::address_meter(node, from));
    loop {
        if let News::Frame(ACCOUNT_STREAM, frame) = wire.next().await? {
            // A caller that does not read its responses must not make them pile up.
            wire.flush().await?;
            wire.say(ACCOUNT_STREAM, &responder.respond(&frame).await)?;
        }
    }
}
