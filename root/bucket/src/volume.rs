//! A set of files in a bucket with a single writer: a head, a log of changes, and packs.

mod packing;
mod repair;
mod state;
mod transfer;

pub use repair::Damage;
pub use state::{VolumeFile, VolumeState};

use crate::envelope::corrupt;
use crate::fencing::Writer;
use crate::manifest::{Extent, Manifest, Operation};
use crate::{Bucket, decode, encode, lock, unique_name};
use packing::Backlog;
use rhizome_records::Version;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How long a commit waits for an unreachable bucket. Giving up invalidates the cache.
const OUTAGE_MAX: Duration = Duration::from_secs(60);

/// A claim gives up if another writer takes this many numbers ahead of it.
const FENCE_ATTEMPTS_MAX: usize = 64;

#[derive(Default, Deserialize, Serialize)]
struct Head {
    owner: Option<String>,
    /// Unique for each claim.
    claim: String,
    /// The first log entry that `files` does not include.
    base: u64,
    files: Manifest,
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
        Ok(Self { bucket, folder, head: decode(&found.bytes)?, version: found.version })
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
        Ok(Some(Arc::new(Volume {
            bucket: bucket.retrying(OUTAGE_MAX),
            folder,
            claim: head.claim,
            previous,
            fence: next - 1,
            writer: Mutex::new(writer),
            is_stopped: AtomicBool::new(false),
            backlog: Mutex::new(Backlog::of(next - head.base)),
            packing: Mutex::default(),
        })))
    }

    /// Applies the entries below `end` to this copy of the head. Returns every pack that the head
    /// or an entry referred to.
    fn replay(&mut self, end: u64) -> io::Result<Vec<String>> {
        let head = &mut self.head;
        let mut packs: Vec<String> = head.files.packs().cloned().collect();
        let keys: Vec<_> = (head.base..end).map(|number| log_key(&self.folder, number)).collect();
        self.bucket.get_each(&keys, &mut |at, entry| {
            let entry = entry?;
            let operations = if entry.is_empty() { Vec::new() } else { decode(&entry)? };
            for operation in operations {
                if let Operation::Append(_, extent) = &operation {
                    packs.extend(extent.pack().cloned());
                }
                let applied = head.files.apply(operation);
                applied.ok_or_else(|| corrupt(format!("{} changes a missing file", keys[at])))?;
            }
            Ok(())
        })?;
        head.base = end;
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
        let head = Head { owner: owner.map(str::to_owned), ..Head::default() };
        bucket.put_if(&head_key(folder), None, &encode(&head)).map(drop)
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
        let name = format!("{}-{}", self.fence, unique_name());
        self.bucket.put(&self.pack_key(&name), bytes)?;
        Ok(Extent::Pack(name, bytes.len() as u64))
    }

    /// The head with all committed entries applied, and every pack that either referred to.
    fn replay(&self) -> io::Result<(Ownership, Vec<String>)> {
        let mut current = Ownership::read(&self.bucket, &self.folder)?;
        if !current.is_held_by(self) {
            self.stop();
        }
        let packs = current.replay(self.position()?.1)?;
        Ok((current, packs))
    }

    fn next(&self, writer: Writer) -> io::Result<u64> {
        match writer {
            Writer::Owning(next) if !self.is_stopped() => Ok(next),
            _ => Err(fenced()),
        }
    }

    fn pack_key(&self, name: &str) -> String {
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
