//! How much a link has under way: what CUBIC allows, and no more than the line has lately carried.
//!
//! CUBIC sends until something is lost, and a router with a deep buffer loses nothing before
//! seconds of a slow line wait in it (*bufferbloat*). Votes would wait behind an attachment until
//! they are too late, and so would everything else that the household sends. By Little's law, what
//! is under way takes as long as the line needs to carry it: that is what is bounded here.
//!
//! CUBIC also takes every loss for congestion, and so leaves most of a lossy line unused. While
//! losses are rare, the window therefore has a floor that follows the delivery rate.

use crate::probe::Prober;
use quinn::congestion::{Controller, ControllerFactory, CubicConfig};
use quinn_proto::RttEstimator;
use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// How long what is under way may take the line, besides twice its shortest round trip. Too low,
/// and a radio that answers in bursts is not kept busy; too high, and elections fail.
const QUEUED_MAX: Duration = Duration::from_millis(300);

/// The floor without losses, as a multiple of what is delivered in the shortest round trip.
/// The excess over 1 finds unused capacity, and waits in the queue once there is none.
const FLOOR_GAIN: f64 = 1.75;

/// The share of lost bytes at which that multiple has fallen to 1. A shallow buffer or a rate
/// policer drops up to this much. Too low, and noise on a radio link stops the window's growth.
const LOSS_SHARE_MAX: f64 = 0.03;

/// Lifts the congestion window of connections that are about to close. Clones share the state.
///
/// While stream data is pending, quinn holds `CONNECTION_CLOSE` back behind a full window, which a
/// closed connection never drains. An idle peer would wait for its next keepalive or its timeout.
#[derive(Clone, Debug, Default)]
pub(crate) struct Closing(Arc<AtomicBool>);

impl Closing {
    /// The state of a connection's current path.
    pub(crate) fn of(connection: &quinn::Connection) -> Self {
        controller_of(connection).link_closing
    }

    /// Call this immediately before the close, after which only the close frame is sent.
    pub(crate) fn begin(&self) {
        self.0.store(true, Ordering::Release);
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }
}

/// Makes a [`ShortQueue`] for each link.
pub(crate) struct ShortQueues {
    pub(crate) receive_window_bytes: u32,
    pub(crate) endpoint_closing: Closing,
}

impl ControllerFactory for ShortQueues {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        let cubic = Arc::new(CubicConfig::default()).build(now, mtu);
        let none = Recent { bytes: 0.0, at: now };
        let prober = Arc::new(Prober::new(self.receive_window_bytes));
        Box::new(ShortQueue {
            cubic,
            carried: none,
            lost: none,
            shortest_round_trip: Duration::ZERO,
            prober,
            link_closing: Closing::default(),
            endpoint_closing: self.endpoint_closing.clone(),
            in_flight_bytes: 0,
            mtu,
        })
    }
}

/// The prober of a connection's current path.
pub(crate) fn prober_of(connection: &quinn::Connection) -> Arc<Prober> {
    controller_of(connection).prober
}

fn controller_of(connection: &quinn::Connection) -> Box<ShortQueue> {
    let controller = connection.congestion_state().into_any().downcast();
    controller.expect("every connection uses this controller")
}

struct ShortQueue {
    cubic: Box<dyn Controller>,
    /// The bytes that were acknowledged.
    carried: Recent,
    lost: Recent,
    shortest_round_trip: Duration,
    prober: Arc<Prober>,
    link_closing: Closing,
    endpoint_closing: Closing,
    /// An upper bound, corrected by each acknowledgement.
    in_flight_bytes: u64,
    mtu: u16,
}

/// Bytes that fade with their age: at a steady rate, those of one `span`.
#[derive(Clone, Copy)]
struct Recent {
    bytes: f64,
    at: Instant,
}

impl Recent {
    fn add(&mut self, now: Instant, bytes: u64, span: Duration) {
        let age = now.saturating_duration_since(self.at).div_duration_f64(span);
        *self = Self { bytes: self.bytes * (-age).exp() + bytes as f64, at: now };
    }
}

impl ShortQueue {
    /// A link that was idle begins as a new one does.
    fn bound(&self) -> u64 {
        self.cubic.initial_window().max(self.carried.bytes as u64)
    }

