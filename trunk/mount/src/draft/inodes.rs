//! Maps inode numbers to paths. A number follows its file through renames and is never reused.

use fuser::{Errno, INodeNo};
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

/// A folder's number and a name in it.
type Entry = (u64, OsString);

pub(super) struct Inodes {
    root: PathBuf,
    last: u64,
    entries: BTreeMap<u64, Entry>,
    numbers: BTreeMap<Entry, u64>,
}

impl Inodes {
    pub(super) fn new(root: &Path) -> Self {
        let (entries, numbers) = Default::default();
        Self { root: root.to_owned(), last: INodeNo::ROOT.0, entries, numbers }
    }

    pub(super) fn path(&self, INodeNo(mut number): INodeNo) -> Result<PathBuf, Errno> {
        let mut names = Vec::new();
        while number != INodeNo::ROOT.0 {
            // With this error, the kernel looks the name up again.
            let (parent, name) = self.entries.get(&number).ok_or(Errno::ESTALE)?;
            names.push(name);
            number = *parent;
        }
        let mut path = self.root.clone();
        path.extend(names.into_iter().rev());
        Ok(path)
    }

    pub(super) fn number(&mut self, parent: INodeNo, name: &OsStr) -> INodeNo {
        INodeNo(*self.numbers.entry((parent.0, name.to_owned())).or_insert_with_key(|entry| {
            self.last += 1;
            self.entries.insert(self.last, entry.clone());
            self.last
        }))
    }

    pub(super) fn remove(&mut self, parent: INodeNo, name: &OsStr) -> Option<u64> {
        let number = self.numbers.remove(&(parent.0, name.to_owned()))?;
        self.entries.remove(&number);
        Some(number)
    }

    pub(super) fn rename(&mut self, from: (INodeNo, &OsStr), (parent, name): (INodeNo, &OsStr)) {
        let moved = self.remove(from.0, from.1);
        self.remove(parent, name);
        if let Some(number) = moved {
            self.entries.insert(number, (parent.0, name.to_owned()));
            self.numbers.insert((parent.0, name.to_owned()), number);
        }
    }
}
