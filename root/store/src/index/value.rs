//! What a page holds for a row: its value, or where that lies in the value log.
//!
//! The bytes are drawn in `docs/format/index-root.md`; the files are `value_log`'s.

use rhizome_log::IndexError;

/// Size limit of a value that stays in its page. Field index entries do. Documents, events and
/// history rows do not, because sled's file is about three times the size of its pages.
pub(super) const INLINE_BYTES_MAX: usize = 64;

const INLINE: u8 = 0;
/// Version 6 only: a pointer without a share, to a record of one row.
const ROW_POINTER: u8 = 1;
const POINTER: u8 = 2;

/// Where a record lies in the value log.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Pointer {
    /// The number of its file.
    pub file: u64,
    /// Its first byte there.
    pub offset: u64,
    /// Its length, with key and checksum.
    pub bytes: u64,
    /// The part of `bytes` that becomes garbage when this row is replaced.
    pub share: u64,
}

/// The file number and offset of a record.
pub(super) type Position = (u64, u64);

impl Pointer {
    /// Identifies the record, which several rows may point to.
    pub(super) const fn position(self) -> Position {
        (self.file, self.offset)
    }
}

/// A value as its page has it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Value<'a> {
    /// The value itself.
    Inline(&'a [u8]),
    /// Where it is.
    Pointer(Pointer),
}

impl<'a> Value<'a> {
    /// Reads the bytes of a page's row.
    #[inline]
    pub(super) fn read(bytes: &'a [u8]) -> Result<Self, IndexError> {
        let value = match bytes.split_first() {
            Some((&INLINE, value)) => Some(Self::Inline(value)),
            Some((&tag @ (ROW_POINTER | POINTER), numbers)) => {
                read_pointer(tag, numbers).map(Self::Pointer)
            }
            _ => None,
        };
        value.ok_or_else(|| IndexError { what: "a row value is malformed".to_owned() })
    }

    /// The bytes for a page's row.
    pub(super) fn to_bytes(self) -> Vec<u8> {
        match self {
            Self::Inline(value) => [&[INLINE], value].concat(),
            Self::Pointer(Pointer { file, offset, bytes, share }) => {
                let mut out = Vec::with_capacity(16);
                out.push(POINTER);
                for number in [file, offset, bytes, share] {
                    leb128::write::unsigned(&mut out, number).expect("memory takes bytes");
                }
                out
            }
        }
    }
}

fn read_pointer(tag: u8, mut numbers: &[u8]) -> Option<Pointer> {
    let mut next = || leb128::read::unsigned(&mut numbers).ok();
    let (file, offset, bytes) = (next()?, next()?, next()?);
    let share = if tag == POINTER { next()? } else { bytes };
    numbers.is_empty().then_some(Pointer { file, offset, bytes, share })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_as_they_are_drawn_and_anything_else_is_an_error() {
        let pointer = Value::Pointer(Pointer { file: 2, offset: 300, bytes: 7, share: 3 });
        for (value, bytes) in
            [(Value::Inline(b"a"), &b"\0a"[..]), (pointer, b"\x02\x02\xac\x02\x07\x03")]
        {
            assert_eq!((&value.to_bytes()[..], Value::read(bytes).unwrap()), (bytes, value));
        }
        for bytes in [&b""[..], b"\x02", b"\x01\x02\xac\x02", b"\x01\x02\x03\x07\x00"] {
            assert!(Value::read(bytes).is_err(), "{bytes:?}");
        }
    }
}
