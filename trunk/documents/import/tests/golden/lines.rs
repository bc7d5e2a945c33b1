//! Lines that are spelled unusually, cannot be interpreted, or result from a merge.

use rhizome_import::Importer::{Calendar, Contacts};
use rhizome_import::{CalendarWriter, Fields, read_icalendar, read_vcard, vcard_text};
use serde_json::{Value, json};

use crate::support::{Run, case_bytes, edited, file, time};

fn card(lines: &str) -> String {
    format!("BEGIN:VCARD\nVERSION:3.0\nFN:A\nN:;A;;;\n{lines}\nEND:VCARD\n")
}

fn event(lines: &str) -> String {
    format!("BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\n{lines}\nEND:VEVENT\nEND:VCALENDAR\n")
}

/// Changes the main event, and writes it with its exceptions.
fn written(text: &str, changes: &Value) -> String {
    let mut writer = CalendarWriter::default();
    for (at, item) in read_icalendar(text.as_bytes(), "").unwrap().items.iter().enumerate() {
        let fields = if at == 0 { edited(&item.fields, changes) } else { item.fields.clone() };
        assert!(writer.add("a", &fields, &|_| None));
    }
    writer.finish(None).replace("\r\n ", "").replace('\r', "")
}

#[test]
fn untouched_lines_of_a_card_keep_their_bytes() {
    let lines = "X-ABShowAs:COMPANY\nTEL;TYPE=Büro:1\ntel;type=cell;type=pref:2\n\
        X-FOO_BAR;x_y=1:a \n\
        item1.URL;TYPE=\"home\":http://a\nitem1.X-ABLabel:Shop\nREV:yesterday\nno colon\nÄ:1";
    let fields = &read_vcard(card(lines).as_bytes(), "").unwrap().items[0].fields;
    let text = vcard_text(&edited(fields, &json!({"note": "new"})), &|_| None).unwrap();
    assert_eq!(text.replace('\r', ""), card(&format!("{lines}\nNOTE:new")));
}

#[test]
fn stray_lines_neither_close_an_event_nor_outlive_their_alarm() {
    let lines = "END:VEVENT\nX-WR-ALARMUID:1\nX-KEPT:1\n";
    let text = written(&event("DTSTART:20270104T090000Z"), &json!({ "icalendar": lines }));
    assert_eq!(text.matches("END:VEVENT").count(), 1, "{text}");
    assert!(text.contains("X-KEPT:1") && !text.contains("ALARMUID"), "{text}");
}

#[test]
fn spelling_and_reminders_do_not_make_an_earlier_import_outdated() {
    let hashes = |text: String, importer| Run::new(&file("a", text), importer).identities();
    assert_eq!(
        hashes(card("item1.X-ABLabel;type=a:b "), Contacts),
        hashes(card("ITEM1.X-ABLABEL;TYPE=A:b"), Contacts)
    );
    let text = event("DTSTART:20270104T090000Z\nBEGIN:VALARM\nTRIGGER:-PT5M\nEND:VALARM");
    let mut item = read_icalendar(text.as_bytes(), "").unwrap().items.remove(0);
    assert_eq!(item.fields.remove("reminders").unwrap().to_json(), json!([5]));
    let released = rhizome_import::content_hash(&item.collection, &item.fields);
    assert_eq!(item.provenance.content_hash, released);
}

