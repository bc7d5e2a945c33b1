//! `rhizome space share`, `unshare` and `shares`.

use crate::commands::folder::locate::Location;
use crate::commands::link::include_parser;
use crate::context::Context;
use crate::format::{clean_line, counted};
use crate::prompt;
use crate::table::Table;
use clap::{Args, Subcommand};
use rhizome_api::link::LinkSource;
use rhizome_api::outgoing::{Include, OutgoingAnswer, OutgoingRequest, WithheldFile};
use rhizome_api::share::{Share, ShareCreateRequest, ShareState, ShareStopRequest, SharesAnswer};
use rhizome_api::space::{SpaceInfo, SpaceRequest};
use rhizome_api::{self as api, ApiError, Empty, Exit, Method, Problem};
use serde_json::json;

/// The most paths of each kind that a command prints.
const SHOWN_MAX: usize = 100;

const NOTES: &str = "a vault's note: share it from Notes in the console";

/// The verbs for files and notes that are shared in place.
#[derive(Debug, Subcommand)]
pub(crate) enum ShareCommand {
    /// Copy a private folder, directory or file to a space, and keep the copy up to date.
    Share(ShareArgs),
    /// Stop updating a shared copy. The members keep it, unless you withdraw it.
    Unshare {
        /// The share's id, or the start of it.
        id: String,
        /// Also delete the copies from the space. The members' own edits stay.
        #[arg(long)]
        withdraw: bool,
    },
    /// List the files and notes that you share with spaces.
    Shares {
        /// Also list the shares that you have stopped, if their files are still in the space.
        #[arg(long)]
        all: bool,
    },
}

/// Flags of `space share`.
#[derive(Args, Debug)]
pub(crate) struct ShareArgs {
    /// Name or id of the space.
    #[arg(id = "target", value_name = "SPACE")]
    space: String,
    /// A path in a synced folder, or FOLDER/PATH.
    path: String,
    /// Share photos and videos unchanged, with their locations.
    #[arg(long)]
    originals: bool,
    /// Also share these kinds, which are withheld by default.
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = include_parser())]
    include: Vec<Include>,
}

impl ShareCommand {
    /// A method that, like these verbs, does not take `--space`.
    pub(super) const METHOD: &str = api::SpaceList::NAME;

    pub(super) async fn perform(self, context: &Context) -> Result<Exit, ApiError> {
        match self {
            Self::Share(args) => share(&context.staying().await?, args).await.map(|()| Exit::Ok),
            Self::Unshare { id, withdraw } => {
                unshare(context, ShareStopRequest { id, withdraw }).await
            }
            Self::Shares { all } => list(context, all).await,
        }
    }
}

/// Says which copies stay with the other members after leaving a space.
pub(super) async fn warn_of_copies(context: &Context, space: &SpaceInfo) -> Result<(), ApiError> {
    // A pod inside an app may have no shares, and must still let its owner leave.
    let listed = context.client().await?.call::<api::ShareList>(&Empty {}).await;
    let shares = listed.map(|(answer, _)| answer.shares).unwrap_or_default();
    for share in shares.iter().filter(|it| it.space == space.id && !it.readers.is_empty()) {
        let (title, readers) = (&share.title, share.readers.join(", "));
        let text = match share.copies {
            Some(0) => continue,
            Some(count) => format!(
                "{} of {title} with {readers}; to delete them first: \
                rhizome space unshare {} --withdraw",
                counted(count, "file stays", "files stay"),
                short(share),
            ),
            None => format!("the shared copy of {title} stays with {readers}"),
        };
        context.warn(&clean_line(&text));
    }
    Ok(())
}

async fn share(context: &Context, args: ShareArgs) -> Result<(), ApiError> {
    let at = Location::of(&args.path, context).await?.scanned(context).await?;
    let Location { client, folder, path, .. } = at;
    if folder.space.is_some() {
        let message = format!("cannot share {}: it is already in a space", folder.name);
        return Err(ApiError::new(Problem::USAGE, message));
    }
    let space = client.call::<api::SpaceShow>(&SpaceRequest { space: args.space }).await?.0;
    let source = LinkSource::Path { folder: folder.id.clone(), path: path.clone() };
    let include = [args.include, Vec::from_iter(args.originals.then_some(Include::Locations))];
    let preview = OutgoingRequest { source, include: include.concat() };
    let list = client.call::<api::FilesOutgoing>(&preview).await?.0;
    context.say(describe(&list).trim_end());
    if context.may_ask() {
        let others = space.members.iter().filter(|it| !it.me).map(|it| format!("{}, ", it.name));
        let readers = format!("{}anyone who joins later", others.collect::<String>());
        let question = format!("Share this, and later changes, with {} ({readers})?", space.name);
        prompt::confirm(context, &clean_line(&question)).await?;
    }
    let OutgoingRequest { source, include } = preview;
    // A list that nobody has reviewed may change meanwhile, as it may afterwards.
    let digest = (context.may_ask() && !context.yes).then(|| list.digest.clone());
    let request = ShareCreateRequest { space: space.id.clone(), source, include, digest };
    let created = client.call::<api::ShareCreate>(&request).await?.0;
    let text = format!("The pod now copies {} to {}/{}.", list.title, space.name, created.name);
    let source =
        json!({"kind": "files", "folder": folder.id, "path": path, "target": created.target});
    let paths = list.files.iter().filter(|it| it.version.is_some()).map(|it| &it.path);
    let data = json!({
        "id": created.id, "space": space.id, "source": source, "name": created.name,
        "paths": Vec::from_iter(paths), "withheld": withheld(&list),
    });
    context.show_local("space.share", &data, &[], &format!("{}\n", clean_line(&text)));
    context.next_steps(&[("rhizome space shares", "see whether it is up to date")]);
    Ok(())
}

