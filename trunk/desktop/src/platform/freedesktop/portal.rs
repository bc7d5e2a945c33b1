//! The folder dialog of the XDG desktop portal.

use super::{CALL_TIMEOUT, session_bus};
use crate::platform::PICKER_TITLE;
use dbus::arg::{PropMap, Variant, prop_cast};
use dbus::message::MatchRule;
use std::io;
use std::path::PathBuf;
use std::sync::mpsc::channel;
use url::Url;

const PORTAL: &str = "org.freedesktop.portal.Desktop";

/// Returns `None` if the user cancels. The portal closes its dialog if this process ends.
///
/// # Errors
///
/// `Unsupported` if the session has no portal with a file chooser.
pub fn pick_folder() -> io::Result<Option<PathBuf>> {
    let uri = ask().map_err(|error| {
        io::Error::new(io::ErrorKind::Unsupported, format!("cannot show a folder dialog: {error}"))
    })?;
    let Some(uri) = uri else { return Ok(None) };
    let path = Url::parse(&uri).ok().and_then(|it| it.to_file_path().ok());
    path.map(Some).ok_or_else(|| io::Error::other(format!("{uri} is not a local folder")))
}

fn ask() -> Result<Option<String>, dbus::Error> {
    let bus = session_bus()?;
    let (sender, responses) = channel();
    let rule = MatchRule::new_signal("org.freedesktop.portal.Request", "Response");
    bus.add_match(rule, move |(code, results): (u32, PropMap), _, message| {
        let uri = prop_cast::<Vec<String>>(&results, "uris").and_then(|it| it.first().cloned());
        let from = message.sender().map(|it| it.to_string());
        sender.send((from, uri.filter(|_| code == 0))).is_ok()
    })?;
    let mut options = PropMap::new();
    options.insert("directory".to_owned(), Variant(Box::new(true)));
    let portal = bus.with_proxy(PORTAL, "/org/freedesktop/portal/desktop", CALL_TIMEOUT);
    let chooser = "org.freedesktop.portal.FileChooser";
    let _: (dbus::Path,) = portal.method_call(chooser, "OpenFile", ("", PICKER_TITLE, options))?;
    let daemon = bus.with_proxy("org.freedesktop.DBus", "/org/freedesktop/DBus", CALL_TIMEOUT);
    loop {
        // This fails if the portal has crashed, which would never respond.
        let (owner,): (String,) =
            daemon.method_call("org.freedesktop.DBus", "GetNameOwner", (PORTAL,))?;
        bus.process(CALL_TIMEOUT)?;
        if let Some((_, uri)) = responses.try_iter().find(|(from, _)| from.as_ref() == Some(&owner))
        {
            return Ok(uri);
        }
    }
}
