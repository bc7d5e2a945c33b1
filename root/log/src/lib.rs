//! Events in per-author, per-app, hash-linked logs, and the Index they are found through.
//!
//! One log has one writer; an app's data is the union of its authors' logs. This crate builds,
//! checks and opens events and carries the sync session that ships them. It leaves the order
//! between logs to `root/cluster`, decisions to `root/replica` and meaning to `trunk`.

mod blocks;
mod deliver;
mod event;
#[cfg(test)]
mod fixture;
mod ids;
mod index;
mod packs;
mod parts;
mod roster;
mod run;
mod session;

pub use blocks::{BlockLocation, Blocks, Gap, ReadError, Spot};
pub use deliver::{Delivery, OpenEvent};
pub use event::{
    ALGORITHM, DEPS_MAX, Dep, EVENT_BYTES_MAX, EVENT_VERSION, Event, EventError, EventKind, Header,
    Payload, PayloadKind, Slot, read_header,
};
pub use ids::{Clock, EventId, Knowledge, LogId, LogTag, Position};
pub use index::{
    Index, IndexError, MemoryIndex, Overlay, Visit, WriteBatch, is_empty_range, prefix_end,
    scan_prefix,
};
pub use packs::{PackError, PackWriter};
pub use parts::{BodyPart, PART_BYTES_MAX};
pub use rhizome_identity::ChainPosition;
pub use roster::{Roster, Signer};
pub use run::{
    Head, RUN_BYTES_MAX, RUN_EVENTS_MAX, RUN_VERSION, Run, RunError, RunKind, RunSignature, Stretch,
};
pub use session::{
    BYTES_UNDER_WAY_MIN, EVENTS_UNDER_WAY_MAX, Session, SessionEffect, SessionInput,
};
