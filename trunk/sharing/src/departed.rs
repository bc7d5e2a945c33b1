//! This device's copy of a space that the member left. It is deleted only if it holds nothing that
//! the other members lack.

use crate::membership::Membership;
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_identity::SpaceState;
use rhizome_node::Identity;
use rhizome_node::documents::quarantine::review;
use rhizome_node::holdings::Copies;
use rhizome_node::identity::facts::Facts;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Holds the time at which this device learned that the member left.
const LEFT_NOTE: &str = "left";

/// Holds an [`Unsent`], and marks a copy that only the user may delete.
const UNSENT_NOTE: &str = "unsent";

/// Other devices keep their copy this long, in case a stolen device left the space.
const LEFT_KEPT_MS: u64 = 14 * 24 * 60 * 60 * 1000;

/// What deleting this member's copies would lose.
#[derive(Clone, Copy, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Unsent {
    changes: u64,
    attachments: u64,
    quarantined: u64,
}

impl Unsent {
    /// Whether syncing cannot help.
    pub(crate) const fn is_only_quarantined(&self) -> bool {
        self.changes == 0 && self.attachments == 0
    }
}

impl fmt::Display for Unsent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = [
            (self.changes, "change"),
            (self.attachments, "attachment"),
            (self.quarantined, "quarantined change"),
        ];
        let parts = counts.into_iter().filter(|(count, _)| *count > 0);
        let parts = parts.map(|(n, noun)| format!("{n} {noun}{}", if n == 1 { "" } else { "s" }));
        let list = Vec::from_iter(parts).join(" and ");
        let list = if list.is_empty() { "data" } else { &list };
        write!(f, "this device has {list} that the space has not received")
    }
}

impl Membership {
    /// What no other member or host has. The member's other devices leave too, so they count only
    /// if there is no other member.
    pub(crate) async fn unsent(&self, space: &Identity) -> Result<Option<Unsent>, ApiError> {
        let member = self.entry()?.member();
        let read = space.handle.look(move |replica, _| {
            let state = replica.control().state();
            let mut members = state.space().into_iter().flat_map(SpaceState::members);
            let is_shared = members.any(|(id, it)| id != member && !it.removed);
            let devices = state.devices().map(|(id, _)| id);
            let own = devices.filter(|id| is_shared && state.member_of(id) == Some(member));
            BTreeSet::from_iter(own)
        });
        let own = read.await?;
        let (changes, attachments) = match Copies::without(space, &own).await {
            Copies::Elsewhere => (0, 0),
            Copies::Single { changes, attachments } => (changes, attachments),
            Copies::Unknown(why) => return Err(ApiError::new(Problem::SPACE_NOT_READY, why)),
        };
        let facts = Facts::of(space).await?;
        let logs = facts.status.logs.iter().filter(|it| own.contains(&it.log.author));
        let quarantined = match logs.map(|it| it.quarantined).sum::<u64>() {
            // The logs also count changes that the user has accepted or discarded since.
            count @ 1.. if facts.removed.is_none() => {
                count.min(review::summary(space, &facts).await?.waiting)
            }
            count => count,
        };
        Ok(Some(Unsent { changes, attachments, quarantined }).filter(|it| *it != Unsent::default()))
    }

    /// Closes a space that the member left on another device, and later deletes it.
    pub(crate) async fn retire(&self) -> Result<(), ApiError> {
        let (home, now_ms) = (self.home(), clock::now_ms());
        if !home.dir().exists() || self.check_folder().is_err() || self.is_kept() {
            return Ok(());
        }
        let since_ms = home.note(LEFT_NOTE).and_then(|note| serde_json::from_slice(&note).ok());
        let is_due = since_ms.is_some_and(|since| now_ms.saturating_sub(since) > LEFT_KEPT_MS);
        // Checked again before deleting: an older version may have started the period.
        if (since_ms.is_none() || is_due) && self.keep_if_unsent().await? {
            return Ok(());
        }
        if since_ms.is_none() {
            home.write_note(LEFT_NOTE, now_ms.to_string().as_bytes())?;
        }
        self.close(is_due)
    }

    pub(crate) fn cancel_retirement(&self) {
        self.home().remove_note(LEFT_NOTE);
        self.home().remove_note(UNSENT_NOTE);
    }

    /// Exempts the copy from deletion if it has unsent data, and returns whether it has.
    pub(crate) async fn keep_if_unsent(&self) -> Result<bool, ApiError> {
        let Some(space) = self.replica()? else { return Ok(false) };
        let Some(unsent) = self.unsent(&space).await? else { return Ok(false) };
        self.home().write_note(UNSENT_NOTE, serde_json::json!(unsent).to_string().as_bytes())?;
        Ok(true)
    }

    /// Whether the copy outlives the membership.
    pub(crate) fn is_kept(&self) -> bool {
        self.home().dir().join(UNSENT_NOTE).exists() && self.check_folder().is_ok()
    }

    /// What only a kept copy holds, and the warning about it.
    pub(crate) fn kept_copy(&self) -> Result<Option<(Copies, Finding)>, ApiError> {
        if !self.is_kept() {
            return Ok(None);
        }
        let note = self.home().note(UNSENT_NOTE).unwrap_or_default();
        // The note only supplies the counts; a damaged one still protects the copy.
        let unsent: Unsent = serde_json::from_slice(&note).unwrap_or_default();
        let (name, space) = (self.entry()?.name, self.argument()?);
        let detail = format!(
            "{name}: you left, but {unsent}. Save a copy, or join again and review the \
             quarantine; to discard it: rhizome space leave {space} --force"
        );
        let action = format!("rhizome export FOLDER --space {space}");
        let (changes, attachments) = (unsent.changes + unsent.quarantined, unsent.attachments);
        Ok(Some((
            Copies::Single { changes, attachments },
            Finding::warning("space", detail, action),
        )))
    }
}
