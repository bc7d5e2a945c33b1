//! Serves a site's files like a static web server. Lookups run on the blocking pool.

mod gzip;

use super::chunks::{Chunk, Whole};
use super::{GZIP, VARY, header_text, is_signed, range};
use crate::host::catalog::Row;
use crate::host::compression;
use crate::host::site::Site;
use crate::unverified;
use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use futures_util::stream;
use gzip::GzipDownload;
use percent_encoding::percent_decode_str;
use rhizome_api::ApiError;
use rhizome_home::blocking::on_pool;
use rhizome_ipfs::unixfs::{self, CHUNK_BYTES, Kind};
use rhizome_ipfs::{Block, Cid, Error, Source};
use rhizome_node::Node;
use rhizome_worker::media::{self, DECLARATION_BYTES, media_type};
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use tokio::sync::Semaphore;

const HTML: &str = "text/html";

/// Concurrent lookups. Each holds a thread and a few copies of a block.
static DISK_LOOKUPS: Semaphore = Semaphore::const_new(4);
/// Lookups in a bucket mostly wait for the network.
static BUCKET_LOOKUPS: Semaphore = Semaphore::const_new(32);

/// A response starts with the first block of its range, and that of the file for the encoding.
const FETCHES_MAX: usize = 2;

type Found = Option<(Cid, Kind)>;

#[derive(Clone)]
pub(super) struct Files {
    node: Node,
    site: Arc<Site>,
    row: Arc<Row>,
    /// The block that the current lookup did not find on the host.
    missed: Arc<OnceLock<Cid>>,
    /// Such blocks, from a home node.
    fetched: Vec<Arc<Block>>,
}

impl Source for Files {
    fn block(&self, cid: &Cid) -> Result<Vec<u8>, Error> {
        let fetched = self.fetched.iter().find(|it| it.cid == *cid).map(|it| it.bytes.clone());
        fetched.or_else(|| self.site.stored(&self.node, cid)).ok_or_else(|| {
            self.missed.get_or_init(|| *cid);
            Error::Missing { cid: *cid }
        })
    }
}

impl Files {
    pub(super) fn new(node: Node, site: Arc<Site>, row: Arc<Row>) -> Self {
        Self { node, site, row, missed: Arc::default(), fetched: Vec::new() }
    }

    pub(super) async fn serve(self, request: Parts) -> Result<Response, StatusCode> {
        let request = Arc::new(request);
        let served = self.run(move |files| Ok(files.respond(&request))).await;
        served.unwrap_or(Err(StatusCode::INTERNAL_SERVER_ERROR))
    }

