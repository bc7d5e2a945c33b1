//! Which changed line became which: the items of a list all begin alike, so their first words do
//! not tell.

use super::words;

/// Most pairs of lines that are weighed. Where there are more, none is found.
const WEIGHED_MAX: usize = 4_096;

/// Most bytes of all lines together, for the time grows with the square of their words.
const BYTES_MAX: usize = 8 << 10;

/// The places, in `old` and in `new`, of lines that are alike: those that share most, in one order.
pub(super) fn pairs(old: &[&str], new: &[&str]) -> Vec<(usize, usize)> {
    let bytes: usize = old.iter().chain(new).map(|line| line.len()).sum();
    if old.len().saturating_mul(new.len()) > WEIGHED_MAX || bytes > BYTES_MAX {
        return Vec::new();
    }
    // How much the lines from two places on share at best, as for a longest common subsequence.
    let width = new.len() + 1;
    let mut best = vec![0; (old.len() + 1) * width];
    for x in (0..old.len()).rev() {
        for y in (0..new.len()).rev() {
            let at = x * width + y;
            let paired = best[at + width + 1] + shared(old[x], new[y]);
            best[at] = paired.max(best[at + 1]).max(best[at + width]);
        }
    }
    let (mut x, mut y, mut pairs) = (0, 0, Vec::new());
    while x < old.len() && y < new.len() {
        let at = x * width + y;
        let (skips_old, skips_new) = (best[at] == best[at + width], best[at] == best[at + 1]);
        if !skips_old && !skips_new {
            pairs.push((x, y));
        }
        x += usize::from(skips_old || !skips_new);
        y += usize::from(!skips_old);
    }
    pairs
}

/// The bytes of the words that two lines share; none unless that is most of the shorter one.
fn shared(one: &str, other: &str) -> usize {
    let (one, other) = (words(one), words(other));
    let ((one_kept, one_all), (other_kept, other_all)) = (kept(&one, &other), kept(&other, &one));
    let shared = one_kept.min(other_kept);
    if 2 * shared > one_all.min(other_all) { shared } else { 0 }
}

/// The bytes of the words that `others` have too, and of all. Spaces do not count.
fn kept(words: &[&str], others: &[&str]) -> (usize, usize) {
    words.iter().fold((0, 0), |(kept, all), word| {
        let bytes = word.trim().len();
        (kept + if others.contains(word) { bytes } else { 0 }, all + bytes)
    })
}
