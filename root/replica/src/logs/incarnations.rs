//! Choosing the incarnation for this device's next write, so that no log forks.
//!
//! The driver may know that its journal is a copy, restored from a backup or moved. The original
//! may have continued, so the copy writes only in incarnations from a random one on, which the
//! original cannot have used. Unlike a missing tail this blocks nothing: a copy of a sole voter
//! keeps sequencing, because most copies replace their original.

use crate::{Damage, Logs};
use rhizome_block::planted::{Bug, planted};
use rhizome_identity::DeviceId;
use rhizome_log::{LogId, LogTag, RunSignature};

/// How far an incarnation of ours that a peer announces may exceed the newest local one. It allows
/// for several random skips ([`crate::damage::missing_tail`]).
const FORGOTTEN_INCARNATIONS_MAX: u32 = 16 << 20;

/// With this many logs of one app, an unproven announcement starts no further one.
const UNPROVEN_LOGS_MAX: usize = 16;

/// Most apps for which this device records a lost log of its own.
const FORGOTTEN_LOGS_MAX: usize = 4096;

/// The minimum distance from the newest incarnation to a copy's first, and the range of a random
/// addition: the original may have started some, and another copy picks its own.
const SKIPPED: u32 = 1 << 16;

/// Most incarnations that a copy skips beyond the next one, which the original may use.
const APART: u32 = 1 << 10;

/// A random number for one app, derived from the step's entropy.
pub(crate) fn random_for(entropy: &[u8; 32], tag: LogTag) -> u32 {
    let hash = rhizome_seal::keyed_hash(entropy, "rhizome incarnation v1", &tag.0);
    u32::from_be_bytes(*hash.first_chunk().expect("a hash has 32 bytes"))
}

impl Logs {
    /// An incarnation that `author` has almost certainly never used.
    pub(crate) fn incarnation_beyond(&self, author: DeviceId, chance: u32) -> u32 {
        let logs = self.logs.keys().filter(|log| log.author == author);
        let newest = logs.map(|log| log.incarnation).max().unwrap_or(0);
        newest.saturating_add(SKIPPED + chance % SKIPPED)
    }

    /// How many free incarnations to skip when one of this device's logs cannot continue.
    fn apart_from_original(&self, entropy: &[u8; 32], tag: LogTag) -> u32 {
        if self.first_incarnation == 0 { 0 } else { 1 + random_for(entropy, tag) % APART }
    }

    pub(crate) const fn write_from(&mut self, incarnation: u32) {
        self.first_incarnation = incarnation;
    }

    /// Whether this device knew that it might lack events of `log`, and so reused no number there.
    pub(crate) fn stopped_writing_to(&self, damage: &Damage, log: &LogId) -> bool {
        log.author == self.device()
            && (damage.has_missing_tail() || log.incarnation < self.first_incarnation)
    }

    /// Detects events that this device wrote and lost. A run's signature may prove them.
    pub(crate) fn note_forgotten(&mut self, heads: &[(LogId, u64)], proof: Option<&RunSignature>) {
        let me = self.device();
        for (log, seq) in heads.iter().filter(|(log, _)| log.author == me) {
            // A peer has more of our log than we do: this disk was restored or truncated, and no
            // sequence number may be signed twice. Unproven claims must not exhaust the
            // incarnations, fill the table, or start one log after another.
            let newest = self.newest_own(log.tag).map_or(0, |newest| newest.incarnation);
            let of_app = self.tags.get(&log.tag).into_iter().flatten();
            let has_few = of_app.filter(|one| one.author == me).count() < UNPROVEN_LOGS_MAX;
            let proves = |proof: &RunSignature| proof.log == *log && proof.verify().is_ok();
            let is_proven = || log.incarnation >= newest && proof.is_some_and(proves);
            let is_near = log.incarnation <= newest.saturating_add(FORGOTTEN_INCARNATIONS_MAX);
            let has_room = self.next_incarnations.len() < FORGOTTEN_LOGS_MAX
                || self.next_incarnations.contains_key(&log.tag);
            if *seq > self.held(log) && (is_near && has_room && has_few || is_proven()) {
                self.retire(log);
            }
        }
    }

    pub(crate) fn start_new_incarnations(&mut self) {
        let me = self.device();
        for log in self.logs.keys().filter(|log| log.author == me) {
            self.next_incarnations.entry(log.tag).or_default();
        }
    }

    /// This device's log of an app: the newest incarnation, or a new one after a truncation.
    pub(crate) fn own_log(
        &mut self,
        damage: &mut Damage,
        entropy: &[u8; 32],
        tag: LogTag,
    ) -> LogId {
        let author = self.device();
        let newest = self.newest_own(tag).map(|log| log.incarnation);
        let cut = self.next_incarnations.remove(&tag);
        let free = newest.map_or(0, |newest| newest.saturating_add(1)).max(cut.unwrap_or(0));
        let free = free.max(self.first_incarnation);
        let incarnation = match damage.incarnation_skip(entropy, tag) {
            _ if planted(Bug::SequenceReused) => newest.unwrap_or(0),
            Some(skip) => free.saturating_add(skip),
            None if cut.is_some() => free.saturating_add(self.apart_from_original(entropy, tag)),
            None => newest.unwrap_or(0).max(self.first_incarnation),
        };
        LogId { author, tag, incarnation }
    }

    /// The newest incarnation of this device's log of an app, if it has one.
    pub(crate) fn newest_own(&self, tag: LogTag) -> Option<LogId> {
        let author = self.device();
        self.tags.get(&tag)?.iter().rfind(|log| log.author == author).copied()
    }

    /// Makes the app's next write start a new log, with at least the incarnation of `log`.
    pub(crate) fn reserve_incarnation(&mut self, log: LogId) {
        self.next_incarnations.insert(log.tag, log.incarnation);
    }

    /// Makes the app's next write use a later incarnation than `log`.
    pub(crate) fn retire(&mut self, log: &LogId) {
        let next = self.next_incarnations.entry(log.tag).or_default();
        *next = (*next).max(log.incarnation.saturating_add(1));
    }
}
