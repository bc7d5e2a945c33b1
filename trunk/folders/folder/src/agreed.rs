//! The agreed tree: for each path, the version that the disk held when it was last in sync.
//!
//! It is stored with the deletion guards and with intents, which name the steps that may have
//! happened since. [`mod@format`] has the encoding.

pub(crate) mod entries;
pub(crate) mod format;

use crate::disk::{Found, StageId, Stamp};
use crate::guard::Guard;
use crate::heads::Summary;
use crate::identity::Identity;
use crate::paged::{PagedMap, path_of};
use entries::Entries;
use format::Header;
use rhizome_files::{FolderId, Kind, RelPath, VersionId};
use std::collections::BTreeSet;
use std::io::{self, Read};

/// How many earlier versions an entry remembers.
pub(crate) const EARLIER_MAX: usize = 8;

/// The file is rewritten once it has this many records more than twice the entries.
const SLACK_RECORDS: usize = 1024;

/// One path of the agreed tree.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Entry {
    pub version: Summary,
    /// Its nearest ancestors that were on this disk, newest first. If the version vanishes, one of
    /// them connects the file to the history that remains.
    pub earlier: Box<[VersionId]>,
    pub stamp: Stamp,
    /// Which directory of the disk has the version.
    pub identity: Identity,
    /// The executable bit on the disk, which is not the version's if it could not be written.
    pub disk_executable: Option<bool>,
    /// The file was so young when it was read that a write may have left its stamp unchanged.
    pub racy: bool,
    /// The path was ignored or not selected since it was last seen, so its absence is no deletion.
    pub detached: bool,
    /// It matched an ended version when the folder joined, so removing it needs a confirmation.
    pub unconfirmed: bool,
}

impl Entry {
    pub fn new(version: Summary, found: Found, racy: bool) -> Self {
        Self {
            version,
            earlier: Box::default(),
            stamp: found.stamp,
            identity: found.identity,
            disk_executable: found.executable,
            racy: racy && !version.is_directory(),
            detached: false,
            unconfirmed: false,
        }
    }

    /// The entry of a file that was found to have a version's contents. It takes the disk's
    /// executable bit, so the file is written again if the version has the other.
    pub fn matched(version: Summary, found: Found, racy: bool) -> Self {
        let on_disk = found.executable.filter(|_| found.kind == Kind::File);
        let executable = on_disk.unwrap_or(version.executable);
        Self::new(Summary { executable, ..version }, found, racy)
    }

    /// Records that the version descends from that of `previous`.
    pub fn after(self, previous: &Self) -> Self {
        let ids = std::iter::once(previous.version.id).chain(previous.earlier.iter().copied());
        Self { earlier: ids.take(EARLIER_MAX).collect(), ..self }
    }

    /// The file as it was last seen.
    pub fn found(&self) -> Found {
        let (kind, executable) = (self.version.kind, self.disk_executable);
        Found { kind, stamp: self.stamp, identity: self.identity, executable, private: None }
    }

    /// Whether it describes `head`. Racing resolutions can give one id either executable bit.
    pub fn has(&self, head: &Summary) -> bool {
        (self.version.id, self.version.executable) == (head.id, head.executable)
    }

    /// Whether `head` is a directory that this one replaced. Restoring a pod can bring it back.
    pub fn has_replaced(&self, head: &Summary) -> bool {
        [self.version.kind, head.kind] == [Kind::Directory; 2]
            && head.file != self.version.file
            && self.earlier.contains(&head.id)
    }

    /// Whether `head` is its version, or belongs to a directory that has been at its path.
    pub fn has_held(&self, head: &Summary) -> bool {
        head.id == self.version.id
            || head.is_directory() && head.file == self.version.file
            || self.has_replaced(head)
    }

    /// Whether a scan shows no change.
    pub fn matches(&self, found: &Found) -> bool {
        Found { private: None, ..*found } == self.found()
            || self.version.is_directory()
                && (found.kind, found.identity) == (Kind::Directory, self.identity)
    }

