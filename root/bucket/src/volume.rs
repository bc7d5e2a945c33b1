//! A set of files in a bucket with a single writer: a head, a log of changes, and packs.

mod head;
mod packing;
mod repair;
mod state;
mod transfer;

pub use repair::Damage;
pub use state::{VolumeFile, VolumeState};

use crate::envelope::corrupt;
use crate::fencing::Writer;
use crate::manifest::{Extent, Operation, table_of};
use crate::{Bucket, decode, encode, lock, unique_name};
use head::Head;
use packing::Backlog;
use rhizome_records::Version;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How long a request waits for an unreachable bucket. A commit that gives up ends the claim.
const OUTAGE_MAX: Duration = Duration::from_secs(60);

/// A claim gives up if another writer takes this many numbers ahead of it.
const FENCE_ATTEMPTS_MAX: usize = 64;

/// Which tables of block packs a replay loads.
#[derive(Clone, Copy)]
enum Tables {
    All,
    /// Those whose files the entries change.
    Changed,
}

/// Identifies a volume's contents: a claim, and the number of its next entry.
pub(crate) type Position = (String, u64);

/// A volume's head at the time it was read.
pub struct Ownership {
    bucket: Bucket,
    folder: String,
    head: Head,
    version: Version,
}

impl Ownership {
    /// Reads the head of the volume in `folder`.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable or the volume does not exist.
    pub fn read(bucket: &Bucket, folder: &str) -> io::Result<Self> {
        let key = head_key(folder);
        let found = bucket.get(&key)?.ok_or_else(|| corrupt(format!("{key} is missing")))?;
        let (bucket, folder) = (bucket.clone(), folder.to_owned());
        Ok(Self { bucket, folder, head: Head::decode(&found.bytes)?, version: found.version })
    }

    /// The node that claimed the volume last.
    #[must_use]
    pub fn owner(&self) -> Option<&str> {
        self.head.owner.as_deref()
    }

    /// Whether `volume` is the latest claim and can still write.
    #[must_use]
    pub fn is_held_by(&self, volume: &Volume) -> bool {
        self.head.claim == volume.claim && !volume.is_stopped()
    }

    /// Fences the previous owner. `None` if another node interfered: read the head again.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable.
    pub fn claim(self, owner: &str) -> io::Result<Option<Arc<Volume>>> {
        let Self { bucket, folder, mut head, version } = self;
        let last = entries(&bucket, &folder)?.into_keys().next_back();
        let mut writer = Writer::claim(head.base, last);
        let previous = std::mem::replace(&mut head.claim, unique_name());
        head.owner = Some(owner.to_owned());
        for _ in 0..FENCE_ATTEMPTS_MAX {
            let written = match writer {
                Writer::Fencing(number) => bucket.put_if(&log_key(&folder, number), None, &[])?,
                Writer::Publishing(_) => {
                    bucket.put_if(&head_key(&folder), Some(&version), &encode(&head))?
                }
                Writer::Owning(_) | Writer::Stopped => break,
            };
            writer = writer.after(written.is_some());
        }
        let Writer::Owning(next) = writer else { return Ok(None) };
        let backlog = Mutex::new(Backlog::of(&head, next));
        Ok(Some(Arc::new(Volume {
            bucket: bucket.retrying(OUTAGE_MAX),
            folder,
            claim: head.claim,
            previous,
            fence: next - 1,
            writer: Mutex::new(writer),
            is_stopped: AtomicBool::new(false),
            backlog,
            has_swept: AtomicBool::new(false),
            refused_bytes: AtomicU64::new(0),
            packing: Mutex::default(),
        })))
    }

    /// Gives this copy of the head all files, as they are after the entries below `end`.
    fn replay(&mut self, end: u64) -> io::Result<Vec<String>> {
        self.replay_with(end, Tables::All)
    }

    /// Applies the entries below `end` to this copy of the head. Returns the loaded tables, and
    /// every pack that they, the head or an entry referred to.
    fn replay_with(&mut self, end: u64, tables: Tables) -> io::Result<Vec<String>> {
        let numbers = self.head.base..end;
        let keys: Vec<_> = numbers.map(|number| log_key(&self.folder, number)).collect();
        let mut entries: Vec<Vec<Operation>> = Vec::new();
        self.bucket.get_each(&keys, &mut |_, entry| {
            let entry = entry?;
            entries.push(if entry.is_empty() { Vec::new() } else { decode(&entry)? });
            Ok(())
        })?;
        let files = entries.iter().flatten().flat_map(Operation::files);
        let changed: BTreeSet<String> = files.filter_map(|file| table_of(file)).collect();
        let is_wanted = |table: &String| matches!(tables, Tables::All) || changed.contains(table);
        let mut packs = self.head.load_tables(&self.bucket, &self.folder, &is_wanted)?;
        packs.extend(self.head.files.packs().cloned());
        for (key, operations) in keys.iter().zip(entries) {
            for operation in operations {
                if let Operation::Append(_, extent) = &operation {
                    packs.extend(extent.pack().cloned());
                }
                let applied = self.head.files.apply(operation);
                applied.ok_or_else(|| corrupt(format!("{key} changes a missing file")))?;
            }
        }
        self.head.base = end;
        Ok(packs)
    }
}

