//! Reports what keeps a space from working, with the one step that recovers it.

use crate::health::{Fault, Health, peer_at};
use crate::membership::Membership;
use rhizome_api::ApiError;
use rhizome_api::alarm::Alarm;
use rhizome_api::status::Finding;
use rhizome_home::clock;
use rhizome_identity::DeviceId;
use rhizome_identity::OtherProtocol;
use rhizome_node::holdings::SPACE;
use rhizome_node::identity::diagnosis::{self, Remedy};
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Caller, Identity};
use std::collections::BTreeSet;
use std::sync::Arc;

/// How long an offline device without pending changes does not report an unreachable host.
const ABSENT_MS: u64 = 60 * 60 * 1000;

pub(crate) const QUOTA_USED_UP: &str = "the space's quota on its cloud peer is used up";

pub(crate) const RAISE_QUOTA: &str = "ask the cloud peer's operator for a larger quota";

const ASK_FOR_LINK: &str = "ask an owner to check rhizome status; if the space has moved, get a \
                            new link and run: rhizome space join 'LINK'";

/// The alarms of one of the caller's spaces, each with its remedy.
///
/// # Errors
///
/// Fails if the keyring or the replica cannot be read.
pub async fn alarms(caller: &Caller, space: &Identity) -> Result<Vec<Alarm>, ApiError> {
    let membership = Membership::new(caller.node(), &caller.person()?, space.id());
    let (name, health) = (membership.entry()?.name, membership.health(space).await?);
    let advisor = Advisor::new(&membership, &health)?;
    let label = |(alarm, remedy): (Alarm, Option<Remedy>)| Alarm {
        space: Some(name.clone()),
        space_id: Some(space.id().to_string()),
        action: remedy.map(|remedy| match remedy {
            Remedy::ListAlarms | Remedy::Dismiss => advisor.remedy(Remedy::ListDevices),
            other => advisor.remedy(other),
        }),
        ..alarm
    };
    Ok(diagnosis::alarms(space, health.facts()).into_iter().map(label).collect())
}

impl Membership {
    /// The problems of the space's voter and hosts, and its alarms. Does not wait for the network.
    pub(crate) async fn diagnose(&self, space: &Arc<Identity>) -> Result<Vec<Finding>, ApiError> {
        let name = self.entry()?.name;
        let finding = |it: Finding| Finding { detail: format!("{name}: {}", it.detail), ..it };
        Ok(self.advice(space).await?.into_iter().map(finding).collect())
    }

    /// As [`Self::diagnose`], without the name of the space.
    pub(crate) async fn advice(&self, space: &Identity) -> Result<Vec<Finding>, ApiError> {
        let health = self.health(space).await?;
        let (facts, advisor) = (health.facts(), Advisor::new(self, &health)?);
        if self.is_read_only_copy() {
            let member = self.entry()?.member();
            let is_owner = space.handle.look(move |it, _| {
                it.control()
                    .state()
                    .space()?
                    .member(&member)
                    .map(rhizome_identity::Member::is_owner)
            });
            return Ok(vec![advisor.read_only(is_owner.await? == Some(true))]);
        }
        if !facts.members.get(&facts.me).is_some_and(|device| device.live) {
            return Ok(Vec::new());
        }
        let alarm = diagnosis::worst_alarm(space, facts).filter(|(_, it)| *it != Remedy::Reform);
        let is_full = health.hosts().any(|host| facts.is_full(host));
        let all = [
            advisor.replica().or_else(|| advisor.order()).or_else(|| advisor.hosting()),
            advisor.outdated_members(),
            crate::stranded::blocked_changes(facts, &advisor.space),
            is_full
                .then(|| Finding::problem(SPACE, QUOTA_USED_UP.to_owned(), RAISE_QUOTA.to_owned())),
            alarm.map(|(what, remedy)| Finding::problem(SPACE, what, advisor.remedy(remedy))),
        ];
        Ok(all.into_iter().flatten().collect())
    }

    /// The identity's cloud peer that hosts the space, as a device of the identity.
    pub(crate) async fn hosting_peer(&self) -> Result<Option<DeviceId>, ApiError> {
        let Ok(Some(space)) = self.replica() else {
            let addresses = Vec::from_iter(self.entry()?.voters().into_values().flatten());
            let identity = Facts::of(&self.identity).await?;
            return Ok(peer_at(&identity, &addresses).filter(|it| it.live).map(|it| it.id));
        };
        let health = self.health(&space).await?;
        let hosts = health.voter().filter(|voter| !voter.trusted).into_iter().chain(health.hosts());
        Ok(hosts.filter_map(|host| health.provider(host)).find(|it| it.live).map(|it| it.id))
    }
}

/// Chooses the steps that this member can take.
struct Advisor<'a> {
    health: &'a Health,
    space: String,
    is_sponsor: bool,
}

impl<'a> Advisor<'a> {
    fn new(membership: &Membership, health: &'a Health) -> Result<Self, ApiError> {
        let is_sponsor = membership.entry()?.sponsor && health.is_owner();
        Ok(Self { health, space: membership.argument()?, is_sponsor })
    }

    fn read_only(&self, is_owner: bool) -> Finding {
        let what = "this is a read-only copy from a backup until the space's cloud peer or owner \
                    is reachable";
        self.unreachable(what.to_owned(), is_owner)
    }

    /// Only a warning, because the voter may return.
    fn unreachable(&self, what: String, is_owner: bool) -> Finding {
        let reform = format!("if it is permanently lost: {}", self.command("reform"));
        Finding::warning(SPACE, what, if is_owner { &reform } else { ASK_FOR_LINK })
    }

