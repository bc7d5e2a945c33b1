//! `rhizome log`: events and segments as they are.

use super::data::closed;
use crate::context::Context;
use crate::look::clean_line;
use crate::progress::Progress;
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::log::{Damage, RepairEvent, TailEvent, TailRequest, VerifyAnswer};
use rhizome_api::{ApiError, Empty, Exit, LogRepair, LogSalvage, LogTail, Method};
use rhizome_pod::Next;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome log tail
  rhizome log tail --follow --json
  rhizome log verify
";

/// The verbs of `log`.
#[derive(Debug, Subcommand)]
pub(crate) enum LogCommand {
    /// Show the newest events.
    Tail(TailArgs),
    /// Read everything again, check every hash and signature, and repair what is damaged.
    Verify,
    /// Give up changes of which nobody has a good copy, and get back those that came after them.
    Salvage,
}

/// Flags of `log tail`.
#[derive(Args, Debug)]
pub(crate) struct TailArgs {
    /// Go on with those that follow.
    #[arg(short, long)]
    follow: bool,
    /// How many to begin with.
    #[arg(long, value_name = "COUNT", default_value_t = 20)]
    limit: u64,
}

impl LogCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Tail(_) => LogTail::NAME,
            Self::Verify => LogRepair::NAME,
            Self::Salvage => LogSalvage::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: LogCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        LogCommand::Tail(args) => {
            let request = TailRequest { follow: args.follow, limit: Some(args.limit) };
            let mut events = context.client().await?.stream::<LogTail>(&request).await?;
            while let Next::Event(TailEvent::Entry(entry)) =
                context.next(&mut events).await.map_err(closed)?
            {
                if !context.json {
                    context.print(&render::log::entry(&entry, &context.data));
                }
            }
            Ok(Exit::Ok)
        }
        LogCommand::Verify => {
            let answer = repair(context).await?;
            if !context.json {
                context.print(&render::log::verify(&answer, &context.data));
            }
            if answer.damage.iter().all(|damage| damage.repaired) {
                return Ok(Exit::Ok);
            }
            // Segments of tenants are named with their folder.
            let is_own = |one: &Damage| one.segment.ends_with(".car") && !one.segment.contains('/');
            match answer.away.as_slice() {
                _ if !answer.damage.iter().any(|one| !one.repaired && is_own(one)) => context
                    .next_steps(&[
                        ("rhizome admin tenant list", "see whose it is"),
                        ("rhizome log verify", "again once one of their devices is connected"),
                    ]),
                [] if answer.damage.iter().any(|damage| damage.hides_changes) => {
                    let why = "give up the changes that are damaged, and get back all later ones";
                    context.next_steps(&[("rhizome log salvage", why)]);
                }
                [] => context.next_steps(&[
                    ("rhizome data export", "save the documents as they are shown"),
                    ("rhizome log salvage", "give up attachments, if any are damaged"),
                    ("rhizome snapshot create", "let a checkpoint stand for the history"),
                    ("rhizome snapshot prune --forget-history", "then drop that, damaged or not"),
                ]),
                away => {
                    let bring = format!("bring {} online, and try again", away.join(", "));
                    let lost = "first, for one that never comes back";
                    context.next_steps(&[
                        ("rhizome log verify", &bring),
                        ("rhizome device lost NAME", lost),
                    ]);
                }
            }
            Ok(Exit::Damaged)
        }
        LogCommand::Salvage => {
            let context = &context.staying().await?;
            let question = "Give up for good what `rhizome log verify` cannot repair?";
            crate::prompt::confirm(context, question).await?;
            let answer = context.answer::<LogSalvage>(&Empty {}, render::log::salvaged).await?;
            Ok(if answer.unnamed == 0 { Exit::Ok } else { Exit::Damaged })
        }
    }
}

async fn repair(context: &Context) -> Result<VerifyAnswer, ApiError> {
    let mut events = context.client().await?.stream::<LogRepair>(&Empty {}).await?;
    let progress = Progress::new(context, "segments");
    let mut told = String::new();
    loop {
        let said = match context.next(&mut events).await? {
            Next::Event(RepairEvent::Reading { bytes, total }) => {
                progress.set(bytes, Some(total), bytes);
                continue;
            }
            Next::Event(RepairEvent::Waiting { devices }) => {
                format!("Something is damaged. Waiting for {}.", devices.join(", "))
            }
            Next::Event(RepairEvent::Asking { device, .. }) => {
                format!("Asking {device} for good copies.")
            }
            Next::Done(answer) => return Ok(answer),
        };
        if said != told {
            progress.aside(|| context.say(&clean_line(&said)));
            told = said;
        }
    }
}
