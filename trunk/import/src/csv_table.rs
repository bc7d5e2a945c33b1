//! Tables of comma-separated values: one row, one document.
//!
//! Delimiter and encoding are found out; a column becomes numbers or truth values only if every
//! cell would be written back exactly as it was. The table's text stays in memory as long as its
//! rows are read; the rows themselves are parsed one by one.

mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor};

use csv::{Position, Reader, ReaderBuilder, StringRecord};
use sha2::{Digest, Sha256};

use crate::field::{Field, short_base32};
use crate::import::{Draft, Origin};
use crate::item::{ItemError, LossKind};
use crate::names::{collection_name, cut, field_name};
use crate::path::{extension, stem};
use crate::plan::ITEMS_MAX;
use crate::report::REPORT_LINES_MAX;
use crate::text::decode;

pub use write::TableWriter;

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
const DELIMITERS: [u8; 4] = [b'\t', b';', b',', b'|'];

/// How much of a table is looked at to find its delimiter.
const SNIFF_BYTES: usize = 64 * 1024;

/// How many rows are looked at to find the delimiter.
const SNIFF_ROWS: usize = 100;

/// Of a thousand rows, more than so many are equally wide where they are a table.
const EVEN_ROWS: usize = 900;

/// Texts that any program exports beside tables, by how they begin.
const OTHERS: [(&str, &str); 2] = [("BEGIN:VCARD", "a vCard"), ("BEGIN:VCALENDAR", "a calendar")];

/// Names of columns that name rows, the best first.
const ID_COLUMNS: [&str; 5] = ["id", "uuid", "guid", "uid", "_id"];

/// What all cells of a column are.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Kind {
    Bool,
    Int,
    Double,
    Text,
}

struct Row {
    at: Position,
    original_id: String,
    /// Whether that is its id, which others may have, too.
    has_id: bool,
    repeats_id: bool,
}

/// A table's text, and the one reader of its rows: making another takes longer than a row does.
type Rows = Reader<Cursor<Vec<u8>>>;

/// A table that was read.
pub(crate) struct Table {
    path: String,
    collection: String,
    reader: Rows,
    columns: Vec<(String, Kind)>,
    rows: Vec<Row>,
    losses: Vec<LossKind>,
}

/// Reads the table at `path`.
pub(crate) fn load(origin: &Origin<'_>, path: &str) -> Result<Table, ItemError> {
    let bytes = origin.source.read(path, CSV_BYTES_MAX)?;
    let decoded = decode(&bytes, origin.encoding)?;
    drop(bytes);
    let mut losses: Vec<LossKind> = decoded.loss.into_iter().collect();
    let mut text = decoded.text;
    if let Some((_, what)) = OTHERS.iter().find(|(begins, _)| text.trim_start().starts_with(begins))
    {
        return Err(ItemError::NoTable { what });
    }
    let (delimiter, start) = dialect(&text, &extension(path));
    text.drain(..start);
    losses.extend(has_title_line(&text, delimiter).then_some(LossKind::TitleLine));
    if widest_row(text.as_bytes(), delimiter) > CELLS_READ_MAX {
        return Err(ItemError::TooManyColumns { columns_max: COLUMNS_MAX });
    }
    let mut reader = reader(Cursor::new(text.into_bytes()), delimiter);
    let mut record = StringRecord::new();
    if !reader.read_record(&mut record)? {
        return Err(ItemError::EmptyTable);
    }
    if record.len() > COLUMNS_MAX {
        return Err(ItemError::TooManyColumns { columns_max: COLUMNS_MAX });
    }
    let names = header(&record, &mut losses);
    let mut last = start_of(&record, reader.get_ref().get_ref());
    losses.extend(stray_quote(&reader, &record, &last, delimiter));
    let id_column = id_column(&names, origin.options.id_column.as_deref());
    let mut kinds = vec![None; names.len()];
    let mut ids = Ids { path, column: id_column, taken: BTreeSet::new(), twins: BTreeMap::new() };
    let mut rows = Vec::new();
    while reader.read_record(&mut record)? {
        if rows.len() >= ITEMS_MAX {
            losses.push(LossKind::ListCut { list: "rows", max: ITEMS_MAX });
            break;
        }
        for (kind, cell) in kinds.iter_mut().zip(&record) {
            narrow(kind, cell);
        }
        last = start_of(&record, reader.get_ref().get_ref());
        if losses.len() < REPORT_LINES_MAX {
            losses.extend(stray_quote(&reader, &record, &last, delimiter));
        }
        rows.push(ids.name(&record, last.clone()));
    }
    if rows.len() < ITEMS_MAX && is_open(from(reader.get_ref().get_ref(), &last), delimiter) {
        if rows.is_empty() {
            return Err(ItemError::OpenHeader);
        }
        losses.push(LossKind::OpenQuote { line: last.line() });
    }
    let kinds = kinds.into_iter().map(|kind| kind.unwrap_or(Kind::Text));
    Ok(Table {
        path: path.to_owned(),
        collection: collection(path),
        reader,
        columns: names.into_iter().zip(kinds).collect(),
        rows,
        losses,
    })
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
    collection_name(stem(path))
}

