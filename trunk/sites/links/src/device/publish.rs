//! Encrypts a selection, and uploads the blocks that the host lacks.
//!
//! An object's key depends only on the link's secret and the contents, so its blocks are known by
//! name before anything is read. That makes uploads resumable, and updates incremental.

use super::capacity;
use super::client::Client;
use super::contents::{Contents, Reader};
use super::record::Record;
use super::select::{Item, Selection};
use crate::cipher::{CHUNK_BYTES, Object};
use crate::listing::{Layout, Listed, Listing};
use crate::protocol::{BlockName, Planned, Request, Status, total};
use rhizome_api::format::bytes;
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::LinkEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_location::Patches;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::mpsc::Sender;

/// A request is sent once it has this much, so that it stays below the limit of a frame.
const BATCH_BYTES: usize = 5 << 19;

/// A selection with the keys of one link.
pub(super) struct Draft<'a> {
    record: &'a Record,
    selection: &'a Selection,
    /// The items that fit the link.
    items: Vec<&'a Item>,
    /// One for each of `items`.
    files: Vec<Listed>,
    /// The others.
    excess: Vec<Omitted>,
}

pub(super) struct Published {
    /// Absent if the host already served this listing.
    pub(super) status: Option<Status>,
    pub(super) omitted: Vec<Omitted>,
    /// Whether another attempt could include more.
    pub(super) may_grow: bool,
}

/// Why a file is left out.
enum Left {
    Permanently(String),
    Temporarily(ApiError),
}

impl<'a> Draft<'a> {
    pub(super) fn new(record: &'a Record, selection: &'a Selection) -> Self {
        let list = |item: &Item| {
            // The extension affects what is removed.
            let extension = item.path.rsplit_once('.').map_or("", |(_, it)| it).to_lowercase();
            let recipe = if record.originals { String::new() } else { format!("1.{extension}") };
            Listed {
                path: item.path.clone(),
                object: object(record, &item.contents, &recipe),
                caption: item.caption.clone(),
                target: item.target.clone(),
                thumbnail: item.thumbnail.as_ref().map(|it| object(record, it, "")),
                preview: item.preview.as_ref().map(|it| object(record, it, "")),
            }
        };
        let all = Vec::from_iter(selection.items.iter().map(list));
        let left_out = capacity::excess(&all);
        let (mut items, mut files, mut excess) = (Vec::new(), Vec::new(), Vec::new());
        for (at, (item, file)) in selection.items.iter().zip(all).enumerate() {
            if left_out.contains(&at) {
                excess.push(Omitted { path: file.path, reason: capacity::LIMIT.to_owned() });
            } else {
                items.push(item);
                files.push(file);
            }
        }
        Self { record, selection, items, files, excess }
    }

    /// The files that exceed the capacity of a link. An update leaves them out.
    pub(super) fn excess(&self) -> &[Omitted] {
        &self.excess
    }

    /// Changes with the selection. The host has this revision once nothing more can be included.
    pub(super) fn revision(&self) -> String {
        revision(object(self.record, &self.listing(&self.files), ""))
    }

