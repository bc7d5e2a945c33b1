//! `rhizome device`: seeing, linking, naming and losing devices.

pub(super) mod replace;

use crate::commands::identity::KindArg;
use crate::commands::recovery::next_steps_and_kit;
use crate::context::Context;
use crate::progress::Progress;
use crate::{prompt, render};
use clap::{Args, Subcommand};
use replace::{ReplaceArgs, ReplaceFlags};
use rhizome_api::data::LsRequest;
use rhizome_api::device::{
    AwayRequest, CopiedRequest, JoinEvent, JoinRequest, KeepRequest, LinkAnswer,
    LinkConfirmRequest, LinkEvent, LinkRequest, LostRequest, PromoteRequest, RenameRequest,
};
use rhizome_api::identity::Identity;
use rhizome_api::{
    ApiError, DataLs, DeviceAway, DeviceCopied, DeviceJoin, DeviceKeep, DeviceLink,
    DeviceLinkCancel, DeviceLinkConfirm, DeviceList, DeviceLost, DevicePromote, DeviceRename,
    DeviceReplace, Empty, Exit, IdentityList, Method, Problem, Status,
};
use rhizome_pod::{Client, Next};
use std::path::PathBuf;
use std::time::Duration;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome device list
  rhizome device link                     on an existing device
  rhizome device join                     on the new device
  rhizome device link --replace phone     link a device in place of an old one
  rhizome device lost \"Ana's phone\" --dry-run
";

/// The verbs of `device`.
#[derive(Debug, Subcommand)]
pub(crate) enum DeviceCommand {
    /// List this identity's devices.
    List,
    /// Show a linking code and approve a new device.
    Link(LinkArgs),
    /// Join an identity using a code from `rhizome device link`.
    Join(JoinArgs),
    /// Rename a device.
    Rename(RenameArgs),
    /// Mark a device as away, so that other devices do not wait for it.
    Away(AwayArgs),
    /// Remove a lost device and rotate the keys.
    Lost(LostArgs),
    /// Keep a device whose removal did not take effect, and dismiss the warning.
    Keep(KeepArgs),
    /// Remove an old device, and pass its roles to one that is linked already.
    Replace(ReplaceArgs),
    /// Make this device an admin, with the recovery words.
    Promote(PromoteArgs),
    /// Confirm that no other computer uses a copy of this pod's folder.
    Restored,
}

/// Flags of `device promote`.
#[derive(Args, Debug)]
pub(crate) struct PromoteArgs {
    /// Read the recovery words from a file, or - for standard input [default: prompt].
    #[arg(long, value_name = "FILE")]
    words_file: Option<PathBuf>,
}

/// Flags of `device link`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome device link
  rhizome device link --replace \"old laptop\"           also remove the old one
  rhizome device link --session ID --digits 273118     approve from another terminal
")]
pub(crate) struct LinkArgs {
    /// Approve a pending link with the six digits shown on the new device.
    #[arg(long, requires = "session", conflicts_with = "replace", value_name = "DIGITS")]
    digits: Option<String>,
    /// Id of the pending link.
    #[arg(long, requires = "digits", value_name = "ID")]
    session: Option<String>,
    /// Invalidate the active linking code.
    #[arg(long, conflicts_with_all = ["digits", "session", "replace"])]
    cancel: bool,
    #[command(flatten)]
    replace: ReplaceFlags,
}

/// Flags of `device join`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome device join
  rhizome device join --at 192.0.2.7:7733
  printf 46-oak-lion-fringe-eight-vague | rhizome device join --code-file - --name phone
")]
pub(crate) struct JoinArgs {
    /// Read the linking code from a file, or - for standard input [default: prompt].
    #[arg(long, value_name = "FILE")]
    code_file: Option<PathBuf>,
    /// Name for this device [default: its current name, or the hostname].
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Device type [default: its current type, or detected].
    #[arg(long, value_enum)]
    kind: Option<KindArg>,
    /// Address or wss:// URL to try in addition to local network discovery (repeatable).
    #[arg(long, value_name = "HOST:PORT")]
    at: Vec<String>,
    /// Keep this device's documents in a separate identity; --yes merges them without asking.
    #[arg(long)]
    apart: bool,
    /// Get a new key, because this pod's folder was copied from another computer.
    #[arg(long, conflicts_with = "apart")]
    new_computer: bool,
    #[command(flatten)]
    replace: ReplaceFlags,
}

/// Flags of `device rename`.
#[derive(Args, Debug)]
pub(crate) struct RenameArgs {
    /// Device name, id or id prefix.
    device: String,
    /// New name.
    name: String,
}

