//! The numbers of likes, boosts, replies and votes of a post.

use crate::{Item, Kind, Poll, State, Status};
use serde::{Deserialize, Serialize};

/// The reactions to a post. A [`crate::Note`] holds those that its server last reported.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Counts {
    /// The number of likes.
    pub likes: u64,
    /// The number of boosts.
    pub boosts: u64,
    /// The number of direct replies.
    pub replies: u64,
    /// When these or the poll's counts last changed; 0 if unknown. They cannot include a later
    /// reaction of the owner.
    pub changed_ms: u64,
}

impl Counts {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// A reported count, with the reaction that the owner made at `own_ms`.
    fn including(&self, reported: u64, own_ms: Option<u64>) -> u64 {
        match own_ms {
            Some(own_ms) if (1..=own_ms).contains(&self.changed_ms) => reported.saturating_add(1),
            Some(_) => reported.max(1),
            None => reported,
        }
    }
}

impl State {
    /// The counts to show for an own or received post, with the owner's like and boost.
    #[must_use]
    pub fn counts(&self, status: &Status<'_>) -> Counts {
        let reported = self.reported(status);
        let own = |kind| match self.item(kind, &status.uri)? {
            Item::Like(mark) | Item::Boost(mark) => Some(mark.created_ms),
            _ => None,
        };
        let reactions = self.reactions.get(&status.id);
        let (likes, boosts) = reactions.map_or((0, 0), |it| (it.likes.len(), it.boosts.len()));
        Counts {
            likes: reported.including(reported.likes, own(Kind::Like)) + likes as u64,
            boosts: reported.including(reported.boosts, own(Kind::Boost)) + boosts as u64,
            replies: reported.replies.max(self.replies(&status.uri).len() as u64),
            ..reported
        }
    }

    /// Adds the owner's vote to a received poll whose server has not counted it yet.
    pub(crate) fn add_own_vote(&self, status: &Status<'_>, poll: &mut Poll) {
        let Some(Item::Vote(vote)) = self.item(Kind::Vote, &status.uri) else { return };
        let (reported, own_ms) = (self.reported(status), Some(vote.created_ms));
        poll.voters = reported.including(poll.voters, own_ms);
        for choice in &vote.choices {
            if let Some(option) = poll.options.get_mut(*choice) {
                option.votes = reported.including(option.votes, own_ms);
            }
        }
    }

    fn reported(&self, status: &Status<'_>) -> Counts {
        self.feed.note(&status.uri).map(|note| note.counts).unwrap_or_default()
    }
}
