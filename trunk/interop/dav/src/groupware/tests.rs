//! The mapping, catalog, change log and queries, without a pod.

use super::catalog::Catalog;
use super::change_log::ChangeLog;
use super::failure::Result;
use super::fuzz_request;
use super::mapping::{Storage, Upload, mutations};
use super::occurrences::{Range, Schedule};
use super::resource::{Document, Resource};
use super::target::{Kind, Location, Realm, Target};
use super::xml::Element;
use rhizome_doc::Op;
use rhizome_import::Component;
use rhizome_schema::json::{fields_from_json, fields_to_json};
use rhizome_schema::{BlobRef, DocPath, Fields, Value};
use std::sync::Arc;

const CARD: &str = "BEGIN:VCARD\r\nVERSION:3.0\r\nuid:0123456789abcdef\r\nFN:Zoë\r\nN:;Zoë;;;\r\n\
                    TEL;type=CELL:1\r\nNOTE:old\r\nX-PET:cat\r\nEND:VCARD\r\n";

struct Empty;

impl Storage for Empty {
    fn exists(&self, _: &DocPath) -> Result<bool> {
        Ok(false)
    }

    fn attach(&mut self, _: &[u8], _: &str, _: Option<&str>) -> Result<BlobRef> {
        panic!("a small card needs no attachment")
    }
}

fn put(old: &[Document], card: &str) -> Vec<Document> {
    let upload = Upload::parse(Kind::Contacts, card.as_bytes()).unwrap();
    upload.documents(old, &Fields::new(), &mut Empty).unwrap()
}

fn document(path: &str, json: &str) -> Document {
    Document { path: DocPath::parse(path).unwrap(), fields: fields_from_json(json).unwrap().into() }
}

/// `lines` are separated by spaces.
fn object(kind: &str, lines: &str) -> String {
    format!("BEGIN:VCALENDAR BEGIN:{kind} UID:a {lines} END:{kind} END:VCALENDAR ")
        .replace(' ', "\r\n")
}

/// The bounds are a month, day and hour of 2027, as in `0104T09`.
fn range(start: &str, end: &str) -> String {
    format!("<time-range start='2027{start}0000Z' end='2027{end}0000Z'/>")
}

fn matches(kind: &str, lines: &str, test: &str) -> bool {
    let query = format!(
        "<calendar-query xmlns='urn:ietf:params:xml:ns:caldav'><filter>\
         <comp-filter name='VCALENDAR'><comp-filter name='{kind}'>{test}</comp-filter>\
         </comp-filter></filter></calendar-query>"
    );
    let stages = fuzz_request(query.as_bytes(), &object(kind, lines));
    assert!(stages >= 2, "{query}");
    stages == 3
}

#[test]
fn a_stored_card_is_served_verbatim_until_a_field_changes() {
    let served = |it: &Document| {
        let resource = Resource::new(Kind::Contacts, it.uid(), vec![it.clone()]);
        let text = resource.content(&|_| panic!("no attachment")).unwrap().unwrap();
        assert_eq!(resource.version().unwrap().etag, super::digest(&text));
        text
    };
    let card = CARD.replace("NOTE:old", "NOTE:o\n\tld");
    let first = || fields_to_json(&put(&[], &card)[0].fields).into_bytes();
    for (fixture, uploaded) in [("contact-v1.json", CARD), ("contact-v2.json", &card)] {
        let json = String::from_utf8(rhizome_fixture::read(fixture, first)).unwrap();
        let mut stored = document("contacts/a", &json);
        assert_eq!(served(&stored), uploaded);
        Arc::make_mut(&mut stored.fields).insert("note".into(), Value::Text("new".into()));
        assert!(["NOTE:new", "X-PET:cat"].iter().all(|line| served(&stored).contains(line)));
    }
}

