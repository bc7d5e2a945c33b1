//! The state file: a sequence of checksummed frames. See `docs/format/folder-state.md`.

use super::entries::Entries;
use super::{Entry, Intent, Step};
use crate::disk::{StageId, Stamp};
use crate::guard::Guard;
use crate::heads::Summary;
use crate::identity::Identity;
use crate::tree::ancestors;
use rhizome_block::Version;
use rhizome_files::{Digest, FileId, FolderId, Kind, RelPath, VersionId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteArray;
use std::collections::BTreeSet;

/// The entries per frame of a snapshot, which bounds the memory for decoding one.
const SNAPSHOT_FRAME_ENTRIES: usize = 1024;

const RACY: u8 = 1;
const DETACHED: u8 = 2;
const UNCONFIRMED: u8 = 4;
const EXECUTABLE: u8 = 8;

rhizome_block::kind! { FolderState = "folder-state" }

/// Everything but the entries. Each frame repeats it, and the last frame's is in force.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Header {
    pub folder: FolderId,
    /// The marker's counter.
    pub counter: u64,
    /// Whether files without an entry are still matched against ended versions.
    pub joining: bool,
    /// The subtrees for which that is still so, because the join could not see them.
    pub unjoined: BTreeSet<RelPath>,
    pub local: Guard,
    pub incoming: Guard,
    pub intents: Vec<Intent>,
}

impl Header {
    pub fn is_unjoined(&self, path: &RelPath) -> bool {
        ancestors(path).chain([path.as_str()]).any(|at| self.unjoined.contains(at))
    }
}

/// A decoded frame.
pub(super) struct Frame {
    pub header: Header,
    /// New entries, and paths that lost theirs.
    pub records: Vec<(RelPath, Option<Entry>)>,
    /// False for all but the last frame of a snapshot.
    pub is_complete: bool,
}

#[derive(Deserialize, Serialize)]
struct WireFrame<const V: u8, E> {
    k: FolderState,
    v: Version<V>,
    folder: ByteArray<16>,
    counter: u64,
    joining: bool,
    unjoined: BTreeSet<RelPath>,
    complete: bool,
    local: Guard,
    incoming: Guard,
    records: Vec<(RelPath, Option<E>)>,
    intents: Vec<(RelPath, E, WireStep)>,
}

/// An entry of version 2: that of version 1, and the identity of a directory.
#[derive(Deserialize, Serialize)]
struct IdentifiedEntry(WireEntry, Option<(u64, u64, i64)>);

/// Version, file, kind, hash, flags, executable bit on the disk, stamp, earlier versions.
#[derive(Deserialize, Serialize)]
struct WireEntry(
    ByteArray<16>,
    ByteArray<16>,
    Kind,
    ByteArray<32>,
    u8,
    Option<bool>,
    (u64, u64, i64, i64),
    Vec<ByteArray<16>>,
);

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
enum WireStep {
    Save(Option<RelPath>),
    End,
    Remove,
    Write(u64),
    Directory,
    Rename(RelPath),
}

/// Encodes a whole state file, one frame at a time.
pub(super) fn snapshot(header: &Header, entries: &Entries) -> impl Iterator<Item = Vec<u8>> {
    let mut records = entries.within(None).map(|(path, _, entry)| (path, Some(entry)));
    let frames = entries.len().div_ceil(SNAPSHOT_FRAME_ENTRIES).max(1);
    (1..=frames)
        .map(move |at| write(header, records.by_ref().take(SNAPSHOT_FRAME_ENTRIES), at == frames))
}

/// Encodes one frame of changes.
pub(super) fn append(
    header: &Header,
    records: impl Iterator<Item = (RelPath, Option<Entry>)>,
) -> Vec<u8> {
    write(header, records, true)
}

/// Decodes the first frame, unless it is damaged or unknown.
pub(super) fn read(bytes: &[u8]) -> Option<Frame> {
    let (body, _) = crate::frame::split(bytes)?;
    read_as::<2, IdentifiedEntry>(body).or_else(|| read_as::<1, WireEntry>(body))
}

fn read_as<const V: u8, E: DeserializeOwned + Into<Entry>>(body: &[u8]) -> Option<Frame> {
    let frame: WireFrame<V, E> = rhizome_block::decode_own(body).ok()?;
    let intent = |(path, entry, step): (_, E, _)| {
        let step = match step {
            WireStep::Save(from) => Step::Save { from },
            WireStep::Write(id) => Step::Write(StageId(id)),
            WireStep::End => Step::End,
            WireStep::Remove => Step::Remove,
            WireStep::Directory => Step::Directory,
            WireStep::Rename(from) => Step::Rename { from },
        };
        Intent { path, entry: entry.into(), step }
    };
    let WireFrame { counter, joining, unjoined, local, incoming, .. } = frame;
    let folder = FolderId(*frame.folder);
    let intents = frame.intents.into_iter().map(intent).collect();
    let records = frame.records.into_iter().map(|(path, entry)| (path, entry.map(E::into)));
    let header = Header { folder, counter, joining, unjoined, local, incoming, intents };
    Some(Frame { header, records: records.collect(), is_complete: frame.complete })
}

