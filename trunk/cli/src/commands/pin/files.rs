//! `pin ls` and `pin extract`. Neither uses or creates the user's pod.

use super::opened::{BackupArgs, Folder, OpenBackup};
use crate::commands::folder::sources::{check_free, make_relative};
use crate::context::Context;
use crate::format::{clean_line, moment};
use crate::{platform, render};
use clap::Args;
use rhizome_api::files::{Entry, Kind};
use rhizome_api::import::Item;
use rhizome_api::pin::PinnedBackup;
use rhizome_api::{ApiError, Exit, Problem, word};
use rhizome_directory::sync_paths;
use rhizome_export::Target;
use rhizome_export::folders::{Copied, Copier, Source};
use rhizome_home::client::absolute;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What `--json` calls the results.
pub(super) const LS: &str = "pin.ls";
pub(super) const EXTRACT: &str = "pin.extract";

/// Flags of `pin ls`.
#[derive(Args, Debug)]
pub(crate) struct LsArgs {
    #[command(flatten)]
    backup: BackupArgs,
    /// FOLDER or FOLDER/PATH [default: list the folders].
    path: Option<String>,
    /// Also list the contents of directories.
    #[arg(long, short = 'R')]
    recursive: bool,
}

/// Flags of `pin extract`.
#[derive(Args, Debug)]
pub(crate) struct ExtractArgs {
    #[command(flatten)]
    backup: BackupArgs,
    /// A file, directory or folder, as `rhizome pin ls` shows it [default: all folders].
    path: Option<String>,
    /// The directory to write into. Nothing in it is overwritten.
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
}

/// A line of `pin ls`. A directory has the totals of all that is below it.
#[derive(Debug, Serialize)]
pub(crate) struct Listed {
    /// Starts with the folder's name.
    pub(crate) path: String,
    pub(crate) kind: Kind,
    /// The number of files and links.
    pub(crate) files: u64,
    pub(crate) bytes: u64,
    /// The newest modification time of a file. A vault's notes have none.
    pub(crate) mtime_ms: Option<u64>,
}

/// What was read from a backup, and why it may lack files.
#[derive(Serialize)]
pub(super) struct Outcome<T> {
    value: T,
    warnings: Vec<String>,
    is_complete: bool,
}

#[derive(Serialize)]
struct Listing {
    backup: PinnedBackup,
    entries: Vec<Listed>,
}

#[derive(Serialize)]
struct Extracted {
    backup: PinnedBackup,
    #[serde(flatten)]
    copied: Copied,
}

/// The part of a backup that `FOLDER/PATH` names.
struct Selection<'a> {
    folder: &'a Folder,
    /// Relative to the folder.
    path: String,
    sources: Vec<Source>,
}

/// Ends a command on any signal that asks for that, so that it deletes its temporary files.
pub(super) async fn until_asked_to_end(
    command: impl Future<Output = Result<Exit, ApiError>>,
) -> Result<Exit, ApiError> {
    tokio::select! {
        biased;
        Ok(()) = platform::asked_to_end() => {
            Err(ApiError::new(Problem::INTERRUPTED, "interrupted"))
        }
        exit = command => exit,
    }
}

/// Runs `pin ls`.
pub(super) async fn list(args: LsArgs, context: &Context) -> Result<Exit, ApiError> {
    let opened = OpenBackup::open(args.backup, context).await?;
    let Outcome { value: entries, warnings, is_complete } =
        read_listing(&opened, args.path.as_deref(), args.recursive, context).await?;
    let listing = Listing { backup: opened.backup().clone(), entries };
    close(opened, context);
    let text = render::pin::files(&listing.entries, &context.data);
    context.show_local(LS, &listing, &warnings, &text);
    if listing.entries.is_empty() {
        context.say(if components(args.path.as_deref()).is_empty() {
            "The backup has no synced folders."
        } else {
            "No files."
        });
    }
    Ok(if is_complete { Exit::Ok } else { Exit::Partial })
}

/// The lines of `pin ls` for `FOLDER/PATH`.
pub(super) async fn read_listing(
    opened: &OpenBackup,
    path: Option<&str>,
    recursive: bool,
    context: &Context,
) -> Result<Outcome<Vec<Listed>>, ApiError> {
    let names = components(path);
    let depth = if recursive { usize::MAX } else { names.len() + 1 };
    let selection = select(opened, &names, context).await?;
    let (warnings, is_complete) = opened.warnings(selection.as_ref().map(|it| it.folder));
    let mut lines = BTreeMap::new();
    if let Some(Selection { folder, sources, .. }) = selection {
        sources.iter().for_each(|it| add(&mut lines, folder.name(), &it.entry, names.len(), depth));
    } else {
        for folder in opened.folders() {
            let root = Entry { kind: Kind::Directory, ..Entry::default() };
            let sources = folder.select("").await?.unwrap_or_default();
            for entry in sources.iter().map(|it| &it.entry).chain([&root]) {
                add(&mut lines, folder.name(), entry, 0, depth);
            }
        }
    }
    Ok(Outcome { value: lines.into_values().collect(), warnings, is_complete })
}

/// Counts an entry in its own line and those of its directories. Only paths with more than `above`
/// and at most `depth` components get a line, except for a file that was asked for by name.
fn add(
    lines: &mut BTreeMap<(String, bool), Listed>,
    folder: &str,
    entry: &Entry,
    above: usize,
    depth: usize,
) {
    let names = Vec::from_iter([folder].into_iter().chain(entry.path.split_terminator('/')));
    for count in (above + 1).min(names.len())..=depth.min(names.len()) {
        let kind = if count == names.len() { entry.kind } else { Kind::Directory };
        let path = names[..count].join("/");
        let empty = Listed { path: path.clone(), kind, files: 0, bytes: 0, mtime_ms: None };
        let line = lines.entry((path, kind == Kind::Directory)).or_insert(empty);
        if entry.kind != Kind::Directory {
            line.files += 1;
            line.bytes = line.bytes.saturating_add(entry.bytes);
            let mtime_ms = u64::try_from(entry.mtime_ms).ok().filter(|ms| *ms > 0);
            line.mtime_ms = line.mtime_ms.max(mtime_ms);
        }
    }
}

