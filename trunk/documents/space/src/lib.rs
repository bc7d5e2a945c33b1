//! Membership in shared spaces, for pods and browsers alike.
//!
//! `root/identity` and `root/replica` enforce the rules of a space. This crate connects a space to
//! its member's identity: the [`keyring`] stores the keys, [`plan`] decides what a device must do
//! next, and a [`Petition`] asks the space's voter to do it. See `docs/format/sharing.md`.

pub mod binding;
pub mod contact;
mod describe;
pub mod error;
pub mod hosts;
pub mod inbox;
pub mod keyring;
mod link;
mod merge;
mod message;
pub mod owner;
mod petition;
mod presence;
pub mod proposal;
mod reconcile;
pub mod sealed_record;
pub mod sign_out;
#[cfg(test)]
mod tests;

pub use describe::{KEY_UNKNOWN, describe};
pub use link::InviteLink;
pub use merge::plan_save;
pub use message::{Request, Response};
pub use petition::{Device, Intent, Petition};
pub use presence::{PRESENCE_INTERVAL_MS, Presence};
pub use reconcile::{Person, Step, is_cut_off, may_be_cut_off, plan, plan_eviction};
pub use rhizome_request::KEYRING_APP;

use rhizome_identity::DeviceKeys;

/// Derives a key pair for one purpose from 32 secret bytes.
#[must_use]
pub fn derive_keys(secret: &[u8; 32], purpose: &str) -> DeviceKeys {
    let half = |context| rhizome_seal::keyed_hash(secret, context, purpose.as_bytes());
    let halves = [half("rhizome space signing key v1"), half("rhizome space sealing key v1")];
    DeviceKeys::from_bytes(&std::array::from_fn(|at| halves[at / 32][at % 32]))
}
