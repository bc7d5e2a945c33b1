//! What is known at one moment: who belongs, who holds what, how far the order is.
//!
//! Everything here is backed by an acknowledgement. Answers about durability are read from it and
//! never guessed: what nobody acknowledged counts as being here alone.

use crate::device_kind;
use crate::identity::Identity;
use crate::identity::pins;
use crate::identity::set_totals::SetState;
use crate::listeners::Barrier;
use crate::peers::last_seen::{Instead, Missed};
use rhizome_api::device::{Device, DeviceKind, HeardOf, Role};
use rhizome_api::net::NetPath;
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_block::Cid;
use rhizome_doc::Record;
use rhizome_engine::{device_name, short_device_name};
pub use rhizome_handlers::removal::{Removed, removed, signer};
use rhizome_home::IdentityMeta;
use rhizome_home::clock;
use rhizome_identity::{DeviceId, EpochId, OtherProtocol};
use rhizome_log::{ChainPosition, Index, LogId, Position};
use rhizome_net::PeerAddress;
use rhizome_replica::{Access, Fences, LogStatus, OverruledRemoval, PeerStatus, Replica, Status};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::Mutex;

/// One device, live or removed.
#[derive(Clone, Debug)]
pub struct Member {
    /// Which.
    pub id: DeviceId,
    /// What people call it.
    pub name: String,
    /// What it is.
    pub kind: DeviceKind,
    /// Whether it holds keys.
    pub trusted: bool,
    /// Whether it was not removed.
    pub live: bool,
    /// Whether nobody waits for it.
    pub dormant: bool,
}

/// What was known at one moment.
pub struct Facts {
    /// This device.
    pub me: DeviceId,
    /// Every device that ever belonged.
    pub members: BTreeMap<DeviceId, Member>,
    /// What devices of identities were called that this one adopted.
    earlier: BTreeMap<DeviceId, String>,
    /// Who votes on the order, as last decided.
    pub voters: Vec<DeviceId>,
    /// Who must confirm what comes next: those before them, while the decision has no place yet.
    pub deciding: Vec<DeviceId>,
    /// The generation of voters, as last decided.
    pub generation: u64,
    /// What the replica says of itself.
    pub status: Status,
    /// Whether everything held has its place and took effect.
    pub all_committed: bool,
    /// Whether this device cannot open what is written now.
    pub locked: bool,
    /// Whether the order goes on by rules that this program does not know.
    pub outdated: bool,
    /// Whether the others go on from before the history that is left here.
    pub overruled: bool,
    /// A device whose removal lost to another decision, and could not be said again.
    pub removal_undone: Option<DeviceId>,
    /// Removals that a reform went back on.
    pub removals_overruled: Vec<OverruledRemoval>,
    /// How this device was removed from the identity, if it was.
    pub removed: Option<Removed>,
    /// Whether changes may wait for the words of the recovery kit.
    pub waits_for_words: bool,
    /// Whether the recovery kit let this device in.
    pub restored: bool,
    /// Newest control record, and newest one with a place in the order.
    pub control: (Cid, Cid),
    /// The height of the latter.
    pub control_committed: u64,
    /// The epoch in use.
    pub epoch: EpochId,
    /// The newest place up to which every event is in a checkpoint that a cloud peer holds.
    pub pinned: Option<ChainPosition>,
    /// What people call things.
    pub meta: IdentityMeta,
    /// When the identity was opened here.
    pub opened_ms: u64,
    /// What reforms made void.
    pub fences: Fences,
    /// Who leads the voters, if there are several.
    leading: Option<DeviceId>,
    /// A device that is connected and holds another order; looked for on demand.
    pub of_another_order: Option<DeviceId>,
    /// The generation that the newest reform started, or 0.
    pub reformed_generation: u64,
    /// When the oldest change was made that has no place; looked for on demand.
    pub unplaced_since_ms: Option<u64>,
    /// How many attachments nobody else acknowledged holding; counted on demand.
    pub attachments_only_here: u64,
    /// How many attachments that are here each other device lacks; counted on demand.
    attachments_lacking: BTreeMap<DeviceId, u64>,
    /// The same for the file sets that this device leaves to its peers, including itself.
    listed_lacking: BTreeMap<DeviceId, u64>,
    /// The peers that have reported a corrupt file, which this device cannot repair.
    corrupt: BTreeSet<DeviceId>,
    connected: BTreeMap<DeviceId, NetPath>,
    /// Devices that a peer says it reaches, and that peer.
    relayed: BTreeMap<DeviceId, DeviceId>,
    /// Those of them that can confirm what is written here, if they vote.
    relayed_voters: BTreeSet<DeviceId>,
    missed: BTreeMap<DeviceId, Missed>,
    /// The devices that last spoke an older protocol.
    older: BTreeSet<DeviceId>,
    logs: BTreeMap<LogId, usize>,
    is_space: bool,
    pub(crate) barrier: Arc<Barrier>,
}

