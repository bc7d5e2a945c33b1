//! `rhizome pin`: incremental encrypted backups in a folder, an S3 bucket or IPFS.

pub(crate) mod browser;
mod files;
mod opened;
mod scratch;

use super::folder::{name_skipped, time};
use super::recovery::{self, RestoreArgs, RestoreOptions};
use crate::context::Context;
use crate::progress::Progress;
use crate::{format, prompt, render};
use clap::{Args, Subcommand};
use rhizome_api::backup::HoldingState;
use rhizome_api::pin::{
    ISOLATED_FILE, PinAddRequest, PinEvent, PinExportRequest, PinHistoryRequest, PinListAnswer,
    PinLocation, PinRemoveRequest, PinRunRequest,
};
use rhizome_api::{
    ApiError, Empty, Exit, IdentityList, Method, PinAdd, PinExport, PinHistory, PinList, PinRemove,
    PinSync, PinVerify, Problem, RecoveryRestore, Secret, word,
};
use rhizome_home::client::absolute;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) use files::Listed;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome pin add disk /mnt/disk --keep 30
  rhizome pin add offsite s3://backups --endpoint https://s3.example.org --credentials key.txt
  rhizome pin add nas kubo:http://127.0.0.1:5001 --every 6h
  rhizome pin verify
  rhizome pin ls /mnt/disk Photos
  rhizome pin extract /mnt/disk Photos/2026 --to recovered
  rhizome pin restore /mnt/disk --retire laptop
  rhizome pin history disk
  rhizome --dir march pin restore /mnt/disk --at 2026-03-01
";

/// The verbs of `pin`.
#[derive(Debug, Subcommand)]
pub(crate) enum PinCommand {
    /// Back up to a target now, then update and audit it regularly while the pod runs.
    Add {
        /// A name for the pin. Repeat the name and address to change its settings.
        name: String,
        #[command(flatten)]
        target: TargetArgs,
        /// Pinning service: the RPC URL of your kubo node, from which the service fetches blocks.
        #[arg(long, value_name = "URL")]
        kubo: Option<String>,
        /// Time between runs, such as 6h or 7d [default: unchanged, or 1d].
        #[arg(long, value_name = "TIME", value_parser = format::read_span)]
        every: Option<Duration>,
        /// Number of dated backups to keep; they share unchanged data [default: unchanged, or 1].
        #[arg(long, value_name = "COUNT")]
        keep: Option<u32>,
    },
    /// Show the pins and their last audits.
    List,
    /// List the dated backups of a pin, or those at an address with the recovery kit.
    #[command(mut_arg("file", |arg| arg.value_name("PIN").help("A pin's name, or an address")))]
    History {
        #[command(flatten)]
        target: TargetArgs,
        /// Read the recovery words from a file, or - for standard input [default: prompt].
        #[arg(long, value_name = "FILE")]
        words_file: Option<PathBuf>,
    },
    /// Upload changes now, and audit a sample of the blocks.
    Sync {
        /// The pin [default: all].
        name: Option<String>,
    },
    /// Read every block back, repair any damage, and upload changes.
    Verify {
        /// The pin [default: all].
        name: Option<String>,
    },
    /// Stop using a target.
    Remove {
        /// The pin.
        name: String,
        /// Also delete this device's backups from the target.
        #[arg(long)]
        delete: bool,
    },
    /// Download a pinned backup as a CAR file, and print its Filecoin piece CID.
    Export {
        /// The pin.
        name: String,
        /// A new file.
        to: PathBuf,
        /// The backup to download [default: the newest].
        #[arg(long, value_name = "CID")]
        root: Option<String>,
        /// Download the last backup up to this day or time, such as 2026-03-01 or '3 days ago'.
        #[arg(long, value_name = "TIME", conflicts_with = "root")]
        at: Option<String>,
        /// Skip missing and corrupt blocks.
        #[arg(long)]
        incomplete: bool,
    },
    /// List the synced files in a backup. Needs only the recovery kit.
    Ls(Box<files::LsArgs>),
    /// Copy synced files out of a backup into a directory. Needs only the recovery kit.
    Extract(Box<files::ExtractArgs>),
    /// Restore an identity from a target and the recovery kit.
    Restore(Box<PinRestoreArgs>),
}

