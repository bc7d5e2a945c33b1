//! Encrypts a link's files, and uploads the blocks that the host lacks.

use super::capacity;
use super::client::Client;
use super::record::Record;
use super::rows::{RECIPE, Row, Supply, object};
use super::served::Served;
use crate::cipher::{CHUNK_BYTES, Object};
use crate::listing::{Layout, Listed, Listing};
use crate::protocol::{BlockName, Planned, Request, Status, total};
use rhizome_api::format::bytes;
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::LinkEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_files::Digest;
use rhizome_handlers::Context;
use rhizome_handlers::outgoing::{Cleaning, Contents, Include, Outgoing, Reader};
use rhizome_home::clock;
use std::collections::BTreeSet;
use tokio::sync::mpsc::Sender;

/// A request is sent once it has this much, so that it stays below the limit of a frame.
const BATCH_BYTES: usize = 5 << 19;

const NOT_STORED: &str = "its approved contents are no longer stored";

/// What a link should serve.
pub(super) struct Draft {
    layout: Layout,
    title: String,
    /// The files that fit the link.
    rows: Vec<Row>,
    /// The others.
    excess: Vec<Omitted>,
    /// The path of the first file, and the number of all that were selected.
    first: Option<String>,
    count: usize,
}

/// A draft whose blocks the host has.
pub(super) struct Staged {
    pub(super) omitted: Vec<Omitted>,
    /// Whether another attempt could include more.
    pub(super) may_grow: bool,
    /// Whether it lacks a file that only the host had.
    pub(super) has_loss: bool,
    pub(super) revision: String,
    /// Whether the host already has this revision.
    pub(super) is_served: bool,
    blocks: BTreeSet<BlockName>,
    listing: Vec<u8>,
}

/// Why a file is left out.
enum Left {
    Permanently(String),
    Temporarily(ApiError),
}

