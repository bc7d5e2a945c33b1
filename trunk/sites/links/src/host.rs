//! The cloud peer's side: storing and serving its tenants' links.

pub(crate) mod admin;
pub(crate) mod entry;
pub(crate) mod responder;
pub(crate) mod store;
pub(crate) mod traffic;
pub(crate) mod web;
