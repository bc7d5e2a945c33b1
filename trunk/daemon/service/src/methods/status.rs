//! How everything is: is my data safe, where is it, who is waiting for whom since when.
//!
//! Every number is backed by an acknowledgement. Nothing is called confirmed because an error
//! stayed away. `waiting` says who waits for whom, `newcomers` who was let in lately, and `unused`
//! looks after the identities that are not in use.

pub(super) mod clocks;
mod evidence;
pub(super) mod holdings;
mod newcomers;
mod rollback;
mod unused;
mod waiting;
pub(super) mod warnings;

pub(super) use waiting::wants_catching_up;

use crate::methods::{identity, process};
use rhizome_api::safety::{self, Risk};
use rhizome_api::status::{
    DurabilitySummary, Hosting, Order, State, StateWord, StatusAnswer, Storage, Waiting,
};
use rhizome_api::{ApiError, DeviceKind, Problem, word};
use rhizome_enroll::linking::relink::{CARRY_OVER, OVERRULED};
use rhizome_home::IdentityHome;
use rhizome_home::clock;
use rhizome_home::disk_space::{FREE_BYTES_LOW, folder_bytes};
use rhizome_identity::{DeviceId, IdentityId, OtherProtocol};
use rhizome_log::ChainPosition;
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::documents::quarantine::review;
use rhizome_node::documents::totals::DocumentCounts;
use rhizome_node::file_cache::{count_missing, count_missing_current};
use rhizome_node::hosted::{FREE_BYTES_TAKEN_IN, hosted, is_damaged};
use rhizome_node::identity::Identity;
use rhizome_node::identity::diagnosis::{Remedy, worst_alarm};
use rhizome_node::identity::facts::{Facts, Member, Removed};
use rhizome_node::peers::last_seen::Instead;
use rhizome_replica::Replica;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::task::block_in_place;
use waiting::{only_here, other_voters, waiting, wants_room};

/// How everything is.
pub async fn status(caller: &Caller) -> Result<StatusAnswer, ApiError> {
    let node = caller.node();
    let mut answer = StatusAnswer {
        version: process::VERSION.to_owned(),
        dir: node.dir().display().to_string(),
        now_ms: clock::now_ms(),
        listening: listening(node),
        config: config(node),
        ..StatusAnswer::default()
    };
    answer.hosting = hosting(node)?;
    answer.storage.free_bytes = fs4::available_space(node.dir()).ok();
    let identity = match caller.identity() {
        Ok(identity) => identity,
        Err(error) => {
            let error = ApiError::from(error);
            if error.id != Problem::NO_IDENTITY.id {
                return Err(error);
            }
            answer.state = low_disk(answer.storage.free_bytes, FREE_BYTES_TAKEN_IN)
                .or_else(|| tenants_in_trouble(node))
                .or_else(|| {
                    let serves = State { is: StateWord::UpToDate, ..State::default() };
                    answer.hosting.as_ref().map(|_| serves)
                })
                .unwrap_or(State {
                    is: StateWord::NeedsAttention,
                    reason: Some(error.message),
                    action: error.hint,
                    ..State::default()
                });
            answer.warnings.extend(rhizome_node::limits::host_warning(node));
            answer.safety = Some(safety::of_pod(&answer, Vec::new()));
            return Ok(answer);
        }
    };
    answer.troubled = unused::troubled(caller, &identity).await;
    answer.linked = newcomers::lately(&identity, answer.now_ms).await?;
    answer.linked.extend(unused::linked(node, &identity, answer.now_ms).await);
    let (mut answer, risks) = status_of(caller, Arc::clone(&identity), answer).await?;
    let alarms = [StateWord::NeedsAttention, StateWord::LowDisk, StateWord::Locked];
    if !alarms.contains(&answer.state.is) {
        answer.state = tenants_in_trouble(node).unwrap_or(answer.state);
    }
    let mut missing = answer.storage.attachments_missing;
    if missing > 0 {
        let facts = Facts::of(&identity).await?;
        missing = block_in_place(|| count_missing_current(&identity, &facts))?;
    }
    answer.safety = Some(safety::of_pod(&evidence::of_current_data(&answer, missing), risks));
    Ok(answer)
}

