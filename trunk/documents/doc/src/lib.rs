//! Documents as folds of ordered events: mutations, views, queries, indexes, listeners.
//!
//! A document is what the ordered log says it is. This crate takes the news of `root/replica`
//! (events pending, settled, retracted), keeps documents in the `Index`, and answers reads, queries
//! and listeners from there; nothing is read by replaying history, and memory grows with open
//! listeners only. Texts and lists that several people change at once are
//! automerge's.
//!
//! - What apps write: `mutation`, `data` (as Firestore's clients take it), `transaction`, `limits`,
//!   `attached` (references to attachments)
//! - From events to documents: `documents` takes the news; `fold` says what a mutation does, and
//!   `refold` does it again; `stamp` says who was later; `resolve_conflict`; `earlier` versions
//! - What people change together: `text`, `list`, `shared` (both, as automerge has them),
//!   `rewrite`, `compact`
//! - Queries: `query` and its `condition`, `filter` and `scope`; `plan` and `run_query` answer it,
//!   `aggregate` counts; `field_index`, its `index_maintenance` and `index_damage`; `listen`
//! - Who may write in a space: `write_rules`
//! - Ranked full-text search: [`search`]
//! - What lies in the index: `keys`, `record` (a document), `event_rows`; `state` is the whole of
//!   it, `change` is what readers see, `counters` replace scans

mod aggregate;
mod attached;
mod change;
mod commit_order;
mod compact;
mod condition;
mod counters;
mod data;
mod derived;
mod documents;
mod earlier;
mod event_rows;
mod feed;
mod field_index;
mod filter;
#[cfg(test)]
mod fixture;
mod fold;
mod index_damage;
mod index_maintenance;
mod keys;
mod limits;
mod list;
mod listen;
mod lost_edits;
mod mutation;
mod plan;
mod query;
mod record;
mod references;
mod refold;
mod refused;
mod resolve_conflict;
mod rewrite;
mod rules;
mod run_query;
mod scope;
pub mod search;
mod shared;
mod stamp;
mod state;
mod text;
mod text_restart;
mod transaction;
mod write_rules;

pub use aggregate::Aggregate;
pub use change::{Change, Doc};
pub use commit_order::{EVENTS, OrderHead, OrderRow};
pub use condition::Condition;
pub use counters::{ATTACHMENT_COUNTERS, recount, referenced_attachments};
pub use data::{Data, DataError};
pub use documents::{Deferral, Delivered, DocumentError, Documents, WriteError};
pub use event_rows::{HistoryEntry, Outcome, OutcomeKind, Said, Summary};
pub use feed::{FeedEntry, FeedPage};
pub use field_index::{FieldIndex, INDEXES_MAX, Part, PartKind};
pub use filter::{Filter, Operator};
pub use fold::{MERGED_BYTES_MAX, Refusal, find};
pub use index_damage::WantedIndex;
pub use index_maintenance::{Building, UNUSED_DAYS_MAX};
pub use keys::{
    COMMITTED as COMMITTED_SPACE, COUNTERS as COUNTER_SPACE, ENTRY as ENTRY_SPACE,
    PENDING as PENDING_SPACE, STATE_SPACES, VIEW as VIEW_SPACE,
};
pub use list::{List, ListSplice};
pub use listen::{DocChange, Kind, Listener, Snapshot, Target};
pub use lost_edits::LostEdits;
pub use mutation::{
    BATCH_BYTES_MAX, Batch, BatchError, BatchKind, FIELD_OPS_MAX, FieldOp, LARGE_BATCH_BYTES_MAX,
    Merge, Mutation, Op, READS_MAX, Terms,
};
pub use plan::{Plan, Step};
pub use query::{Cursor, Direction, Query, QueryError};
pub use record::{CONFLICTS_MAX, Conflict, Record, Why};
pub use references::References;
pub use refused::REFUSED_KEY;
pub use rewrite::splices;
pub use rules::Rules;
pub use run_query::{AnswerError, FOOTPRINT_MIN};
pub use scope::Scope;
pub use shared::{
    EDIT_OPS_MAX, SharedEdit, SharedError, SharedVersion, inserted_by, set_trap_handler,
};
pub use stamp::{Stamp, StampTree};
pub use state::{IndexCheck, VisitCommitted};
pub use text::{Mark, MarkEnd, Splice, Text};
pub use write_rules::gate::save_roster;
pub use write_rules::{PATTERNS_MAX, WriteRule, WriteRules};
