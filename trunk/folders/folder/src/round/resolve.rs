//! Carries out resolutions: reads the versions, merges texts, and commits the results.

use super::Round;
use crate::content::{Failure, is_available, read_all};
use crate::heads::Contest;
use crate::merge::{MERGE_BYTES_MAX, merge_text, unite_lines};
use crate::queue::Wait;
use crate::report::{Pause, Reason};
use crate::resolve::{Contents, Pair, move_aside};
use crate::scope::IGNORE_FILE;
use crate::store::{Change, Lookup};
use rhizome_files::{Digest, Kind, Version, VersionId};
use std::collections::BTreeSet;

impl Contest {
    fn ids(self) -> [VersionId; 2] {
        match self {
            Self::Pair(lower, higher) => [lower, higher],
            Self::InTheWay(file) => [file; 2],
        }
    }
}

impl Round<'_> {
    /// Resolves one batch of contests that have no version in common.
    pub(super) fn resolve(&mut self) -> Result<(), Pause> {
        self.state.follow(self.config, self.store)?;
        if std::mem::take(&mut self.requests.contents_arrived) {
            self.state.queue.wake(Wait::is_for_content);
            self.state.unresolved.values_mut().for_each(|wait| wait.retry_ms = self.now_ms);
        }
        let (mut changes, mut used) = (Vec::new(), BTreeSet::new());
        for contest in self.open_contests().into_iter().take(self.config.limits.batch_files_max) {
            let ids = contest.ids();
            if ids.iter().any(|id| used.contains(id)) {
                continue;
            }
            used.extend(ids);
            let reason = match self.resolution(contest) {
                Ok(change) => {
                    self.state.unresolved.remove(&ids[0]);
                    changes.push(change);
                    continue;
                }
                Err(Failure::Cancelled) => break,
                Err(Failure::Pause(pause)) => return Err(pause),
                Err(Failure::Skip(reason)) => Some(reason),
                Err(Failure::Changed) => None,
            };
            let previous = self.state.unresolved.get(&ids[0]);
            let wait = Wait::after(previous, reason, self.now_ms, &self.config.limits);
            self.state.unresolved.insert(ids[0], wait);
        }
        Ok(self.commit(&changes)?)
    }

    /// The contests that are not waiting for contents.
    pub(super) fn open_contests(&mut self) -> Vec<Contest> {
        let mut contests = self.state.trees.heads.contests();
        let lowers: BTreeSet<_> = contests.iter().map(|contest| contest.ids()[0]).collect();
        self.state.unresolved.retain(|id, _| lowers.contains(id));
        let with_path = |id: &VersionId| Some((*id, self.state.trees.heads.get(*id)?.0));
        self.state.unresolved_paths = self.state.unresolved.keys().filter_map(with_path).collect();
        let wait = |contest: &Contest| self.state.unresolved.get(&contest.ids()[0]);
        let is_due = |contest: &Contest| wait(contest).is_none_or(|it| it.retry_ms <= self.now_ms);
        contests.retain(|contest| !self.config.read_only && is_due(contest));
        contests
    }

    fn resolution(&mut self, contest: Contest) -> Result<Change, Failure> {
        let [lower, higher] = contest.ids();
        let lower = self.current(lower)?.ok_or(Failure::Changed)?;
        let (mut change, is_conflict) = if let Contest::InTheWay(_) = contest {
            (move_aside(&lower, self.now_ms), true)
        } else {
            let higher = self.current(higher)?.ok_or(Failure::Changed)?;
            let pair = Pair::new(lower, higher, &mut |id| self.version(id))?;
            let contents = match pair.contents() {
                Some(contents) => contents,
                None => self.merge(&pair)?,
            };
            let contents = if contents == Contents::Both { self.unite(&pair)? } else { contents };
            let is_conflict = contents == Contents::Both;
            match pair.drop_empty(self.now_ms).filter(|_| is_conflict) {
                Some(change) => (change, false),
                None => (pair.resolve(contents, self.now_ms), is_conflict),
            }
        };
        // Another pod may have written a result already, and the user may have changed it since.
        for version in std::mem::take(&mut change.add) {
            if self.store.lookup(version.id)? == Lookup::Missing {
                change.add.push(version);
            }
        }
        self.done.conflicts += u64::from(is_conflict);
        self.done.merged += u64::from(!is_conflict);
        Ok(change)
    }

    /// Merges two texts. With several bases, all of them must give the same result.
    fn merge(&mut self, pair: &Pair) -> Result<Contents, Failure> {
        if !(is_available(self.store, &pair.lower)? & is_available(self.store, &pair.higher)?) {
            return Err(Failure::Skip(Reason::ContentMissing));
        }
        let mut texts = Vec::new();
        for version in [&pair.lower, &pair.higher].into_iter().chain(&pair.bases) {
            match self.read_all(version) {
                // Binary files need not wait for their ancestor.
                Ok(bytes) if str::from_utf8(&bytes).is_err() => return Ok(Contents::Both),
                Ok(text) => texts.push(text),
                // An ancestor may never arrive, and damaged contents never become readable.
                Err(Failure::Skip(_)) if self.has_waited_too_long(pair) => {
                    return Ok(Contents::Both);
                }
                Err(failure) => return Err(failure),
            }
        }
        let merge = |base: &Vec<u8>| merge_text(pair.path(), base, &texts[0], &texts[1]);
        let mut results = texts[2..].iter().map(merge);
        let Some(merged) = results.next().flatten() else { return Ok(Contents::Both) };
        if !results.all(|other| other.as_ref() == Some(&merged)) {
            return Ok(Contents::Both);
        }
        self.store_merged(pair, &merged)
    }

    /// Joins two sets of ignore rules. A conflict copy would switch one of them off.
    fn unite(&mut self, pair: &Pair) -> Result<Contents, Failure> {
        let is_rules = |it: &Version| {
            it.path.as_str() == IGNORE_FILE && it.kind == Kind::File && it.size <= MERGE_BYTES_MAX
        };
        if !is_rules(&pair.lower) || !is_rules(&pair.higher) {
            return Ok(Contents::Both);
        }
        match (self.read_all(&pair.lower), self.read_all(&pair.higher)) {
            (Ok(lower), Ok(higher)) => self.store_merged(pair, &unite_lines(&lower, &higher)),
            (Err(Failure::Skip(Reason::Content(_))), _)
            | (_, Err(Failure::Skip(Reason::Content(_)))) => Ok(Contents::Both),
            (Err(failure), _) | (_, Err(failure)) => Err(failure),
        }
    }

    fn store_merged(&mut self, pair: &Pair, merged: &[u8]) -> Result<Contents, Failure> {
        let size = merged.len() as u64;
        let content = (size > 0).then(|| self.store.write(pair.path(), size, &mut &merged[..]));
        Ok(Contents::Merged { content: content.transpose()?, size, sha256: Digest::of(merged) })
    }

    fn has_waited_too_long(&self, pair: &Pair) -> bool {
        let wait = self.state.unresolved.get(&pair.lower.id);
        wait.is_some_and(|wait| self.now_ms >= wait.since_ms + self.config.limits.ancestor_ms)
    }

    fn read_all(&mut self, version: &Version) -> Result<Vec<u8>, Failure> {
        read_all(self.store, self.observer, version)
    }
}
