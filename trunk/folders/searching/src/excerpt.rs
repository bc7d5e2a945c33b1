//! Chooses the page and the excerpt of a result.

use rhizome_doc::search::{Highlighted, SearchQuery, fold};
use std::collections::BTreeSet;

const PAGE_BREAK: char = '\u{c}';

/// The first page, counted from 1, whose excerpt has the most different matches. There can be
/// `terms` of them.
pub(crate) fn best_page(text: &str, query: &SearchQuery, terms: usize) -> (u64, Highlighted) {
    let mut best = (0, 1, Highlighted::excerpt(&[], query));
    for (page, text) in (1..).zip(text.split(PAGE_BREAK)) {
        let line = Highlighted::excerpt(&[text], query);
        let words = line.matches.iter().map(|range| fold(&line.text[range.clone()]));
        let score = BTreeSet::from_iter(words).iter().map(|it| it.split(' ').count()).sum();
        if score > best.0 || page == 1 {
            best = (score, page, line);
        }
        if score >= terms.max(1) {
            break;
        }
    }
    (best.1, best.2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_with_all_words_wins_over_an_earlier_one() {
        let text = "cover\u{c}rent, rent\u{c}\u{c}the Rent is\ndue\u{c}rent due";
        let page = |words: &str, terms| best_page(text, &SearchQuery::parse(words).unwrap(), terms);
        assert_eq!(page("rent", 1).0, 2);
        assert_eq!(page("\"rent due\"", 2).0, 5);
        let (number, line) = page("due rent", 2);
        assert_eq!((number, line.text.as_str()), (4, "the Rent is due"));
    }
}
