//! Keys as sled can walk them backwards: never four highest bytes in a row.
//!
//! To find the node before another, sled 0.34 looks for a key just below that other node's first:
//! its last byte less one, and four bytes 255 behind. If keys lie between the two, it goes in
//! circles and panics. Numbers that fall are written with many such bytes. So three in a row are
//! followed by a zero here, always: the order of keys stays what it is.

use std::borrow::Cow;

/// So many highest bytes in a row are followed by a zero.
const RUN: [u8; 3] = [0xff; 3];

/// A key as it is stored. Most are the same.
pub(super) fn stored(key: &[u8]) -> Cow<'_, [u8]> {
    rewritten(key, true)
}

/// A key as it was before it was stored.
pub(super) fn plain(stored: &[u8]) -> Cow<'_, [u8]> {
    rewritten(stored, false)
}

/// Copies a key, and puts a zero behind each run, or leaves out the one that is there.
fn rewritten(key: &[u8], puts_zero: bool) -> Cow<'_, [u8]> {
    let run = |key: &[u8]| key.windows(RUN.len()).position(|bytes| bytes == RUN);
    let Some(mut at) = run(key) else { return Cow::Borrowed(key) };
    let (mut rest, mut out) = (key, Vec::with_capacity(key.len() + key.len() / RUN.len()));
    loop {
        let (copied, left) = rest.split_at(at + RUN.len());
        out.extend_from_slice(copied);
        rest = if puts_zero { left } else { left.get(1..).unwrap_or_default() };
        out.extend(puts_zero.then_some(0));
        match run(rest) {
            Some(next) => at = next,
            None => break,
        }
    }
    out.extend_from_slice(rest);
    Cow::Owned(out)
}

#[cfg(test)]
mod tests {
    use super::{plain, stored};
    use crate::segments::tests::Random;

    #[test]
    fn keys_come_back_in_their_order_and_have_no_long_run() {
        let mut random = Random(7);
        let mut keys: Vec<Vec<u8>> = (0..4_000)
            .map(|_| {
                let length = random.below(12);
                let byte = |byte: u8| [0, 1, 0xfe, 0xff, 0xff, 0xff][usize::from(byte % 6)];
                random.bytes(length).into_iter().map(byte).collect()
            })
            .collect();
        keys.sort();
        keys.dedup();
        let all: Vec<Vec<u8>> = keys.iter().map(|key| stored(key).into_owned()).collect();
        assert!(all.is_sorted());
        for (key, stored) in keys.iter().zip(&all) {
            assert_eq!(*plain(stored), **key);
            assert!(!stored.windows(4).any(|bytes| bytes == [0xff; 4]), "{stored:?}");
        }
    }
}
