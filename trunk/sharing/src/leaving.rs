//! Leaving a space, and taking a membership back with the recovery kit.

use crate::access::{lookup, manageable, usable};
use crate::folder::Claim;
use crate::keyring;
use crate::membership::{Membership, person, soon};
use rhizome_api::space::{LeaveRequest, RescueRequest, SpaceInfo, SpaceState};
use rhizome_api::{ApiError, Empty, Problem, Secret, word};
use rhizome_home::clock;
use rhizome_identity::{DeviceKeys, PublicKeys, RecoveryKit};
use rhizome_node::Caller;
use rhizome_replica::Replica;
use rhizome_space::Intent;
use rhizome_space::keyring::Entry;

/// Holds the time at which this device learned that the member left.
const LEFT_NOTE: &str = "left";

/// Other devices keep their copy this long, in case a stolen device left the space.
const LEFT_KEPT_MS: u64 = 14 * 24 * 60 * 60 * 1000;

/// Leaves a space and deletes this device's copy.
///
/// # Errors
///
/// Unless forced, fails if the voter is unreachable or the space would have no owner.
pub async fn leave(caller: &Caller, request: LeaveRequest) -> Result<Empty, ApiError> {
    let membership = manageable(caller, &request.space)?;
    crate::binding::check_unbound(&membership)?;
    let _turn = membership.slot.turn.lock().await;
    if !request.force {
        membership.resign(request.words.as_ref()).await.map_err(|error| {
            let forced = format!("rhizome space leave {} --force", word(&request.space));
            let is_stuck =
                [Problem::PEER_UNREACHABLE.id, Problem::PEER_REFUSED.id].contains(&&*error.id);
            if is_stuck { error.hint(forced) } else { error }
        })?;
    }
    membership.update(|entry| entry.left = true).await?;
    membership.close(true).map(|()| Empty {})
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
    membership.describe().await
}

impl Membership {
    /// Tells the other members, or the host if there are none.
    async fn resign(&self, words: Option<&Secret>) -> Result<(), ApiError> {
        // Unsent changes would be lost, and a stale list could miss a member who just joined.
        let is_synced = |it: &Replica| it.is_current() && it.all_committed();
        if self.describe().await?.state == SpaceState::Active
            && !soon(&*self.ready()?, is_synced).await
        {
            let message = "cannot leave: this device cannot sync with the space";
            return Err(ApiError::new(Problem::PEER_UNREACHABLE, message));
        }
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

    /// Closes a space that the member left on another device, and later deletes it.
    pub(crate) fn retire(&self) -> Result<(), ApiError> {
        let (home, now_ms) = (self.home(), clock::now_ms());
        if !home.dir().exists() || self.check_folder().is_err() {
            return Ok(());
        }
        let since_ms = home.note(LEFT_NOTE).and_then(|note| serde_json::from_slice(&note).ok());
        if since_ms.is_none() {
            home.write_note(LEFT_NOTE, now_ms.to_string().as_bytes())?;
        }
        self.close(since_ms.is_some_and(|since| now_ms.saturating_sub(since) > LEFT_KEPT_MS))
    }

    pub(crate) fn cancel_retirement(&self) {
        self.home().remove_note(LEFT_NOTE);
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
