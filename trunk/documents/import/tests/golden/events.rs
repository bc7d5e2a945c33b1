//! Events as calendar programs write them, their revisions, and edits of series.

use rhizome_import::Importer::Calendar;
use rhizome_import::{CalendarWriter, Fields, MemorySource, ResourceError, read_icalendar};
use serde_json::{Value, json};

use crate::support::{Run, case, case_bytes, edited, file, time};

const MEETING: &str = "SUMMARY:Review\nDTSTART:20250305T090000Z\nLOCATION:Loft\nSEQUENCE:2\n\
    ATTENDEE:mailto:a@x\nATTENDEE:mailto:b@x\nDTSTAMP:20250101T000000Z";

fn calendar(head: &str, events: &[&str]) -> String {
    let event =
        |lines: &&str| format!("BEGIN:VEVENT\nUID:event-0000-4000-8000\n{lines}\nEND:VEVENT\n");
    let events: String = events.iter().map(event).collect();
    format!("BEGIN:VCALENDAR\n{head}\n{events}END:VCALENDAR\n")
}

fn source(head: &str, lines: &str) -> MemorySource {
    file("Work.ics", calendar(head, &[lines]))
}

fn export<'a>(documents: impl Iterator<Item = &'a Fields>, name: Option<&str>) -> String {
    let mut writer = CalendarWriter::default();
    documents.for_each(|fields| assert!(writer.add("id", fields, &|_| None)));
    writer.finish(name).replace("\r\n ", "").replace('\r', "")
}

fn exported(run: &Run) -> String {
    export(run.items.iter().map(|item| &item.fields), Some("Work"))
}

/// Changes the main event, and exports it after its exceptions.
#[track_caller]
fn check_edit(events: &[&str], changes: &Value, expected: &[&str]) {
    let mut items = read_icalendar(calendar("", events).as_bytes(), "").unwrap().items;
    items[0].fields = edited(&items[0].fields, changes);
    let text = export(items.iter().rev().map(|item| &item.fields), None);
    for lines in expected {
        assert!(text.contains(&format!("\n{lines}\n")), "{lines} is not in\n{text}");
    }
}

#[test]
fn an_older_or_partial_copy_never_replaces_an_event() {
    let (old, new) = (case("invite-old.ics"), case("invite-new.ics"));
    assert_eq!(Run::new(&*new, Calendar).then(&*old, Calendar), [0, 0, 0]);
    assert_eq!(Run::new(&*old, Calendar).then(&*new, Calendar), [0, 1, 0]);

    let run = Run::new(&source("", MEETING), Calendar);
    let later = MEETING.replace("20250101", "20250201");
    for (head, lines) in [
        ("", later.replace("SEQUENCE:2", "SEQUENCE:1")),
        ("", later.replace("SEQUENCE:2", "")),
        ("", MEETING.replace("20250101", "20240101").replace("Loft", "Yard")),
        ("", MEETING.replace("LOCATION:Loft", "")),
        ("", later.replace("SUMMARY:Review", "")),
        ("METHOD:REPLY", later.replace("ATTENDEE:mailto:a@x", "")),
        ("METHOD:COUNTER", later.replace("0305", "0306")),
        ("METHOD:REPLY", "RECURRENCE-ID:20250312T090000Z".to_owned()),
        ("METHOD:CANCEL", "SEQUENCE:1".to_owned()),
    ] {
        assert_eq!(run.then(&source(head, &lines), Calendar), [0, 0, 0], "{lines}");
        let both = source("", MEETING).with("Copy.ics", calendar(head, &[&lines]));
        assert_eq!(Run::new(&both, Calendar).identities(), run.identities(), "{lines}");
    }
    let reply = source("METHOD:REPLY", &later.replace("ATTENDEE:mailto:a@x", ""));
    assert_eq!(Run::new(&reply, Calendar).then(&source("", MEETING), Calendar), [0, 1, 0]);
    assert_eq!(run.then(&source("", &later.replace("LOCATION:Loft", "")), Calendar), [0, 1, 0]);
    let cancelled = run.next(&source("METHOD:CANCEL", &later), Calendar);
    assert_eq!(cancelled.column("status"), json!(["CANCELLED"]));
}