    /// Like [`Self::matches`], for a file that cannot be read to confirm a change. Its inode and
    /// status change time do not count, because they also change without a write.
    pub fn resembles(&self, found: &Found) -> bool {
        (self.version.kind, self.stamp.size, self.stamp.mtime_ns)
            == (found.kind, found.stamp.size, found.stamp.mtime_ns)
    }

    /// The executable bit of the file's next version: inherited, unless the user changed it.
    pub fn next_executable(&self, found: &Found) -> bool {
        let changed = found.executable.filter(|_| found.executable != self.disk_executable);
        found.kind == Kind::File && changed.unwrap_or(self.version.executable)
    }
}

/// A step that changes the entry of `path`. It is recorded before the step, so that a crash cannot
/// leave the engine unsure of which version the user has seen.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Intent {
    pub path: RelPath,
    pub entry: Entry,
    pub step: Step,
}

/// How to find out whether an [`Intent`] was carried out.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Step {
    /// A commit of the entry's version, which may rename a file.
    Save { from: Option<RelPath> },
    /// A commit that ends the entry's version. The path then has no entry.
    End,
    /// Removing the file or directory from the disk. The path then has no entry.
    Remove,
    /// Placing a staged file.
    Write(StageId),
    /// Creating a directory, possibly as the ancestor of a file.
    Directory,
    /// A rename on the disk.
    Rename { from: RelPath },
}

/// Bytes for the state file.
pub(crate) enum Write<'a> {
    Append(Vec<u8>),
    /// The frames of a snapshot.
    Replace(Box<dyn Iterator<Item = Vec<u8>> + 'a>),
}

/// The agreed tree, and what has changed in it since it was stored.
#[derive(Debug)]
pub(crate) struct Agreed {
    header: Header,
    entries: Entries,
    /// The path of each directory that has a unique identity.
    directories: PagedMap,
    files: u64,
    bytes: u64,
    stored: Option<Stored>,
    unsaved: BTreeSet<RelPath>,
}

/// The state file, if it can be appended to.
#[derive(Debug)]
struct Stored {
    header: Header,
    records: usize,
}

impl Agreed {
    /// The state of a folder that joins.
    pub fn new(folder: FolderId, counter: u64, [map, directories]: [PagedMap; 2]) -> Self {
        let (unjoined, local, incoming, intents) = Default::default();
        let header = Header { folder, counter, joining: true, unjoined, local, incoming, intents };
        let (entries, unsaved) = (Entries::new(map), BTreeSet::new());
        Self { header, entries, directories, files: 0, bytes: 0, stored: None, unsaved }
    }

    /// Reads a state file, except for a last frame that a crash has torn. After damage to an
    /// earlier frame, the frames before it would describe files that have changed since.
    pub fn decode(file: &mut dyn Read, maps: [PagedMap; 2]) -> io::Result<Option<Self>> {
        let mut agreed = Self::new(FolderId([0; 16]), 0, maps);
        let (mut records, mut is_complete) = (0, false);
        let mut rest = loop {
            let bytes = crate::frame::read(file)?;
            let Some(frame) = format::read(&bytes) else { break bytes };
            records += 1 + frame.records.len();
            for (path, entry) in frame.records {
                agreed.replace(&path, entry.as_ref());
            }
            (agreed.header, is_complete) = (frame.header, frame.is_complete);
        };
        file.read_to_end(&mut rest)?;
        if (1..rest.len()).any(|at| format::read(&rest[at..]).is_some()) {
            return Ok(None);
        }
        agreed.stored = rest.is_empty().then(|| Stored { header: agreed.header.clone(), records });
        Ok(is_complete.then_some(agreed))
    }

