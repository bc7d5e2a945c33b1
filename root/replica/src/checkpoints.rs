//! Checkpoints: a state of the documents that stands for the history below it.
//!
//! In this folder:
//!
//! - `base`: how far the order and each log had taken effect there
//! - `base_parts`: a base that exceeds one block
//! - `block_stream`: the first blocks of a rewritten journal
//! - `bootstrap`: beginning at somebody else's, for a device that is new or was away for long
//! - `follow`: dropping history because a peer has
//! - `hand_out`: starting from one that a host serves
//! - `log_tail`: fingerprints of the last events of each log
//! - `prune`: dropping the history below one
//!
//! Cutting a checkpoint is the engine's, which knows the documents; keeping its blocks is `pins`'.

pub(crate) mod base;
pub(crate) mod base_parts;
pub(crate) mod block_stream;
pub(crate) mod bootstrap;
pub(crate) mod follow;
pub(crate) mod hand_out;
pub(crate) mod log_tail;
pub(crate) mod prune;

use crate::{BaseLog, JournalStart};

/// The checkpoint from which this replica is about to start, and when it accepts one.
#[derive(Default)]
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Checkpoints {
    /// Where the journal is to start, until it does.
    journal_start: Option<JournalStart>,
    /// Where the logs end in that checkpoint.
    checkpointed: Vec<BaseLog>,
    /// Whether this replica prunes the history that a peer has pruned.
    prunes_with_peers: bool,
}

impl Checkpoints {
    pub(crate) fn pending_start(&self) -> Option<&JournalStart> {
        self.journal_start.as_ref()
    }

    pub(crate) fn cancel_start(&mut self) {
        self.journal_start = None;
    }

    pub(crate) fn offered_logs(&self) -> &[BaseLog] {
        &self.checkpointed
    }

    pub(crate) fn prunes_with_peers(&self) -> bool {
        self.prunes_with_peers
    }
}
