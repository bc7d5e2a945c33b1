//! `rhizome space`: documents shared with other people.

mod binding;
mod contact;
mod rules;
mod share;

use crate::context::Context;
use crate::format::{clean_line, read_span};
use crate::{prompt, render};
use clap::{Args, Subcommand, ValueEnum};
use rhizome_api::space::{
    CreateRequest, InviteRequest, JoinRequest, LeaveRequest, RemoveRequest, RenameRequest,
    RescueRequest, RestoreRequest, Role, RoleRequest, SpaceInfo, SpaceReformRequest, SpaceRequest,
    UninviteRequest, is_routed,
};
use rhizome_api::{self as api, ApiError, Empty, Exit, Method, Problem, Secret, word};
use rhizome_export::unsaved;
use rhizome_home::client::absolute;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome space create Trip
  rhizome space invite Trip --role writer
  rhizome space join 'LINK' --as Ben
  rhizome data set notes/plan title=Rome --space Trip
";

const UNCONFIRMED: &str = "the invite works only after this device has synced with the space";

const TAKEOVER_QUESTION: &str =
    "Changes that only the lost cloud peer or device has will be lost. Continue?";

/// The verbs of `space`.
#[derive(Debug, Subcommand)]
pub(crate) enum SpaceCommand {
    /// Create a space, hosted by your cloud peer if you have one.
    Create {
        /// Name of the space.
        name: String,
        /// Your name in the space [default: the identity's name].
        #[arg(long = "as", value_name = "NAME")]
        member_name: Option<String>,
        /// Do not use your cloud peer; members must reach this device directly.
        #[arg(long)]
        local: bool,
    },
    /// List your spaces.
    List,
    /// Show the members and invites of a space.
    Show(Target),
    /// Create an invite link.
    Invite(InviteArgs),
    #[command(flatten)]
    Share(share::ShareCommand),
    /// Share a private document or collection with a space.
    Bind {
        #[command(flatten)]
        binding: binding::BindingArgs,
        /// Only see the space's documents there, and share none of those that you have now.
        #[arg(long)]
        keep_private: bool,
    },
    /// Make a bound path private again, merging the space's changes.
    Unbind {
        #[command(flatten)]
        binding: binding::BindingArgs,
        /// Return to the private copy as it is.
        #[arg(long)]
        no_merge: bool,
    },
    /// List the bound paths.
    Bindings,
    /// Revoke an invite link.
    Uninvite {
        #[command(flatten)]
        target: Target,
        /// Invite id or link.
        invite: String,
    },
    /// Join a space with an invite link.
    Join {
        /// The link, or - to read it from standard input.
        link: String,
        /// Your name in the space [default: the identity's name].
        #[arg(long = "as", value_name = "NAME")]
        member_name: Option<String>,
        /// Your name for the space [default: the inviter's].
        #[arg(long)]
        name: Option<String>,
    },
    #[command(flatten)]
    Contact(contact::ContactCommand),
    /// Change a member's role.
    Role {
        #[command(flatten)]
        target: Target,
        /// Member name or id.
        member: String,
        /// The new role.
        role: RoleArg,
    },
    /// Show or set who may create, update and delete an app's documents.
    Rules(rules::RulesArgs),
    /// Remove a member, revoke all invites and rotate the keys.
    Remove {
        #[command(flatten)]
        target: Target,
        /// Member name or id.
        member: String,
    },
    /// Leave a space and delete your copy.
    Leave {
        #[command(flatten)]
        target: Target,
        /// Do not tell the other members, and discard what this device has not uploaded.
        #[arg(long)]
        force: bool,
        /// Read the recovery words from a file, or - for standard input [default: prompt].
        #[arg(long, value_name = "FILE")]
        words_file: Option<PathBuf>,
    },
    /// Rename a space on your devices.
    Rename {
        #[command(flatten)]
        target: Target,
        /// The new name.
        name: String,
    },
    /// Host a space on your cloud peer.
    Host(Target),
    /// Continue a space from this device after its cloud peer or founding device was lost or
    /// rolled back.
    Reform {
        #[command(flatten)]
        target: Target,
        /// Proceed even if the space seems to work, or a connected device has newer data.
        #[arg(long)]
        anyway: bool,
    },
    /// Restore a space from a backup, after restoring your identity.
    Restore {
        /// A file in the backup's `.spaces` folder.
        file: PathBuf,
    },
    /// Take your membership back from a stolen device, using the recovery kit.
    Rescue {
        #[command(flatten)]
        target: Target,
        /// Read the recovery words from a file, or - for standard input [default: prompt].
        #[arg(long, value_name = "FILE")]
        words_file: Option<PathBuf>,
    },
}

