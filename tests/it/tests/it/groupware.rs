//! CardDAV and CalDAV: a small HTTP client and the sample data of these tests.

mod clients;
mod devices;
mod imports;
mod protocol;
mod quirks;
mod released;

use crate::spaces::{attempt, run};
use crate::support::{Node, PATIENCE, random, until};
use data_encoding::{BASE64, HEXLOWER};
use serde_json::Value as Json;
use std::io::{Read, Write};
use std::net::TcpStream;

const BOOK: &str = "/dav/contacts/default/";
const ZOE: &str = "/dav/contacts/default/zoe.vcf";
const FAMILY: &str = "/dav/calendars/family/";
const CHOIR: &str = "/dav/calendars/family/choir.ics";

/// Its case, order and folding differ from what Rhizome would write.
const CARD: &str = "BEGIN:VCARD\r\nVERSION:3.0\r\nPRODID:-//Example//EN\r\nN:Brandt;Zoë;;;\r\n\
    FN:Zoë Brandt\r\nitem1.EMAIL;type=INTERNET;PREF=1:zoe@example.org\r\nitem1.X-ABLabel:Club\r\n\
    TEL;type=CELL:+49 111\r\nNOTE:Likes <tea>\r\n  & cake\r\nX-PET;X-KIND=cat:Mia\r\n\
    UID:zoe-0123456789abcdef\r\nEND:VCARD\r\n";

const SERIES: &str = "BEGIN:VCALENDAR\r\nPRODID:-//Example//EN\r\nVERSION:2.0\r\nX-TOP:kept\r\n\
    BEGIN:VEVENT\r\nUID:choir-0123456789abcdef\r\nDTSTAMP:20270101T000000Z\r\nSUMMARY:Choir\r\n\
    DTSTART:20270104T180000Z\r\nDURATION:PT2H\r\nRRULE:FREQ=WEEKLY\r\nX-VOICE:alto\r\n\
    END:VEVENT\r\nBEGIN:VEVENT\r\nUID:choir-0123456789abcdef\r\nDTSTAMP:20270101T000000Z\r\n\
    RECURRENCE-ID:20270111T180000Z\r\nDTSTART:20270112T180000Z\r\nSUMMARY:Concert\r\n\
    END:VEVENT\r\nEND:VCALENDAR\r\n";

const DEFAULT_ALARM: &str =
    "<c:default-alarm-vevent-datetime>TRIGGER:-PT5M</c:default-alarm-vevent-datetime>";

struct Account {
    url: String,
    username: String,
    password: String,
}

#[derive(Debug)]
struct Reply {
    status: u16,
    etag: String,
    body: String,
}

impl Account {
    fn add(node: &Node, flags: &str) -> Self {
        Self::try_add(node, flags).unwrap()
    }

    fn try_add(node: &Node, flags: &str) -> Result<Self, Json> {
        let name = HEXLOWER.encode(&random::<4>());
        let added = attempt(node, &format!("dav add client{name} {flags}"))?;
        let text = |name: &str| added[name].as_str().unwrap().to_owned();
        Ok(Self { url: text("url"), username: text("username"), password: text("password") })
    }

    fn send(&self, method: &str, path: &str, headers: &[&str], body: &str) -> Reply {
        let host = self.url.split('/').nth(2).unwrap();
        let secret = BASE64.encode(format!("{}:{}", self.username, self.password).as_bytes());
        let headers: String = headers.iter().flat_map(|it| [it, "\r\n"]).collect();
        let request = format!(
            "{method} {path} HTTP/1.0\r\nHost: {host}\r\nAuthorization: Basic {secret}\r\n\
             Content-Length: {}\r\n{headers}\r\n{body}",
            body.len()
        );
        let mut response = String::new();
        tokio::task::block_in_place(|| {
            let mut stream = TcpStream::connect(host).unwrap();
            stream.set_read_timeout(Some(PATIENCE)).unwrap();
            stream.write_all(request.as_bytes()).unwrap();
            stream.read_to_string(&mut response).unwrap();
        });
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let etag = head.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap_or_default();
        Reply { status: head[9..12].parse().unwrap(), etag: etag.to_owned(), body: body.to_owned() }
    }

    fn get(&self, path: &str) -> Reply {
        self.send("GET", path, &[], "")
    }

