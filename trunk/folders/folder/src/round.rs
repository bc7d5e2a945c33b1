//! One round of the executor: the order of its phases, and what they share.
//!
//! Local changes are saved before incoming ones are applied, so that a file is only ever replaced
//! when its contents are in the history.

mod apply;
mod delete;
pub(crate) mod directories;
pub(crate) mod displaced;
mod join;
mod leave;
mod newer;
mod private;
mod resolve;
mod save;
pub(crate) mod scan;
mod selection;
mod sending;
mod unselected;

use crate::agreed::Entry;
use crate::config::Config;
use crate::disk::Disk;
use crate::engine::Decision;
use crate::heads::Summary;
use crate::ids::Ids;
use crate::local::{Changed, Force, racy_until_ms};
use crate::report::{Done, Observer, Pause, Report};
use crate::scope::IGNORE_FILE;
use crate::state::State;
use crate::store::{Change, Lookup, Store, StoreError};
use rhizome_files::{Kind, RelPath, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

/// With more touched paths, one scan of everything is about as fast and needs no list.
const TOUCHED_MAX: usize = 50_000;

/// What the caller has asked of the next round.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    pub decision: Option<Decision>,
    pub contents_arrived: bool,
    pub flush: bool,
    /// The selection after a move, which applies from the next round on.
    pub selection: Option<Vec<RelPath>>,
    everything: bool,
    touched: BTreeMap<RelPath, ()>,
    written: BTreeSet<RelPath>,
}

impl Requests {
    pub fn touch(&mut self, path: RelPath, written: bool) {
        self.everything |= path.as_str() == IGNORE_FILE || self.touched.len() >= TOUCHED_MAX;
        if written && self.written.len() < TOUCHED_MAX {
            self.written.insert(path.clone());
        }
        if !self.everything {
            // Closing a database removes its journal, and may not touch the database.
            self.touched.extend(crate::scope::database_of(&path).map(|database| (database, ())));
            self.touched.insert(path, ());
        }
    }

    pub fn rescan(&mut self) {
        self.everything = true;
    }

    fn has_scans(&self) -> bool {
        self.everything || !self.touched.is_empty()
    }
}

/// The context of a round's phases.
pub(crate) struct Round<'a> {
    pub config: &'a Config,
    pub ids: &'a mut Ids,
    pub requests: &'a mut Requests,
    pub state: &'a mut State,
    pub disk: &'a mut dyn Disk,
    pub store: &'a mut dyn Store,
    pub observer: &'a mut dyn Observer,
    pub now_ms: u64,
    pub done: Done,
}

