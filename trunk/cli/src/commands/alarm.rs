//! `rhizome alarm`: devices that were seen to lie, and what proves it.

use super::snapshot::absolute;
use crate::context::Context;
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::alarm::{CheckRequest, ExportRequest, LieKind};
use rhizome_api::{AlarmCheck, AlarmExport, AlarmList, ApiError, Empty, Exit, Method, word};
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome alarm list
  rhizome alarm export ID proof.cbor     for whoever runs the device, or anybody else
  rhizome alarm check proof.cbor
";

/// The verbs of `alarm`.
#[derive(Debug, Subcommand)]
pub(crate) enum AlarmCommand {
    /// List devices that said two things that cannot both be true.
    List,
    /// Write what proves it to a file. It shows nobody what your documents say.
    Export(ExportArgs),
    /// Say what such a file proves, also one of somebody else.
    Check(CheckArgs),
}

/// Flags of `alarm export`.
#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// Its id in the list, or the start of it.
    id: String,
    /// The file to write.
    to: PathBuf,
}

/// Flags of `alarm check`.
#[derive(Args, Debug)]
pub(crate) struct CheckArgs {
    /// The file.
    from: PathBuf,
}

impl AlarmCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::List => AlarmList::NAME,
            Self::Export(_) => AlarmExport::NAME,
            Self::Check(_) => AlarmCheck::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: AlarmCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        AlarmCommand::List => {
            let answer = context.answer::<AlarmList>(&Empty {}, render::alarm::list).await?;
            match answer.alarms.iter().find(|alarm| !alarm.removed) {
                None if answer.alarms.is_empty() => context.say("No device was seen to lie."),
                None => {}
                Some(alarm) => {
                    let name = alarm.devices.first().map(String::as_str).unwrap_or_default();
                    let lost = format!("rhizome device lost {}", word(name));
                    let export = format!("rhizome alarm export {} proof.cbor", alarm.id);
                    context.say(
                        "Was a backup of all its files put back there? That mostly mends itself: \
                         docs/guide/lost.md. Does a copy of them run elsewhere? Stop that one, and \
                         keep its files until `rhizome data hash` says the same everywhere.",
                    );
                    let mut steps = vec![
                        (lost.as_str(), "if neither is so, remove it"),
                        (&export, "hand the proof to somebody"),
                    ];
                    if answer.alarms.iter().any(|one| !one.removed && one.lie == LieKind::Order) {
                        let why = "on any but that one, if devices differ or nothing is confirmed";
                        steps.insert(0, ("rhizome cluster reform --anyway", why));
                    }
                    context.next_steps(&steps);
                }
            }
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
