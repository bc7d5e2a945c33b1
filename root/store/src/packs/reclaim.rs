//! Returns the space of dead blocks, one pack at a time, while reads and appends continue.

use super::table::Table;
use super::{DRAFT_SUFFIX, Packs, lock, pack_name};
use crate::BlockLocation;
use crate::disk::is_full;
use crate::segments::car;
use rhizome_block::{Cid, Codec};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

/// A rewrite writes back after this many bytes, because a journal sync may wait behind them.
const WRITE_BYTES: usize = 512 << 10;

/// The most CIDs in one liveness check, during which the replica's writes wait.
const CHECKED_MAX: usize = 1024;

/// Which packs are rewritten.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Reclaim {
    /// Those of which under half is live, so that fewer bytes are written than freed.
    Sparse,
    /// All with a dead block, so that deleted data is erased.
    All,
}

/// The live blocks of each pack, as counted from the index. It may be outdated.
#[derive(Clone, Debug, Default)]
pub struct PackUsage(BTreeMap<u32, Live>);

#[derive(Clone, Copy, Debug, Default)]
struct Live {
    blocks: usize,
    /// Including the section headers.
    bytes: u64,
}

impl PackUsage {
    /// Counts a live block.
    pub fn add(&mut self, location: BlockLocation) {
        let Some(pack) = location.pack() else { return };
        let (live, length) = (self.0.entry(pack).or_default(), location.bytes + Cid::BYTES as u32);
        live.blocks += 1;
        live.bytes += u64::from(length + length.ilog2() / 7 + 1);
    }
}

/// Selects the live ones among the blocks of a pack.
type Liveness<'a> = dyn FnMut(u32, Vec<Cid>) -> io::Result<Vec<Cid>> + 'a;

impl Packs {
    /// Rewrites or deletes packs, and returns the bytes freed. It needs free space for one pack.
    ///
    /// `usage` only chooses the packs. `select_live` decides what stays, and must account for every
    /// append that has returned. A pack with a corrupt live block is left for the repair.
    ///
    /// # Errors
    ///
    /// Stops at an error of the disk or of `select_live`. No live block is lost.
    pub fn reclaim(
        &self,
        usage: &PackUsage,
        which: Reclaim,
        select_live: &mut Liveness<'_>,
    ) -> io::Result<u64> {
        self.reclaim_selected(usage, which, &|_| true, select_live)
    }

    /// Like [`Self::reclaim`], but reads only the `selected` packs.
    ///
    /// # Errors
    ///
    /// Stops at an error of the disk or of `select_live`. No live block is lost.
    pub fn reclaim_selected(
        &self,
        usage: &PackUsage,
        which: Reclaim,
        selected: &dyn Fn(u32) -> bool,
        select_live: &mut Liveness<'_>,
    ) -> io::Result<u64> {
        let mut freed = 0;
        for (pack, counted) in self.wasteful(usage, which)?.into_iter().filter(|it| selected(it.0))
        {
            let bytes = match self.reclaim_pack(pack, counted, select_live) {
                Err(error) if is_full(&error) => {
                    let megabytes = counted.bytes.div_ceil(1_000_000);
                    let what = format!("rewriting a pack needs {megabytes} MB of space: {error}");
                    return Err(io::Error::new(error.kind(), what));
                }
                result => unless_deleted(result)?.unwrap_or(0),
            };
            if bytes > 0 {
                self.refused_bytes.store(0, Ordering::Relaxed);
                self.reclaimed_bytes.fetch_add(bytes, Ordering::Relaxed);
            }
            freed += bytes;
        }
        Ok(freed)
    }

    /// The bytes that were freed since the store was opened.
    #[must_use]
    pub fn reclaimed_bytes(&self) -> u64 {
        self.reclaimed_bytes.load(Ordering::Relaxed)
    }

