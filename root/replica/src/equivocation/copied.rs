//! A journal that the driver knows to be a copy: it was restored from a backup, or moved.
//!
//! The original may have gone on, or still does. So the copy adds to no log that the original could
//! have begun: it writes in incarnations from one on that is drawn by chance. Then no log is
//! forked, and nothing has to fall ([`super::forked_log`]). Unlike a missing tail this holds
//! nothing up: a copy that orders alone goes on doing so, for most are of a computer that was
//! replaced.

use crate::replica::Replica;
use rhizome_identity::DeviceId;
use rhizome_log::LogTag;

/// So many incarnations lie between the newest here and the first of a copy, and up to as many
/// more: the original may have begun some, and another copy draws its own.
const SKIPPED: u32 = 1 << 16;

/// By how much at most a copy goes beyond the next incarnation, which the original may take.
const APART: u32 = 1 << 10;

/// A number that the randomness of a step gives for the logs of one app.
pub(crate) fn chance(entropy: &[u8; 32], tag: LogTag) -> u32 {
    let hash = rhizome_seal::keyed_hash(entropy, "rhizome incarnation v1", &tag.0);
    u32::from_be_bytes(*hash.first_chunk().expect("a hash has 32 bytes"))
}

impl Replica {
    /// The first incarnation for a journal that has just turned out to be a copy. The driver keeps
    /// it, and says it at every opening ([`Self::write_from`]).
    #[must_use]
    pub fn incarnation_for_copy(&self, chance: u32) -> u32 {
        self.incarnation_beyond(self.device(), chance)
    }

    /// An incarnation that `author` has used nowhere, for all that chance allows.
    pub(crate) fn incarnation_beyond(&self, author: DeviceId, chance: u32) -> u32 {
        let logs = self.logs.keys().filter(|log| log.author == author);
        let newest = logs.map(|log| log.incarnation).max().unwrap_or(0);
        newest.saturating_add(SKIPPED + chance % SKIPPED)
    }

    /// How many free incarnations are passed over when a log of this device cannot go on.
    pub(crate) fn apart_from_original(&self, entropy: &[u8; 32], tag: LogTag) -> u32 {
        if self.first_incarnation == 0 { 0 } else { 1 + chance(entropy, tag) % APART }
    }

    /// This device adds to no log of an earlier incarnation.
    pub const fn write_from(&mut self, incarnation: u32) {
        self.first_incarnation = incarnation;
    }
}
