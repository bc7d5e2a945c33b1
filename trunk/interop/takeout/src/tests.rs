//! Whole Takeouts in memory.

use crate::documents::{self, Placed};
use crate::{Contents, Parts, Scan, Step};
use expect_test::{expect, expect_file};
use rhizome_files::{Digest, FileId, FolderId, Kind, RelPath, UNTIL_MAX, Version, VersionId};
use rhizome_import::{MemorySource, Source};
use rhizome_schema::{Fields, Value, json};
use std::ops::ControlFlow;

const FOLDER: FolderId = FolderId([1; 16]);

fn archive(root: &str, files: &[(&str, &str)]) -> Box<dyn Source> {
    let add = |source: MemorySource, file: &(&str, &str)| {
        source.with(&format!("{root}/{}", file.0), file.1)
    };
    Box::new(files.iter().fold(MemorySource::new(), add))
}

/// Scans archives with one product, and checks that every file is counted once.
fn scan(archives: Vec<Box<dyn Source>>) -> Scan {
    let source = Parts::merge(archives, "").unwrap();
    let scan = crate::scan(&source, &mut |_| ControlFlow::Continue(())).unwrap().remove(0);
    let report = &scan.report;
    let listed = (scan.items.len() + report.skipped.len() + report.failed.len()) as u64;
    assert_eq!(report.found, listed + report.duplicates + report.metadata);
    scan
}

fn photos(files: &[(&str, &str)]) -> Scan {
    scan(vec![archive("Takeout/Google Photos", files)])
}

