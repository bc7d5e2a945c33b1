//! `rhizome mirror` and `rhizome admin mirror`.

use crate::context::Context;
use crate::format::read_bytes;
use crate::platform;
use crate::render::mirror as render;
use clap::{Args, Subcommand};
use rhizome_api::mirror::{
    MirrorCacheRequest, MirrorInviteRequest, MirrorListRequest, MirrorRemoveRequest,
    MirrorRequirement,
};
use rhizome_api::{
    AdminMirrorInvite, AdminMirrorList, AdminMirrorRemove, AdminMirrorRequire, ApiError, Exit,
    Method, MirrorCache, MirrorInvite, MirrorList, MirrorRemove,
};
use rhizome_mirror::{Event, Options, Origin};
use std::net::SocketAddr;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome mirror invite blog --for Ben --path media
  rhizome mirror run INVITE --listen 127.0.0.1:8080 --url https://mirror.example.org
  rhizome mirror list
  rhizome mirror remove blog Ben
";

const INVITED: &str = "This invitation admits one mirror within 7 days: rhizome mirror run INVITE";

/// The verbs of `mirror`.
#[derive(Debug, Subcommand)]
pub(crate) enum MirrorCommand {
    /// Copy a site and serve it to visitors, in the foreground.
    Run(RunArgs),
    /// Invite a mirror for one of your sites.
    Invite {
        #[command(flatten)]
        args: InviteArgs,
        /// Make it a home node, which the host may rely on for the full copy.
        #[arg(long, conflicts_with = "path")]
        home: bool,
    },
    /// List your sites' mirrors and their traffic.
    List(ListArgs),
    /// Remove a mirror, or revoke its invitation.
    Remove(RemoveArgs),
    /// Limit the host's copy of a site that has a home node.
    Cache {
        /// Site name.
        site: String,
        /// Cache size, such as 500MiB, or `none` to restore the full copy.
        #[arg(value_parser = optional_size)]
        size: OptionalSize,
    },
}

/// The verbs of `admin mirror`.
#[derive(Debug, Subcommand)]
pub(crate) enum AdminMirrorCommand {
    /// Invite a mirror for any site on this host.
    Invite {
        #[command(flatten)]
        args: InviteArgs,
        /// Name or id of the tenant that gets credit for the mirror.
        #[arg(long, value_name = "TENANT")]
        member: Option<String>,
    },
    /// List mirrors, and the bytes that members contributed and consumed.
    List(ListArgs),
    /// Remove a mirror, or revoke its invitation.
    Remove(RemoveArgs),
    /// Require tenants to mirror other members' sites in order to publish.
    Require {
        /// Amount to mirror, such as 1GiB, or `none`.
        #[arg(value_parser = optional_size)]
        size: OptionalSize,
    },
}

/// Flags of `mirror run`.
#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    /// Invitation from `rhizome mirror invite`; use the same one to restart.
    invite: String,
    /// Address of the plain HTTP listener for visitors [default: none].
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// Public HTTPS origin that forwards to --listen.
    #[arg(long, requires = "listen")]
    url: Option<Origin>,
    /// Disk space to use.
    #[arg(long, value_name = "SIZE", value_parser = positive_size, default_value = "10GiB")]
    disk: u64,
    /// Bytes per second in each direction, such as 2MiB [default: unlimited].
    #[arg(long, value_name = "SIZE", value_parser = positive_size)]
    rate: Option<u64>,
    /// Bytes to send per 30 days, such as 100GiB [default: unlimited].
    #[arg(long, value_name = "SIZE", value_parser = positive_size)]
    monthly: Option<u64>,
}

/// Flags of both `invite` commands.
#[derive(Args, Debug)]
pub(crate) struct InviteArgs {
    /// Site name.
    site: String,
    /// Label for the mirror.
    #[arg(long = "for", value_name = "NAME")]
    label: Option<String>,
    /// Mirror only this folder of the site.
    #[arg(long, value_name = "FOLDER")]
    path: Option<String>,
}

/// Flags of both `list` commands.
#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Site name [default: all sites].
    site: Option<String>,
}

/// Flags of both `remove` commands.
#[derive(Args, Debug)]
pub(crate) struct RemoveArgs {
    /// Site name.
    site: String,
    /// Mirror id or label.
    mirror: String,
    /// Remove a home node even if it has the only copy of some files.
    #[arg(long)]
    force: bool,
}

