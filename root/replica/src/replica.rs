//! The replica's state and its one way in.

use crate::access::{Access, ReplicaError};
use crate::input::{Effect, Input, Tick};
use crate::keys::ReplicaKeys;
use crate::peers::Peer;
use crate::rows::LogRow;
use crate::stage::Staged;
use rhizome_block::{Block, Cid};
use rhizome_cluster::{Certificate, Chain, EffectCursors};
use rhizome_identity::{ControlLog, DeviceId};
use rhizome_log::{ChainPosition, Clock, Event, Knowledge, LogId, LogTag, OpenEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// One log in memory.
#[derive(Clone, Debug)]
pub(crate) struct LogState {
    /// What is also in the index.
    pub row: LogRow,
    /// What the author knew, ready to share.
    pub knows: Arc<Knowledge>,
    /// Name of the app, once an event told it.
    pub app: Option<Arc<str>>,
    /// Last event that an entry staged here, or a proposal under way, places.
    pub proposed: u64,
}

impl LogState {
    pub(crate) fn new(row: LogRow) -> Self {
        let knows = Arc::new(row.knowledge());
        let app = row.app.as_deref().map(Arc::from);
        let proposed = row.placed;
        Self { row, knows, app, proposed }
    }
}

/// How this replica takes part in ordering.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Role {
    /// It is the one voter.
    Sequencer,
    /// It is one of several voters.
    Voter {
        /// It leads the group at the moment.
        leading: bool,
    },
    /// It pulls what others order.
    Follower,
}

/// The order as far as it is known here.
#[derive(Clone, Debug)]
pub(crate) struct OrderState {
    /// End of everything staged or held.
    pub chain: Chain,
    /// Last certified entry that is durable.
    pub end: ChainPosition,
    /// Last entry applied.
    pub applied: ChainPosition,
    /// How this replica takes part.
    pub role: Role,
    /// The generation in force.
    pub generation: u64,
    /// Voters of each generation, oldest first; several where they changed within it.
    pub voters: BTreeMap<u64, Vec<BTreeSet<DeviceId>>>,
    /// Last entry before each generation, once known.
    pub base_of: BTreeMap<u64, ChainPosition>,
    /// The last control record that took effect, or where this replica was opened: whoever has not
    /// reached it may not know yet who votes.
    pub control_at: u64,
    /// Up to where the group has had its time to bring the order to all voters.
    pub spread_to: u64,
    /// A change of voters was placed: nothing may be placed until it is applied.
    pub closing: bool,
    /// The last control record that was placed, though it may not be committed yet.
    pub proposed_control: Option<Cid>,
    /// What [`OrderNews::Inherited`](crate::OrderNews::Inherited) said for this lead.
    pub inherited: Option<(u64, Cid)>,
    /// What the voter on this device handed over last, having checked its signatures.
    pub checked: Option<Certificate>,
    /// How much of a backlog one batch applies.
    pub slices: crate::order::slices::Slices,
}

