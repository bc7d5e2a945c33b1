//! Matches posts against the words that a user searches for.

use crate::{Post, hashtag};
use unicode_normalization::UnicodeNormalization;

/// Each word costs a pass over each post.
const WORDS_MAX: usize = 16;

/// Words that must all occur in a post, in any order and case. `#word` must be a hashtag.
#[derive(Clone, Debug)]
pub struct Query {
    words: Vec<String>,
    tags: Vec<String>,
}

impl Query {
    /// `None` for a text without words, or with too many.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let all: Vec<_> = text.split_whitespace().map(|it| it.trim_matches('"')).collect();
        let (mut words, mut tags) = (Vec::new(), Vec::new());
        for word in all.into_iter().filter(|it| !it.is_empty()) {
            match word.strip_prefix(hashtag::SIGNS).and_then(hashtag::name_at) {
                Some(name) => tags.push(fold(name)),
                None => words.push(fold(word)),
            }
        }
        (1..=WORDS_MAX).contains(&(words.len() + tags.len())).then_some(Self { words, tags })
    }

    /// Searches the text, the content warning, the alternative texts and the poll's options.
    #[must_use]
    pub fn matches(&self, post: &Post) -> bool {
        let options = post.poll.iter().flat_map(|poll| &poll.options).map(|it| &it.title);
        let others = post.media.iter().map(|it| &it.description).chain(options);
        let all = others.chain([&post.summary]).fold(plain(&post.html), |all, it| all + " " + it);
        let all = fold(&all);
        self.words.iter().all(|word| all.contains(word))
            && self.tags.iter().all(|tag| hashtag::is_in(post, tag))
    }
}

/// The form in which texts are compared: NFKC in lower case.
#[must_use]
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    text.nfkc().flat_map(char::to_lowercase).collect()
}

/// The text of sanitized HTML, in which every `<` starts an element.
fn plain(html: &str) -> String {
    let mut parts = html.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for (element, after) in parts.filter_map(|it| it.split_once('>')) {
        let name = element.trim_start_matches('/').split(' ').next().unwrap_or_default();
        if ["p", "br", "li", "pre", "blockquote"].contains(&name) {
            text.push(' ');
        }
        text.push_str(after);
    }
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'")];
    let entities = entities.into_iter().chain([("&nbsp;", " "), ("&amp;", "&")]);
    entities.fold(text, |text, (entity, character)| text.replace(entity, character))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_match_what_a_reader_sees_and_not_the_markup() {
        let html = r#"<p>Tom&#39;s <b>CA</b>FÉ</p><p>R&amp;D <a href="https://hid.den">x</a></p>"#;
        let (summary, tags) = ("Food".to_owned(), vec!["Bees".to_owned()]);
        let post = Post { html: html.to_owned(), summary, tags, ..Post::default() };
        let matches = |text| Query::parse(text).unwrap().matches(&post);
        assert_eq!(["food tom's", "cafe\u{301}", "\"r&d\"", "#bees"].map(matches), [true; 4]);
        assert_eq!(["href", "hid.den", "cafér", "#bee", "food tea"].map(matches), [false; 5]);
        assert!(Query::parse(" \"\" ").is_none());
    }
}
