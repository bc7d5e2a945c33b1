//! An order of strings of bytes in which each is followed by the most similar one that is left.
//!
//! Similar are those that share many shingles (stretches of eight bytes), of which a fixed quarter
//! is looked at. Equal input gives an equal order.

use std::collections::HashMap;

/// A shingle that more strings have says nothing of any, and would take most of the time.
const HOLDERS_MAX: usize = 200;

/// The places of all strings, each once.
pub fn chain(strings: &[&[u8]]) -> Vec<usize> {
    let shingles: Vec<Vec<u64>> = strings.iter().copied().map(shingles_of).collect();
    let mut holders: HashMap<u64, Vec<usize>> = HashMap::new();
    for (at, shingles) in shingles.iter().enumerate() {
        shingles.iter().for_each(|shingle| holders.entry(*shingle).or_default().push(at));
    }
    holders.retain(|_, holders| holders.len() <= HOLDERS_MAX);
    // Where nothing is similar, those that begin alike follow each other.
    let mut firsts: Vec<usize> = (0..strings.len()).collect();
    firsts.sort_by_key(|at| strings[*at]);
    let (mut order, mut is_placed) = (Vec::new(), vec![false; strings.len()]);
    for first in firsts {
        let mut next = Some(first).filter(|first| !is_placed[*first]);
        while let Some(last) = next {
            is_placed[last] = true;
            order.push(last);
            let others = shingles[last].iter().filter_map(|shingle| holders.get(shingle));
            let mut shared: HashMap<usize, usize> = HashMap::new();
            for other in others.flatten().filter(|other| !is_placed[**other]) {
                *shared.entry(*other).or_default() += 1;
            }
            let per_mille = |(other, shared): (usize, usize)| {
                (2_000 * shared / (shingles[last].len() + shingles[other].len()), other)
            };
            next = shared.into_iter().map(per_mille).max().map(|(_, other)| other);
        }
    }
    order
}

fn shingles_of(string: &[u8]) -> Vec<u64> {
    let is_sampled = |shingle: &u64| shingle.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 62 == 0;
    let all = string.array_windows().copied().map(u64::from_le_bytes);
    let mut sampled: Vec<u64> = all.filter(is_sampled).collect();
    sampled.sort_unstable();
    sampled.dedup();
    sampled
}
