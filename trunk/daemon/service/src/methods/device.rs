//! Devices of the identity: seeing, naming and losing them. Linking is `linking`'s.

use crate::methods::alarm::confirmed_two_orders;
use rhizome_api::device::{
    AwayAnswer, AwayRequest, CopiedRequest, Device, KeepAnswer, KeepRequest, ListAnswer,
    LostAnswer, LostRequest, PromoteRequest, RenameAnswer, RenameRequest,
};
use rhizome_api::{ApiError, Empty, Problem, word};
use rhizome_home::clock;
use rhizome_identity::{ControlBody, ControlRecord, DeviceId, DeviceKind, EpochId};
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::{self, Lease};
use rhizome_node::identity::copied::CopyRecord;
use rhizome_node::identity::device::checked_name;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::identity::handle::AskError;
use rhizome_node::identity::membership::{
    SUCCEEDS, may_reform_alone, may_remove_alone, only_others_may, parse_kit, reform_by_kit,
    remove_by_kit,
};
use rhizome_node::identity::{Identity, admins};
use rhizome_node::order::voters::{plan_own_voters, plan_voters};
use rhizome_replica::{Access, Command, CommandError, ReformPlan, Replica, RevokeReason};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tokio::task::block_in_place;

/// How long removing a device waits for its place in the order before it answers without.
const PLACE_WAIT: Duration = Duration::from_secs(2);

/// The same, where the device may have led the voters, and the others elect one first.
const ELECTION_WAIT: Duration = Duration::from_secs(6);

/// How long others have to order before a cloud peer leaves, and how often it is looked.
const HAND_OVER_WAIT: Duration = Duration::from_secs(10);
const HAND_OVER_PAUSE: Duration = Duration::from_millis(200);

/// The devices of the identity.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let mut facts = Facts::of(&identity).await?;
    facts.overlook_stalled(&identity);
    block_in_place(|| facts.count_attachments(identity.handle.index()))?;
    Ok(ListAnswer { devices: facts.devices() })
}

/// Gives a device another name, which every device of the identity shows.
pub async fn rename(caller: &Caller, request: RenameRequest) -> Result<RenameAnswer, ApiError> {
    let identity = caller.identity()?;
    let name = checked_name(&request.name)?;
    let facts = Facts::of(&identity).await?;
    let id = facts.find(&request.device)?.id;
    if facts.members.values().any(|one| one.live && one.id != id && one.name == name) {
        let message = format!("a device named `{name}` already exists");
        return Err(ApiError::new(Problem::EXISTS, message).hint("rhizome device list"));
    }
    let renamed = identity.handle.command(Command::Rename { device: id, name }).await;
    if let Err(AskError::Refused(CommandError::NoAdmin)) = &renamed {
        return Err(only_others_may(&identity, &facts).await?);
    }
    renamed?;
    Ok(RenameAnswer { device: shown(&Facts::of(&identity).await?, &id) })
}

/// Notes that a device is to stay whose removal did not hold.
pub async fn keep(caller: &Caller, request: KeepRequest) -> Result<KeepAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let member = facts.find(&request.device)?;
    let removals = || facts.removals_overruled.iter().filter(|one| one.device == member.id);
    if removals().next().is_none() {
        let message =
            format!("nothing to dismiss: no reform reverted a removal of {}", member.name);
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome status"));
    }
    identity.home.change_meta(|meta| removals().for_each(|one| meta.keep(one)))?;
    Ok(KeepAnswer { device: facts.device(member) })
}

/// Counts a device as away for long, or as back.
pub async fn away(caller: &Caller, request: AwayRequest) -> Result<AwayAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let member = facts.find(&request.device)?;
    let (id, name) = (member.id, &member.name);
    if id == facts.me && !request.back {
        let message = "a device cannot mark itself as away; run this on another device";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome device list"));
    }
    if facts.voters.contains(&id) && !request.back {
        let message = format!("cannot mark {name} as away: it is a voter");
        let hint = match facts.lacks_quorum() {
            true => "there is no quorum without it; if it is lost: rhizome cluster reform",
            false => "try again after it has been offline for 15 minutes and lost its vote",
        };
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    if member.dormant != request.back {
        return Ok(AwayAnswer { device: facts.device(member) });
    }
    let changed = Command::Dormant { device: id, dormant: !request.back };
    let changed = identity.handle.command(changed).await;
    if let Err(AskError::Refused(CommandError::NoAdmin)) = &changed {
        return Err(only_others_may(&identity, &facts).await?);
    }
    changed?;
    Ok(AwayAnswer { device: shown(&Facts::of(&identity).await?, &id) })
}

