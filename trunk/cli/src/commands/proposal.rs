//! `rhizome proposal`: changes to a space that a writer reviews first.

use crate::context::Context;
use crate::render::proposal as render;
use clap::{Subcommand, ValueEnum};
use rhizome_api::data::Write;
use rhizome_api::proposal::{AcceptRequest, CreateRequest, ListRequest, Prefer, ProposalRequest};
use rhizome_api::space::SpaceState;
use rhizome_api::{self as api, ApiError, Empty, Exit, Method, Problem};
use rhizome_pod::Client;
use serde::Deserialize;
use std::io::Read;
use std::path::{Path, PathBuf};

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = r#"Examples:
  echo '[{"op": "update", "path": "notes/plan", "fields": {"by": "train"}}]' > changes.json
  rhizome proposal create changes.json --title 'By train' --space Trip
  rhizome proposal show 3fa85f64
  rhizome proposal accept 3fa85f64 --only notes/plan
"#;

/// More than the JSON form of the largest proposal.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The verbs of `proposal`.
#[derive(Debug, Subcommand)]
pub(crate) enum ProposalCommand {
    /// Propose changes to the space named by --space.
    Create {
        /// JSON file with an array of writes, or - for standard input.
        file: PathBuf,
        /// A one-line summary.
        #[arg(long)]
        title: Option<String>,
        /// The app whose documents change [default: the pod's own].
        #[arg(long)]
        app: Option<String>,
    },
    /// List open proposals.
    List {
        /// Include accepted and rejected proposals.
        #[arg(long)]
        all: bool,
    },
    /// Show a proposal as a diff.
    Show {
        /// The proposal's id, or its beginning.
        id: String,
    },
    /// Apply a proposal, whole or in part, and close it.
    Accept {
        /// The proposal's id, or its beginning.
        id: String,
        /// Apply only this document; can be repeated.
        #[arg(long, value_name = "PATH")]
        only: Option<Vec<String>>,
        /// Which value wins where the document has changed incompatibly.
        #[arg(long)]
        prefer: Option<PreferArg>,
    },
    /// Close a proposal without applying it.
    Reject {
        /// The proposal's id, or its beginning.
        id: String,
    },
}

/// A side of a collision on the command line.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum PreferArg {
    Current,
    Proposed,
}

impl ProposalCommand {
    /// The API method that the verb calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Create { .. } => api::ProposalCreate::NAME,
            Self::List { .. } => api::ProposalList::NAME,
            Self::Show { .. } => api::ProposalShow::NAME,
            Self::Accept { .. } => api::ProposalAccept::NAME,
            Self::Reject { .. } => api::ProposalReject::NAME,
        }
    }
}

/// Runs a verb.
pub(super) async fn perform(command: ProposalCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        ProposalCommand::Create { file, title, app } => {
            let file = read(&file)?;
            let title = title.or(file.title).unwrap_or_else(|| "Proposed changes".to_owned());
            let request = CreateRequest { app: app.or(file.app), title, ops: file.ops };
            context.answer::<api::ProposalCreate>(&request, render::outcome).await?;
        }
        ProposalCommand::List { all } => {
            let (request, mut answer) =
                (ListRequest { app: None, all }, api::proposal::ListAnswer::default());
            for space in spaces(context).await? {
                answer
                    .proposals
                    .extend(space.call::<api::ProposalList>(&request).await?.0.proposals);
            }
            context.show::<api::ProposalList>(&answer, &[], render::list);
        }
        ProposalCommand::Show { id } => {
            let (_, proposal) = locate(context, id).await?;
            context.show::<api::ProposalShow>(&proposal, &[], render::diff);
        }
        ProposalCommand::Accept { id, only, prefer } => {
            let prefer = prefer.map(|side| match side {
                PreferArg::Current => Prefer::Current,
                PreferArg::Proposed => Prefer::Proposed,
            });
            let (space, proposal) = locate(context, id).await?;
            let request = AcceptRequest { app: None, id: proposal.id, only, prefer };
            let (answer, _) = space.call::<api::ProposalAccept>(&request).await?;
            context.show::<api::ProposalAccept>(&answer, &[], render::outcome);
        }
        ProposalCommand::Reject { id } => {
            let (space, proposal) = locate(context, id).await?;
            let request = ProposalRequest { app: None, id: proposal.id };
            let (answer, _) = space.call::<api::ProposalReject>(&request).await?;
            context.show::<api::ProposalReject>(&answer, &[], render::outcome);
        }
    }
    Ok(Exit::Ok)
}

/// A client for the space that `--space` names, or one for each active space.
async fn spaces(context: &Context) -> Result<Vec<Client>, ApiError> {
    let client = context.client().await?;
    if context.space.is_some() {
        return Ok(vec![client]);
    }
    let mut spaces = client.call::<api::SpaceList>(&Empty {}).await?.0.spaces;
    spaces.retain(|space| space.state == SpaceState::Active);
    Ok(spaces.iter().map(|space| client.clone().in_space(&space.id)).collect())
}

/// Finds the one proposal with this id prefix, and its space.
async fn locate(
    context: &Context,
    id: String,
) -> Result<(Client, api::proposal::Proposal), ApiError> {
    let (request, mut found) = (ProposalRequest { app: None, id }, Vec::new());
    for space in spaces(context).await? {
        match space.call::<api::ProposalShow>(&request).await {
            Err(error) if error.id == Problem::NOT_FOUND.id => {}
            proposal => found.push((space, proposal?.0)),
        }
    }
    let (problem, what, hint) = match found.len() {
        1 => return Ok(found.remove(0)),
        0 => (Problem::NOT_FOUND, "there is no", "rhizome proposal list --all"),
        _ => (Problem::USAGE, "several spaces have a", "add --space NAME"),
    };
    Err(ApiError::new(problem, format!("{what} proposal `{}`", request.id)).hint(hint))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangesFile {
    title: Option<String>,
    app: Option<String>,
    ops: Vec<Write>,
}

fn read(path: &Path) -> Result<ChangesFile, ApiError> {
    let failed = |problem, cause: &dyn std::fmt::Display| {
        ApiError::new(problem, format!("cannot read changes from {}: {cause}", path.display()))
            .hint("rhizome proposal --help")
    };
    let text = match path == Path::new("-") {
        true => std::io::read_to_string(std::io::stdin().take(FILE_BYTES_MAX)),
        false => std::fs::File::open(path)
            .and_then(|file| std::io::read_to_string(file.take(FILE_BYTES_MAX))),
    };
    let text = text.map_err(|error| failed(Problem::LOCAL_FILE, &error))?;
    if text.len() as u64 == FILE_BYTES_MAX {
        return Err(failed(Problem::TOO_LARGE, &"a proposal can have at most 512 KiB"));
    }
    let text = text.trim_start_matches('\u{feff}');
    let file = match text.trim_start().starts_with('[') {
        true => serde_json::from_str(text).map(|ops| ChangesFile { title: None, app: None, ops }),
        false => serde_json::from_str(text),
    };
    file.map_err(|error| failed(Problem::INVALID, &error))
}
