//! The invariants.

use crate::network::HOST;
use crate::oracle::show;
use crate::plan::Fault;
use crate::volume::{Bytes, Files};
use crate::world::{NAMES, World};
use rhizome_files::{Digest, FileId, Kind, RelPath};
use rhizome_folder::Identity;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Invariant {
    /// Once faults and edits stop, the engines finish and report nothing outstanding.
    Settles,
    /// All disks then equal each other and the current versions.
    Converges,
    /// Every saved line is on every disk, unless a user removed it.
    LinesSurvive,
    /// No merge repeats a line.
    LinesAreUnique,
    /// If users take turns, the engine changes nothing on the disk in use. So there is no conflict
    /// copy, no echo, and no deleted file comes back.
    NoConflictWithoutConcurrency,
    /// If users take turns, no directory on the disk in use gets the file id of another.
    IdsStayWithDirectories,
    /// A settled system writes nothing, even after restarts and rescans.
    Quiet,
    /// The engine does not panic, and keeps to the contracts of the disk and the store.
    NoPanic,
}

#[derive(Debug)]
pub struct Violation {
    pub invariant: Invariant,
    pub detail: String,
}

impl Invariant {
    /// Ends the run.
    pub fn fail(self, detail: String) -> ! {
        std::panic::resume_unwind(Box::new(Violation { invariant: self, detail }))
    }
}

/// What a user sees of a path. The executable bit is `None` on a disk that has none.
#[derive(Clone, Debug)]
pub struct Entry(Kind, Bytes, Option<bool>);

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0 && self.1 == other.1 && self.2.zip(other.2).is_none_or(|(a, b)| a == b)
    }
}

pub type Listing = BTreeMap<RelPath, Entry>;

pub fn listing(files: &Files) -> Listing {
    let entries = files.nodes.iter().map(|(path, node)| {
        (path.clone(), Entry(node.kind, node.contents.clone(), node.found(files.format).executable))
    });
    entries.collect()
}

/// Describes the paths at which two listings differ.
fn difference(left: &Listing, right: &Listing) -> Option<String> {
    let describe = |entry: Option<&Entry>| match entry {
        Some(Entry(kind, contents, Some(true))) => {
            format!("executable {kind:?} {}", show(contents))
        }
        Some(Entry(kind, contents, _)) => format!("{kind:?} {}", show(contents)),
        None => "nothing".to_owned(),
    };
    (left != right).then(|| {
        let paths: BTreeSet<_> = left.keys().chain(right.keys()).collect();
        let pairs = paths.into_iter().map(|path| (path, left.get(path), right.get(path)));
        let differing = pairs.filter(|(_, left, right)| left != right);
        let lines = differing
            .map(|(path, a, b)| format!("\n  {path:?}: {} / {}", describe(a), describe(b)));
        lines.collect()
    })
}

impl World {
    pub fn check_writer_undisturbed(&self) {
        if let Some((writer, expected)) = &self.turn
            && let Some(paths) = difference(expected, &listing(self.files(*writer)))
        {
            let detail = format!("as the user left it / now on {}:{paths}", NAMES[*writer]);
            Invariant::NoConflictWithoutConcurrency.fail(detail);
        }
    }

    /// The directory that each file id stands for on the disk in use, once it has settled.
    pub fn directories(&self) -> BTreeMap<FileId, Identity> {
        let Some((writer, _)) = self.turn else { return BTreeMap::new() };
        let files = self.files(writer);
        let identity = |path| Some(files.nodes.get(path)?.found(files.format).identity);
        let current = self.network.replicas[HOST].current();
        current.filter_map(|version| Some((version.file, identity(&version.path)?))).collect()
    }

    /// Compares [`Self::directories`] with those at the start of the turn.
    pub fn check_directories(&self, before: &BTreeMap<FileId, Identity>) {
        // A join knows directories only by their paths.
        if [Fault::LostState, Fault::RestoredDisk].iter().any(|it| self.plan.faults.contains(it)) {
            return;
        }
        for (file, identity) in self.directories() {
            if before.get(&file).is_some_and(|before| *before != identity) {
                Invariant::IdsStayWithDirectories.fail(format!("{file} is now {identity:?}"));
            }
        }
    }

    /// Checks the devices once they have settled.
    pub fn check_settled(&self) {
        self.check_writer_undisturbed();
        let first = listing(self.files(0));
        for (index, name) in NAMES.iter().enumerate().take(HOST).skip(1) {
            if let Some(paths) = difference(&first, &listing(self.files(index))) {
                Invariant::Converges.fail(format!("{} / {name}:{paths}", NAMES[0]));
            }
        }
        let lost = self.oracle.lost(self.files(0));
        if !lost.is_empty() {
            Invariant::LinesSurvive.fail(format!("the lines {lost:?} are lost"));
        }
        for (path, Entry(_, contents, _)) in &first {
            if let Some(line) = self.oracle.repeated(contents) {
                Invariant::LinesAreUnique
                    .fail(format!("{path:?} {} repeats {line}", show(contents)));
            }
        }
        self.check_versions(&first);
        for (device, name) in self.devices.iter().zip(NAMES) {
            if !device
                .report
                .as_ref()
                .is_some_and(|report| report.is_settled() && report.failed == 0)
            {
                Invariant::Settles.fail(format!("{name} reports {:?}", device.report));
            }
        }
    }

    /// Each file has exactly one current version, and each current version is on the disk.
    fn check_versions(&self, disk: &Listing) {
        let (mut paths, mut files) = (BTreeSet::new(), BTreeSet::new());
        for version in self.network.replicas[HOST].current() {
            let is_on_disk =
                disk.get(&version.path).is_some_and(|Entry(kind, contents, executable)| {
                    (*kind, Digest::of(contents)) == (version.kind, version.sha256)
                        && *executable == Some(version.executable)
                });
            if !is_on_disk || !paths.insert(&version.path) || !files.insert(version.file) {
                let (id, path) = (version.id.short(), &version.path);
                Invariant::Converges
                    .fail(format!("{id} {path:?} is unresolved or not on the disks"));
            }
        }
        for (path, Entry(kind, ..)) in disk {
            let is_implied =
                *kind == Kind::Directory && paths.iter().any(|below| below.starts_with(path));
            if !paths.contains(path) && !is_implied {
                Invariant::Converges.fail(format!("{path:?} has no current version"));
            }
        }
    }
}
