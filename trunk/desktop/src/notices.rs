//! Decides which notifications to show: one when a problem appears, and none while it lasts.

use crate::view::{Notice, Page};
use rhizome_api::folder::FolderStatus;
use rhizome_api::status::StatusAnswer;
use std::collections::BTreeMap;

/// Current problems by key. Each has a count, and is announced again when that grows.
pub type Problems = BTreeMap<String, (u64, Notice)>;

#[derive(Default)]
pub struct Announced {
    counts: BTreeMap<String, u64>,
}

impl Announced {
    /// Returns the notifications for new problems, and forgets the problems that have ended.
    pub fn update(&mut self, problems: Problems) -> Vec<Notice> {
        let counts = problems.iter().map(|(key, (count, _))| (key.clone(), *count)).collect();
        let known = std::mem::replace(&mut self.counts, counts);
        let is_new = |key: &str, count| count > known.get(key).copied().unwrap_or(0);
        let new = problems.into_iter().filter(|(key, (count, _))| is_new(key, *count));
        new.map(|(_, (_, notice))| notice).collect()
    }
}

/// Devices that were linked before `since_ms` are left to the console.
pub fn problems(status: &StatusAnswer, folders: &[FolderStatus], since_ms: u64) -> Problems {
    let mut all = Problems::new();
    let mut add = |key: String, count, title: String, body: &str, page| {
        all.insert(key, (count, Notice::new(title, body, page)));
    };
    let kept = "Both versions are kept until you choose.";
    add("conflicts".into(), status.conflicts, "Conflicting edits".into(), kept, Page::Conflicts);
    for folder in folders {
        let (name, key) = (&folder.name, format!("{:?}/{}", folder.space, folder.id));
        let title = format!("Conflicting edits in {name}");
        add(format!("conflicts/{key}"), folder.conflicts, title, kept, Page::Files);
        if let Some(held) = &folder.held {
            let count = held.outgoing + held.incoming;
            let body = format!("Confirm or undo the deletion. Files affected: {count}.");
            add(
                format!("held/{key}"),
                1,
                format!("Deletions in {name} are on hold"),
                &body,
                Page::Files,
            );
        }
    }
    let scheduled = status.backup.iter().map(|it| (&it.folder, &it.failure));
    for (name, failure) in scheduled.chain(status.pins.iter().map(|it| (&it.name, &it.failure))) {
        if let Some(failure) = failure {
            add(
                format!("backup/{name}"),
                1,
                "A backup failed".into(),
                &failure.message,
                Page::Backup,
            );
        }
    }
    let this = status.devices.iter().find(|it| it.this).map(|it| &it.name);
    let linked = status.linked.iter().filter(|it| !it.removed && it.at_ms >= since_ms);
    for device in linked.filter(|it| it.by.as_ref() != this) {
        let (key, title) =
            (format!("linked/{}", device.at_ms), format!("New device: {}", device.name));
        add(key, 1, title, "Remove it if that was not you.", Page::Devices);
    }
    all
}

pub fn link_request(name: &str) -> Notice {
    let body = "If it is yours, type its six digits in Rhizome.";
    Notice::new(format!("{name} asks to be linked"), body, Page::Devices)
}

pub fn stopped() -> Notice {
    let body = "Nothing is synced or backed up until you open it again.";
    Notice::new("Rhizome is not running", body, Page::Home)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_is_announced_when_it_appears_grows_or_returns() {
        let mut announced = Announced::default();
        let mut step = |count| announced.update([("a".into(), (count, stopped()))].into()).len();
        assert_eq!([0, 1, 1, 3, 2, 0, 1].map(&mut step), [0, 1, 0, 1, 0, 0, 1]);
    }
}