fn sidecar(title: &str, rest: &str) -> String {
    format!(r#"{{"title":"{title}","photoTakenTime":{{"timestamp":"1200000000"}}{rest}}}"#)
}

fn version(number: u8, path: &str, contents: &str) -> Version {
    Version {
        id: VersionId([number; 16]),
        file: FileId([number; 16]),
        parents: Vec::new(),
        path: path.parse().unwrap(),
        kind: Kind::File,
        content: None,
        size: 0,
        sha256: Digest::of(contents.as_bytes()),
        mtime_ms: 0,
        executable: false,
        private: false,
        device: String::new(),
        from_ms: 0,
        until_ms: UNTIL_MAX,
    }
}

fn outline(scan: &Scan, existing: &[Version]) -> String {
    let mut contents = Contents::default();
    existing.iter().for_each(|version| contents.add(version));
    let step = |step: &Step| match step {
        Step::Store(path) => format!("store {path}\n"),
        Step::Keep(_, path) => format!("keep {path}\n"),
        Step::Move(_, _, path) => format!("move to {path}\n"),
        Step::Fail(reason) => format!("{reason}\n"),
    };
    let mut out: String = contents.place(scan).iter().map(step).collect();
    out.extend(scan.albums.iter().map(|it| format!("album {} {:?}\n", it.title, it.members)));
    out.extend(scan.report.skipped.iter().map(|it| format!("skipped {}\n", it.0)));
    out.extend(scan.report.failed.iter().map(|it| format!("failed {}\n", it.0)));
    out
}

#[test]
fn photos_sidecars_and_albums_are_joined_across_archives() {
    let (a, b) = (sidecar("a.jpg", r#","favorited":true"#), sidecar("b.jpg", ""));
    let first = [
        ("Fotos von 2008/a.jpg", "A"),
        ("Fotos von 2008/b.jpg", "B"),
        ("Ana_s day/a.jpg", "A"),
        ("Ana_s day/Metadaten.json", r#"{"title":"Ana's day"}"#),
        ("Paris 2019/A.jpg", "C"),
    ];
    let second = [
        ("Fotos von 2008/a.jpg.supplemental-metadata.json", &*a),
        ("Fotos von 2008/b.jpg.json", &*b),
        ("Ana_s day/b.jpg.json", &*b),
        ("Paris 2019/A.jpg", "C"),
        ("Paris 2019/A.jpg.json", &*sidecar("A.jpg", "")),
        ("print-subscriptions.json", "[]"),
    ];
    let roots = ["Takeout/Google Fotos", "Takeout 2/Google Fotos"];
    for root in roots {
        let scan = scan(vec![archive(roots[0], &first), archive(root, &second)]);
        expect![[r#"
            store 2008/01/a.jpg
            store 2008/01/b.jpg
            store 2008/01/A (2).jpg
        "#]]
        .assert_eq(&sorted_stores(&scan));
        let albums = Vec::from_iter(scan.albums.iter().map(|it| (&*it.title, it.members.len())));
        assert_eq!(albums, [("Ana's day", 2), ("Paris 2019", 1)]);
        assert!(scan.items.iter().all(|item| item.mtime_ms == Some(1_200_000_000_000)));
        assert_eq!(scan.items.iter().filter(|item| item.details.is_favorite).count(), 1);
        let report = &scan.report;
        assert_eq!((report.duplicates, report.skipped.len(), report.failed.len()), (2, 1, 0));
    }
}

/// The steps, with the items in the order of their contents.
fn sorted_stores(scan: &Scan) -> String {
    let mut scan = Scan { albums: Vec::new(), report: crate::Report::default(), ..scan.clone() };
    let order = ["A", "B", "C"].map(|it| Digest::of(it.as_bytes()));
    scan.items.sort_by_key(|item| order.iter().position(|hash| *hash == item.sha256));
    outline(&scan, &[])
}

#[test]
fn titles_tell_apart_long_names_that_clip_alike() {
    let long = "x".repeat(46);
    let (a, b) = (format!("{long}a.jpg"), format!("{long}b.jpg"));
    let scan = photos(&[
        (&format!("Trip/{a}"), "A"),
        (&format!("Trip/{b}"), "B"),
        (&format!("Trip/{long}.json"), &sidecar(&a, r#","description":"a""#)),
        (&format!("Trip/{long}(1).json"), &sidecar(&b, r#","description":"b""#)),
    ]);
    assert_eq!(Vec::from_iter(scan.items.iter().map(|it| &*it.details.caption)), ["a", "b"]);
}

#[test]
fn a_photo_that_is_not_stored_is_a_failure() {
    let scan = photos(&[
        ("Photos from 2008/.hidden.jpg", "H"),
        ("Photos from 2008/.DS_Store", "x"),
        ("Photos from 2008/broken.jpg", "B"),
        ("Photos from 2008/broken.jpg.json", "{"),
        ("Photos from 2008/empty.jpg", ""),
        ("Photos from 2008/lost.jpg.json", &sidecar("lost.jpg", "")),
        ("Photos from 2008/odd\\name.jpg", "O"),
        ("Papierkorb/old.jpg", "T"),
        ("Papierkorb/old.jpg.json", &sidecar("old.jpg", r#","trashed":true"#)),
        ("Safe/own.jpg", "L"),
        ("Safe/own.jpg.json", &sidecar("own.jpg", r#","inLockedFolder":true"#)),
    ]);
    expect![[r#"
        store Deleted/old.jpg
        store Undated/hidden.jpg
        store Undated/broken.jpg
        store Locked/own.jpg
        skipped Takeout/Google Photos/Photos from 2008/.DS_Store
        failed Takeout/Google Photos/Photos from 2008/odd\name.jpg
        failed Takeout/Google Photos/Photos from 2008/broken.jpg.json
        failed Takeout/Google Photos/Photos from 2008/empty.jpg
        failed Takeout/Google Photos/Photos from 2008/lost.jpg.json
    "#]]
    .assert_eq(&outline(&scan, &[]));
    assert!(scan.items[3].is_private);
    let archived = scan.items.iter().map(|item| {
        let path = RelPath::parse(&item.path).unwrap();
        let photo = Placed { item, file: FileId([2; 16]), path: &path };
        documents::details(FOLDER, photo).is_some_and(|(_, it)| it.contains_key("archived"))
    });
    assert_eq!(Vec::from_iter(archived), [true, false, false, true]);
}

#[test]
fn a_sidecar_corrects_a_video_that_has_another_time() {
    let taken = |movie_s: u32| {
        let video = [b"\0\0\0\x08ftyp\0\0\0\x6cmvhd\0\0\0\0", &movie_s.to_be_bytes()[..]].concat();
        let source = MemorySource::new()
            .with("Takeout/Google Photos/Trip/a.mp4", video)
            .with("Takeout/Google Photos/Trip/a.mp4.json", sidecar("a.mp4", ""));
        scan(vec![Box::new(source)]).items.remove(0).details.taken
    };
    assert_eq!(taken(3_700_000_000).as_deref(), Some("2008-01-10T21:20:00Z"));
    assert_eq!([taken(2_082_844_800 + 1_200_003_600), taken(0)], [None, None]);
}

#[test]
fn a_photo_is_recognized_anywhere_in_the_folder_and_replaces_nothing() {
    let names = ["a", "b", "c", "d"].map(|it| format!("2008/{it}-20080110.jpg"));
    let scan = photos(&[(&names[0], "A"), (&names[1], "B"), (&names[2], "C"), (&names[3], "D")]);
    let existing = [
        version(1, "Sorted/mine.jpg", "A"),
        version(2, "2008/01/B-20080110.jpg", "edited"),
        version(3, "Undated/c.jpg", "C"),
        Version { until_ms: 5, ..version(4, "2008/01/d-20080110.jpg", "D") },
    ];
    expect![[r#"
        keep Sorted/mine.jpg
        store 2008/01/b-20080110 (2).jpg
        move to 2008/01/c-20080110.jpg
        store 2008/01/d-20080110.jpg
    "#]]
    .assert_eq(&outline(&scan, &existing));
}

#[test]
fn drive_files_keep_their_paths_and_their_equal_copies() {
    let files = [
        (".git/config", "G"),
        ("a", "A"),
        ("a/b?.txt", "A"),
        ("changed.txt", "new"),
        ("file/below", "F"),
        ("moved.txt", "M"),
        ("second.txt", "new"),
    ];
    let existing = [
        version(1, "changed.txt", "old"),
        version(2, "file", "x"),
        Version { until_ms: 5, ..version(3, "moved.txt", "M") },
        version(3, "elsewhere.txt", "M"),
        version(4, "second.txt", "old"),
        version(5, "second (2).txt", "new"),
    ];
    expect![[r#"
        store git/config
        store a (2)
        store a/b-.txt
        store changed (2).txt
        cannot create `file/below`: `file` is not a directory
        keep elsewhere.txt
        keep second (2).txt
    "#]]
    .assert_eq(&outline(&scan(vec![archive("Takeout/Drive", &files)]), &existing));
}

#[test]
fn documents_have_the_stored_format() {
    let rest = r#","description":"Tea","favorited":true,"archived":true,"people":[{"name":"Ana"}],
        "geoData":{"latitude":0.0,"longitude":0.0},"geoDataExif":{"latitude":1.5,"longitude":2.5}"#;
    let scan = photos(&[
        ("Trip/a.jpg", "A"),
        ("Trip/a.jpg.json", &sidecar("a.jpg", rest)),
        ("Trip/metadata.json", r#"{"albumData":{"title":"Trip!","description":"North"}}"#),
    ]);
    let (item, album) = (&scan.items[0], &scan.albums[0]);
    let path = RelPath::parse(&item.path).unwrap();
    let photo = Placed { item, file: FileId([2; 16]), path: &path };
    let first = documents::album(FOLDER, album, &[photo], &[]).remove(0);
    let both = [
        (documents::album_path(FOLDER, album, 0), first),
        documents::details(FOLDER, photo).unwrap(),
    ];
    let lines = both.map(|(path, fields)| {
        format!("{{\"path\":\"{path}\",\"fields\":{}}}\n", json::fields_to_json(&fields))
    });
    expect_file!["../fixtures/photos-v1.jsonl"].assert_eq(&lines.concat());
}

#[test]
fn a_large_album_continues_in_further_documents_and_keeps_its_members() {
    let scan = photos(&[("Trip/a.jpg", "A")]);
    let path: RelPath = "2008/01/a.jpg".parse().unwrap();
    let item = |number: u128| crate::Item {
        sha256: Digest::of(&number.to_be_bytes()),
        ..scan.items[0].clone()
    };
    let items = Vec::from_iter((0..4_000).map(item));
    let files = items.iter().zip(0_u128..);
    let members =
        files.map(|(item, at)| Placed { item, file: FileId(at.to_be_bytes()), path: &path });
    let members = Vec::from_iter(members);
    let update = |members: &[Placed<'_>], stored: &[Fields]| {
        documents::album(FOLDER, &scan.albums[0], members, stored)
    };
    let parts = update(&members[1_000..], &update(&members[..2_000], &[]));
    let count = |fields: &Fields| match &fields["photos"] {
        Value::Map(photos) => photos.len(),
        _ => 0,
    };
    assert_eq!(parts.iter().map(count).sum::<usize>(), 4_000);
    assert!(parts.len() > 1 && parts.iter().all(|it| Value::fields_size(it) < 200 << 10));
    assert_eq!(update(&members, &parts), parts);
    // After an export is restored, the same photo has another file id.
    assert_eq!(update(&[Placed { file: FileId([9; 16]), ..members[0] }], &parts), parts);
}

proptest::proptest! {
    #[test]
    fn every_file_is_counted_and_every_photo_gets_a_valid_path(
        names in proptest::collection::vec("x[aé.()1 -]{0,50}[.](jpg|MP4|json|jpg[.]json)", 1..8),
        contents in "(\\{\\}|\\{\"title\":\"a\"\\}|[a-c]{0,2})",
    ) {
        let scan = photos(&Vec::from_iter(names.iter().map(|name| (&**name, &*contents))));
        let steps = Contents::default().place(&scan);
        proptest::prop_assert!(steps.iter().all(|step| matches!(step, Step::Store(_))));
    }
}
