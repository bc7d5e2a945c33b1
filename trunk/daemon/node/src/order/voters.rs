//! Who votes on the order. The replica chooses, and is told here who is there and which hosts have
//! no room.
//!
//! A full host does not hold what is written from then on, so others take its vote over. It gets
//! one back only after it had room for a day, and holds everything: whoever votes and lacks an
//! event holds up all that comes after it.

use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::peers::last_seen;
use rhizome_cluster::VoterPolicy;
use rhizome_home::IdentityMeta;
use rhizome_home::clock;
use rhizome_identity::{Capability, Device, DeviceId, DeviceKind};
use rhizome_replica::{Command, Replica};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::timeout;

/// How long a voter may be away before others take its place: longer than a restart or a walk out
/// of the network, and short beside a day without one.
const AWAY_MS: u64 = 15 * 60 * 1000;

/// How long a device that was alone is given to hear of the others.
const BACK_MS: u64 = 2 * 60 * 1000;

/// How long a host that was full gets no vote. Each change of voters is a record that every device
/// keeps, and a host may say what it likes.
const FULL_MS: u64 = 24 * 60 * 60 * 1000;

/// How long a device may take to catch up with what was confirmed before it takes a vote over.
const CURRENT_WITHIN: Duration = Duration::from_secs(60);

/// How long a device that has connected may take to say where it stands.
const HELLO_WITHIN: Duration = Duration::from_secs(5);

/// A link begins. A device that has heard nobody for long does not know yet who is away: it
/// was itself, perhaps, and the links that it has are of before it slept.
pub fn note_link(identity: &Identity) {
    if identity.hosted {
        return;
    }
    let (heard, now_ms) = (identity.home.meta().unwrap_or_default().heard_ms, clock::now_ms());
    if heard.values().all(|then| now_ms.abs_diff(*then) > AWAY_MS / 2) {
        identity.back_ms.store(now_ms, Ordering::Relaxed);
    }
}

/// Lets the replica choose voters for the devices that are there now.
pub async fn plan_voters(identity: &Arc<Identity>) {
    hear_who_follows(identity).await;
    if !reaches_most(identity).await {
        return;
    }
    if !is_held_up(identity).await {
        return plan(identity, present(identity).await, VoterPolicy::default()).await;
    }
    let identity = Arc::clone(identity);
    identity.tasks().spawn(async move {
        // Whoever lacks what was confirmed could not go on from there.
        let current = identity.handle.until(Replica::is_current);
        if timeout(CURRENT_WITHIN, current).await.is_ok_and(|known| known.is_ok()) {
            plan(&identity, connected(&identity), VoterPolicy::default()).await;
        }
    });
}

/// Plans for a device that dialled this one and may not do it itself. One end of a link plans:
/// of two records that are written at once, one is in vain.
pub async fn plan_in_place_of(identity: Arc<Identity>, device: DeviceId) {
    let is_ours = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        let administers = |one: &DeviceId| state.may(one, Capability::Admin);
        let may_vote = state.may(&device, Capability::Sequencer);
        may_vote && !administers(&device) && administers(&replica.device())
    });
    if is_ours.await.unwrap_or(false) {
        plan_voters(&identity).await;
    }
}

/// Lets it choose among the person's own devices that are connected at this moment.
pub async fn plan_own_voters(identity: &Identity) {
    hear_who_follows(identity).await;
    plan(identity, connected(identity), VoterPolicy { private: true }).await;
}

/// Whoever cannot follow a reform would confirm nothing, and their hello tells.
async fn hear_who_follows(identity: &Identity) {
    let _ = timeout(HELLO_WITHIN, identity.handle.until(Replica::knows_who_follows)).await;
}

async fn plan(identity: &Identity, present: BTreeSet<DeviceId>, policy: VoterPolicy) {
    let (full, unheard) = (without_room(identity).await, unheard(identity).await);
    let command = Command::PlanVoters { present, full, unheard, policy };
    if let Err(error) = identity.handle.command(command).await {
        tracing::debug!(%error, "cannot change the voters");
    }
}

