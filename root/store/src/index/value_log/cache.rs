//! Values that were asked for a moment ago, so that asking again costs no call of the system.
//!
//! What a pointer names never changes, so nothing is ever invalidated. Each pointer has one slot,
//! and takes it from whoever was there (a direct-mapped cache).

use crate::index::value::Pointer;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Slots, and the largest value in one: 4 MiB at most, and a tenth of that for common documents.
/// Larger values take longer to decode than to read.
const SLOTS: usize = 1024;
const VALUE_BYTES_MAX: usize = 4 << 10;

type Slot = Option<(Pointer, Vec<u8>)>;

pub(super) struct Cache(Vec<Mutex<Slot>>);

impl Default for Cache {
    fn default() -> Self {
        Self((0..SLOTS).map(|_| Mutex::default()).collect())
    }
}

impl Cache {
    pub(super) fn get(&self, pointer: Pointer) -> Option<Vec<u8>> {
        let slot = self.slot(pointer);
        slot.as_ref().filter(|(kept, _)| *kept == pointer).map(|(_, value)| value.clone())
    }

    pub(super) fn put(&self, pointer: Pointer, value: &[u8]) {
        if value.len() <= VALUE_BYTES_MAX {
            *self.slot(pointer) = Some((pointer, value.to_vec()));
        }
    }

    fn slot(&self, pointer: Pointer) -> MutexGuard<'_, Slot> {
        // Fibonacci hashing (Knuth, TAOCP 6.4): records that follow each other get other slots.
        let hash = (pointer.offset ^ pointer.file).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let slot = &self.0[(hash >> (u64::BITS - SLOTS.ilog2())) as usize];
        slot.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
