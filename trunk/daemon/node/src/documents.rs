//! Documents of an identity: what people and apps read and write.
//!
//! In this folder:
//!
//! - `platform`: an identity as the platform of `trunk/documents/handlers`, which has the document
//!   methods
//! - `writes`: waiting for a durability level
//! - `edit_lock`: whose turn it is to edit texts and lists
//! - `linearizable_read`: reads that must know all that was confirmed before
//! - `history`: the history methods of the public `Identity`
//! - `attachments`: saving them as files
//! - `field_indexes`: indexes of fields, built when a query wants them
//! - `explain`: answering a query, and saying how
//! - `totals`: how many documents there are
//!
//! What a document is, and how changes merge, is `trunk/documents/doc`'s.

pub mod attachments;
mod counted;
pub mod edit_lock;
pub mod explain;
pub mod field_indexes;
mod history;
pub mod linearizable_read;
mod platform;
pub mod totals;
pub mod writes;

pub use rhizome_handlers::{quarantine, receipt};
