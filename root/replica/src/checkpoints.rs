//! Checkpoints: a state of the documents that stands for the history below it.
//!
//! In this folder:
//!
//! - `base`: how far the order and each log had taken effect there
//! - `base_parts`: a base that exceeds one block
//! - `bootstrap`: beginning at somebody else's, for a device that is new or was away for long
//! - `follow`: dropping history because a peer has
//! - `hand_out`: starting from one that a host serves
//! - `log_tail`: fingerprints of the last events of each log
//! - `older_peers`: a flat manifest for a peer that cannot read trees
//! - `overruled`: a reform that goes on from before one
//! - `prune`: dropping the history below one
//! - `side_branch`: one that commits control records which are losing locally
//!
//! Cutting a checkpoint is the engine's, which knows the documents; keeping its blocks is `pins`'.

pub(crate) mod base;
pub(crate) mod base_parts;
pub(crate) mod bootstrap;
pub(crate) mod follow;
pub(crate) mod hand_out;
pub(crate) mod log_tail;
pub(crate) mod older_peers;
pub(crate) mod overruled;
pub(crate) mod prune;
pub(crate) mod side_branch;