#[test]
fn a_cancellation_and_its_invitation_merge() {
    let invitation = || source("METHOD:REQUEST", MEETING);
    for lines in ["SEQUENCE:3", "SEQUENCE:2"] {
        let cancellation = source("METHOD:CANCEL", lines);
        let both = invitation().with("Off.ics", calendar("METHOD:CANCEL", &[lines]));
        for run in [
            Run::new(&both, Calendar),
            Run::new(&invitation(), Calendar).next(&both, Calendar),
            Run::new(&cancellation, Calendar).next(&invitation(), Calendar),
        ] {
            assert_eq!(run.column("status"), json!(["CANCELLED"]), "{lines}");
            assert_eq!(run.column("location"), json!(["Loft"]));
            for again in [&both, &cancellation, &invitation()] {
                assert_eq!(run.then(again, Calendar)[..2], [0, 0]);
            }
            let renewed = source("METHOD:REQUEST", &MEETING.replace("SEQUENCE:2", "SEQUENCE:4"));
            assert_eq!(run.next(&renewed, Calendar).column("status"), json!([null]));
        }
    }
}

#[test]
fn a_ticket_and_its_export_are_in_the_default_calendar() {
    let published = |events: &[&str]| calendar("METHOD:PUBLISH", events);
    let (one, series) = (published(&[MEETING]), [MEETING, "RECURRENCE-ID:20250312T090000Z"]);
    let ticket = Run::new(&file("ticket.ics", one.clone()), Calendar);
    let export = file("events.ics", export(ticket.items.iter().map(|it| &it.fields), None));
    assert_eq!(ticket.then(&export, Calendar), [0, 0, 1]);
    for (source, expected) in [
        (export, json!([null])),
        (file("A.ics", published(&series)), json!([null, null])),
        (file("A.ics", published(&series).replacen("event-", "other-", 1)), json!(["A", "A"])),
        (file("A.ics", published(&[MEETING, "SUMMARY:Lunch\nSEQUENCE:2"])), json!(["A", "A"])),
        (file("A/event-0000-4000-8000.ics", one.clone()), json!(["A"])),
        (source("", MEETING).with("ticket.ics", one), json!(["Work"])),
    ] {
        assert_eq!(Run::new(&source, Calendar).column("calendar"), expected);
    }
}

#[test]
fn events_that_only_share_a_uid_are_all_kept() {
    let reused = file("a.ics", calendar("", &[MEETING, &MEETING.replace("Review", "Lunch")]));
    let shared = source("", MEETING).with("Home.ics", calendar("", &[MEETING]));
    for source in [reused, shared] {
        assert_eq!(Run::new(&source, Calendar).then(&source, Calendar), [0, 0, 2]);
    }
}

#[test]
fn an_occurrence_belongs_to_the_series_in_its_file() {
    let old = calendar("", &[&MEETING.replace("SEQUENCE:2", ""), "RECURRENCE-ID:20250312T090000Z"]);
    let both = file("Home.ics", old.clone()).with("Work.ics", old.clone());
    assert_eq!(
        Run::new(&both, Calendar).column("calendar"),
        json!(["Home", "Home", "Work", "Work"])
    );
    assert_eq!(
        Run::new(&source("", MEETING), Calendar).then(&file("a.ics", old), Calendar),
        [0; 3]
    );
}

#[test]
fn an_occurrence_is_recognized_in_another_notation() {
    let run = Run::new(&source("", "RECURRENCE-ID:20250312T090000Z"), Calendar);
    let local = source("", "RECURRENCE-ID;TZID=Europe/Oslo:20250312T100000");
    assert_eq!(run.then(&local, Calendar), [0, 1, 0]);
}

