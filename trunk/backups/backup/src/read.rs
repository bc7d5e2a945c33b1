//! Reads a backup of any version, skipping damage and using any intact copy of each block.

use super::dag::{Contents, damaged};
use super::{AGAIN, AGAIN_SECTION_BYTES};
use rhizome_api::{ApiError, Problem};
use rhizome_block::car::{self, Section};
use rhizome_block::prolly::{Found, Reader, Root};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid, Codec, peek_kind};
use rhizome_engine::{Checkpoint, DOCUMENTS_MAX, supply};
use rhizome_home::regular_file;
use rhizome_log::Run;
use rhizome_node::snapshot;
use rhizome_replica::{Manifest, PinPurpose, ReplicaKeys};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;

/// Why a part of a backup cannot be looked through.
type Fault = Box<dyn std::error::Error + Send + Sync>;

/// Bytes that a disk refuses at once.
const PAGE_BYTES: usize = 4096;

/// So many damaged places are stepped over in each half, and so many blocks hashed to find where
/// the next section begins: a file may be made to take long.
const FAULTS_MAX: usize = 200;
const TRIED_MAX: usize = 16;

/// What was seen between two places.
#[derive(Default)]
struct ChainPosition {
    /// The names of all blocks that are no raw bytes, in their order.
    named: Vec<Cid>,
    /// The first damage there, and how many were named before it.
    fault: Option<(usize, Fault)>,
}

impl ChainPosition {
    /// The names up to the last one, if nothing can be missing between them.
    fn up_to(&self, last: &Cid) -> Option<&[Cid]> {
        let end = self.named.iter().position(|cid| cid == last)? + 1;
        self.is_whole(end).then(|| &self.named[..end])
    }

    fn is_whole(&self, names: usize) -> bool {
        self.fault.as_ref().is_none_or(|(before, _)| *before >= names)
    }

    /// Whether everything was there once before the first damage: it began again.
    fn began_again(&self) -> bool {
        let again = self.named.iter().skip(1).position(|cid| Some(cid) == self.named.first());
        again.is_some_and(|at| self.is_whole(at + 2))
    }
}

/// The block that stands for the blocks of a file set in a download that left them at the pin.
#[must_use]
pub fn left_marker(manifest: Cid) -> Block {
    Block::raw([&b"rhizome/left-at-pin/v1"[..], &manifest.to_bytes()].concat())
}

/// The block that ends a download which omits nothing but overwritten versions that no pod stored.
#[must_use]
pub fn whole_marker() -> Block {
    Block::raw(b"rhizome/whole-at-pin/v1".to_vec())
}

/// A backup that is read.
pub struct Backup {
    file: File,
    len: u64,
    /// Where the blocks lie, and their sizes: mostly in two places.
    places: BTreeMap<Cid, Vec<(u64, usize)>>,
    /// Records and manifests, in their order.
    pub records: Vec<Block>,
    /// The events after the checkpoint.
    pub unconfirmed: Vec<Run>,
    /// Whether something was missing or damaged, as far as it was read.
    pub is_damaged: bool,
    /// Number of unreadable records and runs. Only an `incomplete` backup opens without them.
    pub(crate) records_missing: u64,
}

