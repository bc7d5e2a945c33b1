//! The activities that an inbox handles.

use super::note::is_post;
use super::{TEXT_CHARS_MAX, actor, all, first, has_type, id, owned_id, text, types};
use crate::delivery::Verb;
use serde::{Deserialize, Serialize};
use serde_json::Value;

const REPORTED_MAX: usize = 10;

/// An activity whose sender is not verified yet.
#[derive(Clone, Debug)]
pub struct Activity<'a> {
    /// Empty if it has none.
    pub id: &'a str,
    /// The actor's id.
    pub actor: &'a str,
    /// What it asks for.
    pub body: Body<'a>,
}

/// The meaning of an activity. Strings are ids.
#[derive(Clone, Debug)]
pub enum Body<'a> {
    /// `Create` or `Update`.
    Post {
        /// The post or its id.
        object: &'a Value,
        /// Whether it is a `Create`.
        is_new: bool,
    },
    /// The actor's profile changed.
    UpdateActor,
    /// The actor was deleted.
    DeleteActor,
    /// A post was deleted.
    Delete(&'a str),
    /// An action on an actor or post.
    Do(Verb, &'a str),
    /// Reverts an action.
    Undo(Reference<'a>),
    /// `Accept` if true, otherwise `Reject`.
    Respond(bool, Reference<'a>),
    /// The actor claims to have moved to this one.
    Move(&'a str),
    /// A report on accounts and posts, with a comment.
    Flag(Vec<String>, String),
    /// An `Announce` of an activity, by which a group relays a change to this object.
    Wrapped(Claim, &'a str),
    /// A vote, or another activity that a group relays. It needs no request and no storage.
    Ignored,
    /// An unsupported type.
    Other,
}

/// What an activity states about its object.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Claim {
    /// The post is new.
    Created,
    /// The post is new, and the group that relays it shares it.
    Announced,
    /// The post was edited.
    Updated,
    /// The post was deleted.
    Deleted,
    /// The actor was changed or deleted.
    Actor,
}

/// An earlier activity, embedded or given by its id.
#[derive(Clone, Copy, Debug)]
pub struct Reference<'a> {
    /// Empty if it has none.
    pub id: &'a str,
    /// Its type, if it is embedded.
    pub verb: Option<Verb>,
    /// Its object, if it is embedded.
    pub object: Option<&'a str>,
}

impl<'a> Activity<'a> {
    /// The statement that the object's origin can confirm, and the object's id.
    #[must_use]
    pub fn claim(&self) -> Option<(Claim, &'a str)> {
        match self.body {
            Body::Post { object, is_new: true } => Some((Claim::Created, id(object)?)),
            Body::Post { object, is_new: false } => Some((Claim::Updated, id(object)?)),
            Body::Delete(uri) => Some((Claim::Deleted, uri)),
            Body::UpdateActor | Body::DeleteActor => Some((Claim::Actor, self.actor)),
            Body::Wrapped(claim, url) => Some((claim, url)),
            _ => None,
        }
    }
}

/// `None` if the type, the actor or a required object is missing.
#[must_use]
pub fn activity(value: &Value) -> Option<Activity<'_>> {
    let (actor, object) = (id(&value["actor"])?, first(&value["object"]));
    let is_about_actor = id(object) == Some(actor);
    let reference = Reference {
        id: id(object).unwrap_or_default(),
        verb: verb(object),
        object: id(&object["object"]),
    };
    let body = match types(value).next()? {
        "Create" | "Update" | "Undo" | "Accept" | "Reject" if object.is_null() => return None,
        "Update" if is_about_actor => Body::UpdateActor,
        "Delete" if is_about_actor => Body::DeleteActor,
        "Move" if is_about_actor => Body::Move(id(&value["target"])?),
        name @ ("Create" | "Update") if is_post(object) || object["type"].is_null() => {
            id(object)?;
            Body::Post { object, is_new: name == "Create" }
        }
        "Delete" => Body::Delete(id(object)?),
        "Announce" if is_activity(object) => wrapped(object).unwrap_or(Body::Ignored),
        "Dislike" => Body::Ignored,
        "Undo" if has_type(object, &["Dislike"]) => Body::Ignored,
        "Undo" => Body::Undo(reference),
        name @ ("Accept" | "Reject") => Body::Respond(name == "Accept", reference),
        "Flag" => Body::Flag(
            all(&value["object"]).iter().filter_map(owned_id).take(REPORTED_MAX).collect(),
            text(value, "content", TEXT_CHARS_MAX),
        ),
        _ => match verb(value) {
            Some(verb) => Body::Do(verb, id(object)?),
            None => Body::Other,
        },
    };
    Some(Activity { id: id(&value["id"]).unwrap_or_default(), actor, body })
}

/// Whether the object of an `Announce` is an embedded activity, and not a boosted post.
fn is_activity(object: &Value) -> bool {
    let is_named = has_type(object, &["Create", "Update", "Delete", "Like", "Dislike", "Undo"]);
    let has_parts = !object["actor"].is_null() && !object["object"].is_null();
    !is_post(object) && (is_named || has_parts)
}

fn wrapped(inner: &Value) -> Option<Body<'_>> {
    let object = first(&inner["object"]);
    let (claim, url) = match types(inner).next()? {
        // A moderator edits the group's profile.
        "Update" if has_type(object, &actor::TYPES) => (Claim::Actor, id(object)?),
        "Create" | "Update" | "Delete" => activity(inner)?.claim()?,
        _ => return None,
    };
    Some(Body::Wrapped(if claim == Claim::Created { Claim::Announced } else { claim }, url))
}

fn verb(activity: &Value) -> Option<Verb> {
    types(activity).find_map(|name| match name {
        "Follow" => Some(Verb::Follow),
        "Block" => Some(Verb::Block),
        "Like" => Some(Verb::Like),
        "Announce" => Some(Verb::Announce),
        _ => None,
    })
}
