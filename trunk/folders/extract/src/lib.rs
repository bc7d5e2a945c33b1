//! Extracts the text of Office Open XML and OpenDocument files, for search.
//!
//! Parts are streamed, and entities are never defined or fetched. Limits on inflated bytes, tokens
//! and nesting bound the work that a zip bomb can cause.

mod open_document;
mod open_xml;
mod output;
mod package;

use output::Output;
use package::Package;

/// Why a file has no text.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExtractError {
    /// The extension is not that of a supported format.
    #[error("cannot extract text: the format is not supported")]
    Unsupported,
    /// The file is no zip archive, or lacks a part. A password-protected OOXML file is one case.
    #[error("cannot open the document's archive")]
    Archive(#[from] zip::result::ZipError),
    /// A part is not well-formed, or is encrypted.
    #[error("cannot parse the document's XML")]
    Xml(#[from] quick_xml::Error),
    /// A part ends inside an element, or has none.
    #[error("cannot parse the document's XML: it is incomplete")]
    Incomplete,
    /// The file exceeds a limit.
    #[error("cannot extract text: the document is too large or nested too deeply")]
    TooLarge,
}

/// The text of a file with the lowercase `extension` docx, xlsx, pptx, odt, ods or odp. A form feed
/// separates slides and sheets. A text document has no pages, because they depend on its layout.
///
/// Extraction stops soon after `bytes_max` bytes, so a longer result is incomplete.
///
/// # Errors
///
/// Fails if the file is damaged, encrypted, or exceeds a limit.
pub fn office_text(extension: &str, file: &[u8], bytes_max: usize) -> Result<String, ExtractError> {
    let extract = match extension {
        "docx" => open_xml::document,
        "pptx" => open_xml::presentation,
        "xlsx" => open_xml::workbook,
        "odt" | "ods" | "odp" => open_document::content,
        _ => return Err(ExtractError::Unsupported),
    };
    let mut output = Output::new(bytes_max);
    extract(&mut Package::open(file)?, &mut output)?;
    Ok(output.finish())
}

#[cfg(test)]
mod tests;
