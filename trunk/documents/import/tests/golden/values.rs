//! Values that an import must not change.

use rhizome_import::Importer::{Calendar, Contacts, Json, Keep, Mbox, Notion};
use rhizome_import::{Earlier, MemorySource, Options, detect, note_text};
use serde_json::json;

use crate::support::{Run, case, case_bytes, file, known};

#[test]
fn keep_text_is_not_markdown() {
    let note = json!({ "textContent": "2*3*4\n# of guests", "createdTimestampUsec": 1 });
    let run = Run::new(&file("a.json", note.to_string()), Keep);
    assert_eq!(run.column("body"), json!(["2\\*3\\*4\n\\# of guests"]));
    assert_eq!(run.column("title"), json!(["2*3*4"]));
    let list = json!({ "listContent": [{ "text": "2*3*4" }], "createdTimestampUsec": 1 });
    let run = Run::new(&file("a.json", list.to_string()), Keep);
    assert!(note_text(&run.items[0].fields, &[]).ends_with("- [ ] 2\\*3\\*4\n"));
}

#[test]
fn long_json_numbers_keep_their_digits() {
    let run = Run::auto("sim.json");
    assert_eq!(run.column("iccid"), json!(["89490200001234567891"]));
    run.reports("kept as text");
    for number in
        ["18446744073709551615", "-9223372036854775809", "0.12345678901234567891", "1e-999"]
    {
        let run = Run::new(&file("a.jsonl", format!("{{\"a\":[{{\"n\": {number}}}]}}")), Json);
        assert_eq!(run.column("a"), json!([[{ "n": number }]]));
    }
    let numbers = "[9223372036854775807,0.30000000000000004,1.50,2e3]";
    let run = Run::new(&file("a.jsonl", format!("{{\"a\":{numbers}}}")), Json);
    let expected = json!([[i64::MAX, 0.1 + 0.2, 1.5, 2000.0]]);
    assert_eq!((run.column("a"), &*run.report), (expected, ""));
    Run::new(&file("a.json", r#"[{"a":1,"b":{"a":2},"a":3}]"#), Json).reports("repeated key \"a\"");
}

#[test]
fn importing_again_corrects_a_rounded_number() {
    let parsed: serde_json::Value = serde_json::from_slice(&case_bytes("sim.json")).unwrap();
    let rounded = Run::new(&file("sim.json", parsed.to_string()), Json);
    let old = &rounded.items[0].provenance;
    let items = [(old.original_id.clone(), known(old.content_hash))].into();
    let earlier = Earlier { items, ..Earlier::default() };
    let totals = Run::with(&*case("sim.json"), Json, Options::default(), &earlier).plan.totals;
    assert_eq!((totals.new, totals.update), (0, 1));
}

#[test]
fn split_characters_and_repeated_headers_are_read_whole() {
    let run = Run::auto("headers.eml");
    assert_eq!(run.column("from"), json!([[{ "name": "Café", "address": "cafe@example.org" }]]));
    let both = json!([[{ "address": "one@example.org" }, { "address": "two@example.org" }]]);
    assert_eq!(run.column("cc"), both);
    let mail = "To: one@example.org\nTO: two@example.org\n\
        Subject: =?utf-8?B?5p0=?=\n =?UTF-8?Q?=B1=E4?= =?utf-8?B?uqw=?=\n\nText";
    let run = Run::new(&file("a.eml", mail), Mbox);
    assert_eq!((run.column("to"), run.column("subject")), (both, json!(["東京"])));
}

#[test]
fn a_card_of_version_2_1_is_read_as_written() {
    let run = Run::auto("old-phone.vcf");
    assert_eq!(run.column("jobTitle"), json!([r"Sales\north"]));
    let logo = run.items[0].attachments[0].embedded.as_ref().unwrap();
    assert_eq!((&logo[..6], logo.len(), &*run.report), (&b"GIF89a"[..], 14, ""));
    let card = "BEGIN:VCARD\nVERSION:2.1\nN:A\\;B;C\nNOTE:D:\\new\nEND:VCARD\n\
        BEGIN:VCARD\nVERSION:3.0\nFN:E\nNOTE:F\\nG\nEND:VCARD\n";
    let run = Run::new(&file("a.vcf", card), Contacts);
    assert_eq!(run.column("note"), json!([r"D:\new", "F\nG"]));
    assert_eq!(run.column("nameParts")[0]["family"], "A;B");
}

#[test]
fn people_in_notion_are_a_list_of_names() {
    let person = |name: &str| {
        let avatar = format!("<span class=\"user-icon-inner\">{}</span>", &name[..1]);
        format!("<span class='user'><span class='icon user-icon'>{avatar}</span>{name}</span>")
    };
    let people = person("Kim Lee") + &person("Bo");
    let page = format!(
        "<h1>Roof</h1><table class=\"properties\"><tr class=\"property-row property-row-person\">\
        <th>Owner</th><td>{people}</td></tr></table><p>Ask {people}</p>"
    );
    let run = Run::new(&file(&format!("Roof {}.html", "d".repeat(32)), page), Notion);
    assert_eq!(run.column("properties")[0]["Owner"], json!(["Kim Lee", "Bo"]));
    assert!(run.column("body")[0].as_str().unwrap().contains("Ask Kim Lee, Bo"));
}

#[test]
fn a_maildir_is_imported_with_its_folders() {
    let messages = [
        ".Work.Travel/cur/1700000001.M1P2.host:2,S",
        "cur/1700000002.M1P2.host,S=90:2,RS",
        "cur/1700000003.M1P2.host:2,ST",
        "new/1700000004.M1P2.host",
        "tmp/1700000005.M1P2.host",
    ];
    let source = messages.iter().enumerate().fold(MemorySource::new(), |source, (at, path)| {
        source.with(path, format!("From: kim@example.org\nSubject: {at}\n\nFrom here on\n"))
    });
    let source = source.with("dovecot-uidlist", "3 V1 N5\n");
    assert_eq!(detect(&source).unwrap(), Some(Mbox));
    let run = Run::new(&source, Mbox);
    assert_eq!(run.column("subject"), json!(["0", "1", "3"]));
    assert_eq!(run.column("folder"), json!(["Work/Travel", "INBOX", "INBOX"]));
    assert_eq!(run.then(&source, Mbox), [0, 0, 3]);
}

#[test]
fn only_a_hexadecimal_color_is_a_calendar_color() {
    for (color, expected) in [("#FF8800FF", 1), ("url(x)", 0)] {
        let text = format!(
            "BEGIN:VCALENDAR\nX-WR-CALNAME:Home\nX-APPLE-CALENDAR-COLOR:{color}\n\
            BEGIN:VEVENT\nUID:1\nDTSTART:20270104\nEND:VEVENT\nEND:VCALENDAR\n"
        );
        let run = Run::new(&file("a.ics", text), Calendar);
        assert_eq!(run.plan.colors().values().filter(|it| *it == color).count(), expected);
    }
}
