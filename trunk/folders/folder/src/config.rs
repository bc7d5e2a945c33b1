//! The settings of one folder on one device.

use crate::mode::Mode;
use rhizome_files::{FolderId, KEEP_DAYS_DEFAULT, RelPath};

pub(crate) const MINUTE_MS: u64 = 60_000;
pub(crate) const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

/// What to sync.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Config {
    /// The folder.
    pub folder: FolderId,
    /// This device's name, for versions and conflict copies.
    pub device: String,
    /// Whether the folder is in a space, whose other members are not trusted with this disk.
    pub space: bool,
    /// Whether the folder holds the notes. Incoming mass deletions are then held, as in a space.
    pub notes: bool,
    /// Whether this device may not write to the space. Local changes are then listed, and files
    /// that are deleted locally come back.
    pub read_only: bool,
    /// The directions in which the directory syncs.
    pub mode: Mode,
    /// The paths to sync, or none to sync everything. Other files stay on the disk, untouched.
    pub only: Vec<RelPath>,
    /// How long to keep a displaced file whose contents are not in the history.
    pub retention_ms: u64,
    /// Whether file system events are reported. Without them, scans are more frequent.
    pub watched: bool,
    /// Timings and limits.
    pub limits: Limits,
}

impl Config {
    /// The settings of a watched folder of an identity, with everything selected.
    #[must_use]
    pub fn new(folder: FolderId, device: &str) -> Self {
        Self {
            folder,
            device: device.to_owned(),
            space: false,
            notes: false,
            read_only: false,
            mode: Mode::TwoWay,
            only: Vec::new(),
            retention_ms: u64::from(KEEP_DAYS_DEFAULT) * DAY_MS,
            watched: true,
            limits: Limits::default(),
        }
    }
}

/// Timings and limits. `docs/decision/folders.md` explains the defaults.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Limits {
    /// How long a file must be unchanged, or absent, before that is saved. Too short, and
    /// half-written files become versions.
    pub quiet_ms: u64,
    /// The coarsest timestamp resolution. A file that was younger when it was read is read again.
    pub racy_ms: u64,
    /// The interval of full scans, which find changes whose events were lost.
    pub scan_ms: u64,
    /// The same for a folder without events.
    pub scan_unwatched_ms: u64,
    /// How soon to try again after a failure. It doubles for a path that keeps failing.
    pub retry_ms: u64,
    /// How soon to check again for contents that have not arrived.
    pub content_poll_ms: u64,
    /// How long a merge waits for the ancestor's contents, before it makes a conflict copy.
    pub ancestor_ms: u64,
    /// How long a displaced file is kept, for programs that still write to it.
    pub displaced_ms: u64,
    /// The most versions of one file per minute.
    pub versions_per_minute_max: usize,
    /// After so many versions of one file in a day, it gets one per [`Limits::slow_ms`].
    pub versions_per_day_max: u32,
    /// See [`Limits::versions_per_day_max`].
    pub slow_ms: u64,
    /// The period over which deletions are counted.
    pub deletion_window_ms: u64,
    /// More deletions than this in the period are held.
    pub deletions_max: u64,
    /// More deletions than this in the period are held if they are at least half of the files.
    pub deletions_of_half_max: u64,
    /// The most files that a round transfers in each direction. More need fewer commits and syncs.
    pub batch_files_max: usize,
    /// A round starts no further transfer in a direction after so many bytes.
    pub batch_bytes_max: u64,
    /// The size of a page of the trees' indexes. Smaller pages need more memory to list them, and
    /// larger ones make each read from the disk slower.
    pub page_bytes: usize,
    /// The most pages that each index keeps in memory. A folder has five, and seven while it joins.
    pub cached_pages_max: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            quiet_ms: 1000,
            racy_ms: 2000,
            scan_ms: 60 * MINUTE_MS,
            scan_unwatched_ms: MINUTE_MS,
            retry_ms: 2000,
            content_poll_ms: 100,
            ancestor_ms: 10 * MINUTE_MS,
            displaced_ms: 10 * MINUTE_MS,
            versions_per_minute_max: 6,
            versions_per_day_max: 100,
            slow_ms: 10 * MINUTE_MS,
            deletion_window_ms: 10 * MINUTE_MS,
            deletions_max: 1000,
            deletions_of_half_max: 20,
            batch_files_max: 1000,
            batch_bytes_max: 64 << 20,
            page_bytes: 4096,
            cached_pages_max: 512,
        }
    }
}
