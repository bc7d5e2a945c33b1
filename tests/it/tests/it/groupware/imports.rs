//! Imports and exports of the contacts and events that clients use.

use super::{Account, BOOK, CARD, CHOIR, SERIES, ZOE, card_with_photo, documents, photo};
use crate::spaces::run;
use crate::support::{Node, World, lone_laptop};
use serde_json::Value as Json;

fn import(world: &World, pod: &Node, name: &str, text: &str) -> Json {
    let path = world.dir().join(name);
    std::fs::write(&path, text).unwrap();
    run(pod, &format!("import auto {}", path.display()))
}

fn message(method: &str, lines: &str) -> String {
    format!(
        "BEGIN:VCALENDAR\nMETHOD:{method}\nBEGIN:VEVENT\nUID:choir-0123456789abcdef\n{lines}\n\
         END:VEVENT\nEND:VCALENDAR\n"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_meeting_keeps_its_details() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let event = || documents(&pod, "events")[0]["fields"].take();
    let details = "SUMMARY:Choir\nDTSTART:20270104T180000Z\nLOCATION:Loft\nX-VOICE:alto\n\
        ATTACH;ENCODING=BASE64;VALUE=BINARY:";
    let invitation = message("REQUEST", &format!("{details}{}", photo()));
    import(&world, &pod, "invite.ics", &invitation);
    let (before, cancellation) = (event(), message("CANCEL", "SEQUENCE:1"));
    let report = import(&world, &pod, "cancel.ics", &cancellation);
    let (mut expected, lines) = (before.clone(), before["icalendar"].as_str().unwrap());
    expected["status"] = "CANCELLED".into();
    expected["icalendar"] = format!("{lines}SEQUENCE:1\nSTATUS:CANCELLED\n").into();
    assert_eq!(event(), expected);
    for text in [&invitation, &cancellation] {
        assert_eq!(import(&world, &pod, "again.ics", text)["updated"], 0);
    }
    run(&pod, &format!("import undo {}", report["batch"].as_str().unwrap()));
    assert_eq!(event(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_client_created_is_exported_and_is_not_imported_twice() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--contacts --calendars");
    import(&world, &pod, "bob.vcf", "BEGIN:VCARD\nVERSION:3.0\nFN:Bob\nEND:VCARD\n");
    let bob = dav.get(&dav.sync(BOOK, "").texts("href")[0]).has("UID:").body;
    dav.put(ZOE, &card_with_photo()).is(201);
    dav.create_family_calendar();

    let out = world.dir().join("exported");
    run(&pod, &format!("export {}", out.display()));
    let [cards, events] = ["contacts/contacts.vcf", "calendars/Family.ics"]
        .map(|name| std::fs::read_to_string(out.join(name)).unwrap().replace("\r\n ", ""));
    for part in ["FN:Bob", "FN:Zoë Brandt", "X-PET;X-KIND=cat:Mia", &photo()] {
        assert!(cards.contains(part), "{part} is not in {cards}");
    }
    for part in ["X-WR-CALNAME:Family", "RRULE:FREQ=WEEKLY", "X-VOICE:alto", "SUMMARY:Concert"] {
        assert!(events.contains(part), "{part} is not in {events}");
    }

    let stored = || ["contacts", "events"].map(|it| documents(&pod, it).len());
    for (name, text, reason) in [
        ("phone.vcf", bob.as_str(), "already exists"),
        ("zoe.vcf", CARD, "already exists"),
        ("Family.ics", &events, "already exists"),
        ("cancel.ics", &message("CANCEL", "SEQUENCE:1"), "was cancelled"),
        ("reply.ics", &message("REPLY", "RECURRENCE-ID:20270118T180000Z"), "a reply"),
    ] {
        let report = import(&world, &pod, name, text);
        assert!(report["skipped"].to_string().contains(reason), "{name}: {report}");
        assert_eq!(stored(), [2, 2], "{name}");
    }
    dav.get(CHOIR).has(SERIES);

    let moved = "RECURRENCE-ID:20270118T180000Z\nDTSTART:20270119T180000Z\nSUMMARY:Moved";
    import(&world, &pod, "moved.ics", &message("REQUEST", moved));
    dav.receives(CHOIR, &["SUMMARY:Moved"]).await;
    assert!(documents(&pod, "events").iter().all(|it| it["fields"]["calendar"] == "Family"));
}