/// Adds how one identity is to what is known of the pod. Also returns the risks of its holdings.
async fn status_of(
    caller: &Caller,
    identity: Arc<Identity>,
    mut answer: StatusAnswer,
) -> Result<(StatusAnswer, Vec<Risk>), ApiError> {
    let mut facts = Facts::of(&identity).await?;
    facts.overlook_stalled(&identity);
    block_in_place(|| facts.count_attachments(identity.handle.index()))?;
    let another = identity.handle.look(Replica::follows_another_order);
    facts.of_another_order = another.await?.unwrap_or_default();
    let since = identity.handle.look(Replica::unplaced_since_ms).await?;
    facts.unplaced_since_ms = since.unwrap_or_default();
    let facts = facts;
    answer.identity = Some(identity::describe(caller, &identity.home).await?);
    answer.devices = facts.devices();
    answer.order = order(&facts, caller.node().started_ms(), answer.now_ms);
    answer.storage = storage(&identity, &facts, answer.storage.free_bytes)?;
    answer.durability = durability(identity.id(), &facts);
    answer.quarantine = review::summary(&*identity, &facts).await?;
    answer.snapshot = rhizome_node::snapshot::newest(&identity).await?;
    caller.node().hooks().for_each(|hook| hook.status(caller.node(), &identity, &mut answer));
    let report = holdings::Report::of(caller.node(), &identity, &facts).await;
    answer.state = report.worst(state(&identity, &facts, &answer));
    let risks = report.risks().to_vec();
    (answer.holdings, answer.warnings) = report.into_parts();
    answer.conflicts = answer.holdings.iter().map(|holding| holding.conflicts).sum();
    answer.warnings.extend(warnings::recovery(caller.node(), &identity, &facts).await);
    answer.warnings.extend(clocks::warnings(&identity, &facts).await);
    answer.warnings.extend(rollback::copy_warning(&facts));
    answer.warnings.extend(rollback::copy_question(&identity, &facts, &answer));
    Ok((answer, risks))
}

/// Where this pod listens, and what others are told instead.
fn listening(node: &Node) -> Vec<String> {
    let mut addresses = node.local_addresses();
    let told = node.addresses().into_iter().filter(|one| !addresses.contains(one));
    addresses.extend(told.collect::<Vec<_>>());
    if addresses.is_empty() { vec![node.listening().to_string()] } else { addresses }
}

fn config(node: &Node) -> serde_json::Value {
    let options = &node.options();
    serde_json::json!({
        "listen": options.listen.map(|listen| listen.to_string()),
        "advertise": options.advertise,
        "host": options.host,
        "lan": options.lan,
        "metrics": options.metrics.map(|metrics| metrics.to_string()),
        "keep_history": options.keep_history,
        "console_url": node.settings().console_url,
    })
}

/// What whoever runs a host must look after.
fn tenants_in_trouble(node: &Node) -> Option<State> {
    if !node.options().host {
        return None;
    }
    let called = |home: &IdentityHome| {
        let name = home.meta().ok().map(|meta| meta.name).filter(|name| !name.is_empty());
        name.unwrap_or_else(|| home.folder_name())
    };
    let unserved = node.unserved();
    if let Some(one) = unserved.first() {
        let others = match unserved.len() - 1 {
            0 => String::new(),
            others => format!(" and {others} more"),
        };
        let reason = format!("cannot serve {}{others}: {}", called(&one.home), one.why);
        return Some(attention(reason, "rhizome admin tenant list"));
    }
    let mut damaged = hosted(node).ok()?.into_iter().filter(|home| is_damaged(node, home));
    let first = called(&damaged.next()?);
    let reason = match damaged.count() {
        0 => format!("segments are corrupt for {first}"),
        others => format!("segments are corrupt for {first} and {others} more"),
    };
    Some(attention(reason, "rhizome log verify"))
}

