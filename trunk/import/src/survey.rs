//! The first look at a source: every item is read once, and what a plan needs of it is kept.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use crate::csv_table;
use crate::earlier::{Common, Earlier, Place, continues};
use crate::field::{ContentHash, content_hash};
use crate::google_keep;
use crate::import::{Draft, Import};
use crate::item::{Action, Importer, ItemError, Loss, SkipReason};
use crate::markdown;
use crate::path::{extension, file_name, folder, hidden_part};
use crate::plan::{ITEMS_MAX, PlanError, Progress};
use crate::source::Refusal;
use crate::twins;

/// How many rows pass between two words about progress.
const ROWS_PER_WORD: u64 = 1_000;

/// How many files are looked into to find out what a source is instead.
const GUESSES_MAX: usize = 20;

/// Extensions of archives, which are not looked into from inside a source.
const ARCHIVES: [&str; 7] = ["zip", "tgz", "gz", "tar", "7z", "rar", "textpack"];

/// Everything in a source.
#[derive(Debug)]
pub struct Survey {
    pub(crate) importer: Importer,
    pub(crate) found: Vec<Found>,
    /// What is lost, with the place in `found` of the item that loses it; none for a whole table.
    pub(crate) losses: Vec<(Option<usize>, Loss)>,
    columns: BTreeSet<(String, String)>,
}

/// An item, or a file that is none.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) path: String,
    pub(crate) row: Option<u64>,
    pub(crate) bytes: u64,
    pub(crate) what: What,
}

#[derive(Debug)]
pub(crate) enum What {
    Item(Item),
    /// What happens to it in any case.
    Other(Action),
}

/// What is kept of an item that was read.
#[derive(Debug)]
pub(crate) struct Item {
    /// Its own name at the source.
    pub(crate) name: String,
    /// What it is called after if others have that name, too; none if none can.
    pub(crate) twin: Option<String>,
    pub(crate) content_hash: ContentHash,
    pub(crate) changed_ms: Option<i64>,
    pub(crate) attachments: u64,
    pub(crate) attachment_bytes: u64,
}

impl Found {
    pub(crate) fn item(&self) -> Option<&Item> {
        match &self.what {
            What::Item(item) => Some(item),
            What::Other(_) => None,
        }
    }
}

impl Survey {
    /// Whether this source continues the imports that brought `earlier`, which came from `place`.
    #[must_use]
    pub fn continues(&self, earlier: &Earlier, place: Place) -> bool {
        let names = twins::names(&self.found, earlier);
        let mut items = Common { theirs: earlier.items.len(), ..Common::default() };
        for (at, found) in self.found.iter().enumerate() {
            let Some(item) = found.item() else { continue };
            items.ours += 1;
            if let Some(known) = earlier.items.get(names.get(&at).unwrap_or(&item.name)) {
                items.named += 1;
                items.equal += usize::from(known.content_hash == item.content_hash);
            }
        }
        let is_table = self.importer == Importer::Csv;
        let columns = is_table.then(|| Common::of_columns(&self.columns, &earlier.columns, items));
        continues(place, items, columns)
    }
}

impl Import<'_> {
    /// Reads everything in the source; `progress` is called often, and its break ends the reading.
    ///
    /// # Errors
    ///
    /// When the caller stops it or there are too many items; broken items are part of the survey.
    pub fn survey(
        &mut self,
        progress: &mut dyn FnMut(Progress) -> ControlFlow<()>,
    ) -> Result<Survey, PlanError> {
        let candidates = self.candidates(self.importer);
        let length = |path: &String| self.library.entries.get(path).map_or(0, |file| file.bytes);
        let bytes = candidates.iter().map(length).sum();
        let (found, losses, columns) = (Vec::new(), Vec::new(), BTreeSet::new());
        let survey = Survey { importer: self.importer, found, losses, columns };
        let at = Progress { bytes, ..Progress::default() };
        let mut surveyor = Surveyor { progress, at, survey };
        for path in &candidates {
            let bytes = self.library.entries.get(path).map_or(0, |file| file.bytes);
            if self.importer == Importer::Csv {
                surveyor.table(self, path, bytes)?;
            } else {
                let draft = self.draft(path, None);
                surveyor.outcome(self, path, None, bytes, draft)?;
            }
            surveyor.at.bytes_done += bytes;
            surveyor.word()?;
        }
        surveyor.leftovers(self, &candidates)?;
        Ok(surveyor.survey)
    }

    /// Which importer finds something in the source, where this one found nothing.
    pub fn other_importer(&mut self) -> Option<Importer> {
        let own = self.importer;
        let others = [Importer::Keep, Importer::Markdown, Importer::Csv];
        others.into_iter().filter(|other| *other != own).find(|other| {
            let candidates = self.candidates(*other);
            *other != Importer::Keep && !candidates.is_empty()
                || candidates.iter().take(GUESSES_MAX).any(|path| self.is_note(path))
        })
    }

    /// Whether a file is a note as Keep writes it.
    fn is_note(&mut self, path: &str) -> bool {
        matches!(google_keep::read(&mut self.origin(), path), Ok(Some(_)))
    }

    /// The files that are items or hold items. A single file counts whatever its ending, unless it
    /// is an archive or hidden.
    fn candidates(&self, importer: Importer) -> Vec<String> {
        let extensions: &[&str] = match importer {
            Importer::Markdown => &markdown::EXTENSIONS,
            Importer::Keep => &google_keep::EXTENSIONS,
            Importer::Csv => &csv_table::EXTENSIONS,
        };
        let mut found = self.library.with_extension(extensions);
        // Keep names files after titles, which may begin with a dot; `._` is what macOS adds.
        let is_titled = |path: &str| {
            let is_shown =
                hidden_part(folder(path)).is_none() && !file_name(path).starts_with("._");
            importer == Importer::Keep && is_shown
        };
        found.retain(|path| hidden_part(path).is_none() || is_titled(path));
        if found.is_empty() && importer == self.importer && self.library.entries.len() == 1 {
            let is_plain = |path: &&String| {
                hidden_part(path).is_none() && !ARCHIVES.contains(&extension(path).as_str())
            };
            found.extend(self.library.entries.keys().filter(is_plain).cloned());
        }
        found
    }
}

