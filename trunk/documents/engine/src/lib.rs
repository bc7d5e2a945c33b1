//! Drives one replica and its documents: what pod, browser and simulator share.
//!
//! An [`Engine`] takes a batch of work, steps the replica, makes what it appends durable through a
//! [`Journal`], hands what took effect to the documents, and writes rows, documents and the mark of
//! how far the journal is folded as one batch, so that a crash never leaves one without the other.
//! [`Engine::fold_all`] does the same from the journal's blocks alone, when the index is behind or
//! lost.
//!
//! What is decided is `root/replica`'s and `trunk/documents/doc`'s. Queues, connections, timers and
//! whoever waits for an answer are the driver's: it performs the effects that come back.

mod checkpoint;
mod collect;
mod counters;
mod device_name;
mod engine;
mod fold;
mod history;
mod journal;
mod packing;
mod prune;
mod remove_rows;
mod rewind;
mod sealing;
mod turn;
mod voided;

#[cfg(test)]
mod tests;

pub use checkpoint::stream::{CutError, CutPlan};
pub use checkpoint::{
    BLOCKS_AT_ONCE, Checkpoint, CheckpointError, Cut, DOCUMENTS_MAX, Outline, StateHash,
    record_at_start, supply,
};
pub use collect::{
    Absence, DiscardPlan, FILES_APP, FileExpiry, Rescuer, RetentionClock, ScanPoint, Sweep, Swept,
    dormancy_candidates, release_attachments, release_checkpoints, release_expired_history,
    release_files, release_history, release_history_of,
};
pub use device_name::{device_name, member_name, short_device_name};
pub use engine::{Done, Edit, Edited, Engine, EngineError, Views, Work};
pub use fold::{Fold, Others};
pub use history::{HistoryReader, Opened, said};
pub use journal::{
    Appending, BlockFilter, BlockVisitor, Journal, JournalError, PendingSync, Rewrite,
};
pub use prune::{PruneAt, PruneHooks, PruneRefusal, forget, prune_start, wipe};
pub use sealing::Sealing;
