//! Requests to one pod.

use super::{Account, BOOK, CARD, CHOIR, FAMILY, SERIES, ZOE, card_with_photo, documents};
use crate::spaces::run;
use crate::support::{World, lone_laptop};

#[tokio::test(flavor = "multi_thread")]
async fn refused_requests_get_their_status_and_store_nothing() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--contacts --calendars");
    let etag = dav.put(ZOE, CARD).is(201).etag;
    dav.create_family_calendar();
    let stored = || ["contacts", "events", "calendars"].map(|it| documents(&pod, it));
    let (before, edited, other) = (stored(), CARD.replace("111", "2"), format!("{BOOK}other.vcf"));

    let mut reader = Account::add(&pod, "--contacts --read-only");
    reader.get(ZOE).is(200);
    for refused in [reader.put(ZOE, &edited), reader.delete(ZOE), reader.get(CHOIR)] {
        refused.is(403).has("need-privileges");
    }
    let foreign = format!("<prop><c:calendar-data/></prop><href>{CHOIR}</href>");
    reader.xml("REPORT", BOOK, "c:calendar-multiget", &foreign).is(403);
    reader.password.pop();
    reader.get(ZOE).is(401);

    let (cut, anonymous) = (CARD.replace("END:VCARD", ""), CARD.replace("UID:", "X-ID:"));
    for malformed in ["", "hello", &cut, &anonymous, &CARD.repeat(2), SERIES] {
        dav.put(&other, malformed).is(403).has("valid-address-data");
    }
    dav.put(CHOIR, &SERIES.replace("20270104T180000Z", "banana")).is(403).has("invalid start");
    dav.put(CHOIR, CARD).is(403);
    dav.put(CHOIR, &SERIES.replace("END:VCALENDAR", "")).is(403).has("valid-calendar-data");
    dav.put(CHOIR, &SERIES.replacen("UID:", "UID:x", 1)).is(403).has("calendar-object-resource");
    dav.put(&other, CARD).is(409).has("no-uid-conflict").has(ZOE);
    dav.put(ZOE, &CARD.replace("UID:", "UID:x")).is(409).has("no-uid-conflict");
    dav.put("/dav/calendars/absent/a.ics", SERIES).is(409);
    dav.send("PUT", ZOE, &["If-Match: \"stale\""], &edited).is(412);
    dav.send("PUT", ZOE, &["If-None-Match: *"], &edited).is(412);
    dav.send("DELETE", ZOE, &["If-Match: \"stale\""], "").is(412);
    dav.send("GET", ZOE, &[&format!("If-None-Match: {etag}")], "").is(304);
    dav.delete(BOOK).is(403);
    dav.send("MKCALENDAR", FAMILY, &[], "").is(405);
    let mixed = "<set><prop><displayname>X</displayname><getetag>1</getetag></prop></set>";
    dav.xml("PROPPATCH", FAMILY, "propertyupdate", mixed).is(207).has(" 403 ").has(" 424 ");

    dav.put(ZOE, &"x".repeat((10 << 20) + 1)).is(413);
    dav.xml("PROPFIND", BOOK, "propfind", &" ".repeat(1 << 20)).is(413);
    dav.send("PROPFIND", BOOK, &[], "<!DOCTYPE a><propfind xmlns='DAV:'/>").is(400).has("DTD");
    dav.xml("PROPFIND", BOOK, "propfind", &("<a>".repeat(32) + &"</a>".repeat(32))).is(400);
    dav.sync(BOOK, "urn:unknown").is(403).has("valid-sync-token");
    assert_eq!(stored(), before);
    check_occurrence_limit(&dav);
    check_racing_writes(&dav, &etag);
}

fn check_occurrence_limit(dav: &Account) {
    let daily = "/dav/calendars/family/daily.ics";
    let old = SERIES.replace("20270104", "19950104").replace("choir-", "daily-");
    dav.put(daily, &old.replace("WEEKLY", "DAILY")).is(201);
    dav.put(CHOIR, &SERIES.replace("WEEKLY", "MINUTELY;BYSECOND=1,2")).is(204);
    let june = "start='20270601T000000Z' end='20270602T000000Z'";
    let query = |property: &str| {
        let content = format!(
            "<prop>{property}</prop><c:filter><c:comp-filter name='VCALENDAR'>\
             <c:comp-filter name='VEVENT'><c:time-range {june}/></c:comp-filter>\
             </c:comp-filter></c:filter>"
        );
        dav.xml("REPORT", FAMILY, "c:calendar-query", &content)
    };
    query("<getetag/>").is(207).has(CHOIR);
    let expand = format!("<c:calendar-data><c:expand {june}/></c:calendar-data>");
    // A rule that is not evaluated is left to the client.
    query(&expand).is(207).has("RRULE:FREQ=MINUTELY").has("DTSTART:20270601T180000Z");
    dav.put(CHOIR, &SERIES.replace("WEEKLY", "MINUTELY;COUNT=10001")).is(204);
    assert_eq!(query(&expand).is(207).texts("href"), [daily]);
}

