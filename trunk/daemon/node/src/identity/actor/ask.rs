//! What an actor can be asked, and where the answer goes.

use crate::identity::actor::sealing::Derived;
use crate::identity::actor::{PruneOutcome, Waiter};
use crate::identity::handle::{AskError, WriteDone};
use crate::listeners::echo::Echo;
use rhizome_block::{Block, Cid};
use rhizome_cluster::Certificate;
use rhizome_engine::Edit;
use rhizome_identity::DeviceId;
use rhizome_log::Run;
use rhizome_replica::{
    Access, Base, BringBack, Command, Message, OrderNews, Outcome, PinSet, Repair, Replica, Write,
};
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

pub(super) type Reply<T> = oneshot::Sender<Result<T, AskError>>;

/// Looks at the replica from inside.
pub type Look = Box<dyn FnOnce(&Replica, &Access<'_, '_>) + Send>;

/// What an actor can be asked.
pub enum Ask {
    /// Write an event, and then give back the room that it takes.
    Write(Write, Option<Echo>, Reply<WriteDone>, OwnedSemaphorePermit, Option<Guard>),
    /// Write events again that were set aside.
    BringBack(BringBack, Reply<WriteDone>),
    /// Change the identity.
    Command(Command, Reply<Outcome>),
    /// Keep a set of blocks.
    Pin(PinSet, Reply<Outcome>),
    /// Fetch blocks.
    Want(Vec<Cid>, oneshot::Sender<()>),
    /// See whether a device has blocks; how many it showed comes here, as they come.
    Audit(DeviceId, Vec<Cid>, mpsc::Sender<usize>),
    /// Look at the replica.
    Look(Look),
    /// Seal the place at which the replica stands after this batch, and look at it there.
    Seal(Look),
    /// The state at a place that is to be sealed has been derived, or why it has not.
    Derived(Derived),
    /// Say when something holds of the replica.
    Until(Waiter),
    /// A peer connected.
    PeerUp {
        /// Which.
        device: DeviceId,
        /// Which of its connections.
        connection: u64,
        /// What is said to it goes here.
        sender: mpsc::Sender<Message>,
        /// Of a tenant's device.
        brake: Option<super::Brake>,
    },
    /// A peer has room for blocks that it asked for, and that were put off.
    PeerHasRoom {
        /// Who.
        device: DeviceId,
        /// Over which connection.
        connection: u64,
        /// The blocks.
        cids: Vec<Cid>,
    },
    /// A peer said something.
    PeerSaid {
        /// Which.
        device: DeviceId,
        /// Over which connection.
        connection: u64,
        /// What.
        message: Box<Message>,
    },
    /// A peer sent a run, which its connection's task has verified.
    PeerSentRun {
        /// The peer.
        device: DeviceId,
        /// The number of the connection.
        connection: u64,
        /// The run.
        run: Box<rhizome_replica::VerifiedRun>,
    },
    /// Apply the next slice of a backlog.
    NextSlice,
    /// Refold the deferred views, because a reader needs one.
    Refold,
    /// The download timer has fired.
    TimerFired,
    /// A connection is gone.
    PeerDown {
        /// Whose.
        device: DeviceId,
        /// Which.
        connection: u64,
    },
    /// The group of voters said something.
    Order(OrderNews),
    /// Take events of an adopted log.
    Graft(Box<Run>),
    /// Keep blocks whose manifest comes later, or is among them.
    Keep(Vec<Block>, Reply<Outcome>),
    /// Begin at a checkpoint.
    Begin(Box<Base>, Option<Box<Certificate>>, Reply<Outcome>),
    /// Drop the history below a checkpoint; whether it may be gone for good.
    Prune(bool, Reply<PruneOutcome>),
    /// The pruning worker has finished a step.
    PruneStep,
    /// Delete released data.
    Collect(super::collect::Collect),
    /// Get good copies of what is not whole.
    Repair(Box<Repair>, Reply<Outcome>),
    /// End the repair under way with what it has.
    EndRepair,
    /// Nothing gets through to a peer.
    PeerStalled(DeviceId),
    /// Send a message to a peer, if it has sent its hello.
    SendTo(DeviceId, Box<Message>),
    /// Events of a peer did not fit.
    NoRoom,
    /// Change rows that no event stands for.
    Edit(Edit),
    /// End, after what is queued.
    Close,
}

impl Ask {
    /// Whether it may ask for a seal of the place at which the replica stands. What comes behind it
    /// may lead further.
    pub(super) fn brings_seals(&self) -> bool {
        matches!(self, Self::PeerSaid { message, .. } if matches!(**message, Message::Seals { .. }))
    }

    /// The size of the events of a peer that it brings.
    pub(super) fn bytes_of_peer(&self) -> usize {
        if let Self::PeerSentRun { run, .. } = self {
            return run.bytes();
        }
        let Self::PeerSaid { message, .. } = self else { return 0 };
        if let Message::Run { run } = &**message { run.bytes() } else { 0 }
    }

    /// How many events of a peer it brings.
    pub(super) fn events_of_peer(&self) -> usize {
        if let Self::PeerSentRun { run, .. } = self {
            return run.events();
        }
        let Self::PeerSaid { message, .. } = self else { return 0 };
        if let Message::Run { run } = &**message { run.events() } else { 0 }
    }
}

/// Tells from the index whether a write is still wanted. No event arrives between the two.
pub type Guard = Box<dyn FnOnce(&dyn rhizome_log::Index) -> bool + Send>;