/// A size, or `none`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OptionalSize(Option<u64>);

fn optional_size(text: &str) -> Result<OptionalSize, String> {
    (text != "none").then(|| read_bytes(text)).transpose().map(OptionalSize)
}

fn positive_size(text: &str) -> Result<u64, String> {
    Some(read_bytes(text)?).filter(|size| *size > 0).ok_or_else(|| "must not be zero".to_owned())
}

impl MirrorCommand {
    /// The method that it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Run(_) => "mirror.run",
            Self::Invite { .. } => MirrorInvite::NAME,
            Self::List(_) => MirrorList::NAME,
            Self::Remove(_) => MirrorRemove::NAME,
            Self::Cache { .. } => MirrorCache::NAME,
        }
    }
}

impl AdminMirrorCommand {
    /// The method that it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Invite { .. } => AdminMirrorInvite::NAME,
            Self::List(_) => AdminMirrorList::NAME,
            Self::Remove(_) => AdminMirrorRemove::NAME,
            Self::Require { .. } => AdminMirrorRequire::NAME,
        }
    }
}

/// Runs a `mirror` command.
pub(super) async fn perform(command: MirrorCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        MirrorCommand::Run(args) => run(args, context).await?,
        MirrorCommand::Invite { args: InviteArgs { site, label, path }, home } => {
            let request = MirrorInviteRequest { site, label, path, home, member: None };
            context.answer::<MirrorInvite>(&request, render::invited).await?;
            context.say(INVITED);
        }
        MirrorCommand::List(ListArgs { site }) => {
            context.answer::<MirrorList>(&MirrorListRequest { site }, render::list).await?;
        }
        MirrorCommand::Remove(RemoveArgs { site, mirror, force }) => {
            let request = MirrorRemoveRequest { site, mirror, force };
            context.answer::<MirrorRemove>(&request, render::removed).await?;
        }
        MirrorCommand::Cache { site, size } => {
            let request = MirrorCacheRequest { site, cache_bytes: size.0 };
            context.answer::<MirrorCache>(&request, render::cache).await?;
        }
    }
    Ok(Exit::Ok)
}

/// Runs an `admin mirror` command.
pub(super) async fn administer(
    command: AdminMirrorCommand,
    context: &Context,
) -> Result<(), ApiError> {
    match command {
        AdminMirrorCommand::Invite { args: InviteArgs { site, label, path }, member } => {
            let request = MirrorInviteRequest { site, label, path, home: false, member };
            context.answer::<AdminMirrorInvite>(&request, render::invited).await?;
            context.say(INVITED);
        }
        AdminMirrorCommand::List(ListArgs { site }) => {
            context.answer::<AdminMirrorList>(&MirrorListRequest { site }, render::list).await?;
        }
        AdminMirrorCommand::Remove(RemoveArgs { site, mirror, force }) => {
            let request = MirrorRemoveRequest { site, mirror, force };
            context.answer::<AdminMirrorRemove>(&request, render::removed).await?;
        }
        AdminMirrorCommand::Require { size } => {
            let request = MirrorRequirement { required_bytes: size.0 };
            context.answer::<AdminMirrorRequire>(&request, render::required).await?;
        }
    }
    Ok(())
}

async fn run(args: RunArgs, context: &Context) -> Result<(), ApiError> {
    platform::open_many_files();
    let options = Options {
        invite: args.invite,
        dir: context.dir.clone(),
        listen: args.listen,
        url: args.url,
        disk_bytes: args.disk,
        rate_bytes: args.rate,
        monthly_bytes: args.monthly,
    };
    let context = context.clone();
    let observer = move |event: Event| match event {
        _ if context.json => context.print_json(&event),
        Event::Retrying { .. } | Event::Synced { complete: false, .. } => {
            context.warn(&render::event(&event));
        }
        _ => context.say(&render::event(&event)),
    };
    let stop = async {
        if platform::asked_to_end().await.is_err() {
            // Without handlers, a signal ends the process directly.
            std::future::pending::<()>().await;
        }
    };
    rhizome_mirror::run(options, Box::new(observer), Box::pin(stop)).await
}
