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
