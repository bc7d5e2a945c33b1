//! The tool that reads attachments, and the files of granted folders.

use super::{Outcome, Reply, Tool, invalid, own_app};
use crate::access::Authorizer;
use crate::connection::{Connection, malformed};
use crate::output::{self, FILE_PAGE_BYTES};
use crate::picture;
use data_encoding::BASE64;
use rhizome_api::file::AttachmentRequest;
use rhizome_api::files::{Entry, Kind, ListRequest, ReadRequest, StatRequest};
use rhizome_api::{FileRead, FilesList, FilesRead, FilesStat};
use rhizome_home::blocking::block_in_place;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use std::sync::Arc;

const REQUEST_BYTES_MAX: usize = 1 << 20;

/// The size limit of a DAV resource.
const TEXT_BYTES_MAX: usize = 10 << 20;

/// Reads a document's attachment, or a file or directory of a folder from `list_collections`. A
/// JPEG, PNG, WebP or GIF picture comes as an image. Other files come as pages of `text`, or of
/// `base64` if they are not UTF-8; PDFs are not converted. The Markdown files of a notes folder are
/// documents in `notes`: use `get` for them.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ReadFile {
    /// With `attachment`, the document. With `folder`, the path in it; empty for its top.
    path: String,
    /// The `attachment` of a `$file` value, such as `/attachments/0/content`.
    attachment: Option<String>,
    /// The name of a synced folder.
    folder: Option<String>,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
    /// The `next_offset` of the previous page of a file.
    #[serde(default)]
    offset: u64,
    /// The `next_after` of the previous page of a directory.
    after: Option<String>,
    /// Return the exact bytes of a picture as pages, instead of an image.
    #[serde(default)]
    raw: bool,
}

enum Source {
    Attachment(AttachmentRequest),
    Version(ReadRequest),
}

impl Tool<Reply> for ReadFile {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome<Reply> {
        let Self { path, attachment, folder, space, offset, after, raw } = self;
        let mut pod = authorizer.connect(space).await?;
        let source = match (attachment, folder) {
            (Some(pointer), None) if crate::records::is_raw_copy(&path, &pointer) => {
                return Err(invalid("this raw copy may be outdated; use `get` for the fields"));
            }
            (Some(pointer), None) => {
                let app = own_app();
                Source::Attachment(AttachmentRequest { app, path, pointer, ..Default::default() })
            }
            (None, Some(folder)) => {
                let stat = StatRequest { folder: folder.clone(), path, ..StatRequest::default() };
                let Entry { kind, path, version, .. } = pod.call::<FilesStat>(stat).await?;
                if kind == Kind::Directory {
                    let request = ListRequest { folder, path, after, ..ListRequest::default() };
                    return list(&mut pod, request).await.map(Reply::from);
                }
                Source::Version(ReadRequest { folder, version, ..ReadRequest::default() })
            }
            _ => return Err(invalid("pass either `attachment` or `folder`")),
        };
        let (mut bytes, next) = read(&mut pod, &source, Some(offset), FILE_PAGE_BYTES).await?;
        let mut json = output::file_page(&bytes, offset, next.is_some());
        if raw || offset > 0 || picture::format(&bytes).is_none() {
            return Ok(json.into());
        }
        let (rest, next) = read(&mut pod, &source, next, picture::FILE_BYTES_MAX).await?;
        bytes.extend(rest);
        let size = bytes.len();
        let picture = next.is_none().then(|| block_in_place(|| picture::prepare(bytes))).flatten();
        if let Some(picture) = &picture {
            json = json!({ "image": picture.media_type, "bytes": size, "next_offset": null });
        }
        Ok(Reply { json, picture })
    }
}

/// A long text that is stored as an attachment.
pub(super) async fn text(pod: &mut Connection, path: &str, pointer: &str) -> Outcome<String> {
    let (app, path, pointer) = (own_app(), path.to_owned(), pointer.to_owned());
    let source = Source::Attachment(AttachmentRequest { app, path, pointer, ..Default::default() });
    match read(pod, &source, Some(0), TEXT_BYTES_MAX).await? {
        (bytes, None) => Ok(String::from_utf8_lossy_owned(bytes)),
        _ => Err(invalid("the text is too long")),
    }
}

/// Reads up to `bytes_max` from the offset `next`, and returns the offset after them unless the
/// file ends. A response ends at a block boundary, which may be inside a character.
async fn read(
    pod: &mut Connection,
    source: &Source,
    mut next: Option<u64>,
    bytes_max: usize,
) -> Outcome<(Vec<u8>, Option<u64>)> {
    let mut bytes = Vec::new();
    while let Some(offset) = next.filter(|_| bytes.len() < bytes_max) {
        let length = Some((bytes_max - bytes.len()).min(REQUEST_BYTES_MAX) as u64);
        let range = match source {
            Source::Attachment(whole) => {
                pod.call::<FileRead>(AttachmentRequest { offset, length, ..whole.clone() }).await?
            }
            Source::Version(whole) => {
                pod.call::<FilesRead>(ReadRequest { offset, length, ..whole.clone() }).await?
            }
        };
        bytes.extend(BASE64.decode(range.data.as_bytes()).map_err(|error| malformed(&error))?);
        next = range.next;
    }
    Ok((bytes, next))
}

async fn list(pod: &mut Connection, request: ListRequest) -> Outcome {
    let mut page = pod.call::<FilesList>(request).await?;
    page.entries.dedup_by(|one, other| one.path == other.path);
    let show = |it: &Entry| json!({ "path": it.path, "kind": it.kind, "bytes": it.bytes });
    let entries = output::fitting(page.entries.iter().map(show));
    // A cursor is the first path of its page. A directory without a version sorts as its children.
    let cursor = |it: &Entry| it.path.clone() + if it.version.is_empty() { "/" } else { "" };
    let next = page.entries.get(entries.len()).map(cursor).or(page.next);
    Ok(json!({ "entries": entries, "next_after": next }))
}
