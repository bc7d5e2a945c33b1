//! `rhizome folder notes`.

use super::Named;
use super::locate::Location;
use crate::context::Context;
use crate::render::folder::lifecycle as render;
use clap::{ArgGroup, Args};
use rhizome_api::folder::NotesRequest;
use rhizome_api::{ApiError, FolderNotes};

/// Flags of `folder notes`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("change").required(true).multiple(true)))]
#[command(before_help = "Examples:
  rhizome folder notes Vault --add notes/soup    the note becomes a file in Vault
  rhizome folder notes Vault --off               its notes become ordinary files
")]
pub(crate) struct NotesArgs {
    #[command(flatten)]
    named: Named,
    /// Make its Markdown files notes.
    #[arg(long, group = "change")]
    on: bool,
    /// Make its notes ordinary files, on all devices.
    #[arg(long, group = "change", conflicts_with_all = ["on", "add", "add_all", "remove"])]
    off: bool,
    /// Move a note into the vault; can be repeated.
    #[arg(long, group = "change", value_name = "NOTE")]
    add: Vec<String>,
    /// Move in every note that is in no vault.
    #[arg(long, group = "change")]
    add_all: bool,
    /// Take a note out of the vault, and keep it; can be repeated.
    #[arg(long, group = "change", value_name = "NOTE")]
    remove: Vec<String>,
}

pub(super) async fn perform(args: NotesArgs, context: &Context) -> Result<(), ApiError> {
    let NotesArgs { named, on, off, add, add_all, remove } = args;
    let at = Location::of_folder(&named.folder, context).await?;
    let enabled = (on || off).then_some(on);
    let request = NotesRequest { folder: at.key(), enabled, add, add_all, remove };
    at.show::<FolderNotes>(&request, context, |now, look| render::notes(&request, now, look)).await
}
