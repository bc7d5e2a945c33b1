//! How much a hosted identity may store here.
//!
//! Over its quota a host takes neither events nor blocks, from no device. Who belongs to the
//! identity and who orders is decided as ever: a lost device is removed, a lost laptop restored,
//! and the order handed over to devices that hold what is to be ordered. They hear that it is full
//! while there is room: what is under way may need this host to be ordered, if others are away.
//!
//! Once something did not fit nothing new is taken until there is more room, because what follows
//! in a log needs what was before it. The last of the room is kept for events: pictures that fill a
//! quota are not to keep the notes out. A file set that states its size is declined before it can
//! use up the quota, so smaller ones are still accepted.

mod account;
mod duplicates;
mod oversized;

pub use account::{
    charged_bytes, link_bytes, set_link_bytes, set_site_bytes, set_social_bytes, site_bytes,
    social_bytes,
};
pub(crate) use duplicates::duplicate_bytes;
pub(crate) use oversized::oversized_set;

use rhizome_block::{Cid, Codec};
use rhizome_home::disk_space::folder_bytes;
use rhizome_home::{IdentityHome, IdentityMeta};
use rhizome_replica::Message;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::task::block_in_place;

/// How much more who belongs and who orders may take: far more than people ever decide.
const CONTROL_BYTES: u64 = 16 << 20;

/// How much of that the order itself may take, which goes on without this host.
const ORDER_BYTES: u64 = CONTROL_BYTES / 2;

/// After so many bytes of calls of the voters it is counted what they have left.
const CALLS_UNCOUNTED_BYTES: u64 = 1 << 20;

/// With how much room left others are to take the order over, at most: several of the largest
/// messages.
const SPARE_BYTES_MAX: u64 = 16 << 20;

/// The same as a share of the quota, which counts for small ones.
const SPARE_SHARE: u64 = 16;

/// A limit, and how much of it is used.
pub struct Quota {
    bytes: u64,
    /// Where it is stored.
    store: PathBuf,
    /// What was stored when the quota was set, which may be more than that.
    held: u64,
    /// About how much is: what was heard twice, or made smaller since, is found out before anybody
    /// is refused.
    used: Arc<AtomicU64>,
    /// The tenant whose store and sponsored spaces share the limit.
    payer: Option<IdentityHome>,
    /// Hardly anything fits any more.
    full: AtomicBool,
    /// Something did not fit.
    closed: AtomicBool,
    /// Blocks did not.
    closed_for_blocks: AtomicBool,
    /// A set was declined for its size since the last recount.
    has_declined: AtomicBool,
    /// A release has arrived since then, which may have ended the need for that set.
    is_recount_due: AtomicBool,
    /// Bytes of the voters' calls since the folder was found to have room for them.
    called: AtomicU64,
    /// A number that grows with each rewrite of the journal or a pack, as of the last recount.
    generation: AtomicU64,
    /// The usage at the last recount, if the quota was full then.
    full_at: AtomicU64,
    /// The checkpoint that may exceed the quota, because it lets the host delete history.
    overdraft: Mutex<Option<Cid>>,
}

/// What a message brings that is stored.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Load {
    Overdraft,
    Blocks,
    Events,
    Order,
    Control,
}

/// What becomes of a message.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Fit {
    /// Whether it is heard: there is room for what it brings.
    pub is_heard: bool,
    /// Whether the quota is full since this message, which others should know.
    pub is_news: bool,
}

impl Quota {
    /// That of an identity which is being opened, if there is one.
    pub fn of(home: &IdentityHome, meta: &IdentityMeta) -> Option<Self> {
        let (payer, tenancy) = account::payer(home, meta)?;
        let held = tenancy.held_bytes.unwrap_or_default();
        let own = Self::new(tenancy.quota_bytes?, held, &home.store_dir());
        let quota = Self { used: account::counter(&payer), payer: Some(payer), ..own };
        quota.full.store(quota.is_used_up(), Ordering::Relaxed);
        Some(quota)
    }

    /// Measures the usage again, and returns whether the quota is full.
    pub fn is_used_up(&self) -> bool {
        let used = self.measure();
        self.used.store(used, Ordering::Relaxed);
        used > self.ample()
    }

    fn measure(&self) -> u64 {
        block_in_place(|| {
            self.payer.as_ref().map_or_else(|| folder_bytes(&self.store), charged_bytes)
        })
    }

    fn new(bytes: u64, held: u64, store: &Path) -> Self {
        let used = folder_bytes(store);
        let quota = Self {
            bytes,
            store: store.to_owned(),
            held,
            used: Arc::new(AtomicU64::new(used)),
            payer: None,
            full: AtomicBool::default(),
            closed: AtomicBool::default(),
            closed_for_blocks: AtomicBool::default(),
            has_declined: AtomicBool::default(),
            is_recount_due: AtomicBool::default(),
            called: AtomicU64::default(),
            generation: AtomicU64::default(),
            full_at: AtomicU64::default(),
            overdraft: Mutex::default(),
        };
        quota.full.store(used > quota.ample(), Ordering::Relaxed);
        quota
    }

