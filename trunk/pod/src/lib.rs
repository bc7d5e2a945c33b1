//! A Rhizome pod: replicates identities, serves the local API, and can host other identities.
//!
//! This crate is the stable interface; those of the crates below it are internal. It is
//! `trunk/runtime` with hosting and pins always built in, even with `default-features = false`.

pub use rhizome_runtime::*;