    /// This device cannot follow the others.
    fn replica(&self) -> Option<Finding> {
        if self.health.facts().outdated {
            let what = "another member runs a newer version; new confirmed changes are not shown";
            return Some(Finding::problem(
                SPACE,
                what.to_owned(),
                "update rhizome on this device".to_owned(),
            ));
        }
        let what = "this copy was pruned after the point from which the space was reformed, and \
                    cannot sync; export it, leave with --force, join again and import";
        let export = format!("rhizome export FOLDER --space {}", self.space);
        self.health.facts().overruled.then(|| Finding::problem(SPACE, what.to_owned(), export))
    }

    /// Devices of members cannot sync. [`Self::order`] reports the voter.
    fn outdated_members(&self) -> Option<Finding> {
        let (facts, voter) = (self.health.facts(), self.health.voter().map(|it| it.id));
        let devices = facts.others().filter(|it| it.trusted && !it.dormant && Some(it.id) != voter);
        let older = devices.filter(|it| facts.other_protocol(&it.id) == Some(OtherProtocol::Older));
        let names = Vec::from_iter(BTreeSet::from_iter(older.map(|it| it.name.as_str())));
        let what = match names[..] {
            [] => return None,
            [name] => format!("{name}'s device needs an update"),
            _ => format!("devices of {} need an update", names.join(", ")),
        };
        Some(Finding::warning(SPACE, what, "have Rhizome updated there; changes sync afterwards"))
    }

    /// Changes are not confirmed.
    fn order(&self) -> Option<Finding> {
        let (health, voter) = (self.health, self.health.voter()?);
        let who = match voter.trusted {
            true => format!("{}'s device", voter.name),
            false => "its cloud peer".to_owned(),
        };
        let owners_step = |verb| match health.is_owner() {
            true => self.command(verb),
            false => ASK_FOR_LINK.to_owned(),
        };
        if let Some(protocol) = health.facts().other_protocol(&voter.id) {
            let action = match protocol {
                OtherProtocol::Older => "have it updated; your changes sync afterwards",
                OtherProtocol::Newer => "update rhizome on this device",
            };
            return Some(Finding::problem(SPACE, format!("{who} {protocol}"), action));
        }
        let (what, action) = match health.fault()? {
            Fault::Forked => (
                "confirmed two conflicting histories: it was rolled back to an earlier copy, or \
                 is compromised; a reform merges them",
                self.remedy(Remedy::Reform),
            ),
            Fault::Stalled => (
                "is not confirming changes; after a restore from a backup, it first waits for \
                 every member's devices, and a reform continues without them",
                self.remedy(Remedy::Reform),
            ),
            Fault::CopyLost => (
                "no longer stores the space",
                owners_step(if health.reaches_peer() { "host" } else { "reform" }),
            ),
            Fault::Unreachable if !voter.live || self.is_sponsor && health.is_abandoned(voter) => {
                ("was removed, so changes are not confirmed", owners_step("reform"))
            }
            Fault::Unreachable => {
                let what = format!("{who} is unreachable, so changes are not confirmed");
                return self.is_voter_missed().then(|| self.unreachable(what, health.is_owner()));
            }
        };
        Some(Finding::problem(SPACE, format!("{who} {what}"), action))
    }

    /// Owners' devices sleep and this one can be offline, so not every absence is reported.
    fn is_voter_missed(&self) -> bool {
        let (health, facts) = (self.health, self.health.facts());
        let Some(voter) = health.voter().filter(|voter| facts.missed(&voter.id).is_some()) else {
            return health.is_overdue();
        };
        let may_be_offline = health.has_peer() && !health.reaches_peer();
        let heard_ms = facts.there_ms(&voter.id).unwrap_or(facts.opened_ms);
        let is_long = clock::now_ms().saturating_sub(heard_ms) > ABSENT_MS;
        health.is_waiting() || !voter.trusted && (!may_be_offline || is_long)
    }

    /// Changes are confirmed, but no cloud peer of this identity stores them.
    fn hosting(&self) -> Option<Finding> {
        let (health, facts) = (self.health, self.health.facts());
        let voter = health.voter().filter(|_| self.is_sponsor && health.fault().is_none())?;
        let is_hosted = health.hosts().any(|host| {
            facts.missed(&host.id).is_none() && facts.keeps_copy(host) && !health.is_abandoned(host)
        });
        let has_lost_host = voter.trusted && !is_hosted && health.hosts().next().is_some();
        let what = if health.is_abandoned(voter) {
            "it still depends on a cloud peer that you removed"
        } else if has_lost_host && health.reaches_peer() {
            "your cloud peer does not store it"
        } else {
            return None;
        };
        let add_peer = "rhizome peer add INVITATION".to_owned();
        Some(Finding::problem(
            SPACE,
            what.to_owned(),
            if health.has_peer() { self.command("host") } else { add_peer },
        ))
    }

    fn remedy(&self, remedy: Remedy) -> String {
        match remedy {
            Remedy::Reform if self.health.is_owner() => self.command("reform"),
            // The owner's device may be on the voter's branch, and see no problem.
            Remedy::Reform => format!("ask an owner to run: {} --anyway", self.command("reform")),
            Remedy::ListAlarms | Remedy::Dismiss => {
                format!("rhizome alarm list --space {}", self.space)
            }
            Remedy::ListDevices => self.command("show"),
            Remedy::Rebuild => format!("rhizome snapshot verify --space {}", self.space),
        }
    }

    fn command(&self, verb: &str) -> String {
        format!("rhizome space {verb} {}", self.space)
    }
}