fn hosting(node: &Node) -> Result<Option<Hosting>, ApiError> {
    // Without `--host` it takes nobody in, but serves whom it has.
    if !node.options().host && !rhizome_home::is_host(node.dir()) {
        return Ok(None);
    }
    let mut hosting = Hosting { unserved: node.unserved().len() as u64, ..Hosting::default() };
    for home in hosted(node)? {
        hosting.identities += 1;
        hosting.bytes += block_in_place(|| home.stored_bytes());
    }
    Ok(Some(hosting))
}

fn order(facts: &Facts, started_ms: u64, now_ms: u64) -> Order {
    let status = &facts.status;
    Order {
        generation: status.generation,
        index: status.end.i,
        applied: status.applied.i,
        voters: facts.voters.iter().map(|id| facts.name(id)).collect(),
        leader: facts.leader().map(|id| facts.name(&id)),
        committed_all: facts.all_committed && status.control_waiting == 0,
        waiting: waiting(facts, started_ms, now_ms),
    }
}

pub(super) fn counted(count: u64, one: &str) -> String {
    format!("{count} {one}{}", if count == 1 { "" } else { "s" })
}

fn storage(
    identity: &Identity,
    facts: &Facts,
    free_bytes: Option<u64>,
) -> Result<Storage, ApiError> {
    let events: u64 = facts.status.logs.iter().map(|log| log.held).sum();
    block_in_place(|| {
        let attachments = identity.attachment_counts()?;
        let absent = attachments.missing;
        let attachments_missing = if absent == 0 { 0 } else { count_missing(identity, facts)? };
        Ok(Storage {
            segment_bytes: identity.recent_segment_bytes(),
            index_bytes: folder_bytes(&identity.folder.index_path()),
            events,
            documents: DocumentCounts::of(identity, facts)?.documents,
            attachments: attachments.referenced - absent,
            attachments_missing,
            free_bytes,
            damaged: identity.is_damaged(),
            restoring: facts.meta.restoring.is_some(),
        })
    })
}

/// How many events a checkpoint stood for when it was the newest: what was written since does not
/// make it smaller.
static PINNED: Mutex<BTreeMap<IdentityId, (ChainPosition, u64)>> = Mutex::new(BTreeMap::new());

fn durability(identity: IdentityId, facts: &Facts) -> DurabilitySummary {
    let mut summary = DurabilitySummary::default();
    for log in &facts.status.logs {
        summary.aside += log.quarantined;
        summary.committed += log.effective;
        let open = log.held.saturating_sub(log.effective);
        let placed = log.placed.saturating_sub(log.effective);
        match facts.copies(&log.log, log.held) {
            0 if facts.voted_elsewhere() => {
                summary.copied += placed;
                summary.local_only += open - placed.min(open);
            }
            0 => summary.local_only += open,
            _ => summary.copied += open,
        }
    }
    let mut pinned = PINNED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(frontier) = facts.pinned {
        if frontier.i >= facts.status.applied.i {
            pinned.insert(identity, (frontier, summary.committed));
        }
        let known = pinned.get(&identity).filter(|(at, _)| at.i <= frontier.i);
        summary.pinned = known.map_or(0, |(_, events)| *events).min(summary.committed);
        summary.committed -= summary.pinned;
    }
    let holds_all = |member: &&Member| facts.device(member).holds_all;
    summary.full_copies = facts.others().filter(holds_all).count() as u64;
    summary
}

/// How long a device that is always on may be away before that is told: a restart takes less.
const ABSENT_MS: u64 = 60 * 60 * 1000;

