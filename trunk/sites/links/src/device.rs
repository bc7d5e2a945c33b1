//! The owner's side: approving, encrypting and uploading, and keeping links up to date.

pub(crate) mod activity;
mod capacity;
pub(crate) mod client;
pub(crate) mod create;
pub(crate) mod holdings;
mod legacy;
mod list;
pub(crate) mod manage;
mod moved;
mod plan;
mod proposal;
mod publish;
mod reconcile;
pub(crate) mod record;
mod removals;
pub(crate) mod rows;
mod served;
mod source;
pub(crate) mod update;
pub(crate) mod upkeep;
