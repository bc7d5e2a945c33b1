//! Accepts handshakes within the endpoint's limits, and hands over those that succeed.

use super::unidentified::Unidentified;
use super::{
    ALERT_NO_APPLICATION_PROTOCOL, Incoming, OTHER_PROTOCOL_CODE, handshake_data, proven_peer,
};
use crate::admission::{Admission, Verdict};
use crate::alpn;
use crate::config::NetConfig;
use crate::congestion::Closing;
use crate::link::{Carrier, Link};
use quinn::crypto::rustls::QuicServerConfig;
use quinn::{ConnectionError, TransportErrorCode};
use rhizome_identity::OtherProtocol;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// Accepts handshakes on the UDP socket.
pub(super) struct Intake {
    pub(super) quinn: quinn::Endpoint,
    pub(super) gate: Arc<Gate>,
    pub(super) servers: Servers,
    pub(super) arrived: mpsc::Sender<Incoming>,
    pub(super) links_max: usize,
}

impl Intake {
    /// Runs until the endpoint is closed. Handshakes end with it.
    pub(super) async fn run(self) {
        let mut handshakes = JoinSet::new();
        loop {
            tokio::select! {
                arriving = self.quinn.accept() => match arriving {
                    Some(arriving) => self.consider(arriving, &mut handshakes),
                    None => return,
                },
                Some(_) = handshakes.join_next(), if !handshakes.is_empty() => {}
            }
        }
    }

    /// Begins a handshake, asks the client to validate its address, or refuses it.
    fn consider(&self, arriving: quinn::Incoming, handshakes: &mut JoinSet<()>) {
        let client = arriving.remote_address();
        let proven = arriving.remote_address_validated();
        let full = self.quinn.open_connections() >= self.links_max;
        match if full { Err(Verdict::Refuse) } else { self.gate.admit(client.ip(), proven) } {
            Ok(slot) => {
                let (servers, arrived) = (self.servers.clone(), self.arrived.clone());
                handshakes.spawn(servers.shake_hands(arriving, Carrier::Udp, slot, arrived));
            }
            Err(Verdict::Retry) => {
                count_handshake("retried");
                // Fails only after a retry, which has validated the address.
                arriving.retry().ok();
            }
            Err(_) => {
                count_handshake("refused");
                tracing::debug!(address = %client.ip(), full, "handshake refused");
                arriving.refuse();
            }
        }
    }
}

/// The server side of handshakes.
#[derive(Clone)]
pub(super) struct Servers {
    pub(super) usual: quinn::ServerConfig,
    /// Also completes the handshakes of protocol 1.
    identifying: Arc<quinn::ServerConfig>,
    unidentified: Arc<Mutex<Unidentified>>,
    protocol: u32,
    timeout: Duration,
}

impl Servers {
    pub(super) fn new(config: &NetConfig, tls: rustls::ServerConfig, closing: &Closing) -> Self {
        let mut identifying = tls.clone();
        identifying.alpn_protocols = alpn::accepted_to_identify(config.protocol);
        let [usual, identifying] = [tls, identifying].map(|tls| {
            let crypto = QuicServerConfig::try_from(tls)
                .expect("the algorithms of ring contain the one that QUIC begins with");
            config.server(crypto, closing)
        });
        let (protocol, timeout) = (config.protocol, config.handshake_timeout);
        let (identifying, unidentified) = (Arc::new(identifying), Arc::default());
        Self { usual, identifying, unidentified, protocol, timeout }
    }

