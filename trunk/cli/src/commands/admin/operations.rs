//! `rhizome admin open`, `usage`, `health` and `audit`.

use crate::commands::audit::AuditArgs;
use crate::context::Context;
use crate::render::operations as render;
use clap::Subcommand;
use rhizome_api::operations::HealthLevel;
use rhizome_api::{AdminAudit, AdminHealth, AdminOpen, AdminUsage, ApiError, Empty, Exit, Method};

/// The verbs of `admin` that have no noun.
#[derive(Debug, Subcommand)]
pub(crate) enum OperationsCommand {
    /// Print the address of the admin pages and a single-use sign-in code.
    Open,
    /// Export each tenant's storage and site traffic for billing, as CSV or with --json.
    Usage,
    /// Check the host; exits with 1 if a check fails.
    Health,
    /// Show the log of administrative changes, newest first.
    Audit(AuditArgs),
}

impl OperationsCommand {
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Open => AdminOpen::NAME,
            Self::Usage => AdminUsage::NAME,
            Self::Health => AdminHealth::NAME,
            Self::Audit(_) => AdminAudit::NAME,
        }
    }
}

pub(super) async fn perform(
    command: OperationsCommand,
    context: &Context,
) -> Result<Exit, ApiError> {
    match command {
        OperationsCommand::Open => {
            let port = context.answer::<AdminOpen>(&Empty {}, render::sign_in).await?.port;
            context.say("The code works once, for 10 minutes.");
            let tunnel = format!("ssh -N -L {port}:127.0.0.1:{port} SERVER");
            context.next_steps(&[(&tunnel, "reach the local address from another computer")]);
        }
        OperationsCommand::Usage => {
            context.answer::<AdminUsage>(&Empty {}, |it, _| rhizome_admin::usage::csv(it)).await?;
        }
        OperationsCommand::Health => {
            let health = context.answer::<AdminHealth>(&Empty {}, render::health).await?;
            if health.level == HealthLevel::Failing {
                return Ok(Exit::Error);
            }
        }
        OperationsCommand::Audit(args) => args.show::<AdminAudit>(context).await?,
    }
    Ok(Exit::Ok)
}
