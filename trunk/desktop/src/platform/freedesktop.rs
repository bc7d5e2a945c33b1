//! Linux and other desktops that offer their services on the D-Bus session bus.

mod notifications;
mod portal;
mod tray;

pub use portal::pick_folder;

use crate::view::{Action, Notice, Update, Updates};
use dbus::blocking::Connection;
use dbus::channel::Channel;
use notifications::Notifications;
use std::env::{var, var_os};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;
use tray::Tray;

/// How long a desktop service may take to start and respond.
const CALL_TIMEOUT: Duration = Duration::from_secs(25);

/// libdbus cannot wait for a channel too, so updates are collected this often.
const UPDATE_INTERVAL: Duration = Duration::from_millis(500);

pub fn has_display() -> bool {
    ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| var_os(name).is_some_and(|it| !it.is_empty()))
}

/// Shows a notification that has no action, if the desktop can.
pub fn notify(notice: &Notice) {
    if let Ok(bus) = session_bus() {
        let _ = notifications::show(&bus, notice, &[]);
    }
}

/// Returns when the session's bus closes. Without a bus, it only keeps `start`'s thread running.
pub fn run(actions: Sender<Action>, start: impl FnOnce(Updates)) {
    let (sender, updates) = channel();
    start(Box::new(move |update| drop(sender.send(update))));
    let connected = session_bus().and_then(|bus| {
        let notifications = Notifications::listen(&bus, actions.clone())?;
        Ok((Tray::serve(&bus, actions)?, notifications, bus))
    });
    let (tray, mut notifications, bus) = match connected {
        Ok(connected) => connected,
        Err(error) => {
            eprintln!("cannot show a tray icon or notifications: {error}");
            return updates.iter().for_each(drop);
        }
    };
    while bus.process(UPDATE_INTERVAL).is_ok() {
        for update in updates.try_iter() {
            match update {
                Update::View(view) => {
                    tray.show(&bus, view);
                    notifications.flush(&bus);
                }
                Update::Notice(notice) => notifications.add(&bus, notice),
            }
        }
    }
}

/// Unlike libdbus's own search, this never launches a bus.
fn session_bus() -> Result<Connection, dbus::Error> {
    let standard = |_| var("XDG_RUNTIME_DIR").map(|dir| format!("unix:path={dir}/bus"));
    let address = var("DBUS_SESSION_BUS_ADDRESS").or_else(standard);
    let address = address.map_err(|_| dbus::Error::new_failed("there is no session bus"))?;
    let mut channel = Channel::open_private(&address)?;
    channel.register()?;
    Ok(channel.into())
}
