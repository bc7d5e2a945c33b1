//! The `expand-property` report (RFC 3253, 3.8): a PROPFIND that also follows the links in its
//! results.

use super::failure::{Failure, Result};
use super::multistatus::Multistatus;
use super::properties;
use super::request::Selection;
use super::store::Store;
use super::target::{Realm, Target};
use super::xml::{Element, document, qualified_name};
use crate::Session;
use axum::http::StatusCode;
use axum::response::Response;

/// Links form cycles, so a small request could otherwise have an enormous response.
const LINKS_MAX: usize = 1_000;

struct Expansion<'a> {
    session: &'a Session,
    store: Option<&'a Store>,
    realm: Realm,
    links: usize,
}

pub(super) fn run(
    session: &Session,
    store: Option<&Store>,
    target: &Target,
    has_members: bool,
    request: &Element,
) -> Result<Response> {
    let mut expansion =
        Expansion { session, store, realm: Realm::of(session.identity()), links: 0 };
    let responses = expansion.responses(target, has_members, request)?;
    let content = responses.iter().map(Element::to_xml).collect();
    Ok(document(StatusCode::MULTI_STATUS, "D:multistatus", content))
}

impl Expansion<'_> {
    fn responses(
        &mut self,
        target: &Target,
        has_members: bool,
        request: &Element,
    ) -> Result<Vec<Element>> {
        let wanted = request.all("D:property").map(|it| Ok((name_of(it)?, it)));
        let wanted = wanted.collect::<Result<Vec<_>>>()?;
        let selection = Selection::named(wanted.iter().map(|it| it.0.clone()).collect())?;
        let store = self.store.filter(|store| target.kind() == Some(store.kind));
        let listed = properties::list(self.session, store, target, has_members, &selection)?;
        let mut responses = listed.into_responses()?;
        let groups = responses.iter_mut().flat_map(|it| &mut it.children);
        for property in groups.flat_map(|it| &mut it.children).flat_map(|it| &mut it.children) {
            let nested =
                wanted.iter().find(|it| it.0 == property.name && !it.1.children.is_empty());
            let Some((_, nested)) = nested else { continue };
            for link in property.children.iter_mut().filter(|it| it.name == "D:href") {
                *link = self.follow(link.text.trim(), nested)?;
            }
        }
        Ok(responses)
    }

    /// The response for a link.
    fn follow(&mut self, href: &str, request: &Element) -> Result<Element> {
        self.links += 1;
        if self.links > LINKS_MAX {
            let message = format!("the report follows more than {LINKS_MAX} links");
            return Err(Failure::plain(StatusCode::INSUFFICIENT_STORAGE, message));
        }
        let is_readable = |target: &Target| match target {
            Target::Collection(kind, _) | Target::Object(kind, _) => {
                self.store.is_some_and(|store| store.kind == *kind)
            }
            _ => target.kind().is_none_or(|kind| kind.is_granted(self.session, false)),
        };
        let target = Target::parse(href, &self.realm).filter(is_readable);
        let mut found = match target.map(|target| self.responses(&target, false, request)) {
            None | Some(Err(Failure::Plain(StatusCode::NOT_FOUND, _))) => {
                let mut missing = Multistatus::default();
                missing.status(href, StatusCode::NOT_FOUND);
                missing.into_responses()?
            }
            Some(found) => found?,
        };
        found.pop().ok_or_else(Failure::not_found)
    }
}

fn name_of(property: &Element) -> Result<String> {
    let namespace = property.attribute("namespace").unwrap_or("DAV:");
    qualified_name(namespace, property.attribute("name").unwrap_or_default())
}
