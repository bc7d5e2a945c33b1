//! Checkpoint sync: a new device starts from a peer's newest attested checkpoint, and backfills the
//! history before it afterwards. See `docs/decision/history.md`.
//!
//! The new device sends requests on a stream of its own, and the peer keeps no state. The driver
//! moves the frames, stores the responses and rewrites the journal.
//!
//! In this folder:
//!
//! - `message`: the requests and responses
//! - `serve`: the peer's side
//! - `start`: whether the new device accepts an offer, and its journal once the history is complete
//! - `backfill`: which part of the history to request next, and verification of the responses
//! - `gap`: the history that a pruned or restored device can request later

pub(crate) mod backfill;
pub(crate) mod gap;
pub(crate) mod message;
pub(crate) mod serve;
pub(crate) mod start;

pub use backfill::{Backfill, BackfillError};

pub use message::{CertifiedCheckpoint, Offer, Request, Response};

pub use serve::{BLOCKS_PER_REQUEST, OfferPolicy};

pub use start::{History, missing_blocks};
