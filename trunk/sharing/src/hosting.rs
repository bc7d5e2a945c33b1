//! Has the identity's cloud peer host a space.

use crate::access::manageable;
use crate::client::{Connection, Peers};
use crate::diagnosis::{QUOTA_USED_UP, RAISE_QUOTA};
use crate::health::{Fault, SyncWait, overlap};
use crate::membership::{Membership, command, confirmation, is_confirmed, person, soon};
use crate::takeover::take_vote;
use rhizome_api::space::{Role, SpaceInfo, SpaceRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_home::addresses_of;
use rhizome_home::blocking::block_in_place;
use rhizome_identity::{Acceptance, DeviceId, DeviceKind, SpaceRule};
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::peers::addresses::tell_all;
use rhizome_node::peers::is_live;
use rhizome_node::{Caller, Identity};
use rhizome_replica::{Command, Replica, RevokeReason, SpaceCommand};
use rhizome_space::{Person, Request, Response, error};

/// Adds the identity's cloud peer to a space, makes it the voter, and waits until it has the space.
///
/// # Errors
///
/// Fails if the caller is not an owner, no cloud peer is reachable or has space, or the current
/// voter does not confirm the move.
pub async fn host(caller: &Caller, request: SpaceRequest) -> Result<SpaceInfo, ApiError> {
    let membership = manageable(caller, &request.space)?;
    let space = membership.when_ready().await?;
    let person = person(&membership.identity).await?;
    if membership.describe().await?.role != Some(Role::Owner) {
        return Err(error::rule(SpaceRule::NotOwner));
    }
    if person.hosts.is_empty() {
        let error = ApiError::new(Problem::PRECONDITION, "this identity has no cloud peer");
        return Err(error.hint("rhizome peer add INVITATION"));
    }
    let turn = membership.slot.turn.lock().await;
    let health = membership.probe(&space).await?;
    let abandoned = health.voter().filter(|voter| health.is_abandoned(voter));
    match (health.fault(), abandoned) {
        (None, None) => {}
        (None, Some(old)) => membership.evacuate(&person, &space, old.id).await?,
        // An empty host must not continue its old generation: it would sign positions twice.
        (Some(Fault::CopyLost), _) | (Some(Fault::Unreachable), Some(_)) => {
            membership.check_reform(&space, &health)?;
            take_vote(&space).await?;
        }
        (Some(_), _) => {
            let message = "cannot move the space: its current voter is not confirming changes";
            return Err(membership.needs_reform(Problem::PRECONDITION, message)?);
        }
    }
    let host = membership.add_host(&person, &space).await?;
    membership.update(|entry| entry.sponsor = true).await?;
    drop(turn);
    membership.verify_host(&space, host).await?;
    membership.describe_since(&health).await
}

/// Waits until `host` has this device's order and attachments.
pub(crate) async fn until_stored(space: &Identity, host: DeviceId) -> Result<(), ApiError> {
    let end = space.handle.look(|replica, _| replica.applied().i).await?;
    let mut wait = SyncWait::new(space);
    loop {
        let mut facts = Facts::of(space).await?;
        block_in_place(|| facts.count_attachments(space.handle.index()))?;
        if space.full_hosts().get(&host) == Some(&true) {
            return Err(ApiError::new(Problem::QUOTA, QUOTA_USED_UP).hint(RAISE_QUOTA));
        }
        let peer = facts.status.peers.iter().find(|peer| peer.device == host && peer.greeted);
        // A sole voter acknowledges events, but not the order.
        let is_voter = facts.deciding == [host];
        if peer.is_some_and(|peer| peer.order_at >= end || is_voter && peer.lacking == 0)
            && !facts.status.left_behind.contains(&host)
            && facts.lacks_attachments(&host) == 0
        {
            return Ok(());
        }
        if !wait.tick().await {
            let message = "the cloud peer has not received the whole space yet";
            return Err(ApiError::new(Problem::NOT_CONFIRMED, message).hint("rhizome status"));
        }
    }
}

/// Removes a host that no longer votes, so that it stops counting as a copy.
pub(crate) async fn remove_host(space: &Identity, device: DeviceId) -> Result<(), ApiError> {
    command(space, Command::Revoke { device, reason: RevokeReason::Retired }).await?;
    confirmation(space, "the removal of the old cloud peer").await
}

impl Membership {
    /// Adds a host, unless the space has one that can return. A host's address is saved last, so an
    /// interrupted attempt is repeated.
    pub(crate) async fn sponsor(&self, person: &Person, space: &Identity) -> Result<(), ApiError> {
        let health = self.health(space).await?;
        let facts = health.facts();
        let has_host = health.hosts().any(|host| {
            let is_gone = health.is_abandoned(host) && facts.missed(&host.id).is_some();
            facts.address(host).is_some() && facts.replaced(host).is_none() && !is_gone
        });
        if has_host { Ok(()) } else { self.add_host(person, space).await.map(drop) }
    }

    /// Makes one of the person's cloud peers the voter, and removes the hosts that it replaces.
    pub(crate) async fn add_host(
        &self,
        person: &Person,
        space: &Identity,
    ) -> Result<DeviceId, ApiError> {
        let (device, addresses) = self.enroll_host(person, space).await?;
        let health = self.health(space).await?;
        let facts = health.facts();
        let is_replaced = |host: &&Member| {
            let is_gone = health.is_abandoned(host)
                || overlap(&addresses_of(&facts.meta, &host.id), &addresses);
            let is_in_use = facts.is_connected(&host.id) || facts.voters.contains(&host.id);
            host.id != device && is_gone && !is_in_use
        };
        for host in Vec::from_iter(health.hosts().filter(is_replaced).map(|host| host.id)) {
            remove_host(space, host).await?;
        }
        self.make_voter(space, device, &addresses).await.map(|()| device)
    }

    /// Has one of the person's hosts accept the space. Returns its key there, and its addresses.
    pub(crate) async fn enroll_host(
        &self,
        person: &Person,
        space: &Identity,
    ) -> Result<(DeviceId, Vec<String>), ApiError> {
        let (hosts, id) = (self.hosts(person)?, self.identity.id());
        let mut host = Connection::open(&self.node, &id, &person.signing, &hosts).await?;
        let genesis = space.home.genesis()?;
        let offer = host.call(&Request::Sponsor { genesis: genesis.to_bytes().into() }).await?;
        let Response::Offer { device, signature } = offer else { return Err(offer.into_error()) };
        if !is_live(space, device).await {
            let (root, kind) = (genesis.root(), DeviceKind::CloudPeer);
            let acceptance = Acceptance { root, signing: device, sealing: None, kind };
            command(space, Command::Admit { acceptance, signature, name: "cloud".into() }).await?;
        }
        match host.call(&space.handle.look(|it, _| Request::host(it.control())).await?).await? {
            Response::Done => {}
            other => return Err(other.into_error()),
        }
        Ok((device, hosts[&host.peer()].clone()))
    }

    /// Hands the vote over, and waits until the current voter has confirmed that.
    pub(crate) async fn make_voter(
        &self,
        space: &Identity,
        device: DeviceId,
        addresses: &[String],
    ) -> Result<(), ApiError> {
        self.update(|entry| entry.note_voter(device, addresses)).await?;
        self.add_addresses(space, &self.entry()?)?;
        tell_all(&self.node, &self.ready()?);
        // A new host must be reachable before the space depends on it.
        if !soon(space, move |it| it.reaches_voter(&device)).await {
            let message = "cannot connect to the cloud peer's copy of the space";
            return Err(ApiError::new(Problem::PEER_UNREACHABLE, message).hint("rhizome status"));
        }
        let has_vote = move |it: &Replica| it.control().committed_state().voters() == [device];
        let moved = command(space, Command::Space(SpaceCommand::SetVoter { device })).await;
        if soon(space, move |it| has_vote(it) && it.is_current()).await {
            return Ok(());
        }
        moved?;
        let message = "the space's current voter has not confirmed the move";
        Err(self.needs_reform(Problem::NOT_CONFIRMED, message)?)
    }

    /// Waits until the voting `host` has the space and has confirmed a key rotation. The handover
    /// does not show that it works, because the previous voter confirms that.
    pub(crate) async fn verify_host(
        &self,
        space: &Identity,
        host: DeviceId,
    ) -> Result<(), ApiError> {
        until_stored(space, host).await?;
        command(space, Command::Rotate).await?;
        if soon(space, is_confirmed).await {
            return Ok(());
        }
        let message = "the cloud peer stores the space, but is not confirming changes";
        Err(self.needs_reform(Problem::NOT_CONFIRMED, message)?)
    }

    fn needs_reform(&self, problem: Problem, message: &str) -> Result<ApiError, ApiError> {
        let hint =
            format!("if it is lost or was rolled back: rhizome space reform {}", self.argument()?);
        Ok(ApiError::new(problem, message).hint(hint))
    }

    /// Frees the quota of a deleted space on the identity's hosts.
    pub(crate) async fn release(&self) -> Result<(), ApiError> {
        let (person, id) = (person(&self.identity).await?, self.identity.id());
        for host in self.hosts(&person)? {
            let mut host =
                Connection::open(&self.node, &id, &person.signing, &[host].into()).await?;
            match host.call(&Request::Release { space: self.space }).await? {
                Response::Done => {}
                other => return Err(other.into_error()),
            }
        }
        Ok(())
    }

    fn hosts(&self, person: &Person) -> Result<Peers, ApiError> {
        let meta = self.identity.home.meta()?;
        Ok(person.hosts.iter().map(|host| (*host, addresses_of(&meta, host))).collect())
    }
}
