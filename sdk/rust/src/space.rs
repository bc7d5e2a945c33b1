//! Spaces: documents shared with other people.

mod contacts;
mod review;
pub(crate) mod rules;

use crate::{App, Database, Error, Files, Presence, Rhizome};
use rhizome_api::data::LsRequest;
use rhizome_api::space::{
    CreateRequest, InviteRequest, JoinRequest, LeaveRequest, RemoveRequest, RenameRequest, Role,
    RoleRequest, SpaceInfo, SpaceRequest, SpaceState, UninviteRequest,
};
use rhizome_api::{self as api, Empty, Secret};
use std::time::Duration;

/// Creates, joins and opens the spaces of the current identity.
#[derive(Clone)]
pub struct Spaces {
    rhizome: Rhizome,
    member_name: Option<String>,
}

/// One space. Clones share it.
#[derive(Clone)]
pub struct Space {
    rhizome: Rhizome,
    id: String,
}

impl Rhizome {
    /// The spaces of the current identity.
    ///
    /// ```no_run
    /// # use rhizome_sdk::{App, Error, Rhizome, Role};
    /// # async fn example(ana: Rhizome, ben: Rhizome) -> Result<(), Error> {
    /// let link = ana.spaces().create("Trip").await?.invite(Role::Writer).await?;
    ///
    /// let trip = ben.spaces().as_member("Ben").join(&link).await?;
    /// let db = trip.connect(App::new("org.example.notes"))?;
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn spaces(&self) -> Spaces {
        Spaces { rhizome: self.clone(), member_name: None }
    }
}

impl Spaces {
    /// Sets the name that other members see in new spaces. Defaults to the identity's name.
    #[must_use]
    pub fn as_member(self, name: &str) -> Self {
        Self { member_name: Some(name.to_owned()), ..self }
    }

    /// Creates a space, hosted by the identity's cloud peer if it has one.
    ///
    /// # Errors
    ///
    /// `already-exists` if the identity has a space with this name.
    pub async fn create(&self, name: &str) -> Result<Space, Error> {
        let (name, member_name) = (name.to_owned(), self.member_name.clone());
        let request = CreateRequest { name, member_name, local: false };
        Ok(self.space(self.rhizome.call::<api::SpaceCreate>(&request).await?.id))
    }

    /// Joins a space with an invite link, or opens it if the identity is a member.
    ///
    /// # Errors
    ///
    /// `invalid-argument` for a malformed link, `permission-denied` for an expired, used or revoked
    /// one, `resource-exhausted` for a full space, and `unavailable` if it is unreachable.
    pub async fn join(&self, link: &str) -> Result<Space, Error> {
        let (link, member_name) = (Secret(link.to_owned()), self.member_name.clone());
        let request = JoinRequest { link, member_name, name: None };
        Ok(self.space(self.rhizome.call::<api::SpaceJoin>(&request).await?.id))
    }

    /// Opens a space by name or id.
    ///
    /// # Errors
    ///
    /// `not-found` for an unknown space, and `unavailable` if this device cannot enroll yet.
    pub async fn open(&self, space: &str) -> Result<Space, Error> {
        let info =
            self.rhizome.call::<api::SpaceShow>(&SpaceRequest { space: space.into() }).await?;
        let space = self.space(info.id);
        if info.state != SpaceState::Active {
            // Any read waits for the enrollment, or reports why it failed.
            space.rhizome.call::<api::DataLs>(&LsRequest::default()).await?;
        }
        Ok(space)
    }

    /// Lists the spaces.
    ///
    /// # Errors
    ///
    /// `unavailable` if the pod was closed.
    pub async fn list(&self) -> Result<Vec<SpaceInfo>, Error> {
        Ok(self.rhizome.call::<api::SpaceList>(&Empty {}).await?.spaces)
    }

    fn space(&self, id: String) -> Space {
        Space { rhizome: self.rhizome.in_space(&id), id }
    }
}

