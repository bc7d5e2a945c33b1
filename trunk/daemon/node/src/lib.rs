//! The core of a pod: open identities, their documents, and replication with peers.
//!
//! Each open identity is an actor that drives one replica over its store. `root/replica` and
//! `trunk/documents/doc` make the decisions; this crate performs their effects.
//!
//! Features such as linking, hosting and the API live in crates above this one. They use:
//!
//! - [`Node`]: the folder, the endpoint and the open identities.
//! - [`Features`]: registration of their state, methods, [`Protocol`]s and [`IdentityHook`]s.
//! - [`Caller`]: who makes a request, and for which identity.
//! - [`Tasks`]: background work that shutdown joins.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns the runtime, clock, files, sockets")]

pub mod api_error;
mod caller;
pub mod checkpoint_sync;
pub mod collection;
pub mod device_kind;
pub mod documents;
mod features;
pub mod file_cache;
#[cfg(test)]
mod fixture;
pub mod holdings;
pub mod hosted;
pub mod identity;
pub mod limits;
pub mod listeners;
pub mod local_port;
pub mod methods;
mod node;
mod options;
pub mod order;
pub mod peers;
pub mod pipelining;
pub mod quota;
mod settings;
pub mod snapshot;
pub mod storage;
mod tasks;
mod test_clock;
#[cfg(test)]
mod test_pod;
pub mod timing;

pub use caller::Caller;
pub use features::{Features, IdentityHook, PeerStream, Protocol};
pub use identity::Identity;
pub use identity::handle::{AskError, EditError, Handle, WriteDone};
pub use listeners::echo::Echo;
pub use listeners::result_set::{Delta, Entry, ResultSet};
pub use listeners::subscription::Subscription;
pub use node::{DOMAIN_NOTE, HOST_NAME, Node, PodError, RECOVER_NAME, Unserved, names};
pub use options::PodOptions;
pub use settings::PodSettings;
pub use tasks::Tasks;
