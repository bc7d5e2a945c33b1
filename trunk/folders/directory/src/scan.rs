//! Walks a folder or one of its subtrees. A path that cannot be examined is reported as skipped.

use crate::error::{about, message};
use crate::names::{Entry, Location, Names, Obstacle};
use crate::platform::Type;
use crate::root::Root;
use crate::rules::{IGNORE_FILE, Rules};
use crate::watch::Watcher;
use rhizome_files::{PathError, RelPath, STATE_DIRECTORY};
use rhizome_folder::{DiskError, Reason, Scanned};
use std::collections::HashSet;
use std::ffi::{OsStr, OsString};
use std::io;
use std::ops::ControlFlow::{self, Continue};

/// The deepest nesting that is scanned. Each level holds a descriptor.
const DEPTH_MAX: usize = 128;

/// One scan.
pub(crate) struct Scan<'a> {
    pub root: &'a Root,
    pub rules: &'a Rules,
    pub watcher: Option<&'a mut Watcher>,
    pub visit: &'a mut dyn FnMut(Scanned) -> ControlFlow<()>,
}

impl Scan<'_> {
    pub(crate) fn everything(&mut self) -> Result<(), DiskError> {
        let listed = Location::top(self.root).and_then(|top| Ok((self.list(&top)?, top)));
        let (names, top) = listed.map_err(|error| about("list the directory", error))?;
        let problems = self.rules.problems();
        if !problems.is_empty() {
            let reason = Reason::InvalidName(problems.join("; "));
            if (self.visit)(Scanned::Unnamed(IGNORE_FILE.to_owned(), reason)).is_break() {
                return Ok(());
            }
        }
        // The visitor knows whether it stopped the scan.
        let _ = self.children(&top, names);
        Ok(())
    }

    pub(crate) fn subtree(&mut self, names: &mut Names, path: &RelPath) -> Result<(), DiskError> {
        let mut parent =
            Location::top(self.root).map_err(|error| about("open the directory", error))?;
        let mut ancestors: Vec<_> = path.ancestors().collect();
        while let Some(ancestor) = ancestors.pop() {
            let entered = names.find(self.root, &parent, ancestor.name()).and_then(|entry| {
                let is_directory = entry.status.kind == Type::Directory;
                if is_directory && self.rules.matches(ancestor.as_str(), true) {
                    return Ok(None);
                }
                parent.enter(self.root, ancestor.name(), &entry).map(Some)
            });
            let _ = match entered {
                Ok(Some(location)) => {
                    parent = location;
                    continue;
                }
                Ok(None) => self.skip(ancestor, Reason::Ignored),
                Err(obstacle) => self.blocked(ancestor, &obstacle),
            };
            return Ok(());
        }
        let _ = match names.find(self.root, &parent, path.name()) {
            Ok(entry) => self.entry(&parent, path.clone(), &entry),
            Err(obstacle) => self.blocked(path.clone(), &obstacle),
        };
        Ok(())
    }

    /// Watches a directory before listing it, so that no change falls between the two.
    fn list(&mut self, location: &Location) -> io::Result<Vec<OsString>> {
        if let Some(watcher) = &mut self.watcher {
            watcher.add(&location.local);
        }
        location.dir.names()
    }

    fn children(&mut self, parent: &Location, names: Vec<OsString>) -> ControlFlow<()> {
        let mut named = Vec::with_capacity(names.len());
        for name in names {
            match name.to_str().map(|text| RelPath::parse(&parent.join(text))) {
                Some(Ok(path)) => named.push((path, name)),
                Some(Err(error)) => self.unnamed(parent, &name, Some(error))?,
                None => self.unnamed(parent, &name, None)?,
            }
        }
        named.sort_unstable();
        // A listing can repeat an entry that is replaced meanwhile.
        named.dedup();
        let mut vanished = Vec::new();
        for spellings in named.chunk_by(|one, other| one.0 == other.0) {
            let (path, name) = spellings[0].clone();
            if spellings.len() > 1 {
                // Choosing one would make the other's contents look edited or deleted.
                self.blocked(path, &Obstacle::Ambiguous)?;
                continue;
            }
            match parent.dir.find(&name) {
                Ok(Some(status)) => self.entry(parent, path, &Entry { name, status })?,
                Ok(None) => vanished.push((path, name)),
                Err(error) => self.blocked(path, &error.into())?,
            }
        }
        self.recheck(parent, vanished)
    }

    /// Examines names that were listed but not found. Some file systems list names that they cannot
    /// look up, and those files are not deleted.
    fn recheck(
        &mut self,
        parent: &Location,
        vanished: Vec<(RelPath, OsString)>,
    ) -> ControlFlow<()> {
        if vanished.is_empty() {
            return Continue(());
        }
        let listed = parent.dir.names().map(HashSet::<OsString>::from_iter);
        for (path, name) in vanished {
            if listed.as_ref().is_ok_and(|listed| !listed.contains(&name)) {
                continue;
            }
            match parent.dir.status(&name) {
                Ok(status) => self.entry(parent, path, &Entry { name, status })?,
                Err(error) => self.blocked(path, &error.into())?,
            }
        }
        Continue(())
    }

    fn entry(&mut self, parent: &Location, path: RelPath, entry: &Entry) -> ControlFlow<()> {
        let is_directory = entry.status.kind == Type::Directory;
        if self.rules.matches(path.as_str(), is_directory) {
            return self.skip(path, Reason::Ignored);
        }
        if entry.status.is_foreign(self.root.volume.device) {
            return self.skip(path, Reason::OtherFileSystem);
        }
        let Some(found) = self.root.volume.found(&entry.status) else {
            return self.skip(path, Reason::Special);
        };
        if entry.status.is_placeholder && !is_directory {
            let why = "it is stored online only; make it available offline to sync it";
            return self.skip(path, Reason::Unreadable(why.to_owned()));
        }
        if !is_directory {
            return (self.visit)(Scanned::Found(path, found));
        }
        if path.components().count() > DEPTH_MAX {
            let why = format!("it is nested more than {DEPTH_MAX} directories deep");
            return self.skip(path, Reason::Unreadable(why));
        }
        let entered = parent.enter(self.root, path.name(), entry);
        match entered.and_then(|location| Ok((self.list(&location)?, location))) {
            Ok((names, location)) => {
                (self.visit)(Scanned::Found(path, found))?;
                self.children(&location, names)
            }
            Err(obstacle) => self.blocked(path, &obstacle),
        }
    }

    /// Reports a name that is not UTF-8, or that is not a valid path because of `error`.
    fn unnamed(
        &mut self,
        parent: &Location,
        name: &OsStr,
        error: Option<PathError>,
    ) -> ControlFlow<()> {
        if parent.path.is_empty() && name == STATE_DIRECTORY {
            return Continue(());
        }
        let text = parent.join(&name.to_string_lossy());
        let is_directory = parent.dir.status(name).is_ok_and(|it| it.kind == Type::Directory);
        let reason = match error {
            // A copy of another synced folder brings its state directory along.
            _ if name == STATE_DIRECTORY || self.rules.matches(&text, is_directory) => {
                Reason::Ignored
            }
            Some(error) => Reason::InvalidName(error.to_string()),
            None => Reason::InvalidName("the name is not UTF-8".to_owned()),
        };
        (self.visit)(Scanned::Unnamed(text, reason))
    }

    fn blocked(&mut self, path: RelPath, obstacle: &Obstacle) -> ControlFlow<()> {
        let reason = match obstacle {
            Obstacle::Absent | Obstacle::Shadowed | Obstacle::NotDirectory => return Continue(()),
            _ if self.rules.matches(path.as_str(), true) => Reason::Ignored,
            Obstacle::Ambiguous => Reason::Collides,
            Obstacle::Foreign => Reason::OtherFileSystem,
            Obstacle::Failed(error) => Reason::Unreadable(message(error)),
        };
        self.skip(path, reason)
    }

    fn skip(&mut self, path: RelPath, reason: Reason) -> ControlFlow<()> {
        (self.visit)(Scanned::Skipped(path, reason))
    }
}
