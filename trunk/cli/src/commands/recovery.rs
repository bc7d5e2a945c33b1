//! `rhizome recovery`: the kit, its rehearsal, and the day it is needed.
//!
//! Words never come from flags: they are read from a file, from standard input, or typed.

mod guide;

use crate::commands::identity::KindArg;
use crate::context::Context;
use crate::progress::Progress;
use crate::{parse, prompt, render};
use clap::{ArgGroup, Args, Subcommand};
use rhizome_api::backup::{HoldingReport, HoldingState};
use rhizome_api::device::Device;
use rhizome_api::recovery::{
    ConfirmRequest, KitAnswer, KitWord, RestoreAnswer, RestoreEvent, RestoreRequest, TestAnswer,
    TestEvent, TestRequest, UNNAMED,
};
use rhizome_api::{
    ApiError, Empty, Exit, IdentityList, Method, Problem, RecoveryConfirm, RecoveryKit,
    RecoveryRestore, RecoveryTest, Secret, word,
};
use rhizome_home::client::absolute;
use rhizome_pod::Client;
use std::path::{Path, PathBuf};

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome recovery kit
  rhizome recovery test
  rhizome recovery restore --peer pods.example.org:7733
";

/// The verbs of `recovery`.
#[derive(Debug, Subcommand)]
pub(crate) enum RecoveryCommand {
    /// Show the recovery kit, and confirm that it was written down.
    Kit(KitArgs),
    /// Test recovery by restoring into a temporary folder.
    Test(TestArgs),
    /// Restore an identity from the recovery kit and a cloud peer or backup.
    Restore(RestoreArgs),
}

/// Flags of `recovery kit`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome recovery kit
  rhizome recovery kit --answers-file answers.txt     lines such as: 3 crossover
")]
pub(crate) struct KitArgs {
    /// Confirm the kit with words from a file, or - for standard input, without showing it.
    #[arg(long, value_name = "FILE")]
    answers_file: Option<PathBuf>,
}

/// Flags of `recovery test`.
#[derive(Args, Debug)]
pub(crate) struct TestArgs {
    /// Test this pin [default: the cloud peers, else the scheduled backup, else the newest pin].
    #[arg(long, value_name = "NAME")]
    pin: Option<String>,
    /// Read the recovery words from a file, or - for standard input [default: prompt if needed].
    #[arg(long, value_name = "FILE")]
    words_file: Option<PathBuf>,
}

/// Flags of `recovery restore`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome recovery restore --peer pods.example.org:7733
  rhizome recovery restore --peer pods.example.org:7733 --words-file kit.txt --retire laptop
  rhizome recovery restore --peer pods.example.org:7733 --dry-run
  rhizome recovery restore --file backup.car --all-lost --folders-to ~/Rhizome
")]
#[command(group = ArgGroup::new("copy").required(true).args(["peer", "file"]))]
pub(crate) struct RestoreArgs {
    /// Restore from this cloud peer: its invitation URL, HOST:PORT or wss://HOST.
    #[arg(long, value_name = "ADDRESS")]
    pub(super) peer: Option<String>,
    /// Restore from a backup written by `rhizome backup create`.
    #[arg(long, value_name = "FILE")]
    pub(super) file: Option<PathBuf>,
    #[command(flatten)]
    pub(super) options: RestoreOptions,
}

/// Flags that `recovery restore` and `backup restore` share.
#[derive(Args, Debug)]
pub(crate) struct RestoreOptions {
    /// Use only the file; do not contact the cloud peers listed in it, now or later.
    #[arg(long, requires = "file")]
    pub(super) offline: bool,
    /// Allow a partial restore from a damaged backup, or from a removed or full cloud peer.
    #[arg(long)]
    pub(super) incomplete: bool,
    /// Read the recovery words from a file, or - for standard input [default: prompt].
    #[arg(long, value_name = "FILE")]
    words_file: Option<PathBuf>,
    /// Name for this device [default: the hostname].
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Device type [default: detected].
    #[arg(long, value_enum)]
    kind: Option<KindArg>,
    /// Remove this lost device (repeatable).
    #[arg(long, value_name = "DEVICE")]
    retire: Vec<String>,
    /// This device or cloud peer is permanently lost: remove it, do not wait for it, and take over
    /// your spaces that depended on it (repeatable).
    #[arg(long, value_name = "DEVICE")]
    lost: Vec<String>,
    /// Every device and cloud peer is permanently lost, except a peer that you restore from.
    #[arg(long, conflicts_with = "lost")]
    all_lost: bool,
    /// Sync each folder with a new subdirectory of DIR, and wait for its files.
    #[arg(long, value_name = "DIR")]
    folders_to: Option<PathBuf>,
    /// Inspect the source without restoring; a backup file is fully verified.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Set for a restore by date.
    #[arg(skip)]
    pub(super) isolate: bool,
}

