//! `share.list` and `share.stop`. They compare the copies with the originals now, because a record
//! only has what the pod in charge last saw.

use super::files::TARGET_DELETED;
use super::plan::{LeftOut, Plan, Step};
use super::record::{Share, Source, State};
use super::survey::{Survey, Surveyor};
use super::upgrade::known_anchor;
use super::{Progress, note, origin, unanswered};
use futures_util::future::join_all;
use rhizome_api::format::counted;
use rhizome_api::outgoing::{Include, WithheldFile};
use rhizome_api::share::{self as api, ShareSource, ShareState, ShareStopRequest, SharesAnswer};
use rhizome_api::space::SpaceInfo;
use rhizome_api::{ApiError, Problem};
use rhizome_files::RelPath;
use rhizome_handlers::outgoing::Followed;
use rhizome_handlers::space::Spaces;
use rhizome_node::{Caller, Identity, Node};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// How long a list waits for changes on this pod's disk to be saved.
const SAVING_MAX: Duration = Duration::from_secs(5);

/// How long a withdrawal waits for the space.
const WITHDRAWAL_MAX: Duration = Duration::from_secs(20);

const LEFT_OUT_MAX: usize = 100;

struct Reporter<'a> {
    node: &'a Node,
    identity: &'a Arc<Identity>,
    surveyor: Surveyor,
}

pub(super) async fn list(caller: &Caller) -> Result<SharesAnswer, ApiError> {
    let (node, identity) = (caller.node(), &caller.person()?);
    let all = Share::all(identity)?;
    let running = all.iter().filter(|it| !it.stopped).filter_map(|it| it.source.folders());
    let folders = BTreeSet::from_iter(running.map(|[folder, _]| folder));
    let save = |folder| async move {
        timeout(SAVING_MAX, origin::save(node, identity, folder)).await.err().map(|_| folder)
    };
    let unsaved = join_all(Vec::from_iter(folders.into_iter().map(save))).await;
    let mut reporter = Reporter { node, identity, surveyor: Surveyor::new(node, identity) };
    let mut shares = Vec::new();
    for share in Share::all(identity)? {
        let is_listed = !share.stopped || share.reason.is_some() || share.is_withdrawing();
        if !is_listed && (share.withdrawn_ms.is_some() || share.source.folders().is_none()) {
            continue;
        }
        let mut found = reporter.describe(&share).await;
        let folder = share.source.folders().map(|[folder, _]| folder);
        if found.state == ShareState::Active && folder.is_some() && unsaved.contains(&folder) {
            found.state = ShareState::Copying;
        }
        shares.extend((is_listed || found.copies > Some(0)).then_some(found));
    }
    Ok(SharesAnswer { shares })
}

pub(super) async fn stop(
    caller: &Caller,
    request: ShareStopRequest,
) -> Result<api::Share, ApiError> {
    let (node, identity) = (caller.node(), &caller.person()?);
    let ShareStopRequest { id: prefix, withdraw } = request;
    let mut shares = Share::all(identity)?;
    shares.retain(|it| !prefix.is_empty() && it.id.to_string().starts_with(&prefix));
    shares.retain(|it| withdraw || !it.stopped);
    let [share] = &shares[..] else {
        let message = format!("`{prefix}` is not the start of exactly one running share's id");
        return Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome space shares"));
    };
    if withdraw && share.source.folders().is_none() {
        let message = "cannot withdraw a note, because it may have the members' edits";
        let hint = "stop the share, and delete the note in the space";
        return Err(ApiError::new(Problem::USAGE, message).hint(hint));
    }
    share.stop(identity, None, withdraw).await?;
    let mut pulse = identity.handle.pulse();
    let withdrawn = async {
        while share.reread(identity).is_ok_and(|it| it.is_withdrawing())
            && pulse.changed().await.is_ok()
        {}
    };
    drop(timeout(WITHDRAWAL_MAX, withdrawn).await);
    let mut reporter = Reporter { node, identity, surveyor: Surveyor::new(node, identity) };
    Ok(reporter.describe(&share.reread(identity)?).await)
}

