//! Which lines stay after an edit of the fields.

use rhizome_schema::json::fields_from_json;

use super::*;

/// Lines end with `|`.
fn record(kind: Kind, lines: &str, fields: &str) -> Fields {
    let mut fields = fields_from_json(fields).unwrap();
    fields.insert(kind.lines_field().into(), Value::Text(lines.replace('|', "\n")));
    fields
}

#[track_caller]
fn check(kind: Kind, lines: &str, fields: &str, expected: &str) {
    let mut found = record(kind, lines, fields);
    scrub(kind, &mut found);
    assert_eq!(found, record(kind, expected, fields));
    assert_eq!(scrubbed_lines(kind, None, &found), None);
}

#[test]
fn removed_values_leave_a_card_with_their_labels() {
    for (lines, fields, expected) in [
        ("NOTE:a|NOTE:b|x-pet:cat|odd|", "{}", "x-pet:cat|odd|"),
        ("NOTE;LANGUAGE=en:tea and pin|", r#"{"note": "tea"}"#, "NOTE;LANGUAGE=en:|"),
        ("TITLE:a|TITLE:b|", r#"{"jobTitle": "c"}"#, "TITLE:c|TITLE:b|"),
        ("A.TEL:1|A.X-ABLABEL:x|TEL:2|", r#"{"phones": [{"value": "2"}]}"#, "TEL:2|"),
        ("TEL;PREF=1:1|", r#"{"phones": [{"value": "2"}]}"#, "TEL;PREF=1:2|"),
        ("CATEGORIES:a,b|", r#"{"tags": ["b"]}"#, ""),
        ("ADR;LABEL=a:;;a;;;;|LABEL:a|", r#"{"addresses": [{"street": "b"}]}"#, "ADR:;;b;;;;|"),
        ("MEMBER:a|MEMBER:b|", r#"{"kind": "group", "members": ["b"]}"#, "MEMBER:b|"),
    ] {
        check(Kind::Contact, lines, fields, expected);
    }
}

#[test]
fn removed_values_leave_an_event_with_their_copies() {
    for (lines, fields, expected) in [
        ("LOCATION:a|GEO:1;2|X-APPLE-STRUCTURED-LOCATION;X-TITLE=a:geo:1|", "{}", ""),
        (
            "DESCRIPTION;ALTREP=\"data:,a\":a|X-ALT-DESC:a|",
            r#"{"description": "b"}"#,
            "DESCRIPTION:|",
        ),
        ("ATTENDEE;CN=A:mailto:a@a.test|RRULE:FREQ=DAILY|", "{}", "RRULE:FREQ=DAILY|"),
        (
            "SUMMARY:a|BEGIN:VALARM|SUMMARY:a|DESCRIPTION:ring|END:VALARM|",
            r#"{"title": "b"}"#,
            "SUMMARY:|BEGIN:VALARM|SUMMARY:|DESCRIPTION:ring|END:VALARM|",
        ),
    ] {
        check(Kind::Event, lines, fields, expected);
    }
}

#[test]
fn additions_and_foreign_fields_change_nothing() {
    for (lines, fields) in [
        ("NOTE:a|CATEGORIES:a|N:;;;;|", r#"{"note": "a b", "tags": ["b", "a"], "name": "c"}"#),
        ("BDAY:1604-04-23|", r#"{"birthday": "1604-04-23"}"#),
        ("BEGIN:VCARD|NOTE:a|END:VCARD|", r#"{"original": "a column"}"#),
    ] {
        check(Kind::Contact, lines, fields, lines);
    }
}

#[test]
fn a_blanked_line_goes_with_its_field() {
    let [before, after] = [r#"{"note": "a"}"#, "{}"].map(|it| record(Kind::Contact, "NOTE:|", it));
    assert_eq!(scrubbed_lines(Kind::Contact, Some(&before), &after).as_deref(), Some(""));
    assert!(removes_value(&before, &after) && !removes_value(&after, &before));
}

#[test]
fn an_upload_stays_only_while_it_is_current() {
    let json = r#"{"uid": "1", "name": "a", "original": {"etag": "e", "content": "FN:a"}}"#;
    let mut fields = record(Kind::Contact, "FN:a|NOTE:from an earlier upload|", json);
    fields.insert(ORIGINAL.into(), Value::Map(original::rehashed(&fields).unwrap()));
    scrub(Kind::Contact, &mut fields);
    assert_eq!(fields["vcard"], Value::Text("FN:a\n".into()));
    assert_eq!(fields[ORIGINAL], Value::Map(original::rehashed(&fields).unwrap()));
    fields.remove("name");
    scrub(Kind::Contact, &mut fields);
    assert_eq!(fields, record(Kind::Contact, "", r#"{"uid": "1"}"#));
}
