//! `rhizome admin signup`: public links with which browsers create accounts.

use crate::context::Context;
use crate::format::{bytes, count, read_bytes};
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::signup::{CreateSignupRequest, RevokeSignupRequest};
use rhizome_api::{ApiError, Empty, Method, SignupCreate, SignupList, SignupRevoke};

/// The verbs of `admin signup`.
#[derive(Debug, Subcommand)]
pub(crate) enum SignupCommand {
    /// Create a link with which anyone can get an account from a browser.
    Create(CreateArgs),
    /// List sign-up links and their remaining uses.
    List,
    /// Revoke a link; existing accounts can still sign in.
    Revoke {
        /// Link id or label.
        link: String,
    },
}

/// Flags of `admin signup create`.
#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    /// Name for the link and its tenants, visible only on this host.
    label: Option<String>,
    /// Storage quota per account, including its spaces [default: 100MiB].
    #[arg(long, value_name = "SIZE", value_parser = read_bytes)]
    quota: Option<u64>,
    /// Number of accounts [default: 100].
    #[arg(long)]
    count: Option<u32>,
    /// New accounts per hour [default: 60].
    #[arg(long, value_name = "COUNT")]
    per_hour: Option<u32>,
    /// New accounts per hour from one network address [default: 5].
    #[arg(long, value_name = "COUNT")]
    per_address: Option<u32>,
    /// Time until the link expires, such as 30d or 12h [default: never].
    #[arg(long, value_name = "DURATION", value_parser = super::lifetime_s)]
    expires: Option<u32>,
    /// Domain of the accounts [default: the advertised name].
    #[arg(long, value_name = "NAME")]
    domain: Option<String>,
    /// Let the accounts claim handles, such as ana@DOMAIN, to receive invites.
    #[arg(long)]
    handles: bool,
}

impl SignupCommand {
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Create(_) => SignupCreate::NAME,
            Self::List => SignupList::NAME,
            Self::Revoke { .. } => SignupRevoke::NAME,
        }
    }
}

pub(super) async fn perform(command: SignupCommand, context: &Context) -> Result<(), ApiError> {
    match command {
        SignupCommand::Create(args) => {
            let request = CreateSignupRequest {
                label: args.label,
                quota_bytes: args.quota,
                count: args.count,
                per_hour: args.per_hour,
                per_address: args.per_address,
                expires_in_s: args.expires,
                domain: args.domain,
                handles: args.handles,
            };
            let link = context.answer::<SignupCreate>(&request, render::signup::created).await?;
            context.say(&format!(
                "Anyone with this link can create an account: up to {} of {} each, {} in all.",
                count(link.count.into()),
                bytes(link.quota_bytes),
                bytes(link.quota_bytes.saturating_mul(link.count.into())),
            ));
        }
        SignupCommand::List => {
            let answer = context.answer::<SignupList>(&Empty {}, render::signup::list).await?;
            if answer.links.is_empty() {
                context.next_steps(&[("rhizome admin signup create", "create a sign-up link")]);
            }
        }
        SignupCommand::Revoke { link } => {
            let request = RevokeSignupRequest { link };
            context.answer::<SignupRevoke>(&request, render::signup::revoked).await?;
        }
    }
    Ok(())
}
