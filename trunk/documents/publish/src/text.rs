//! Markdown without the parts that its page hides: front matter and comments.
//!
//! It works on bytes, so a file in a legacy encoding keeps that encoding.

use crate::Include;
use percent_encoding::percent_decode;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Link definitions that people write as comments, because no page shows them.
const DEFINITION_COMMENTS: [&[u8]; 3] = [b"[//]:", b"[comment]:", b"[_]:"];

/// Whether a file of this name is Markdown, or an editor's backup of it.
#[must_use]
pub fn is_markdown(path: &str) -> bool {
    let path = path.strip_suffix(".bak").unwrap_or(path);
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    ["md", "markdown", "mdx", "mdown", "mkd"]
        .iter()
        .any(|known| known.eq_ignore_ascii_case(extension))
}

/// The text without its front matter and comments, unless they are included.
#[must_use]
pub fn visible(text: &[u8], include: &[Include]) -> Vec<u8> {
    let body = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text);
    let mut kept = text[..text.len() - body.len()].to_vec();
    let (front_matter, body) = body.split_at(front_matter_bytes(body));
    if include.contains(&Include::Properties) {
        kept.extend(front_matter);
    }
    match include.contains(&Include::Comments) {
        true => kept.extend(body),
        false => each_token(body, |token, is_comment| {
            if !is_comment {
                kept.extend(token);
            }
        }),
    }
    kept
}

/// The parts that [`visible`] can remove, each with the choice that keeps it.
#[must_use]
pub fn hidden(text: &[u8]) -> Vec<(Include, &[u8])> {
    let body = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text);
    let (front_matter, body) = body.split_at(front_matter_bytes(body));
    let mut parts = vec![(Include::Properties, front_matter)];
    each_token(body, |token, is_comment| {
        parts.extend(is_comment.then_some((Include::Comments, token)));
    });
    parts.retain(|(_, part)| !part.is_empty());
    parts
}

/// Whether the text links to or embeds `target`. A mention in prose does not count.
#[must_use]
pub fn refers_to(text: &[u8], target: &str) -> bool {
    let decoded = |bytes: &[u8]| Vec::from_iter(percent_decode(bytes).filter(|it| *it != b'\\'));
    let (text, target) = (decoded(text), decoded(target.as_bytes()));
    let is_reference = |at: usize| {
        let before = &text[..at];
        let before = before.strip_suffix(b"./").unwrap_or(before).trim_ascii_end();
        let opens = [&b"[["[..], b"](", b"<", b"=\"", b"='", b"]:"];
        opens.iter().any(|open| before.ends_with(open))
            && text.get(at + target.len()).is_none_or(|next| b"])|#?>\"' \t\r\n".contains(next))
    };
    !target.is_empty()
        && text.windows(target.len()).enumerate().any(|(at, it)| it == target && is_reference(at))
}

fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split_inclusive(|byte| matches!(byte, b'\n' | b'\r'))
}

/// The length of the front matter with its fences, also if it does not parse.
fn front_matter_bytes(text: &[u8]) -> usize {
    let mut lines = lines(text);
    let fence = lines.next().unwrap_or_default();
    if !matches!(fence.trim_ascii_end(), b"---" | b"+++") {
        return page_properties_bytes(text);
    }
    let (mut at, mut has_key) = (fence.len(), false);
    for line in lines {
        at += line.len();
        if [fence.trim_ascii_end(), b"..."].contains(&line.trim_ascii_end()) {
            let is_split = line.ends_with(b"\r") && text.get(at) == Some(&b'\n');
            // Text between two rules is Markdown.
            return if has_key { at + usize::from(is_split) } else { 0 };
        }
        has_key |= line.contains(&b':') || line.contains(&b'=');
    }
    0
}

