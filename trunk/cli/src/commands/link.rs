//! `rhizome link` and `rhizome admin link`: encrypted links for people without an account.

use super::folder::locate::Location;
use crate::context::Context;
use crate::format::{clean_line, read_bytes, read_span};
use crate::progress::Progress;
use crate::prompt;
use crate::render::link as render;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{ArgGroup, Args, Subcommand};
use rhizome_api::link::{
    LinkCreateRequest, LinkDisableRequest, LinkEvent, LinkIdRequest, LinkSource, LinkState,
    LinkUpdateRequest,
};
use rhizome_api::outgoing::Include;
use rhizome_api::{
    AdminLinkDisable, AdminLinkEnable, AdminLinkList, ApiError, Empty, Exit, LinkCreate, LinkList,
    LinkRevoke, LinkUpdate, Method, Secret,
};
use rhizome_pod::Client;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome link create ~/Documents/lease.pdf
  rhizome link create Photos/Trip --expires 7d --password-file -
  rhizome link create --album Wedding
  rhizome link update 3f9a1c0e
  rhizome link revoke 3f9a1c0e

To add one of your own devices, use: rhizome device link
";

/// The verbs of `link`.
#[derive(Debug, Subcommand)]
pub(crate) enum LinkCommand {
    /// Create a read-only link to a file, folder, note or album.
    Create(CreateArgs),
    /// Show what has changed in a link's source, and publish it.
    Update(UpdateArgs),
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
    /// Also share what is withheld by default.
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = include_parser())]
    include: Vec<Include>,
    /// Publish later edits of a file or note. Directories and albums always follow.
    #[arg(long, conflicts_with = "snapshot")]
    follow: bool,
    /// Keep the present contents, even if you delete them later.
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

/// Flags of `link update`.
#[derive(Args, Debug)]
pub(crate) struct UpdateArgs {
    /// The link's address, its id, or the start of its id.
    link: String,
    /// Show this path from now on.
    #[arg(group = "source")]
    path: Option<String>,
    /// Show this note from now on, as after it has moved into the --space.
    #[arg(long, group = "source", value_name = "DOCUMENT")]
    note: Option<String>,
    /// Show this album from now on.
    #[arg(long, group = "source")]
    album: Option<String>,
    /// Also share what is withheld by default.
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = include_parser())]
    include: Vec<Include>,
    /// The password for a new address, after a device was removed; - asks for it.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Show the difference, and publish nothing.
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
            Self::Update(_) => LinkUpdate::NAME,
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
        LinkCommand::Update(args) => update(args, &context.staying().await?).await,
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

pub(super) fn include_parser() -> impl TypedValueParser<Value = Include> {
    let kinds = ["private", "ignored", "archived", "comments", "properties", "locations"];
    PossibleValuesParser::new(kinds).try_map(|kind| serde_json::from_value(kind.into()))
}

/// The source that the arguments name, and a client for its space.
async fn source(
    [path, note, album]: [Option<String>; 3],
    context: &Context,
) -> Result<(Client, Option<LinkSource>), ApiError> {
    if let Some(path) = path {
        let at = Location::of(&path, context).await?;
        return Ok((at.client, Some(LinkSource::Path { folder: at.folder.id, path: at.path })));
    }
    let note = note.map(|note| LinkSource::Note { note });
    Ok((context.client().await?, note.or(album.map(|album| LinkSource::Album { album }))))
}

/// Calls a method that uploads, and shows its progress.
async fn upload<M: Method<Event = LinkEvent, Answer: Clone>>(
    client: &Client,
    request: &M::Request,
    context: &Context,
) -> Result<M::Answer, ApiError> {
    let events = client.stream::<M>(request).await?;
    Progress::follow(context, "files", events, |progress, event| {
        let LinkEvent::Uploading { files, total, bytes } = event;
        progress.set(files, Some(total), bytes);
    })
    .await
}

/// Whether the user sees the list before it is published.
const fn asks(context: &Context, dry_run: bool) -> bool {
    context.may_ask() && !context.yes && !dry_run
}

async fn create(args: CreateArgs, context: &Context) -> Result<Exit, ApiError> {
    let (client, source) = source([args.path, args.note, args.album], context).await?;
    let asks = asks(context, args.dry_run);
    let mut request = LinkCreateRequest {
        source: source.expect("the arguments require a source"),
        expires_in_s: args.expires.map(|span| span.as_secs()),
        password: None,
        originals: args.originals,
        snapshot: args.snapshot,
        follow: args.follow,
        include: args.include,
        digest: None,
        traffic_bytes_max: args.traffic,
        peer: args.peer,
        dry_run: true,
    };
    if asks {
        let planned = upload::<LinkCreate>(&client, &request, context).await?;
        context.must_say(render::planned(&planned, args.snapshot, false).trim_end());
        prompt::confirm(context, "Create the link?").await?;
        request.digest = Some(planned.list.digest);
    }
    if let Some(file) = &args.password_file {
        request.password = Some(password(file, context).await?);
    }
    request.dry_run = args.dry_run;
    let answer = upload::<LinkCreate>(&client, &request, context).await?;
    if !context.json {
        context.print(&match &answer.link {
            Some(link) => render::created(&answer, link, !asks, &context.data),
            None => render::planned(&answer, args.snapshot, true),
        });
    }
    Ok(if answer.omitted.is_empty() { Exit::Ok } else { Exit::Partial })
}

async fn update(args: UpdateArgs, context: &Context) -> Result<Exit, ApiError> {
    let (client, source) = source([args.path, args.note, args.album], context).await?;
    let (id, include, asks) = (id_of(&args.link), args.include, asks(context, args.dry_run));
    let mut request =
        LinkUpdateRequest { id, source, include, dry_run: true, ..LinkUpdateRequest::default() };
    let mut password_file = args.password_file;
    if asks {
        let planned = upload::<LinkUpdate>(&client, &request, context).await?;
        context.must_say(render::difference(&planned, false).trim_end());
        prompt::confirm(context, "Update the link?").await?;
        if planned.new_address && planned.link.has_password {
            password_file.get_or_insert_with(|| "-".into());
        }
        request.digest = Some(planned.digest);
    }
    if let Some(file) = &password_file {
        request.password = Some(password(file, context).await?);
    }
    request.dry_run = args.dry_run;
    let answer = upload::<LinkUpdate>(&client, &request, context).await?;
    if !context.json {
        context.print(&match args.dry_run {
            true => render::difference(&answer, true),
            false => render::updated(&answer, !asks, &context.data),
        });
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
