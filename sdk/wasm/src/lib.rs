//! The replica for JavaScript: answers requests of the local API at once, on the host's files.
//!
//! A [`Replica`] is one device with its own keys and its own sealed log. It takes the requests that
//! a pod takes (`docs/format/local-api.md`) and answers in the same words, so that an app cannot
//! tell them apart. Nothing in it waits or runs by itself: time, randomness and files are given to
//! it ([`Clock`], [`rhizome_store::Disk`]), by JavaScript in `host`. Promises, listeners' functions
//! and where the files lie are left to the package in `sdk/js`.

mod answers;
mod attachments;
mod damage;
mod durability;
mod earlier_data;
mod forget;
mod group_commit;
mod history;
#[cfg(target_family = "wasm")]
mod host;
mod index;
mod indexing;
mod joining;
mod journal;
mod links;
mod opening;
mod overview;
mod rehearsal;
mod reopen;
mod replica;
mod saved;
mod spaces;
#[cfg(target_family = "wasm")]
mod traps;
mod twins;
mod views;
mod watches;
mod writing;

#[cfg(test)]
mod tests;

pub use earlier_data::EarlierData;
pub use index::SavedIndex;
pub use joining::{Joined, Joining, Step};
pub use links::{LinkId, Outgoing};
pub use replica::{Clock, Founded, Replica, Standing};
