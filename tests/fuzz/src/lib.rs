//! What each fuzz target does with the bytes it is given.
//!
//! Each module takes hostile bytes twice: as they are, and mended, so that hashes, signatures and
//! places around them are right and what lies behind those checks is reached. Whatever decodes must
//! encode to the same bytes, nothing may panic, and every `run` says how many of its doors the
//! bytes passed, so that the tests see that seeds still reach what they were kept for. Mutating
//! bytes, measuring memory and time is left to libFuzzer; the targets in `fuzz_targets` only call
//! `run`.

pub mod backup;
pub mod car;
pub mod control;
pub mod dav;
pub mod derived;
pub mod document;
pub mod event;
mod family;
pub mod import;
pub mod ipfs;
pub mod link;
pub mod location;
pub mod mcp;
mod membership;
pub mod office;
pub mod pack;
pub mod raft;
pub mod search;
pub mod seeds;
pub mod session;
pub mod sharing;
pub mod snapshot;
pub mod social;

#[cfg(test)]
mod tests;
