//! The process: drives replicas, serves the local API, hosts cloud peers.
//!
//! A pod owns one folder. Each identity in it is an actor that drives one replica over its store
//! and hands what took effect to the documents; links to other devices, linking, recovery and
//! hosting feed the actors; the local API asks them. Decisions are `root/replica`'s, documents
//! `trunk/doc`'s: this crate performs effects.
//!
//! Each folder has one subject, and the file of the same name beside it says what lies there:
//!
//! - `pod/`: the process: starting, its addresses, opening and choosing identities
//! - `home/`: the folder of a pod, and the files in it
//! - `identity/`: one identity that is open: its actor, its index, what is known of it
//! - `peers/`: its other devices: dialling, the local network, sessions, addresses
//! - `linking/`: letting a device in, and becoming one
//! - `order/`: the group of voters, and who votes
//! - `hosting/`: being a cloud peer for others: invitations, tenants, quotas
//! - `documents/`: writing, reading, history, import, attachments, quarantine
//! - `listeners/`: shared views, who is woken by a change, local echo
//! - `snapshot/`: checkpoints, backups in files, and how much history is kept
//! - `recovery/`: the recovery kit, and bringing everything back with it
//! - `local_api/`: the methods that programs of this computer call, and a client for them
//! - `web/`: the port for apps and browsers, and which apps are let in
//!
//! Beside them lies what all of them use: `clock`, `blocking` (work that keeps its thread),
//! `platform` (what differs between systems), `device_kind`, `disk_space`, `atomic_file`,
//! `error_chain` and `api_error` (what went wrong, in the words of the local API); and `prometheus`
//! shows what the pod counts.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns the runtime, clock, files, sockets")]

mod api_error;
mod atomic_file;
mod blocking;
mod clock;
mod device_kind;
mod disk_space;
mod documents;
mod error_chain;
#[cfg(test)]
mod fixture;
mod home;
mod hosting;
mod identity;
mod linking;
mod listeners;
mod local_api;
mod order;
mod peers;
mod platform;
mod pod;
mod prometheus;
mod recovery;
mod regular_file;
mod snapshot;
mod web;

pub use blocking::block_in_place;
pub use clock::now_ms;
pub use home::{Home, HomeError, IdentityHome, IdentityMeta, check_folder, is_host};
pub use identity::Identity;
pub use identity::handle::{AskError, EditError, Handle, WriteDone};
pub use listeners::echo::Echo;
pub use listeners::result_set::{Delta, Entry, ResultSet};
pub use listeners::subscription::Subscription;
pub use local_api::client::{Client, Events, Next, Opener, ReachError};
pub use platform::{Claim, is_let_go, real_folder, usual_folder};
pub use pod::{Pod, PodError, PodOptions, PodServer, run};
pub use rhizome_request::DEFAULT_APP;
