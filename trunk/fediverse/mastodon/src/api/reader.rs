//! Shows one viewer the posts of its own state together with the public posts of its neighbours:
//! the other accounts of its domain.

use super::entities;
use crate::local::Local;
use rhizome_activity::{Note, State, Status, Viewer, Visibility, may_see, network, timeline};
use rhizome_social::host::{Neighbour, PublicPost};
use serde_json::Value;
use std::collections::BTreeMap;

/// A post's author if it is a neighbour, or else `None` for a post in the viewer's state.
pub(super) type Source<'a> = Option<&'a Neighbour>;

pub(super) struct Reader<'a> {
    /// Without a token, an empty account without a name.
    pub(super) state: &'a State,
    pub(super) local: &'a Local,
}

impl<'a> Reader<'a> {
    /// The selected public posts of the domain, including the viewer's.
    pub(super) fn local_posts(
        &self,
        select: impl Fn(&Neighbour, &PublicPost) -> bool,
    ) -> BTreeMap<u64, Source<'a>> {
        let source = |(id, author): (u64, &'a Neighbour)| match author.address == self.state.address
        {
            true => Some((id, None)),
            false => (!is_taken(self.state, id)).then_some((id, Some(author))),
        };
        self.local.posts(select).into_iter().filter_map(source).collect()
    }

    /// Whether a received post is a copy of a neighbour's public one. The original is shown
    /// instead, because only followers learn of its edits and its deletion.
    pub(super) fn is_copy(&self, note: &Note) -> bool {
        note.post.visibility == Visibility::Public
            && network::is_same_origin(&note.uri, &self.state.address.origin)
    }

    /// A post that the viewer may see, if `select` accepts it.
    pub(super) fn render(
        &self,
        id: u64,
        source: Source<'_>,
        select: impl Fn(&Status<'_>) -> bool,
    ) -> Option<Value> {
        let Some(author) = source else {
            return entities::status(self.state, &self.state.status_by_id(id).filter(select)?);
        };
        let theirs = self.local.state(author)?;
        let status = public_post(&theirs, id, self.state)?;
        let shown = Status { is_own: false, ..status.clone() };
        select(&shown).then(|| entities::neighbour_status(self.state, &theirs, &status))?
    }

    pub(super) fn is_wanted(&self, status: &Status<'_>) -> bool {
        !timeline::is_filtered(self.state, status)
    }
}

/// Whether an id already names a post or boost in this account.
pub(super) fn is_taken(state: &State, id: u64) -> bool {
    state.own.contains_key(&id)
        || state.feed.notes.contains_key(&id)
        || state.feed.home.contains_key(&id)
}

/// A public post of `author`, unless `author` blocks `viewer`.
pub(super) fn public_post<'a>(author: &'a State, id: u64, viewer: &State) -> Option<Status<'a>> {
    let actor = viewer.address.actor();
    let viewer =
        if viewer.address.name.is_empty() { Viewer::Anonymous } else { Viewer::Actor(&actor) };
    let status = author.status_by_id(id).filter(|it| may_see(author, it, viewer));
    status.filter(|it| it.post.visibility == Visibility::Public)
}
