//! A connection to another device, whatever carries it.

use rhizome_api::net::NetPath;
use rhizome_net::{Carrier, Link};
use std::sync::Arc;
use tokio::sync::{Notify, watch};

/// A connection. Cloning is cheap.
#[derive(Clone)]
pub enum Connection {
    /// QUIC, between pods.
    Link(Link),
    /// A WebSocket, from a browser.
    Socket(SocketConnection),
}

impl Connection {
    /// Ends it; the other side learns why.
    pub fn close(&self, code: u32, reason: &'static str) {
        match self {
            Self::Link(link) => link.close(code, reason),
            Self::Socket(line) => line.close(reason),
        }
    }

    /// Waits until it has ended.
    pub async fn closed(&self) {
        match self {
            Self::Link(link) => drop(link.closed().await),
            Self::Socket(line) => line.closed().await,
        }
    }

    /// Whether it is a link that [has stalled](Link::is_stalled).
    pub fn is_stalled(&self) -> bool {
        self.link().is_some_and(Link::is_stalled)
    }

    /// The network path, as `status` shows it.
    pub fn path(&self) -> NetPath {
        match self.link().map(Link::carrier) {
            Some(Carrier::Udp) => NetPath::Direct,
            _ => NetPath::Websocket,
        }
    }

    /// Wakes [`SocketConnection::asked_to_refresh`], if it is a WebSocket.
    pub(crate) fn refresh(&self) {
        if let Self::Socket(line) = self {
            line.1.notify_one();
        }
    }

    /// The link between pods, if it is one.
    pub fn link(&self) -> Option<&Link> {
        match self {
            Self::Link(link) => Some(link),
            Self::Socket(_) => None,
        }
    }
}

/// How far a WebSocket has come.
#[derive(Clone, Copy, Eq, PartialEq)]
enum State {
    Open,
    /// It is to end, for this reason.
    Closing(&'static str),
    Closed,
}

/// Ends a WebSocket from afar; whoever serves it hears that.
#[derive(Clone)]
pub struct SocketConnection(watch::Sender<State>, Arc<Notify>);

impl Default for SocketConnection {
    fn default() -> Self {
        Self(watch::channel(State::Open).0, Arc::default())
    }
}

impl SocketConnection {
    fn close(&self, reason: &'static str) {
        self.0.send_if_modified(|state| {
            let is_open = *state == State::Open;
            if is_open {
                *state = State::Closing(reason);
            }
            is_open
        });
    }

    async fn closed(&self) {
        // The sender lives as long as `self`.
        let _ = self.0.subscribe().wait_for(|state| *state == State::Closed).await;
    }

    /// For whoever serves it: resolves with the reason once it is to end.
    pub async fn asked_to_close(&self) -> &'static str {
        let mut states = self.0.subscribe();
        loop {
            if let State::Closing(reason) = *states.borrow_and_update() {
                return reason;
            }
            if states.changed().await.is_err() {
                return "";
            }
        }
    }

    /// Resolves once the addresses or the quota state may have changed.
    pub async fn asked_to_refresh(&self) {
        self.1.notified().await;
    }

    /// For whoever serves it: it is over.
    pub fn ended(&self) {
        self.0.send_replace(State::Closed);
    }
}