    fn put(&self, path: &str, body: &str) -> Reply {
        self.send("PUT", path, &[], body)
    }

    fn delete(&self, path: &str) -> Reply {
        self.send("DELETE", path, &[], "")
    }

    fn list(&self, path: &str) -> Reply {
        self.send("PROPFIND", path, &["Depth: 1"], "")
    }

    fn xml(&self, method: &str, path: &str, root: &str, content: &str) -> Reply {
        let prefixes = "xmlns='DAV:' xmlns:c='urn:ietf:params:xml:ns:caldav'";
        self.send(method, path, &[], &format!("<{root} {prefixes}>{content}</{root}>"))
    }

    fn sync(&self, path: &str, token: &str) -> Reply {
        let content = format!("<sync-token>{token}</sync-token><prop><getetag/></prop>");
        self.xml("REPORT", path, "sync-collection", &content)
    }

    fn set_property(&self, path: &str, property: &str) -> Reply {
        let content = format!("<set><prop>{property}</prop></set>");
        self.xml("PROPPATCH", path, "propertyupdate", &content).is(207)
    }

    fn create_family_calendar(&self) {
        let name = "<set><prop><displayname>Family</displayname></prop></set>";
        self.xml("MKCALENDAR", FAMILY, "c:mkcalendar", name).is(201);
        self.put(CHOIR, SERIES).is(201);
    }

    /// Waits until a resource contains all of `parts`.
    async fn receives(&self, path: &str, parts: &[&str]) -> Reply {
        until(path, PATIENCE, async || match self.get(path) {
            reply if parts.iter().all(|part| reply.body.contains(part)) => Ok(reply),
            reply => Err(format!("{reply:?}")),
        })
        .await
    }
}

impl Reply {
    #[track_caller]
    fn is(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", self.body);
        self
    }

    #[track_caller]
    fn has(self, part: &str) -> Self {
        assert!(self.body.contains(part), "{part} is missing in {self:?}");
        self
    }

    /// The contents of all elements called `name` in the `DAV:` namespace.
    fn texts(&self, name: &str) -> Vec<String> {
        let content = |rest: &str| rest.split('<').next().unwrap().to_owned();
        self.body.split(&format!("<D:{name}>")).skip(1).map(content).collect()
    }

    fn token(&self) -> String {
        self.texts("sync-token").remove(0)
    }
}

fn photo() -> String {
    BASE64.encode(&crate::folders::cache::noise(7, 9_000))
}

fn card_with_photo() -> String {
    CARD.replace("END:", &format!("PHOTO;ENCODING=b;TYPE=JPEG:{}\r\nEND:", photo()))
}

/// `collection` may be followed by flags.
fn documents(node: &Node, collection: &str) -> Vec<Json> {
    run(node, &format!("data query {collection}"))["documents"].as_array().unwrap().clone()
}

/// Writes the data of the life-cycle test.
pub fn plant(node: &Node) {
    let account = Account::add(node, "--contacts --calendars");
    account.put(ZOE, &card_with_photo()).is(201);
    account.create_family_calendar();
    account.send("MKCALENDAR", "/dav/calendars/empty/", &[], "").is(201);
    account.set_property("/dav/calendars/", DEFAULT_ALARM).has("200 OK");
}

/// Checks that a client gets the data of [`plant`] at the same URLs. Importing an export encrypts
/// the photo again, which counts as an edit, so the card may differ in case and folding.
pub fn read_planted(node: &Node) -> Result<(), String> {
    let account = Account::try_add(node, "--contacts --calendars").map_err(|it| it.to_string())?;
    let found = [account.get(ZOE), account.get(CHOIR), account.list("/dav/calendars/")];
    attempt(node, &format!("app revoke {}", account.username)).map_err(|it| it.to_string())?;
    let [card, sent] = [&found[0].body, &card_with_photo()].map(|it| it.replace("\r\n ", ""));
    let is_whole = card.eq_ignore_ascii_case(&sent)
        && card.contains(&photo())
        && found[1].body == SERIES
        && found[2].body.contains("TRIGGER:-PT5M")
        && found[2].texts("displayname") == ["Calendars", "Calendar", "empty", "Family"];
    is_whole.then_some(()).ok_or_else(|| format!("{found:?}"))
}
