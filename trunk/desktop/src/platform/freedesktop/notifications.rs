//! A client of `org.freedesktop.Notifications`.

use super::CALL_TIMEOUT;
use crate::view::{Action, Notice, Page};
use dbus::arg::PropMap;
use dbus::blocking::Connection;
use dbus::message::MatchRule;
use std::collections::{BTreeMap, VecDeque};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex};

const SERVICE: &str = "org.freedesktop.Notifications";

/// Limits the notifications that wait for a server, and those that react to a click.
const KEPT_MAX: usize = 50;

pub struct Notifications {
    /// At login, the server may start after the shell.
    waiting: VecDeque<Notice>,
    shown: Arc<Mutex<BTreeMap<u32, Page>>>,
}

impl Notifications {
    pub fn listen(bus: &Connection, actions: Sender<Action>) -> Result<Self, dbus::Error> {
        let shown = Arc::new(Mutex::new(BTreeMap::new()));
        let pages = Arc::clone(&shown);
        let clicks = MatchRule::new_signal(SERVICE, "ActionInvoked");
        bus.add_match(clicks, move |(id, _): (u32, String), _, _| {
            let page = pages.lock().ok().and_then(|mut pages| pages.remove(&id));
            page.is_none_or(|page| actions.send(Action::Open(page)).is_ok())
        })?;
        Ok(Self { waiting: VecDeque::new(), shown })
    }

    pub fn add(&mut self, bus: &Connection, notice: Notice) {
        if self.waiting.len() == KEPT_MAX {
            self.waiting.pop_front();
        }
        self.waiting.push_back(notice);
        self.flush(bus);
    }

    pub fn flush(&mut self, bus: &Connection) {
        while let Some(notice) = self.waiting.front()
            && let Ok(id) = show(bus, notice, &["default", "Open"])
            && let Ok(mut shown) = self.shown.lock()
        {
            if shown.len() == KEPT_MAX {
                shown.pop_first();
            }
            shown.insert(id, notice.page);
            self.waiting.pop_front();
        }
    }
}

pub fn show(bus: &Connection, notice: &Notice, actions: &[&str]) -> Result<u32, dbus::Error> {
    let (title, body) = (notice.title.replace('\0', ""), escape(&notice.body));
    let arguments = ("Rhizome", 0_u32, "rhizome", title, body, actions, PropMap::new(), -1);
    let server = bus.with_proxy(SERVICE, "/org/freedesktop/Notifications", CALL_TIMEOUT);
    server.method_call(SERVICE, "Notify", arguments).map(|(id,)| id)
}

/// Bodies and tooltips are markup, and D-Bus strings cannot contain NUL.
pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\0', "")
}
