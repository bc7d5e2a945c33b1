//! The URL layout.

use crate::Session;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use rhizome_node::Identity;

pub(super) use rhizome_import::served::{DEFAULT, is_segment};

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Kind {
    Contacts,
    Events,
}

/// Where a resource is. Both parts are percent-decoded.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Location {
    pub collection: String,
    pub name: String,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Target {
    /// `/`, on the HTTPS listener.
    Top,
    Root,
    Principal,
    Home(Kind),
    Collection(Kind, String),
    Object(Kind, Location),
}

/// The suffix of a space's home collections. Clients tell collections apart only by URL.
#[derive(Default)]
pub(super) struct Realm(String);

impl Realm {
    pub fn of(replica: &Identity) -> Self {
        let suffix = || format!("-{}", &super::digest(replica.id().to_string())[..8]);
        Self(replica.home.is_space().then(suffix).unwrap_or_default())
    }
}

impl Kind {
    pub fn pick<T>(self, contacts: T, events: T) -> T {
        if self == Self::Contacts { contacts } else { events }
    }

    /// The collection of its documents.
    pub fn documents(self) -> &'static str {
        self.pick("contacts", "events")
    }

    pub fn media_type(self) -> &'static str {
        self.pick("text/vcard; charset=utf-8", "text/calendar; charset=utf-8")
    }

    pub fn is_granted(self, session: &Session, is_write: bool) -> bool {
        session.allows(self.documents(), is_write)
            && (self == Self::Contacts || session.allows(super::calendar::CALENDARS, is_write))
    }
}

impl Location {
    pub fn new(collection: &str, name: &str) -> Self {
        Self { collection: collection.to_owned(), name: name.to_owned() }
    }

    pub fn href(&self, kind: Kind, realm: &Realm) -> String {
        let parent = Target::Collection(kind, self.collection.clone()).href(realm);
        format!("{parent}{}", utf8_percent_encode(&self.name, ENCODED))
    }
}

impl Target {
    /// Reads an absolute path or URL.
    pub fn parse(href: &str, realm: &Realm) -> Option<Self> {
        let path = match href.split_once("://").filter(|_| !href.starts_with('/')) {
            Some((_, rest)) => &rest[rest.find('/')?..],
            None => href,
        };
        let decode = |it| percent_decode_str(it).decode_utf8().ok().filter(|it| is_segment(it));
        let segments: Vec<_> =
            path.split('/').filter(|it| !it.is_empty()).map(decode).collect::<Option<_>>()?;
        let segments = Vec::from_iter(segments.iter().map(|it| &**it));
        let (kind, rest) = match segments.as_slice() {
            [] if path == "/" => return Some(Self::Top),
            ["dav"] => return Some(Self::Root),
            ["dav", "principal"] => return Some(Self::Principal),
            ["dav", home, rest @ ..] => match home.strip_suffix(realm.0.as_str())? {
                "contacts" => (Kind::Contacts, rest),
                "calendars" => (Kind::Events, rest),
                _ => return None,
            },
            _ => return None,
        };
        match rest {
            [] => Some(Self::Home(kind)),
            [id] => Some(Self::Collection(kind, (*id).to_owned())),
            [id, name] => Some(Self::Object(kind, Location::new(id, name))),
            _ => None,
        }
    }

    pub fn kind(&self) -> Option<Kind> {
        match self {
            Self::Top | Self::Root | Self::Principal => None,
            Self::Home(kind) | Self::Collection(kind, _) | Self::Object(kind, _) => Some(*kind),
        }
    }

    /// Its path, which needs no escaping in XML.
    pub fn href(&self, realm: &Realm) -> String {
        match self {
            Self::Top => "/".to_owned(),
            Self::Root => "/dav/".to_owned(),
            Self::Principal => "/dav/principal/".to_owned(),
            Self::Home(kind) => format!("/dav/{}{}/", kind.pick("contacts", "calendars"), realm.0),
            Self::Collection(kind, id) => {
                format!("{}{}/", Self::Home(*kind).href(realm), utf8_percent_encode(id, ENCODED))
            }
            Self::Object(kind, location) => location.href(*kind, realm),
        }
    }
}
