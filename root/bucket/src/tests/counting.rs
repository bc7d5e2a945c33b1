//! An in-memory object store that counts requests and bytes, and fails on demand.

use crate::lock;
use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct Counts {
    pub puts: u64,
    pub put_bytes: u64,
    pub gets: u64,
    pub get_bytes: u64,
    pub listed_objects: u64,
}

#[derive(Debug, Default)]
pub(super) struct Counting {
    pub inner: InMemory,
    counts: Arc<Mutex<Counts>>,
    /// This many requests for packs fail next.
    pub failures: AtomicUsize,
}

impl Counting {
    /// The counts since the previous call.
    pub(super) fn take(&self) -> Counts {
        std::mem::take(&mut lock(&self.counts))
    }

    fn check(&self, path: &Path) -> Result<()> {
        let take = |left: usize| left.checked_sub(1);
        let fails = path.as_ref().contains("/packs/")
            && self.failures.try_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok();
        // As from a proxy before a server that restarts.
        let error = Error::NotFound { path: path.to_string(), source: "404 Not Found".into() };
        if fails { Err(error) } else { Ok(()) }
    }
}

impl std::fmt::Display for Counting {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.inner.fmt(formatter)
    }
}

#[async_trait::async_trait]
impl ObjectStore for Counting {
    async fn put_opts(&self, path: &Path, body: PutPayload, how: PutOptions) -> Result<PutResult> {
        self.check(path)?;
        lock(&self.counts).puts += 1;
        lock(&self.counts).put_bytes += body.content_length() as u64;
        self.inner.put_opts(path, body, how).await
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        how: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.inner.put_multipart_opts(path, how).await
    }

    async fn get_opts(&self, path: &Path, how: GetOptions) -> Result<GetResult> {
        self.check(path)?;
        lock(&self.counts).gets += 1;
        let found = self.inner.get_opts(path, how).await?;
        lock(&self.counts).get_bytes += found.range.end - found.range.start;
        Ok(found)
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.inner.delete_stream(paths)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let counts = Arc::clone(&self.counts);
        self.inner.list(prefix).inspect(move |_| lock(&counts).listed_objects += 1).boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.inner.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, how: CopyOptions) -> Result<()> {
        self.inner.copy_opts(from, to, how).await
    }
}
