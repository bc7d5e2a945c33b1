//! The contract of the pod's local API: methods, requests, answers, errors.
//!
//! A client sends `POST /v1/<method>` with the request as JSON over the pod's private Unix socket
//! and gets an [`Envelope`], or for a stream one [`StreamLine`] per line. This crate says what
//! those look like and nothing more: the pod answers, the command line asks, and
//! `docs/format/local-api.md` draws every shape, for programs `docs/format/openapi.json`. New
//! fields may be added to any shape; readers skip what they do not know.

pub mod admin;
pub mod alarm;
pub mod app;
pub mod backup;
pub mod binding;
pub mod cache;
pub mod calendar;
pub mod changes;
pub mod cluster;
pub mod conflict;
pub mod console;
pub mod contact;
pub mod data;
pub mod dav;
pub mod device;
pub mod domain;
pub mod draft;
mod envelope;
mod error;
pub mod events;
pub mod file;
pub mod file_search;
pub mod files;
pub mod folder;
#[doc(hidden)]
pub mod format;
pub mod gateway;
pub mod holding;
pub mod identity;
pub mod import;
mod known;
pub mod link;
pub mod list;
pub mod log;
mod method;
mod methods;
pub mod mirror;
pub mod net;
#[cfg(test)]
mod openapi;
pub mod operations;
pub mod outgoing;
pub mod peer;
pub mod pin;
pub mod pod;
pub mod policy;
pub mod presence;
mod problem;
pub mod proposal;
pub mod quarantine;
pub mod recovery;
pub mod reducer;
pub mod rules;
pub mod safety;
pub mod schema;
pub mod search;
mod secret;
pub mod select;
#[cfg(test)]
mod shapes;
pub mod share;
pub mod signup;
pub mod site;
pub mod snapshot;
pub mod social;
pub mod social_admin;
mod socket;
pub mod space;
pub mod status;
mod stream;
pub mod text;
pub mod touch;
mod word;

pub use data::scan::DataSearch;
pub use data::{Durability, ReadLevel};
pub use device::DeviceKind;
pub use envelope::{Envelope, EnvelopeError, SCHEMA_PREFIX, SCHEMA_VERSION, schema_name};
pub use error::{ApiError, Exit};
pub use known::{UnknownField, unknown_field};
pub use method::{Empty, Method, NoEvent, PATH_PREFIX, Visitor, path_of};
pub use methods::*;
pub use problem::{PROBLEMS, Problem};
pub use rhizome_schema::Code as ErrorCode;
pub use secret::Secret;
pub use socket::{SOCKET_PATH_BYTES_MAX, socket_path};
pub use stream::{StreamLine, StreamLineError};
pub use word::{is_unseen, word};
