//! An account's picture files on the host. A file belongs to the entries that name it, or for a
//! day to the list of pending uploads.

use crate::picture::{self, Picture};
use crate::reply::{Failure, Reply};
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use rhizome_activity::time::DAY_MS;
use rhizome_activity::{Item, Kind, Media, actor_number};
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_host::records;
use rhizome_node::Node;
use rhizome_social::host::Account;
use serde::{Deserialize, Serialize};
use std::io;

const PENDING_KEY: &str = "uploads";

/// Beyond this, the oldest pending uploads expire early.
const PENDING_MAX: usize = 64;

/// Uploads with their times, oldest first.
#[derive(Default, Deserialize, Serialize)]
struct Pending {
    uploads: Vec<(u64, Media)>,
}

/// The names of the uploaded files that an item shows.
#[must_use]
pub fn files_of(item: &Item) -> Vec<String> {
    let media: Vec<&Media> = match item {
        Item::Post(post) => post.media.iter().collect(),
        Item::Profile(profile) => profile.avatar.iter().chain(&profile.header).collect(),
        _ => Vec::new(),
    };
    let names = media.into_iter().map(|media| media.location.clone());
    names.filter(|name| picture::media_type(name).is_some()).collect()
}

/// Reads a file, if it exists.
///
/// # Errors
///
/// Fails if the name is invalid or the store is unavailable.
pub fn read(account: &Account, name: &str) -> Result<Option<Vec<u8>>, ApiError> {
    let key = key(account, name)?;
    Ok(perform(|| account.node.records().get(&key))?.map(|record| record.bytes))
}

/// Stores a file and charges it to the quota, unless it exists.
///
/// # Errors
///
/// Fails if the file is invalid, the quota is used up, or the store is unavailable.
pub fn store(account: &Account, name: &str, bytes: &[u8]) -> Result<(), ApiError> {
    let format = image::guess_format(bytes).ok().map(|format| format.to_mime_type());
    if bytes.len() > picture::BYTES_MAX || format != picture::media_type(name) {
        return Err(ApiError::new(Problem::INVALID, "a picture has the wrong format or size"));
    }
    if read(account, name)?.is_some() {
        return Ok(());
    }
    let (key, size) = (key(account, name)?, bytes.len() as i64);
    account.charge(size)?;
    let created = perform(|| account.node.records().create(&key, bytes));
    if !matches!(created, Ok(Some(_))) {
        account.charge(-size)?;
    }
    created.map(drop)
}

/// Deletes those of the files that no entry shows.
///
/// # Errors
///
/// Fails if the store is unavailable.
pub fn release(account: &Account, mut names: Vec<String>) -> Result<(), ApiError> {
    if names.is_empty() {
        return Ok(());
    }
    let state = account.state()?;
    let entries = state.live(Kind::Post).chain(state.live(Kind::Profile));
    for used in entries.filter_map(|(_, entry)| entry.item.as_ref()).flat_map(files_of) {
        names.retain(|name| *name != used);
    }
    drop(state);
    for name in names {
        if let Some(bytes) = read(account, &name)? {
            records::delete(&account.node, &key(account, &name)?)?;
            account.charge(-(bytes.len() as i64))?;
        }
    }
    Ok(())
}

/// Deletes the uploads that no post has used in time.
///
/// # Errors
///
/// Fails if the store is unavailable.
pub fn expire(account: &Account) -> Result<(), ApiError> {
    let (uploads, now_ms) = (pending(account)?, clock::now_ms());
    let old = uploads.iter().take_while(|(at_ms, _)| at_ms + DAY_MS < now_ms).count();
    let count = old.max(uploads.len().saturating_sub(PENDING_MAX));
    let names: Vec<_> = uploads.into_iter().take(count).map(|(_, it)| it.location).collect();
    release(account, names.clone())?;
    unlist(account, &names)
}

/// Stores a pending upload. It is listed first, so that a crash leaves no file behind.
pub(crate) fn add(account: &Account, picture: Picture) -> Result<Media, ApiError> {
    expire(account)?;
    change(account, |uploads| uploads.push((clock::now_ms(), picture.media.clone())))?;
    store(account, &picture.media.location, &picture.bytes).map(|()| picture.media)
}

/// Removes uploads from the pending list.
pub(crate) fn unlist(account: &Account, names: &[String]) -> Result<(), ApiError> {
    if names.is_empty() {
        return Ok(());
    }
    change(account, |uploads| uploads.retain(|(_, media)| !names.contains(&media.location)))
}

/// The pending upload with this [`id`].
pub(crate) fn find(account: &Account, wanted: &str) -> Result<Option<Media>, ApiError> {
    Ok(pending(account)?.into_iter().map(|(_, media)| media).find(|media| id(media) == wanted))
}

pub(crate) fn edit(
    account: &Account,
    wanted: &str,
    apply: impl Fn(&mut Media),
) -> Result<(), ApiError> {
    change(account, |uploads| {
        for (_, media) in uploads.iter_mut().filter(|(_, media)| id(media) == wanted) {
            apply(media);
        }
    })
}

/// The id that clients use.
pub(crate) fn id(media: &Media) -> String {
    actor_number(&media.location).to_string()
}

/// Knowing a file's random name authorizes the request: other servers fetch without signing.
pub(crate) async fn serve(
    State(node): State<Node>,
    Path((name, file)): Path<(String, String)>,
    headers: HeaderMap,
) -> Reply {
    let media_type = picture::media_type(&file).ok_or_else(Failure::not_found)?;
    let account = Account::find(&node, &crate::domain(&node, &headers)?, &name)?;
    let bytes = read(&account.ok_or_else(Failure::not_found)?, &file)?;
    Ok(respond(media_type, bytes.ok_or_else(Failure::not_found)?))
}

pub(crate) async fn blank() -> Response {
    respond("image/png", picture::blank())
}

fn respond(media_type: &str, bytes: Vec<u8>) -> Response {
    let headers = [
        ("content-type", media_type),
        ("cache-control", "private, max-age=86400, immutable"),
        ("content-security-policy", "default-src 'none'; sandbox"),
    ];
    (headers, bytes).into_response()
}

fn pending(account: &Account) -> Result<Vec<(u64, Media)>, ApiError> {
    let stored: Option<Pending> = records::read(&account.node, &account.key(PENDING_KEY))?;
    Ok(stored.unwrap_or_default().uploads)
}

fn change(account: &Account, apply: impl Fn(&mut Vec<(u64, Media)>)) -> Result<(), ApiError> {
    records::update(&account.node, &account.key(PENDING_KEY), |stored: Option<Pending>| {
        let mut pending = stored.unwrap_or_default();
        apply(&mut pending.uploads);
        Ok((pending, ()))
    })
}

fn key(account: &Account, name: &str) -> Result<String, ApiError> {
    let key = picture::media_type(name).map(|_| account.key(&format!("media/{name}")));
    key.ok_or_else(|| ApiError::new(Problem::INVALID, "invalid picture name"))
}

fn perform<T>(call: impl FnOnce() -> io::Result<T>) -> Result<T, ApiError> {
    block_in_place(call).map_err(|error| {
        ApiError::new(Problem::HOST_STORAGE, "cannot access a picture").caused_by(&error)
    })
}
