//! Encrypts and stores an attachment as its chunks arrive.

use super::invalid;
use crate::replica::{Clock, Replica};
use data_encoding::BASE64;
use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::Builder;
use rhizome_block::{Block, Cid};
use rhizome_replica::PinSet;
use rhizome_schema::BlobRef;
use rhizome_seal::seal_block_uncompressed;
use serde_json::Value as Json;

/// An upload that receives nothing for this long was abandoned.
const IDLE_MS_MAX: u64 = 60 * 60_000;

#[derive(Default)]
pub(super) struct Upload {
    id: String,
    offset: u64,
    updated_ms: u64,
    builder: Builder,
    /// Sorted, without duplicates.
    blocks: Vec<Cid>,
}

impl Replica {
    /// Takes `{id, offset, bytes}`. With `last`, `type` and `name`, returns the reference.
    pub(crate) fn write_attachment(
        &mut self,
        clock: &mut Clock<'_>,
        request: &Json,
    ) -> Result<Json, ApiError> {
        let text = |field| request[field].as_str().ok_or_else(|| invalid(field));
        let chunk = BASE64.decode(text("bytes")?.as_bytes()).map_err(|_| invalid("bytes"))?;
        let offset = request["offset"].as_u64().ok_or_else(|| invalid("offset"))?;
        let mut upload = self.take_upload(clock().now_ms, text("id")?, offset)?;
        let secret = self.engine.replica().keys().newest_secret().ok_or_else(|| {
            ApiError::new(Problem::LOCKED, "cannot store attachments: this device has no keys")
        })?;
        let mut blocks = Vec::new();
        let mut seal = |plain: &[u8]| {
            let sealed = seal_block_uncompressed(secret, plain);
            let link = sealed.link();
            if let Err(at) = upload.blocks.binary_search(&sealed.cid) {
                upload.blocks.insert(at, sealed.cid);
                blocks.push(Block { cid: sealed.cid, bytes: sealed.bytes });
            }
            link
        };
        upload.builder.push(&chunk, &mut seal);
        if request["last"] != true {
            self.keep_blocks(clock, blocks)?;
            upload.offset += chunk.len() as u64;
            self.transfers.uploads.push(upload);
            return Ok(Json::Null);
        }
        let tree = upload.builder.finish(&mut seal);
        let reference = BlobRef {
            link: tree.link.cid,
            key: tree.link.key,
            bytes: tree.bytes,
            depth: tree.depth,
            media_type: text("type")?.to_owned(),
            name: text("name").ok().map(str::to_owned),
        };
        self.pin_set(clock, PinSet::attachment(upload.blocks, blocks))?;
        Ok(rhizome_request::value_json(&reference.to_value()))
    }

    fn take_upload(&mut self, now_ms: u64, id: &str, offset: u64) -> Result<Upload, ApiError> {
        let uploads = &mut self.transfers.uploads;
        let known = uploads.iter().position(|upload| upload.id == id);
        let upload = known.map(|at| uploads.swap_remove(at)).unwrap_or_default();
        uploads.retain(|other| now_ms.abs_diff(other.updated_ms) < IDLE_MS_MAX);
        if upload.offset != offset {
            let message = "cannot store the attachment: the pod was reopened during the upload";
            return Err(ApiError::new(Problem::ABORTED, message).hint("upload it again"));
        }
        Ok(Upload { id: id.to_owned(), updated_ms: now_ms, ..upload })
    }
}
