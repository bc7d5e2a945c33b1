//! A bounded XML tree for request bodies, and helpers that write XML.

use super::failure::{Failure, Result};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use quick_xml::escape::{resolve_xml_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::ResolveResult;
use quick_xml::{NsReader, XmlVersion};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Display;

const DEPTH_MAX: usize = 32;

/// With the next two limits, this bounds the memory of a tree.
const ELEMENTS_MAX: usize = 50_000;
const NAME_BYTES_MAX: usize = 256;
const ATTRIBUTES_MAX: usize = 64;

/// The prefixes that code and responses use, whichever ones the request has.
const PREFIXES: [(&str, &str); 5] = [
    ("D", "DAV:"),
    ("C", "urn:ietf:params:xml:ns:caldav"),
    ("CR", "urn:ietf:params:xml:ns:carddav"),
    ("CS", "http://calendarserver.org/ns/"),
    ("A", "http://apple.com/ns/ical/"),
];

#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Element {
    /// `D:prop` in a namespace of [`PREFIXES`], and otherwise `{namespace}name`.
    pub name: String,
    /// The attributes without a prefix.
    attributes: BTreeMap<String, String>,
    pub text: String,
    pub children: Vec<Element>,
}

impl Element {
    /// An empty element.
    pub fn named(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    /// Parses a document. A DTD is refused, so entities are never defined or fetched.
    pub fn parse(bytes: &[u8]) -> Result<Self> {
        let text = decode(bytes).ok_or_else(|| invalid("the text is not in its encoding"))?;
        let mut reader = NsReader::from_str(&text);
        reader.config_mut().expand_empty_elements = true;
        let (mut current, mut parents, mut count) = (Self::default(), Vec::new(), 0);
        loop {
            match reader.read_resolved_event().map_err(invalid)? {
                (_, Event::Start(_)) if parents.len() == DEPTH_MAX => {
                    return Err(invalid(format!("more than {DEPTH_MAX} levels")));
                }
                (_, Event::Start(_)) if count == ELEMENTS_MAX => {
                    return Err(invalid(format!("more than {ELEMENTS_MAX} elements")));
                }
                (namespace, Event::Start(start)) => {
                    count += 1;
                    parents.push(std::mem::replace(&mut current, Self::open(&namespace, &start)?));
                }
                (_, Event::End(_)) => {
                    let parent = parents.pop().ok_or_else(|| invalid("unexpected end tag"))?;
                    let child = std::mem::replace(&mut current, parent);
                    check_characters(&child.text)?;
                    current.children.push(child);
                }
                (_, Event::Text(text)) => current.text += &text.xml10_content(),
                (_, Event::CData(text)) => current.text += &text.xml10_content(),
                (_, Event::GeneralRef(name)) => {
                    let named = resolve_xml_entity(&name).and_then(|it| it.chars().next());
                    let character = name.resolve_char_ref().map_err(invalid)?.or(named);
                    current.text.push(character.ok_or_else(|| invalid("undefined entity"))?);
                }
                (_, Event::DocType(_)) => return Err(invalid("a DTD is not allowed")),
                (_, Event::Eof) => break,
                _ => {}
            }
        }
        let is_whole =
            parents.is_empty() && current.children.len() == 1 && current.text.trim().is_empty();
        let root = current.children.pop().filter(|_| is_whole);
        root.ok_or_else(|| invalid("expected one complete root element"))
    }

    fn open(namespace: &ResolveResult<'_>, start: &BytesStart<'_>) -> Result<Self> {
        let namespace = match namespace {
            ResolveResult::Bound(namespace) => unescape(namespace.0).map_err(invalid)?,
            ResolveResult::Unbound => "".into(),
            ResolveResult::Unknown(_) => return Err(invalid("undeclared namespace prefix")),
        };
        let name = qualified_name(&namespace, start.local_name().into_inner())?;
        let mut attributes = BTreeMap::new();
        for attribute in start.attributes().take(2 * ATTRIBUTES_MAX) {
            let attribute = attribute.map_err(invalid)?;
            if attribute.key.prefix().is_none() && attribute.key.0 != "xmlns" {
                let value = attribute.normalized_value(XmlVersion::Implicit1_0).map_err(invalid)?;
                check_characters(&value)?;
                attributes.insert(checked_name(attribute.key.0)?.to_owned(), value.into_owned());
            }
        }
        if attributes.len() > ATTRIBUTES_MAX {
            return Err(invalid(format!("more than {ATTRIBUTES_MAX} attributes")));
        }
        Ok(Self { name, attributes, ..Self::default() })
    }

    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Self> {
        self.children.iter().filter(move |child| child.name == name)
    }

    pub fn child<'a>(&'a self, name: &'a str) -> Option<&'a Self> {
        self.all(name).next()
    }

    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(String::as_str)
    }

    /// The number of elements in the tree.
    pub fn size(&self) -> usize {
        1 + self.children.iter().map(Self::size).sum::<usize>()
    }

    /// XML that needs no namespace declarations around it.
    pub fn to_xml(&self) -> String {
        let (namespace, local) = split_name(&self.name);
        let mut xml = format!("<{local} xmlns={}", quoted(namespace));
        for (name, value) in &self.attributes {
            xml += &format!(" {name}={}", quoted(value));
        }
        format!("{xml}>{}</{local}>", self.content())
    }

