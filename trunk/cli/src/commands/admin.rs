//! `rhizome admin`: running a host for others.

mod backup;
mod domain;
mod operations;
mod signup;
mod social;
mod storage;

use crate::config::PodConfig;
use crate::context::Context;
use crate::daemon;
use crate::format::{read_bytes, read_span, span};
use crate::{prompt, render};
use clap::{Args, Subcommand};
use rhizome_admin::usage;
use rhizome_api::admin::{
    InviteRequest, QuotaRequest, REMOVED_KEPT_MS, RemoveTenantRequest, RenameTenantRequest,
    TenantRequest, UninviteRequest,
};
use rhizome_api::{
    ApiError, Empty, Exit, InviteCreate, InviteList, InviteRevoke, Method, Problem, TenantList,
    TenantQuota, TenantRemove, TenantRename, TenantRestore, word,
};

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome admin open
  rhizome admin invite create --for Ana --quota 5GiB
  rhizome admin invite create --count 20 --days 30 --quota 5GiB
  rhizome admin signup create --quota 100MiB --count 5000 --per-hour 60
  rhizome admin tenant list
  rhizome admin tenant quota Ana 10GiB
  rhizome admin usage > usage.csv
  rhizome admin backup create --to /mnt/backups --keep 7
";

/// The nouns of `admin`.
#[derive(Debug, Subcommand)]
pub(crate) enum AdminCommand {
    /// Manage invitations to store encrypted copies on this host.
    #[command(subcommand, arg_required_else_help = true)]
    Invite(InviteCommand),
    /// Manage public links with which browsers create accounts.
    #[command(subcommand, arg_required_else_help = true)]
    Signup(signup::SignupCommand),
    /// Manage domains and their certificates.
    #[command(subcommand, arg_required_else_help = true)]
    Domain(domain::DomainCommand),
    /// List and disable tenants' encrypted links.
    #[command(subcommand, arg_required_else_help = true)]
    Link(super::link::AdminLinkCommand),
    /// List and take down tenants' public sites.
    #[command(subcommand, arg_required_else_help = true)]
    Site(super::site::admin::AdminSiteCommand),
    /// Offer and moderate fediverse accounts.
    #[command(subcommand, arg_required_else_help = true)]
    Social(social::AdminSocialCommand),
    /// Store tenants in an S3-compatible bucket that several nodes share.
    #[command(subcommand, arg_required_else_help = true)]
    Storage(storage::StorageCommand),
    /// Manage the mirrors of published sites, and members' contributions.
    #[command(subcommand, arg_required_else_help = true)]
    Mirror(super::mirror::AdminMirrorCommand),
    /// Manage hosted identities (tenants) and their quotas.
    #[command(subcommand, arg_required_else_help = true)]
    Tenant(TenantCommand),
    /// Back up and restore the whole host.
    #[command(subcommand, arg_required_else_help = true)]
    Backup(backup::HostBackupCommand),
    #[command(flatten)]
    Operations(operations::OperationsCommand),
}

/// The verbs of `admin invite`.
#[derive(Debug, Subcommand)]
pub(crate) enum InviteCommand {
    /// Create an invitation to use this host as a cloud peer.
    Create(CreateArgs),
    /// List active invitations.
    List,
    /// Revoke an invitation; existing tenants are unaffected.
    Revoke(RevokeArgs),
}

/// The verbs of `admin tenant`.
#[derive(Debug, Subcommand)]
pub(crate) enum TenantCommand {
    /// List tenants, largest first.
    List {
        /// Sort by size, used share of the quota, name, last contact or start date.
        #[arg(long, value_name = "KEY", default_value = "bytes")]
        #[arg(value_parser = usage::SORT_KEYS.map(|(key, _)| key))]
        sort: String,
    },
    /// Set a tenant's storage quota.
    Quota(QuotaArgs),
    /// Change a tenant's name on this host.
    Rename(RenameArgs),
    /// Remove a tenant; its data is deleted after two weeks.
    Remove(RemoveArgs),
    /// Restore a tenant that was removed less than two weeks ago.
    Restore(TenantArgs),
}

