//! A link: one QUIC connection between two proven devices, and the streams on it.
//!
//! A stream begins with one byte, its kind, and goes on in frames both ways. Which kinds exist and
//! what a close code means is decided above.

mod splice;

use crate::congestion::Closing;
use crate::frame::{FrameError, FrameReceiver, FrameSender};
use crate::meter::{Meter, Pacer, Usage};
use crate::probe;
use crate::tunnel::TunnelUrl;
use quinn::{ConnectionError, VarInt};
use rhizome_identity::DeviceId;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Most characters kept of the reason a peer gives for closing; it ends up in our log.
const REASON_CHARS_MAX: usize = 200;

/// How often it is looked whether a peer acknowledges what it is sent.
const LOOK_PAUSE: Duration = Duration::from_secs(2);

/// At so many looks in a row that it has not, the link has stalled: several round trips of the
/// longest line have passed.
const UNANSWERED_LOOKS: u32 = 3;

/// How a link ended.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LinkError {
    /// We closed it.
    #[error("connection was closed locally")]
    ClosedHere,
    /// The peer closed it.
    #[error("connection was closed by the peer with code {code}: {reason}")]
    ClosedByPeer {
        /// Its code.
        code: u64,
        /// Its words, shortened.
        reason: String,
    },
    /// Nothing was heard of the peer for too long.
    #[error("connection timed out")]
    Silent,
    /// The peer has forgotten the link, usually because it started anew.
    #[error("connection was reset by the peer")]
    Forgotten,
    /// QUIC gave up on it.
    #[error("connection failed")]
    Failed {
        /// What QUIC said.
        source: ConnectionError,
    },
}

impl From<ConnectionError> for LinkError {
    fn from(error: ConnectionError) -> Self {
        match error {
            ConnectionError::LocallyClosed => Self::ClosedHere,
            ConnectionError::ApplicationClosed(close) => {
                let reason = String::from_utf8_lossy(&close.reason);
                let reason = reason.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX);
                Self::ClosedByPeer { code: close.error_code.into_inner(), reason: reason.collect() }
            }
            ConnectionError::TimedOut => Self::Silent,
            ConnectionError::Reset => Self::Forgotten,
            source => Self::Failed { source },
        }
    }
}

/// What carries the datagrams of a link.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Carrier {
    /// The endpoint's UDP socket.
    Udp,
    /// A WebSocket that this side opened.
    DialledTunnel(TunnelUrl),
    /// A WebSocket that the peer opened.
    AcceptedTunnel,
}

/// A connection to a device that has proven its key. Cloning is cheap; the connection ends with
/// [`Link::close`], or when the last clone and the last stream are dropped.
#[derive(Clone, Debug)]
pub struct Link {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    connection: quinn::Connection,
    carrier: Carrier,
    peer: DeviceId,
    name: String,
    /// The address of the peer, if an intermediary forwards its streams.
    forwarded_for: Option<SocketAddr>,
    /// A stream whose kind has not arrived yet, kept here so that a dropped
    /// [`Link::accept_stream`] loses none.
    arriving: tokio::sync::Mutex<Option<(quinn::SendStream, quinn::RecvStream)>>,
    /// How many acknowledgements had come when it stalled last.
    stalled_at: AtomicU64,
    meter: OnceLock<Arc<dyn Meter>>,
    /// The code with which this side closed it.
    close_code: OnceLock<u32>,
}

impl Link {
    pub(crate) fn new(
        connection: quinn::Connection,
        carrier: Carrier,
        peer: DeviceId,
        name: String,
    ) -> Self {
        metrics::gauge!("rhizome_net_links").increment(1);
        let (arriving, stalled_at) = (None.into(), u64::MAX.into());
        Self {
            inner: Arc::new(Inner {
                connection,
                carrier,
                peer,
                name,
                forwarded_for: None,
                arriving,
                stalled_at,
                meter: OnceLock::new(),
                close_code: OnceLock::new(),
            }),
        }
    }

    /// The device at the other end. It has proven its key.
    #[must_use]
    pub fn peer(&self) -> DeviceId {
        self.inner.peer
    }

