//! Explains why a source or a file cannot be imported, and what to do instead.

use std::collections::BTreeSet;

use crate::library::Library;
use crate::path::{extension, hidden_part};
use crate::source::{Refusal, Source, SourceError};

/// Advice by file extension.
const ADVICE: [(&str, &str); 9] = [
    ("xls xlsb ods numbers", "this spreadsheet format is not supported; save it as .xlsx or CSV"),
    ("doc docx odt pages rtf", "this document format is not supported; save it as plain text"),
    ("pdf ppt pptx odp epub", "this document format is not supported; add it to a synced folder"),
    ("pst ost olm msg emlx", "this mail format is not supported; export it as mbox or .eml"),
    ("one onepkg jex", "this notebook format is not supported; export it as Markdown"),
    ("sqlite sqlite3 db mdb accdb", "databases are not supported; export the tables as CSV"),
    ("jsonlz4", "bookmark backups are not supported; export the bookmarks as HTML"),
    ("7z rar bz2 xz zst", "this archive format is not supported; unpack it first"),
    ("zip tgz gz tar", "this archive is nested or damaged; unpack it first"),
];

/// How many file extensions a message lists.
const EXTENSIONS_MAX: usize = 5;

pub(crate) fn advice(path: &str) -> Option<&'static str> {
    let extension = extension(path);
    ADVICE.iter().find(|(all, _)| all.split(' ').any(|one| one == extension)).map(|it| it.1)
}

/// Whether a zip file of this name is one document, not an archive of files.
#[must_use]
pub fn is_zipped_document(name: &str) -> bool {
    let all = "xlsx xlsm xlsb ods numbers docx odt pages pptx odp epub olm";
    all.split(' ').any(|one| one == extension(name))
}

/// Why [`detect`](fn@crate::detect) finds no format in `source`.
///
/// # Errors
///
/// If the source cannot be listed.
pub fn undetected_cause(source: &dyn Source) -> Result<String, SourceError> {
    let library = Library::list(source)?;
    let paths = || library.entries.keys().filter(|path| hidden_part(path).is_none());
    let is_empty = paths().next().is_none();
    let refused = library.refused.iter().find(|(path, reason)| {
        let is_file = !matches!(reason, Refusal::Symlink | Refusal::Special);
        is_empty || is_file && hidden_part(path).is_none()
    });
    if let Some((path, reason)) = refused {
        return Ok(format!("{path}: {reason}"));
    }
    let cause = if let Some((path, advice)) = paths().find_map(|it| Some((it, advice(it)?))) {
        format!("{path}: {advice}")
    } else if library.entries.values().all(|entry| entry.bytes == 0) {
        "it is empty".to_owned()
    } else if is_empty {
        "it has only hidden files".to_owned()
    } else if let Some(error) = paths().next().and_then(|path| source.reader(path).err()) {
        return Err(error);
    } else {
        let kinds = paths().map(|path| match extension(path).as_str() {
            "" => "no extension".to_owned(),
            extension => format!(".{extension}"),
        });
        let kinds = Vec::from_iter(BTreeSet::from_iter(kinds).into_iter().take(EXTENSIONS_MAX));
        format!("the content of its files ({}) is not recognized", kinds.join(", "))
    };
    Ok(format!("no supported format found: {cause}"))
}
