//! `rhizome site`: public sites on a cloud peer.

pub(crate) mod admin;

use crate::context::Context;
use crate::format::clean_line;
use crate::progress::Progress;
use crate::{format, prompt, render};
use clap::{Args, Subcommand};
use rhizome_api::site::{
    SiteCloneRequest, SiteEvent, SitePublishRequest, SiteRequest, SiteRollbackRequest,
};
use rhizome_api::{
    ApiError, Empty, Exit, Method, SiteClone, SiteHistory, SiteList, SitePublish, SiteRollback,
    SiteUnpublish, word,
};
use rhizome_home::client::absolute;
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome site publish blog/dist --dry-run
  rhizome site publish blog/dist
  rhizome site rollback blog
  rhizome site clone https://todo.sites.example.org my-todo
";

/// The verbs of `site`.
#[derive(Debug, Subcommand)]
pub(crate) enum SiteCommand {
    /// Publish a folder, unencrypted, for anyone to read.
    Publish(PublishArgs),
    /// List your sites.
    List,
    /// List the retained versions of a site.
    History {
        /// Site name.
        name: String,
    },
    /// Publish an earlier version again.
    Rollback {
        /// Site name.
        name: String,
        /// Version number [default: the previous version].
        #[arg(value_name = "VERSION")]
        to: Option<u64>,
    },
    /// Delete a site and its history from the cloud peer.
    Unpublish {
        /// Site name.
        name: String,
    },
    /// Copy a published site or app to a folder, verifying every block.
    Clone(CloneArgs),
}

/// Flags of `site publish`.
#[derive(Args, Debug)]
pub(crate) struct PublishArgs {
    /// The folder to publish.
    folder: PathBuf,
    /// First part of the site's address [default: derived from the folder name].
    #[arg(long)]
    name: Option<String>,
    /// Cloud peer for a new site, if you have several.
    #[arg(long)]
    peer: Option<String>,
    /// Also publish hidden files, such as .env and .git.
    #[arg(long)]
    hidden: bool,
    /// First delete all but this many existing versions, to free quota.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    keep: Option<u32>,
    /// Replace the signing key, which changes the IPNS name but not the address.
    #[arg(long)]
    new_key: bool,
    /// Show what would be uploaded, and publish nothing.
    #[arg(long)]
    dry_run: bool,
}

/// Flags of `site clone`.
#[derive(Args, Debug)]
pub(crate) struct CloneArgs {
    /// URL of any site, or the name of one of yours.
    source: String,
    /// A new or empty folder.
    folder: PathBuf,
    /// Require a signature by this IPNS name.
    #[arg(long, value_name = "IPNS_NAME")]
    key: Option<String>,
    /// Copy an earlier version of your own site.
    #[arg(long, value_name = "VERSION")]
    at: Option<u64>,
    /// Refuse a larger site [default: 1GiB for a URL].
    #[arg(long, value_name = "SIZE", value_parser = format::read_bytes)]
    max_size: Option<u64>,
}

impl SiteCommand {
    /// The method it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Publish(_) => SitePublish::NAME,
            Self::List => SiteList::NAME,
            Self::History { .. } => SiteHistory::NAME,
            Self::Rollback { .. } => SiteRollback::NAME,
            Self::Unpublish { .. } => SiteUnpublish::NAME,
            Self::Clone(_) => SiteClone::NAME,
        }
    }
}

/// Runs the command.
pub(super) async fn perform(command: SiteCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        SiteCommand::Publish(args) => publish(args, &context.staying().await?).await?,
        SiteCommand::List => return list(context).await,
        SiteCommand::History { name } => {
            context.answer::<SiteHistory>(&SiteRequest { name }, render::site::history).await?;
        }
        SiteCommand::Rollback { name, to: version } => {
            let request = SiteRollbackRequest { name, version };
            context.answer::<SiteRollback>(&request, render::site::rolled_back).await?;
        }
        SiteCommand::Unpublish { name } => {
            let context = context.staying().await?;
            let question = format!("Delete site {} and all its versions?", clean_line(&name));
            prompt::confirm(&context, &question).await?;
            context.answer::<SiteUnpublish>(&SiteRequest { name }, render::site::state).await?;
            context.say("The name stays yours. Copies that others made are not deleted.");
        }
        SiteCommand::Clone(args) => clone(args, context).await?,
    }
    Ok(Exit::Ok)
}

async fn publish(args: PublishArgs, context: &Context) -> Result<(), ApiError> {
    let PublishArgs { folder: path, name, peer, hidden, keep, new_key, dry_run } = args;
    let path = rhizome_home::platform::real_path(&path).unwrap_or(path);
    let name = name.unwrap_or_else(|| {
        let name = super::app::name_of(&path);
        name.split('-').filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-")
    });
    let folder = absolute(&path)?;
    let request = SitePublishRequest { name, folder, peer, hidden, keep, new_key, dry_run };
    if !dry_run && !context.yes {
        if !context.json {
            let preview = SitePublishRequest { dry_run: true, ..request.clone() };
            let plan = call::<SitePublish>(&preview, context).await?;
            context.must_say(render::site::plan(&plan).trim_end());
        }
        prompt::confirm(context, "Make these files public?").await?;
    }
    let answer = call::<SitePublish>(&request, context).await?;
    if context.json {
        return Ok(());
    }
    context.print(&match dry_run {
        true => render::site::plan(&answer),
        false => render::site::published(&answer, &context.data),
    });
    if answer.site.url.is_none() {
        context.warn("the host has no web address; ask its operator to add a domain");
    } else if !path.join("index.html").is_file() {
        context.warn("the folder has no index.html, so the site has no front page");
    }
    Ok(())
}

async fn list(context: &Context) -> Result<Exit, ApiError> {
    let answer = context.answer::<SiteList>(&Empty {}, render::site::list).await?;
    for peer in &answer.unreachable {
        let peer = clean_line(peer);
        context.warn(&format!("cannot list the sites on {peer}: it is unreachable or outdated"));
    }
    if answer.sites.is_empty() && answer.unreachable.is_empty() {
        context.say("No sites are published: rhizome site publish FOLDER");
    }
    Ok(if answer.unreachable.is_empty() { Exit::Ok } else { Exit::Partial })
}

async fn clone(args: CloneArgs, context: &Context) -> Result<(), ApiError> {
    let CloneArgs { source, folder: path, key, at: version, max_size: bytes_max } = args;
    let request = SiteCloneRequest { source, folder: absolute(&path)?, version, key, bytes_max };
    let answer = call::<SiteClone>(&request, context).await?;
    if !context.json {
        context.print(&render::site::cloned(&answer, &context.data));
    }
    let install = format!("rhizome app install {}", word(&path.to_string_lossy()));
    context.next_steps(&[(&install, "run your copy; it asks before it can use your data")]);
    Ok(())
}

/// Calls a method and shows its progress.
async fn call<M: Method<Event = SiteEvent, Answer: Clone>>(
    request: &M::Request,
    context: &Context,
) -> Result<M::Answer, ApiError> {
    let events = context.client().await?.stream::<M>(request).await?;
    Progress::follow(context, "files", events, |progress, event| match event {
        SiteEvent::Files { files, bytes } => progress.set(files, None, bytes),
        SiteEvent::Uploading { blocks, total, bytes } => {
            progress.turn_to("blocks uploaded");
            progress.set(blocks, Some(total), bytes);
        }
    })
    .await
}