/// One whole replica.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub struct Replica {
    pub(crate) keys: ReplicaKeys,
    pub(crate) control: ControlLog,
    pub(crate) logs: BTreeMap<LogId, LogState>,
    /// Logs of each app.
    pub(crate) tags: BTreeMap<LogTag, BTreeSet<LogId>>,
    pub(crate) order: OrderState,
    pub(crate) cursors: EffectCursors,
    pub(crate) peers: BTreeMap<DeviceId, Peer>,
    /// Which optional formats the devices can read.
    pub(crate) support: crate::peers::support::Support,
    /// Who last brought something new of each log.
    pub(crate) log_sources: BTreeMap<LogId, DeviceId>,
    /// What waits for the next append, and what it means.
    pub(crate) blocks: Vec<Block>,
    pub(crate) staged: Vec<Staged>,
    /// Logs whose row must be written with the next batch.
    pub(crate) dirty: BTreeSet<LogId>,
    /// Logs with events staged by this device that no signature covers yet, and their bytes.
    pub(crate) unsigned: BTreeMap<LogId, usize>,
    /// Events opened in this batch, not delivered yet.
    pub(crate) fresh: Vec<OpenEvent>,
    /// How far logs of removed devices are depended on by events without effect yet.
    pub(crate) vouched: BTreeMap<LogId, u64>,
    /// The control head for which `vouched` holds; `None` while no device is removed.
    pub(crate) vouched_at: Option<Cid>,
    /// Apps whose log of this device must go on in a new incarnation, and the lowest one.
    pub(crate) next_incarnations: BTreeMap<LogTag, u32>,
    /// A row of the index says what `next_incarnations` does.
    pub(crate) next_incarnations_stored: bool,
    /// No log of this device goes on in an earlier incarnation: the journal is a copy.
    pub(crate) first_incarnation: u32,
    /// What devices say the state is.
    pub(crate) seals: crate::order::seal::Seals,
    /// The disk may lack the last of what this device signed.
    pub(crate) missing_tail: Option<crate::damage::missing_tail::MissingTail>,
    /// What devices held that are not connected any more, as far as they had said.
    pub(crate) parted: BTreeMap<DeviceId, BTreeMap<LogId, u64>>,
    /// The void places at which others stood when their connections ended.
    pub(crate) parted_behind: BTreeMap<DeviceId, ChainPosition>,
    /// Hashes of places and events over which an alarm was raised.
    pub(crate) disputed: BTreeSet<[u8; 32]>,
    /// The newest generation in which two orders were proven to part, since the replica opened.
    pub(crate) forked_generation: Option<u64>,
    /// The greatest clock known, whoever stamped it.
    pub(crate) clock: Clock,
    /// Blocks that the layer above waits for.
    pub(crate) wanted: BTreeSet<Cid>,
    /// Sets of blocks being fetched, by manifest.
    pub(crate) fetching: BTreeMap<Cid, crate::pins::fetch::Fetch>,
    /// Events of the batch under way, which peers are about to be sent: they need not be read back
    /// from the disk. Empty between batches, so that an idle replica keeps none.
    pub(crate) recent: BTreeMap<(LogId, u64), Event>,
    /// Where this replica is to begin, until it does.
    pub(crate) journal_start: Option<crate::checkpoints::bootstrap::JournalStart>,
    /// The data that admins have released for deletion.
    pub(crate) releases: crate::collection::exchange::Releases,
    /// Whether it drops the history that a peer has dropped.
    pub(crate) prunes_with_peers: bool,
    /// What this device decided on a branch that lost, and may have to say again.
    pub(crate) reissues: crate::control::reissue::Reissues,
    /// Which control records are here.
    pub(crate) records: crate::control::losing_branch::Records,
    /// What lies behind a gap of a chain.
    pub(crate) behind_gap: crate::damage::behind_gap::BehindGap,
    /// What others know of the order that this device gave before it was put back.
    pub(crate) restored_backup: Option<crate::equivocation::restored_backup::RestoredBackup>,
    /// Devices that only removed ones let in, and on whose events others built.
    pub(crate) unauthorized_newcomers: crate::removed::newcomers::UnauthorizedNewcomers,
    /// Attempts to remove a space's stranded devices.
    pub(crate) stranded: crate::sharing::stranded::Attempts,
    /// What is known of reforms besides the control log.
    pub(crate) reforms: crate::order::reform::Reforms,
    /// The checkpoint at which the journal begins, if its documents could not be read.
    pub(crate) unread: Option<Cid>,
    /// What is known of forked logs.
    pub(crate) forks: crate::equivocation::forked_log::Forks,
    /// Control records of a newer version of this program.
    pub(crate) newer_records: crate::control::newer_version::NewerRecords,
    /// Devices that sent what cannot be taken before the control log says more: they are greeted
    /// again then.
    pub(crate) retry_after_control: BTreeSet<DeviceId>,
    /// The driver refuses the events that peers send.
    pub(crate) has_no_room: bool,
    /// Good copies of what is damaged are being fetched.
    pub(crate) repairing: Option<crate::damage::repair::Repairing>,
    /// An event that is damaged here was never opened: nothing takes effect before it is whole.
    pub(crate) waits_for_copy: bool,
    /// The checkpoint at which the journal begins, if it does not begin at the start.
    pub(crate) beginning: Option<crate::checkpoints::overruled::Beginning>,
    /// Where the journal begins, if the control record is missing that was final there: what the
    /// order says cannot be judged before others have brought it.
    pub(crate) missing_base_record: Option<ChainPosition>,
    /// An append was handed to the driver and is not durable yet.
    pub(crate) appending: bool,
}

