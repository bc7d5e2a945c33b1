//! Turns the pod's status into the tray's icon and menu. The verdict itself comes from the pod.

use crate::view::{Action, Page, Tone, View};
use rhizome_api::folder::{FolderStatus, State};
use rhizome_api::safety::SafetyLevel;
use rhizome_api::status::StatusAnswer;

/// Keeps the menu on the screen.
const FOLDERS_MAX: usize = 10;

pub fn running(status: &StatusAnswer, folders: &[FolderStatus]) -> View {
    let safety = status.safety.clone().unwrap_or_default();
    let is_busy = |it: &FolderStatus| matches!(it.state, State::Scanning | State::Syncing);
    let is_paused = folders.iter().any(is_paused_by_user);
    let (tone, title) = match safety.level {
        SafetyLevel::Alarm => (Tone::Alarm, "Needs your attention"),
        _ if status.identity.is_none() => (Tone::Waiting, "Not set up yet"),
        _ if is_paused => (Tone::Paused, "Folder sync is paused"),
        _ if folders.iter().any(is_busy) => (Tone::Waiting, "Syncing"),
        SafetyLevel::Waiting => (Tone::Waiting, "Not safe yet"),
        SafetyLevel::Safe => (Tone::Safe, "Your data is safe"),
    };
    let mut items = Vec::new();
    let synced = folders.iter().filter_map(|it| Some((&it.name, it.dir.as_ref()?)));
    for (name, dir) in synced.take(FOLDERS_MAX) {
        items.push((format!("Open {name}"), Action::OpenFolder(dir.into())));
    }
    if status.identity.is_some() {
        items.push(("Sync a folder…".to_owned(), Action::Open(Page::Files)));
    }
    if is_paused {
        items.push(("Resume folder sync".to_owned(), Action::Resume));
    } else if folders.iter().any(is_active) {
        items.push(("Pause folder sync".to_owned(), Action::Pause));
    }
    view(tone, title, &safety.sentence, items)
}

/// The pod did not respond, so no earlier verdict still holds.
pub fn unreachable() -> View {
    view(Tone::Alarm, "Not running", "Nothing is synced or backed up.", Vec::new())
}

pub fn starting() -> View {
    view(Tone::Waiting, "Starting", "", Vec::new())
}

pub fn is_active(folder: &FolderStatus) -> bool {
    !matches!(folder.state, State::Remote | State::Paused)
}

pub fn is_paused_by_user(folder: &FolderStatus) -> bool {
    folder.state == State::Paused && folder.reason.is_none()
}

fn view(tone: Tone, title: &str, detail: &str, items: Vec<(String, Action)>) -> View {
    let open = ("Open Rhizome".to_owned(), Some(Action::Open(Page::Home)));
    let mut menu = vec![(title.to_owned(), None), open];
    menu.extend(items.into_iter().map(|(label, action)| (label, Some(action))));
    menu.push(("Quit and stop syncing".to_owned(), Some(Action::Quit)));
    View { tone, title: title.to_owned(), detail: detail.to_owned(), menu }
}
