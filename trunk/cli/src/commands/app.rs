//! `rhizome app`: web pages and programs that may use documents of their own.

use crate::commands::audit::AuditArgs;
use crate::context::Context;
use crate::prompt;
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::app::{
    Access, ConnectRequest, GrantRequest, InstallRequest, RevokeRequest, UninstallRequest,
};
use rhizome_api::{
    ApiError, AppAudit, AppConnect, AppGrant, AppInstall, AppList, AppRevoke, AppUninstall, Empty,
    Exit, Method, word,
};
use std::path::{Component, Path, PathBuf};

/// What builds call the folder that they fill: the app is called after the one around it.
const BUILT: &[&str] = &["dist", "build", "out", "public", "web"];

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome app connect                                               approve a request
  rhizome app grant org.example.todo --write todos --origin http://localhost:5173
  rhizome app grant org.rhizome.pod --read notes                    let a script read notes
  rhizome app revoke org.example.todo
  rhizome app install todo/dist                                     serve at todo.localhost
";

/// The verbs of `app`.
#[derive(Debug, Subcommand)]
pub(crate) enum AppCommand {
    /// Wait for an app to request access, and print the consent page URL.
    Connect(ConnectArgs),
    /// Authorize an app and print its token once.
    Grant(GrantArgs),
    /// List authorized and installed apps.
    List,
    /// Show what apps read and changed in your own data, newest first.
    Audit(AuditArgs),
    /// Revoke an app's access.
    Revoke(RevokeArgs),
    /// Install a built web app and serve it from this pod.
    Install(InstallArgs),
    /// Uninstall a web app, keeping its documents.
    Uninstall(UninstallArgs),
}

/// Flags of `app connect`.
#[derive(Args, Debug)]
pub(crate) struct ConnectArgs {
    /// Read the app's code from a file, or - for standard input [default: prompt].
    #[arg(long, value_name = "FILE")]
    code_file: Option<PathBuf>,
}

/// Flags of `app install`.
#[derive(Args, Debug)]
pub(crate) struct InstallArgs {
    /// Folder containing the app's `index.html`.
    folder: PathBuf,
    /// Serve the app at `NAME.localhost` [default: derived from the folder name].
    #[arg(long)]
    name: Option<String>,
}

/// Flags of `app uninstall`.
#[derive(Args, Debug)]
pub(crate) struct UninstallArgs {
    /// Name of the installed app.
    name: String,
}

/// Flags of `app grant`.
#[derive(Args, Debug)]
pub(crate) struct GrantArgs {
    /// App name, such as org.example.todo. Name another app's collection as /APP/COLLECTION.
    name: String,
    /// Allow reading a collection (repeatable). Without --read or --write, the app can read and
    /// write all of its documents.
    #[arg(long, value_name = "COLLECTION", value_delimiter = ',')]
    read: Vec<String>,
    /// Allow reading and writing a collection (repeatable).
    #[arg(long, value_name = "COLLECTION", value_delimiter = ',')]
    write: Vec<String>,
    /// Allow the same access in these spaces; `own` lets the app create and join spaces.
    #[arg(long, value_name = "SPACE", value_delimiter = ',')]
    spaces: Vec<String>,
    /// Web origin that can use the token; omit for a program on this computer.
    #[arg(long, value_name = "URL")]
    origin: Option<String>,
    /// Days until access expires [default: never].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    days: Option<u32>,
}

/// Flags of `app revoke`.
#[derive(Args, Debug)]
pub(crate) struct RevokeArgs {
    /// App name or grant id.
    which: String,
}

