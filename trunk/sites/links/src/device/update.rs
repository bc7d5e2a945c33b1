//! `link.update`: approves a link's source as it is now.

use super::activity::Activity;
use super::client::Client;
use super::create::{Terms, establish, refuse_exposed, register_again};
use super::legacy::{self, empty_if_damaged};
use super::list::{Difference, List};
use super::manage::{ambiguous, in_time, withdraw};
use super::proposal::{Proposal, is_collection, unsaved};
use super::record::Record;
use super::removals::Removals;
use super::served::Served;
use super::source::Holders;
use crate::protocol::Status;
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::{
    Link, LinkEvent, LinkSource, LinkState, LinkUpdateRequest, LinkUpdated, LinkedFile,
};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_files::Kind;
use rhizome_handlers::outgoing::{self, Approval, Catalog, Followed, Include};
use rhizome_node::{Caller, Identity};
use rhizome_service::PodContext;
use tokio::sync::mpsc::Sender;

pub(crate) async fn update(
    caller: &Caller,
    request: LinkUpdateRequest,
    events: Sender<LinkEvent>,
) -> Result<LinkUpdated, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    node.save_files(identity.id()).await;
    identity.connections().settled().await;
    let mut old = find(&identity, &request.id)?;
    let client = &Client::choose(node, &identity, Some(&old.host)).await?;
    let busy = || ApiError::new(Problem::ABORTED, "the link is being uploaded").hint("try again");
    let _updating = node.state::<Activity>().begin(&old.id).ok_or_else(busy)?;
    let status = in_time(client, client.list()).await?.into_iter().find(|it| it.id == old.id);
    let served = status.as_ref().filter(|status| status.state != LinkState::Incomplete);
    if status.is_some() && served.is_none() && !old.was_published() {
        let error = ApiError::new(Problem::PRECONDITION, "the link's first upload is unfinished");
        return Err(error.hint("run rhizome link create again"));
    }
    let mut catalog = Catalog::with_previews();
    if old.is_legacy() {
        let holders = Holders::open(client, old.space.as_deref(), &old.source).await?;
        old = Box::pin(legacy::upgrade(client, &old, (served, holders), &mut catalog)).await?;
    }
    let (mut proposal, doubt) =
        Box::pin(propose(caller, client, &old, &request, &mut catalog)).await?;
    proposal.check_digest(request.digest.as_deref()).await?;
    let before = match served {
        Some(_) => Served::list(client, &old).await.or_else(empty_if_damaged)?,
        None => List::default(),
    };
    let (_, after) = proposal.apply(client, &mut old.clone()).await?;
    let Difference { added, changed, removed } = before.difference(&after);
    let new_address = Removals::of(&identity).await?.expose(&old);
    let mut answer = LinkUpdated {
        link: old.describe(status.clone(), LinkState::Lost, new_address),
        added,
        changed,
        removed,
        digest: proposal.outgoing.digest(),
        list: proposal.outgoing.describe(&proposal.include),
        question: old.question().cloned().or(doubt).filter(|_| request.source.is_none()),
        new_address,
        omitted: proposal.unsaved.clone(),
    };
    if request.dry_run {
        return Ok(answer);
    }
    proposal.anchor(&mut catalog).await?;
    drop(catalog);
    let (link, omitted) = match new_address {
        true => Box::pin(relocate(client, old, &proposal, request.password, &events)).await?,
        false => Box::pin(replace(client, (old, served), &proposal, &events)).await?,
    };
    answer.added.retain(|path| omitted.iter().all(|it| it.path != *path));
    answer.omitted.extend(omitted);
    Ok(LinkUpdated { link, ..answer })
}

fn find(identity: &Identity, prefix: &str) -> Result<Record, ApiError> {
    let mut records = Record::all(identity)?;
    records.retain(|record| !prefix.is_empty() && record.id.as_str().starts_with(prefix));
    let record = records.pop().ok_or_else(|| crate::unknown(prefix).hint("rhizome link list"))?;
    if !records.is_empty() {
        return Err(ambiguous(prefix));
    }
    if record.has_ended() || record.deleted {
        return Err(ended());
    }
    Ok(record)
}

fn ended() -> ApiError {
    ApiError::new(Problem::PRECONDITION, "the link is expired or revoked")
        .hint("rhizome link create PATH")
}

