//! Spaces: replicas that several people share.
//!
//! The membership rules are in `rhizome-identity`. In this folder:
//!
//! - `requests`: founding a space, and signing requests before a device has a replica
//! - `command`: recording requests and owners' changes
//! - `upkeep`: key rotations and other records that owners' devices write automatically
//! - `reissue`: restoring the effect of records that lost a fork
//! - `stranded`: authors whose enrollment cannot be reissued
//! - `placeholder`: the records that add such an author as a removed device
//! - `guard`: limits on the events and reforms of untrusted members

pub(crate) mod command;
pub(crate) mod guard;
pub(crate) mod placeholder;
pub(crate) mod reissue;
pub(crate) mod requests;
pub(crate) mod stranded;
pub(crate) mod upkeep;