/// The state by the closed list, the most urgent first.
fn state(identity: &Identity, facts: &Facts, answer: &StatusAnswer) -> State {
    if let Some(removed) = &facts.removed {
        return left(facts, removed);
    }
    // Nothing else that it could ask for would be written.
    if let Some(what) = identity.handle.store().failed() {
        return attention(format!("disk write failed: {what}"), "rhizome doctor");
    }
    if facts.meta.restoring.is_some() {
        let reason = "a restore was interrupted or is still running";
        return attention(reason.to_owned(), "repeat rhizome recovery restore to resume");
    }
    if !facts.members.contains_key(&facts.me) {
        let reason = "the control record that enrolled this device is missing; connect a peer";
        let waits = || attention(reason.to_owned(), "rhizome device list");
        return low_disk(answer.storage.free_bytes, FREE_BYTES_LOW).unwrap_or_else(waits);
    }
    if facts.locked {
        return State {
            is: StateWord::Locked,
            reason: Some(facts.meta.kit_key_id.clone()),
            action: Some("rhizome recovery restore".to_owned()),
            ..State::default()
        };
    }
    if facts.outdated {
        let reason = "another device runs a newer version; new confirmed changes are not shown";
        return attention(reason.to_owned(), "update rhizome on this device");
    }
    if facts.overruled {
        let contest = "if a stolen device did this: rhizome device lost NAME --words-file FILE";
        return attention(OVERRULED.to_owned(), &format!("{CARRY_OVER}; {contest}"));
    }
    if let Some(back) = belongs_again(facts, answer) {
        return back;
    }
    let trouble = trouble(identity, facts, answer.storage.free_bytes);
    let others = [replaced, estranged, disowned, unopened, left_behind, split, full, other_version];
    let others = || others.into_iter().find_map(|is| is(facts));
    trouble.or_else(others).unwrap_or_else(|| travelling(facts, answer))
}

/// A device was removed, and reads all the same. Who removed it may have been a thief.
fn belongs_again(facts: &Facts, answer: &StatusAnswer) -> Option<State> {
    let remove = |name: &str| format!("rhizome device lost {} --words-file FILE", word(name));
    let is_overruled = |device| facts.removals_overruled.iter().any(|one| one.device == device);
    if let Some(device) = &facts.removal_undone.filter(|device| !is_overruled(*device)) {
        let name = facts.name(device);
        let reason = format!("{name} is linked again: a concurrent change overrode its removal");
        return Some(attention(reason, &remove(&name)));
    }
    let one = facts.removals_overruled.iter().find(|one| !facts.meta.keeps(one))?;
    let name = facts.name(&one.device);
    let by = one.by.map_or_else(|| "the recovery kit".to_owned(), |by| facts.name(&by));
    let reason = format!("{name} is still linked: its removal by {by} was reverted");
    // With the words, that removes it, too.
    if let Some(restore) = sealed(facts, answer).and_then(|sealed| sealed.action) {
        return Some(attention(reason, &restore));
    }
    let keep = format!("rhizome device keep {}", word(&name));
    let is_out = |by: DeviceId| facts.members.get(&by).is_some_and(|one| !one.live);
    let (reason, then) = match one.by.is_some_and(is_out) {
        true => (format!("{reason}, and {by} was removed"), format!(", then link {by} again")),
        false => (reason, String::new()),
    };
    Some(attention(reason, &format!("{}{then}; to keep {name}: {keep}", remove(&name))))
}

/// A device answers, and what it was said to hold is of no use.
fn unopened(facts: &Facts) -> Option<State> {
    let member = facts.others().find(|one| facts.is_unopened(one))?;
    let action = match member.kind {
        DeviceKind::CloudPeer => "ask its operator to check rhizome admin tenant list",
        _ => "run rhizome doctor on that device",
    };
    Some(attention(format!("{} cannot open its copy", member.name), action))
}

