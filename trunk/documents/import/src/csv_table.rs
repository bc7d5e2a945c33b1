//! Tables of comma-separated values: one row, one document.
//!
//! Encoding, separator, header row and column types are detected unless options set them. The text
//! stays in memory while the rows are parsed one by one.

mod code_format;
mod columns;
mod dialect;
mod released;
mod sheet;
mod workbook;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor};

use csv::{Position, Reader, ReaderBuilder, StringRecord};
use encoding_rs::WINDOWS_1252;

use crate::field::{content_hash, short_hash};
use crate::import::{Draft, Former, Origin};
use crate::item::{ItemError, LossKind};
use crate::layout::Column;
use crate::names::{collection_name, cut, field_name};
use crate::options::Options;
use crate::path::{extension, stem};
use crate::plan::ITEMS_MAX;
use crate::report::REPORT_LINES_MAX;
use crate::text::decode_owned;

use columns::{Profile, Typed};
use dialect::{Dialect, is_blank};
use sheet::{CellTypes, Codes, LINE_BREAK};
pub use workbook::split_sheet;
pub(crate) use workbook::{Workbook, has_workbook_name, tables};
pub use write::TableWriter;
use write::unescape_formula;

/// Longest table that is read: its text is held in memory, on a phone too.
pub const CSV_BYTES_MAX: u64 = 256 << 20;

/// Longest cell; a longer one mostly means that a quote is missing and swallowed the rows below.
pub const CELL_BYTES_MAX: usize = 1 << 20;

/// Most columns; spreadsheets end at 16,384, but a document that wide is a mistake.
pub const COLUMNS_MAX: usize = 2_000;

/// A row of more cells fails its table, not only itself: reading it takes 16 bytes for each.
const CELLS_READ_MAX: usize = 1 << 20;

/// Extensions of tables.
pub(crate) const EXTENSIONS: [&str; 2] = ["csv", "tsv"];

/// Delimiters that are tried. Of two that fit alike the first is taken: commas stand in prose and
/// in numbers, too.
const DELIMITERS: [u8; 4] = *b"\t;,|";

/// Texts that any program exports beside tables, by how they begin.
const OTHERS: [(&str, &str); 2] = [("BEGIN:VCARD", "a vCard"), ("BEGIN:VCALENDAR", "a calendar")];

/// Labels of a summary row.
const TOTALS: [&str; 4] = ["total", "totals", "grand total", "sum"];

/// Names of columns that name rows, the best first.
pub(crate) const ID_COLUMNS: [&str; 5] = ["id", "uuid", "guid", "uid", "_id"];

struct Row {
    at: Position,
    original_id: String,
    /// Whether that is its id, which others may have, too.
    has_id: bool,
    repeats_id: bool,
    former: Option<Former>,
}

/// A table's text, and the one reader of its rows: making another takes longer than a row does.
type Rows = Reader<Cursor<Vec<u8>>>;

/// A table that was read.
pub(crate) struct Table {
    path: String,
    collection: String,
    reader: Rows,
    /// `None` for a column with neither a name nor values.
    columns: Vec<Option<Typed>>,
    /// Only sheets have typed cells.
    cell_types: Option<CellTypes>,
    rows: Vec<Row>,
    losses: Vec<LossKind>,
}

/// Reads the table at `path`.
pub(crate) fn load(origin: &mut Origin<'_>, path: &str) -> Result<Table, ItemError> {
    load_with(origin, path, Codes::Displayed)
}

/// The identities that the rows of a sheet had while only formats such as `00000` marked codes.
fn former_sheet_rows(origin: &mut Origin<'_>, path: &str) -> BTreeMap<u64, Former> {
    let Ok(mut table) = load_with(origin, path, Codes::ZerosOnly) else { return BTreeMap::new() };
    let rows = table.rows.len();
    let former = |row: usize| {
        let draft = table.draft(row as u64).ok()?;
        let hash = content_hash(&draft.collection, &draft.fields);
        Some((table.rows[row].at.line(), Former { name: Some(draft.original_id), hash }))
    };
    (0..rows).filter_map(former).collect()
}