/// Flags of `device keep`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome device keep phone    after a stolen device tried to remove it
")]
pub(crate) struct KeepArgs {
    /// Device name, id or id prefix.
    device: String,
}

/// Flags of `device away`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome device away \"old phone\"          stop waiting for it
  rhizome device away \"old phone\" --back   also happens when it reconnects
")]
pub(crate) struct AwayArgs {
    /// Device name, id or id prefix.
    device: String,
    /// Mark the device as no longer away.
    #[arg(long)]
    back: bool,
}

/// Flags of `device lost`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome device lost \"Ana's phone\" --dry-run
  rhizome device lost laptop --confirm laptop --words-file kit.txt
")]
pub(crate) struct LostArgs {
    /// Device name, id or id prefix.
    pub(super) device: String,
    /// Confirm with the device name instead of being prompted.
    #[arg(long, value_name = "NAME")]
    pub(super) confirm: Option<String>,
    /// Read the recovery words from a file, or - for standard input [default: prompt if needed].
    #[arg(long, value_name = "FILE")]
    pub(super) words_file: Option<PathBuf>,
    /// Show what would happen without changing anything.
    #[arg(long)]
    pub(super) dry_run: bool,
}

impl DeviceCommand {
    /// The method it asks for.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::List => DeviceList::NAME,
            Self::Link(LinkArgs { cancel: true, .. }) => DeviceLinkCancel::NAME,
            Self::Link(LinkArgs { digits: Some(_), .. }) => DeviceLinkConfirm::NAME,
            Self::Link(_) => DeviceLink::NAME,
            Self::Join(_) => DeviceJoin::NAME,
            Self::Rename(_) => DeviceRename::NAME,
            Self::Keep(_) => DeviceKeep::NAME,
            Self::Away(_) => DeviceAway::NAME,
            Self::Lost(_) => DeviceLost::NAME,
            Self::Replace(_) => DeviceReplace::NAME,
            Self::Promote(_) => DevicePromote::NAME,
            Self::Restored => DeviceCopied::NAME,
        }
    }
}

/// Does what was asked for.
pub(super) async fn perform(command: DeviceCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        DeviceCommand::List => {
            context.answer::<DeviceList>(&Empty {}, render::device::list).await?;
        }
        DeviceCommand::Link(args) => return link_or_answer(args, context).await,
        DeviceCommand::Join(mut args) => {
            let replace = std::mem::take(&mut args.replace);
            join(args, context).await?;
            return replace.after_join(context).await;
        }
        DeviceCommand::Replace(args) => return replace::perform(args, context).await,
        DeviceCommand::Promote(args) => {
            let (file, flag) = (args.words_file.as_deref(), "--words-file FILE");
            let words = prompt::secret(context, file, prompt::KIT_QUESTION, flag).await?;
            let done = |_: &_, look: &_| render::done("This device is an admin.", look);
            context.answer::<DevicePromote>(&PromoteRequest { words }, done).await?;
        }
        DeviceCommand::Restored => {
            let done = |_: &_, look: &_| render::done("This device keeps its key.", look);
            context.answer::<DeviceCopied>(&CopiedRequest::default(), done).await?;
        }
        DeviceCommand::Rename(args) => {
            let request = RenameRequest { device: args.device, name: args.name };
            context.answer::<DeviceRename>(&request, render::device::renamed).await?;
        }
        DeviceCommand::Away(args) => {
            let request = AwayRequest { device: args.device, back: args.back };
            context.answer::<DeviceAway>(&request, render::device::away).await?;
        }
        DeviceCommand::Keep(args) => {
            let request = KeepRequest { device: args.device };
            context.answer::<DeviceKeep>(&request, render::device::kept).await?;
        }
        DeviceCommand::Lost(args) => lost(args, context).await?,
    }
    Ok(Exit::Ok)
}

async fn link_or_answer(args: LinkArgs, context: &Context) -> Result<Exit, ApiError> {
    if args.cancel {
        context.answer::<DeviceLinkCancel>(&Empty {}, |_, _| String::new()).await?;
        context.say("Linking cancelled; no code is active.");
        return Ok(Exit::Ok);
    }
    if let (Some(session), Some(digits)) = (args.session, args.digits) {
        let request = LinkConfirmRequest { session, digits: only_digits(&digits) };
        context.answer::<DeviceLinkConfirm>(&request, |_, _| String::new()).await?;
        return Ok(Exit::Ok);
    }
    let consent = args.replace.ask(context, false).await?;
    let LinkAnswer { device, may_replace } = link(context).await?;
    let exit = match consent {
        Some(consent) => consent.perform(context, Some(device.id)).await?,
        None => replace::offer(context, &device, &may_replace).await?,
    };
    let list = ("rhizome device list", "check sync progress");
    next_steps_and_kit(context, list, "write down your recovery kit").await;
    Ok(exit)
}