/// Makes this device an admin, with the recovery kit.
pub async fn promote(caller: &Caller, request: PromoteRequest) -> Result<Empty, ApiError> {
    let (identity, kit) = (caller.identity()?, parse_kit(&request.words)?);
    admins::promote(&identity, identity.handle.device(), Some(kit)).await?;
    plan_voters(&identity).await;
    if !admins::is_confirmed(&identity, identity.handle.device()).await {
        let message = "the promotion is saved, but not confirmed yet";
        let hint = "repeat rhizome device promote once rhizome status shows the voters online";
        return Err(ApiError::new(Problem::NOT_CONFIRMED, message).hint(hint));
    }
    Ok(Empty {})
}

/// Records why this pod's folder is a copy.
pub async fn copied(caller: &Caller, request: CopiedRequest) -> Result<Empty, ApiError> {
    let identity = caller.identity()?;
    let me = identity.handle.device();
    if request.new_computer {
        CopyRecord::change(&identity.home, |record| record.note_original(me))?;
        return Ok(Empty {});
    }
    for replica in super::alarm::replicas(caller).await? {
        CopyRecord::change(&replica.home, |record| record.note_sole_user(me, clock::now_ms()))?;
    }
    Ok(Empty {})
}

fn shown(facts: &Facts, id: &DeviceId) -> Device {
    facts.members.get(id).map(|member| facts.device(member)).unwrap_or_default()
}

/// Removes a device and changes the keys, or says what that would do.
pub async fn lost(caller: &Caller, request: LostRequest) -> Result<LostAnswer, ApiError> {
    let node = caller.node();
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let member = facts.find(&request.device)?.clone();
    check_removable(&facts, &member)?;
    // Nobody else could confirm anything, not even that it is gone: this device orders then.
    let reform = leaves_no_order(&identity, &facts, member.id).await?.then(|| ReformPlan {
        voter: facts.me,
        revoked: [member.id].into(),
        reason: RevokeReason::Lost,
    });
    let alone = match &reform {
        Some(plan) => may_reform_alone(&identity, plan).await?,
        None => may_remove_alone(&identity, member.id).await?,
    };
    let device = facts.device(&member);
    let may_hold_documents = match member.trusted {
        true => block_in_place(|| Totals::of(&identity, &facts))?.documents,
        false => 0,
    };
    let mut steps = steps(&device, &facts);
    steps.extend(steps_here(&identity, member.id, reform.is_some()).await?);
    steps.extend(links_stay_readable(node, &identity, &member).await);
    let mut cautions = cautions(&identity, &facts, &member).await?;
    cautions.extend(data_cautions(&identity, &facts, &member).await);
    cautions.extend(waits_for_voters(&facts, &member).filter(|_| reform.is_none()));
    cautions.extend(may_stay_in_others(node, &identity, &member).await);
    cautions.extend(super::peer::left_on(node, &identity, &member).await);
    let mut answer = LostAnswer {
        steps,
        cautions,
        device,
        done: false,
        needs_kit: alone.as_ref().err().map(|why| why.message.clone()),
        may_hold_documents,
        key_before: Some(key_name(&facts.epoch)),
        key_after: None,
        committed: false,
    };
    if request.dry_run {
        return Ok(answer);
    }
    check_typed_name(&request, &member)?;
    let _lease = prepare_removal(node, &identity, &member).await?;
    announce_removal(node, &identity, &member, &request, alone.is_ok()).await;
    match (&request.words, alone) {
        (Some(words), _) => {
            let kit = parse_kit(words)?;
            match reform {
                Some(plan) => reform_by_kit(&identity, plan, kit).await?,
                None => {
                    hand_over(&identity, &member).await?;
                    remove_by_kit(&identity, member.id, &kit).await?;
                }
            }
        }
        (None, Ok(())) => remove_alone(&identity, &member, reform).await?,
        (None, Err(why)) => {
            let again = format!("rhizome device lost {} --words-file FILE", word(&member.name));
            return Err(why.hint(again));
        }
    }
    plan_voters(&identity).await;
    answer.committed = is_removal_placed(&identity, &facts, member.id).await;
    answer.done = true;
    answer.key_after = Some(key_name(&Facts::of(&identity).await?.epoch));
    Ok(answer)
}

