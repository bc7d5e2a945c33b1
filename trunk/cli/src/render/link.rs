//! Encrypted links.

use crate::format::{bytes, clean_line, counted, moment};
use crate::look::Look;
use crate::render::done;
use crate::table::Table;
use rhizome_api::import::Item;
use rhizome_api::link::{Link, LinkCreated, LinkSource, LinkState, LinkUpdated, LinksAnswer};
use rhizome_api::outgoing::{Include, OutgoingAnswer, OutgoingFile, WithheldFile};

/// Only `--dry-run` prints more lines of one kind.
const LINES_MAX: usize = 50;

/// What `link create` would publish. `is_whole` prints every line.
pub(crate) fn planned(answer: &LinkCreated, snapshot: bool, is_whole: bool) -> String {
    let (list, lines_max) = (&answer.list, if is_whole { usize::MAX } else { LINES_MAX });
    let mut text = format!("Would share {}:\n", size(answer));
    text += &lines(list.files.iter().map(|file| file_line("", file)), list.count, lines_max);
    text += &(withheld(list, lines_max) + &left_out(&answer.omitted));
    text + changes(snapshot, answer.follow, false) + contents(&list.include)
}

/// The result of `link create`, with the list unless the user has seen it.
pub(crate) fn created(answer: &LinkCreated, link: &Link, has_list: bool, look: &Look) -> String {
    let headline = format!("Created a link to {}: {}.", clean_line(&link.title), size(answer));
    let (list, mut text) = (&answer.list, done(&headline, look) + &address(link) + "\n");
    if has_list {
        let is_shared = |file: &&OutgoingFile| answer.omitted.iter().all(|it| it.path != file.path);
        let files = list.files.iter().filter(is_shared).map(|file| file_line("", file));
        text += &(lines(files, answer.files, LINES_MAX) + &withheld(list, LINES_MAX));
    }
    text + &left_out(&answer.omitted) + &terms(link)
}

/// What `link update` changes. `is_whole` prints every line.
pub(crate) fn difference(answer: &LinkUpdated, is_whole: bool) -> String {
    let LinkUpdated { added, changed, removed, list, .. } = answer;
    let lines_max = if is_whole { usize::MAX } else { LINES_MAX };
    let mut text = String::new();
    if let Some(question) = &answer.question {
        text += &format!("Check that this is the right source: {}.\n", clean_line(question));
    }
    for (verb, paths) in [("added    ", added), ("changed  ", changed), ("removed  ", removed)] {
        let line = |path: &String| match list.files.iter().find(|file| file.path == *path) {
            Some(file) => file_line(verb, file),
            None => format!("{verb}{path}"),
        };
        text += &lines(paths.iter().map(line), paths.len() as u64, lines_max);
    }
    if added.is_empty() && changed.is_empty() && removed.is_empty() {
        text += "No file has changed.\n";
    }
    text += &(withheld(list, lines_max) + &left_out(&answer.omitted));
    if answer.link.needs_new_address {
        text += "A removed device knows the address. The link gets a new one, and the old one \
                 stops working.\n";
    }
    text
}

/// The result of `link update`, with the difference unless the user has seen it.
pub(crate) fn updated(answer: &LinkUpdated, has_list: bool, look: &Look) -> String {
    let link = &answer.link;
    let mut text = done(&format!("Updated the link to {}.", clean_line(&link.title)), look);
    if answer.new_address {
        text += "It has a new address, because a removed device knew the old one, which is \
                 revoked. Send this one:\n";
    }
    let details = if has_list { difference(answer, false) } else { left_out(&answer.omitted) };
    text + &address(link) + "\n" + &details + &terms(link)
}

fn size(answer: &LinkCreated) -> String {
    format!("{}, {}", counted(answer.files, "file", "files"), bytes(answer.bytes))
}

/// An attachment's name does not say which file of the vault it is.
fn file_line(verb: &str, file: &OutgoingFile) -> String {
    match file.source_path.as_ref().filter(|_| file.target.is_some()) {
        Some(source) => format!("{verb}{} (from {source})", file.path),
        None => format!("{verb}{}", file.path),
    }
}

fn lines(lines: impl Iterator<Item = String>, count: u64, lines_max: usize) -> String {
    let shown = Vec::from_iter(lines.take(lines_max).map(|it| format!("  {}\n", clean_line(&it))));
    match count.saturating_sub(shown.len() as u64) {
        0 => shown.concat(),
        rest if lines_max == usize::MAX => format!("{}  and {rest} more\n", shown.concat()),
        rest => format!("{}  and {rest} more, which --dry-run lists\n", shown.concat()),
    }
}

fn flag(kind: Include) -> String {
    format!("--include {kind:?}").to_lowercase()
}