/// The files that stay behind. A share copies no notes.
fn withheld(list: &OutgoingAnswer) -> Vec<WithheldFile> {
    let notes = list.files.iter().filter(|file| file.version.is_none()).map(|note| WithheldFile {
        path: note.path.clone(),
        reason: NOTES.to_owned(),
        include: None,
    });
    list.withheld.iter().cloned().chain(notes).collect()
}

fn describe(list: &OutgoingAnswer) -> String {
    let copied = list.files.iter().filter(|file| file.version.is_some());
    let copied = Vec::from_iter(copied.map(|file| file.path.clone()));
    let notes = (list.files.len() - copied.len()) as u64;
    let withheld = Vec::from_iter(withheld(list).iter().map(with_reason));
    let mut text = section("To share", list.count - notes, &copied);
    if !withheld.is_empty() {
        text += &section("Not shared", list.withheld_count + notes, &withheld);
    }
    for (kind, removed, kept) in [
        (Include::Locations, "Photos and videos lose", "Photos and videos KEEP"),
        (Include::Comments, "Markdown files lose", "Markdown files KEEP"),
        (Include::Properties, "Markdown files lose", "Markdown files KEEP"),
    ] {
        let what = if kind == Include::Properties { "front matter".to_owned() } else { name(kind) };
        text += &match list.include.contains(&kind) {
            true => format!("{kept} their {what}.\n"),
            false => format!("{removed} their {what}.\n"),
        };
    }
    text
}

fn section(title: &str, count: u64, lines: &[String]) -> String {
    let shown = &lines[..lines.len().min(SHOWN_MAX)];
    let rest = count.checked_sub(shown.len() as u64).filter(|rest| *rest > 0);
    let lines = shown.iter().cloned().chain(rest.map(|rest| format!("and {rest} more")));
    let lines = lines.map(|line| format!("  {}\n", clean_line(&line))).collect::<String>();
    format!("{title}: {}\n{lines}", counted(count, "file", "files"))
}

fn with_reason(WithheldFile { path, reason, include }: &WithheldFile) -> String {
    let flag = include.map(|kind| format!("; see --include {}", name(kind))).unwrap_or_default();
    format!("{path} ({reason}{flag})")
}

fn name(word: impl serde::Serialize) -> String {
    json!(word).as_str().unwrap_or_default().to_owned()
}

async fn unshare(context: &Context, request: ShareStopRequest) -> Result<Exit, ApiError> {
    let share = context.client().await?.call::<api::ShareStop>(&request).await?.0;
    let failure = share.reason.as_ref().filter(|_| request.withdraw);
    let (title, remains) = (&share.title, share.remains.as_deref().unwrap_or_default());
    let (done, exit) = match (failure, share.state) {
        (Some(why), _) => (format!("Cannot withdraw {title}: {why}"), Exit::Partial),
        (_, ShareState::Withdrawing) => {
            let text = "the space has not confirmed the withdrawal; the pod keeps trying";
            (format!("Stopped updating {title}, but {text}"), Exit::Unconfirmed)
        }
        _ if request.withdraw => (format!("Withdrew {title}"), Exit::Ok),
        _ => (format!("Stopped updating {title}"), Exit::Ok),
    };
    let text = format!("{}\n", clean_line(&format!("{done}. {remains}")));
    context.show_local("space.unshare", &share, &[], &text);
    if !request.withdraw && share.copies > Some(0) {
        let command = format!("rhizome space unshare {} --withdraw", short(&share));
        context.next_steps(&[(&command, "delete the copies too")]);
    }
    Ok(exit)
}

/// Also lists the shares that a pod has ended, with the reason.
async fn list(context: &Context, all: bool) -> Result<Exit, ApiError> {
    let client = context.client().await?;
    let spaces = client.call::<api::SpaceList>(&Empty {}).await?.0.spaces;
    let mut shares = client.call::<api::ShareList>(&Empty {}).await?.0.shares;
    shares.retain(|it| all || it.state != ShareState::Ended || it.reason.is_some());
    let mut table = Table::new(&["id", "item", "space", "state", "detail"]);
    for share in &shares {
        let space = spaces.iter().find(|it| it.id == share.space).map_or("", |it| &it.name);
        let is_empty = share.state == ShareState::Active && share.copies == Some(0);
        let empty = is_empty.then_some("no files");
        let parts = [share.problem.as_deref(), share.remains.as_deref(), empty];
        let detail = Vec::from_iter(parts.into_iter().flatten()).join(". ");
        table.row(&[short(share), &share.title, space, &name(share.state), &detail]);
    }
    let answer = SharesAnswer { shares };
    context.show_local("space.shares", &answer, &[], &table.text(&context.data));
    for share in answer.shares.iter().filter(|it| !it.left_out.is_empty()) {
        let lines = Vec::from_iter(share.left_out.iter().map(with_reason));
        let title = format!("Left out of {}", clean_line(&share.title));
        context.say(section(&title, lines.len() as u64, &lines).trim_end());
    }
    let is_behind = |it: &Share| matches!(it.state, ShareState::Stalled | ShareState::Withdrawing);
    Ok(if answer.shares.iter().any(is_behind) { Exit::Partial } else { Exit::Ok })
}

fn short(share: &Share) -> &str {
    share.id.get(..8).unwrap_or(&share.id)
}