/// Lets features end what a cloud peer serves, unless its removal is about to be refused.
async fn announce_removal(
    node: &Node,
    identity: &std::sync::Arc<Identity>,
    leaving: &Member,
    request: &LostRequest,
    may_act_alone: bool,
) {
    let is_permitted = request.words.as_ref().map_or(may_act_alone, |it| parse_kit(it).is_ok());
    for hook in node.hooks().filter(|_| is_permitted && !leaving.trusted) {
        hook.removing_host(node, identity, leaving.id).await;
    }
}

/// Downloads the synced files that depend on a cloud peer. The result keeps them on this device.
async fn prepare_removal(
    node: &Node,
    identity: &std::sync::Arc<Identity>,
    leaving: &Member,
) -> Result<Option<Lease>, ApiError> {
    if leaving.trusted {
        return Ok(None);
    }
    let lease = Box::pin(file_cache::evacuate(identity, leaving.id)).await?;
    // The devices that stay must be connected in fact, to confirm the removal.
    rhizome_node::peers::session::part_from_silent(node, identity, leaving.id).await;
    Ok(Some(lease))
}

/// A device is removed only by somebody who has typed its name.
fn check_typed_name(request: &LostRequest, member: &Member) -> Result<(), ApiError> {
    if request.confirm.as_deref().map(str::trim) != Some(member.name.as_str()) {
        let message = format!("the confirmation does not match `{}`", member.name);
        let hint = format!("rhizome device lost {0} --confirm {0}", word(&member.name));
        return Err(ApiError::new(Problem::NAME_DIFFERS, message).hint(hint));
    }
    Ok(())
}

/// Waits a moment for the place of a removal; `facts` are of before it.
async fn is_removal_placed(identity: &Identity, facts: &Facts, gone: DeviceId) -> bool {
    let may_elect = facts.deciding.contains(&gone) && !facts.lacks_quorum();
    let wait = if may_elect { ELECTION_WAIT } else { PLACE_WAIT };
    let placed =
        identity.handle.until(move |replica| !replica.control().committed_state().is_live(&gone));
    matches!(tokio::time::timeout(wait, placed).await, Ok(Ok(())))
}

/// Refuses what no words make possible from here.
fn check_removable(facts: &Facts, member: &Member) -> Result<(), ApiError> {
    if member.id == facts.me {
        let message = "a device cannot remove itself; run this on another device";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome device list"));
    }
    if facts.removed.is_some() {
        let message = "this device was removed, so it cannot remove other devices";
        let (name, restore) = (word(&member.name), "rhizome --dir NEW recovery restore");
        let hint = format!("use the recovery kit: {restore} --retire {name}");
        return Err(ApiError::new(Problem::NOT_PERMITTED, message).hint(hint));
    }
    Ok(())
}

/// Removes a device in the name of this one, which may do so without the words.
async fn remove_alone(
    identity: &Identity,
    member: &Member,
    reform: Option<ReformPlan>,
) -> Result<(), ApiError> {
    if reform.is_none() {
        hand_over(identity, member).await?;
    }
    let revoke = Command::Revoke { device: member.id, reason: RevokeReason::Lost };
    identity.handle.command(reform.map_or(revoke, Command::Reform)).await?;
    Ok(())
}

/// Before a cloud peer leaves that is still there: if too few of those that decide are here without
/// it to confirm anything, even that it is gone, the person's own devices order first.
async fn hand_over(identity: &Identity, member: &Member) -> Result<(), ApiError> {
    let (since, me, leaving) = (Instant::now(), identity.handle.device(), member.id);
    let is_linked = |device: &DeviceId| identity.connections().id(device).is_some();
    while !member.trusted && is_linked(&leaving) && since.elapsed() < HAND_OVER_WAIT {
        let look = |replica: &Replica, _: &Access<'_, '_>| {
            replica.control().committed_state().voters().to_vec()
        };
        let voters = identity.handle.look(look).await?;
        let is_here = |one: &&DeviceId| **one != leaving && (**one == me || is_linked(one));
        if voters.iter().filter(is_here).count() > voters.len() / 2 {
            return Ok(());
        }
        // Nothing happens as long as an earlier change is under way.
        plan_own_voters(identity).await;
        tokio::time::sleep(HAND_OVER_PAUSE).await;
    }
    Ok(())
}