impl Backup {
    /// Indexes a file and reads its records. A truncated file that may lack attachments is refused
    /// unless it may be `incomplete`: there may be a better copy.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable, has a newer format, or has no intact copy of a record.
    pub fn open(path: &Path, incomplete: bool) -> Result<Self, ApiError> {
        let open = regular_file::open(&path.to_string_lossy());
        let open = open.and_then(|file| Ok((file.metadata()?.len(), file)));
        let (len, file) = open.map_err(|error| {
            let message = format!("cannot read {}", path.display());
            ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error)
        })?;
        let (places, records, unconfirmed) = Default::default();
        let mut backup =
            Self { file, len, places, records, unconfirmed, is_damaged: false, records_missing: 0 };
        match backup.load(incomplete) {
            Err(error) if error.id == Problem::DAMAGED.id => {
                let message = format!("{} is damaged or is not a backup", path.display());
                let causes = [vec![error.message], error.causes].concat();
                Err(ApiError { message, causes, ..error })
            }
            loaded => loaded.map(|()| backup),
        }
    }

    fn load(&mut self, incomplete: bool) -> Result<(), ApiError> {
        let header = car::read_header(&self.read(0, car::HEADER_BYTES_MAX));
        let again = self.again();
        self.is_damaged = header.is_err();
        let (roots, start) = match header {
            // Neither end is that of a backup: looking through all of it would take long.
            Err(error) if again.is_none() => {
                return Err(ApiError::from_error(Problem::DAMAGED, &error));
            }
            // Where the header is damaged, the first section is looked for as any other.
            header => header.unwrap_or_default(),
        };
        let is_end_accepted = incomplete || again.is_some();
        // The trailer's offset is meaningless if blocks were reordered, so only damage uses it.
        if self.look(start as u64, self.len).fault.is_some() {
            self.is_damaged = true;
            if let Some(again) = again {
                self.look(again, self.len);
            }
        }
        if let Some(root) = self.find_root(roots.first()) {
            let is_complete = self.load_dag(root, incomplete)?;
            self.is_damaged |= !is_complete;
            return if is_complete || is_end_accepted { Ok(()) } else { Err(truncated()) };
        }
        // Version 1 has no root block, and depends on the order of sections.
        self.places.clear();
        self.is_damaged |= again.is_none();
        let first = self.look(start as u64, again.unwrap_or(self.len));
        if !is_end_accepted && !first.began_again() {
            return Err(truncated());
        }
        let second = again.map(|again| self.look(again, self.len)).unwrap_or_default();
        self.records = self.take(roots.first(), &first, &second)?;
        Ok(())
    }

    /// The root block of version 2 or later. It is searched for if the header is damaged.
    fn find_root(&mut self, named: Option<&Cid>) -> Option<Cid> {
        let is_root = |block: &Block| peek_kind(&block.bytes) == Some("backup");
        if let Some(block) = named.and_then(|cid| self.require(*cid).ok()) {
            return is_root(&block).then_some(block.cid);
        }
        self.is_damaged = true;
        let nodes = self.places.keys().filter(|cid| cid.codec() == Codec::DagCbor);
        let nodes: Vec<Cid> = nodes.copied().collect();
        nodes.into_iter().find(|cid| self.require(*cid).is_ok_and(|block| is_root(&block)))
    }

    /// Follows the links from the root. Returns whether every linked block is in the file.
    fn load_dag(&mut self, root: Cid, incomplete: bool) -> Result<bool, ApiError> {
        let mut skipped = 0;
        let skip = &mut |error: ApiError| {
            skipped += 1;
            if incomplete && error.id == Problem::DAMAGED.id { Ok(()) } else { Err(error) }
        };
        let contents = Contents::read_with(root, &mut |cid| Ok(self.require(cid)?.bytes), skip)?;
        self.records_missing = skipped;
        let attachments = BTreeSet::from_iter(contents.attachments);
        let mut manifests = vec![self.require(contents.checkpoint)?];
        manifests.extend(attachments.iter().filter_map(|cid| self.require(*cid).ok()));
        let is_complete =
            manifests.len() > attachments.len() && manifests.iter().all(|one| self.has_set(one));
        let record = |bytes: Vec<u8>| Block { cid: Cid::of(Codec::DagCbor, &bytes), bytes };
        self.records = contents.records.into_iter().map(record).chain(manifests).collect();
        self.unconfirmed = contents.unconfirmed;
        Ok(is_complete && skipped == 0)
    }

    /// Whether it is an undamaged download with the [`whole_marker`].
    pub(crate) fn is_whole_download(&self) -> bool {
        !self.is_damaged && self.places.contains_key(&whole_marker().cid)
    }

    /// Whether a download has left the blocks of this file set at its pin.
    pub(crate) fn is_left_at_pin(&self, manifest: Cid) -> bool {
        self.places.contains_key(&left_marker(manifest).cid)
    }

    /// Whether the file has a section for every block below a manifest, or needs none.
    fn has_set(&mut self, manifest: &Block) -> bool {
        if self.is_left_at_pin(manifest.cid) {
            return true;
        }
        let listing = Manifest::of_row(&manifest.bytes)
            .and_then(|manifest| manifest.list_with(&mut |cid| self.bytes(cid)).ok());
        listing.is_some_and(|it| {
            it.unread.is_empty() && it.blocks.iter().all(|cid| self.places.contains_key(cid))
        })
    }

    /// The records of one kind.
    pub(crate) fn of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Block> {
        self.records.iter().filter(move |block| peek_kind(&block.bytes) == Some(kind))
    }

    /// Decrypts the checkpoint's root. Also returns its manifest, encoded and decoded.
    pub(crate) fn checkpoint(
        &mut self,
        keys: &ReplicaKeys,
    ) -> Result<(Block, Manifest, Checkpoint), ApiError> {
        let found = self.of_kind("manifest").find_map(|block| {
            let manifest = Manifest::read(&block.bytes).ok()?;
            (manifest.purpose == PinPurpose::Snapshot).then(|| (block.clone(), manifest))
        });
        let (block, manifest) = found.ok_or_else(|| damaged("the backup has no checkpoint"))?;
        let whole = manifest.clone().with_root(&mut |cid| self.bytes(cid))?;
        let checkpoint = Checkpoint::open(keys, &whole).map_err(|it| snapshot::unreadable(&it))?;
        Ok((block, manifest, checkpoint))
    }

    /// Visits the readable entries of one of the checkpoint's trees. Verification reports the rest.
    pub(crate) fn scan(&mut self, root: Root, mut visit: impl FnMut(Found)) {
        let Ok(mut reader) = Reader::new(root, DOCUMENTS_MAX) else { return };
        while let Some(cid) = reader.wanted(1).pop() {
            match self.require(cid).map(|block| supply(&mut reader, &cid, &block.bytes)) {
                Ok(Ok(entries)) => entries.into_iter().for_each(&mut visit),
                _ => reader.skip(&cid),
            }
        }
    }

    /// The contents of [`Self::block`].
    pub(crate) fn bytes(&mut self, cid: &Cid) -> Result<Option<Vec<u8>>, ApiError> {
        Ok(self.block(*cid)?.map(|block| block.bytes))
    }

    /// All that has a name, from whichever half is whole; the checkpoint, `root`, ends the first.
    /// Attachments are there alone, and one that is damaged costs nothing else.
    fn take(
        &mut self,
        root: Option<&Cid>,
        first: &ChainPosition,
        second: &ChainPosition,
    ) -> Result<Vec<Block>, ApiError> {
        let missing = || damaged("both copies of its records are damaged");
        let all = &second.named[..];
        let second = Some(all).filter(|all| !all.is_empty() && second.is_whole(all.len() + 1));
        let halves = [second, root.and_then(|root| first.up_to(root))];
        let mut taken = Err(missing());
        for half in halves.into_iter().flatten() {
            // A file may name a large block any number of times.
            let mut seen = BTreeSet::new();
            let once = half.iter().filter(|cid| seen.insert(**cid));
            taken = once.map(|cid| self.block(*cid)?.ok_or_else(missing)).collect();
            if taken.is_ok() {
                break;
            }
        }
        let mut taken: Vec<Block> = taken?;
        let mut known: BTreeSet<Cid> = taken.iter().map(|block| block.cid).collect();
        for cid in first.named.iter().filter(|cid| known.insert(**cid)) {
            match self.block(*cid) {
                Ok(block) => taken.extend(block),
                Err(error) => tracing::warn!(%error, "an attachment is damaged in the backup"),
            }
        }
        Ok(taken)
    }

    /// Where the second half begins, as the end of the file says.
    fn again(&mut self) -> Option<u64> {
        let at = self.len.checked_sub(AGAIN_SECTION_BYTES as u64)?;
        let bytes = self.read(at, AGAIN_SECTION_BYTES);
        let last = car::read_section(&bytes, 0).ok()??;
        let place = last.verify(&bytes).ok()?.strip_prefix(AGAIN)?;
        place.try_into().ok().map(u64::from_be_bytes).filter(|again| *again < at)
    }

    /// Notes where blocks lie between two places.
    fn look(&mut self, mut at: u64, end: u64) -> ChainPosition {
        let (mut seen, mut before, mut faults) = (ChainPosition::default(), None, 0);
        while at < end {
            match self.section(at, end) {
                Ok(found) => {
                    let place = (at + found.start as u64, found.range().len());
                    let places = self.places.entry(found.cid).or_default();
                    places.reserve_exact(1);
                    places.push(place);
                    if found.cid.codec() == Codec::DagCbor {
                        seen.named.push(found.cid);
                    }
                    before = Some((at, found.cid, place));
                    at += found.end as u64;
                }
                Err(error) => {
                    seen.fault.get_or_insert((seen.named.len(), error));
                    faults += 1;
                    // A wrong length led past others.
                    let misled = before.take().filter(|(_, cid, place)| !self.holds(*cid, *place));
                    let from = misled.map_or(at, |(start, ..)| start) + 1;
                    let next =
                        if faults < FAULTS_MAX { self.next_section(from, end) } else { None };
                    let Some(next) = next else { break };
                    at = next;
                }
            }
        }
        seen
    }

    fn section(&mut self, at: u64, end: u64) -> Result<Section, Fault> {
        let found = car::locate_section(&self.read(at, car::SECTION_OVERHEAD_MAX), 0)?;
        if at + found.end as u64 > end {
            return Err(io::Error::from(ErrorKind::UnexpectedEof).into());
        }
        Ok(found)
    }

    /// Where the next section begins behind a damaged one: its block is what its name says.
    fn next_section(&mut self, mut from: u64, end: u64) -> Option<u64> {
        const STEP: usize = BLOCK_BYTES_READ_MAX + car::SECTION_OVERHEAD_MAX;
        let mut tried = 0;
        while from < end && tried < TRIED_MAX {
            let bytes = self.read(from, 2 * STEP);
            let begins = |at: &usize| {
                let found = car::read_section(&bytes, *at).ok().flatten();
                tried += usize::from(found.is_some());
                tried >= TRIED_MAX || found.is_some_and(|found| found.verify(&bytes).is_ok())
            };
            match (0..STEP.min(bytes.len())).find(begins) {
                Some(at) if tried < TRIED_MAX => return Some(from + at as u64),
                _ => from += STEP as u64,
            }
        }
        None
    }

    /// Up to so many bytes from a place on. What the disk refuses reads as zeros.
    fn read(&mut self, at: u64, bytes: usize) -> Vec<u8> {
        let left = usize::try_from(self.len.saturating_sub(at)).unwrap_or(usize::MAX);
        let mut found = vec![0; bytes.min(left)];
        if self.fill(at, &mut found).is_err() {
            found.fill(0);
            for (page, bytes) in found.chunks_mut(PAGE_BYTES).enumerate() {
                let _ = self.fill(at + (page * PAGE_BYTES) as u64, bytes);
            }
        }
        found
    }

    fn fill(&mut self, at: u64, bytes: &mut [u8]) -> io::Result<()> {
        self.file.seek(SeekFrom::Start(at))?;
        self.file.read_exact(bytes)
    }

    fn holds(&mut self, cid: Cid, (at, bytes): (u64, usize)) -> bool {
        Block { cid, bytes: self.read(at, bytes) }.holds()
    }

    /// Looks whether blocks are whole in their further places, which are not read otherwise.
    pub fn read_spares(&mut self) {
        let spares = self.places.iter().flat_map(|(cid, at)| at[1..].iter().map(|at| (*cid, *at)));
        let spares: Vec<_> = spares.collect();
        self.is_damaged |= !spares.into_iter().all(|(cid, place)| self.holds(cid, place));
    }

    /// A block that must be in the file.
    pub(super) fn require(&mut self, cid: Cid) -> Result<Block, ApiError> {
        self.block(cid)?.ok_or_else(|| damaged(format!("block {cid} is missing from the backup")))
    }

    /// A block, if it is in the file, from wherever it is whole.
    pub fn block(&mut self, cid: Cid) -> Result<Option<Block>, ApiError> {
        let Some(places) = self.places.get(&cid).cloned() else { return Ok(None) };
        for (at, bytes) in &places {
            let block = Block { cid, bytes: self.read(*at, *bytes) };
            if block.holds() {
                return Ok(Some(block));
            }
            self.is_damaged = true;
        }
        let places: Vec<String> = places.iter().map(|(at, _)| at.to_string()).collect();
        let message = format!("the backup is damaged at byte {}", places.join(" and "));
        Err(ApiError::new(Problem::DAMAGED, message))
    }
}

fn truncated() -> ApiError {
    damaged("the file is truncated or lacks blocks")
        .hint("if there is no better copy, retry with --incomplete")
}
