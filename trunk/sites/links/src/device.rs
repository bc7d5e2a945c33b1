//! The owner's side: selecting, encrypting and uploading, and keeping links up to date.

pub(crate) mod activity;
mod capacity;
pub(crate) mod client;
mod contents;
pub(crate) mod create;
mod documents;
pub(crate) mod holdings;
pub(crate) mod manage;
mod publish;
pub(crate) mod record;
mod select;
pub(crate) mod upkeep;
