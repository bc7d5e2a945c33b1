//! Displaced files: replaced and removed files in `.rhizome/displaced`.
//!
//! A displaced file's name records the operation that moved it, so the rename itself stores the
//! intent and no crash separates the two. Only the original path, which may be too long for a name,
//! is in a log. [`DisplacedFiles::recover`] undoes operations that a crash interrupted.

use crate::names::{Entry, Names, Obstacle, parent_of};
use crate::platform::Dir;
use crate::root::{DISPLACED, Root, STAGING};
use crate::staging;
use rhizome_files::{RelPath, VersionId};
use rhizome_folder::{Displaced, DisplacedId, Expected, StageId, Stamp};
use std::collections::{BTreeMap, HashMap};
use std::ffi::{OsStr, OsString};
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};

/// The log of original paths.
const PATHS: &str = "paths";

/// The log is rewritten once it has so many more obsolete records than current ones.
const OBSOLETE_RECORDS_MAX: usize = 1000;

/// The displaced files of one folder.
#[derive(Debug, Default)]
pub(crate) struct DisplacedFiles {
    records: BTreeMap<DisplacedId, Record>,
    last_id: u64,
    /// The number of records in the log.
    logged: usize,
}

/// The operation that displaces a file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Intent {
    Remove,
    /// The staged file with this inode takes the displaced name, and is then exchanged.
    Exchange(StageId, u64),
    /// The file moves aside, and then the staged file takes its place.
    MoveAside(StageId),
    /// The file passes through on its way to a name that differs only in case.
    Rename,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Record {
    id: DisplacedId,
    path: RelPath,
    expected: Expected,
    intent: Intent,
}

impl DisplacedFiles {
    /// Loads the records, and undoes interrupted operations.
    pub(crate) fn recover(root: &Root) -> io::Result<Self> {
        let mut files = Self::default();
        if let Some(area) = root.existing_area(DISPLACED)? {
            let paths =
                decode_paths(&area.read_file(PATHS.as_ref(), u64::MAX)?.unwrap_or_default());
            files.logged = paths.len();
            files.last_id = paths.keys().max().map_or(0, |id| id.0);
            for name in area.names()? {
                let Some(record) = name.to_str().and_then(|name| Record::parse(name, &paths))
                else {
                    continue;
                };
                files.last_id = files.last_id.max(record.id.0);
                if !record.undo(root, &area)? {
                    files.records.insert(record.id, record);
                }
            }
        }
        // A killed process may have placed files without a flush, and the engine will rely on them.
        if let Some(area) = root.existing_area(STAGING)? {
            area.sync()?;
        }
        Ok(files)
    }

    /// Chooses a name for the file at `path`, and logs the path. [`Self::keep`] follows the move.
    pub(crate) fn prepare(
        &mut self,
        area: &Dir,
        path: &RelPath,
        expected: Expected,
        intent: Intent,
    ) -> io::Result<Record> {
        self.last_id = self.last_id.wrapping_add(1);
        self.logged += 1;
        let record = Record { id: DisplacedId(self.last_id), path: path.clone(), expected, intent };
        let logged = area.update_file(PATHS.as_ref()).and_then(|mut log| {
            log.seek(SeekFrom::End(0))?;
            log.write_all(record.log_entry().as_bytes())?;
            Ok(log)
        });
        // Only these need the path to be undone. The others must also work on a full disk.
        if matches!(intent, Intent::MoveAside(_) | Intent::Rename) {
            rhizome_system::sync_file(&logged?)?;
            area.sync()?;
        }
        Ok(record)
    }

    pub(crate) fn keep(&mut self, record: Record) {
        self.records.insert(record.id, record);
    }

    pub(crate) fn list(&mut self, root: &Root) -> io::Result<Vec<Displaced>> {
        let Some(area) = root.existing_area(DISPLACED)? else { return Ok(Vec::new()) };
        let mut files = Vec::new();
        for record in self.records.values() {
            let found = area.find(&record.name())?.and_then(|status| root.volume.found(&status));
            if let Some(found) = found.filter(|it| it.kind != rhizome_files::Kind::Directory) {
                let Record { id, path, expected, .. } = record.clone();
                files.push(Displaced { id, path, expected, found });
            }
        }
        Ok(files)
    }

    pub(crate) fn find(&self, root: &Root, id: DisplacedId) -> io::Result<(Dir, Entry)> {
        let name = self.records.get(&id).ok_or(ErrorKind::NotFound)?.name();
        let area = root.area(DISPLACED)?;
        let status = area.status(&name)?;
        Ok((area, Entry { name, status }))
    }