/// The space that a verb acts on.
#[derive(Args, Debug)]
pub(crate) struct Target {
    /// Space name or id.
    #[arg(id = "target", value_name = "SPACE")]
    pub(crate) space: String,
}

/// Flags of `space invite`.
#[derive(Args, Debug)]
pub(crate) struct InviteArgs {
    #[command(flatten)]
    target: Target,
    /// Role of the new members: writer or reader.
    #[arg(long, default_value = "writer", hide_possible_values = true)]
    role: RoleArg,
    /// How many people can join with the link.
    #[arg(long, default_value_t = 1, value_name = "COUNT")]
    uses: u32,
    /// Time until the link expires.
    #[arg(long, default_value = "7d", value_name = "DURATION", value_parser = read_span)]
    expires: Duration,
    /// Make the link open this web app, which joins the space in the browser.
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// Deliver the invite to the inbox of this handle, such as ben@example.org.
    #[arg(long, value_name = "HANDLE", conflicts_with = "url")]
    to: Option<String>,
    /// Accept that the handle's key has changed.
    #[arg(long, requires = "to")]
    trust_new_key: bool,
}

/// A role on the command line.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum RoleArg {
    Reader,
    Writer,
    Owner,
}

impl From<RoleArg> for Role {
    fn from(role: RoleArg) -> Self {
        match role {
            RoleArg::Reader => Self::Reader,
            RoleArg::Writer => Self::Writer,
            RoleArg::Owner => Self::Owner,
        }
    }
}

impl SpaceCommand {
    /// The API method that the verb calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Create { .. } => api::SpaceCreate::NAME,
            Self::List => api::SpaceList::NAME,
            Self::Show(_) => api::SpaceShow::NAME,
            Self::Contact(command) => command.method(),
            Self::Invite(InviteArgs { to: Some(_), .. }) => api::SpaceSend::NAME,
            Self::Invite(_) => api::SpaceInvite::NAME,
            Self::Share(_) => share::ShareCommand::METHOD,
            Self::Bind { .. } => api::SpaceBind::NAME,
            Self::Unbind { .. } => api::SpaceUnbind::NAME,
            Self::Bindings => api::SpaceBindings::NAME,
            Self::Uninvite { .. } => api::SpaceUninvite::NAME,
            Self::Join { .. } => api::SpaceJoin::NAME,
            Self::Role { .. } => api::SpaceRole::NAME,
            Self::Rules(args) => args.method(),
            Self::Remove { .. } => api::SpaceRemove::NAME,
            Self::Leave { .. } => api::SpaceLeave::NAME,
            Self::Rename { .. } => api::SpaceRename::NAME,
            Self::Host(_) => api::SpaceHost::NAME,
            Self::Reform { .. } => api::SpaceReform::NAME,
            Self::Restore { .. } => api::SpaceRestore::NAME,
            Self::Rescue { .. } => api::SpaceRescue::NAME,
        }
    }
}

/// Refuses `--space` for a command that would ignore it and act on the user's own identity.
pub(super) fn check_flag(method: &str, context: &Context) -> Result<(), ApiError> {
    if context.space.is_none()
        || is_routed(method)
        || matches!(method, "export" | "app.grant" | "folder.copy")
    {
        return Ok(());
    }
    let error = ApiError::new(Problem::USAGE, "this command does not take --space");
    Err(match context.space.as_deref().filter(|_| method == api::ClusterReform::NAME) {
        Some(space) => error.hint(format!("rhizome space reform {}", word(space))),
        None => error.hint("rhizome space --help"),
    })
}