#[test]
fn a_layout_restores_any_spelling_and_repeats_no_value() {
    for (from, to) in [
        ("\r\n", "\n"),
        ("END:VCARD\r\n", "end:vcard"),
        ("NOTE:old\r\n", "note:o\r\n l\r\n\td \r\n\r\nodd\r\n"),
        ("VERSION:3.0\r\nuid:0123456789abcdef", "UID:0123456789abcdef\r\nVERSION:3.0"),
        ("TEL;type=CELL", "TEL;CELL"),
        ("FN:", "FN;CHARSET=UTF-8:"),
    ] {
        let card = CARD.replace(from, to);
        for old in [Vec::new(), put(&[], CARD)] {
            let stored = put(&old, &card);
            let Value::Map(layout) = &stored[0].fields["davLayout"] else { panic!("{stored:?}") };
            let Value::Bytes(delta) = &layout["delta"] else { panic!("{layout:?}") };
            let delta = String::from_utf8_lossy(delta);
            assert!(!["Zoë", "old", "cat", "0123"].iter().any(|it| delta.contains(it)), "{delta}");
            let resource = Resource::new(Kind::Contacts, "0123456789abcdef", stored.clone());
            assert_eq!(resource.content(&|_| panic!("no attachment")).unwrap().unwrap(), card);
        }
    }
}

#[test]
fn a_put_writes_only_changed_fields_and_keeps_those_of_apps() {
    let mut old = put(&[], CARD);
    assert_eq!(mutations(&old, &put(&old, CARD)).unwrap(), []);
    Arc::make_mut(&mut old[0].fields).insert("starred".into(), Value::Bool(true));
    for (from, to, expected) in [
        ("CELL:1", "CELL:2", &["davLayout", "phones", "vcard"][..]),
        ("NOTE:old", "NOTE:old and new", &["davLayout", "note"]),
        ("cat", "dog", &["davLayout", "vcard"]),
        ("TEL;type=CELL", "tel;TYPE=cell", &["davLayout"]),
    ] {
        let written = mutations(&old, &put(&old, &CARD.replace(from, to))).unwrap();
        let Op::Update(ops) = &written[0].op else { panic!("{written:?}") };
        assert_eq!(Vec::from_iter(ops.iter().map(|op| op.0.to_string())), expected);
    }
}

