//! One whole replica as one pure machine: log, sync, order, sealing, recovery.
//!
//! [`Replica::step`] takes the time, some randomness and one input, and returns what must happen
//! because of it. Pod, browser and simulator perform those effects and decide nothing, so what is
//! simulated is what runs. State is a fold of the blocks in the segments: every change is staged,
//! appended by the driver, and completed once it is durable. This crate knows events, control
//! records, order and blocks; documents are left to `trunk/documents/doc`.
//!
//! `replica` holds the entry point, the public methods and the sequences that span parts; `input`
//! defines its inputs and effects. The state is in parts, each private to its module:
//!
//! - `keys`: this device's keys and the epoch secrets
//! - `control` (`Membership`): the control log, its losing branches, and spaces
//! - `logs`: the event logs, local writes and the quarantine
//! - `order`: the total order, this device's role in it, and reforms
//! - `peers`: the sessions with other devices
//! - `equivocation` (`Forks`): forked logs and orders, and their evidence
//! - `damage`: data that the disk lost, and its repair
//! - `seals`: attestations of the state
//! - `checkpoints`: starting from a checkpoint, and pruning the history before it
//! - `collection` (`Releases`): releasing and deleting attachments, checkpoints and hosted history
//! - `pins` (`Transfers`): fetching attachments and snapshots
//! - `batch`: the blocks of the next append
//!
//! `access` and `rows` define the index. `packed` and `discard` track the blocks in packs.

mod access;
mod batch;
pub mod checkpoint_sync;
mod checkpoints;
mod collection;
mod control;
mod damage;
mod discard;
mod disk_usage;
mod equivocation;
#[cfg(test)]
mod fixture;
mod input;
mod keys;
mod logs;
mod order;
mod packed;
mod peers;
mod pins;
mod replica;
mod rows;
mod seals;

pub use access::{Access, ReplicaError};
pub use checkpoints::base::{Base, BaseKind, BaseLog};
pub use checkpoints::block_stream::{BlockStream, StreamedBlock};
pub use checkpoints::bootstrap::{JournalBase, JournalStart};
pub use checkpoints::prune::{Keep, PruneObstacle, Pruned, is_pruned, outlasts_prune};
pub use collection::exchange::released_sets;
pub use collection::garbage::{Garbage, ReleaseObstacle, ReleaseStatus, stored_bytes};
pub use collection::release::{
    ExpiredFiles, RELEASE_BASE_BYTES_MAX, RELEASE_SETS_MAX, Release, ReleaseError,
};
pub use collection::survivors::{ReleasedFiles, Survivors};
pub use control::command::{Command, CommandError, Outcome, RevokeReason};
pub use control::fences::Fences;
pub use control::genesis::{FOLD_VERSION, FOLD_VERSION_MAX, Founding, found, found_with_retention};
pub use control::lost_removal::OverruledRemoval;
pub use control::recovery::{RecoveryError, recovery_record};
pub use control::sharing::command::SpaceCommand;
pub use control::sharing::guard::{MEMBER_LOGS_MAX, MEMBER_LOGS_TOTAL_MAX};
pub use control::sharing::requests::{
    NewDevice, NewMember, enroll_request, found_space, join_request, leave_request, rekey_request,
    self_signed_record,
};
pub use damage::inventory::{Inventory, LOST_MAX, Lost};
pub use damage::mend::{Arrangement, Mend, MendKind, Mends, Moved, Stored, arranged};
pub use damage::repair::{Repair, RepairStatus, Source, give_up_block};
pub use damage::unvouched::{Missing, Traces};
pub use discard::{DISCARD_SETS_MAX, Discard};
pub use disk_usage::{block_bytes, event_bytes};
pub use equivocation::evidence::{Evidence, EvidenceKind, Lie};
pub use equivocation::forked_log::Fork;
pub use equivocation::forked_order::{Proof, Story};
pub use equivocation::lost_branch::{LostBranch, LostWrite};
pub use input::{Alarm, CloseReason, Effect, Input, OrderCommand, OrderNews, Tick, Ticket, Write};
pub use keys::{ReplicaKeys, epoch_info};
pub use logs::bring_back::{BringBack, QuarantinedRange, REWRITE_EVENTS_MAX};
pub use logs::clock_skew::ClockSkew;
pub use logs::decrypt::{APP_BYTES_MAX, is_app_name};
pub use logs::knowledge::Known;
pub use order::past_control;
pub use order::reform::{ReformPlan, outlasts_rewind};
pub use order::slices::{SLICE_BYTES, slice_bytes};
pub use packed::{
    PackedRef, Placement, base_blocks, block_location, live_in_pack, lost_in_packs, visit_blocks,
};
pub use peers::backlogs::TIMER_INTERVAL_MS;
pub use peers::message::{
    ControlHead, Hello, MESSAGE_BYTES_MAX, Message, MessageError, MessageKind, Part,
};
pub use peers::set_digests::{SetMessage, SetRange};
pub use peers::verified_run::{RunKey, VerifiedRun};
pub use pins::cache::plan::{CachePlan, CachePolicy, CacheStamp, CacheView};
pub use pins::cache::{CacheChange, VisitSet, held_file_sets, listed_file_sets};
pub use pins::manifest::{Manifest, ManifestError, ManifestKind, PIN_BLOCKS_MAX, PinPurpose};
pub use pins::tree::{Listing, ManifestNode};
pub use pins::{KnownSets, PinSet, WANT_MAX, has_block, known_sets, read_block};
pub use replica::Replica;
pub use replica::replay::{Replay, Upcoming};
pub use replica::status::Queue;
pub use replica::status::{LogStatus, PeerStatus, Status};
pub use rows::{RowError, order_rows, space};
pub use seals::{Seal, SealError, SealKind, SealStatus};

use access::{Io, Result};
use batch::Batch;
use checkpoints::Checkpoints;
use collection::Releases;
use control::Membership;
use damage::Damage;
use equivocation::Forks;
use logs::Logs;
use order::Order;
use peers::Peers;
use pins::Transfers;
use seals::Seals;

#[cfg(test)]
mod tests;