fn write(
    header: &Header,
    records: impl Iterator<Item = (RelPath, Option<Entry>)>,
    complete: bool,
) -> Vec<u8> {
    let intent = |intent: &Intent| {
        let step = match intent.step.clone() {
            Step::Save { from } => WireStep::Save(from),
            Step::Write(id) => WireStep::Write(id.0),
            Step::End => WireStep::End,
            Step::Remove => WireStep::Remove,
            Step::Directory => WireStep::Directory,
            Step::Rename { from } => WireStep::Rename(from),
        };
        (intent.path.clone(), IdentifiedEntry::from(&intent.entry), step)
    };
    let frame = WireFrame::<2, IdentifiedEntry> {
        k: FolderState,
        v: Version,
        folder: header.folder.0.into(),
        counter: header.counter,
        joining: header.joining,
        unjoined: header.unjoined.clone(),
        complete,
        local: header.local.clone(),
        incoming: header.incoming.clone(),
        records: records.map(|(path, entry)| (path, entry.as_ref().map(Into::into))).collect(),
        intents: header.intents.iter().filter(|_| complete).map(intent).collect(),
    };
    let body = rhizome_block::encode(&frame).expect("a frame has only strings, bytes and integers");
    let mut bytes = Vec::new();
    crate::frame::append(&mut bytes, &body);
    bytes
}

impl From<&Entry> for IdentifiedEntry {
    fn from(entry: &Entry) -> Self {
        let Identity { volume, inode, birth_ns } = entry.identity;
        let is_known = entry.identity != Identity::UNKNOWN;
        Self(entry.into(), is_known.then_some((volume, inode, birth_ns)))
    }
}

impl From<IdentifiedEntry> for Entry {
    fn from(IdentifiedEntry(entry, identity): IdentifiedEntry) -> Self {
        let (volume, inode, birth_ns) = identity.unwrap_or_default();
        Self { identity: Identity { volume, inode, birth_ns }, ..entry.into() }
    }
}

impl From<&Entry> for WireEntry {
    fn from(entry: &Entry) -> Self {
        let Entry { version, stamp, .. } = entry;
        let flags = (u8::from(entry.racy) * RACY)
            | (u8::from(entry.detached) * DETACHED)
            | (u8::from(entry.unconfirmed) * UNCONFIRMED)
            | (u8::from(version.executable) * EXECUTABLE);
        Self(
            version.id.0.into(),
            version.file.0.into(),
            version.kind,
            version.sha256.0.into(),
            flags,
            entry.disk_executable,
            (stamp.size, stamp.inode, stamp.mtime_ns, stamp.ctime_ns),
            entry.earlier.iter().map(|id| id.0.into()).collect(),
        )
    }
}

