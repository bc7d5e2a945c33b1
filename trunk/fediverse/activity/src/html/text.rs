//! Finds the links, mentions and hashtags of the owner's plain text, and converts it to HTML.

use super::escape;
use crate::limits::MENTIONS_MAX;
use crate::network::{is_name_character, is_web_url};
use crate::{Mention, Status, hashtag};
use std::borrow::Cow;
use std::collections::BTreeSet;

const REL: &str = "nofollow noopener noreferrer";

/// How tokens become links.
struct Links<'a> {
    mentions: &'a [Mention],
    /// The origin of hashtag pages. Stored HTML has none, because an account can move.
    origin: Option<&'a str>,
    rel: &'a str,
}

#[derive(Clone, Copy)]
enum Token<'a> {
    Text(&'a str),
    Link(&'a str),
    /// Without the leading `@`.
    Handle(&'a str),
    /// The `#` as it was typed, and the name.
    Tag(&'a str, &'a str),
}

/// Paragraphs with line breaks, in which URLs and the given mentions are links.
#[must_use]
pub fn from_text(text: &str, mentions: &[Mention]) -> String {
    paragraphs(text, &Links { mentions, origin: None, rel: REL })
}

/// The HTML that readers get. The hashtags of a post written as text link to pages at `origin`.
#[must_use]
pub fn content<'a>(status: &Status<'a>, origin: &str) -> Cow<'a, str> {
    let post = status.post;
    if !post.text.contains(hashtag::SIGNS) || post.html != from_text(&post.text, &post.mentions) {
        return Cow::Borrowed(&post.html);
    }
    let links = Links { mentions: &post.mentions, origin: Some(origin), rel: REL };
    Cow::Owned(paragraphs(&post.text, &links))
}

pub(crate) fn from_biography(text: &str, origin: &str) -> String {
    paragraphs(text, &Links { mentions: &[], origin: Some(origin), rel: REL })
}

/// With `rel="me"`, by which the linked site verifies that the profile is its owner's.
pub(crate) fn from_field(text: &str, origin: &str) -> String {
    line(text, &Links { mentions: &[], origin: Some(origin), rel: &format!("me {REL}") })
}

fn paragraphs(text: &str, links: &Links<'_>) -> String {
    let text = text.replace("\r\n", "\n");
    let paragraphs = text.split("\n\n").map(str::trim).filter(|it| !it.is_empty());
    let convert = |it| ["<p>", &line(it, links).replace('\n', "<br>"), "</p>"].concat();
    paragraphs.map(convert).collect()
}

fn line(text: &str, links: &Links<'_>) -> String {
    let convert = |token| match (token, links.origin) {
        (Token::Text(text), _) => escape(text),
        (Token::Tag(sign, tag), None) => format!("{sign}{tag}"),
        (Token::Tag(sign, tag), Some(origin)) => {
            let start = format!(r#"<a href="{}""#, escape(&hashtag::url(origin, tag)));
            format!(r#"{start} class="mention hashtag" rel="tag">{sign}<span>{tag}</span></a>"#)
        }
        (Token::Link(url), _) => {
            format!(r#"<a href="{0}" rel="{1}">{0}</a>"#, escape(url), links.rel)
        }
        (Token::Handle(handle), _) => {
            link_mention(handle, links.mentions).unwrap_or(format!("@{handle}"))
        }
    };
    tokens(text).into_iter().map(convert).collect()
}

fn link_mention(handle: &str, mentions: &[Mention]) -> Option<String> {
    let is_meant = |mention: &&Mention| {
        let mut forms = mention.handle.split('@').take(1).chain([mention.handle.as_str()]);
        forms.any(|form| form.eq_ignore_ascii_case(handle))
    };
    let (url, name) = (escape(&mentions.iter().find(is_meant)?.actor), handle.split('@').next()?);
    let link = format!(r#"<a href="{url}" class="u-url mention">@<span>{name}</span></a>"#);
    Some(format!(r#"<span class="h-card">{link}</span>"#))
}

/// The distinct `NAME` or `NAME@DOMAIN` that a text mentions.
#[must_use]
pub fn handles(text: &str) -> BTreeSet<&str> {
    let handle = |token| if let Token::Handle(handle) = token { Some(handle) } else { None };
    tokens(text).into_iter().filter_map(handle).collect()
}

/// The distinct hashtags of a text.
#[must_use]
pub fn tags(text: &str) -> Vec<String> {
    let tag = |token| if let Token::Tag(_, tag) = token { Some(tag) } else { None };
    let distinct: BTreeSet<_> = tokens(text).into_iter().filter_map(tag).collect();
    distinct.into_iter().take(MENTIONS_MAX).map(str::to_owned).collect()
}

fn tokens(text: &str) -> Vec<Token<'_>> {
    let (mut tokens, mut done, mut previous) = (Vec::new(), 0, ' ');
    for (at, character) in text.char_indices() {
        let starts_word = !previous.is_alphanumeric() && !"/=_".contains(previous);
        previous = character;
        if at >= done
            && starts_word
            && let Some((token, length)) = token_at(&text[at..])
        {
            tokens.extend([Token::Text(&text[done..at]), token]);
            done = at + length;
        }
    }
    tokens.push(Token::Text(&text[done..]));
    tokens
}

fn token_at(text: &str) -> Option<(Token<'_>, usize)> {
    if let Some(rest) = text.strip_prefix('@') {
        let handle = rest.split(|it| !is_name_character(it) && it != '@').next()?;
        let handle = handle.trim_end_matches(['.', '-', '@']);
        return (!handle.is_empty()).then_some((Token::Handle(handle), handle.len() + 1));
    }
    if let Some(rest) = text.strip_prefix(hashtag::SIGNS) {
        let (sign, tag) = (&text[..text.len() - rest.len()], hashtag::name_at(rest)?);
        return Some((Token::Tag(sign, tag), sign.len() + tag.len()));
    }
    text.strip_prefix("http")?;
    let word = text.split(|it: char| it.is_whitespace() || "<>\"".contains(it)).next()?;
    let punctuation = if word.contains('(') { ".,;:!?'" } else { ".,;:!?')" };
    let url = word.trim_end_matches(|it| punctuation.contains(it));
    is_web_url(url).then_some((Token::Link(url), url.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_escaped_and_only_whole_words_are_mentions_and_tags() {
        let text = "<b> @bo@b.test, me@a.test\n#día #1\n\n(https://a.test/@x#y).";
        assert_eq!((handles(text), tags(text)), (["bo@b.test"].into(), vec!["día".to_owned()]));
        let mention = Mention { actor: "https://b.test/bo".into(), handle: "Bo@b.test".into() };
        let html = from_text(text, &[mention]);
        assert!(
            html.starts_with(r#"<p>&lt;b&gt; <span class="h-card"><a href="https://b.test/bo""#)
        );
        assert!(
            html.contains("<br>#día #1</p><p>(") && html.ends_with("/@x#y</a>).</p>"),
            "{html}"
        );
    }
}