impl Round<'_> {
    pub fn run(mut self) -> Result<Report, Pause> {
        if std::mem::take(&mut self.requests.flush) {
            self.state.flushed_ms = self.now_ms;
        }
        self.state.follow(self.config, self.store)?;
        self.scan()?;
        let phases = [
            Self::save,
            Self::follow_local_moves,
            Self::delete,
            Self::resolve,
            Self::apply,
            Self::check_displaced,
        ];
        for phase in phases {
            if self.requests.everything || self.observer.is_cancelled() {
                break;
            }
            phase(&mut self)?;
        }
        let is_cut_short = self.requests.everything || self.observer.is_cancelled();
        if !is_cut_short {
            self.decide();
            self.settle_claims();
        }
        self.state.persist(self.disk)?;

        let contests = self.open_contests().len() as u64;
        let mut report = self.state.report();
        report.to_write += contests;
        report.to_save += u64::from(is_cut_short || self.requests.has_scans());
        report.done = self.done;
        let has_work = is_cut_short || contests > 0 || self.requests.has_scans();
        report.next_ms = if has_work { self.now_ms } else { self.deadline_ms().max(self.now_ms) };
        Ok(report)
    }

    fn deadline_ms(&self) -> u64 {
        let State { trees, queue, unresolved, moves, displaced_ms, .. } = &*self.state;
        if !queue.ready.is_empty() || !queue.arriving.is_empty() {
            return self.now_ms;
        }
        let soonest_save_ms =
            if self.awaits_rules() { self.now_ms + self.config.limits.quiet_ms } else { 0 };
        let changed = trees.local.changed.values().map(|it| it.ready_ms.max(soonest_save_ms));
        // A deletion that is due and still here waits for a decision or for one of the changes.
        let missing = trees.local.missing().values();
        let is_free = !trees.agreed.header().local.is_holding() && trees.local.changed.is_empty();
        let missing = missing.map(|it| it.ready_ms).filter(|at_ms| is_free || *at_ms > self.now_ms);
        let waits = queue.waiting.values().chain(unresolved.values()).map(|wait| wait.retry_ms);
        let rechecks = trees.local.rechecks.values().copied();
        let times = changed.chain(missing).chain(waits).chain(rechecks).chain(moves.deadline_ms());
        times.fold(self.full_scan_ms().min(*displaced_ms), u64::min)
    }

    /// Whether new ignore rules are on their way to the disk. Nothing else is saved until they are
    /// there, because a secret that they exclude could not be taken out of the history again.
    fn awaits_rules(&self) -> bool {
        let State { trees, queue, .. } = &*self.state;
        let path = &RelPath::parse(IGNORE_FILE).expect("the name is a valid path");
        let (heads, entry) = (trees.heads.at(IGNORE_FILE), trees.agreed.get(IGNORE_FILE));
        let entry = entry.as_ref();
        let is_new = |head: &Summary| {
            head.kind == Kind::File && entry.is_none_or(|it| it.version.sha256 != head.sha256)
        };
        heads.iter().any(is_new)
            && !self.config.space
            && self.config.writes_disk()
            && !trees.local.opaque.contains_key(path)
            && trees.local.changed.get(path).is_none_or(Changed::is_pending)
            && queue.reason(path).is_none_or(|why| !why.is_failure() && !why.is_exclusion())
    }

    fn full_scan_ms(&self) -> u64 {
        let Config { watched, limits, .. } = self.config;
        let interval_ms = if *watched { limits.scan_ms } else { limits.scan_unwatched_ms };
        self.state.scanned_ms.map_or(0, |at_ms| at_ms.saturating_add(interval_ms))
    }

    fn decide(&mut self) {
        if let Some(decision) = self.requests.decision.take() {
            self.decide_local(decision);
            self.decide_incoming(decision);
        }
    }

    /// Gives `path` an entry, and schedules its second reading if it is racy.
    fn agree(&mut self, path: &RelPath, entry: Entry) {
        let until_ms = racy_until_ms(entry.stamp, self.now_ms, &self.config.limits);
        let rechecks = &mut self.state.trees.local.rechecks;
        match entry.racy {
            true => rechecks.insert(path.clone(), until_ms.unwrap_or(self.now_ms)),
            false => rechecks.remove(path),
        };
        self.state.trees.agreed.insert(path.clone(), entry);
    }

    /// Has an agreed file read again, although no scan showed a change.
    fn force(&mut self, path: &RelPath, force: Force) {
        let trees = &mut self.state.trees;
        if let Some(changed) = trees.local.changed.get_mut(path) {
            changed.force = changed.force.max(force);
        } else if let Some(entry) = trees.agreed.get(path.as_str())
            && trees.local.is_clean(path)
        {
            let changed = Changed::new(entry.found(), force, self.now_ms, &self.config.limits);
            trees.local.changed.insert(path.clone(), changed);
        }
    }

    /// Commits changes, and applies them to the current versions without waiting for the store.
    fn commit(&mut self, changes: &[Change]) -> Result<(), StoreError> {
        if !changes.is_empty() {
            self.store.commit(changes, self.now_ms)?;
        }
        for change in changes {
            change.end.iter().for_each(|id| self.state.forget(*id));
            change.add.iter().for_each(|version| self.state.learn(version));
        }
        Ok(())
    }

    /// Reads a current version, unless the store is ahead and has changed it.
    fn current(&mut self, id: VersionId) -> Result<Option<Version>, StoreError> {
        let version = self.version(id)?.filter(Version::is_current);
        let known = self.state.trees.heads.get(id);
        let is_known = |it: &Version| known == Some((it.path.clone(), Summary::of(it)));
        Ok(version.filter(is_known))
    }

    fn version(&mut self, id: VersionId) -> Result<Option<Version>, StoreError> {
        Ok(match self.store.lookup(id)? {
            Lookup::Found(version) => Some(*version),
            Lookup::Expired | Lookup::Missing => None,
        })
    }
}