/// The address of a target, and its options.
#[derive(Args, Debug)]
pub(crate) struct TargetArgs {
    /// A folder, s3://BUCKET/PREFIX, kubo:URL, or service:URL for a pinning service.
    // `--offline` requires an argument with this id.
    #[arg(id = "file", value_name = "ADDRESS")]
    address: String,
    /// Read a token, or an S3 key id and secret key, from a file, or - for standard input.
    #[arg(long, value_name = "FILE")]
    credentials: Option<PathBuf>,
    /// S3: the server's URL.
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// S3: the region [default: us-east-1].
    #[arg(long)]
    region: Option<String>,
    /// Pinning service: the URL of its gateway, for audits and restores.
    #[arg(long, value_name = "URL")]
    gateway: Option<String>,
}

/// Flags of `pin restore`.
#[derive(Args, Debug)]
pub(crate) struct PinRestoreArgs {
    #[command(flatten)]
    target: TargetArgs,
    /// The backup to restore [default: the one with the newest data].
    #[arg(long, value_name = "CID")]
    root: Option<String>,
    /// Restore the last backup up to this day or time, such as 2026-03-01; implies --offline.
    #[arg(long, value_name = "TIME", conflicts_with = "root")]
    at: Option<String>,
    #[command(flatten)]
    options: RestoreOptions,
}

impl PinCommand {
    /// The method it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Add { .. } => PinAdd::NAME,
            Self::List => PinList::NAME,
            Self::History { .. } => PinHistory::NAME,
            Self::Sync { .. } => PinSync::NAME,
            Self::Verify { .. } => PinVerify::NAME,
            Self::Remove { .. } => PinRemove::NAME,
            Self::Export { .. } => PinExport::NAME,
            Self::Ls(_) => files::LS,
            Self::Extract(_) => files::EXTRACT,
            Self::Restore(_) => RecoveryRestore::NAME,
        }
    }
}

impl TargetArgs {
    async fn location(self, kubo: Option<String>) -> Result<PinLocation, ApiError> {
        let Self { address, credentials, endpoint, region, gateway } = self;
        // One letter before the colon is a Windows drive.
        let has_scheme = address.split_once(':').is_some_and(|(scheme, _)| {
            scheme.len() > 1 && !scheme.contains(std::path::is_separator)
        });
        // Shell completion adds a slash, which must not make the folder a second target.
        let folder: PathBuf = Path::new(&address).components().collect();
        let address = if has_scheme { address } else { absolute(&folder)? };
        let credentials = match credentials {
            // The error omits the path, in case the user passed the secret itself.
            Some(file) => Some(prompt::read_text(&file).await.map_err(|_| {
                ApiError::new(Problem::LOCAL_FILE, "cannot read the file given to --credentials")
            })?),
            None => None,
        };
        let credentials = credentials.map(|text| Secret(text.trim().to_owned()));
        Ok(PinLocation { address, endpoint, region, kubo, gateway, credentials })
    }
}

