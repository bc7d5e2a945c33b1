//! Creating and joining spaces.

use super::hosting::no_cloud_peer;
use super::{Freshness, Membership, Spaces, person};
use crate::quarantine;
use rhizome_api::space::{CreateRequest, JoinRequest, Role, SpaceInfo, SpaceState, UNCONFIRMED};
use rhizome_api::{ApiError, Problem, word};
use rhizome_block::Gather;
use rhizome_identity::{ControlLog, DeviceKeys, PublicKeys};
use rhizome_replica::{Access, NewMember, Replica, found_space};
use rhizome_request::api_error;
use rhizome_space::error::{checked_name, unexpected};
use rhizome_space::keyring::{Entry, Secrets, free_name};
use rhizome_space::{Device, Intent, InviteLink, Person, Petition, Request};

const DOWNLOADING: &str = "its documents are still downloading";

const ROLE_NOT_APPLIED: &str = "the invite's writer role was not applied, because you are already \
                                a reader; ask an owner to change your role";

/// The keys and name of a member who is about to create or join a space.
struct Newcomer {
    person: Person,
    app: Option<String>,
    name: String,
    secrets: Secrets,
    device: Device,
}

impl Newcomer {
    async fn new(spaces: &Spaces<'_>, name: Option<String>) -> Result<Self, ApiError> {
        let (app, platform) = (spaces.creator()?, spaces.platform());
        let name = checked_name(&name.unwrap_or(platform.member_name()?))?;
        let identity = &*platform.identity();
        let person = person(identity).await?;
        let device = Device { keys: platform.new_device_keys(), kind: person.kind };
        Ok(Self { person, app, name, secrets: Secrets::new(&identity.tick().entropy), device })
    }

    fn entry(&self, membership: &Membership, name: String) -> Entry {
        let tick = membership.platform().identity().tick();
        let mut entry = Entry::new(&self.person, membership.id(), name, &self.secrets, tick);
        entry.app.clone_from(&self.app);
        entry
    }
}