/// Notes whether a host is full. Who should vote depends on that.
pub async fn hear_room(identity: &Arc<Identity>, device: DeviceId, is_full: bool) {
    let holds_keys = identity.handle.look(move |replica, _| {
        replica.control().state().device(&device).is_some_and(Device::holds_keys)
    });
    if holds_keys.await.unwrap_or(false)
        || identity.full_hosts().insert(device, is_full) == Some(is_full)
    {
        return;
    }
    if is_full {
        withhold_vote(identity, device);
    }
    // What the host says next ends the hearing of this.
    let identity = Arc::clone(identity);
    identity.tasks().spawn(async move { plan_voters(&identity).await });
}

/// Keeps the planner from making a host the voter for a day, because it cannot confirm changes.
pub fn withhold_vote(identity: &Identity, host: DeviceId) {
    let noted = identity.home.change_meta(|meta| {
        meta.full_ms.insert(host.to_string(), clock::now_ms());
    });
    if let Err(error) = noted {
        tracing::warn!(%error, "cannot record that a host must not vote");
    }
}

/// Lets others vote than a host that is full: when it said so, another change may have been under
/// way.
pub async fn relieve(identity: &Arc<Identity>) {
    if is_held_up(identity).await {
        plan_voters(identity).await;
    }
}

/// Plans anew where a host was full: it may have had room for a day by now, or hold everything, and
/// nobody says so. Likewise where a voter was removed by a device that may not plan, or has been
/// off for long: the next one that goes might be one too many.
pub async fn look_again(identity: &Arc<Identity>) {
    let is_one_removed = identity.handle.look(|replica, _| {
        let state = replica.control().state();
        state.voters().iter().any(|voter| !state.is_live(voter))
    });
    if is_one_removed.await.unwrap_or(false)
        || was_any_full(identity)
        || is_one_off(identity).await
        || is_host_without_vote(identity).await
    {
        plan_voters(identity).await;
    }
}

/// Whether a connected host does not vote. The plan that its connection started has no effect if
/// another change of voters is in progress.
async fn is_host_without_vote(identity: &Identity) -> bool {
    let hosts = Vec::from_iter(identity.full_hosts().keys().copied());
    if hosts.is_empty() || identity.is_space() {
        return false;
    }
    let voters = voters(identity).await;
    hosts.iter().any(|host| !voters.contains(host))
}

async fn is_one_off(identity: &Identity) -> bool {
    let (mut missed, connected) = (voters(identity).await, connected(identity));
    missed.retain(|voter| *voter != identity.handle.device && !connected.contains(voter));
    if missed.is_empty() {
        return false;
    }
    let present = present(identity).await;
    missed.iter().any(|voter| !present.contains(voter))
}

/// Whether most voters are connected. A change that is written otherwise takes effect when they are
/// back, and may then leave the order to one that was here a moment ago and is off by now.
async fn reaches_most(identity: &Identity) -> bool {
    let (voters, connected) = (voters(identity).await, connected(identity));
    let is_here =
        |voter: &&DeviceId| **voter == identity.handle.device || connected.contains(voter);
    voters.iter().filter(is_here).count() > voters.len() / 2
}

/// Whether a host that is full votes.
async fn is_held_up(identity: &Identity) -> bool {
    let full = full(identity);
    !full.is_empty() && voters(identity).await.iter().any(|voter| full.contains(voter))
}

async fn voters(identity: &Identity) -> Vec<DeviceId> {
    let voters = identity.handle.look(|replica, _| replica.control().state().voters().to_vec());
    voters.await.unwrap_or_default()
}

fn connected(identity: &Identity) -> BTreeSet<DeviceId> {
    identity.connections().devices()
}

/// Devices that are connected, and voters that were a moment ago: who starts anew, or whom we have
/// not met yet since we did or came back, keeps its vote.
async fn present(identity: &Identity) -> BTreeSet<DeviceId> {
    last_seen::note_relayed(identity).await;
    let (meta, voters) = (identity.home.meta().unwrap_or_default(), voters(identity).await);
    // What lies far ahead was noted by a clock that has been corrected since.
    let is_lately = |ms: u64| ms.abs_diff(clock::now_ms()) <= AWAY_MS;
    let back_ms = identity.back_ms.load(Ordering::Relaxed);
    let is_new_here = is_lately(identity.opened_ms) || back_ms.abs_diff(clock::now_ms()) <= BACK_MS;
    let lately = |voter: &&DeviceId| is_new_here || voted_ms(&meta, &voters, voter).any(is_lately);
    connected(identity).into_iter().chain(voters.iter().filter(lately).copied()).collect()
}

