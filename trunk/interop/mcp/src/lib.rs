//! A Model Context Protocol server over the app API.
//!
//! It is an ordinary app with a token. The pod enforces the grant and writes the audit log; this
//! crate translates tool calls, completes records for other programs, and bounds the results.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns the token file and sockets")]

mod access;
mod complete;
mod connection;
mod field_types;
mod framing;
mod fuzz;
mod output;
mod phones;
mod picture;
mod records;
mod series;
mod server;
mod stdio;
mod tools;
mod zone;

pub use fuzz::fuzz_lines;
pub use server::serve;

use futures_util::future::BoxFuture;
use rhizome_api::ApiError;
use std::path::PathBuf;

/// The settings of one server.
pub struct Config {
    /// The assistant's app name.
    pub app: String,
    /// The pod's folder, which stores the token after consent.
    pub dir: PathBuf,
    /// A token that the user supplies. It turns consent off.
    pub token_file: Option<PathBuf>,
    /// Finds the pod.
    pub locate: Locate,
}

/// Returns the URL of the app API, or `None` while its port is closed.
pub type Locate =
    Box<dyn Fn(IfStopped) -> BoxFuture<'static, Result<Option<String>, ApiError>> + Send + Sync>;

/// What [`Locate`] does if the pod is not running.
#[derive(Clone, Copy, Debug)]
pub enum IfStopped {
    /// Starts it.
    Start,
    /// Reports the port as closed.
    Leave,
}
