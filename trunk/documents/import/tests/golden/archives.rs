//! Takeout as tgz, Notion's nested zips, zip times, and size limits.

use std::io::{Cursor, Write};

use flate2::write::GzEncoder;
use rhizome_import::Importer::{
    Bookmarks, Calendar, Contacts, Keep, Markdown, Mbox, Notion, Takeout,
};
use rhizome_import::{Source, SourceError, Unpacked, ZipSource, detect, is_zip_of_parts};
use zip::write::{FullFileOptions, ZipWriter};

use crate::support::{Run, file, files, sample, time};

pub fn zip(files: &[(String, Vec<u8>)]) -> Vec<u8> {
    let (mut writer, mut options) =
        (ZipWriter::new(Cursor::new(Vec::new())), FullFileOptions::default());
    options
        .add_extra_field(0x5455, [&[1][..], &1_700_000_000_u32.to_le_bytes()].concat(), false)
        .unwrap();
    for (path, bytes) in files {
        writer.start_file(path, options.clone()).unwrap();
        writer.write_all(bytes).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

#[test]
fn a_takeout_gives_the_documents_of_its_parts() {
    let parts = [Bookmarks, Calendar, Contacts, Keep, Mbox];
    let mut tar = tar::Builder::new(GzEncoder::new(Vec::new(), flate2::Compression::fast()));
    for (folder, importer) in parts.into_iter().enumerate() {
        for (path, bytes) in files(&sample(importer)) {
            let mut header = tar::Header::new_gnu();
            header.set_size(bytes.len() as u64);
            tar.append_data(&mut header, format!("Takeout/{folder}/{path}"), &bytes[..]).unwrap();
        }
    }
    let tgz = tar.into_inner().unwrap().finish().unwrap();
    let unpack = |bytes: &[u8], limit| Unpacked::tar(bytes, Cursor::new(Vec::new()), limit);
    let source = unpack(&tgz, 1 << 20).unwrap();
    assert_eq!(detect(&source).unwrap(), Some(Takeout));
    let expected = parts.map(|importer| Run::new(&sample(importer), importer).identities());
    assert_eq!(Run::new(&source, Takeout).identities(), expected.concat());
    assert!(unpack(&tgz, 1_000).is_err_and(|error| error.to_string().contains("over 1000 bytes")));
    assert!(unpack(&tgz[..tgz.len() - 5], 1 << 20).is_err());
}

#[test]
fn the_parts_of_a_notion_download_are_merged() {
    let all = files(&sample(Notion));
    let outer =
        file("Export-1-Part-1.zip", zip(&all[..2])).with("Export-1-Part-2.zip", zip(&all[2..]));
    assert!(is_zip_of_parts(&outer));
    let source = Unpacked::parts(&outer, &|| Ok(Cursor::new(Vec::new())), 1 << 20).unwrap();
    assert_eq!(
        Run::new(&source, Notion).identities(),
        Run::new(&sample(Notion), Notion).identities()
    );
}

#[test]
fn zip_entries_have_utc_times_and_are_checked_before_they_are_read() {
    let entries = ["a.md", r"..\b.md", r"\c.md", r"C:\d.md"]
        .map(|name| (name.to_owned(), vec![b'x'; 200_000]));
    let source = ZipSource::open(Cursor::new(zip(&entries))).unwrap();
    let run = Run::new(&source, Markdown);
    assert_eq!((run.plan.totals.new, run.plan.totals.fail), (1, 3));
    assert_eq!(run.column("modifiedAt")[0], time("2023-11-14T22:13:20Z"));
    let refused = source.stream("a.md", 199_999, &mut |_| panic!("read"));
    assert!(matches!(refused, Err(SourceError::TooLarge { .. })));
}
