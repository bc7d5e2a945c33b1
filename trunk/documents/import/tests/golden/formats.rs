//! Behavior that all importers share, and item identity across exports.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rhizome_import::Importer::{self, *};
use rhizome_import::detect;
use serde_json::json;

use crate::support::{Run, changed, file, sample, time};
use crate::{check, zipped};

const FORMATS: [Importer; 10] =
    [Json, Contacts, Calendar, Bookmarks, Evernote, Notion, Roam, Mbox, Mastodon, Twitter];

#[test]
fn each_sample_gives_its_recorded_documents() {
    for importer in FORMATS {
        check(importer.name(), importer);
    }
}

#[test]
fn each_format_is_detected_and_read_from_a_zip() {
    for importer in FORMATS.into_iter().chain([Markdown, Keep, Csv]) {
        let (plain, zip) = (sample(importer), zipped(&sample(importer)));
        assert_eq!(detect(&zip).unwrap(), Some(importer));
        assert_eq!(Run::new(&zip, importer).identities(), Run::new(&plain, importer).identities());
    }
    assert_eq!(detect(&file("download", "begin:vcard\n")).unwrap(), Some(Contacts));
    assert_eq!(detect(&file("photo.jpg", "x")).unwrap(), None);
}

#[test]
fn encodings_and_line_ends_do_not_change_documents() {
    let changes: [fn(&str) -> Vec<u8>; 6] = [
        |text| text.replace('\n', "\r\n").into(),
        |text| text.replace('\n', "\r").into(),
        |text| format!("\u{feff}{text}").into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect(),
        |text| encoding_rs::WINDOWS_1252.encode(text).0.into(),
    ];
    for importer in FORMATS {
        let expected = Run::new(&sample(importer), importer).identities();
        for (at, change) in changes.into_iter().enumerate() {
            let source = changed(importer, change);
            assert_eq!(Run::new(&source, importer).identities(), expected, "{importer} {at}");
            assert_eq!(detect(&source).unwrap(), Some(importer), "{at}");
        }
    }
}

#[test]
fn letter_case_of_keywords_does_not_change_documents() {
    for (importer, words) in [
        (Contacts, "BEGIN END VCARD TYPE WORK CELL EMAIL QUOTED-PRINTABLE"),
        (Calendar, "BEGIN END: VEVENT VTIMEZONE DTSTART TZID VALUE=DATE"),
        (Bookmarks, "DOCTYPE NETSCAPE <A HREF DL H3 ADD_DATE"),
        (Mbox, "From: Subject: Message-ID: Content-Type: X-Gmail-Labels:"),
    ] {
        let lower = |text: &str| {
            words
                .split(' ')
                .fold(text.to_owned(), |text, it| text.replace(it, &it.to_lowercase()))
                .into()
        };
        assert_eq!(
            Run::new(&changed(importer, lower), importer).identities(),
            Run::new(&sample(importer), importer).identities()
        );
    }
}

#[test]
fn an_edited_item_updates_its_document() {
    for importer in FORMATS {
        let edited = changed(importer, |text| text.replace(['ë', 'ö', 'ü'], "e").into());
        assert_eq!(
            Run::new(&sample(importer), importer).then(&edited, importer)[..2],
            [0, 1],
            "{importer}"
        );
    }
    let exported_later =
        changed(Calendar, |text| text.replace("DTSTAMP:2024", "DTSTAMP:2025").into());
    assert_eq!(Run::new(&sample(Calendar), Calendar).then(&exported_later, Calendar), [0, 0, 3]);
}

#[test]
fn a_namesake_in_another_file_does_not_overwrite_a_contact() {
    let card = |name, note| file(name, format!("BEGIN:VCARD\nFN:Ana\nNOTE:{note}\nEND:VCARD\n"));
    let first = Run::new(&card("home.vcf", "aunt"), Contacts);
    assert_eq!(first.then(&card("work.vcf", "boss"), Contacts), [1, 0, 0]);
    assert_eq!(first.then(&card("home.vcf", "great aunt"), Contacts), [0, 1, 0]);
    assert_eq!(first.then(&card("home (1).vcf", "aunt"), Contacts), [0, 0, 1]);
}

#[test]
fn a_mailbox_is_split_only_at_envelopes() {
    let run = Run::new(&sample(Mbox), Mbox);
    let first = "Grüße!\nFrom the hive.\n\nFrom 9:00 to 10:00 I am there.";
    assert_eq!((run.column("body"), run.attached()), (json!([first, "Thanks"]), vec!["jar.png"]));
}

#[test]
fn calendar_times_are_converted_to_utc() {
    let run = Run::new(&sample(Calendar), Calendar);
    assert_eq!(
        run.column("start"),
        json!([time("2024-07-01T08:00Z"), time("2024-07-09T14:00Z"), null])
    );
    assert_eq!(run.column("end")[0], time("2024-07-01T09:30Z"));
    let run = Run::new(
        &changed(Calendar, |text| {
            text.replace("20240701", "20240330").replace("New_York", "Nowhere").into()
        }),
        Calendar,
    );
    assert_eq!(run.column("start")[0], time("2024-03-30T09:00Z"));
    run.reports("unknown time zone \"America/Nowhere\"");
}

#[test]
fn a_truncated_file_keeps_its_complete_items_and_fails() {
    for importer in [Contacts, Calendar, Evernote, Roam] {
        let run = Run::new(
            &changed(importer, |text| text.as_bytes()[..text.len() - 40].into()),
            importer,
        );
        assert!(run.plan.totals.new > 0 && run.plan.totals.fail == 1, "{importer}: {}", run.report);
    }
}

#[test]
fn deeply_nested_html_keeps_its_text() {
    for depth in [70, 500] {
        let note =
            format!("<note><content><![CDATA[{}x]]></content></note>", "<div>".repeat(depth));
        assert_eq!(Run::new(&file("a.enex", note), Evernote).column("body"), json!(["x\n"]));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_damaged_file_imports_the_same_twice(
        importer in proptest::sample::select(&Importer::ALL[..13]),
        edits in prop::collection::vec((any::<u16>(), "[-<>\\[\\]{}():;=,\"\n é09]{0,3}"), 1..6),
    ) {
        let source = changed(importer, |text| {
            let mut bytes = text.as_bytes().to_vec();
            for (at, insert) in &edits {
                let at = usize::from(*at) % bytes.len();
                bytes.splice(at..=at, insert.bytes());
            }
            bytes
        });
        let run = Run::new(&source, importer);
        prop_assert_eq!(run.then(&source, importer), [0, 0, run.items.len() as u64]);
    }
}
