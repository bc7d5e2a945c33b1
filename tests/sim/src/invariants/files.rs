//! No referenced file loses its last copy, except together with the host's disk.
//!
//! The ledger records what the workload did, independently of the collector's scan. A copy counts
//! only if its blocks can be read from the disk.

use crate::book::APP;
use crate::lost;
use crate::world::World;
use rhizome_block::{Block, Cid};
use rhizome_doc::Documents;
use rhizome_engine::FILES_APP;
use rhizome_replica::{Manifest, held_file_sets, listed_file_sets};
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};

/// A document that refers to a file.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Version {
    number: usize,
    /// The first block of the file.
    pub file: Cid,
    /// Whether it belongs to another app than folder sync.
    pub is_note: bool,
}

impl Version {
    pub const fn app(&self) -> &'static str {
        if self.is_note { APP } else { FILES_APP }
    }

    pub fn path(&self) -> DocPath {
        format!("versions/{}", self.number).parse().expect("a valid path")
    }

    fn is_shown(&self, world: &World, at: usize) -> bool {
        let found = Documents::new(self.app()).get(world.devices[at].index(), &self.path());
        found.expect("documents can be read").is_some()
    }
}

/// The files and versions of a run.
#[derive(Default)]
pub struct Ledger {
    files: BTreeMap<Cid, Vec<Block>>,
    versions: Vec<Version>,
    /// The versions that some device has shown. A failing disk may have refused the others.
    written: BTreeSet<Version>,
    deleted: BTreeSet<Version>,
    /// The files of which a fault of the host left no copy.
    written_off: BTreeSet<Cid>,
    /// The blocks that each device had when it last ran.
    stored: BTreeMap<usize, BTreeSet<Cid>>,
}

impl Ledger {
    pub fn add_file(&mut self, blocks: Vec<Block>) -> Cid {
        let file = blocks[0].cid;
        self.written_off.remove(&file);
        self.files.insert(file, blocks);
        file
    }

    pub fn add_version(&mut self, file: Cid, is_note: bool) -> Version {
        let version = Version { number: self.versions.len(), file, is_note };
        self.versions.push(version);
        version
    }

    pub fn delete(&mut self, version: Version) {
        self.deleted.insert(version);
    }

    pub fn is_deleted(&self, version: &Version) -> bool {
        self.deleted.contains(version)
    }

    pub fn files(&self) -> Vec<Cid> {
        self.files.keys().copied().collect()
    }

    pub fn blocks(&self, file: &Cid) -> &[Block] {
        &self.files[file]
    }

    pub fn cids(&self, file: &Cid) -> Vec<Cid> {
        self.blocks(file).iter().map(|block| block.cid).collect()
    }

    /// The versions that a device shows, oldest first.
    pub fn shown(&self, world: &World, at: usize) -> Vec<Version> {
        self.versions.iter().copied().filter(|version| version.is_shown(world, at)).collect()
    }

    pub fn needed_blocks(&self) -> Vec<Cid> {
        let blocks = BTreeSet::from_iter(self.needed().iter().flat_map(|file| self.cids(file)));
        blocks.into_iter().collect()
    }

    /// Gives up the files of which no device has a complete copy right after a fault of the host.
    /// Its disk image does not count for a file that may have been released since.
    pub fn write_off(&mut self, world: &mut World, host: usize) {
        self.observe(world);
        let before = self.needed().len();
        for file in self.files() {
            let may_be_released = self.deleted.iter().any(|version| version.file == file);
            let mut devices = self.stored.keys().filter(|at| **at != host || !may_be_released);
            if !devices.any(|at| self.has_copy(*at, &file)) {
                self.written_off.insert(file);
            }
        }
        world.counts.lost_with_host += (before - self.needed().len()) as u64;
    }

    fn needed(&self) -> BTreeSet<Cid> {
        let referenced = self.written.difference(&self.deleted).map(|version| version.file);
        referenced.filter(|file| !self.written_off.contains(file)).collect()
    }

