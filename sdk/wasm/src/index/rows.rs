//! Rows that do not change, in the order of their keys and in one piece of memory.
//!
//! Reading them takes as long as looking at each once. A map with a key and a value of its own for
//! each took four times as long and twice the memory.

use std::ops::{Bound, Range};

/// Bytes that a length takes.
const LENGTH: usize = 4;

/// Adds a part: its length, then its bytes.
pub fn put_part(bytes: &mut Vec<u8>, part: &[u8]) {
    let length = u32::try_from(part.len()).expect("a row is far smaller than 4 GiB");
    bytes.extend_from_slice(&length.to_le_bytes());
    bytes.extend_from_slice(part);
}

/// Takes the first part off `bytes`, if it is whole.
pub fn take_part<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, rest) = bytes.split_first_chunk::<LENGTH>()?;
    let (part, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    *bytes = rest;
    Some(part)
}

/// Keys with their values.
#[derive(Debug, Default)]
pub struct Rows {
    /// Two parts for each.
    bytes: Vec<u8>,
    /// Where each begins.
    starts: Vec<usize>,
}

impl Rows {
    /// Reads what [`Rows::bytes`] gave; `None` if it is something else.
    pub fn read(bytes: Vec<u8>) -> Option<Self> {
        let (mut starts, mut rest, mut last) = (Vec::new(), bytes.as_slice(), None);
        while !rest.is_empty() {
            starts.push(bytes.len() - rest.len());
            last = Some(take_part(&mut rest).filter(|key| Some(*key) > last)?);
            take_part(&mut rest)?;
        }
        Some(Self { bytes, starts })
    }

    /// All of them, as they are saved.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The mean size of a row.
    pub fn mean_bytes(&self) -> usize {
        self.bytes.len() / self.starts.len().max(1)
    }

    /// How many bytes one takes.
    pub fn bytes_of(key: &[u8], value: &[u8]) -> usize {
        2 * LENGTH + key.len() + value.len()
    }

    /// Adds one behind the others.
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        self.starts.push(self.bytes.len());
        put_part(&mut self.bytes, key);
        put_part(&mut self.bytes, value);
    }

    /// Gives back the memory that was held for more.
    pub fn shrink_to_fit(&mut self) {
        self.bytes.shrink_to_fit();
        self.starts.shrink_to_fit();
    }

    /// The value of a key.
    pub fn get(&self, key: &[u8]) -> Option<&[u8]> {
        let at = self.starts.binary_search_by(|start| self.at(*start).0.cmp(key)).ok()?;
        Some(self.at(self.starts[at]).1)
    }

    /// Those between two bounds.
    pub fn range(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
    ) -> impl DoubleEndedIterator<Item = (&[u8], &[u8])> {
        self.starts[self.places(from, to)].iter().map(|start| self.at(*start))
    }

    fn places(&self, from: Bound<&[u8]>, to: Bound<&[u8]>) -> Range<usize> {
        let before = |is_before: &dyn Fn(&[u8]) -> bool| {
            self.starts.partition_point(|start| is_before(self.at(*start).0))
        };
        let begin = match from {
            Bound::Unbounded => 0,
            Bound::Included(from) => before(&|key| key < from),
            Bound::Excluded(from) => before(&|key| key <= from),
        };
        let end = match to {
            Bound::Unbounded => self.starts.len(),
            Bound::Included(to) => before(&|key| key <= to),
            Bound::Excluded(to) => before(&|key| key < to),
        };
        begin..end.max(begin)
    }

    fn at(&self, start: usize) -> (&[u8], &[u8]) {
        let mut rest = &self.bytes[start..];
        take_part(&mut rest).zip(take_part(&mut rest)).expect("rows were read whole")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_not_whole_or_out_of_order_is_no_rows() {
        let bytes = |rows: [(&[u8], &[u8]); 2]| {
            let mut all = Rows::default();
            rows.iter().for_each(|(key, value)| all.push(key, value));
            all.bytes
        };
        let whole = bytes([(&[1], &[2; 9]), (&[2], &[])]);
        let reads = |end: &usize| Rows::read(whole[..*end].to_vec()).is_some();
        assert_eq!((0..=whole.len()).filter(reads).collect::<Vec<_>>(), [0, 18, 27]);
        assert!(Rows::read(bytes([(&[2], &[]), (&[1], &[])])).is_none());
        assert!(Rows::read(bytes([(&[1], &[]), (&[1], &[])])).is_none());
    }
}