fn withheld(list: &OutgoingAnswer, lines_max: usize) -> String {
    let line = |WithheldFile { path, reason, include }: &WithheldFile| match include {
        Some(kind) => format!("{path}: {reason} ({})", flag(*kind)),
        None => format!("{path}: {reason}"),
    };
    let mut text = String::new();
    if list.withheld_count > 0 {
        text += &format!("Withheld {}:\n", counted(list.withheld_count, "file", "files"));
        text += &lines(list.withheld.iter().map(line), list.withheld_count, lines_max);
    }
    for kind in &list.removed {
        let part = if *kind == Include::Comments { "comments" } else { "front matter" };
        text += &format!("Withheld the {part} of notes ({}).\n", flag(*kind));
    }
    text
}

fn left_out(omitted: &[Item]) -> String {
    let line =
        |it: &Item| format!("Left out {}: {}.\n", clean_line(&it.path), clean_line(&it.reason));
    omitted.iter().map(line).collect()
}

fn terms(link: &Link) -> String {
    let who = if link.has_password { "it and the password" } else { "it" };
    let until = format!("Anyone with {who} can read this until {}.\n", moment(link.expires_ms));
    let is_note = matches!(link.source, Some(LinkSource::Note { .. } | LinkSource::Notes { .. }));
    until + changes(link.snapshot, link.follow, is_note) + contents(&link.include)
}

const fn changes(snapshot: bool, follow: bool, is_note: bool) -> &'static str {
    match (snapshot, follow) {
        (true, _) => "Later changes stay private, and deleting a file does not withdraw it.\n",
        (_, true) if is_note => {
            "Later edits are shared too. New or changed attachments wait for rhizome link update.\n"
        }
        (_, true) => "Later changes are shared too.\n",
        _ => "Later changes wait for rhizome link update. Deleting a file withdraws it.\n",
    }
}

fn contents(include: &[Include]) -> &'static str {
    match include.contains(&Include::Locations) {
        true => "Photos and videos keep their locations.\n",
        false => {
            "Locations are removed from the metadata of photos and videos, but not from texts, \
             office documents or archives.\n"
        }
    }
}

/// The result of `link list`.
pub(crate) fn list(answer: &LinksAnswer, look: &Look) -> String {
    let mut table = Table::new(&["id", "title", "state", "expires", "downloaded", "address"]);
    let mut steps = String::new();
    for link in &answer.links {
        let id = link.id.get(..8).unwrap_or(&link.id);
        let (expires, served) = (moment(link.expires_ms), traffic(link));
        table.row(&[id, &link.title, &condition(link), &expires, &served, &address(link)]);
        if let Some(need) = need(link) {
            steps += &clean_line(&format!("{} {need}: rhizome link update {id}", link.title));
            steps += "\n";
        }
    }
    table.text(look) + &steps
}

/// Why a link needs `link update`.
fn need(link: &Link) -> Option<String> {
    Some(match &link.question {
        Some(question) => format!("publishes nothing new, because {question}"),
        None if link.has_changes => "has changes that wait for your approval".to_owned(),
        None if link.needs_new_address => "has an address that a removed device knows".to_owned(),
        None => return None,
    })
}

/// The result of `admin link list`.
pub(crate) fn hosted(answer: &LinksAnswer, look: &Look) -> String {
    let mut table = Table::new(&["id", "tenant", "state", "expires", "stored", "served"]);
    for link in &answer.links {
        let tenant = link.tenant.as_deref().unwrap_or_default();
        let (expires, stored) = (moment(link.expires_ms), bytes(link.stored_bytes));
        table.row(&[&link.id, tenant, &condition(link), &expires, &stored, &traffic(link)]);
    }
    table.text(look)
}

/// The result of a command that changes a link's state.
pub(crate) fn state(link: &Link, look: &Look) -> String {
    let line = clean_line(&format!("Link {} is {}.", link.id, condition(link)));
    if link.state == LinkState::Revoking { line + "\n" } else { done(&line, look) }
}

fn address(link: &Link) -> String {
    link.url.as_ref().map(|url| clean_line(&url.0)).unwrap_or_default()
}

fn traffic(link: &Link) -> String {
    match link.traffic_bytes_max {
        0 => String::new(),
        cap => format!("{} of {}", bytes(link.served_bytes), bytes(cap)),
    }
}

fn condition(link: &Link) -> String {
    let state = match link.state {
        LinkState::Active if link.damaged > 0 => "damaged on its host",
        LinkState::Active => "active",
        LinkState::Incomplete => "incomplete",
        LinkState::Expired => "expired",
        LinkState::Exhausted => "at its traffic cap",
        LinkState::Disabled => "disabled by the operator",
        LinkState::Revoking => "waiting to be revoked",
        LinkState::Revoked => "revoked",
        LinkState::Lost => "lost by its host",
        LinkState::Unknown => "unknown",
    };
    link.reason.as_ref().map_or_else(|| state.to_owned(), |reason| format!("{state} ({reason})"))
}
