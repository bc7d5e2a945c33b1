//! Accounts that browsers create with a public link. See `docs/format/account.md`.

mod account;
mod enrollment;
pub(crate) mod links;
mod passkeys;
mod responder;
#[cfg(test)]
mod tests;

pub use account::require_invited;
pub(crate) use account::{forget, lift_limits, require_handles, spaces_max, trim_released_spaces};
pub use responder::Responder;
