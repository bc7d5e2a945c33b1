//! Asks before a directory joins a folder with which it shares only its name.

use crate::context::Context;
use crate::look::clean_line;
use crate::progress::Progress;
use crate::prompt;
use rhizome_api::folder::{AddRequest, Preview};
use rhizome_api::{ApiError, FolderAdd, Problem, word};
use rhizome_pod::Client;
use std::path::Path;

/// Succeeds if `request` would merge no unrelated files into a folder, or the user agrees to it.
///
/// # Errors
///
/// Fails if the user declines, or cannot be asked.
pub(super) async fn confirm_join(
    request: &AddRequest,
    client: &Client,
    context: &Context,
) -> Result<(), ApiError> {
    let dir = Path::new(&request.dir);
    let has_entries = dir.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    let was_synced = matches!(rhizome_directory::read_marker(dir), Ok(Some(_)));
    if context.yes || !has_entries || was_synced {
        return Ok(());
    }
    let dry_run = AddRequest { dry_run: true, ..request.clone() };
    let spinner = Progress::spinner(context, "comparing files");
    let previewed = client.call::<FolderAdd>(&dry_run).await;
    drop(spinner);
    // A folder can be added before its history has arrived, when it has no preview yet. The real
    // request reports every other error again.
    let Ok((answer, _)) = previewed else { return Ok(()) };
    if !answer.joined || !answer.preview.as_ref().is_some_and(is_unrelated) {
        return Ok(());
    }
    let name = &answer.folder.name;
    let fact = format!("{} has no file in common with the existing folder {name}", request.dir);
    let choices =
        format!("to keep them apart, choose another --name; to merge, add --name {}", word(name));
    if !context.may_ask() {
        return Err(ApiError::new(Problem::NEEDS_ANSWER, fact).hint(choices));
    }
    context.must_say(&clean_line(&format!("{fact}. To keep them apart, choose another --name.")));
    prompt::confirm(context, "Merge their files on all devices?").await
}

/// Whether both sides have files, and none on the disk equals a version in the folder.
fn is_unrelated(preview: &Preview) -> bool {
    let Preview { upload, download, equal, stale, deleted, conflicts, .. } = *preview;
    equal + stale + deleted == 0 && upload + conflicts > 0 && download + conflicts > 0
}
