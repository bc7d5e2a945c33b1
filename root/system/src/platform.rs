//! Selects the implementation for the target system.

#[cfg(unix)]
pub(crate) mod unix;
#[cfg(windows)]
pub mod windows;

#[cfg(unix)]
pub(crate) use unix as system;
#[cfg(windows)]
pub(crate) use windows as system;
