//! How much of its disk a pod may fill with the contents of synced files.
//!
//! The directories hold the files too, and often share the disk. So a pod leaves as much free as it
//! takes. What does not fit is [listed](mod@super::directory_only) and streamed instead.

use super::lease::{Hold, Lease};
use crate::Identity;
use rhizome_api::ApiError;
use rhizome_block::Block;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_home::disk_space::folder_bytes;
use rhizome_replica::{CacheChange, Command, Manifest};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The space that files always leave free, for the pod's documents and its index.
const RESERVE_BYTES: i128 = 64 << 20;

/// Measuring the store lists all of its files, so a result is reused at least this long.
const MEASURE_INTERVAL_MIN: Duration = Duration::from_secs(5);
const MEASURE_PAUSE_FACTOR: u32 = 1000;

/// With this much room to spare, transfers in progress are left to the cache's next check.
const AMPLE_BYTES: u64 = 1 << 30;

/// How long a set that does not fit keeps the pod on demand before it is listed.
const OFFER_DELAY: Duration = Duration::from_secs(5);

/// The space on a pod's disk, at one moment.
#[derive(Clone, Copy, Debug)]
pub struct Room {
    free_bytes: u64,
    /// The size of the store, or 0 if the pod is meant to keep everything.
    taken_bytes: u64,
}

/// What [`Room::of`] remembers.
#[derive(Default)]
pub(super) struct Gauge {
    keeps_all: AtomicBool,
    /// The last measurement, and when it expires.
    last: Mutex<Option<(Room, Instant)>>,
}

impl Gauge {
    pub(super) fn set_keeps_all(&self, keeps_all: bool) {
        self.keeps_all.store(keeps_all, Ordering::Relaxed);
    }
}

impl Room {
    /// Measures the disk of a replica. It blocks.
    #[must_use]
    pub fn of(identity: &Identity) -> Self {
        let (gauge, store) = (&identity.file_cache.gauge, identity.home.store_dir());
        let free_bytes = fs4::available_space(identity.home.dir()).unwrap_or(u64::MAX);
        if gauge.keeps_all.load(Ordering::Relaxed) {
            return Self { free_bytes, taken_bytes: 0 };
        }
        let (mut last, now) = (lock(&gauge.last), Instant::now());
        if let Some((then, _)) = last.filter(|(_, until)| now < *until) {
            // Whatever has left the free space may have gone into the store.
            let grown = then.free_bytes.saturating_sub(free_bytes);
            return Self { free_bytes, taken_bytes: then.taken_bytes.saturating_add(grown) };
        }
        let room = Self { free_bytes, taken_bytes: folder_bytes(&store) };
        let pause = MEASURE_INTERVAL_MIN.max(now.elapsed() * MEASURE_PAUSE_FACTOR);
        *last = Some((room, now + pause));
        room
    }

    /// How many more bytes of large files fit. It is negative if the pod takes too much.
    #[must_use]
    pub fn bytes(self) -> i64 {
        self.bytes_leaving(1)
    }

    /// Whether so many more bytes fit. Files of one block need to leave only half as much free,
    /// so that documents keep their history after photos have used up the room.
    #[must_use]
    pub fn fits(self, bytes: u64, are_small_files: bool) -> bool {
        i128::from(bytes) <= self.bytes_leaving(if are_small_files { 2 } else { 1 }).into()
    }

    /// Whether so many more bytes fit at all, for contents that no directory has.
    #[must_use]
    pub fn holds(self, bytes: u64) -> bool {
        Self { taken_bytes: 0, ..self }.fits(bytes, false)
    }

    /// The bytes after which the free space is the size of the store over `divisor`.
    fn bytes_leaving(self, divisor: i128) -> i64 {
        let (free, taken) = (i128::from(self.free_bytes), i128::from(self.taken_bytes));
        let share = if taken == 0 { free } else { (free * divisor - taken) / (divisor + 1) };
        share.min(free - RESERVE_BYTES).try_into().unwrap_or(i64::MAX)
    }
}

/// Makes the replica decline an offered file set that does not fit beside those on their way.
pub(super) async fn check_offer(identity: &Identity, manifest: &[u8]) -> Result<(), ApiError> {
    let Some(set) = Manifest::of_row(manifest).filter(Manifest::is_file_set) else { return Ok(()) };
    let (room, bytes) = (block_in_place(|| Room::of(identity)), set.estimated_bytes());
    let fits = |more: u64| room.fits(bytes.saturating_add(more), set.has_small_files());
    if fits(AMPLE_BYTES) {
        return Ok(());
    }
    let look = identity.handle.look(|replica, _| replica.incoming_file_bytes());
    if fits(look.await?) { Ok(()) } else { list(identity, Vec::new()).await }
}

/// Lists file sets that do not fit, and fetches on demand from now on.
///
/// # Errors
///
/// Fails if the replica is closed.
pub async fn list(identity: &Identity, manifests: Vec<Block>) -> Result<(), ApiError> {
    let cache = &identity.file_cache;
    // A plan that began earlier would undo this.
    let _no_trim = cache.limit.lock().await;
    if manifests.is_empty() {
        Lease::drop_after(vec![cache.leases.add(Hold::NoRoom)], identity, OFFER_DELAY);
    }
    let change = Box::new(CacheChange::without_room(manifests));
    Ok(identity.handle.command(Command::Cache(change)).await.map(drop)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    #[test]
    fn a_pod_leaves_as_much_free_as_it_takes_and_small_files_fit_longer() {
        let room = Room { free_bytes: 200 * GIB, taken_bytes: 20 * GIB };
        assert_eq!([90, 91].map(|size| room.fits(size * GIB, false)), [true, false]);
        assert_eq!([126, 127].map(|size| room.fits(size * GIB, true)), [true, false]);
        assert!(room.holds(199 * GIB));
        assert!(Room { free_bytes: GIB, taken_bytes: 2 * GIB }.bytes() < 0);
    }

    #[test]
    fn the_reserve_stays_free_even_if_the_pod_keeps_everything() {
        let room = Room { free_bytes: 100 << 20, taken_bytes: 0 };
        assert_eq!([36, 37].map(|size| room.fits(size << 20, true)), [true, false]);
        assert!(Room { free_bytes: u64::MAX, taken_bytes: 0 }.fits(1 << 60, false));
    }
}