impl RestoreOptions {
    /// Reads the recovery words, or prompts for them.
    pub(super) async fn words(&self, context: &Context) -> Result<Secret, ApiError> {
        let file = self.words_file.as_deref();
        prompt::secret(context, file, prompt::KIT_QUESTION, "--words-file FILE").await
    }
}

impl RecoveryCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Kit(KitArgs { answers_file: Some(_) }) => RecoveryConfirm::NAME,
            Self::Kit(_) => RecoveryKit::NAME,
            Self::Test(_) => RecoveryTest::NAME,
            Self::Restore(_) => RecoveryRestore::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: RecoveryCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        RecoveryCommand::Kit(args) => kit(args, context).await,
        RecoveryCommand::Test(args) => rehearse(args, context).await,
        RecoveryCommand::Restore(args) => restore(args, context).await,
    }
}

async fn kit(args: KitArgs, context: &Context) -> Result<Exit, ApiError> {
    if let Some(file) = args.answers_file {
        let typed = parse::kit_words(&prompt::read_text(&file).await?)
            .map_err(|message| ApiError::new(Problem::USAGE, message))?;
        let words = typed.into_iter().map(|(at, word)| kit_word(at, word)).collect();
        let request = ConfirmRequest { answers: words };
        context.answer::<RecoveryConfirm>(&request, render::recovery::confirmed).await?;
        return Ok(Exit::Ok);
    }
    let context = &context.staying().await?;
    let shown = context.answer::<RecoveryKit>(&Empty {}, render::recovery::kit).await?;
    if !context.may_ask() {
        let confirm = "rhizome recovery kit --answers-file FILE";
        context.next_steps(&[(confirm, "confirm that it was written down")]);
        return Ok(Exit::Ok);
    }
    // Words that are copied from the screen prove nothing, and the kit would be gone.
    context.must_say(
        "\nOnce you have typed three of these words, the kit is erased from this device.",
    );
    prompt::line(
        context,
        "Press Enter when you have written down all the words.",
        "--answers-file FILE",
    )
    .await?;
    context.clear_screen();
    let request = ConfirmRequest { answers: ask_words(&shown, context).await? };
    let (answer, _) = context.client().await?.call::<RecoveryConfirm>(&request).await?;
    context.say(render::recovery::confirmed(&answer, &context.errors).trim_end());
    context.next_steps(&[("rhizome recovery test", "test recovery")]);
    Ok(Exit::Ok)
}

/// Says what to do next, and then to write the kit down, if that is still to do on this device.
pub(super) async fn next_steps_and_kit(context: &Context, step: (&str, &str), why: &str) {
    let is_here = async || {
        let list = context.running_client().await.ok()??.call::<IdentityList>(&Empty {}).await;
        list.ok()?.0.identities.into_iter().find(|one| one.current && one.kit_here)
    };
    let kit = is_here().await.map(|_| ("rhizome recovery kit", why));
    context.next_steps(&[step].into_iter().chain(kit).collect::<Vec<_>>());
}

const fn kit_word(position: u64, word: String) -> KitWord {
    KitWord { position, word: Secret(word) }
}

async fn ask_words(kit: &KitAnswer, context: &Context) -> Result<Vec<KitWord>, ApiError> {
    let mut answers = Vec::new();
    for position in &kit.check_positions {
        let question = format!("Type word {position}, from what you wrote down:");
        let word = prompt::line(context, &question, "--answers-file FILE").await?;
        answers.push(kit_word(*position, word));
    }
    Ok(answers)
}

