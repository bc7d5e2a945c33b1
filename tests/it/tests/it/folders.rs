//! Folder sync between real pods and a host, driven through `rhizome folder`.

mod commands;
mod conflicts;
mod editors;
pub mod harness;
mod hazards;
