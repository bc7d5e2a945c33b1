//! The replica: its parts, and `step`, through which all input arrives.
//!
//! Each part keeps its state private, and its methods take the other parts that they need. The
//! modules below hold the public methods and the sequences that span many parts, by topic. They
//! reach state only through the parts' methods.
//!
//! - `write`: local writes and restored events
//! - `complete`: the end of a batch, before and after its append
//! - `commands`, `upkeep`: control records, on request and automatic
//! - `sessions`, `blocks`: messages from and to peers
//! - `ordering`: sequencing and applying entries
//! - `bootstrap`, `checkpoint_sync`, `pruning`: checkpoints and deletion
//! - `recovery`, `replay`: forks, damage and restarts
//! - `voided`: confirmed transactions that fail in a new order
//! - `status`: read-only queries

mod blocks;
mod bootstrap;
mod checkpoint_sync;
mod commands;
mod complete;
mod ordering;
mod pruning;
mod recovery;
pub(crate) mod replay;
mod sessions;
pub(crate) mod status;
mod upkeep;
pub(crate) mod voided;
mod write;

use crate::checkpoints::bootstrap::retry_bootstrap;
use crate::pins::cache::HAS_CACHE;
use crate::pins::store_blocks;
use crate::rows::{self, OrderRow};
use crate::{
    Access, Batch, Checkpoints, Damage, Effect, Forks, Input, Io, Logs, Membership, Order, Peers,
    Releases, ReplicaKeys, Result, Seals, Tick, Transfers,
};
use rhizome_cluster::genesis_chain;
use rhizome_identity::{ControlLog, DeviceId, Genesis};
use rhizome_log::{ChainPosition, LogId};

/// One whole replica.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub struct Replica {
    pub(crate) keys: ReplicaKeys,
    pub(crate) members: Membership,
    pub(crate) logs: Logs,
    pub(crate) order: Order,
    pub(crate) peers: Peers,
    pub(crate) forks: Forks,
    pub(crate) damage: Damage,
    pub(crate) seals: Seals,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) releases: Releases,
    pub(crate) transfers: Transfers,
    pub(crate) batch: Batch,
}

impl Replica {
    /// Opens a replica from the rows of its index.
    pub fn open(mut keys: ReplicaKeys, genesis: Genesis, access: &mut Access) -> Result<Self> {
        let start = genesis_chain(&genesis.identity_id());
        let row: Option<OrderRow> = rows::get(access.index, &rows::order_key())?;
        let members = Membership::open(&mut keys, genesis, access, row.as_ref())?;
        let row = row.unwrap_or_else(|| OrderRow::at(start, members.control().committed_head()));
        let order = Order::open(&members, access, &row)?;
        Ok(Self {
            logs: Logs::open(&keys, &members, access)?,
            peers: Peers::new(keys.device()),
            forks: Forks::open(access, order.end())?,
            damage: Damage::open(access)?,
            seals: Seals::open(access)?,
            checkpoints: Checkpoints::default(),
            releases: Releases::open(access.index)?,
            transfers: Transfers::open(access)?,
            batch: Batch::default(),
            keys,
            members,
            order,
        })
    }

