//! The `proposal.*` methods, and the voter's inbox for readers' proposals.

use crate::client::{Connection, Peers};
use crate::membership::Membership;
use rhizome_api::proposal::{
    AcceptRequest, CreateRequest, ListAnswer, ListRequest, Proposal, ProposalRequest,
    ProposalStatus,
};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_doc::Batch;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_identity::{DeviceId, Role};
use rhizome_node::documents::linearizable_read;
use rhizome_node::documents::writes::{self, WAIT_DEFAULT, Wait};
use rhizome_node::{Caller, Identity};
use rhizome_replica::CommandError;
use rhizome_space::proposal::{Entry, Inbox, InboxRequest, Signed, entries, find};
use rhizome_space::{Request, Response, error};
use std::sync::Arc;
use std::time::Duration;

/// The file of the inbox, in the space's folder.
const INBOX_NOTE: &str = "proposals";

/// Attempts to commit a decision while other members change the same documents.
const ATTEMPTS_MAX: u32 = 8;

/// Listing continues without the inbox after this time.
const INBOX_TIMEOUT: Duration = Duration::from_secs(15);

/// Submits a proposal.
///
/// # Errors
///
/// Fails if it is invalid, or if the member is a reader and the voter is unreachable.
pub async fn create(caller: &Caller, request: CreateRequest) -> Result<Proposal, ApiError> {
    let space = space(caller)?;
    let keys = space.handle.look(|it, _| it.keys().signing().clone()).await?;
    let sign = || Signed::create(space.handle.index(), &keys, clock::now_ms(), request);
    let entry = Entry::from(block_in_place(sign)?);
    if may_write(&space).await? {
        writes::save(&*space, entry.signed.app(), &Batch::new(vec![entry.file()])).await?;
    } else {
        let signed = entry.signed.clone();
        let sealed = space.handle.look(move |it, _| signed.encrypt(it.keys(), clock::tick()));
        let sealed = sealed.await?.ok_or_else(|| error::command(&CommandError::Removed))?;
        call_inbox(caller, InboxRequest { add: Some(sealed.into()), remove: Vec::new() }).await?;
    }
    describe(&space, entry).await
}

/// Lists proposals.
///
/// # Errors
///
/// Fails if the request names no space.
pub async fn list(caller: &Caller, request: ListRequest) -> Result<ListAnswer, ApiError> {
    let (space, known) = (space(caller)?, known(caller, request.app.as_deref()).await?);
    let summaries = space.handle.look(move |it, _| known.iter().map(|e| e.summary(it)).collect());
    let mut proposals: Vec<Proposal> = summaries.await?;
    proposals.retain(|proposal| request.all || proposal.status == ProposalStatus::Open);
    Ok(ListAnswer { proposals })
}

/// Returns a proposal with its changes.
///
/// # Errors
///
/// Fails if there is no such proposal.
pub async fn show(caller: &Caller, request: ProposalRequest) -> Result<Proposal, ApiError> {
    let entry = find(known(caller, request.app.as_deref()).await?, &request.id)?;
    describe(&*space(caller)?, entry).await
}

/// Applies a proposal and closes it.
///
/// # Errors
///
/// Fails for a reader, offline, if it is already decided, or if a collision needs a choice.
pub async fn accept(caller: &Caller, request: AcceptRequest) -> Result<Proposal, ApiError> {
    decide(caller, request.app.as_deref(), &request.id, Some(&request)).await
}

/// Closes a proposal without applying it.
///
/// # Errors
///
/// Fails for a reader, offline, or if it is already decided.
pub async fn reject(caller: &Caller, request: ProposalRequest) -> Result<Proposal, ApiError> {
    decide(caller, request.app.as_deref(), &request.id, None).await
}

async fn decide(
    caller: &Caller,
    app: Option<&str>,
    id: &str,
    accept: Option<&AcceptRequest>,
) -> Result<Proposal, ApiError> {
    let (space, entry) = (space(caller)?, find(known(caller, app).await?, id)?);
    if !may_write(&space).await? {
        return Err(error::command(&CommandError::ReadOnly));
    }
    let (app, index) = (entry.signed.app(), space.handle.index());
    for attempt in 1.. {
        linearizable_read::meet(caller, &space, app, WAIT_DEFAULT).await?;
        let decision = block_in_place(|| entry.decide(index, accept, clock::random()))?;
        let wait = Wait::of(None, None);
        match writes::place(&*space, app, &decision.reads, decision.ops, wait).await {
            Ok(_) => break,
            Err(error) if error.id == Problem::ABORTED.id && attempt < ATTEMPTS_MAX => {}
            Err(error) => return Err(error),
        }
    }
    describe(&space, find(entries(index, Some(app), Vec::new())?, entry.path().id())?).await
}