    fn has_copy(&self, at: usize, file: &Cid) -> bool {
        self.blocks(file).iter().all(|block| self.stored[&at].contains(&block.cid))
    }

    fn observe(&mut self, world: &mut World) {
        self.stored.retain(|at, _| !world.is_gone(*at));
        for at in world.live() {
            let blocks = self.files.values().flatten().map(|block| block.cid);
            let now = BTreeSet::from_iter(blocks.filter(|cid| is_stored(world, at, cid)));
            let before = self.stored.entry(at).or_default();
            if *before != now {
                let (added, removed) = (&now - &*before, &*before - &now);
                world.note("blocks", format!("{at} +{added:?} -{removed:?}").as_bytes());
                *before = now;
            }
            for version in &self.versions {
                if !self.written.contains(version) && version.is_shown(world, at) {
                    self.written.insert(*version);
                }
            }
        }
    }
}

pub fn is_stored(world: &World, at: usize, cid: &Cid) -> bool {
    let block = world.devices[at].look(|replica, access| replica.block(access, cid));
    block.expect("the device is on").expect("memory answers").is_some()
}

/// After every action, some device has each block of each referenced file.
pub fn check_copies(world: &mut World, ledger: &mut Ledger) {
    ledger.observe(world);
    for cid in ledger.needed_blocks() {
        let is_left = ledger.stored.values().any(|blocks| blocks.contains(&cid));
        assert!(is_left, "the last copy of {cid:?} is gone{}", listings(world, &cid));
    }
}

/// Without faults, the host receives every referenced file of a set that a pod holds.
pub fn check_hosted(world: &mut World, ledger: &mut Ledger, host: usize) {
    check_copies(world, ledger);
    let mut held = BTreeSet::new();
    for at in lost::survivors(world) {
        let read =
            held_file_sets(world.devices[at].index(), &mut |_, it, _| held.extend(it.blocks));
        read.expect("memory answers");
    }
    for file in ledger.needed().intersection(&held) {
        assert!(ledger.has_copy(host, file), "the host lacks {file:?}{}", listings(world, file));
    }
}

/// After the last expiry, the host has no file without a version.
pub fn check_freed(world: &World, ledger: &Ledger, host: usize) {
    let used = BTreeSet::from_iter(ledger.shown(world, 0).into_iter().map(|it| it.file));
    for file in ledger.files.keys().filter(|file| !used.contains(file)) {
        assert!(!is_stored(world, host, file), "the host keeps {file:?}{}", listings(world, file));
    }
}

/// In the end, every pod has fetched every referenced file on demand.
pub fn check_readable(world: &mut World, ledger: &mut Ledger) {
    check_copies(world, ledger);
    for at in lost::survivors(world) {
        for file in &ledger.needed() {
            assert!(
                ledger.has_copy(at, file),
                "{at} cannot fetch {file:?}{}",
                listings(world, file)
            );
        }
    }
}

/// The sets that list a block on each running device, for failure messages.
fn listings(world: &World, block: &Cid) -> String {
    let mut lines = Vec::new();
    for at in world.live() {
        let (index, replica) = (world.devices[at].index(), world.devices[at].replica());
        lines.push(format!("\n{at} stores it: {}", is_stored(world, at, block)));
        let mut add = |verb: &str, set: Cid, manifest: Manifest| {
            let is_released = replica.is_some_and(|replica| replica.is_released(&set));
            if manifest.blocks.contains(block) {
                let seen = manifest.seen.i;
                lines.push(format!("\n{at} {verb} {set:?} of {seen}, released: {is_released}"));
            }
        };
        held_file_sets(index, &mut |set, it, _| add("holds", set, it)).expect("memory answers");
        listed_file_sets(index, &mut |set, it, _| add("lists", set, it)).expect("memory answers");
    }
    lines.concat()
}
