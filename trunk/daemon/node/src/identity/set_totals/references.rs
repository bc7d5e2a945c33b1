//! Counts the referenced attachments, and finds those that no set keeps.
//!
//! No row leads from a block to its sets. But a new reference nearly always follows or precedes its
//! set closely, so remembering the blocks of recent sets avoids the scan.

use super::{Changes, Tally};
use crate::identity::pins::kept_of;
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_doc::referenced_attachments;
use rhizome_log::Index;
use std::collections::BTreeSet;

/// Most blocks of earlier sets that are remembered when another set arrives.
const RECENT_MAX: usize = 16_384;

/// After this many changes without a request, the writer stops paying for the totals.
const UNREAD_MAX: usize = 16_384;

/// The attachments that the documents refer to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct AttachmentCounts {
    /// Their number.
    pub referenced: u64,
    /// How many are neither held here, nor left to a peer that has acknowledged them.
    pub missing: u64,
}

/// Each attachment is named by its first block.
#[derive(Default)]
pub(super) struct References {
    referenced: u64,
    missing: BTreeSet<Cid>,
    /// Referenced attachments that only a scan can find in a set.
    doubtful: BTreeSet<Cid>,
    /// Blocks that a set is known to keep.
    recent: BTreeSet<Cid>,
    unread: usize,
}

impl References {
    /// `None` if an attachment is in doubt.
    pub(super) fn counts(&mut self) -> Option<AttachmentCounts> {
        self.unread = 0;
        let (referenced, missing) = (self.referenced, self.missing.len() as u64);
        self.doubtful.is_empty().then_some(AttachmentCounts { referenced, missing })
    }
}

impl Tally for References {
    fn scan(index: &dyn Index) -> Result<Self, ApiError> {
        let all = referenced_attachments(index);
        let all = all.map_err(|error| rhizome_request::api_error::documents(&error))?;
        let all = BTreeSet::from_iter(all.into_iter().map(|(block, _)| block));
        let missing = &all - &kept_of(index, all.iter().copied())?;
        Ok(Self { referenced: all.len() as u64, missing, ..Self::default() })
    }

    fn apply(&mut self, changes: &Changes) -> bool {
        for block in changes.sets.iter().flat_map(|change| change.dropped_and_added().0) {
            self.recent.remove(block);
        }
        self.doubtful.extend(&changes.exposed);
        for (block, is_referenced) in &changes.references {
            if *is_referenced {
                self.referenced += 1;
                self.doubtful.extend(Some(block).filter(|it| !self.recent.contains(it)));
            } else {
                self.referenced = self.referenced.saturating_sub(1);
                self.missing.remove(block);
                self.doubtful.remove(block);
            }
        }
        for added in changes.sets.iter().map(|change| change.dropped_and_added().1) {
            if !added.is_empty() && self.recent.len() > RECENT_MAX {
                self.recent.clear();
            }
            for block in added {
                self.missing.remove(block);
                self.doubtful.remove(block);
                self.recent.insert(*block);
            }
        }
        self.unread += changes.references.len() + changes.exposed.len();
        self.unread <= UNREAD_MAX
    }
}
