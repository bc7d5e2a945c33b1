//! `rhizome space share`, `unshare` and `shares`. They write and read the records that pods act
//! on; see `docs/format/shares.md`.

use crate::commands::folder::locate::Location;
use crate::context::Context;
use crate::format::clean_line;
use crate::table::Table;
use clap::Subcommand;
use rhizome_api::files::{CreateRequest, Kind, StatRequest};
use rhizome_api::space::SpaceRequest;
use rhizome_api::{self as api, ApiError, Empty, Exit, Method, Problem};
use rhizome_files::{APP, FileId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const NOTES: &str = "This does not share a vault's notes: share them from Notes in the console";

/// The verbs for files and notes that are shared in place.
#[derive(Debug, Subcommand)]
pub(crate) enum ShareCommand {
    /// Copy a private folder, directory or file to a space, and keep the copy up to date.
    Share {
        /// Name or id of the space.
        #[arg(id = "target", value_name = "SPACE")]
        space: String,
        /// A path in a synced folder, or FOLDER/PATH.
        path: String,
    },
    /// Stop updating a shared copy. The members keep it.
    Unshare {
        /// The share's id, or the start of it.
        id: String,
    },
    /// List the files and notes that you share with spaces.
    Shares,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct Share {
    id: String,
    title: String,
    space: String,
    source: Value,
    state: Option<String>,
    problem: Option<String>,
    stopped: bool,
    reason: Option<String>,
}

impl ShareCommand {
    /// A method that, like these verbs, does not take `--space`.
    pub(super) const METHOD: &str = api::SpaceList::NAME;

    pub(super) async fn perform(self, context: &Context) -> Result<Exit, ApiError> {
        match self {
            Self::Share { space, path } => share(context, space, &path).await?,
            Self::Unshare { id } => unshare(context, &id).await?,
            Self::Shares => return list(context).await,
        }
        Ok(Exit::Ok)
    }
}

async fn share(context: &Context, space: String, path: &str) -> Result<(), ApiError> {
    let at = Location::of(path, context).await?.scanned(context).await?;
    let Location { client, folder, path, .. } = at;
    if folder.space.is_some() {
        let message = format!("cannot share {}: it is already in a space", folder.name);
        return Err(ApiError::new(Problem::USAGE, message));
    }
    let space = client.call::<api::SpaceShow>(&SpaceRequest { space }).await?.0;
    let (mut title, mut is_file) = (folder.name, false);
    if let Some(name) = path.rsplit('/').next().filter(|name| !name.is_empty()) {
        let stat = StatRequest { folder: folder.id.clone(), path: path.clone(), ..<_>::default() };
        let kind = match client.call::<api::FilesStat>(&stat).await {
            Err(error) if folder.notes && error.id == Problem::FILE_NOT_FOUND.id => {
                let message = format!("{}. {NOTES}", error.message);
                return Err(ApiError::new(Problem::FILE_NOT_FOUND, message).hint("rhizome open"));
            }
            found => found?.0.kind,
        };
        is_file = kind != Kind::Directory;
        if is_file && (kind != Kind::File || name.starts_with('.')) {
            let message = format!("cannot share {name}: a space syncs no hidden files or links");
            return Err(ApiError::new(Problem::USAGE, message));
        }
        name.clone_into(&mut title);
    }
    let name = if is_file { "Shared files".to_owned() } else { title.clone() };
    let in_space = client.clone().in_space(&space.id);
    let target = in_space.call::<api::FilesCreate>(&CreateRequest { name }).await?.0;
    let source = json!({"kind": "files", "folder": folder.id, "path": path, "target": target.id});
    let is_same = |it: &Share| !it.stopped && it.space == space.id && it.source == source;
    let id = match all(context).await?.into_iter().find(is_same) {
        Some(existing) if existing.problem.is_none() => existing.id,
        stalled => {
            // It may be pinned to an earlier file or directory of this name.
            if let Some(stalled) = stalled {
                stop(context, &stalled.id).await?;
            }
            let id = FileId(rhizome_home::clock::random()).to_string();
            let fields = json!({"v": 1, "title": title, "space": space.id, "source": source});
            let set = json!({"app": APP, "path": format!("shares/{id}"), "fields": fields});
            client.call::<api::DataSet>(&request(set)).await?;
            id
        }
    };
    let text = format!("The pod now copies {title} to {}/{}.", space.name, target.name);
    let data = json!({"id": id, "space": space.id, "source": source});
    let notes = if folder.notes && !is_file { format!("{NOTES}.\n") } else { String::new() };
    context.show_local("space.share", &data, &[], &format!("{}\n{notes}", clean_line(&text)));
    context.next_steps(&[("rhizome space shares", "see whether it is up to date")]);
    Ok(())
}

async fn unshare(context: &Context, prefix: &str) -> Result<(), ApiError> {
    let mut shares = all(context).await?;
    shares.retain(|it| !prefix.is_empty() && !it.stopped && it.id.starts_with(prefix));
    let [Share { id, title, .. }] = &shares[..] else {
        let message = format!("`{prefix}` is not the start of exactly one running share's id");
        return Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome space shares"));
    };
    stop(context, id).await?;
    let text = format!("Stopped updating {}. The members keep their copy.\n", clean_line(title));
    context.show_local("space.unshare", &json!({"id": id}), &[], &text);
    Ok(())
}

async fn stop(context: &Context, id: &str) -> Result<(), ApiError> {
    let stop = json!({"app": APP, "path": format!("shares/{id}"), "fields": {"stopped": true}});
    context.client().await?.call::<api::DataUpdate>(&request(stop)).await.map(drop)
}

/// Also lists the shares that a pod has ended, with the reason.
async fn list(context: &Context) -> Result<Exit, ApiError> {
    let spaces = context.client().await?.call::<api::SpaceList>(&Empty {}).await?.0.spaces;
    let mut shares = all(context).await?;
    shares.retain(|it| !it.stopped || it.reason.is_some());
    let mut table = Table::new(&["id", "item", "space", "state", "detail"]);
    for share in &mut shares {
        if share.stopped {
            (share.state, share.problem) = (Some("ended".to_owned()), share.reason.clone());
        }
        let state = share.state.get_or_insert_with(|| "waiting".to_owned());
        let space = spaces.iter().find(|it| it.id == share.space).map_or("", |it| &it.name);
        let id = share.id.get(..8).unwrap_or(&share.id);
        table.row(&[id, &share.title, space, state, share.problem.as_deref().unwrap_or("")]);
    }
    context.show_local("space.shares", &json!({"shares": shares}), &[], &table.text(&context.data));
    let is_stalled = shares.iter().any(|it| !it.stopped && it.problem.is_some());
    Ok(if is_stalled { Exit::Partial } else { Exit::Ok })
}

async fn all(context: &Context) -> Result<Vec<Share>, ApiError> {
    let (client, mut shares, mut after) = (context.client().await?, Vec::new(), None::<String>);
    loop {
        let ls = json!({"app": APP, "collection": "shares", "after": after});
        let page = client.call::<api::DataLs>(&request(ls)).await?.0;
        for document in page.documents {
            let id = document.path.trim_start_matches("shares/").to_owned();
            shares.extend(serde_json::from_value(document.fields).map(|it| Share { id, ..it }));
        }
        after = page.next;
        if after.is_none() {
            return Ok(shares);
        }
    }
}

fn request<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json).expect("this module's requests are valid")
}
