//! Alarms, forks and the preconditions of a reform, for identities and spaces alike. The callers
//! name the commands, which differ between the two.

use crate::identity::Identity;
use crate::identity::facts::{Facts, Member};
use data_encoding::HEXLOWER;
use rhizome_api::alarm::{Alarm, LieKind};
use rhizome_api::status::Finding;
use rhizome_home::{HomeError, clock};
use rhizome_identity::DeviceId;
use rhizome_replica::{Alarm as Unproven, Evidence, Lie};
use std::collections::BTreeSet;
use std::sync::PoisonError;
use std::time::{SystemTime, UNIX_EPOCH};

const ID_CHARS: usize = 16;

/// The file with the ids of the dismissed alarms, one per line.
const DISMISSED_NOTE: &str = "dismissed-alarms";

/// How long a repaired fork is reported, unless the user dismisses it.
const REPORTED_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What the user should do about an alarm.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Remedy {
    /// Merge two orders with a reform.
    Reform,
    /// Review the evidence.
    ListAlarms,
    /// Review the devices, because no evidence names one.
    ListDevices,
    /// Rebuild the index.
    Rebuild,
    /// Dismiss the notice about a repaired fork, if the device was restored from a copy.
    Dismiss,
}

/// Why a reform should not run.
#[derive(Debug, thiserror::Error)]
pub enum ReformRefusal<'a> {
    /// A quorum of voters is reachable.
    #[error("no reform is needed: a quorum of voters is reachable")]
    NotNeeded,
    /// This connected device has confirmed changes that the reform would void.
    #[error("cannot reform: {} has confirmed changes that this device is missing", .0.name)]
    Behind(&'a Member),
}

/// The alarms with evidence, newest first, each with its remedy unless it is resolved.
#[must_use]
pub fn alarms(identity: &Identity, facts: &Facts) -> Vec<(Alarm, Option<Remedy>)> {
    let describe = |(kept, evidence): (SystemTime, Evidence)| {
        let is_removed = |id: &DeviceId| facts.members.get(id).is_none_or(|member| !member.live);
        let mut liars: Vec<DeviceId> = evidence.liars().into_iter().collect();
        // The first is the one to remove next.
        liars.sort_by_key(|id| (is_removed(id), *id == facts.me));
        let at_ms = kept.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
        let mut alarm = Alarm {
            id: alarm_id(&evidence),
            at_ms: u64::try_from(at_ms).unwrap_or(u64::MAX),
            lie: lie_kind(&evidence),
            removed: liars.iter().all(is_removed),
            devices: liars.iter().map(|id| facts.name(id)).collect(),
            ..Alarm::default()
        };
        let remedy = remedy(identity, facts, &evidence).filter(|_| !alarm.removed);
        alarm.repaired = remedy == Some(Remedy::Dismiss);
        let is_old = alarm.at_ms <= clock::now_ms().saturating_sub(REPORTED_MS);
        let is_over = alarm.repaired && (is_old || dismissed(identity).contains(&alarm.id));
        (alarm, remedy.filter(|_| !is_over))
    };
    identity.home.evidence().into_iter().map(describe).collect()
}

/// The description and remedy of the most urgent unresolved alarm.
#[must_use]
pub fn worst_alarm(identity: &Identity, facts: &Facts) -> Option<(String, Remedy)> {
    let open = alarms(identity, facts).into_iter().filter_map(|(it, remedy)| Some((it, remedy?)));
    let open = open.filter(|(alarm, _)| !alarm.repaired);
    let Some((alarm, remedy)) = open.min_by_key(|(_, remedy)| *remedy != Remedy::Reform) else {
        return unproven_alarm(identity);
    };
    let what = match alarm.lie {
        LieKind::Order => "confirmed two conflicting histories",
        LieKind::Log => "signed two different changes at one log position",
    };
    let why = match remedy {
        Remedy::Reform => "or is compromised (see rhizome alarm list); a reform merges them",
        _ => "is running twice, or is compromised",
    };
    let who = alarm.devices.join(" and ");
    Some((format!("{who} {what}: it was rolled back to an earlier copy, {why}"), remedy))
}

