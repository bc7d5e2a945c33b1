//! Completed and refused writes to contacts, events and bookmarks.

use super::*;

fn at(time: &str) -> Json {
    json!({ "$timestamp": format!("2026-03-{time}:00:00Z") })
}

/// The completed changes, or the error message. `before` is null for a new document.
fn complete(collection: &str, before: &Json, changes: &Json) -> Json {
    let before = rhizome_schema::json::fields_from_tree(before).ok();
    let changes = changes.as_object().unwrap().clone();
    let edit = Edit::complete(collection, before.as_ref(), changes, "Europe/Berlin");
    edit.map_or_else(|error| error.message.into(), |edit| edit.into_changes().into())
}

fn meeting() -> Json {
    json!({ "title": "Choir", "start": at("02T09"), "end": at("02T11") })
}

#[test]
fn rules_get_their_standard_notation_and_the_local_zone() {
    for (stated, expected) in [
        ("weekly", "FREQ=WEEKLY"),
        ("RRULE:FREQ=WEEKLY;", "FREQ=WEEKLY"),
        ("byday=-1fr; freq=monthly", "FREQ=MONTHLY;BYDAY=-1FR"),
        ("FREQ=DAILY;UNTIL=2026-06-01", "FREQ=DAILY;UNTIL=20260601T215959Z"),
        ("FREQ=DAILY;UNTIL=20260601T090000Z", "FREQ=DAILY;UNTIL=20260601T090000Z"),
    ] {
        let changes = complete("events", &meeting(), &json!({ "recurrence": stated }));
        assert_eq!(changes, json!({ "recurrence": expected, "timeZone": "Europe/Berlin" }));
    }
}

#[test]
fn unusable_rules_are_refused() {
    for rule in [
        "every other week",
        "BYDAY=MO",
        "FREQ=WEEKLY;BYDAY=Monday",
        "FREQ=WEEKLY;BYDAY=2MO",
        "FREQ=WEEKLY;INTERVAL=0",
        "FREQ=MONTHLY;BYMONTHDAY=32",
        "FREQ=DAILY;COUNT=2;UNTIL=20270101",
        "FREQ=DAILY;UNTIL=20250101",
        "FREQ=DAILY;UNTIL=soon",
        "FREQ=DAILY\nATTENDEE:mailto:eve@example.org",
    ] {
        let error = complete("events", &meeting(), &json!({ "recurrence": rule }));
        assert!(error.as_str().is_some_and(|it| it.starts_with("invalid `recurrence`")), "{rule}");
    }
}

#[test]
fn dependent_fields_follow() {
    let moved = complete("events", &meeting(), &json!({ "start": at("03T09") }));
    assert_eq!(moved["end"], at("03T11"));
    let day = json!({ "start": at("02T00"), "end": at("02T00"), "allDay": true });
    assert_eq!(complete("events", &Json::Null, &day)["end"], at("03T00"));
    let task =
        complete("events", &Json::Null, &json!({ "due": at("02T09"), "status": "completed" }));
    assert_eq!([&task["type"], &task["status"]], ["task", "COMPLETED"]);

    let parts = json!({ "prefix": "Dr.", "given": "Kim", "middle": "A.", "family": "van Dijk" });
    let kim = json!({ "name": "Dr. Kim A. van Dijk", "nameParts": parts });
    let renamed = complete("contacts", &kim, &json!({ "name": "Dr. Kimi van Dijk" }));
    let parts =
        json!({ "prefix": "Dr.", "given": "Kimi", "middle": deletion(), "family": "van Dijk" });
    assert_eq!(renamed["nameParts"], parts);
    let married = complete("contacts", &kim, &json!({ "nameParts": { "family": "Lee" } }));
    assert_eq!(married["name"], "Dr. Kim A. Lee");
}

#[test]
fn a_refusal_names_the_field() {
    let (event, contact) = (meeting(), json!({ "name": "Kim" }));
    for (collection, before, field, value) in [
        ("events", &event, "end", at("02T08")),
        ("events", &event, "start", deletion()),
        ("events", &event, "due", at("02T12")),
        ("events", &event, "allDay", json!(true)),
        ("events", &event, "type", json!("todo")),
        ("events", &event, "status", json!("done")),
        ("events", &event, "timeZone", json!("Berlin")),
        ("events", &event, "url", json!("https://example.org\nEND:VEVENT")),
        ("events", &event, "reminders", json!(["10m"])),
        ("events", &event, "attendees", json!([{ "email": "kim@example.org" }])),
        ("contacts", &contact, "phones", json!([{ "number": "123" }])),
        ("contacts", &contact, "emails", json!({ "$arrayUnion": [{ "value": "" }] })),
        ("contacts", &contact, "phones", json!([{ "value": "123", "types": "cell" }])),
        ("contacts", &contact, "addresses", json!([{ "city": "Oslo", "zip": "0150" }])),
        ("contacts", &contact, "birthday", json!("1990-02-30")),
        ("contacts", &contact, "nameParts", json!({ "last": "Lee" })),
        ("events", &event, "icalendar", json!("BEGIN:VEVENT\nSUMMARY:a\nEND:VEVENT")),
        ("contacts", &contact, "vcard", json!("begin:vcard\r\nFN:a\r\nend:vcard")),
        ("contacts", &contact, "name", deletion()),
        ("bookmarks", &json!({ "url": "https://example.org" }), "url", json!("")),
    ] {
        let error = complete(collection, before, &json!({ field: value }));
        assert!(
            error.as_str().is_some_and(|it| it.contains(&format!("`{field}`"))),
            "{field}: {error}"
        );
    }
}

#[test]
fn a_flawed_record_can_still_be_edited() {
    let event =
        json!({ "start": at("02T09"), "end": at("01T09"), "recurrence": "often", "status": "x" });
    let changes = json!({ "title": "Choir", "status": "x" });
    assert_eq!(complete("events", &event, &changes), changes);
}
