//! Blocking access to encrypted objects.

use crate::envelope::{
    CHUNK_BYTES, OVERHEAD_BYTES, STORED_CHUNK_BYTES, chunk_key, corrupt, decrypt, encrypt,
};
use bytes::Bytes;
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use object_store::path::Path;
use object_store::{Error, GetOptions, ObjectStore, PutMode, UpdateVersion};
use rhizome_records::{Record, Version};
use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, mpsc};
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor, worker_index};
use tokio::time::timeout;

/// Per MiB. A request that hangs is repeated on another connection.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(15);

const PARALLEL_READS: usize = 16;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Attempts at a write that the server refuses although its condition holds.
const CONFLICT_ATTEMPTS: u32 = 3;

/// Requests have their own threads, so they finish even if every thread of the caller is blocked.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    let built = Builder::new_multi_thread().thread_name("bucket").enable_all().build();
    built.expect("the system provides threads")
});

/// Encrypted objects in an object store. Every method blocks.
///
/// # Errors
///
/// Methods fail if the store is unreachable or refuses, or an object does not decrypt. A write that
/// failed may still take effect.
#[derive(Clone)]
pub struct Bucket {
    store: Arc<dyn ObjectStore>,
    secret: [u8; 32],
    retry_for: Duration,
    is_stopping: Arc<AtomicBool>,
}

/// An object in a listing.
#[derive(Clone, Debug)]
pub struct Listed {
    /// Its key below the listed folder.
    pub name: String,
    /// Its ETag. Compare it only with other listings.
    pub tag: Option<String>,
    /// Whether its plaintext is empty.
    pub is_empty: bool,
}

impl Bucket {
    /// Encrypts the objects of `store` with `secret`.
    #[must_use]
    pub fn new(store: Arc<dyn ObjectStore>, secret: [u8; 32]) -> Self {
        Self { store, secret, retry_for: Duration::ZERO, is_stopping: Arc::default() }
    }

    /// A handle whose writes and reads of block packs wait out an outage of up to `retry_for`.
    pub(crate) fn retrying(&self, retry_for: Duration) -> Self {
        Self { retry_for, ..self.clone() }
    }

