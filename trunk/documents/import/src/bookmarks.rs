//! Browser bookmarks in the Netscape HTML format, which all browsers import and export, and
//! the HTML reading lists of Pocket and Instapaper.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::field::{Field, Fields, short_hash};
use crate::html::{self, Tag, Token, escape};
use crate::import::Draft;
use crate::importer::Importer;
use crate::item::{ItemError, LossKind};
use crate::names::{cut, field_name};
use crate::records::{FILE_BYTES_MAX, Input, Record, Records};
use crate::text::{declared, decode_owned};
use crate::time::from_epoch;

/// Every bookmark stores its folder path, so depth multiplies the size of an import.
const DEPTH_MAX: usize = 64;

#[derive(Clone, Default)]
struct Folder {
    name: String,
    is_toolbar: bool,
}

impl Folder {
    fn new(heading: &Tag) -> Self {
        Self {
            name: String::new(),
            is_toolbar: heading.attributes.contains_key("personal_toolbar_folder"),
        }
    }
}

struct Bookmark {
    link: Tag,
    title: String,
    description: String,
    folders: Rc<Vec<Folder>>,
}

pub(crate) fn records<'s>(file: &Input<'s>) -> Result<Records<'s>, ItemError> {
    let (bytes, path) = (file.source.read(&file.path, FILE_BYTES_MAX)?, file.path.clone());
    let encoding = file.encoding.or(declared(&bytes, "<meta", "charset="));
    let decoded = decode_owned(bytes, encoding)?;
    let mut losses: Vec<_> = decoded.loss.into_iter().collect();
    let bookmarks = parse(&decoded.text, &mut losses)?;
    let bytes = decoded.text.len() / bookmarks.len().max(1);
    let mut sections = sections(&decoded.text).into_iter();
    Ok(Box::new(bookmarks.into_iter().map(move |bookmark| {
        let mut draft = document(&path, &bookmark);
        if let Some(section) = sections.next().filter(|it| !it.is_empty()) {
            draft.set("folder", Field::List(vec![Field::text(&*section)]));
        }
        draft.losses.append(&mut losses);
        Record::new(bytes, |_| Ok(draft))
    })))
}

/// The heading above each link of a reading list; nothing for the Netscape format. It is not part
/// of the id, because links move from "Unread" to "Archive".
fn sections(text: &str) -> Vec<Rc<str>> {
    let (mut found, mut heading, mut tokens) =
        (Vec::new(), Rc::<str>::from(""), html::tokens(text).peekable());
    while let Some(token) = tokens.next() {
        let Token::Start(tag) = token else { continue };
        match tag.name.as_str() {
            "dl" | "dt" | "dd" => return Vec::new(),
            "h1" => {
                if let Some(Token::Text(text)) = tokens.next_if(|it| matches!(it, Token::Text(_))) {
                    heading = cut(text.trim(), 1_000).into();
                }
            }
            "a" if !tag.attribute("href").is_empty() => found.push(heading.clone()),
            _ => {}
        }
    }
    found
}

fn parse(text: &str, losses: &mut Vec<LossKind>) -> Result<Vec<Bookmark>, ItemError> {
    let (mut found, mut heading) = (Vec::<Bookmark>::new(), None::<Folder>);
    let mut folders = Rc::new(Vec::new());
    // For each open list: if it is a folder, the number of bookmarks before it.
    let mut lists = Vec::new();
    let mut inside = String::new();
    for token in html::tokens(text) {
        match token {
            Token::Start(tag) if inside == "dd" && ["a", "br"].contains(&tag.name.as_str()) => {
                if let Some(last) = found.last_mut().filter(|_| tag.name == "br") {
                    last.description.push('\n');
                }
            }
            Token::Start(tag) if ["a", "h3", "dl", "dt", "dd"].contains(&tag.name.as_str()) => {
                inside.clone_from(&tag.name);
                match inside.as_str() {
                    "h3" => heading = Some(Folder::new(&tag)),
                    "dl" if folders.len() >= DEPTH_MAX => {
                        return Err(ItemError::invalid(format!(
                            "folders are over {DEPTH_MAX} deep"
                        )));
                    }
                    "dl" => {
                        lists.push(heading.is_some().then_some(found.len()));
                        Rc::make_mut(&mut folders).extend(heading.take());
                    }
                    "dd" if heading.is_some() => {
                        losses.push(LossKind::Omitted("a folder description".to_owned()));
                    }
                    "a" if !tag.attribute("href").is_empty() => {
                        heading = None;
                        found.push(Bookmark {
                            link: tag,
                            title: String::new(),
                            description: String::new(),
                            folders: folders.clone(),
                        });
                    }
                    "a" => inside.clear(),
                    _ => {}
                }
            }
            Token::End(name) if name == "dl" => {
                inside.clear();
                let Some(before) = lists.pop().flatten() else { continue };
                let empty = Rc::make_mut(&mut folders).pop().filter(|_| before == found.len());
                losses.extend(
                    empty.map(|it| LossKind::Omitted(format!("empty folder {:?}", it.name))),
                );
            }
            Token::End(name) if name == inside => inside.clear(),
            Token::Text(text) => match (inside.as_str(), &mut heading, found.last_mut()) {
                ("h3", Some(folder), _) => folder.name += cut(&text, 1_000 - folder.name.len()),
                ("a", _, Some(last)) => last.title += &text,
                ("dd", None, Some(last)) => last.description += &text,
                _ => {}
            },
            _ => {}
        }
    }
    losses.extend(
        lists.pop().map(|_| {
            LossKind::Assumed("a list is not closed: the file may be truncated".to_owned())
        }),
    );
    Ok(found)
}

