//! Creating and joining spaces.

use crate::access::{creator, usable};
use crate::client::Connection;
use crate::folder::take;
use crate::keyring;
use crate::membership::{Membership, person, soon};
use crate::stranded::quarantine_warning;
use rhizome_api::space::{CreateRequest, JoinRequest, SpaceInfo, SpaceState, UNCONFIRMED};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_identity::{ControlLog, DeviceKeys, PublicKeys};
use rhizome_node::{Caller, api_error};
use rhizome_replica::{NewMember, Replica, found_space};
use rhizome_space::error::{checked_name, unexpected};
use rhizome_space::keyring::{Entry, Secrets, free_name};
use rhizome_space::{Device, Intent, InviteLink, Person, Petition, Request};

const DOWNLOADING: &str = "its documents are still downloading";

/// The keys and name of a member who is about to create or join a space.
struct Newcomer {
    person: Person,
    app: Option<String>,
    name: String,
    secrets: Secrets,
    device: Device,
}

impl Newcomer {
    async fn new(caller: &Caller, name: Option<String>) -> Result<Self, ApiError> {
        let (app, identity) = (creator(caller)?, caller.person()?);
        let name = checked_name(&name.unwrap_or(identity.home.meta()?.name))?;
        let person = person(&identity).await?;
        let device = Device { keys: DeviceKeys::from_bytes(&clock::random()), kind: person.kind };
        Ok(Self { person, app, name, secrets: Secrets::new(&clock::random()), device })
    }

    fn entry(&self, membership: &Membership, name: String) -> Entry {
        let mut entry =
            Entry::new(&self.person, membership.space, name, &self.secrets, clock::tick());
        entry.app.clone_from(&self.app);
        entry
    }
}

/// Creates a space. If the cloud peer is unreachable, hosting is retried in the background.
///
/// # Errors
///
/// Fails if a name is invalid or taken, or the identity has too many spaces.
pub async fn create(caller: &Caller, request: CreateRequest) -> Result<SpaceInfo, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    let new = Newcomer::new(caller, request.member_name).await?;
    let wanted = checked_name(&request.name)?;
    let name = free_name(&keyring::read(node, &identity)?, &wanted)?;
    if name != wanted && usable(caller, &wanted).is_ok() {
        let error = ApiError::new(Problem::EXISTS, format!("space `{wanted}` already exists"));
        return Err(error.hint("rhizome space list"));
    }
    let rescue = PublicKeys::of(&new.secrets.rescue);
    let owner = NewMember { keys: &new.secrets.member, rescue, name: &new.name };
    let genesis = found_space(&wanted, &owner, &new.device.as_new(), clock::tick());
    let genesis = genesis.map_err(|error| api_error::invalid(&error))?;
    let membership = Membership::new(node, &identity, genesis.identity_id());
    let mut turn = membership.slot.turn.lock().await;
    let mut entry = new.entry(&membership, name);
    entry.sponsor = !request.local;
    entry.register(&new.person, new.device.keys.device_id());
    membership.install(&entry, &ControlLog::new(genesis), &new.device.keys).await?;
    membership.save(&entry, None).await?;
    // The space exists; a failure to host it becomes a warning.
    let _ = membership.reconcile(&mut turn).await;
    membership.describe().await
}

/// Joins a space, and waits briefly for its documents. An interrupted join is resumed.
///
/// # Errors
///
/// Fails if the link is malformed, expired, used or revoked, the space is full, or its voter is
/// unreachable.
pub async fn join(caller: &Caller, request: JoinRequest) -> Result<SpaceInfo, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    let link: InviteLink = request.link.expose().parse()?;
    let mut new = Newcomer::new(caller, request.member_name).await?;
    let suggested = link.suggested_name();
    let name = checked_name(request.name.as_ref().unwrap_or(&suggested))?;
    let membership = Membership::new(node, &identity, link.space);
    let mut turn = membership.slot.turn.lock().await;
    let mut others = keyring::read(node, &identity)?.to_vec();
    others.retain(|entry| entry.space() != link.space);
    membership.check_folder()?;
    let earlier = membership.find_entry()?;
    if let Some(earlier) = earlier.as_ref().filter(|entry| !entry.left) {
        if earlier.is_listed() || earlier.app != new.app && new.app.is_some() {
            usable(caller, earlier.id())?;
        }
        if let Some(info) = resume(&membership, &link, &mut turn).await? {
            return Ok(info);
        }
    }
    let mut entry = new.entry(&membership, free_name(&others, &name)?);
    let is_returning = earlier.is_some();
    // The newest entry counts, whatever the clocks say.
    entry.created_ms =
        entry.created_ms.max(earlier.map_or(0, |it| it.created_ms.saturating_add(1)));
    entry.note_voter(link.voter, &link.addresses);
    *turn = Some(new.device.keys.clone());
    let log = match redeem_as_stranded(&membership, &link, &mut new, &entry).await? {
        Some(log) => log,
        None => redeem(&membership, &link, &new, &entry).await?,
    };
    let space = membership.install(&entry, &log, &new.device.keys).await?;
    *turn = None;
    let is_current = soon(&space, Replica::is_current).await;
    drop(space);
    membership.reconcile(&mut turn).await?;
    let mut info = membership.describe().await?;
    info.warnings.extend((!is_current).then(|| DOWNLOADING.to_owned()));
    if is_returning {
        info.warnings.extend(quarantine_warning(&*membership.ready()?, &entry.name).await?);
    }
    Ok(info)
}