/// Runs the command.
pub(super) async fn perform(command: PinCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        PinCommand::Add { name, target, kubo, every, keep } => {
            let interval_ms = every.map(|every| every.as_millis().try_into().unwrap_or(u64::MAX));
            let location = target.location(kubo).await?;
            let exit = run::<PinAdd>(&PinAddRequest { name, location, interval_ms, keep }, context)
                .await?;
            let step = ("rhizome pin list", "show the pins and their audits");
            let why = "write down the kit; a restore needs it";
            recovery::next_steps_and_kit(context, step, why).await;
            Ok(exit)
        }
        PinCommand::List => {
            if context.answer::<PinList>(&Empty {}, render::pin::list).await?.pins.is_empty() {
                context.say("No pins: rhizome pin add NAME ADDRESS");
            }
            Ok(Exit::Ok)
        }
        PinCommand::History { target, words_file } => history(target, words_file, context).await,
        PinCommand::Sync { name } => run::<PinSync>(&PinRunRequest { name }, context).await,
        PinCommand::Verify { name } => run::<PinVerify>(&PinRunRequest { name }, context).await,
        PinCommand::Remove { name, delete } => {
            if delete {
                let question = format!("Delete all of this device's backups from {}?", word(&name));
                prompt::confirm(context, &question).await?;
            } else if is_read_only(&name, context).await? {
                let question =
                    "This pod reads files from that pin that it does not store. Remove it?";
                prompt::confirm(context, question).await?;
            }
            let render = if delete { render::pin::deleted } else { render::pin::removed };
            context.answer::<PinRemove>(&PinRemoveRequest { name, delete }, render).await?;
            Ok(Exit::Ok)
        }
        PinCommand::Export { name, to, root, at, incomplete } => {
            let (name, to, at_ms) = (Some(name), absolute(&to)?, parse_time(at, context)?);
            let request =
                PinExportRequest { name, root, at_ms, to, incomplete, ..Default::default() };
            let answer = call::<PinExport>(&request, context).await?;
            if !context.json {
                context.print(&render::pin::exported(&answer, &context.data));
            }
            Ok(if answer.blocks_damaged == 0 { Exit::Ok } else { Exit::Partial })
        }
        PinCommand::Ls(args) => files::until_asked_to_end(files::list(*args, context)).await,
        PinCommand::Extract(args) => {
            files::until_asked_to_end(files::extract(*args, context)).await
        }
        PinCommand::Restore(args) => restore(*args, context).await,
    }
}

async fn is_read_only(name: &str, context: &Context) -> Result<bool, ApiError> {
    let (list, _) = context.client().await?.call::<PinList>(&Empty {}).await?;
    Ok(list.pins.iter().any(|pin| pin.name == name && pin.read_only))
}

async fn run<M: Method<Event = PinEvent, Answer = PinListAnswer>>(
    request: &M::Request,
    context: &Context,
) -> Result<Exit, ApiError> {
    let PinListAnswer { pins } = call::<M>(request, context).await?;
    name_skipped(context).await;
    if !context.json {
        pins.iter().for_each(|pin| context.print(&render::pin::ran(pin, &context.data)));
    }
    if pins.iter().any(|pin| pin.unsaved) {
        context.warn("the pod's disk is full; pin settings are saved only once it has free space");
    }
    if pins.iter().any(|pin| pin.failure.is_some()) {
        return Ok(Exit::Error);
    }
    let mut runs = pins.iter().flat_map(|pin| &pin.last);
    let is_complete = runs.all(|run| run.left_out == 0 && run.backups_damaged.is_empty());
    Ok(if is_complete { Exit::Ok } else { Exit::Partial })
}

async fn history(
    target: TargetArgs,
    words_file: Option<PathBuf>,
    context: &Context,
) -> Result<Exit, ApiError> {
    let is_name = target.address.chars().all(|one| one.is_ascii_alphanumeric() || one == '-');
    let mut request = PinHistoryRequest::default();
    if is_name && words_file.is_none() {
        request.name = Some(target.address);
    } else {
        request.location = Some(target.location(None).await?);
        let (file, flag) = (words_file.as_deref(), "--words-file FILE");
        request.words = Some(prompt::secret(context, file, prompt::KIT_QUESTION, flag).await?);
    }
    if context.answer::<PinHistory>(&request, render::pin::history).await?.backups.is_empty() {
        context.say("The target has no backups of this identity.");
    }
    Ok(Exit::Ok)
}

fn parse_time(at: Option<String>, context: &Context) -> Result<Option<u64>, ApiError> {
    at.map(|text| time::parse_inclusive(&text, context.data.now_ms)).transpose()
}

/// Keeps later changes out: those in the pod, and those of devices on the local network.
async fn isolate_pod(context: &Context) -> Result<(), ApiError> {
    let is_new = match std::fs::read_dir(&context.dir) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    };
    if is_new {
        crate::config::edit::store(&context.dir, "lan", Some("false"))?;
        context.say("LAN discovery is off for this pod, so it receives no later changes.");
        context.say("To turn it on: rhizome config unset lan, with the same --dir");
        return Ok(());
    }
    if is_empty(context).await? {
        context.warn("unless this pod runs with --no-lan, nearby devices can send later changes");
        return Ok(());
    }
    let message = "cannot restore an earlier date into a pod that has an identity";
    Err(ApiError::new(Problem::EXISTS, message).hint("repeat the command with --dir NEW"))
}