/// Flags of `admin invite create`.
#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    /// Name of the recipient, visible only on this host.
    #[arg(long = "for", value_name = "NAME")]
    label: Option<String>,
    /// Number of identities that can use the invitation [default: 1].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    count: Option<u32>,
    /// Storage quota per identity, such as 5GiB [default: unlimited].
    #[arg(long, value_name = "SIZE", value_parser = read_bytes)]
    quota: Option<u64>,
    /// Days until the invitation expires [default: never].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    days: Option<u32>,
    /// Time until the invitation expires, such as 30d or 12h.
    #[arg(long, value_name = "DURATION", value_parser = lifetime_s, conflicts_with = "days")]
    expires: Option<u32>,
    /// Domain of the invited tenants [default: the advertised name].
    #[arg(long, value_name = "NAME")]
    domain: Option<String>,
}

/// Flags of `admin invite revoke`.
#[derive(Args, Debug)]
pub(crate) struct RevokeArgs {
    /// Invitation id or recipient name.
    invitation: String,
}

/// Flags of `admin tenant quota`.
#[derive(Args, Debug)]
pub(crate) struct QuotaArgs {
    /// Tenant name, id or id prefix.
    tenant: String,
    /// Storage quota, such as 5GiB, or `none` for unlimited.
    #[arg(value_name = "SIZE", value_parser = quota)]
    quota: Quota,
}

/// Flags of `admin tenant rename`.
#[derive(Args, Debug)]
pub(crate) struct RenameArgs {
    /// Tenant name, id or id prefix.
    tenant: String,
    /// New name.
    name: String,
}

/// Flags of `admin tenant remove`.
#[derive(Args, Debug)]
pub(crate) struct RemoveArgs {
    /// Tenant name, id or id prefix.
    tenant: String,
    /// Delete the tenant's data immediately; this cannot be undone.
    #[arg(long)]
    now: bool,
}

/// Who is meant.
#[derive(Args, Debug)]
pub(crate) struct TenantArgs {
    /// Tenant name, id or id prefix.
    tenant: String,
}

/// How much somebody may store.
#[derive(Clone, Copy, Debug)]
struct Quota(Option<u64>);

fn quota(text: &str) -> Result<Quota, String> {
    if text == "none" { Ok(Quota(None)) } else { read_bytes(text).map(|bytes| Quota(Some(bytes))) }
}

/// A bare number is refused: it would mean seconds, where the operator probably means days.
fn lifetime_s(text: &str) -> Result<u32, String> {
    let seconds = u32::try_from(read_span(text)?.as_secs()).ok();
    let seconds = seconds.filter(|seconds| *seconds > 0 && text.ends_with(char::is_alphabetic));
    seconds.ok_or_else(|| "use a duration with a unit, from 1s to 49710d".to_owned())
}

impl AdminCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Invite(InviteCommand::Create(_)) => InviteCreate::NAME,
            Self::Invite(InviteCommand::List) => InviteList::NAME,
            Self::Invite(InviteCommand::Revoke(_)) => InviteRevoke::NAME,
            Self::Signup(command) => command.method(),
            Self::Domain(command) => command.method(),
            Self::Tenant(TenantCommand::List { .. }) => TenantList::NAME,
            Self::Mirror(command) => command.method(),
            Self::Link(command) => command.method(),
            Self::Site(command) => command.method(),
            Self::Social(command) => command.method(),
            Self::Storage(command) => command.method(),
            Self::Tenant(TenantCommand::Quota(_)) => TenantQuota::NAME,
            Self::Tenant(TenantCommand::Rename(_)) => TenantRename::NAME,
            Self::Tenant(TenantCommand::Remove(_)) => TenantRemove::NAME,
            Self::Tenant(TenantCommand::Restore(_)) => TenantRestore::NAME,
            Self::Backup(command) => command.method(),
            Self::Operations(command) => command.method(),
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: AdminCommand, context: &Context) -> Result<Exit, ApiError> {
    if !matches!(command, AdminCommand::Backup(_) | AdminCommand::Storage(_)) {
        check_host_may_answer(context).await?;
    }
    match command {
        AdminCommand::Invite(command) => invite(command, context).await?,
        AdminCommand::Signup(command) => signup::perform(command, context).await?,
        AdminCommand::Domain(command) => domain::perform(command, context).await?,
        AdminCommand::Mirror(command) => super::mirror::administer(command, context).await?,
        AdminCommand::Link(command) => command.perform(context).await?,
        AdminCommand::Site(command) => command.perform(context).await?,
        AdminCommand::Social(command) => command.perform(context).await?,
        AdminCommand::Storage(command) => return storage::perform(command, context).await,
        AdminCommand::Tenant(command) => tenant(command, context).await?,
        AdminCommand::Backup(command) => return backup::perform(command, context).await,
        AdminCommand::Operations(command) => return operations::perform(command, context).await,
    }
    Ok(Exit::Ok)
}