/// Rehearses with the seed that is still here, or with the words once it was wiped.
async fn rehearse(args: TestArgs, context: &Context) -> Result<Exit, ApiError> {
    let client = context.staying().await?.client().await?;
    let typed = |file: Option<PathBuf>| async move {
        prompt::secret(context, file.as_deref(), prompt::KIT_QUESTION, "--words-file FILE").await
    };
    let words = match args.words_file {
        Some(file) => Some(typed(Some(file)).await?),
        None => None,
    };
    let given = words.is_some();
    let request = |words| TestRequest { words, pin: args.pin.clone() };
    let answer = match run_test(&client, request(words), context).await {
        Err(error) if error.id == Problem::KIT_WIPED.id && !given && context.may_ask() => {
            let words = Some(typed(None).await?);
            run_test(&client, request(words), context).await?
        }
        other => other?,
    };
    if !context.json {
        context.print(&render::recovery::tested(&answer, &context.data));
    }
    let attachments = answer.attachments.unwrap_or_default();
    if let Some(name) = &answer.pin {
        let is_damaged = |it: &HoldingReport| it.state == HoldingState::Damaged;
        if !answer.complete || attachments.damaged > 0 || answer.holdings.iter().any(is_damaged) {
            context.next_steps(&[(&format!("rhizome pin verify {name}"), "repair the pin")]);
            return Ok(Exit::Damaged);
        }
        if answer.lacking + attachments.lacking > 0 {
            let why = "back up the latest changes";
            context.next_steps(&[(&format!("rhizome pin sync {name}"), why)]);
            return Ok(Exit::Partial);
        }
    }
    if attachments.damaged > 0 {
        let why = "retry in a minute, after your devices have repaired the host's copy";
        let lasting = "if it fails again: name the synced files that are affected, and the remedy";
        context
            .next_steps(&[("rhizome recovery test", why), ("rhizome backup create FILE", lasting)]);
        return Ok(Exit::Damaged);
    }
    if answer.complete && answer.lacking + attachments.lacking > 0 {
        context.next_steps(&[match Path::new(&answer.from).is_absolute() {
            true => ("rhizome backup create", "back up the latest changes"),
            false => ("rhizome status", "check sync progress"),
        }]);
        return Ok(Exit::Partial);
    }
    if answer.complete && answer.others.iter().any(|other| other.untested.is_some()) {
        context.next_steps(&[("rhizome status", "check which copies are up to date")]);
        return Ok(Exit::Partial);
    }
    if answer.complete && answer.holdings.iter().any(HoldingReport::is_failure) {
        context.warn("a restore would not bring back all of your spaces and folders");
        return Ok(Exit::Partial);
    }
    Ok(if answer.complete { Exit::Ok } else { Exit::Damaged })
}

async fn run_test(
    client: &Client,
    request: TestRequest,
    context: &Context,
) -> Result<TestAnswer, ApiError> {
    let events = client.stream::<RecoveryTest>(&request).await?;
    Progress::follow(context, "documents", events, |progress, event| match event {
        TestEvent::Progress(now) => {
            progress.set(now.documents, now.documents_total, now.bytes);
        }
    })
    .await
}

/// Looks first and asks, where there is somebody to ask; then brings everything back.
pub(super) async fn restore(args: RestoreArgs, context: &Context) -> Result<Exit, ApiError> {
    Ok(exit(&restore_with(args.options.words(context).await?, args, context).await?))
}

/// The exit code of a restore.
pub(super) fn exit(answer: &RestoreAnswer) -> Exit {
    let missing = answer.attachments_missing + answer.documents_missing + answer.records_missing;
    let is_partial = missing > 0 || answer.holdings.iter().any(HoldingReport::is_failure);
    let lacks_files =
        answer.guided.iter().flat_map(|it| &it.folders).any(|it| it.problem.is_some());
    if is_partial || lacks_files { Exit::Partial } else { Exit::Ok }
}

