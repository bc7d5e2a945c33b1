//! What goes into a replica and what comes out.

use crate::checkpoints::base::Base;
use crate::checkpoints::bootstrap::JournalStart;
use crate::control::command::{Command, CommandError, Outcome};
use crate::damage::repair::Repair;
use crate::equivocation::forked_log::Fork;
use crate::equivocation::forked_order::Proof;
use crate::logs::bring_back::BringBack;
use crate::peers::message::Message;
use crate::pins::PinSet;
use rhizome_block::{Block, Cid};
use rhizome_cluster::{Certificate, Entry, EntryBody, VoterSet};
use rhizome_identity::DeviceId;
use rhizome_log::{BlockLocation, ChainPosition, Delivery, EventId, LogId, Run};

/// Time and randomness of one step.
#[derive(Clone, Copy)]
pub struct Tick {
    /// Milliseconds since 1970, by this device's clock.
    pub now_ms: u64,
    /// Fresh random bytes, never used for another step.
    pub entropy: [u8; 32],
}

/// Whoever asked for something is told by this number.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Ticket(pub u64);

/// A local write.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Write {
    /// Who asks.
    pub ticket: Ticket,
    /// Name of the app.
    pub app: String,
    /// The schema the body is written under.
    pub schema: Option<Cid>,
    /// What the app writes.
    pub body: Vec<u8>,
}

/// News from the group of voters, brought by the openraft adapter.
#[derive(Clone, Debug, PartialEq)]
pub enum OrderNews {
    /// Entries were committed.
    Committed {
        /// The entries, in order.
        entries: Vec<Entry>,
        /// Covers the last of them. Whoever tells this has checked its signatures; whether they
        /// are those of a majority is judged here again, by the control log.
        certificate: Certificate,
    },
    /// Said before this device leads: the last control record in the log of the voters, committed
    /// or not, and a place of the order by which it has been passed.
    Inherited(Option<(u64, Cid)>),
    /// Whether this device leads now.
    Leading(bool),
    /// Entries were committed so long ago that every voter whom the leader reaches has them.
    Spread,
}

/// What the outside world tells the replica.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// The driver opened the replica and is ready to perform effects.
    Opened,
    /// An app wrote.
    Write(Write),
    /// A person wants events that were set aside.
    BringBack(BringBack),
    /// The person or the pod wants a change of the identity.
    Command(Ticket, Command),
    /// A connection to a device that proved its key is up.
    PeerUp(DeviceId),
    /// It is gone.
    PeerDown(DeviceId),
    /// Nothing gets through to it. The connection may still go on.
    PeerStalled(DeviceId),
    /// The driver promises [`Input::TimerFired`] until the replica is reopened. Without a timer,
    /// the replica cannot wait for one source, and may download data from several.
    TimerStarted,
    /// [`crate::TIMER_INTERVAL_MS`] have passed since [`crate::Replica::needs_timer`] held.
    TimerFired,
    /// The driver had no room for events that a peer sent, and takes none until it opens anew.
    NoRoom,
    /// The peer said something.
    PeerSaid(DeviceId, Message),
    /// The peer sent a run, which the driver has verified.
    PeerSentRun(DeviceId, Box<crate::VerifiedRun>),
    /// The group of voters said something.
    Order(OrderNews),
    /// Events of a log that this identity adopted, from the same installation.
    Graft(Box<Run>),
    /// Blocks of a checkpoint to keep, without a manifest of this device.
    Keep(Ticket, Vec<Block>),
    /// Begin at a checkpoint, with the proof of its place if there is one: those who begin there in
    /// their turn ask for it.
    Begin(Ticket, Box<Base>, Option<Box<Certificate>>),
    /// Blocks to keep, as one set (attachments, a snapshot).
    Pin(Ticket, PinSet),
    /// Get good copies of what is not whole on this disk.
    Repair(Ticket, Box<Repair>),
    /// End the repair under way with what it has: whoever is asked does not answer.
    EndRepair,
    /// The state at a place that [`crate::Replica::begin_seal`] named, unless the driver could not
    /// derive it.
    Seal(ChainPosition, Option<[u8; 32]>),
    /// Ends a [pause](crate::Replica::is_paused_for_seal) of the order, or applies the next slice
    /// of a [backlog](crate::Replica::has_backlog).
    Resume,
    /// The layer above wants blocks that are not here.
    Want(Vec<Cid>),
    /// Ask a connected device for blocks that are here, to see whether it has them, too.
    Audit(DeviceId, Vec<Cid>),
    /// The driver drained its queue: close the batch.
    Flush,
    /// What the last [`Effect::Append`] asked for is durable, and lies there.
    Durable(Vec<BlockLocation>),
}

