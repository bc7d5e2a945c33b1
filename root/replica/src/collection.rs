//! Garbage collection of attachments, checkpoints and hosted history.
//!
//! A host cannot see references, so an admin device signs what may be deleted. The engine checks
//! references, and the driver chooses when to delete. See `docs/decision/history.md`.
//!
//! In this folder:
//!
//! - `release`: the signed format
//! - `exchange`: storing and replicating releases
//! - `garbage`: what the releases allow this replica to delete

pub(crate) mod exchange;
pub(crate) mod garbage;
pub(crate) mod release;