    /// Its text and then its children, as XML.
    pub fn content(&self) -> String {
        self.children.iter().fold(escape(&self.text), |xml, child| xml + &child.to_xml())
    }
}

/// A document's text, by its byte order mark, its first character or its declaration (XML 1.0,
/// appendix F). The declaration is removed, because it may name another encoding than UTF-8.
pub(crate) fn decode(bytes: &[u8]) -> Option<Cow<'_, str>> {
    let declared = || {
        let head = bytes.strip_prefix(b"<?xml")?.split(|byte| *byte == b'>').next()?;
        let (_, rest) = str::from_utf8(head).ok()?.split_once("encoding")?;
        // A declaration that can be read as ASCII is not in UTF-16, whatever it says.
        Some(Encoding::for_label(rest.split(['"', '\'']).nth(1)?.as_bytes())?.output_encoding())
    };
    let (encoding, start) = Encoding::for_bom(bytes).unwrap_or_else(|| match bytes {
        [0, _, ..] => (UTF_16BE, 0),
        [_, 0, ..] => (UTF_16LE, 0),
        _ => (declared().unwrap_or(UTF_8), 0),
    });
    let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes[start..])?;
    Some(match text.strip_prefix("<?xml").and_then(|it| it.split_once("?>")) {
        Some((_, rest)) => Cow::Owned(rest.to_owned()),
        None => text,
    })
}

/// Whether `bytes` are well-formed XML within the limits of [`Element::parse`], and not UTF-16.
pub(crate) fn is_valid(bytes: &[u8]) -> bool {
    !bytes.contains(&0) && Element::parse(bytes).is_ok()
}

/// The [`Element::name`] for a namespace and a local part.
pub(super) fn qualified_name(namespace: &str, local: &str) -> Result<String> {
    let reserved = ["http://www.w3.org/XML/1998/namespace", "http://www.w3.org/2000/xmlns/"];
    if namespace.len() > NAME_BYTES_MAX || reserved.contains(&namespace) {
        return Err(invalid("unsupported namespace"));
    }
    check_characters(namespace)?;
    let local = checked_name(local)?;
    Ok(match PREFIXES.iter().find(|(_, known)| *known == namespace) {
        Some((prefix, _)) => format!("{prefix}:{local}"),
        None => format!("{{{namespace}}}{local}"),
    })
}

/// The namespace and the local part of an [`Element::name`].
pub(super) fn split_name(name: &str) -> (&str, &str) {
    name.strip_prefix('{').and_then(|rest| rest.rsplit_once('}')).unwrap_or_else(|| {
        let (prefix, local) = name.split_once(':').unwrap_or(("", name));
        (PREFIXES.iter().find(|it| it.0 == prefix).map_or("", |it| it.1), local)
    })
}

/// An element for a [`document`]. `content` is XML.
pub(super) fn tag(name: &str, content: &str) -> String {
    if name.starts_with('{') {
        let (namespace, local) = split_name(name);
        format!("<{local} xmlns={}>{content}</{local}>", quoted(namespace))
    } else if content.is_empty() {
        format!("<{name}/>")
    } else {
        format!("<{name}>{content}</{name}>")
    }
}

pub(super) fn document(status: StatusCode, root: &str, content: String) -> Response {
    let media_type = [("content-type", "application/xml; charset=utf-8")];
    (status, media_type, rooted(root, content)).into_response()
}

/// The text of a document.
pub(super) fn rooted(root: &str, mut content: String) -> String {
    let prefixes = PREFIXES.map(|(prefix, name)| format!(" xmlns:{prefix}=\"{name}\"")).concat();
    let head = format!("<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<{root}{prefixes}>");
    content.insert_str(0, &head);
    content + &format!("</{root}>\n")
}

/// Escapes text, and drops the characters that XML cannot hold. A parser would remove an unescaped
/// carriage return, and so change the bytes of a card.
pub(crate) fn escape(text: &str) -> String {
    let mut xml = String::with_capacity(text.len());
    for character in text.chars().filter(|it| is_allowed(*it)) {
        match character {
            '&' => xml += "&amp;",
            '<' => xml += "&lt;",
            '>' => xml += "&gt;",
            '\r' => xml += "&#13;",
            other => xml.push(other),
        }
    }
    xml
}

fn quoted(value: &str) -> String {
    let value = escape(value).replace('"', "&quot;").replace('\n', "&#10;").replace('\t', "&#9;");
    format!("\"{value}\"")
}

fn is_allowed(character: char) -> bool {
    matches!(character, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..)
}

fn check_characters(text: &str) -> Result<()> {
    text.chars().all(is_allowed).then_some(()).ok_or_else(|| invalid("control character"))
}

/// Responses repeat names, and `quick-xml` does not validate them.
fn checked_name(name: &str) -> Result<&str> {
    let is_valid = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|it: char| it.is_ascii_alphabetic() || it == '_')
        && name.chars().all(|it| it.is_ascii_alphanumeric() || "-._".contains(it));
    is_valid.then_some(name).ok_or_else(|| invalid("unsupported name"))
}

fn invalid(cause: impl Display) -> Failure {
    Failure::bad_request(format!("invalid XML: {cause}"))
}
