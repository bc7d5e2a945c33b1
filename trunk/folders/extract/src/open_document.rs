//! OpenDocument texts, spreadsheets and presentations.

use crate::ExtractError;
use crate::output::Output;
use crate::package::{Node, Package};

/// Deleted text, embedded files, footnote numbers, and the authors of comments.
const SKIPPED: [&str; 4] = ["tracked-changes", "binary-data", "note-citation", "creator"];

pub(crate) fn content(package: &mut Package<'_>, output: &mut Output) -> Result<(), ExtractError> {
    let (mut paragraphs, mut skipped, mut page) = (0_usize, 0_usize, None);
    let mut open_pages = 0_usize;
    package.walk("content.xml", &mut |node| {
        match node {
            Node::Open(name, _) if skipped > 0 || SKIPPED.contains(&name) => skipped += 1,
            Node::Close(_) if skipped > 0 => skipped -= 1,
            Node::Text(text) if skipped == 0 && paragraphs > 0 => output.push(text),
            Node::Open("spreadsheet", _) => page = page.or(Some("table")),
            Node::Open("presentation", _) => page = page.or(Some("page")),
            Node::Open(name, _) if Some(name) == page => {
                if open_pages == 0 {
                    output.start_page();
                }
                open_pages += 1;
            }
            Node::Close(name) if Some(name) == page => open_pages = open_pages.saturating_sub(1),
            Node::Open("p" | "h", _) => {
                output.separate('\n');
                paragraphs += 1;
            }
            Node::Close("p" | "h") => {
                output.separate('\n');
                paragraphs = paragraphs.saturating_sub(1);
            }
            Node::Open("s" | "tab" | "line-break" | "annotation", _) => output.separate(' '),
            _ => {}
        }
        output.flow()
    })
}
