//! Pins: incremental, audited backups on other storage. See `docs/decision/pins.md`.
//!
//! - `targets`: folders, S3 buckets, kubo nodes and pinning services behind one trait
//! - `head`: the root block of a pinned backup
//! - `audit`, `upload`: the two halves of a `run`
//! - `schedule`: the stored pins, and when they run
//! - `choice`: which of the backups at a target a restore takes
//! - `methods`, `export`: the local API
#![expect(clippy::disallowed_methods, reason = "IO shell: owns HTTP clients, files and timers")]

mod audit;
mod choice;
mod export;
mod head;
mod methods;
mod run;
mod schedule;
mod targets;
mod upload;

pub use export::export;
pub use methods::{add, list, remove, sync, verify};
pub use schedule::{register, statuses, warnings};

type Events = tokio::sync::mpsc::Sender<rhizome_api::pin::PinEvent>;