impl Space {
    /// The id, which is the same for all members.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// An app's documents in this space.
    ///
    /// # Errors
    ///
    /// As for [`Rhizome::connect`].
    pub fn connect(&self, app: App) -> Result<Database, Error> {
        self.rhizome.connect(app)
    }

    /// The synced folders of this space.
    #[must_use]
    pub fn files(&self) -> Files {
        self.rhizome.files()
    }

    /// A presence session for one topic, usually a document path.
    #[must_use]
    pub fn presence(&self, app: &App, path: &str) -> Presence {
        Presence::new(self.rhizome.clone(), app.name(), path)
    }

    /// The name, members, invites and state.
    ///
    /// # Errors
    ///
    /// `not-found` after the member has left.
    pub async fn info(&self) -> Result<SpaceInfo, Error> {
        self.rhizome.call::<api::SpaceShow>(&SpaceRequest { space: self.id.clone() }).await
    }

    /// Creates a link that admits one member within seven days.
    ///
    /// # Errors
    ///
    /// `permission-denied` unless the caller is an owner.
    pub async fn invite(&self, role: Role) -> Result<String, Error> {
        self.link(InviteRequest { role: Some(role), ..InviteRequest::default() }).await
    }

    /// Creates a link that admits `uses` members within `lifetime`.
    ///
    /// # Errors
    ///
    /// `permission-denied` unless the caller is an owner.
    pub async fn invite_with(
        &self,
        role: Role,
        uses: u32,
        lifetime: Duration,
    ) -> Result<String, Error> {
        let (role, uses, expires_in_s) = (Some(role), Some(uses), Some(lifetime.as_secs()));
        self.link(InviteRequest { role, uses, expires_in_s, ..InviteRequest::default() }).await
    }

    /// Revokes an invite, given its link or id.
    ///
    /// # Errors
    ///
    /// `permission-denied` unless the caller is an owner.
    pub async fn uninvite(&self, invite: &str) -> Result<(), Error> {
        let request = UninviteRequest { space: self.id.clone(), invite: invite.to_owned() };
        self.rhizome.call::<api::SpaceUninvite>(&request).await.map(drop)
    }

    /// Changes the role of the member with this name or id.
    ///
    /// # Errors
    ///
    /// `permission-denied` unless the caller is an owner.
    pub async fn set_role(&self, member: &str, role: Role) -> Result<(), Error> {
        let request = RoleRequest { space: self.id.clone(), member: member.to_owned(), role };
        self.rhizome.call::<api::SpaceRole>(&request).await.map(drop)
    }

    /// Removes a member, revokes all invites and rotates the keys.
    ///
    /// # Errors
    ///
    /// `permission-denied` unless the caller is an owner.
    pub async fn remove(&self, member: &str) -> Result<(), Error> {
        let request = RemoveRequest { space: self.id.clone(), member: member.to_owned() };
        self.rhizome.call::<api::SpaceRemove>(&request).await.map(drop)
    }

    /// Renames the space for this member.
    ///
    /// # Errors
    ///
    /// `already-exists` if the name is taken.
    pub async fn rename(&self, name: &str) -> Result<(), Error> {
        let request = RenameRequest { space: self.id.clone(), name: name.to_owned() };
        self.rhizome.call::<api::SpaceRename>(&request).await.map(drop)
    }

    /// Leaves the space and deletes this member's copy.
    ///
    /// # Errors
    ///
    /// `unavailable` while offline, and `failed-precondition` for the most senior owner of a space
    /// that has other members.
    pub async fn leave(&self) -> Result<(), Error> {
        let request = LeaveRequest { space: self.id.clone(), ..LeaveRequest::default() };
        self.rhizome.call::<api::SpaceLeave>(&request).await.map(drop)
    }

    async fn link(&self, request: InviteRequest) -> Result<String, Error> {
        let request = InviteRequest { space: self.id.clone(), ..request };
        Ok(self.rhizome.call::<api::SpaceInvite>(&request).await?.link.0)
    }
}
