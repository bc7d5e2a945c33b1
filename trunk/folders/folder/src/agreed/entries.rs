//! The entries of the agreed tree, in the order of their paths.

use super::Entry;
use crate::disk::Stamp;
use crate::heads::Summary;
use crate::identity::Identity;
use crate::paged::{PagedMap, path_of, take};
use rhizome_files::{RelPath, VersionId};
use std::collections::BTreeMap;

/// The entries. Each has a number until it is removed, so that a set of them needs no paths.
#[derive(Debug)]
pub(crate) struct Entries {
    map: PagedMap,
    next_number: u64,
}

/// Names an entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EntryId(u64);

/// A set of entries, as a sparse bitmap.
#[derive(Debug, Default)]
pub(crate) struct EntrySet(BTreeMap<u64, u64>);

impl Entries {
    pub(super) const fn new(map: PagedMap) -> Self {
        Self { map, next_number: 0 }
    }

    pub fn len(&self) -> usize {
        self.map.len()
    }

    pub fn get(&self, path: &str) -> Option<(EntryId, Entry)> {
        self.map.get(path.as_bytes(), unpack)
    }

    /// The entries at and below `root`, or all of them.
    pub fn within(
        &self,
        root: Option<&RelPath>,
    ) -> impl Iterator<Item = (RelPath, EntryId, Entry)> + use<'_> {
        self.map.within(root, |key, value| {
            let (id, entry) = unpack(value);
            (path_of(key), id, entry)
        })
    }

    /// The entries strictly below `directory`.
    pub fn below(&self, directory: &RelPath) -> impl Iterator<Item = Entry> + use<'_> {
        self.map.below(directory, |_, value| unpack(value).1)
    }

    /// Sets or removes an entry, and returns the previous one.
    pub(super) fn replace(&mut self, path: &RelPath, entry: Option<&Entry>) -> Option<Entry> {
        let (id, old) = self.get(path.as_str()).unzip();
        let key = path.as_str().as_bytes();
        if let Some(entry) = entry {
            self.next_number += u64::from(id.is_none());
            self.map.insert(key, &pack(id.unwrap_or(EntryId(self.next_number)), entry));
        } else {
            self.map.remove(key);
        }
        old
    }
}

impl EntrySet {
    pub fn insert(&mut self, id: EntryId) {
        *self.0.entry(id.0 / 64).or_default() |= 1 << (id.0 % 64);
    }

    pub fn contains(&self, id: EntryId) -> bool {
        self.0.get(&(id.0 / 64)).is_some_and(|bits| bits & (1 << (id.0 % 64)) != 0)
    }
}

fn pack(id: EntryId, entry: &Entry) -> Vec<u8> {
    let Entry { version, earlier, stamp, disk_executable, racy, detached, unconfirmed, .. } = entry;
    let Stamp { size, inode, mtime_ns, ctime_ns } = *stamp;
    let numbers = [id.0, size, inode, mtime_ns.cast_unsigned(), ctime_ns.cast_unsigned()];
    let (has_mode, executable) = (disk_executable.is_some(), *disk_executable == Some(true));
    let mut bytes = version.pack();
    bytes.extend_from_slice(numbers.map(u64::to_le_bytes).as_flattened());
    bytes.extend([has_mode, executable, *racy, *detached, *unconfirmed].map(u8::from));
    if version.is_directory() {
        bytes.extend(entry.identity.pack());
    }
    earlier.iter().for_each(|id| bytes.extend_from_slice(&id.0));
    bytes
}

fn unpack(mut bytes: &[u8]) -> (EntryId, Entry) {
    let version = Summary::unpack(&mut bytes);
    let mut number = || u64::from_le_bytes(take(&mut bytes));
    let (id, size, inode) = (EntryId(number()), number(), number());
    let (mtime_ns, ctime_ns) = (number().cast_signed(), number().cast_signed());
    let [has_mode, executable, racy, detached, unconfirmed] = take(&mut bytes);
    let identity =
        if version.is_directory() { Identity::unpack(&mut bytes) } else { Identity::UNKNOWN };
    let entry = Entry {
        version,
        identity,
        earlier: bytes.as_chunks().0.iter().map(|id| VersionId(*id)).collect(),
        stamp: Stamp { size, inode, mtime_ns, ctime_ns },
        disk_executable: (has_mode != 0).then_some(executable != 0),
        racy: racy != 0,
        detached: detached != 0,
        unconfirmed: unconfirmed != 0,
    };
    (id, entry)
}
