//! An in-memory file system, in which a power loss undoes any of the engine's unflushed changes.

use crate::rng::Rng;
use rhizome_files::{Kind, RelPath};
use rhizome_folder::{DiskError, DisplacedId, Expected, Found, Identity, Marker, StageId, Stamp};
use std::collections::BTreeMap;
use std::rc::Rc;

pub type Bytes = Rc<[u8]>;

/// What a file system supports.
#[derive(Clone, Copy, Debug, Default)]
pub struct Format {
    /// Names that differ only in case collide.
    pub folds_case: bool,
    /// As on FAT: timestamps of two seconds, no ctime, executable bit or directory identity.
    pub coarse: bool,
    /// As on Windows: a write may leave the modification time as it was.
    pub hides_writes: bool,
    /// Which copy of the folder this is. Each has other inodes.
    pub volume: u64,
}

impl Format {
    /// A time as this file system stores it.
    pub fn time_ns(self, ms: i64) -> i64 {
        (if self.coarse { ms - ms % 2000 } else { ms }) * 1_000_000
    }
}

/// A file, link or directory.
#[derive(Clone, Debug)]
pub struct Node {
    pub kind: Kind,
    pub contents: Bytes,
    pub executable: bool,
    pub unreadable: bool,
    pub inode: u64,
    pub mtime_ms: i64,
    pub ctime_ms: i64,
}

impl Node {
    pub fn new(kind: Kind, contents: &[u8], inode: u64, now_ms: i64) -> Self {
        let (contents, executable, unreadable) = (contents.into(), false, false);
        Self { kind, contents, executable, unreadable, inode, mtime_ms: now_ms, ctime_ms: now_ms }
    }

    /// Overwrites it in place.
    pub fn write(&mut self, contents: &[u8], now_ms: i64) {
        (self.contents, self.mtime_ms, self.ctime_ms) = (contents.into(), now_ms, now_ms);
    }

    pub fn found(&self, format: Format) -> Found {
        let stamp = Stamp {
            size: self.contents.len() as u64,
            inode: self.inode,
            mtime_ns: format.time_ns(self.mtime_ms),
            ctime_ns: format.time_ns(if format.coarse { self.mtime_ms } else { self.ctime_ms }),
        };
        let executable = (!format.coarse).then_some(self.executable);
        let identity = match self.kind == Kind::Directory && !format.coarse {
            true => Identity { volume: format.volume, inode: self.inode, birth_ns: stamp.mtime_ns },
            false => Identity::UNKNOWN,
        };
        Found { kind: self.kind, stamp, identity, executable, private: None }
    }
}

/// A change that the engine makes.
#[derive(Clone, Debug)]
pub enum Operation {
    Stage(StageId, Node),
    Place(StageId, RelPath, Option<(DisplacedId, Expected)>),
    ClearStaged,
    Remove(RelPath, DisplacedId, Expected),
    Rename(RelPath, RelPath, Stamp),
    CreateDirectory(RelPath),
    RemoveDirectory(RelPath),
    Discard(DisplacedId),
}

/// The synced directory, including `.rhizome`.
#[derive(Clone, Debug, Default)]
pub struct Files {
    pub format: Format,
    pub marker: Option<Marker>,
    pub nodes: BTreeMap<RelPath, Node>,
    pub staged: BTreeMap<StageId, Node>,
    pub displaced: BTreeMap<DisplacedId, (RelPath, Expected, Node)>,
    /// The last inode number of a directory.
    pub directories: u64,
}

impl Files {
    /// `root` and the paths below it.
    pub fn subtree(&self, root: &RelPath) -> Vec<RelPath> {
        self.nodes.keys().filter(|path| path.starts_with(root)).cloned().collect()
    }

    /// The outermost unreadable directory above `path`.
    pub fn unreadable_ancestor(&self, path: &RelPath) -> Option<RelPath> {
        let hides = |node: &Node| node.unreadable && node.kind == Kind::Directory;
        path.ancestors().filter(|ancestor| self.nodes.get(ancestor).is_some_and(hides)).last()
    }

    /// Fails if `path` cannot be looked up.
    pub fn reach(&self, path: &RelPath) -> Result<Option<&Node>, DiskError> {
        match self.unreadable_ancestor(path) {
            Some(_) => Err(DiskError::Other("permission denied".to_owned())),
            None => Ok(self.nodes.get(path)),
        }
    }

    /// Fails unless `path` and its missing ancestors can be created. `moved` is about to leave.
    pub fn admit(&self, path: &RelPath, moved: Option<&RelPath>) -> Result<(), DiskError> {
        if self.reach(path)?.is_some() {
            return Err(DiskError::Changed);
        }
        for part in std::iter::once(path.clone()).chain(path.ancestors()) {
            let collides = |other: &RelPath| {
                other.as_str().eq_ignore_ascii_case(part.as_str())
                    && (Some(other) != moved || part != *path)
            };
            match self.nodes.get(&part) {
                Some(node) if node.kind == Kind::Directory => {}
                Some(_) => return Err(DiskError::Changed),
                None if self.format.folds_case && self.nodes.keys().any(collides) => {
                    return Err(DiskError::Collides);
                }
                None => {}
            }
        }
        Ok(())
    }