/// The plaintext of an object.
#[derive(Clone, Copy)]
enum Plain<'a> {
    Bytes(&'a [u8]),
    Stored(&'a Contents),
    Cleaned(&'a Contents, &'a Cleaning),
    Served(Object, &'a Cleaning),
}

impl Draft {
    /// `omitted` counts the files that were left out earlier.
    pub(super) fn new(layout: Layout, title: String, all: Vec<Row>, omitted: usize) -> Self {
        let (first, count) = (all.first().map(|it| it.file.path.clone()), all.len() + omitted);
        let left_out = capacity::excess(&Vec::from_iter(all.iter().map(|it| it.file.clone())));
        let (mut rows, mut excess) = (Vec::new(), Vec::new());
        for (at, row) in all.into_iter().enumerate() {
            if left_out.contains(&at) {
                excess.push(Omitted { path: row.file.path, reason: capacity::LIMIT.to_owned() });
            } else {
                rows.push(row);
            }
        }
        Self { layout, title, rows, excess, first, count }
    }

    pub(super) fn of(outgoing: &Outgoing, rows: Vec<Row>) -> Self {
        Self::new(outgoing.layout, outgoing.title.clone(), rows, 0)
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    /// The files that exceed the capacity of a link. An update leaves them out.
    pub(super) fn excess(&self) -> &[Omitted] {
        &self.excess
    }

    /// Changes with the draft. The host has this revision once nothing more can be included.
    pub(super) fn revision(&self, record: &Record) -> String {
        let files = Vec::from_iter(self.rows.iter().map(|row| row.file.clone()));
        revision(record, &self.listing(record, &files))
    }

    /// Uploads the files. The user's upload has `events`, and fails where the pod's own leaves a
    /// file out for now: that one must also stop serving what was deleted.
    pub(super) async fn stage(
        &self,
        client: &Client,
        record: &Record,
        context: &dyn Context,
        events: Option<&Sender<LinkEvent>>,
    ) -> Result<Staged, ApiError> {
        let mut upload = Upload::begin((client, record, context), self, events).await?;
        let (mut files, mut omitted) = (Vec::new(), Vec::new());
        let (mut may_grow, mut has_loss) = (false, false);
        for row in &self.rows {
            let reason = match upload.file(row).await? {
                Ok(()) if upload.previews(row).await? => {
                    files.push(row.file.clone());
                    continue;
                }
                Ok(()) => {
                    may_grow = true;
                    files.push(Listed { thumbnail: None, preview: None, ..row.file.clone() });
                    continue;
                }
                Err(Left::Permanently(reason)) => reason,
                Err(Left::Temporarily(error)) if events.is_some() => {
                    let message = format!("cannot share {}: {}", row.file.path, error.message);
                    return Err(ApiError { message, ..error });
                }
                Err(Left::Temporarily(error)) => {
                    may_grow = true;
                    has_loss |= matches!(row.supply, Supply::Nothing);
                    error.message
                }
            };
            omitted.push(Omitted { path: row.file.path.clone(), reason });
        }
        if let (Some(first), true) = (omitted.first(), files.is_empty() && events.is_some()) {
            let message = format!("cannot share {}: {}", first.path, first.reason);
            let hint = "add --originals to share photos and videos with their locations";
            return Err(ApiError::new(Problem::INVALID, message).hint(hint));
        }
        upload.flush().await?;
        let (blocks, listing) =
            (files.iter().flat_map(blocks_of).collect(), self.listing(record, &files));
        let revision = if may_grow { revision(record, &listing) } else { self.revision(record) };
        let is_served = revision == upload.planned.revision;
        Ok(Staged { omitted, may_grow, has_loss, revision, is_served, blocks, listing })
    }

    fn listing(&self, record: &Record, files: &[Listed]) -> Vec<u8> {
        // A note or a single file is the first one.
        let has_first = files.first().map(|it| &it.path) == self.first.as_ref();
        let is_kept = has_first || self.layout == Layout::Album;
        let layout = if is_kept { self.layout } else { Layout::Folder };
        let (title, omitted) = (&self.title, self.count - files.len());
        let is_text = |it: &Include| matches!(it, Include::Comments | Include::Properties);
        let hidden_text = record.include().iter().any(is_text);
        Listing { v: 1, layout, title, files, omitted, hidden_text }.to_bytes()
    }
}

impl Staged {
    /// Uploads the listing, and has the host serve it.
    pub(super) async fn commit(
        &self,
        client: &Client,
        record: &Record,
    ) -> Result<Status, ApiError> {
        let (id, listing) = (&record.id, listing_object(record, &self.listing));
        for (number, chunk) in (0..).zip(self.listing.chunks(CHUNK_BYTES)) {
            let blocks = vec![listing.block(number)];
            let block = listing.encrypt(number, clock::random(), chunk.to_vec());
            let request = Request::Put { id: id.clone(), blocks, is_listing: true };
            client.call::<()>(&request, &block).await?;
        }
        let blocks = self.blocks.iter().cloned().chain(listing.blocks()).collect();
        let head = record.head_key.head(id, clock::random(), listing);
        let (id, revision) = (id.clone(), self.revision.clone());
        client.call(&Request::Commit { id, blocks, head, revision }, &[]).await
    }
}

fn listing_object(record: &Record, listing: &[u8]) -> Object {
    object(record.secret, &Digest::of(listing).to_string(), "", listing.len() as u64)
}

fn revision(record: &Record, listing: &[u8]) -> String {
    listing_object(record, listing).key.derive(&[b"revision ", RECIPE.as_bytes()]).name()
}

fn blocks_of(file: &Listed) -> impl Iterator<Item = BlockName> + use<> {
    file.objects().flat_map(Object::blocks)
}

struct Upload<'a> {
    client: &'a Client,
    record: &'a Record,
    reader: Reader<'a>,
    served: Served<'a>,
    /// Kept up to date as blocks join the batch.
    planned: Planned,
    /// The next request.
    names: Vec<BlockName>,
    batch: Vec<u8>,
    events: Option<&'a Sender<LinkEvent>>,
    files: u64,
    total: u64,
    sent_bytes: u64,
}

impl<'a> Upload<'a> {
    async fn begin(
        (client, record, context): (&'a Client, &'a Record, &'a dyn Context),
        draft: &Draft,
        events: Option<&'a Sender<LinkEvent>>,
    ) -> Result<Self, ApiError> {
        if events.is_some() && !draft.excess.is_empty() {
            let error = ApiError::new(Problem::TOO_LARGE, capacity::LIMIT);
            return Err(error.hint("share a part of it"));
        }
        let blocks = draft.rows.iter().flat_map(|row| blocks_of(&row.file)).collect();
        let request = Request::Plan { id: record.id.clone(), blocks };
        let planned: Planned = client.call(&request, &[]).await?;
        if events.is_some() {
            check_quota(total(&planned.missing), planned.free_bytes)?;
        }
        Ok(Self {
            client,
            record,
            reader: Reader::new(context),
            served: Served::new(client, record),
            planned,
            names: Vec::new(),
            batch: Vec::new(),
            events,
            files: 0,
            total: draft.rows.len() as u64,
            sent_bytes: 0,
        })
    }

    fn missing(&self, object: Object) -> Vec<BlockName> {
        object.blocks().filter(|name| self.planned.missing.contains(name)).collect()
    }

    /// The outer error is the host's, and ends the upload.
    async fn file(&mut self, Row { file, supply }: &Row) -> Result<Result<(), Left>, ApiError> {
        self.files += 1;
        let (object, missing) = (file.object, self.missing(file.object));
        if missing.is_empty() {
            return Ok(Ok(()));
        }
        if let Err(error) = check_quota(total(&missing), self.planned.free_bytes) {
            return Ok(Err(Left::Temporarily(error)));
        }
        let not_stored = || ApiError::new(Problem::DAMAGED, NOT_STORED);
        let read = match supply {
            Supply::Item(item) => match self.reader.clean(item, &self.record.include()).await {
                Ok(Ok(cleaning)) if cleaning.bytes(item.contents.bytes()) == object.bytes => {
                    self.object(object, Plain::Cleaned(&item.contents, &cleaning)).await?
                }
                // Its text could not be read when it got its key.
                Ok(Ok(_)) => Err(ApiError::new(Problem::ABORTED, "it was not available")),
                Ok(Err(refusal)) => return Ok(Err(Left::Permanently(refusal.to_string()))),
                Err(error) => Err(error),
            },
            Supply::Text(text) => self.object(object, Plain::Bytes(text)).await?,
            Supply::Served(old, cleaning) => {
                // Leaving it out would delete its only copy.
                Ok(self.object(object, Plain::Served(*old, cleaning)).await??)
            }
            Supply::Nothing => Err(not_stored()),
        };
        Ok(read.map_err(Left::Temporarily))
    }

    /// Returns whether the host has them. A file is shared without them otherwise.
    async fn previews(&mut self, Row { file, supply }: &Row) -> Result<bool, ApiError> {
        let stored = match supply {
            Supply::Item(item) => [item.thumbnail.as_ref(), item.preview.as_ref()],
            _ => [None, None],
        };
        for pair in [(file.thumbnail, stored[0]), (file.preview, stored[1])] {
            let (Some(object), contents) = pair else { continue };
            let is_stored = match (total(&self.missing(object)), contents) {
                (0, _) => true,
                (bytes, Some(contents)) if bytes <= self.planned.free_bytes => {
                    self.object(object, Plain::Stored(contents)).await?.is_ok()
                }
                _ => false,
            };
            if !is_stored {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The inner error is the reader's.
    async fn object(
        &mut self,
        object: Object,
        plain: Plain<'_>,
    ) -> Result<Result<(), ApiError>, ApiError> {
        for number in 0..object.block_count() {
            let (name, offset) = (object.block(number), number * CHUNK_BYTES as u64);
            if !self.planned.missing.contains(&name) {
                continue;
            }
            let chunk = match self.read(plain, offset, object.chunk_bytes(number)).await {
                Ok(chunk) => chunk,
                Err(error) => return Ok(Err(error)),
            };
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

    async fn read(
        &mut self,
        plain: Plain<'_>,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, ApiError> {
        let range = |bytes: &[u8]| bytes[offset as usize..][..length].to_vec();
        match plain {
            Plain::Bytes(bytes) => Ok(range(bytes)),
            Plain::Served(_, Cleaning::Text(text)) => Ok(range(text)),
            Plain::Served(object, Cleaning::Patches(patches)) => {
                let mut chunk = self.served.read(object, offset, length).await?;
                patches.apply(offset, &mut chunk);
                Ok(chunk)
            }
            Plain::Stored(contents) => self.reader.read(contents, offset, length).await,
            Plain::Cleaned(contents, cleaning) => {
                self.reader.read_cleaned(contents, cleaning, offset, length).await
            }
        }
    }

    async fn flush(&mut self) -> Result<(), ApiError> {
        let (blocks, batch) = (std::mem::take(&mut self.names), std::mem::take(&mut self.batch));
        if blocks.is_empty() {
            return Ok(());
        }
        let request = Request::Put { id: self.record.id.clone(), blocks, is_listing: false };
        self.client.call::<()>(&request, &batch).await?;
        self.sent_bytes += batch.len() as u64;
        if let Some(events) = self.events {
            let Self { files, total, sent_bytes: bytes, .. } = *self;
            // A slow reader only misses some progress.
            let _ = events.try_send(LinkEvent::Uploading { files, total, bytes });
        }
        Ok(())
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
