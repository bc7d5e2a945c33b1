//! One stable sort for all slices whose sorting takes no time worth the name.
//!
//! The standard library makes a sort for every type and every closure: four kilobytes each in the
//! replica that every page loads. This sorts the places of the items, with a single one. It lies
//! here for the reason that [`crate::Gather`] does.

use std::cmp::Ordering;

/// `sort_by` and `sort_by_key` for the pure crates.
pub trait SharedSort<T> {
    /// As [`slice::sort_by`].
    fn shared_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    /// As [`slice::sort_by_key`].
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// The same by their own order.
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        // Most are, and then nothing is allocated.
        if self.is_sorted_by(|one, other| compare(one, other).is_le()) {
            return;
        }
        for (one, other) in swaps(self.len(), &|one, other| compare(&self[one], &self[other])) {
            self.swap(one, other);
        }
    }
}

/// What sorts so many items, which are compared by their places.
#[inline(never)]
fn swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    // For each place, where its item comes from.
    let mut from: Vec<usize> = (0..len).collect();
    from.sort_by(|one, other| compare(*one, *other));
    let mut swaps = Vec::new();
    for start in 0..len {
        // The item that was at the start goes round the cycle, and ends at its own place.
        let mut at = start;
        loop {
            let next = std::mem::replace(&mut from[at], at);
            if next == start || next == at {
                break;
            }
            swaps.push((at, next));
            at = next;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_slice_is_sorted_as_the_standard_library_does() {
        for len in 0..=6 {
            for keys in 0..6_u32.pow(len) {
                let item = |at| (keys / 6_u32.pow(at) % 6, at);
                let mut ours: Vec<_> = (0..len).map(item).collect();
                let mut theirs = ours.clone();
                ours.shared_sort_by_key(|(key, _)| *key);
                theirs.sort_by_key(|(key, _)| *key);
                assert_eq!(ours, theirs);
            }
        }
    }
}