#[test]
fn a_file_names_its_calendar() {
    let run = Run::new(&*case("two-calendars"), Calendar);
    assert_eq!(run.column("calendar"), json!(["Home", "Work"]));
    for path in ["Work (1).ics", "Work/event-0000-4000-8000.ics"] {
        let run = Run::new(&file(path, calendar("", &[MEETING])), Calendar);
        assert_eq!(run.column("calendar"), json!(["Work"]));
        assert_eq!(run.then(&file("Renamed.ics", calendar("", &[MEETING])), Calendar), [0, 0, 1]);
        let events = [&MEETING.replace("Loft", "Yard"), "RECURRENCE-ID:20250312T090000Z"];
        let update = run.next(&file("invite.ics", calendar("METHOD:REQUEST", &events)), Calendar);
        assert_eq!(update.column("calendar"), json!(["Work", "Work"]));
    }
}

#[test]
fn zones_and_offsets_are_resolved() {
    for (name, start) in [
        ("calendar-zone.ics", "2025-07-08T14:00Z"),
        ("offset.ics", "2025-03-04T07:00Z"),
        ("windows-zone.ics", "2025-03-27T13:00Z"),
    ] {
        let run = Run::new(&*case(name), Calendar);
        assert_eq!((run.column("start"), run.report.as_str()), (json!([time(start)]), ""));
    }
    for (head, start) in [
        ("X-WR-TIMEZONE:Europe/Oslo", ":20250708T140000"),
        ("X-WR-TIMEZONE:Tokyo Standard Time", ":20250708T210000"),
        ("X-WR-TIMEZONE:Asia/Tokyo", ":20250708T120000Z"),
        ("X-WR-TIMEZONE:Asia/Tokyo", ":2025-07-08T07:00:00-05:00"),
        ("", ":20250708T173000+0530\nRRULE:FREQ=DAILY"),
        ("", ";TZID=Europe/Oslo:20250708T140000+02"),
        ("", ";TZID=\"Pacific Daylight Time\":20250708T050000"),
        ("", ";TZID=Eastern Time (US & Canada):20250708T080000"),
        ("", ";TZID=(UTC+01:00) Brüssel, Kopenhagen, Madrid, Paris:20250708T140000"),
        ("", ";TZID=\"(GMT) Greenwich Mean Time: Dublin, Edinburgh\":20250708T130000"),
        ("", ";TZID=\"tzone://Microsoft/Utc\":20250708T120000"),
        ("", ";TZID=GMT-03:30:20250708T083000"),
    ] {
        let run = Run::new(&source(head, &format!("DTSTART{start}")), Calendar);
        assert_eq!(run.column("start"), json!([time("2025-07-08T12:00Z")]), "{start}");
        assert_eq!((run.column("floating"), run.report.as_str()), (json!([null]), ""), "{start}");
        assert_eq!(run.then(&file("a.ics", exported(&run)), Calendar), [0, 0, 1], "{start}");
    }
}

#[test]
fn a_calendar_zone_applies_to_its_own_series_only() {
    let series =
        "DTSTART:20250708T160000\nRRULE:FREQ=DAILY;UNTIL=20250710T160000\nEXDATE:20250709T160000";
    let floating = calendar("", &[series]).replace("event-", "other-");
    let text = calendar("X-WR-TIMEZONE:Europe/Oslo", &[series]) + &floating;
    let run = Run::new(&file("a.ics", text), Calendar);
    assert_eq!(run.column("floating"), json!([null, true]));
    assert!(
        exported(&run).contains("=20250710T140000Z\nEXDATE;TZID=Europe/Oslo:20250709T160000\n")
    );
}

#[test]
fn zones_of_one_name_keep_their_definitions() {
    let files = ["oslo", "perth"].map(|name| case_bytes(&format!("same-zone-name/{name}.ics")));
    let joined = file("a.ics", [files[0].trim_ascii(), &files[1]].concat());
    for run in [Run::new(&*case("same-zone-name"), Calendar), Run::new(&joined, Calendar)] {
        let text = exported(&run);
        assert_eq!(text.matches(":20250708T090000\n").count(), 2, "{text}");
        let starts = Run::new(&file("a.ics", text), Calendar).column("start");
        assert_eq!(starts, json!([time("2025-07-08T07:00Z"), time("2025-07-08T01:00Z")]));
    }
}