impl Table {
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

    /// What the columns are called.
    pub(crate) fn columns(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|(name, _)| name.as_str())
    }

    /// The document that row `row` becomes; none if there is no such row.
    pub(crate) fn draft(&mut self, row: u64) -> Result<Option<Draft>, ItemError> {
        let row = usize::try_from(row).ok().and_then(|row| self.rows.get(row));
        let Some(row) = row else { return Ok(None) };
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
        for (index, cell) in record.iter().enumerate() {
            let (name, field) = match self.columns.get(index) {
                Some((name, kind)) => (name.clone(), value(*kind, cell)),
                None => {
                    let is_taken = |name: &str| draft.fields.contains_key(name);
                    let name = unused(&format!("column {}", index + 1), is_taken);
                    (name, value(Kind::Text, cell))
                }
            };
            draft.fields.insert(name, field);
        }
        if record.len() != self.columns.len() {
            draft.losses.push(LossKind::Ragged {
                line,
                cells: record.len(),
                columns: self.columns.len(),
            });
        }
        if row.repeats_id {
            draft.losses.push(LossKind::RepeatedId { line });
        }
        Ok(Some(draft))
    }
}

fn reader<T: io::Read>(text: T, delimiter: u8) -> Reader<T> {
    ReaderBuilder::new().delimiter(delimiter).has_headers(false).flexible(true).from_reader(text)
}

/// The delimiter, and where the table starts: behind the `sep=;` that some spreadsheets write.
fn dialect(text: &str, extension: &str) -> (u8, usize) {
    let first = text.split_inclusive('\n').next().unwrap_or_default();
    if let Some(&[delimiter]) =
        first.trim_end_matches(['\r', '\n']).strip_prefix("sep=").map(str::as_bytes)
    {
        return (delimiter, first.len());
    }
    if extension == "tsv" {
        return (b'\t', 0);
    }
    let sample = cut(text, SNIFF_BYTES);
    let mut best = (b',', (0, 0));
    for delimiter in DELIMITERS {
        let score = fitness(sample, delimiter);
        if score > best.1 {
            best = (delimiter, score);
        }
    }
    (best.0, 0)
}

/// Whether the first line is one cell, and several even rows follow that a delimiter parts.
fn has_title_line(text: &str, delimiter: u8) -> bool {
    let sample = cut(text, SNIFF_BYTES);
    let rest = sample.split_once('\n').map_or("", |(_, rest)| rest);
    let parts = |other: &u8| fitness(rest, *other).0 > EVEN_ROWS;
    fitness(sample, delimiter).1 == 0 && rest.lines().count() > 2 && DELIMITERS.iter().any(parts)
}

