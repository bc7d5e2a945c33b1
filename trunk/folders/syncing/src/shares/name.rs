//! Gives a note's copy the title and file name of its original, whenever the owner changes them.
//!
//! The copy keeps its directory. A member's rename stays in the space, so no member names a file
//! on the owner's disk.

use super::Progress;
use super::note::{Sides, read};
use super::record::{Share, update};
use rhizome_api::ApiError;
use rhizome_doc::Batch;
use rhizome_node::documents::writes;
use rhizome_request::DEFAULT_APP;
use rhizome_schema::Value;
use serde_json::json;

/// The names of a note.
#[derive(Default)]
struct Names {
    title: Option<String>,
    path: Option<String>,
}

pub(super) async fn turn(
    share: &Share,
    sides: Sides<'_>,
    is_in_charge: bool,
) -> Result<Progress, ApiError> {
    let (own, shared) = (Names::of(sides, 0)?, Names::of(sides, 1)?);
    let title = own.title.filter(|title| *title != share.title);
    let file = own.path.as_deref().map(|path| split(path).1);
    let file = file.filter(|file| share.file.as_deref() != Some(file));
    if title.is_none() && file.is_none() {
        return Ok(Progress::Done);
    }
    let work = format!("{title:?} {file:?}");
    let record = json!({
        "title": title.as_ref().unwrap_or(&share.title),
        "file": file.or(share.file.as_deref()),
    });
    let directory = split(shared.path.as_deref().unwrap_or_default()).0;
    // A copy without a path gets one only when the original is renamed.
    let is_named = shared.path.is_some() || share.file.is_some();
    let path = file.filter(|_| is_named).map(|file| format!("{directory}{file}"));
    let changes = [("title", title, &shared.title), ("path", path, &shared.path)];
    let changes = changes.into_iter().filter(|(_, new, old)| new.is_some() && new != *old);
    let changes = Vec::from_iter(changes.map(|(name, new, _)| (name.to_owned(), json!(new))));
    if !is_in_charge {
        return Ok(if changes.is_empty() { Progress::Done } else { Progress::Awaited(work) });
    }
    if !changes.is_empty() {
        let mutation = rhizome_request::update(sides[1].1, &changes.into_iter().collect())?;
        writes::save(&**sides[1].0, DEFAULT_APP, &Batch::new(vec![mutation])).await?;
    }
    update(sides[0].0, &share.path(), record).await?;
    Ok(Progress::Done)
}

impl Names {
    fn of(sides: Sides<'_>, side: usize) -> Result<Self, ApiError> {
        let (replica, path) = sides[side];
        let Some(fields) = read(replica, DEFAULT_APP, path)?.and_then(|it| it.value) else {
            return Ok(Self::default());
        };
        let text = |name| match fields.get(name) {
            Some(Value::Text(text)) if !text.is_empty() => Some(text.clone()),
            _ => None,
        };
        Ok(Self { title: text("title"), path: text("path") })
    }
}

/// A path's directory with its last slash, and its name.
fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}