    /// Runs a lookup, and repeats it if it needs an evicted block. The wait for a home node
    /// holds no thread: all tenants share the blocking pool.
    async fn run<T: Send + 'static>(
        &self,
        lookup: impl FnOnce(Self) -> Result<T, ApiError> + Clone + Send + 'static,
    ) -> Result<T, ApiError> {
        let mut files = self.clone();
        for _ in 0..FETCHES_MAX {
            files.missed = Arc::default();
            let result = files.clone().run_once(lookup.clone()).await;
            let Some(&cid) = files.missed.get() else { return result };
            let Some(bytes) = self.site.block(&self.node, &cid).await else { return result };
            files.fetched.push(Arc::new(Block { cid, bytes }));
        }
        files.run_once(lookup).await
    }

    async fn run_once<T: Send + 'static>(
        self,
        lookup: impl FnOnce(Self) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let lookups = if self.node.storage().is_some() { &BUCKET_LOOKUPS } else { &DISK_LOOKUPS };
        let permit = lookups.acquire().await;
        on_pool(move || {
            // Held until the lookup ends, even if the client disconnects.
            let _permit = permit;
            lookup(self)
        })
        .await
    }

    fn respond(self, request: &Parts) -> Result<Response, StatusCode> {
        let path = percent_decode_str(request.uri.path()).decode_utf8();
        let path = path.map_err(|_| StatusCode::BAD_REQUEST)?;
        let index = if path.ends_with('/') { "index.html" } else { "" };
        let file = format!("{}{index}", path.trim_start_matches('/'));
        let (file, found) = self.find_page(file)?;
        match found {
            Some((cid, Kind::File { bytes })) => match media_type(&file) {
                HTML if self.wants_bootstrap(request) => {
                    let page = Html(rhizome_worker::bootstrap(request.uri.query()));
                    Ok(([(header::CACHE_CONTROL, "no-store")], page).into_response())
                }
                media_type => self.file(request, cid, bytes, media_type),
            },
            Some((_, Kind::Directory)) if index.is_empty() => {
                // Relative, because a browser would read `//folder/` as a host name.
                let name = request.uri.path().rsplit('/').next().unwrap_or_default();
                let query = request.uri.query().map(|it| format!("?{it}")).unwrap_or_default();
                Ok(Redirect::permanent(&format!("./{name}/{query}")).into_response())
            }
            _ => self.fallback(request),
        }
    }

    /// Serves `200.html` for the routes of a single-page app, or else `404.html`.
    fn fallback(self, request: &Parts) -> Result<Response, StatusCode> {
        if header_text(request, "accept").is_some_and(|types| types.contains("text/html"))
            && let Some((cid, Kind::File { bytes })) = self.find("200.html")?
        {
            return self.file(request, cid, bytes, HTML);
        }
        let Some((cid, Kind::File { bytes })) = self.find("404.html")? else {
            return Err(StatusCode::NOT_FOUND);
        };
        let page = self.stream(request, (cid, bytes), 0..bytes, HTML)?;
        Ok((StatusCode::NOT_FOUND, page).into_response())
    }

    /// Falls back to `PATH.html`, because many site generators link to pages without an extension.
    fn find_page(&self, path: String) -> Result<(String, Found), StatusCode> {
        let found = self.find(&path)?;
        let is_page = match found {
            Some((_, Kind::Directory)) => self.find(&format!("{path}/index.html"))?.is_some(),
            _ => found.is_some(),
        };
        let html = format!("{path}.html");
        if !is_page && let page @ Some((_, Kind::File { .. })) = self.find(&html)? {
            return Ok((html, page));
        }
        Ok((path, found))
    }

    fn find(&self, path: &str) -> Result<Found, StatusCode> {
        let path = path.parse().map_err(|_| StatusCode::BAD_REQUEST)?;
        let stat = |cid| match self.site.leaf_bytes(&cid) {
            Ok(bytes) => Ok((cid, Kind::File { bytes: bytes.into() })),
            Err(_) => unixfs::stat(self, cid).map(|kind| (cid, kind)),
        };
        match unixfs::resolve(self, self.site.root, &path).and_then(stat) {
            Err(Error::Missing { .. }) => Err(StatusCode::SERVICE_UNAVAILABLE),
            found => Ok(found.ok()),
        }
    }

    fn wants_bootstrap(&self, request: &Parts) -> bool {
        let [destination, from] =
            ["sec-fetch-dest", "sec-fetch-site"].map(|name| header_text(request, name));
        request.method == Method::GET
            && rhizome_worker::wants_bootstrap(request.uri.query(), destination, from)
            && is_signed(&self.site)
            && !self.site.mirrors(&self.node).is_empty()
    }

    fn file(
        self,
        request: &Parts,
        cid: Cid,
        size: u64,
        media_type: &str,
    ) -> Result<Response, StatusCode> {
        let etag = format!("\"{cid}\"");
        // Weak, because a busy host compresses fewer chunks, so the bytes may differ.
        let is_weak = is_gzipped(request, media_type, size);
        let headers = (
            [(header::ETAG, if is_weak { format!("W/{etag}") } else { etag.clone() })],
            (!is_weak).then_some([(header::ACCEPT_RANGES, "bytes")]),
        );
        let cached = header_text(request, "if-none-match");
        if cached.is_some_and(|tags| tags == "*" || tags.contains(&etag)) {
            let vary = is_negotiated(media_type, size).then_some(VARY);
            return Ok((StatusCode::NOT_MODIFIED, headers, vary, ()).into_response());
        }
        let is_unchanged = header_text(request, "if-range").is_none_or(|tag| tag == etag);
        let asked = header_text(request, "range").filter(|_| is_unchanged);
        Ok(match asked.and_then(|asked| range::select(asked, size)) {
            None => {
                (headers, self.stream(request, (cid, size), 0..size, media_type)?).into_response()
            }
            Some(part) if part.is_empty() => {
                let range = [(header::CONTENT_RANGE, format!("bytes */{size}"))];
                (StatusCode::RANGE_NOT_SATISFIABLE, range).into_response()
            }
            Some(part) => {
                let range = format!("bytes {}-{}/{size}", part.start, part.end - 1);
                let body = (
                    [(header::CONTENT_RANGE, range)],
                    self.stream(request, (cid, size), part, media_type)?,
                );
                (StatusCode::PARTIAL_CONTENT, headers, body).into_response()
            }
        })
    }

    /// Sends part of a file. The first chunk is read now, so that a missing block gets a status.
    fn stream(
        self,
        request: &Parts,
        (cid, size): (Cid, u64),
        part: Range<u64>,
        media_type: &str,
    ) -> Result<Response, StatusCode> {
        let unavailable = |_: ApiError| StatusCode::SERVICE_UNAVAILABLE;
        let has_body = request.method != Method::HEAD && !part.is_empty();
        let first = has_body.then(|| self.chunk(cid, &part)).transpose().map_err(unavailable)?;
        // For a whole file, this shares the chunk above.
        let content_type = media::content_type(media_type, || {
            let mut start = self.chunk(cid, &(0..size))?.read(0)?;
            start.truncate(DECLARATION_BYTES as usize);
            Ok::<_, ApiError>(start)
        });
        let is_gzip = is_gzipped(request, media_type, size);
        let headers = (
            [(header::CONTENT_TYPE, content_type.map_err(unavailable)?)],
            is_negotiated(media_type, size).then_some(VARY),
            is_gzip.then_some(GZIP),
            (!is_gzip).then(|| [(header::CONTENT_LENGTH, (part.end - part.start).to_string())]),
        );
        let download =
            Download { files: Self { fetched: Vec::new(), ..self }, cid, rest: part, chunk: first };
        let body = match (has_body, is_gzip) {
            (false, false) => Body::empty(),
            // Without a size hint, from which the router would add `Content-Length: 0`.
            (false, true) => Body::from_stream(stream::empty::<Result<Bytes, ApiError>>()),
            (true, false) => Body::from_stream(stream::try_unfold(download, Download::next_piece)),
            (true, true) => {
                let download = GzipDownload::new(download);
                Body::from_stream(stream::try_unfold(download, GzipDownload::next_piece))
            }
        };
        Ok((headers, body).into_response())
    }

    /// Reads up to the next block boundary.
    fn chunk(&self, cid: Cid, part: &Range<u64>) -> Result<Arc<Chunk>, ApiError> {
        let to_boundary = CHUNK_BYTES as u64 - part.start % CHUNK_BYTES as u64;
        let length = to_boundary.min(part.end - part.start);
        let range = part.start..part.start + length;
        Chunk::open(self.node.dir(), Whole::File(cid), &range, || {
            let bytes = unixfs::read(self, cid, range.clone()).map_err(unverified)?;
            if bytes.len() as u64 != length {
                return Err(unverified("a file has another size than declared"));
            }
            Ok(bytes)
        })
    }
}

