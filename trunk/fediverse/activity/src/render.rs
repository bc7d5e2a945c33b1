//! Writes an account's ActivityPub documents.

mod audience;
mod replies;

pub use audience::Audience;
pub use replies::{reactions, replies, replies_page};

use crate::delivery::{Action, Target, Task, Verb};
use crate::{Address, Media, State, Viewer, actor_number, hashtag, html, may_see, time};
use serde_json::{Value, json};

/// The audience that stands for everyone.
pub const PUBLIC: &str = "https://www.w3.org/ns/activitystreams#Public";

/// The media type of all documents.
pub const MEDIA_TYPE: &str = "application/activity+json";

const OUTBOX_PAGE: usize = 20;

/// Serializes a document with its JSON-LD context, and without null properties.
#[must_use]
pub fn document(mut object: Value) -> String {
    remove_nulls(&mut object);
    object["@context"] = json!([
        "https://www.w3.org/ns/activitystreams",
        "https://w3id.org/security/v1",
        {
            "toot": "http://joinmastodon.org/ns#",
            "schema": "http://schema.org#",
            "Hashtag": "as:Hashtag",
            "PropertyValue": "schema:PropertyValue",
            "alsoKnownAs": { "@id": "as:alsoKnownAs", "@type": "@id" },
            "blurhash": "toot:blurhash",
            "discoverable": "toot:discoverable",
            "focalPoint": { "@id": "toot:focalPoint", "@container": "@list" },
            "manuallyApprovesFollowers": "as:manuallyApprovesFollowers",
            "movedTo": { "@id": "as:movedTo", "@type": "@id" },
            "sensitive": "as:sensitive",
            "value": "schema:value",
            "votersCount": "toot:votersCount",
        },
    ]);
    object.to_string()
}

fn remove_nulls(value: &mut Value) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(remove_nulls),
        Value::Object(properties) => {
            properties.retain(|_, value| !value.is_null());
            properties.values_mut().for_each(remove_nulls);
        }
        _ => {}
    }
}

/// The `keyId` of one of our actors.
#[must_use]
pub fn key_id(actor: &str) -> String {
    format!("{actor}#main-key")
}

/// The id of the actor that stands for a whole domain.
#[must_use]
pub fn instance_id(origin: &str) -> String {
    format!("{origin}/actor")
}

/// The instance actor.
#[must_use]
pub fn instance(origin: &str, name: &str, key_pem: &str) -> Value {
    let id = instance_id(origin);
    json!({
        "id": id,
        "type": "Application",
        "preferredUsername": name,
        "inbox": format!("{id}/inbox"),
        "outbox": format!("{id}/outbox"),
        "manuallyApprovesFollowers": true,
        "publicKey": { "id": key_id(&id), "owner": id, "publicKeyPem": key_pem },
    })
}

/// The account's actor. A closed account has only its key, which verifies its `Delete`.
#[must_use]
pub fn actor(state: &State, key_pem: &str) -> Value {
    let actor = state.own_actor();
    let (id, profile) =
        (actor.id, if state.is_closed { Default::default() } else { actor.profile });
    let image = |media: Media| attachment(&state.address, &media, "Image");
    let fields = profile.fields.iter();
    let fields =
        fields.map(|it| json!({ "type": "PropertyValue", "name": it.name, "value": it.value }));
    json!({
        "id": id,
        "type": if profile.bot { "Service" } else { "Person" },
        "preferredUsername": state.address.name,
        "name": profile.display_name,
        "summary": profile.summary,
        "url": actor.url,
        "inbox": actor.inbox,
        "outbox": format!("{id}/outbox"),
        "followers": actor.followers,
        "following": format!("{id}/following"),
        "icon": profile.avatar.map(image),
        "image": profile.header.map(image),
        "attachment": fields.collect::<Value>(),
        "manuallyApprovesFollowers": profile.locked,
        "discoverable": profile.discoverable,
        "published": (profile.created_ms > 0).then(|| time::format(profile.created_ms)),
        "alsoKnownAs": profile.also_known_as,
        "movedTo": actor.moved_to,
        "publicKey": { "id": key_id(&id), "owner": id, "publicKeyPem": key_pem },
    })
}

