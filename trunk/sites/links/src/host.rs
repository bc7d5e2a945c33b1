//! The cloud peer's side: storing and serving its tenants' links.

pub(crate) mod admin;
mod audit;
pub(crate) mod entry;
mod integrity;
pub(crate) mod responder;
pub(crate) mod scrub;
pub(crate) mod store;
pub(crate) mod traffic;
pub(crate) mod web;
