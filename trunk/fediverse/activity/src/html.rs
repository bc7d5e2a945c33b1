//! Sanitizes remote HTML, and converts the owner's plain text to HTML.

mod blocks;
mod text;

pub use text::{content, from_text, handles, tags};
pub(crate) use text::{from_biography, from_field};

use crate::limits::HTML_BYTES_MAX;
use ammonia::{Builder, UrlRelative};
use std::collections::HashSet;
use std::sync::LazyLock;

/// The work of an HTML parser is quadratic in the number of misnested elements.
const ELEMENTS_MAX: usize = 512;

static SANITIZER: LazyLock<Builder<'static>> = LazyLock::new(sanitizer);

/// Also keeps the elements that become paragraphs.
static BLOCK_SANITIZER: LazyLock<Builder<'static>> = LazyLock::new(|| {
    let mut builder = sanitizer();
    builder.add_tags(blocks::elements());
    builder
});

fn sanitizer() -> Builder<'static> {
    let set = |words: &'static str| words.split(' ').collect::<HashSet<_>>();
    let classes = set("h-card u-url mention hashtag ellipsis invisible");
    let mut builder = Builder::new();
    builder
        .tags(set("p br span a del s pre blockquote code b strong u i em ul ol li ruby rt rp"))
        .generic_attributes(HashSet::new())
        .tag_attributes([("a", set("href")), ("ol", set("start reversed"))].into())
        .allowed_classes([("a", classes.clone()), ("span", classes)].into())
        .url_schemes(set("http https"))
        .url_relative(UrlRelative::Deny)
        .link_rel(Some("nofollow noopener noreferrer"));
    builder
}

/// Reduces HTML to Mastodon's elements and to `http(s)` links. Headings and other blocks become
/// paragraphs. Very long input is cut.
#[must_use]
pub fn sanitize(html: &str) -> String {
    let html = &html[..html.floor_char_boundary(HTML_BYTES_MAX)];
    let opens = |at: &usize| !["</", "<br>", "<br "].iter().any(|it| html[*at..].starts_with(it));
    let end = html.match_indices('<').map(|(at, _)| at).filter(opens).nth(ELEMENTS_MAX);
    let html = &html[..end.unwrap_or(html.len())];
    // The parser repeats unclosed elements in each paragraph.
    let is_inflated = |clean: &str| clean.len() > 2 * HTML_BYTES_MAX;
    let mut clean = BLOCK_SANITIZER.clean(html).to_string();
    if !is_inflated(&clean)
        && let Some(paragraphs) = blocks::to_paragraphs(&clean)
    {
        clean = blocks::without_empty_paragraphs(&SANITIZER.clean(&paragraphs).to_string());
    }
    if is_inflated(&clean) { Builder::empty().clean(html).to_string() } else { clean }
}

/// Escapes text for an element or a quoted attribute.
#[must_use]
pub fn escape(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    text.replace('"', "&quot;").replace('\'', "&#39;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_styles_images_and_other_schemes_are_removed() {
        let html =
            r#"<p style="a" onclick="b">c<script>d</script><img src=e><a href="javascript:f">g"#;
        assert_eq!(sanitize(html), r#"<p>c<a rel="nofollow noopener noreferrer">g</a></p>"#);
    }

    #[test]
    fn misnested_elements_do_not_multiply() {
        let html =
            format!("<p><a href='https://a.test/{}'>{}", "a".repeat(999), "<p>é".repeat(9999));
        assert!(sanitize(&html).len() < HTML_BYTES_MAX);
    }
}
