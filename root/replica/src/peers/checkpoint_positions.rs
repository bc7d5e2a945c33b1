//! The positions of the stored checkpoints, at which order messages to a host end.
//!
//! A host can serve a checkpoint only with the certificate of its position, and a message carries
//! only the certificate of its last entry.

use crate::rows::space;
use crate::{Access, Manifest, PinPurpose, Result};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

#[derive(Default)]
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct CheckpointPositions {
    positions: BTreeSet<u64>,
    /// Reading them scans every pin set, so it waits until a host needs entries.
    is_loaded: bool,
}

impl CheckpointPositions {
    /// Notes a stored manifest of any purpose.
    pub(crate) fn note(&mut self, manifest: &[u8]) {
        let checkpoint = Manifest::of_row(manifest).filter(|it| it.purpose == PinPurpose::Snapshot);
        self.positions.extend(checkpoint.map(|it| it.seen.i));
    }

    /// The first position after `i`.
    pub(crate) fn first_after(&mut self, access: &Access, i: u64) -> Result<Option<u64>> {
        if !self.is_loaded {
            access.index.scan_prefix(&[space::PIN], &mut |_, manifest| {
                self.note(manifest);
                ControlFlow::Continue(())
            })?;
            self.is_loaded = true;
        }
        Ok(self.positions.range(i.saturating_add(1)..).next().copied())
    }
}
