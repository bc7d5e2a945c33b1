//! Resolves links between notes. A link holds an id that ENEX omits, but its text is usually the
//! title of its note, which may be in any notebook of the source.

use std::collections::BTreeMap;

use super::{note_file, notebook, xml};
use crate::detect::candidates;
use crate::import::Origin;
use crate::importer::Importer;
use crate::item::{ItemError, LossKind};
use crate::names::cut;
use crate::records::Input;
use crate::text::decode;

/// By file name in lower case and then by notebook, the file names of the notes.
pub(crate) type Titles = BTreeMap<String, BTreeMap<String, Vec<String>>>;

pub(super) fn is_note_link(href: &str) -> bool {
    href.starts_with("evernote:")
        || href.starts_with("https://share.evernote.com/note/")
        || href.starts_with("https://www.evernote.com/shard/") && href.contains("/nl/")
}

/// The path of the note called `title`, relative to the notebook `from`, which is searched first.
pub(super) fn resolve(
    origin: &mut Origin<'_>,
    from: &str,
    title: &str,
    losses: &mut Vec<LossKind>,
) -> Option<String> {
    if origin.library.cache.titles.is_none() {
        origin.library.cache.titles = Some(read_titles(origin, losses));
    }
    let mut warn = |problem| {
        losses.push(LossKind::Assumed(format!("the link {:?} matches {problem}", cut(title, 60))));
    };
    let titles = origin.library.cache.titles.as_ref()?;
    let Some(notebooks) = titles.get(&note_file(title).to_lowercase()) else {
        warn("no note title in this import");
        return None;
    };
    let (notebook, files) = notebooks.get_key_value(from).or(notebooks.first_key_value())?;
    if files.len() > 1 || notebooks.len() > 1 {
        warn("several notes, and may open the wrong one");
    }
    let file = files.first()?;
    Some(if notebook == from { file.clone() } else { format!("../{notebook}/{file}") })
}

fn read_titles(origin: &Origin<'_>, losses: &mut Vec<LossKind>) -> Titles {
    let mut titles = Titles::new();
    for (path, _) in candidates(origin.source, origin.library, Importer::Evernote) {
        let file = Input { source: origin.source, path, encoding: origin.encoding };
        if let Err(error) = add_titles(&file, &mut titles) {
            let message = format!("links into {} may be broken: {}", file.path, error.chain());
            losses.push(LossKind::Assumed(message));
        }
    }
    titles
}

fn add_titles(file: &Input<'_>, titles: &mut Titles) -> Result<(), ItemError> {
    const END: &[u8] = b"</title>";
    let mut reader = file.stream()?;
    let encoding = super::encoding(file, reader.fill_buf()?);
    let title = |raw: &[u8]| {
        let text = decode(raw, encoding).ok()?.text;
        let note = xml::parse(&(text + "</note>")).ok()?;
        note.get("title").map(note_file)
    };
    while let Some(raw) = xml::next_note(&mut reader)? {
        // The title usually comes first, which saves parsing the attachments.
        let head = raw.windows(END.len()).position(|it| it == END).map(|at| &raw[..at + END.len()]);
        let head = head.filter(|head| std::str::from_utf8(head).is_ok());
        if let Some(name) = head.and_then(title).or_else(|| title(&raw)) {
            let notebooks = titles.entry(name.to_lowercase()).or_default();
            notebooks.entry(notebook(&file.path)).or_default().push(name);
        }
    }
    Ok(())
}
