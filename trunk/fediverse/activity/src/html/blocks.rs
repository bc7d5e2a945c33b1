//! Turns the block elements that apps do not show into paragraphs. Without their tags, the words
//! of neighbouring blocks would run together.

const HEADINGS: &str = "h1 h2 h3 h4 h5 h6";
const CELLS: &str = "td th";
const OTHERS: &str = "address article aside caption center dd details div dt fieldset figcaption \
    figure footer header hr legend main nav section summary tr";

/// The elements that [`to_paragraphs`] replaces.
pub(super) fn elements() -> impl Iterator<Item = &'static str> {
    [HEADINGS, CELLS, OTHERS].into_iter().flat_map(|names| names.split(' '))
}

/// Replaces the [`elements`] in sanitized HTML, where they have no attributes. The result leaves
/// paragraphs open, and must be sanitized again. `None` if there are no such elements.
pub(super) fn to_paragraphs(html: &str) -> Option<String> {
    let mut parts = html.split('<');
    let (mut result, mut is_changed) = (parts.next()?.to_owned(), false);
    for part in parts {
        match part.split_once('>').and_then(|(tag, text)| Some((replacement(tag)?, text))) {
            Some((tags, text)) => {
                result.extend([tags, text]);
                is_changed = true;
            }
            None => result.extend(["<", part]),
        }
    }
    is_changed.then_some(result)
}

/// Drops the paragraphs that nested and neighbouring blocks leave empty.
pub(super) fn without_empty_paragraphs(html: &str) -> String {
    let mut parts = html.split("<p>");
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.trim_ascii_start().strip_prefix("</p>") {
            Some(rest) => result.push_str(rest),
            None => result.extend(["<p>", part]),
        }
    }
    result
}

fn replacement(tag: &str) -> Option<&'static str> {
    let (name, is_end) = tag.strip_prefix('/').map_or((tag, false), |name| (name, true));
    let is_in = |names: &str| names.split(' ').any(|it| it == name);
    match is_end {
        false if is_in(HEADINGS) => Some("<p><strong>"),
        true if is_in(HEADINGS) => Some("</strong><p>"),
        false if is_in(CELLS) => Some(""),
        true if is_in(CELLS) => Some(" "),
        _ => is_in(OTHERS).then_some("<p>"),
    }
}