    /// The name that was dialled: which identity, or which service, this link is about.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.inner.name
    }

    /// Whether the link uses UDP or a WebSocket.
    #[must_use]
    pub fn carrier(&self) -> &Carrier {
        &self.inner.carrier
    }

    /// Where the peer is now. Changes when it moves to another network.
    #[must_use]
    pub fn remote_addr(&self) -> SocketAddr {
        let mut address =
            self.inner.forwarded_for.unwrap_or_else(|| self.inner.connection.remote_address());
        // Keeps the zone of a link-local address.
        address.set_ip(address.ip().to_canonical());
        address
    }

    /// Paces the streams that are opened or accepted from now on. Only the first call counts.
    pub fn set_meter(&self, meter: Arc<dyn Meter>) {
        self.inner.meter.get_or_init(|| meter);
    }

    fn pacer(&self) -> Pacer {
        Pacer::new(self.inner.meter.get().cloned())
    }

    /// Opens a stream of `kind`. Waits while the peer has as many open as it allows.
    pub async fn open(&self, kind: u8) -> Result<(FrameSender, FrameReceiver), FrameError> {
        let opened = self.inner.connection.open_bi().await;
        let (send, receive) = opened.map_err(|error| FrameError::Link { source: error.into() })?;
        let receiver = FrameReceiver::new(receive, self.pacer());
        Ok((FrameSender::open(send, kind, self.pacer()).await?, receiver))
    }

    /// The next stream the peer opens, with its kind. May be dropped while it waits. A stream that
    /// ends before its kind arrives is passed over.
    pub async fn accept_stream(&self) -> Result<(u8, FrameSender, FrameReceiver), LinkError> {
        let mut arriving = self.inner.arriving.lock().await;
        loop {
            if arriving.is_none() {
                *arriving = Some(self.inner.connection.accept_bi().await?);
                let mut pacer = self.pacer();
                pacer.charge(Usage::Message);
                pacer.ready().await;
            }
            let (_, receive) = arriving.as_mut().expect("filled just above");
            let mut kind = [0];
            let read = receive.read(&mut kind).await;
            let (send, receive) = arriving.take().expect("filled above");
            match read {
                Ok(Some(1)) => {
                    let sender = FrameSender::new(send, self.pacer());
                    return Ok((kind[0], sender, FrameReceiver::new(receive, self.pacer())));
                }
                Err(quinn::ReadError::ConnectionLost(cause)) => return Err(cause.into()),
                Ok(_) | Err(_) => {}
            }
        }
    }

    /// Ends a link that lives. The peer learns `code` and `reason`; frames under way may be lost.
    pub fn close(&self, code: u32, reason: &str) {
        // quinn would forget why it ended, which somebody may be about to ask.
        if self.ended().is_none() {
            self.inner.close_code.get_or_init(|| code);
            Closing::of(&self.inner.connection).begin();
            self.inner.connection.close(VarInt::from_u32(code), reason.as_bytes());
        }
    }

    /// Waits until the link has ended and says how.
    pub async fn closed(&self) -> LinkError {
        self.inner.connection.closed().await.into()
    }

    /// Whether the link has ended, and how.
    #[must_use]
    pub fn ended(&self) -> Option<LinkError> {
        self.inner.connection.close_reason().map(Into::into)
    }

    /// The code with which either side closed the link. `None` if it is open or has failed.
    #[must_use]
    pub fn close_code(&self) -> Option<u64> {
        match self.ended()? {
            LinkError::ClosedHere => self.inner.close_code.get().copied().map(u64::from),
            LinkError::ClosedByPeer { code, .. } => Some(code),
            _ => None,
        }
    }

    /// Waits until the link stalls anew: the peer has acknowledged nothing for some seconds, though
    /// it was sent something. It may go on; but QUIC tries ever more seldom, and never finds a peer
    /// again that was dialled and has another address now.
    pub async fn stalls(&self) {
        let (mut before, mut unanswered) = (self.exchanged(), 0);
        loop {
            tokio::time::sleep(LOOK_PAUSE).await;
            let (asked, heard) = self.exchanged();
            if heard != before.1 {
                (before, unanswered) = ((asked, heard), 0);
            } else if asked > before.0 {
                unanswered += 1;
            }
            let stalled_at = &self.inner.stalled_at;
            if unanswered >= UNANSWERED_LOOKS && stalled_at.swap(heard, Ordering::Relaxed) != heard
            {
                return;
            }
        }
    }

    /// Whether [`Link::stalls`] has resolved, and nothing was acknowledged since.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        self.inner.stalled_at.load(Ordering::Relaxed) == self.exchanged().1
    }

    /// Probes the peer whenever acknowledgements are overdue, so that data flows soon after an
    /// outage. Runs until the link ends, or returns at once for a tunnel, which loses no packets.
    pub async fn probe_outages(&self) {
        if self.inner.carrier == Carrier::Udp {
            tokio::select! {
                () = probe::run(&self.inner.connection) => {}
                _ = self.closed() => {}
            }
        }
    }

    #[cfg(test)]
    pub(crate) fn stats(&self) -> quinn::ConnectionStats {
        self.inner.connection.stats()
    }

    fn exchanged(&self) -> (u64, u64) {
        probe::exchanged(&self.inner.connection)
    }

    /// The current estimate of a round trip.
    #[must_use]
    pub fn rtt(&self) -> Duration {
        self.inner.connection.rtt()
    }

    /// Bytes sent so far, everything inside UDP counted.
    #[must_use]
    pub fn sent_bytes(&self) -> u64 {
        self.inner.connection.stats().udp_tx.bytes
    }

    /// Bytes received so far, everything inside UDP counted.
    #[must_use]
    pub fn received_bytes(&self) -> u64 {
        self.inner.connection.stats().udp_rx.bytes
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        let stats = self.connection.stats();
        metrics::gauge!("rhizome_net_links").decrement(1);
        metrics::counter!("rhizome_net_sent_bytes_total").increment(stats.udp_tx.bytes);
        metrics::counter!("rhizome_net_received_bytes_total").increment(stats.udp_rx.bytes);
        metrics::counter!("rhizome_net_lost_packets_total").increment(stats.path.lost_packets);
    }
}
