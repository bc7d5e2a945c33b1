//! Damaged disks: what is missing, and how it is made whole.
//!
//! In this folder:
//!
//! - `inventory`: finds what the index vouches for and the segments do not hold whole
//! - `unvouched`: whether anything is missing by damage that is older than the index
//! - `repair`: gets good copies, from this disk or from peers
//! - `mend`: the block that says where such copies belong
//! - `behind_gap`: what lies whole behind damage and waits for it to be repaired
//! - `missing_tail`: what a device may have signed and forgotten, and does not sign again

pub(crate) mod behind_gap;
pub(crate) mod inventory;
pub(crate) mod mend;
pub(crate) mod missing_tail;
pub(crate) mod repair;
pub(crate) mod unvouched;

use crate::damage::behind_gap::BehindGap;
use crate::damage::missing_tail::MissingTail;
use crate::damage::repair::Repairing;
use crate::{Access, Result};

/// What this disk has lost, and the repair in progress.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Damage {
    /// Set while the disk may lack the last things that this device signed.
    missing_tail: Option<MissingTail>,
    behind_gap: BehindGap,
    repairing: Option<Repairing>,
}

impl Damage {
    pub(crate) fn open(access: &Access) -> Result<Self> {
        let (missing_tail, behind_gap) = (MissingTail::open(access)?, BehindGap::open(access)?);
        Ok(Self { missing_tail, behind_gap, repairing: None })
    }

    pub(crate) fn has_missing_tail(&self) -> bool {
        self.missing_tail.is_some()
    }
}