fn load_with(origin: &mut Origin<'_>, path: &str, codes: Codes) -> Result<Table, ItemError> {
    let mut losses = Vec::new();
    let mut options = origin.options.clone();
    let sheet = split_sheet(path).filter(|_| !origin.library.entries.contains_key(path));
    let ((mut text, former), cell_types) = match sheet {
        Some(sheet) => {
            options.separator = Some(',');
            let (text, types) = workbook::read(origin, sheet, codes, &mut losses)?;
            let former = types.has_formatted_codes().then(|| former_sheet_rows(origin, path));
            ((text, former.unwrap_or_default()), Some(types))
        }
        None => (read_text(origin, path, &mut losses)?, None),
    };
    let dialect = Dialect::detect(&text, &extension(path), &options, &mut losses);
    if sheet.is_none()
        && let Some(unpadded) = dialect.unpad(&text)
    {
        text = unpadded;
    }
    if widest_row(&text.as_bytes()[dialect.start..], dialect.delimiter) > CELLS_READ_MAX {
        return Err(ItemError::TooManyColumns { columns_max: COLUMNS_MAX });
    }
    // Blank lines replace the preamble, so that reported line numbers stay those of the file.
    let blank = "\n".repeat(text[..dialect.start].matches('\n').count());
    text.replace_range(..dialect.start, &blank);
    let reader = reader(Cursor::new(text.into_bytes()), dialect.delimiter);
    let mut table = Table {
        path: path.to_owned(),
        collection: collection(path),
        reader,
        columns: Vec::new(),
        cell_types,
        rows: Vec::new(),
        losses,
    };
    table.index(&dialect, origin.options, former)?;
    Ok(table)
}

/// The text of a table, and the former identities of its rows by line.
fn read_text(
    origin: &Origin<'_>,
    path: &str,
    losses: &mut Vec<LossKind>,
) -> Result<(String, BTreeMap<u64, Former>), ItemError> {
    let with_line_feeds =
        |text: String| if text.contains('\n') { text } else { text.replace('\r', "\n") };
    let bytes = origin.source.read(path, CSV_BYTES_MAX)?;
    let former_path = origin.source.former_path(path).unwrap_or_else(|| path.to_owned());
    let is_legacy = std::str::from_utf8(&bytes).is_err() && !bytes.contains(&0);
    let former = is_legacy.then(|| {
        released::rows(&former_path, &with_line_feeds(WINDOWS_1252.decode(&bytes).0.into_owned()))
    });
    let decoded = decode_owned(bytes, origin.encoding)?;
    losses.extend(decoded.loss);
    let text = with_line_feeds(decoded.text);
    let begins = |with: &str| cut(text.trim_start(), with.len()).eq_ignore_ascii_case(with);
    if let Some((_, what)) = OTHERS.iter().find(|(with, _)| begins(with)) {
        return Err(ItemError::NoTable { what });
    }
    let former = former.unwrap_or_else(|| released::rows(&former_path, &text));
    Ok((text, former))
}

/// The most delimiters in one row, by the reader's rules of quotes.
fn widest_row(text: &[u8], delimiter: u8) -> usize {
    // The reader skips it, also where decoding has taken one away before.
    let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    let (mut widest, mut count, mut is_quoted, mut may_open) = (0, 0, false, true);
    for &byte in text {
        let ends_row = matches!(byte, b'\n' | b'\r');
        if byte == b'"' && (is_quoted || may_open) {
            // One that follows a closing one stands for itself, and the quotes go on.
            (is_quoted, may_open) = (!is_quoted, true);
        } else if !is_quoted {
            count = if ends_row { 0 } else { count + usize::from(byte == delimiter) };
            (widest, may_open) = (widest.max(count), ends_row || byte == delimiter);
        }
    }
    widest
}

