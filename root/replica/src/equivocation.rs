//! Equivocation: a device signed two different things for one place.
//!
//! In this folder:
//!
//! - `fork_point`: where a log of this device diverges from a checkpoint
//! - `forked_log`: two events for one place of a log
//! - `forked_order`: two entries for one place of the order
//! - `lost_branch`: the quarantine for writes on a branch that lost
//! - `padding`: what keeps events from waiting for a branch that does not stand
//! - `restored_backup`: a device that did so because it was put back to an earlier state
//! - `copied`: what keeps a journal that is known to be a copy from forking its logs
//! - `evidence`: the proof, in a form that anybody can check
//!
//! How a device keeps from doing so itself after its disk forgot something is told in
//! `damage/missing_tail.rs`.

pub(crate) mod copied;
pub(crate) mod evidence;
pub(crate) mod fork_point;
pub(crate) mod forked_log;
pub(crate) mod forked_order;
pub(crate) mod lost_branch;
pub(crate) mod padding;
pub(crate) mod restored_backup;
