//! A channel between two devices that prove their keys, over whatever carries whole messages in
//! order: a WebSocket, for browsers have no QUIC of their own.
//!
//! The handshake is Noise XX (`docs/format/channel.md`): keys of one connection, which both devices
//! sign. [`Dialling`] begins it, [`Called`] answers; both end in a [`Channel`] that seals frames.
//! Pure: randomness comes as arguments. Who is admitted, and what frames mean, is decided above;
//! links between pods are `root/net`'s.

mod addresses;
mod channel;
mod handshake;
mod names;
mod primitives;
#[cfg(test)]
mod tests;

pub use addresses::Addresses;
pub use channel::{Channel, FRAME_BYTES_MAX, MESSAGE_BYTES_MAX};
pub use handshake::{Answered, Called, ChannelError, Dialling};
pub use names::{
    ADDRESS_STREAM, KEEPALIVE_STREAM, LINK_NAME, LINK_STREAM, REACH_STREAM, SESSION_STREAM,
    is_websocket, server_name,
};
pub use names::{HOSTS_STREAM, PRESENCE_STREAM, SPACE_PREFIX, SPACE_STREAM, space_name};
