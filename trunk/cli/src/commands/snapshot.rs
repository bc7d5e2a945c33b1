//! `rhizome snapshot`: checkpoints, from which a device that lost everything starts again.

mod forget;
pub(super) mod retention;

use super::folder::HOLDING_KIND;
use crate::context::Context;
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::snapshot::{ExportAnswer, ExportRequest, PruneRequest, VerifyRequest};
use rhizome_api::{
    ApiError, Empty, Exit, Method, SnapshotCreate, SnapshotExport, SnapshotList, SnapshotPrune,
    SnapshotRetention, SnapshotVerify, word,
};
use rhizome_home::client::absolute;
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome snapshot create
  rhizome snapshot list
  rhizome snapshot verify
  rhizome snapshot export backup.car
  rhizome snapshot prune
  rhizome snapshot retention 1y
";

/// The verbs of `snapshot`.
#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotCommand {
    /// Create a checkpoint and send it to the peers that store copies.
    Create,
    /// List the checkpoints.
    List,
    /// Verify a checkpoint locally and sample its copies on peers.
    Verify(VerifyArgs),
    /// Write an encrypted backup, including attachments, that the recovery kit can restore.
    Export(ExportArgs),
    /// Free disk space by deleting history older than a checkpoint.
    Prune(PruneArgs),
    /// Show or set how long earlier versions of documents and deleted attachments are kept.
    Retention(retention::RetentionArgs),
}

/// Flags of `snapshot prune`.
#[derive(Args, Debug)]
pub(crate) struct PruneArgs {
    /// Permanently delete earlier versions and deleted attachments, also on cloud peers.
    #[arg(long)]
    forget_history: bool,
}

/// Flags of `snapshot verify`.
#[derive(Args, Debug)]
pub(crate) struct VerifyArgs {
    /// Checkpoint id or id prefix [default: the latest].
    id: Option<String>,
}

/// Flags of `snapshot export`.
#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// Output file.
    to: PathBuf,
    /// Checkpoint id or id prefix [default: the current state].
    #[arg(long)]
    id: Option<String>,
}

impl SnapshotCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Create => SnapshotCreate::NAME,
            Self::List => SnapshotList::NAME,
            Self::Verify(_) => SnapshotVerify::NAME,
            Self::Export(_) => SnapshotExport::NAME,
            Self::Prune(_) => SnapshotPrune::NAME,
            Self::Retention(_) => SnapshotRetention::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: SnapshotCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        SnapshotCommand::Create => {
            context.answer::<SnapshotCreate>(&Empty {}, render::snapshot::created).await?;
            context
                .next_steps(&[("rhizome snapshot verify", "verify the checkpoint and its copies")]);
        }
        SnapshotCommand::List => {
            let list = context.answer::<SnapshotList>(&Empty {}, render::snapshot::list).await?;
            if list.snapshots.is_empty() {
                context.say("No checkpoints.");
                context.next_steps(&[("rhizome snapshot create", "create a checkpoint")]);
            }
        }
        SnapshotCommand::Verify(args) => {
            let request = VerifyRequest { id: args.id };
            let answer =
                context.answer::<SnapshotVerify>(&request, render::snapshot::verified).await?;
            if !answer.missing.is_empty() || !answer.root_matches && answer.elsewhere == 0 {
                return Ok(Exit::Damaged);
            }
            let is_unchecked = answer.elsewhere > 0 && answer.holders.is_empty();
            if is_unchecked || answer.holders.iter().any(|holder| holder.had < holder.asked) {
                return Ok(Exit::Partial);
            }
        }
        SnapshotCommand::Export(args) => {
            let file = args.to.display().to_string();
            let what = match args.id {
                Some(_) => "restore only that checkpoint's confirmed data, using the recovery kit",
                None => "restore all documents on any computer, using the recovery kit",
            };
            let request = ExportRequest { to: absolute(&args.to)?, id: args.id };
            let answer =
                context.answer::<SnapshotExport>(&request, render::snapshot::exported).await?;
            if request.id.is_none() {
                super::folder::name_skipped(context).await;
            }
            let restore = format!("rhizome recovery restore --file {}", word(&file));
            let kit =
                ("rhizome recovery kit", "write down the kit; only it can decrypt this backup");
            let steps = answer.kit_unwritten.then_some(kit).into_iter().chain([(&*restore, what)]);
            context.next_steps(&Vec::from_iter(steps));
            if is_partial(&answer) {
                return Ok(Exit::Partial);
            }
        }
        SnapshotCommand::Retention(args) => retention::perform(args, context).await?,
        SnapshotCommand::Prune(PruneArgs { forget_history: forget }) => {
            let context = &context.staying().await?;
            if forget {
                forget::confirm(context).await?;
            }
            let request = PruneRequest { forget };
            let answer =
                context.answer::<SnapshotPrune>(&request, render::snapshot::pruned).await?;
            if !answer.waiting_for.is_empty() {
                let when = "retry while those devices are connected and idle";
                let away =
                    ("rhizome device away NAME", "first mark any device that will stay offline");
                context.next_steps(&[("rhizome snapshot create", when), away]);
            }
            if answer.needed.is_some() {
                return Ok(Exit::Conflict);
            }
        }
    }
    Ok(Exit::Ok)
}

fn is_partial(answer: &ExportAnswer) -> bool {
    let lacks_files = answer.holdings.iter().any(|it| it.kind == HOLDING_KIND && it.is_failure());
    answer.left_out > 0 || !answer.spaces_failed.is_empty() || lacks_files
}
