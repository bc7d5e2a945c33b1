//! Mail: attachment bytes, charsets, dates, labels, folders and ids.

use rhizome_import::Importer::Mbox;
use rhizome_import::{Import, Options};
use serde_json::{Value, json};

use crate::support::{Run, case, case_bytes, file, recorded, time};

fn message(rest: impl AsRef<[u8]>) -> Run {
    Run::new(&file("a.eml", [b"From: kim@example.org\n", rest.as_ref()].concat()), Mbox)
}

fn attachment(run: &Run) -> &[u8] {
    run.items[0].attachments[0].embedded.as_ref().unwrap()
}

#[test]
fn attachments_keep_the_bytes_that_were_sent() {
    assert_eq!(attachment(&Run::auto("attachment-csv.eml")), b"vare;pris\r\nr\xf8mme;12\r\n");
    assert_eq!(attachment(&Run::auto("attachment-utf16.eml")), b"\xff\xfeh\0i\0\r\0\n\0");
    let cases: [(&str, &str, &[u8], &[u8]); 8] = [
        ("text/html; charset=latin1", "quoted-printable", b"r=F8m=\nme", b"r\xf8mme"),
        ("application/pdf", "quoted-printable", b"abc=", b"abc"),
        ("text/plain", "8bit", b"\xf8\r\n\n", b"\xf8\r\n\n"),
        ("application/zip", "binary", b"\xf8\xff", b"\xf8\xff"),
        ("image/png", "base64", b"YWJjZA", b"abcd"),
        ("text/calendar; charset=utf-16", "BASE64", b"//5oAA==", b"\xff\xfeh\0"),
        ("message/rfc822", "8bit", b"To: a@b\n\n\xf8\n", b"To: a@b\n\n\xf8\n"),
        ("text/csv", "base64", b"YQ==\n+A==\n", b"a\xf8"),
    ];
    for (media_type, encoding, sent, expected) in cases {
        let headers =
            format!("Content-Type: {media_type}\nContent-Transfer-Encoding: {encoding}\n");
        let start: &[u8] = b"Content-Type: multipart/mixed; boundary=b\n\n--b\n\nB\xe4r\n--b\n";
        let name = b"Content-Disposition: inline; filename=\"B\xe4r\"\n\n";
        let run = message([start, headers.as_bytes(), name, sent, b"\n--b--\n"].concat());
        assert_eq!((attachment(&run), run.attached()), (expected, vec!["Bär"]), "{media_type}");
    }
}

#[test]
fn an_inline_picture_has_its_content_id() {
    let run = Run::auto("inline-picture.eml");
    assert_eq!(run.column("attachments")[0][0]["contentId"], "pic1@example.org");
}

#[test]
fn eight_bit_headers_use_the_charset_of_the_message() {
    let run = Run::auto("subject-8bit.eml");
    assert_eq!((run.column("subject"), &*run.report), (json!(["Grüße"]), ""));
    let run = message(b"To: \xf1\xce <a@b>\nContent-Type: text/plain; charset=koi8-r\n\nx");
    assert_eq!(run.column("to")[0][0]["name"], "Ян");
    let run = message("Content-Transfer-Encoding: quoted-printable\n\nB=E4r");
    assert_eq!(run.column("body")[0], "Bär");
}

#[test]
fn html_cells_and_blocks_stay_apart() {
    assert_eq!(Run::auto("html-table.eml").column("body")[0], "Room 12 80");
    let html = "<style>a{}</style><h1>A</h1>b\n  c<ul><li>1<li><s>2</s></ul>10<sup>3</sup>";
    let run = message(format!("Content-Type: text/html\n\n{html}"));
    assert_eq!(run.column("body")[0], "A\nb c\n1\n~~2~~\n10^3");
}

#[test]
fn dates_are_read_with_their_zone_and_half_of_the_day() {
    let expected = json!([time("2025-03-04T20:00Z"), time("2025-03-04T09:00Z")]);
    assert_eq!(Run::auto("mail-dates.mbox").column("createdAt"), expected);
    for header in [
        "Date: Wed, 5 Mar 2025 12:00:00 AM +0400",
        "Date: Tuesday, March 4, 2025 3:00 PM EST",
        "Date: 4 Mar 25 21:00 CET",
        "Date: Tue Mar  4 21:00:00 2025 +0100",
        "Date: Wed, 5 Mar 2025 04:00:00 +0800 (CST)",
        "Date: Tue, 4 Mar 2025 22:00:00 GMT+2",
        "Date: 2025-03-04T21:00:00+01:00",
        "Received: by example.org; Tue, 4 Mar 2025 20:00:00 +0000",
    ] {
        let run = message(format!("{header}\n\nx"));
        assert_eq!((&run.column("createdAt")[0], &*run.report), (&expected[0], ""), "{header}");
    }
    message("Date: Tue, 4 Mar 2025 20:00:00 IST\n\nx").reports("unclear date");
}

#[test]
fn labels_may_be_quoted() {
    let expected = json!(["Inbox", "Clubs, sport, music", "Opened"]);
    assert_eq!(Run::auto("label-comma.mbox").column("tags")[0], expected);
    let run = message("X-Gmail-Labels: 5\" disk,\n \"a, \"\"b\"\"\"\nX-Mozilla-Keys: c d\n\nx");
    assert_eq!(run.column("tags")[0], json!(["5\" disk", "a, \"b\"", "c", "d"]));
}

#[test]
fn messages_name_their_folder_and_deleted_ones_are_skipped() {
    let run = Run::auto("mail-folders");
    assert_eq!(run.column("folder"), json!(["Archives/Taxes", "Inbox"]));
    assert_eq!((run.column("subject"), run.plan.totals.skip), (json!(["Return", "Kept"]), 1));
    for path in ["A.mbox/b.org.mbox/mbox", "A/b.org/1.eml", "A.sbd/b.org"] {
        let source = file(path, case_bytes("mail-dates.mbox")).with("other.dat", "");
        assert_eq!(Run::new(&source, Mbox).column("folder")[0], "A/b.org", "{path}");
    }
}

#[test]
fn mail_of_a_released_import_is_updated_in_place() {
    let released = include_str!("../../fixtures/released-mail.json");
    for (name, items) in serde_json::from_str::<Value>(released).unwrap().as_object().unwrap() {
        let ((earlier, existing), source) = (recorded(items), case(name));
        let import = Import::open(&*source, Mbox, Options::default()).unwrap();
        let run = Run::of(import, &earlier, &existing);
        let totals = run.plan.totals;
        assert_eq!((totals.new, totals.update), (0, earlier.items.len() as u64), "{name}");
        if name == "mail-folders" {
            assert_eq!(run.column("deleted"), json!([null, null, true]));
        }
    }
}

#[test]
fn copies_of_a_message_neither_double_nor_replace_it() {
    let labelled = case_bytes("label-comma.mbox");
    let run = Run::new(&file("Inbox.mbox", &*labelled).with("Opened.mbox", labelled), Mbox);
    assert_eq!(run.items.len(), 1);
    let kept = String::from_utf8(case_bytes("mail-folders/Archives.sbd/Taxes")).unwrap();
    let moved = file("Inbox", kept.replace("0001", "0009"));
    let first = Run::new(&file("Inbox", &*kept), Mbox);
    assert_eq!(first.then(&moved, Mbox), [0, 0, 0]);
    assert_eq!(first.then(&moved.with("Taxes", kept), Mbox), [0, 1, 0]);
}