impl Spaces<'_> {
    /// Creates a space. If the cloud peer is unreachable, hosting is retried in the background.
    ///
    /// # Errors
    ///
    /// Fails if a name is invalid or taken, the identity has too many spaces, or other members
    /// could never reach the space. In a browser, that includes a refusal by the cloud peer.
    pub async fn create(&self, request: CreateRequest) -> Result<SpaceInfo, ApiError> {
        let (platform, new) = (self.platform(), Newcomer::new(self, request.member_name).await?);
        if !platform.profile().accepts_connections && request.local {
            let message = "a space without a cloud peer needs a native pod";
            return Err(ApiError::new(Problem::POD_NOT_UNDERSTOOD, message));
        }
        if !platform.profile().accepts_connections && new.person.hosts.is_empty() {
            return Err(no_cloud_peer());
        }
        let wanted = checked_name(&request.name)?;
        let name = free_name(&platform.entries(Freshness::Current)?, &wanted)?;
        if name != wanted && self.usable(&wanted).is_ok() {
            let error = ApiError::new(Problem::EXISTS, format!("space `{wanted}` already exists"));
            return Err(error.hint("rhizome space list"));
        }
        let (rescue, tick) = (PublicKeys::of(&new.secrets.rescue), platform.identity().tick());
        let owner = NewMember { keys: &new.secrets.member, rescue, name: &new.name };
        let genesis = found_space(&wanted, &owner, &new.device.as_new(), tick);
        let genesis = genesis.map_err(|error| api_error::invalid(&error))?;
        let membership = self.membership(genesis.identity_id());
        let mut turn = membership.slot().turn().await;
        let mut entry = new.entry(&membership, name);
        entry.sponsor = !request.local;
        entry.register(&new.person, new.device.keys.device_id());
        membership.install(&entry, &ControlLog::new(genesis), &new.device.keys).await?;
        membership.save(&entry, None).await?;
        match membership.reconcile(&mut turn).await {
            // No other device could ever get a copy from this one.
            Err(error)
                if error.id == Problem::PEER_REFUSED.id
                    && !platform.profile().accepts_connections =>
            {
                membership.delete(&entry).await?;
                platform.close(&membership, true).await?;
                let message = format!("cannot create the space: {}", error.message);
                Err(ApiError { message, ..error }
                    .hint("delete a space that you own, or ask the host's operator for more"))
            }
            // The space exists; a failure to host it becomes a warning.
            _ => membership.describe().await,
        }
    }

    /// Joins a space, and waits briefly for its documents. An interrupted join is resumed.
    ///
    /// # Errors
    ///
    /// Fails if the link is malformed, expired, used or revoked, the space is full, or its voter is
    /// unreachable.
    pub async fn join(&self, request: JoinRequest) -> Result<SpaceInfo, ApiError> {
        let (platform, link): (_, InviteLink) = (self.platform(), request.link.expose().parse()?);
        let mut new = Newcomer::new(self, request.member_name).await?;
        let name = checked_name(&request.name.unwrap_or_else(|| link.suggested_name()))?;
        let membership = self.membership(link.space);
        membership.await_keyring().await?;
        let mut turn = membership.slot().turn().await;
        let mut others = platform.entries(Freshness::Current)?.to_vec();
        others.retain(|entry| entry.space() != link.space);
        platform.check_role(&membership)?;
        let earlier = membership.find_entry()?;
        if let Some(earlier) = earlier.as_ref().filter(|entry| !entry.left) {
            if earlier.is_listed() || earlier.app != new.app && new.app.is_some() {
                self.usable(earlier.id())?;
            }
            if let Some(mut info) = membership.resume(&link, &mut turn).await? {
                if info.role == Some(Role::Reader) && membership.admits_writers(&link).await? {
                    info.warnings.push(ROLE_NOT_APPLIED.to_owned());
                }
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
        let log = match membership.redeem_as_stranded(&link, &mut new, &entry).await? {
            Some(log) => log,
            None => membership.redeem(&link, &new, &entry).await?,
        };
        let space = membership.install(&entry, &log, &new.device.keys).await?;
        *turn = None;
        let is_current = membership.soon(&*space, Replica::is_current).await;
        drop(space);
        membership.reconcile(&mut turn).await?;
        let mut info = membership.describe().await?;
        info.warnings.extend((!is_current).then(|| DOWNLOADING.to_owned()));
        if is_returning
            && quarantine::entries(&*membership.opened().await?)
                .await?
                .iter()
                .any(|it| !it.waiting().is_empty())
        {
            let review = format!("rhizome quarantine list --space {}", word(&entry.name));
            info.warnings
                .push(format!("some earlier changes are quarantined; review them: {review}"));
        }
        Ok(info)
    }
}

impl Membership {
    /// Lets a page receive the memberships of its identity's other devices. It would otherwise join
    /// as a second member.
    async fn await_keyring(&self) -> Result<(), ApiError> {
        let identity = &*self.platform().identity();
        if self.platform().profile().accepts_connections
            || self.find_entry()?.is_some()
            || self.soon(identity, Replica::is_current).await
            || !identity.look(|it, _| it.is_before_first_sync()).await?
        {
            return Ok(());
        }
        let message = "cannot join the space: this device has not synced with its account yet";
        Err(ApiError::new(Problem::SPACE_NOT_READY, message).hint("try again when it is online"))
    }

    /// Returns the space if the identity is still a member.
    async fn resume(
        &self,
        link: &InviteLink,
        turn: &mut Option<DeviceKeys>,
    ) -> Result<Option<SpaceInfo>, ApiError> {
        let before = self.describe().await?;
        let known = self.entry()?.voters().remove(&link.voter);
        // A page that joins on every load must not wait for the network.
        let is_active_page =
            self.platform().profile().is_page && before.state == SpaceState::Active;
        let has_addresses = |known: &Vec<_>| link.addresses.iter().all(|at| known.contains(at));
        if is_active_page && known.as_ref().is_some_and(has_addresses) {
            return Ok(Some(before));
        }
        // A connection to a former host does not show that the space works.
        let mut is_reached = before.connected;
        if (!before.connected || known.is_none()) && before.state != SpaceState::Removed {
            match self.follow_link(link).await {
                Ok(()) => is_reached = true,
                Err(error) => tracing::debug!(%error, "the link gives no newer address"),
            }
        }
        match self.reconcile(turn).await {
            Err(error) if error.id == Problem::NOT_PERMITTED.id => return Ok(None),
            Err(_) if is_active_page => {}
            outcome => outcome?,
        }
        if self.describe().await?.state == SpaceState::Removed {
            return Ok(None);
        }
        let space = self.opened().await?;
        let is_synced = match is_reached {
            true => self.soon(&*space, Replica::may_order).await,
            false => space.look(|it, _| it.may_order()).await?,
        };
        let mut info = self.describe().await?;
        info.warnings.extend((!is_synced).then(|| UNCONFIRMED.to_owned()));
        Ok(Some(info).filter(|info| info.state != SpaceState::Removed))
    }

    /// Whether the link is an open invite for writers. The voter is asked about an unknown one.
    async fn admits_writers(&self, link: &InviteLink) -> Result<bool, ApiError> {
        let (space, key) = (self.opened().await?, link.keys().device_id());
        let now_ms = space.tick().now_ms;
        let admits = move |it: &Replica, _: &Access<'_, '_>| {
            let invite = it.control().state().space()?.invite(&key)?;
            let is_open = invite.is_open() && invite.expires_ms > now_ms;
            Some(is_open && invite.role != rhizome_identity::Role::Reader)
        };
        let mut known = space.look(admits).await?;
        if known.is_none() && self.follow_link(link).await.is_ok() {
            known = space.look(admits).await?;
        }
        Ok(known == Some(true))
    }

    /// Adopts the link's voter, if the control log that it serves confirms it. This reconnects a
    /// member after the space has moved. The invite is not used up.
    async fn follow_link(&self, link: &InviteLink) -> Result<(), ApiError> {
        let (invite, peers) = (link.keys(), [(link.voter, link.addresses.clone())].gather());
        let mut voter = self.platform().connect(link.space, &invite.signing, &peers).await?;
        let petition = Petition::new(link.space, invite, Intent::Read);
        let first = petition.fetch();
        let log = voter.finish(&*self.platform().identity(), petition, first).await?;
        if !log.state().voters().contains(&link.voter) {
            return Err(unexpected());
        }
        self.update(&|entry| entry.note_voter(link.voter, &link.addresses)).await?;
        self.take(&log).await
    }

    /// Joins with this device's earlier keys, if it has written to the space and its enrollment was
    /// then undone. That returns those changes to the space. `None` if the device needs new keys.
    async fn redeem_as_stranded(
        &self,
        link: &InviteLink,
        new: &mut Newcomer,
        entry: &Entry,
    ) -> Result<Option<ControlLog>, ApiError> {
        let Some(space) = self.open().await? else { return Ok(None) };
        let is_stranded = space.look(|replica, _| {
            replica.control().state().device(&replica.device()).is_none()
                && replica.quarantined().iter().any(|range| range.log.author == replica.device())
        });
        if !is_stranded.await? {
            return Ok(None);
        }
        let fresh = std::mem::replace(&mut new.device.keys, self.platform().device_keys(&*space)?);
        drop(space);
        match self.redeem(link, new, entry).await {
            // An owner has just recorded these keys as removed.
            Err(error) if error.id == Problem::PRECONDITION.id => {
                new.device.keys = fresh;
                Ok(None)
            }
            outcome => outcome.map(Some),
        }
    }

    async fn redeem(
        &self,
        link: &InviteLink,
        new: &Newcomer,
        entry: &Entry,
    ) -> Result<ControlLog, ApiError> {
        let (clock, invite) = (&*self.platform().identity(), link.keys());
        let mut voter =
            self.platform().connect(link.space, &invite.signing, &entry.voters()).await?;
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
                petition.step(clock.tick(), voter.call(&request).await?)?.ok_or_else(unexpected)?;
        }
        // The keys are durable before the invite is used up.
        self.save(entry, None).await?;
        let outcome = voter.finish(clock, petition, request).await;
        let refusals = [Problem::INVITE_ENDED.id, Problem::TOO_LARGE.id];
        if outcome.as_ref().is_err_and(|error| refusals.contains(&&*error.id)) {
            self.delete(entry).await?;
        }
        outcome
    }
}
