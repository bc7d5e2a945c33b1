//! `rhizome folder`: its arguments, and the verbs that change how a folder syncs.

mod abandon;
mod expire;
mod history;
mod lifecycle;
pub(super) mod locate;
mod mode;
mod notes;
pub(super) mod sources;
pub(super) mod time;
mod unrelated;
pub(super) mod wait;

use crate::context::Context;
use crate::format::{clean_line, read_span};
use crate::progress::Progress;
use crate::prompt;
use crate::render::folder as render;
use clap::{Args, Subcommand};
use locate::Location;
use rhizome_api::folder::{
    AddRequest, FolderRequest, FolderStatus, KeepRequest, ListAnswer, OnlyRequest, StatusRequest,
};
use rhizome_api::{self as api, ApiError, Empty, Exit, Method, Problem};
use rhizome_export::{Observer, unsaved};
use rhizome_home::client::absolute;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The kind of a folder among the holdings of `status`.
pub(crate) const HOLDING_KIND: &str = "folder";

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome folder add ~/Documents          on each device
  rhizome folder status
  rhizome folder history ~/Documents/plan.md
  rhizome folder restore Documents --at 2h --dry-run
";

/// The verbs of `folder`.
#[derive(Debug, Subcommand)]
pub(crate) enum FolderCommand {
    /// Sync a directory, or join the folder of that name.
    Add(AddArgs),
    /// List all folders, including those on other devices.
    List,
    /// Show progress, held deletions and skipped files.
    Status {
        /// Folder name, or a path in the folder [default: all folders].
        folder: Option<String>,
    },
    /// Scan now and wait until this disk is in sync; exits with 9 on problems.
    Wait {
        /// Folder name, or a path in the folder [default: all folders].
        folder: Option<String>,
        /// Exit with 7 after this time, such as 30s or 5m [default: none].
        #[arg(long, value_name = "TIME", value_parser = read_span)]
        timeout: Option<Duration>,
    },
    /// Pause a folder on this device.
    Pause(Named),
    /// Resume a paused folder.
    Resume(Named),
    /// Apply held deletions.
    Confirm(Named),
    /// Stop syncing a folder on this device; its files stay.
    Remove(Named),
    /// Rename a folder on all devices; its directories stay where they are.
    Rename {
        #[command(flatten)]
        named: Named,
        /// The new name.
        name: String,
    },
    /// Delete a folder on all devices; its files stay on every disk.
    Delete(lifecycle::DeleteArgs),
    /// Restore a deleted folder.
    Undelete {
        /// Name or id of the deleted folder.
        folder: String,
    },
    /// Turn a vault on or off, or move notes into or out of it.
    Notes(notes::NotesArgs),
    /// Sync only some paths of a folder with this disk.
    Only {
        #[command(flatten)]
        named: Named,
        /// Files and directories, relative to the folder. They replace the selection.
        #[arg(value_name = "PATH", required_unless_present = "all")]
        paths: Vec<String>,
        /// Sync the whole folder again.
        #[arg(long, conflicts_with = "paths")]
        all: bool,
        /// Also leave out files that then have one copy, on the cloud peer.
        #[arg(long)]
        force: bool,
    },
    /// Show or set how much file content this pod stores.
    Cache {
        /// A size such as 10GiB, or `all` to keep everything.
        #[arg(value_parser = read_cache_size)]
        size: Option<api::folder::CacheRequest>,
    },
    /// List the versions of a file.
    History {
        /// Path on disk, or FOLDER/PATH.
        path: String,
    },
    /// List deleted files.
    Trash {
        /// Folder name, or a directory in the folder.
        folder: String,
    },
    /// Restore deleted files, a version, or a folder as it was at a time.
    Restore(history::RestoreArgs),
    /// Set how long to keep old versions and deleted files.
    Keep {
        #[command(flatten)]
        named: Named,
        /// Number of days, such as 90d.
        #[arg(value_parser = read_days)]
        days: u32,
    },
    /// Delete old versions and deleted files now, to free space.
    Expire(expire::ExpireArgs),
    /// Move the files that `status` reports as lost to the trash.
    Abandon(Named),
}

/// The argument of the verbs that act on a whole folder.
#[derive(Args, Debug)]
pub(crate) struct Named {
    /// Folder name or directory.
    folder: String,
}

/// Flags of `folder add`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome folder add ~/Documents
  rhizome folder add ~/vault --notes
  rhizome folder add ~/Trip --space Trip
  rhizome folder add /media/card/DCIM --name Photos --upload-only
  rhizome folder add ~/pics --name Photos --only 2026 --dry-run
")]
pub(crate) struct AddArgs {
    /// The directory; it is created if it is missing.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Folder name, the same on all devices [default: the directory's name].
    #[arg(long)]
    name: Option<String>,
    /// Make its Markdown files notes; your other notes stay out of it.
    #[arg(long)]
    notes: bool,
    /// Sync only this path, relative to the folder; can be repeated.
    #[arg(long, value_name = "PATH")]
    only: Vec<String>,
    #[command(flatten)]
    mode: mode::ModeFlags,
    /// Show what the first sync would do, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not wait for the first sync, as with --json.
    #[arg(long)]
    no_wait: bool,
}

