//! Reads the texts of one folder, with the caller's grant.

use crate::catalog::{Location, Within};
use crate::format;
use rhizome_api::files::ReadRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_files::FolderId;
use rhizome_handlers::Context;
use rhizome_handlers::files::read_bytes;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// How long a search waits for a block from another device.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);

/// After this many failed fetches in a row, only stored blocks are read.
const FAILURES_MAX: u32 = 2;

/// The number of failed fetches since the last successful one.
#[derive(Default)]
pub(crate) struct Failures(AtomicU32);

pub(crate) struct Reader<'a> {
    context: &'a dyn Context,
    folder: FolderId,
    failures: &'a Failures,
    /// The last block by its name, unless it was unavailable. Neighbouring texts share one.
    last: (String, Option<Vec<u8>>),
}

impl<'a> Reader<'a> {
    pub(crate) fn new(context: &'a dyn Context, folder: FolderId, failures: &'a Failures) -> Self {
        Self { context, folder, failures, last: Default::default() }
    }

    /// `None` if the text is damaged, was just replaced, or no connected device has it.
    pub(crate) async fn text(&mut self, location: Location) -> Result<Option<String>, ApiError> {
        let name = location.block();
        if self.last.0 != name {
            self.last = (name, self.block(location).await?);
        }
        let block = self.last.1.as_deref();
        Ok(match location.within {
            Within::Original(_) => block.map(format::decode),
            Within::Pack(_, slice) => {
                block.and_then(|it| slice.of(it)).map(|it| String::from_utf8_lossy(it).into_owned())
            }
        })
    }

    async fn block(&self, location: Location) -> Result<Option<Vec<u8>>, ApiError> {
        let (replica, platform) = (self.context.replica()?, self.context.spaces()?);
        let is_stored = platform.block(&*replica, location.root).await?.is_some();
        let failures = self.failures.0.load(Ordering::Relaxed);
        if !is_stored && (failures >= FAILURES_MAX || platform.connected(&*replica).is_empty()) {
            return Ok(None);
        }
        let (folder, version) = (self.folder.to_string(), location.block());
        let read =
            read_bytes(self.context, ReadRequest { folder, version, offset: 0, length: None });
        let is_absent = |error: &ApiError| {
            let problems = [Problem::FILE_UNAVAILABLE, Problem::FILE_NOT_FOUND, Problem::DAMAGED];
            problems.iter().any(|problem| problem.id == error.id)
        };
        let bytes = match tokio::time::timeout(FETCH_TIMEOUT, read).await {
            Ok(Ok((bytes, _))) => Some(bytes),
            Ok(Err(error)) if !is_absent(&error) => return Err(error),
            _ => None,
        };
        if !is_stored {
            self.failures.0.store(bytes.as_ref().map_or(failures + 1, |_| 0), Ordering::Relaxed);
        }
        Ok(bytes)
    }
}

impl Location {
    /// The name that `files.read` has for the text's block.
    pub(crate) fn block(&self) -> String {
        match self.within {
            Within::Original(version) => version.to_string(),
            Within::Pack(pack, slice) => format!("{pack}.{}", slice.0),
        }
    }
}
