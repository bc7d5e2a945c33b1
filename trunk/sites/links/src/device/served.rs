//! Reads back what the host serves.

use super::client::Client;
use super::list::List;
use super::record::Record;
use crate::cipher::{CHUNK_BYTES, Object};
use crate::protocol::{BlockName, LinkId};
use rhizome_api::{ApiError, Problem};

const LISTING_BYTES_MAX: u64 = 64 << 20;

/// Reads the objects of one link, and keeps the last chunk.
pub(super) struct Served<'a> {
    client: &'a Client,
    id: LinkId,
    cached: Option<(BlockName, Vec<u8>)>,
}

impl<'a> Served<'a> {
    pub(super) fn new(client: &'a Client, record: &Record) -> Self {
        Self { client, id: record.id.clone(), cached: None }
    }

    /// The listing.
    pub(super) async fn list(client: &'a Client, record: &Record) -> Result<List, ApiError> {
        let head = client.read(&record.id, None).await?;
        let listing = record.head_key.open(&record.id, &head);
        let listing = listing.filter(|it| it.bytes <= LISTING_BYTES_MAX).ok_or_else(damaged)?;
        let json = Self::new(client, record).read(listing, 0, listing.bytes as usize).await?;
        serde_json::from_slice(&json).map_err(|_| damaged())
    }

    pub(super) async fn read(
        &mut self,
        object: Object,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, ApiError> {
        let end = offset.checked_add(length as u64).filter(|end| *end <= object.bytes);
        let (mut bytes, mut at, end) = (Vec::new(), offset, end.ok_or_else(damaged)?);
        while at < end {
            let (number, start) = (at / CHUNK_BYTES as u64, (at % CHUNK_BYTES as u64) as usize);
            let name = object.block(number);
            let chunk = match self.cached.take() {
                Some((known, chunk)) if known == name => chunk,
                _ => {
                    let block = self.client.read(&self.id, Some(name.clone())).await?;
                    object.decrypt(number, block).ok_or_else(damaged)?
                }
            };
            let taken = (chunk.len() - start).min((end - at) as usize);
            bytes.extend(&chunk[start..start + taken]);
            at += taken as u64;
            self.cached = Some((name, chunk));
        }
        Ok(bytes)
    }
}

fn damaged() -> ApiError {
    ApiError::new(Problem::DAMAGED, "the host's copy of the link is damaged")
}