/// What was known after a batch, for all who wake at once and want to know: listeners do.
#[derive(Default)]
pub struct FactsCache(Mutex<Option<(u64, Arc<Facts>)>>);

impl FactsCache {
    /// What is known now of how far things have travelled. The rest may be older.
    pub async fn of(identity: &Identity) -> Result<Arc<Facts>, ApiError> {
        let mut last = identity.facts_cache.0.lock().await;
        let batches = identity.handle.pulse().borrow().batches;
        if let Some((_, facts)) = last.as_ref().filter(|(then, _)| *then == batches) {
            return Ok(Arc::clone(facts));
        }
        let facts = Arc::new(Facts::of(identity).await?);
        *last = Some((batches, Arc::clone(&facts)));
        Ok(facts)
    }
}

impl Facts {
    /// The voters that cannot be reached.
    pub fn voters_away(&self) -> impl Iterator<Item = &DeviceId> {
        self.deciding.iter().filter(|id| **id != self.me && !self.reaches_voter(id))
    }

    /// Whether a voter is connected, or within reach of a peer that passes the order on.
    pub fn reaches_voter(&self, voter: &DeviceId) -> bool {
        self.is_connected(voter) || self.relayed_voters.contains(voter)
    }

    /// Whether too few voters can be reached to confirm anything.
    pub fn lacks_quorum(&self) -> bool {
        let away = self.voters_away().count();
        self.deciding.len() - away <= self.deciding.len() / 2
    }

    /// Looks now.
    pub async fn of(identity: &Identity) -> Result<Self, ApiError> {
        let mut facts = identity.handle.look(Self::inside).await?;
        facts.meta = identity.home.meta().unwrap_or_default();
        facts.meta.forget_times_ahead(clock::now_ms());
        facts.opened_ms = identity.opened_ms;
        facts.leading = identity.order.leader().await;
        let transports = identity.connections().transports();
        facts.connected = transports.iter().map(|(id, it)| (*id, it.path())).collect();
        facts.missed = identity.missed().clone();
        facts.older = crate::peers::outdated::all(identity);
        facts.corrupt = crate::file_cache::repairs::corrupt_peers(identity);
        let cloud = facts.others().filter(|one| one.kind == DeviceKind::CloudPeer);
        let cloud = BTreeSet::from_iter(cloud.filter(|it| facts.keeps_copy(it)).map(|it| it.id));
        facts.barrier = Arc::clone(&identity.handle.listeners.barrier);
        let applied = facts.status.applied.i;
        facts.pinned = pins::pinned_frontier(identity, &cloud, (applied, &facts.fences))?;
        Ok(facts)
    }

    /// Counts nobody as connected whose link has stalled. That is for people to read: the link may
    /// go on, so nothing is refused or allowed by it.
    pub fn overlook_stalled(&mut self, identity: &Identity) {
        for (device, _) in identity.connections().transports().iter().filter(|it| it.1.is_stalled())
        {
            self.connected.remove(device);
            // It may be of days ago, when the device was dialled before this link.
            self.missed.retain(|one, why| one != device || why.instead == Instead::Full);
        }
    }

    /// The devices to which events are on their way.
    pub fn peers_that_lack(&self) -> impl Iterator<Item = &PeerStatus> {
        self.status.ready_peers().filter(|peer| peer.lacking > 0 && self.is_connected(&peer.device))
    }

