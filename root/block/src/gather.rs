//! Collecting into a `BTreeMap` or `BTreeSet` by inserting.
//!
//! `collect` and `from` sort the items first, and so bring a sort of their own for every type of
//! item: five kilobytes each in the replica that every page loads. It lies in this crate because
//! all that are compiled for pages have it.

/// `collect` for the B-trees of the pure crates.
pub trait Gather: IntoIterator + Sized {
    /// All items in a collection. Of entries with equal keys, the last one's value stays.
    fn gather<C: Default + Extend<Self::Item>>(self) -> C {
        let mut all = C::default();
        all.extend(self);
        all
    }

    /// The same, or the first error.
    fn try_gather<T, E, C>(self) -> Result<C, E>
    where
        Self: IntoIterator<Item = Result<T, E>>,
        C: Default + Extend<T>,
    {
        let mut all = C::default();
        for item in self {
            all.extend([item?]);
        }
        Ok(all)
    }
}

impl<I: IntoIterator> Gather for I {}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn it_gives_what_collect_gives() {
        let pairs = [(2, 'a'), (1, 'b'), (2, 'c')];
        assert_eq!(pairs.gather::<BTreeMap<_, _>>(), BTreeMap::from(pairs));
        assert_eq!(pairs.map(Ok::<_, ()>).try_gather(), Ok(BTreeMap::from(pairs)));
        let failing = [Ok((1, 'a')), Err("first"), Err("second")];
        assert_eq!(failing.try_gather::<_, _, BTreeMap<_, _>>(), Err("first"));
    }
}