    /// Uploads and commits. The first upload has `events`, and fails where an update leaves a file
    /// out for now: an update must also stop serving what was deleted.
    pub(super) async fn publish(
        &self,
        client: &Client,
        reader: Reader,
        events: Option<&Sender<LinkEvent>>,
    ) -> Result<Published, ApiError> {
        let mut upload = Upload::begin(client, self, reader, events).await?;
        let (mut files, mut omitted, mut may_grow) = (Vec::new(), Vec::new(), false);
        for (item, file) in self.items.iter().zip(&self.files) {
            let reason = match upload.item(item, file).await? {
                Ok(()) if upload.previews(item, file).await? => {
                    files.push(file.clone());
                    continue;
                }
                Ok(()) => {
                    may_grow = true;
                    files.push(Listed { thumbnail: None, preview: None, ..file.clone() });
                    continue;
                }
                Err(Left::Permanently(reason)) => reason,
                Err(Left::Temporarily(error)) if events.is_some() => {
                    let message = format!("cannot share {}: {}", item.path, error.message);
                    return Err(ApiError { message, ..error });
                }
                Err(Left::Temporarily(error)) => {
                    may_grow = true;
                    error.message
                }
            };
            omitted.push(Omitted { path: item.path.clone(), reason });
        }
        if let (Some(first), true) = (omitted.first(), files.is_empty() && events.is_some()) {
            let message = format!("cannot share {}: {}", first.path, first.reason);
            let hint = "add --originals to share photos and videos with their locations";
            return Err(ApiError::new(Problem::INVALID, message).hint(hint));
        }
        let mut blocks = BTreeSet::from_iter(files.iter().flat_map(blocks_of));
        let contents = self.listing(&files);
        let listing = object(self.record, &contents, "");
        let revision = if may_grow { revision(listing) } else { self.revision() };
        if revision == upload.planned.revision {
            return Ok(Published { status: None, omitted, may_grow });
        }
        upload.listing(listing, &contents).await?;
        blocks.extend(listing.blocks());
        let id = self.record.id.clone();
        let head = self.record.head_key.head(&id, clock::random(), listing);
        let status = client.call(&Request::Commit { id, blocks, head, revision }, &[]).await?;
        Ok(Published { status: Some(status), omitted, may_grow })
    }

    fn listing(&self, files: &[Listed]) -> Contents {
        let (mut layout, title) = (self.selection.layout, &self.selection.title);
        // A note or a single file is the first one.
        if files.first().map(|it| &it.path) != self.selection.items.first().map(|it| &it.path)
            && layout != Layout::Album
        {
            layout = Layout::Folder;
        }
        let omitted = self.selection.items.len() - files.len();
        Contents::Inline(Arc::new(Listing { v: 1, layout, title, files, omitted }.to_bytes()))
    }
}

fn object(record: &Record, contents: &Contents, recipe: &str) -> Object {
    let name = format!("object {}\n{recipe}", contents.id());
    Object { key: record.secret.derive(&[name.as_bytes()]), bytes: contents.bytes() }
}

fn revision(listing: Object) -> String {
    listing.key.derive(&[b"revision"]).name()
}

fn blocks_of(file: &Listed) -> impl Iterator<Item = BlockName> + use<> {
    file.objects().flat_map(Object::blocks)
}

struct Upload<'a> {
    client: &'a Client,
    record: &'a Record,
    reader: Reader,
    /// Kept up to date as blocks join the batch.
    planned: Planned,
    /// The next request.
    names: Vec<BlockName>,
    batch: Vec<u8>,
    is_listing: bool,
    events: Option<&'a Sender<LinkEvent>>,
    files: u64,
    total: u64,
    sent_bytes: u64,
}

impl<'a> Upload<'a> {
    async fn begin(
        client: &'a Client,
        draft: &Draft<'a>,
        reader: Reader,
        events: Option<&'a Sender<LinkEvent>>,
    ) -> Result<Self, ApiError> {
        if events.is_some() && !draft.excess.is_empty() {
            let error = ApiError::new(Problem::TOO_LARGE, capacity::LIMIT);
            return Err(error.hint("share a part of it"));
        }
        let (record, blocks) = (draft.record, draft.files.iter().flat_map(blocks_of).collect());
        let request = Request::Plan { id: record.id.clone(), blocks };
        let planned: Planned = client.call(&request, &[]).await?;
        if events.is_some() {
            check_quota(total(&planned.missing), planned.free_bytes)?;
        }
        let (names, batch, total) = (Vec::new(), Vec::new(), draft.files.len() as u64);
        let (is_listing, files, sent_bytes) = (false, 0, 0);
        Ok(Self {
            client,
            record,
            reader,
            planned,
            names,
            batch,
            is_listing,
            events,
            files,
            total,
            sent_bytes,
        })
    }