    /// Performs one handshake and hands the link over.
    pub(super) async fn shake_hands(
        self,
        arriving: quinn::Incoming,
        carrier: Carrier,
        mut slot: Slot,
        arrived: mpsc::Sender<Incoming>,
    ) {
        let address = slot.address;
        // Each WebSocket of a client has another port.
        let port = if carrier == Carrier::Udp { arriving.remote_address().port() } else { 0 };
        let accepting = self.accept(arriving, SocketAddr::new(address, port), &slot.gate);
        let connection = match tokio::time::timeout(self.timeout, accepting).await {
            Ok(Ok(connection)) => connection,
            Ok(Err(error)) => {
                count_handshake("failed");
                tracing::debug!(%address, %error, "handshake failed");
                return;
            }
            Err(_) => {
                count_handshake("timed-out");
                tracing::debug!(%address, "handshake timed out");
                return;
            }
        };
        let peer = proven_peer(&connection).expect("the handshake has checked the key");
        let (name, selected) = handshake_data(&connection).expect("QUIC requires ALPN");
        let name = name.expect("without a name there is no key to answer with");
        slot.completed = true;
        count_handshake("completed");
        metrics::counter!("rhizome_net_links_opened_total", "side" => "accepted").increment(1);
        tracing::debug!(%address, name, %peer, "connection accepted");
        let link = Link::new(connection, carrier, peer, name.clone());
        let refused = alpn::client_protocol(self.protocol, &selected);
        if let Some(protocol) = refused {
            link.close(OTHER_PROTOCOL_CODE, refusal(protocol));
            // Dropping the report costs less than holding a slot for it.
            let _ = arrived.try_send(Incoming { name, peer, link, refused });
            return;
        }
        tokio::select! {
            room = arrived.reserve() => if let Ok(room) = room {
                room.send(Incoming { name, peer, link, refused });
            },
            _ = link.closed() => {}
        }
    }

    async fn accept(
        &self,
        arriving: quinn::Incoming,
        client: SocketAddr,
        gate: &Gate,
    ) -> Result<quinn::Connection, ConnectionError> {
        let identifies = lock(&self.unidentified).take_turn(gate.now_ms(), client);
        let connecting = match identifies {
            true => arriving.accept_with(Arc::clone(&self.identifying)),
            false => arriving.accept(),
        };
        let outcome = async { connecting?.await }.await;
        if let Err(ConnectionError::TransportError(error)) = &outcome
            && error.code == TransportErrorCode::crypto(ALERT_NO_APPLICATION_PROTOCOL)
        {
            lock(&self.unidentified).note_refused(gate.now_ms(), client);
        }
        outcome
    }
}

/// The close reason for a client of that protocol.
const fn refusal(client: OtherProtocol) -> &'static str {
    match client {
        OtherProtocol::Older => "this device needs an update of Rhizome",
        OtherProtocol::Newer => "the peer needs an update of Rhizome",
    }
}

/// Counts the handshakes in progress.
pub(super) struct Gate {
    admission: Mutex<Admission>,
    opened: Instant,
}

impl Gate {
    pub(super) fn new(config: &NetConfig) -> Self {
        Self { admission: Mutex::new(Admission::new(config)), opened: Instant::now() }
    }

    pub(super) fn in_progress(&self) -> u32 {
        lock(&self.admission).in_progress()
    }

    /// Takes a slot for a handshake from `address`, which is `proven` if it was validated.
    pub(super) fn admit(self: &Arc<Self>, address: IpAddr, proven: bool) -> Result<Slot, Verdict> {
        let verdict = lock(&self.admission).consider(self.now_ms(), address, proven);
        match verdict {
            Verdict::Accept => Ok(Slot { gate: self.clone(), address, proven, completed: false }),
            other => Err(other),
        }
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.opened.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// The slot of one handshake; dropping it, however the handshake ends, frees it.
pub(super) struct Slot {
    gate: Arc<Gate>,
    address: IpAddr,
    proven: bool,
    completed: bool,
}

impl Drop for Slot {
    fn drop(&mut self) {
        let now_ms = self.gate.now_ms();
        lock(&self.gate.admission).ended(now_ms, self.address, self.proven, self.completed);
    }
}

pub(super) fn count_handshake(outcome: &'static str) {
    metrics::counter!("rhizome_net_handshakes_total", "outcome" => outcome).increment(1);
}

/// No update of these counts can panic half-way, so a poisoned lock is still usable.
fn lock<T>(counts: &Mutex<T>) -> MutexGuard<'_, T> {
    counts.lock().unwrap_or_else(PoisonError::into_inner)
}
