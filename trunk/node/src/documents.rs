//! Documents of an identity: what people and apps read and write.
//!
//! In this folder:
//!
//! - `writes`: checking a batch, writing it as one event, and waiting as far as was asked
//! - `receipt`: the name of a write, for who asks for it later
//! - `edit_lock`: whose turn it is to edit texts and lists
//! - `linearizable_read`: reads that must know all that was confirmed before
//! - `history`: who changed a document, what lost, and going back
//! - `deleted`: documents that were deleted, as they were before
//! - `undelete`: restoring them in bulk
//! - `quarantine`: changes of removed devices, about which people decide
//! - `attachments`: saving them as files
//! - `import`: files of other programs become documents
//! - `field_indexes`: indexes of fields, built when a query wants them
//! - `explain`: answering a query, and saying how
//! - `totals`: how many documents there are
//!
//! What a document is, and how changes merge, is `trunk/doc`'s.

pub mod attachments;
mod changes;
pub mod deleted;
pub mod edit_lock;
pub mod explain;
pub mod field_indexes;
pub mod history;
pub mod import;
pub mod linearizable_read;
pub mod quarantine;
pub mod receipt;
pub mod totals;
pub mod undelete;
pub mod writes;
