//! Format detection: which importer a source needs, and which files that importer reads.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::Read;

use crate::importer::Importer;
use crate::library::Library;
use crate::path::{extension, file_name, folder, hidden_part};
use crate::records::Input;
use crate::source::{Source, SourceError};
use crate::takeout::FileFolders;
use crate::{csv_table, google_keep, maildir, markdown, notion, roam, twitter};

/// Extensions of archives, which are not opened from inside a source.
pub(crate) const ARCHIVES: [&str; 7] = ["zip", "tgz", "gz", "tar", "7z", "rar", "textpack"];

/// Bytes of a file that detection reads.
const HEAD_BYTES: u64 = 16 << 10;

/// The importer for `source`, or `None` if it holds no supported format.
///
/// # Errors
///
/// If the source cannot be listed.
pub fn detect(source: &dyn Source) -> Result<Option<Importer>, SourceError> {
    Ok(detect_in(source, &Library::list(source)?))
}

pub(crate) fn detect_in(source: &dyn Source, library: &Library) -> Option<Importer> {
    let paths = || library.entries.keys().filter(|path| hidden_part(path).is_none());
    let mut counts = BTreeMap::<Importer, usize>::new();
    for format in paths().filter_map(|path| format_of(source, path)) {
        *counts.entry(format).or_default() += 1;
    }
    let count = |format| counts.get(&format).copied().unwrap_or(0);
    let parts = counts.keys().filter(|format| Importer::Takeout.includes(**format)).count();
    let is_takeout =
        paths().any(|path| path.starts_with("Takeout/") || path == "archive_browser.html");
    if is_takeout && parts > 0 || parts > 1 && count(Importer::Markdown) == 0 {
        return Some(Importer::Takeout);
    }
    let archives = [Importer::Twitter, Importer::Mastodon];
    // Tables and JSON files accompany many exports, so any specific format outranks them. A lone
    // Markdown file is usually a README.
    let rank = |format: &Importer| {
        let is_readme = *format == Importer::Markdown
            && count(*format) == 1
            && paths().any(|path| path.eq_ignore_ascii_case("readme.md"));
        (
            archives.contains(format),
            !is_readme,
            !format.is_tabular(),
            count(*format),
            Reverse(*format),
        )
    };
    let has_text = || paths().any(|path| extension(path) == "txt");
    let has_workbook = || paths().any(|path| csv_table::has_workbook_name(path));
    let best = counts.keys().copied().max_by_key(rank);
    // Without the `Takeout` folder, a vault's own `Drive` folder or sidecar must not decide.
    let folders = || FileFolders::find(source, library);
    let has_takeout_files = match best {
        _ if is_takeout => !folders().is_empty(),
        Some(Importer::Json) => folders().has_photos(),
        Some(format) => Importer::Takeout.includes(format) && !folders().is_empty(),
        None => false,
    };
    if has_takeout_files {
        return Some(Importer::Takeout);
    }
    best.or_else(|| has_text().then_some(Importer::Markdown))
        .or_else(|| has_workbook().then_some(Importer::Csv))
}

/// The files that `importer` reads, each with its format. A source's only file is read whatever
/// its name, unless it is hidden or an archive.
pub(crate) fn candidates(
    source: &dyn Source,
    library: &Library,
    importer: Importer,
) -> Vec<(String, Importer)> {
    let format = |path: &str| {
        let extensions: &[&str] = match importer {
            Importer::Markdown => &markdown::EXTENSIONS,
            Importer::Csv if csv_table::has_workbook_name(path) => return Some(importer),
            Importer::Csv => &csv_table::EXTENSIONS,
            Importer::Keep | Importer::Roam => &["json"],
            Importer::Json => &["json", "jsonl", "ndjson"],
            Importer::Notion => return notion::is_page(library, path).then_some(importer),
            _ => return format_of(source, path).filter(|format| importer.includes(*format)),
        };
        extensions.contains(&extension(path).as_str()).then_some(importer)
    };
    let candidate = |path: &String| {
        let in_hidden_folder = hidden_part(path).is_some_and(|part| part.len() < path.len());
        if in_hidden_folder || file_name(path).starts_with("._") {
            return None;
        }
        // Keep names files after titles, which may begin with a dot.
        let format =
            format(path).filter(|it| *it == Importer::Keep || hidden_part(path).is_none())?;
        Some((path.clone(), format))
    };
    let found: Vec<_> = library.entries.keys().filter_map(candidate).collect();
    if !found.is_empty() || importer == Importer::Takeout {
        return found;
    }
    // A Keep export has a Labels.txt, which must not hide that the wrong importer was chosen.
    let reads_text = importer == Importer::Markdown
        && detect_in(source, library).is_some_and(|it| it == importer || it.is_tabular());
    let is_fallback = |path: &&String| {
        let extension = extension(path);
        let is_only = library.entries.len() == 1 && !ARCHIVES.contains(&extension.as_str());
        hidden_part(path).is_none() && (is_only || reads_text && extension == "txt")
    };
    library.entries.keys().filter(is_fallback).map(|path| (path.clone(), importer)).collect()
}

