//! Probes: single packets that find the end of an outage sooner than QUIC's retransmissions.
//!
//! QUIC doubles its retransmission timeout, so it can idle for as long again as an outage lasted.
//! Any acknowledgement ends that backoff. Unlike a replacement connection, a needless probe costs
//! one packet and interrupts nothing.

use crate::congestion::prober_of;
use quinn::{Connection, VarInt};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// Bounds of the interval between probes, unless four round trips take longer.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
const INTERVAL_MAX: Duration = Duration::from_secs(1);

/// How long a silent peer is probed: about 50 packets.
const PROBING_MAX: Duration = Duration::from_secs(30);

/// How often an idle connection looks up its [`Prober`], which changes when the peer migrates.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(30);

/// The state that [`run`] shares with the congestion controller of the current path.
pub(crate) struct Prober {
    receive_window_bytes: u32,
    is_due: AtomicBool,
    sent: Notify,
}

impl Prober {
    pub(crate) fn new(receive_window_bytes: u32) -> Self {
        Self { receive_window_bytes, is_due: AtomicBool::new(false), sent: Notify::new() }
    }

    /// Whether the next packet may exceed the congestion window, as QUIC's own probes do.
    pub(crate) fn is_due(&self) -> bool {
        self.is_due.load(Ordering::Relaxed)
    }

    pub(crate) fn note_sent(&self) {
        self.is_due.store(false, Ordering::Relaxed);
        self.sent.notify_one();
    }
}

/// Probes whenever acknowledgements are overdue. Never returns.
pub(crate) async fn run(connection: &Connection) {
    let mut before = exchanged(connection);
    loop {
        if exchanged(connection).0 == before.0 {
            let _ = timeout(LOOKUP_INTERVAL, prober_of(connection).sent.notified()).await;
        }
        let ((sent, acks), since) = (exchanged(connection), Instant::now());
        // If both counts moved, the next retransmission shows whether anything is outstanding.
        let awaits_ack = sent > before.0 && acks == before.1;
        before = (sent, acks);
        sleep(interval(connection.rtt(), Duration::ZERO)).await;
        while awaits_ack && exchanged(connection).1 == acks {
            if since.elapsed() < PROBING_MAX {
                send(connection);
            }
            sleep(interval(connection.rtt(), since.elapsed())).await;
        }
    }
}

/// Sends a packet that the peer must acknowledge. quinn has no call for PING, but announces a
/// larger receive window at once.
fn send(connection: &Connection) {
    let prober = prober_of(connection);
    prober.is_due.store(true, Ordering::Relaxed);
    for bytes in [prober.receive_window_bytes.saturating_add(1), prober.receive_window_bytes] {
        connection.set_receive_window(VarInt::from_u32(bytes));
    }
}

/// The numbers of sent frames that need an acknowledgement, and of received acknowledgements.
pub(crate) fn exchanged(connection: &Connection) -> (u64, u64) {
    let stats = connection.stats();
    // QUIC follows up on any other unacknowledged frame with one of the last two.
    let sent = &stats.frame_tx;
    (sent.stream + sent.ping + sent.immediate_ack, stats.frame_rx.acks)
}

fn interval(round_trip: Duration, silence: Duration) -> Duration {
    (silence / 8).clamp(INTERVAL_MIN, INTERVAL_MAX).max(4 * round_trip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_peer_gets_few_probes_and_a_slow_link_fewer() {
        let probes = |round_trip_ms| {
            let round_trip = Duration::from_millis(round_trip_ms);
            let next = |silence: &Duration| Some(*silence + interval(round_trip, *silence));
            let times = std::iter::successors(next(&Duration::ZERO), next);
            times.take_while(|silence| *silence < PROBING_MAX).count()
        };
        assert_eq!([1, 2_000].map(probes), [49, 3]);
    }
}
