//! `rhizome peer`: cloud peers, which hold an encrypted copy.

mod moving;

use crate::commands::device::replace::ReplaceFlags;
use crate::commands::device::{self, LostArgs};
use crate::commands::recovery::next_steps_and_kit;
use crate::context::Context;
use crate::{prompt, render};
use clap::{Args, Subcommand};
use rhizome_api::device::LostRequest;
use rhizome_api::peer::{AddRequest, TestRequest};
use rhizome_api::{
    ApiError, DeviceLost, Empty, Exit, Method, PeerAdd, PeerList, PeerTest, Problem, word,
};
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome peer add 'rhizome-peer://pods.example.org:7733#KEY.CODE'
  rhizome peer add 'rhizome-peer://pods.example.org:7733#KEY.CODE' --replace cloud
  rhizome peer list
  rhizome peer test cloud
  rhizome peer move 'rhizome-peer://pods.example.net:7733#KEY.CODE'
  rhizome peer remove cloud
";

/// The verbs of `peer`.
#[derive(Debug, Subcommand)]
pub(crate) enum PeerCommand {
    /// Add a cloud peer to store an encrypted copy of your data.
    Add(AddArgs),
    /// List the cloud peers, and other devices whose address is known.
    List,
    /// Test the connection to a peer.
    Test(TestArgs),
    /// Change provider: copy everything to a new cloud peer, then remove the old one.
    Move(moving::MoveArgs),
    /// Remove a cloud peer and stop syncing with it.
    Remove(RemoveArgs),
}

/// Flags of `peer add`.
#[derive(Args, Debug)]
pub(crate) struct AddArgs {
    /// Invitation URL, or HOST:PORT if the peer already hosts this identity.
    address: String,
    /// The host's WebSocket address, used if UDP is blocked [default: wss://HOST].
    #[arg(long, value_name = "URL")]
    via: Option<rhizome_net::TunnelUrl>,
    #[command(flatten)]
    replace: ReplaceFlags,
}

/// Flags of `peer test`.
#[derive(Args, Debug)]
pub(crate) struct TestArgs {
    /// Peer name, id, id prefix or address.
    peer: String,
}

/// Flags of `peer remove`.
#[derive(Args, Debug)]
pub(crate) struct RemoveArgs {
    /// Peer name, id or id prefix.
    peer: String,
    /// Read the recovery words from a file, or - for standard input [default: prompt if needed].
    #[arg(long, value_name = "FILE")]
    words_file: Option<PathBuf>,
    /// Show what would happen without changing anything.
    #[arg(long)]
    dry_run: bool,
}

impl PeerCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Add(_) => PeerAdd::NAME,
            Self::List => PeerList::NAME,
            Self::Test(_) => PeerTest::NAME,
            Self::Move(_) => rhizome_api::PeerMove::NAME,
            Self::Remove(_) => DeviceLost::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: PeerCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        PeerCommand::Add(args) => {
            let via = args.via.map(|url| format!(" {url}")).unwrap_or_default();
            let request = AddRequest { address: args.address + &via };
            let consent = args.replace.ask(context, true).await?;
            let added = context.answer::<PeerAdd>(&request, render::peer::added).await?;
            if let Some(consent) = consent {
                return consent.perform(context, Some(added.peer.device.id)).await;
            }
            let status = ("rhizome status", "check sync progress");
            next_steps_and_kit(context, status, "write down your recovery kit").await;
        }
        PeerCommand::Remove(args) => remove(args, context).await?,
        PeerCommand::Move(args) => moving::perform(args, context).await?,
        PeerCommand::List => {
            context.answer::<PeerList>(&Empty {}, render::peer::list).await?;
        }
        PeerCommand::Test(args) => {
            let request = TestRequest { peer: args.peer };
            let answer = context.answer::<PeerTest>(&request, render::peer::test).await?;
            if !answer.reachable {
                return Ok(Exit::Error);
            }
        }
    }
    Ok(Exit::Ok)
}

/// Like `device lost`, but only for cloud peers. They can be added again, so a yes is enough.
async fn remove(args: RemoveArgs, context: &Context) -> Result<(), ApiError> {
    let RemoveArgs { peer, words_file, dry_run } = args;
    let context = &context.staying().await?;
    let request = LostRequest { device: peer, dry_run: true, ..LostRequest::default() };
    let (plan, _) = context.client().await?.call::<DeviceLost>(&request).await?;
    if plan.device.trusted {
        let message = format!("`{}` is one of your devices, not a cloud peer", plan.device.name);
        let hint = format!("rhizome device lost {}", word(&plan.device.name));
        return Err(ApiError::new(Problem::USAGE, message).hint(hint));
    }
    if !dry_run && !context.yes {
        context.say(&render::device::lost(&plan, &context.errors));
        prompt::confirm(context, "Remove this cloud peer?").await?;
    }
    let (device, confirm) = (plan.device.id, Some(plan.device.name));
    device::lost(LostArgs { device, confirm, words_file, dry_run }, context).await
}