/// What tells that the row which was read last, and starts `at`, may have swallowed others.
fn stray_quote(
    reader: &Reader<Cursor<Vec<u8>>>,
    row: &StringRecord,
    at: &Position,
    delimiter: u8,
) -> Option<LossKind> {
    let bytes = (reader.position().byte() - at.byte()) as usize;
    let written = from(reader.get_ref().get_ref(), at).get(..bytes).unwrap_or_default();
    // Many programs that part cells by tabs quote nothing: there a quote is a letter.
    let holds_rows = |cell: &str| delimiter == b'\t' && cell.contains('\t') && cell.contains('\n');
    let is_stray = has_stray_quote(written, delimiter) || row.iter().any(holds_rows);
    is_stray.then(|| LossKind::StrayQuote { line: at.line() })
}

/// Whether text follows a closing quote in a row, which RFC 4180 does not allow.
fn has_stray_quote(row: &[u8], delimiter: u8) -> bool {
    let (mut is_quoted, mut may_open, mut has_closed) = (false, true, false);
    for &byte in row {
        if byte == b'"' && (is_quoted || may_open) {
            (has_closed, is_quoted, may_open) = (is_quoted, !is_quoted, true);
        } else if !is_quoted {
            may_open = matches!(byte, b'\n' | b'\r') || byte == delimiter;
            if std::mem::take(&mut has_closed) && !may_open {
                return true;
            }
        }
    }
    false
}

/// Where a row starts. The reader counts from before the line ends that it skips.
fn start_of(record: &StringRecord, text: &[u8]) -> Position {
    let mut at = record.position().cloned().unwrap_or_else(Position::new);
    let skipped = from(text, &at).iter().take_while(|byte| matches!(byte, b'\r' | b'\n'));
    at.set_line(at.line() + skipped.filter(|byte| **byte == b'\n').count() as u64);
    at
}

fn from<'a>(text: &'a [u8], at: &Position) -> &'a [u8] {
    usize::try_from(at.byte()).ok().and_then(|at| text.get(at..)).unwrap_or_default()
}

/// Whether the last row ends within quotes: then it takes in another line, too.
fn is_open(last: &[u8], delimiter: u8) -> bool {
    reader(io::Read::chain(last, &b"\nmore"[..]), delimiter).byte_records().count() == 1
}

/// The collection that the table at `path` becomes.
pub(crate) fn collection(path: &str) -> String {
    match split_sheet(path) {
        Some((file, sheet)) => collection_name(&workbook::table_name(file, sheet)),
        None => collection_name(stem(path)),
    }
}

impl Table {
    /// Reads all rows once, to name them and to find the column types.
    fn index(
        &mut self,
        dialect: &Dialect,
        options: &Options,
        mut former: BTreeMap<u64, Former>,
    ) -> Result<(), ItemError> {
        let Table { reader, losses, rows, .. } = self;
        let (mut first, mut record) = (StringRecord::new(), StringRecord::new());
        if !reader.read_record(&mut first)? {
            return Err(ItemError::EmptyTable);
        }
        if first.len() > COLUMNS_MAX {
            return Err(ItemError::TooManyColumns { columns_max: COLUMNS_MAX });
        }
        let mut last = start_of(&first, reader.get_ref().get_ref());
        if dialect.has_header {
            losses.extend(stray_quote(reader, &first, &last, dialect.delimiter));
        } else {
            first = (1..=first.len()).map(|number| format!("column {number}")).collect();
            reader.seek(Position::new())?;
        }
        let names = header(first.iter().map(unescape_formula), losses);
        let stated_id =
            options.id_column.as_ref().map(|name| position(&names, name)).transpose()?;
        let mut ids = Ids::new(&self.path, stated_id.or_else(|| id_column(&names)));
        let mut profiles = profiles(&names, options, self.cell_types.is_some())?;
        while reader.read_record(&mut record)? {
            if is_blank(&record) {
                continue;
            }
            if rows.len() >= ITEMS_MAX {
                return Err(ItemError::invalid(format!(
                    "table has over {ITEMS_MAX} rows; split the file"
                )));
            }
            last = start_of(&record, reader.get_ref().get_ref());
            let is_header = record.len() > 1 && record == first;
            if losses.len() < REPORT_LINES_MAX {
                losses.extend(stray_quote(reader, &record, &last, dialect.delimiter));
                losses.extend(
                    is_header.then(|| LossKind::Omitted("a repeated header row".to_owned())),
                );
            }
            if is_header {
                continue;
            }
            for (column, (profile, cell)) in profiles.iter_mut().zip(&record).enumerate() {
                let own = self.cell_types.as_ref().and_then(|it| it.get(last.line(), column));
                profile.add(cell, own, last.line());
            }
            let mut row = ids.name(&record, last.clone());
            row.former = former
                .remove(&last.line())
                .map(|it| Former { name: it.name.filter(|name| *name != row.original_id), ..it });
            rows.push(row);
        }
        if is_open(from(reader.get_ref().get_ref(), &last), dialect.delimiter) {
            if rows.is_empty() {
                return Err(ItemError::OpenHeader);
            }
            losses.push(LossKind::OpenQuote { line: last.line() });
        }
        self.columns = columns::finish_all(profiles, &first, dialect.delimiter, losses);
        Ok(())
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }

