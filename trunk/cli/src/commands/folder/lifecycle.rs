//! `rhizome folder rename`, `delete` and `undelete`.

use super::Named;
use super::locate::Location;
use crate::context::Context;
use crate::progress::Progress;
use crate::prompt;
use crate::render::folder::{join_command, lifecycle as render};
use clap::Args;
use rhizome_api::folder::{DeleteAnswer, DeleteRequest, FolderRequest, RenameRequest};
use rhizome_api::{
    ApiError, Exit, FolderDelete, FolderPurge, FolderRename, FolderUndelete, Method,
};

/// Flags of `folder delete`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome folder delete Trip                  can be undone during the retention
  rhizome folder delete Trip --permanently    also frees the space
")]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    named: Named,
    /// Delete all of its versions now; also for a folder that is deleted already.
    #[arg(long)]
    permanently: bool,
    /// Show what would be deleted, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

impl DeleteArgs {
    /// The method that it calls.
    pub(super) const fn method(&self) -> &'static str {
        if self.permanently { FolderPurge::NAME } else { FolderDelete::NAME }
    }
}

pub(super) async fn rename(folder: &str, name: String, context: &Context) -> Result<(), ApiError> {
    let at = Location::of_folder(folder, context).await?;
    let request = RenameRequest { folder: at.key(), name };
    at.show::<FolderRename>(&request, context, |now, look| render::renamed(&at.folder, now, look))
        .await
}

pub(super) async fn delete(args: DeleteArgs, context: &Context) -> Result<Exit, ApiError> {
    let DeleteArgs { named: Named { folder }, permanently, dry_run } = args;
    if permanently {
        let at = Location::of_any_folder(&folder, context).await?;
        return delete_with::<FolderPurge>(at, dry_run, context).await;
    }
    delete_with::<FolderDelete>(Location::of_folder(&folder, context).await?, dry_run, context)
        .await
}

async fn delete_with<M: Method<Request = DeleteRequest, Answer = DeleteAnswer>>(
    at: Location,
    dry_run: bool,
    context: &Context,
) -> Result<Exit, ApiError> {
    let at = at.scanned(context).await?;
    let request = |dry_run| DeleteRequest { folder: at.key(), dry_run };
    let mut is_warned = false;
    if !dry_run && !context.yes {
        let (planned, _) = at.sync_client.call::<M>(&request(true)).await?;
        if let Some(warning) = render::not_here(&planned) {
            context.warn(&warning);
            is_warned = true;
        }
        prompt::confirm(context, &render::question(&planned)).await?;
    }
    let spinner = Progress::spinner(context, "deleting the folder");
    let (answer, mut warnings) = at.sync_client.call::<M>(&request(dry_run)).await?;
    drop(spinner);
    warnings.extend(render::not_here(&answer).filter(|_| !is_warned));
    context.show::<M>(&answer, &warnings, render::deleted);
    let is_partial = answer.expired.is_some_and(|it| it.refused.is_some() || it.waiting.is_some());
    Ok(if is_partial { Exit::Partial } else { Exit::Ok })
}

pub(super) async fn undelete(folder: String, context: &Context) -> Result<(), ApiError> {
    let request = FolderRequest { folder };
    let folder = context.answer::<FolderUndelete>(&request, render::undeleted).await?;
    context.next_steps(&[(&join_command(&folder), "sync it again, on each device")]);
    Ok(())
}
