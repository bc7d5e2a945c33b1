//! The app's files, which `build.rs` bundles and the binary embeds.

use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use include_dir::{Dir, include_dir};
use rhizome_api::{ApiError, Problem};
use std::borrow::Cow;
use std::path::PathBuf;

static APP: Dir<'_> = include_dir!("$OUT_DIR/app");

const TYPES: [(&str, &str); 6] = [
    (".bin", "application/octet-stream"),
    (".html", "text/html; charset=utf-8"),
    (".js", "text/javascript; charset=utf-8"),
    (".css", "text/css; charset=utf-8"),
    (".svg", "image/svg+xml"),
    (".txt", "text/plain; charset=utf-8"),
];

/// Fails with the cause if the build could not bundle the app.
pub(crate) fn check() -> Result<(), ApiError> {
    let missing = option_env!("RHIZOME_CONSOLE_MISSING");
    let Some(cause) = missing.filter(|_| development_dir().is_none()) else { return Ok(()) };
    let message = format!("this program was built without the web console: {cause}");
    let hint = "rhizome stop, then build again with Node.js 26 or later, npm and network access";
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

pub(crate) async fn serve(uri: Uri) -> Response {
    let name = match uri.path().trim_start_matches('/') {
        "" => "index.html",
        name => name,
    };
    let media_type = TYPES.iter().find(|(extension, _)| name.ends_with(extension));
    match asset(name).zip(media_type) {
        Some((bytes, (_, media_type))) => {
            ([(header::CONTENT_TYPE, *media_type)], bytes).into_response()
        }
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// A file of the bundle, which also holds the viewer of links.
#[must_use]
pub fn asset(name: &str) -> Option<Cow<'static, [u8]>> {
    match development_dir() {
        Some(_) if name.contains(['/', '\\', ':']) => None,
        Some(dir) => std::fs::read(dir.join(name)).ok().map(Cow::Owned),
        None => APP.get_file(name).map(|file| Cow::Borrowed(file.contents())),
    }
}

/// Lets a debug binary serve a changed bundle without a rebuild.
fn development_dir() -> Option<PathBuf> {
    let is_debug = option_env!("RHIZOME_CONSOLE_PROFILE") == Some("debug");
    std::env::var_os("RHIZOME_CONSOLE_DIR").filter(|_| is_debug).map(PathBuf::from)
}