    /// Counts which attachments other devices lack. Most questions are not about that.
    pub fn count_attachments(&mut self, index: &dyn Index) -> Result<(), ApiError> {
        let classes = self.barrier.totals.classes(&self.barrier.readers, index)?;
        let is_live = |device: &DeviceId| self.members.get(device).is_some_and(|one| one.live);
        let (mut here, mut listed) = (BTreeMap::<_, u64>::new(), BTreeMap::<_, u64>::new());
        for (class, count) in &classes {
            if class.is_held && !class.released_by.iter().any(is_live) {
                *here.entry(class.holders.clone()).or_default() += count;
            }
            // A set without a holder is released, or reported as missing.
            if class.is_listed() && !class.holders.is_empty() {
                for device in self.members.keys().filter(|it| !class.holders.contains(it)) {
                    *listed.entry(*device).or_default() += count;
                }
            }
        }
        // Only a space refuses the sets of former members, which are therefore signed again.
        if self.is_space && classes.keys().any(|class| class.is_held && !is_live(&class.author)) {
            for set in self.superseded_sets(index)?.iter() {
                here.entry(set.holders.clone())
                    .and_modify(|count| *count = count.saturating_sub(1));
            }
        }
        let count = |is_counted: &dyn Fn(&[DeviceId]) -> bool| -> u64 {
            here.iter().filter(|(holders, _)| is_counted(holders)).map(|(_, count)| count).sum()
        };
        let lacking = self.others().map(|it| (it.id, count(&|holders| !holders.contains(&it.id))));
        let has_copy =
            |by: &[DeviceId]| self.others().any(|it| by.contains(&it.id) && self.keeps_copy(it));
        (self.attachments_only_here, self.attachments_lacking, self.listed_lacking) =
            (count(&|holders| !has_copy(holders)), lacking.collect(), listed);
        Ok(())
    }

    /// The held sets of former members whose blocks a current device has signed again.
    fn superseded_sets(&self, index: &dyn Index) -> Result<Arc<Vec<Arc<SetState>>>, ApiError> {
        let live = BTreeSet::from_iter(self.members.values().filter(|it| it.live).map(|it| it.id));
        self.barrier.scans.get(("superseded sets", live.clone()), || {
            let overlay = rhizome_log::Overlay::new(index);
            let released = rhizome_replica::released_sets(&overlay, |it| live.contains(it));
            let released = released.map_err(|error| crate::api_error::replica(&error))?;
            let here = &pins::attachments(index)? - &released;
            let sets = SetState::read(index, &pins::Orphans::among(index, &here, self).superseded);
            let sets = sets.map_err(|error| crate::api_error::index(&error))?;
            Ok(sets.into_iter().flatten().collect())
        })
    }

    /// How many attachments that are here a device did not acknowledge.
    #[must_use]
    pub fn lacks_attachments(&self, device: &DeviceId) -> u64 {
        self.attachments_lacking.get(device).copied().unwrap_or_default()
    }

    /// Whether attachments are on their way to a device. A browser is offered none.
    #[must_use]
    pub fn fetches_attachments(&self, member: &Member) -> bool {
        let fetches = member.kind != DeviceKind::Browser && self.is_connected(&member.id);
        let declines = |peer: &PeerStatus| peer.device == member.id && peer.is_rest_declined;
        fetches && self.lacks_attachments(&member.id) > 0 && !self.status.peers.iter().any(declines)
    }