async fn is_empty(context: &Context) -> Result<bool, ApiError> {
    Ok(context.client().await?.call::<IdentityList>(&Empty {}).await?.0.identities.is_empty())
}

/// Downloads the backup into the pod's folder, and restores it like any backup file.
async fn restore(args: PinRestoreArgs, context: &Context) -> Result<Exit, ApiError> {
    let PinRestoreArgs { target, root, at, mut options } = args;
    let at_ms = parse_time(at, context)?;
    // A cloud peer would add every later change.
    options.offline |= at_ms.is_some();
    options.isolate = at_ms.is_some() && !options.dry_run;
    if options.isolate {
        isolate_pod(context).await?;
    }
    let (location, words) = (target.location(None).await?, options.words(context).await?);
    // Starting the pod creates its folder.
    context.client().await?;
    let mut folder = tempfile::TempDir::with_prefix_in("pin-restore-", &context.dir)
        .map_err(|error| ApiError::from_error(Problem::LOCAL_FILE, &error))?;
    let (file, dry_run) = (folder.path().join("backup.car"), options.dry_run);
    let request = PinExportRequest {
        name: None,
        location: Some(location),
        words: Some(words.clone()),
        root,
        at_ms,
        skip_pieces: true,
        to: absolute(&file)?,
        incomplete: options.incomplete,
        for_restore: !dry_run,
    };
    let download = call::<PinExport>(&request, context).await?;
    context.say(render::pin::downloaded(&download, &context.errors).trim_end());
    if download.bytes_left > 0 {
        let size = rhizome_api::format::bytes(download.bytes_left);
        context.warn(&format!("keep the backup connected: {size} of files are read from it later"));
    }
    let args = RestoreArgs { peer: None, file: Some(file.clone()), options };
    let restored = recovery::restore_with(words, args, context).await;
    let marker = context.dir.join(ISOLATED_FILE);
    if marker.exists() {
        context.say(&format!("This pod contacts no peer until you delete {}.", marker.display()));
        if let Some(dir) = &context.named_dir {
            let dir = word(&dir.to_string_lossy()).into_owned();
            context.warn(&format!("add --dir {dir} to each command, or it acts on your usual pod"));
        }
    }
    let answer = restored?;
    // A guided restore has named its own next steps.
    let advises = !dry_run && answer.guided.is_none();
    if advises {
        context.warn("pins are not restored; to resume backups, run rhizome pin add NAME ADDRESS");
    }
    let mut spaces = download.files[1..].to_vec();
    for synced in answer.holdings.iter().filter(|it| it.state == HoldingState::Synced) {
        spaces.retain(|file| !file.path.contains(&synced.id));
    }
    if !spaces.is_empty() && advises {
        folder.disable_cleanup(true);
        let _ = std::fs::remove_file(file);
        context.say("If a space's host is permanently lost, continue from its downloaded backup:");
        for space in &spaces {
            context.say(&format!("  rhizome space restore {}", word(&space.path)));
        }
    }
    Ok(if download.blocks_damaged == 0 { recovery::exit(&answer) } else { Exit::Partial })
}

/// Calls a method and shows its progress.
async fn call<M: Method<Event = PinEvent, Answer: Clone>>(
    request: &M::Request,
    context: &Context,
) -> Result<M::Answer, ApiError> {
    let events = context.client().await?.stream::<M>(request).await?;
    Progress::follow(context, "blocks", events, |progress, event| {
        let (unit, blocks, bytes) = match event {
            PinEvent::Uploading { blocks, bytes } => ("blocks sent", blocks, bytes),
            PinEvent::Reading { blocks, bytes } => ("blocks read", blocks, bytes),
        };
        progress.turn_to(unit);
        progress.set(blocks, None, bytes);
    })
    .await
}
