//! Recently read frames, so that reading a neighbouring row needs no system call.
//!
//! Records never change, so nothing is invalidated. The cache is direct-mapped: each record has one
//! slot, and evicts the previous occupant.

use super::frame::{FRAME_BYTES_MAX, Frame};
use crate::index::value::Pointer;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Slots, and the largest frame in one: 4 MiB at most. Larger values take longer to decode than to
/// read.
const SLOTS: usize = 1024;
const SLOT_BYTES_MAX: usize = 2 * FRAME_BYTES_MAX;

type Slot = Option<(Pointer, Arc<Frame>)>;

pub(super) struct Cache(Vec<Mutex<Slot>>);

impl Default for Cache {
    fn default() -> Self {
        Self((0..SLOTS).map(|_| Mutex::default()).collect())
    }
}

impl Cache {
    pub(super) fn get(&self, pointer: Pointer) -> Option<Arc<Frame>> {
        let slot = self.slot(pointer);
        let (cached, frame) = slot.as_ref()?;
        (cached.position() == pointer.position()).then(|| Arc::clone(frame))
    }

    pub(super) fn put(&self, pointer: Pointer, frame: &Arc<Frame>) {
        if frame.bytes() <= SLOT_BYTES_MAX {
            *self.slot(pointer) = Some((pointer, Arc::clone(frame)));
        }
    }

    fn slot(&self, pointer: Pointer) -> MutexGuard<'_, Slot> {
        // Fibonacci hashing (Knuth, TAOCP 6.4): records that follow each other get other slots.
        let hash = (pointer.offset ^ pointer.file).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let slot = &self.0[(hash >> (u64::BITS - SLOTS.ilog2())) as usize];
        slot.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