/// The length of the lines `key:: value` with which Logseq starts a page.
fn page_properties_bytes(text: &[u8]) -> usize {
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
    let is_property = |line: &&[u8]| {
        find(line, b":: ").is_some_and(|end| end > 0 && line[..end].iter().all(is_name))
    };
    text.split_inclusive(|byte| *byte == b'\n').take_while(is_property).map(<[u8]>::len).sum()
}

/// Reads from left to right, so that code protects a comment marker and a comment hides code.
fn each_token<'a>(text: &'a [u8], mut visit: impl FnMut(&'a [u8], bool)) {
    let mut scanner = Scanner { text, paragraph_end: 0, marks_left: count_marks(text) };
    let (mut at, mut is_line_start) = (0, true);
    while let Some(&byte) = text.get(at) {
        let (length, is_comment) = scanner.token(at, is_line_start);
        let token = &text[at..at + length];
        scanner.marks_left = scanner.marks_left.saturating_sub(count_marks(token));
        visit(token, is_comment);
        is_line_start = matches!(text[at + length - 1], b'\n' | b'\r')
            || is_line_start && matches!(byte, b' ' | b'\t' | b'>');
        at += length;
    }
}

struct Scanner<'a> {
    text: &'a [u8],
    /// The end of the paragraph that was last asked about.
    paragraph_end: usize,
    /// The number of `%%` from the current position on.
    marks_left: usize,
}

impl Scanner<'_> {
    /// The length of the token at `at`, and whether it is a comment.
    fn token(&mut self, at: usize, is_line_start: bool) -> (usize, bool) {
        let rest = &self.text[at..];
        let until = |end: &[u8], from: usize| find(&rest[from..], end).map(|it| from + it);
        let run = || rest.iter().take_while(|byte| **byte == rest[0]).count();
        match rest {
            [b'<', b'!', b'-', b'-', ..] => {
                (until(b"-->", 2).map_or(rest.len(), |it| it + 3), true)
            }
            [b'%', b'%', ..] => match until(b"%%", 2) {
                None if is_line_start => (rest.len(), true),
                // A stray pair, as in `100%%`, must not take a later comment's start for its end.
                Some(end) if at + end < self.paragraph_end(at) => (end + 2, true),
                Some(end) if is_line_start || self.marks_left.is_multiple_of(2) => (end + 2, true),
                _ => (2, false),
            },
            [b'[', ..] if DEFINITION_COMMENTS.iter().any(|it| rest.starts_with(it)) => {
                (lines(rest).next().map_or(1, <[u8]>::len), true)
            }
            [b'`' | b'~', ..] if is_line_start && run() >= 3 => {
                (fenced_bytes(rest, run()).unwrap_or_else(run), false)
            }
            [b'`', ..] => (span_bytes(&self.text[at..self.paragraph_end(at)], run()), false),
            [b'\\', b'`' | b'\\', ..] => (2, false),
            _ => (1, false),
        }
    }

    /// Where the next blank line starts.
    fn paragraph_end(&mut self, at: usize) -> usize {
        if self.paragraph_end <= at {
            let lines = self.text[at..].split_inclusive(|byte| *byte == b'\n');
            let lines = lines.take_while(|line| !line.trim_ascii().is_empty());
            self.paragraph_end = at + lines.map(<[u8]>::len).sum::<usize>();
        }
        self.paragraph_end
    }
}

/// The length of a fenced code block. An unclosed one protects nothing.
fn fenced_bytes(text: &[u8], fence_bytes: usize) -> Option<usize> {
    let (fence, mut lines) = (&text[..fence_bytes], lines(text));
    let first = lines.next().filter(|line| !line[fence_bytes..].contains(&b'`'))?;
    let mut at = first.len();
    for line in lines {
        at += line.len();
        let start = line.iter().position(|byte| !b" \t>".contains(byte)).unwrap_or(line.len());
        if line[start..].starts_with(fence) {
            return Some(at);
        }
    }
    None
}

