//! What the methods and the upkeep of one pod tell each other about links.

use crate::protocol::LinkId;
use rhizome_api::format::counted;
use rhizome_api::import::Item as Omitted;
use rhizome_home::blocking::lock;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use tokio::sync::watch;

#[derive(Default)]
pub(crate) struct Activity {
    creating: Mutex<BTreeSet<LinkId>>,
    /// The files that a link cannot include.
    pub(super) omissions: Notices,
    /// Why a link shows none or only a part of its source, as known without an upload.
    pub(super) shortfalls: Notices,
    /// Why a link lacks recent changes.
    pub(super) failures: Notices,
    /// That the host has damaged or lost a link, until it is repaired.
    pub(super) faults: Notices,
    changes: watch::Sender<()>,
}

#[derive(Default)]
pub(super) struct Notices(Mutex<BTreeMap<LinkId, String>>);

impl Notices {
    pub(super) fn get(&self, id: &LinkId) -> Option<String> {
        lock(&self.0).get(id).cloned()
    }

    pub(super) fn set(&self, id: &LinkId, notice: Option<String>) {
        let mut notices = lock(&self.0);
        notices.remove(id);
        notices.extend(notice.map(|text| (id.clone(), text)));
    }
}

/// The notice about files that a link lacks.
pub(super) fn notice(omitted: &[Omitted]) -> Option<String> {
    let (Omitted { path, reason }, count) = (omitted.first()?, omitted.len() as u64);
    Some(format!("it lacks {}; {path}: {reason}", counted(count, "file", "files")))
}

/// Marks a link as being created or updated, until it is dropped.
pub(super) struct Creating<'a> {
    activity: &'a Activity,
    id: LinkId,
}

impl Activity {
    /// Returns `None` if another request is creating or updating the link.
    pub(super) fn begin(&self, id: &LinkId) -> Option<Creating<'_>> {
        let is_first = lock(&self.creating).insert(id.clone());
        is_first.then(|| Creating { activity: self, id: id.clone() })
    }

    pub(super) fn is_creating(&self, id: &LinkId) -> bool {
        lock(&self.creating).contains(id)
    }

    /// Replaces the notices about a link that the user has just published.
    pub(super) fn published(&self, id: &LinkId, omitted: &[Omitted]) {
        [&self.shortfalls, &self.failures, &self.faults].iter().for_each(|it| it.set(id, None));
        self.omissions.set(id, notice(omitted));
    }

    /// Wakes the upkeep.
    pub(super) fn announce(&self) {
        self.changes.send_replace(());
    }

    pub(super) fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }
}

impl Drop for Creating<'_> {
    fn drop(&mut self) {
        lock(&self.activity.creating).remove(&self.id);
        self.activity.announce();
    }
}
