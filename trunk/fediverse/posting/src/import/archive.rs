//! Turns the posts that `Importer::Mastodon` reads into the account's posts. Each gets a marker, so
//! that the sync uploads it without delivering it. All of this blocks its thread.

use crate::document::{Marker, Name, hash};
use crate::keyring::Link;
use crate::{OpenSource, commands, store, sync};
use rhizome_activity::{Kind, Poll, PollOption, Post, Visibility, actor_number, post_id};
use rhizome_api::import::Item as Skipped;
use rhizome_api::social::{APP, SocialImportRequest, SocialImported, SocialProgress};
use rhizome_api::{ApiError, Problem};
use rhizome_import::{Action, Earlier, Field, Fields, Import, ImportedItem, Importer};
use rhizome_import::{FILE_BYTES_MAX, Options, Source};
use rhizome_mastodon::picture::{INPUT_BYTES_MAX, Picture};
use rhizome_node::Identity;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::mpsc::Sender;

struct Archive<'a> {
    identity: &'a Arc<Identity>,
    link: &'a Link,
    source: &'a dyn Source,
    dry_run: bool,
    /// The new URI of each old one, which keeps threads together.
    uris: BTreeMap<String, String>,
    /// The activities that are known not to be marked sensitive.
    unmarked: BTreeSet<String>,
    result: SocialImported,
}

/// The part of `outbox.json` that the importer does not report.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Outbox {
    ordered_items: Vec<Activity>,
}

#[derive(Deserialize)]
struct Activity {
    id: Option<String>,
    #[serde(default, rename = "object", deserialize_with = "is_sensitive")]
    sensitive: bool,
}

pub(super) fn import(
    identity: &Arc<Identity>,
    link: &Link,
    open_source: OpenSource,
    request: &SocialImportRequest,
    progress: &Sender<SocialProgress>,
) -> Result<SocialImported, ApiError> {
    let unusable = |why: &dyn std::fmt::Display| {
        ApiError::new(Problem::IMPORT_SOURCE, format!("cannot import {}: {why}", request.path))
    };
    let source = open_source(Path::new(&request.path), None, identity.home.dir());
    let source = &*source.map_err(|it| unusable(&it))?;
    let import = Import::open(source, Importer::Mastodon, Options::default());
    let mut import = import.map_err(|it| unusable(&it))?;
    let survey = import.survey(&mut |_| ControlFlow::Continue(())).map_err(|it| unusable(&it))?;
    let items = survey.plan("", &Earlier::default(), &mut |_| false).items;
    if !items.iter().any(|item| item.action.writes()) {
        return Err(unusable(&"it has no readable outbox.json with posts"));
    }
    let outboxes = items.iter().filter(|it| it.action.writes()).map(|it| it.path.as_str());
    let outboxes = BTreeSet::from_iter(outboxes).into_iter();
    let unmarked = outboxes.filter_map(|path| unmarked(source, path)).flatten().collect();
    let (uris, result) = Default::default();
    let mut archive =
        Archive { identity, link, source, dry_run: request.dry_run, uris, unmarked, result };
    for (done, planned) in items.iter().enumerate() {
        if progress.is_closed() {
            return Err(ApiError::new(Problem::INTERRUPTED, "the import was interrupted"));
        }
        sync::report(Some(progress), done, items.len());
        match &planned.action {
            Action::Fail(reason) => archive.skip(&planned.path, reason),
            action if !action.writes() => {}
            _ => match import.read_item(planned) {
                Ok(item) => archive.add(&item)?,
                Err(failure) => archive.skip(&failure.path, &failure.source.to_string()),
            },
        }
    }
    Ok(archive.result)
}