impl Reporter<'_> {
    async fn describe(&mut self, share: &Share) -> api::Share {
        let mut found = recorded(share);
        let space = self.space(share).await.ok();
        let members = space.iter().flat_map(|space| &space.members);
        found.readers = members.filter(|it| !it.me).map(|it| it.name.clone()).collect();
        if let Err(error) = self.compare(share, &mut found).await
            && !share.stopped
            && found.state != ShareState::Stalled
        {
            (found.state, found.problem) = (ShareState::Waiting, Some(error.message));
        }
        found.remains = share.stopped.then(|| remains(&found, space.as_ref()));
        found
    }

    async fn space(&self, share: &Share) -> Result<SpaceInfo, ApiError> {
        let platform = rhizome_sharing::platform(self.node, self.identity);
        let membership = Spaces::new(platform, None).usable(&share.space)?;
        membership.describe().await
    }

    /// Corrects the recorded state by what this pod sees.
    async fn compare(&mut self, share: &Share, found: &mut api::Share) -> Result<(), ApiError> {
        let space = rhizome_sharing::open_now(self.node, self.identity, &share.space)?;
        let is_online = [self.identity, &space].iter().all(|it| it.handle.pulse().borrow().current);
        let (has_work, problem) = match &share.source {
            Source::Note { .. } if share.stopped => return Ok(()),
            Source::Note { note, copy } => {
                let turn = note::turn(share, [(self.identity, note), (&space, copy)], false);
                (!matches!(turn.await?, Progress::Done), None)
            }
            Source::Files { folder, target, .. } => {
                let mut anchored = share.clone();
                anchored.anchor =
                    Some(known_anchor(share, self.identity, *folder, &mut self.surveyor)?);
                let Survey { plan, followed, is_target_deleted, .. } =
                    self.surveyor.survey(&anchored, [*folder, *target], &space).await?;
                let Plan { steps, left_out, copies, adopted, .. } = plan;
                (found.copies, found.edited) = (Some(copies), adopted);
                found.left_out = left_out.into_iter().take(LEFT_OUT_MAX).map(explain).collect();
                let problem = is_target_deleted.then(|| TARGET_DELETED.to_owned());
                let has_work = steps.iter().any(Step::is_news)
                    || is_online && (!steps.is_empty() || share.anchor.is_none())
                    || matches!(followed, Some(Followed::Doubt(_)));
                (has_work, problem.or_else(|| origin::obstacle(self.node, self.identity, *folder)))
            }
        };
        if share.stopped || found.state == ShareState::Stalled {
            return Ok(());
        }
        let is_confirmed = space.handle.look(|replica, _| replica.has_settled()).await?;
        (found.state, found.problem) = match problem {
            Some(problem) => (ShareState::Stalled, Some(problem)),
            None if !has_work && is_confirmed => (ShareState::Active, None),
            None if is_online => (ShareState::Copying, None),
            None => (ShareState::Waiting, Some("changes wait for a connection".to_owned())),
        };
        Ok(())
    }
}

fn recorded(share: &Share) -> api::Share {
    let question = share.question.clone().filter(|_| !share.stopped);
    let stall = share.problem.clone().filter(|_| share.state == State::Stalled);
    let (state, problem) = match question.as_deref().map(unanswered).or(stall) {
        problem if share.is_withdrawing() => (ShareState::Withdrawing, problem),
        _ if share.stopped => (ShareState::Ended, share.reason.clone()),
        Some(problem) => (ShareState::Stalled, Some(problem)),
        None => (ShareState::Waiting, None),
    };
    let source = match share.source.clone() {
        Source::Files { folder, path, target } => {
            ShareSource::Files { folder: folder.to_string(), path, target: target.to_string() }
        }
        Source::Note { note, copy } => ShareSource::Note { note, copy },
    };
    api::Share {
        id: share.id.to_string(),
        title: share.title.clone(),
        space: share.space.clone(),
        source,
        include: share.include.clone(),
        state,
        problem,
        question,
        stopped: share.stopped,
        reason: share.reason.clone(),
        left_out: Vec::new(),
        copies: None,
        edited: 0,
        readers: Vec::new(),
        remains: None,
    }
}

fn explain((path, why): (RelPath, LeftOut)) -> WithheldFile {
    let is_text =
        [".md", ".markdown", ".mdx"].iter().any(|end| path.name().to_lowercase().ends_with(end));
    let (reason, include) = match why {
        LeftOut::Refused if is_text => ("its comments cannot be removed", Some(Include::Comments)),
        LeftOut::Refused => ("its location cannot be removed", Some(Include::Locations)),
        LeftOut::Declined => ("a member has deleted its copy", None),
        LeftOut::Note => ("it has become a vault's note, so its copy is no longer updated", None),
    };
    WithheldFile { path: path.to_string(), reason: reason.to_owned(), include }
}

/// What stays of a share that has stopped, and for whom.
fn remains(share: &api::Share, space: Option<&SpaceInfo>) -> String {
    let names = share.readers.iter().map(|name| format!("{name}, ")).collect::<String>();
    let names = names.strip_suffix(", ").map(|it| format!("{it} and ")).unwrap_or_default();
    let place = match space {
        Some(space) => format!("in {}, for {names}anyone who joins later", space.name),
        None => "in the space, for its members and anyone who joins later".to_owned(),
    };
    let copies = match share.copies {
        _ if matches!(share.source, ShareSource::Note { .. }) => format!("The note stays {place}."),
        None => format!("What it has copied stays {place}."),
        Some(0) if share.state == ShareState::Withdrawing => {
            format!("Until the space confirms the deletions, the copies may stay {place}.")
        }
        Some(0) if share.edited > 0 => "The unchanged copies are gone.".to_owned(),
        Some(0) => "The space has no copies. Members keep what they have downloaded.".to_owned(),
        Some(count) => format!("{} {place}.", counted(count, "file stays", "files stay")),
    };
    match share.edited {
        0 => copies,
        count => {
            let files = counted(count, "file", "files");
            format!(
                "{copies} Members have edited, renamed or restored {files}; those stay {place}."
            )
        }
    }
}
