//! The boxes of the ISO base media file format (ISO/IEC 14496-12), which QuickTime shares.

use crate::LocationError::{self, Damaged};
use crate::patches::Edits;
use std::ops::Range;

/// Reads big-endian numbers from the front of a slice.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

impl<'a> Fields<'a> {
    pub(crate) fn take(&mut self, bytes: usize) -> Result<&'a [u8], LocationError> {
        self.0.split_off(..bytes).ok_or(Damaged)
    }

    pub(crate) fn number(&mut self, bytes: usize) -> Result<u64, LocationError> {
        Ok(self.take(bytes)?.iter().fold(0, |number, byte| (number << 8) | u64::from(*byte)))
    }

    /// The version of a box, which is followed by flags.
    pub(crate) fn version(&mut self) -> Result<u64, LocationError> {
        Ok(self.number(4)? >> 24)
    }
}

/// The type of a box, and its position in the file.
#[derive(Clone, Debug)]
pub(crate) struct Header {
    pub(crate) kind: [u8; 4],
    pub(crate) start: u64,
    pub(crate) body: Range<u64>,
}

impl Header {
    /// Parses `bytes`, which are at `start`. A box without a size extends to `end`.
    pub(crate) fn parse(bytes: &[u8], start: u64, end: u64) -> Result<Self, LocationError> {
        let mut fields = Fields(bytes);
        let (size, kind) = (fields.number(4)?, (fields.number(4)? as u32).to_be_bytes());
        let (size, header) = match size {
            0 => (end - start, 8),
            1 => (fields.number(8)?, 16),
            size => (size, 8),
        };
        let end = start.checked_add(size).filter(|_| size >= header).ok_or(Damaged)?;
        Ok(Self { kind, start, body: start + header..end })
    }

    pub(crate) fn is_any(&self, kinds: &[&[u8; 4]]) -> bool {
        kinds.contains(&&self.kind)
    }

    /// Turns the box into empty padding.
    pub(crate) fn blank(&self, edits: &mut Edits) {
        edits.write(self.start + 4..self.start + 8, b"free".to_vec());
        edits.blank(self.body.clone());
    }
}

/// A box in memory.
#[derive(Clone, Debug)]
pub(crate) struct Node<'a> {
    pub(crate) header: Header,
    pub(crate) body: &'a [u8],
}

impl<'a> Node<'a> {
    /// The boxes that follow the first `skipped` bytes of the body.
    pub(crate) fn children(&self, skipped: usize) -> Result<Vec<Self>, LocationError> {
        let (mut rest, end) = (self.body.get(skipped..).ok_or(Damaged)?, self.header.body.end);
        let mut children = Vec::new();
        // QuickTime may end a list with four zeros.
        while rest.len() >= 8 {
            let header = Header::parse(rest, end - rest.len() as u64, end)?;
            let size = usize::try_from(header.body.end - header.start).map_err(|_| Damaged)?;
            let whole: &'a [u8] = rest.split_off(..size).ok_or(Damaged)?;
            let body = &whole[(header.body.start - header.start) as usize..];
            children.push(Self { header, body });
        }
        Ok(children)
    }

    /// The first child of this type.
    pub(crate) fn child(&self, kind: &[u8; 4]) -> Result<Self, LocationError> {
        self.children(0)?.into_iter().find(|it| it.header.kind == *kind).ok_or(Damaged)
    }

    /// The fields of the first child of this type, after its version and flags.
    pub(crate) fn fields(&self, kind: &[u8; 4]) -> Result<Fields<'a>, LocationError> {
        Ok(Fields(self.child(kind)?.body.get(4..).ok_or(Damaged)?))
    }

    /// Blanks the children of other types.
    pub(crate) fn keep(&self, kinds: &[&[u8; 4]], edits: &mut Edits) -> Result<(), LocationError> {
        let others = self.children(0)?.into_iter().filter(|it| !it.header.is_any(kinds));
        others.for_each(|child| child.header.blank(edits));
        Ok(())
    }
}
