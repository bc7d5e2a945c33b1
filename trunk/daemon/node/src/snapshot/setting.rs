//! How long history is kept. The user's choices are documents in the keyring, so they reach every
//! device and backup of the identity, and no other member of a space can change them.

use crate::identity::Identity;
use crate::{Caller, Node};
use rhizome_api::snapshot::{
    RETENTION_DAYS, RETENTION_DAYS_DEFAULT, RetentionAnswer, RetentionRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Mutation};
use rhizome_handlers::write::{Wait, write_own};
use rhizome_home::blocking::block_in_place;
use rhizome_identity::{IdentityId, SpaceState};
use rhizome_replica::ReleaseObstacle;
use rhizome_request::walk::Walk;
use rhizome_request::{KEYRING_APP, collection, document, fields_json};
use rhizome_schema::{Fields, Value};
use rhizome_space::keyring::{self, Entry};
use std::sync::Arc;

const COLLECTION: &str = "history";
const VERSION: i64 = 1;

/// The retention of an identity or space.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Retention {
    /// All history is kept until the owner chooses.
    Undecided,
    Forever,
    Days(u32),
}

impl Retention {
    /// The setting that applies to `replica`, which is `person` or one of its spaces.
    pub(super) fn of(person: &Identity, replica: &Identity) -> Result<Self, ApiError> {
        if let Some(chosen) = Self::chosen(person, replica.id())? {
            return Ok(chosen);
        }
        let genesis = person.home.genesis()?;
        let mut has_default = genesis.has_default_retention();
        if replica.is_space() {
            // A space follows the setting of its founder.
            let founder = replica.home.genesis()?.recovery_sign().0;
            let is_founder = |entry: &Entry| entry.member().0.0 == founder;
            let Some(entry) = membership(person, replica)?.filter(is_founder) else {
                return Ok(Self::Forever);
            };
            if let Some(chosen) = Self::chosen(person, person.id())? {
                return Ok(chosen);
            }
            // Linking can carry an older identity's spaces over to a new one.
            has_default &= entry.created_ms >= genesis.device().body().made_ms;
        }
        Ok(if has_default { Self::Days(RETENTION_DAYS_DEFAULT) } else { Self::Undecided })
    }

    pub(super) const fn days(self) -> Option<u32> {
        if let Self::Days(days) = self { Some(days) } else { None }
    }

    /// The stored choice. Concurrent choices and unreadable ones keep everything.
    fn chosen(person: &Identity, replica: IdentityId) -> Result<Option<Self>, ApiError> {
        let (all, id, mut chosen) = (collection(COLLECTION)?, replica.to_string(), None);
        block_in_place(|| {
            let walk = Walk::new(person.handle.index(), KEYRING_APP, Some(&all), None);
            walk.each_record(|path, record| {
                if path.id() == id {
                    let fields = record.value.as_deref().filter(|_| record.conflicts.is_empty());
                    chosen = Some(fields.and_then(Self::read).unwrap_or(Self::Undecided));
                }
                chosen.is_none()
            })
        })?;
        Ok(chosen)
    }

    fn read(fields: &Fields) -> Option<Self> {
        let fields = Some(fields_json(fields)).filter(|fields| fields["version"] == VERSION)?;
        if fields["days"].is_null() {
            return Some(Self::Forever);
        }
        let days = u32::try_from(fields["days"].as_u64()?).ok()?;
        RETENTION_DAYS.contains(&days).then_some(Self::Days(days))
    }

    fn requested(request: &RetentionRequest) -> Result<Option<Self>, ApiError> {
        let (min, max) = RETENTION_DAYS.into_inner();
        let why = match (request.days, request.forever) {
            (None, forever) => return Ok(forever.then_some(Self::Forever)),
            (Some(days), false) if RETENTION_DAYS.contains(&days) => {
                return Ok(Some(Self::Days(days)));
            }
            (Some(days), false) => format!("it must be {min} to {max} days, not {days}"),
            (Some(_), true) => "`days` and `forever` exclude each other".to_owned(),
        };
        Err(ApiError::new(Problem::INVALID, format!("cannot set the history retention: {why}")))
    }

    async fn save(self, person: &Identity, replica: IdentityId) -> Result<(), ApiError> {
        let days = self.days().map_or(Value::Null, |days| Value::Int(days.into()));
        let fields = [("version".to_owned(), Value::Int(VERSION)), ("days".to_owned(), days)];
        let set = Mutation::set(document(&format!("{COLLECTION}/{replica}"))?, fields.into());
        write_own(person, KEYRING_APP, &Batch::new(vec![set]), Wait::of(None, None)).await.map(drop)
    }
}

/// Reads the retention of an identity or space, after changing it if the request says so.
///
/// # Errors
///
/// Fails if the value is invalid, or this device may not delete history.
pub async fn read_or_set(
    caller: &Caller,
    request: RetentionRequest,
) -> Result<RetentionAnswer, ApiError> {
    let (person, replica) = (caller.person()?, caller.identity()?);
    let look = replica.handle.look(|it, _| {
        let members = it.control().state().space().into_iter().flat_map(SpaceState::members);
        let owners = members.filter(|(_, member)| member.is_owner()).count();
        (it.may_sign_release().is_ok(), owners)
    });
    let (may_change, owners) = look.await?;
    if let Some(wanted) = Retention::requested(&request)? {
        if !may_change {
            let why = super::retention::explain(&replica, &ReleaseObstacle::NotAdmin);
            let message = format!("cannot set the history retention: {why}");
            return Err(ApiError::new(Problem::NOT_PERMITTED, message));
        }
        wanted.save(&person, replica.id()).await?;
    }
    let retention = Retention::of(&person, &replica)?;
    let waiting = match caller.node().options().keep_history {
        true => Some("this pod runs with keep_history".to_owned()),
        false => replica.collector.history.obstacle(),
    };
    Ok(RetentionAnswer {
        days: retention.days(),
        undecided: retention == Retention::Undecided,
        may_change,
        other_owners: owners > usize::from(may_change),
        waiting: retention.days().and(waiting),
    })
}

/// The open identity through which this pod is a member of `space`.
pub(super) fn member_of(node: &Node, space: &Identity) -> Result<Option<Arc<Identity>>, ApiError> {
    for person in node.identities().into_iter().filter(|it| !it.hosted && !it.is_space()) {
        if person.home.meta()?.adopted_by.is_none() && membership(&person, space)?.is_some() {
            return Ok(Some(person));
        }
    }
    Ok(None)
}

fn membership(person: &Identity, space: &Identity) -> Result<Option<Entry>, ApiError> {
    let entries = block_in_place(|| keyring::entries(person.handle.index()))?;
    Ok(entries.into_iter().find(|entry| entry.space() == space.id() && !entry.left))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_unknown_or_invalid_document_is_no_retention() {
        let read = |fields| match rhizome_request::value(&fields).unwrap() {
            Value::Map(fields) => Retention::read(&fields),
            _ => unreachable!(),
        };
        assert_eq!(read(json!({ "version": 1, "days": 90 })), Some(Retention::Days(90)));
        assert_eq!(read(json!({ "version": 1, "days": null })), Some(Retention::Forever));
        assert_eq!(read(json!({ "version": 1, "days": 1 })), None);
        assert_eq!(read(json!({ "version": 2, "days": 90 })), None);
    }
}
