//! The rules for contacts.

use super::{Edit, deletion, invalid, items};
use jiff::civil::Date;
use rhizome_api::ApiError;
use rhizome_import::served::text;
use rhizome_schema::{Fields, Value};
use serde_json::{Map, Value as Json};

/// The parts of a name, in the order in which they are displayed.
const ROLES: [&str; 5] = ["prefix", "given", "middle", "family", "suffix"];

const ADDRESS: [&str; 7] =
    ["street", "extended", "poBox", "postalCode", "city", "region", "country"];

/// An address book shows the first of these as the name.
const NAMES: [&str; 5] = ["name", "organization", "emails", "phones", "vcard"];

pub(super) fn complete(edit: &mut Edit<'_>) -> Result<(), ApiError> {
    for name in ["phones", "emails", "urls"] {
        edit.check_entries(name, &["value"], &["types", "label"])?;
    }
    edit.check_entries("addresses", &ADDRESS, &["types", "label"])?;
    if edit.changes("birthday") && edit.text("birthday").is_some_and(|it| !is_birthday(it)) {
        return Err(invalid(
            "`birthday` must be a date such as 1990-04-23, or --04-23 without a year",
        ));
    }
    follow_name(edit)?;
    let has = |name: &&str| edit.text(name).is_some() || !items(edit.after.get(*name)).is_empty();
    if edit.affects(&NAMES) && !NAMES.iter().any(has) {
        return Err(invalid("a contact needs `name`, `organization`, `emails` or `phones`"));
    }
    Ok(())
}

fn is_birthday(text: &str) -> bool {
    // A leap year, so that 29 February is valid.
    let date = text.strip_prefix("--").map(|day| format!("2000{}", day.replace('-', "")));
    date.as_deref().unwrap_or(text).parse::<Date>().is_ok()
}

/// Address books show the parts of a name, so each of the two fields follows the other.
fn follow_name(edit: &mut Edit<'_>) -> Result<(), ApiError> {
    let none = Fields::new();
    let old = if let Some(Value::Map(parts)) = edit.old("nameParts") { parts } else { &none };
    let stated = edit.changes.get("nameParts").and_then(Json::as_object);
    let stated = stated.filter(|it| !it.contains_key("$delete")).cloned().unwrap_or_default();
    let is_part = |(role, it): (&String, &Json)| {
        ROLES.contains(&&**role) && (it.is_string() || *it == deletion())
    };
    if !stated.iter().all(is_part) {
        return Err(invalid(format!("`nameParts` has only the texts `{}`", ROLES.join("`, `"))));
    }
    let part = |role: &str| {
        stated.get(role).map_or(text(old, role), Json::as_str).filter(|it| !it.is_empty())
    };
    if ROLES.iter().any(|role| part(role) != text(old, role)) {
        if !edit.changes("name") {
            edit.set("name", Vec::from_iter(ROLES.into_iter().filter_map(part)).join(" ").into());
        }
    } else if edit.changes("name") {
        let name = edit.text("name").unwrap_or_default();
        let parts = match edit.text("kind") {
            Some("group") => vec![("family", name.to_owned())],
            _ => split_name(name, old),
        };
        // A `set` merges maps, so the parts that are gone must be deleted.
        let mut all = Map::from_iter(old.keys().map(|role| (role.clone(), deletion())));
        all.extend(
            parts
                .into_iter()
                .filter(|it| !it.1.is_empty())
                .map(|(role, it)| (role.to_owned(), it.into())),
        );
        if !all.is_empty() {
            edit.set("nameParts", all.into());
        }
    }
    Ok(())
}

/// Parts of the old name keep their role; otherwise the family name comes last.
fn split_name(name: &str, old: &Fields) -> Vec<(&'static str, String)> {
    let words = Vec::from_iter(name.split([',', ' ']).filter(|word| !word.is_empty()));
    let (mut rest, mut parts) = (format!(" {} ", words.join(" ")), Vec::new());
    for role in ["prefix", "suffix", "middle", "family"] {
        if let Some(part) = text(old, role).filter(|part| rest.contains(&format!(" {part} "))) {
            rest = rest.replacen(&format!(" {part} "), " ", 1);
            parts.push((role, part.to_owned()));
        }
    }
    let mut words = Vec::from_iter(rest.split_whitespace());
    if words.len() > 1 && parts.iter().all(|it| it.0 != "family") {
        parts.extend(words.pop().map(|word| ("family", word.to_owned())));
    }
    parts.push(("given", words.join(" ")));
    parts
}
