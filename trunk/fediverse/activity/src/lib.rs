//! ActivityPub without IO.
//!
//! An account's [`State`] is a fold of [`Change`]s. Planners turn the owner's edits ([`edit`]) and
//! other servers' activities ([`inbox`]) into changes, and [`delivery`] decides what to send.
//! `docs/format/social.md` specifies the stored form.

mod access;
mod address;
mod change;
pub mod conversation;
pub mod conversations;
mod counts;
pub mod delivery;
pub mod edit;
mod entry;
mod feed;
pub mod hashtag;
pub mod html;
pub mod inbox;
pub mod limits;
pub mod mentions;
pub mod network;
pub mod parse;
mod post;
pub mod render;
pub mod search;
pub mod signature;
mod state;
#[cfg(test)]
mod tests;
pub mod thread;
pub mod time;
pub mod timeline;

pub use access::{Viewer, may_see};
pub use address::{Address, actor_number};
pub use change::{Change, Commit, Reaction};
pub use counts::Counts;
pub use edit::{Edit, Refusal};
pub use entry::{Entry, Field, Follow, Follower, Item, Kind, Mark, Mute};
pub use entry::{PROFILE_KEY, Profile, Vote};
pub use feed::{Actor, Booster, Feed, Notification, NotificationKind, PublicKey, TimelineItem};
pub use post::{Media, Mention, Note, Poll, PollOption, Post, Visibility, post_id};
pub use state::{Reactions, State, Status};