    fn inside(replica: &Replica, access: &Access<'_, '_>) -> Self {
        let control = replica.control();
        let state = control.state();
        let member = |(id, device): (DeviceId, &rhizome_identity::Device)| {
            let body = device.certificate.body();
            let member = Member {
                id,
                name: device_name(replica, &id),
                kind: device_kind::to_api(body.kind),
                trusted: device.holds_keys(),
                live: device.is_live(),
                dormant: device.dormant && device.is_live(),
            };
            (id, member)
        };
        let status = replica.status();
        let logs = status.logs.iter().enumerate().map(|(at, log)| (log.log, at)).collect();
        let relayed = replica.relayed();
        let relayed_voters = relayed.keys().copied().filter(|one| replica.reaches_voter(one));
        Self {
            me: replica.device(),
            members: state.devices().map(member).collect(),
            earlier: state
                .adopted()
                .flat_map(|(_, one)| one.state.devices())
                .map(|(id, _)| (id, device_name(replica, &id)))
                .collect(),
            voters: state.voters().to_vec(),
            deciding: control.committed_state().voters().to_vec(),
            generation: state.generation(),
            all_committed: replica.all_committed(),
            removed: removed(control, &replica.device()),
            waits_for_words: replica.waits_for_words(),
            restored: replica.was_restored(&replica.device()),
            locked: replica.keys().newest_secret().is_none(),
            // An index that cannot be read says so to whoever reads documents.
            outdated: replica.is_outdated(access).unwrap_or(false),
            overruled: replica.is_overruled(),
            removal_undone: replica.removal_undone(),
            removals_overruled: replica.removals_overruled(),
            control: (control.head(), control.committed_head()),
            control_committed: control.committed_state().height(),
            epoch: state.epoch().id,
            status,
            pinned: None,
            meta: IdentityMeta::default(),
            opened_ms: 0,
            fences: replica.fences(),
            leading: None,
            of_another_order: None,
            reformed_generation: replica.reformed_generation(),
            unplaced_since_ms: None,
            attachments_only_here: 0,
            attachments_lacking: BTreeMap::new(),
            listed_lacking: BTreeMap::new(),
            connected: BTreeMap::new(),
            corrupt: BTreeSet::new(),
            relayed_voters: relayed_voters.collect(),
            relayed,
            missed: BTreeMap::new(),
            older: BTreeSet::new(),
            logs,
            is_space: state.is_space(),
            barrier: Arc::default(),
        }
    }