/// The format of one file, by its name and, where that is not enough, its first bytes.
pub(crate) fn format_of(source: &dyn Source, path: &str) -> Option<Importer> {
    let extension = extension(path);
    Some(match extension.as_str() {
        _ if maildir::is_message(path) => Importer::Mbox,
        "md" | "html" if notion::page_id(path).is_some() => Importer::Notion,
        note if markdown::EXTENSIONS.contains(&note) => Importer::Markdown,
        "csv" | "tsv" => Importer::Csv,
        "vcf" | "vcard" => Importer::Contacts,
        "ics" | "ical" | "icalendar" => Importer::Calendar,
        "enex" => Importer::Evernote,
        "mbox" | "mbx" | "eml" => Importer::Mbox,
        "jsonl" | "ndjson" => Importer::Json,
        "js" if twitter::is_posts_file(path) => Importer::Twitter,
        "json" => json_format(path, &head(source, path)?),
        "" | "txt" | "html" | "htm" | "xml" => return text_format(&head(source, path)?),
        // Thunderbird names a mailbox after its folder, which may contain a dot.
        _ if folder(path).ends_with(".sbd") || source.reader(&format!("{path}.msf")).is_ok() => {
            return text_format(&head(source, path)?);
        }
        _ => return None,
    })
}

pub(crate) fn head(source: &dyn Source, path: &str) -> Option<String> {
    let (file, mut head) = (Input { source, path: path.to_owned(), encoding: None }, Vec::new());
    file.transcoded().ok()?.take(HEAD_BYTES).read_to_end(&mut head).ok()?;
    Some(String::from_utf8_lossy(&head).trim_start().to_owned())
}

fn json_format(path: &str, head: &str) -> Importer {
    let is_activities = head.contains("\"orderedItems\"") || head.contains("activitystreams");
    if is_activities && file_name(path).eq_ignore_ascii_case("outbox.json") {
        Importer::Mastodon
    } else if google_keep::is_note(head) {
        Importer::Keep
    } else if roam::is_graph(head) {
        Importer::Roam
    } else {
        Importer::Json
    }
}

fn text_format(head: &str) -> Option<Importer> {
    let lower = head.to_ascii_lowercase();
    let has_tag = |tag: &str| lower.starts_with('<') && lower.contains(tag);
    let signs = [
        (lower.starts_with("begin:vcard"), Importer::Contacts),
        (lower.starts_with("begin:vcalendar"), Importer::Calendar),
        (has_tag("<!doctype netscape-bookmark"), Importer::Bookmarks),
        (has_tag("<dl") && has_tag("<dt") && has_tag(" add_date="), Importer::Bookmarks),
        (has_tag("<a ") && has_tag(" time_added="), Importer::Bookmarks),
        (has_tag("<title>pocket export") || has_tag("<title>instapaper"), Importer::Bookmarks),
        (has_tag("<dl><p>") && has_tag("<dt><a href="), Importer::Bookmarks),
        (head.starts_with("PK\x03\x04") && head.contains("xl/"), Importer::Csv),
        (has_tag("<en-export"), Importer::Evernote),
        (head.starts_with("From ") && lower.contains("\nfrom:"), Importer::Mbox),
    ];
    signs.into_iter().find_map(|(matches, format)| matches.then_some(format))
}
