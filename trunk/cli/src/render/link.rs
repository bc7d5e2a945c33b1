//! Encrypted links.

use crate::format::{bytes, clean_line, counted, moment};
use crate::look::Look;
use crate::render::done;
use crate::table::Table;
use rhizome_api::link::{Link, LinkCreated, LinkState, LinksAnswer};

/// The result of `link create`.
pub(crate) fn created(answer: &LinkCreated, look: &Look) -> String {
    let size = format!("{}, {}", counted(answer.files, "file", "files"), bytes(answer.bytes));
    let mut text = match &answer.link {
        Some(link) => {
            let headline = format!("Created a link to {}: {size}.", clean_line(&link.title));
            format!("{}{}\n{}", done(&headline, look), address(link), terms(link))
        }
        None => {
            let paths = answer.paths.iter().map(|path| format!("  {}\n", clean_line(path)));
            format!("Would share {size}:\n{}", String::from_iter(paths))
        }
    };
    if answer.hidden > 0 {
        let hidden = counted(answer.hidden, "hidden file or symlink", "hidden files or symlinks");
        text += &format!("Left out {hidden}.\n");
    }
    for item in &answer.omitted {
        text += &format!("Left out {}: {}.\n", clean_line(&item.path), clean_line(&item.reason));
    }
    text
}

fn terms(link: &Link) -> String {
    let who = if link.has_password { "it and the password" } else { "it" };
    let changes = if link.snapshot { "stay private" } else { "are shared too" };
    let locations = if link.originals { "keep" } else { "lose" };
    format!(
        "Anyone with {who} can read this until {}.\n\
         Later changes {changes}. Photos and videos {locations} their locations.\n",
        moment(link.expires_ms)
    )
}

/// The result of `link list`.
pub(crate) fn list(answer: &LinksAnswer, look: &Look) -> String {
    let mut table = Table::new(&["id", "title", "state", "expires", "downloaded", "address"]);
    for link in &answer.links {
        let id = link.id.get(..8).unwrap_or(&link.id);
        let (expires, served) = (moment(link.expires_ms), traffic(link));
        table.row(&[id, &link.title, &condition(link), &expires, &served, &address(link)]);
    }
    table.text(look)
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
