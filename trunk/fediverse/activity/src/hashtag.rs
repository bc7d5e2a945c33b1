//! The syntax of hashtags, their comparison, and their pages.

use crate::{Post, html, search};
use std::borrow::Cow;
use unicode_normalization::char::is_combining_mark;
use url::form_urlencoded::byte_serialize;

/// What starts a hashtag. East Asian keyboards type the second.
pub const SIGNS: [char; 2] = ['#', '\u{ff03}'];

/// Part of a word only between letters: middle dots, and the joiners of Persian and Indic scripts.
const INNER: [char; 4] = ['\u{b7}', '\u{30fb}', '\u{200c}', '\u{200d}'];

/// The name with which `text` starts. Vowel signs, tone marks and accents belong to their word.
#[must_use]
pub fn name_at(text: &str) -> Option<&str> {
    let is_letter = |it: char| it.is_alphanumeric() || it == '_';
    let is_part = |it| is_letter(it) || is_combining_mark(it) || INNER.contains(&it);
    let name = text.split(|it| !is_part(it)).next()?.trim_end_matches(INNER);
    (name.starts_with(is_letter) && name.contains(char::is_alphabetic)).then_some(name)
}

/// The form in which names are compared: NFKC in lower case, without a leading `#`.
#[must_use]
pub fn fold(name: &str) -> String {
    search::fold(name.trim_start_matches(SIGNS))
}

/// The page of a hashtag.
#[must_use]
pub fn url(origin: &str, name: &str) -> String {
    format!("{origin}/tags/{}", String::from_iter(byte_serialize(name.as_bytes())))
}

/// A post's hashtags. Those of an own post come from its text, since imported posts store none.
#[must_use]
pub fn of(post: &Post) -> Cow<'_, [String]> {
    match post.text.contains(SIGNS) {
        true => Cow::Owned(html::tags(&post.text)),
        false => Cow::Borrowed(&post.tags),
    }
}

/// Whether a post has the hashtag whose folded name is `folded`.
#[must_use]
pub fn is_in(post: &Post, folded: &str) -> bool {
    of(post).iter().any(|name| fold(name) == folded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hashtag_is_a_whole_word_in_any_script() {
        let words = "विज्ञान ทวิตล่ม தமிழ் cafe\u{301} a_1";
        let joined = "col·legi می\u{200c}خواهم ශ්\u{200d}රී ア・イ";
        for word in words.split(' ').chain(joined.split(' ')) {
            for text in [format!("#{word}"), format!("(＃{word}·), #1 #\u{fe0f}\u{20e3}a")] {
                assert_eq!(html::tags(&text), [word], "{text}");
                assert_eq!(html::from_text(&text, &[]), format!("<p>{text}</p>"));
            }
        }
    }

    #[test]
    fn case_width_and_composition_do_not_distinguish_hashtags() {
        assert_eq!(["#CAFÉ", "cafe\u{301}", "＃ｃａｆé"].map(fold), ["café"; 3]);
        assert_eq!(url("https://a.test", "é/"), "https://a.test/tags/%C3%A9%2F");
    }
}
