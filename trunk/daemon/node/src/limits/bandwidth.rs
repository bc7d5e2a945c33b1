//! The settings `upload_bandwidth` and `download_bandwidth`. All connections share them, and only
//! blocks are charged, so changes and votes never wait.

use crate::{Node, PodSettings};
use rhizome_home::blocking::lock;
use rhizome_net::{Meter, Pause, SLICE_BYTES, Usage};
use rhizome_rate::TokenBucket;
use std::sync::{Arc, Mutex};
use tokio::time::{Instant, sleep};

/// An idle pod saves up a quarter of a second, which also absorbs late timers.
const BURSTS_PER_S: u64 = 4;

pub(super) struct Limits {
    upload: Option<Arc<Bandwidth>>,
    download: Option<Arc<Bandwidth>>,
}

impl Limits {
    pub(super) fn of(settings: &PodSettings) -> Self {
        let limit = |per_s: Option<u64>| per_s.map(|per_s| Arc::new(Bandwidth::new(per_s)));
        Self {
            upload: limit(settings.upload_bandwidth),
            download: limit(settings.download_bandwidth),
        }
    }
}

/// A pod's limit on block transfers in one direction.
#[derive(Debug)]
pub struct Bandwidth {
    bucket: Mutex<TokenBucket>,
    started: Instant,
}

impl Bandwidth {
    /// The limit on sending, if one is set.
    #[must_use]
    pub fn upload(node: &Node) -> Option<Arc<Self>> {
        node.state::<Limits>().upload.clone()
    }

    pub(crate) fn download(node: &Node) -> Option<Arc<Self>> {
        node.state::<Limits>().download.clone()
    }

    fn new(per_s: u64) -> Self {
        let bucket = Mutex::new(TokenBucket::new(per_s, per_s / BURSTS_PER_S));
        Self { bucket, started: Instant::now() }
    }

    /// Waits until `bytes` may be transferred at once. Other transfers get their turns meanwhile.
    pub async fn acquire(&self, mut bytes: usize) {
        while bytes > 0 {
            let slice = bytes.min(SLICE_BYTES);
            if let Some(pause) = self.reserve(slice) {
                pause.await;
            }
            bytes -= slice;
        }
    }

    fn reserve(&self, bytes: usize) -> Option<Pause> {
        let delay = lock(&self.bucket).reserve(self.started.elapsed(), bytes as u64);
        if delay.is_zero() { None } else { Some(Box::pin(sleep(delay))) }
    }
}

impl Meter for Bandwidth {
    fn charge(&self, usage: Usage) -> Option<Pause> {
        match usage {
            Usage::Received(bytes) | Usage::Sent(bytes) => self.reserve(bytes),
            Usage::Message => None,
        }
    }

    /// Buffers are the concern of the connection's meter.
    fn resize_buffer(&self, _: usize, _: usize) {}
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const PER_S: usize = 4 * SLICE_BYTES;

    /// Sends slices as a stream does, and returns its longest pause.
    async fn stream(limit: &Bandwidth, bytes: usize) -> Duration {
        let mut longest = Duration::ZERO;
        for _ in 0..bytes / SLICE_BYTES {
            let since = Instant::now();
            if let Some(pause) = limit.charge(Usage::Sent(SLICE_BYTES)) {
                pause.await;
            }
            longest = longest.max(since.elapsed());
        }
        longest
    }

    #[tokio::test(start_paused = true)]
    async fn transfers_share_the_rate_and_a_large_batch_silences_no_stream() {
        let (limit, since) = (Bandwidth::new(PER_S as u64), Instant::now());
        let (first, second, ()) = tokio::join!(
            stream(&limit, 30 * PER_S),
            stream(&limit, 30 * PER_S),
            limit.acquire(100 * PER_S),
        );
        assert_eq!(since.elapsed(), Duration::from_millis(159_750));
        assert_eq!(first.max(second), Duration::from_millis(750));
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_hour_saves_up_only_the_burst() {
        let limit = Bandwidth::new(PER_S as u64);
        sleep(Duration::from_hours(1)).await;
        let since = Instant::now();
        limit.acquire(PER_S).await;
        assert_eq!(since.elapsed(), Duration::from_millis(750));
    }
}
