//! Office Open XML: Word documents, PowerPoint presentations and Excel workbooks.

use crate::ExtractError;
use crate::output::Output;
use crate::package::{Node, Package, attribute};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The relationships of one part, and the slides or sheets of one file.
const REFERENCES_MAX: usize = 1 << 14;

/// The longest id, type or target of a relationship that is followed.
const REFERENCE_BYTES_MAX: usize = 512;

/// A workbook's string table. Cells use it roughly in order, so the output is full long before.
const STRINGS_BYTES_MAX: usize = 16 << 20;
const STRINGS_MAX: usize = 1 << 20;

/// The parts of a Word document that have text, besides its body.
const STORIES: [&str; 5] = ["header", "footer", "footnotes", "endnotes", "comments"];

/// A second form of the same content, text that was moved away, and phonetic readings.
const SKIPPED: [&str; 3] = ["Fallback", "moveFrom", "rPh"];

/// A reference to another part.
struct Relationship {
    /// The last segment of its type.
    kind: String,
    part: String,
}

type Relationships = BTreeMap<String, Relationship>;

pub(crate) fn document(package: &mut Package<'_>, output: &mut Output) -> Result<(), ExtractError> {
    let main = main_part(package)?;
    paragraphs(package, &main, output)?;
    related(package, &main, &STORIES, output)
}

pub(crate) fn presentation(
    package: &mut Package<'_>,
    output: &mut Output,
) -> Result<(), ExtractError> {
    let main = main_part(package)?;
    for slide in listed(package, &main, "sldId")? {
        output.start_page();
        paragraphs(package, &slide, output)?;
        related(package, &slide, &["notesSlide", "diagramData"], output)?;
    }
    Ok(())
}

pub(crate) fn workbook(package: &mut Package<'_>, output: &mut Output) -> Result<(), ExtractError> {
    let main = main_part(package)?;
    let table = relationships(package, &main)?.into_values().find(|it| it.kind == "sharedStrings");
    let strings = match table {
        Some(table) => shared_strings(package, &table.part)?,
        None => Vec::new(),
    };
    for sheet in listed(package, &main, "sheet")? {
        output.start_page();
        cells(package, &sheet, &strings, output)?;
    }
    Ok(())
}

/// Selects the visible text: that of `t` elements, outside [`SKIPPED`] ones.
#[derive(Default)]
struct Runs {
    skipped: usize,
    is_text: bool,
}

impl Runs {
    /// Returns the node, unless it is hidden.
    fn filter<'a>(&mut self, node: Node<'a>) -> Option<Node<'a>> {
        match node {
            Node::Open(name, _) if self.skipped > 0 || SKIPPED.contains(&name) => self.skipped += 1,
            Node::Close(_) if self.skipped > 0 => self.skipped -= 1,
            Node::Open("t", _) => self.is_text = true,
            Node::Close("t") => self.is_text = false,
            Node::Text(_) if self.skipped > 0 || !self.is_text => {}
            _ => return Some(node),
        }
        None
    }
}

fn paragraphs(
    package: &mut Package<'_>,
    part: &str,
    output: &mut Output,
) -> Result<(), ExtractError> {
    let mut runs = Runs::default();
    package.walk(part, &mut |node| {
        match runs.filter(node) {
            Some(Node::Text(text)) => output.push(text),
            Some(Node::Open("p", _) | Node::Close("p")) => output.separate('\n'),
            Some(Node::Open("tab" | "br" | "cr", _)) => output.separate(' '),
            Some(Node::Open("noBreakHyphen", _)) => output.push("-"),
            _ => {}
        }
        output.flow()
    })
}

/// Appends the paragraphs of the parts of these kinds that `part` refers to.
fn related(
    package: &mut Package<'_>,
    part: &str,
    kinds: &[&str],
    output: &mut Output,
) -> Result<(), ExtractError> {
    for Relationship { kind, part } in relationships(package, part)?.into_values() {
        if kinds.contains(&kind.as_str()) && package.has(&part) {
            paragraphs(package, &part, output)?;
        }
    }
    Ok(())
}