/// Peers speak another protocol. An outdated device that is marked as away alarms nobody.
fn other_version(facts: &Facts) -> Option<State> {
    let with = |it| facts.others().filter(move |one| facts.other_protocol(&one.id) == Some(it));
    if let Some(newer) = with(OtherProtocol::Newer).next() {
        let reason = format!("{} {}", newer.name, OtherProtocol::Newer);
        return Some(attention(reason, "update rhizome on this device"));
    }
    let older = Vec::from_iter(with(OtherProtocol::Older).filter(|one| !one.dormant));
    let names = Vec::from_iter(older.iter().map(|one| one.name.as_str())).join(", ");
    let action =
        match older.iter().map(|one| one.kind).max_by_key(|it| *it == DeviceKind::CloudPeer)? {
            DeviceKind::CloudPeer => "ask the cloud peer's operator to update Rhizome".to_owned(),
            DeviceKind::Browser if older.len() == 1 => {
                format!("reopen or update the app on {names}")
            }
            _ => format!("update Rhizome on {names}"),
        };
    let needs = if older.len() == 1 { "needs" } else { "need" };
    let reason = format!("{names} {needs} an update to sync with this device");
    Some(attention(reason, &format!("{action}; changes are kept until then")))
}

/// A device holds what a reform went back on. Unless it is going back just now, it cannot.
fn left_behind(facts: &Facts) -> Option<State> {
    let member = facts.left_behind()?;
    let reason = format!("{} has not followed the reform and may have more documents", member.name);
    let action = match facts.address(member).filter(|_| member.kind == DeviceKind::CloudPeer) {
        Some(address) => format!(
            "if this persists: rhizome --dir NEW recovery restore --peer {address} --incomplete, \
             export there and import here; then rhizome device lost {}",
            word(&member.name)
        ),
        None => format!("if this persists, run rhizome status on {}", member.name),
    };
    Some(attention(reason, &action))
}

/// Two orders do not become one by waiting. A reform does not undo what the words have decided, so
/// it must be made on their side.
fn split(facts: &Facts) -> Option<State> {
    let name = facts.name(facts.of_another_order.as_ref()?);
    let reason = format!("{name} reports a diverged history");
    let action = format!(
        "if a device or host was rolled back to an earlier copy: rhizome cluster reform \
         --anyway, on the device restored since then, if any, or here; otherwise: rhizome device \
         lost {}",
        word(&name)
    );
    Some(attention(reason, &action))
}

/// A host that was away while this device was restored from a backup is there again.
fn estranged(facts: &Facts) -> Option<State> {
    let (host, address) = facts.estranged()?;
    let reason = format!(
        "{} has changes newer than the backup; fetching them needs the recovery kit",
        host.name
    );
    Some(attention(reason, &format!("rhizome recovery restore --peer {address}")))
}

/// A host does not take this device for one of the identity: the others went on without it.
fn disowned(facts: &Facts) -> Option<State> {
    let host = facts.host_that_knows_me_not()?;
    let action = "if another device has since been restored, link this one again: rhizome device \
                  link there, rhizome device join here";
    Some(attention(format!("{} does not recognize this device", host.name), action))
}

/// A peer holds changes that are not here yet.
fn receiving(facts: &Facts) -> Option<State> {
    let is_heeded = |device| facts.members.get(device).is_some_and(|one| facts.keeps_copy(one));
    let peers = facts.status.ready_peers().filter(|peer| is_heeded(&peer.device));
    let peer = peers.max_by_key(|peer| peer.ahead).filter(|peer| peer.ahead > 0)?;
    let name = facts.name(&peer.device);
    let action = match facts.is_connected(&peer.device) {
        true => format!("no action needed; downloading from {name}"),
        false => format!("rhizome peer test {}", word(&name)),
    };
    Some(State {
        is: StateWord::Copying,
        who: Some("this device".to_owned()),
        left: Some(peer.ahead),
        action: Some(action),
        ..State::default()
    })
}

