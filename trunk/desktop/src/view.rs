//! What the shell shows and what the user can do, independent of the platform.

use std::path::PathBuf;

/// The tray icon and its menu.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct View {
    pub tone: Tone,
    pub title: String,
    pub detail: String,
    /// An item without an action is disabled.
    pub menu: Vec<(String, Option<Action>)>,
}

#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Tone {
    Safe,
    #[default]
    Waiting,
    Paused,
    Alarm,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Action {
    Open(Page),
    OpenFolder(PathBuf),
    Pause,
    Resume,
    Refresh,
    Quit,
}

/// A screen of the console.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Page {
    Home,
    Files,
    Calendar,
    Conflicts,
    Devices,
    Backup,
}

impl Page {
    pub const fn id(self) -> &'static str {
        match self {
            Self::Home => "home",
            Self::Files => "files",
            Self::Calendar => "calendar",
            Self::Conflicts => "conflicts",
            Self::Devices => "devices",
            Self::Backup => "backup",
        }
    }
}

/// A desktop notification. A click opens `page`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Notice {
    pub title: String,
    pub body: String,
    pub page: Page,
}

impl Notice {
    pub fn new(title: impl Into<String>, body: impl Into<String>, page: Page) -> Self {
        Self { title: title.into(), body: body.into(), page }
    }
}

pub enum Update {
    View(View),
    Notice(Notice),
}

/// Sends updates to the thread that owns the tray icon.
pub type Updates = Box<dyn Fn(Update) + Send>;
