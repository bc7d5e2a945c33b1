//! Plans and runs the sync of one folder between a disk and its versions.
//!
//! The [`Engine`] compares three trees: the current versions in a [`Store`], the files on a
//! [`Disk`], and the agreed tree, which is the last state that both shared. It does no IO of its
//! own and takes the time as an argument, so the pod and the simulation run the same code. See
//! `docs/decision/folders.md`.

mod agreed;
mod by_path;
mod config;
mod content;
mod disk;
mod engine;
pub mod frame;
mod guard;
mod heads;
mod identity;
mod ids;
mod join;
mod local;
mod merge;
mod mode;
mod moves;
pub mod notes;
mod order;
mod paged;
mod plan;
mod preview;
mod queue;
mod rate;
mod report;
mod resolve;
mod round;
mod scope;
mod state;
mod store;
mod tree;
mod unwritten;

pub use config::{Config, Limits};
pub use disk::{
    Attributes, Disk, DiskError, Displaced, DisplacedId, Expected, Found, Marker, Scanned, Scratch,
    Source, StageId, Stamp,
};
pub use engine::{Decision, Engine, Held};
pub use identity::Identity;
pub use merge::{MERGE_BYTES_MAX, merge_text};
pub use mode::Mode;
pub use report::{
    Action, Done, Observer, Pause, Planned, Preview, Progress, Reason, Report, Skipped,
};
pub use scope::IGNORE_FILE;
pub use store::{Change, Lookup, Status, Store, StoreError, Update};
