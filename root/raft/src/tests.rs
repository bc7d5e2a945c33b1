//! Whole groups in one process: a network of function calls, disks in memory.
//!
//! A test that depends on who leads, or on a timeout, runs on a paused clock: a busy machine causes
//! elections. The other tests use real threads, to exercise the locking.

mod attack;
mod group;
mod measure;
mod order;
mod rest;
mod unguarded;
mod world;