/// Runs a verb.
pub(super) async fn perform(command: SpaceCommand, context: &Context) -> Result<Exit, ApiError> {
    use SpaceCommand as C;
    match command {
        C::Create { name, member_name, local } => {
            create(context, CreateRequest { name, member_name, local }).await?;
        }
        C::List => {
            let answer = context.answer::<api::SpaceList>(&Empty {}, render::space::list).await?;
            answer.spaces.iter().for_each(|space| warn(context, space));
        }
        C::Show(Target { space }) => {
            let request = SpaceRequest { space };
            warn(context, &context.answer::<api::SpaceShow>(&request, render::space::show).await?);
        }
        C::Contact(command) => return contact::perform(command, context).await,
        C::Invite(args) => return invite(context, args).await,
        C::Share(command) => return command.perform(context).await,
        C::Bind { binding, keep_private } => binding::bind(context, binding, keep_private).await?,
        C::Unbind { binding, no_merge } => binding::unbind(context, binding, no_merge).await?,
        C::Bindings => binding::list(context).await?,
        C::Uninvite { target: Target { space }, invite } => {
            let request = UninviteRequest { space, invite };
            return confirm::<api::SpaceUninvite>(context, &request, "Revoked the invite to").await;
        }
        C::Join { link, member_name, name } => {
            return join(context, JoinRequest { link: Secret(link), member_name, name }).await;
        }
        C::Role { target: Target { space }, member, role } => {
            let done = format!("{member} is now {} in", render::space::role(role.into()));
            let request = RoleRequest { space, member, role: role.into() };
            return confirm::<api::SpaceRole>(context, &request, &done).await;
        }
        C::Rules(args) => rules::perform(context, args).await?,
        C::Remove { target: Target { space }, member } => {
            return remove(context, RemoveRequest { space, member }).await;
        }
        C::Leave { target: Target { space }, force, words_file } => {
            leave(context, LeaveRequest { space, force, words: None }, words_file).await?;
        }
        C::Rename { target: Target { space }, name } => {
            let request = RenameRequest { space, name };
            change::<api::SpaceRename>(context, &request, "Renamed the space to").await?;
        }
        C::Host(Target { space }) => {
            let request = SpaceRequest { space };
            change::<api::SpaceHost>(context, &request, "Your cloud peer now hosts").await?;
        }
        C::Reform { target: Target { space }, anyway } => {
            prompt::confirm(context, TAKEOVER_QUESTION).await?;
            let request = SpaceReformRequest { space, anyway };
            change::<api::SpaceReform>(context, &request, "Changes are confirmed again in").await?;
        }
        C::Restore { file } => {
            prompt::confirm(context, TAKEOVER_QUESTION).await?;
            let request = RestoreRequest { file: absolute(&file)? };
            change::<api::SpaceRestore>(context, &request, "Restored").await?;
        }
        C::Rescue { target: Target { space }, words_file } => {
            let request = RescueRequest { space, words: words(context, words_file).await? };
            return confirm::<api::SpaceRescue>(context, &request, "Replaced your key in").await;
        }
    }
    Ok(Exit::Ok)
}

async fn create(context: &Context, request: CreateRequest) -> Result<(), ApiError> {
    let space = change::<api::SpaceCreate>(context, &request, "Created").await?;
    if !space.hosted {
        context.say("It has no cloud peer, so members sync only while they can reach this device.");
    }
    let invite = format!("rhizome space invite {}", word(&space.name));
    context.next_steps(&[(&invite, "create an invite link")]);
    Ok(())
}

async fn invite(context: &Context, args: InviteArgs) -> Result<Exit, ApiError> {
    let request = InviteRequest {
        space: args.target.space,
        role: Some(args.role.into()),
        uses: Some(args.uses),
        expires_in_s: Some(args.expires.as_secs()),
        base_url: args.url,
    };
    if let Some(to) = args.to {
        return contact::send(context, request, to, args.trust_new_key).await;
    }
    let answer = context.answer::<api::SpaceInvite>(&request, render::space::link).await?;
    context.say(&render::space::terms(&answer.invite));
    let exit = invite_exit(context, answer.confirmed);
    context.next_steps(&[("rhizome space join 'LINK'", "on the other person's computer")]);
    Ok(exit)
}

fn invite_exit(context: &Context, confirmed: bool) -> Exit {
    if confirmed {
        return Exit::Ok;
    }
    context.warn(UNCONFIRMED);
    Exit::Unconfirmed
}

