//! A three-way merge of texts that always succeeds, like concurrent typing. No IO.

use rhizome_doc::splices;
use std::collections::BTreeMap;

/// How to treat text of the base that the shared side lacks.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Absent {
    /// A member deleted it.
    Deleted,
    /// The space has lost edits, so the text stays.
    Lost,
}

/// Keeps what either side inserted, and drops what either deleted. An edit that both made applies
/// once.
pub(super) fn merge(base: &str, private: &str, shared: &str, absent: Absent) -> String {
    if private == shared || shared == base {
        return private.to_owned();
    }
    let mut kept = Vec::from_iter(base.chars().map(Some));
    let mut inserts = BTreeMap::<usize, Vec<String>>::new();
    for (text, deletes) in [(private, true), (shared, absent == Absent::Deleted)] {
        let (mut added, mut removed) = (0, 0);
        for splice in splices(base, text) {
            let at = splice.at + removed - added;
            if deletes {
                kept[at..at + splice.delete].fill(None);
            }
            (added, removed) = (added + splice.insert.chars().count(), removed + splice.delete);
            let here = inserts.entry(at).or_default();
            if !here.contains(&splice.insert) {
                here.push(splice.insert);
            }
        }
    }
    let mut merged = String::new();
    for (at, character) in kept.into_iter().chain([None]).enumerate() {
        merged.extend(inserts.remove(&at).into_iter().flatten());
        merged.extend(character);
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_of_both_sides_apply_once() {
        for [base, private, shared, expected] in [
            ["é\nb\n", "é\nb\ntea\n", "é\nb\nrice\n", "é\nb\ntea\nrice\n"],
            ["a\nb\nc\nd\n", "b\nc\nd\n", "a\nb\nc\n", "b\nc\n"],
            ["- [ ] a\nb\n", "- [x] a\nb\nc\n", "- [x] a\nb\n", "- [x] a\nb\nc\n"],
            ["one two three", "one two three", "1 two 3 4", "1 two 3 4"],
            ["a\nb\n", "a\nb\nc\n", "", "c\n"],
        ] {
            assert_eq!(merge(base, private, shared, Absent::Deleted), expected);
        }
    }

    #[test]
    fn a_space_that_lost_edits_deletes_nothing() {
        assert_eq!(merge("a\nb\n", "a\nb\n", "z\na\n", Absent::Lost), "z\na\nb\n");
    }
}