#[test]
fn exceptions_follow_a_series_across_a_clock_change() {
    let main = "DTSTART;TZID=Europe/Oslo:20250303T090000\n\
        RRULE:FREQ=WEEKLY;BYDAY=MO;UNTIL=20250428T070000Z\n\
        EXDATE;X-A=1:20250310T080000Z,20250407T070000Z";
    let events =
        [main, "RECURRENCE-ID;RANGE=THISANDFUTURE:20250414T070000Z\nDTSTART:20250416T120000Z"];
    check_edit(&events, &json!({"title": "New"}), &events);
    let moved = [
        "RRULE:FREQ=WEEKLY;BYDAY=TU;UNTIL=20250429T083000Z",
        "EXDATE;X-A=1;TZID=Europe/Oslo:20250311T103000,20250408T103000",
        "RECURRENCE-ID;RANGE=THISANDFUTURE;TZID=Europe/Oslo:20250415T103000",
        "DTSTART:20250416T120000Z",
    ];
    check_edit(&events, &json!({"start": time("2025-03-04T09:30Z")}), &moved);
    let days = [
        "RRULE:FREQ=WEEKLY;BYDAY=MO;UNTIL=20250428",
        "EXDATE;X-A=1;VALUE=DATE:20250310,20250407",
        "RECURRENCE-ID;RANGE=THISANDFUTURE;VALUE=DATE:20250414",
    ];
    check_edit(&events, &json!({"start": time("2025-03-03T00:00Z"), "allDay": true}), &days);
}

#[test]
fn a_moved_exception_is_an_occurrence_of_the_rule() {
    for (rule, excluded, start, moved) in [
        ("DAILY", "0108T09", "01-07", "0109T10"),
        ("WEEKLY;BYDAY=MO,WE", "0115T09", "01-08", "0115T10"),
        ("MONTHLY", "0206T09", "02-08", "0308T10"),
        ("MONTHLY;BYDAY=1MO", "0303T09", "01-10", "0314T10"),
        ("MONTHLY;BYDAY=MO;BYSETPOS=1", "0407T09", "01-07", "0401T10"),
        // The editor has already moved this one.
        ("WEEKLY", "0114T10", "01-07", "0114T10"),
    ] {
        let main =
            format!("DTSTART:20250106T090000Z\nRRULE:FREQ={rule}\nEXDATE:2025{excluded}0000Z");
        let changes = json!({"start": time(&format!("2025-{start}T10:00Z"))});
        check_edit(&[&main], &changes, &[&format!("EXDATE:2025{moved}0000Z")]);
    }
}

#[test]
fn editing_an_event_keeps_parameters() {
    let people =
        "ATTENDEE;RSVP=TRUE;PARTSTAT=TENTATIVE:MAILTO:a@x\nATTENDEE;CUTYPE=ROOM:mailto:b@x";
    let attendees = json!([{"address": "a@x", "status": "ACCEPTED"}, {"address": "b@x"}]);
    check_edit(
        &[people],
        &json!({"attendees": attendees}),
        &[&people.replace("TENTATIVE", "ACCEPTED")],
    );

    let changes = json!({"start": time("2025-01-07T09:00Z"), "end": time("2025-01-07T11:00Z")});
    for end in ["DTEND;TZID=Asia/Tokyo:20250106T200000", "DURATION:PT2H"] {
        let lines = format!("DTSTART;X-A=1:20250106T090000Z\n{end}");
        check_edit(&[&lines], &changes, &[&lines.replace("0106", "0107")]);
    }
    let formatted = "DESCRIPTION;ALTREP=\"data:,old\";LANGUAGE=en:old\nX-ALT-DESC:old\nX-A:1";
    check_edit(
        &[formatted],
        &json!({"description": "new"}),
        &["DESCRIPTION;LANGUAGE=en:new\nX-A:1"],
    );
}