fn shared_strings(package: &mut Package<'_>, part: &str) -> Result<Vec<String>, ExtractError> {
    let (mut strings, mut runs, mut bytes) = (Vec::<String>::new(), Runs::default(), 0);
    package.walk(part, &mut |node| {
        match (runs.filter(node), strings.last_mut()) {
            (Some(Node::Open("si", _)), _) => strings.push(String::new()),
            (Some(Node::Text(text)), Some(last)) => {
                last.push_str(text);
                bytes += text.len();
            }
            _ => {}
        }
        stop_if(bytes > STRINGS_BYTES_MAX || strings.len() > STRINGS_MAX)
    })?;
    Ok(strings)
}

/// Appends the stored values of a sheet: numbers and dates are not formatted.
fn cells(
    package: &mut Package<'_>,
    part: &str,
    strings: &[String],
    output: &mut Output,
) -> Result<(), ExtractError> {
    let (mut runs, mut is_shared, mut is_value) = (Runs::default(), false, false);
    package.walk(part, &mut |node| {
        match node {
            Node::Open("c", cell) => {
                is_shared = attribute(cell, |name| name == "t").as_deref() == Some("s");
            }
            Node::Open("v", _) => is_value = true,
            Node::Close("v") => is_value = false,
            Node::Text(text) if is_value && is_shared => {
                let string = text.trim().parse::<usize>().ok().and_then(|at| strings.get(at));
                output.push(string.map_or("", String::as_str));
            }
            Node::Text(text) if is_value => output.push(text),
            _ => {}
        }
        match runs.filter(node) {
            Some(Node::Text(text)) => output.push(text),
            Some(Node::Close("c")) => output.separate(' '),
            Some(Node::Close("row")) => output.separate('\n'),
            _ => {}
        }
        output.flow()
    })
}

fn main_part(package: &mut Package<'_>) -> Result<String, ExtractError> {
    let main = relationships(package, "")?.into_values().find(|it| it.kind == "officeDocument");
    Ok(main.ok_or(zip::result::ZipError::FileNotFound)?.part)
}

/// The parts that the `element`s of `part` refer to, in their order.
fn listed(
    package: &mut Package<'_>,
    part: &str,
    element: &str,
) -> Result<Vec<String>, ExtractError> {
    let (targets, mut parts) = (relationships(package, part)?, Vec::new());
    package.walk(part, &mut |node| {
        if let Node::Open(name, start) = node
            && name == element
            && let Some(id) = attribute(start, |name| name.ends_with(":id"))
        {
            parts.extend(targets.get(&id).map(|target| target.part.clone()));
        }
        stop_if(parts.len() >= REFERENCES_MAX)
    })?;
    Ok(parts)
}

/// The references of a part by id. The empty name stands for the package.
fn relationships(package: &mut Package<'_>, part: &str) -> Result<Relationships, ExtractError> {
    let (directory, name) = part.split_at(part.rfind('/').map_or(0, |slash| slash + 1));
    let (list, mut found) = (format!("{directory}_rels/{name}.rels"), Relationships::new());
    if !package.has(&list) {
        return Ok(found);
    }
    package.walk(&list, &mut |node| {
        if let Node::Open("Relationship", start) = node
            && let Some(id) = attribute(start, |name| name == "Id")
            && let Some(kind) = attribute(start, |name| name == "Type")
            && let Some(target) = attribute(start, |name| name == "Target")
            && id.len().max(kind.len()).max(target.len()) <= REFERENCE_BYTES_MAX
        {
            let kind = kind.rsplit('/').next().unwrap_or_default().to_owned();
            found.insert(id, Relationship { kind, part: resolve(directory, &target) });
        }
        stop_if(found.len() >= REFERENCES_MAX)
    })?;
    Ok(found)
}

fn resolve(directory: &str, target: &str) -> String {
    let base = if target.starts_with('/') { "" } else { directory };
    let mut segments = Vec::new();
    for segment in base.split('/').chain(target.split('/')) {
        match segment {
            "" | "." => {}
            ".." => segments.truncate(segments.len().saturating_sub(1)),
            name => segments.push(name),
        }
    }
    segments.join("/")
}

fn stop_if(is_done: bool) -> ControlFlow<()> {
    if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}