/// Whether those that decide cannot go on without a device: too few are left, it confirmed two
/// orders and others follow one each, or they follow a reform that this device cannot.
async fn leaves_no_order(
    identity: &Identity,
    facts: &Facts,
    device: DeviceId,
) -> Result<bool, ApiError> {
    let confirmed_two = || confirmed_two_orders(identity, facts.generation, &device);
    if facts.overruled || (facts.deciding.contains(&device) && confirmed_two()) {
        return Ok(true);
    }
    let lost = [device].into();
    Ok(!identity.handle.look(move |replica, _| replica.may_order_without(&lost)).await?)
}

/// Whether a device is the only cloud peer that was there when this one dropped history: one that
/// came later may have begun at the checkpoint.
async fn takes_history_along(identity: &Identity, leaving: DeviceId) -> Result<bool, ApiError> {
    let look = identity.handle.look(move |replica, access| {
        let control = replica.control();
        let height = |record| control.record(record).map_or(0, ControlRecord::height);
        let base = replica.standing(access).ok().flatten()?;
        let keepers = control.state().devices().filter(|(_, one)| {
            let is_host = one.certificate.body().kind == DeviceKind::CloudPeer;
            is_host && one.is_live() && height(&one.admitted.record) <= height(&base.control)
        });
        Some(keepers.map(|(id, _)| id).eq([leaving]))
    });
    Ok(look.await?.unwrap_or(false))
}

/// What goes with a device, and what a thief may have done with it to outlast its removal: let
/// another one in, or hand its name to an honest one.
pub(super) async fn cautions(
    identity: &Identity,
    facts: &Facts,
    leaving: &Member,
) -> Result<Vec<String>, ApiError> {
    let (id, name) = (leaving.id, leaving.name.clone());
    let look = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        let stays =
            |other: &DeviceId| ![id, replica.device()].contains(other) && state.is_live(other);
        let let_in = state.devices().filter(|(other, one)| {
            stays(other) && one.holds_keys() && replica.admitter_of(one) == Some(id)
        });
        let added = replica.control().chain_from(1).into_iter().filter_map(|record| {
            let ControlBody::AddDevice(add) = record.body() else { return None };
            Some(&add.certificate)
        });
        let named = added.chain([replica.control().genesis().device()]).filter_map(|certificate| {
            let called = replica.keys().open_name(&certificate.body().name_sealed)?;
            (called == name).then(|| certificate.device())
        });
        let let_in: Vec<DeviceId> = let_in.map(|(other, _)| other).collect();
        (let_in, named.filter(|other| state.is_live(other)).collect::<BTreeSet<_>>())
    });
    let ((let_in, namesakes), name) = (look.await?, &leaving.name);
    let renamed = namesakes.iter().map(|one| facts.name(one)).filter(|now| now != name);
    let mut cautions: Vec<String> = renamed
        .map(|now| {
            format!("{now} was previously named {name}; check that this is the right device")
        })
        .collect();
    if !let_in.is_empty() {
        let names = let_in.iter().map(|one| facts.name(one)).collect::<Vec<_>>().join(", ");
        cautions.push(format!(
            "devices linked by {name} remain: {names}. Remove any that are not yours"
        ));
    }
    cautions.extend(may_be_cut_off(facts, leaving));
    Ok(cautions)
}

/// The data that may exist only on a device.
async fn data_cautions(identity: &Identity, facts: &Facts, leaving: &Member) -> Vec<String> {
    let (id, name) = (leaving.id, &leaving.name);
    let mut cautions =
        Vec::from_iter(block_in_place(|| may_have_attachments(identity, facts, leaving)));
    cautions.extend(file_cache::removal_caution(identity, id).await.unwrap_or_else(|error| {
        Some(format!("cannot check which synced files only {name} stores: {}", error.message))
    }));
    if rhizome_node::checkpoint_sync::progress(identity).is_some() {
        cautions.push(format!(
            "this device is still downloading older versions of your documents, and {name} may \
             have the only copy"
        ));
    }
    cautions
}

