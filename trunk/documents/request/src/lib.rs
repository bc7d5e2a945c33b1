//! What requests of the local API mean for documents, and how documents are told.
//!
//! Paths, values, writes, queries and edits come as JSON (`docs/format/local-api.md`) and leave as
//! what `trunk/documents/doc` takes; its documents and errors go back the same way. Pod and browser
//! share it, so that both answer alike. Who may ask, and for what somebody waits, is theirs.

pub mod api_error;
mod changes;
mod conflict;
mod counted;
mod cut_off;
mod deleted;
pub mod device_error;
pub mod earlier_data;
pub mod encode;
pub mod hash;
mod history;
mod list;
mod ls;
mod name;
mod outcome;
mod plain_batch;
pub mod quarantine;
mod refused;
pub mod salvage;
mod search;
mod select;
mod shared;
mod summary;
mod tell;
mod text;
mod verdict;
pub mod walk;
mod write;
mod write_rules;

pub use changes::changes;
pub use conflict::{conflicts, id_of as conflict_id, reviving, settling};
pub use counted::Counted;
pub use cut_off::{CutOff, cut_off_write, explain_refusal};
pub use deleted::{Selected, TrashPage, UndeleteScope};
pub use history::{FETCH_HISTORY, LastVersion, Past, assigned};
pub use list::{ListEdit, list_splice, list_splice_json, read_list};
pub use ls::ls;
pub use name::{
    DEFAULT_APP, KEYRING_APP, app, check_grantable, collection, document, field, is_internal,
    is_note, value,
};
pub use outcome::{OutcomeError, check_outcome, write_conflict};
pub use plain_batch::plain_batch;
pub use refused::{Left, Refused, refused};
pub use search::{search, search_limit};
pub use select::{aggregates_of, field_of, query_of, target_of};
pub use shared::Edited;
pub use summary::batch_summary;
pub use tell::{change_json, document_json, fields_json, operation_json, position, value_json};
pub use text::{TextEdit, mark, mark_json, read_text, splice, splice_json};
pub use verdict::check_verdict_known;
pub use write::{delete, mutation, set, update};
pub use write_rules::{write_rules, write_rules_json};