    pub(crate) fn rows(&self) -> u64 {
        self.rows.len() as u64
    }

    /// What was lost of the table as a whole.
    pub(crate) fn losses(&self) -> &[LossKind] {
        &self.losses
    }

    /// The columns, in order.
    pub(crate) fn columns(&self) -> impl Iterator<Item = Column> {
        self.columns.iter().flatten().map(|typed| typed.column.clone())
    }

    /// The document that row `row` becomes.
    pub(crate) fn draft(&mut self, row: u64) -> Result<Draft, ItemError> {
        let row = usize::try_from(row).ok().and_then(|row| self.rows.get(row));
        let row = row.ok_or(ItemError::Changed)?;
        let (mut record, line) = (StringRecord::new(), row.at.line());
        self.reader.seek(row.at.clone())?;
        self.reader.read_record(&mut record)?;
        if record.iter().any(|cell| cell.len() > CELL_BYTES_MAX) {
            return Err(ItemError::CellTooLarge { line, bytes_max: CELL_BYTES_MAX });
        }
        if record.len() > COLUMNS_MAX {
            return Err(ItemError::TooManyColumns { columns_max: COLUMNS_MAX });
        }
        let mut draft = Draft::new(&*self.collection, row.original_id.clone());
        draft.twin = row.has_id.then(|| named_by_cells(&self.path, &record));
        draft.former = row.former.clone().map(Box::new);
        for (index, cell) in record.iter().enumerate() {
            let (name, field) = match self.columns.get(index) {
                Some(Some(typed)) => {
                    let own = self.cell_types.as_ref().and_then(|types| types.get(line, index));
                    let field = match own {
                        Some(own) => typed.sheet_value(cell, own, line, &mut draft.losses),
                        None => typed.value(cell, line, &mut draft.losses),
                    };
                    (typed.column.name.clone(), field)
                }
                Some(None) => continue,
                None if cell.is_empty() => continue,
                None => {
                    let is_taken = |name: &str| draft.fields.contains_key(name);
                    let name = unused(&format!("column {}", index + 1), is_taken);
                    (name, columns::text(cell))
                }
            };
            draft.fields.insert(name, field);
        }
        if draft.fields.len() != self.columns.iter().flatten().count() {
            draft.losses.push(LossKind::Ragged {
                line,
                cells: record.len(),
                columns: self.columns.len(),
            });
        }
        let label =
            record.iter().map(|cell| cell.trim_matches([' ', ':'])).find(|cell| !cell.is_empty());
        let is_last = self.rows.last().is_some_and(|last| last.at == row.at);
        if is_last
            && label.is_some_and(|label| TOTALS.iter().any(|it| label.eq_ignore_ascii_case(it)))
        {
            draft.losses.push(LossKind::Assumed(format!(
                "line {line} was imported, but looks like a total"
            )));
        }
        if row.repeats_id {
            draft.losses.push(LossKind::RepeatedId { line });
        }
        Ok(draft)
    }
}

