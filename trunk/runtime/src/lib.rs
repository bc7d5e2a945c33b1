//! Wires `trunk/daemon/node`, `service`, `http` and the features into a pod; see
//! `docs/architecture.md`.
//!
//! `rhizome-pod` re-exports every public item, so they are all part of the stable interface.
//!
//! IO shell: starts and stops the crates that perform IO.

#[cfg(feature = "hosting")]
mod hosting;
mod pod;
mod server;
mod spaces;

pub use pod::Pod;
#[cfg(feature = "console")]
#[doc(hidden)]
pub use rhizome_console::{BackupJob, BackupJobs, BackupKey};
pub use rhizome_home::blocking::block_in_place;
pub use rhizome_home::client::{Client, Events, Next, Opener, ReachError};
pub use rhizome_home::clock::now_ms;
pub use rhizome_home::platform::{Claim, is_let_go, real_folder, usual_folder};
pub use rhizome_home::{Home, HomeError, IdentityHome, IdentityMeta, check_folder, is_host};
pub use rhizome_node::limits::HostLimits;
pub use rhizome_node::{
    AskError, Delta, Echo, EditError, Entry, Handle, Identity, PodError, PodOptions, PodSettings,
    ResultSet, Subscription, WriteDone,
};
pub use rhizome_request::DEFAULT_APP;
pub use server::{PodServer, run, run_extended, run_with};