impl Archive<'_> {
    fn add(&mut self, item: &ImportedItem) -> Result<(), ApiError> {
        let original = item.provenance.original_id.trim_start_matches("mastodon:");
        let uri = original.trim_end_matches("/activity");
        let Ok(mut post) = post(item).map_err(|reason| self.skip(uri, reason)) else {
            return Ok(());
        };
        // The same post always gets the same id. Mastodon's times have whole seconds.
        let spread = actor_number(uri);
        let id = post_id(post.created_ms + (spread >> 16) % 1_000, spread as u16);
        let name = Name::of(Kind::Post, &id.to_string());
        post.in_reply_to = post.in_reply_to.map(|old| self.uris.get(&old).cloned().unwrap_or(old));
        self.uris.insert(uri.to_owned(), self.link.address.post(id));
        if store::record(self.identity, APP, &name.marker_path())?.value.is_some() {
            self.result.existing += 1;
            return Ok(());
        }
        let pictures = self.pictures(item, uri);
        post.sensitive |= !pictures.is_empty() && !self.unmarked.contains(original);
        let document = commands::post_document(id, post, &pictures);
        let Ok(mut document) = document.map_err(|error| self.skip(uri, &error.message)) else {
            return Ok(());
        };
        self.result.posts += 1;
        if self.dry_run {
            return Ok(());
        }
        commands::attach(self.identity, &mut document, &pictures)?;
        let marker = Marker { hash: Some(hash(&document.item)), ..Marker::default() };
        let changes = vec![document.write()?, marker.write(&name)?];
        tokio::runtime::Handle::current().block_on(store::write(self.identity, changes))
    }

    fn pictures(&mut self, item: &ImportedItem, uri: &str) -> Vec<Picture> {
        for loss in &item.losses {
            self.skip(uri, &loss.what.to_string());
        }
        let mut pictures = Vec::new();
        for entry in maps(&item.fields, "attachments") {
            let Some(Field::Attachment(id)) = entry.get("content") else { continue };
            let Some(file) = item.attachments.iter().find(|it| it.id == *id) else { continue };
            let description = text(entry, "description").unwrap_or_default();
            let bytes = self.source.read(&file.path, INPUT_BYTES_MAX as u64);
            let bytes = bytes.map_err(|error| error.to_string());
            match bytes.and_then(|it| Picture::new(&it, &description).map_err(|it| it.message)) {
                Ok(picture) => pictures.push(picture),
                Err(reason) => self.skip(&file.path, &reason),
            }
        }
        pictures
    }

    fn skip(&mut self, path: &str, reason: &str) {
        self.result.skipped.push(Skipped { path: path.to_owned(), reason: reason.to_owned() });
    }
}

/// `None` if the marks cannot be read, so that all pictures count as sensitive.
fn unmarked(source: &dyn Source, path: &str) -> Option<Vec<String>> {
    let outbox: Outbox = serde_json::from_slice(&source.read(path, FILE_BYTES_MAX).ok()?).ok()?;
    Some(
        outbox
            .ordered_items
            .into_iter()
            .filter(|it| !it.sensitive)
            .filter_map(|it| it.id)
            .collect(),
    )
}

fn is_sensitive<'de, D: serde::Deserializer<'de>>(object: D) -> Result<bool, D::Error> {
    Ok(serde_json::Value::deserialize(object)?["sensitive"].as_bool().unwrap_or(false))
}

fn post(item: &ImportedItem) -> Result<Post, &'static str> {
    let fields = &item.fields;
    let visibility = match text(fields, "visibility").as_deref() {
        _ if fields.contains_key("repostOf") => return Err("boosts are not imported"),
        Some("public") => Visibility::Public,
        Some("unlisted") => Visibility::Unlisted,
        _ => return Err("not public; rhizome import mastodon keeps such posts privately"),
    };
    let Some(Field::TimestampMicros(micros @ 0..)) = fields.get("createdAt") else {
        return Err("the post has no date");
    };
    let created_ms = micros.unsigned_abs() / 1_000;
    let options = Vec::from_iter(maps(fields, "poll").map(|choice| PollOption {
        title: text(choice, "text").unwrap_or_default(),
        votes: if let Some(Field::Int(it)) = choice.get("votes") { it.unsigned_abs() } else { 0 },
    }));
    let voters = options.iter().map(|option| option.votes).fold(0, u64::saturating_add);
    let poll =
        Poll { options, multiple: false, ends_ms: Some(created_ms), voters, ..Poll::default() };
    Ok(Post {
        text: text(fields, "text").unwrap_or_default(),
        summary: text(fields, "contentWarning").unwrap_or_default(),
        sensitive: fields.contains_key("contentWarning"),
        language: text(fields, "language"),
        visibility,
        in_reply_to: text(fields, "inReplyTo"),
        poll: Some(poll).filter(|poll| !poll.options.is_empty()),
        created_ms,
        ..Post::default()
    })
}

fn text(fields: &Fields, name: &str) -> Option<String> {
    let Field::Text(text) = fields.get(name)? else { return None };
    Some(text.clone())
}

fn maps<'a>(fields: &'a Fields, name: &str) -> impl Iterator<Item = &'a Fields> {
    let list = if let Some(Field::List(list)) = fields.get(name) { list.as_slice() } else { &[] };
    list.iter().filter_map(|item| if let Field::Map(map) = item { Some(map) } else { None })
}
