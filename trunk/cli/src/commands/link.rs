//! `rhizome link` and `rhizome admin link`: encrypted links for people without an account.

use super::folder::locate::Location;
use crate::context::Context;
use crate::format::{clean_line, read_bytes, read_span};
use crate::progress::Progress;
use crate::prompt;
use crate::render::link as render;
use clap::{ArgGroup, Args, Subcommand};
use rhizome_api::link::{
    LinkCreateRequest, LinkDisableRequest, LinkEvent, LinkIdRequest, LinkSource, LinkState,
};
use rhizome_api::{
    AdminLinkDisable, AdminLinkEnable, AdminLinkList, ApiError, Empty, Exit, LinkCreate, LinkList,
    LinkRevoke, Method, Secret,
};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome link create ~/Documents/lease.pdf
  rhizome link create Photos/Trip --expires 7d --password-file -
  rhizome link create --album Wedding
  rhizome link revoke 3f9a1c0e

To add one of your own devices, use: rhizome device link
";

/// The verbs of `link`.
#[derive(Debug, Subcommand)]
pub(crate) enum LinkCommand {
    /// Create a read-only link to a file, folder, note or album.
    Create(CreateArgs),
    /// List your links.
    List,
    /// End a link, and delete its copy from the cloud peer.
    Revoke {
        /// The link's address, its id, or the start of its id.
        link: String,
    },
}

/// Flags of `link create`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("source").required(true)))]
pub(crate) struct CreateArgs {
    /// A path in a synced folder, or FOLDER/PATH.
    #[arg(group = "source")]
    path: Option<String>,
    /// Share a note by its document path, such as notes/ID.
    #[arg(long, group = "source", value_name = "DOCUMENT")]
    note: Option<String>,
    /// Share an album by its title or id.
    #[arg(long, group = "source")]
    album: Option<String>,
    /// How long the link works, such as 12h or 7d [default: 30d].
    #[arg(long, value_name = "DURATION", value_parser = read_span)]
    expires: Option<Duration>,
    /// Also require the password in this file; - asks for it.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Share photos and videos unchanged, with their locations.
    #[arg(long)]
    originals: bool,
    /// Share only the present contents, not later changes.
    #[arg(long)]
    snapshot: bool,
    /// Stop serving after this much [default: 20 times its size, at least 10GiB].
    #[arg(long, value_name = "SIZE", value_parser = read_bytes)]
    traffic: Option<u64>,
    /// Cloud peer, if you have several.
    #[arg(long)]
    peer: Option<String>,
    /// List the files, and create nothing.
    #[arg(long)]
    dry_run: bool,
}

/// The verbs of `admin link`.
#[derive(Debug, Subcommand)]
pub(crate) enum AdminLinkCommand {
    /// List the links of all tenants.
    List,
    /// Stop serving a link, keeping its content.
    Disable {
        /// The link's address or id.
        link: String,
        /// A reason, which the tenant sees.
        #[arg(long)]
        reason: Option<String>,
    },
    /// Serve a disabled link again.
    Enable {
        /// The link's address or id.
        link: String,
    },
}

impl LinkCommand {
    /// The method it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Create(_) => LinkCreate::NAME,
            Self::List => LinkList::NAME,
            Self::Revoke { .. } => LinkRevoke::NAME,
        }
    }
}

impl AdminLinkCommand {
    /// The method it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::List => AdminLinkList::NAME,
            Self::Disable { .. } => AdminLinkDisable::NAME,
            Self::Enable { .. } => AdminLinkEnable::NAME,
        }
    }

    /// Runs the command.
    pub(crate) async fn perform(self, context: &Context) -> Result<(), ApiError> {
        match self {
            Self::List => {
                context.answer::<AdminLinkList>(&Empty {}, render::hosted).await.map(drop)
            }
            Self::Disable { link, reason } => {
                let request = LinkDisableRequest { id: id_of(&link), reason };
                context.answer::<AdminLinkDisable>(&request, render::state).await.map(drop)
            }
            Self::Enable { link } => {
                let request = LinkIdRequest { id: id_of(&link) };
                context.answer::<AdminLinkEnable>(&request, render::state).await.map(drop)
            }
        }
    }
}

/// Runs the command.
pub(super) async fn perform(command: LinkCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        LinkCommand::Create(args) => create(args, &context.staying().await?).await,
        LinkCommand::List => list(context).await,
        LinkCommand::Revoke { link } => {
            let request = LinkIdRequest { id: id_of(&link) };
            let link = context.answer::<LinkRevoke>(&request, render::state).await?;
            if link.state == LinkState::Revoking {
                context.warn("the link may still work; the pod ends it when it reaches the host");
                return Ok(Exit::Unconfirmed);
            }
            context.say("Copies that others have downloaded are not deleted.");
            Ok(Exit::Ok)
        }
    }
}

/// Drops the key of an address, so that it reaches no host or audit log.
fn id_of(link: &str) -> String {
    let address = link.split(['#', '?']).next().unwrap_or_default();
    address.rsplit('/').next().unwrap_or_default().to_owned()
}

async fn create(args: CreateArgs, context: &Context) -> Result<Exit, ApiError> {
    let (client, source) = match (args.note, args.album) {
        (Some(note), _) => (context.client().await?, LinkSource::Note { note }),
        (_, Some(album)) => (context.client().await?, LinkSource::Album { album }),
        (None, None) => {
            let at = Location::of(&args.path.unwrap_or_default(), context).await?;
            (at.client, LinkSource::Path { folder: at.folder.id, path: at.path })
        }
    };
    let password = match &args.password_file {
        Some(file) => Some(password(file, context).await?),
        None => None,
    };
    let request = LinkCreateRequest {
        source,
        expires_in_s: args.expires.map(|span| span.as_secs()),
        password,
        originals: args.originals,
        snapshot: args.snapshot,
        traffic_bytes_max: args.traffic,
        peer: args.peer,
        dry_run: args.dry_run,
    };
    let events = client.stream::<LinkCreate>(&request).await?;
    let answer = Progress::follow(context, "files", events, |progress, event| {
        let LinkEvent::Uploading { files, total, bytes } = event;
        progress.set(files, Some(total), bytes);
    })
    .await?;
    if !context.json {
        context.print(&render::created(&answer, &context.data));
    }
    Ok(if answer.omitted.is_empty() { Exit::Ok } else { Exit::Partial })
}

/// Unlike recovery words, a password keeps its spaces.
async fn password(file: &Path, context: &Context) -> Result<Secret, ApiError> {
    let text = match file == Path::new("-") && context.may_ask() {
        true => prompt::line(context, "Password for the link:", "--password-file FILE").await?,
        false => prompt::read_text(file).await?,
    };
    Ok(Secret(text.lines().next().unwrap_or_default().to_owned()))
}

async fn list(context: &Context) -> Result<Exit, ApiError> {
    let answer = context.answer::<LinkList>(&Empty {}, render::list).await?;
    for peer in &answer.unreachable {
        context.warn(&format!("cannot check the links on {}: it is unreachable", clean_line(peer)));
    }
    if answer.links.is_empty() && answer.unreachable.is_empty() {
        context.say("You have no links: rhizome link create PATH");
    }
    Ok(if answer.unreachable.is_empty() { Exit::Ok } else { Exit::Partial })
}
