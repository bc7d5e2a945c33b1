//! Invites by handle, and friends. The user claims a handle with `rhizome space handle`.

use super::{Space, Spaces};
use crate::Error;
use rhizome_api::contact::{AcceptRequest, Friend, FriendRequest, InboxItem, SendRequest};
use rhizome_api::space::{InviteRequest, Role};
use rhizome_api::{self as api, Empty};

impl Spaces {
    /// The invites sent to the identity's handle.
    ///
    /// # Errors
    ///
    /// `failed-precondition` without a handle, and `unavailable` while offline.
    pub async fn inbox(&self) -> Result<Vec<InboxItem>, Error> {
        Ok(self.rhizome.call::<api::SpaceInbox>(&Empty {}).await?.items)
    }

    /// Verifies the sender of an invite and joins its space.
    ///
    /// # Errors
    ///
    /// As for [`Spaces::join`], and `failed-precondition` if the sender's key has changed.
    pub async fn accept(&self, item: &InboxItem) -> Result<Space, Error> {
        let (id, member_name) = (item.id.clone(), self.member_name.clone());
        let request = AcceptRequest { id, member_name, trust_new_key: false };
        Ok(self.space(self.rhizome.call::<api::SpaceAccept>(&request).await?.id))
    }

    /// The space shared with one person. Sends or accepts a friend request if needed.
    ///
    /// # Errors
    ///
    /// As for [`Spaces::inbox`] and [`Space::invite_handle`].
    pub async fn friend(&self, handle: &str) -> Result<Space, Error> {
        let request = FriendRequest { handle: handle.to_owned(), trust_new_key: false };
        Ok(self.space(self.rhizome.call::<api::SpaceFriend>(&request).await?.space))
    }

    /// The friends and the ids of their spaces. Works offline.
    ///
    /// # Errors
    ///
    /// `unavailable` if the pod was closed.
    pub async fn friends(&self) -> Result<Vec<Friend>, Error> {
        Ok(self.rhizome.call::<api::SpaceFriends>(&Empty {}).await?.friends)
    }
}

impl Space {
    /// Delivers an invite to a handle, such as `ben@example.org`.
    ///
    /// # Errors
    ///
    /// `not-found` for an unknown handle, and `failed-precondition` if its key has changed.
    pub async fn invite_handle(&self, handle: &str, role: Role) -> Result<(), Error> {
        let invite =
            InviteRequest { space: self.id.clone(), role: Some(role), ..Default::default() };
        let request = SendRequest { to: handle.to_owned(), invite, trust_new_key: false };
        self.rhizome.call::<api::SpaceSend>(&request).await.map(drop)
    }
}
