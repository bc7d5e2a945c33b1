//! `rhizome netcheck`: what this network allows.

use crate::context::Context;
use crate::render;
use clap::Args;
use rhizome_api::net::NetCheckRequest;
use rhizome_api::{ApiError, Exit, NetCheck};

/// Shown before the flags.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome netcheck
  rhizome netcheck wss://pods.example.org
";

/// Arguments of `netcheck`.
#[derive(Args, Debug)]
pub(crate) struct NetcheckArgs {
    /// Invitation, HOST:PORT or wss://HOST to probe [default: your cloud peers].
    #[arg(value_name = "ADDRESS")]
    addresses: Vec<String>,
}

/// Exits with an error if no probe succeeded.
pub(super) async fn perform(args: NetcheckArgs, context: &Context) -> Result<Exit, ApiError> {
    let request = NetCheckRequest { addresses: args.addresses };
    let answer = context.answer::<NetCheck>(&request, render::netcheck::report).await?;
    Ok(if answer.reachable { Exit::Ok } else { Exit::Error })
}
