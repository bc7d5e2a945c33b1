//! Recognizes vaults, and turns a folder that already syncs into one.

use crate::folders::add_again;
use rhizome_api::{ApiError, FolderList, Method, Problem};
use rhizome_node::Caller;
use rhizome_service::methods::answer;
use rhizome_service::reply::Reply;
use rhizome_service::request::read_json;
use serde_json::Value;
use std::path::Path;

/// The settings that Obsidian, Logseq, Foam and Dendron keep at the top of a vault.
const MARKERS: [&str; 4] = [".obsidian", "logseq/config.edn", ".foam", "dendron.yml"];

/// Whether a notes program uses this directory.
pub(crate) fn is_vault(dir: &Path) -> bool {
    MARKERS.iter().any(|marker| dir.join(marker).exists())
}

/// The status of the folder that syncs with `dir`, if there is one.
pub(crate) async fn synced_folder(caller: &Caller, dir: &str) -> Result<Option<Value>, ApiError> {
    let Reply::Envelope { json, .. } = answer(caller.clone(), FolderList::NAME, "{}".into()).await
    else {
        return Ok(None);
    };
    let list: Value = read_json(&json)?;
    let mut folders = list["data"]["folders"].as_array().into_iter().flatten();
    Ok(folders.find(|folder| folder["dir"] == dir).cloned())
}

/// Adds a synced directory again, with its notes. The user chose it earlier, so this needs no
/// folder dialog, and nothing else about the folder can change.
pub(crate) async fn show_in_notes(caller: Caller, dir: &str) -> Result<Reply, ApiError> {
    let folder = synced_folder(&caller, dir).await?.ok_or_else(|| {
        let message = format!("cannot show {dir} in Notes: this computer does not sync it");
        ApiError::new(Problem::NOT_PERMITTED, message)
    })?;
    add_again(caller, &folder["dir"], "notes", true.into()).await
}
