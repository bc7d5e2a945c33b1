//! A sorted run of records, which has the same bytes in memory and in the scratch file.

/// A record starts with the lengths of its key and its value, as two bytes each.
const HEADER_BYTES: usize = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Page {
    bytes: Vec<u8>,
    /// Where each record starts.
    offsets: Vec<u32>,
}

impl Page {
    /// The page whose [`Page::bytes`] these were.
    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        let (mut offsets, mut offset) = (Vec::new(), 0);
        while offset < bytes.len() {
            offsets.push(offset as u32);
            let (key, value) = record_at(&bytes, offset);
            offset += HEADER_BYTES + key.len() + value.len();
        }
        Self { bytes, offsets }
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub fn len(&self) -> usize {
        self.offsets.len()
    }

    /// A key and its value.
    pub fn record(&self, at: usize) -> (&[u8], &[u8]) {
        record_at(&self.bytes, self.offsets[at] as usize)
    }

    /// The position of `key`, or else where it belongs.
    pub fn find(&self, key: &[u8]) -> Result<usize, usize> {
        self.offsets.binary_search_by(|offset| record_at(&self.bytes, *offset as usize).0.cmp(key))
    }

    pub fn insert(&mut self, at: usize, key: &[u8], value: &[u8]) {
        let length = |it: &[u8]| u16::try_from(it.len()).expect("paths are limited").to_le_bytes();
        let record = [&length(key)[..], &length(value), key, value].concat();
        let (start, end) = (self.start(at), self.bytes.len());
        self.bytes.reserve_exact(record.len());
        self.bytes.extend_from_slice(&record);
        self.bytes.copy_within(start..end, start + record.len());
        self.bytes[start..][..record.len()].copy_from_slice(&record);
        self.offsets[at..].iter_mut().for_each(|offset| *offset += record.len() as u32);
        self.offsets.insert(at, start as u32);
    }

    pub fn remove(&mut self, at: usize) {
        let removed = self.bytes.drain(self.start(at)..self.start(at + 1)).len() as u32;
        self.offsets.remove(at);
        self.offsets[at..].iter_mut().for_each(|offset| *offset -= removed);
    }

    /// Moves the records from `at` on to a new page. Returns it with the shortest lower bound that
    /// excludes the others.
    pub fn split_off(&mut self, at: usize) -> (Box<[u8]>, Self) {
        let (last, first) = (self.record(at - 1).0, self.record(at).0);
        let shared = last.iter().zip(first).take_while(|(one, other)| one == other).count();
        let bound = first[..=shared].into();
        let upper = Self::from_bytes(self.bytes.split_off(self.start(at)));
        self.offsets.truncate(at);
        (bound, upper)
    }

    fn start(&self, at: usize) -> usize {
        self.offsets.get(at).map_or(self.bytes.len(), |offset| *offset as usize)
    }
}

fn record_at(bytes: &[u8], offset: usize) -> (&[u8], &[u8]) {
    let key_start = offset + HEADER_BYTES;
    let key_end = key_start + bytes[offset] as usize + 256 * bytes[offset + 1] as usize;
    let end = key_end + bytes[offset + 2] as usize + 256 * bytes[offset + 3] as usize;
    (&bytes[key_start..key_end], &bytes[key_end..end])
}
