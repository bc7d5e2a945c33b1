//! `rhizome open`: the web console.

use crate::context::Context;
use clap::Args;
use rhizome_api::console::OpenRequest;
use rhizome_api::{ApiError, ConsoleOpen, Exit};

/// Flags of `open`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome open
  rhizome open --no-browser --json
")]
pub(crate) struct OpenArgs {
    /// Print the sign-in link without starting a browser.
    #[arg(long)]
    no_browser: bool,
}

/// Prints a sign-in link and starts the browser.
pub(super) async fn perform(args: OpenArgs, context: &Context) -> Result<Exit, ApiError> {
    let client = context.client().await?;
    let (printed, warnings) = client.call::<ConsoleOpen>(&OpenRequest::default()).await?;
    if !args.no_browser {
        // A second key, because other users can read the browser's command line.
        let (link, _) = client.call::<ConsoleOpen>(&OpenRequest { same_user: true }).await?;
        let started = match std::env::var("BROWSER") {
            Ok(browser) if open::with_detached(link.url.expose(), &browser).is_ok() => Ok(()),
            _ => open::that_detached(link.url.expose()),
        };
        match started {
            Ok(()) => context.say("Opening the console in your browser."),
            Err(error) => context.warn(&format!("cannot start a browser: {error}")),
        }
    }
    context.say("Sign-in link (works once, for 10 minutes):");
    context.show::<ConsoleOpen>(&printed, &warnings, |link, _| format!("{}\n", link.url.expose()));
    context.say("The pod keeps running in the background until `rhizome stop`.");
    Ok(Exit::Ok)
}