/// Returns the space if the identity is still a member.
async fn resume(
    membership: &Membership,
    link: &InviteLink,
    turn: &mut Option<DeviceKeys>,
) -> Result<Option<SpaceInfo>, ApiError> {
    let before = membership.describe().await?;
    // A connection to a former host does not show that the space works.
    let is_new = !membership.entry()?.voters().contains_key(&link.voter);
    let mut is_reached = before.connected;
    if (!before.connected || is_new) && before.state != SpaceState::Removed {
        match follow_link(membership, link).await {
            Ok(()) => is_reached = true,
            Err(error) => tracing::debug!(%error, "the link gives no newer address for the space"),
        }
    }
    match membership.reconcile(turn).await {
        Err(error) if error.id == Problem::NOT_PERMITTED.id => return Ok(None),
        outcome => outcome?,
    }
    if membership.describe().await?.state == SpaceState::Removed {
        return Ok(None);
    }
    let space = membership.ready()?;
    let is_synced = match is_reached {
        true => soon(&space, Replica::may_order).await,
        false => space.handle.look(|it, _| it.may_order()).await?,
    };
    let mut info = membership.describe().await?;
    info.warnings.extend((!is_synced).then(|| UNCONFIRMED.to_owned()));
    Ok(Some(info).filter(|info| info.state != SpaceState::Removed))
}

/// Adopts the link's voter, if the control log that it serves confirms it. This reconnects a member
/// after the space has moved. The invite is not used up.
async fn follow_link(membership: &Membership, link: &InviteLink) -> Result<(), ApiError> {
    let (invite, peers) = (link.keys(), [(link.voter, link.addresses.clone())].into());
    let mut voter =
        Connection::open(&membership.node, &link.space, &invite.signing, &peers).await?;
    let petition = Petition::new(link.space, invite, Intent::Read);
    let first = petition.fetch();
    let log = voter.finish(petition, first).await?;
    if !log.state().voters().contains(&link.voter) {
        return Err(unexpected());
    }
    membership.update(|entry| entry.note_voter(link.voter, &link.addresses)).await?;
    if let Some(space) = membership.replica()? {
        take(&space, &log).await?;
    }
    Ok(())
}

/// Joins with a stranded device's keys. Returns `None` if the device needs new ones.
async fn redeem_as_stranded(
    membership: &Membership,
    link: &InviteLink,
    new: &mut Newcomer,
    entry: &Entry,
) -> Result<Option<ControlLog>, ApiError> {
    let Some(keys) = membership.stranded_keys().await? else { return Ok(None) };
    let fresh = std::mem::replace(&mut new.device.keys, keys);
    match redeem(membership, link, new, entry).await {
        // An owner has just recorded these keys as removed.
        Err(error) if error.id == Problem::PRECONDITION.id => {
            new.device.keys = fresh;
            Ok(None)
        }
        outcome => outcome.map(Some),
    }
}

async fn redeem(
    membership: &Membership,
    link: &InviteLink,
    new: &Newcomer,
    entry: &Entry,
) -> Result<ControlLog, ApiError> {
    let (node, invite) = (&membership.node, link.keys());
    let mut voter = Connection::open(node, &link.space, &invite.signing, &entry.voters()).await?;
    let intent = Intent::Join {
        member: Box::new(new.secrets.member.clone()),
        rescue: PublicKeys::of(&new.secrets.rescue),
        name: new.name.clone(),
        device: new.device.clone(),
    };
    let mut petition = Petition::new(link.space, invite, intent);
    let mut request = petition.fetch();
    while matches!(request, Request::Fetch { .. }) {
        request =
            petition.step(clock::tick(), voter.call(&request).await?)?.ok_or_else(unexpected)?;
    }
    // The keys are durable before the invite is used up.
    membership.save(entry, None).await?;
    let outcome = voter.finish(petition, request).await;
    let refusals = [Problem::INVITE_ENDED.id, Problem::TOO_LARGE.id];
    if outcome.as_ref().is_err_and(|error| refusals.contains(&&*error.id)) {
        keyring::write(node, &membership.identity, entry.delete()?).await?;
    }
    outcome
}