async fn describe(space: &Identity, entry: Entry) -> Result<Proposal, ApiError> {
    let changes = block_in_place(|| entry.changes(space.handle.index()))?;
    Ok(Proposal { changes, ..space.handle.look(move |it, _| entry.summary(it)).await? })
}

/// The filed proposals and, if the voter is reachable, those in its inbox.
async fn known(caller: &Caller, app: Option<&str>) -> Result<Vec<Entry>, ApiError> {
    let (space, mut waiting) = (space(caller)?, Vec::new());
    if space.handle.look(|it, _| it.may_order()).await? {
        let collected = tokio::time::timeout(INBOX_TIMEOUT, collect(caller, &mut waiting)).await;
        if !matches!(collected, Ok(Ok(()))) {
            tracing::warn!(?collected, "cannot collect readers' proposals");
        }
    }
    block_in_place(|| entries(space.handle.index(), app, waiting))
}

/// Reads the inbox into `waiting`. A writer also moves the proposals into the space.
async fn collect(caller: &Caller, waiting: &mut Vec<Signed>) -> Result<(), ApiError> {
    let (space, items) = (space(caller)?, call_inbox(caller, InboxRequest::default()).await?);
    let opened = space.handle.look(move |replica, _| {
        let open = |item: Vec<u8>| Some((Signed::decrypt(replica.keys(), &item)?, item));
        items.into_iter().filter_map(open).collect::<Vec<_>>()
    });
    let mut opened = opened.await?;
    waiting.extend(opened.iter().map(|(signed, _)| signed.clone()));
    // Each new app costs the writer one of its logs, so that takes an explicit decision.
    let apps = rhizome_request::walk::apps(space.handle.index())?;
    opened.retain(|(signed, _)| apps.iter().any(|app| app == signed.app()));
    if opened.is_empty() || !may_write(&space).await? {
        return Ok(());
    }
    let (mut filed, wait) = (InboxRequest::default(), Wait::of(Some(Durability::Committed), None));
    for (signed, item) in opened {
        let entry = Entry::from(signed);
        let (app, index) = (entry.signed.app(), space.handle.index());
        if !matches!(space.handle.documents(app).committed(index, &entry.path()), Ok(Some(_))) {
            writes::place(&*space, app, &[(entry.path(), None)], vec![entry.file()], wait).await?;
        }
        filed.remove.push(item.into());
    }
    call_inbox(caller, filed).await.map(drop)
}

async fn call_inbox(caller: &Caller, request: InboxRequest) -> Result<Vec<Vec<u8>>, ApiError> {
    let (node, space) = (caller.node(), space(caller)?);
    let voter = Membership::new(node, &caller.person()?, space.id()).voter(&space).await?;
    let response = if voter.0 == space.handle.device() {
        serve_inbox(&space, voter.0, request).await?
    } else {
        let keys = space.handle.look(|it, _| it.keys().signing().clone()).await?;
        let mut voter = Connection::open(node, &space.id(), &keys, &Peers::from([voter])).await?;
        voter.call(&Request::Proposals(request)).await?
    };
    match response {
        Response::Proposals(items) => Ok(items.into_iter().map(|item| item.to_vec()).collect()),
        other => Err(other.into_error()),
    }
}

/// Handles a request on the space's actor, which serializes access to the file.
pub(crate) async fn serve_inbox(
    space: &Identity,
    caller: DeviceId,
    request: InboxRequest,
) -> Result<Response, ApiError> {
    let home = space.home.clone();
    let served = space.handle.look(move |replica, _| {
        let before = Inbox::load(home.note(INBOX_NOTE).as_deref())?;
        let mut inbox = before.clone();
        let response = inbox.handle(replica.control().state(), &caller, request)?;
        if inbox != before {
            home.write_note(INBOX_NOTE, &inbox.to_bytes())?;
        }
        Ok(response)
    });
    served.await?
}

async fn may_write(space: &Identity) -> Result<bool, ApiError> {
    let role = space.handle.look(|it, _| it.control().state().role_of(&it.device()));
    Ok(role.await? >= Some(Role::Writer))
}

fn space(caller: &Caller) -> Result<Arc<Identity>, ApiError> {
    let unnamed =
        || ApiError::new(Problem::USAGE, "proposals need a space").hint("add --space NAME");
    Some(caller.identity()?).filter(|it| it.is_space()).ok_or_else(unnamed)
}
