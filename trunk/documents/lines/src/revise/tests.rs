//! What follows an edit of the fields, and what an upload changes.

use rhizome_schema::json::fields_from_json;

use super::*;
use crate::uploaded;

const START: &str = r#""start": {"$timestamp": "2027-01-04T09:00:00Z"}"#;

/// Lines end with `|`.
fn record(kind: Kind, lines: &str, fields: &str) -> Fields {
    let mut fields = fields_from_json(&format!("{{{fields}}}")).unwrap();
    fields.insert(kind.lines_field().into(), Value::Text(lines.replace('|', "\n")));
    fields
}

fn lines(kind: Kind, fields: &Fields) -> String {
    stored(&lines_of(kind, fields)).replace('\n', "|")
}

fn edit(kind: Kind, text: &str, before: &str, after: &str) -> Fields {
    let now = "2027-02-03T04:05:06.7Z".parse().unwrap();
    let [old, new] = [before, after].map(|fields| record(kind, text, fields));
    edited(kind, &old, &new, after.contains(REMINDERS), now)
}

#[test]
fn dependent_properties_follow_or_go() {
    let place = "GEO:1;2|X-APPLE-STRUCTURED-LOCATION;X-TITLE=a:geo:1,2|";
    let done = "COMPLETED:20270101T000000Z|PERCENT-COMPLETE:100|";
    let label = "ADR:;;a;b;;;|LABEL:a\\nb|";
    let address = |rest| format!(r#""addresses": [{{"street": "a", {rest}}}]"#);
    let [here, there, home] =
        [r#""city": "b""#, r#""city": "c""#, r#""city": "b", "types": ["h"]"#].map(address);
    for (kind, text, before, after, expected) in [
        (Kind::Event, place, "", r#""location": "b""#, ""),
        (Kind::Event, place, r#""location": "a""#, r#""location": "a 2""#, ""),
        (Kind::Event, place, "", r#""title": "b""#, place),
        (
            Kind::Event,
            "SEQUENCE:9|LAST-MODIFIED:20200101T000000Z|",
            "",
            r#""location": "b""#,
            "SEQUENCE:10|LAST-MODIFIED:20270203T040506Z|",
        ),
        (Kind::Event, "SEQUENCE:9|", "", r#""starred": true"#, "SEQUENCE:9|"),
        (Kind::Contact, "REV:2020-01-01|", "", r#""note": "a""#, "REV:2027-02-03T04:05:06Z|"),
        (Kind::Event, done, r#""status": "COMPLETED""#, r#""status": "NEEDS-ACTION""#, ""),
        (Kind::Event, done, r#""status": "NEEDS-ACTION""#, r#""status": "COMPLETED""#, done),
        (Kind::Event, "X-MICROSOFT-CDO-ALLDAYEVENT:FALSE|", "", r#""allDay": true"#, ""),
        (Kind::Contact, label, &here, &there, "ADR:;;a;c;;;|"),
        (Kind::Contact, label, &here, &home, "ADR;TYPE=h:;;a;b;;;|LABEL:a\\nb|"),
    ] {
        assert_eq!(lines(kind, &edit(kind, text, before, after)), expected, "{text} {after}");
    }
}

#[test]
fn reminders_change_only_their_own_alarms() {
    let alarm = |trigger: &str| format!("BEGIN:VALARM|{trigger}|X-A:1|END:VALARM|");
    let [day, end, fixed, soon] = [
        "TRIGGER:-P1D",
        "TRIGGER;RELATED=END:-PT5M",
        "TRIGGER;VALUE=DATE-TIME:20270101T000000Z",
        "TRIGGER:-PT15M",
    ]
    .map(alarm);
    let text = format!("{day}{end}{fixed}{soon}");
    let expected =
        |json: &str| fields_from_json(&format!(r#"{{"a": {json}}}"#)).unwrap()["a"].clone();
    let renamed = edit(Kind::Event, &text, START, &format!(r#"{START}, "title": "a""#));
    assert_eq!(lines(Kind::Event, &renamed), text);
    assert_eq!(renamed[REMINDERS], expected("[1440, 15]"));
    let set = edit(Kind::Event, &text, START, &format!(r#"{START}, "reminders": [1440, -30]"#));
    let added = "BEGIN:VALARM|ACTION:DISPLAY|DESCRIPTION:Reminder|TRIGGER:PT30M|END:VALARM|";
    assert_eq!(lines(Kind::Event, &set), format!("{day}{end}{fixed}{added}"));
    assert_eq!(set[REMINDERS], expected("[1440, -30]"));
}

#[test]
fn the_first_edit_of_a_released_record_takes_the_spelling_of_its_upload() {
    let upload = r#""original": {"etag": "e", "content": "X-ABShow\r\n As:A\r\nX-FOO_BAR:1\r\n"}"#;
    let after = format!(r#"{upload}, "note": "a""#);
    let next = edit(Kind::Contact, "X-ABSHOWAS:A|X-FOO-BAR:1|", upload, &after);
    assert_eq!(next, record(Kind::Contact, "X-ABShowAs:A|X-FOO_BAR:1|", r#""note": "a""#));
}

#[test]
fn an_upload_changes_no_line_that_it_only_moves_respells_or_echoes() {
    let fields = r#""note": "b", "phones": [{"value": "1", "types": ["a", "b"]}, {"value": "2"}]"#;
    let text = "TEL;type=A;type=B:1|item1.X-A:1|item1.X-ABLabel:a|item2.X-A:2|";
    let sent = "item1.X-A:2|NOTE:b|TEL:2|item2.X-A:1|item2.X-ABLabel:a|TEL;TYPE=a,b:1|X-NEW:1|";
    let [old, new] = [text, sent].map(|it| record(Kind::Contact, it, fields));
    let next = uploaded(Kind::Contact, &old, new);
    assert_eq!(lines(Kind::Contact, &next), text.replacen('|', "|X-NEW:1|", 1));
}

#[test]
fn a_single_property_without_a_field_records_its_edits_and_follows_a_resolved_conflict() {
    let now = "2027-02-03T04:05:06Z".parse().unwrap();
    let event = |(text, priority): (&str, &str)| {
        let field = format!(r#""editedPriority": "{priority}""#);
        record(Kind::Event, text, if priority.is_empty() { "" } else { &field })
    };
    let both = "PRIORITY:1|PRIORITY:9|";
    for (old, new, expected) in [
        (("PRIORITY:5|", ""), ("PRIORITY:1|", ""), ("PRIORITY:1|", "1")),
        (("PRIORITY:5|", ""), ("PRIORITY:5|X-A:1|", ""), ("PRIORITY:5|X-A:1|", "")),
        (("PRIORITY:1|", "1"), ("X-A:1|", "1"), ("X-A:1|", "")),
        (("PRIORITY:1|", "1"), (both, "1"), (both, "")),
        ((both, "9"), (both, "9"), ("PRIORITY:9|", "9")),
        ((both, "9"), (both, "1"), ("PRIORITY:1|", "1")),
        (("PRIORITY:9|", "9"), ("PRIORITY:9|", "1"), ("PRIORITY:1|", "1")),
        // An earlier release changed the line.
        (("PRIORITY:5|", "1"), ("PRIORITY:5|", "1"), ("PRIORITY:5|", "")),
    ] {
        let next = edited(Kind::Event, &event(old), &event(new), false, now);
        assert_eq!(next, event(expected), "{old:?} to {new:?}");
    }
}
