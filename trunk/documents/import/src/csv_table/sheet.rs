//! Streams a worksheet into CSV with one line per row, so that headers and ids follow the rules of
//! other tables. Cells keep their own types.

use std::collections::{BTreeMap, BTreeSet};

use calamine::{DataRef, ExcelDateTime, Style};

use super::workbook::{WORKBOOK_BYTES_MAX, Workbook, damaged};
use super::{COLUMNS_MAX, code_format};
use crate::field::Field;
use crate::item::{ItemError, LossKind, SkipReason};
use crate::time;

/// A Unicode noncharacter that stands in for a line break in a cell.
pub(super) const LINE_BREAK: &str = "\u{fdd0}";

/// From 2^53 on, a double does not hold every whole number.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

/// The serial number of the year 10000.
const SERIAL_END: f64 = 2_958_466.0;

#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum CellType {
    Text,
    Number,
    Boolean,
    Date,
}

/// Which number formats turn a number into text.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Codes {
    /// Those of postal codes, phone numbers and the like.
    Displayed,
    /// Only those such as `00000`, as in earlier releases.
    ZerosOnly,
}

/// The type of each cell of a sheet.
pub(super) struct CellTypes {
    width: usize,
    /// The numbers of the rows that have values, ascending.
    lines: Vec<u64>,
    types: Vec<CellType>,
    has_formatted_codes: bool,
}

impl CellType {
    pub(super) fn value(self, cell: &str, has_fractions: bool) -> Field {
        let value = match self {
            _ if cell.is_empty() => Some(Field::Null),
            Self::Text => None,
            Self::Number => {
                let whole = cell.parse().ok().filter(|_| !has_fractions).map(Field::Int);
                whole.or_else(|| cell.parse().ok().map(Field::Double))
            }
            Self::Boolean => Some(Field::Bool(cell == "TRUE")),
            Self::Date => time::parse(cell).map(Field::TimestampMicros),
        };
        value.unwrap_or_else(|| Field::text(cell))
    }
}

impl CellTypes {
    /// Whether [`Codes::ZerosOnly`] would read a cell differently.
    pub(super) const fn has_formatted_codes(&self) -> bool {
        self.has_formatted_codes
    }

    pub(super) fn get(&self, line: u64, column: usize) -> Option<CellType> {
        self.types.get(self.lines.binary_search(&line).ok()? * self.width + column).copied()
    }
}

pub(super) fn read(
    workbook: &mut Workbook,
    name: &str,
    codes: Codes,
    losses: &mut Vec<LossKind>,
) -> Result<(String, CellTypes), ItemError> {
    let columns = used_columns(workbook, name, losses)?;
    let types = CellTypes {
        width: columns.len(),
        lines: Vec::new(),
        types: Vec::new(),
        has_formatted_codes: false,
    };
    let mut writer = Writer { text: String::new(), types, row: BTreeMap::new(), bytes: 0 };
    let mut cells = workbook.worksheet_cells_reader(name).map_err(damaged)?;
    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(damaged)? {
        let (row, column) = cell.get_position();
        let style = cells.styles().get(style);
        let mut value = convert(cell.get_value(), style);
        if let (Codes::Displayed, CellType::Number, Ok(number)) = (codes, value.0, value.1.parse())
            && let Some(code) = code_format::displayed(number, format_of(style))
        {
            (value, writer.types.has_formatted_codes) = ((CellType::Text, code), true);
        }
        if let (Ok(column), false) = (columns.binary_search(&column), value.1.is_empty()) {
            writer.add(u64::from(row) + 1, column, value)?;
        }
    }
    if writer.types.lines.is_empty() {
        return Err(ItemError::Skipped(SkipReason::NoRows));
    }
    writer.end_row();
    Ok((writer.text, writer.types))
}

/// The columns that have values; a sheet's declared size is unreliable. Reports doubtful cells.
fn used_columns(
    workbook: &mut Workbook,
    name: &str,
    losses: &mut Vec<LossKind>,
) -> Result<Vec<u32>, ItemError> {
    let (mut columns, mut doubts) = (BTreeSet::new(), BTreeMap::new());
    let mut cells = workbook.worksheet_cells_reader(name).map_err(damaged)?;
    while let Some(cell) = cells.next_cell_with_formula_metadata().map_err(damaged)? {
        columns.extend((cell.value != DataRef::Empty).then_some(cell.pos.1));
        if columns.len() > COLUMNS_MAX {
            return Err(ItemError::TooManyColumns { columns_max: COLUMNS_MAX });
        }
        let doubt = match cell.value {
            DataRef::Empty if cell.formula.is_some() => {
                "formulas without a saved result are empty; open and save the workbook first"
            }
            DataRef::Error(_) => "formula errors were kept as text",
            DataRef::Float(number) if number.abs() >= EXACT_MAX => {
                "numbers of over 15 digits may be rounded; store them as text in the workbook"
            }
            _ => continue,
        };
        doubts.entry(doubt).or_insert(cell.pos.0 + 1);
    }
    let warning = |(doubt, row)| LossKind::Assumed(format!("{doubt} (first in row {row})"));
    losses.extend(doubts.into_iter().map(warning));
    Ok(columns.into_iter().collect())
}

