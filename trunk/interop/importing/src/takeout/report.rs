//! Adds a Takeout's files to the preview or the result of its documents.

use super::{Files, Target};
use crate::LISTED_MAX;
use rhizome_api::import::{
    ApplyAnswer, Item, Loss, PlanAnswer, SampleDocument, TakeoutFolder, TakeoutReport, Unlisted,
};
use rhizome_import::{Product, SkipReason};
use rhizome_takeout::Step;

/// The files of each folder that a preview shows.
const SAMPLES: usize = 3;

/// The fields that a preview and a result share.
struct Totals<'a> {
    /// New, updated and unchanged.
    counts: [&'a mut u64; 3],
    bytes: &'a mut u64,
    skipped: &'a mut Vec<Item>,
    failed: &'a mut Vec<Item>,
    unlisted: &'a mut Option<Unlisted>,
    losses: &'a mut Vec<Loss>,
}

impl Files {
    /// The number of failures.
    pub fn failed(&self) -> u64 {
        self.targets.iter().map(|it| it.summary().failed).sum::<u64>()
            + u64::from(self.gap.is_some())
    }

    pub fn preview(&self, mut answer: PlanAnswer) -> PlanAnswer {
        let PlanAnswer {
            new, updated, unchanged, bytes, skipped, failed, unlisted, losses, ..
        } = &mut answer;
        let counts = [new, updated, unchanged];
        answer.takeout = self.add_to(Totals { counts, bytes, skipped, failed, unlisted, losses });
        answer.other_kind.take_if(|_| answer.takeout.is_some());
        answer.sample.extend(self.targets.iter().flat_map(Target::samples));
        answer
    }

    pub fn report(&self, mut answer: ApplyAnswer) -> ApplyAnswer {
        let ApplyAnswer {
            imported,
            updated,
            unchanged,
            bytes,
            skipped,
            failed,
            unlisted,
            losses,
            ..
        } = &mut answer;
        let counts = [imported, updated, unchanged];
        answer.takeout = self.add_to(Totals { counts, bytes, skipped, failed, unlisted, losses });
        answer.other_kind.take_if(|_| answer.takeout.is_some());
        answer
    }

    fn add_to(&self, mut totals: Totals<'_>) -> Option<TakeoutReport> {
        if let Some(reason) = &self.gap {
            totals.failed.insert(0, Item { path: String::new(), reason: reason.clone() });
        }
        let mut report =
            TakeoutReport { archives: self.archives.clone(), photos: None, drive: None };
        for target in &self.targets {
            target.add_to(&mut totals);
            match target.scan.product {
                Product::Photos => report.photos = Some(target.summary()),
                Product::Drive => report.drive = Some(target.summary()),
            }
        }
        let cut = |list: &mut Vec<Item>| list.drain(list.len().min(LISTED_MAX)..).count() as u64;
        let Unlisted { skipped, failed } = totals.unlisted.unwrap_or_default();
        let (skipped, failed) = (skipped + cut(totals.skipped), failed + cut(totals.failed));
        *totals.unlisted = (skipped + failed > 0).then_some(Unlisted { skipped, failed });
        (!self.targets.is_empty()).then_some(report)
    }
}

impl Target {
    fn summary(&self) -> TakeoutFolder {
        let report = &self.scan.report;
        TakeoutFolder {
            folder: self.folder.name.to_string(),
            found: report.found,
            stored: self.count(|step| matches!(step, Step::Store(_))),
            moved: self.count(|step| matches!(step, Step::Move(..))),
            unchanged: self.count(|step| matches!(step, Step::Keep(..))),
            duplicates: report.duplicates,
            metadata: report.metadata,
            skipped: report.skipped.len() as u64,
            failed: report.failed.len() as u64 + self.count(|step| matches!(step, Step::Fail(_))),
            undated: self.scan.items.iter().filter(|item| item.is_undated).count() as u64,
            albums: self.scan.albums.len() as u64,
        }
    }

    fn add_to(&self, totals: &mut Totals<'_>) {
        let (files, report) = (self.summary(), &self.scan.report);
        let added = [files.stored, files.moved, files.unchanged].into_iter();
        for (total, (files, documents)) in
            totals.counts.iter_mut().zip(added.zip(self.documents.counts()))
        {
            **total += files + documents;
        }
        let line =
            |path: &str, reason: &str| Item { path: path.to_owned(), reason: reason.to_owned() };
        let edited = SkipReason::Edited.to_string();
        totals.skipped.extend(self.documents.edited().iter().map(|it| line(it.as_str(), &edited)));
        totals.skipped.extend(report.skipped.iter().map(|(path, reason)| line(path, reason)));
        totals.failed.extend(report.failed.iter().map(|(path, reason)| line(path, reason)));
        for (path, what) in &report.warnings {
            warn(totals.losses, path, what);
        }
        for (item, (step, _)) in self.scan.items.iter().zip(&self.steps) {
            match step {
                Step::Store(path) => {
                    *totals.bytes += item.bytes;
                    if path.as_str() != rhizome_files::nfc(&item.path) {
                        let what = "another file has this name, so a number was added";
                        warn(totals.losses, &item.source, what);
                    }
                }
                Step::Fail(reason) => totals.failed.push(line(&item.source, reason)),
                Step::Keep(..) | Step::Move(..) => {}
            }
        }
    }

    fn samples(&self) -> Vec<SampleDocument> {
        let new = (0..self.steps.len()).filter(|at| matches!(self.steps[*at].0, Step::Store(_)));
        let sample = |file: rhizome_takeout::documents::Placed<'_>| SampleDocument {
            path: format!("{}/{}", self.folder.name, file.path),
            source: file.item.source.clone(),
            fields: serde_json::json!({ "name": file.path.name(), "bytes": file.item.bytes }),
        };
        new.take(SAMPLES).filter_map(|at| self.placed(at)).map(sample).collect()
    }
}

fn warn(losses: &mut Vec<Loss>, path: &str, what: &str) {
    match losses.iter_mut().find(|loss| loss.what == what) {
        Some(loss) => loss.count += 1,
        None => losses.push(Loss { what: what.to_owned(), count: 1, path: path.to_owned() }),
    }
}
