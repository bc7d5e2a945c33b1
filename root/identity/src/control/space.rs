//! Spaces: control logs whose devices belong to several people.
//!
//! Owners' devices write control records as an identity's admins do. Other members sign a
//! [`SpaceRequest`], which takes effect only inside a record of the voter or an owner, so they
//! cannot fork the log. See `docs/format/space.md`.

mod apply;
mod change;
mod error;
mod request;
mod roles;
pub(super) mod rules;
mod state;

pub use change::SpaceChange;
pub use error::SpaceRule;
pub use request::{RequestBody, SPACE_REQUEST_BYTES_MAX, SpaceRequest};
pub use rules::{INVITES_MAX, MEMBER_DEVICES_MAX, MEMBERS_MAX, REQUESTS_MAX, SPACE_DEVICES_MAX};
pub use state::{Invite, Member, MemberId, PublicKeys, Role, SpaceState};
