//! `rhizome social`: the identity's Fediverse account.

use crate::context::Context;
use crate::format::clean_line;
use crate::look::Look;
use crate::progress::Progress;
use crate::prompt;
use crate::render::social as render;
use clap::{Args, Subcommand};
use rhizome_api::social::{
    Relation, SocialAccount, SocialDisableRequest, SocialEnableRequest, SocialImportRequest,
    SocialMoveRequest, SocialPostRequest, SocialProgress, SocialRelateRequest,
    SocialRestoreRequest, SocialSyncRequest, TRUST,
};
use rhizome_api::{
    ApiError, Empty, Exit, Method, Problem, SocialDisable, SocialEnable, SocialImport, SocialLogin,
    SocialLogout, SocialMove, SocialPost, SocialRelate, SocialRestore, SocialStatus, SocialSync,
};
use rhizome_home::client::absolute;
use std::path::{Path, PathBuf};

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome social enable --name Ana
  rhizome social post 'First swarm' --image bees.jpg --alt 'Bees on a branch'
  rhizome social follow sam@example.com
  rhizome social login
";

/// The verbs of `social`.
#[derive(Debug, Subcommand)]
pub(crate) enum SocialCommand {
    /// Make your handle a public account that your host can read.
    Enable {
        /// Display name.
        #[arg(long)]
        name: Option<String>,
        /// Approve each new follower.
        #[arg(long)]
        locked: bool,
    },
    /// Show the account and what is not synced yet.
    Status,
    /// Write a post; it is published once your host is reachable.
    Post(PostArgs),
    /// Follow an account.
    Follow(RelateArgs),
    /// Block an account or a whole domain.
    Block(RelateArgs),
    /// Hide an account's posts and notifications.
    Mute(RelateArgs),
    /// Show a code that signs a Mastodon app in.
    Login,
    /// Sign all Mastodon apps out.
    Logout,
    /// Sync with your host now.
    Sync {
        /// Apply a held deletion of more than 50 posts.
        #[arg(long)]
        confirm_deletions: bool,
        /// Bring the posts of a held deletion back.
        #[arg(long, conflicts_with = "confirm_deletions")]
        undo_deletions: bool,
    },
    /// Import public posts, follows, blocks or mutes from Mastodon.
    Import(ImportArgs),
    /// Publish the account again from your pod, after losing a host.
    Restore {
        /// Read the recovery words from a file, or - for standard input [default: prompt].
        #[arg(long, value_name = "FILE")]
        words_file: Option<PathBuf>,
    },
    /// Move your followers to an account that lists this one as an alias.
    Move {
        /// NAME@DOMAIN, or a profile URL.
        #[arg(required_unless_present = "undo")]
        account: Option<String>,
        /// End the redirect; followers that have moved do not return.
        #[arg(long, conflicts_with = "account")]
        undo: bool,
    },
    /// Delete the account from the Fediverse; its posts stay in your pod.
    Disable {
        /// The account's handle, instead of typing it at the prompt.
        #[arg(long, value_name = "HANDLE")]
        confirm: Option<String>,
        /// Continue even if the host has changes that cannot be saved.
        #[arg(long)]
        force: bool,
    },
}

/// Flags of `social post`.
#[derive(Args, Debug)]
pub(crate) struct PostArgs {
    /// The text, or - for standard input.
    text: String,
    /// Who may read it, besides the accounts that it mentions.
    #[arg(long, default_value = "public")]
    #[arg(value_parser = ["public", "unlisted", "followers", "direct"])]
    visibility: String,
    /// Hide the post behind this content warning.
    #[arg(long, value_name = "TEXT")]
    warning: Option<String>,
    /// Reply to this post.
    #[arg(long, value_name = "URL")]
    reply_to: Option<String>,
    /// Attach a JPEG, PNG or WebP picture without its metadata; up to four times.
    #[arg(long, value_name = "FILE")]
    image: Vec<PathBuf>,
    /// Describe a picture; once for each, in order.
    #[arg(long, value_name = "TEXT")]
    alt: Vec<String>,
    /// Add a choice to a one-day poll; repeat for each.
    #[arg(long, value_name = "TEXT")]
    choice: Vec<String>,
}

