//! `rhizome folder expire`: deletes old versions before their retention ends.

use super::Named;
use super::locate::Location;
use crate::context::Context;
use crate::format::read_span;
use crate::progress::Progress;
use crate::prompt;
use crate::render::folder as render;
use clap::Args;
use rhizome_api::folder::ExpireRequest;
use rhizome_api::{ApiError, Exit, FolderExpire};
use std::time::Duration;

/// Flags of `folder expire`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome folder expire Documents --dry-run
  rhizome folder expire Documents --older-than 7d
  rhizome folder expire Documents --trash
")]
pub(crate) struct ExpireArgs {
    #[command(flatten)]
    named: Named,
    /// Only empty the trash; existing files keep their versions.
    #[arg(long)]
    trash: bool,
    /// Only versions replaced or deleted at least this long ago, such as 7d.
    #[arg(long, value_name = "TIME", value_parser = read_age)]
    older_than: Option<Duration>,
    /// Show what would be deleted, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

/// A bare number means days in `folder keep`, and would mean seconds here.
fn read_age(text: &str) -> Result<Duration, String> {
    match text.parse::<u64>() {
        Ok(number) => Err(format!("add a unit, such as `{number}d`")),
        Err(_) => read_span(text),
    }
}

pub(super) async fn perform(args: ExpireArgs, context: &Context) -> Result<Exit, ApiError> {
    let at = Location::of_any_folder(&args.named.folder, context).await?.scanned(context).await?;
    let older_than_ms = args.older_than.map(|age| age.as_millis() as u64);
    let request =
        |dry_run| ExpireRequest { folder: at.key(), trash: args.trash, older_than_ms, dry_run };
    if !args.dry_run && !context.yes {
        let (planned, _) = at.sync_client.call::<FolderExpire>(&request(true)).await?;
        if planned.versions > 0 {
            let versions = render::old_versions(&planned);
            let question = format!("Delete {versions} on all devices? This cannot be undone.");
            prompt::confirm(context, &question).await?;
        }
    }
    let spinner = Progress::spinner(context, "expiring old versions");
    let (answer, warnings) = at.sync_client.call::<FolderExpire>(&request(args.dry_run)).await?;
    drop(spinner);
    context.show::<FolderExpire>(&answer, &warnings, render::expired);
    Ok(match (&answer.refused, &answer.waiting) {
        (Some(_), _) => Exit::Conflict,
        (None, Some(_)) => Exit::Partial,
        (None, None) => Exit::Ok,
    })
}