fn attachment(address: &Address, media: &Media, kind: &str) -> Value {
    json!({
        "type": kind,
        "mediaType": media.media_type,
        "url": address.media(&media.location),
        "name": media.description,
        "blurhash": media.blurhash,
        "focalPoint": media.focus.map(|point| point.map(|it| f64::from(it) / 100.0)),
        "width": (media.width > 0).then_some(media.width),
        "height": (media.height > 0).then_some(media.height),
    })
}

/// An own post, if `viewer` may read it.
#[must_use]
pub fn note(state: &State, id: u64, viewer: Viewer<'_>, now_ms: u64) -> Option<Value> {
    let status = state.status_by_id(id).filter(|it| it.is_own && may_see(state, it, viewer))?;
    let (post, origin) = (status.post, &state.address.origin);
    let (audience, content) = (Audience::of(&state.address, post), html::content(&status, origin));
    let mentions = post.mentions.iter().map(|mention| {
        json!({ "type": "Mention", "href": mention.actor, "name": format!("@{}", mention.handle) })
    });
    let names = hashtag::of(post);
    let tags = names.iter().map(|tag| {
        json!({ "type": "Hashtag", "href": hashtag::url(origin, tag), "name": format!("#{tag}") })
    });
    let media = post.media.iter().map(|media| attachment(&state.address, media, "Document"));
    let parent = |uri: &String| state.status(uri).map_or_else(|| uri.clone(), |parent| parent.uri);
    let mut note = json!({
        "id": status.uri,
        "type": "Note",
        "url": status.url,
        "attributedTo": status.author,
        "to": audience.to,
        "cc": audience.cc,
        "audience": audience.group,
        "content": content,
        "summary": (!post.summary.is_empty()).then_some(&post.summary),
        "sensitive": post.sensitive || !post.summary.is_empty(),
        "inReplyTo": post.in_reply_to.as_ref().map(parent),
        "published": time::format(post.created_ms),
        "updated": post.edited_ms.map(time::format),
        "tag": mentions.chain(tags).collect::<Value>(),
        "attachment": media.collect::<Value>(),
        "replies": replies(state, id, viewer),
        "likes": reactions(state, id, Verb::Like, viewer),
        "shares": reactions(state, id, Verb::Announce, viewer),
    });
    if let Some(language) = post.language.as_ref().filter(|language| !language.is_empty()) {
        note["contentMap"][language] = json!(content);
    }
    if let Some(poll) = state.poll(&status) {
        let options = poll.options.iter().map(|option| {
            let votes = poll.shows_totals(now_ms).then_some(option.votes);
            let replies = json!({ "type": "Collection", "totalItems": votes });
            json!({ "type": "Note", "name": option.title, "replies": replies })
        });
        note["type"] = json!("Question");
        note[if poll.multiple { "anyOf" } else { "oneOf" }] = options.collect();
        note["votersCount"] = json!(poll.voters);
        note["endTime"] = json!(poll.ends_ms.map(time::format));
        note["closed"] = json!(poll.ends_ms.filter(|_| poll.is_closed(now_ms)).map(time::format));
    }
    Some(note)
}

/// The `Create` of a rendered post.
#[must_use]
pub fn create(note: &Value) -> Value {
    wrap("Create", &format!("{}/activity", note["id"].as_str().unwrap_or_default()), note)
}

/// An activity with the author and audience of its object.
fn wrap(kind: &str, id: &str, object: &Value) -> Value {
    json!({
        "id": id,
        "type": kind,
        "actor": object.get("attributedTo").or(object.get("actor")),
        "published": object["published"],
        "to": object["to"],
        "cc": object["cc"],
        "audience": object["audience"],
        "object": object,
    })
}

/// A collection that shows only its size.
#[must_use]
pub fn collection(id: &str, total: usize) -> Value {
    json!({ "id": id, "type": "OrderedCollection", "totalItems": total })
}

/// The posts below the id `before` that `viewer` may read, newest first.
#[must_use]
pub fn outbox_page(state: &State, viewer: Viewer<'_>, before: u64, now_ms: u64) -> Value {
    let outbox = format!("{}/outbox", state.address.actor());
    let ids = state.own.range(..before).rev().map(|(id, _)| *id);
    let items = ids.filter_map(|id| Some((id, create(&note(state, id, viewer, now_ms)?))));
    let (ids, items): (Vec<_>, Vec<_>) = items.take(OUTBOX_PAGE).unzip();
    json!({
        "id": format!("{outbox}/{before}"),
        "type": "OrderedCollectionPage",
        "partOf": outbox,
        "next": ids.get(OUTBOX_PAGE - 1).map(|last| format!("{outbox}/{last}")),
        "orderedItems": items,
    })
}