/// The length of a code span, or of its opening backticks if its line does not close it.
fn span_bytes(text: &[u8], opening_bytes: usize) -> usize {
    let mut at = opening_bytes;
    for run in text[opening_bytes..].chunk_by(|left, right| left == right) {
        at += run.len();
        match run {
            [b'`', ..] if run.len() == opening_bytes => return at,
            [b'\n' | b'\r', ..] => break,
            _ => {}
        }
    }
    opening_bytes
}

fn find(text: &[u8], wanted: &[u8]) -> Option<usize> {
    text.windows(wanted.len()).position(|window| window == wanted)
}

fn count_marks(text: &[u8]) -> usize {
    let runs = text.chunk_by(|left, right| left == right).filter(|run| run[0] == b'%');
    runs.map(|run| run.len() / 2).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, include: &[Include]) -> String {
        String::from_utf8(visible(text.as_bytes(), include)).unwrap()
    }

    #[test]
    fn hidden_text_is_removed() {
        for (text, expected) in [
            ("---\npin: 1\n---\nText", "Text"),
            ("\u{feff}---\r\npin: [1\r\n---\r\nText", "\u{feff}Text"),
            ("+++\npin = 1\n+++\n", ""),
            ("pin:: 1\r\ntags:: a\nText", "Text"),
            ("a %%secret%% b <!-- secret --> c", "a  b  c"),
            ("a\n%%\nsecret\n\nsecret\n%%\nb", "a\n\nb"),
            ("a %%secret\n\nsecret%% b", "a  b"),
            ("100%% sure\n\na %%secret%% b", "100%% sure\n\na  b"),
            ("a\n%% secret", "a\n"),
            ("a <!-- secret", "a "),
            ("%% ```\n%%a\n%%secret%%\n```", "a\n\n```"),
            ("```\nunclosed %%secret%%", "```\nunclosed "),
            ("- one ` two %%secret%%\n- three `", "- one ` two \n- three `"),
            ("\\`a %%secret%% \\`", "\\`a  \\`"),
            ("a\n[//]: # (secret)\nb", "a\nb"),
        ] {
            assert_eq!(shown(text, &[]), expected);
            assert_eq!(shown(text, &[Include::Comments, Include::Properties]), text);
        }
    }

    #[test]
    fn code_and_rules_stay() {
        for text in [
            "---\nA title\n---\nText",
            "Use `%%time` and `%%bash`, or ``a ` <!-- b``.",
            "```mermaid\n%% a\n%% b\n```\n> ~~~\n> <!-- c -->\n> ~~~\n",
            "50% or 100%% of it",
        ] {
            assert_eq!(shown(text, &[]), text);
        }
    }

    #[test]
    fn each_choice_includes_only_its_part() {
        let text = "---\na: 1\n---\nb %%c%%";
        assert_eq!(shown(text, &[Include::Properties]), "---\na: 1\n---\nb ");
        assert_eq!(shown(text, &[Include::Comments]), "b %%c%%");
    }

    #[test]
    fn every_short_text_is_read_to_its_end() {
        let pieces = ["%%", "%", "`", "```", "\n", "\n\n", "<!--", "-->", "\\", "---", "a:"];
        for number in 0..pieces.len().pow(4) {
            let digits = (0..4).map(|place| number / pieces.len().pow(place) % pieces.len());
            let text = String::from_iter(digits.map(|digit| pieces[digit]));
            assert!(shown(&text, &[]).len() <= text.len(), "{text:?}");
        }
    }

    #[test]
    fn only_links_and_embeds_refer_to_a_file() {
        for text in ["![[my scan.pdf|200]]", "[a](./my%20scan.pdf)", "![](<my scan.pdf>)"] {
            assert!(refers_to(text.as_bytes(), "my scan.pdf"), "{text}");
        }
        for text in ["see my scan.pdf", "![[not my scan.pdf]]", "![[my scan.pdf.txt]]"] {
            assert!(!refers_to(text.as_bytes(), "my scan.pdf"), "{text}");
        }
    }
}
