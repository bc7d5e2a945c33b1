//! The first look at a source: every item is read once, and what a plan needs of it is kept.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use encoding_rs::Encoding;

use crate::content_lines::Lines;
use crate::csv_table::{self, split_sheet};
use crate::detect::{ARCHIVES, candidates, detect_in, format_of};
use crate::earlier::{Columns, Common, Earlier, Place, continues};
use crate::field::{ContentHash, Fields, content_hash};
use crate::import::{Draft, Former, Import};
use crate::importer::Importer;
use crate::item::{Action, ItemError, Loss, SkipReason};
use crate::layout::Column;
use crate::misread::{self, Reading};
use crate::path::{extension, file_name, hidden_part};
use crate::plan::{ITEMS_MAX, PlanError, Progress};
use crate::records::FILE_BYTES_MAX;
use crate::revision::{Existing, Revision};
use crate::source::Refusal;
use crate::takeout::FileFolders;
use crate::twins;
use crate::unsupported::advice;

/// How many rows pass between two words about progress.
const ROWS_PER_WORD: u64 = 1_000;

/// Everything in a source.
#[derive(Debug)]
pub struct Survey {
    pub(crate) importer: Importer,
    pub(crate) found: Vec<Found>,
    /// What is lost, with the place in `found` of the item that loses it; none for a whole table.
    pub(crate) losses: Vec<(Option<usize>, Loss)>,
    columns: BTreeSet<(String, String)>,
    /// The columns of each table, in order.
    pub(crate) headers: BTreeMap<String, Vec<Column>>,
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
    pub(crate) has_weak_id: bool,
    pub(crate) is_deleted: bool,
    pub(crate) reading: Reading,
    /// What earlier imports may have made of it.
    pub(crate) formers: Vec<Former>,
    pub(crate) replaces: Vec<String>,
    pub(crate) revision: Option<Box<Revision>>,
    pub(crate) format: Importer,
    pub(crate) content_hash: ContentHash,
    pub(crate) changed_ms: Option<i64>,
    pub(crate) attachments: u64,
    pub(crate) attachment_bytes: u64,
}

impl Item {
    /// Its content hash, then its former ones.
    pub(crate) fn hashes(&self) -> impl Iterator<Item = ContentHash> {
        [self.content_hash].into_iter().chain(self.formers.iter().map(|former| former.hash))
    }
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
        let names = twins::names(&self.found, earlier, &Existing::default());
        let stored: BTreeSet<&String> = earlier.items.keys().collect();
        let was_imported = |id: &String| twins::variants(id, &stored).next().is_some();
        let mut items = Common { theirs: earlier.items.len(), ..Common::default() };
        for (at, found) in self.found.iter().enumerate() {
            let Some(item) = found.item() else { continue };
            items.ours += 1;
            let name = names.get(&at).unwrap_or(&item.name);
            if let Some(known) = earlier.items.get(name) {
                let before = earlier.bodies.get(name).unwrap_or(&known.content_hash);
                let was_equal = item.formers.iter().any(|former| former.hash == *before);
                items.named += 1;
                items.equal += usize::from(was_equal || known.content_hash == item.content_hash);
            } else if !item.replaces.is_empty() && item.replaces.iter().all(was_imported) {
                items.named += 1;
                items.equal += 1;
            }
        }
        let is_table = self.importer.is_tabular();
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
        let candidates = candidates(self.source, &self.library, self.importer);
        let bytes = candidates.iter().map(|(path, _)| self.library.entries[path].bytes).sum();
        let losses = self.source.warnings().into_iter().map(|loss| (None, loss)).collect();
        let survey = Survey {
            importer: self.importer,
            found: Vec::new(),
            losses,
            columns: BTreeSet::new(),
            headers: BTreeMap::new(),
        };
        let at = Progress { bytes, ..Progress::default() };
        let mut surveyor =
            Surveyor { progress, at, survey, format: self.importer, reading: Reading::Certain };
        for (path, format) in &candidates {
            let bytes = self.library.entries[path].bytes;
            let bytes_done = surveyor.at.bytes_done + bytes;
            (surveyor.format, surveyor.reading) = (*format, Reading::Certain);
            let start = (surveyor.survey.found.len(), surveyor.survey.losses.len());
            match format {
                Importer::Csv => surveyor.tables(self, path, bytes)?,
                Importer::Markdown | Importer::Keep | Importer::Notion => {
                    let draft = self.draft(*format, path, None);
                    surveyor.outcome(self, path, None, bytes, draft)?;
                }
                _ => surveyor.records(self, path, bytes)?,
            }
            surveyor.add_misreadings(self, path, start)?;
            surveyor.at.bytes_done = bytes_done;
            surveyor.word()?;
        }
        surveyor.leftovers(self, &candidates.iter().map(|(path, _)| path).collect())?;
        Ok(surveyor.survey)
    }

    /// The importer that detection chooses for the source, if it is not this one.
    pub fn other_importer(&mut self) -> Option<Importer> {
        detect_in(self.source, &self.library).filter(|other| *other != self.importer)
    }
}