#[test]
fn odd_lines_of_an_event_survive_an_edit() {
    let rename = json!({"title": "Dinner"});
    let place = String::from_utf8(case_bytes("quoted-place.ics")).unwrap();
    assert!(written(&place, &rename).contains("X-TITLE=Cafe \\\"Blue\\\":geo:1.2,3.4\n"));
    for line in [
        "ATTENDEE;CN=Kim \"K\" Lee:mailto:kim@x",
        "ATTENDEE;CN=\"Kim \"K\" Lee\";RSVP=TRUE:mailto:kim@x",
        "ATTENDEE;CN=5\" Kim:mailto:kim@x",
        "DURATION:P3600S",
        "LOCATION:Main Street\nSpringfield",
    ] {
        let text = event(&format!("DTSTART:20270104T090000Z\n{line}"));
        assert!(written(&text, &rename).contains(&format!("\n{line}\n")), "{line}");
    }
    let run = Run::new(&file("a.ics", event("ATTENDEE;CN=Kim \"K\" Lee:mailto:kim@x")), Calendar);
    assert_eq!(run.column("attendees"), json!([[{"name": "Kim \"K\" Lee", "address": "kim@x"}]]));
    for address in ["Main Street\nSpringfield", "\"At: Main Street\nSpringfield\""] {
        let line = format!("X-APPLE-STRUCTURED-LOCATION;X-ADDRESS={address};X-TITLE=A:geo:1,2");
        assert!(written(&event(&line), &rename).contains(&line.replace('\n', "\\n")), "{line}");
    }
}

#[test]
fn an_unclosed_component_fails_alone() {
    let text = String::from_utf8(case_bytes("unclosed-task.ics")).unwrap();
    for name in ["VTODO", "VJOURNAL", "VTIMEZONE", "VFREEBUSY"] {
        let run = Run::new(&file("a.ics", text.replace("VTODO", name)), Calendar);
        assert_eq!(run.column("title"), json!(["Event 1", "Event 2", "Event 3"]));
        run.reports(&format!("END:{name} is missing"));
    }
}

#[test]
fn an_exception_that_missed_a_move_follows_its_series() {
    for (start, rule, former, stale, expected) in [
        ("0104T11", "WEEKLY", "01-04T09", "0111T09", "0111T11"),
        ("0108T09", "WEEKLY;BYDAY=FR", "01-04T09", "0111T09", "0115T09"),
        ("0107T09", "MONTHLY", "01-04T09", "0304T09", "0307T09"),
        ("0104T11", "DAILY", "01-04T09", "0111T11", "0111T11"),
        ("0104T11", "DAILY", "01-04T09", "0111T07", "0111T07"),
    ] {
        let text = event(&format!(
            "DTSTART:2027{start}0000Z\nRRULE:FREQ={rule}\nEXDATE:2027{stale}0000Z\nEND:VEVENT\n\
             BEGIN:VEVENT\nUID:a\nRECURRENCE-ID:2027{stale}0000Z"
        ));
        let text = written(&text, &json!({"formerStarts": [time(&format!("2027-{former}:00Z"))]}));
        for name in ["EXDATE", "RECURRENCE-ID"] {
            assert!(text.contains(&format!("{name}:2027{expected}0000Z")), "{text}");
        }
    }
}

#[test]
fn merged_lines_are_written_as_a_valid_record() {
    let lines =
        "SEQUENCE:9\nSEQUENCE:10\nCLASS:PUBLIC\nCLASS:PRIVATE\nACKNOWLEDGED:20270101T000000Z\n";
    let text = written(&event("SUMMARY:a"), &json!({"icalendar": lines}));
    assert!(text.contains("BEGIN:VEVENT\nSEQUENCE:10\nCLASS:PUBLIC\nSUMMARY:a\n"), "{text}");

    let lines = "BEGIN:VCALENDAR\nBEGIN:VEVENT\nX-A:1\nEND:VEVENT\nEND:VCALENDAR\n";
    let text = written(&event("SUMMARY:a"), &json!({"icalendar": lines}));
    assert!(text.contains("BEGIN:VEVENT\nX-A:1\nSUMMARY:a\n"), "{text}");
    assert_eq!(text.matches("BEGIN:").count(), 2, "{text}");

    let lines = "item1.X-ABDATE:2001-01-01\nitem1.X-ABLabel:A\nitem1.X-ABDATE:2002-02-02\n\
        item1.X-ABLabel:B\n";
    let text = vcard_text(&edited(&Fields::new(), &json!({"vcard": lines})), &|_| None).unwrap();
    assert!(text.contains("ITEM2.X-ABDATE:2002-02-02\r\nITEM2.X-ABLabel:B\r\n"), "{text}");
}