    /// Takes one input and returns what must happen because of it, in this order.
    ///
    /// A driver drains its queue, steps each input, steps [`Input::Flush`], performs the effects,
    /// and steps [`Input::Durable`] before anything else whenever it appended.
    pub fn step(&mut self, tick: Tick, access: &mut Access, input: Input) -> Result<Vec<Effect>> {
        assert!(
            !self.batch.is_appending() || matches!(input, Input::Durable(_)),
            "the driver makes an append durable before it goes on"
        );
        let mut effects = Vec::new();
        let io = &mut Io::new(access, &mut effects);
        let Self { keys, members, logs, order, peers, damage, seals, transfers, batch, .. } = self;
        match input {
            Input::Opened => self.resume(io)?,
            Input::Write(write) => self.write(io, tick, write)?,
            Input::BringBack(wanted) => self.bring_back(io, tick, &wanted)?,
            Input::Command(ticket, crate::Command::Discard(discard)) => {
                crate::discard::stage(transfers, batch, io.access, *discard)?;
                batch.acknowledge(ticket, crate::Outcome::Unchanged, io.effects);
            }
            Input::Command(ticket, crate::Command::Cache(change)) if HAS_CACHE => {
                self.change_cache(io, ticket, *change)?;
            }
            Input::Command(ticket, crate::Command::KeepEncrypted(blocks)) if HAS_CACHE => {
                for block in blocks {
                    crate::pins::store_block(batch, io.access, block)?;
                }
                batch.acknowledge(ticket, crate::Outcome::Unchanged, io.effects);
            }
            Input::Command(ticket, command) => {
                self.command(io, tick, ticket, command);
                // The command's records may lead to a winning reform.
                let Self { keys, members, order, batch, .. } = self;
                members.evaluate_losing_branches(keys, order, batch, io.access)?;
            }
            Input::PeerUp(device) => self.peer_up(io, device)?,
            Input::PeerDown(device) => self.peer_down(io, device)?,
            Input::PeerSaid(device, message) => self.receive(io, tick, device, (message, None))?,
            Input::PeerSentRun(device, verified) => {
                let received = (crate::Message::Run { run: verified.run }, verified.contents);
                self.receive(io, tick, device, received)?;
            }
            Input::Order(news) => self.order_news(io, news)?,
            Input::Graft(run) => self.take_run(io, self.device(), (*run, None))?,
            Input::Keep(ticket, blocks) => store_blocks(batch, io, ticket, blocks)?,
            Input::Begin(ticket, base, proof) => self.begin_at(ticket, *base, proof, io.effects),
            Input::Pin(ticket, set) => self.pin(io, ticket, set)?,
            Input::Repair(ticket, repair) => {
                damage.begin_repair(members, peers, batch, io, ticket, *repair)?;
            }
            Input::PeerStalled(device) => {
                peers.note_stalled(logs, transfers, device, io.effects);
                transfers.requests().note_gone(members, peers, device, io.effects);
            }
            Input::TimerStarted => peers.start_timer(),
            Input::TimerFired if peers.has_timer() => {
                peers.tick_backlogs();
                transfers.tick_holders(peers, io.effects);
            }
            Input::TimerFired => {}
            Input::NoRoom => peers.note_disk_full(members, order, io.effects),
            Input::EndRepair => damage.end_repair(batch, io)?,
            Input::Seal(seen, state) => seals.seal_state(keys, members, batch, seen, state),
            Input::Resume => self.resume_order(io)?,
            Input::Want(cids) => transfers.request_blocks(members, peers, io, cids)?,
            Input::Audit(device, cids) => peers.audit(device, cids, io.effects),
            Input::Flush => self.flush(io, tick)?,
            Input::Durable(places) => self.complete(io, &places)?,
        }
        Ok(effects)
    }

    /// Where each block of the last [`Effect::Append`] belongs, if the driver has packs.
    #[must_use]
    pub fn placements(&self) -> Vec<crate::Placement> {
        self.batch.placements()
    }

    /// This device.
    #[must_use]
    pub fn device(&self) -> DeviceId {
        self.keys.device()
    }

    /// Who belongs to the identity.
    #[must_use]
    pub fn control(&self) -> &ControlLog {
        self.members.control()
    }

    /// The keys, for encrypting data other than events.
    #[must_use]
    pub fn keys(&self) -> &ReplicaKeys {
        &self.keys
    }

    /// The newest order applied here.
    #[must_use]
    pub fn applied(&self) -> ChainPosition {
        self.order.applied()
    }

    /// How far a log is stored, including quarantined events.
    #[must_use]
    pub fn held(&self, log: &LogId) -> u64 {
        self.logs.held(log)
    }

    /// Finishes the work that was in progress when the replica was last closed.
    fn resume(&mut self, io: &mut Io) -> Result<()> {
        self.logs.sign_unsigned_heads(&self.keys, &mut self.batch);
        self.take_behind_gap(io)?;
        let Self { keys, members, logs, order, peers, forks, damage, batch, .. } = self;
        damage.settle_missing_tail(members, logs, order, peers, forks, io.access);
        members.read_newer_records(keys, order, batch, io.access);
        members.find_reissues(io.access)?;
        members.evaluate_losing_branches(keys, order, batch, io.access)?;
        order.settle_reform(members, io.access)?;
        order.find_repeated(io.access)?;
        damage.note_awaited(members, order, peers, io.access);
        self.control_changed(io.effects);
        if self.order.lacks_base_record(&self.members) {
            // The missing record may have arrived just before the disk filled up or the power
            // failed.
            retry_bootstrap(&self.members, &self.order, io)?;
        }
        Ok(())
    }
}
