//! A search query on the first line, and the text to highlight after it.

use rhizome_doc::search::{Highlighted, SearchQuery};

/// Returns how many of the title and the excerpt have a match.
///
/// # Panics
///
/// If match ranges overlap, are empty, or split a character.
pub fn run(bytes: &[u8]) -> u32 {
    let input = String::from_utf8_lossy(bytes);
    let (words, text) = input.split_once('\n').unwrap_or((&input, ""));
    let Ok(query) = SearchQuery::parse(words) else { return 0 };
    let mut matched = 0;
    for line in [Highlighted::title(text, &query), Highlighted::excerpt(&[text], &query)] {
        assert!(line.matches.is_sorted_by(|one, next| one.end <= next.start));
        assert!(line.matches.iter().all(|range| !line.text[range.clone()].is_empty()));
        matched += u32::from(!line.matches.is_empty());
    }
    matched
}
