//! The cloud peer's side: storing, cataloguing and serving its tenants' sites.

pub(crate) mod account;
pub(crate) mod address;
pub mod admin;
pub(crate) mod block_cache;
pub mod catalog;
pub mod compression;
mod entry;
pub(crate) mod origin;
pub(crate) mod responder;
pub(crate) mod site;
mod store;
