//! `rhizome alarm`: devices that were seen to lie, and what proves it.

use crate::context::Context;
use crate::format::clean_line;
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::alarm::{Alarm, CheckRequest, DismissRequest, ExportRequest, LieKind};
use rhizome_api::{
    AlarmCheck, AlarmDismiss, AlarmExport, AlarmList, ApiError, Empty, Exit, Method, word,
};
use rhizome_home::client::absolute;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome alarm list
  rhizome alarm export ID proof.cbor     save the evidence to share it
  rhizome alarm check proof.cbor
";

/// The verbs of `alarm`.
#[derive(Debug, Subcommand)]
pub(crate) enum AlarmCommand {
    /// List devices that signed conflicting records, also in your spaces.
    List,
    /// Write an alarm's evidence to a file; it reveals no document contents.
    Export(ExportArgs),
    /// Verify an evidence file from any identity.
    Check(CheckArgs),
    /// Dismiss the notice about a repaired rollback; the evidence stays.
    Dismiss(DismissArgs),
}

/// Flags of `alarm dismiss`.
#[derive(Args, Debug)]
pub(crate) struct DismissArgs {
    /// Alarm id or id prefix.
    #[arg(required_unless_present = "all")]
    id: Option<String>,
    /// Dismiss all notices, also in your spaces.
    #[arg(long, conflicts_with = "id")]
    all: bool,
}

/// Flags of `alarm export`.
#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// Alarm id or id prefix.
    id: String,
    /// Output file.
    to: PathBuf,
}

/// Flags of `alarm check`.
#[derive(Args, Debug)]
pub(crate) struct CheckArgs {
    /// Evidence file.
    from: PathBuf,
}

impl AlarmCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::List => AlarmList::NAME,
            Self::Export(_) => AlarmExport::NAME,
            Self::Check(_) => AlarmCheck::NAME,
            Self::Dismiss(_) => AlarmDismiss::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: AlarmCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        AlarmCommand::List => {
            let answer = context.answer::<AlarmList>(&Empty {}, render::alarm::list).await?;
            advise_on_spaces(context, &answer.alarms);
            let mut own = answer.alarms.iter().filter(|it| it.space.is_none() && !it.removed);
            match own.clone().next() {
                None if answer.alarms.is_empty() => context.say("No alarms."),
                None => {}
                Some(alarm) => {
                    let name = alarm.devices.first().map(String::as_str).unwrap_or_default();
                    let lost = format!("rhizome device lost {}", word(name));
                    let export = format!("rhizome alarm export {} proof.cbor", alarm.id);
                    context.say(
                        "If the device's data folder was restored from a backup, this usually \
                         resolves itself: see docs/guide/lost.md. If a copy of the folder is \
                         running elsewhere, stop the copy and keep its files until `rhizome data \
                         hash` matches on all devices.",
                    );
                    let mut steps = vec![
                        (lost.as_str(), "if neither applies, remove the device"),
                        (&export, "export the evidence"),
                    ];
                    if alarm.repaired {
                        steps.insert(0, ("rhizome alarm dismiss --all", "if it was restored"));
                    }
                    if own.any(|one| one.lie == LieKind::Order) {
                        let why = "run on another device if data differs or nothing is confirmed";
                        steps.insert(0, ("rhizome cluster reform --anyway", why));
                    }
                    context.next_steps(&steps);
                }
            }
        }
        AlarmCommand::Dismiss(DismissArgs { id, .. }) => {
            let done = |_: &_, look: &_| render::done("Dismissed on this device.", look);
            context.answer::<AlarmDismiss>(&DismissRequest { id }, done).await?;
        }
        AlarmCommand::Export(args) => {
            let request = ExportRequest { id: args.id, to: absolute(&args.to)? };
            context.answer::<AlarmExport>(&request, render::alarm::exported).await?;
        }
        AlarmCommand::Check(args) => {
            let request = CheckRequest { from: absolute(&args.from)? };
            let answer = context.answer::<AlarmCheck>(&request, render::alarm::checked).await?;
            if answer.devices.is_empty() {
                return Ok(Exit::Damaged);
            }
        }
    }
    Ok(Exit::Ok)
}

/// Prints each space's own step. The commands for an identity would not affect it.
fn advise_on_spaces(context: &Context, alarms: &[Alarm]) {
    let step = |alarm: &Alarm| {
        let why = match alarm.lie {
            LieKind::Order => "merge the two histories",
            LieKind::Log => "review the members, unless that device was restored from a backup",
        };
        Some((clean_line(alarm.action.as_ref()?), why))
    };
    let steps: BTreeMap<_, _> = alarms.iter().filter_map(step).collect();
    if !steps.is_empty() {
        context.next_steps(&Vec::from_iter(steps.iter().map(|(step, why)| (step.as_str(), *why))));
    }
}
