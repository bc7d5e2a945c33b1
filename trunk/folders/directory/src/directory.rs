//! [`Directory`]: the `Disk` of a real folder. It checks before each operation that the folder is
//! still the one that the round began with.

use crate::displaced::{DisplacedFiles, version_in};
use crate::error::{about, failed, raced};
use crate::flush::Unsynced;
use crate::names::{Entry, Names, Obstacle};
use crate::platform::Dir;
use crate::root::{DISPLACED, Root, Volume};
use crate::rules::{Rules, locate_pod};
use crate::scan::Scan;
use crate::scratch::ScratchFile;
use crate::watch::{Changes, Watcher};
use crate::write::Writer;
use crate::{marker, read, staging, state};
use rhizome_files::{Kind, RelPath, VersionId};
use rhizome_folder::{
    Attributes, Disk, DiskError, Displaced, DisplacedId, Expected, Found, Marker, Scanned, Scratch,
    Source, StageId, Stamp,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::io::Read;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

/// A synced directory. Its methods block. It holds no descriptor of the directory between calls, so
/// the disk can be unmounted.
pub struct Directory {
    path: PathBuf,
    state_file: PathBuf,
    /// The file that holds the marker of a read-only source.
    marker_file: Option<PathBuf>,
    /// The pod's folder, which never syncs.
    pod: Option<PathBuf>,
    attached: Attached,
    rules: Option<Arc<Rules>>,
    /// The rules that a dry run adds to those on the disk.
    assumed_rules: Vec<u8>,
    watcher: Option<Watcher>,
}

/// What is known about the directory that is at the path. It is dropped if that is replaced.
#[derive(Debug, Default)]
struct Attached {
    /// Its device and inode.
    identity: Option<(u64, u64)>,
    /// The marker that was last read or written. A dry run has none, and changes nothing.
    marker: Option<Marker>,
    volume: Option<Volume>,
    /// `None` until recovery has run.
    displaced: Option<DisplacedFiles>,
    names: Names,
    unsynced: Unsynced,
    /// The staged files that were asked to be private. The umask may make others look the same.
    staged_private: BTreeSet<StageId>,
    creates_private: Option<bool>,
}

impl Directory {
    /// The directory at the absolute `path`, which need not exist. `state_file` holds the agreed
    /// tree, in an existing directory outside the folder.
    #[must_use]
    pub fn new(path: PathBuf, state_file: PathBuf) -> Self {
        let (marker_file, pod, attached, rules, assumed_rules) = Default::default();
        Self { path, state_file, marker_file, pod, attached, rules, assumed_rules, watcher: None }
    }

    /// Ignores the pod's folder if it is inside the directory, whatever the ignore rules say.
    #[must_use]
    pub fn excluding(self, pod: PathBuf) -> Self {
        Self { pod: Some(pod), ..self }
    }

    /// Makes it a read-only source: its marker is in `marker_file`, every write to it fails, and it
    /// counts as unmounted while it is empty.
    #[must_use]
    pub fn read_only(self, marker_file: PathBuf) -> Self {
        Self { marker_file: Some(marker_file), ..self }
    }

    /// Watches the directories that scans visit from the next full scan on. Calls `wake`, possibly
    /// on another thread, when [`Directory::changes`] has something new.
    pub fn watch(&mut self, wake: impl Fn() + Send + Sync + 'static) {
        self.watcher = Some(Watcher::new(self.path.clone(), Box::new(wake)));
    }

    /// Takes the changes that were reported since the last call.
    pub fn changes(&mut self) -> Changes {
        let mut changes = self.watcher.as_ref().map(Watcher::take).unwrap_or_default();
        changes.watched &= self.attached.volume.is_none_or(|volume| volume.has_events);
        changes
    }

    /// Fills `buffer` from the file at `path`, starting at `offset`. The file may change meanwhile,
    /// so the caller verifies the bytes.
    ///
    /// # Errors
    ///
    /// Fails if no regular file is there, or it ends too early.
    pub fn read_at(
        &mut self,
        path: &RelPath,
        offset: u64,
        buffer: &mut [u8],
    ) -> Result<(), DiskError> {
        let root = self.open()?;
        let resolved = self.attached.names.resolve(&root, path);
        let (parent, entry) = resolved.map_err(Obstacle::into_missing)?;
        read::read_at(&parent.dir, &entry, offset, buffer)
    }

    /// The names of the displaced files, by the version that each held. It changes nothing, so it
    /// is safe beside a running sync.
    pub fn displaced_names(&mut self) -> BTreeMap<VersionId, OsString> {
        let area = self.open().ok().and_then(|root| root.existing_area(DISPLACED).ok()?);
        let names = area.and_then(|area| area.names().ok()).unwrap_or_default();
        names.into_iter().filter_map(|name| Some((version_in(&name)?, name))).collect()
    }

    /// Like [`Self::read_at`], for one of the [`Self::displaced_names`].
    ///
    /// # Errors
    ///
    /// Fails if it has been discarded, or ends too early.
    pub fn read_displaced_at(
        &mut self,
        name: &OsStr,
        offset: u64,
        buffer: &mut [u8],
    ) -> Result<(), DiskError> {
        let area = self.open()?.existing_area(DISPLACED).map_err(raced)?.ok_or_else(gone)?;
        let entry = Entry { name: name.to_owned(), status: area.status(name).map_err(raced)? };
        read::read_at(&area, &entry, offset, buffer)
    }

    /// Opens the directory for one operation, after recovering from an interrupted one.
    fn open(&mut self) -> Result<Root, DiskError> {
        let dir = self.open_top()?;
        let Attached { identity, marker, volume, displaced, names, .. } = &mut self.attached;
        let device = identity.map_or(0, |(device, _)| device);
        let is_writable = marker.is_some() && self.marker_file.is_none();
        let volume = *volume.get_or_insert_with(|| Volume::probe(&dir, device, is_writable));
        let root = Root { dir, volume };
        if is_writable && displaced.is_none() {
            let recovered = DisplacedFiles::recover(&root);
            *displaced = Some(recovered.map_err(|it| about("undo an interrupted write", it))?);
            names.clear();
        }
        Ok(root)
    }

    fn open_top(&mut self) -> Result<Dir, DiskError> {
        let dir = Dir::open(&self.path).map_err(|error| about("open the directory", error))?;
        let identity = identity(&dir)?;
        if *self.attached.identity.get_or_insert(identity) == identity {
            Ok(dir)
        } else {
            Err(gone())
        }
    }

    /// Fails unless the directory is still in place. A scan of a directory that is being deleted or
    /// was unmounted must not report its files as missing.
    fn check_present(&mut self) -> Result<(), DiskError> {
        let dir = self.open_top()?;
        let is_present = self.attached.marker.is_none() || self.read_marker(&dir)?.is_some();
        if is_present { Ok(()) } else { Err(gone()) }
    }

    fn read_marker(&self, dir: &Dir) -> Result<Option<Marker>, DiskError> {
        match &self.marker_file {
            Some(file) => marker::read_external(dir, file),
            None => marker::read(dir),
        }
    }

    fn load_rules(&mut self, root: &Root) -> Result<Arc<Rules>, DiskError> {
        let known = self.rules.take();
        let mut source = Rules::read(&root.dir)?;
        if !self.assumed_rules.is_empty() {
            source.extend(b"\n".iter().chain(&self.assumed_rules));
        }
        let pod = self.pod.as_ref().map_or(Ok(None), |pod| locate_pod(&self.path, pod))?;
        let rules = match known {
            Some(rules) if rules.are_from(&source, pod.as_deref()) => rules,
            _ => Arc::new(Rules::compile(source, pod)?),
        };
        Ok(Arc::clone(self.rules.insert(rules)))
    }

    fn write<T>(
        &mut self,
        change: impl FnOnce(&mut Writer<'_>) -> Result<T, DiskError>,
    ) -> Result<T, DiskError> {
        let root = &self.open()?;
        let Attached { displaced, names, unsynced, .. } = &mut self.attached;
        let files = displaced.as_mut().ok_or_else(gone)?;
        let mut writer = Writer { root, names, displaced: files, unsynced, is_interrupted: false };
        let result = change(&mut writer);
        if writer.is_interrupted {
            *displaced = None;
        }
        result
    }
}

impl Disk for Directory {
    fn marker(&mut self) -> Result<Option<Marker>, DiskError> {
        let dir = marker::open(&self.path)?;
        let identity = dir.as_ref().map(identity).transpose()?;
        let marker = dir.as_ref().map_or(Ok(None), |dir| self.read_marker(dir))?;
        if (identity, marker) != (self.attached.identity, self.attached.marker) {
            self.attached = Attached { identity, marker, ..Attached::default() };
            if let Some(watcher) = &mut self.watcher {
                watcher.reset();
            }
        }
        self.attached.names.clear();
        Ok(marker)
    }

    fn set_marker(&mut self, marker: Marker) -> Result<(), DiskError> {
        let dir = self.open_top()?;
        // Writing it again would make an emptied directory look intact.
        if self.attached.marker.is_some() && self.read_marker(&dir)?.is_none() {
            return Err(gone());
        }
        match &self.marker_file {
            Some(file) => marker::write_external(file, marker)?,
            None => marker::write(&dir, marker).map_err(|it| about("write `.rhizome/id`", it))?,
        }
        if self.attached.marker.replace(marker).is_none() {
            self.attached.volume = None;
        }
        Ok(())
    }

    fn load_state(&mut self) -> Result<Box<dyn Read>, DiskError> {
        state::open(&self.state_file)
    }

    fn append_state(&mut self, bytes: &[u8]) -> Result<(), DiskError> {
        state::append(&self.state_file, bytes)
    }

    fn replace_state(&mut self, parts: &mut dyn Iterator<Item = Vec<u8>>) -> Result<(), DiskError> {
        state::replace_with(&self.state_file, parts)
    }

    fn scratch(&mut self) -> Box<dyn Scratch> {
        Box::new(ScratchFile::beside(self.state_file.clone()))
    }

    fn scan(
        &mut self,
        path: Option<&RelPath>,
        visit: &mut dyn FnMut(Scanned) -> ControlFlow<()>,
    ) -> Result<(), DiskError> {
        let root = &self.open()?;
        let rules = match (&self.rules, path) {
            (Some(rules), Some(_)) => Arc::clone(rules),
            _ => self.load_rules(root)?,
        };
        if let (Some(watcher), None) = (&mut self.watcher, path) {
            watcher.restart(Arc::clone(&rules));
        }
        let mut scan = Scan { root, rules: &rules, watcher: self.watcher.as_mut(), visit };
        match path {
            Some(path) => scan.subtree(&mut self.attached.names, path)?,
            None => scan.everything()?,
        }
        self.check_present()
    }

    fn stat(&mut self, path: &RelPath) -> Result<Option<Found>, DiskError> {
        let root = self.open()?;
        let (_, entry) = match self.attached.names.resolve(&root, path) {
            Err(obstacle) if obstacle.is_absence() => return Ok(None),
            other => other?,
        };
        let special = || DiskError::Other("a device, socket or pipe has this name".to_owned());
        root.volume.found(&entry.status).map(Some).ok_or_else(special)
    }

    fn ignores(&mut self, path: &RelPath, kind: Kind) -> bool {
        if self.rules.is_none() {
            // Scans fail while the rules are unreadable, and report why.
            let _ = self.open().and_then(|root| self.load_rules(&root));
        }
        self.rules.as_ref().is_none_or(|rules| rules.covers(path, kind == Kind::Directory))
    }

    fn assume_rules(&mut self, rules: &[u8]) {
        (self.assumed_rules, self.rules) = (rules.to_vec(), None);
    }

    fn read(
        &mut self,
        source: Source<'_>,
        expected: Stamp,
        consume: &mut dyn FnMut(&mut dyn Read),
    ) -> Result<(), DiskError> {
        let root = self.open()?;
        let (dir, entry) = match source {
            Source::Path(path) => {
                let resolved = self.attached.names.resolve(&root, path);
                resolved
                    .map(|(parent, entry)| (parent.dir, entry))
                    .map_err(Obstacle::into_missing)?
            }
            Source::Displaced(id) => {
                let displaced = self.attached.displaced.as_ref().ok_or_else(gone)?;
                displaced.find(&root, id).map_err(raced)?
            }
        };
        read::read(root.volume, &dir, &entry, expected, consume)
    }

    fn stage(
        &mut self,
        id: StageId,
        attributes: Attributes,
        contents: &mut dyn Read,
    ) -> Result<(), DiskError> {
        staging::stage(&self.open()?, id, attributes, contents)?;
        self.attached.unsynced.staged(id);
        self.attached.staged_private.extend(attributes.private.then_some(id));
        Ok(())
    }

    fn place(
        &mut self,
        id: StageId,
        path: &RelPath,
        replaces: Option<Expected>,
    ) -> Result<Found, DiskError> {
        let is_private = self.attached.staged_private.contains(&id);
        self.write(|writer| writer.place(id, path, replaces, is_private))
    }

    fn is_staged(&mut self, id: StageId) -> Result<bool, DiskError> {
        if self.marker_file.is_some() {
            return Ok(false);
        }
        staging::contains(&self.open()?, id).map_err(|error| about("read `.rhizome/tmp`", error))
    }

    fn clear_staged(&mut self) -> Result<(), DiskError> {
        if self.marker_file.is_some() {
            return Ok(());
        }
        self.attached.unsynced.forget_staged();
        self.attached.staged_private.clear();
        staging::clear(&self.open()?).map_err(|error| about("empty `.rhizome/tmp`", error))
    }

    fn remove(&mut self, path: &RelPath, expected: Expected) -> Result<(), DiskError> {
        self.write(|writer| writer.remove(path, expected))
    }

    fn rename(
        &mut self,
        from: &RelPath,
        to: &RelPath,
        expected: Stamp,
    ) -> Result<Found, DiskError> {
        self.write(|writer| writer.rename(from, to, expected))
    }

    fn create_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        self.write(|writer| writer.create_directory(path.as_str()).map(drop))
    }

    fn create_private_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        self.write(|writer| writer.create_private_directory(path))
    }

    fn make_private(&mut self, path: &RelPath) -> bool {
        self.write(|writer| writer.make_private(path)).unwrap_or(false)
    }

    fn set_modified(&mut self, path: &RelPath, expected: Stamp, mtime_ms: i64) -> bool {
        self.write(|writer| writer.set_modified(path, expected, mtime_ms)).unwrap_or(false)
    }

    fn creates_private(&mut self) -> bool {
        if self.attached.creates_private.is_none() {
            let probed = self.write(|writer| staging::creates_private(writer.root).map_err(failed));
            self.attached.creates_private = probed.ok();
        }
        // In doubt, a private mode is the user's choice.
        self.attached.creates_private.unwrap_or(false)
    }

    fn remove_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        self.write(|writer| writer.remove_directory(path))
    }

    fn flush(&mut self) -> Result<(), DiskError> {
        if self.marker_file.is_some() {
            return Ok(());
        }
        self.write(|writer| writer.unsynced.flush(writer.root, writer.names).map_err(failed))
    }

    fn displaced(&mut self) -> Result<Vec<Displaced>, DiskError> {
        if self.marker_file.is_some() {
            return Ok(Vec::new());
        }
        self.write(|writer| writer.displaced.list(writer.root).map_err(failed))
    }

    fn may_hide_writes(&self) -> bool {
        cfg!(windows)
    }

    fn free_bytes(&mut self) -> Option<u64> {
        Some(self.open_top().ok()?.space()?.0)
    }

    fn discard(&mut self, id: DisplacedId) -> Result<(), DiskError> {
        self.write(|writer| writer.displaced.discard(writer.root, id).map_err(failed))
    }
}

impl fmt::Debug for Directory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Directory").field("path", &self.path).finish_non_exhaustive()
    }
}

fn identity(dir: &Dir) -> Result<(u64, u64), DiskError> {
    let status = dir.own_status().map_err(|error| about("open the directory", error))?;
    Ok((status.device, status.inode))
}

fn gone() -> DiskError {
    DiskError::Other("the directory was unmounted, replaced or lost its `.rhizome/id`".to_owned())
}