/// A pod that is started here would be no host, and in the way of one.
async fn check_host_may_answer(context: &Context) -> Result<(), ApiError> {
    let starts_as_host = PodConfig::of_surroundings(&context.dir)?.host == Some(true);
    if starts_as_host || context.running_client().await?.is_some() {
        return Ok(());
    }
    let message = format!("no host is running in {}", context.dir.display());
    Err(ApiError::new(Problem::POD_UNREACHABLE, message).hint(daemon::START_HOST))
}

async fn invite(command: InviteCommand, context: &Context) -> Result<(), ApiError> {
    match command {
        InviteCommand::Create(args) => {
            let CreateArgs { label, count, quota, days, expires: expires_in_s, domain } = args;
            let request =
                InviteRequest { label, count, quota_bytes: quota, days, expires_in_s, domain };
            context.answer::<InviteCreate>(&request, render::admin::invited).await?;
            context.say(
                "Send this invitation to its recipient, who runs: rhizome peer add INVITATION",
            );
        }
        InviteCommand::List => {
            let answer =
                context.answer::<InviteList>(&Empty {}, render::admin::invitations).await?;
            if answer.invitations.is_empty() {
                context.next_steps(&[("rhizome admin invite create", "create an invitation")]);
            }
        }
        InviteCommand::Revoke(args) => {
            let request = UninviteRequest { invitation: args.invitation };
            context.answer::<InviteRevoke>(&request, render::admin::revoked).await?;
        }
    }
    Ok(())
}

async fn tenant(command: TenantCommand, context: &Context) -> Result<(), ApiError> {
    match command {
        TenantCommand::List { sort } => {
            let (mut answer, warnings) =
                context.client().await?.call::<TenantList>(&Empty {}).await?;
            usage::sort(&mut answer.tenants, &sort);
            context.show::<TenantList>(&answer, &warnings, render::admin::tenants);
        }
        TenantCommand::Quota(args) => {
            let request = QuotaRequest { tenant: args.tenant, quota_bytes: args.quota.0 };
            context.answer::<TenantQuota>(&request, render::admin::limited).await?;
        }
        TenantCommand::Rename(args) => {
            let request = RenameTenantRequest { tenant: args.tenant, name: args.name };
            context.answer::<TenantRename>(&request, render::admin::renamed).await?;
        }
        TenantCommand::Remove(args) => {
            let when = match args.now {
                true => "immediately".to_owned(),
                false => format!("in {}", span(REMOVED_KEPT_MS)),
            };
            let question = format!(
                "Remove tenant {}? Its devices keep their data; the copy on this host will be \
                 deleted {when}.",
                args.tenant
            );
            prompt::confirm(context, &question).await?;
            let request = RemoveTenantRequest { tenant: args.tenant, now: args.now };
            let answer = context.answer::<TenantRemove>(&request, render::admin::removed).await?;
            if !args.now {
                let name = answer.label.as_ref().unwrap_or(&answer.id);
                let back = format!("rhizome admin tenant restore {}", word(name));
                context.next_steps(&[(&back, "undo the removal")]);
            }
        }
        TenantCommand::Restore(args) => {
            let request = TenantRequest { tenant: args.tenant };
            context.answer::<TenantRestore>(&request, render::admin::restored).await?;
        }
    }
    Ok(())
}
