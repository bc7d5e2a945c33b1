//! Requests in the forms that particular clients send.

use super::{Account, BOOK, CARD, CHOIR, DEFAULT_ALARM, FAMILY, SERIES, ZOE, documents, photo};
use crate::spaces::run;
use crate::support::{Node, World, lone_laptop};

const CARDDAV: &str = "xmlns='urn:ietf:params:xml:ns:carddav'";

#[tokio::test(flavor = "multi_thread")]
async fn clients_get_the_formats_and_statuses_that_they_need() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let dav = Account::add(&pod, "--contacts --calendars");
    dav.put(ZOE, CARD).is(201);
    dav.create_family_calendar();
    check_versions(&dav);
    check_uid_prefix(&pod, &dav);
    check_settings(&pod, &dav);
    check_principal_reports(&dav);
    check_zones_and_download(&pod, &dav).await;
}

fn check_versions(dav: &Account) {
    let (path, photo) = (format!("{BOOK}kim.vcf"), photo());
    let card = format!(
        "BEGIN:VCARD\r\nVERSION:4.0\r\nUID:kim\r\nFN:Kim\r\nBDAY:--0423\r\n\
         PHOTO:data:image/png;base64,{photo}\r\nEND:VCARD\r\n"
    );
    let etag = dav.put(&path, &card).is(201).etag;
    assert_eq!(dav.get(&path).body, card);
    let both = "Accept: text/vcard;version=3.0;q=0.5, text/vcard;version=4.0";
    assert_eq!(dav.send("GET", &path, &[both], "").body, card);
    for header in ["Accept: text/vcard; version=3.0", "User-Agent: macOS/15.1 AddressBookCore/1"] {
        let old = dav.send("GET", &path, &[header], "").has("VERSION:3.0").has(":1604-04-23");
        assert!(old.body.replace("\r\n ", "").contains(&format!("ENCODING=b;TYPE=PNG:{photo}")));
        assert_eq!(old.etag, etag);
    }
    let multiget = format!(
        "<addressbook-multiget {CARDDAV} xmlns:d='DAV:'><d:href>{path}</d:href>\
         <d:prop><address-data version='3.0'/></d:prop></addressbook-multiget>"
    );
    dav.send("REPORT", BOOK, &[], &multiget).is(207).has("VERSION:3.0");
    dav.get(BOOK).is(200).has("FN:Kim").has("FN:Zoë");
    dav.delete(&path).is(204);
}

/// A card from the console is named after its UID.
fn check_uid_prefix(pod: &Node, dav: &Account) {
    run(pod, "data set contacts/noor name=Noor birthday=--04-23");
    for path in dav.sync(BOOK, "").texts("href") {
        let card = dav.get(&path).body;
        let prefixed = card.replace("UID:", "UID:urn:uuid:");
        dav.put(&format!("{BOOK}copy.vcf"), &prefixed).is(409).has(&path);
        for text in [prefixed, card] {
            dav.put(&path, &text).is(204);
            assert_eq!(dav.get(&path).body, text);
        }
    }
    assert_eq!(documents(pod, "contacts").len(), 2);
    dav.get(BOOK).has("BDAY;X-APPLE-OMIT-YEAR=1604:1604-04-23");
}

fn check_settings(pod: &Node, dav: &Account) {
    let me = format!(
        "<s:me-card xmlns:s='http://calendarserver.org/ns/'><href>{ZOE}</href></s:me-card>"
    );
    let description = format!("<addressbook-description {CARDDAV}>Ours</addressbook-description>");
    for (path, property, value) in [
        ("/dav/contacts/", &*me, &*format!(">{ZOE}<")),
        ("/dav/calendars/", DEFAULT_ALARM, "TRIGGER:-PT5M"),
        (BOOK, &description, ">Ours<"),
        (BOOK, "<displayname>People</displayname>", ">People<"),
    ] {
        dav.set_property(path, property).has("200 OK");
        dav.send("PROPFIND", path, &["Depth: 0"], "").has(value);
    }
    let follow = "<property name='me-card' namespace='http://calendarserver.org/ns/'>\
                  <property name='getetag'/></property>";
    dav.xml("REPORT", "/dav/contacts/", "expand-property", follow).has(&dav.get(ZOE).etag);

    let reader = Account::add(pod, "--calendars --read-only");
    let stored = || ["calendars", "davSettings"].map(|it| documents(pod, it));
    let before = stored();
    let order = "<calendar-order xmlns='http://apple.com/ns/ical/'>2</calendar-order>";
    for path in [FAMILY, "/dav/calendars/"] {
        reader.set_property(path, order).has(" 403 ");
    }
    assert_eq!(stored(), before);
    reader.xml("REPORT", "/dav/contacts/", "expand-property", follow).is(403);
}

fn check_principal_reports(dav: &Account) {
    let report = |root, content| dav.xml("REPORT", "/dav/principal/", root, content);
    let name = "<property name='current-user-principal'><property name='displayname'/></property>";
    report("expand-property", name).is(207).has(&dav.username);
    let cycle = "<property name='owner'>".repeat(3) + &"</property>".repeat(3);
    report("expand-property", &cycle).is(207);
    report("expand-property", "<property name='a b'/>").is(400);
    report("principal-search-property-set", "").is(200).has("displayname");
    let search = "<property-search><prop><displayname/></prop><match>CLIENT</match>\
                  </property-search><prop><displayname/></prop>";
    report("principal-property-search", search).is(207).has(&dav.username);
    let utf_16 = "<propfind xmlns='DAV:'><allprop/></propfind>".chars().flat_map(|it| [it, '\0']);
    dav.send("PROPFIND", BOOK, &[], &String::from_iter(utf_16)).is(207).has(ZOE);
}

async fn check_zones_and_download(pod: &Node, dav: &Account) {
    let zoned =
        SERIES.replace("DTSTART:20270104T180000Z", "DTSTART;TZID=Asia/Tokyo:20270105T030000");
    assert_eq!(dav.put(CHOIR, &zoned).is(204).etag, "");
    let served = dav.get(CHOIR).has("BEGIN:VTIMEZONE\r\nTZID:Asia/Tokyo\r\n").has("X-TOP:kept");
    dav.send("PUT", CHOIR, &[&format!("If-Match: {}", served.etag)], &served.body).is(204);
    let start = serde_json::json!({ "$timestamp": "2027-07-01T08:00:00Z" });
    let fields =
        serde_json::json!({ "calendar": "Family", "start": start, "timeZone": "Europe/Berlin" });
    pod.set("events/call", fields).await;
    let whole = dav.get(FAMILY).is(200).has("X-WR-CALNAME:Family").has("TZID:Europe/Berlin");
    let count = |name| whole.body.matches(&format!("BEGIN:{name}")).count();
    assert_eq!(["VCALENDAR", "VTIMEZONE", "VEVENT"].map(count), [1, 2, 3]);
    dav.send("GET", FAMILY, &[&format!("If-None-Match: {}", whole.etag)], "").is(304);
}
