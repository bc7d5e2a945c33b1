//! Plain text as Markdown that displays the same characters. Text without markup stays as it is.

/// Escapes the characters of `text` that Markdown would interpret.
pub(crate) fn escaped(text: &str) -> String {
    let (mut out, mut starts_block) = (String::with_capacity(text.len()), true);
    for line in text.split_inclusive('\n') {
        let content = line.trim_start_matches([' ', '\t']);
        let mut indent = &line[..line.len() - content.len()];
        let is_blank = content.trim().is_empty();
        // An indented paragraph would be code, which shows the backslashes.
        if starts_block && !is_blank && (indent.len() >= 4 || indent.contains('\t')) {
            out += if indent.starts_with(' ') { "&#32;" } else { "&#9;" };
            indent = &indent[1..];
        }
        out += indent;
        let (marker, mut previous) = (block_marker(content), ' ');
        for (at, character) in content.char_indices() {
            let rest = &content[at + character.len_utf8()..];
            if marker == Some(at) || is_inline_markup(previous, character, rest) {
                out.push('\\');
            }
            out.push(character);
            previous = character;
        }
        starts_block = is_blank;
    }
    out
}

/// The offset of the character that makes a line a heading, list item, quote, rule or table.
fn block_marker(line: &str) -> Option<usize> {
    let line = line.trim_end();
    let ends_marker = |rest: &str| rest.is_empty() || rest.starts_with([' ', '\t']);
    let after_digits = line.trim_start_matches(|it: char| it.is_ascii_digit());
    if after_digits.len() < line.len() {
        let is_item = after_digits.strip_prefix(['.', ')']).is_some_and(ends_marker);
        return is_item.then_some(line.len() - after_digits.len());
    }
    let is_marker = match line.chars().next()? {
        '>' => true,
        '#' => ends_marker(line.trim_start_matches('#')),
        '-' | '+' | '*' if ends_marker(&line[1..]) => true,
        _ => line.chars().all(|it| "-=_|: \t".contains(it)),
    };
    is_marker.then_some(0)
}

fn is_inline_markup(previous: char, character: char, rest: &str) -> bool {
    let next = rest.chars().next().unwrap_or(' ');
    match character {
        '`' | '[' => true,
        '\\' => next.is_ascii_punctuation() || matches!(next, '\r' | '\n'),
        '*' => !(previous.is_whitespace() && next.is_whitespace()),
        '_' => !(previous.is_alphanumeric() && next.is_alphanumeric()),
        '~' => previous != '/',
        '=' | '%' => next == character,
        '<' => next.is_ascii_alphabetic() || "/!?".contains(next),
        '&' => {
            rest.trim_start_matches(|it: char| it.is_alphanumeric() || it == '#').starts_with(';')
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use proptest::test_runner::{Config, RngSeed};
    use pulldown_cmark::{Event, Options, Parser};

    use super::*;

    fn displayed(markdown: &str) -> String {
        let options = Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH;
        let text = |event| match event {
            Event::Text(text) => text.to_string(),
            _ => String::new(),
        };
        Parser::new_ext(markdown, options).map(text).collect()
    }

    proptest::proptest! {
        #![proptest_config(Config {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..Config::default()
        })]

        #[test]
        fn visible_text_is_displayed(text in r"[-a1é \n\t*_#>+=|:.)(`~&;!\[\]\\]{0,24}") {
            let visible = |text: &str| text.split_whitespace().collect::<String>();
            proptest::prop_assert_eq!(visible(&displayed(&escaped(&text))), visible(&text));
        }
    }

    #[test]
    fn ordinary_text_is_unchanged() {
        let text =
            "Call #home at 5.30, 2 * 3 < 7\n-5 °C\nhttps://example.org/~a_b?c=1&d=2 C:\\Users";
        assert_eq!(escaped(text), text);
    }
}
