//! `calendar.reminders`. Clients poll it, so events are read again only after a change, or daily.

use super::occurrences::alarms;
use super::resource::{Document, Resource, recurrence_id};
use super::target::Kind;
use crate::Dav;
use rhizome_api::ApiError;
use rhizome_api::calendar::{Reminder, RemindersAnswer, RemindersRequest};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_home::clock;
use rhizome_import::Component;
use rhizome_node::listeners::changes::Changes;
use rhizome_node::{Caller, Identity, Node};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::CollectionPath;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, Weak};

const DAY_MS: i64 = 86_400_000;

/// How long a reminder waits for a computer that is off.
const AGE_MS_MAX: i64 = 7 * DAY_MS;

/// How long after the start a reminder is still useful.
const GRACE_MS: i64 = 15 * 60_000;

/// The upcoming reminders of each open replica.
#[derive(Default)]
pub(crate) struct Reminders(Mutex<Vec<Slot>>);

type Slot = (Weak<Identity>, Weak<Mutex<Upcoming>>);

struct Upcoming {
    collection: CollectionPath,
    changes: Changes,
    zone: Option<String>,
    read_ms: i64,
    /// Those that are due at some time in the day after `read_ms`.
    reminders: Vec<Reminder>,
}

pub(crate) async fn list(
    caller: &Caller,
    request: RemindersRequest,
) -> Result<RemindersAnswer, ApiError> {
    let (node, person) = (caller.node(), caller.person()?);
    let (state, now_ms) = (&Dav::of(node)?.reminders, clock::now_ms().cast_signed());
    let mut replicas = node.spaces();
    replicas
        .retain(|it| rhizome_sharing::check_listed(node, &person, &it.id().to_string()).is_ok());
    replicas.push(person);
    let mut all = Vec::new();
    for replica in replicas.iter().filter(|it| !it.handle.is_closed()) {
        let upcoming = state.of(node, replica)?;
        all.extend(block_in_place(|| lock(&upcoming).at(now_ms, request.time_zone.as_deref()))?);
    }
    Ok(RemindersAnswer { reminders: due(all, now_ms) })
}

impl Reminders {
    fn of(&self, node: &Node, replica: &Arc<Identity>) -> Result<Arc<Mutex<Upcoming>>, ApiError> {
        let (mut slots, key) = (lock(&self.0), Arc::downgrade(replica));
        slots.retain(|(_, upcoming)| upcoming.strong_count() > 0);
        if let Some(known) = slots.iter().find(|it| it.0.ptr_eq(&key)).and_then(|it| it.1.upgrade())
        {
            return Ok(known);
        }
        let collection = rhizome_request::collection(Kind::Events.documents())?;
        let changes = Changes::open(replica, DEFAULT_APP, collection.clone(), Arc::default());
        let empty = Upcoming { collection, changes, zone: None, read_ms: 0, reminders: Vec::new() };
        let upcoming = Arc::new(Mutex::new(empty));
        slots.push((key, Arc::downgrade(&upcoming)));
        super::store::keep_while_open(node, replica, Arc::clone(&upcoming));
        Ok(upcoming)
    }
}

impl Upcoming {
    fn at(&mut self, now_ms: i64, zone: Option<&str>) -> Result<Vec<Reminder>, ApiError> {
        let is_current = self.changes.take().is_some_and(|changed| changed.is_empty())
            && (self.read_ms..self.read_ms + DAY_MS).contains(&now_ms)
            && self.zone.as_deref() == zone;
        if !is_current {
            self.reminders = self.read(now_ms, zone).inspect_err(|_| self.changes.reset())?;
            (self.read_ms, self.zone) = (now_ms, zone.map(str::to_owned));
        }
        Ok(self.reminders.clone())
    }

    fn read(&self, now_ms: i64, zone: Option<&str>) -> Result<Vec<Reminder>, ApiError> {
        let (snapshot, mut by_uid) = (self.changes.snapshot(), HashMap::<_, Vec<_>>::new());
        Walk::new(&snapshot, DEFAULT_APP, Some(&self.collection), None).each(|path, record| {
            if let Some(event) = record.value.map(|fields| Document { path, fields })
                && affects_reminders(&event)
            {
                by_uid.entry(event.uid().to_owned()).or_default().push(event);
            }
            true
        })?;
        let range = [now_ms - AGE_MS_MAX, now_ms + DAY_MS + 1_000].map(|ms| ms / 1_000);
        let objects = by_uid.into_iter().filter_map(|(uid, events)| {
            Component::parse(&Resource::new(Kind::Events, &uid, events).outline()?)
        });
        let all = objects.flat_map(|object| alarms::reminders(&object, zone, range));
        Ok(all.filter(|it| now_ms < end_ms(it)).collect())
    }
}

/// An exception without an alarm silences that occurrence of its series.
fn affects_reminders(event: &Document) -> bool {
    event.fields.contains_key("reminders")
        || event.text("icalendar").is_some_and(|lines| lines.contains("VALARM"))
        || recurrence_id(&event.fields).is_some()
}

fn due(mut all: Vec<Reminder>, now_ms: i64) -> Vec<Reminder> {
    all.retain(|it| (it.due_ms..end_ms(it)).contains(&now_ms));
    all.sort_by_key(|it| it.due_ms);
    let by_occurrence =
        all.into_iter().map(|it| ((it.start_ms, it.uid.clone(), it.title.clone()), it));
    by_occurrence.collect::<BTreeMap<_, _>>().into_values().collect()
}

fn end_ms(reminder: &Reminder) -> i64 {
    let Reminder { start_ms, due_ms, all_day, .. } = *reminder;
    let end_ms = start_ms + if all_day { DAY_MS } else { GRACE_MS };
    end_ms.clamp(due_ms + GRACE_MS, due_ms + AGE_MS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_reminder_of_an_occurrence_is_due_until_it_has_begun() {
        let at = |due_ms| Reminder { start_ms: DAY_MS, due_ms, ..Reminder::default() };
        let latest = |now_ms| due(vec![at(20), at(10)], now_ms).pop().map(|it| it.due_ms);
        let times = [9, 10, 20, DAY_MS + GRACE_MS - 1, DAY_MS + GRACE_MS];
        assert_eq!(times.map(latest), [None, Some(10), Some(20), Some(20), None]);
        assert_eq!(due(vec![at(20), at(10)], 30).len(), 1);
    }
}