fn check_racing_writes(dav: &Account, etag: &str) {
    let condition = format!("If-Match: {etag}");
    let race = |n: &str| dav.send("PUT", ZOE, &[&condition], &CARD.replace("111", n)).status;
    let mut statuses = std::thread::scope(|scope| {
        ["2", "3", "4"].map(|n| scope.spawn(move || race(n))).map(|it| it.join().unwrap())
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [204, 412, 412]);
}

#[tokio::test(flavor = "multi_thread")]
async fn imports_and_clients_share_documents_and_tokens_survive_a_restart() {
    let world = World::new();
    let mut pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--contacts --calendars");
    for (kind, name, text) in
        [("contacts", "all.vcf", &*card_with_photo()), ("calendar", "Club.ics", SERIES)]
    {
        std::fs::write(world.dir().join(name), text).unwrap();
        run(&pod, &format!("import {kind} {}", world.dir().join(name).display()));
    }
    let first = dav.sync(BOOK, "");
    let (card, path) =
        (first.texts("href").remove(0), documents(&pod, "contacts")[0]["path"].take());
    assert_eq!(first.texts("getetag"), [dav.get(&card).has("PHOTO").etag]);
    dav.put(&card, CARD).is(204);
    assert_eq!(documents(&pod, "contacts")[0]["fields"]["attachments"], serde_json::json!([]));
    dav.delete(&card).is(204);
    dav.put(ZOE, CARD).is(201);
    assert_eq!(documents(&pod, "contacts")[0]["path"], path);
    let second = dav.sync(BOOK, &first.token()).has("404 Not Found");
    assert_eq!(second.texts("href"), [&card, ZOE]);

    // One UID in two calendars is two resources.
    let club = dav.list("/dav/calendars/").has(">Club<").texts("href").remove(2);
    let event = dav.list(&club).texts("href").remove(1);
    dav.create_family_calendar();
    assert_eq!(documents(&pod, "events").len(), 4);
    let single = SERIES.split_once("END:VEVENT").unwrap().0;
    dav.put(CHOIR, &format!("{single}END:VEVENT\r\nEND:VCALENDAR\r\n")).is(204);
    assert_eq!(documents(&pod, "events").len(), 3);
    let destination = format!("Destination: {CHOIR}");
    dav.send("MOVE", &event, &[&destination], "").is(412);
    dav.delete(CHOIR).is(204);
    dav.send("MOVE", &event, &[&destination], "").is(201);
    dav.get(CHOIR).has("SUMMARY:Choir").has("SUMMARY:Concert");
    assert_eq!(dav.list(&club).has(">Club<").texts("href"), [club]);
    let name = "<set><prop><displayname>Home</displayname><a xmlns='urn:x'>b</a></prop></set>";
    dav.xml("PROPPATCH", FAMILY, "propertyupdate", name).has("200 OK");
    dav.list(FAMILY).has("<a xmlns=\"urn:x\">b</a>");
    assert!(documents(&pod, "events").iter().all(|it| it["fields"]["calendar"] == "Home"));
    dav.delete(FAMILY).is(204);
    dav.list(FAMILY).is(404);
    assert!(documents(&pod, "events").is_empty());

    pod.stop().await;
    pod.start().await;
    run(&pod, "data set contacts/new name=Noor");
    let dav = Account::add(&pod, "--contacts");
    let third = dav.sync(BOOK, &second.token()).is(207);
    assert_eq!(third.texts("href").len(), 1);
    dav.get(&third.texts("href")[0]).has("FN:Noor").has("UID:new");
    run(&pod, "doctor --rebuild");
    assert!(dav.sync(BOOK, &third.token()).is(207).texts("href").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn documents_from_elsewhere_join_their_calendar_and_series() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--contacts --calendars");
    dav.create_family_calendar();
    let at = serde_json::json!({ "$timestamp": "2027-01-18T18:00:00Z" });
    for name in ["Family", "Work"] {
        let fields = serde_json::json!({ "calendar": name, "start": at });
        pod.set(&format!("events/{name}"), fields).await;
    }
    let uid = "choir-0123456789abcdef";
    let late = serde_json::json!({ "uid": uid, "recurrenceId": at, "start": at, "title": "Late" });
    pod.set("events/invitation", late).await;
    dav.get(CHOIR).has("SUMMARY:Choir").has("SUMMARY:Late");
    let sizes = || {
        let calendars = dav.list("/dav/calendars/").texts("href");
        Vec::from_iter(calendars[1..].iter().map(|it| dav.list(it).texts("href").len() - 1))
    };
    assert_eq!(sizes(), [0, 1, 2]);
    // A renamed calendar keeps its events, and takes none from its new namesake.
    let name = "<set><prop><displayname>Work</displayname></prop></set>";
    dav.xml("PROPPATCH", FAMILY, "propertyupdate", name).has("200 OK");
    assert_eq!(sizes(), [0, 1, 2]);

    run(&pod, "data set contacts/b name=Noor");
    run(&pod, "data set contacts/a name=Copy uid=b");
    let cards: String =
        dav.sync(BOOK, "").texts("href").iter().map(|it| dav.get(it).body).collect();
    assert!(cards.contains("UID:a") && cards.contains("UID:b"), "{cards}");
}
