//! `rhizome quarantine`: what removed devices wrote after their removal, and deciding about it.

use crate::context::Context;
use crate::format::counted;
use crate::{prompt, render};
use clap::{Args, Subcommand};
use rhizome_api::quarantine::{AcceptRequest, DiscardRequest, ListRequest, ShowRequest};
use rhizome_api::{
    ApiError, Exit, Method, QuarantineAccept, QuarantineDiscard, QuarantineList, QuarantineShow,
};

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome quarantine list
  rhizome quarantine show ID
  rhizome quarantine accept ID       bring the changes back, as changes of this device
  rhizome quarantine discard ID      hide them for good, on every device
";

/// The verbs of `quarantine`.
#[derive(Debug, Subcommand)]
pub(crate) enum QuarantineCommand {
    /// List what is set aside: who wrote it, when, how much, and why it does not count.
    List(ListArgs),
    /// Show the documents and changes of one entry.
    Show(ShowArgs),
    /// Bring the changes of an entry back, as changes of this device.
    Accept(AcceptArgs),
    /// Hide the changes of an entry for good, on every device.
    Discard(DiscardArgs),
}

/// Flags of `quarantine list`.
#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Also what was brought back or hidden already.
    #[arg(long)]
    all: bool,
}

/// Flags of `quarantine show`.
#[derive(Args, Debug)]
pub(crate) struct ShowArgs {
    /// The entry, or the start of its id.
    id: String,
    /// How many changes at most.
    #[arg(long, value_name = "NUMBER")]
    limit: Option<u64>,
}

/// Flags of `quarantine accept`.
#[derive(Args, Debug)]
pub(crate) struct AcceptArgs {
    /// The entry, or the start of its id.
    id: String,
    /// Also this transaction, by the number that `show` tells; may be given again. Others stay:
    /// they may have failed, and have been tried again.
    #[arg(long = "transaction", value_name = "NUMBER")]
    transactions: Vec<u64>,
    /// The other transactions failed: bring back the later changes of their documents without them.
    #[arg(long)]
    others_failed: bool,
}

/// Flags of `quarantine discard`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome quarantine discard ID --dry-run
  rhizome quarantine discard ID --yes
")]
pub(crate) struct DiscardArgs {
    /// The entry, or the start of its id.
    id: String,
    /// Only say what would be hidden.
    #[arg(long)]
    dry_run: bool,
}

impl QuarantineCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::List(_) => QuarantineList::NAME,
            Self::Show(_) => QuarantineShow::NAME,
            Self::Accept(_) => QuarantineAccept::NAME,
            Self::Discard(_) => QuarantineDiscard::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(
    command: QuarantineCommand,
    context: &Context,
) -> Result<Exit, ApiError> {
    match command {
        QuarantineCommand::List(args) => {
            let request = ListRequest { all: args.all };
            let answer =
                context.answer::<QuarantineList>(&request, render::quarantine::list).await?;
            if answer.entries.is_empty() {
                context.say("Nothing is set aside.");
            }
            // The oldest: what is newer may build on it.
            if let Some(first) = answer.entries.iter().rfind(|entry| entry.waiting > 0) {
                let of = |verb: &str| format!("rhizome quarantine {verb} {}", first.id);
                context.next_steps(&[
                    (&of("show"), "see what it changes"),
                    (&of("accept"), "bring it back"),
                    (&of("discard"), "hide it for good"),
                ]);
            }
            Ok(Exit::Ok)
        }
        QuarantineCommand::Show(args) => {
            let request = ShowRequest { id: args.id, limit: args.limit };
            context.answer::<QuarantineShow>(&request, render::quarantine::show).await?;
            Ok(Exit::Ok)
        }
        QuarantineCommand::Accept(args) => {
            let AcceptArgs { id, transactions, others_failed } = args;
            let request = AcceptRequest { id, transactions, others_failed };
            let answer =
                context.answer::<QuarantineAccept>(&request, render::quarantine::accepted).await?;
            Ok(if answer.left.is_empty() { Exit::Ok } else { Exit::Partial })
        }
        QuarantineCommand::Discard(args) => discard(args, context).await,
    }
}

/// Says what will be hidden and asks; then hides that and nothing that came since.
async fn discard(args: DiscardArgs, context: &Context) -> Result<Exit, ApiError> {
    let plan = DiscardRequest { id: args.id, dry_run: true, ..DiscardRequest::default() };
    if args.dry_run {
        context.answer::<QuarantineDiscard>(&plan, render::quarantine::discarded).await?;
        return Ok(Exit::Ok);
    }
    let context = &context.staying().await?;
    let (planned, _) = context.client().await?.call::<QuarantineDiscard>(&plan).await?;
    let changes = counted(planned.discarded, "change", "changes");
    let question = format!("Hide {changes} of {} for good?", planned.entry.device);
    prompt::confirm(context, &question).await?;
    let (id, up_to) = (planned.entry.id, Some(planned.entry.up_to));
    let request = DiscardRequest { id, up_to, dry_run: false };
    context.answer::<QuarantineDiscard>(&request, render::quarantine::discarded).await?;
    Ok(Exit::Ok)
}