/// How long a device that was let in is waited for without a word.
const ANSWERS_WITHIN: Duration = Duration::from_secs(10);

/// Said after that: it may come back, or it may be a page that somebody closed.
const AWAY: &str = "The new device is approved but not responding. Linking resumes when it \
                    reconnects. If it was reset, press Ctrl-C, run `rhizome device link \
                    --cancel`, and link it again.";

/// Shows the code, takes the digits from the person, and waits for the newcomer.
async fn link(context: &Context) -> Result<LinkAnswer, ApiError> {
    let client = context.client().await?;
    let mut events = client.stream::<DeviceLink>(&LinkRequest {}).await?;
    let (mut asking, mut is_admitted) = (None, false);
    loop {
        // The stream goes on while the person types: the code may expire meanwhile.
        let next = match asking.take() {
            None if is_admitted => tokio::select! {
                next = context.next(&mut events) => next?,
                () = tokio::time::sleep(ANSWERS_WITHIN) => {
                    is_admitted = false;
                    context.say(AWAY);
                    continue;
                }
            },
            None => context.next(&mut events).await?,
            Some(session) => tokio::select! {
                next = context.next(&mut events) => next?,
                answered = confirm(context, &client, session) => {
                    answered?;
                    is_admitted = true;
                    continue;
                }
            },
        };
        match next {
            Next::Event(event @ LinkEvent::Code { .. }) => {
                context.must_say(&render::device::code(&event, &context.errors));
            }
            Next::Event(LinkEvent::Asking { session, name, kind, address }) => {
                let asks = render::device::asking(&name, kind, &address, &context.errors);
                context.must_say(&asks);
                if context.may_ask() {
                    asking = Some(session);
                } else {
                    let answer = format!("rhizome device link --session {session} --digits DIGITS");
                    context.must_say(&format!("Approve it with its digits: {answer}"));
                }
            }
            Next::Event(LinkEvent::Linked { .. }) => {}
            Next::Done(answer) => {
                if !context.json {
                    context.print(&render::device::linked(&answer.device, &context.data));
                }
                return Ok(answer);
            }
        }
    }
}

async fn confirm(context: &Context, client: &Client, session: String) -> Result<(), ApiError> {
    let question = "Type the 6 digits shown on the new device:";
    let typed = prompt::line(context, question, "--session ID --digits DIGITS").await?;
    let request = LinkConfirmRequest { session, digits: only_digits(&typed) };
    client.call::<DeviceLinkConfirm>(&request).await?;
    Ok(())
}

/// Digits as people type them, with spaces or a dash between.
fn only_digits(typed: &str) -> String {
    typed.chars().filter(|character| !character.is_whitespace() && *character != '-').collect()
}

async fn in_use(client: &Client) -> Result<Option<Identity>, ApiError> {
    let (list, _) = client.call::<IdentityList>(&Empty {}).await?;
    Ok(list.identities.into_iter().find(|one| one.current))
}

/// Asks whether the documents that are here may come along: from then on every device of the other
/// identity reads them. So where nobody can be asked, a flag has to say it. `false`: there was
/// nothing to ask.
async fn may_bring(client: &Client, name: &str, context: &Context) -> Result<bool, ApiError> {
    let (list, _) = client.call::<DeviceList>(&Empty {}).await?;
    if list.devices.iter().any(|device| device.trusted && !device.this) {
        // Others go on with what is here, so it stays where it is; the answer says so.
        return Ok(false);
    }
    let (here, _) = client.call::<DataLs>(&LsRequest::default()).await?;
    let documents = here.collections.iter().map(|one| one.documents).sum();
    if documents == 0 && here.apps.is_empty() {
        return Ok(false);
    }
    let storage = client.call::<Status>(&Empty {}).await.map(|(status, _)| status.storage);
    if storage.is_ok_and(|it| it.damaged || it.restoring || it.attachments_missing > 0) {
        context.warn("missing or damaged data on this device will not be merged: rhizome status");
    }
    let question = render::device::bring(name, documents);
    let hint = match context.may_ask() {
        true => "rhizome device join --apart",
        false => "rhizome device join --apart, or --yes to merge the documents",
    };
    prompt::confirm(context, &question).await.map_err(|error| error.hint(hint))?;
    Ok(true)
}

