//! Has the identity's cloud peer host a space. Replacing a lost host needs a pod.

use super::{Membership, Peers};
use crate::Platform;
use rhizome_api::space::Role;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Gather;
use rhizome_identity::{Acceptance, DeviceId, DeviceKind, SpaceRule};
use rhizome_replica::{Command, Replica, SpaceCommand};
use rhizome_space::{Person, Request, Response, error};

impl Membership {
    /// Has a cloud peer host the space, unless one does.
    pub async fn host(&self, space: &dyn Platform) -> Result<(), ApiError> {
        let person = self.sponsoring_person().await?;
        let _turn = self.slot().turn().await;
        self.platform().sponsor(self, &person, space).await?;
        self.update(&|entry| entry.sponsor = true).await
    }

    /// The member's identity. Fails unless it owns the space and has a cloud peer.
    pub async fn sponsoring_person(&self) -> Result<Person, ApiError> {
        let person = self.person().await?;
        if self.describe().await?.role != Some(Role::Owner) {
            return Err(error::rule(SpaceRule::NotOwner));
        }
        if person.hosts.is_empty() { Err(no_cloud_peer()) } else { Ok(person) }
    }

    /// Has one of the person's hosts accept the space. Returns its key there, and its addresses.
    pub async fn enroll_host(
        &self,
        person: &Person,
        space: &dyn Platform,
    ) -> Result<(DeviceId, Vec<String>), ApiError> {
        let (hosts, id) = (self.hosts(person).await?, self.platform().identity().id());
        let mut host = self.platform().connect(id, &person.signing, &hosts).await?;
        let genesis = space.look(|it, _| it.control().genesis().clone()).await?;
        let offer = host.call(&Request::Sponsor { genesis: genesis.to_bytes().into() }).await?;
        let Response::Offer { device, signature } = offer else { return Err(offer.into_error()) };
        if !space.look(move |it, _| it.control().state().is_live(&device)).await? {
            let (root, kind) = (genesis.root(), DeviceKind::CloudPeer);
            let acceptance = Acceptance { root, signing: device, sealing: None, kind };
            self.run(space, Command::Admit { acceptance, signature, name: "cloud".into() }).await?;
        }
        host.perform(&space.look(|it, _| Request::host(it.control())).await?).await?;
        Ok((device, hosts[&host.peer()].clone()))
    }

    /// Hands the vote over, and waits until the current voter has confirmed that.
    pub async fn make_voter(
        &self,
        space: &dyn Platform,
        device: DeviceId,
        addresses: &[String],
    ) -> Result<(), ApiError> {
        self.update(&|entry| entry.note_voter(device, addresses)).await?;
        self.add_addresses(space, &self.entry()?).await?;
        self.platform().announce(self)?;
        // A new host must be reachable before the space depends on it.
        if !self.soon(space, move |it| it.reaches_voter(&device)).await {
            let message = "cannot connect to the cloud peer's copy of the space";
            return Err(ApiError::new(Problem::PEER_UNREACHABLE, message).hint("rhizome status"));
        }
        let has_vote = move |it: &Replica| it.control().committed_state().voters() == [device];
        let moved = self.run(space, Command::Space(SpaceCommand::SetVoter { device })).await;
        if self.soon(space, move |it| has_vote(it) && it.is_current()).await {
            return Ok(());
        }
        moved?;
        let message = "the space's current voter has not confirmed the move";
        Err(self.needs_reform(Problem::NOT_CONFIRMED, message)?)
    }

    /// An error whose remedy is a reform.
    pub fn needs_reform(&self, problem: Problem, message: &str) -> Result<ApiError, ApiError> {
        let hint =
            format!("if it is lost or was rolled back: rhizome space reform {}", self.argument()?);
        Ok(ApiError::new(problem, message).hint(hint))
    }

    /// Frees the quota of a deleted space on the identity's hosts, if it was ever hosted.
    pub(super) async fn release(&self) -> Result<(), ApiError> {
        let (platform, space) = (self.platform(), &*self.opened().await?);
        let hosts = space.look(|it, _| Person::of(it.control().state(), it.keys().signing()));
        let mut is_hosted = false;
        for host in hosts.await?.map(|it| it.hosts).unwrap_or_default() {
            is_hosted |= !platform.addresses(space, host).await?.is_empty();
        }
        if !is_hosted {
            return Ok(());
        }
        let (person, id) = (self.person().await?, platform.identity().id());
        for host in self.hosts(&person).await? {
            let mut host = platform.connect(id, &person.signing, &[host].gather()).await?;
            host.perform(&Request::Release { space: self.id() }).await?;
        }
        Ok(())
    }

    async fn hosts(&self, person: &Person) -> Result<Peers, ApiError> {
        let (identity, mut hosts) = (self.platform().identity(), Peers::new());
        for host in &person.hosts {
            hosts.insert(*host, self.platform().addresses(&*identity, *host).await?);
        }
        Ok(hosts)
    }
}

pub(super) fn no_cloud_peer() -> ApiError {
    ApiError::new(Problem::PRECONDITION, "this identity has no cloud peer")
        .hint("rhizome peer add INVITATION")
}
