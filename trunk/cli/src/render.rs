//! Answers as people read them. Pure: an answer and a look give a text.

pub(crate) mod admin;
pub(crate) mod alarm;
pub(crate) mod app;
pub(crate) mod backup;
pub(crate) mod cluster;
pub(crate) mod conflict;
pub(crate) mod contact;
pub(crate) mod data;
pub(crate) mod dav;
pub(crate) mod device;
pub(crate) mod export;
pub(crate) mod folder;
pub(crate) mod gateway;
pub(crate) mod identity;
pub(crate) mod import;
pub(crate) mod link;
pub(crate) mod log;
pub(crate) mod mirror;
pub(crate) mod netcheck;
pub(crate) mod operations;
pub(crate) mod peer;
pub(crate) mod pin;
pub(crate) mod proposal;
pub(crate) mod quarantine;
pub(crate) mod recovery;
pub(crate) mod reducer;
pub(crate) mod schema;
pub(crate) mod search;
pub(crate) mod signup;
pub(crate) mod site;
pub(crate) mod snapshot;
pub(crate) mod social;
pub(crate) mod social_admin;
pub(crate) mod space;
pub(crate) mod status;

use crate::format::{clean_json, clean_line};
use crate::look::{Look, Tone};
use rhizome_api::Durability;
use serde_json::{Value, json};

/// How much of a document a row shows.
pub(crate) const ROW_CHARACTERS: usize = 64;

/// How far something has travelled, in the words people know.
pub(crate) const fn durability(level: Durability) -> &'static str {
    match level {
        Durability::Local => "saved here",
        Durability::Copied => "copied",
        Durability::Committed => "confirmed",
        Durability::Pinned => "confirmed, in a kept checkpoint",
    }
}

/// `✔ text` on a line, unless only data is wanted.
pub(crate) fn done(text: &str, look: &Look) -> String {
    if look.quiet {
        return String::new();
    }
    format!("{} {}\n", look.paint(Tone::Good, "✔"), clean_line(text))
}

/// The start of a long id, enough to name it.
pub(crate) fn short(id: &str) -> String {
    /// Ids begin alike: the first characters say the kind of hash.
    const SHOWN: usize = 12;
    clean_line(&id.chars().take(SHOWN).collect::<String>())
}

/// Fields by which people know a document.
const TITLES: [&str; 3] = ["title", "name", "subject"];

/// The fields of a document on one line, as [`one_line`], what it is called before the others.
pub(crate) fn fields_line(fields: &Value, characters: usize, look: &Look) -> String {
    let title = TITLES.iter().find_map(|name| Some((name, fields.get(name)?)));
    let (Some((name, title)), false) = (title, look.plain) else {
        return one_line(fields, characters, look);
    };
    let mut rest = fields.clone();
    rest.as_object_mut().map(|rest| rest.remove(*name));
    let (first, rest) = (json!({ *name: title }).to_string(), rest.to_string());
    let comma = if rest == "{}" { "" } else { "," };
    cut(&clean_json(&format!("{}{comma}{}", &first[..first.len() - 1], &rest[1..])), characters)
}

/// JSON on one line, cut for people to so many characters, whole for programs.
pub(crate) fn one_line(value: &Value, characters: usize, look: &Look) -> String {
    let text = clean_json(&value.to_string());
    if look.plain { text } else { cut(&text, characters) }
}

fn cut(text: &str, characters: usize) -> String {
    match text.chars().count() <= characters {
        true => text.to_owned(),
        false => text.chars().take(characters - 1).chain(['…']).collect(),
    }
}

#[cfg(test)]
mod tests;
