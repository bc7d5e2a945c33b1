//! The XML bodies of requests.

use super::failure::{Failure, Result};
use super::filter::Filter;
use super::occurrences::Range;
use super::target::Kind;
use super::xml::{Element, split_name};
use rhizome_import::{Component, VcardVersion, convert_vcard, define_zones};
use std::collections::BTreeSet;

/// A response repeats the requested names for every resource.
const PROPERTIES_MAX: usize = 256;

/// The properties that a request asks for.
#[derive(Debug, Default)]
pub(super) struct Selection {
    pub names: BTreeSet<String>,
    /// `allprop` or `propname`.
    pub is_all: bool,
    pub omits_values: bool,
    /// The range in which to return single occurrences instead of rules.
    pub expand: Option<Range>,
    /// The attribute `version` of `address-data`.
    pub vcard_version: Option<String>,
}

#[derive(Debug)]
pub(super) struct Report {
    pub selection: Selection,
    /// The kind of collection that has this report; `None` for both.
    pub kind: Option<Kind>,
    pub scope: Scope,
    pub limit: usize,
    /// A `VCALENDAR` with the zone of floating times.
    pub zone: Option<Component>,
}

/// The resources that a report covers.
#[derive(Debug)]
pub(super) enum Scope {
    Hrefs(BTreeSet<String>),
    Matching(Filter),
    /// Changes since a sync token, which is empty for the first sync.
    Since(String),
}

/// One instruction of PROPPATCH, MKCALENDAR or MKCOL.
pub(super) struct Update {
    pub property: Element,
    pub is_removal: bool,
}

impl Selection {
    pub fn of_propfind(body: &[u8]) -> Result<Self> {
        Self::of(&root(body, "D:propfind")?)
    }

    pub fn named(names: BTreeSet<String>) -> Result<Self> {
        check_count(names.len())?;
        Ok(Self { names, ..Self::default() })
    }

    pub fn of(request: &Element) -> Result<Self> {
        let listed = request.child("D:prop").or(request.child("D:include"));
        let properties = listed.map_or(&[][..], |it| &it.children);
        check_count(properties.len())?;
        let expand = listed.and_then(|it| it.child("C:calendar-data")?.child("C:expand"));
        let range = |it| Range::of(it).ok_or_else(|| Failure::bad_request("invalid expand range"));
        Ok(Self {
            names: properties.iter().map(|it| it.name.clone()).collect(),
            is_all: request.child("D:prop").is_none(),
            omits_values: request.child("D:propname").is_some(),
            expand: expand.map(range).transpose()?,
            vcard_version: listed
                .and_then(|it| it.child("CR:address-data")?.attribute("version"))
                .map(str::to_owned),
        })
    }
}

impl Report {
    pub fn of(root: &Element) -> Result<Self> {
        let text = |element: &Element| element.text.trim().to_owned();
        let hrefs = || Scope::Hrefs(root.all("D:href").map(text).collect());
        let matching = |name| Filter::parse(root.child(name)).map(Scope::Matching);
        let (kind, scope) = match root.name.as_str() {
            "CR:addressbook-multiget" => (Some(Kind::Contacts), hrefs()),
            "C:calendar-multiget" => (Some(Kind::Events), hrefs()),
            "CR:addressbook-query" => (Some(Kind::Contacts), matching("CR:filter")?),
            "C:calendar-query" => (Some(Kind::Events), matching("C:filter")?),
            "D:sync-collection" => {
                (None, Scope::Since(root.child("D:sync-token").map(text).unwrap_or_default()))
            }
            _ => return Err(Failure::condition("D:supported-report")),
        };
        let limit = root.children.iter().find(|it| split_name(&it.name).1 == "limit");
        let limit = match limit.and_then(|it| it.children.first()).map(|it| text(it).parse()) {
            None => usize::MAX,
            Some(Ok(limit @ 1..)) => limit,
            Some(_) => return Err(Failure::bad_request("the limit must be a positive number")),
        };
        let zone = root.child("C:timezone").map(|it| {
            Component::parse(&text(it)).ok_or_else(|| Failure::condition("C:valid-calendar-data"))
        });
        Ok(Self { selection: Selection::of(root)?, kind, scope, limit, zone: zone.transpose()? })
    }
}

impl Update {
    /// The instructions below a root element called `name`, in order.
    pub fn parse_all(body: &[u8], name: &str) -> Result<Vec<Self>> {
        let mut updates = Vec::new();
        for instruction in root(body, name)?.children {
            let is_removal = instruction.name == "D:remove";
            if is_removal || instruction.name == "D:set" {
                let properties = instruction.all("D:prop").flat_map(|it| &it.children).cloned();
                updates.extend(properties.map(|property| Self { property, is_removal }));
            }
        }
        check_count(updates.len())?;
        Ok(updates)
    }
}

/// For the fuzz target: gives `body` to every request parser, and runs its query on `object`.
/// Returns how many stages it passed: well-formed XML, a known request, a matching query.
///
/// # Panics
///
/// If the tree changes when it is written and parsed again.
#[doc(hidden)]
#[must_use]
pub fn fuzz_request(body: &[u8], object: &str) -> u32 {
    let Ok(root) = Element::parse(body) else { return 0 };
    assert_eq!(Element::parse(root.to_xml().as_bytes()).ok().as_ref(), Some(&root));
    for version in [VcardVersion::V3, VcardVersion::V4] {
        drop(convert_vcard(object, version));
    }
    drop(define_zones(object));
    if let Ok(Report { scope, selection, zone, .. }) = Report::of(&root) {
        let Some(object) = Component::parse(object) else { return 2 };
        let schedule = super::occurrences::Schedule::new(&object, zone.as_ref());
        drop(selection.expand.and_then(|range| schedule.expand(range)));
        return 2 + u32::from(matches!(scope, Scope::Matching(it) if it.matches(&schedule)));
    }
    let mut updates = ["D:propertyupdate", "C:mkcalendar", "D:mkcol"].into_iter();
    let is_update = updates.any(|name| Update::parse_all(body, name).is_ok());
    1 + u32::from(is_update || Selection::of_propfind(body).is_ok())
}

/// An empty body counts as an empty root element.
fn root(body: &[u8], name: &str) -> Result<Element> {
    if body.trim_ascii().is_empty() {
        return Ok(Element::default());
    }
    let wrong = || Failure::bad_request(format!("expected a {} element", split_name(name).1));
    Some(Element::parse(body)?).filter(|root| root.name == name).ok_or_else(wrong)
}

fn check_count(properties: usize) -> Result<()> {
    if properties > PROPERTIES_MAX {
        return Err(Failure::bad_request(format!("more than {PROPERTIES_MAX} properties")));
    }
    Ok(())
}