async fn remove(context: &Context, request: RemoveRequest) -> Result<Exit, ApiError> {
    let done = format!("Removed {} from", request.member);
    let exit = confirm::<api::SpaceRemove>(context, &request, &done).await?;
    context.say(match exit {
        Exit::Ok => "They keep what they have read. All invite links are revoked.",
        _ => "Until then, they keep their access and the invite links work.",
    });
    Ok(exit)
}

async fn join(context: &Context, mut request: JoinRequest) -> Result<Exit, ApiError> {
    if request.link.expose() == "-" {
        request.link =
            prompt::secret(context, Some(Path::new("-")), "Paste the link:", "LINK").await?;
    }
    let space = change::<api::SpaceJoin>(context, &request, "Joined").await?;
    let list = format!("rhizome data ls --space {}", word(&space.name));
    context.next_steps(&[(&list, "list its documents")]);
    Ok(exit(&space))
}

/// Warns of the unsaved files of a member who cannot send them. For others, the pod refuses.
async fn warn_of_unsaved(context: &Context, space: &SpaceInfo) -> Result<(), ApiError> {
    let client = context.client().await?.in_space(&space.id);
    let synced = unsaved::save(&client, context).await;
    for line in unsaved::describe(&synced, &client).await {
        context.warn(&clean_line(&line));
    }
    Ok(())
}

async fn leave(
    context: &Context,
    mut request: LeaveRequest,
    words_file: Option<PathBuf>,
) -> Result<(), ApiError> {
    let context = &context.staying().await?;
    let shown = SpaceRequest { space: request.space.clone() };
    let (space, _) = context.client().await?.call::<api::SpaceShow>(&shown).await?;
    let name = clean_line(&space.name);
    let question = match &space.members[..] {
        [only] if only.me => format!("You are the only member. Delete {name} and its documents?"),
        _ if request.force => format!("Leave {name} and lose what only this device has?"),
        _ => format!("Leave {name} and delete your copy, once everything is uploaded?"),
    };
    // Without --force, the pod uploads unsent data or refuses, so a warning would suggest a loss.
    if request.force {
        warn(context, &space);
    }
    share::warn_of_copies(context, &space).await?;
    prompt::confirm(context, &question).await?;
    if !request.force && !space.can_send() {
        warn_of_unsaved(context, &space).await?;
    }
    let left = |_: &Empty, look: &_| render::done(&format!("Left {name}."), look);
    match context.answer::<api::SpaceLeave>(&request, left).await {
        Err(error) if error.id == Problem::NEEDS_KIT.id => {
            request.words = Some(words(context, words_file).await?);
            context.answer::<api::SpaceLeave>(&request, left).await.map(drop)
        }
        outcome => outcome.map(drop),
    }
}

async fn words(context: &Context, file: Option<PathBuf>) -> Result<Secret, ApiError> {
    prompt::secret(context, file.as_deref(), prompt::KIT_QUESTION, "--words-file FILE").await
}

/// Like [`change`], for a change that can stay unconfirmed.
async fn confirm<M: Method<Answer = SpaceInfo>>(
    context: &Context,
    request: &M::Request,
    done: &str,
) -> Result<Exit, ApiError> {
    Ok(exit(&change::<M>(context, request, done).await?))
}

fn exit(space: &SpaceInfo) -> Exit {
    let is_pending = space.warnings.iter().any(|warning| warning == api::space::UNCONFIRMED);
    if is_pending { Exit::Unconfirmed } else { Exit::Ok }
}

/// Calls a method. If the result is confirmed, prints `done` followed by the space's name.
async fn change<M: Method<Answer = SpaceInfo>>(
    context: &Context,
    request: &M::Request,
    done: &str,
) -> Result<SpaceInfo, ApiError> {
    let line = |space: &SpaceInfo, look: &_| match exit(space) {
        Exit::Ok => render::done(&format!("{done} {}.", space.name), look),
        _ => format!("Not confirmed yet in {}.\n", clean_line(&space.name)),
    };
    context.answer::<M>(request, line).await.inspect(|space| warn(context, space))
}

fn warn(context: &Context, space: &SpaceInfo) {
    for warning in space.warnings.iter().filter(|_| !context.json) {
        context.warn(&clean_line(&format!("{}: {warning}", space.name)));
    }
}