/// The unsent part of a response.
struct Download {
    files: Files,
    cid: Cid,
    rest: Range<u64>,
    chunk: Option<Arc<Chunk>>,
}

impl Download {
    async fn next_piece(mut self) -> Result<Option<(Bytes, Self)>, ApiError> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let piece = self.read().await?;
        self.count(&piece);
        Ok(Some((piece, self)))
    }

    /// Takes the next bytes of a part that is not empty.
    async fn read(&mut self) -> Result<Bytes, ApiError> {
        let chunk = self.current_chunk().await?;
        let piece = Arc::clone(&chunk).piece(self.rest.start).await?;
        self.rest.start += piece.len() as u64;
        self.chunk = (self.rest.start < chunk.end()).then_some(chunk);
        Ok(piece)
    }

    async fn current_chunk(&mut self) -> Result<Arc<Chunk>, ApiError> {
        let (cid, rest) = (self.cid, self.rest.clone());
        let chunk = match self.chunk.take() {
            Some(chunk) => chunk,
            None => self.files.run(move |files| files.chunk(cid, &rest)).await?,
        };
        Ok(Arc::clone(self.chunk.insert(chunk)))
    }

    fn count(&self, sent: &[u8]) {
        self.files.row.count_served(&self.files.node, sent.len() as u64);
    }
}

/// Whether the response for a file depends on `Accept-Encoding`.
fn is_negotiated(media_type: &str, size: u64) -> bool {
    size >= compression::BYTES_MIN as u64 && compression::is_compressible(media_type)
}

/// Ranges count the bytes of the file itself, so they are never compressed.
fn is_gzipped(request: &Parts, media_type: &str, size: u64) -> bool {
    is_negotiated(media_type, size)
        && !request.headers.contains_key(header::RANGE)
        && compression::accepts_gzip(&request.headers)
}