    /// The bytes that bring the state file up to date, if it is not. The caller must write them,
    /// or else drop this value.
    pub fn take_write(&mut self) -> Option<Write<'_>> {
        let unsaved = std::mem::take(&mut self.unsaved);
        let (write, records) = match &self.stored {
            Some(stored) if unsaved.is_empty() && stored.header == self.header => return None,
            Some(stored) if stored.records < 2 * self.entries.len() + SLACK_RECORDS => {
                let changed = unsaved.iter().map(|path| (path.clone(), self.get(path.as_str())));
                let records = stored.records + 1 + unsaved.len() + self.header.intents.len();
                (Write::Append(format::append(&self.header, changed)), records)
            }
            _ => {
                let frames = format::snapshot(&self.header, &self.entries);
                (Write::Replace(Box::new(frames)), self.entries.len())
            }
        };
        self.stored = Some(Stored { header: self.header.clone(), records });
        Some(write)
    }

    pub fn header(&self) -> &Header {
        &self.header
    }

    pub fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    /// The guard of local or of incoming deletions.
    pub fn guard(&mut self, incoming: bool) -> &mut Guard {
        if incoming { &mut self.header.incoming } else { &mut self.header.local }
    }

    pub fn entries(&self) -> &Entries {
        &self.entries
    }

    pub fn get(&self, path: &str) -> Option<Entry> {
        self.entries.get(path).map(|(_, entry)| entry)
    }

    /// The path whose entry has this identity, if no other directory can have it.
    pub fn directory(&self, identity: Identity) -> Option<RelPath> {
        self.directories.get(&identity.pack(), path_of)
    }

    /// The number of files and links that sync.
    pub fn files(&self) -> u64 {
        self.files
    }

    /// Their total size.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    pub fn insert(&mut self, path: RelPath, entry: Entry) {
        let entry = Some(entry);
        if self.get(path.as_str()) != entry {
            self.replace(&path, entry.as_ref());
            self.unsaved.insert(path);
        }
    }

    pub fn remove(&mut self, path: &RelPath) {
        if self.get(path.as_str()).is_some() {
            self.unsaved.insert(path.clone());
            self.replace(path, None);
        }
    }

    pub fn set_detached(&mut self, path: &RelPath, detached: bool) {
        if let Some(entry) = self.get(path.as_str()) {
            self.insert(path.clone(), Entry { detached, ..entry });
        }
    }

    /// Records that an intent was carried out.
    pub fn fulfil(&mut self, intent: Intent) {
        if matches!(intent.step, Step::End | Step::Remove) {
            return self.remove(&intent.path);
        }
        if let Step::Save { from: Some(from) } | Step::Rename { from } = &intent.step {
            self.remove(from);
        }
        self.insert(intent.path, intent.entry);
    }

    /// Forgets the paths of an intent whose outcome is unknown. Their files are matched by their
    /// contents, as in a join.
    pub fn unjoin(&mut self, intent: Intent) {
        if let Step::Rename { from } = intent.step {
            self.remove(&from);
            self.header.unjoined.insert(from);
        }
        self.remove(&intent.path);
        self.header.unjoined.insert(intent.path);
    }

    fn replace(&mut self, path: &RelPath, entry: Option<&Entry>) {
        let size = |entry: &Entry| {
            (!entry.version.is_directory() && !entry.detached).then_some(entry.stamp.size)
        };
        if let Some(size) = entry.and_then(size) {
            (self.files, self.bytes) = (self.files + 1, self.bytes.wrapping_add(size));
        }
        let old = self.entries.replace(path, entry);
        let unique = |entry: &Entry| Some(entry.identity).filter(|it| it.is_unique());
        if let Some(identity) = old.as_ref().and_then(unique)
            && self.directory(identity).as_ref() == Some(path)
        {
            self.directories.remove(&identity.pack());
        }
        if let Some(identity) = entry.and_then(unique) {
            self.directories.insert(&identity.pack(), path.as_str().as_bytes());
        }
        if let Some(size) = old.as_ref().and_then(size) {
            (self.files, self.bytes) = (self.files - 1, self.bytes.wrapping_sub(size));
        }
    }
}