/// Runs `pin extract`.
pub(super) async fn extract(args: ExtractArgs, context: &Context) -> Result<Exit, ApiError> {
    // An unusable directory is reported before the words are asked for.
    let target = Target::within(&args.to)?;
    let leftover = target.left_beside().map(|left| {
        let left = clean_line(&left.display().to_string());
        format!("{left} contains unfinished files; delete it unless another command is running")
    });
    let opened = OpenBackup::open(args.backup, context).await?;
    let Outcome { value: copied, mut warnings, is_complete } =
        copy_out(&opened, args.path.as_deref(), (target, &args.to), context).await?;
    warnings.extend(leftover);
    let extracted = Extracted { backup: opened.backup().clone(), copied };
    close(opened, context);
    let text = render::pin::extracted(&extracted.copied, is_complete, &context.data);
    context.show_local(EXTRACT, &extracted, &warnings, &text);
    Ok(if is_complete { Exit::Ok } else { Exit::Partial })
}

/// Copies `FOLDER/PATH` into a target, which is the directory `to`.
pub(super) async fn copy_out(
    opened: &OpenBackup,
    path: Option<&str>,
    (mut target, to): (Target, &Path),
    context: &Context,
) -> Result<Outcome<Copied>, ApiError> {
    let selection = select(opened, &components(path), context).await?;
    let (warnings, is_complete) = opened.warnings(selection.as_ref().map(|it| it.folder));
    let mut copied = if let Some(Selection { folder, path, mut sources }) = selection {
        make_relative(&mut sources, Some(&path));
        check_free(to, sources.iter().map(|source| source.entry.path.as_str()))?;
        let mut copier = Copier::new(&mut target, folder.is_shared());
        let copied = copier.write(&opened.contents(folder), &sources, "", context).await?;
        copier.finish()?;
        copied
    } else {
        if opened.folders().is_empty() {
            return Err(not_found(opened, "synced folders", context));
        }
        check_free(to, opened.folders().iter().map(Folder::name))?;
        extract_all(opened, &mut target, context).await?
    };
    copied.renamed = std::mem::take(&mut target.renamed);
    copied.to = absolute(to)?;
    target.finish(sync_paths).await?;
    let is_complete = is_complete && copied.skipped.is_empty();
    Ok(Outcome { value: copied, warnings, is_complete })
}

/// Writes each folder into a directory of its name.
async fn extract_all(
    opened: &OpenBackup,
    target: &mut Target,
    context: &Context,
) -> Result<Copied, ApiError> {
    let mut all = Copied::default();
    // Only private folders get links, and nothing may be written once those exist.
    for is_shared in [true, false] {
        let mut copier = Copier::new(target, is_shared);
        for folder in opened.folders().iter().filter(|it| it.is_shared() == is_shared) {
            let sources = folder.select("").await?.unwrap_or_default();
            let prefix = copier.directory(folder.name())?;
            let copied = copier.write(&opened.contents(folder), &sources, &prefix, context).await?;
            all.files += copied.files;
            all.bytes = all.bytes.saturating_add(copied.bytes);
            let named = |it: Item| Item { path: format!("{}/{}", folder.name(), it.path), ..it };
            all.skipped.extend(copied.skipped.into_iter().map(named));
        }
        copier.finish()?;
    }
    Ok(all)
}

fn components(path: Option<&str>) -> Vec<String> {
    let names = path.unwrap_or_default().split(std::path::is_separator);
    names.filter(|name| !["", "."].contains(name)).map(rhizome_files::nfc).collect()
}

/// Returns `None` for an empty path, which means all folders.
async fn select<'a>(
    opened: &'a OpenBackup,
    names: &[String],
    context: &Context,
) -> Result<Option<Selection<'a>>, ApiError> {
    let Some((name, below)) = names.split_first() else { return Ok(None) };
    let folder = opened.folders().iter().find(|folder| folder.name() == name);
    let folder = folder.ok_or_else(|| {
        let error = not_found(opened, &format!("folder `{name}`"), context);
        let known = Vec::from_iter(opened.folders().iter().map(|it| word(it.name()))).join(", ");
        if known.is_empty() { error } else { error.hint(format!("one of its folders: {known}")) }
    })?;
    let path = below.join("/");
    match folder.select(&path).await? {
        Some(sources) => Ok(Some(Selection { folder, path, sources })),
        None => Err(not_found(opened, &format!("`{name}/{path}`"), context)),
    }
}

/// Also prints the warnings, which may explain it.
fn not_found(opened: &OpenBackup, what: &str, context: &Context) -> ApiError {
    opened.warnings(None).0.iter().for_each(|warning| context.warn(warning));
    ApiError::new(Problem::FILE_NOT_FOUND, format!("the backup has no {what}"))
        .hint("list its files with rhizome pin ls ADDRESS, or choose an earlier one with --at")
}

/// Deletes the temporary pod before any result is printed, because a closed pipe ends the process.
fn close(opened: OpenBackup, context: &Context) {
    let created_ms = opened.backup().created_ms;
    drop(opened);
    if let Some(created_ms) = created_ms {
        context.say(&format!("Read the backup of {}.", moment(created_ms)));
    }
}
