//! Leaving a space, and taking a membership back with the recovery kit.

use crate::access::{lookup, manageable, usable};
use crate::departed::Unsent;
use crate::folder::Claim;
use crate::health::SyncWait;
use crate::keyring;
use crate::membership::{Membership, is_confirmed, person, soon};
use rhizome_api::space::{LeaveRequest, RescueRequest, SpaceInfo, SpaceState, UNCONFIRMED};
use rhizome_api::{ApiError, Empty, Problem, Secret};
use rhizome_home::clock;
use rhizome_identity::{DeviceKeys, PublicKeys, RecoveryKit};
use rhizome_node::{Caller, Identity};
use rhizome_space::Intent;
use rhizome_space::keyring::Entry;

/// Leaves a space and deletes this device's copy, after uploading what only this device has.
///
/// # Errors
///
/// Unless forced, fails if the upload stalls, the voter is unreachable or the space would have no
/// owner.
pub async fn leave(caller: &Caller, request: LeaveRequest) -> Result<Empty, ApiError> {
    let membership = manageable(caller, &request.space)?;
    crate::binding::check_unbound(&membership)?;
    let forced = format!("rhizome space leave {} --force", membership.argument()?);
    let with_way_out = |error: ApiError| {
        let step = error.hint.as_ref().map(|hint| format!("{hint}; ")).unwrap_or_default();
        error.hint(format!("{step}to delete this copy regardless: {forced}"))
    };
    // Before the lock, because an upload can take hours.
    let is_shared = !request.force && membership.upload().await.map_err(with_way_out)?;
    let _turn = membership.slot.turn.lock().await;
    if !request.force && !membership.entry()?.left {
        membership.resign(request.words.as_ref()).await.map_err(|error| {
            let is_stuck =
                [Problem::PEER_UNREACHABLE.id, Problem::PEER_REFUSED.id].contains(&&*error.id);
            if is_stuck { with_way_out(error) } else { error }
        })?;
    }
    membership.update(|entry| entry.left = true).await?;
    // An app may have written since the upload.
    if !(is_shared && membership.keep_if_unsent().await?) {
        membership.close(true)?;
    }
    Ok(Empty {})
}

/// Replaces the member key with the rescue key, and cuts off the member's other devices. Those
/// that still belong to the identity enroll again.
///
/// # Errors
///
/// Fails if the words are wrong, the voter is unreachable, or the member was removed.
pub async fn rescue(caller: &Caller, request: RescueRequest) -> Result<SpaceInfo, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    let hidden = |_| lookup(node, &identity, &request.space, |_| true);
    let membership = usable(caller, &request.space).or_else(hidden)?;
    let mut turn = membership.slot.turn.lock().await;
    let (person, current) = (person(&identity).await?, membership.entry()?);
    let (mut entry, rescue) = membership.rescue_key(&request.words)?;
    if current.member() != entry.member() {
        keyring::write(node, &identity, current.delete()?).await?;
    }
    let key = DeviceKeys::from_bytes(&clock::random());
    entry.left = false;
    entry.add_key(&person, &key, clock::now_ms());
    entry.wrap_rescue(&person, &rescue, &clock::random());
    membership.save(&entry, None).await?;
    let keep = Vec::from_iter(membership.replica()?.map(|space| space.handle.device()));
    membership.rekey(rescue, Intent::Rekey { new: PublicKeys::of(&key), keep }).await?;
    membership.reconcile(&mut turn).await?;
    membership.claim(&entry)?;
    let confirmed = soon(&*membership.ready()?, is_confirmed).await;
    let mut info = membership.describe().await?;
    info.warnings.extend((!confirmed).then(|| UNCONFIRMED.to_owned()));
    Ok(info)
}

impl Membership {
    /// Waits until deleting this copy loses nothing for the other members, and returns whether
    /// there are any.
    async fn upload(&self) -> Result<bool, ApiError> {
        let Some(space) = self.replica()? else { return Ok(false) };
        space.wake.notify_one();
        let mut wait = SyncWait::new(&space);
        loop {
            // A stale member list could miss a member who just joined.
            let is_synced = space.handle.look(|it, _| it.is_current() && it.has_settled()).await?;
            let info = self.describe().await?;
            let is_active = info.state == SpaceState::Active;
            let is_shared = info.members.iter().any(|member| !member.me) || self.is_kept();
            let unsent = if is_shared { self.unsent(&space).await? } else { None };
            if unsent.is_none() && (is_synced || !is_active) {
                return Ok(is_shared);
            }
            let may_sync = is_active && !unsent.is_some_and(|it| it.is_only_quarantined());
            if !may_sync || !wait.tick().await {
                return Err(self.refusal(&space, unsent, is_active).await?);
            }
        }
    }

    async fn refusal(
        &self,
        space: &Identity,
        unsent: Option<Unsent>,
        is_active: bool,
    ) -> Result<ApiError, ApiError> {
        let why =
            unsent.map_or("this device cannot sync with the space".into(), |it| it.to_string());
        let error = |problem| ApiError::new(problem, format!("cannot leave: {why}"));
        let first = if unsent.is_some_and(|it| it.is_only_quarantined()) {
            "quarantine list"
        } else if !is_active {
            "export FOLDER"
        } else {
            let advice = self.advice(space).await?;
            let causes = advice.iter().map(|finding| finding.detail.clone()).collect();
            let step = advice.last().and_then(|finding| finding.action.as_deref());
            let step = step.unwrap_or("try again when the space is online");
            return Ok(ApiError { causes, ..error(Problem::PEER_UNREACHABLE) }.hint(step));
        };
        Ok(error(Problem::PRECONDITION)
            .hint(format!("rhizome {first} --space {}", self.argument()?)))
    }

    /// Tells the other members, or the host if there are none.
    async fn resign(&self, words: Option<&Secret>) -> Result<(), ApiError> {
        let info = self.describe().await?;
        match (info.state, info.members.len()) {
            (SpaceState::Removed, _) => return Ok(()),
            (SpaceState::Active, 1) => {
                let hosts = rhizome_node::peers::hosts::known(&*self.ready()?).await?;
                return if hosts.is_empty() { Ok(()) } else { self.release().await };
            }
            _ => {}
        }
        let entry = self.entry()?;
        let keys = match words {
            Some(words) => vec![self.rescue_key(words)?.1],
            None => entry.keys(),
        };
        for key in keys {
            match self.petition(&key, &Intent::Leave).await {
                Err(error) if error.id == Problem::NOT_PERMITTED.id => {}
                outcome => return outcome.map(drop),
            }
        }
        Err(ApiError::new(Problem::PEER_REFUSED, "the space no longer accepts your member key"))
    }

    /// The rescue key and the entry that holds it: the keyring's, or else this device's copy.
    fn rescue_key(&self, words: &Secret) -> Result<(Entry, DeviceKeys), ApiError> {
        let kit = RecoveryKit::parse(words.expose())
            .map_err(|error| ApiError::from_error(Problem::KIT_WORDS, &error))?;
        let copy = Claim::read(&self.home()).map(|claim| claim.entry);
        let mut entries = [self.entry()?].into_iter().chain(copy);
        entries.find_map(|entry| entry.rescue_key(&kit).map(|key| (entry, key))).ok_or_else(|| {
            ApiError::new(Problem::KIT_OTHER, "this recovery kit does not belong to the member")
        })
    }
}
