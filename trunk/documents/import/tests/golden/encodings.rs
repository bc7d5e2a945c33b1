//! Files in other encodings, and the correction of documents that were misread.

use encoding_rs::{Encoding, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1254};
use rhizome_import::Importer::{self, *};
use rhizome_import::{Action, Earlier, Existing, Import, Options, Place, SkipReason, ZipSource};
use serde_json::{Value, json};

use crate::support::{Run, case, case_bytes, changed, file, recorded, sample};

const NAME: &str = "Łukasz Wiśniewski";

fn stated(label: &str) -> Options {
    Options { encoding: Some(label.to_owned()), ..Options::default() }
}

fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_table_imports_the_same_however_it_was_saved() {
    let tables: [(&'static Encoding, [&str; 4]); 5] = [
        (WINDOWS_1250, [NAME, "Łódź", "Małgorzata Dąbrowska", "Gdańsk"]),
        (WINDOWS_1251, ["Иван Петров", "Москва", "Ольга Смирнова", "Казань"]),
        (WINDOWS_1252, ["Jürgen Müller", "Köln", "Renée Dupré", "Besançon"]),
        (WINDOWS_1254, ["Ayşe Yılmaz", "Eskişehir", "Çağlar Doğan", "İzmir"]),
        (SHIFT_JIS, ["山田太郎", "東京", "ソニア・ポール", "能登"]),
    ];
    for (legacy, [a, b, c, d]) in tables {
        let clean = format!("name,city\n{a},{b}\n{c},{d}\n");
        let expected = Run::new(&file("t.csv", &*clean), Csv);
        assert_eq!(expected.column("name"), json!([a, c]));
        for (separator, end) in [(",", "\n"), (";", "\r\n"), ("\t", "\r")] {
            let text = clean.replace(',', separator).replace('\n', end);
            let marked = format!("\u{feff}{text}");
            for bytes in [
                legacy.encode(&text).0.into_owned(),
                utf_16(&marked, u16::to_le_bytes),
                utf_16(&marked, u16::to_be_bytes),
                marked.into_bytes(),
            ] {
                let run = Run::new(&file("t.csv", bytes), Csv);
                assert_eq!(run.identities(), expected.identities(), "{text:?}: {}", run.report);
            }
        }
    }
}

#[test]
fn utf_16_without_a_mark_fails_unless_it_is_stated() {
    for importer in Importer::ALL.into_iter().filter(|it| *it != Takeout) {
        let expected = Run::new(&sample(importer), importer).identities();
        let orders = [("utf-16le", u16::to_le_bytes as fn(_) -> _), ("utf-16be", u16::to_be_bytes)];
        for (label, order) in orders {
            let source = changed(importer, |text| utf_16(text, order));
            let run = Run::new(&source, importer);
            // The table of the Notion sample stays UTF-8, and has a row without a page.
            assert_eq!(run.items.len(), usize::from(importer == Notion), "{importer}");
            // An outbox is recognized by its content, and is otherwise skipped.
            if importer == Mastodon {
                continue;
            }
            run.reports("UTF-16 without a byte order mark");
            let run = Run::with(&source, importer, stated(label), &Earlier::default());
            assert_eq!(run.identities(), expected, "{importer}: {}", run.report);
        }
    }
}

#[test]
fn a_late_first_accent_is_read() {
    let filler = "plain text ".repeat(12_000);
    let mail = |text| format!("From a@b Tue Mar  4 20:00:00 2025\nSubject: {text}\n\n{filler}\n\n");
    let note = |text| format!("<note><title>{text}</title><content>{filler}</content></note>");
    let card = |text| format!("BEGIN:VCARD\nFN:{text}\nNOTE:{filler}\nEND:VCARD\n");
    for (path, importer, field, text) in [
        ("a.mbox", Mbox, "subject", mail("First") + &mail(NAME)),
        ("a.enex", Evernote, "title", note("First") + &note(NAME)),
        ("a.vcf", Contacts, "name", card("First") + &card(NAME)),
        ("a.csv", Csv, "name", format!("name,note\nFirst,{filler}\n{NAME},x\n")),
    ] {
        for bytes in [text.as_bytes(), &WINDOWS_1250.encode(&text).0] {
            let run = Run::new(&file(path, bytes), importer);
            assert_eq!(run.column(field), json!(["First", NAME]), "{path}");
        }
    }
}

/// The fixture has the provenance and mail fields that release 0.2.0 stored for each file.
#[test]
fn importing_a_misread_file_again_corrects_its_documents() {
    let released = include_str!("../../fixtures/released-misread.json");
    let released: Value = serde_json::from_str(released).unwrap();
    for (name, entry) in released.as_object().unwrap() {
        let importer = Importer::named(entry["importer"].as_str().unwrap()).unwrap();
        let (mut earlier, mut existing) = recorded(&entry["items"]);
        let source = file(name, case_bytes(&format!("misread/{name}")));
        let open = || Import::open(&source, importer, Options::default()).unwrap();
        let survey = open().survey(&mut |_| std::ops::ControlFlow::Continue(())).unwrap();
        assert!(!importer.is_scoped() || survey.continues(&earlier, Place::Same), "{name}");

        let run = Run::of(open(), &earlier, &existing);
        let (totals, count) = (run.plan.totals, earlier.items.len() as u64);
        assert_eq!((totals.new, totals.update + totals.same), (0, count), "{name}");
        let fields = run.items.iter().flat_map(|item| item.fields.values());
        let text: String = fields.map(|field| field.to_json().to_string()).collect();
        assert!(text.contains(NAME) && !text.contains(['£', '³']), "{name}: {text}");

        // The corrected documents keep their ids, and a third import finds them again.
        run.note(&mut earlier, &mut existing);
        assert_eq!(Run::of(open(), &earlier, &existing).plan.totals.same, count, "{name}");
    }
}

#[test]
fn a_stated_encoding_corrects_a_wrong_guess() {
    for (source, label, name) in [
        (case("one-bad-byte.csv"), "utf-8", "Zoë"),
        (Box::new(file("t.csv", b"name,n\nAl\xefs,1\n")), "macintosh", "AlÔs"),
    ] {
        let (mut earlier, mut existing) = (Earlier::default(), Existing::default());
        let first = Run::new(&*source, Csv);
        first.reports("see --encoding");
        first.note(&mut earlier, &mut existing);
        let run = Run::with(&*source, Csv, stated(label), &earlier);
        assert_eq!((run.plan.totals.new, &run.column("name")[0]), (0, &json!(name)));
    }
}

#[test]
fn an_uncertain_guess_replaces_no_document() {
    let (one, mixed) = ("only one kind of special character", "part of it is UTF-8");
    let mail = b"Message-ID: <1@a>\nSubject: Ir\xe8ne\n\nx";
    for (path, importer, bytes, label, reason) in [
        ("t.csv", Csv, &b"item,price\nRent,\xa3950\nTea,\xa33\n"[..], "windows-1252", one),
        ("t.csv", Csv, b"item,price\nCaf\xe9,\xa34\nRent,\xa3950\n", "windows-1252", "such as £"),
        ("n.md", Markdown, b"The rent is \xa3950", "windows-1252", one),
        ("a.eml", Mbox, mail, "windows-1252", one),
        ("n.md", Markdown, b"Gr\xc3\xbc\xc3\x9fe\nit\x92s", "utf-8", mixed),
    ] {
        let source = file(path, bytes);
        Run::new(&source, importer).reports(reason);
        let (mut earlier, mut existing) = (Earlier::default(), Existing::default());
        Run::with(&source, importer, stated(label), &earlier).note(&mut earlier, &mut existing);
        let again = Import::open(&source, importer, Options::default()).unwrap();
        let again = Run::of(again, &earlier, &existing);
        let actions = Vec::from_iter(again.plan.items.iter().map(|item| item.action.clone()));
        assert_eq!(actions, vec![Action::Skip(SkipReason::UncertainEncoding); earlier.items.len()]);
    }
}

#[test]
fn a_guess_does_not_replace_what_a_stated_encoding_gave() {
    let source = file("t.csv", WINDOWS_1250.encode(&format!("name,n\n{NAME},1\n")).0.into_owned());
    for (label, skipped) in [("windows-1252", 1), ("macintosh", 1), ("cp1250", 0)] {
        let (mut earlier, mut existing) = (Earlier::default(), Existing::default());
        Run::with(&source, Csv, stated(label), &earlier).note(&mut earlier, &mut existing);
        earlier.items.values_mut().for_each(|known| known.encoding = Some(label.to_owned()));
        let totals = Run::with(&source, Csv, Options::default(), &earlier).plan.totals;
        assert_eq!((totals.skip, totals.same, totals.gone), (skipped, 1 - skipped, 0), "{label}");
    }
}

#[test]
fn a_row_with_replaced_bytes_is_not_added_to_an_earlier_import() {
    let first = Run::new(&file("t.csv", "name,n\nRené,1\nKim,2\n"), Csv);
    let damaged = file("t.csv", b"\xef\xbb\xbfname,n\nRen\xe9,1\nKim,2\nLee,3\n");
    assert_eq!(first.then(&damaged, Csv), [1, 0, 1]);
    // The byte order mark overrides the stated encoding.
    let (mut earlier, mut existing) = (Earlier::default(), Existing::default());
    first.note(&mut earlier, &mut existing);
    assert_eq!(Run::with(&damaged, Csv, stated("windows-1252"), &earlier).plan.totals.skip, 1);
}

#[test]
fn rows_are_not_duplicated_when_the_guess_for_a_growing_file_changes() {
    let rows = |item: &str, count| (0..count).map(|n| format!("{item},£{n}\n")).collect::<String>();
    let saved = |rows: &str| {
        file("t.csv", WINDOWS_1252.encode(&format!("item,price\n{rows}")).0.into_owned())
    };
    let first = Run::new(&saved(&rows("Rent", 30)), Csv);
    first.reports("read as windows-1250");
    let grown = saved(&(rows("Rent", 30) + &rows("Crème brûlée", 20)));
    assert_eq!(first.then(&grown, Csv), [20, 30, 0]);
}

#[test]
fn markup_is_read_in_the_encoding_that_it_declares() {
    let links = b"<!DOCTYPE NETSCAPE-Bookmark-file-1>\n<META CONTENT=\"text/html; \
                  charset=windows-1252\">\n<DL><DT>\
                  <A HREF=\"https://a.example/\">Ir\xe8ne \xa310</A></DL>";
    let notes = b"<?xml version=\"1.0\" encoding='ISO-8859-1'?><en-export><note>\
                  <title>Ir\xe8ne \xa310</title><content>x</content></note></en-export>";
    for (path, importer, bytes) in [("a.html", Bookmarks, &links[..]), ("a.enex", Evernote, notes)]
    {
        assert_eq!(Run::new(&file(path, bytes), importer).column("title"), json!(["Irène £10"]));
    }
}

#[test]
fn malformed_base64_replaces_the_message_that_was_stored_undecoded() {
    let head = "Date: Tue, 4 Mar 2025 20:00:00 +0000\nContent-Transfer-Encoding: base64\n\n";
    // A body that decodes to something else stands for what an earlier parser stored.
    let first = Run::new(&file("a.eml", format!("{head}T25l\n")), Mbox);
    assert_eq!(first.then(&file("a.eml", format!("{head}VHdv\n___\nlist\n")), Mbox), [0, 1, 0]);
    assert_eq!(first.then(&file("a.eml", format!("{head}VHdv\n")), Mbox), [1, 0, 0]);
}

#[test]
fn quoted_printable_cards_share_one_guess() {
    let names = ["Jürgen Müller", "Irène", "Renée Dupré", "François Lefèvre"];
    let card = |name: &str| {
        let quoted = quoted_printable::encode_to_str(WINDOWS_1252.encode(name).0);
        format!("BEGIN:VCARD\nVERSION:2.1\nFN;ENCODING=QUOTED-PRINTABLE:{quoted}\nEND:VCARD\n")
    };
    let run = Run::new(&file("a.vcf", names.map(card).concat()), Contacts);
    assert_eq!(run.column("name"), json!(names));
}

#[test]
fn zip_names_from_windows_are_read_in_their_code_page() {
    let names: [(&[u8], &str); 4] = [
        (b"M\x81ller", "Müller"),
        (b"canci\xa2n", "canción"),
        (b"\x87\xa0\xac\xa5\xe2\xaa\xa8", "Заметки"),
        (b"\x89\xef\x8b\x63\x83\x81\x83\x82", "会議メモ"),
    ];
    for (raw, name) in names {
        // The writer takes only UTF-8, so a placeholder of the same length is replaced.
        let placeholder = "Q".repeat(raw.len());
        let mut zip = crate::archives::zip(&[(format!("{placeholder}.md"), b"text".to_vec())]);
        while let Some(at) = zip.windows(raw.len()).position(|it| it == placeholder.as_bytes()) {
            zip[at..at + raw.len()].copy_from_slice(raw);
        }
        for contents in [None, Some("windows-1252")] {
            let source = ZipSource::open_with_encoding(std::io::Cursor::new(zip.clone()), contents);
            let run = Run::new(&source.unwrap(), Markdown);
            assert_eq!(run.column("title"), json!([name]));
            run.reports("file names are not UTF-8");
        }
    }
}

#[test]
fn declared_utf_8_survives_an_invalid_byte() {
    let mail = b"Content-Type: text/plain; charset=UTF-8\n\nZo\xc3\xab \xc3";
    let card = b"BEGIN:VCARD\nFN;CHARSET=UTF-8:Zo\xc3\xab \xc3\nEND:VCARD\n";
    for (run, field) in [
        (Run::new(&file("a.eml", mail), Mbox), "body"),
        (Run::new(&file("a.vcf", card), Contacts), "name"),
    ] {
        assert_eq!(run.column(field)[0], "Zoë \u{fffd}");
        run.reports("were replaced");
    }
}

#[test]
fn other_mail_never_replaces_a_stored_message() {
    let date = "Date: Tue, 4 Mar 2025 20:00:00 +0000";
    for (one, other) in [
        ("Message-ID: <1@a>\nSubject: A\n\nx", "Message-ID: <1@a>\nSubject: B\n\nx"),
        ("Message-ID: <1@a>\nSubject: 一\n\nx", "Message-ID: <1@a>\nSubject: 二\n\nx"),
        ("Message-ID: <1@a>\n\nx", &format!("Message-ID: <1@a>\n{date}\n\nx")),
        (&format!("{date}\n\nOne"), &format!("{date}\n\nTwo")),
        (&format!("{date}\n\n一"), &format!("{date}\n\n二")),
    ] {
        let first = Run::new(&file("a.eml", one), Mbox);
        assert_eq!(first.then(&file("a.eml", other), Mbox), [1, 0, 0], "{other}");
    }
}