/// Like [`restore`], with words that the caller has already read.
pub(super) async fn restore_with(
    words: Secret,
    args: RestoreArgs,
    context: &Context,
) -> Result<RestoreAnswer, ApiError> {
    let RestoreArgs { peer, file: backup, options: args } = args;
    let mut request = RestoreRequest {
        words,
        peer,
        file: backup.as_deref().map(absolute).transpose()?,
        offline: args.offline,
        incomplete: args.incomplete,
        name: args.name,
        kind: args.kind.map(Into::into),
        retire: args.retire,
        dry_run: args.dry_run,
        check: args.dry_run,
        isolate: args.isolate,
        lost: args.lost,
        all_lost: args.all_lost,
        folders_to: args.folders_to.as_deref().map(absolute).transpose()?,
    };
    let (client, mut shown) = (context.client().await?, Vec::new());
    if !request.dry_run && context.may_ask() && !context.yes {
        let look = RestoreRequest { dry_run: true, ..request.clone() };
        follow_restore(&client, &look, &mut shown, context).await?;
        guide::ask(&mut request, &shown, context).await?;
    }
    let answer = follow_restore(&client, &request, &mut shown, context).await?;
    if !context.json {
        context.print(&render::recovery::restored(&answer, request.dry_run, &context.data));
    }
    if let Some(guided) = &answer.guided {
        guide::tell_what_next(&answer, guided, &request, context);
    } else if !request.dry_run {
        tell_what_next(&answer, &request, context);
    }
    Ok(answer)
}

/// What to do once everything is back.
fn tell_what_next(answer: &RestoreAnswer, request: &RestoreRequest, context: &Context) {
    let gone = answer.waiting_for.join(" or ");
    let reform = format!("if {gone} is permanently lost; no changes are confirmed until then");
    let newer = format!("check when {gone} is online; it has any changes made after the backup");
    let runs =
        format!("if {gone} is a cloud peer that is still running; it may have newer changes");
    let not_asked = answer.hosts_not_asked.first();
    let not_asked = not_asked.map(|host| format!("rhizome recovery restore --peer {}", word(host)));
    let mut steps = match (&not_asked, &request.file) {
        (Some(ask), _) => vec![(
            ask.as_str(),
            "fetch changes made after the backup, if this peer is still running",
        )],
        _ if gone.is_empty() => vec![("rhizome status", "check sync status")],
        (None, Some(_)) => vec![("rhizome status", newer.as_str())],
        (None, None) => vec![("rhizome peer add ADDRESS", runs.as_str())],
    };
    let lost = format!("rhizome device lost {}", word(&gone));
    steps.push(match answer.waiting_for.len() {
        0 => ("rhizome device list", "check for lost devices"),
        1 => (&lost, &reform),
        _ => ("rhizome cluster reform", &reform),
    });
    if answer.identity.name == UNNAMED {
        steps.push((
            "rhizome identity rename NAME",
            "name the identity; its name was not in the copy",
        ));
    }
    if answer.attachments_missing > 0 {
        steps.push(("rhizome data files --to FOLDER", "list the missing attachments"));
        steps.push(("rhizome recovery restore --file FILE", "restore them from a backup"));
    }
    context.next_steps(&steps);
}

pub(super) async fn run_restore(
    client: &Client,
    request: &RestoreRequest,
    context: &Context,
) -> Result<RestoreAnswer, ApiError> {
    follow_restore(client, request, &mut Vec::new(), context).await
}

/// `shown` holds the devices that the user has seen, which are listed again only if they differ.
async fn follow_restore(
    client: &Client,
    request: &RestoreRequest,
    shown: &mut Vec<Device>,
    context: &Context,
) -> Result<RestoreAnswer, ApiError> {
    let events = client.stream::<RecoveryRestore>(request).await?;
    Progress::follow(context, "documents", events, |progress, event| match event {
        RestoreEvent::Found { name, devices, last_change_ms } => {
            let found = render::recovery::found(&name, &devices, last_change_ms, &context.errors);
            if std::mem::replace(shown, devices) != *shown {
                progress.aside(|| context.say(&found));
            }
        }
        RestoreEvent::Files { progress: now, .. } => {
            progress.turn_to("files");
            progress.set(now.done, (now.total > 0).then_some(now.total), now.bytes);
        }
        RestoreEvent::Progress(now) => {
            progress.set(now.documents, now.documents_total, now.bytes);
        }
        RestoreEvent::Attachments { here, total } => {
            progress.turn_to("attachments");
            progress.set(here, Some(total), 0);
        }
        RestoreEvent::Waiting { device, changes } => {
            let said = render::recovery::waiting(&device, changes);
            progress.aside(|| context.say(&said));
        }
    })
    .await
}
