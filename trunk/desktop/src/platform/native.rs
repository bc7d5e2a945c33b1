//! Windows and macOS, where the tray icon needs an event loop on the main thread.

use super::PICKER_TITLE;
use crate::icon;
use crate::view::{Action, Notice, Update, Updates, View};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use tray_icon::menu::{Menu, MenuEvent, MenuId, MenuItem};
use tray_icon::{Icon, TrayIcon, TrayIconBuilder};
use winit::application::ApplicationHandler;
use winit::event::WindowEvent;
use winit::event_loop::{ActiveEventLoop, EventLoop};
use winit::window::WindowId;

pub const fn has_display() -> bool {
    true
}

/// Returns `None` if the user cancels.
pub fn pick_folder() -> io::Result<Option<PathBuf>> {
    Ok(rfd::FileDialog::new().set_title(PICKER_TITLE).pick_folder())
}

/// Shows a notification that has no action, if the desktop can.
pub fn notify(notice: &Notice) {
    show(notice, None);
}

pub fn run(actions: Sender<Action>, start: impl FnOnce(Updates)) {
    let mut builder = EventLoop::with_user_event();
    #[cfg(target_os = "macos")]
    {
        use winit::platform::macos::{ActivationPolicy, EventLoopBuilderExtMacOS};
        builder.with_activation_policy(ActivationPolicy::Accessory);
    }
    let Ok(events) = builder.build() else {
        start(Box::new(drop));
        loop {
            std::thread::park();
        }
    };
    let (clicks, updates) = (events.create_proxy(), events.create_proxy());
    MenuEvent::set_event_handler(Some(Arc::new(move |event: MenuEvent| {
        let _ = clicks.send_event(Event::Clicked(event.id));
    })));
    start(Box::new(move |update| drop(updates.send_event(Event::Update(update)))));
    let mut tray = Tray { actions, icon: None, view: View::default(), items: Vec::new() };
    if let Err(error) = events.run_app(&mut tray) {
        eprintln!("cannot show a tray icon: {error}");
    }
}

enum Event {
    Update(Update),
    Clicked(MenuId),
}

struct Tray {
    actions: Sender<Action>,
    icon: Option<TrayIcon>,
    view: View,
    items: Vec<(MenuId, Action)>,
}

impl Tray {
    fn show(&mut self, view: &View) -> Result<(), Box<dyn std::error::Error>> {
        let tray = match &mut self.icon {
            Some(icon) => icon,
            none => none.insert(TrayIconBuilder::new().build()?),
        };
        let menu = Menu::new();
        self.items.clear();
        for (label, action) in &view.menu {
            // A single ampersand would mark an access key.
            let item = MenuItem::new(label.replace('&', "&&"), action.is_some(), None);
            menu.append(&item)?;
            self.items.extend(action.clone().map(|action| (item.id().clone(), action)));
        }
        tray.set_menu(Some(Box::new(menu)));
        let (pixels, size) = (icon::pixels(view.tone).into_flattened(), icon::SIZE.into());
        tray.set_icon(Some(Icon::from_rgba(pixels, size, size)?))?;
        Ok(tray.set_tooltip(Some(format!("Rhizome: {}\n{}", view.title, view.detail)))?)
    }
}

impl ApplicationHandler<Event> for Tray {
    fn user_event(&mut self, _: &ActiveEventLoop, event: Event) {
        match event {
            // After a failure, as before the taskbar has started, the next update tries again.
            Event::Update(Update::View(view)) => {
                if view != self.view && self.show(&view).is_ok() {
                    self.view = view;
                }
            }
            Event::Update(Update::Notice(notice)) => show(&notice, Some(self.actions.clone())),
            Event::Clicked(id) => {
                if let Some((_, action)) = self.items.iter().find(|(item, _)| *item == id) {
                    let _ = self.actions.send(action.clone());
                }
            }
        }
    }

    fn resumed(&mut self, _: &ActiveEventLoop) {}

    fn window_event(&mut self, _: &ActiveEventLoop, _: WindowId, _: WindowEvent) {}
}

#[cfg(windows)]
fn show(notice: &Notice, actions: Option<Sender<Action>>) {
    // Windows shows toasts only for a registered application id.
    let key = r"Software\Classes\AppUserModelId\Rhizome";
    let _ = super::registry::set(key, "DisplayName", "Rhizome");
    let page = notice.page;
    let toast = tauri_winrt_notification::Toast::new("Rhizome").on_activated(move |_| {
        let _ = actions.as_ref().map(|actions| actions.send(Action::Open(page)));
        Ok(())
    });
    let _ = toast.title(&notice.title).text1(&notice.body).show();
}

/// Only an application bundle can send its own notifications, or react to a click on one.
#[cfg(target_os = "macos")]
fn show(notice: &Notice, _: Option<Sender<Action>>) {
    let script = "on run a\ndisplay notification (item 2 of a) with title (item 1 of a)\nend run";
    let mut command = std::process::Command::new("osascript");
    let _ = command.args(["-e", script, "--", &notice.title, &notice.body]).output();
}
