//! `rhizome mcp`: runs the MCP server, and finds the pod's app port for it.
//!
//! The owner's socket stays in this file, so no tool can reach it.

use crate::context::Context;
use crate::daemon::{START_LIMIT, START_POLL};
use clap::Args;
use rhizome_api::{ApiError, AppList, Empty, Exit, Problem};
use rhizome_mcp::{Config, IfStopped};
use std::path::PathBuf;
use tokio::time::{Instant, sleep};

pub(crate) const NAME: &str = "mcp";

pub(crate) const EXAMPLES: &str = "Examples:
  rhizome mcp --app assistant     the command for your assistant's MCP settings
  rhizome app connect             approve its request
  rhizome app audit assistant     see what it read and changed
  rhizome app revoke assistant
";

/// Flags of `mcp`.
#[derive(Args, Debug)]
pub(crate) struct McpArgs {
    /// The assistant's name on the consent page and in the audit log.
    #[arg(long, value_name = "NAME", default_value = "assistant")]
    app: String,
    /// Use a token from `rhizome app grant NAME` instead of asking for consent.
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
}

/// Serves standard input and output until the client closes them.
pub(super) async fn perform(args: McpArgs, context: &Context) -> Result<Exit, ApiError> {
    if context.may_ask() {
        context.say("Waiting for an MCP client. Add this command to your assistant's settings.");
    }
    let context = context.clone();
    let config = Config {
        app: args.app,
        dir: context.dir.clone(),
        token_file: args.token_file,
        locate: Box::new(move |if_stopped| Box::pin(locate(context.clone(), if_stopped))),
    };
    rhizome_mcp::serve(config).await?;
    Ok(Exit::Ok)
}

/// Asks the pod for its address. A saved port could belong to another program by now, which would
/// receive the token.
async fn locate(context: Context, if_stopped: IfStopped) -> Result<Option<String>, ApiError> {
    let client = match if_stopped {
        IfStopped::Start => Some(context.client().await?),
        IfStopped::Leave => context.running_client().await?,
    };
    let Some(client) = client else { return Ok(None) };
    let deadline = Instant::now() + START_LIMIT;
    // A pod with grants opens the port just after it starts.
    while Instant::now() < deadline {
        let (list, _) = client.call::<AppList>(&Empty {}).await?;
        if list.address.is_some() || list.apps.is_empty() {
            return Ok(list.address);
        }
        sleep(START_POLL).await;
    }
    Err(ApiError::new(Problem::POD_UNREACHABLE, "the pod has not opened its port for apps"))
}