struct Surveyor<'a> {
    progress: &'a mut dyn FnMut(Progress) -> ControlFlow<()>,
    at: Progress,
    survey: Survey,
    /// The format of the current file.
    format: Importer,
    /// How it was decoded, as far as its items have told.
    reading: Reading,
}

impl Surveyor<'_> {
    fn records(
        &mut self,
        import: &mut Import<'_>,
        path: &str,
        bytes: u64,
    ) -> Result<(), PlanError> {
        let mut columns = Columns::default();
        for row in 0.. {
            let record = match import.record(self.format, path, row) {
                Ok(Some(record)) => record,
                Ok(None) if row > 0 => break,
                Ok(None) => {
                    let reason = SkipReason::Unsupported("file contains no items");
                    return self.left(path, bytes, Action::Skip(reason));
                }
                Err(error) => return self.outcome(import, path, None, bytes, Err(error)),
            };
            let bytes = record.bytes;
            let draft = record.convert(&mut import.origin()).map_err(|error| match error {
                ItemError::Skipped(_) => error,
                _ => ItemError::invalid(format!("item {}: {}", row + 1, error.chain())),
            });
            if let (Ok(draft), true) = (&draft, self.format.is_tabular()) {
                columns.add(path, draft.fields.keys().map(String::as_str));
            }
            // Embedded files count as attachments. In the record they are base64.
            let files = draft.iter().flat_map(|draft| &draft.attachments);
            let embedded = files.filter(|file| file.embedded.is_some());
            let encoded: u64 = embedded.map(|file| file.bytes * 4 / 3).sum();
            self.outcome(import, path, Some(row), bytes.saturating_sub(encoded), draft)?;
            self.at.bytes_done += bytes;
            self.word()?;
        }
        self.survey.columns.extend(columns.most());
        Ok(())
    }

    fn tables(&mut self, import: &mut Import<'_>, path: &str, bytes: u64) -> Result<(), PlanError> {
        let tables = match csv_table::tables(&mut import.origin(), path) {
            Ok(tables) => tables,
            Err(error) => return self.outcome(import, path, None, bytes, Err(error)),
        };
        tables.iter().try_for_each(|table| self.table(import, table, bytes / tables.len() as u64))
    }

    fn table(&mut self, import: &mut Import<'_>, path: &str, bytes: u64) -> Result<(), PlanError> {
        let stated = import.encoding;
        let rows = match import.table(path) {
            Ok(table) => {
                for what in table.losses() {
                    self.reading = self.reading.max(Reading::of(what, stated));
                    let loss = Loss { path: path.to_owned(), what: what.clone() };
                    self.survey.losses.push((None, loss));
                }
                self.survey.headers.insert(path.to_owned(), table.columns().collect());
                let columns = table.columns().map(|column| (path.to_owned(), column.name));
                self.survey.columns.extend(columns);
                table.rows()
            }
            Err(error) => return self.outcome(import, path, None, bytes, Err(error)),
        };
        if rows == 0 {
            return self.left(path, bytes, Action::Skip(SkipReason::NoRows));
        }
        for row in 0..rows {
            let draft = import.draft(Importer::Csv, path, Some(row));
            self.outcome(import, path, Some(row), bytes / rows, draft)?;
            if row % ROWS_PER_WORD == 0 {
                self.word()?;
            }
        }
        Ok(())
    }

    /// Adds the identities that the items of a legacy file have in other encodings. `start` is the
    /// index of the file's first item and first loss.
    fn add_misreadings(
        &mut self,
        import: &mut Import<'_>,
        path: &str,
        start: (usize, usize),
    ) -> Result<(), PlanError> {
        use Importer::{Bookmarks, Calendar, Contacts, Csv, Evernote, Json, Roam};
        let guesses = self.survey.losses[start.1..].iter().filter_map(|it| it.1.what.encoding());
        let used: BTreeSet<_> = guesses.chain(import.encoding.map(Encoding::name)).collect();
        let has_text_ids =
            matches!(self.format, Bookmarks | Calendar | Contacts | Csv | Evernote | Json | Roam);
        // The items of a workbook have the paths of its sheets.
        let is_text = self.survey.found.get(start.0).is_some_and(|found| found.path == path);
        if used.is_empty() || !has_text_ids || !is_text {
            return Ok(());
        }
        // ENEX files are streamed.
        let bytes = (self.format != Evernote).then(|| import.source.read(path, FILE_BYTES_MAX));
        let bytes = bytes.and_then(Result::ok).unwrap_or_default();
        let sample = matches!(self.format, Calendar | Contacts).then(|| Lines::sample(&bytes));
        let sample = sample.unwrap_or(bytes.as_slice().into());
        let encodings = misread::encodings(&sample, &used, import.encoding.is_some());
        drop(sample);
        drop(bytes);
        for encoding in encodings {
            let stated = import.replace_encoding(Some(encoding));
            let rows = self.identities(import, path);
            import.replace_encoding(stated);
            // From the end, because a table's header can be detected differently.
            let found = self.survey.found[start.0..].iter_mut().rev();
            for (found, formers) in found.zip(rows?.into_iter().rev()) {
                let What::Item(item) = &mut found.what else { continue };
                for Former { name, hash } in formers {
                    let former = Former { name: name.filter(|name| *name != item.name), hash };
                    if hash != item.content_hash && !item.formers.contains(&former) {
                        item.formers.push(former);
                    }
                }
            }
        }
        Ok(())
    }

    /// The present and the former identity of each row or record of a file.
    fn identities(
        &mut self,
        import: &mut Import<'_>,
        path: &str,
    ) -> Result<Vec<Vec<Former>>, PlanError> {
        let mut rows = Vec::new();
        for row in 0..ITEMS_MAX as u64 {
            let draft = if self.format == Importer::Csv {
                let Some(table) = import.table(path).ok().filter(|it| row < it.rows()) else {
                    break;
                };
                table.draft(row)
            } else {
                let Ok(Some(record)) = import.record(self.format, path, row) else { break };
                record.convert(&mut import.origin())
            };
            rows.push(draft.map_or(Vec::new(), |draft| {
                let hash = content_hash(&draft.collection, &draft.fields);
                let present = Former { name: Some(draft.original_id), hash };
                [present].into_iter().chain(draft.former.map(|former| *former)).collect()
            }));
            if row % ROWS_PER_WORD == 0 {
                self.word()?;
            }
        }
        Ok(rows)
    }

    fn outcome(
        &mut self,
        import: &Import<'_>,
        path: &str,
        row: Option<u64>,
        bytes: u64,
        draft: Result<Draft, ItemError>,
    ) -> Result<(), PlanError> {
        self.at.items += 1;
        let what = match draft {
            Ok(draft) => {
                // The first item has the warning of a file that is decoded as a whole.
                let is_whole = self.format.is_tabular()
                    || matches!(self.format, Importer::Bookmarks | Importer::Roam);
                let first = if is_whole { self.reading } else { Reading::Certain };
                let own = draft.losses.iter().map(|loss| Reading::of(loss, import.encoding));
                self.reading = own.fold(first, Reading::max);
                let is_plain = self.reading == Reading::Certain || is_ascii(&draft.fields);
                let at = Some(self.survey.found.len());
                let loss = |what| (at, Loss { path: path.to_owned(), what });
                self.survey.losses.extend(draft.losses.into_iter().map(loss));
                let file = split_sheet(path).map_or(path, |(file, _)| file);
                let file_ms = import.library.entries.get(file).and_then(|file| file.modified_ms);
                let file_ms = file_ms.and_then(|time_ms| i64::try_from(time_ms).ok());
                What::Item(Item {
                    content_hash: content_hash(&draft.collection, &draft.fields),
                    name: draft.original_id,
                    twin: draft.twin,
                    has_weak_id: draft.has_weak_id,
                    is_deleted: draft.is_deleted,
                    reading: if is_plain { Reading::Certain } else { self.reading },
                    formers: draft.former.into_iter().map(|former| *former).collect(),
                    replaces: draft.replaces,
                    revision: draft.revision,
                    format: self.format,
                    changed_ms: draft.changed_ms.or(file_ms),
                    attachments: draft.attachments.len() as u64,
                    attachment_bytes: draft.attachments.iter().map(|file| file.bytes).sum(),
                })
            }
            Err(ItemError::Skipped(reason)) => What::Other(Action::Skip(reason)),
            Err(error) => What::Other(Action::Fail(match advice(path) {
                Some(advice) => format!("{}: {advice}", error.chain()),
                None => error.chain(),
            })),
        };
        self.add(Found { path: path.to_owned(), row, bytes, what })
    }

    fn leftovers(
        &mut self,
        import: &Import<'_>,
        used: &BTreeSet<&String>,
    ) -> Result<(), PlanError> {
        // The import of these folders as files has its own report.
        let folders = match import.importer {
            Importer::Takeout => FileFolders::find(import.source, &import.library),
            _ => FileFolders::default(),
        };
        let is_file = |path: &str| folders.locate(path).is_some();
        let is_used = |path: &String| {
            used.contains(path) || import.library.is_referenced(path) || is_file(path)
        };
        // One line for a hidden folder, not one for each of its thousand files.
        // Maildir++ folders only look hidden.
        let mut hidden =
            BTreeSet::from_iter(used.iter().filter_map(|it| crate::maildir::directory(it)));
        for (path, reason) in import.library.refused.iter().filter(|it| !is_file(&it.0)) {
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
            if is_used(path) {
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

fn is_ascii(fields: &Fields) -> bool {
    fields.iter().all(|(name, field)| name.is_ascii() && field.to_json().to_string().is_ascii())
}

/// Why a file is left out; none for what needs no word: Keep writes each note as HTML, too.
fn leftover_reason(import: &Import<'_>, path: &str) -> Option<SkipReason> {
    let ending = extension(path);
    if ARCHIVES.contains(&ending.as_str()) {
        return Some(SkipReason::NestedArchive);
    }
    let twin = path.rsplit_once('.').map(|(stem, _)| format!("{stem}.json"));
    let twin = twin.filter(|twin| ending == "html" && import.library.entries.contains_key(twin));
    let is_keep = |twin: &String| format_of(import.source, twin) == Some(Importer::Keep);
    Some(match import.importer {
        Importer::Keep if twin.is_some() => return None,
        Importer::Takeout if twin.as_ref().is_some_and(is_keep) => return None,
        Importer::Markdown if ending == "txt" => SkipReason::Unsupported(
            "text files are imported only from a source without Markdown files",
        ),
        Importer::Mastodon if file_name(path) == "actor.json" => SkipReason::Unsupported(
            "the profile is not imported, because it can contain your private key",
        ),
        Importer::Keep | Importer::Markdown | Importer::Notion => SkipReason::NotReferenced,
        Importer::Csv | Importer::Mbox => {
            advice(path).map_or(SkipReason::OtherKind, SkipReason::Unsupported)
        }
        _ => SkipReason::OtherKind,
    })
}
