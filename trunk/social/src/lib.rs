//! Fediverse accounts.