/// The notice about the repaired forks that the user has not dismissed.
#[must_use]
pub fn repaired_notice(identity: &Identity, facts: &Facts) -> Option<Finding> {
    let open = alarms(identity, facts).into_iter().filter(|(_, it)| *it == Some(Remedy::Dismiss));
    let names = BTreeSet::from_iter(open.flat_map(|(alarm, _)| alarm.devices));
    let who = Vec::from_iter(names).join(" and ");
    let detail = format!(
        "{who} wrote from an earlier copy of its files, and the history was repaired. Unless it \
         was restored from a backup, see rhizome alarm list"
    );
    (!who.is_empty()).then(|| Finding::warning("rollback", detail, "rhizome alarm dismiss --all"))
}

/// Ends the notice about a repaired fork.
///
/// # Errors
///
/// Fails if the choice cannot be saved.
pub fn dismiss(identity: &Identity, id: String) -> Result<(), HomeError> {
    let mut ids = dismissed(identity);
    ids.insert(id);
    identity.home.write_note(DISMISSED_NOTE, Vec::from_iter(ids).join("\n").as_bytes())
}

fn dismissed(identity: &Identity) -> BTreeSet<String> {
    let note = identity.home.note(DISMISSED_NOTE).unwrap_or_default();
    String::from_utf8_lossy(&note).lines().map(str::to_owned).collect()
}

/// Whether the order has a proven fork that only a reform ends.
#[must_use]
pub fn is_forked(identity: &Identity, facts: &Facts) -> bool {
    alarms(identity, facts).iter().any(|(_, remedy)| *remedy == Some(Remedy::Reform))
}

/// Checks a reform that removes `revoked`.
///
/// # Errors
///
/// Fails if the reform is unnecessary, or would void changes that this device can still fetch.
pub fn check_reform<'a>(
    identity: &Identity,
    facts: &'a Facts,
    revoked: &BTreeSet<DeviceId>,
) -> Result<(), ReformRefusal<'a>> {
    // After a fork, reachable voters confirm nothing, and a longer order is the other branch.
    if is_forked(identity, facts) {
        return Ok(());
    }
    if !facts.lacks_quorum() {
        return Err(ReformRefusal::NotNeeded);
    }
    let ahead = facts.ahead().filter(|device| !revoked.contains(&device.id));
    ahead.map_or(Ok(()), |device| Err(ReformRefusal::Behind(device)))
}

/// The id of the alarm with this evidence.
#[must_use]
pub fn alarm_id(evidence: &Evidence) -> String {
    HEXLOWER.encode(evidence.block().cid.digest()).chars().take(ID_CHARS).collect()
}

/// The kind of equivocation that the evidence proves.
#[must_use]
pub fn lie_kind(evidence: &Evidence) -> LieKind {
    match evidence.lie {
        Lie::Order(_) => LieKind::Order,
        Lie::Log(_) => LieKind::Log,
    }
}

fn remedy(identity: &Identity, facts: &Facts, evidence: &Evidence) -> Option<Remedy> {
    let is_host = |id: &DeviceId| facts.members.get(id).is_some_and(|it| it.live && !it.trusted);
    // If a device of an identity signed both orders, the user must first decide whether it stays.
    let needs_only_reform = identity.is_space() || evidence.liars().iter().all(is_host);
    match evidence.generation() {
        Some(forked) if needs_only_reform => {
            (forked >= facts.reformed_generation).then_some(Remedy::Reform)
        }
        Some(forked) if forked == facts.status.generation => Some(Remedy::ListAlarms),
        // The order picks one branch of a log, and a later generation replaces a forked order.
        _ => Some(Remedy::Dismiss),
    }
}

fn unproven_alarm(identity: &Identity) -> Option<(String, Remedy)> {
    let alarms = identity.alarms.lock().unwrap_or_else(PoisonError::into_inner);
    let (what, remedy) = match alarms.last()? {
        Unproven::Equivocation { .. } => {
            ("two conflicting histories were confirmed", Remedy::ListDevices)
        }
        Unproven::Misplaced { .. } => {
            ("a confirmed event does not match its author's log", Remedy::ListDevices)
        }
        Unproven::ForkedLog { .. } => {
            ("a device signed two different events at one log position", Remedy::ListDevices)
        }
        Unproven::SealsDiffer { .. } => {
            ("two devices derived different documents from the same history", Remedy::Rebuild)
        }
    };
    Some((what.to_owned(), remedy))
}
