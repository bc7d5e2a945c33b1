//! Lets the operations that free disk space write into the reserve of a full disk.

use std::sync::Arc;

/// Tracks whether appends may use a part of the disk's reserve.
#[derive(Default)]
pub(crate) struct Reserve(Arc<()>);

/// Appends may use a part of the disk's reserve while this exists.
#[must_use = "the reserve closes when this is dropped"]
pub struct ReserveGuard {
    _open: Arc<()>,
}

impl Reserve {
    pub(crate) fn open(&self) -> ReserveGuard {
        ReserveGuard { _open: Arc::clone(&self.0) }
    }

    pub(crate) fn is_open(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}
