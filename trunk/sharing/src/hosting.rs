//! Has the identity's cloud peer host a space.

use crate::access::manageable;
use crate::client::{Connection, Peers};
use crate::membership::{Membership, command, is_confirmed, person, soon};
use rhizome_api::space::{Role, SpaceInfo, SpaceRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_home::addresses_of;
use rhizome_identity::{Acceptance, DeviceId, DeviceKind, SpaceRule};
use rhizome_node::peers::addresses::tell_all;
use rhizome_node::peers::is_live;
use rhizome_node::{Caller, Identity};
use rhizome_replica::{Command, Replica, SpaceCommand};
use rhizome_space::{Person, Request, Response, error};

/// Adds the identity's cloud peer to a space and makes it the voter.
///
/// # Errors
///
/// Fails if the caller is not an owner, or no cloud peer is reachable or has space.
pub async fn host(caller: &Caller, request: SpaceRequest) -> Result<SpaceInfo, ApiError> {
    let membership = manageable(caller, &request.space)?;
    membership.when_ready().await?;
    let person = person(&membership.identity).await?;
    if membership.describe().await?.role != Some(Role::Owner) {
        return Err(error::rule(SpaceRule::NotOwner));
    }
    if person.hosts.is_empty() {
        let error = ApiError::new(Problem::PRECONDITION, "this identity has no cloud peer");
        return Err(error.hint("rhizome peer add INVITATION"));
    }
    let _turn = membership.slot.turn.lock().await;
    membership.add_host(&person, &*membership.ready()?).await?;
    membership.describe().await
}

impl Membership {
    /// Adds a host, unless the space has one. A host's address is saved last, so an interrupted
    /// attempt is repeated.
    pub(crate) async fn sponsor(&self, person: &Person, space: &Identity) -> Result<(), ApiError> {
        match rhizome_node::peers::hosts::known(space).await?.is_empty() {
            true => self.add_host(person, space).await,
            false => Ok(()),
        }
    }

    async fn add_host(&self, person: &Person, space: &Identity) -> Result<(), ApiError> {
        let (device, addresses) = self.enroll_host(person, space).await?;
        self.make_voter(space, device, &addresses).await.map(drop)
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

    /// Returns whether the change was confirmed in time.
    pub(crate) async fn make_voter(
        &self,
        space: &Identity,
        device: DeviceId,
        addresses: &[String],
    ) -> Result<bool, ApiError> {
        self.update(|entry| entry.note_voter(device, addresses)).await?;
        self.add_addresses(space, &self.entry()?)?;
        tell_all(&self.node, &self.ready()?);
        let has_vote = move |it: &Replica| it.control().state().voters() == [device];
        let moved = command(space, Command::Space(SpaceCommand::SetVoter { device })).await;
        if !soon(space, move |it| has_vote(it) && is_confirmed(it) && it.is_current()).await {
            return moved.map(|()| false);
        }
        Ok(true)
    }

    /// Frees the quota of a deleted space on the identity's hosts.
    pub(crate) async fn release(&self) -> Result<(), ApiError> {
        let (person, id) = (person(&self.identity).await?, self.identity.id());
        for host in self.hosts(&person)? {
            let mut host =
                Connection::open(&self.node, &id, &person.signing, &[host].into()).await?;
            host.call(&Request::Release { space: self.space }).await?;
        }
        Ok(())
    }

    fn hosts(&self, person: &Person) -> Result<Peers, ApiError> {
        let meta = self.identity.home.meta()?;
        Ok(person.hosts.iter().map(|host| (*host, addresses_of(&meta, host))).collect())
    }
}
