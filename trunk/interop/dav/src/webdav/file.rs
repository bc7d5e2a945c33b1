//! Presents one version to `dav-server`: its metadata and its contents.

use super::filesystem::Filesystem;
use bytes::{Buf, Bytes};
use dav_server::fs::{DavDirEntry, DavFile, DavMetaData, FsError, FsFuture, FsResult};
use rhizome_api::files::{Entry, Kind, ReadRequest};
use rhizome_files::FolderId;
use rhizome_handlers::files;
use std::fmt;
use std::future::ready;
use std::io::SeekFrom;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The end of the year 9999. The formatter of HTTP dates panics beyond it, and before 1970.
const MTIME_MS_MAX: i64 = 253_402_300_799_000;

/// The hex digits of SHA-256 in an ETag.
const ETAG_DIGITS: usize = 32;

#[derive(Clone, Debug)]
pub(super) struct Metadata {
    pub entry: Entry,
}

/// An open version. It never changes, so a download is consistent.
pub(super) struct File {
    pub filesystem: Filesystem,
    pub folder: FolderId,
    pub metadata: Metadata,
    pub offset: u64,
}

impl DavMetaData for Metadata {
    fn len(&self) -> u64 {
        self.entry.bytes
    }

    fn modified(&self) -> FsResult<SystemTime> {
        let ms = self.entry.mtime_ms.clamp(0, MTIME_MS_MAX).cast_unsigned();
        Ok(UNIX_EPOCH + Duration::from_millis(ms))
    }

    fn is_dir(&self) -> bool {
        self.entry.kind == Kind::Directory
    }

    /// Symbolic links are never served.
    fn is_symlink(&self) -> bool {
        false
    }

    fn etag(&self) -> Option<String> {
        self.entry.sha256.get(..ETAG_DIGITS).map(str::to_owned)
    }
}

impl DavDirEntry for Metadata {
    fn name(&self) -> Vec<u8> {
        self.entry.path.rsplit('/').next().unwrap_or_default().into()
    }

    fn metadata(&self) -> FsFuture<'_, Box<dyn DavMetaData>> {
        Box::pin(ready(Ok(Box::new(self.clone()) as Box<dyn DavMetaData>)))
    }
}

impl fmt::Debug for File {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.metadata.fmt(out)
    }
}

impl DavFile for File {
    fn metadata(&mut self) -> FsFuture<'_, Box<dyn DavMetaData>> {
        self.metadata.metadata()
    }

    fn read_bytes(&mut self, count: usize) -> FsFuture<'_, Bytes> {
        let Self { filesystem, folder, metadata, offset } = self;
        let filesystem = &*filesystem;
        filesystem.run(async move {
            let (folder, version) = (folder.to_string(), metadata.entry.version.clone());
            let length = Some(count as u64);
            let request = ReadRequest { folder, version, offset: *offset, length };
            let (bytes, _) = files::read_bytes(filesystem.session.context(), request).await?;
            *offset += bytes.len() as u64;
            Ok(bytes.into())
        })
    }

    fn seek(&mut self, position: SeekFrom) -> FsFuture<'_, u64> {
        let offset = match position {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::Current(delta) => self.offset.checked_add_signed(delta),
            SeekFrom::End(delta) => self.metadata.len().checked_add_signed(delta),
        };
        self.offset = offset.unwrap_or(self.offset);
        Box::pin(ready(offset.ok_or(FsError::GeneralFailure)))
    }

    fn write_buf(&mut self, _: Box<dyn Buf + Send>) -> FsFuture<'_, ()> {
        Box::pin(ready(Err(FsError::Forbidden)))
    }

    fn write_bytes(&mut self, _: Bytes) -> FsFuture<'_, ()> {
        Box::pin(ready(Err(FsError::Forbidden)))
    }

    fn flush(&mut self) -> FsFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }
}
