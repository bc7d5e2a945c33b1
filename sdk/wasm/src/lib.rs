//! The replica for JavaScript: serves the local API on files that the host supplies.
//!
//! A [`Replica`] is one device with its own keys and encrypted log. A [`Device`] owns it, and runs
//! the handlers that a pod runs (`trunk/documents/handlers`), so an app cannot tell the two apart.
//! Nothing runs by itself: JavaScript supplies time, randomness and files ([`Environment`],
//! [`rhizome_store::Disk`]) through `host`, and polls the futures. Promises, listener callbacks and
//! the location of the files are left to `sdk/js`.

mod account;
mod attachments;
mod browser;
mod compaction;
mod context;
mod damage;
mod device;
mod dispatch;
mod durability;
mod earlier_data;
mod first_sync;
mod forget;
mod group_commit;
#[cfg(target_family = "wasm")]
mod host;
mod index;
mod indexing;
mod joining;
mod journal;
mod links;
mod opening;
mod overview;
mod platform;
mod rehearsal;
mod rejected;
mod reopen;
mod replica;
mod safety;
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

pub use attachments::BlockStore;
pub use browser::{Browser, Environment};
pub use device::Device;
pub use earlier_data::EarlierData;
pub use index::{IndexSnapshot, PageDisk, SavedIndex};
pub use joining::{Joined, Joining, Step};
pub use links::{LinkId, Outgoing};
pub use replica::{Clock, Founded, Replica, Standing};
