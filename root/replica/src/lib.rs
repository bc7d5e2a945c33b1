//! One whole replica as one pure machine: log, sync, order, sealing, recovery.
//!
//! [`Replica::step`] takes the time, some randomness and one input, and returns what must happen
//! because of it. Pod, browser and simulator perform those effects and decide nothing, so what is
//! simulated is what runs. State is a fold of the blocks in the segments: every change is staged,
//! appended by the driver, and completed once it is durable. This crate knows events, control
//! records, order and blocks; documents are left to `trunk/doc`.
//!
//! Each folder has one subject, and the file of the same name beside it says what lies there:
//!
//! - `control/`: who belongs to the identity: commands, founding, recovery, branches that lost
//! - `order/`: the one order of everything, seals, and going on without lost voters
//! - `peers/`: what is said to other devices, and what is sent to which
//! - `pins/`: sets of blocks that are kept together: attachments, snapshots
//! - `checkpoints/`: beginning at a checkpoint, and dropping the history below it
//! - `collection/`: releasing and deleting attachments, checkpoints and hosted history
//! - `removed/`: what becomes of the events of removed devices
//! - `equivocation/`: devices that signed two things for one place, and the proof
//! - `sharing/`: spaces, whose devices belong to several people
//! - `damage/`: what a disk lost, and how it is made whole
//!
//! The machine itself lies beside them: `replica` is the way in, `input` what goes in and comes
//! out. `open` and `replay` start it. `write` takes local events, `stage` holds what is not durable
//! yet, `complete` goes on once it is. `access` and `rows` are its index, `keys` what it can open,
//! `knowledge` what authors knew. `status`, `queues` and `disk_usage` tell how it is.

mod access;
pub mod checkpoint_sync;
mod checkpoints;
mod clock_skew;
mod collection;
mod complete;
mod control;
mod damage;
mod disk_usage;
mod equivocation;
#[cfg(test)]
mod fixture;
mod input;
mod keys;
mod knowledge;
mod large_write;
mod open;
mod order;
mod peers;
mod pins;
mod queues;
mod removed;
mod replay;
mod replica;
mod rows;
mod sharing;
mod stage;
mod status;
mod write;

pub use access::{Access, ReplicaError};
pub use checkpoints::base::{Base, BaseKind, BaseLog};
pub use checkpoints::bootstrap::{JournalBase, JournalStart};
pub use checkpoints::prune::{Keep, PruneObstacle, Pruned, is_pruned, outlasts_prune};
pub use clock_skew::ClockSkew;
pub use collection::exchange::released_sets;
pub use collection::garbage::{Garbage, ReleaseObstacle, ReleaseStatus};
pub use collection::release::{RELEASE_BASE_BYTES_MAX, RELEASE_SETS_MAX, Release, ReleaseError};
pub use complete::{APP_BYTES_MAX, is_app_name};
pub use control::command::{Command, CommandError, Outcome, RevokeReason};
pub use control::genesis::{FOLD_VERSION, Founding, found};
pub use control::lost_removal::OverruledRemoval;
pub use control::recovery::{RecoveryError, recovery_record};
pub use damage::inventory::{Inventory, LOST_MAX, Lost};
pub use damage::mend::{Mend, MendKind, Mends, Moved, Stored, arranged};
pub use damage::repair::{Repair, RepairStatus, Source, give_up_block};
pub use damage::unvouched::{Missing, Traces};
pub use disk_usage::{block_bytes, event_bytes};
pub use equivocation::evidence::{Evidence, EvidenceKind, Lie};
pub use equivocation::forked_log::Fork;
pub use equivocation::forked_order::{Proof, Story};
pub use equivocation::lost_branch::{LostBranch, LostWrite};
pub use input::{Alarm, CloseReason, Effect, Input, OrderCommand, OrderNews, Tick, Ticket, Write};
pub use keys::{ReplicaKeys, epoch_info};
pub use knowledge::Known;
pub use order::past_control;
pub use order::reform::fences::Fences;
pub use order::reform::{ReformPlan, outlasts_rewind};
pub use order::seal::{Seal, SealError, SealKind, SealStatus};
pub use peers::message::{
    ControlHead, Hello, MESSAGE_BYTES_MAX, Message, MessageError, MessageKind, Part,
};
pub use peers::support::{Feature, SUPPORT_LEVEL};
pub use peers::verified_run::{RunKey, VerifiedRun};
pub use pins::manifest::{Manifest, ManifestError, ManifestKind, PIN_BLOCKS_MAX, PinPurpose};
pub use pins::tree::{Listing, ManifestNode};
pub use pins::{KnownSets, PinSet, WANT_MAX, has_block, known_sets};
pub use queues::Queue;
pub use removed::bring_back::{BringBack, QuarantinedRange, REWRITE_EVENTS_MAX};
pub use replay::Replay;
pub use replica::Replica;
pub use rows::{RowError, order_rows, space};
pub use sharing::command::SpaceCommand;
pub use sharing::guard::{MEMBER_LOGS_MAX, MEMBER_LOGS_TOTAL_MAX};
pub use sharing::requests::{
    NewDevice, NewMember, enroll_request, found_space, join_request, leave_request, rekey_request,
    self_signed_record,
};
pub use status::{LogStatus, PeerStatus, Status};

#[cfg(test)]
mod tests;