fn document(path: &str, bookmark: &Bookmark) -> Draft {
    let Bookmark { link, folders, .. } = bookmark;
    let (url, names) = (link.attribute("href").trim(), folders.iter().map(|it| it.name.trim()));
    let mut draft =
        Draft::record(Importer::Bookmarks, path, &short_hash(names.clone().chain([url])));
    draft.text("url", url);
    draft.text("title", bookmark.title.trim());
    draft.optional("description", Some(&bookmark.description));
    draft.set("folder", Field::List(names.map(Field::text).collect()));
    if folders.first().is_some_and(|it| it.is_toolbar) {
        draft.set("toolbar", Field::Bool(true));
    }
    let tags = link.attribute("tags").split(',').map(str::trim).filter(|tag| !tag.is_empty());
    draft.texts("tags", tags.map(str::to_owned).collect());
    let mut time = |name| match link.attribute(name).parse() {
        // Whole seconds, as an export writes them.
        Ok(number) => from_epoch(number).map(|micros| micros - micros % 1_000_000),
        Err(_) => draft.date(Some(link.attribute(name))),
    };
    let (created, modified) =
        (time("add_date").or_else(|| time("time_added")), time("last_modified"));
    draft.times(created, modified);
    let others = link.attributes.iter().filter(|(name, _)| {
        !["href", "tags", "add_date", "time_added", "last_modified"].contains(&name.as_str())
    });
    let others: Fields =
        others.map(|(name, value)| (field_name(name), Field::text(value))).collect();
    if !others.is_empty() {
        draft.set("properties", Field::Map(others));
    }
    draft
}

/// A bookmark file with these documents. Each folder appears where its first bookmark is.
#[must_use]
pub fn bookmarks_html(bookmarks: &[Fields]) -> String {
    let mut firsts = BTreeMap::new();
    let mut sorted = Vec::new();
    for (at, fields) in bookmarks.iter().enumerate() {
        let mut folder = texts(fields, "folder");
        folder.truncate(DEPTH_MAX);
        let ranks =
            (1..=folder.len()).map(|depth| *firsts.entry(folder[..depth].to_vec()).or_insert(at));
        sorted.push((ranks.chain([at]).collect::<Vec<_>>(), folder, fields));
    }
    sorted.sort_by(|left, right| left.0.cmp(&right.0));
    let mut out = "<!DOCTYPE NETSCAPE-Bookmark-file-1>\n\
        <META HTTP-EQUIV=\"Content-Type\" CONTENT=\"text/html; charset=UTF-8\">\n\
        <TITLE>Bookmarks</TITLE>\n<H1>Bookmarks</H1>\n<DL><p>\n"
        .to_owned();
    let mut open = Vec::new();
    for (_, folder, fields) in sorted {
        let shared = open.iter().zip(&folder).take_while(|(left, right)| left == right).count();
        out += &"</DL><p>\n".repeat(open.len() - shared);
        for (depth, name) in folder.iter().enumerate().skip(shared) {
            let is_toolbar = depth == 0 && fields.get("toolbar") == Some(&Field::Bool(true));
            let mark = if is_toolbar { " PERSONAL_TOOLBAR_FOLDER=\"true\"" } else { "" };
            out += &format!("<DT><H3{mark}>{}</H3>\n<DL><p>\n", escape(name));
        }
        out += &link(fields);
        open = folder;
    }
    out + &"</DL><p>\n".repeat(open.len() + 1)
}

fn texts<'a>(fields: &'a Fields, name: &str) -> Vec<&'a str> {
    fields.get(name).into_iter().flat_map(Field::items).filter_map(Field::as_text).collect()
}

fn link(fields: &Fields) -> String {
    let text = |name| escape(&texts(fields, name).join(","));
    let mut out = format!("<DT><A HREF=\"{}\"", text("url"));
    for (attribute, name) in [("ADD_DATE", "createdAt"), ("LAST_MODIFIED", "modifiedAt")] {
        if let Some(Field::TimestampMicros(micros)) = fields.get(name) {
            out += &format!(" {attribute}=\"{}\"", micros / 1_000_000);
        }
    }
    if fields.contains_key("tags") {
        out += &format!(" TAGS=\"{}\"", text("tags"));
    }
    // An allow list, because an attribute such as `onfocus` would run when the file is opened.
    for name in [
        "icon",
        "icon_uri",
        "shortcuturl",
        "private",
        "toread",
        "last_visit",
        "last_charset",
        "feedurl",
    ] {
        if let Some(value) = fields.get("properties").and_then(|it| it.get(name)?.as_text()) {
            out += &format!(" {}=\"{}\"", name.to_uppercase(), escape(value));
        }
    }
    out += &format!(">{}</A>\n", text("title"));
    if fields.contains_key("description") {
        out += &format!("<DD>{}\n", text("description"));
    }
    out
}