/// The other device may be letting this one in already, so the pod does not give up by itself.
const GOES_ON: &str = "This device will still join if its digits are typed on the other device. \
                       To cancel, run this on the other device: rhizome device link --cancel";

/// Says what the pod goes on with, when Ctrl-C ends the command.
struct Unattended<'a> {
    context: &'a Context,
    says: Option<&'static str>,
}

impl Drop for Unattended<'_> {
    fn drop(&mut self) {
        if let Some(says) = self.says {
            self.context.say(says);
        }
    }
}

async fn join(args: JoinArgs, context: &Context) -> Result<(), ApiError> {
    let client = context.client().await?;
    let earlier = in_use(&client).await?;
    let unasked = match earlier.as_ref().filter(|_| !args.apart && !context.yes) {
        Some(_) if args.new_computer => true,
        Some(earlier) => !may_bring(&client, &earlier.name, context).await?,
        None => false,
    };
    let question = "Type the code that the other device shows:";
    let code =
        prompt::secret(context, args.code_file.as_deref(), question, "--code-file FILE").await?;
    let JoinArgs { name, kind, at, apart, new_computer, .. } = args;
    // What comes along is read by others, and nothing takes that back.
    if !apart && in_use(&client).await?.map(|now| now.id) != earlier.map(|earlier| earlier.id) {
        let message = "cannot join: the current identity changed while this command was waiting";
        return Err(ApiError::new(Problem::ABORTED, message).hint("rhizome identity list"));
    }
    if new_computer {
        client.call::<DeviceCopied>(&CopiedRequest { new_computer }).await?;
    }
    let request = JoinRequest { code, name, kind: kind.map(Into::into), at, apart, unasked };
    let mut events = client.stream::<DeviceJoin>(&request).await?;
    let mut unattended = Unattended { context, says: Some(GOES_ON) };
    let progress = Progress::new(context, "changes");
    loop {
        match context.next(&mut events).await.inspect_err(|_| unattended.says = None)? {
            Next::Event(JoinEvent::Digits { digits }) => {
                let shown = render::device::digits(&digits, &context.errors);
                progress.aside(|| context.must_say(&shown));
            }
            Next::Event(JoinEvent::Joined { identity }) => {
                unattended.says =
                    Some("This device is linked; syncing continues in the background.");
                let shown = render::device::joined(&identity, &context.errors);
                progress.aside(|| context.say(&shown));
            }
            Next::Event(JoinEvent::Progress { changes, total }) => {
                progress.set(changes, Some(total), 0);
            }
            Next::Done(answer) => {
                unattended.says = None;
                progress.finish();
                if !context.json {
                    context.print(&render::device::join_done(&answer, &context.data));
                }
                context.next_steps(&[("rhizome status", "check sync status")]);
                return Ok(());
            }
        }
    }
}

/// Says what will happen, has the name typed, and the words where they are needed; then does it.
pub(super) async fn lost(args: LostArgs, context: &Context) -> Result<(), ApiError> {
    let device = args.device;
    let plan = LostRequest { device: device.clone(), dry_run: true, ..LostRequest::default() };
    if args.dry_run {
        context.answer::<DeviceLost>(&plan, render::device::lost).await?;
        return Ok(());
    }
    let context = &context.staying().await?;
    let (planned, _) = context.client().await?.call::<DeviceLost>(&plan).await?;
    let confirm = match args.confirm {
        Some(name) => name,
        None => {
            context.say(&render::device::lost(&planned, &context.errors));
            prompt::line(context, "Type the device name to confirm:", "--confirm=NAME").await?
        }
    };
    // Without a terminal the pod says what is missing.
    let asks = planned.needs_kit.is_some() && context.may_ask();
    let words = match args.words_file.as_deref() {
        None if !asks => None,
        file => {
            Some(prompt::secret(context, file, prompt::KIT_QUESTION, "--words-file FILE").await?)
        }
    };
    let request = LostRequest { device, confirm: Some(confirm), words, dry_run: false };
    context.answer::<DeviceLost>(&request, render::device::lost).await?;
    let in_its_place = match planned.device.trusted {
        true => ("rhizome device link", "link a replacement device"),
        false => ("rhizome peer add ADDRESS", "add a replacement cloud peer"),
    };
    context.next_steps(&[("rhizome status", "check which devices have synced"), in_its_place]);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_may_be_typed_in_groups() {
        assert_eq!(only_digits(" 273 118 "), "273118");
        assert_eq!(only_digits("273-118"), "273118");
        assert_eq!(only_digits("27311x"), "27311x");
    }
}
