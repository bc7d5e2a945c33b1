//! Contacts: vCard 2.1, 3.0 and 4.0 in, vCard 3.0 or 4.0 out.

use rhizome_lines::{CONTACT_FIELDS, group};

use crate::content_lines::{self, Line, Lines, apply_edits, component_text, find, mapped_fields};
use crate::field::{Field, Fields, content_hash, short_hash};
use crate::import::{Draft, Former, Origin};
use crate::importer::Importer;
use crate::item::ItemError;
use crate::records::{Input, Record, Records};
use crate::revision::{Revision, served_key};

/// A shorter UID is probably a counter, which other files use too.
pub(crate) const UNIQUE_ID_BYTES_MIN: usize = 16;

pub(crate) fn records<'s>(file: &Input<'s>) -> Result<Records<'s>, ItemError> {
    let (mut lines, path) = (Lines::open(file)?, file.path.clone());
    if !lines.seek("VCARD") {
        return Err(ItemError::invalid("not a vCard file: BEGIN:VCARD is missing"));
    }
    lines.at = 0;
    let mut legacy_end = 0;
    Ok(Box::new(std::iter::from_fn(move || {
        let (start, path) = (lines.at, path.clone());
        if lines
            .find(|line| line.value == "VCARD" && ["BEGIN", "END"].contains(&line.name.as_str()))?
            .name
            == "END"
        {
            return Some(Record::failed(ItemError::invalid("BEGIN:VCARD is missing")));
        }
        let (body, repairs) = (lines.at, lines.repairs);
        let (card, mut legacy) = (lines.component("VCARD"), None);
        if lines.repairs > repairs && body >= legacy_end {
            (legacy, legacy_end) = lines.legacy_card(body);
        }
        let losses = std::mem::take(&mut lines.losses);
        Some(Record::new(lines.at - start, move |origin| {
            let mut draft = document(origin, &path, card?);
            draft.former = legacy.map(|lines| {
                let old = document(origin, &path, lines);
                let hash = content_hash(&old.collection, &old.fields);
                Box::new(Former { name: Some(old.original_id), hash })
            });
            draft.losses.extend(losses);
            Ok(draft)
        }))
    })))
}

fn document(origin: &Origin<'_>, path: &str, mut lines: Vec<Line>) -> Draft {
    content_lines::add_labels(&mut lines);
    complete(&mut lines);
    let value = |name| {
        find(&lines, name).map(|line| line.text().trim().to_owned()).filter(|it| !it.is_empty())
    };
    let uid = value("UID").filter(|uid| uid.len() >= UNIQUE_ID_BYTES_MIN);
    let id = match &uid {
        Some(uid) => short_hash([uid.as_str()]),
        None => short_hash(
            [value("FN"), value("UID").or(value("EMAIL")).or(value("TEL"))]
                .iter()
                .flatten()
                .map(String::as_str),
        ),
    };
    let mut draft = Draft::record(Importer::Contacts, path, &id);
    draft.has_weak_id = uid.is_none();
    draft.fields = mapped_fields(&CONTACT_FIELDS, &lines);
    let modified = draft.date(value("REV").as_deref());
    draft.times(None, modified);
    let served = value("UID").map(|uid| served_key(&uid, &draft.fields));
    draft.revision = Some(Box::new(Revision { uid, served, modified, ..Revision::default() }));
    if let Some(members) = group::members(&lines) {
        draft.text("kind", "group");
        draft.texts("members", members);
    }
    content_lines::detach(&mut lines, origin.options, &mut draft);
    content_lines::store(&mut draft, "vcard", &lines);
    draft
}

/// Adds what vCard 3.0 requires. Cards of version 2.1 have already been decoded to 3.0 syntax.
fn complete(lines: &mut Vec<Line>) {
    let is_4 = find(lines, "VERSION").is_some_and(|line| line.value.trim() == "4.0");
    lines.retain(|line| {
        line.name != "VERSION" && !(line.name == "FN" && line.value.trim().is_empty())
    });
    lines.insert(0, Line::new("VERSION", if is_4 { "4.0" } else { "3.0" }));
    for (_, values) in lines
        .iter_mut()
        .flat_map(|line| &mut line.parameters)
        .filter(|(name, _)| name == "ENCODING")
    {
        *values = vec!["B".to_owned()];
    }
    if !is_4 && find(lines, "N").is_none() {
        lines.push(Line::new("N", ";;;;"));
    }
    if find(lines, "FN").is_none() {
        let fields = Field::Map(mapped_fields(&CONTACT_FIELDS, lines));
        let part = |name| fields.get("nameParts")?.get(name)?.as_text();
        let name: Vec<&str> = ["given", "middle", "family"].into_iter().filter_map(part).collect();
        let other = || {
            ["ORG", "EMAIL", "TEL"]
                .into_iter()
                .find_map(|it| find(lines, it))
                .map(Line::text)
                .unwrap_or_default()
        };
        let name = if name.is_empty() { other() } else { name.join(" ") };
        lines.push(Line::new("FN", content_lines::escape(name.trim_end_matches(';'))));
    }
}

/// A contact as a vCard, or `None` if the document is not a contact. `file(n)` returns the content
/// of the document's attachment number `n`.
#[must_use]
pub fn vcard_text(fields: &Fields, file: &dyn Fn(usize) -> Option<Vec<u8>>) -> Option<String> {
    let mut lines = content_lines::restored(fields, "vcard", file);
    apply_edits(&CONTACT_FIELDS, fields, &mut lines);
    if lines.is_empty() {
        return None;
    }
    group::apply_edits(fields, &mut lines);
    complete(&mut lines);
    Some(component_text("VCARD", &lines))
}
