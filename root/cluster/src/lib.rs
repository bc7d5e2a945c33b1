//! One order for all logs: entries, chain hash, certificates, the one-voter sequencer, planning.
//!
//! The order decides nothing about contents. It says which stretch of which log comes next, chains
//! those statements by hash, and has a majority of voters sign them. What takes effect when is a
//! pure function of the committed prefix. Talking to voters is left to `root/raft` and the sync
//! session, deciding to `root/replica`.

mod certificate;
mod effect;
mod entry;
#[cfg(test)]
mod fixture;
mod history;
mod milestones;
mod prune_delay;
mod sequencer;
mod voter_planner;
mod voter_set;

pub use certificate::{
    Ack, AckKind, CERTIFICATE_ACKS_MAX, Certificate, CertificateError, CertificateKind,
};
pub use effect::{EffectCursors, Ready};
pub use entry::{
    Chain, ENTRY_VERSION, Entry, EntryBody, EntryError, EntryKind, OrderedEntry, genesis_chain,
};
pub use history::{History, HistoryPolicy};
pub use milestones::{Milestone, Milestones};
pub use prune_delay::{PruneDelay, UNDO_DAYS};
pub use sequencer::Sequencer;
pub use voter_planner::{Candidate, VOTERS_MAX, VoterPolicy, plan_stable_voters, plan_voters};
pub use voter_set::VoterSet;
