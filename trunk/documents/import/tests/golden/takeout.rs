//! A Takeout's photos and Drive files are detected, and left to `rhizome-takeout`.

use rhizome_import::Importer::{Json, Keep, Markdown, Takeout};
use rhizome_import::{MemorySource, detect};

use crate::support::{Run, file};

const SIDECAR: &str = r#"{"title":"a.jpg","photoTakenTime":{"timestamp":"1200000000"}}"#;
const NOTE: &str = r#"{"title":"Seeds","textContent":"peas","isTrashed":false,
    "createdTimestampUsec":1,"userEditedTimestampUsec":2}"#;
const CARD: &str = "BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Ana\r\nEND:VCARD\r\n";

fn album(folder: &str, sidecar: &str) -> MemorySource {
    file(&format!("{folder}a.jpg"), "photo")
        .with(&format!("{folder}{sidecar}"), SIDECAR)
        .with(&format!("{folder}metadata.json"), r#"{"title":"Album"}"#)
}

#[test]
fn a_takeout_of_only_photos_or_drive_files_has_no_documents() {
    let sources = [
        album("Takeout/Google Photos/Photos from 2008/", "a.jpg.supplemental-metadata.json"),
        album("Takeout/Google Fotos/2008/", "a.jpg.json"),
        album("Takeout/Φωτογραφίες Google/2008/", "a.jpg.supplemental-me.json"),
        // Unpacked: the source is `Takeout`, a folder above it, or an album.
        album("Google Fotos/2008/", "a.jpg.json"),
        album("part 2/Takeout/Google Photos/2008/", "a.jpg.json"),
        album("", "a.jpg.json"),
        album("Takeout 2/Google Photos/2008/", "a.jpg.json"),
        // A later archive may have only photos, or only sidecars.
        file("Takeout/Google Fotos/2008/a.jpg", "photo"),
        file("Takeout/Google Photos/2008/a.jpg.supplemental-metadata.json", r#"{"title":"a"}"#),
        file("Takeout/Drive/plan.docx", "x").with("Takeout/Drive/list.csv", "a,b\n1,2\n"),
        file("archive_browser.html", "<html>").with("Google Drive/todo.md", "milk"),
    ];
    for (at, source) in sources.iter().enumerate() {
        assert_eq!(detect(source).unwrap(), Some(Takeout), "source {at}");
        let items = Run::new(source, Takeout).plan.items;
        assert!(items.iter().all(|item| item.path == "archive_browser.html"), "source {at}");
    }
}

#[test]
fn the_other_parts_of_a_takeout_are_documents() {
    let sources = [
        album("Takeout/Google Photos/2008/", "a.jpg.json").with("Takeout/Keep/a.json", NOTE),
        album("Google Fotos/2008/", "a.jpg.json").with("Google Notizen/a.json", NOTE),
        file("Takeout/Drive/plan.docx", "x").with("Takeout/Contacts/all.vcf", CARD),
    ];
    for source in &sources {
        assert_eq!(detect(source).unwrap(), Some(Takeout));
        let run = Run::new(source, Takeout);
        assert_eq!((run.items.len(), run.plan.items.len()), (1, 1));
    }
}

#[test]
fn other_sources_and_explicit_formats_are_unaffected() {
    let photos = album("Takeout/Google Photos/2008/", "a.jpg.json");
    let totals = Run::new(&photos, Json).plan.totals;
    assert_eq!((totals.new, totals.fail), (2, 0));
    let notes = file("Takeout/Keep/a.json", NOTE).with("Takeout/Contacts/Ana.jpg", "portrait");
    assert_eq!(Run::new(&notes, Takeout).plan.totals.fail, 0);
    for (source, expected) in [
        (album("pictures/", "a.jpg.json").with("Drive/route.md", "north"), Markdown),
        (file("Drive/v1.2.json", r#"[{"a":1}]"#), Json),
        (file("a.json", NOTE).with("a.jpg", "picture"), Keep),
    ] {
        assert_eq!(detect(&source).unwrap(), Some(expected));
    }
}