/// A device that should have a copy takes nothing new.
fn full(facts: &Facts) -> Option<State> {
    let member = facts.others().find(|one| facts.is_full(one))?;
    let reason = format!("{} is out of storage space", member.name);
    let action = wants_room(facts, &member.id)?;
    let is_host = member.kind == DeviceKind::CloudPeer;
    Some(match away_in_its_place(facts, member) {
        // Another cloud peer would have to be voted in first.
        Some(away) => attention(
            format!("{reason}, so changes cannot be confirmed while {away} is offline"),
            &format!("bring \"{away}\" online, or {action}"),
        ),
        None if is_host => attention(
            reason,
            &format!(
                "{action}, or add another cloud peer; to free the space of deleted data: rhizome \
                 snapshot create, then rhizome snapshot prune --forget-history; for synced files, \
                 rhizome folder expire NAME"
            ),
        ),
        None => attention(reason, &action),
    })
}

/// A voter that is away, if changes wait for a majority that needs either it or this full one.
fn away_in_its_place(facts: &Facts, full: &Member) -> Option<String> {
    let away: Vec<_> = facts.voters_away().filter(|voter| **voter != full.id).collect();
    let able = facts.deciding.len().saturating_sub(away.len() + 1);
    let is_needed = facts.deciding.contains(&full.id) && able == facts.deciding.len() / 2;
    // One that was removed votes until that is confirmed, and is not to be brought online.
    let welcome = facts.others().find(|one| away.contains(&&one.id));
    welcome.filter(|_| is_needed && facts.unplaced() > 0).map(|voter| voter.name.clone())
}

/// A host keeps nothing for this identity any more.
fn replaced(facts: &Facts) -> Option<State> {
    let (member, missed) = facts.others().find_map(|one| Some((one, facts.replaced(one)?)))?;
    let host = &member.name;
    if let Some(next) = facts.successor(member) {
        let reason = format!("{host} lost its copy and was replaced by {}", next.name);
        return Some(attention(reason, &format!("rhizome device lost {}", word(host))));
    }
    if missed.instead == Instead::Renewed {
        let reason = format!("{host} was added again, but this device has not synced that change");
        let action = format!(
            "rhizome peer add {} (or the host's new address); after a restore or reform on \
             another device, link this one again: rhizome device link there, rhizome device join \
             here",
            word(facts.address(member).unwrap_or("ADDRESS"))
        );
        return Some(attention(reason, &action));
    }
    let action = format!(
        "contact its operator, who can restore a removed tenant for two weeks; if it moved: \
         rhizome peer add ADDRESS; otherwise: rhizome device lost {}, then rhizome peer add \
         INVITATION for this host or another",
        word(host)
    );
    Some(attention(format!("{host} no longer stores a copy: {}", missed.why), &action))
}

/// A device that is always on was not reached for long, though nothing waits for it yet.
fn absent(facts: &Facts, now_ms: u64) -> Option<State> {
    let is_steady = |kind| matches!(kind, DeviceKind::CloudPeer | DeviceKind::HomeServer);
    let steady = facts.others().filter(|one| is_steady(one.kind) && !one.dormant);
    let absent = steady.filter(|one| facts.missed(&one.id).is_some());
    let since = absent.map(|one| (facts.there_ms(&one.id).unwrap_or(facts.opened_ms), &one.name));
    let (since_ms, name) = since.min().filter(|(heard, _)| heard + ABSENT_MS < now_ms)?;
    Some(State {
        is: StateWord::WaitingForDevice,
        who: Some(name.clone()),
        since_ms: Some(since_ms),
        action: Some(format!("rhizome peer test {}", word(name))),
        ..State::default()
    })
}

/// This device does not belong any more. What it shows is what it had.
fn left(facts: &Facts, removed: &Removed) -> State {
    let reason = format!("this device was removed from the identity {}", removed.told(facts));
    let mut state =
        attention(reason, "rhizome device link on another device, and rhizome device join here");
    state.since_ms = Some(removed.at_ms);
    state
}

fn low_disk(free_bytes: Option<u64>, enough_bytes: u64) -> Option<State> {
    let free = free_bytes.filter(|free| *free < enough_bytes)?;
    Some(State {
        is: StateWord::LowDisk,
        reason: Some(format!("{} MiB free", free >> 20)),
        action: Some("free up disk space".to_owned()),
        ..State::default()
    })
}