fn reader<T: io::Read>(text: T, delimiter: u8) -> Reader<T> {
    ReaderBuilder::new().delimiter(delimiter).has_headers(false).flexible(true).from_reader(text)
}

/// Names for all columns, each once.
fn header<'a>(cells: impl Iterator<Item = &'a str>, losses: &mut Vec<LossKind>) -> Vec<String> {
    let (mut names, mut taken) = (Vec::new(), BTreeSet::<String>::new());
    for (index, cell) in cells.enumerate() {
        let cell = cell.replace(LINE_BREAK, " ");
        let plain = cell.trim();
        let wanted =
            if plain.is_empty() { format!("column {}", index + 1) } else { field_name(plain) };
        let name = unused(&wanted, |name| taken.contains(name));
        taken.insert(name.clone());
        if name != plain {
            let from = cut(plain, 200).to_owned();
            losses.push(LossKind::Renamed { from, to: name.clone() });
        }
        names.push(name);
    }
    names
}

pub(crate) fn unused(wanted: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let mut name = wanted.to_owned();
    let mut count = 1;
    while is_taken(&name) {
        count += 1;
        name = format!("{wanted} {count}");
    }
    name
}

fn id_column(names: &[String]) -> Option<usize> {
    ID_COLUMNS.iter().find_map(|id| names.iter().position(|name| name.eq_ignore_ascii_case(id)))
}

fn profiles(
    names: &[String],
    options: &Options,
    is_sheet: bool,
) -> Result<Vec<Profile>, ItemError> {
    let mut profiles: Vec<_> =
        names.iter().map(|name| Profile::new(name, options.date_order, is_sheet)).collect();
    for (name, stated) in &options.column_types {
        profiles[position(names, name)?].stated = Some(*stated);
    }
    Ok(profiles)
}

/// The index of a column that an option names.
fn position(names: &[String], wanted: &str) -> Result<usize, ItemError> {
    let exact = names.iter().position(|name| name == wanted);
    exact.or_else(|| names.iter().position(|name| name.eq_ignore_ascii_case(wanted))).ok_or_else(
        || {
            let names = names.join(", ");
            ItemError::invalid(format!(
                "no column {wanted:?}; the columns are {}",
                cut(&names, 500)
            ))
        },
    )
}

/// Names rows: by their id if they have one, else by their content.
struct Ids<'a> {
    path: &'a str,
    column: Option<usize>,
    taken: BTreeSet<String>,
    twins: BTreeMap<String, u64>,
}

impl<'a> Ids<'a> {
    fn new(path: &'a str, column: Option<usize>) -> Self {
        Self { path, column, taken: BTreeSet::new(), twins: BTreeMap::new() }
    }

    fn name(&mut self, record: &StringRecord, at: Position) -> Row {
        let id = self.column.and_then(|column| record.get(column)).map(str::trim);
        if let Some(id) = id.filter(|id| !id.is_empty() && id.len() <= 1_000) {
            let original_id = format!("{}#id={id}", self.path);
            return Row {
                at,
                original_id,
                has_id: true,
                former: None,
                repeats_id: !self.taken.insert(id.to_owned()),
            };
        }
        let name = named_by_cells(self.path, record);
        let count = self.twins.entry(name.clone()).or_insert(0);
        *count += 1;
        Row {
            at,
            original_id: format!("{name}.{count}"),
            has_id: false,
            former: None,
            repeats_id: false,
        }
    }
}

/// What a row is called by what it holds; rows that hold the same are numbered.
fn named_by_cells(path: &str, record: &StringRecord) -> String {
    format!("{path}#row={}", short_hash(record))
}

#[cfg(test)]
mod tests;
