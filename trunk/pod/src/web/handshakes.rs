//! Handshakes of browsers that are under way. When there are too many, the oldest one is ended: a
//! device is through in a moment, and whoever says nothing must not keep its place.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use tokio::sync::oneshot;

/// Most that are under way at once.
const UNDER_WAY_MAX: usize = 256;

/// What ends each of them when it is dropped, oldest first.
pub struct Handshakes(Mutex<VecDeque<oneshot::Sender<()>>>);

impl Handshakes {
    /// None yet.
    pub const fn new() -> Self {
        Self(Mutex::new(VecDeque::new()))
    }

    /// Does a handshake. `None`: it had to make way.
    pub async fn run<T>(&self, handshake: impl Future<Output = T>) -> Option<T> {
        let ended = self.begin();
        tokio::select! {
            done = handshake => Some(done),
            _ = ended => None,
        }
    }

    fn begin(&self) -> oneshot::Receiver<()> {
        let mut under_way = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        under_way.retain(|one| !one.is_closed());
        if under_way.len() >= UNDER_WAY_MAX {
            under_way.pop_front();
        }
        let (end, ended) = oneshot::channel();
        under_way.push_back(end);
        ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use std::future::pending;

    #[tokio::test]
    async fn who_says_nothing_makes_way_for_a_device() {
        let handshakes = Handshakes::new();
        let silent = (0..UNDER_WAY_MAX).map(|_| Box::pin(handshakes.run(pending::<()>())));
        let mut silent: Vec<_> = silent.collect();
        let mut ended = || silent.iter_mut().position(|one| one.now_or_never().is_some());
        assert_eq!(ended(), None);
        for _ in 0..2 {
            assert_eq!(handshakes.run(async { "proven" }).await, Some("proven"));
        }
        assert_eq!(ended(), Some(0));
        assert!(silent[1].as_mut().now_or_never().is_none(), "one that is done takes no room");
    }
}
