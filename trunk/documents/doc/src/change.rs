//! Documents as readers see them, and how they changed.

use crate::record::Record;
use rhizome_log::Position;
use rhizome_schema::{DocPath, Fields};
use std::sync::Arc;

/// A document that exists.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Doc {
    /// Its path.
    pub path: DocPath,
    /// Its fields.
    pub fields: Arc<Fields>,
    /// When it came into being (writer's clock, milliseconds).
    pub created_ms: u64,
    /// When it last changed (writer's clock, milliseconds).
    pub updated_ms: u64,
    /// Whether part of it has no place in the order yet, whichever device wrote that.
    pub pending: bool,
    /// Where the last committed change took effect.
    pub at: Option<Position>,
    /// How many values lost and wait for somebody to look.
    pub conflicts: usize,
    /// How many edits marked something in its texts, which the fields do not show.
    pub marked: u64,
}

impl Doc {
    /// What readers see of a record, if there is a document.
    #[must_use]
    pub fn of(path: &DocPath, record: &Record) -> Option<Arc<Self>> {
        Some(Arc::new(Self {
            path: path.clone(),
            fields: Arc::clone(record.value.as_ref()?),
            created_ms: record.created_ms,
            updated_ms: record.changed_ms(),
            pending: record.pending > 0,
            // No transaction may pass on the strength of outdated contents.
            at: if record.is_deferred() { Some(Position::default()) } else { record.at },
            conflicts: record.reported_conflicts(path).count(),
            marked: record.marked(),
        }))
    }

    /// Whether everything an application reads is the same; `pending` and position may differ.
    #[must_use]
    pub fn same_contents(&self, other: &Self) -> bool {
        self.path == other.path
            && self.marked == other.marked
            && (Arc::ptr_eq(&self.fields, &other.fields) || self.fields == other.fields)
    }
}

/// A document before and after a piece of news.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Change {
    /// Its path.
    pub path: DocPath,
    /// What it was, if it existed.
    pub before: Option<Arc<Doc>>,
    /// What it is, if it exists.
    pub after: Option<Arc<Doc>>,
    /// Whether [`crate::Documents::compact`] would make it smaller now.
    pub is_compactable: bool,
}

impl Change {
    /// One that a reader puts together, who knows nothing of how the document is stored.
    #[must_use]
    pub const fn new(path: DocPath, before: Option<Arc<Doc>>, after: Option<Arc<Doc>>) -> Self {
        Self { path, before, after, is_compactable: false }
    }
}
