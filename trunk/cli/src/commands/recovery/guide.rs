//! The questions of a restore on a terminal, and the steps that remain after a guided one.

use crate::context::Context;
use crate::format::clean_line;
use crate::prompt;
use rhizome_api::ApiError;
use rhizome_api::device::Device;
use rhizome_api::recovery::{GuidedRestore, RestoreAnswer, RestoreRequest, UNNAMED};
use rhizome_home::client::absolute;
use std::path::{Path, PathBuf};

const WHICH: &str = "Which of these are permanently lost? They will be removed, and this \
                     computer takes over\nthe spaces that depended on them. Type all, none, or \
                     names separated by commas:";

const WHERE: &str = "Where should your synced folders go? Each gets its own subdirectory.\nType \
                     a directory, or press Enter to add them later:";

/// The fewest characters that stand for a device's id.
const ID_START_MIN: usize = 8;

/// Asks what the flags have left open, and then for confirmation.
pub(super) async fn ask(
    request: &mut RestoreRequest,
    devices: &[Device],
    context: &Context,
) -> Result<(), ApiError> {
    if request.retire.is_empty() && request.lost.is_empty() && !request.all_lost {
        loop {
            let typed = prompt::line(context, WHICH, "--all-lost").await?;
            match parse_lost(&typed, devices) {
                Ok(lost) => break (request.all_lost, request.lost) = lost,
                Err(why) => context.warn(&clean_line(&why)),
            }
        }
    }
    if request.folders_to.is_none() {
        let typed = prompt::line(context, WHERE, "--folders-to DIR").await?;
        let dir = (!typed.is_empty()).then(|| absolute(&expand_home(&typed)));
        request.folders_to = dir.transpose()?;
    }
    prompt::confirm(context, "Restore this identity on this computer?").await
}

/// Returns whether all are lost, or else the ids of those that are.
fn parse_lost(typed: &str, devices: &[Device]) -> Result<(bool, Vec<String>), String> {
    let id = |name: &str| {
        let is_meant =
            |it: &&Device| it.name == name || name.len() >= ID_START_MIN && it.id.starts_with(name);
        match devices.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [one] => Ok(one.id.clone()),
            [] => Err(format!("no device is named `{name}`")),
            _ => Err(format!("several devices are named `{name}`; type the id")),
        }
    };
    match typed.to_lowercase().as_str() {
        "all" => Ok((true, Vec::new())),
        "none" | "" => Ok((false, Vec::new())),
        _ => {
            let names = typed.split(',').map(str::trim).filter(|name| !name.is_empty());
            Ok((false, names.map(id).collect::<Result<_, _>>()?))
        }
    }
}

/// No shell has seen a typed path.
fn expand_home(typed: &str) -> PathBuf {
    match (Path::new(typed).strip_prefix("~"), std::env::home_dir()) {
        (Ok(rest), Some(home)) => home.join(rest),
        _ => PathBuf::from(typed),
    }
}

/// At most three steps. A space or folder that needs one has it beside its result.
pub(super) fn tell_what_next(
    answer: &RestoreAnswer,
    guided: &GuidedRestore,
    request: &RestoreRequest,
    context: &Context,
) {
    let waiting = format!("changes await confirmation from {}", answer.waiting_for.join(" or "));
    let steps = [
        (answer.attachments_missing > 0, "rhizome data files --to FOLDER", "list what is missing"),
        (!answer.waiting_for.is_empty(), "rhizome status", waiting.as_str()),
        (request.folders_to.is_none(), "rhizome folder list", "find the folders to sync again"),
        (!request.isolate, "rhizome pin add NAME ADDRESS", "resume backups; pins are not restored"),
        (
            guided.cloud_peers == 0 && !request.isolate,
            "rhizome peer add INVITATION",
            "add a cloud peer",
        ),
        (answer.identity.name == UNNAMED, "rhizome identity rename NAME", "name the identity"),
    ];
    let due = steps.into_iter().filter(|step| step.0).map(|(_, command, why)| (command, why));
    context.next_steps(&due.take(3).collect::<Vec<_>>());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lost_devices_are_all_none_or_named() {
        let device =
            |name: &str| Device { name: name.into(), id: name.repeat(2), ..Device::default() };
        let devices = [device("old laptop"), device("phone"), device("tablet"), device("tablet")];
        let parse = |typed| parse_lost(typed, &devices);
        assert_eq!(parse("All"), Ok((true, Vec::new())));
        assert_eq!(parse(""), Ok((false, Vec::new())));
        let ids = vec![devices[0].id.clone(), devices[1].id.clone()];
        assert_eq!(parse(" old laptop , phonepho,,"), Ok((false, ids)));
        assert!(parse("desk").is_err() && parse("tablet").is_err());
    }
}