#[test]
fn colliding_names_and_uids_hide_nothing_and_an_update_reads_only_its_own_documents() {
    let all = [
        document("contacts/a", r#"{"uid": "1", "href": "x.vcf"}"#),
        document("contacts/b", r#"{"uid": "2", "href": "x.vcf"}"#),
        document("contacts/c", r#"{"uid": "2"}"#),
    ];
    let mut catalog = Catalog::new(Kind::Contacts, Vec::new());
    all.iter().for_each(|it| catalog.note(&it.path, Some(it)));
    let read = |paths: &[DocPath]| -> Result<Vec<Document>> {
        Ok(all.iter().filter(|it| paths.contains(&it.path)).cloned().collect())
    };
    assert_eq!(catalog.settle(&read).unwrap().len(), 3);
    let uids = catalog.list("default").map(|(at, _)| catalog.get(&at).unwrap().uid.clone());
    assert_eq!(Vec::from_iter(uids), ["c", "1", "2"]);
    catalog.note(&all[0].path, None);
    let touched = catalog.settle(&|paths| {
        assert!(paths.is_empty());
        Ok(Vec::new())
    });
    assert_eq!(touched.unwrap().len(), 2);
    assert_eq!(catalog.find("default", "2"), Some(Location::new("default", "x.vcf")));
}

#[test]
fn a_series_keeps_its_name_when_two_documents_replace_one_occurrence() {
    let time = r#"{"$timestamp": "2027-01-04T09:00:00Z"}"#;
    let common = format!(r#""uid": "1", "href": "x.ics", "start": {time}"#);
    let edited = format!(r#"{{{common}, "recurrenceId": {time}}}"#);
    let series = format!(r#"{{{common}, "recurrence": "FREQ=DAILY"}}"#);
    let all = [
        document("events/a", &edited),
        document("events/b", &edited),
        document("events/c", &series),
    ];
    let mut catalog = Catalog::new(Kind::Events, Vec::new());
    all.iter().for_each(|it| catalog.note(&it.path, Some(it)));
    assert_eq!(catalog.settle(&|_| Ok(all.to_vec())).unwrap().len(), 2);
    assert_eq!(catalog.get(&Location::new("default", "x.ics")).unwrap().uid, "1");
}

#[test]
fn a_token_survives_a_reload_but_not_a_rollback_of_the_log() {
    let (mut log, at) = (ChangeLog::new(b"seed"), |name| Location::new("work", name));
    log.record(at("a.ics"), "01");
    let early = log.token("work");
    log.record(at("b.ics"), "02");
    log.record(at("b.ics"), "");
    let (late, text) = (log.token("work"), log.take_unsaved());
    rhizome_fixture::check("changes-v1.txt", text.as_bytes());
    let log = ChangeLog::load(&text).unwrap();
    assert_eq!(log.since("work", ""), Some(vec![(1, at("a.ics"))]));
    assert_eq!(log.since("work", &early), Some(vec![(3, at("b.ics"))]));
    assert_eq!((log.since("work", &late), log.since("home", &late)), (Some(vec![]), None));
    let mut torn = ChangeLog::load(&text[..text.len() - 3]).unwrap();
    assert_eq!(torn.since("work", &late), None);
    torn.record(at("c.ics"), "03");
    assert_eq!(torn.since("work", &late), None);
}

#[test]
fn time_ranges_follow_zones_rules_and_exceptions() {
    let weekly = "DTSTART;TZID=Europe/Berlin:20270104T090000 DURATION:PT1H RRULE:FREQ=WEEKLY";
    let moved = " END:VEVENT BEGIN:VEVENT SEQUENCE:2 RECURRENCE-ID:20270111T080000Z \
                 DTSTART:20270112T080000Z";
    for (more, start, end, expected) in [
        ("", "0111T08", "0111T09", true),
        ("", "0111T09", "0118T08", false),
        ("", "0405T07", "0405T08", true),
        ("", "0405T08", "0405T09", false),
        (";COUNT=2", "0118T00", "1231T00", false),
        (";UNTIL=20270111T080000Z", "0111T08", "0111T09", true),
        (";UNTIL=20270111T075959Z", "0111T08", "0111T09", false),
        (" EXDATE:20270111T080000Z", "0111T08", "0111T09", false),
        (" RDATE:20270113T080000Z", "0113T08", "0113T09", true),
        (moved, "0111T08", "0111T09", false),
        (moved, "0112T08", "0112T09", true),
    ] {
        let found = matches("VEVENT", &format!("{weekly}{more}"), &range(start, end));
        assert_eq!(found, expected, "{more} from {start} to {end}");
    }
    let alarm = format!("{weekly} BEGIN:VALARM TRIGGER:-PT30M END:VALARM");
    let rings = |from, to| format!("<comp-filter name='VALARM'>{}</comp-filter>", range(from, to));
    assert!(matches("VEVENT", &alarm, &rings("0111T07", "0111T08")));
    assert!(!matches("VEVENT", &alarm, &rings("0111T08", "0111T09")));
    let noon = range("0104T12", "0104T13");
    assert!(matches("VEVENT", "DTSTART;VALUE=DATE:20270104", &noon));
    assert!(!matches("VEVENT", "DTSTART:20270104T090000Z", &noon));
    assert!(matches("VTODO", "SUMMARY:undated", &noon));
    assert!(!matches("VTODO", "DUE:20270105T090000Z", &noon));
}

#[test]
fn an_expansion_lists_occurrences_in_utc() {
    let lines = "DTSTART;TZID=Europe/Berlin:20270104T090000 \
                 DTEND;TZID=Europe/Berlin:20270104T100000 RRULE:FREQ=WEEKLY";
    let series = Component::parse(&object("VEVENT", lines)).unwrap();
    let range = Range::of(&Element::parse(range("0329T00", "0330T00").as_bytes()).unwrap());
    let expected = "DTSTART:20270329T070000Z DTEND:20270329T080000Z RECURRENCE-ID:20270329T070000Z";
    let expanded = Schedule::new(&series, None).expand(range.unwrap());
    assert_eq!(expanded, Some(object("VEVENT", expected)));
}

#[test]
fn contact_filters_combine_texts_and_parameters() {
    let cell = "<param-filter name='type'><text-match>cell</text-match></param-filter>";
    for (attributes, tests, expected) in [
        ("name='FN'", "<text-match match-type='equals'>ZOË</text-match>", true),
        ("name='FN'", "<text-match collation='i;octet'>zo</text-match>", false),
        ("name='FN'", "<text-match negate-condition='yes'>zo</text-match>", false),
        ("name='EMAIL'", "<is-not-defined/>", true),
        ("name='EMAIL'", "", false),
        ("name='TEL'", &format!("{cell}<text-match>9</text-match>"), true),
        ("name='TEL' test='allof'", &format!("{cell}<text-match>9</text-match>"), false),
    ] {
        let query = format!(
            "<addressbook-query xmlns='urn:ietf:params:xml:ns:carddav'><filter>\
             <prop-filter {attributes}>{tests}</prop-filter></filter></addressbook-query>"
        );
        assert_eq!(fuzz_request(query.as_bytes(), CARD), 2 + u32::from(expected), "{query}");
    }
}

#[test]
fn malformed_xml_and_paths_are_refused() {
    let nested = |depth| "<a>".repeat(depth) + &"</a>".repeat(depth);
    assert!(Element::parse(nested(32).as_bytes()).is_ok());
    for xml in [&*nested(33), "<a>", "<a/><a/>", "<x:a/>", "<a>&x;</a>", "<a>&#1;</a>", "<a&b/>"] {
        assert!(Element::parse(xml.as_bytes()).is_err(), "{xml}");
    }
    let realm = &Realm::default();
    for path in ["calendars/%2e%2e/a", "calendars/a/%0a", "calendars/a/%ff", "contacts/a/b/c"] {
        assert_eq!(Target::parse(&format!("/dav/{path}"), realm), None, "{path}");
    }
    let odd = Target::Object(Kind::Events, Location::new("a b", "ü/@%<.ics"));
    assert_eq!(Target::parse(&format!("http://localhost{}", odd.href(realm)), realm), Some(odd));
}

#[test]
fn no_single_edit_of_a_fuzz_seed_causes_a_panic() {
    let run = |input: &str| {
        let (body, object) = input.split_once("\n--\n").unwrap_or((input, ""));
        fuzz_request(body.as_bytes(), object)
    };
    let step = if std::env::var_os("RHIZOME_LONG").is_some() { 1 } else { 17 };
    let corpus = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/fuzz/corpus/dav");
    for (name, stages) in
        [("calendar-query", 3), ("addressbook-query", 3), ("proppatch", 2), ("sync", 2)]
    {
        let seed = std::fs::read_to_string(format!("{corpus}/{name}")).unwrap();
        assert_eq!(run(&seed), stages, "{name}");
        for at in (0..seed.len()).step_by(step) {
            for edit in ["", "0", "99999", "é"] {
                run(&[&seed[..at], edit, &seed[at + 1..]].concat());
            }
        }
    }
}

/// The starts and recurrence ids of an expansion.
fn expanded(lines: &str, start: &str, end: &str) -> Vec<String> {
    let series = Component::parse(&object("VEVENT", lines)).unwrap();
    let range = Range::of(&Element::parse(range(start, end).as_bytes()).unwrap()).unwrap();
    let expanded = Component::parse(&Schedule::new(&series, None).expand(range).unwrap()).unwrap();
    let times =
        |it: &Component| ["DTSTART", "RECURRENCE-ID"].map(|name| it.first(name).unwrap().text());
    expanded.children.iter().map(|it| times(it).join(" for ")).collect()
}

#[test]
fn an_all_day_series_matches_exceptions_by_their_local_date() {
    let series = "DTSTART;VALUE=DATE:20270107 RRULE:FREQ=WEEKLY;COUNT=2";
    for notation in [
        ";TZID=Europe/Berlin:20270114T000000",
        ";TZID=America/New_York:20270114T000000",
        ":20270113T230000Z",
        ":20270114T050000Z",
        ":20270114T000000",
        ";VALUE=DATE:20270114T000000Z",
    ] {
        let moved = format!(
            "{series} END:VEVENT BEGIN:VEVENT RECURRENCE-ID{notation} DTSTART;VALUE=DATE:20270115"
        );
        let expected = ["20270107 for 20270107", "20270115 for 20270114"];
        assert_eq!(expanded(&moved, "0101T00", "0201T00"), expected, "{notation}");
        let deleted = format!("{series} EXDATE{notation}");
        assert_eq!(expanded(&deleted, "0101T00", "0201T00"), expected[..1], "{notation}");
    }
    for notation in [";VALUE=DATE:20270107", ":20270107T090000"] {
        let timed = format!(
            "DTSTART;TZID=Europe/Berlin:20270107T090000 RRULE:FREQ=WEEKLY END:VEVENT BEGIN:VEVENT \
             RECURRENCE-ID{notation} DTSTART:20270108T080000Z"
        );
        let expected = ["20270108T080000Z for 20270107T080000Z"];
        assert_eq!(expanded(&timed, "0101T00", "0110T00"), expected);
    }
}

#[test]
fn only_occurrences_in_the_range_count_towards_the_limit() {
    for (start, rule, expected) in [
        ("19950101", "DAILY", "0330T09 0331T09"),
        ("19950101", "DAILY;COUNT=11777", "0330T09"),
        ("19950101", "DAILY;INTERVAL=2", "0330T09"),
        ("19950101", "DAILY;BYDAY=MO,TU,WE,TH,FR,SA,SU;COUNT=11777", "0330T09"),
        ("19950101", "HOURLY;INTERVAL=12", "0330T09 0330T21 0331T09 0331T21"),
        ("19950103", "WEEKLY;INTERVAL=2;BYDAY=TU,WE", "0330T09 0331T09"),
        ("19950110", "WEEKLY;INTERVAL=2;BYDAY=TU,WE", ""),
        ("16010131", "MONTHLY", "0331T09"),
        ("16010131", "MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1", "0331T09"),
        ("16010101", "YEARLY;BYDAY=MO,TU,WE,TH,FR", "0330T09 0331T09"),
    ] {
        let lines = format!("DTSTART:{start}T090000Z RRULE:FREQ={rule}");
        let found = expanded(&lines, "0330T00", "0401T00");
        assert_eq!(Vec::from_iter(found.iter().map(|it| &it[4..11])).join(" "), expected, "{rule}");
    }
}

#[test]
fn a_query_uses_the_calendars_own_meaning_of_an_abbreviation() {
    let lines = "DTSTART;TZID=GMT:20270701T090000 END:VEVENT BEGIN:VTIMEZONE TZID:GMT \
        BEGIN:DAYLIGHT DTSTART:19700101T000000 TZOFFSETFROM:+0100 TZOFFSETTO:+0100 END:DAYLIGHT \
        END:VTIMEZONE BEGIN:VEVENT";
    assert!(matches("VEVENT", lines, &range("0701T08", "0701T09")));
    assert!(!matches("VEVENT", lines, &range("0701T09", "0701T10")));
}

#[test]
fn xml_is_read_in_its_own_encoding() {
    let expected = Element::parse("<a>é</a>".as_bytes()).unwrap();
    let text = "<?xml version='1.0' encoding='UTF-16'?><a>é</a>";
    let mut bodies = vec![b"<?xml version='1.0' encoding='ISO-8859-1'?><a>\xe9</a>".to_vec()];
    for text in [text.to_owned(), format!("\u{feff}{text}")] {
        bodies.push(text.encode_utf16().flat_map(u16::to_le_bytes).collect());
        bodies.push(text.encode_utf16().flat_map(u16::to_be_bytes).collect());
        bodies.push(text.into_bytes());
    }
    for body in bodies {
        assert_eq!(Element::parse(&body).unwrap(), expected, "{body:?}");
    }
    assert!(Element::parse(b"\xff\xfe<\0a").is_err());
}
