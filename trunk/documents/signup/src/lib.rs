//! The messages between a browser account and its host. See `docs/format/account.md`.
//!
//! `trunk/daemon/host` responds to them, and `sdk/wasm` sends them.

mod envelope;
mod link;
mod message;
pub mod relay;
#[cfg(test)]
mod tests;

pub use link::SignupLink;
pub use message::{Passkey, PasskeyId, Request, Response};

use rhizome_identity::IdentityId;

/// The stream of the account conversation.
pub const ACCOUNT_STREAM: u8 = 13;

/// Prefix of the names that a host answers with its transport key.
pub const ACCOUNT_PREFIX: &str = "account.";

/// The name to dial while the identity is unknown.
pub const LOOKUP_NAME: &str = "account.rhizome";

/// Maximum size of an encoded [`Request`], whose sender may be anyone. A move sends the whole
/// control log, which grows by 2 kB with each sign-in and sign-out.
pub const REQUEST_BYTES_MAX: usize = 1000 << 10;

/// Maximum number of passkeys per account. They are stored outside its quota.
pub const PASSKEYS_MAX: usize = 8;

/// Maximum size of a passkey's encrypted kit, and of its label.
pub const PASSKEY_BYTES_MAX: usize = 512;

/// The name to dial for requests about `identity`. A host with several nodes routes by it.
#[must_use]
pub fn account_name(identity: &IdentityId) -> String {
    format!("{ACCOUNT_PREFIX}{}", rhizome_channel::server_name(identity))
}