#[test]
fn a_resource_is_one_event_with_the_ids_of_an_import() {
    let text = calendar("", &["RECURRENCE-ID:20250312T090000Z", MEETING]);
    let read = |text: &str| read_icalendar(text.as_bytes(), "");
    let imported = Run::new(&file("a.ics", text.clone()), Calendar).items;
    let items = read(&text).unwrap().items;
    assert!(items.iter().map(|it| &it.id).eq(imported.iter().rev().map(|it| &it.id)));
    assert_ne!(read_icalendar(text.as_bytes(), "home").unwrap().items[0].id, items[0].id);
    for several in [text.replacen("event-", "other-", 1), calendar("", &[MEETING, MEETING])] {
        assert!(matches!(read(&several), Err(ResourceError::SeveralObjects)));
    }
    for invalid in ["", &calendar("", &[]), &text[..text.len() - 30]] {
        assert!(matches!(read(invalid), Err(ResourceError::Invalid(_))));
    }
    let busy = read(&text.replace("VEVENT", "VFREEBUSY"));
    assert!(matches!(busy, Err(ResourceError::UnsupportedComponent)));
}

#[test]
fn a_file_may_give_an_abbreviation_its_own_offsets() {
    let run = Run::new(&*case("defined-zone.ics"), Calendar);
    let field = |title: &str, name: &str| {
        let mut all = run.items.iter().map(|item| &item.fields);
        all.find(|it| it["title"].as_text() == Some(title)).unwrap()[name].to_json()
    };
    assert_eq!(field("Call", "start"), time("2026-07-01T08:00:00Z"));
    assert_eq!(field("Fair", "allDay"), json!(true));
    let text = exported(&run);
    assert!(text.contains("\nDTSTART;VALUE=DATE:20260801\n"), "{text}");
    let again = Run::new(&file("Work.ics", text), Calendar);
    assert_eq!(again.column("start"), run.column("start"));
}

#[test]
fn a_contradictory_time_gets_a_warning() {
    let outdated = "BEGIN:VTIMEZONE\nTZID:Europe/Berlin\nBEGIN:STANDARD\nDTSTART:19700101T000000\n\
        TZOFFSETFROM:+0100\nTZOFFSETTO:+0100\nEND:STANDARD\nEND:VTIMEZONE";
    for (start, warning) in [
        ("DTSTART;TZID=Europe/Berlin:20260701T110000", "IANA time zone applies"),
        ("DTSTART;VALUE=DATE:20260701T090000Z", "keeps its time"),
    ] {
        let run = Run::new(&source(outdated, start), Calendar);
        assert_eq!(run.column("start"), json!([time("2026-07-01T09:00:00Z")]));
        assert!(run.report.contains(warning), "{}", run.report);
    }
}

#[test]
fn an_exception_in_a_zone_follows_its_all_day_series() {
    let series = "DTSTART;VALUE=DATE:20270107\nRRULE:FREQ=WEEKLY";
    let moved = "RECURRENCE-ID;TZID=Europe/Berlin:20270114T000000\nDTSTART;VALUE=DATE:20270116";
    let changes = json!({ "start": time("2027-01-08T00:00Z") });
    check_edit(&[series, moved], &changes, &["RECURRENCE-ID;VALUE=DATE:20270115"]);
}

#[test]
fn an_export_defines_every_zone_that_it_uses() {
    let flight =
        "DTSTART;TZID=Europe/Berlin:20260701T110000\nDTEND;TZID=Asia/Tokyo:20260702T070000";
    let zones = ["BEGIN:VTIMEZONE\nTZID:Europe/Berlin", "BEGIN:VTIMEZONE\nTZID:Asia/Tokyo"];
    check_edit(&[flight], &json!({ "title": "Flight" }), &zones);
}
