//! Actors, their keys, and WebFinger responses.

use super::{NAME_CHARS_MAX, TEXT_CHARS_MAX};
use super::{all, first, has_type, id, instant, media, owned_id, page, string, text};
use crate::html::sanitize;
use crate::network::{host, is_name, is_same_origin, split_handle};
use crate::{Actor, Field, Profile, PublicKey};
use serde_json::Value;

pub(super) const TYPES: [&str; 5] = ["Person", "Service", "Application", "Group", "Organization"];

/// Of an actor's keys, fields and aliases.
const LIST_MAX: usize = 8;

/// One handle can name a user and a group.
const NAMESAKES_MAX: usize = 2;

/// Enough for 8,192 bits.
const PEM_CHARS_MAX: usize = 2_048;

/// Parses an actor that was fetched from its id.
#[must_use]
pub fn actor(object: &Value, fetched_ms: u64) -> Option<Actor> {
    let own = id(&object["id"]).filter(|_| has_type(object, &TYPES))?;
    let names = [string(object, "preferredUsername")].into_iter().chain(own.rsplit('/'));
    let name = names.into_iter().find(|name| is_name(name))?;
    let key = |key: &Value| {
        let id = owned_id(key).filter(|id| is_same_origin(id, own))?;
        Some(PublicKey { id, pem: text(key, "publicKeyPem", PEM_CHARS_MAX) })
    };
    Some(Actor {
        id: own.to_owned(),
        handle: format!("{name}@{}", host(own)?),
        is_group: has_type(object, &["Group"]),
        url: page(object, own),
        inbox: owned_id(&object["inbox"])?,
        shared_inbox: owned_id(&first(&object["endpoints"])["sharedInbox"]),
        followers: owned_id(&object["followers"]),
        keys: all(&object["publicKey"]).iter().filter_map(key).take(LIST_MAX).collect(),
        profile: profile(object),
        moved_to: owned_id(&object["movedTo"]),
        fetched_ms,
    })
}

fn profile(object: &Value) -> Profile {
    let fields = all(&object["attachment"]).iter().filter(|it| has_type(it, &["PropertyValue"]));
    let field = |field: &Value| Field {
        name: text(field, "name", NAME_CHARS_MAX),
        value: sanitize(&text(field, "value", TEXT_CHARS_MAX)),
    };
    let aliases = all(&object["alsoKnownAs"]).iter().filter_map(owned_id);
    Profile {
        display_name: text(object, "name", NAME_CHARS_MAX),
        summary: sanitize(&text(object, "summary", 4 * TEXT_CHARS_MAX)),
        avatar: media(first(&object["icon"])),
        header: media(first(&object["image"])),
        fields: fields.take(LIST_MAX).map(field).collect(),
        locked: object["manuallyApprovesFollowers"] == true,
        bot: has_type(object, &["Service", "Application"]),
        discoverable: object["discoverable"] == true,
        also_known_as: aliases.take(LIST_MAX).collect(),
        created_ms: instant(&object["published"]).unwrap_or(0),
    }
}

/// The actor that a separate key document names. That actor must list the key in turn.
#[must_use]
pub fn key_owner(object: &Value) -> Option<&str> {
    id(&object["owner"]).or(id(&object["controller"])).filter(|_| !has_type(object, &TYPES))
}

/// The one or two actor ids in a WebFinger response, and the handle that it calls canonical.
#[must_use]
pub fn webfinger(response: &Value) -> Option<(Vec<String>, Option<String>)> {
    let is_actor = |link: &&Value| link["rel"] == "self" && string(link, "type").contains("+json");
    let links = all(&response["links"]).iter().filter(is_actor);
    let mut actors: Vec<_> = links.filter_map(owned_id).collect();
    actors.dedup();
    actors.truncate(NAMESAKES_MAX);
    let subject = split_handle(string(response, "subject"));
    (!actors.is_empty()).then(|| (actors, subject.map(|(name, domain)| format!("{name}@{domain}"))))
}
