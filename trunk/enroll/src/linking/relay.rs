//! Linking through a cloud peer, for a newcomer that cannot reach the admitter.
//!
//! The admitter (`client`) registers its rendezvous on a stream of its connection to the host
//! (`server`), which forwards linking messages unchanged. SPAKE2 and the digits stay end to end.
//! See `docs/format/linking.md`.

pub(super) mod client;
mod misses;
pub(crate) mod server;

use futures_util::stream::{BoxStream, StreamExt, unfold};
use rhizome_net::FrameReceiver;
use rhizome_node::Node;
use rhizome_node::peers::conversation::{Turn, hear};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteArray;
use serde_bytes::ByteBuf;

/// The stream kind of a registration.
pub(crate) const RELAY_STREAM: u8 = 21;

/// The largest message of a newcomer that is forwarded. Valid ones stay below 2 KiB.
const REQUEST_BYTES_MAX: usize = 4096;

rhizome_block::kind! {
    /// The kind of a relay message.
    pub(crate) RelayKind = "link-relay"
}

/// Which messages belong to an admitter.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, Deserialize)]
struct Filter {
    rendezvous: u32,
    session: Option<ByteArray<32>>,
}

/// How phones use a pod.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(super) struct WebAccess {
    /// The pod's `wss://` address.
    pub(super) websocket: Option<String>,
    /// Where the phone app is served.
    pub(super) app: Option<String>,
}

impl WebAccess {
    pub(super) fn of(node: &Node) -> Self {
        Self::at(node, node.browser_addresses())
    }

    fn at(node: &Node, addresses: Vec<String>) -> Self {
        let websocket = addresses.into_iter().find(|at| at.starts_with("wss://"));
        let served = || {
            node.settings().installed_app()?;
            Some(format!("https://{}/app/", websocket.as_ref()?.split('/').nth(2)?))
        };
        Self { app: node.settings().console_url.clone().or_else(served), websocket }
    }
}

#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
enum RelayMessage {
    /// From the admitter: registers, or updates the registration.
    Listen(Filter),
    /// From the host: the registration is active.
    Ready(WebAccess),
    /// From the host: a newcomer's message.
    Request { id: u64, address: String, message: ByteBuf },
    /// From the admitter: a message for the sender of request `id`.
    Response { id: u64, message: ByteBuf },
    /// From the admitter: linking has ended.
    Done,
}

impl Turn for RelayMessage {
    type Kind = RelayKind;
}

/// The messages up to the first error, as a stream that is safe to use in `select!`.
fn messages(receiver: FrameReceiver) -> BoxStream<'static, RelayMessage> {
    unfold(receiver, |mut receiver| async { Some((hear(&mut receiver).await.ok()?, receiver)) })
        .boxed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_reads_back() {
        let (websocket, message) = (Some("wss://h.example".to_owned()), ByteBuf::from(*b"link"));
        let expected = [
            RelayMessage::Listen(Filter { rendezvous: 7, session: Some([1; 32].into()) }),
            RelayMessage::Ready(WebAccess { websocket, app: None }),
            RelayMessage::Request { id: 1, address: "192.0.2.7".into(), message: message.clone() },
            RelayMessage::Response { id: 1, message },
            RelayMessage::Done,
        ];
        let stored = include_bytes!("../../fixtures/link-relay-v1.cbor");
        let frames: Vec<ByteBuf> = rhizome_block::decode(stored).unwrap();
        assert_eq!(frames.len(), expected.len());
        for (frame, message) in frames.iter().zip(expected) {
            assert_eq!(message.to_bytes(), **frame);
            assert_eq!(RelayMessage::from_bytes(frame).unwrap(), message);
        }
    }
}
