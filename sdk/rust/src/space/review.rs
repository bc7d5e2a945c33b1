//! Proposals and bindings of a space.

use super::Space;
use crate::{App, Batch, Error};
use rhizome_api as api;
use rhizome_api::binding::{BindRequest, TransferAnswer, UnbindRequest};
use rhizome_api::proposal::{
    AcceptRequest, CreateRequest, ListRequest, Prefer, Proposal, ProposalRequest,
};

impl Space {
    /// Submits a batch for review instead of committing it. Readers can propose too.
    ///
    /// # Errors
    ///
    /// `invalid-argument` if it changes nothing, and `unavailable` for a reader who is offline.
    pub async fn propose(&self, title: &str, draft: Batch) -> Result<Proposal, Error> {
        let (app, ops) = draft.into_writes()?;
        let request = CreateRequest { app: Some(app), title: title.to_owned(), ops };
        self.rhizome.call::<api::ProposalCreate>(&request).await
    }

    /// All proposals for an app, oldest first, without their `changes`.
    ///
    /// # Errors
    ///
    /// `not-found` after the member has left.
    pub async fn proposals(&self, app: &App) -> Result<Vec<Proposal>, Error> {
        let request = ListRequest { app: Some(app.name().to_owned()), all: true };
        Ok(self.rhizome.call::<api::ProposalList>(&request).await?.proposals)
    }

    /// One proposal with its changes and collisions.
    ///
    /// # Errors
    ///
    /// `not-found` for an unknown id.
    pub async fn proposal(&self, id: &str) -> Result<Proposal, Error> {
        self.rhizome.call::<api::ProposalShow>(&ProposalRequest { app: None, id: id.into() }).await
    }

    /// Applies a whole proposal.
    ///
    /// # Errors
    ///
    /// `failed-precondition` if it is already decided or collides with later changes.
    pub async fn accept(&self, id: &str) -> Result<Proposal, Error> {
        self.accept_with(id, None, None).await
    }

    /// Applies all or `only` some documents of a proposal. `prefer` decides collisions.
    ///
    /// # Errors
    ///
    /// As for [`Space::accept`].
    pub async fn accept_with(
        &self,
        id: &str,
        only: Option<&[&str]>,
        prefer: Option<Prefer>,
    ) -> Result<Proposal, Error> {
        let only = only.map(|paths| paths.iter().map(ToString::to_string).collect());
        let request = AcceptRequest { app: None, id: id.to_owned(), only, prefer };
        self.rhizome.call::<api::ProposalAccept>(&request).await
    }

    /// Closes a proposal without applying it.
    ///
    /// # Errors
    ///
    /// `failed-precondition` if it is already decided.
    pub async fn reject(&self, id: &str) -> Result<Proposal, Error> {
        let request = ProposalRequest { app: None, id: id.to_owned() };
        self.rhizome.call::<api::ProposalReject>(&request).await
    }

    /// Copies a private document or collection into this space, and redirects the path there. If
    /// the space already has documents there, the private ones are only listed as `withheld`.
    ///
    /// # Errors
    ///
    /// `failed-precondition` if the path overlaps another binding.
    pub async fn bind(&self, app: &App, path: &str) -> Result<TransferAnswer, Error> {
        let (space, app) = (self.id.clone(), Some(app.name().to_owned()));
        let request = BindRequest { space, app, path: path.into(), ..BindRequest::default() };
        self.rhizome.call::<api::SpaceBind>(&request).await
    }

    /// Like [`Self::bind`], and also shares the documents that its answer listed as `withheld`.
    ///
    /// # Errors
    ///
    /// `aborted` if they no longer have that answer's `digest`.
    pub async fn bind_approved(
        &self,
        app: &App,
        path: &str,
        digest: &str,
    ) -> Result<TransferAnswer, Error> {
        let (space, app, digest) = (self.id.clone(), Some(app.name().into()), Some(digest.into()));
        let request = BindRequest { space, app, path: path.into(), digest, ..<_>::default() };
        self.rhizome.call::<api::SpaceBind>(&request).await
    }

    /// Makes a bound path private again, with this space's changes merged in.
    ///
    /// # Errors
    ///
    /// `not-found` if the path is not bound to this space.
    pub async fn unbind(&self, app: &App, path: &str) -> Result<TransferAnswer, Error> {
        let (space, app) = (self.id.clone(), Some(app.name().to_owned()));
        let request = UnbindRequest { space, app, path: path.into(), no_merge: false };
        self.rhizome.call::<api::SpaceUnbind>(&request).await
    }
}
