//! A cancellation often only identifies its event, so it changes the status and keeps the details.

use std::collections::BTreeMap;

use crate::content_lines::{self, Line, split_nested};
use crate::field::{Field, Fields};
use crate::item::{Action, SkipReason};
use crate::revision::Revision;
use crate::survey::Found;

/// A cancellation that is applied when an item is written.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Cancellation {
    sequence: Option<i64>,
    stamped: Option<i64>,
    /// Whether the details come from the stored event instead of the item.
    pub(crate) keeps_stored: bool,
}

impl Cancellation {
    /// The fields of `event` that change. The new revision keeps the invitation from reviving it.
    pub(crate) fn changes(&self, event: &Fields) -> Fields {
        let mut changes = Fields::from([("status".to_owned(), Field::text("CANCELLED"))]);
        changes.extend(self.stamped.map(|it| ("stampedAt".to_owned(), Field::TimestampMicros(it))));
        if let Some(text) = event.get("icalendar").and_then(Field::as_text) {
            let (mut own, nested) = split_nested(rhizome_lines::parsed(text));
            let sequence = self.sequence.map(|it| Line::new("SEQUENCE", it.to_string()));
            for line in sequence.into_iter().chain([Line::new("STATUS", "CANCELLED")]) {
                own.retain(|it| it.name != line.name);
                own.push(line);
            }
            own.extend(nested);
            changes.insert("icalendar".to_owned(), Field::Text(content_lines::stored(&own)));
        }
        changes
    }
}

/// The latest `CANCEL` message of a source for each UID and occurrence.
pub(crate) struct Cancellations(BTreeMap<(String, Option<i64>), Revision>);

impl Cancellations {
    pub(crate) fn new(found: &[Found]) -> Self {
        let all = found.iter().filter_map(|found| found.item()?.revision.as_deref());
        let mut messages: Vec<_> = all.filter(|it| it.is_cancellation()).collect();
        messages.sort_by_key(|it| (it.sequence, it.stamped));
        let mut latest = BTreeMap::new();
        latest.extend(messages.into_iter().filter_map(|it| Some((key(it)?, it.clone()))));
        Self(latest)
    }

    /// Revises the `action` for the event `own`, and returns the cancellation to write with it.
    pub(crate) fn revise(
        &self,
        action: &mut Action,
        own: &Revision,
        stored: Option<&Revision>,
        edited: impl FnOnce() -> bool,
    ) -> Option<Box<Cancellation>> {
        let by = |it: &Revision, keeps_stored| {
            Box::new(Cancellation { sequence: it.sequence, stamped: it.stamped, keeps_stored })
        };
        // The cancellation was imported before its invitation.
        if let Some(stored) = stored.filter(|it| it.cancels(own) && own.completes(it))
            && *action == Action::Skip(SkipReason::Older)
        {
            *action = Action::Update;
            return Some(by(stored, false));
        }
        let message = key(own).and_then(|key| self.0.get(&key));
        let message = message.or(own.is_cancellation().then_some(own))?;
        if action.writes() {
            return message.cancels(own).then(|| by(message, false));
        }
        if !message.cancels(stored?) {
            return None;
        }
        if *action == Action::Skip(SkipReason::Exists) || edited() {
            *action = Action::Skip(SkipReason::UnappliedCancellation);
            return None;
        }
        *action = Action::Update;
        Some(by(message, true))
    }
}

fn key(event: &Revision) -> Option<(String, Option<i64>)> {
    Some((event.uid.clone()?, event.occurrence))
}
