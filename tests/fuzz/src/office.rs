//! Reads the bytes as an office file, and as every XML part of one.

use rhizome_extract::office_text;
use std::io::{Cursor, Write};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

const BYTES_MAX: usize = 4096;

const TOP: &[u8] = br#"<Relationship Id="a" Type="officeDocument" Target="w/main"/>"#;

/// Returns how many formats found text.
///
/// # Panics
///
/// If a text is far over its limit. Only page breaks may follow the limit.
pub fn run(bytes: &[u8]) -> u32 {
    let (wrapped, mut formats) = (archive(bytes).expect("the names differ"), 0);
    for extension in ["docx", "xlsx", "pptx", "odt"] {
        for file in [bytes, &wrapped] {
            let text = office_text(extension, file, BYTES_MAX).unwrap_or_default();
            assert!(text.replace('\u{c}', "").len() <= BYTES_MAX + 8);
            formats += u32::from(!text.is_empty());
        }
    }
    formats
}

/// A mutated zip file would fail its checksums.
fn archive(xml: &[u8]) -> zip::result::ZipResult<Vec<u8>> {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    let parts = ["w/main", "w/_rels/main.rels", "content.xml"].map(|name| (name, xml));
    for (name, contents) in parts.into_iter().chain([("_rels/.rels", TOP)]) {
        writer.start_file(name, stored)?;
        writer.write_all(contents)?;
    }
    Ok(writer.finish()?.into_inner())
}
