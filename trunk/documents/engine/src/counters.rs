//! Detects and rebuilds stale document counters.
//!
//! Earlier releases change documents without updating the counters. This one writes a stamp with
//! each mark, so a stamp that does not match shows that such a release has used the index.

use crate::engine::{Engine, EngineError};
use crate::remove_rows::remove_rows;
use rhizome_doc::{COUNTER_SPACE, recount};
use rhizome_log::{Index, Overlay};
use rhizome_replica::space;

/// Outside the counters' space, because a prune keeps the counters but replaces the mark.
pub(crate) const STAMP: [u8; 1] = [0x23];

const VERSION: u8 = 2;

impl Engine {
    /// Rebuilds the counters unless they are current. A driver whose index outlasts the process
    /// must call this between [`Engine::open`] and the fold.
    ///
    /// # Errors
    ///
    /// Fails if the index is inaccessible or corrupt.
    pub fn refresh_counters(&self, index: &dyn Index) -> Result<(), EngineError> {
        let mark = index.get(&[space::MARK])?.unwrap_or_default();
        if index.get(&STAMP)? == self.stamp(&mark) {
            return Ok(());
        }
        remove_rows(index, &|key| key.starts_with(&[COUNTER_SPACE]))?;
        Ok(recount(index)?)
    }

    /// Records that all rows, including the counters, are folded up to `mark`.
    pub(crate) fn put_mark(&self, overlay: &mut Overlay<'_>, mark: Vec<u8>) {
        if let Some(stamp) = self.stamp(&mark) {
            overlay.put(STAMP.to_vec(), stamp);
        }
        overlay.put(vec![space::MARK], mark);
    }

    /// Includes the applied position, which can advance without an append. Hosts have no stamp.
    fn stamp(&self, mark: &[u8]) -> Option<Vec<u8>> {
        let applied = self.replica.applied().i.to_be_bytes();
        self.replica.keys().can_read().then(|| [&[VERSION][..], &applied, mark].concat())
    }
}