fn read_cache_size(text: &str) -> Result<api::folder::CacheRequest, String> {
    let limit_bytes = match text {
        "all" => None,
        "0" => Some(0),
        size => Some(api::format::read_bytes(size).map_err(|why| format!("{why}, or `all`"))?),
    };
    Ok(api::folder::CacheRequest { limit_bytes, keep_all: limit_bytes.is_none() })
}

fn read_days(text: &str) -> Result<u32, String> {
    let days = text.strip_suffix('d').unwrap_or(text).parse().ok();
    let max = rhizome_files::KEEP_DAYS_MAX;
    let days = days.filter(|days| (1..=max).contains(days));
    days.ok_or_else(|| format!("expected 1 to {max} days, such as `90d`"))
}

impl FolderCommand {
    /// The method that it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Add(_) => api::FolderAdd::NAME,
            Self::List => api::FolderList::NAME,
            Self::Status { .. } => api::FolderStatus::NAME,
            Self::Wait { .. } => api::FolderWait::NAME,
            Self::Pause(_) => api::FolderPause::NAME,
            Self::Resume(_) => api::FolderResume::NAME,
            Self::Confirm(_) => api::FolderConfirm::NAME,
            Self::Remove(_) => api::FolderRemove::NAME,
            Self::Rename { .. } => api::FolderRename::NAME,
            Self::Delete(args) => args.method(),
            Self::Undelete { .. } => api::FolderUndelete::NAME,
            Self::Notes(_) => api::FolderNotes::NAME,
            Self::Only { .. } => api::FolderOnly::NAME,
            Self::Cache { .. } => api::FolderCache::NAME,
            Self::History { .. } => api::FilesHistory::NAME,
            Self::Trash { .. } => api::FilesTrash::NAME,
            Self::Restore(args) => args.method(),
            Self::Keep { .. } => api::FolderKeep::NAME,
            Self::Expire(_) => api::FolderExpire::NAME,
            Self::Abandon(_) => api::FilesDelete::NAME,
        }
    }
}

/// Runs a `folder` command.
pub(super) async fn perform(command: FolderCommand, context: &Context) -> Result<Exit, ApiError> {
    use FolderCommand as C;
    match command {
        C::Add(args) => add(args, context).await?,
        C::List => {
            let answer =
                context.answer::<api::FolderList>(&Empty {}, render::lifecycle::list).await?;
            suggest_joining(&answer, context);
        }
        C::Status { folder } => status(folder.as_deref(), context).await?,
        C::Wait { folder, timeout } => return wait::perform(folder, timeout, context).await,
        C::Pause(named) => {
            let at = Location::of_folder(&named.folder, context).await?;
            at.show::<api::FolderPause>(&request(&at), context, render::paused).await?;
            context.next_steps(&[(&render::command("resume", &at.folder), "sync again")]);
        }
        C::Resume(named) => {
            let at = Location::of_folder(&named.folder, context).await?;
            at.show::<api::FolderResume>(&request(&at), context, render::resumed).await?;
        }
        C::Confirm(named) => confirm(&named.folder, context).await?,
        C::Remove(named) => remove(&named.folder, context).await?,
        C::Rename { named, name } => lifecycle::rename(&named.folder, name, context).await?,
        C::Delete(args) => return lifecycle::delete(args, context).await,
        C::Undelete { folder } => lifecycle::undelete(folder, context).await?,
        C::Notes(args) => notes::perform(args, context).await?,
        C::Only { named, paths, all: _, force } => {
            let at = Location::of_folder(&named.folder, context).await?;
            let paths = locate::selection(&paths, at.folder.dir.as_deref().map(Path::new))?;
            let request = OnlyRequest { folder: at.key(), paths, force };
            at.show::<api::FolderOnly>(&request, context, render::selected).await?;
            for path in &request.paths {
                if !at.has(path).await && !context.json {
                    context.warn(&clean_line(&format!("the folder has no `{path}` yet")));
                }
            }
        }
        C::Cache { size } => {
            let (client, request) = (context.client().await?, size.unwrap_or_default());
            let (answer, warnings) = client.call::<api::FolderCache>(&request).await?;
            context.show::<api::FolderCache>(&answer, &warnings, render::cache::usage);
        }
        C::History { path } => history::versions(&path, context).await?,
        C::Trash { folder } => history::trash(&folder, context).await?,
        C::Restore(args) => return history::restore(args, context).await,
        C::Expire(args) => return expire::perform(args, context).await,
        C::Abandon(named) => abandon::perform(&named.folder, context).await?,
        C::Keep { named, days } => {
            let at = Location::of_folder(&named.folder, context).await?;
            let request = KeepRequest { folder: at.key(), days };
            at.show::<api::FolderKeep>(&request, context, render::retention).await?;
        }
    }
    Ok(Exit::Ok)
}