/// When a voter was last known to take part: it was heard here, or by another voter. Two computers
/// behind routers both vote through the cloud peer.
fn voted_ms(
    meta: &IdentityMeta,
    voters: &[DeviceId],
    voter: &DeviceId,
) -> impl Iterator<Item = u64> {
    let id = voter.to_string();
    let is_voter = |by: &str| by.parse().is_ok_and(|by| voters.contains(&by));
    let told_ms = meta.heard_of.get(&id).filter(|word| is_voter(&word.by)).map(|word| word.at_ms);
    told_ms.into_iter().chain(meta.heard_ms.get(&id).copied())
}

/// Hosts that are connected and said that they are full.
fn full(identity: &Identity) -> BTreeSet<DeviceId> {
    let told = identity.full_hosts();
    told.iter().filter(|(_, is_full)| **is_full).map(|(host, _)| *host).collect()
}

/// The same, and hosts that get no vote again yet.
async fn without_room(identity: &Identity) -> BTreeSet<DeviceId> {
    let (mut hosts, now_ms) = (full(identity), clock::now_ms());
    // Most hosts never were, and every connection asks.
    if !was_any_full(identity) {
        return hosts;
    }
    let Ok(facts) = Facts::of(identity).await else { return hosts };
    let rests = |host: &DeviceId| {
        let full_ms = facts.meta.full_ms.get(&host.to_string());
        full_ms.is_some_and(|then| !may_vote_again(*then, now_ms, facts.holds_everything(host)))
    };
    let others = facts.others().map(|one| one.id).filter(|one| !facts.voters.contains(one));
    hosts.extend(others.filter(rests));
    hosts
}

/// Whether a host may vote that was full at some time, which a clock may have noted that was ahead.
const fn may_vote_again(full_ms: u64, now_ms: u64, holds_everything: bool) -> bool {
    now_ms.abs_diff(full_ms) > FULL_MS && holds_everything
}

fn was_any_full(identity: &Identity) -> bool {
    identity.home.meta().is_ok_and(|meta| !meta.full_ms.is_empty())
}

/// Hosts that have not said whether they are.
async fn unheard(identity: &Identity) -> BTreeSet<DeviceId> {
    let told = identity.full_hosts().clone();
    let look = identity.handle.look(move |replica, _| {
        let is_host = |one: &Device| one.certificate.body().kind == DeviceKind::CloudPeer;
        let hosts = replica.control().state().devices().filter(|(_, one)| is_host(one));
        hosts.map(|(host, _)| host).filter(|host| !told.contains_key(host)).collect()
    });
    look.await.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::{DeviceId, FULL_MS, IdentityMeta, may_vote_again, voted_ms};
    use rhizome_home::Hearsay;

    #[test]
    fn a_voter_takes_part_by_the_word_of_another_voter_only() {
        let [laptop, cloud] = [1, 2].map(|n| DeviceId([n; 32]));
        let word = Hearsay { by: cloud.to_string(), at_ms: 9 };
        let meta = IdentityMeta {
            heard_ms: [(laptop.to_string(), 7)].into(),
            heard_of: [(laptop.to_string(), word)].into(),
            ..IdentityMeta::default()
        };
        assert_eq!(voted_ms(&meta, &[laptop, cloud], &laptop).max(), Some(9));
        assert_eq!(voted_ms(&meta, &[laptop], &laptop).max(), Some(7));
    }

    #[test]
    fn a_host_that_was_full_votes_after_a_day_with_room_and_with_everything() {
        assert!(may_vote_again(7, 8 + FULL_MS, true));
        assert!(!may_vote_again(7, 8 + FULL_MS, false));
        assert!(!may_vote_again(7, 7 + FULL_MS, true));
        // A clock that was put back tells nothing.
        assert!(!may_vote_again(7, 0, true));
        assert!(may_vote_again(8 + FULL_MS, 7, true), "it was noted by a clock far ahead");
    }
}