/// The activity of a task, from the current state. `None` if there is nothing to send any more.
/// Its id is the same on every attempt.
#[must_use]
pub fn task(
    state: &State,
    task: u64,
    target: &Target,
    key_pem: &str,
    now_ms: u64,
) -> Option<Value> {
    let (address, recipient) = (&state.address, target.url());
    let (own, id) = (address.actor(), format!("{}/activities/{task}", address.actor()));
    // The inboxes of followers were chosen when the task was committed.
    let (viewer, to) = match target {
        Target::Actor(actor) => (Viewer::Actor(actor), actor.clone()),
        _ => (Viewer::Owner, format!("{own}/followers")),
    };
    let simple = |kind: &str, to: &str, object: Value| {
        json!({
            "id": id,
            "type": kind,
            "actor": own,
            "to": [to],
            "object": object,
        })
    };
    Some(match state.deliveries.task(task)? {
        Task::DeleteActor => simple("Delete", PUBLIC, json!(own)),
        Task::Delete(post) => simple("Delete", &to, tombstone(address, *post)),
        Task::Retract { post, audience } => {
            audience.address(simple("Delete", &to, tombstone(address, *post)), target)
        }
        _ if state.is_closed => return None,
        Task::Create(post) => create(&note(state, *post, viewer, now_ms)?),
        Task::Update(post) => wrap("Update", &id, &note(state, *post, viewer, now_ms)?),
        Task::UpdateActor => simple("Update", PUBLIC, actor(state, key_pem)),
        Task::Move(new) if state.moved_to.as_ref() != Some(new) => return None,
        Task::Move(new) => {
            let mut activity = simple("Move", &format!("{own}/followers"), json!(own));
            activity["target"] = json!(new);
            activity
        }
        Task::Do(done) => action(address, done),
        Task::Undo(undone) => wrap("Undo", &id, &action(address, undone)),
        Task::Respond { accepted, activity } => {
            let id = (!activity.is_empty()).then_some(activity);
            let follow = json!({ "id": id, "type": "Follow", "actor": recipient, "object": own });
            simple(if *accepted { "Accept" } else { "Reject" }, recipient, follow)
        }
        Task::Vote { poll, title } => create(&json!({
            "id": id,
            "type": "Note",
            "attributedTo": own,
            "to": [recipient],
            "name": title,
            "inReplyTo": poll,
        })),
        Task::Flag { posts, comment } => flag(address, task, recipient, posts, comment),
        Task::FetchActor
        | Task::FetchPost(_)
        | Task::FetchBoosted(_)
        | Task::FetchMoved(_)
        | Task::CheckRelayed(_) => {
            return None;
        }
    })
}

fn flag(address: &Address, task: u64, actor: &str, posts: &[String], comment: &str) -> Value {
    let objects = std::iter::once(actor).chain(posts.iter().map(String::as_str));
    json!({
        "id": format!("{}/reports/{task}", address.origin),
        "type": "Flag",
        "actor": instance_id(&address.origin),
        "object": objects.collect::<Value>(),
        "content": comment,
    })
}

fn tombstone(address: &Address, post: u64) -> Value {
    json!({ "id": address.post(post), "type": "Tombstone" })
}

/// Derived from the entry alone, so that it survives a restore.
pub(crate) fn action_id(address: &Address, verb: Verb, object: &str, created_ms: u64) -> String {
    format!("{}/activities/{verb:?}-{}-{created_ms}", address.actor(), actor_number(object))
}

fn action(address: &Address, Action { verb, object, mark }: &Action) -> Value {
    let mut activity = json!({
        "id": action_id(address, *verb, object, mark.created_ms),
        "type": verb,
        "actor": address.actor(),
        "published": time::format(mark.created_ms),
        "to": mark.author.as_slice(),
        "object": object,
    });
    if *verb == Verb::Announce {
        let followers = format!("{}/followers", address.actor());
        activity["to"] = json!([PUBLIC]);
        activity["cc"] = mark.author.iter().cloned().chain([followers]).collect();
    }
    activity
}