impl From<WireEntry> for Entry {
    fn from(wire: WireEntry) -> Self {
        let WireEntry(id, file, kind, sha256, flags, disk_executable, stamp, earlier) = wire;
        let (id, file, sha256) = (VersionId(*id), FileId(*file), Digest(*sha256));
        let (size, inode, mtime_ns, ctime_ns) = stamp;
        Self {
            version: Summary { id, file, kind, sha256, executable: flags & EXECUTABLE != 0 },
            earlier: earlier.into_iter().map(|id| VersionId(*id)).collect(),
            stamp: Stamp { size, inode, mtime_ns, ctime_ns },
            identity: Identity::UNKNOWN,
            disk_executable,
            racy: flags & RACY != 0,
            detached: flags & DETACHED != 0,
            unconfirmed: flags & UNCONFIRMED != 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agreed::{Agreed, Write};
    use crate::disk::Found;
    use crate::paged::tests::{Memory, tiny};

    fn maps() -> [crate::paged::PagedMap; 2] {
        [(); 2].map(|()| tiny(&Memory::default()))
    }

    fn empty() -> Agreed {
        Agreed::new(FolderId([7; 16]), 40, maps())
    }

    fn decode(mut file: &[u8]) -> Option<Agreed> {
        Agreed::decode(&mut file, maps()).unwrap()
    }

    fn path(text: &str) -> RelPath {
        RelPath::parse(text).unwrap()
    }

    fn entry(number: u8) -> Entry {
        let (id, file, sha256) = (VersionId([number; 16]), FileId([9; 16]), Digest::of(&[number]));
        let version = Summary { id, file, kind: Kind::File, sha256, executable: true };
        let stamp = Stamp { size: 5, inode: u64::MAX, mtime_ns: -1, ctime_ns: 1 << 60 };
        let (kind, identity) = (Kind::File, Identity::UNKNOWN);
        Entry::new(version, Found { kind, stamp, identity, executable: None, private: None }, true)
    }

    fn store(agreed: &mut Agreed, file: &mut Vec<u8>) {
        match agreed.take_write().unwrap() {
            Write::Append(bytes) => file.extend(bytes),
            Write::Replace(frames) => *file = frames.flatten().collect(),
        }
    }

    /// A state, its file, and the length of the file's first frame.
    fn sample() -> (Agreed, Vec<u8>, usize) {
        let (mut agreed, mut file) = (empty(), Vec::new());
        agreed.insert(path("a"), entry(1));
        agreed.insert(path("b/é"), Entry { detached: true, unconfirmed: true, ..entry(2) });
        store(&mut agreed, &mut file);
        let first = file.len();
        agreed.remove(&path("a"));
        agreed.insert(path("c"), entry(3).after(&entry(1)));
        agreed.guard(false).count(1000, 3);
        let steps = [
            Step::Save { from: None },
            Step::End,
            Step::Remove,
            Step::Write(StageId(8)),
            Step::Directory,
            Step::Rename { from: path("c") },
        ];
        let intents = steps.map(|step| Intent { path: path("d"), entry: entry(4), step });
        agreed.header_mut().intents = intents.into();
        agreed.header_mut().counter = 41;
        agreed.header_mut().unjoined.insert(path("e"));
        store(&mut agreed, &mut file);
        (agreed, file, first)
    }

    #[test]
    fn version_one_reads_as_it_was_written() {
        let (agreed, ..) = sample();
        let mut file = rhizome_fixture::read("folder-state-v1.bin", || unreachable!());
        let mut read = decode(&file).unwrap();
        assert_eq!(read.header(), agreed.header());
        let entries = read.entries().within(None).map(|(path, _, entry)| (path, entry));
        let detached = Entry { detached: true, unconfirmed: true, ..entry(2) };
        assert!(entries.eq([(path("b/é"), detached), (path("c"), entry(3).after(&entry(1)))]));
        assert_eq!((read.files(), read.bytes()), (1, 5));
        assert!(read.take_write().is_none());

        read.insert(path("f"), directory());
        store(&mut read, &mut file);
        assert_eq!(decode(&file).unwrap().entries().len(), 3);
    }

    fn directory() -> Entry {
        let version = Summary { kind: Kind::Directory, ..entry(5).version };
        let identity = Identity { volume: u64::MAX, inode: 2, birth_ns: 1 << 60 };
        Entry { version, identity, ..entry(5) }
    }

    #[test]
    fn version_two_reads_as_it_was_written() {
        let (mut agreed, mut file, _) = sample();
        agreed.insert(path("f"), directory());
        store(&mut agreed, &mut file);
        let read = decode(&rhizome_fixture::check("folder-state-v2.bin", &file)).unwrap();
        assert_eq!(read.header(), agreed.header());
        assert_eq!((read.get("c"), read.get("f")), (agreed.get("c"), Some(directory())));
        assert_eq!(read.directory(directory().identity), Some(path("f")));
    }

    #[test]
    fn damage_anywhere_leaves_an_earlier_state_or_none() {
        let (_, file, first) = sample();
        for at in 0..file.len() {
            let mut flipped = file.clone();
            flipped[at] ^= 0x80;
            for damaged in [&flipped[..], &file[..at]] {
                let counter = decode(damaged).map(|agreed| agreed.header().counter);
                assert_eq!(counter, (at >= first).then_some(40), "byte {at}");
            }
        }
        let mut torn = decode(&file[..first + 1]).unwrap();
        assert!(matches!(torn.take_write(), Some(Write::Replace(_))));
    }

    #[test]
    fn part_of_a_snapshot_is_no_state_and_one_change_appends_little() {
        let (mut agreed, mut file) = (empty(), Vec::new());
        (0..1500).for_each(|number| agreed.insert(path(&number.to_string()), entry(1)));
        store(&mut agreed, &mut file);
        assert_eq!(decode(&file).unwrap().files(), 1500);
        assert!(decode(&file[..file.len() - 1]).is_none());
        agreed.insert(path("7"), entry(2));
        assert!(matches!(agreed.take_write(), Some(Write::Append(bytes)) if bytes.len() < 400));
    }
}