    /// Ends the retries of all handles, for shutdown.
    pub fn stop_retrying(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// Reads an object.
    pub fn get(&self, key: &str) -> io::Result<Option<Record>> {
        let found = wait(fetch(Arc::clone(&self.store), key.into()))?;
        let Some((stored, version)) = found else { return Ok(None) };
        Ok(Some(Record { bytes: decrypt(&self.secret, key, &stored)?, version }))
    }

    /// Reads objects that must exist, in parallel, and visits them in order with their index.
    pub fn get_each(
        &self,
        keys: &[String],
        visit: &mut dyn FnMut(usize, io::Result<Vec<u8>>) -> io::Result<()>,
    ) -> io::Result<()> {
        self.fetch_each(keys, &mut |at, stored| {
            visit(at, stored.and_then(|stored| self.decrypt(&keys[at], &stored)))
        })
    }

    /// Like [`Self::get_each`], without decrypting.
    pub(crate) fn fetch_each(
        &self,
        keys: &[String],
        visit: &mut dyn FnMut(usize, io::Result<Bytes>) -> io::Result<()>,
    ) -> io::Result<()> {
        for (batch, keys) in keys.chunks(PARALLEL_READS).enumerate() {
            let reads = keys.iter().map(|key| fetch(Arc::clone(&self.store), key.as_str().into()));
            for (at, (found, key)) in wait(try_join_all(reads))?.into_iter().zip(keys).enumerate() {
                let found = found.ok_or_else(|| corrupt(format!("{key} is missing")));
                visit(batch * PARALLEL_READS + at, found.map(|(stored, _)| stored))?;
            }
        }
        Ok(())
    }

    /// Reads stored bytes, about `size` of them: a whole object, or the part within `range`. `None`
    /// only if the server says that the object does not exist.
    pub(crate) fn read_stored(
        &self,
        key: &str,
        range: Option<Range<u64>>,
        size: usize,
    ) -> io::Result<Option<Bytes>> {
        let (store, path) = (Arc::clone(&self.store), Path::from(key));
        let read = move || fetch_range(Arc::clone(&store), path.clone(), range.clone());
        Ok(self.with_retries(size, read)?.map(|(stored, _)| stored))
    }

    pub(crate) fn encrypt(&self, key: &str, plain: &[u8]) -> Vec<u8> {
        encrypt(&self.secret, key, plain)
    }

    pub(crate) fn decrypt(&self, key: &str, stored: &[u8]) -> io::Result<Vec<u8>> {
        decrypt(&self.secret, key, stored)
    }

    pub(crate) fn decrypt_chunks(&self, key: &str, stored: &[u8]) -> io::Result<Vec<u8>> {
        let mut plain = Vec::with_capacity(stored.len());
        for (index, chunk) in stored.chunks(STORED_CHUNK_BYTES).enumerate() {
            plain.extend_from_slice(&self.decrypt(&chunk_key(key, index), chunk)?);
        }
        Ok(plain)
    }

    /// Writes a chunked object, and returns its stored bytes.
    pub(crate) fn put_chunks(&self, key: &str, plain: &[u8]) -> io::Result<Bytes> {
        let overhead = plain.len().div_ceil(CHUNK_BYTES) * OVERHEAD_BYTES;
        let mut stored = Vec::with_capacity(plain.len() + overhead);
        for (index, chunk) in plain.chunks(CHUNK_BYTES).enumerate() {
            stored.extend_from_slice(&self.encrypt(&chunk_key(key, index), chunk));
        }
        let stored = Bytes::from(stored);
        self.put_stored(key, stored.clone()).map(|()| stored)
    }

    /// Writes an object unconditionally.
    pub fn put(&self, key: &str, bytes: &[u8]) -> io::Result<()> {
        self.put_stored(key, self.encrypt(key, bytes).into())
    }

    fn put_stored(&self, key: &str, stored: Bytes) -> io::Result<()> {
        let written = self.write(key, stored, PutMode::Overwrite)?;
        written.map(drop).ok_or_else(|| io::Error::other(format!("conflicting write to {key}")))
    }

    /// Writes an object if it has the version `expected`, or is absent for `None`. Returns `None`
    /// if the condition fails. Some servers accept any version for an object that was deleted.
    pub fn put_if(
        &self,
        key: &str,
        expected: Option<&Version>,
        bytes: &[u8],
    ) -> io::Result<Option<Version>> {
        let update = |tag: &Version| UpdateVersion { e_tag: Some(tag.0.clone()), version: None };
        let mode = expected.map(update).map_or(PutMode::Create, PutMode::Update);
        self.write(key, self.encrypt(key, bytes).into(), mode)
    }

    /// Lists a folder recursively, in ascending order.
    pub fn list(&self, folder: &str) -> io::Result<Vec<Listed>> {
        count("list");
        let folder = Path::from(folder);
        let listing = self.store.list(Some(&folder)).try_collect::<Vec<_>>();
        let prefix = format!("{folder}/");
        let found =
            wait(async { listing.await.map_err(concise) })?.into_iter().filter_map(|object| {
                let name = object.location.as_ref().strip_prefix(&prefix)?.to_owned();
                Some(Listed {
                    name,
                    tag: object.e_tag,
                    is_empty: object.size == OVERHEAD_BYTES as u64,
                })
            });
        let mut found: Vec<_> = found.collect();
        found.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(found)
    }

    /// Deletes the objects that exist among `keys`.
    pub fn delete(&self, keys: Vec<String>) -> io::Result<()> {
        let paths = stream::iter(keys).inspect(|_| count("delete")).map(|key| Ok(Path::from(key)));
        let mut deletions = self.store.delete_stream(paths.boxed());
        wait(async move {
            while let Some(deleted) = deletions.next().await {
                if !deleted.as_ref().is_err_and(is_absent) {
                    deleted.map_err(concise)?;
                }
            }
            Ok(())
        })
    }

    fn write(&self, key: &str, stored: Bytes, mode: PutMode) -> io::Result<Option<Version>> {
        let (bucket, path) = (self.clone(), Path::from(key));
        self.with_retries(stored.len(), move || {
            let (bucket, path, stored) = (bucket.clone(), path.clone(), stored.clone());
            let mode = mode.clone();
            async move { bucket.write_once(&path, &stored, mode).await }
        })
    }

    /// Repeats a request that transfers `size` bytes, until it succeeds or `retry_for` has passed.
    fn with_retries<T: Send + 'static, F: Future<Output = io::Result<T>> + Send>(
        &self,
        size: usize,
        request: impl Fn() -> F + Send + 'static,
    ) -> io::Result<T> {
        let limit = ATTEMPT_TIMEOUT * (1 + (size >> 20) as u32);
        let (bucket, since) = (self.clone(), Instant::now());
        wait(async move {
            loop {
                // Decided first, so that a process that was paused tries once more.
                let is_last = since.elapsed() >= bucket.retry_for;
                let attempt = timeout(limit, request());
                let outcome = attempt.await.unwrap_or_else(|elapsed| Err(elapsed.into()));
                let is_stopping = bucket.is_stopping.load(Ordering::Relaxed);
                if outcome.is_ok() || is_stopping || is_last {
                    return outcome;
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        })
    }

    async fn write_once(
        &self,
        path: &Path,
        stored: &Bytes,
        mode: PutMode,
    ) -> io::Result<Option<Version>> {
        for attempt in 0..CONFLICT_ATTEMPTS {
            if attempt > 0 {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            count("put");
            match self.store.put_opts(path, stored.clone().into(), mode.clone().into()).await {
                Ok(written) => return version(written.e_tag).map(Some),
                Err(Error::AlreadyExists { .. } | Error::Precondition { .. }) => {}
                Err(error) => return Err(concise(error)),
            }
            match fetch(Arc::clone(&self.store), path.clone()).await? {
                // An earlier attempt may have succeeded without a response.
                Some((found, version)) if found == stored => return Ok(Some(version)),
                // S3 also reports a conflict while another request for the key is in flight.
                found if is_satisfied(&mode, found.as_ref().map(|(_, version)| version)) => {}
                _ => return Ok(None),
            }
        }
        Err(io::Error::other(format!("the server keeps reporting a conflict for {path}")))
    }
}

/// Whether a write's condition holds for the stored version.
fn is_satisfied(mode: &PutMode, stored: Option<&Version>) -> bool {
    match mode {
        PutMode::Overwrite => true,
        PutMode::Create => stored.is_none(),
        PutMode::Update(expected) => expected.e_tag.as_ref() == stored.map(|version| &version.0),
    }
}

/// Whether an error proves that the object does not exist. A missing bucket and a proxy before a
/// restarting server also respond with 404.
#[must_use]
pub fn is_absent(error: &Error) -> bool {
    let Error::NotFound { source, .. } = error else { return false };
    let text = source.to_string();
    !text.contains("404 Not Found") || text.contains("<Code>NoSuchKey</Code>")
}

async fn fetch(store: Arc<dyn ObjectStore>, path: Path) -> io::Result<Option<(Bytes, Version)>> {
    fetch_range(store, path, None).await
}

async fn fetch_range(
    store: Arc<dyn ObjectStore>,
    path: Path,
    range: Option<Range<u64>>,
) -> io::Result<Option<(Bytes, Version)>> {
    count("get");
    let options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
    let found = match store.get_opts(&path, options).await {
        Err(error) if is_absent(&error) => return Ok(None),
        found => found.map_err(concise)?,
    };
    let version = version(found.meta.e_tag.clone())?;
    Ok(Some((found.bytes().await.map_err(concise)?, version)))
}

fn version(tag: Option<String>) -> io::Result<Version> {
    tag.map(Version).ok_or_else(|| io::Error::other("the server sent no ETag"))
}

/// One line: the client's error chain repeats the server's whole XML response at every level.
#[expect(clippy::needless_pass_by_value, reason = "used with map_err")]
fn concise(error: Error) -> io::Error {
    let text = error.to_string();
    let element = |tag: &str| Some(text.split_once(tag)?.1.split_once('<')?.0);
    if let Some((code, message)) = element("<Code>").zip(element("<Message>")) {
        return io::Error::other(format!("the server responded with {code}: {message}"));
    }
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |it| it.source());
    let cause = causes.last().map(ToString::to_string).unwrap_or_default();
    io::Error::other(format!("request failed: {cause}"))
}

fn count(operation: &'static str) {
    metrics::counter!("rhizome_bucket_requests_total", "operation" => operation).increment(1);
}

fn wait<T: Send + 'static>(
    request: impl Future<Output = io::Result<T>> + Send + 'static,
) -> io::Result<T> {
    let (sender, receiver) = mpsc::sync_channel(1);
    RUNTIME.spawn(Box::pin(async move { drop(sender.send(request.await)) }) as Task);
    blocking(|| receiver.recv()).map_err(io::Error::other)?
}

type Task = futures_util::future::BoxFuture<'static, ()>;

/// Runs blocking work. On a runtime worker, its other tasks move to another thread first.
pub(crate) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    let is_worker = worker_index().is_some()
        && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
    if is_worker { tokio::task::block_in_place(work) } else { work() }
}
