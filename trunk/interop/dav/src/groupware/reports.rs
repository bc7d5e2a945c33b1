//! The multiget, query and sync-collection reports. They read contents without holding the lock.

use super::catalog::Entry;
use super::failure::{Failure, Result};
use super::filter::Filter;
use super::occurrences::Schedule;
use super::properties::{Listing, content_property};
use super::request::{Report, Scope};
use super::resource::Version;
use super::store::Store;
use super::target::Target;
use super::versions::Accepted;
use super::xml::Element;
use super::{expansion, header, principals};
use crate::Session;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use rhizome_import::Component;
use std::collections::BTreeSet;

struct Reporter<'a> {
    store: &'a Store,
    target: &'a Target,
    collection: &'a str,
    report: &'a Report,
    accepted: Accepted,
    listing: Listing<'a>,
}

pub(super) fn run(
    session: &Session,
    store: Option<&Store>,
    target: &Target,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Response> {
    let root = Element::parse(body)?;
    let mut report = match root.name.as_str() {
        "D:expand-property" => {
            let has_members = header(headers, "depth").is_some_and(|depth| depth != "0");
            return expansion::run(session, store, target, has_members, &root);
        }
        "D:principal-search-property-set" => return Ok(principals::searchable_properties()),
        "D:principal-property-search" => return principals::search(session, &root),
        _ => Report::of(&root)?,
    };
    let store = store.filter(|store| report.kind.is_none_or(|kind| kind == store.kind));
    let (store, collection) = match (store, target) {
        (Some(store), Target::Collection(_, id)) => (store, id),
        (Some(store), Target::Object(_, at)) if report.kind.is_some() => (store, &at.collection),
        _ => return Err(Failure::condition("D:supported-report")),
    };
    let calendar = store.lock()?.calendar(collection)?.ok_or_else(Failure::not_found)?;
    report.zone = report.zone.or_else(|| calendar.zone());
    let listing = Listing::new(session, Some(store), &report.selection);
    let accepted = Accepted::of(headers, report.selection.vcard_version.as_deref());
    let mut reporter = Reporter { store, target, collection, report: &report, accepted, listing };
    match &report.scope {
        Scope::Hrefs(hrefs) => reporter.multiget(hrefs)?,
        Scope::Matching(filter) => reporter.query(filter)?,
        Scope::Since(token) => reporter.sync(token)?,
    }
    Ok(reporter.listing.response.finish())
}

impl Reporter<'_> {
    fn multiget(&mut self, hrefs: &BTreeSet<String>) -> Result<()> {
        let (realm, locked, mut found) = (&self.store.realm, self.store.lock()?, Vec::new());
        for href in hrefs {
            let relative = || Target::parse(&(self.target.href(realm) + href), realm);
            let entry = match Target::parse(href, realm).or_else(relative) {
                Some(Target::Object(kind, at)) if kind == self.store.kind => {
                    locked.catalog().get(&at)
                }
                _ => None,
            };
            found.push((href, entry));
        }
        drop(locked);
        for (href, entry) in found {
            match self.add(href, entry.as_deref()) {
                // One unavailable photo must not block the other contacts.
                Err(Failure::Plain(status @ StatusCode::SERVICE_UNAVAILABLE, _)) => {
                    self.listing.response.status(href, status);
                }
                added => added?,
            }
        }
        Ok(())
    }

    fn query(&mut self, filter: &Filter) -> Result<()> {
        let mut entries = Vec::from_iter(self.store.lock()?.catalog().list(self.collection));
        if let Target::Object(_, only) = self.target {
            entries.retain(|(at, _)| at == only);
            entries.first().ok_or_else(Failure::not_found)?;
        }
        let mut matches = 0;
        for (at, entry) in entries {
            // A client deletes what a query omits, so an unreadable resource counts as matching.
            let object = match self.store.content(&entry) {
                Ok(Some((text, _))) => Component::parse(&text),
                Ok(None) => continue,
                Err(_) => None,
            };
            let zone = self.report.zone.as_ref();
            if object.is_some_and(|object| !filter.matches(&Schedule::new(&object, zone))) {
                continue;
            }
            if matches == self.report.limit {
                self.listing.response.truncated(&self.target.href(&self.store.realm));
                break;
            }
            matches += 1;
            self.add(&at.href(self.store.kind, &self.store.realm), Some(&entry))?;
        }
        Ok(())
    }

    fn sync(&mut self, token: &str) -> Result<()> {
        let (locked, limit) = (self.store.lock()?, self.report.limit);
        let changes = locked.log().since(self.collection, token);
        let changes = changes.ok_or_else(|| Failure::condition("D:valid-sync-token"))?;
        let is_truncated = changes.len() > limit;
        let next = match is_truncated {
            true => locked.log().token_at(self.collection, changes[limit - 1].0),
            false => locked.log().token(self.collection),
        };
        let page = changes.iter().take(limit).map(|(_, at)| (at, locked.catalog().get(at)));
        let page = Vec::from_iter(page);
        drop(locked);
        for (at, entry) in page {
            self.add(&at.href(self.store.kind, &self.store.realm), entry.as_deref())?;
        }
        if is_truncated {
            self.listing.response.truncated(&self.target.href(&self.store.realm));
        }
        self.listing.response.sync_token(&next);
        Ok(())
    }

    fn add(&mut self, href: &str, entry: Option<&Entry>) -> Result<()> {
        let kind = self.store.kind;
        if let Some(entry) = entry {
            if !self.report.selection.names.contains(content_property(kind)) {
                return self.listing.object(kind, href, &entry.version, None);
            }
            if let Some((text, version)) = self.content(entry)? {
                return self.listing.object(kind, href, &version, Some(&text));
            }
        }
        self.listing.response.status(href, StatusCode::NOT_FOUND);
        Ok(())
    }

    fn content(&self, entry: &Entry) -> Result<Option<(String, Version)>> {
        let Some((text, version)) = self.store.content(entry)? else { return Ok(None) };
        // A series that cannot be expanded is sent with its rule, and does not fail the others.
        let expanded = self.report.selection.expand.and_then(|range| {
            Schedule::new(&Component::parse(&text)?, self.report.zone.as_ref()).expand(range)
        });
        let text = self.accepted.apply(self.store.kind, expanded.unwrap_or(text));
        let bytes = Some(text.len() as u64);
        Ok(Some((text, Version { bytes, ..version })))
    }
}