fn trouble(identity: &Identity, facts: &Facts, free_bytes: Option<u64>) -> Option<State> {
    if let Some(low) = low_disk(free_bytes, FREE_BYTES_LOW) {
        return Some(low);
    }
    if identity.is_damaged() {
        return Some(attention("segments are corrupt".to_owned(), "rhizome log verify"));
    }
    let (reason, remedy) = worst_alarm(identity, facts)?;
    let action = match remedy {
        Remedy::Reform => "rhizome cluster reform",
        Remedy::ListAlarms | Remedy::Dismiss => "rhizome alarm list",
        Remedy::ListDevices => "rhizome device list",
        Remedy::Rebuild => "rhizome doctor --rebuild",
    };
    Some(attention(reason, action))
}

fn attention(reason: String, action: &str) -> State {
    State {
        is: StateWord::NeedsAttention,
        reason: Some(reason),
        action: Some(action.to_owned()),
        ..State::default()
    }
}

/// What is placed and cannot be read here: newer changes wait behind it, whoever is connected.
fn sealed(facts: &Facts, answer: &StatusAnswer) -> Option<State> {
    let is_behind = facts.status.applied != facts.status.end;
    let waits = is_behind || answer.order.waiting.is_empty() && !answer.order.committed_all;
    let address = facts.host_address().filter(|_| facts.waits_for_words && waits)?;
    let reason = "this device lacks the keys for some changes; the recovery kit can decrypt them";
    Some(attention(reason.to_owned(), &format!("rhizome recovery restore --peer {address}")))
}

fn travelling(facts: &Facts, answer: &StatusAnswer) -> State {
    if let Some(sealed) = sealed(facts, answer) {
        return sealed;
    }
    let Some(first) = answer.order.waiting.first() else {
        if let Some(state) = receiving(facts).or_else(|| absent(facts, answer.now_ms)) {
            return state;
        }
        let is = match answer.order.committed_all {
            true => StateWord::UpToDate,
            false => StateWord::SavingHere,
        };
        return State { is, ..State::default() };
    };
    let of = |is: StateWord, one: &Waiting, left: Option<u64>| State {
        is,
        who: Some(one.for_whom.clone()),
        since_ms: Some(one.since_ms),
        left,
        reason: None,
        action: Some(one.action.clone()),
    };
    let unplaced = facts.unplaced();
    let missing = other_voters(facts).into_iter().find(|id| !facts.reaches_voter(id));
    if let (Some(missing), true) = (missing, unplaced > 0) {
        let name = facts.name(&missing);
        let one = answer.order.waiting.iter().find(|one| one.for_whom == name).unwrap_or(first);
        let lost =
            facts.lacks_quorum().then(|| format!("changes cannot be confirmed without {name}"));
        return State { reason: lost, ..of(StateWord::OrderPending, one, Some(unplaced)) };
    }
    if let Some(peer) = facts.peers_that_lack().max_by_key(|peer| peer.lacking) {
        let name = facts.name(&peer.device);
        let one = answer.order.waiting.iter().find(|one| one.for_whom == name).unwrap_or(first);
        return of(StateWord::Copying, one, Some(peer.lacking));
    }
    if only_here(facts) > 0 {
        return of(StateWord::WaitingForDevice, first, Some(only_here(facts)));
    }
    if let Some(member) = facts.others().find(|one| facts.fetches_attachments(one)) {
        let one = answer.order.waiting.iter().find(|one| one.for_whom == member.name);
        let left = facts.lacks_attachments(&member.id);
        return of(StateWord::Copying, one.unwrap_or(first), Some(left));
    }
    if facts.attachments_only_here > 0 && unplaced == 0 {
        return of(StateWord::WaitingForDevice, first, Some(facts.attachments_only_here));
    }
    of(StateWord::OrderPending, first, Some(unplaced))
}
