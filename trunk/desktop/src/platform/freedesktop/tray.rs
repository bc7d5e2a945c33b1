//! The tray icon: a `StatusNotifierItem` with a `com.canonical.dbusmenu` menu.

use super::notifications::escape;
use crate::icon;
use crate::view::{Action, Page, Tone, View};
use dbus::arg::{PropMap, RefArg, Variant};
use dbus::blocking::Connection;
use dbus::channel::{MatchingReceiver, Sender as _};
use dbus::message::MatchRule;
use dbus::{Message, Path};
use dbus_crossroads::{Crossroads, IfaceBuilder};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const ITEM: &str = "org.kde.StatusNotifierItem";
const ITEM_PATH: &str = "/StatusNotifierItem";
const MENU: &str = "com.canonical.dbusmenu";
const MENU_PATH: &str = "/MenuBar";
const WATCHER: &str = "org.kde.StatusNotifierWatcher";

type Value = Variant<Box<dyn RefArg>>;
/// An item's id, the event's name, its data and its time.
type Event = (i32, String, Value, u32);

#[derive(Clone)]
pub struct Tray {
    state: Arc<Mutex<State>>,
    actions: Sender<Action>,
}

#[derive(Default)]
struct State {
    view: View,
    /// A changed menu gets new ids, so that a click on an outdated one does nothing.
    last_unused_id: i32,
}

impl Tray {
    /// Registers with the panel now, and again whenever one starts.
    pub fn serve(bus: &Connection, actions: Sender<Action>) -> Result<Self, dbus::Error> {
        let tray = Self { state: Arc::default(), actions };
        let mut objects = Crossroads::new();
        let (item, menu) = (objects.register(ITEM, item), objects.register(MENU, menu));
        objects.insert(ITEM_PATH, &[item], tray.clone());
        objects.insert(MENU_PATH, &[menu], tray.clone());
        let serve = move |message, bus: &Connection| {
            let _ = objects.handle_message(message, bus);
            true
        };
        bus.start_receive(MatchRule::new_method_call(), Box::new(serve));
        let owners = MatchRule::new_signal("org.freedesktop.DBus", "NameOwnerChanged");
        bus.add_match(owners, |(name, _, owner): (String, String, String), bus, _| {
            if name == WATCHER && !owner.is_empty() {
                register(bus);
            }
            true
        })?;
        register(bus);
        Ok(tray)
    }