    /// The other live devices.
    pub fn others(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|one| one.live && one.id != self.me)
    }

    /// What people call a device.
    #[must_use]
    pub fn name(&self, device: &DeviceId) -> String {
        let member = self.members.get(device).map(|member| &member.name);
        let name = member.or_else(|| self.earlier.get(device)).cloned();
        name.unwrap_or_else(|| short_device_name(device))
    }

    /// Whether there is a connection to a device.
    #[must_use]
    pub fn is_connected(&self, device: &DeviceId) -> bool {
        self.connected.contains_key(device)
    }

    /// Whether a device is connected and has sent its hello, so that it can be sent requests.
    #[must_use]
    pub fn is_greeted(&self, device: &DeviceId) -> bool {
        self.is_connected(device) && self.status.ready_peer(device).is_some()
    }

    /// Why a device was not reached the last time, if it is not there.
    #[must_use]
    pub fn missed(&self, device: &DeviceId) -> Option<&Missed> {
        self.missed.get(device).filter(|_| !self.is_connected(device))
    }

    /// How a device's protocol differs from this one's, if that keeps the two from syncing.
    #[must_use]
    pub fn other_protocol(&self, device: &DeviceId) -> Option<OtherProtocol> {
        match self.missed(device).map(|missed| missed.instead) {
            _ if self.is_connected(device) || self.relayed.contains_key(device) => None,
            Some(Instead::OtherVersion(protocol)) => Some(protocol),
            _ => self.older.contains(device).then_some(OtherProtocol::Older),
        }
    }

    /// Why a host that kept a copy does not any more, as far as can be seen.
    #[must_use]
    pub fn replaced(&self, member: &Member) -> Option<&Missed> {
        let missed = self.missed(&member.id)?;
        // Other devices move between networks, where others answer at their old addresses.
        let is_host = member.kind == DeviceKind::CloudPeer;
        let is_gone = matches!(missed.instead, Instead::Another | Instead::Renewed);
        (is_host && is_gone).then_some(missed)
    }

    /// Whether a device said that its copy does not open.
    #[must_use]
    pub fn is_unopened(&self, member: &Member) -> bool {
        self.missed(&member.id).is_some_and(|missed| missed.instead == Instead::Unopened)
    }

    /// Whether what a device acknowledged can still be had from it: it belongs, follows the order,
    /// and its copy is neither gone nor closed.
    #[must_use]
    pub fn keeps_copy(&self, member: &Member) -> bool {
        member.live
            && !self.status.left_behind.contains(&member.id)
            && self.replaced(member).is_none()
            && !self.is_unopened(member)
    }

    /// A device that has not followed a reform.
    #[must_use]
    pub fn left_behind(&self) -> Option<&Member> {
        self.members.get(self.status.left_behind.first()?)
    }

    /// A device that is connected and holds more of the order than this one.
    #[must_use]
    pub fn ahead(&self) -> Option<&Member> {
        let ahead = self.status.peers.iter().filter(|peer| peer.order_at > self.status.end.i);
        let mut ahead = ahead.filter_map(|peer| self.members.get(&peer.device));
        ahead.find(|one| one.live && !self.status.left_behind.contains(&one.id))
    }

    /// Whether a device has no room for what it lacks.
    #[must_use]
    pub fn is_full(&self, member: &Member) -> bool {
        let refused = self.missed.get(&member.id).is_some_and(|one| one.instead == Instead::Full);
        let lacks = |peer: &PeerStatus| peer.device == member.id && peer.lacking > 0;
        let waits = || self.fetches_attachments(member) || self.status.peers.iter().any(lacks);
        let told = self.meta.quotas.get(&member.id.to_string()).is_some_and(|told| told.full);
        told || refused && (!self.is_connected(&member.id) || waits())
    }

    /// The host that is now where another one was.
    #[must_use]
    pub fn successor(&self, member: &Member) -> Option<&Member> {
        let before = self.address(member)?;
        let mut hosts = self.others().filter(|one| one.kind == DeviceKind::CloudPeer);
        hosts.find(|one| one.id != member.id && self.address(one) == Some(before))
    }

    /// The host that does not know this device because it was away while this was restored, and
    /// where it is: it has what came after the backup.
    #[must_use]
    pub fn estranged(&self) -> Option<(&Member, &str)> {
        let host = self.host_that_knows_me_not().filter(|_| self.restored)?;
        Some((host, self.address(host)?))
    }

    /// A host that said so when it was reached last.
    #[must_use]
    pub fn host_that_knows_me_not(&self) -> Option<&Member> {
        let mut hosts = self.others().filter(|one| one.kind == DeviceKind::CloudPeer);
        hosts.find(|one| self.missed(&one.id).is_some_and(|why| why.instead == Instead::Stranger))
    }

    /// Where a device was last, for a command that a person is told to type.
    #[must_use]
    pub fn address(&self, member: &Member) -> Option<&str> {
        first_of_a_pod(self.meta.addresses.get(&member.id.to_string())?)
    }

    /// Where a host is, if any.
    #[must_use]
    pub fn host_address(&self) -> Option<&str> {
        let mut hosts = self.others().filter(|one| one.kind == DeviceKind::CloudPeer);
        hosts.find_map(|one| self.address(one))
    }

    /// When a device was last heard: just now, where there is a connection.
    #[must_use]
    pub fn heard_ms(&self, device: &DeviceId) -> Option<u64> {
        if self.is_connected(device) {
            return Some(clock::now_ms());
        }
        self.meta.heard_ms.get(&device.to_string()).copied()
    }

    /// The name of a peer through which a device is reached that is not connected.
    #[must_use]
    pub fn relay_to(&self, device: &DeviceId) -> Option<String> {
        self.relayed
            .get(device)
            .filter(|_| !self.is_connected(device))
            .map(|relay| self.name(relay))
    }

    /// What a peer said of a device since that was last heard.
    fn heard_of(&self, device: &DeviceId) -> Option<HeardOf> {
        if let Some(by) = self.relay_to(device) {
            return Some(HeardOf { by, connected: true, at_ms: clock::now_ms() });
        }
        let word = self.meta.heard_of.get(&device.to_string())?;
        let (by, at_ms) = (self.name(&word.by.parse().ok()?), word.at_ms);
        (Some(at_ms) > self.heard_ms(device)).then_some(HeardOf { by, connected: false, at_ms })
    }

    /// When a device was last known to be there, if only by the word of a peer.
    #[must_use]
    pub fn there_ms(&self, device: &DeviceId) -> Option<u64> {
        self.heard_of(device).map(|word| word.at_ms).or_else(|| self.heard_ms(device))
    }

    /// The apps that have logs.
    #[must_use]
    pub fn apps(&self) -> BTreeSet<String> {
        self.status.logs.iter().filter_map(|log| log.app.clone()).collect()
    }

    /// Whether a majority of voters includes another device than this one.
    #[must_use]
    pub fn voted_elsewhere(&self) -> bool {
        self.voters != [self.me]
    }

    /// How far a log is.
    #[must_use]
    pub fn log(&self, log: &LogId) -> Option<&LogStatus> {
        self.logs.get(log).map(|at| &self.status.logs[*at])
    }

    /// Whether an event took effect at a certified place.
    #[must_use]
    pub fn is_committed(&self, log: &LogId, seq: u64) -> bool {
        self.log(log).is_some_and(|log| log.effective >= seq)
    }

    /// How many other devices acknowledged holding an event.
    #[must_use]
    pub fn copies(&self, log: &LogId, seq: u64) -> u64 {
        let Some(log) = self.log(log).filter(|log| seq <= log.held) else { return 0 };
        let held = (log.held_by.len() as u64).max(u64::from(log.copied >= seq.max(1)));
        if log.placed < seq || !self.have_signed() {
            return held;
        }
        // A majority of voters certified its place, and each holds what it certifies.
        let majority = self.voters.len() / 2 + 1;
        let others = majority - usize::from(self.voters.contains(&self.me)).min(majority);
        held.max(others as u64)
    }

    /// How far an event has travelled, as far as that is known without its place.
    #[must_use]
    pub fn durability_of(&self, log: &LogId, seq: u64) -> Durability {
        if self.is_committed(log, seq) {
            Durability::Committed
        } else if self.copies(log, seq) > 0 {
            Durability::Copied
        } else {
            Durability::Local
        }
    }

    /// How far something with a place in the order has travelled.
    #[must_use]
    pub fn durability_at(&self, at: Position) -> Durability {
        match self.pinned {
            Some(pinned) if pinned.i >= at.i => Durability::Pinned,
            _ => Durability::Committed,
        }
    }

    /// How far the newest change of a document has travelled.
    #[must_use]
    pub fn durability(&self, record: &Record) -> Durability {
        match (record.pending_last, record.at) {
            (Some(stamp), _) => {
                // Pending here means that it has not taken effect here.
                self.durability_of(&stamp.log, stamp.seq).min(Durability::Copied)
            }
            (None, Some(at)) => self.durability_at(at),
            (None, None) => Durability::Local,
        }
    }

    /// A device as the local API shows it.
    #[must_use]
    pub fn device(&self, member: &Member) -> Device {
        let votes = self.voters.contains(&member.id);
        let leads = self.leader() == Some(member.id);
        let (this, is_intact) = (member.id == self.me, !self.corrupt.contains(&member.id));
        let listed = self.listed_lacking.get(&member.id).copied().unwrap_or_default();
        let attachments_behind = self.lacks_attachments(&member.id) + listed;
        let behind = match self.replaced(member) {
            Some(_) => None,
            None if this => Some(0),
            None => self.behind(&member.id),
        };
        let relayed = self.relay_to(&member.id).map(|_| NetPath::Relayed);
        Device {
            id: member.id.to_string(),
            name: member.name.clone(),
            kind: member.kind,
            this,
            trusted: member.trusted,
            role: match (leads, votes) {
                (true, _) => Role::Orders,
                (false, true) => Role::Votes,
                (false, false) => Role::Follows,
            },
            connected: self.is_connected(&member.id),
            path: self.connected.get(&member.id).copied().or(relayed),
            last_heard_ms: self.heard_ms(&member.id),
            heard_of: self.heard_of(&member.id),
            behind,
            holds_all: behind == Some(0) && attachments_behind == 0 && is_intact,
            attachments_behind,
            away: member.dormant,
            needs_update: self.other_protocol(&member.id) == Some(OtherProtocol::Older),
        }
    }

    /// Whether a device said that it holds all events that are here.
    #[must_use]
    pub fn holds_everything(&self, device: &DeviceId) -> bool {
        self.behind(device) == Some(0)
    }

    /// How many events here a device lacks, as far as it said: by its session, or by having signed
    /// the place of each. The second outlives a session; of several voters it is not known who
    /// signed, so it is asked of a lone one only.
    fn behind(&self, device: &DeviceId) -> Option<u64> {
        if self.status.left_behind.contains(device) {
            return None;
        }
        let said = self.status.ready_peer(device).map(|peer| peer.lacking);
        // One that is reached through a peer has got from there what it lacked when it parted.
        let is_still_so = |lacking: &u64| *lacking == 0 || self.relay_to(device).is_none();
        let said = said.or_else(|| self.status.parted.get(device).copied().filter(is_still_so));
        let signed = self.have_signed() && self.voters == [*device];
        said.or_else(|| signed.then(|| self.unplaced()))
    }

    /// Whether those who vote now have signed a place: before that, they may hold nothing. Who does
    /// holds everything before it, too.
    pub(crate) fn have_signed(&self) -> bool {
        self.status.applied.g >= self.generation
    }

    /// How many events and control records here have no certified place.
    #[must_use]
    pub fn unplaced(&self) -> u64 {
        let logs = self.status.logs.iter();
        let events: u64 = logs.map(|log| log.held.saturating_sub(log.placed)).sum();
        events + self.status.control_waiting
    }

    /// Who places what the others write, if that is known.
    #[must_use]
    pub fn leader(&self) -> Option<DeviceId> {
        match self.voters.as_slice() {
            [only] => Some(*only),
            // A voter that is cut off calls no election, and so remembers who led.
            _ => self.leading.filter(|one| *one == self.me || !self.lacks_quorum()),
        }
    }

    /// This device first, then by name.
    #[must_use]
    pub fn devices(&self) -> Vec<Device> {
        let mut devices: Vec<Device> =
            self.members.values().filter(|one| one.live).map(|one| self.device(one)).collect();
        devices.sort_by(|a, b| (!a.this, &a.name, &a.id).cmp(&(!b.this, &b.name, &b.id)));
        devices
    }

    /// The live device that people mean by its name, its id, or the start of its id.
    pub fn find(&self, text: &str) -> Result<&Member, ApiError> {
        let live = self.members.values().filter(|one| one.live);
        let found = meant(live, text, 1, |one| (&one.id, &one.name));
        match found.as_slice() {
            [one] => Ok(one),
            [] => Err(ApiError::new(Problem::UNKNOWN_NAME, format!("no device named `{text}`"))
                .hint("rhizome device list")),
            _ => Err(ApiError::new(
                Problem::UNKNOWN_NAME,
                format!("{} devices match `{text}`; use the id", found.len()),
            )
            .hint("rhizome device list")),
        }
    }
}

/// Those that people mean by `text`: who has that id, else whoever is called so, else whoever's id
/// starts so, given at least `start_min` characters of it.
pub fn meant<T: Copy>(
    among: impl Iterator<Item = T> + Clone,
    text: &str,
    start_min: usize,
    of: impl Fn(&T) -> (&DeviceId, &str),
) -> Vec<T> {
    if let Some(one) = among.clone().find(|one| of(one).0.to_string() == text) {
        return vec![one];
    }
    let called: Vec<T> = among.clone().filter(|one| of(one).1 == text).collect();
    if !called.is_empty() || text.len() < start_min {
        return called;
    }
    among.filter(|one| of(one).0.to_string().starts_with(text)).collect()
}

/// The first UDP address. WebSocket addresses may contain shell syntax, so hints omit them.
fn first_of_a_pod(addresses: &[String]) -> Option<&str> {
    addresses.iter().map(String::as_str).find(|address| address.parse::<PeerAddress>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_host_puts_a_command_into_a_hint() {
        let told = ["ws://x;reboot;:1", "pods.example.org:7733"].map(str::to_owned);
        assert_eq!(first_of_a_pod(&told), Some("pods.example.org:7733"));
    }
}
