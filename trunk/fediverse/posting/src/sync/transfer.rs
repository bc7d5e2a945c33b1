//! Copies one batch of entries, with their pictures, between the pod and the host.

use super::Task;
use crate::client::{Client, unexpected};
use crate::document::{Document, Marker, Name, hash};
use crate::keyring::Link;
use crate::plan::Step;
use crate::protocol::{Outcome, Request, Response, Upload};
use crate::store;
use rhizome_activity::{Item, edit};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Mutation;
use rhizome_mastodon::{picture, uploads};
use rhizome_node::documents::attachments;
use std::collections::BTreeMap;

/// Performs tasks of one kind and step. A fault of one entry goes to `refused` and stops no other.
pub(super) async fn perform(
    client: &Client,
    link: &Link,
    batch: &[Task],
    refused: &mut BTreeMap<Name, String>,
) -> Result<(), ApiError> {
    let mut settled = Vec::new();
    for (task, key, outcome) in exchange(client, link, batch, refused).await? {
        match outcome {
            Outcome::Stored { revision, item: None } => settled.push((task, revision, None)),
            Outcome::Stored { revision, item: Some(item) } => {
                let fetched = with_pictures(client, link, task, Document::new(&key, item)).await;
                let fetched = isolate(task, fetched, refused)?;
                settled.extend(fetched.map(|document| (task, revision, Some(document))));
            }
            Outcome::Refused(reason) => refused.extend([(task.name.clone(), reason)]),
            Outcome::Stale => {}
        }
    }
    let mut changes = Vec::new();
    for (task, revision, document) in settled {
        let written = writes(client, link, task, revision, document.as_ref());
        changes.extend(isolate(task, written, refused)?.unwrap_or_default());
    }
    store::write(&client.identity, changes).await
}

/// The tasks that were sent, each with its key and the host's response.
async fn exchange<'a>(
    client: &Client,
    link: &Link,
    batch: &'a [Task],
    refused: &mut BTreeMap<Name, String>,
) -> Result<Vec<(&'a Task, String, Outcome)>, ApiError> {
    let (kind, mut sent) = (batch[0].name.kind, Vec::new());
    let request = match batch[0].step {
        Step::Discard => {
            let gone = |task| (task, String::new(), Outcome::Stored { revision: 0, item: None });
            return Ok(batch.iter().map(gone).collect());
        }
        Step::Download => {
            sent.extend(batch.iter().map(|task| (task, listed_key(task))));
            Request::Get(kind, batch.iter().map(listed_key).collect())
        }
        Step::Upload | Step::Publish => {
            let mut uploads = Vec::new();
            for task in batch {
                let prepared = prepare(client, link, task).await;
                if let Some(upload) = isolate(task, prepared, refused)?.flatten() {
                    sent.push((task, upload.key.clone()));
                    uploads.push(upload);
                }
            }
            Request::Put(kind, uploads)
        }
    };
    let Response::Entries(outcomes) = client.call(&link.host, request).await? else {
        return Err(unexpected());
    };
    Ok(sent.into_iter().zip(outcomes).map(|((task, key), it)| (task, key, it)).collect())
}

fn listed_key(task: &Task) -> String {
    task.remote.as_ref().map(|remote| remote.key.clone()).unwrap_or_default()
}

/// Sends a document's pictures. Returns `None` if the document has changed since the scan.
async fn prepare(client: &Client, link: &Link, task: &Task) -> Result<Option<Upload>, ApiError> {
    let document = store::read(&client.identity, &task.name)?;
    if document.as_ref().map(|it| hash(&it.item)) != task.local.hash {
        return Ok(None);
    }
    let deletion = Upload {
        key: listed_key(task),
        item: None,
        updated_ms: task.local.updated_ms,
        base: task.remote.as_ref().map_or(0, |remote| remote.revision),
        announce: task.step == Step::Publish,
    };
    let Some(mut document) = document else { return Ok(Some(deletion)) };
    edit::check(&document.key, &document.item).map_err(|it| rhizome_social::refused(&it))?;
    for file in uploads::files_of(&document.item) {
        let Some(blob) = document.image(&file) else { continue };
        if blob.bytes > picture::BYTES_MAX as u64 {
            return Err(ApiError::new(Problem::TOO_LARGE, format!("{file} is larger than 3 MiB")));
        }
        let bytes = attachments::contents(&client.identity, blob).await?;
        client.call(&link.host, Request::PutPicture(file, bytes.into())).await?;
    }
    // The user edits the text, and the host renders it again.
    if let Item::Post(post) = &mut document.item
        && task.local.marker.as_ref().is_none_or(|marker| marker.hash != task.local.hash)
    {
        post.html.clear();
    }
    Ok(Some(Upload { key: document.key, item: Some(document.item), ..deletion }))
}

/// Adds the attachments that the pod has, and downloads the others.
async fn with_pictures(
    client: &Client,
    link: &Link,
    task: &Task,
    mut document: Document,
) -> Result<Document, ApiError> {
    if document.name() != task.name {
        return Err(unexpected());
    }
    let before = store::read(&client.identity, &task.name)?;
    for file in uploads::files_of(&document.item) {
        if let Some(blob) = before.as_ref().and_then(|it| it.image(&file)) {
            document.images.push(blob.clone());
            continue;
        }
        let response = client.call(&link.host, Request::GetPicture(file.clone())).await?;
        let Response::Picture(bytes) = response else { return Err(unexpected()) };
        if let Some(bytes) = bytes {
            document.images.push(store::attach(&client.identity, &file, &bytes)?);
        }
    }
    Ok(document)
}

/// The marker, and the host's version of the document unless the user has edited it meanwhile.
fn writes(
    client: &Client,
    link: &Link,
    task: &Task,
    revision: u64,
    document: Option<&Document>,
) -> Result<Vec<Mutation>, ApiError> {
    let current = store::read(&client.identity, &task.name)?.map(|it| hash(&it.item));
    let is_edited = current != task.local.hash;
    // A deletion that the listing did not show has not been counted towards the limit.
    let is_unplanned =
        document.is_none() && task.remote.as_ref().is_some_and(|it| it.hash.is_some());
    if task.step == Step::Download && (is_edited || is_unplanned) {
        return Ok(Vec::new());
    }
    let is_upload = matches!(task.step, Step::Upload | Step::Publish);
    if is_upload && document.is_none() && task.local.hash.is_some() {
        return Err(ApiError::new(Problem::INVALID, "the host did not store it"));
    }
    let (account, era) = (link.account.clone(), link.era.clone());
    let marker = Marker { account, era, revision, hash: document.map(|it| hash(&it.item)) };
    let mut changes = vec![marker.write(&task.name)?];
    if !is_edited && current != marker.hash {
        let delete = || rhizome_request::delete(&task.name.path());
        changes.push(document.map_or_else(delete, Document::write)?);
    }
    Ok(changes)
}

/// Records an error that concerns only this entry, and passes on any other.
fn isolate<T>(
    task: &Task,
    result: Result<T, ApiError>,
    refused: &mut BTreeMap<Name, String>,
) -> Result<Option<T>, ApiError> {
    let own = [
        Problem::INVALID,
        Problem::TOO_LARGE,
        Problem::QUOTA,
        Problem::NOT_PERMITTED,
        Problem::FILE_UNAVAILABLE,
    ];
    match result {
        Err(error) if own.iter().any(|problem| problem.id == error.id) => {
            refused.insert(task.name.clone(), error.message);
            Ok(None)
        }
        other => other.map(Some),
    }
}
