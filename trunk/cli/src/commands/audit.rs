//! The flags and output that `admin audit` and `app audit` share.

use crate::context::Context;
use crate::render;
use clap::Args;
use rhizome_api::operations::{AuditLogAnswer, AuditLogRequest};
use rhizome_api::{ApiError, Method};

/// Selects audit log entries.
#[derive(Args, Debug)]
pub(crate) struct AuditArgs {
    /// Show only entries that contain this text.
    search: Option<String>,
    /// Maximum number of entries [default: 50].
    #[arg(long, value_name = "COUNT")]
    limit: Option<u32>,
    /// Show only entries with a lower number.
    #[arg(long, value_name = "NUMBER")]
    before: Option<u64>,
}

impl AuditArgs {
    /// Prints one page of the log that `M` reads.
    pub(crate) async fn show<M>(self, context: &Context) -> Result<(), ApiError>
    where
        M: Method<Request = AuditLogRequest, Answer = AuditLogAnswer>,
    {
        let Self { search, limit, before } = self;
        let request = AuditLogRequest { before, search, limit };
        if let Some(next) = context.answer::<M>(&request, render::operations::audit).await?.next {
            context.say(&format!("For older entries, add --before {next}"));
        }
        Ok(())
    }
}