    /// The packs to rewrite, starting with those that need the least free space.
    fn wasteful(&self, usage: &PackUsage, which: Reclaim) -> io::Result<Vec<(u32, Live)>> {
        let mut packs = Vec::new();
        for pack in self.numbers()? {
            let _files = self.reading();
            let Some(bytes) = unless_deleted(self.disk.len(&pack_name(pack)))? else { continue };
            let live = usage.0.get(&pack).copied().unwrap_or_default();
            let dead = bytes.saturating_sub(live.bytes + car::HEADER.len() as u64);
            if live.blocks == 0 || dead > if which == Reclaim::All { 0 } else { live.bytes } {
                packs.push((pack, live));
            }
        }
        packs.sort_by_key(|(_, live)| live.bytes);
        Ok(packs)
    }

    fn reclaim_pack(
        &self,
        pack: u32,
        counted: Live,
        select_live: &mut Liveness<'_>,
    ) -> io::Result<u64> {
        // From here on, no dead block of this pack can become live.
        self.close(pack);
        let (name, files) = (pack_name(pack), self.reading());
        let (before, table) = (self.disk.len(&name)?, Table::from_headers(&*self.disk, &name)?);
        drop(files);
        let mut sections = table.sections().to_vec();
        sections.retain(|section| section.cid.codec() == Codec::Raw);
        sections.dedup_by_key(|section| section.cid);
        let mut cids = BTreeSet::new();
        for chunk in sections.chunks(CHECKED_MAX) {
            cids.extend(select_live(pack, chunk.iter().map(|section| section.cid).collect())?);
        }
        sections.retain(|section| cids.contains(&section.cid));
        sections.sort_unstable_by_key(|section| section.offset);
        let live: Vec<_> = sections
            .iter()
            .map(|it| (it.cid, BlockLocation::in_pack(pack, it.offset, it.bytes)))
            .collect();
        let _maintenance = lock(&self.maintenance);
        // A corrupt header hides a live block, and a repair may have added one. More blocks than
        // counted mean that new appends were mistaken for dead space.
        let is_all_new = live.len() > counted.blocks && live.len() == table.sections().len();
        if live.len() < counted.blocks || is_all_new || self.disk.len(&name)? != before {
            return Ok(0);
        }
        if live.is_empty() {
            return self.replace(&name, || self.disk.remove(&name)).map(|()| before);
        }
        let draft = format!("{pack:08}{DRAFT_SUFFIX}");
        let rewritten = self.copy(&name, &draft, &live).and_then(|after| {
            let Some(after) = after else { return Ok(0) };
            self.replace(&name, || self.disk.rename(&draft, &name))?;
            Ok(before.saturating_sub(after))
        });
        if self.disk.len(&draft).is_ok() {
            crate::segments::remove(&*self.disk, &[draft]);
        }
        rewritten
    }

    /// Writes and syncs a new file, and returns its size. `None` if a block is corrupt.
    fn copy(&self, from: &str, to: &str, live: &[(Cid, BlockLocation)]) -> io::Result<Option<u64>> {
        self.disk.create(to)?;
        let mut buffer = car::HEADER.to_vec();
        for (count, (cid, location)) in (1..).zip(live) {
            let Some(data) = self.find(from, *location, cid)? else {
                tracing::warn!(pack = from, %cid, "cannot rewrite a pack with a corrupt block");
                return Ok(None);
            };
            car::put_section(&mut buffer, cid, &data);
            if buffer.len() >= WRITE_BYTES || count == live.len() {
                self.disk.append_to_free_room(to, &buffer)?;
                if count < live.len() {
                    self.disk.write_back(to)?;
                }
                buffer.clear();
            }
        }
        self.disk.sync(to)?;
        self.disk.len(to).map(Some)
    }

    fn replace(&self, name: &str, change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let files = self.files.write().unwrap_or_else(PoisonError::into_inner);
        self.tables.remove(name);
        change()?;
        drop(files);
        self.disk.sync_dir()
    }
}

/// A failed append or a concurrent reclaim can delete a pack that was listed.
fn unless_deleted<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
