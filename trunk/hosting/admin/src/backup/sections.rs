//! Verifies the blocks of a segment or pack while it is copied.

use rhizome_block::car::{CarError, SECTION_OVERHEAD_MAX, read_header, read_section};
use std::io::{self, Write};

/// Passes on what it is given, and notes whether that has a corrupt block. An unfinished write at
/// the end is not corruption: it stops early, or continues with preallocated zeros.
pub(super) struct SectionCheck<'a> {
    target: &'a mut dyn Write,
    state: State,
    /// The start of a section that is not complete yet.
    pending: Vec<u8>,
}

#[derive(Clone, Copy, Eq, PartialEq)]
enum State {
    /// The file has another format.
    Ignored,
    Header,
    Sections,
    /// After an invalid section, only zeros may follow.
    Zeros,
    Corrupt,
}

impl<'a> SectionCheck<'a> {
    /// For the file with this path in the host's folder.
    pub(super) fn new(name: &str, target: &'a mut dyn Write) -> Self {
        let extension = name.split_once("/store/segments/").and_then(|it| it.1.rsplit_once('.'));
        let has_sections = matches!(extension, Some((_, "car" | "pack")));
        let state = if has_sections { State::Header } else { State::Ignored };
        Self { target, state, pending: Vec::new() }
    }

    pub(super) fn is_corrupt(&self) -> bool {
        self.state == State::Corrupt
    }

    /// Consumes the complete sections of `pending`.
    fn advance(&mut self) {
        let mut at = 0;
        let zeros_from = loop {
            let end = match self.state {
                State::Header => read_header(&self.pending).map(|(_, end)| Some(end)),
                _ => match read_section(&self.pending, at) {
                    Ok(Some(it)) if it.verify(&self.pending).is_err() => break it.range().end - 1,
                    read => read.map(|section| section.map(|it| it.range().end)),
                },
            };
            match end {
                Ok(Some(end)) => (at, self.state) = (end, State::Sections),
                Ok(None) | Err(CarError::Truncated { .. }) => {
                    return drop(self.pending.drain(..at));
                }
                Err(_) => break at + SECTION_OVERHEAD_MAX,
            }
        };
        self.state = after(std::mem::take(&mut self.pending).get(zeros_from..).unwrap_or_default());
    }
}

/// The state after these bytes have followed an invalid section.
fn after(bytes: &[u8]) -> State {
    if bytes.iter().all(|byte| *byte == 0) { State::Zeros } else { State::Corrupt }
}

impl Write for SectionCheck<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.state {
            State::Header | State::Sections => {
                self.pending.extend_from_slice(bytes);
                self.advance();
            }
            State::Zeros => self.state = after(bytes),
            State::Ignored | State::Corrupt => {}
        }
        self.target.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.target.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::{Block, car};

    fn pack() -> Vec<u8> {
        let mut bytes = car::header(&[]);
        for block in [1, 2, 3].map(|byte| Block::raw(vec![byte; 200])) {
            car::write_section(&mut bytes, &block.cid, &block.bytes);
        }
        bytes
    }

    fn is_corrupt(bytes: &[u8], step: usize) -> bool {
        let mut copy = Vec::new();
        let mut check = SectionCheck::new("identities/a/store/segments/1.pack", &mut copy);
        bytes.chunks(step).for_each(|chunk| check.write_all(chunk).unwrap());
        let is_corrupt = check.is_corrupt();
        assert_eq!(copy, bytes);
        is_corrupt
    }

    #[test]
    fn an_unfinished_write_is_not_corruption() {
        let pack = pack();
        for (end, step) in (0..=pack.len()).flat_map(|end| [(end, 7), (end, 4096)]) {
            assert!(!is_corrupt(&pack[..end], step), "cut at {end}");
            assert!(!is_corrupt(&[&pack[..end], &[0; 300]].concat(), step), "zeros from {end}");
        }
    }

    #[test]
    fn a_changed_byte_of_any_block_is_corruption() {
        let pack = pack();
        for (block, step) in (0..3).flat_map(|block| [(block, 7), (block, 4096)]) {
            let mut changed = pack.clone();
            changed[pack.len() - 1 - block * car::section_bytes(200)] ^= 0x40;
            assert!(is_corrupt(&changed, step), "block {block}");
        }
    }
}