/// The source to approve, and why it may not be the earlier one.
async fn propose(
    caller: &Caller,
    client: &Client,
    old: &Record,
    request: &LinkUpdateRequest,
    catalog: &mut Catalog,
) -> Result<(Proposal, Option<String>), ApiError> {
    let (mut include, mut doubt) = (old.include(), None);
    let (space, approved) = if let Some(source) = &request.source {
        // The other choices were about the earlier source's files.
        include
            .retain(|it| [Include::Comments, Include::Properties, Include::Locations].contains(it));
        include.extend(&request.include);
        let (replica, context) = (caller.identity()?, PodContext(caller.clone()));
        let approved = outgoing::approve(&context, source, &include, catalog).await?;
        (replica.is_space().then(|| replica.id().to_string()), approved)
    } else {
        // Nothing is implied again, so a file that has become private stays withdrawn.
        include.extend(&request.include);
        include.sort_unstable();
        include.dedup();
        let holders = Holders::open(client, old.space.as_deref(), &old.source).await?;
        let source = locate(&holders.context, old, &mut doubt, catalog).await?;
        (old.space.clone(), Approval { source, include })
    };
    let follow = old.mode().follows() && !is_collection(&old.source);
    let mut proposal = Proposal::new(client, (space, follow), approved, catalog).await?;
    proposal.follow &= !old.snapshot;
    let named = request.source.as_ref().unwrap_or(&proposal.source);
    proposal.unsaved = unsaved(client, proposal.space.as_deref(), named).await;
    // An empty directory or album can still resume following.
    if request.source.is_some() || !proposal.follow || !is_collection(&proposal.source) {
        let hint = "to choose another source: rhizome link update ID PATH";
        let checked = proposal.require_files();
        checked.map_err(|error| if error.hint.is_some() { error } else { error.hint(hint) })?;
    }
    Ok((proposal, doubt))
}

/// Where the source is now. If it is gone or in doubt, that is whatever has its name.
async fn locate(
    context: &PodContext,
    record: &Record,
    doubt: &mut Option<String>,
    catalog: &mut Catalog,
) -> Result<LinkSource, ApiError> {
    let mut source = record.source.clone();
    for (at, anchor) in record.anchors().iter().enumerate() {
        let (folder, name) = match &mut source {
            LinkSource::Path { folder, path } => (&*folder, path),
            LinkSource::Files { files } if at < files.len() => {
                let LinkedFile { folder, file } = &mut files[at];
                (&*folder, file)
            }
            _ => break,
        };
        let followed = outgoing::follow(context, folder, anchor, catalog).await?;
        if let Followed::Doubt(text) = &followed {
            *doubt = Some(text.clone());
        }
        let found = match followed {
            Followed::At(now) if now.is_directory => Some(now.path),
            Followed::At(now) => now.file.map(|(file, _)| file.to_string()),
            _ if anchor.is_directory => Some(anchor.path.clone()),
            _ => {
                let namesake = catalog.inspect(context, folder, |_, versions| {
                    let mut files =
                        versions.iter().filter(|it| it.is_current() && it.kind == Kind::File);
                    files.rfind(|it| it.path.as_str() == anchor.path).map(|it| it.file)
                });
                namesake.await?.or(anchor.file.map(|(file, _)| file)).map(|file| file.to_string())
            }
        };
        if let Some(found) = found {
            *name = found;
        }
    }
    Ok(source)
}

/// Publishes at the link's address. The earlier approval holds until the upload has succeeded.
async fn replace(
    client: &Client,
    (mut record, served): (Record, Option<&Status>),
    proposal: &Proposal,
    events: &Sender<LinkEvent>,
) -> Result<(Link, Vec<Omitted>), ApiError> {
    let (identity, context) = (&*client.identity, &proposal.holders.context);
    let uploading = async {
        let (draft, _) = proposal.apply(client, &mut record).await?;
        if served.is_none() {
            register_again(client, &record).await?;
        }
        let staged = draft.stage(client, &record, context, Some(events)).await?;
        refuse_exposed(client, &record).await?;
        if record.reload(identity)?.revoked {
            return Err(ended());
        }
        record.save(identity).await?;
        Ok((staged.commit(client, &record).await?, staged))
    };
    let (status, staged) = proposal.holders.while_open(Box::pin(uploading)).await?;
    record.mark_published(identity, &staged.revision).await?;
    client.node.state::<Activity>().published(&record.id, &staged.omitted);
    Ok((record.describe(Some(status), LinkState::Active, false), staged.omitted))
}

/// Publishes under new keys, and revokes the address that a removed device knows.
async fn relocate(
    client: &Client,
    mut old: Record,
    proposal: &Proposal,
    password: Option<Secret>,
    events: &Sender<LinkEvent>,
) -> Result<(Link, Vec<Omitted>), ApiError> {
    let password = password.filter(|it| !it.0.is_empty());
    if old.head_key.has_password() && password.is_none() {
        let message = "the link's new address needs a password, because the old one is not stored";
        return Err(ApiError::new(Problem::USAGE, message).hint("… --password-file FILE"));
    }
    let traffic_bytes_max = old.approval.traffic_bytes_max;
    let (snapshot, expires_ms) = (old.snapshot, Some(old.expires_ms));
    let terms = Terms { password, snapshot, lifetime_s: 0, expires_ms, traffic_bytes_max };
    let established = establish(client, proposal, terms, events).await?;
    old.mark_revoked(&client.identity).await?;
    // Otherwise the upkeep finishes it, and status warns until then.
    let _ = withdraw(client, &mut old).await;
    Ok(established)
}
