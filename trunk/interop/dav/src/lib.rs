//! CardDAV, CalDAV and WebDAV over the documents and folders of a pod.
//!
//! `router` authenticates a request from the app port or the HTTPS `listener`, and passes it with
//! its `Session` to `webdav` (files) or [`groupware`] (contacts and calendars).
#![expect(clippy::disallowed_methods, reason = "IO shell: owns a listener, files and the clock")]

mod account;
pub mod groupware;
mod listener;
mod response;
mod router;
mod session;
mod throttle;
mod webdav;

use axum::Router;
use rhizome_api::{ApiError, Problem};
use rhizome_http::Extension;
use rhizome_node::{Features, Node, PodOptions};
use session::Session;
use std::sync::Mutex;

/// Adds DAV to a pod.
pub const EXTENSION: Extension = Extension { register, start };

/// The path at which clients start discovery.
const ROOT: &str = "/dav/";

/// The DAV state of a node.
struct Dav {
    is_host: bool,
    throttle: Mutex<throttle::Throttle>,
    listener: listener::Listener,
    groupware: groupware::State,
    reminders: groupware::reminders::Reminders,
    webdav: webdav::State,
}

impl Dav {
    /// Fails on a host: DAV is plaintext to its server.
    fn of(node: &Node) -> Result<&Self, ApiError> {
        Some(node.state::<Self>()).filter(|dav| !dav.is_host).ok_or_else(|| {
            let message = "a host never serves DAV, because it would see the data unencrypted";
            ApiError::new(Problem::NOT_PERMITTED, message).hint("use a pod on your own computer")
        })
    }
}

fn register(features: &mut Features, options: &PodOptions) {
    features.add_state(Dav {
        is_host: options.host || rhizome_home::is_host(&options.dir),
        throttle: Mutex::default(),
        listener: listener::Listener::open(&options.dir),
        groupware: groupware::State::default(),
        reminders: groupware::reminders::Reminders::default(),
        webdav: webdav::State::default(),
    });
    rhizome_node::add_methods! { features;
        plain DavAdd => account::add;
        plain DavListen => listener::listen;
        plain DavEnable => listener::enable;
        bare DavStatus => listener::status;
        plain CalendarReminders => groupware::reminders::list;
    }
}

fn start(node: &Node) -> Router<Node> {
    node.tasks().spawn(listener::resume(node.clone()));
    router::routes()
}
