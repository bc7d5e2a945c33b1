//! What is dialled, and which streams there are: the same over a channel and over QUIC.

use rhizome_identity::IdentityId;

/// Under this name a pod answers a device that wants to link.
pub const LINK_NAME: &str = "link.rhizome";

/// The stream that carries the session's messages.
pub const SESSION_STREAM: u8 = 1;

/// The stream on which a device says where it and others are reached ([`crate::Addresses`]).
pub const ADDRESS_STREAM: u8 = 3;

/// The stream that carries linking messages.
pub const LINK_STREAM: u8 = 4;

/// The stream of empty frames that say that somebody is there: a page sees no pings.
pub const KEEPALIVE_STREAM: u8 = 7;

/// The stream on which a device says whom it reaches.
pub const REACH_STREAM: u8 = 9;

/// The stream on which devices exchange the encrypted addresses of their hosts, through a host.
pub const HOSTS_STREAM: u8 = 10;

/// The stream that carries presence values in a space.
pub const PRESENCE_STREAM: u8 = 11;

/// The stream for joining, enrolling in and hosting spaces.
pub const SPACE_STREAM: u8 = 12;

/// Prefix of a [`space_name`]. The rest is a [`server_name`], whose device key answers.
pub const SPACE_PREFIX: &str = "space.";

/// The name to dial for [`SPACE_STREAM`].
#[must_use]
pub fn space_name(id: &IdentityId) -> String {
    format!("{SPACE_PREFIX}{}", server_name(id))
}

/// The name under which an identity's devices dial each other.
#[must_use]
pub fn server_name(identity: &IdentityId) -> String {
    format!("{identity}.rhizome")
}

/// Longest address of a WebSocket: a name has 253 letters at most.
const ADDRESS_MAX: usize = 300;

/// Whether an address is a WebSocket's, `wss://HOST` or `ws://HOST`: browsers dial it, other pods
/// do not. Whoever dials it may still find that it is none.
#[must_use]
pub fn is_websocket(address: &str) -> bool {
    let host = address.strip_prefix("wss://").or_else(|| address.strip_prefix("ws://"));
    let is_visible =
        |host: &str| !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_graphic());
    address.len() <= ADDRESS_MAX && host.is_some_and(is_visible)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browsers_dial_websockets_and_nothing_else() {
        for address in ["wss://pods.example.org", "ws://127.0.0.1:7734", "wss://[::1]:1/way"] {
            assert!(is_websocket(address), "{address}");
        }
        let long = format!("wss://{}.org", "a".repeat(ADDRESS_MAX));
        for address in ["a.org:7733", "https://a.org", "wss://", "ws:/x", "ws://a b", "", &long] {
            assert!(!is_websocket(address), "{address}");
        }
    }
}