/// Flags of `social follow`, `block` and `mute`.
#[derive(Args, Debug)]
pub(crate) struct RelateArgs {
    /// NAME@DOMAIN, or a profile URL.
    account: String,
    /// Reverse it.
    #[arg(long)]
    undo: bool,
}

/// Flags of `social import`.
#[derive(Args, Debug)]
pub(crate) struct ImportArgs {
    /// An archive, its unpacked folder, or a CSV list.
    path: PathBuf,
    /// What to do with the accounts of a CSV list [default: by file name].
    #[arg(long, value_parser = ["follow", "block", "mute"])]
    list: Option<String>,
    /// Show what would be imported, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

impl SocialCommand {
    /// The method it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Enable { .. } => SocialEnable::NAME,
            Self::Status => SocialStatus::NAME,
            Self::Post(_) => SocialPost::NAME,
            Self::Follow(_) | Self::Block(_) | Self::Mute(_) => SocialRelate::NAME,
            Self::Login => SocialLogin::NAME,
            Self::Logout => SocialLogout::NAME,
            Self::Sync { .. } => SocialSync::NAME,
            Self::Import(_) => SocialImport::NAME,
            Self::Restore { .. } => SocialRestore::NAME,
            Self::Move { .. } => SocialMove::NAME,
            Self::Disable { .. } => SocialDisable::NAME,
        }
    }
}

/// Runs the command.
pub(super) async fn perform(command: SocialCommand, context: &Context) -> Result<Exit, ApiError> {
    let context = &context.staying().await?;
    match command {
        SocialCommand::Enable { name, locked } => {
            context.must_say(TRUST);
            prompt::confirm(context, "Create a public account?").await?;
            let request = SocialEnableRequest { accept: true, name, locked };
            context.answer::<SocialEnable>(&request, render::account).await?;
            context.next_steps(&[("rhizome social login", "sign in to a Mastodon app")]);
        }
        SocialCommand::Status => {
            context.answer::<SocialStatus>(&Empty {}, render::account).await?;
        }
        SocialCommand::Post(args) => post(args, context).await?,
        SocialCommand::Follow(args) => relate(Relation::Follow, args, context).await?,
        SocialCommand::Block(args) => relate(Relation::Block, args, context).await?,
        SocialCommand::Mute(args) => relate(Relation::Mute, args, context).await?,
        SocialCommand::Login => {
            context.answer::<SocialLogin>(&Empty {}, render::code).await?;
        }
        SocialCommand::Logout => {
            context.answer::<SocialLogout>(&Empty {}, render::signed_out).await?;
        }
        SocialCommand::Sync { confirm_deletions, undo_deletions } => {
            let request = SocialSyncRequest { confirm_deletions, undo_deletions };
            return Ok(exit(&call::<SocialSync>(&request, context, render::account).await?));
        }
        SocialCommand::Import(args) => import(args, context).await?,
        SocialCommand::Restore { words_file } => return restore(words_file, context).await,
        SocialCommand::Move { account, undo } => return move_to(account, undo, context).await,
        SocialCommand::Disable { confirm, force } => {
            context.must_say("Other servers will drop your posts and followers for good.");
            let question = "Type the account's handle to delete it:";
            let confirm = match confirm {
                Some(handle) => handle,
                None => prompt::line(context, question, "--confirm HANDLE").await?,
            };
            let request = SocialDisableRequest { confirm, force };
            context.answer::<SocialDisable>(&request, render::account).await?;
        }
    }
    Ok(Exit::Ok)
}

