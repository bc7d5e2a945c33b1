//! Serves a site's files like a static web server. Lookups run on the blocking pool.

use super::{header_text, is_signed, range};
use crate::host::site::Site;
use crate::unverified;
use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use percent_encoding::percent_decode_str;
use rhizome_api::ApiError;
use rhizome_home::blocking::on_pool;
use rhizome_ipfs::unixfs::{self, CHUNK_BYTES, Kind};
use rhizome_ipfs::{Block, Cid, Error, Source};
use rhizome_node::Node;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

const HTML: &str = "text/html; charset=utf-8";

type Found = Option<(Cid, Kind)>;

#[derive(Clone)]
pub(super) struct Files {
    node: Node,
    site: Arc<Site>,
    served_bytes: Arc<AtomicU64>,
    /// The block that the current lookup did not find on the host.
    missed: Arc<OnceLock<Cid>>,
    /// That block, from a home node.
    fetched: Option<Arc<Block>>,
}

impl Source for Files {
    fn block(&self, cid: &Cid) -> Result<Vec<u8>, Error> {
        let fetched = self.fetched.as_ref().filter(|it| it.cid == *cid).map(|it| it.bytes.clone());
        fetched.or_else(|| self.site.stored(&self.node, cid)).ok_or_else(|| {
            self.missed.get_or_init(|| *cid);
            Error::Missing { cid: *cid }
        })
    }
}

impl Files {
    pub(super) fn new(node: Node, site: Arc<Site>, served_bytes: Arc<AtomicU64>) -> Self {
        Self { node, site, served_bytes, missed: Arc::default(), fetched: None }
    }

    pub(super) async fn serve(self, request: Parts) -> Result<Response, StatusCode> {
        let request = Arc::new(request);
        let served = self.run(move |files| Ok(files.respond(&request))).await;
        served.unwrap_or(Err(StatusCode::INTERNAL_SERVER_ERROR))
    }

    /// Runs a lookup, and repeats it once if it needs an evicted block. The wait for a home node
    /// holds no thread: all tenants share the blocking pool.
    async fn run<T: Send + 'static>(
        &self,
        lookup: impl FnOnce(Self) -> Result<T, ApiError> + Clone + Send + 'static,
    ) -> Result<T, ApiError> {
        let mut files = Self { missed: Arc::default(), ..self.clone() };
        let (first_lookup, first_files) = (lookup.clone(), files.clone());
        let result = on_pool(move || first_lookup(first_files)).await;
        let Some(&cid) = files.missed.get() else { return result };
        let Some(bytes) = self.site.block(&self.node, &cid).await else { return result };
        files.fetched = Some(Arc::new(Block { cid, bytes }));
        on_pool(move || lookup(files)).await
    }

    fn respond(self, request: &Parts) -> Result<Response, StatusCode> {
        let path = percent_decode_str(request.uri.path()).decode_utf8();
        let path = path.map_err(|_| StatusCode::BAD_REQUEST)?;
        let index = if path.ends_with('/') { "index.html" } else { "" };
        let file = format!("{}{index}", path.trim_start_matches('/'));
        let (file, found) = self.find_page(file)?;
        match found {
            Some((cid, Kind::File { bytes })) => match content_type(&file).as_str() {
                HTML if self.wants_bootstrap(request) => {
                    let page = Html(rhizome_worker::bootstrap(request.uri.query()));
                    Ok(([(header::CACHE_CONTROL, "no-store")], page).into_response())
                }
                content_type => self.file(request, cid, bytes, content_type),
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
        let page = self.stream(request, cid, 0..bytes)?;
        Ok((StatusCode::NOT_FOUND, [(header::CONTENT_TYPE, HTML)], page).into_response())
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
        content_type: &str,
    ) -> Result<Response, StatusCode> {
        let etag = format!("\"{cid}\"");
        let headers = [
            (header::ETAG, etag.as_str()),
            (header::CONTENT_TYPE, content_type),
            (header::ACCEPT_RANGES, "bytes"),
        ];
        let cached = header_text(request, "if-none-match");
        if cached.is_some_and(|tags| tags == "*" || tags.contains(&etag)) {
            return Ok((StatusCode::NOT_MODIFIED, headers).into_response());
        }
        let is_unchanged = header_text(request, "if-range").is_none_or(|tag| tag == etag);
        let asked = header_text(request, "range").filter(|_| is_unchanged);
        Ok(match asked.and_then(|asked| range::select(asked, size)) {
            None => (headers, self.stream(request, cid, 0..size)?).into_response(),
            Some(part) if part.is_empty() => {
                let range = [(header::CONTENT_RANGE, format!("bytes */{size}"))];
                (StatusCode::RANGE_NOT_SATISFIABLE, range).into_response()
            }
            Some(part) => {
                let range = format!("bytes {}-{}/{size}", part.start, part.end - 1);
                let body = ([(header::CONTENT_RANGE, range)], self.stream(request, cid, part)?);
                (StatusCode::PARTIAL_CONTENT, headers, body).into_response()
            }
        })
    }

    /// Sends one chunk at a time. The first is read now, so that a missing block gets a status.
    fn stream(self, request: &Parts, cid: Cid, part: Range<u64>) -> Result<Response, StatusCode> {
        let length = [(header::CONTENT_LENGTH, (part.end - part.start).to_string())];
        if request.method == Method::HEAD || part.is_empty() {
            return Ok(length.into_response());
        }
        let first = self.chunk(cid, &part).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
        let rest = part.start + first.len() as u64..part.end;
        let state = (Self { fetched: None, ..self }, rest);
        let rest = futures_util::stream::try_unfold(state, move |(files, rest)| async move {
            if rest.is_empty() {
                return Ok::<_, ApiError>(None);
            }
            let part = rest.clone();
            let chunk = files.run(move |files| files.chunk(cid, &part)).await?;
            let rest = rest.start + chunk.len() as u64..rest.end;
            Ok(Some((chunk, (files, rest))))
        });
        let chunks = futures_util::StreamExt::chain(futures_util::stream::iter([Ok(first)]), rest);
        Ok((length, Body::from_stream(chunks)).into_response())
    }

    /// Reads up to the next block boundary.
    fn chunk(&self, cid: Cid, part: &Range<u64>) -> Result<Vec<u8>, ApiError> {
        let to_boundary = CHUNK_BYTES as u64 - part.start % CHUNK_BYTES as u64;
        let length = to_boundary.min(part.end - part.start);
        let bytes = unixfs::read(self, cid, part.start..part.start + length).map_err(unverified)?;
        if bytes.len() as u64 != length {
            return Err(unverified("a file has another size than declared"));
        }
        self.served_bytes.fetch_add(length, Ordering::Relaxed);
        Ok(bytes)
    }
}

fn content_type(path: &str) -> String {
    match mime_guess::from_path(path).first_raw().unwrap_or("application/octet-stream") {
        text if text.starts_with("text/") => format!("{text}; charset=utf-8"),
        other => other.to_owned(),
    }
}
