//! The rules for what leaves through links and shares. See `docs/decision/publishing.md`.
//!
//! - [`policy`]: which files are withheld
//! - [`text`]: Markdown without its hidden parts
//! - [`follow`]: where an approved file or directory is now
//!
//! `rhizome_handlers::outgoing` applies them to a replica.

pub mod follow;
pub mod policy;
pub mod text;

pub use follow::{Anchor, Followed};
pub use policy::{Marks, Policy, Withheld};
pub use rhizome_api::outgoing::Include;
