//! Reads the bytes as a file of each import format.

use rhizome_import::{Earlier, Import, Importer, MemorySource, Options, detect};
use std::io::{Cursor, Write};
use std::ops::ControlFlow;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

const WORKBOOK: &[u8] = include_bytes!("../corpus/import/shop.xlsx");
const SHEET: &str = "xl/worksheets/sheet1.xml";

/// Every item that planning accepts must be readable. Returns how many formats found items,
/// not counting Markdown and Notion, which accept any text.
pub fn run(bytes: &[u8]) -> u32 {
    let source = MemorySource::new().with(&format!("page {:032}.html", 0), bytes);
    let mut formats = 0;
    for importer in Importer::ALL {
        let accepts_any = matches!(importer, Importer::Markdown | Importer::Notion);
        formats += u32::from(import(&source, importer) && !accepts_any);
    }
    detect(&MemorySource::new().with("a.json", bytes)).expect("one file");
    import(&MemorySource::new().with("a.jsonl", bytes), Importer::Json);
    if bytes.starts_with(b"<worksheet") {
        let workbook = with_sheet(bytes).expect("the sample is a zip file");
        import(&MemorySource::new().with("a.xlsx", workbook), Importer::Csv);
    }
    photos(bytes);
    formats
}

/// Uses the bytes as a photo, as a sidecar and as a name. Every file must be counted once.
fn photos(bytes: &[u8]) {
    let name = String::from_utf8_lossy(&bytes[..bytes.len().min(64)]).replace('/', "-");
    let mut source = MemorySource::new();
    for name in ["a.jpg", "a.jpg.json", "metadata.json", &name] {
        source = source.with(&format!("Takeout/Google Photos/Trip/{name}"), bytes);
    }
    let scans = rhizome_takeout::scan(&source, &mut |_| ControlFlow::Continue(()));
    let rhizome_takeout::Scan { items, report, .. } = &scans.expect("a few files")[0];
    let listed = (items.len() + report.skipped.len() + report.failed.len()) as u64;
    assert_eq!(report.found, listed + report.duplicates + report.metadata);
}

/// Returns whether there were items.
fn import(source: &MemorySource, importer: Importer) -> bool {
    let mut import = Import::open(source, importer, Options::default()).expect("one file");
    let Ok(survey) = import.survey(&mut |_| ControlFlow::Continue(())) else { return false };
    let plan = survey.plan("", &Earlier::default(), &mut |_| false);
    for item in plan.items.iter().filter(|item| item.action.writes()) {
        import.read_item(item).expect("the source has not changed");
    }
    plan.totals.new > 0
}

/// The sample workbook with `xml` as its first sheet. A mutated zip file would fail its checksums.
fn with_sheet(xml: &[u8]) -> zip::result::ZipResult<Vec<u8>> {
    let mut sample = ZipArchive::new(Cursor::new(WORKBOOK))?;
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for index in 0..sample.len() {
        let part = sample.by_index_raw(index)?;
        if part.name_raw() != SHEET.as_bytes() {
            writer.raw_copy_file(part)?;
        }
    }
    let stored = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    writer.start_file(SHEET, stored)?;
    writer.write_all(xml)?;
    Ok(writer.finish()?.into_inner())
}