fn convert(value: &DataRef<'_>, style: Option<&Style>) -> (CellType, String) {
    match value {
        DataRef::Empty => (CellType::Text, String::new()),
        DataRef::String(text) | DataRef::DurationIso(text) => (CellType::Text, text.clone()),
        DataRef::SharedString(text) => (CellType::Text, (*text).to_owned()),
        DataRef::Error(error) => (CellType::Text, error.to_string()),
        DataRef::Bool(value) => (CellType::Boolean, value.to_string().to_uppercase()),
        DataRef::Int(value) => (CellType::Number, value.to_string()),
        DataRef::Float(value) => number(*value, style),
        DataRef::DateTimeIso(text) => (CellType::Date, text.clone()),
        DataRef::DateTime(value) => date(value),
    }
}

/// A format such as `00000` marks a code, whose leading zeros matter.
fn number(value: f64, style: Option<&Style>) -> (CellType, String) {
    let format = format_of(style);
    let is_code = (2..32).contains(&format.len()) && format.bytes().all(|byte| byte == b'0');
    match is_code && value.fract() == 0.0 || !value.is_finite() {
        true => (CellType::Text, format!("{value:0width$}", width = format.len().min(32))),
        false => (CellType::Number, value.to_string()),
    }
}

fn format_of(style: Option<&Style>) -> &str {
    style.and_then(|it| it.number_format.as_ref()).map_or("", |it| &it.format_code)
}

fn date(value: &ExcelDateTime) -> (CellType, String) {
    let days = value.as_f64();
    if value.is_duration() || (0.0..1.0).contains(&days) {
        let seconds = (days.abs() * 86_400_000.0).round() / 1_000.0;
        let (sign, minutes) = (if days < 0.0 { "-" } else { "" }, seconds as u64 / 60);
        let text = format!("{sign}{:02}:{:02}:{:06.3}", minutes / 60, minutes % 60, seconds % 60.0);
        return (CellType::Text, text.trim_end_matches(".000").to_owned());
    }
    if !(1.0..SERIAL_END).contains(&days) {
        return number(days, None);
    }
    let (year, month, day, hour, minute, second, milli) = value.to_ymd_hms_milli();
    let text = format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}.{milli:03}");
    (CellType::Date, text.trim_end_matches(".000").trim_end_matches(" 00:00:00").to_owned())
}

struct Writer {
    text: String,
    types: CellTypes,
    /// The cells of the current row, by column.
    row: BTreeMap<usize, (CellType, String)>,
    bytes: u64,
}

impl Writer {
    fn add(&mut self, line: u64, column: usize, cell: (CellType, String)) -> Result<(), ItemError> {
        let current = self.types.lines.last().copied();
        if current > Some(line) {
            return Err(damaged(format!("row {line} is out of order")));
        }
        if current != Some(line) {
            self.end_row();
            self.text.extend((current.unwrap_or(1)..line).map(|_| '\n'));
            self.types.lines.push(line);
            self.bytes += self.types.width as u64;
        }
        // Many cells can refer to one long shared string.
        self.bytes += cell.1.len() as u64;
        if self.bytes > WORKBOOK_BYTES_MAX {
            return Err(ItemError::invalid(format!(
                "sheet text is larger than the limit of {} MiB; save it as CSV",
                WORKBOOK_BYTES_MAX >> 20
            )));
        }
        self.row.insert(column, cell);
        Ok(())
    }

    fn end_row(&mut self) {
        if self.row.is_empty() {
            return;
        }
        for column in 0..self.types.width {
            self.text.extend((column > 0).then_some(','));
            let cell = self.row.remove(&column);
            self.types.types.push(cell.as_ref().map_or(CellType::Text, |cell| cell.0));
            if let Some((_, text)) = cell {
                let text = text.replace('"', "\"\"").replace('\n', LINE_BREAK);
                self.text.extend(["\"", &text, "\""]);
            }
        }
    }
}
