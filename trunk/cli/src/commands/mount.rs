//! `rhizome mount`: notes and attachments, or a site's draft, as a folder.

#[cfg(target_os = "linux")]
mod draft;
#[cfg(target_os = "linux")]
mod notes;
#[cfg(target_os = "linux")]
mod serve;

#[cfg(target_os = "linux")]
pub(super) use serve::perform;

use clap::Args;
use std::path::PathBuf;

/// The name in JSON output.
pub(crate) const NAME: &str = "mount";

/// Shown before the flags.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome mount ~/Notes
  rhizome mount ~/blog --site blog
  rhizome mount ~/blog --unmount
";

/// Flags of `mount`.
#[derive(Args, Debug)]
pub(crate) struct MountArgs {
    /// A new or empty folder.
    folder: PathBuf,
    /// Show this app's notes and attachments [default: the pod's own].
    #[arg(long, conflicts_with = "site")]
    app: Option<String>,
    /// Mount a writable draft of this site instead. Only `site publish` makes it public.
    #[arg(long, value_name = "NAME")]
    site: Option<String>,
    /// Replace the draft with the published version first.
    #[arg(long, requires = "site")]
    discard: bool,
    /// Unmount the folder, also after a crash.
    #[arg(long, conflicts_with_all = ["site", "app"])]
    unmount: bool,
}

#[cfg(not(target_os = "linux"))]
pub(super) async fn perform(
    args: MountArgs,
    _: &crate::context::Context,
) -> Result<rhizome_api::Exit, rhizome_api::ApiError> {
    let message = format!("cannot mount {}: only Linux is supported", args.folder.display());
    let error = rhizome_api::ApiError::new(rhizome_api::Problem::MOUNT, message);
    Err(error.hint("for a copy in a folder, use rhizome export or rhizome site clone"))
}