impl AppCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Connect(_) => AppConnect::NAME,
            Self::Grant(_) => AppGrant::NAME,
            Self::List => AppList::NAME,
            Self::Audit(_) => AppAudit::NAME,
            Self::Revoke(_) => AppRevoke::NAME,
            Self::Install(_) => AppInstall::NAME,
            Self::Uninstall(_) => AppUninstall::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: AppCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        AppCommand::Connect(args) => {
            let (file, question) = (args.code_file.as_deref(), "Type the code that the app shows:");
            let code = prompt::secret(context, file, question, "--code-file FILE").await?;
            context.say("Waiting for the app to request access. Open the app now.");
            // Whoever writes an app of their own may leave the code out.
            let code = Some(code.expose().to_owned()).filter(|code| !code.is_empty());
            let request = ConnectRequest { code };
            let answer = context.answer::<AppConnect>(&request, render::app::asking).await?;
            warn_of_provider(answer.apps.iter().map(|app| &app.access), context);
        }
        AppCommand::Grant(args) => {
            let GrantArgs { name, read, write, mut spaces, origin, days } = args;
            spaces.extend(context.space.clone());
            let access = Access { read, write };
            // A page that ends in a slash is what people copy.
            let origin = origin.map(|origin| origin.trim_end_matches('/').to_owned());
            let request = GrantRequest { app: name, origin, access, spaces, days };
            let answer = context.answer::<AppGrant>(&request, render::app::granted).await?;
            warn_of_provider([&answer.grant.access], context);
            let revoke = format!("rhizome app revoke {}", word(&answer.grant.id));
            context.say(
                "The token is shown only once. Keep it secret: it grants this access to anyone.",
            );
            context.next_steps(&[(&revoke, "revoke access")]);
        }
        AppCommand::List => {
            let answer = context.answer::<AppList>(&Empty {}, render::app::list).await?;
            match answer.address {
                Some(address) if !answer.apps.is_empty() => {
                    context.say(&format!("API address: {address}"));
                }
                _ => context.say("No apps are authorized."),
            }
        }
        AppCommand::Audit(args) => args.show::<AppAudit>(context).await?,
        AppCommand::Revoke(args) => {
            let request = RevokeRequest { which: args.which };
            context.answer::<AppRevoke>(&request, render::app::revoked).await?;
        }
        AppCommand::Install(args) => {
            let folder = std::path::absolute(&args.folder).unwrap_or(args.folder);
            let goes_up = folder.components().any(|part| part == Component::ParentDir);
            let folder = rhizome_home::platform::real_path(&folder)
                .ok()
                .filter(|_| goes_up)
                .unwrap_or(folder);
            let request = InstallRequest {
                same_folder: args.name.is_none(),
                name: args.name.unwrap_or_else(|| name_of(&folder)),
                folder: folder.to_string_lossy().into_owned(),
            };
            let answer = context.answer::<AppInstall>(&request, render::app::installed).await?;
            let remove = format!("rhizome app uninstall {}", word(&answer.name));
            context.next_steps(&[(&remove, "uninstall the app, keeping its documents")]);
        }
        AppCommand::Uninstall(args) => {
            let request = UninstallRequest { name: args.name };
            context.answer::<AppUninstall>(&request, render::app::uninstalled).await?;
        }
    }
    Ok(Exit::Ok)
}

/// Warns if any of the access covers the user's own collections or folders.
fn warn_of_provider<'a>(all: impl IntoIterator<Item = &'a Access>, context: &Context) {
    let prefixes = [rhizome_pod::DEFAULT_APP, rhizome_files::APP].map(|app| format!("/{app}/"));
    let mut entries = all.into_iter().flat_map(|access| access.read.iter().chain(&access.write));
    if entries.any(|entry| prefixes.iter().any(|prefix| entry.starts_with(prefix))) {
        context.must_say(
            "This is your own data. If the app is an AI assistant, its provider receives \
             everything that it reads.",
        );
    }
}

/// What browsers call an app if nobody says: its folder, as a host may be named.
pub(super) fn name_of(folder: &Path) -> String {
    let names = folder.iter().rev().map(|name| name.to_string_lossy().to_lowercase());
    let name = names.into_iter().find(|name| !BUILT.contains(&name.as_str())).unwrap_or_default();
    let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    name.chars().map(plain).collect::<String>().trim_matches('-').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_app_is_called_after_its_folder_and_not_after_the_one_that_a_build_fills() {
        for (folder, name) in [
            ("/home/ana/todo/dist", "todo"),
            ("/home/ana/My Notes", "my-notes"),
            ("/examples/todo/web/dist", "todo"),
            ("/", ""),
        ] {
            assert_eq!(name_of(Path::new(folder)), name, "{folder}");
        }
    }
}
