//! Shared spaces: joining, managing and leaving them, proposals, bindings, and routing to them.
//!
//! `trunk/documents/space` makes the single decisions. This module sequences them, and a
//! [`SpacePlatform`] stores replicas and opens connections.

mod access;
mod attachment;
mod binding;
mod client;
mod departed;
mod hosting;
mod joining;
mod leaving;
mod manage;
mod membership;
mod methods;
mod platform;
mod proposal;
mod reconcile;
mod routing;
mod rules;
mod slot;
mod sync;
mod wait;

pub use access::Spaces;
pub use client::{Connection, Peers, connection_lost, unreachable};
pub use departed::{NOTES, Unsent};
pub use membership::{Membership, command, is_confirmed, person};
pub use methods::register;
pub use platform::{Freshness, Profile, SpacePlatform};
pub use routing::stale_not_found;
pub use slot::Slot;
pub use sync::{Guard, Lock};
pub(crate) use sync::{join_all, race};
pub use wait::SyncWait;
