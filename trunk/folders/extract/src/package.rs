//! A zip archive of XML parts, read within limits.

use crate::ExtractError;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use std::io::{BufReader, Cursor, Read};
use std::ops::ControlFlow;
use zip::ZipArchive;

/// The XML that is inflated from one file. Real documents have up to 100 bytes of it per character.
const INFLATED_BYTES_MAX: u64 = 128 << 20;

/// One tag or text, which the parser holds in memory.
const TOKEN_BYTES_MAX: u64 = 8 << 20;

/// The names of the open elements, which the parser holds too.
const OPEN_BYTES_MAX: usize = 1 << 16;

/// What opening a part costs of the inflated bytes. It bounds repeated references to an empty one.
const PART_COST_BYTES: u64 = 4096;

/// A piece of XML. Names have no prefix, and an empty element is opened and closed.
#[derive(Clone, Copy)]
pub(crate) enum Node<'a> {
    Open(&'a str, &'a BytesStart<'a>),
    Close(&'a str),
    Text(&'a str),
}

pub(crate) struct Package<'a> {
    archive: ZipArchive<Cursor<&'a [u8]>>,
    bytes_left: u64,
}

impl<'a> Package<'a> {
    pub(crate) fn open(file: &'a [u8]) -> Result<Self, ExtractError> {
        Ok(Self { archive: ZipArchive::new(Cursor::new(file))?, bytes_left: INFLATED_BYTES_MAX })
    }

    pub(crate) fn has(&self, part: &str) -> bool {
        self.archive.index_for_name(part).is_some()
    }

    /// Visits the nodes of a part until `visit` breaks.
    pub(crate) fn walk(
        &mut self,
        part: &str,
        visit: &mut dyn FnMut(Node<'_>) -> ControlFlow<()>,
    ) -> Result<(), ExtractError> {
        self.bytes_left = self.bytes_left.saturating_sub(PART_COST_BYTES);
        let mut reader = Reader::from_reader(BufReader::new(self.archive.by_name(part)?).take(0));
        reader.config_mut().expand_empty_elements = true;
        let (mut buffer, mut open_bytes, mut has_root) = (Vec::new(), 0, false);
        loop {
            let limit = self.bytes_left.min(TOKEN_BYTES_MAX);
            reader.get_mut().set_limit(limit);
            buffer.clear();
            let event = reader.read_event_into(&mut buffer);
            let unused = reader.get_ref().limit();
            self.bytes_left -= limit - unused;
            if unused == 0 || open_bytes > OPEN_BYTES_MAX {
                return Err(ExtractError::TooLarge);
            }
            let flow = match event? {
                Event::Start(start) => {
                    open_bytes += start.name().into_inner().len() + 1;
                    has_root = true;
                    visit(Node::Open(start.local_name().into_inner(), &start))
                }
                Event::End(end) => {
                    open_bytes = open_bytes.saturating_sub(end.name().into_inner().len() + 1);
                    visit(Node::Close(end.local_name().into_inner()))
                }
                Event::Text(text) if open_bytes > 0 => visit(Node::Text(&text)),
                Event::CData(text) => visit(Node::Text(&text)),
                Event::GeneralRef(name) => match name.resolve_char_ref().ok().flatten() {
                    Some(character) => visit(Node::Text(character.encode_utf8(&mut [0; 4]))),
                    None => visit(Node::Text(resolve_xml_entity(&name).unwrap_or(" "))),
                },
                Event::Eof if has_root && open_bytes == 0 => return Ok(()),
                Event::Eof => return Err(ExtractError::Incomplete),
                _ => ControlFlow::Continue(()),
            };
            if flow.is_break() {
                return Ok(());
            }
        }
    }
}

/// The value of the first attribute whose full name `is_wanted` accepts.
pub(crate) fn attribute(element: &BytesStart<'_>, is_wanted: fn(&str) -> bool) -> Option<String> {
    let mut all = element.attributes();
    let found = all.with_checks(false).map_while(Result::ok).find(|it| is_wanted(it.key.0))?;
    Some(found.normalized_value(XmlVersion::Implicit1_0).ok()?.into_owned())
}
