//! Imports a Takeout's photos and Drive files into synced folders, as `rhizome-takeout` plans it.

mod albums;
mod archives;
mod holding;
mod record;
mod report;
mod store;
mod undo;

pub use archives::{Settings, rooted};
pub use holding::holdings;
pub use record::counts;
pub use undo::undo;

use super::Job;
use super::ledger::BatchRow;
use rhizome_api::import::ImportKind;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{FileId, Folder, RelPath};
use rhizome_handlers::files::{Versions, folder_named, save_folder, stored_folder};
use rhizome_home::clock;
use rhizome_import::capture_date::instant_text;
use rhizome_import::{Product, Progress, Source};
use rhizome_takeout::documents::Placed;
use rhizome_takeout::{Contents, Scan, ScanError, Step};
use std::ops::ControlFlow;

/// The files of one import. It is empty unless the source is a Takeout.
#[derive(Default)]
pub struct Files {
    targets: Vec<Target>,
    archives: Vec<String>,
    /// Why the source as a whole is incomplete.
    gap: Option<String>,
}

/// One product, and the folder that receives it.
struct Target {
    folder: Folder,
    scan: Scan,
    /// For each item of the scan, its step, and its id if it is new.
    steps: Vec<(Step, FileId)>,
    documents: albums::Changes,
}

impl Files {
    /// Reads and hashes the files, and compares them with their folders.
    pub fn plan(
        job: &Job,
        source: &dyn Source,
        progress: &mut dyn FnMut(Progress) -> ControlFlow<()>,
    ) -> Result<Self, ApiError> {
        if job.kind != ImportKind::Takeout {
            return Ok(Self::default());
        }
        let scans = rhizome_takeout::scan(source, progress).map_err(|error| match error {
            ScanError::Listing(error) => ApiError::from_error(Problem::IMPORT_SOURCE, &error),
            ScanError::Stopped => ApiError::new(Problem::INTERRUPTED, "import interrupted"),
        })?;
        let gap = job.takeout.gap(source, !scans.is_empty())?;
        let targets: Result<_, _> = scans.into_iter().map(|scan| Target::plan(job, scan)).collect();
        Ok(Self { targets: targets?, archives: job.takeout.archives().to_vec(), gap })
    }

    /// The number of files and documents to write.
    pub fn pending(&self) -> u64 {
        self.targets.iter().map(|it| it.pending_files() + it.documents.pending()).sum()
    }

    /// Writes the files, then their albums. `progress` receives the rest of [`Self::pending`] and
    /// the bytes so far, and fails to stop the import.
    pub fn write(
        &mut self,
        job: &Job,
        source: &dyn Source,
        batch: &BatchRow,
        progress: &mut dyn FnMut(u64, u64) -> Result<(), ApiError>,
    ) -> Result<(), ApiError> {
        let (mut left, mut bytes) = (self.pending(), 0);
        for target in &mut self.targets {
            let (files, documents) = (target.pending_files(), target.documents.pending());
            if files + documents == 0 {
                continue;
            }
            if stored_folder(&*job.identity, target.folder.id())?.is_none() {
                job.runtime.block_on(save_folder(&*job.identity, &target.folder))?;
            }
            store::write(job, source, batch, target, &mut |stored| {
                (left, bytes) = (left - 1, bytes + stored);
                progress(left, bytes)
            })?;
            // Files may have failed, and documents may have been edited meanwhile.
            target.documents = albums::Changes::plan(job, target)?;
            target.documents.write(job, batch)?;
            left -= documents;
            progress(left, bytes)?;
        }
        Ok(())
    }
}

impl Target {
    fn plan(job: &Job, mut scan: Scan) -> Result<Self, ApiError> {
        let folder = folder_named(&*job.identity, job.takeout.folder(scan.product))?;
        if folder.notes {
            let flag = if scan.product == Product::Photos { "photos" } else { "drive" };
            let message = format!("cannot import files into `{}`: it is a vault", folder.name);
            let hint = format!("choose another folder with --{flag}-folder");
            return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
        }
        let mut contents = Contents::default();
        Versions::new(&*job.identity, folder.id())
            .each(&mut |version| version.iter().for_each(|version| contents.add(version)))?;
        let steps = contents.place(&scan).into_iter().map(|step| (step, FileId(clock::random())));
        let steps = Vec::from_iter(steps);
        for (item, (step, _)) in scan.items.iter_mut().zip(&steps) {
            // The timeline has the date of the undated copy, because contents are read only once.
            if matches!(step, Step::Move(..)) {
                item.details.taken = item.mtime_ms.and_then(instant_text);
            }
        }
        let mut target = Self { folder, scan, steps, documents: albums::Changes::default() };
        target.documents = albums::Changes::plan(job, &target)?;
        Ok(target)
    }

    fn pending_files(&self) -> u64 {
        self.count(|step| matches!(step, Step::Store(_) | Step::Move(..)))
    }

    fn count(&self, matches: fn(&Step) -> bool) -> u64 {
        self.steps.iter().filter(|(step, _)| matches(step)).count() as u64
    }

    /// The item with this index, unless it failed.
    fn placed(&self, at: usize) -> Option<Placed<'_>> {
        let (file, path): (&FileId, &RelPath) = match &self.steps[at] {
            (Step::Store(path), new) => (new, path),
            (Step::Keep(file, path) | Step::Move(file, _, path), _) => (file, path),
            (Step::Fail(_), _) => return None,
        };
        Some(Placed { item: &self.scan.items[at], file: *file, path })
    }
}
