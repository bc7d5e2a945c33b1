//! Changes to the user's files. None overwrites or deletes a file: it is displaced instead.

use crate::displaced::{DisplacedFiles, Intent, Record};
use crate::error::{about, failed, invalid_name, not_created, raced};
use crate::flush::Unsynced;
use crate::names::{Entry, Location, Names, Obstacle, fold, parent_of};
use crate::platform::{self, Dir, Status, Type};
use crate::root::{DISPLACED, Root, STAGING};
use crate::staging;
use rhizome_files::{RelPath, VersionId};
use rhizome_folder::{DiskError, Expected, Found, StageId, Stamp};
use std::ffi::OsStr;
use std::io::{self, ErrorKind};

/// One change.
pub(crate) struct Writer<'a> {
    pub root: &'a Root,
    pub names: &'a mut Names,
    pub displaced: &'a mut DisplacedFiles,
    pub unsynced: &'a mut Unsynced,
    /// Set if the change failed between two renames. Recovery must run before the next operation.
    pub is_interrupted: bool,
}

/// The file that a change displaces.
struct Target<'a> {
    path: &'a RelPath,
    parent: Location,
    entry: Entry,
    expected: Expected,
}

impl Writer<'_> {
    pub(crate) fn place(
        &mut self,
        id: StageId,
        path: &RelPath,
        replaces: Option<Expected>,
        is_private: bool,
    ) -> Result<Found, DiskError> {
        let unavailable = |error| about("open the staged file", error);
        let (area, name) = (self.root.area(STAGING).map_err(unavailable)?, staging::name(id));
        let staged = area.status(&name).map_err(unavailable)?;
        let Some(expected) = replaces else {
            let parent = self.vacancy(path)?;
            area.rename_new(&name, &parent.dir, path.name().as_ref())
                .map_err(|error| self.not_created(&parent, error))?;
            parent.dir.adopt(path.name().as_ref(), &area);
            self.added(&parent, path.name());
            return self.arrived(&parent, path.name().as_ref(), &staged);
        };
        let target = self.target(path, expected)?;
        let old = &target.entry.status;
        let are_files = (staged.kind, old.kind) == (Type::File, Type::File);
        if are_files {
            area.copy_extras(&name, &target.parent.dir, &target.entry.name).map_err(failed)?;
        }
        if self.root.volume.has_modes && are_files {
            let file = area.open_file(&name).map_err(unavailable)?;
            platform::copy_permissions(&file, old).map_err(failed)?;
            if is_private {
                platform::make_private(&file).map_err(failed)?;
            }
            platform::set_executable(&file, staged.is_executable()).map_err(failed)?;
        }
        let staged = area.status(&name).map_err(unavailable)?;
        self.unsynced.changed(&target.parent);
        // Recovery tells the two sides of an exchange apart by their inodes.
        let may_exchange = cfg!(unix) && self.root.volume.has_inodes;
        if !(may_exchange && self.exchange(&area, id, &staged, &target)?) {
            let (displaced, record) = self.displace(&target, Intent::MoveAside(id))?;
            let moved = area.rename_new(&name, &target.parent.dir, &target.entry.name);
            moved
                .map_err(|error| self.put_back(&displaced, &record, &target, not_created(error)))?;
            self.displaced.keep(record);
            target.parent.dir.adopt(&target.entry.name, &area);
        }
        self.arrived(&target.parent, &target.entry.name, &staged)
    }

    /// Swaps a staged file with the target. Returns false if the file system cannot do that.
    fn exchange(
        &mut self,
        staging: &Dir,
        id: StageId,
        staged: &Status,
        target: &Target<'_>,
    ) -> Result<bool, DiskError> {
        let (area, record) = self.prepare(target, Intent::Exchange(id, staged.inode))?;
        let (name, staged_name) = (record.name(), staging::name(id));
        staging.rename_new(&staged_name, &area, &name).map_err(failed)?;
        self.is_interrupted = true;
        let swap = || area.exchange(&name, &target.parent.dir, &target.entry.name);
        let result = match swap() {
            Ok(()) if is_directory(&area, &name) => {
                swap().map_err(failed)?;
                Err(DiskError::Changed)
            }
            Ok(()) => {
                self.is_interrupted = false;
                self.displaced.keep(record);
                return Ok(true);
            }
            Err(error) if error.kind() == ErrorKind::Unsupported => Ok(false),
            Err(error) => Err(raced(error)),
        };
        // After a second swap, the name may hold a file that another program saved in between.
        if area.status(&name).map_err(failed)?.inode == staged.inode {
            area.rename(&name, staging, &staged_name).map_err(failed)?;
            self.is_interrupted = false;
        }
        result
    }

    pub(crate) fn remove(&mut self, path: &RelPath, expected: Expected) -> Result<(), DiskError> {
        let target = self.target(path, expected)?;
        let (_, record) = self.displace(&target, Intent::Remove)?;
        self.displaced.keep(record);
        self.removed(&target.parent, &target.entry.name);
        Ok(())
    }

    pub(crate) fn rename(
        &mut self,
        from: &RelPath,
        to: &RelPath,
        stamp: Stamp,
    ) -> Result<Found, DiskError> {
        // No version holds a file that is stranded between the two renames below.
        let at_ms = u64::try_from(stamp.ctime_ns / 1_000_000).unwrap_or(0);
        let source = self.target(from, Expected { stamp, version: VersionId([0; 16]), at_ms })?;
        let is_case_change =
            parent_of(from) == parent_of(to) && fold(from.name()) == fold(to.name());
        let name = to.name().as_ref();
        let parent = match self.vacancy(to) {
            // Linux ignores a rename onto the same file, so this takes a detour.
            Err(DiskError::Collides) if is_case_change => {
                let parent = self.names.open(self.root, parent_of(to))?;
                let (area, record) = self.displace(&source, Intent::Rename)?;
                let moved = area.rename_new(&record.name(), &parent.dir, name);
                // Linux may still have the new spelling cached as an alias of the old one.
                let moved = moved.map_err(|error| match not_created(error) {
                    DiskError::Changed => DiskError::Collides,
                    other => other,
                });
                moved.map_err(|error| self.put_back(&area, &record, &source, error))?;
                parent
            }
            vacancy => {
                let (parent, old) = (vacancy?, &source.parent.dir);
                old.rename_new(&source.entry.name, &parent.dir, name).map_err(|error| {
                    let is_gone = matches!(old.find(&source.entry.name), Ok(None));
                    if is_gone { DiskError::Changed } else { self.not_created(&parent, error) }
                })?;
                parent
            }
        };
        self.removed(&source.parent, &source.entry.name);
        self.added(&parent, to.name());
        self.arrived(&parent, name, &source.entry.status)
    }

    /// Opens a directory, and creates it and its ancestors if necessary.
    pub(crate) fn create_directory(&mut self, path: &str) -> Result<Location, DiskError> {
        let mut location = Location::top(self.root).map_err(failed)?;
        for name in path.split_terminator('/') {
            let entry = match self.names.find(self.root, &location, name) {
                Err(Obstacle::Absent) => {
                    self.check_fit(name)?;
                    location
                        .dir
                        .create_dir(name.as_ref())
                        .map_err(|error| self.not_created(&location, error))?;
                    self.added(&location, name);
                    self.names.find(self.root, &location, name)?
                }
                other => other?,
            };
            location = location.enter(self.root, name, &entry)?;
        }
        Ok(location)
    }

    pub(crate) fn create_private_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        match self.vacancy(path) {
            Ok(parent) => {
                let created = parent.dir.create_private_dir(path.name().as_ref());
                created.map_err(|error| self.not_created(&parent, error))?;
                self.added(&parent, path.name());
                Ok(())
            }
            Err(DiskError::Changed) => {
                self.create_directory(path.as_str())?;
                self.make_private(path).map(drop)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns whether the mode changed.
    pub(crate) fn make_private(&mut self, path: &RelPath) -> Result<bool, DiskError> {
        let (parent, Entry { name, status }) = self.names.resolve(self.root, path)?;
        let has_mode = matches!(status.kind, Type::File | Type::Directory);
        if !self.root.volume.has_modes || !has_mode || status.is_private() {
            return Ok(false);
        }
        let file = parent.dir.open_file(&name).map_err(raced)?;
        platform::make_private(&file).map_err(failed)?;
        self.unsynced.changed(&parent);
        Ok(true)
    }

    pub(crate) fn set_modified(
        &mut self,
        path: &RelPath,
        expected: Stamp,
        mtime_ms: i64,
    ) -> Result<bool, DiskError> {
        let (parent, Entry { name, status }) = self.names.resolve(self.root, path)?;
        let is_expected = (status.size, status.mtime_ns) == (expected.size, expected.mtime_ns);
        if !matches!(status.kind, Type::File) || !is_expected {
            return Ok(false);
        }
        Ok(staging::set_modified(&parent.dir.open_file(&name).map_err(raced)?, mtime_ms))
    }

    pub(crate) fn remove_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        let (parent, entry) = match self.names.resolve(self.root, path) {
            Err(obstacle) if obstacle.is_absence() => return Ok(()),
            other => other?,
        };
        match parent.dir.remove_dir(&entry.name) {
            Ok(()) => self.removed(&parent, &entry.name),
            Err(error) => match error.kind() {
                ErrorKind::NotFound => {}
                ErrorKind::DirectoryNotEmpty | ErrorKind::AlreadyExists => {
                    return Err(DiskError::NotEmpty);
                }
                ErrorKind::NotADirectory => return Err(DiskError::Changed),
                _ => return Err(failed(error)),
            },
        }
        Ok(())
    }

    /// Finds the file at `path`, which must have the expected stamp.
    fn target<'p>(
        &mut self,
        path: &'p RelPath,
        expected: Expected,
    ) -> Result<Target<'p>, DiskError> {
        let (parent, entry) =
            self.names.resolve(self.root, path).map_err(Obstacle::into_missing)?;
        if !self.root.volume.matches(&entry.status, expected.stamp) {
            return Err(DiskError::Changed);
        }
        Ok(Target { path, parent, entry, expected })
    }

    /// Opens or creates the directory of `path`, which must be absent.
    fn vacancy(&mut self, path: &RelPath) -> Result<Location, DiskError> {
        self.check_fit(path.name())?;
        let parent = self.create_directory(parent_of(path))?;
        match self.names.find(self.root, &parent, path.name()) {
            Ok(_) => Err(DiskError::Changed),
            Err(Obstacle::Absent) => Ok(parent),
            Err(obstacle) => Err(obstacle.into()),
        }
    }

    /// A directory that another program has just removed fails like a forbidden name.
    fn not_created(&mut self, parent: &Location, error: io::Error) -> DiskError {
        let inode = |location: &Location| location.dir.own_status().ok().map(|it| it.inode);
        let now = self.names.open(self.root, &parent.path);
        let is_there = now.is_ok_and(|now| inode(&now) == inode(parent));
        if is_there { not_created(error) } else { DiskError::Changed }
    }

    /// FAT drivers drop a trailing dot or space without an error, which would look like a rename.
    fn check_fit(&self, name: &str) -> Result<(), DiskError> {
        let is_trimmed = !self.root.volume.has_modes && name.ends_with(['.', ' ']);
        if is_trimmed { Err(invalid_name()) } else { Ok(()) }
    }

    fn prepare(&mut self, target: &Target<'_>, intent: Intent) -> Result<(Dir, Record), DiskError> {
        let prepared = self.root.area(DISPLACED).and_then(|area| {
            let record = self.displaced.prepare(&area, target.path, target.expected, intent)?;
            Ok((area, record))
        });
        prepared.map_err(|error| about("write to `.rhizome/displaced`", error))
    }

    /// Moves the target out of the folder.
    fn displace(
        &mut self,
        target: &Target<'_>,
        intent: Intent,
    ) -> Result<(Dir, Record), DiskError> {
        let (area, record) = self.prepare(target, intent)?;
        target.parent.dir.rename_new(&target.entry.name, &area, &record.name()).map_err(raced)?;
        if is_directory(&area, &record.name()) {
            return Err(self.put_back(&area, &record, target, DiskError::Changed));
        }
        Ok((area, record))
    }

    /// Undoes [`Self::displace`], and passes on the error that made that necessary.
    fn put_back(
        &mut self,
        area: &Dir,
        record: &Record,
        target: &Target<'_>,
        error: DiskError,
    ) -> DiskError {
        let moved = area.rename_new(&record.name(), &target.parent.dir, &target.entry.name);
        self.is_interrupted = moved.is_err();
        error
    }

    /// Describes a file that was `before` when it moved to `name`. The move changed its ctime. If
    /// more than that changed, the old stamp makes the next scan read the file.
    fn arrived(
        &self,
        parent: &Location,
        name: &OsStr,
        before: &Status,
    ) -> Result<Found, DiskError> {
        let volume = self.root.volume;
        let is_same = |after: &Status| {
            let stamp = volume.stamp(&Status { ctime_ns: after.ctime_ns, ..*before });
            volume.matches(after, stamp) && after.mode == before.mode
        };
        let after = parent.dir.status(name).ok().filter(is_same);
        let special = || failed(io::Error::other("not a regular file"));
        volume.found(after.as_ref().unwrap_or(before)).ok_or_else(special)
    }

    fn added(&mut self, parent: &Location, name: &str) {
        self.names.added(parent, name);
        self.unsynced.changed(parent);
    }

    fn removed(&mut self, parent: &Location, name: &OsStr) {
        self.names.removed(parent, name);
        self.unsynced.changed(parent);
    }
}

/// A directory can take a file's place between the check and the move.
fn is_directory(area: &Dir, name: &OsStr) -> bool {
    area.status(name).is_ok_and(|status| status.kind == Type::Directory)
}