/// A claimed volume. Writes fail once another node has claimed it.
pub struct Volume {
    bucket: Bucket,
    folder: String,
    claim: String,
    /// The claim that this one replaced.
    previous: String,
    fence: u64,
    /// Held during a commit.
    writer: Mutex<Writer>,
    is_stopped: AtomicBool,
    backlog: Mutex<Backlog>,
    /// Whether the objects that earlier claims left behind were deleted.
    has_swept: AtomicBool,
    /// The size of the journal, if its last download did not succeed.
    refused_bytes: AtomicU64,
    /// Held while objects are deleted or downloaded.
    packing: Mutex<()>,
}

impl Volume {
    /// Creates an empty volume in `folder`, unless there is one. Its `owner` must still claim it.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable.
    pub fn create(bucket: &Bucket, folder: &str, owner: Option<&str>) -> io::Result<()> {
        bucket.put_if(&head_key(folder), None, &encode(&Head::owned_by(owner))).map(drop)
    }

    /// Whether this claim has ended. Only a new claim can write then.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::SeqCst)
    }

    /// Ends this claim.
    pub fn stop(&self) {
        self.is_stopped.store(true, Ordering::SeqCst);
    }

    pub(crate) fn position(&self) -> io::Result<Position> {
        Ok((self.claim.clone(), self.next(*lock(&self.writer))?))
    }

    /// Whether the files are the same as they were at `position`.
    pub(crate) fn is_unchanged_since(&self, position: &Position) -> bool {
        let is_before_claim = position.0 == self.previous && position.1 == self.fence;
        self.position()
            .is_ok_and(|now| now == *position || is_before_claim && now.1 == self.fence + 1)
    }

    /// Makes `operations` durable, atomically. Any failure ends the claim, because the entry may
    /// still appear.
    pub(crate) fn commit(self: &Arc<Self>, operations: &[Operation]) -> io::Result<()> {
        let (entry, mut writer) = (encode(&operations), lock(&self.writer));
        let written = self.bucket.put_if(&log_key(&self.folder, self.next(*writer)?), None, &entry);
        *writer = writer.after(matches!(written, Ok(Some(_))));
        if *writer == Writer::Stopped {
            self.stop();
            return Err(written.err().unwrap_or_else(fenced));
        }
        drop(writer);
        self.pack_if_due(operations, entry.len());
        Ok(())
    }

    /// Uploads a pack, which counts once an entry or the head refers to it.
    pub(crate) fn upload(&self, bytes: &[u8]) -> io::Result<Extent> {
        self.put_pack(bytes).map(|name| Extent::Pack(name, bytes.len() as u64))
    }

    fn put_pack(&self, bytes: &[u8]) -> io::Result<String> {
        let name = self.new_pack_name();
        self.bucket.put(&self.pack_key(&name), bytes).map(|()| name)
    }

    pub(crate) fn new_pack_name(&self) -> String {
        format!("{}-{}", self.fence, unique_name())
    }

    pub(crate) const fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    /// Reads the head. Fails, and ends this claim, if another node has claimed the volume.
    pub(crate) fn confirm_claim(&self) -> io::Result<Ownership> {
        let current = Ownership::read(&self.bucket, &self.folder)?;
        if !current.is_held_by(self) {
            self.stop();
            return Err(fenced());
        }
        Ok(current)
    }

    /// The head with all committed entries applied, and every pack that either referred to.
    fn replay(&self, tables: Tables) -> io::Result<(Ownership, Vec<String>)> {
        let mut current = self.confirm_claim()?;
        let packs = current.replay_with(self.position()?.1, tables)?;
        Ok((current, packs))
    }

    fn next(&self, writer: Writer) -> io::Result<u64> {
        match writer {
            Writer::Owning(next) if !self.is_stopped() => Ok(next),
            _ => Err(fenced()),
        }
    }

    pub(crate) fn pack_key(&self, name: &str) -> String {
        pack_key(&self.folder, name)
    }
}

pub(crate) fn fenced() -> io::Error {
    io::Error::other("this node no longer owns the volume")
}

/// Whether each stored log entry is a fence, by number.
fn entries(bucket: &Bucket, folder: &str) -> io::Result<BTreeMap<u64, bool>> {
    let listed = bucket.list(&format!("{folder}/log"))?;
    Ok(listed.iter().filter_map(|entry| Some((entry.name.parse().ok()?, entry.is_empty))).collect())
}

fn pack_key(folder: &str, name: &str) -> String {
    format!("{folder}/packs/{name}")
}

fn head_key(folder: &str) -> String {
    format!("{folder}/head")
}

fn log_key(folder: &str, number: u64) -> String {
    format!("{folder}/log/{number:020}")
}