    pub(crate) fn discard(&mut self, root: &Root, id: DisplacedId) -> io::Result<()> {
        let Some(record) = self.records.get(&id) else { return Ok(()) };
        let area = root.area(DISPLACED)?;
        area.check_closed(&record.name())?;
        area.discard_file(&record.name())?;
        self.records.remove(&id);
        if self.records.is_empty() {
            area.discard_file(PATHS.as_ref())?;
            self.logged = 0;
        } else if self.logged > 2 * self.records.len() + OBSOLETE_RECORDS_MAX {
            let log: String = self.records.values().map(Record::log_entry).collect();
            // The longer log remains valid if this fails.
            let _ = area.replace_file(PATHS.as_ref(), log.as_bytes());
            self.logged = self.records.len();
        }
        Ok(())
    }
}

impl Record {
    pub(crate) fn name(&self) -> OsString {
        let Expected { stamp, version, .. } = self.expected;
        let (format, at_ms) = (1 + u8::from(self.expected.is_stranded()), self.expected.time_ms());
        let intent = match self.intent {
            Intent::Remove => "d".to_owned(),
            Intent::Exchange(stage, inode) => format!("x-{:x}-{inode:x}", stage.0),
            Intent::MoveAside(stage) => format!("m-{:x}", stage.0),
            Intent::Rename => "r".to_owned(),
        };
        let (id, size, mtime_ns) = (self.id.0, stamp.size, stamp.mtime_ns.cast_unsigned());
        format!("{format}-{id:x}-{version}-{size:x}-{mtime_ns:x}-{at_ms:x}-{intent}").into()
    }

    fn parse(name: &str, paths: &HashMap<DisplacedId, RelPath>) -> Option<Self> {
        let hex = |text: &str| u64::from_str_radix(text, 16).ok();
        let fields: Vec<_> = name.split('-').collect();
        let [format @ ("1" | "2"), id, version, size, mtime_ns, at_ms, intent @ ..] =
            fields.as_slice()
        else {
            return None;
        };
        let intent = match intent {
            ["d"] => Intent::Remove,
            ["x", stage, inode] => Intent::Exchange(StageId(hex(stage)?), hex(inode)?),
            ["m", stage] => Intent::MoveAside(StageId(hex(stage)?)),
            ["r"] => Intent::Rename,
            _ => return None,
        };
        let (size, mtime_ns) = (hex(size)?, hex(mtime_ns)?.cast_signed());
        let stamp = Stamp { size, mtime_ns, ..Stamp::default() };
        let expected = Expected { stamp, version: version.parse().ok()?, at_ms: hex(at_ms)? };
        let expected = if *format == "2" { expected.stranded() } else { expected };
        let id = DisplacedId(hex(id)?);
        // A power failure can lose the end of the log.
        let lost = || RelPath::parse(&format!("recovered-{}", expected.version.short())).ok();
        let path = paths.get(&id).cloned().or_else(lost)?;
        Some(Self { id, path, expected, intent })
    }

    fn log_entry(&self) -> String {
        format!("\0{:x} {:x} {}", self.id.0, self.path.as_str().len(), self.path)
    }

    /// Undoes the operation if it was interrupted. Returns whether the file has left the area.
    fn undo(&self, root: &Root, area: &Dir) -> io::Result<bool> {
        match self.intent {
            Intent::Exchange(stage, inode) if area.status(&self.name())?.inode == inode => {
                area.rename(&self.name(), &root.area(STAGING)?, &staging::name(stage))?;
                Ok(true)
            }
            Intent::MoveAside(stage) if staging::contains(root, stage)? => {
                self.put_back(root, area)
            }
            Intent::Rename => self.put_back(root, area),
            Intent::Remove | Intent::Exchange(..) | Intent::MoveAside(_) => Ok(false),
        }
    }

    /// The file stays displaced if its directory is gone or its name is taken.
    fn put_back(&self, root: &Root, area: &Dir) -> io::Result<bool> {
        let parent = match Names::default().open(root, parent_of(&self.path)) {
            Ok(parent) => parent,
            Err(Obstacle::Failed(error)) => return Err(error),
            Err(_) => return Ok(false),
        };
        match area.rename_new(&self.name(), &parent.dir, self.path.name().as_ref()) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
            other => other.and_then(|()| parent.dir.sync()).map(|()| true),
        }
    }
}

/// The version that the displaced file with this name held.
pub(crate) fn version_in(name: &OsStr) -> Option<VersionId> {
    Some(Record::parse(name.to_str()?, &HashMap::new())?.expected.version)
}

/// Reads the log, leaving out records that were written in part.
fn decode_paths(log: &[u8]) -> HashMap<DisplacedId, RelPath> {
    let decode = |record: &[u8]| {
        let (id, rest) = str::from_utf8(record).ok()?.split_once(' ')?;
        let (length, path) = rest.split_once(' ')?;
        let path = (usize::from_str_radix(length, 16) == Ok(path.len())).then_some(path)?;
        Some((DisplacedId(u64::from_str_radix(id, 16).ok()?), RelPath::parse(path).ok()?))
    };
    log.split(|byte| *byte == 0).filter_map(decode).collect()
}
