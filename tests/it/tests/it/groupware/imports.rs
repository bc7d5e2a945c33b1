//! Imports and exports of the contacts and events that clients use.

use super::{Account, BOOK, CARD, CHOIR, SERIES, ZOE, card_with_photo, documents, photo};
use crate::spaces::run;
use crate::support::{Node, World, lone_laptop};
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tokio::task::block_in_place;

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

/// Exports the pod, and returns the export's folder.
fn export(world: &World, pod: &Node) -> PathBuf {
    let out = world.dir().join("exported");
    run(pod, &format!("export {}", out.display()));
    out
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap().replace("\r\n ", "")
}

fn uids(text: &str) -> BTreeSet<String> {
    text.lines().filter_map(|line| line.strip_prefix("UID:")).map(str::to_owned).collect()
}

fn served_uids(dav: &Account, collection: &str) -> BTreeSet<String> {
    let hrefs = dav.sync(collection, "").texts("href");
    hrefs.iter().flat_map(|href| uids(&dav.get(href).body.replace("\r\n ", ""))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_record_is_exported_with_the_uid_that_dav_serves() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--contacts --calendars");
    let card = |lines: &str| format!("BEGIN:VCARD\nVERSION:3.0\n{lines}\nEND:VCARD\n");
    let cards = ["FN:Bob", "FN:Kim\nUID:1", "FN:Lee\nUID:1"].map(card).concat();
    import(&world, &pod, "phone.vcf", &cards);
    let start = json!({ "$timestamp": "2027-03-05T09:00:00Z" });
    let lines = [
        ("contacts/bo", json!({ "name": "Bo" })),
        ("contacts/vet", json!({ "organization": ["Vet"] })),
        ("events/dentist", json!({ "title": "Dentist", "start": start, "end": start })),
        ("events/milk", json!({ "title": "Milk", "type": "task" })),
        ("events/someday", json!({ "title": "Someday" })),
        ("bookmarks/soup", json!({ "title": "Soup", "url": "https://example.org/soup" })),
    ];
    let lines =
        lines.map(|(path, fields)| format!("{}\n", json!({ "path": path, "fields": fields })));
    let file = world.dir().join("lines.jsonl");
    std::fs::write(&file, lines.concat()).unwrap();
    run(&pod, &format!("data import {}", file.display()));

    let out = world.dir().join("exported");
    let output =
        block_in_place(|| pod.command(&["export", out.to_str().unwrap()]).output().unwrap());
    let warnings = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && warnings.contains("`events/someday`"), "{warnings}");
    assert!(read(&out.join("bookmarks/bookmarks.html")).contains("https://example.org/soup"));
    for (file, collection, url, count) in [
        ("contacts/contacts.vcf", "contacts", BOOK, 5),
        ("calendars/events.ics", "events", "/dav/calendars/default/", 2),
    ] {
        let exported = uids(&read(&out.join(file)));
        assert_eq!((exported.len(), &exported), (count, &served_uids(&dav, url)));
        let before = documents(&pod, collection).len();
        run(&pod, &format!("import auto {}", out.join(file).display()));
        assert_eq!(documents(&pod, collection).len(), before, "{file} was imported twice");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn calendars_of_one_name_and_their_colors_survive_an_export() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--calendars");
    let calendars = [("mine", "#FF0000FF"), ("yours", "#0000FFFF")];
    for (id, color) in calendars {
        let color =
            format!("<calendar-color xmlns='http://apple.com/ns/ical/'>{color}</calendar-color>");
        let settings = format!("<set><prop><displayname>Family</displayname>{color}</prop></set>");
        dav.xml("MKCALENDAR", &format!("/dav/calendars/{id}/"), "c:mkcalendar", &settings).is(201);
        dav.put(&format!("/dav/calendars/{id}/choir.ics"), SERIES).is(201);
    }
    let out = export(&world, &pod).join("calendars");
    assert_eq!(std::fs::read_dir(&out).unwrap().count(), 2);
    assert_eq!(run(&pod, &format!("import auto {}", out.display()))["imported"], 0);

    let other_world = World::new();
    let other = lone_laptop(&other_world).await;
    let report = run(&other, &format!("import auto {}", out.display()));
    let dav = Account::add(&other, "--calendars");
    for (id, color) in calendars {
        let url = format!("/dav/calendars/{id}/");
        let [href] = &dav.sync(&url, "").texts("href")[..] else { panic!("{id} has one series") };
        dav.get(href).has("SUMMARY:Choir").has("SUMMARY:Concert");
        let stored = run(&other, &format!("data get calendars/{id}"))["document"]["fields"].take();
        assert_eq!(stored, json!({ "name": "Family", "color": color }));
    }
    run(&other, &format!("import undo {}", report["batch"].as_str().unwrap()));
    assert_eq!(["events", "calendars"].map(|it| documents(&other, it).len()), [0, 0]);
}