/// The keys of links are not rotated with the identity's, because visitors hold them too.
async fn links_stay_readable(node: &Node, identity: &Identity, leaving: &Member) -> Option<String> {
    let holdings = node.holdings(identity).await;
    let has_links = holdings.iter().any(|it| it.kind() == rhizome_api::holding::LINK);
    (has_links && leaving.trusted).then(|| {
        "it can still read what your links show now, until they expire or you revoke them. They \
         publish nothing new until rhizome link update gives each a new address"
            .to_owned()
    })
}

/// A computer is another device in each identity, and nothing says that they are one.
pub(super) async fn may_stay_in_others(
    node: &Node,
    identity: &Identity,
    leaving: &Member,
) -> Option<String> {
    let others = rhizome_node::names::others_with_devices(node, identity).await.ok()?;
    let first = word(others.first().filter(|_| leaving.trusted)?);
    let (this, others) = (identity.home.meta().ok()?.name, others.join(" or "));
    Some(format!(
        "this affects only {this}. If {} is also a device of {others}, it keeps access there: \
         rhizome identity use {first}, then rhizome device list",
        leaving.name
    ))
}

/// Attachments come after documents, and may take hours. Documents that cannot be read keep nobody
/// from removing a device.
fn may_have_attachments(identity: &Identity, facts: &Facts, leaving: &Member) -> Option<String> {
    let missing = Totals::of(identity, facts).ok()?.missing(identity.handle.index()).ok()?;
    let (lacks, name) = (super::status::counted(missing, "attachment"), &leaving.name);
    let why = "cannot send any once removed: if it still works, wait and check rhizome status";
    (missing > 0).then(|| format!("this device is missing {lacks}, and {name} {why}"))
}

/// Devices hear where a cloud peer is from each other, and from no cloud peer: those that met only
/// at the one that leaves know no other.
fn may_be_cut_off(facts: &Facts, leaving: &Member) -> Option<String> {
    // Devices find a successor at the same address by themselves.
    let is_cut = !leaving.trusted && facts.successor(leaving).is_none();
    let stays = facts.others().find(|one| is_cut && !one.trusted && one.id != leaving.id)?;
    let pods =
        facts.others().filter(|one| one.trusted && one.kind != rhizome_api::DeviceKind::Browser);
    let unmet = pods.filter(|one| !facts.is_connected(&one.id));
    let unmet: Vec<&str> = unmet.map(|one| one.name.as_str()).collect();
    let (names, address) = (unmet.join(", "), facts.address(stays).unwrap_or("ADDRESS"));
    let unknown = format!("{names} may not know the address of {}", stays.name);
    (!unmet.is_empty()).then(|| format!("{unknown}; run there: rhizome peer add {}", word(address)))
}

/// A voter that is out of reach does not even help to confirm that it is gone.
pub(super) fn waits_for_voters(facts: &Facts, leaving: &Member) -> Option<String> {
    let away = facts.voters_away().filter(|one| **one != leaving.id);
    let away: Vec<String> = away.map(|one| facts.name(one)).collect();
    let (names, until) = (away.join(", "), "no change, including this removal, is confirmed until");
    (facts.lacks_quorum() && !away.is_empty())
        .then(|| format!("{until} {names} can be reached; if also lost: rhizome cluster reform"))
}

/// What a removal means for this device.
async fn steps_here(
    identity: &Identity,
    leaving: DeviceId,
    reforms: bool,
) -> Result<Vec<String>, ApiError> {
    let is_last =
        identity.handle.look(move |replica, _| replica.are_last_admins(&[leaving].into()));
    let steps = [
        (reforms, "this device becomes the only voter"),
        (is_last.await?, SUCCEEDS),
        (
            takes_history_along(identity, leaving).await?,
            "it may have the only copy of history that this device has pruned",
        ),
    ];
    Ok(steps.into_iter().filter(|(holds, _)| *holds).map(|(_, step)| step.to_owned()).collect())
}

fn steps(device: &Device, facts: &Facts) -> Vec<String> {
    let mut steps = vec![
        format!("{} stops receiving changes", device.name),
        "the keys are rotated, so it cannot read new changes".to_owned(),
        "its future writes are not applied".to_owned(),
    ];
    if facts.voters.iter().any(|voter| voter.to_string() == device.id) {
        steps.push("it is no longer a voter".to_owned());
    }
    steps.push("the recovery kit stays valid".to_owned());
    steps
}

/// The short name of the keys of an epoch.
fn key_name(epoch: &EpochId) -> String {
    let [a, b, ..] = epoch.record.digest();
    format!("K-{a:02X}{b:02X}")
}
