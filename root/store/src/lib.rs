//! Disks: CAR segments as truth, the rebuildable Index in sled and in memory.
//!
//! A [`Store`] appends blocks to segment files and answers once they are durable; many threads
//! share one fdatasync. Every read checks the hash, so wrong bytes never leave this crate. Indexes
//! ([`SledIndex`] behind a [`BufferedIndex`]) hold what the segments can rebuild. What the blocks
//! mean is left to `root/log` and above; fetching good copies of damaged ones to `root/replica`.
//! In a browser there are only segments, on a disk that the page gives.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns files, locks and the drain thread")]

mod disk;
#[cfg(not(target_family = "wasm"))]
mod format;
#[cfg(not(target_family = "wasm"))]
mod index;
#[cfg(not(target_family = "wasm"))]
mod packs;
#[cfg(not(target_family = "wasm"))]
mod platform;
#[cfg(not(target_family = "wasm"))]
mod private;
mod reserve;
mod segments;
mod store;

pub use disk::{
    Change, Crash, Disk, FaultDisk, Faults, Flip, MemoryDisk, Priority, Watch, WatchedDisk,
};
pub use reserve::ReserveGuard;
pub use segments::{
    CompactError, Compacted, Damage, DamageKind, Front, Mark, Mended, OpenError, ReadError, Report,
    Section, SectionVisit, Segments, SegmentsConfig, StoreError, Torn, scan_disk,
};
pub use store::{PreparedCompaction, QUEUE_BYTES_MAX, Store};

/// Where a block lies in the segments.
pub use rhizome_log::BlockLocation;

/// The write operations of packs.
pub use rhizome_log::PackWriter;

#[cfg(not(target_family = "wasm"))]
pub use disk::{FileDisk, has_room_for, has_space_for, is_short_of_room};
#[cfg(not(target_family = "wasm"))]
pub use format::{Arrival, FolderError, INDEX_FOLDER, STORE_VERSION, StoreFolder};
#[cfg(not(target_family = "wasm"))]
pub use index::{
    BufferedIndex, Carry, FlushIndex, Moment, PENDING_BYTES_MAX, PointInTime, PrefixIndex, Readers,
    SledConfig, SledIndex, UNDO_BYTES_MAX,
};
#[cfg(not(target_family = "wasm"))]
pub use packs::{PACK_BYTES_MAX, PackUsage, Packs, Reclaim, pack_name, pack_number};
#[cfg(not(target_family = "wasm"))]
pub use platform::{LockError, free_bytes, is_short_of_descriptors, sync_folder};
#[cfg(not(target_family = "wasm"))]
pub use private::{create_private_folder, write_private};
#[cfg(not(target_family = "wasm"))]
pub use rhizome_system::{rename, sync_file};
