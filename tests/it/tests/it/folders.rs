//! Folder sync between real pods and a host, driven through `rhizome folder`.

mod absent_host;
mod backups;
mod bandwidth;
pub mod cache;
mod commands;
mod conflicts;
mod corruption;
mod crashes;
mod editors;
mod expiry;
mod extract;
mod fingerprints;
mod full_host;
pub mod harness;
mod hazards;
mod losses;
mod modes;
mod notes;
mod old_copies;
mod pin_packs;
mod recovery;
mod replicas;
mod selection;
mod shared;
mod small_pods;
mod unrelated;
mod unsaved;
