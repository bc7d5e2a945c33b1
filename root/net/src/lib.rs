//! QUIC between devices that know each other by key: links, streams of frames, addresses,
//! discovery in the local network, and a cable that can be cut.
//!
//! An [`Endpoint`] is the one UDP socket of a process. Everybody proves an Ed25519 device key in
//! the TLS handshake, and the name in the handshake says which identity is meant. This crate says
//! *who* is at the other end and moves bytes; who is admitted, and what the bytes mean, is decided
//! above.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns sockets, the clock and captures")]

mod address;
mod admission;
mod alpn;
mod cable;
mod config;
mod congestion;
pub mod dns;
mod endpoint;
mod frame;
pub mod http;
mod lan;
mod link;
mod meter;
mod probe;
mod reset;
mod socket;
mod tls;
mod tunnel;

pub use address::{AddressError, InviteError, PeerAddress, PeerInvite, ResolveError, has_zone};
pub use admission::subscriber;
pub use cable::{Cable, CableCounts, CableError, capture_datagrams};
pub use config::NetConfig;
pub use endpoint::{BindError, ConnectError, Endpoint, Incoming};
#[cfg(feature = "fuzz")]
pub use frame::cut;
pub use frame::{FRAME_BYTES_MAX, FrameError, FrameReceiver, FrameSender};
pub use lan::{Announcement, Found, Lan, LanError, Sightings};
pub use link::{Carrier, Link, LinkError};
pub use meter::{Meter, Pacer, Pause, SLICE_BYTES, Usage};
pub use socket::listen_tcp;
pub use tls::{Expect, KeyRing, crypto_provider};
pub use tunnel::{
    TUNNEL_BUFFER_BYTES, TUNNEL_MESSAGE_BYTES_MAX, TUNNEL_PATH, TunnelError, TunnelUrl,
};
