//! Lets the layer above pace a connection. A paused stream is not read, so flow control slows the
//! sender and no data is dropped.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

/// The bytes that a stream with its own meter sends between two pauses. Streams that share a low
/// rate take turns by this, and a receiver gives up on one that is silent for long.
pub const SLICE_BYTES: usize = 16 << 10;

/// Resolves when a stream may continue.
pub type Pause = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;

/// Traffic on one stream.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Usage {
    /// Bytes were received.
    Received(usize),
    /// Bytes were sent.
    Sent(usize),
    /// The peer completed a frame or opened a stream.
    Message,
}

/// Accounts for all streams of a connection.
pub trait Meter: Send + Sync {
    /// Records traffic, and returns the pause that must follow it, if any.
    fn charge(&self, usage: Usage) -> Option<Pause>;

    /// The buffer of an incomplete frame changed its size.
    fn resize_buffer(&self, from_bytes: usize, to_bytes: usize);
}

impl fmt::Debug for dyn Meter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Meter")
    }
}

/// Applies a [`Meter`] to one direction of one stream. The default never pauses.
#[derive(Default)]
pub struct Pacer {
    meter: Option<Arc<dyn Meter>>,
    /// Applies to this stream only, besides the connection's meter.
    stream_meter: Option<Arc<dyn Meter>>,
    pauses: Vec<Pause>,
    buffered: usize,
}

impl Pacer {
    /// A pacer that reports to `meter`.
    #[must_use]
    pub const fn new(meter: Option<Arc<dyn Meter>>) -> Self {
        Self { meter, stream_meter: None, pauses: Vec::new(), buffered: 0 }
    }

    pub(crate) fn set_stream_meter(&mut self, meter: Arc<dyn Meter>) {
        self.stream_meter = Some(meter);
    }

    /// The most bytes to send between two charges, or `None` without a meter.
    pub(crate) const fn slice_bytes(&self) -> Option<usize> {
        match (&self.stream_meter, &self.meter) {
            (Some(_), _) => Some(SLICE_BYTES),
            (None, Some(_)) => Some(4 * SLICE_BYTES),
            (None, None) => None,
        }
    }

    /// Records traffic.
    pub fn charge(&mut self, usage: Usage) {
        let meters = self.meter.iter().chain(&self.stream_meter);
        self.pauses.extend(meters.filter_map(|meter| meter.charge(usage)));
    }

    /// Reports the size of the incomplete frame.
    pub fn set_buffered(&mut self, bytes: usize) {
        if let Some(meter) = self.meter.as_ref().filter(|_| bytes != self.buffered) {
            meter.resize_buffer(std::mem::replace(&mut self.buffered, bytes), bytes);
        }
    }

    /// Ready once all pauses have passed.
    pub fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while let Some(pause) = self.pauses.last_mut() {
            ready!(pause.as_mut().poll(context));
            self.pauses.pop();
        }
        Poll::Ready(())
    }

    /// Waits until all pauses have passed. Cancelling this does not skip them.
    pub(crate) async fn ready(&mut self) {
        poll_fn(|context| self.poll_ready(context)).await;
    }
}

impl Drop for Pacer {
    fn drop(&mut self) {
        self.set_buffered(0);
    }
}

impl fmt::Debug for Pacer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pacer").field("buffered", &self.buffered).finish_non_exhaustive()
    }
}
