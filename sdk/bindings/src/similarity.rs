//! An order of strings of bytes in which each has much in common with what stands just before it.
//!
//! What strings have in common is counted in shingles (stretches of six bytes). The next string
//! is the one of which most stands in the window that gzip looks back on, among those that share
//! something with the last. Equal input gives an equal order.

use std::collections::VecDeque;

/// Bytes of a shingle.
const SHINGLE: usize = 6;

/// Shingles are told apart by this many bits of a hash. The few that collide are a little noise.
const HASH_BITS: u32 = 24;

/// A shingle that more strings have says nothing of any, and would take most of the time.
const HOLDERS_MAX: usize = 600;

/// Bytes that gzip looks back on, less those of the string that is to refer to them.
const WINDOW: usize = 28_000;

/// Shingles that every string is taken to have besides, so that a long one wins over a short one.
const HANDICAP: usize = 50;

/// The places of all strings, each once.
pub fn chain(strings: &[&[u8]]) -> Vec<usize> {
    // Where nothing is similar, those that begin alike follow each other.
    let mut firsts: Vec<usize> = (0..strings.len()).collect();
    firsts.sort_by_key(|at| strings[*at]);
    let (mut window, mut order) = (Window::before(strings), Vec::new());
    for first in firsts {
        let mut next = Some(first).filter(|first| !window.is_placed[*first]);
        while let Some(last) = next {
            order.push(last);
            window.place(last);
            next = window.best_after(last);
        }
    }
    order
}

#[derive(Default)]
struct Shingle {
    /// The strings that have it, and are not placed yet.
    holders: Vec<usize>,
    /// How many strings in the window have it.
    in_window: usize,
}

/// The strings that were placed last, and what the others have in common with them.
struct Window<'a> {
    strings: &'a [&'a [u8]],
    shingles: Vec<Shingle>,
    /// For each string, where its shingles are among all.
    shingles_of: Vec<Vec<usize>>,
    is_placed: Vec<bool>,
    /// For each string that is left, how many of its shingles are in the window.
    shared: Vec<usize>,
    within: VecDeque<usize>,
    bytes: usize,
}

impl<'a> Window<'a> {
    fn before(strings: &'a [&'a [u8]]) -> Window<'a> {
        let (mut shingles, mut shingles_of) = (Vec::<Shingle>::new(), Vec::new());
        let mut by_hash: Vec<Option<u32>> = vec![None; 1 << HASH_BITS];
        for (at, string) in strings.iter().enumerate() {
            let mut own = Vec::new();
            for hash in hashes(string) {
                let index = *by_hash[hash].get_or_insert_with(|| {
                    shingles.push(Shingle::default());
                    shingles.len() as u32 - 1
                }) as usize;
                if shingles[index].holders.last() != Some(&at) {
                    shingles[index].holders.push(at);
                    own.push(index);
                }
            }
            shingles_of.push(own);
        }
        let common = shingles.iter_mut().filter(|shingle| shingle.holders.len() > HOLDERS_MAX);
        common.for_each(|shingle| shingle.holders.clear());
        let (is_placed, shared) = (vec![false; strings.len()], vec![0; strings.len()]);
        let within = VecDeque::new();
        Window { strings, shingles, shingles_of, is_placed, shared, within, bytes: 0 }
    }

    fn place(&mut self, string: usize) {
        self.is_placed[string] = true;
        for index in &self.shingles_of[string] {
            let shingle = &mut self.shingles[*index];
            shingle.holders.retain(|holder| *holder != string);
            shingle.in_window += 1;
            if shingle.in_window == 1 {
                shingle.holders.iter().for_each(|holder| self.shared[*holder] += 1);
            }
        }
        while self.bytes + self.strings[string].len() > WINDOW
            && let Some(oldest) = self.within.pop_front()
        {
            self.forget(oldest);
        }
        self.bytes += self.strings[string].len();
        self.within.push_back(string);
    }

    fn forget(&mut self, string: usize) {
        self.bytes -= self.strings[string].len();
        for index in &self.shingles_of[string] {
            let shingle = &mut self.shingles[*index];
            shingle.in_window -= 1;
            if shingle.in_window == 0 {
                shingle.holders.iter().for_each(|holder| self.shared[*holder] -= 1);
            }
        }
    }

    fn best_after(&self, last: usize) -> Option<usize> {
        let shingles = self.shingles_of[last].iter().map(|index| &self.shingles[*index]);
        shingles.flat_map(|shingle| &shingle.holders).copied().max_by_key(|other| {
            10_000 * self.shared[*other] / (self.shingles_of[*other].len() + HANDICAP)
        })
    }
}

/// The hash of each shingle (Fibonacci hashing).
fn hashes(string: &[u8]) -> impl Iterator<Item = usize> {
    let shingles = string.iter().scan(0, |last: &mut u64, byte| {
        *last = (*last << 8 | u64::from(*byte)) & ((1 << (8 * SHINGLE)) - 1);
        Some(*last)
    });
    let hash = |shingle: u64| shingle.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - HASH_BITS);
    shingles.skip(SHINGLE - 1).map(move |shingle| hash(shingle) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_strings_become_neighbours_and_none_is_lost() {
        let strings = ["a:red apples", "b:0123456789", "c:red apples", "d:0123456789", ""];
        assert_eq!(chain(&strings.map(str::as_bytes)), [4, 0, 2, 1, 3]);
    }
}