    /// Links `node` at `path`, creating missing ancestors.
    pub fn link(&mut self, path: &RelPath, node: Node, now_ms: i64) {
        if let Some(parent) = path.parent().filter(|parent| !self.nodes.contains_key(parent)) {
            self.link(&parent, directory(now_ms), now_ms);
        }
        self.directories += u64::from(node.inode == 0);
        let inode = if node.inode == 0 { self.directories } else { node.inode };
        self.nodes.insert(path.clone(), Node { inode, ctime_ms: now_ms, ..node });
    }

    /// Unlinks the file at `path` if it has the stamp `expected`.
    fn unlink(&mut self, path: &RelPath, expected: Stamp) -> Result<Node, DiskError> {
        let node = self.reach(path)?.ok_or(DiskError::Changed)?;
        if node.kind == Kind::Directory || node.found(self.format).stamp != expected {
            return Err(DiskError::Changed);
        }
        Ok(self.nodes.remove(path).unwrap())
    }

    fn apply(&mut self, operation: &Operation, now_ms: i64) -> Result<(), DiskError> {
        match operation {
            Operation::Stage(id, node) => drop(self.staged.insert(*id, node.clone())),
            Operation::Place(id, path, replaces) => {
                if !self.staged.contains_key(id) {
                    return Err(DiskError::Other("no such staged file".to_owned()));
                }
                match replaces {
                    Some((displaced, expected)) => {
                        self.apply(
                            &Operation::Remove(path.clone(), *displaced, *expected),
                            now_ms,
                        )?;
                    }
                    None => self.admit(path, None)?,
                }
                let node = self.staged.remove(id).unwrap();
                self.link(path, node, now_ms);
            }
            Operation::ClearStaged => self.staged.clear(),
            Operation::Remove(path, id, expected) => {
                let node = Node { ctime_ms: now_ms, ..self.unlink(path, expected.stamp)? };
                self.displaced.insert(*id, (path.clone(), *expected, node));
            }
            Operation::Rename(from, to, expected) => {
                self.admit(to, Some(from))?;
                let node = self.unlink(from, *expected)?;
                self.link(to, node, now_ms);
            }
            Operation::CreateDirectory(path) => {
                if self.reach(path)?.is_none_or(|node| node.kind != Kind::Directory) {
                    self.admit(path, None)?;
                    self.link(path, directory(now_ms), now_ms);
                }
            }
            Operation::RemoveDirectory(path) => match self.reach(path)? {
                Some(node) if node.kind != Kind::Directory => return Err(DiskError::Changed),
                Some(_) if self.subtree(path).len() > 1 => return Err(DiskError::NotEmpty),
                _ => drop(self.nodes.remove(path)),
            },
            Operation::Discard(id) => drop(self.displaced.remove(id)),
        }
        Ok(())
    }
}

/// A directory, which gets its inode when it is linked.
pub fn directory(now_ms: i64) -> Node {
    Node::new(Kind::Directory, b"", 0, now_ms)
}

/// [`Files`] and what is needed to undo their unflushed changes.
#[derive(Debug)]
pub struct Volume {
    files: Files,
    /// The files as of the last flush, if they have changed since.
    durable: Option<Files>,
    unflushed: Vec<(Operation, i64)>,
}

impl Volume {
    pub fn new(files: Files) -> Self {
        Self { files, durable: None, unflushed: Vec::new() }
    }

    pub fn files(&self) -> &Files {
        &self.files
    }

    /// Flushes, and lends the files for a durable change. A user's save is such a change.
    pub fn flush(&mut self) -> &mut Files {
        self.durable = None;
        self.unflushed.clear();
        &mut self.files
    }

    pub fn set_marker(&mut self, marker: Marker) {
        self.files.marker = Some(marker);
        if let Some(durable) = &mut self.durable {
            durable.marker = Some(marker);
        }
    }

    pub fn apply(&mut self, operation: Operation, now_ms: i64) -> Result<(), DiskError> {
        if let Operation::Place(id, path, _) = &operation {
            let mut unflushed = self.unflushed.iter().map(|(other, _)| other);
            let is_unflushed =
                unflushed.any(|it| matches!(it, Operation::Stage(at, _) if at == id));
            assert!(!is_unflushed, "{path} is placed before it is flushed");
        }
        self.durable.get_or_insert_with(|| self.files.clone());
        self.files.apply(&operation, now_ms)?;
        self.unflushed.push((operation, now_ms));
        Ok(())
    }

    /// Undoes a random subset of the unflushed changes, and those that depend on them.
    pub fn lose_power(&mut self, rng: &mut Rng) {
        let Some(durable) = self.durable.take() else { return };
        self.files = durable;
        for (operation, at_ms) in std::mem::take(&mut self.unflushed) {
            if rng.one_in(2) {
                // An error means that it depends on a change that was undone.
                let _ = self.files.apply(&operation, at_ms);
            }
        }
    }
}
