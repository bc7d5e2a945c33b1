//! Folder sync between real pods and a host, driven through `rhizome folder`.

mod conflicts;
pub mod harness;