/// How the driver runs the group of voters this device belongs to.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum OrderCommand {
    /// Start, or go on in, a generation.
    Run {
        /// Generation.
        generation: u64,
        /// Last entry of the generation before.
        base: ChainPosition,
        /// The sets of voters of this generation, oldest first; the last is in force.
        sets: Vec<VoterSet>,
        /// How far this replica already holds the order.
        applied: ChainPosition,
    },
    /// This device leads: place these.
    Propose(Vec<EntryBody>),
    /// Leave the group.
    Stop,
}

/// Why a connection is closed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum CloseReason {
    /// The device does not belong to the identity.
    NotAdmitted,
    /// The device was removed.
    Revoked,
    /// The peer sent what no honest replica sends.
    Misbehaved,
    /// Nobody is to blame: this side began anew, or the peer did not keep up. Both go on over
    /// another connection.
    Anew,
}

/// Something the person must hear about.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Alarm {
    /// Two certified orders for one position.
    Equivocation {
        /// Ours.
        ours: ChainPosition,
        /// Theirs.
        theirs: ChainPosition,
        /// Who showed it.
        shown_by: DeviceId,
        /// Both stories, with what their voters signed.
        proof: Box<Proof>,
    },
    /// An author signed two events for one place.
    ForkedLog {
        /// The log.
        log: LogId,
        /// The place.
        seq: u64,
        /// Both, with the author's signatures.
        proof: Box<Fork>,
    },
    /// The order names another event than the author of the log signed to this device: whoever
    /// orders invented it, or the author forked its log, which only its signature would prove.
    Misplaced {
        /// The log.
        log: LogId,
        /// The place.
        seq: u64,
    },
    /// Two devices came to different states at one place of one order: one of them is damaged, is
    /// another program, or lies.
    SealsDiffer {
        /// The place.
        seen: ChainPosition,
        /// One of them.
        one: DeviceId,
        /// The other.
        other: DeviceId,
    },
}

/// What must happen because of an input, in this order.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Append these blocks and make them durable, then report [`Input::Durable`].
    Append(Vec<Block>),
    /// A write is durable here.
    Written {
        /// Who asked.
        ticket: Ticket,
        /// Its log.
        log: LogId,
        /// Its place there.
        seq: u64,
        /// The event.
        id: EventId,
    },
    /// A command took effect, durably here.
    Done(Ticket, Outcome),
    /// A write or command was refused and changed nothing.
    Rejected(Ticket, CommandError),
    /// Send this to a peer.
    Send(DeviceId, Message),
    /// Close the connection to a peer.
    Close(DeviceId, CloseReason),
    /// Hand this to the layer above.
    Deliver(Vec<Delivery>),
    /// Blocks that were wanted are here and durable.
    Arrived(Vec<Cid>),
    /// A device that was asked by [`Input::Audit`] showed that it has these.
    Audited(DeviceId, Vec<Cid>),
    /// Begin at a checkpoint in place of what nobody sends any more: its blocks are here, or it is
    /// the base alone that a cloud peer needs. The driver writes the journal anew
    /// ([`Replica::pruned`](crate::Replica::pruned)).
    Begin(Box<JournalStart>),
    /// Run the group of voters.
    Order(OrderCommand),
    /// Tell the person.
    Alarm(Alarm),
    /// The control log changed: devices, voters or epochs may be others now.
    ControlChanged,
}