fn request(at: &Location) -> FolderRequest {
    FolderRequest { folder: at.key() }
}

async fn add(args: AddArgs, context: &Context) -> Result<(), ApiError> {
    let dir = locate::resolve(Path::new(&absolute(&args.directory)?));
    // A link to a directory gives the folder the name that the user typed.
    let typed = args.directory.file_name().filter(|name| dir.file_name() != Some(name));
    let typed = typed.and_then(|name| name.to_str()).map(str::to_owned);
    let is_named = args.name.is_some();
    let request = AddRequest {
        only: locate::selection(&args.only, Some(&dir))?,
        dir: absolute(&dir)?,
        name: args.name.or(typed),
        notes: args.notes,
        dry_run: args.dry_run,
        mode: args.mode.chosen(),
    };
    let client = context.client().await?;
    if !is_named && !args.dry_run {
        unrelated::confirm_join(&request, &client, context).await?;
    }
    let spinner = args.dry_run.then(|| Progress::spinner(context, "comparing files"));
    let (added, warnings) = client.call::<api::FolderAdd>(&request).await?;
    drop(spinner);
    context.show::<api::FolderAdd>(&added, &warnings, render::added);
    if args.dry_run || context.json {
        return Ok(());
    }
    if !args.no_wait {
        if context.may_animate() {
            context.say("Syncing. If you press Ctrl-C, it continues in the background.");
        }
        let at = Location::new(client, added.folder.clone(), String::new());
        let synced = wait::quietly(&at, None, context).await?;
        context.print(&synced.map(|it| render::waited(&it, &context.data)).unwrap_or_default());
    }
    let join = render::join_command(&added.folder);
    let steps = [("rhizome folder status", "check on it"), (join.as_str(), "on another device")];
    context.next_steps(&steps[..if added.joined { 1 } else { 2 }]);
    Ok(())
}

async fn remove(folder: &str, context: &Context) -> Result<(), ApiError> {
    let at = match Location::of_folder(folder, context).await {
        // The list leaves out the folders of other identities, which the pod finds by directory.
        Err(error) if error.id == Problem::FILE_NOT_FOUND.id && Path::new(folder).is_absolute() => {
            let (name, dir) = (folder.to_owned(), Some(folder.to_owned()));
            let unlisted = FolderStatus { name, dir, ..FolderStatus::default() };
            Location::new(context.client().await?, unlisted, String::new())
        }
        found => found?,
    };
    let removed = |answer: &FolderStatus, look: &_| {
        render::removed(&FolderStatus { name: answer.name.clone(), ..at.folder.clone() }, look)
    };
    let lacking = unsaved::describe(std::slice::from_ref(&at.folder), &at.sync_client).await;
    let (answer, mut warnings) = at.sync_client.call::<api::FolderRemove>(&request(&at)).await?;
    let keep = |line: &String| clean_line(&format!("keep the directory, because {line}"));
    warnings.extend(lacking.iter().map(keep));
    warnings.extend(answer.remote.map(|it| render::left_with_one_copy(it.files_with_one_copy)));
    context.show::<api::FolderRemove>(&answer, &warnings, removed);
    Ok(())
}

fn suggest_joining(answer: &ListAnswer, context: &Context) {
    if answer.folders.is_empty() {
        return context.next_steps(&[("rhizome folder add DIR", "sync a directory")]);
    }
    let elsewhere = answer.folders.iter().filter(|folder| folder.dir.is_none());
    let commands: Vec<String> = elsewhere.map(render::join_command).collect();
    let steps: Vec<_> = commands.iter().map(|it| (it.as_str(), "sync it here")).collect();
    context.next_steps(&steps);
}

async fn status(folder: Option<&str>, context: &Context) -> Result<(), ApiError> {
    let (client, folder) = locate::one_or_all(folder, context).await?;
    let (answer, warnings) = client.call::<api::FolderStatus>(&StatusRequest { folder }).await?;
    context.show::<api::FolderStatus>(&answer, &warnings, render::status);
    if answer.folders.is_empty() {
        context.next_steps(&[
            ("rhizome folder add DIR", "sync a directory"),
            ("rhizome folder list", "list the folders on other devices"),
        ]);
    }
    Ok(())
}

/// Deletions go to the trash, so a script needs no `--yes`.
async fn confirm(folder: &str, context: &Context) -> Result<(), ApiError> {
    let at = Location::of_folder(folder, context).await?.scanned(context).await?;
    if at.folder.held.is_some() && context.may_ask() && !context.yes {
        context.must_say(render::held(&at.folder, &context.errors).trim_end());
        prompt::confirm(context, "Delete these files?").await?;
    }
    let confirmed = |_: &FolderStatus, look: &_| render::confirmed(&at.folder, look);
    at.show::<api::FolderConfirm>(&request(&at), context, confirmed).await
}

/// Names the paths that the folders' rules skip, after a backup for which the pod scanned them.
pub(super) async fn name_skipped(context: &Context) {
    if let Ok(client) = context.client().await {
        context.saved(&unsaved::statuses(&client).await);
    }
}