    /// Once other traffic lengthens the round trip by the gain, this is less than the bytes in
    /// flight, and CUBIC decides again.
    fn floor(&self) -> u64 {
        let (carried, lost) = (self.carried.bytes, self.lost.bytes);
        let penalty = (FLOOR_GAIN - 1.0) * lost / LOSS_SHARE_MAX;
        let per_span = FLOOR_GAIN.mul_add(carried, -penalty).max(0.0);
        (per_span * self.shortest_round_trip.div_duration_f64(self.span())) as u64
    }

    fn span(&self) -> Duration {
        QUEUED_MAX + 2 * self.shortest_round_trip
    }

    fn record(&mut self, now: Instant, carried_bytes: u64, lost_bytes: u64) {
        self.carried.add(now, carried_bytes, self.span());
        self.lost.add(now, lost_bytes, self.span());
    }
}

impl Controller for ShortQueue {
    fn on_sent(&mut self, _: Instant, bytes: u64, _: u64) {
        self.in_flight_bytes += bytes;
        self.prober.note_sent();
    }

    fn on_end_acks(&mut self, _: Instant, in_flight_bytes: u64, _: bool, _: Option<u64>) {
        self.in_flight_bytes = in_flight_bytes;
    }

    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, idle: bool, rtt: &RttEstimator) {
        // A window that is not used was not tried, and must not grow.
        let is_unused = idle || self.bound() < self.cubic.window();
        self.cubic.on_ack(now, sent, bytes, is_unused, rtt);
        self.shortest_round_trip = rtt.min();
        self.record(now, bytes, 0);
    }

    fn on_congestion_event(&mut self, now: Instant, sent: Instant, lasts: bool, lost_bytes: u64) {
        self.cubic.on_congestion_event(now, sent, lasts, lost_bytes);
        // Neither an outage nor a router's ECN mark, which loses no bytes, is noise.
        let is_certain = lasts || lost_bytes == 0;
        self.record(now, 0, if is_certain { self.carried.bytes as u64 } else { lost_bytes });
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.mtu = mtu;
        self.cubic.on_mtu_update(mtu);
    }

    fn window(&self) -> u64 {
        if self.link_closing.has_begun() || self.endpoint_closing.has_begun() {
            return u64::MAX;
        }
        let window = self.cubic.window().max(self.floor()).min(self.bound());
        // One packet for the probe, and one for an MTU probe, which `on_sent` does not report.
        let with_probe = self.in_flight_bytes + 2 * u64::from(self.mtu);
        if self.prober.is_due() { window.max(with_probe) } else { window }
    }

    fn initial_window(&self) -> u64 {
        self.cubic.initial_window()
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(Self {
            cubic: self.cubic.clone_box(),
            prober: Arc::clone(&self.prober),
            link_closing: self.link_closing.clone(),
            endpoint_closing: self.endpoint_closing.clone(),
            ..*self
        })
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MTU: u16 = 1200;

    /// The window in packets after a loss, on a link that delivers 100 packets per round trip, and
    /// so 700 per span.
    fn window_after(lost_packets: u64, is_persistent: bool) -> u64 {
        let factory = ShortQueues { receive_window_bytes: 1, endpoint_closing: Closing::default() };
        let (now, packet) = (Instant::now(), u64::from(MTU));
        let built = Arc::new(factory).build(now, MTU);
        let mut link: Box<ShortQueue> = built.into_any().downcast().unwrap();
        link.shortest_round_trip = Duration::from_millis(60);
        link.record(now, 700 * packet, 0);
        link.on_congestion_event(now, now, is_persistent, lost_packets * packet);
        link.window() / packet
    }

    #[test]
    fn rare_losses_keep_the_line_full_and_congestion_is_left_to_cubic() {
        assert_eq!(window_after(3, false), 164);
        assert_eq!(window_after(22, false), 96, "a shallow buffer");
        assert_eq!(window_after(70, false), 7, "heavy loss");
        assert_eq!(window_after(0, false), 7, "an ECN mark");
        assert_eq!(window_after(1, true), 2, "an outage");
    }
}
