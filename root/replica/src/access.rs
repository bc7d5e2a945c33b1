//! What a step may read and change: the index through an overlay, blocks by place.

use crate::{CloseReason, CommandError, Effect, Message, Ticket};
use rhizome_identity::DeviceId;
use rhizome_log::{Blocks, IndexError, Overlay, ReadError};

/// Hands the index and the blocks to a step.
pub struct Access<'a, 'b> {
    /// The index; its changes become one batch.
    pub index: &'a mut Overlay<'b>,
    /// The blocks on disk.
    pub blocks: &'a dyn Blocks,
}

/// Why a step could not be taken. The driver closes the replica and opens it again from the disk.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplicaError {
    /// The index failed.
    #[error("replica cannot access its index")]
    Index(#[from] IndexError),
    /// A row of the index is not what we wrote.
    #[error("replica cannot read an index row")]
    Row(#[from] crate::RowError),
    /// A block is damaged or the disk failed.
    #[error("replica cannot read a block")]
    Read(#[from] ReadError),
    /// The genesis or the keys do not belong together.
    #[error("cannot open replica: {what}")]
    Open {
        /// What is wrong.
        what: String,
    },
}

/// The result of a function that reads the index or the blocks.
pub(crate) type Result<T, E = ReplicaError> = std::result::Result<T, E>;

/// The storage that a step uses and the effects that it has produced so far.
pub(crate) struct Io<'s, 'a, 'b> {
    pub access: &'s mut Access<'a, 'b>,
    pub effects: &'s mut Vec<Effect>,
}

impl<'s, 'a, 'b> Io<'s, 'a, 'b> {
    pub(crate) fn new(access: &'s mut Access<'a, 'b>, effects: &'s mut Vec<Effect>) -> Self {
        Self { access, effects }
    }

    pub(crate) fn send(&mut self, to: DeviceId, message: Message) {
        self.effects.push(Effect::Send(to, message));
    }

    pub(crate) fn close(&mut self, peer: DeviceId, reason: CloseReason) {
        self.effects.push(Effect::Close(peer, reason));
    }

    pub(crate) fn reject(&mut self, ticket: Ticket, error: CommandError) {
        self.effects.push(Effect::Rejected(ticket, error));
    }
}
