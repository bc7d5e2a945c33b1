//! Keeps a new device from downloading both a host's checkpoint and the history that it replaces.
//!
//! While the checkpoint arrives, event runs are ignored. They are not acknowledged, so the sender
//! stops when its window is full. Afterwards the connection is closed, and the next session sends
//! whatever is still missing: all history, if the checkpoint stalled or was refused.

use crate::links::LinkId;
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_replica::Message;

/// After this long without a block of the checkpoint, the device downloads the history.
const STALL_MS: u64 = 15_000;

/// The wait for a checkpoint. It happens at most once per opened replica.
#[derive(Debug, Default)]
pub struct FirstSync {
    may_wait: bool,
    /// The order index of the awaited checkpoint.
    target: Option<u64>,
    blocks_missing: u64,
    progress_ms: u64,
    /// The connections on which a run was ignored.
    incomplete: Vec<LinkId>,
}

impl FirstSync {
    /// Only a replica that has applied no history waits.
    pub fn new(applied: u64) -> Self {
        Self { may_wait: applied == 0, ..Self::default() }
    }

    /// Whether the replica should handle `message`.
    pub fn admits(&mut self, link: LinkId, message: &Message) -> bool {
        match message {
            Message::Checkpoint { certificate, required: true, .. } => {
                self.wait_for(certificate.seen.i);
            }
            Message::Run { .. } if self.target.is_some() => {
                if !self.incomplete.contains(&link) {
                    self.incomplete.push(link);
                }
                return false;
            }
            _ => {}
        }
        true
    }

    /// Starts to wait for the checkpoint at this order index.
    pub fn wait_for(&mut self, target: u64) {
        if std::mem::take(&mut self.may_wait) {
            self.target = Some(target);
        }
    }

    /// Ends the wait unless the checkpoint is needed and arriving. Returns the links to close.
    fn advance(&mut self, now_ms: u64, applied: u64, blocks_missing: u64) -> Vec<LinkId> {
        if blocks_missing != self.blocks_missing {
            (self.blocks_missing, self.progress_ms) = (blocks_missing, now_ms);
        }
        let is_arriving = blocks_missing > 0 && now_ms.abs_diff(self.progress_ms) < STALL_MS;
        self.target = self.target.filter(|target| is_arriving && applied < *target);
        if self.target.is_some() { Vec::new() } else { std::mem::take(&mut self.incomplete) }
    }
}

impl Replica {
    /// Runs after each packet. Keepalives are packets too, so a stall needs no timer.
    pub(crate) fn advance_first_sync(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        if self.first_sync.target.is_none() {
            return Ok(());
        }
        let status = self.engine.replica().status();
        let (applied, missing) = (status.applied.i, status.checkpoint_blocks_awaited);
        let mut result = Ok(());
        for link in self.first_sync.advance(clock().now_ms, applied, missing) {
            result = result.and(self.disconnect(clock, link));
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_ends_for_good_when_the_checkpoint_is_complete_stalled_or_overtaken() {
        for (now_ms, applied, missing) in [(STALL_MS, 0, 0), (2 * STALL_MS, 0, 8), (STALL_MS, 5, 7)]
        {
            let mut sync = FirstSync::new(0);
            sync.wait_for(5);
            sync.incomplete.push(3);
            assert!(sync.advance(0, 0, 9).is_empty());
            assert!(sync.advance(STALL_MS, 0, 8).is_empty());
            assert_eq!(sync.advance(now_ms, applied, missing), [3]);
            sync.wait_for(6);
            assert_eq!(sync.target, None);
        }
    }

    #[test]
    fn a_replica_with_history_does_not_wait() {
        let mut sync = FirstSync::new(1);
        sync.wait_for(5);
        assert_eq!(sync.target, None);
    }
}
