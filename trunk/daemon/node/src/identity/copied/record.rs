//! What a folder remembers about being a copy: the file `copy.json`.

use rhizome_home::blocking::lock;
use rhizome_home::clock::SKEW_MS_MAX;
use rhizome_home::{HomeError, IdentityHome, IdentityMeta};
use rhizome_identity::DeviceId;
use serde::{Deserialize, Serialize};
use std::sync::Mutex;

const FILE: &str = "copy.json";

/// How long a divergence is remembered. A later one is more likely another restore than a twin.
const DIVERGED_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// How long a copy or a twin is reported.
const REPORTED_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What is known about other computers with this folder's key. All times are Unix milliseconds.
#[derive(Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default)]
pub struct CopyRecord {
    /// When the folder was found to be a copy, or to lack events of its own device.
    diverged_ms: Option<u64>,
    /// When another computer last wrote with this device's key.
    twin_ms: Option<u64>,
    /// When the user last said that no other computer uses the key.
    answered_ms: Option<u64>,
    original: Option<String>,
}

impl CopyRecord {
    /// Reads the record. A missing or damaged one is empty.
    #[must_use]
    pub fn of(home: &IdentityHome) -> Self {
        home.note(FILE).and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
    }

    /// Reads, changes and saves the record.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn change(home: &IdentityHome, change: impl FnOnce(&mut Self)) -> Result<(), HomeError> {
        static CHANGING: Mutex<()> = Mutex::new(());
        let _alone = lock(&CHANGING);
        let mut record = Self::of(home);
        change(&mut record);
        home.write_note(FILE, &serde_json::to_vec(&record).expect("it has a JSON form"))
    }

    /// The device that this folder was copied from, if the user said that it stays in use. It is
    /// this device until the pod is linked again.
    #[must_use]
    pub fn original(&self) -> Option<DeviceId> {
        self.original.as_ref()?.parse().ok()
    }

    /// Whether the folder was copied recently, and the user has not said why.
    #[must_use]
    pub fn is_unexplained(&self, meta: &IdentityMeta, now_ms: u64) -> bool {
        let copied_ms = meta.first_incarnation.and(meta.made_ms.max(meta.put_ms));
        copied_ms > self.answered_ms
            && copied_ms.is_some_and(|it| now_ms.abs_diff(it) <= REPORTED_MS)
    }

    /// Records that another computer stays in use as the device `me`.
    pub fn note_original(&mut self, me: DeviceId) {
        self.original = Some(me.to_string());
    }

    /// Records that no other computer uses the key of `me`.
    pub fn note_sole_user(&mut self, me: DeviceId, now_ms: u64) {
        (self.answered_ms, self.twin_ms) = (Some(now_ms), None);
        self.diverged_ms = self.diverged_ms.and(Some(now_ms));
        self.original.take_if(|original| *original == me.to_string());
    }

    pub(super) const fn note_copied(&mut self, now_ms: u64) {
        (self.diverged_ms, self.twin_ms) = (Some(now_ms), None);
    }

    /// Records that an event with this device's key arrived from a peer.
    pub(super) fn note_own_event(&mut self, written_ms: u64, now_ms: u64) {
        match self.diverged_ms.filter(|then| now_ms.abs_diff(*then) <= DIVERGED_MS) {
            // Any device whose clock runs ahead moves the timestamps of all into the future.
            Some(then) if written_ms > then && written_ms <= now_ms + SKEW_MS_MAX => {
                self.twin_ms = self.twin_ms.max(Some(written_ms));
            }
            Some(_) => {}
            None => self.diverged_ms = Some(now_ms),
        }
    }

    pub(super) fn recent_twin_ms(&self, now_ms: u64) -> Option<u64> {
        self.twin_ms.filter(|then| now_ms.abs_diff(*then) <= REPORTED_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_events_written_after_the_divergence_show_a_twin() {
        let twin = |arrivals: &[(u64, u64)]| {
            let mut record = CopyRecord::default();
            for (written_ms, now_ms) in arrivals {
                record.note_own_event(*written_ms, *now_ms);
            }
            record.twin_ms
        };
        assert_eq!(twin(&[(10, 100), (99, 200)]), None, "a restored folder catches up");
        assert_eq!(twin(&[(10, 100), (150, 200)]), Some(150));
        assert_eq!(twin(&[(10, 100), (201 + SKEW_MS_MAX, 200)]), None, "a clock runs ahead");
        assert_eq!(twin(&[(10, 100), (150, 101 + DIVERGED_MS)]), None, "a later restore");
    }

    #[test]
    fn the_first_format_reads_back() {
        let file = r#"{"diverged_ms":1,"twin_ms":2,"answered_ms":3,"original":"b"}"#;
        let record: CopyRecord = serde_json::from_str(file).unwrap();
        assert_eq!(serde_json::to_string(&record).unwrap(), file);
    }
}