impl Replica {
    /// Takes one input and returns what must happen because of it, in this order.
    ///
    /// A driver drains its queue, steps each input, steps [`Input::Flush`], performs the effects,
    /// and steps [`Input::Durable`] before anything else whenever it appended.
    pub fn step(
        &mut self,
        tick: Tick,
        access: &mut Access<'_, '_>,
        input: Input,
    ) -> Result<Vec<Effect>, ReplicaError> {
        assert!(
            !self.appending || matches!(input, Input::Durable(_)),
            "the driver makes an append durable before it goes on"
        );
        let mut effects = Vec::new();
        match input {
            Input::Opened => {
                self.sign_what_is_left();
                self.take_behind_gap(access, &mut effects)?;
                self.settle_missing_tail(access);
                self.read_newer_records(access);
                self.find_reissues(access)?;
                self.weigh_losing_branches(access)?;
                self.settle_reform(access)?;
                self.find_repeated(access)?;
                self.note_awaited(access);
                self.control_changed(&mut effects);
                if self.lacks_base_record() {
                    // What was missing may have come, and the disk had no room, or power failed.
                    self.begin_again(access, &mut effects)?;
                }
            }
            Input::Write(write) => self.write(tick, access, write, &mut effects)?,
            Input::BringBack(wanted) => self.bring_back(tick, access, &wanted, &mut effects)?,
            Input::Command(ticket, command) => {
                self.command(tick, access, ticket, command, &mut effects);
                // Records that were handed over may lead to a reform that wins.
                self.weigh_losing_branches(access)?;
            }
            Input::PeerUp(device) => self.peer_up(access, device, &mut effects)?,
            Input::PeerDown(device) => self.peer_down(access, device, &mut effects)?,
            Input::PeerSaid(device, message) => {
                self.receive(tick, access, device, (message, None), &mut effects)?;
            }
            Input::PeerSentRun(device, verified) => {
                let received = (crate::Message::Run { run: verified.run }, verified.contents);
                self.receive(tick, access, device, received, &mut effects)?;
            }
            Input::Order(news) => self.order_news(access, news, &mut effects)?,
            Input::Graft(run) => {
                let me = self.device();
                self.take_run(access, me, (*run, None), &mut effects)?;
            }
            Input::Keep(ticket, blocks) => self.keep(access, ticket, blocks, &mut effects)?,
            Input::Begin(ticket, base, proof) => {
                self.begin_at(ticket, *base, proof, &mut effects);
            }
            Input::Pin(ticket, set) => self.pin(access, ticket, set, &mut effects)?,
            Input::Repair(ticket, repair) => {
                self.begin_repair(access, ticket, *repair, &mut effects)?;
            }
            Input::PeerStalled(device) => self.note_stalled(device, &mut effects),
            Input::NoRoom => self.note_no_room(&mut effects),
            Input::EndRepair => self.end_repair(access, &mut effects)?,
            Input::Seal(seen, state) => self.seal_state(seen, state),
            Input::Resume => self.resume_order(access, &mut effects)?,
            Input::Want(cids) => self.want(access, cids, &mut effects)?,
            Input::Audit(device, cids) => self.audit(device, cids, &mut effects),
            Input::Flush => self.flush(tick, access, &mut effects)?,
            Input::Durable(places) => self.complete(access, &places, &mut effects)?,
        }
        Ok(effects)
    }

    /// This device.
    #[must_use]
    pub fn device(&self) -> DeviceId {
        self.keys.device()
    }

    /// Who belongs to the identity.
    #[must_use]
    pub fn control(&self) -> &ControlLog {
        &self.control
    }

    /// The keys, for sealing what travels beside events.
    #[must_use]
    pub fn keys(&self) -> &ReplicaKeys {
        &self.keys
    }

    /// The newest order applied here.
    #[must_use]
    pub fn applied(&self) -> ChainPosition {
        self.order.applied
    }

    pub(crate) fn log_mut(&mut self, log: LogId) -> &mut LogState {
        self.tags.entry(log.tag).or_default().insert(log);
        self.dirty.insert(log);
        self.logs.entry(log).or_insert_with(|| LogState::new(LogRow::empty()))
    }

    pub(crate) fn opened_to(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.opened)
    }

    /// How far a log is held here, what is set aside of it included.
    #[must_use]
    pub fn held(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.held_seq())
    }
}