    pub fn show(&self, bus: &Connection, view: View) {
        let mut state = self.state();
        if state.view == view {
            return;
        }
        if state.view.menu != view.menu {
            state.last_unused_id += state.view.menu.len() as i32;
        }
        state.view = view;
        let signal = |path: &str, interface: &str, name: &str| {
            Message::signal(&path.into(), &interface.into(), &name.into())
        };
        let layout = signal(MENU_PATH, MENU, "LayoutUpdated").append2(state.revision(), 0);
        let changes = ["NewIcon", "NewTitle", "NewToolTip"].map(|it| signal(ITEM_PATH, ITEM, it));
        for message in changes.into_iter().chain([layout]) {
            let _ = bus.send(message);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn perform(&self, action: Action) {
        let _ = self.actions.send(action);
    }

    fn handle(&self, (id, name, ..): Event) {
        let action = self.state().items().find(|it| it.0 == id).and_then(|(_, it)| it.1.clone());
        if let Some(action) = action.filter(|_| name == "clicked") {
            self.perform(action);
        }
    }
}

impl State {
    fn revision(&self) -> u32 {
        self.last_unused_id.unsigned_abs() + self.view.menu.len() as u32
    }

    fn items(&self) -> impl Iterator<Item = (i32, &(String, Option<Action>))> {
        (self.last_unused_id + 1..).zip(&self.view.menu)
    }

    /// The properties of the root, which has the id 0, and then of each item.
    fn properties(&self) -> Vec<(i32, PropMap)> {
        let root = PropMap::from([("children-display".into(), value("submenu".to_owned()))]);
        let items = self.items().map(|(id, (label, action))| {
            // A single underscore would mark an access key.
            let label = value(label.replace('_', "__").replace('\0', ""));
            (
                id,
                PropMap::from([
                    ("label".into(), label),
                    ("enabled".into(), value(action.is_some())),
                ]),
            )
        });
        [(0, root)].into_iter().chain(items).collect()
    }
}

/// Does not wait for the response: the panel may first read the item's properties.
fn register(bus: &Connection) {
    let call = Message::method_call(
        &WATCHER.into(),
        &"/StatusNotifierWatcher".into(),
        &WATCHER.into(),
        &"RegisterStatusNotifierItem".into(),
    );
    let _ = bus.send(call.append1(&*bus.unique_name()));
}

fn item(interface: &mut IfaceBuilder<Tray>) {
    for (name, text) in [("Category", "ApplicationStatus"), ("Id", "rhizome"), ("Status", "Active")]
    {
        interface.property(name).get(move |_, _| Ok(text.to_owned()));
    }
    interface.property("ItemIsMenu").get(|_, _| Ok(false));
    interface.property("Menu").get(|_, _| Ok(Path::from(MENU_PATH)));
    interface.property("Title").get(|_, tray| Ok(format!("Rhizome: {}", tray.state().view.title)));
    interface.property("IconPixmap").get(|_, tray| Ok(pixmaps(tray.state().view.tone)));
    interface.property("ToolTip").get(|_, tray| {
        let view = &tray.state().view;
        let title = format!("Rhizome: {}", view.title);
        Ok((String::new(), pixmaps(view.tone), title, escape(&view.detail)))
    });
    interface.method("Activate", ("x", "y"), (), |_, tray, _: (i32, i32)| {
        tray.perform(Action::Open(Page::Home));
        Ok(())
    });
}

fn menu(interface: &mut IfaceBuilder<Tray>) {
    interface.property("Version").get(|_, _| Ok(3_u32));
    interface.property("Status").get(|_, _| Ok("normal".to_owned()));
    let (input, output) = (("parentId", "recursionDepth", "propertyNames"), ("revision", "layout"));
    interface.method(
        "GetLayout",
        input,
        output,
        |_, tray, (parent, ..): (i32, i32, Vec<String>)| {
            let state = tray.state();
            let (own, others): (Vec<_>, Vec<_>) =
                state.properties().into_iter().partition(|it| it.0 == parent);
            let leaf =
                |(id, properties): (i32, PropMap)| Variant((id, properties, Vec::<Value>::new()));
            let children: Vec<_> = others.into_iter().filter(|_| parent == 0).map(leaf).collect();
            let own = own.into_iter().next().unwrap_or_default().1;
            Ok((state.revision(), (parent, own, children)))
        },
    );
    let (input, output) = (("ids", "propertyNames"), ("properties",));
    interface.method(
        "GetGroupProperties",
        input,
        output,
        |_, tray, (ids, _): (Vec<i32>, Vec<String>)| {
            let mut all = tray.state().properties();
            all.retain(|(id, _)| ids.is_empty() || ids.contains(id));
            Ok((all,))
        },
    );
    interface.method(
        "Event",
        ("id", "eventId", "data", "timestamp"),
        (),
        |_, tray, event: Event| {
            tray.handle(event);
            Ok(())
        },
    );
    interface.method(
        "EventGroup",
        ("events",),
        ("idErrors",),
        |_, tray, (events,): (Vec<Event>,)| {
            events.into_iter().for_each(|event| tray.handle(event));
            Ok((Vec::<i32>::new(),))
        },
    );
    interface.method("AboutToShow", ("id",), ("needUpdate",), |_, tray, _: (i32,)| {
        tray.perform(Action::Refresh);
        Ok((false,))
    });
}

fn pixmaps(tone: Tone) -> Vec<(i32, i32, Vec<u8>)> {
    let pixels = icon::pixels(tone).into_iter();
    let argb = pixels.flat_map(|[red, green, blue, alpha]| [alpha, red, green, blue]);
    vec![(icon::SIZE.into(), icon::SIZE.into(), argb.collect())]
}

fn value(inner: impl RefArg + 'static) -> Value {
    Variant(Box::new(inner))
}