    /// How many bytes it may store.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether hardly anything fits any more, or a set was declined for its size.
    pub fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed)
    }

    /// Whether the tenant needs its released space now: more than half of the quota is used.
    pub(crate) fn is_tight(&self) -> bool {
        self.is_full() || self.used.load(Ordering::Relaxed) > self.bytes / 2
    }

    /// Whether `bytes` more fit without measuring the store, which misses unwritten messages.
    pub(crate) fn surely_fits(&self, bytes: u64) -> bool {
        !self.is_full() && self.used.load(Ordering::Relaxed).saturating_add(bytes) <= self.ample()
    }

    /// Measures the store again if it was compacted, or a declined set may have been released.
    /// Returns whether the quota had been full.
    pub(crate) fn recount(&self, generation: u64) -> bool {
        let is_compacted = self.generation.swap(generation, Ordering::Relaxed) != generation;
        // Another store that shares the quota may have shrunk instead.
        let before = self.full_at.load(Ordering::Relaxed);
        let now = if self.is_full() { self.measure() } else { 0 };
        self.full_at.store(now, Ordering::Relaxed);
        let is_due = self.is_recount_due.swap(false, Ordering::Relaxed);
        if !is_compacted && !is_due && (now == 0 || now >= before) {
            return false;
        }
        self.has_declined.store(false, Ordering::Relaxed);
        let used = self.measure();
        self.used.store(used, Ordering::Relaxed);
        self.closed.store(false, Ordering::Relaxed);
        self.closed_for_blocks.store(false, Ordering::Relaxed);
        self.full.swap(used > self.ample(), Ordering::Relaxed)
    }

    /// Whether this many bytes of blocks fit. The store is measured before the first refusal.
    fn has_space_for(&self, bytes: u64) -> bool {
        let fits = |used: u64| used.saturating_add(bytes) <= self.ample();
        fits(self.used.load(Ordering::Relaxed)) || !self.is_full() && fits(self.measure())
    }

    /// Reports the quota as full until the next recount, but keeps accepting what fits. Returns
    /// whether the devices must be told.
    pub(crate) fn note_declined(&self) -> bool {
        self.has_declined.store(true, Ordering::Relaxed);
        !self.full.swap(true, Ordering::Relaxed)
    }

    /// Releasing a declined set frees no space, so nothing else would cause a recount.
    fn note_release(&self) {
        if self.has_declined.load(Ordering::Relaxed) {
            self.is_recount_due.store(true, Ordering::Relaxed);
        }
    }

    /// Accepts only this set, up to twice the quota. Returns whether that is a new permission.
    pub(crate) fn set_overdraft(&self, checkpoint: Option<Cid>) -> bool {
        let mut overdraft = self.overdraft.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut *overdraft, checkpoint) != checkpoint && checkpoint.is_some()
    }

    /// Up to how much nobody need care.
    pub fn ample(&self) -> u64 {
        self.bytes - SPARE_BYTES_MAX.min(self.bytes / SPARE_SHARE)
    }

    /// Whether control records are taken from somebody who is not known to belong. It changes
    /// nothing: most of that is not stored.
    pub fn takes_records(&self) -> bool {
        let limit = self.bytes.max(self.held).saturating_add(CONTROL_BYTES);
        self.measure() <= limit
    }

    /// Whether a voter's call of so many bytes is heard: a tenant that has the other votes can fill
    /// the log of the voters with entries that it never confirms. Most calls store nothing.
    pub fn takes_call(&self, bytes: usize) -> bool {
        let before = self.called.fetch_add(bytes as u64, Ordering::Relaxed);
        if before < CALLS_UNCOUNTED_BYTES {
            return true;
        }
        let has_room = self.takes_records();
        if has_room {
            self.called.store(0, Ordering::Relaxed);
        }
        has_room
    }

    /// Whether a message of so many bytes is heard.
    pub fn fit(&self, message: &Message, bytes: usize) -> Fit {
        if matches!(message, Message::Release { .. }) {
            self.note_release();
        }
        let overdraft = *self.overdraft.lock().unwrap_or_else(PoisonError::into_inner);
        let is_awaited = |bytes| overdraft.is_some_and(|cid| cid == Cid::of(Codec::DagCbor, bytes));
        let load = match message {
            Message::Offer { manifest } if is_awaited(manifest) => Load::Overdraft,
            Message::Blocks { .. } if overdraft.is_some() => Load::Overdraft,
            Message::Blocks { .. } | Message::Offer { .. } => Load::Blocks,
            Message::Run { .. } => Load::Events,
            Message::Order { .. } => Load::Order,
            Message::Control { .. } | Message::Seals { .. } | Message::Release { .. } => {
                Load::Control
            }
            _ => return Fit { is_heard: true, is_news: false },
        };
        self.take(load, bytes)
    }

    fn take(&self, load: Load, bytes: usize) -> Fit {
        let beyond = |more: u64| self.bytes.max(self.held).saturating_add(more);
        let (is_data, limit, closed) = match load {
            Load::Overdraft => (false, beyond(self.bytes), &self.closed_for_blocks),
            Load::Blocks => (true, self.ample(), &self.closed_for_blocks),
            Load::Events => (true, self.bytes, &self.closed),
            Load::Order => (false, beyond(ORDER_BYTES), &self.closed),
            Load::Control => (false, beyond(CONTROL_BYTES), &self.closed),
        };
        let with = |used: u64| used.saturating_add(bytes as u64);
        let is_closed = closed.load(Ordering::Relaxed);
        let mut used = with(self.used.load(Ordering::Relaxed));
        if !is_closed && (used > limit || used > self.ample() && !self.is_full()) {
            used = with(self.measure());
        }
        let is_heard = used <= limit && !(is_data && is_closed);
        if is_heard {
            self.used.store(used, Ordering::Relaxed);
        } else {
            closed.store(true, Ordering::Relaxed);
        }
        let is_full = !is_heard || used > self.ample();
        Fit { is_heard, is_news: is_full && !self.full.swap(true, Ordering::Relaxed) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEARD: Fit = Fit { is_heard: true, is_news: false };
    const LAST: Fit = Fit { is_heard: true, is_news: true };
    const REFUSED: Fit = Fit { is_heard: false, is_news: false };

    #[tokio::test(flavor = "multi_thread")]
    async fn a_release_ends_the_fullness_that_a_declined_set_caused() {
        let dir = tempfile::tempdir().unwrap();
        let quota = Quota::new(1_600, 0, dir.path());
        let release = Message::Release { block: vec![0_u8].into() };
        assert_eq!(quota.fit(&release, 1), HEARD);
        assert!(quota.note_declined());
        assert!(!quota.recount(0) && quota.is_full());
        assert_eq!(quota.fit(&release, 1), HEARD);
        assert!(quota.recount(0) && !quota.is_full());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn what_does_not_fit_closes_the_door_for_data_alone() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("segment"), [0; 400]).unwrap();
        let quota = Quota::new(1_600, 0, dir.path());
        quota.used.store(40_000, Ordering::Relaxed);
        assert_eq!(
            quota.take(Load::Events, 1_100),
            HEARD,
            "it is measured before anybody is refused"
        );
        std::fs::write(dir.path().join("segment"), [0; 1_500]).unwrap();
        assert_eq!(quota.take(Load::Events, 50), LAST, "others hear of it while there is room");
        assert_eq!(quota.take(Load::Events, 20), HEARD);
        std::fs::write(dir.path().join("segment"), [0; 1_590]).unwrap();
        assert_eq!(quota.take(Load::Events, 50), REFUSED);
        assert_eq!(quota.take(Load::Events, 0), REFUSED);
        assert_eq!(quota.take(Load::Control, 10_000), HEARD);
        assert!(quota.is_full() && quota.takes_records());
        let segment = std::fs::File::create(dir.path().join("segment")).unwrap();
        segment.set_len(CONTROL_BYTES + 1_601).unwrap();
        assert!(!quota.takes_records());
        assert!(quota.takes_call(1 << 20) && !quota.takes_call(1), "nor do the voters fill it");
        segment.set_len(0).unwrap();
        assert!(quota.takes_call(1));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn blocks_leave_the_last_of_the_room_to_events() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("segment"), [0; 1_450]).unwrap();
        let quota = Quota::new(1_600, 0, dir.path());
        assert_eq!(quota.take(Load::Blocks, 100), Fit { is_heard: false, is_news: true });
        assert_eq!(quota.take(Load::Blocks, 1), REFUSED);
        assert_eq!(quota.take(Load::Events, 100), HEARD);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn who_orders_is_decided_below_a_quota_that_was_lowered() {
        let dir = tempfile::tempdir().unwrap();
        let segment = std::fs::File::create(dir.path().join("segment")).unwrap();
        segment.set_len(3 * CONTROL_BYTES).unwrap();
        let quota = Quota::new(1 << 20, 3 * CONTROL_BYTES, dir.path());
        assert!(quota.is_full(), "before anything is refused");
        assert_eq!(quota.take(Load::Control, 10_000), HEARD);
        assert_eq!(quota.take(Load::Events, 1), REFUSED);
    }
}
