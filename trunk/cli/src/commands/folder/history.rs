//! `folder history`, `folder trash` and `folder restore`.

use super::locate::Location;
use super::sources::{check_free, make_relative, versions_at};
use super::{time, wait};
use crate::context::Context;
use crate::format::counted;
use crate::prompt;
use crate::render::folder::{self as render, history as table};
use clap::Args;
use rhizome_api::files::{Changed, Kind, Page, PageRequest, RestoreRequest};
use rhizome_api::import::Item;
use rhizome_api::{self as api, ApiError, Exit, Method, Problem, folder, word};
use rhizome_directory::sync_paths;
use rhizome_export::Target;
use rhizome_export::folders::{Copied, Copier, PodContents, Source, add_notes};
use rhizome_home::client::absolute;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// What `--json` calls the result of `restore --to`.
const COPY: &str = "folder.copy";

/// How long `restore` waits for the files to reach the disk. After that the pod continues alone.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// Flags of `folder restore`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome folder restore ~/Documents/deleted.md
  rhizome folder restore ~/Documents/plan.md --version 3f2a9c
  rhizome folder restore Documents --at 'yesterday 18:00' --dry-run
  rhizome folder restore Documents --at 2h --to ~/recovered
")]
pub(crate) struct RestoreArgs {
    /// File, directory or folder: a path on disk, or FOLDER/PATH. Without --at and --version,
    /// cancels its held deletions, or else restores its deleted files.
    path: String,
    /// Restore it as it was at this time, such as 2h, '3 days ago', 14:30 or '2026-03-01 14:30'.
    /// Newer files stay.
    #[arg(long, value_name = "TIME", conflicts_with = "version_id")]
    at: Option<String>,
    /// Restore this version from `rhizome folder history`.
    #[arg(long = "version", value_name = "ID")]
    version_id: Option<String>,
    /// Write a copy into this directory instead. Nothing in it is overwritten.
    #[arg(long, value_name = "DIR")]
    to: Option<PathBuf>,
    /// Show what would be restored, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

impl RestoreArgs {
    pub(super) const fn method(&self) -> &'static str {
        if self.to.is_some() { COPY } else { api::FilesRestore::NAME }
    }
}

/// Runs `folder history`.
pub(super) async fn versions(path: &str, context: &Context) -> Result<(), ApiError> {
    let at = Location::of(path, context).await?;
    if at.path.is_empty() {
        let message = format!("{} is a folder; name a file in it", at.shown());
        let hint = format!("rhizome folder history {}", word(&format!("{}/FILE", at.shown())));
        return Err(ApiError::new(Problem::USAGE, message).hint(hint));
    }
    let at = at.scanned(context).await?;
    let page = all_pages::<api::FilesHistory>(&at).await?;
    context.show::<api::FilesHistory>(&page, &[], table::versions);
    if at.folder.notes && page.entries.iter().all(|entry| entry.until_ms.is_some()) {
        context.say("A note lists only its earlier texts, at most one every ten minutes.");
    }
    if page.entries.iter().any(|entry| entry.until_ms.is_some()) {
        let command = format!("rhizome folder restore {} --version VERSION", word(path));
        context.next_steps(&[(&command, "restore a version")]);
    }
    Ok(())
}

/// Runs `folder trash`.
pub(super) async fn trash(folder: &str, context: &Context) -> Result<(), ApiError> {
    let at = Location::of(folder, context).await?.scanned(context).await?;
    let page = all_pages::<api::FilesTrash>(&at).await?;
    context.show::<api::FilesTrash>(&page, &[], table::trash);
    if at.folder.held.is_some() {
        let status = render::command("status", &at.folder);
        context.say(&format!("Held deletions are not in the trash; see `{status}`."));
    }
    if !page.entries.is_empty() {
        let command = render::command_on("restore", &at.folder, "/PATH");
        context.next_steps(&[(&command, "restore a file or directory")]);
    }
    Ok(())
}

pub(super) async fn all_pages<M>(at: &Location) -> Result<Page, ApiError>
where
    M: Method<Request = PageRequest, Answer = Page>,
{
    let (folder, path) = (at.folder.id.clone(), at.path.clone());
    let mut request = PageRequest { folder, path, limit: Some(10_000), after: None };
    let (mut entries, mut lost, mut private) = (Vec::new(), Vec::new(), Vec::new());
    loop {
        let (page, _) = at.client.call::<M>(&request).await?;
        entries.extend(page.entries);
        lost.extend(page.lost);
        private.extend(page.private);
        request.after = page.next;
        if request.after.is_none() {
            return Ok(Page { entries, next: None, lost, private });
        }
    }
}

/// Runs `folder restore`.
pub(super) async fn restore(args: RestoreArgs, context: &Context) -> Result<Exit, ApiError> {
    let at_ms = args.at.map(|text| time::parse(&text, context.data.now_ms)).transpose()?;
    let at = Location::of(&args.path, context).await?.scanned(context).await?;
    let request = RestoreRequest {
        folder: at.folder.id.clone(),
        path: at.path.clone(),
        version: args.version_id,
        at_ms,
        dry_run: args.dry_run,
    };
    if let Some(to) = &args.to {
        return copy(&at, &request, to, context).await;
    }
    let changed = in_place(&at, &request, context).await?;
    let is_written = changed.changed > 0 && !args.dry_run && at.folder.dir.is_some();
    let synced = match is_written {
        true => wait::quietly(&at, Some(WRITE_TIMEOUT), context).await?,
        false => None,
    };
    context.show::<api::FilesRestore>(&changed, &[], |changed, look| {
        table::restored(changed, &at.shown(), &request, look)
    });
    let is_in_sync = synced.is_some_and(|it| !it.folders.iter().any(render::needs_attention));
    if is_written && !is_in_sync {
        let why = "check whether the files are on this disk yet";
        context.next_steps(&[(&render::command("status", &at.folder), why)]);
    }
    Ok(Exit::Ok)
}

