//! Ranked search results.

use crate::format::clean_line;
use crate::look::{Look, Tone};
use crate::table::Table;
use rhizome_api::file_search::{FileHit, FileSearchAnswer};
use rhizome_api::search::{Hit, MatchRange, SearchAnswer};
use rhizome_api::word;
use rhizome_files::APP as FILES_APP;
use rhizome_pod::DEFAULT_APP;

/// Each result's title, location and excerpt; with `--plain`, one row each.
pub(crate) fn results(answer: &SearchAnswer, contents: &FileSearchAnswer, look: &Look) -> String {
    if !look.plain {
        let files = contents.hits.iter().map(|hit| file_result(hit, look));
        return answer.documents.iter().map(|hit| result(hit, look)).chain(files).collect();
    }
    let mut table = Table::new(&["path", "title", "text", "app", "space"]);
    for Hit { path, title, excerpt, app, space, .. } in &answer.documents {
        let [title, space] = [title, space].map(|it| it.as_deref().unwrap_or_default());
        table.row(&[path.as_str(), title, excerpt, app, space]);
    }
    for hit in &contents.hits {
        let document = format!("folders/{}/versions/{}", hit.folder, hit.version);
        let space = hit.space.as_deref().unwrap_or_default();
        table.row(&[&document, &file_title(hit), &hit.excerpt, FILES_APP, space]);
    }
    table.text(look)
}

fn file_title(FileHit { path, page, .. }: &FileHit) -> String {
    page.map_or_else(|| path.clone(), |page| format!("{path}, page {page}"))
}

fn file_result(hit: &FileHit, look: &Look) -> String {
    let mut location = format!("in folder {}", word(&hit.folder_name));
    location.extend(hit.space.iter().map(|space| format!(" --space {space}")));
    let (title, location) = (file_title(hit), look.paint(Tone::Faint, clean_line(&location)));
    let excerpt = highlight(&hit.excerpt, &hit.matches, look);
    format!("{}  {location}\n  {excerpt}\n", clean_line(&title))
}

fn result(hit: &Hit, look: &Look) -> String {
    let mut location = match &hit.file {
        Some(file) => format!("file in folder {}", file.folder),
        None if hit.app == DEFAULT_APP => word(&hit.path).into_owned(),
        None => format!("{} --app {}", word(&hit.path), word(&hit.app)),
    };
    location.extend(hit.space.iter().map(|space| format!(" --space {space}")));
    let title = hit.title.as_ref().map(|it| highlight(it, &hit.title_matches, look) + "  ");
    let mut out = title.unwrap_or_default() + &look.paint(Tone::Faint, clean_line(&location));
    if !hit.excerpt.is_empty() {
        out += &format!("\n  {}", highlight(&hit.excerpt, &hit.matches, look));
    }
    out + "\n"
}

fn highlight(text: &str, matches: &[MatchRange], look: &Look) -> String {
    let units = Vec::from_iter(text.encode_utf16());
    let part = |start: u64, end: u64| {
        let units = units.get(start as usize..end as usize).unwrap_or_default();
        clean_line(&String::from_utf16_lossy(units))
    };
    let (mut out, mut done) = (String::new(), 0);
    for range in matches {
        out += &part(done, range.start);
        out += &look.paint(Tone::Strong, part(range.start, range.end));
        done = range.end;
    }
    out + &part(done, units.len() as u64)
}
