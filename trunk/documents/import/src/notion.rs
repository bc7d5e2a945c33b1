//! Notion exports, as Markdown with CSV or as HTML. Each page and database row becomes a note, and
//! each database a note with its CSV attached. File names keep their page ids, so links still work.

mod people;
mod rows;

use crate::field::{Field, Fields};
use crate::html::{self, Token};
use crate::import::{Draft, Origin};
use crate::item::{ItemError, LossKind};
use crate::library::Library;
use crate::markdown::{self, NOTE_BYTES_MAX, link_target, with_front_matter};
use crate::names::field_name;
use crate::path::{extension, file_name, percent_decode, stem};
use crate::text::{decode_owned, unix_lines};

pub(crate) use rows::Database;

/// The 32 hex digits at the end of a page's file name.
pub(crate) fn page_id(path: &str) -> Option<&str> {
    let (_, id) = stem(path).trim_end_matches("_all").rsplit_once(' ')?;
    (id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(id)
}

/// Whether the file becomes a note. A database can have several files, of which one does.
pub(crate) fn is_page(library: &Library, path: &str) -> bool {
    let has = |ending| library.entries.contains_key(&format!("{}{ending}", base(path)));
    page_id(path).is_some()
        && match extension(path).as_str() {
            "md" | "html" => true,
            "csv" => {
                !has(".md") && !has(".html") && (stem(path).ends_with("_all") || !has("_all.csv"))
            }
            _ => false,
        }
}

/// The path without its extension and `_all`.
fn base(path: &str) -> &str {
    path.rsplit_once('.').map_or(path, |(base, _)| base).trim_end_matches("_all")
}

pub(crate) fn read(origin: &mut Origin<'_>, path: &str) -> Result<Draft, ItemError> {
    let (mut draft, has_people) = read_page(origin, path, true)?;
    // Earlier releases kept the letters of avatars.
    if has_people {
        draft.corrects(&read_page(origin, path, false)?.0);
    }
    Ok(draft)
}

/// The note, and whether the page is HTML that shows people.
fn read_page(
    origin: &mut Origin<'_>,
    path: &str,
    reads_people: bool,
) -> Result<(Draft, bool), ItemError> {
    let mut has_people = false;
    let id = page_id(path)
        .ok_or_else(|| ItemError::invalid("not a Notion page: the file name has no page id"))?;
    let (mut properties, mut losses) = (Fields::new(), Vec::new());
    let mut body = format!("# {}\n", file_name(base(path)).trim_end_matches(id).trim());
    if extension(path) != "csv" {
        let decoded = decode_owned(origin.source.read(path, NOTE_BYTES_MAX)?, origin.encoding)?;
        losses.extend(decoded.loss);
        body = unix_lines(&decoded.text);
        if extension(path) == "html" {
            let mut tokens: Vec<Token> = html::tokens(&body).collect();
            has_people = reads_people
                && tokens.iter().any(|it| matches!(it, Token::Start(tag) if tag.has_class("user")));
            if has_people {
                tokens = people::without_avatars(tokens.into_iter());
            }
            body = from_html(tokens, has_people, &mut properties, &mut losses);
        } else {
            properties = rows::properties(origin, path, &body, &mut losses);
        }
    }
    for (ending, label) in [("_all.csv", "All rows"), (".csv", "Current view")] {
        let table = format!("{}{ending}", base(path));
        if origin.library.entries.contains_key(&table) {
            body += &format!("\n[{label}]({})\n", link_target(file_name(&table)));
        }
    }
    if !properties.is_empty() {
        body = with_front_matter(
            &Fields::from([("properties".to_owned(), Field::Map(properties))]),
            &body,
        );
    }
    let mut draft = markdown::from_text(origin, path, &body, markdown::TitleHeading::First);
    draft.original_id = format!("notion:{}", id.to_lowercase());
    draft.twin = Some(format!("{}/{}", draft.original_id, file_name(path)));
    draft.losses.extend(losses);
    draft.text("path", format!("{}.md", in_workspace(base(path))));
    if let Some(Field::List(files)) = draft.fields.get_mut("attachments") {
        for file in files {
            if let Field::Map(file) = file
                && let Some(Field::Text(path)) = file.get_mut("path")
            {
                *path = in_workspace(path).to_owned();
            }
        }
    }
    Ok((draft, has_people))
}

/// The path without the top folder, whose name differs in every export.
fn in_workspace(path: &str) -> &str {
    path.split_once('/')
        .filter(|(top, _)| top.starts_with("Export-"))
        .map_or(path, |(_, rest)| rest)
}

fn from_html(
    page: Vec<Token>,
    has_people: bool,
    properties: &mut Fields,
    losses: &mut Vec<LossKind>,
) -> String {
    let (mut out, mut tokens) = (Vec::new(), page.into_iter());
    while let Some(mut token) = tokens.next() {
        if let Token::Start(tag) = &mut token {
            if tag.has_class("property-row") {
                let row = html::content(tag, &mut tokens);
                let cell =
                    row.iter().position(|it| matches!(it, Token::Start(tag) if tag.name == "td"));
                let (name, cell) = row.split_at(cell.unwrap_or(row.len()));
                let value = match people::names(cell) {
                    names
                        if has_people
                            && !names.is_empty()
                            && tag.has_class("property-row-person") =>
                    {
                        Field::List(names.into_iter().map(Field::Text).collect())
                    }
                    _ => property(tag, cell),
                };
                properties.insert(field_name(&html::plain_text(name.to_vec())), value);
                // Files and related pages stay in the text, where they are links.
                if tag.has_class("property-row-file") || tag.has_class("property-row-relation") {
                    out.extend(cell.iter().cloned().map(relinked));
                }
                continue;
            }
            if tag.has_class("properties") {
                "div".clone_into(&mut tag.name);
            }
        }
        out.push(relinked(token));
    }
    html::to_markdown(out, losses)
}

/// Points a link to another page at that page's Markdown file.
fn relinked(mut token: Token) -> Token {
    if let Token::Start(tag) = &mut token
        && let Some(href) = tag.attributes.get_mut("href")
    {
        let page = href.split('#').next().unwrap_or_default();
        if !page.contains("://")
            && extension(page) == "html"
            && page_id(&percent_decode(page)).is_some()
        {
            *href = format!("{}.md", base(page));
        }
    }
    token
}

fn property(row: &html::Tag, cell: &[Token]) -> Field {
    let text = html::plain_text(cell.to_vec());
    if row.has_class("property-row-checkbox") {
        return Field::Bool(
            cell.iter().any(|it| matches!(it, Token::Start(tag) if tag.has_class("checkbox-on"))),
        );
    }
    if row.has_class("property-row-multi_select") {
        let choices =
            cell.iter().map(|it| html::plain_text([it.clone()])).filter(|it| !it.is_empty());
        return Field::List(choices.map(Field::Text).collect());
    }
    match (text.parse(), text.parse::<f64>()) {
        _ if !row.has_class("property-row-number") => Field::Text(text),
        (Ok(whole), _) => Field::Int(whole),
        (_, Ok(number)) if number.is_finite() => Field::Double(number),
        _ => Field::Text(text),
    }
}
