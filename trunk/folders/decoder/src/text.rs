//! Extracts the text of a PDF or office file, with a form feed between pages.

use crate::Failure;
use crate::program::{self, OUTPUT_FILE};
use rhizome_files::media::{INPUT_FILE, RESULT_FILES};
use rhizome_files::pack::{Entry, RESULT_BYTES_MAX};

pub(crate) fn derive_pdf(entry: &mut Entry) -> Result<(), Failure> {
    match program::run("pdftotext", "pdftotext", &["-q", "-enc", "UTF-8", INPUT_FILE, "-"]) {
        // The pages before the limit are still worth searching.
        Err(Failure::TooLarge) if std::fs::metadata(OUTPUT_FILE)?.len() > 0 => {
            entry.truncated = true;
        }
        outcome => outcome?,
    }
    // Four more bytes complete the last character.
    let output = program::read(OUTPUT_FILE, RESULT_BYTES_MAX as u64 + 4)?;
    write(&String::from_utf8_lossy(&output), entry)
}

pub(crate) fn derive_office(name: &str, file: &[u8], entry: &mut Entry) -> Result<(), Failure> {
    let extension = name.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    let text = rhizome_extract::office_text(&extension, file, RESULT_BYTES_MAX);
    write(&text.map_err(|_| Failure::Damaged)?, entry)
}

fn write(text: &str, entry: &mut Entry) -> Result<(), Failure> {
    entry.truncated |= text.len() > RESULT_BYTES_MAX;
    let text = text[..text.floor_char_boundary(RESULT_BYTES_MAX)].trim_end();
    Ok(std::fs::write(RESULT_FILES[2], text)?)
}
