//! Removed devices, and what becomes of their events.
//!
//! In this folder:
//!
//! - `quarantine`: which of their events count, and which are set aside
//! - `bring_back`: what is set aside, shown to a person and written again if it is wanted
//! - `given_up`: when their events wait no more, and are not waited for
//! - `newcomers`: devices that only a removed device let in
//!
//! Removing a device is a command of the control log (`control/command.rs`). Where a removed device
//! is refused:
//!
//! - its connections: once the removal is known (`close_removed` in `control.rs`), and whenever it
//!   comes back (`peers/hello.rs`)
//! - its events: kept as far as others may have built on them (`may_keep` in `control.rs`), and
//!   counted only as far as `quarantine` says
//! - its own writes, on the device itself: `may_write` in `write.rs`

pub(crate) mod bring_back;
pub(crate) mod given_up;
pub(crate) mod newcomers;
pub(crate) mod quarantine;