async fn post(args: PostArgs, context: &Context) -> Result<(), ApiError> {
    let PostArgs { mut text, visibility, warning, reply_to, image, alt, choice } = args;
    if text == "-" {
        text = prompt::read_document(Path::new("-")).await?.trim_end().replace("\r\n", "\n");
    }
    let images = image.iter().map(|path| absolute(path)).collect::<Result<_, _>>()?;
    let (descriptions, choices) = (alt, choice);
    let request =
        SocialPostRequest { text, visibility, warning, reply_to, images, descriptions, choices };
    context
        .answer::<SocialPost>(&request, |it, look| render::posted(&request.visibility, it, look))
        .await?;
    Ok(())
}

async fn relate(relation: Relation, args: RelateArgs, context: &Context) -> Result<(), ApiError> {
    let verbs = match relation {
        Relation::Follow => ["Asked to follow", "Unfollowed"],
        Relation::Block => ["Blocked", "Unblocked"],
        Relation::Mute => ["Muted", "Unmuted"],
    };
    let verb = verbs[usize::from(args.undo)];
    let request = SocialRelateRequest { target: args.account, relation, undo: args.undo };
    context.answer::<SocialRelate>(&request, |it, look| render::saved(verb, it, look)).await?;
    Ok(())
}

async fn import(args: ImportArgs, context: &Context) -> Result<(), ApiError> {
    let (path, dry_run) = (absolute(&args.path)?, args.dry_run);
    let list = args.list.and_then(|name| serde_json::from_value(name.into()).ok());
    if !dry_run {
        let question = format!("Import {} into your public account?", clean_line(&path));
        prompt::confirm(context, &question).await?;
    }
    let request = SocialImportRequest { path, list, dry_run };
    call::<SocialImport>(&request, context, |it, _| render::imported(it, dry_run)).await.map(drop)
}

async fn move_to(target: Option<String>, undo: bool, context: &Context) -> Result<Exit, ApiError> {
    if let Some(target) = &target {
        context.must_say("Your followers will leave this account, and it will take no new posts.");
        prompt::confirm(context, &format!("Move them to {}?", clean_line(target))).await?;
    }
    let request = SocialMoveRequest { target, undo };
    let moved = call::<SocialMove>(&request, context, render::moved).await?;
    Ok(if moved.waiting == 0 { exit(&moved.account) } else { Exit::Partial })
}

/// Asks for the words only if the address has a key already.
async fn restore(file: Option<PathBuf>, context: &Context) -> Result<Exit, ApiError> {
    if file.is_none() {
        let request = SocialRestoreRequest::default();
        match call::<SocialRestore>(&request, context, render::account).await {
            Err(error) if error.id == Problem::NEEDS_KIT.id => {}
            result => return result.map(|account| exit(&account)),
        }
    }
    let words = prompt::secret(context, file.as_deref(), prompt::KIT_QUESTION, "--words-file FILE");
    let request = SocialRestoreRequest { words: Some(words.await?) };
    Ok(exit(&call::<SocialRestore>(&request, context, render::account).await?))
}

fn exit(account: &SocialAccount) -> Exit {
    if account.refused.is_empty() && account.held_deletions == 0 { Exit::Ok } else { Exit::Partial }
}

/// Calls a method, and shows its progress and result.
async fn call<M: Method<Event = SocialProgress, Answer: Clone>>(
    request: &M::Request,
    context: &Context,
    render: impl FnOnce(&M::Answer, &Look) -> String,
) -> Result<M::Answer, ApiError> {
    let events = context.client().await?.stream::<M>(request).await?;
    let show = |bar: &Progress, SocialProgress::Progress { done, total }| {
        bar.set(done, Some(total), 0);
    };
    let unit = if M::NAME == SocialMove::NAME { "followers" } else { "documents" };
    let answer = Progress::follow(context, unit, events, show).await?;
    if !context.json {
        context.print(&render(&answer, &context.data));
    }
    Ok(answer)
}
