//! The local API methods that one device can serve, written once for the pod and the browser.
//!
//! A handler is an `async fn` of a [`Context`] and a typed request. It reaches the replica, the
//! clock and timers only through [`Platform`], and spawns nothing, so any executor can poll it.
//! [`register`] lists the handlers. Transports, grants and the audit log are the platform's job.

pub mod conflict;
pub mod contacts;
mod context;
pub mod data;
pub mod deleted;
mod edit;
mod events;
pub mod files;
pub mod history;
pub mod holders;
mod merging;
mod methods;
pub mod outgoing;
mod platform;
pub mod quarantine;
pub mod receipt;
pub mod removal;
mod schema;
pub mod scrub;
mod search;
pub mod space;
mod undelete;
pub mod write;

pub use context::{Context, Events, app_of};
pub use methods::{Handler, Registry, StreamHandler, register};
pub use platform::{
    BoxFuture, EditGuard, IndexEdit, Look, Pending, Platform, Progress, Reached, Rows, Snapshot,
};
pub use search::utf16_ranges;