struct Surveyor<'a> {
    progress: &'a mut dyn FnMut(Progress) -> ControlFlow<()>,
    at: Progress,
    survey: Survey,
}

impl Surveyor<'_> {
    fn table(&mut self, import: &mut Import<'_>, path: &str, bytes: u64) -> Result<(), PlanError> {
        let rows = match import.table(path) {
            Ok(table) => {
                for what in table.losses() {
                    let loss = Loss { path: path.to_owned(), what: what.clone() };
                    self.survey.losses.push((None, loss));
                }
                let columns = table.columns().map(|name| (path.to_owned(), name.to_owned()));
                self.survey.columns.extend(columns);
                table.rows()
            }
            Err(error) => return self.outcome(import, path, None, bytes, Err(error)),
        };
        if rows == 0 {
            return self.left(path, bytes, Action::Skip(SkipReason::NoRows));
        }
        for row in 0..rows {
            let draft = import.draft(path, Some(row));
            self.outcome(import, path, Some(row), bytes / rows, draft)?;
            if row % ROWS_PER_WORD == 0 {
                self.word()?;
            }
        }
        Ok(())
    }

    fn outcome(
        &mut self,
        import: &Import<'_>,
        path: &str,
        row: Option<u64>,
        bytes: u64,
        draft: Result<Option<Draft>, ItemError>,
    ) -> Result<(), PlanError> {
        self.at.items += 1;
        let what = match draft {
            Ok(Some(draft)) => {
                let at = Some(self.survey.found.len());
                let loss = |what| (at, Loss { path: path.to_owned(), what });
                self.survey.losses.extend(draft.losses.into_iter().map(loss));
                let file_ms = import.library.entries.get(path).and_then(|file| file.modified_ms);
                let file_ms = file_ms.and_then(|time_ms| i64::try_from(time_ms).ok());
                What::Item(Item {
                    content_hash: content_hash(&draft.collection, &draft.fields),
                    name: draft.original_id,
                    twin: draft.twin,
                    changed_ms: draft.changed_ms.or(file_ms),
                    attachments: draft.attachments.len() as u64,
                    attachment_bytes: draft.attachments.iter().map(|file| file.bytes).sum(),
                })
            }
            Ok(None) => What::Other(Action::Skip(SkipReason::NotKeep)),
            Err(error) => What::Other(Action::Fail(error.chain())),
        };
        self.add(Found { path: path.to_owned(), row, bytes, what })
    }

    fn leftovers(&mut self, import: &Import<'_>, used: &[String]) -> Result<(), PlanError> {
        let used: BTreeSet<&String> = used.iter().collect();
        // One line for a hidden folder, not one for each of its thousand files.
        let mut hidden = BTreeSet::new();
        for (path, reason) in &import.library.refused {
            // A name with `..` only looks hidden.
            match hidden_part(path).filter(|_| !matches!(reason, Refusal::Path(_))) {
                Some(part) if hidden.insert(part) => self.left_hidden(part)?,
                Some(_) => {}
                None => {
                    self.left(path, 0, Action::Fail(ItemError::from(reason.clone()).chain()))?;
                }
            }
        }
        for (path, entry) in &import.library.entries {
            if used.contains(path) || import.library.is_referenced(path) {
                continue;
            }
            if let Some(part) = hidden_part(path) {
                if hidden.insert(part) {
                    self.left_hidden(part)?;
                }
                continue;
            }
            if let Some(reason) = leftover_reason(import, path) {
                self.left(path, entry.bytes, Action::Skip(reason))?;
            }
        }
        Ok(())
    }

    fn left_hidden(&mut self, part: &str) -> Result<(), PlanError> {
        self.left(part, 0, Action::Skip(SkipReason::Hidden))
    }

    fn left(&mut self, path: &str, bytes: u64, action: Action) -> Result<(), PlanError> {
        self.add(Found { path: path.to_owned(), row: None, bytes, what: What::Other(action) })
    }

    fn add(&mut self, found: Found) -> Result<(), PlanError> {
        if self.survey.found.len() >= ITEMS_MAX {
            return Err(PlanError::TooManyItems { items_max: ITEMS_MAX });
        }
        self.survey.found.push(found);
        Ok(())
    }

    fn word(&mut self) -> Result<(), PlanError> {
        match (self.progress)(self.at) {
            ControlFlow::Continue(()) => Ok(()),
            ControlFlow::Break(()) => Err(PlanError::Stopped),
        }
    }
}

/// Why a file is left out; none for what needs no word: Keep writes each note as HTML, too.
fn leftover_reason(import: &Import<'_>, path: &str) -> Option<SkipReason> {
    let ending = extension(path);
    if ARCHIVES.contains(&ending.as_str()) {
        return Some(SkipReason::NestedArchive);
    }
    let twin = path.rsplit_once('.').map(|(stem, _)| format!("{stem}.json"));
    let has_twin = twin.is_some_and(|twin| import.library.entries.contains_key(&twin));
    match import.importer {
        Importer::Keep if ending == "html" && has_twin => None,
        Importer::Keep | Importer::Markdown => Some(SkipReason::NotReferenced),
        Importer::Csv => Some(SkipReason::OtherKind),
    }
}