    /// The outer error is the host's, and ends the upload.
    async fn item(&mut self, item: &Item, file: &Listed) -> Result<Result<(), Left>, ApiError> {
        self.files += 1;
        let missing =
            Vec::from_iter(blocks_of(file).filter(|it| self.planned.missing.contains(it)));
        if missing.is_empty() {
            return Ok(Ok(()));
        }
        if let Err(error) = check_quota(total(&missing), self.planned.free_bytes) {
            return Ok(Err(Left::Temporarily(error)));
        }
        let mut patches = Patches::default();
        if !self.record.originals {
            patches = match self.reader.plan(&item.path, &item.contents).await {
                Ok(Ok(patches)) => patches,
                Ok(Err(reason)) => return Ok(Err(Left::Permanently(reason.to_string()))),
                Err(error) => return Ok(Err(unreadable(error))),
            };
        }
        Ok(self.object(file.object, &item.contents, &patches).await?.map_err(unreadable))
    }

    /// Returns whether they could be read. A file is shared without them otherwise.
    async fn previews(&mut self, item: &Item, file: &Listed) -> Result<bool, ApiError> {
        for pair in [(file.thumbnail, &item.thumbnail), (file.preview, &item.preview)] {
            if let (Some(object), Some(contents)) = pair
                && self.object(object, contents, &Patches::default()).await?.is_err()
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn listing(&mut self, object: Object, contents: &Contents) -> Result<(), ApiError> {
        self.flush().await?;
        self.is_listing = true;
        self.planned.missing.extend(object.blocks());
        self.object(object, contents, &Patches::default()).await??;
        self.flush().await
    }

    /// The inner error is the reader's.
    async fn object(
        &mut self,
        object: Object,
        contents: &Contents,
        patches: &Patches,
    ) -> Result<Result<(), ApiError>, ApiError> {
        for number in 0..object.block_count() {
            let (name, offset) = (object.block(number), number * CHUNK_BYTES as u64);
            if !self.planned.missing.contains(&name) {
                continue;
            }
            let mut chunk =
                match self.reader.read(contents, offset, object.chunk_bytes(number)).await {
                    Ok(chunk) => chunk,
                    Err(error) => return Ok(Err(error)),
                };
            patches.apply(offset, &mut chunk);
            self.batch.extend(object.encrypt(number, clock::random(), chunk));
            self.planned.free_bytes = self.planned.free_bytes.saturating_sub(total([&name]));
            self.planned.missing.remove(&name);
            self.names.push(name);
            if self.batch.len() >= BATCH_BYTES {
                self.flush().await?;
            }
        }
        Ok(Ok(()))
    }

    async fn flush(&mut self) -> Result<(), ApiError> {
        let (blocks, batch) = (std::mem::take(&mut self.names), std::mem::take(&mut self.batch));
        if blocks.is_empty() {
            return Ok(());
        }
        let (id, is_listing) = (self.record.id.clone(), self.is_listing);
        self.client.call::<()>(&Request::Put { id, blocks, is_listing }, &batch).await?;
        self.sent_bytes += batch.len() as u64;
        if let Some(events) = self.events {
            let Self { files, total, sent_bytes: bytes, .. } = *self;
            // A slow reader only misses some progress.
            let _ = events.try_send(LinkEvent::Uploading { files, total, bytes });
        }
        Ok(())
    }
}

fn unreadable(error: ApiError) -> Left {
    match error.id == Problem::TOO_LARGE.id {
        true => Left::Permanently(error.message),
        false => Left::Temporarily(error),
    }
}

fn check_quota(needed: u64, free: u64) -> Result<(), ApiError> {
    if needed <= free {
        return Ok(());
    }
    let message = format!("the link needs {}, but the quota leaves {}", bytes(needed), bytes(free));
    Err(ApiError::new(Problem::QUOTA, message)
        .hint("revoke other links, or ask for a larger quota"))
}
