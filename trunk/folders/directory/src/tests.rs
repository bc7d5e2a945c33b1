//! Tests on real temporary directories. Mounts and exFAT are tested end to end, in `tests/it`.

mod identity;
mod recovery;
mod scanning;
mod watching;
#[cfg(windows)]
mod windows;
mod writing;

use crate::Directory;
use rhizome_files::{FolderId, Kind, RelPath, VersionId};
use rhizome_folder::{
    Attributes, Disk, DiskError, Expected, Found, Marker, Scanned, Source, StageId, Stamp,
};
use std::fs;
use std::ops::ControlFlow;
use std::path::PathBuf;
use tempfile::TempDir;

const MARKER: Marker = Marker { folder: FolderId([0xab; 16]), counter: 7 };

/// A marked directory, next to its state file and to a directory that it must never touch.
struct Fixture {
    disk: Directory,
    top: PathBuf,
    outside: PathBuf,
    last_stage: u64,
    _temporary: TempDir,
}

impl Fixture {
    fn new() -> Self {
        let temporary = tempfile::tempdir().unwrap();
        let (top, outside) = (temporary.path().join("top"), temporary.path().join("outside"));
        fs::create_dir(&top).unwrap();
        fs::create_dir(&outside).unwrap();
        let mut disk = Directory::new(top.clone(), top.with_file_name("state"));
        disk.set_marker(MARKER).unwrap();
        Self { disk, top, outside, last_stage: 0, _temporary: temporary }
    }

    fn restart(&mut self) {
        self.disk = Directory::new(self.top.clone(), self.top.with_file_name("state"));
        assert_eq!(self.disk.marker(), Ok(Some(MARKER)));
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.top.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.top.join(name)).unwrap()
    }

    /// One sorted line for each result of a scan.
    fn scan(&mut self, below: Option<&str>) -> Vec<String> {
        self.try_scan(below).unwrap()
    }

    fn try_scan(&mut self, below: Option<&str>) -> Result<Vec<String>, DiskError> {
        let mut lines = Vec::new();
        self.disk.scan(below.map(path).as_ref(), &mut |scanned| {
            lines.push(match scanned {
                Scanned::Found(path, found) => format!("{path} {:?}", found.kind),
                Scanned::Skipped(path, reason) => format!("{path} {reason:?}"),
                Scanned::Unnamed(text, reason) => format!("{text} unnamed {reason:?}"),
            });
            ControlFlow::Continue(())
        })?;
        lines.sort();
        Ok(lines)
    }

    fn stamp(&mut self, name: &str) -> Stamp {
        self.disk.stat(&path(name)).unwrap().unwrap().stamp
    }

    fn expected(&mut self, name: &str) -> Expected {
        Expected { stamp: self.stamp(name), version: VersionId([0xcd; 16]), at_ms: 1000 }
    }

    fn read(&mut self, source: Source<'_>, stamp: Stamp) -> Result<String, DiskError> {
        let mut text = String::new();
        self.disk.read(source, stamp, &mut |reader| drop(reader.read_to_string(&mut text)))?;
        Ok(text)
    }

    fn try_stage(
        &mut self,
        kind: Kind,
        executable: bool,
        text: &str,
    ) -> Result<StageId, DiskError> {
        self.last_stage += 1;
        let (id, size) = (StageId(self.last_stage), text.len() as u64);
        let attributes =
            Attributes { kind, size, mtime_ms: 1_700_000_000_123, executable, private: false };
        self.disk.stage(id, attributes, &mut text.as_bytes()).map(|()| id)
    }

    fn stage(&mut self, text: &str) -> StageId {
        self.try_stage(Kind::File, false, text).unwrap()
    }

    fn create(&mut self, name: &str, text: &str) -> Result<Found, DiskError> {
        let id = self.stage(text);
        self.disk.place(id, &path(name), None)
    }

    fn replace(&mut self, name: &str, text: &str) -> Found {
        let (id, expected) = (self.stage(text), self.expected(name));
        self.disk.place(id, &path(name), Some(expected)).unwrap()
    }

    /// The original path and the contents of each displaced file.
    fn displaced(&mut self) -> Vec<String> {
        let files = self.disk.displaced().unwrap().into_iter();
        files
            .map(|file| {
                let text = self.read(Source::Displaced(file.id), file.found.stamp).unwrap();
                format!("{}: {text}", file.path)
            })
            .collect()
    }
}

fn path(text: &str) -> RelPath {
    RelPath::parse(text).unwrap()
}
