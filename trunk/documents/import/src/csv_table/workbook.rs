//! Excel workbooks. Each sheet is a table with the path `FILE#sheet=NAME`.

use std::io::{Cursor, Read};

use calamine::{Reader, SheetType, SheetVisible, Xlsx};

use super::CSV_BYTES_MAX;
use super::sheet::{self, CellTypes};
use crate::import::Origin;
use crate::item::{ItemError, LossKind};
use crate::library::Library;
use crate::path::{extension, file_name, stem};
use crate::source::{Source, SourceError};
use crate::unsupported::advice;
use crate::zip_source::ZipSource;

/// Size limit of what is held in memory: the file, its shared strings, and the text of one sheet.
pub(super) const WORKBOOK_BYTES_MAX: u64 = 64 << 20;

/// Size limit of the style sheet, which takes many times as much when parsed.
const STYLES_BYTES_MAX: u64 = 8 << 20;

const SHEET_MARK: &str = "#sheet=";

/// What spreadsheet programs call a first sheet, without its number.
const DEFAULT_NAMES: &str =
    "sheet worksheet tabelle feuil feuille hoja foglio planilha blad ark arkusz лист シート 工作表";

pub(crate) type Workbook = Xlsx<Cursor<Vec<u8>>>;

/// Whether the name is that of a workbook, and not of Excel's lock file for one.
pub(crate) fn has_workbook_name(path: &str) -> bool {
    matches!(extension(path).as_str(), "xlsx" | "xlsm") && !file_name(path).starts_with("~$")
}

/// The file and the sheet name, if `path` is that of a sheet.
#[must_use]
pub fn split_sheet(path: &str) -> Option<(&str, &str)> {
    path.split_once(SHEET_MARK)
}

/// The name of a sheet's table. It does not depend on other sheets, which may come and go.
pub(super) fn table_name(file: &str, sheet: &str) -> String {
    let (file, lower) = (stem(file), sheet.to_lowercase());
    let word = lower.strip_suffix('1').unwrap_or(&lower).trim_end();
    let is_default = DEFAULT_NAMES.split(' ').any(|name| name == word);
    if is_default || lower == file.to_lowercase() {
        file.to_owned()
    } else {
        format!("{file} {sheet}")
    }
}

/// The paths of the tables in a file: its sheets, or the file itself.
pub(crate) fn tables(origin: &mut Origin<'_>, path: &str) -> Result<Vec<String>, ItemError> {
    let mut head = Vec::new();
    origin.source.reader(path)?.take(4).read_to_end(&mut head)?;
    if head == b"\xd0\xcf\x11\xe0" && has_workbook_name(path) {
        return Err(ItemError::invalid(
            "workbook has a password or the old .xls format; save it as .xlsx without a password",
        ));
    }
    if head != b"PK\x03\x04" || advice(path).is_some() {
        return Ok(vec![path.to_owned()]);
    }
    let sheets = open(origin, path)?.sheets_metadata().iter();
    let sheets = sheets.filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let paths: Vec<_> = sheets.map(|sheet| format!("{path}{SHEET_MARK}{}", sheet.name)).collect();
    if paths.is_empty() { Err(ItemError::invalid("workbook has no worksheets")) } else { Ok(paths) }
}

/// A sheet as CSV, and the types of its cells.
pub(super) fn read(
    origin: &mut Origin<'_>,
    (file, name): (&str, &str),
    codes: sheet::Codes,
    losses: &mut Vec<LossKind>,
) -> Result<(String, CellTypes), ItemError> {
    let workbook = open(origin, file)?;
    let table = sheet::read(workbook, name, codes, losses)?;
    let mut sheets = workbook.sheets_metadata().iter();
    if sheets.any(|sheet| sheet.name == name && sheet.visible != SheetVisible::Visible) {
        losses.push(LossKind::Assumed("a hidden sheet was imported".to_owned()));
    }
    if !workbook.merge_cells_by_sheet_name(name).map_err(damaged)?.is_empty() {
        let message = "merged cells were split; the first one has the value";
        losses.push(LossKind::Assumed(message.to_owned()));
    }
    if !workbook.hyperlinks_by_sheet_name(name).is_ok_and(|links| links.is_empty()) {
        losses.push(LossKind::Omitted("the targets of links in cells".to_owned()));
    }
    Ok(table)
}

pub(super) fn damaged(error: impl std::fmt::Display) -> ItemError {
    ItemError::invalid(format!("cannot read the workbook: {error}; save it again, or as CSV"))
}

/// Opens a workbook once for all of its sheets.
fn open<'a>(origin: &'a mut Origin<'_>, path: &str) -> Result<&'a mut Workbook, ItemError> {
    let cached = &mut origin.library.cache.workbook;
    let opened = match cached.take().filter(|(open, _)| open == path) {
        Some(opened) => opened,
        None => {
            let bytes = origin.source.read(path, WORKBOOK_BYTES_MAX)?;
            check_parts(&ZipSource::open(Cursor::new(&bytes)).map_err(damaged)?)?;
            (path.to_owned(), Xlsx::new(Cursor::new(bytes)).map_err(damaged)?)
        }
    };
    Ok(&mut cached.insert(opened).1)
}

/// Applies the limits of archives to the parts of a workbook, because the library has none.
fn check_parts(parts: &dyn Source) -> Result<(), ItemError> {
    let parts = Library::list(parts)?;
    if let Some((path, reason)) = parts.refused.first() {
        let reason = reason.to_string();
        // Without the advice for archives.
        return Err(damaged(format!("{path}: {}", reason.split(';').next().unwrap_or_default())));
    }
    for (path, part) in &parts.entries {
        let bytes_max = match file_name(path).to_lowercase().as_str() {
            "styles.xml" => STYLES_BYTES_MAX,
            "sharedstrings.xml" => WORKBOOK_BYTES_MAX,
            _ => CSV_BYTES_MAX,
        };
        if part.bytes > bytes_max {
            return Err(damaged(format!("{path} is {}", SourceError::TooLarge { bytes_max })));
        }
    }
    Ok(())
}
