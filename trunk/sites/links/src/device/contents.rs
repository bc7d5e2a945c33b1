//! Reads the contents of a link's files from this device or its peers.

use rhizome_api::files::{PART_BYTES, ReadRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{BlobRef, Digest, FolderId, VersionId};
use rhizome_home::blocking::on_pool;
use rhizome_location::{LocationError, Patches};
use rhizome_node::Caller;
use rhizome_node::documents::attachments;
use rhizome_service::PodContext;
use std::sync::Arc;

/// An attachment is read whole.
const ATTACHMENT_BYTES_MAX: u64 = 256 << 20;

/// Immutable bytes in a replica.
#[derive(Clone)]
pub(super) enum Contents {
    Version {
        folder: FolderId,
        version: VersionId,
        blob: BlobRef,
    },
    /// A range of an attachment.
    Attachment {
        blob: BlobRef,
        offset: u64,
        bytes: u64,
    },
    Inline(Arc<Vec<u8>>),
}

impl Contents {
    pub(super) fn attachment(blob: BlobRef) -> Self {
        Self::Attachment { offset: 0, bytes: blob.bytes, blob }
    }

    pub(super) fn bytes(&self) -> u64 {
        match self {
            Self::Version { blob, .. } => blob.bytes,
            Self::Attachment { bytes, .. } => *bytes,
            Self::Inline(bytes) => bytes.len() as u64,
        }
    }

    /// Equal only for equal bytes. It is no hash that a member of a space could merely claim.
    pub(super) fn id(&self) -> String {
        match self {
            Self::Version { blob, .. } => format!("{} 0 {}", blob.link, blob.bytes),
            Self::Attachment { blob, offset, bytes } => format!("{} {offset} {bytes}", blob.link),
            Self::Inline(bytes) => Digest::of(bytes).to_string(),
        }
    }
}

/// Reads ranges of one [`Contents`] after another, and keeps the last piece that it fetched.
#[derive(Clone)]
pub(super) struct Reader {
    caller: Caller,
    /// The name of the piece, and its bytes.
    cached: (String, Arc<Vec<u8>>),
}

impl Reader {
    /// `caller` acts on the replica that holds the contents.
    pub(super) fn new(caller: Caller) -> Self {
        Self { caller, cached: Default::default() }
    }

    pub(super) async fn read(
        &mut self,
        contents: &Contents,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, ApiError> {
        let mut bytes = Vec::with_capacity(length);
        while bytes.len() < length {
            let (piece, start) = self.piece(contents, offset + bytes.len() as u64).await?;
            let rest = piece.get(start as usize..).filter(|rest| !rest.is_empty());
            let rest =
                rest.ok_or_else(|| ApiError::new(Problem::DAMAGED, "the file is too short"))?;
            bytes.extend(&rest[..rest.len().min(length - bytes.len())]);
        }
        Ok(bytes)
    }

    /// What removes the location from a file, or why nothing can.
    pub(super) async fn plan(
        &mut self,
        name: &str,
        contents: &Contents,
    ) -> Result<Result<Patches, LocationError>, ApiError> {
        let (name, contents, mut reader) = (name.to_owned(), contents.clone(), self.clone());
        let runtime = tokio::runtime::Handle::current();
        let (planned, reader) = on_pool(move || {
            let mut failure = None;
            let planned = rhizome_location::plan(&name, contents.bytes(), &mut |offset, length| {
                let read = runtime.block_on(reader.read(&contents, offset, length));
                read.map_err(|error| failure = Some(error)).ok()
            });
            failure.map_or(Ok((planned, reader)), Err)
        })
        .await?;
        *self = reader;
        Ok(planned)
    }

    /// The piece that contains `offset`, and the position of `offset` in it.
    async fn piece(
        &mut self,
        contents: &Contents,
        offset: u64,
    ) -> Result<(Arc<Vec<u8>>, u64), ApiError> {
        let start = match contents {
            Contents::Inline(bytes) => return Ok((Arc::clone(bytes), offset)),
            Contents::Version { folder, version, .. } => {
                let start = offset % PART_BYTES as u64;
                let (folder, version) = (folder.to_string(), version.to_string());
                let name = format!("{folder} {version} {}", offset - start);
                if self.cached.0 != name {
                    let context = PodContext(self.caller.clone());
                    let request =
                        ReadRequest { folder, version, offset: offset - start, length: None };
                    let (bytes, _) = rhizome_handlers::files::read_bytes(&context, request).await?;
                    self.cached = (name, Arc::new(bytes));
                }
                start
            }
            Contents::Attachment { blob, .. } if blob.bytes > ATTACHMENT_BYTES_MAX => {
                let message = "an attachment of over 256 MiB can be shared only as a file";
                return Err(ApiError::new(Problem::TOO_LARGE, message));
            }
            Contents::Attachment { blob, offset: first, .. } => {
                let name = blob.link.to_string();
                if self.cached.0 != name {
                    let bytes = attachments::contents(&*self.caller.identity()?, blob).await?;
                    self.cached = (name, Arc::new(bytes));
                }
                first + offset
            }
        };
        Ok((Arc::clone(&self.cached.1), start))
    }
}