async fn in_place(
    at: &Location,
    request: &RestoreRequest,
    context: &Context,
) -> Result<Changed, ApiError> {
    let is_undelete = request.version.is_none() && request.at_ms.is_none();
    let preview = RestoreRequest { dry_run: true, ..request.clone() };
    // The versions of held deletions are still current, so `files.restore` would skip them.
    let mut cancelled = Changed::default();
    if at.folder.held.is_some() && (request.version.is_none() || !at.path.is_empty()) {
        if !is_undelete {
            // A wrong version or time must change nothing.
            at.client.call::<api::FilesRestore>(&preview).await?;
        }
        cancelled = cancel_held(at, request).await?;
    }
    if is_undelete && cancelled.changed > 0 {
        return Ok(cancelled);
    }
    // Repeating the command that cancelled held deletions must not empty the trash by surprise.
    if is_undelete && at.path.is_empty() && !request.dry_run {
        let count = at.client.call::<api::FilesRestore>(&preview).await?.0.changed;
        if count > 0 {
            let items = counted(count, "item", "items");
            prompt::confirm(context, &format!("Restore the whole trash, {items}?")).await?;
        }
    }
    let (mut changed, _) = at.client.call::<api::FilesRestore>(request).await?;
    if cancelled.changed > 0 {
        let twice = cancelled.paths.iter().filter(|path| changed.paths.contains(path)).count();
        let added = cancelled.changed.saturating_sub(twice as u64);
        changed.changed += added;
        changed.unchanged = changed.unchanged.saturating_sub(added);
        changed.paths.extend(cancelled.paths);
        changed.paths.sort();
        changed.paths.dedup();
    }
    Ok(changed)
}

async fn cancel_held(at: &Location, request: &RestoreRequest) -> Result<Changed, ApiError> {
    let (folder, path) = (at.key(), at.path.clone());
    let request = folder::RestoreRequest { folder, path, dry_run: request.dry_run };
    Ok(at.client.call::<api::FolderRestore>(&request).await?.0)
}

/// Writes a file, or the contents of a directory, into `to`.
async fn copy(
    at: &Location,
    request: &RestoreRequest,
    to: &Path,
    context: &Context,
) -> Result<Exit, ApiError> {
    let (mut sources, omitted) = select(at, request).await?;
    // A version may have had another path.
    make_relative(&mut sources, request.version.is_none().then_some(at.path.as_str()));
    check_free(to, sources.iter().map(|source| source.entry.path.as_str()))?;
    let mut copied = Copied::planned(&sources);
    if !request.dry_run {
        let mut target = Target::within(to)?;
        let mut copier = Copier::new(&mut target, at.folder.space.is_some());
        let contents = PodContents { client: &at.client, folder: &at.folder.id };
        copied = copier.write(&contents, &sources, "", context).await?;
        copier.finish()?;
        copied.renamed = std::mem::take(&mut target.renamed);
        target.finish(sync_paths).await?;
    }
    copied.skipped.extend(omitted);
    copied.to = absolute(to)?;
    let text = table::copied(&copied, request, &context.data);
    context.show_local(COPY, &copied, &[], &text);
    Ok(if copied.skipped.is_empty() { Exit::Ok } else { Exit::Partial })
}

/// The files that a request selects, without the directory that it names, and the notes whose text
/// of that time no version has.
async fn select(
    at: &Location,
    request: &RestoreRequest,
) -> Result<(Vec<Source>, Vec<Item>), ApiError> {
    let mut omitted = Vec::new();
    let mut sources = match (&request.version, request.at_ms) {
        (None, None) => {
            let trash = Source::of_page(all_pages::<api::FilesTrash>(at).await?);
            // The trash is newest first, and a path can have been deleted more than once.
            let mut seen = BTreeSet::new();
            trash.filter(|it| seen.insert(it.entry.path.clone())).collect()
        }
        (Some(_), _) => versions_at(&at.client, request).await?,
        (None, Some(_)) => {
            let mut sources = match versions_at(&at.client, request).await {
                Err(error) if error.id == Problem::FILE_NOT_FOUND.id => Vec::new(),
                listed => listed?,
            };
            // A note that has not changed since then has no version.
            if at.folder.notes {
                omitted =
                    add_notes(&at.client, &at.folder.id, &at.path, request.at_ms, &mut sources)
                        .await?;
            }
            sources
        }
    };
    sources.retain(|it| it.entry.kind != Kind::Directory || it.entry.path != at.path);
    if sources.is_empty() && omitted.is_empty() {
        let (state, hint) = match request.at_ms {
            Some(_) => ("had no files at that time", "rhizome folder history PATH"),
            None => ("has no deleted files", "… --at TIME"),
        };
        let message = format!("nothing to restore: {} {state}", at.shown());
        return Err(ApiError::new(Problem::FILE_NOT_FOUND, message).hint(hint));
    }
    Ok((sources, omitted))
}
