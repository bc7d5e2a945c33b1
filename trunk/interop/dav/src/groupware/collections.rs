//! MKCALENDAR, MKCOL, PROPPATCH and DELETE of a collection.

use super::calendar::{COMPONENT_SET, Calendar};
use super::conditions;
use super::failure::{Failure, Result};
use super::mapping::{mutations, placed};
use super::multistatus::Multistatus;
use super::request::Update;
use super::resource::Document;
use super::settings::Settings;
use super::store::{Locked, Store};
use super::target::{DEFAULT, Kind, Realm, Target};
use super::xml::tag;
use crate::Session;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use rhizome_doc::Mutation;

const RESOURCES_PER_BATCH: usize = 200;

/// Every event repeats its calendar's name.
const NAME_BYTES_MAX: usize = 1_000;

pub(super) fn create(
    store: Option<&Store>,
    target: &Target,
    is_mkcol: bool,
    body: &[u8],
) -> Result<Response> {
    let mut updates = Update::parse_all(body, if is_mkcol { "D:mkcol" } else { "C:mkcalendar" })?;
    let misplaced = || Failure::condition("C:calendar-collection-location-ok");
    let (Some(store), Target::Collection(kind, id)) = (store, target) else {
        return Err(misplaced());
    };
    let mut locked = store.lock_for_write()?;
    if locked.calendar(id)?.is_some() {
        return Err(Failure::plain(StatusCode::METHOD_NOT_ALLOWED, "the collection exists"));
    }
    let is_calendar = updates.iter().any(|it| it.property.child("C:calendar").is_some());
    if *kind == Kind::Contacts || is_mkcol && !is_calendar {
        return Err(Failure::explained("D:valid-resourcetype", "only calendars can be created"));
    }
    updates.retain(|it| it.property.name != "D:resourcetype");
    if !updates.iter().all(|it| is_allowed(it) || it.property.name == COMPONENT_SET) {
        return Err(Failure::condition("D:cannot-modify-protected-property"));
    }
    let mutation = Calendar::new(id, None, None).update(&updates)?.ok_or_else(misplaced)?;
    save(&mut locked, mutation, &updates)?;
    Ok(StatusCode::CREATED.into_response())
}

/// Applies all updates or none.
pub(super) fn patch(
    session: &Session,
    store: Option<&Store>,
    target: &Target,
    body: &[u8],
) -> Result<Response> {
    let updates = Update::parse_all(body, "D:propertyupdate")?;
    if updates.is_empty() {
        return Err(Failure::bad_request("no property to update"));
    }
    let settings = Settings::of(session, target);
    let is_stored = settings.is_some() || matches!(target, Target::Collection(Kind::Events, _));
    let is_writable = is_stored && store.is_some_and(|store| store.is_writable);
    let [allowed, refused] = [true, false].map(|wanted| {
        let group = updates.iter().filter(|it| (is_writable && is_allowed(it)) == wanted);
        group.map(|it| tag(&it.property.name, "")).collect::<String>()
    });
    match (settings, store, target) {
        _ if !refused.is_empty() => {}
        (Some(settings), ..) => settings.update(&updates)?,
        (None, Some(store), Target::Collection(_, id)) => update(store, id, &updates)?,
        _ => return Err(Failure::not_found()),
    }
    let status = if refused.is_empty() { StatusCode::OK } else { StatusCode::FAILED_DEPENDENCY };
    let (mut response, href) =
        (Multistatus::default(), target.href(&Realm::of(session.identity())));
    response.properties(&href, &[(status, allowed), (StatusCode::FORBIDDEN, refused)]);
    Ok(response.finish())
}

pub(super) fn delete(store: &Store, id: &str, headers: &HeaderMap) -> Result<Response> {
    if id == DEFAULT {
        let message = "the address book and the default calendar cannot be deleted";
        return Err(Failure::plain(StatusCode::FORBIDDEN, message));
    }
    let mut locked = store.lock_for_write()?;
    locked.calendar(id)?.ok_or_else(Failure::not_found)?;
    conditions::check(headers, Some(&locked.log().token(id)))?;
    rewrite(store, &mut locked, id, &|_, documents| mutations(documents, &[]))?;
    locked.write(mutations(&store.read(Calendar::path(id).as_slice())?, &[])?)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn update(store: &Store, id: &str, updates: &[Update]) -> Result<()> {
    let mut locked = store.lock_for_write()?;
    let mut calendar = locked.calendar(id)?.ok_or_else(Failure::not_found)?;
    let invalid = || Failure::plain(StatusCode::FORBIDDEN, "the calendar has an invalid id");
    let mutation = calendar.update(updates)?.ok_or_else(invalid)?;
    if let Some(name) = new_name(updates).filter(|it| calendar.name.as_deref() != Some(*it)) {
        // The console and the export read the name from each event. Events go first, because some
        // belong to the calendar only by its old name.
        calendar.name = (!name.trim().is_empty()).then(|| name.to_owned());
        rewrite(store, &mut locked, id, &|href, documents| {
            placed(documents, &calendar.placement(Kind::Events, href))
        })?;
    }
    save(&mut locked, mutation, updates)
}

/// Also stores an imported calendar of the same name, so that it keeps its events and its URL.
fn save(locked: &mut Locked<'_>, mutation: Mutation, updates: &[Update]) -> Result<()> {
    if let Some(name) = new_name(updates)
        && let Some(namesake) = locked.calendar(&super::digest(name))?
    {
        locked.write(Vec::from_iter(namesake.preserve()?))?;
    }
    locked.write(vec![mutation])
}

/// The name that `updates` set; empty if they remove it.
fn new_name(updates: &[Update]) -> Option<&str> {
    let last = updates.iter().rfind(|it| it.property.name == "D:displayname")?;
    Some(if last.is_removal { "" } else { &last.property.text })
}

/// Writes the mutations that `edit` returns for the name and documents of each resource.
fn rewrite(
    store: &Store,
    locked: &mut Locked<'_>,
    id: &str,
    edit: &impl Fn(&str, &[Document]) -> Result<Vec<Mutation>>,
) -> Result<()> {
    let resources = Vec::from_iter(locked.catalog().list(id));
    for chunk in resources.chunks(RESOURCES_PER_BATCH) {
        let mut batch = Vec::new();
        for (at, entry) in chunk {
            batch.extend(edit(&at.name, &store.read(&entry.paths)?)?);
        }
        locked.write(batch)?;
    }
    Ok(())
}

fn is_allowed(Update { property, .. }: &Update) -> bool {
    let protected = ["D:", "CR:", "C:supported-", "C:max-", "C:calendar-home-set", "CS:getctag"];
    match property.name.as_str() {
        "D:displayname" => property.text.len() <= NAME_BYTES_MAX,
        "CR:addressbook-description" => true,
        name => !protected.iter().any(|prefix| name.starts_with(prefix)),
    }
}
