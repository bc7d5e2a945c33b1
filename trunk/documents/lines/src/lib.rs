//! The vCard and iCalendar lines that contacts and events keep beside their fields.
//!
//! Each value has one home: its field if it has one, or else its line. [`apply_edits`] combines
//! both for output. [`edited`] and [`uploaded`] compute the next version of a record, and [`diff`]
//! finds the lines and entries that it keeps, so that concurrent edits merge. Browsers load this
//! crate, so parsing whole files and time zones is left to `rhizome-import`.

pub mod attached;
mod convert;
mod date;
pub mod diff;
mod edit;
pub mod field;
pub mod group;
mod kind;
mod line;
mod mapping;
pub mod original;
mod pairing;
pub mod reminders;
mod revise;
mod scrub;
mod settle;
mod single;
mod upload;

pub use convert::import_fields;
pub use edit::apply_edits;
pub use kind::{
    CALENDAR_LINES, CONTACT_FIELDS, EVENT_FIELDS, FORMER_STARTS, Kind, Merging, TIME_FIELDS,
};
pub use line::{Line, add_labels, escape, find, parsed, split_nested, standardized, stored};
pub use mapping::{Mapping, Shape, mapped_fields};
pub use revise::edited;
pub use scrub::{removes_value, scrub, scrubbed_lines};
pub use settle::settled;
pub use single::EDITED_FIELDS;
pub use upload::uploaded;