/// How many rows in a thousand are as wide as the first, and how wide that is.
fn fitness(sample: &str, delimiter: u8) -> (usize, usize) {
    let mut reader = reader(sample.as_bytes(), delimiter);
    let rows = reader.records().take(SNIFF_ROWS);
    let widths: Vec<usize> = rows.filter_map(Result::ok).map(|record| record.len()).collect();
    match widths.first() {
        Some(&width) if width > 1 => {
            let even = widths.iter().filter(|other| **other == width).count();
            (even * 1_000 / widths.len(), width)
        }
        _ => (0, 0),
    }
}

/// Names for all columns, each once.
fn header(record: &StringRecord, losses: &mut Vec<LossKind>) -> Vec<String> {
    let (mut names, mut taken) = (Vec::new(), BTreeSet::<String>::new());
    for (index, cell) in record.iter().enumerate() {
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

fn unused(wanted: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let mut name = wanted.to_owned();
    let mut count = 1;
    while is_taken(&name) {
        count += 1;
        name = format!("{wanted} {count}");
    }
    name
}

fn id_column(names: &[String], wanted: Option<&str>) -> Option<usize> {
    let at = |wanted: &str| names.iter().position(|name| name.eq_ignore_ascii_case(wanted));
    match wanted {
        Some(wanted) => at(wanted),
        None => ID_COLUMNS.iter().find_map(|name| at(name)),
    }
}

/// Names rows: by their id if they have one, else by their content.
struct Ids<'a> {
    path: &'a str,
    column: Option<usize>,
    taken: BTreeSet<String>,
    twins: BTreeMap<String, u64>,
}

impl Ids<'_> {
    fn name(&mut self, record: &StringRecord, at: Position) -> Row {
        let id = self.column.and_then(|column| record.get(column)).map(str::trim);
        if let Some(id) = id.filter(|id| !id.is_empty() && id.len() <= 1_000) {
            let original_id = format!("{}#id={id}", self.path);
            return Row {
                at,
                original_id,
                has_id: true,
                repeats_id: !self.taken.insert(id.to_owned()),
            };
        }
        let name = named_by_cells(self.path, record);
        let count = self.twins.entry(name.clone()).or_insert(0);
        *count += 1;
        Row { at, original_id: format!("{name}.{count}"), has_id: false, repeats_id: false }
    }
}

/// What a row is called by what it holds; rows that hold the same are numbered.
fn named_by_cells(path: &str, record: &StringRecord) -> String {
    let mut hash = Sha256::new();
    for cell in record {
        hash.update((cell.len() as u64).to_be_bytes());
        hash.update(cell);
    }
    format!("{path}#row={}", short_base32(&hash.finalize().into()))
}

/// Takes one more cell into account: the kind of a column is the narrowest that fits all of them.
fn narrow(kind: &mut Option<Kind>, cell: &str) {
    if cell.is_empty() {
        return;
    }
    let int = cell.parse::<i64>().is_ok_and(|value| value.to_string() == cell);
    let this = match cell {
        "true" | "false" => Kind::Bool,
        _ if int => Kind::Int,
        _ if exact_double(cell) => Kind::Double,
        _ => Kind::Text,
    };
    *kind = Some(match (*kind, this) {
        (None, this) => this,
        (Some(before), this) if before == this => this,
        (Some(Kind::Int), Kind::Double) | (Some(Kind::Double), Kind::Int) => Kind::Double,
        _ => Kind::Text,
    });
}

/// Whether a number comes back as it was when it is held as a double.
fn exact_double(cell: &str) -> bool {
    let number = cell.starts_with(|letter: char| letter.is_ascii_digit() || letter == '-');
    number && cell.parse::<f64>().is_ok_and(|value| value.is_finite() && value.to_string() == cell)
}

fn value(kind: Kind, cell: &str) -> Field {
    if cell.is_empty() {
        return Field::Null;
    }
    let typed = match kind {
        Kind::Bool => cell.parse().ok().map(Field::Bool),
        Kind::Int => cell.parse().ok().map(Field::Int),
        Kind::Double if exact_double(cell) => cell.parse().ok().map(Field::Double),
        Kind::Double | Kind::Text => None,
    };
    // A whole number too large for a double stays as it is.
    typed.unwrap_or_else(|| Field::text(cell))
}

#[cfg(test)]
mod tests;
