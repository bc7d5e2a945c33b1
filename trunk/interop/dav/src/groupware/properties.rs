//! PROPFIND, and the properties of each kind of URL.

use super::calendar::{COMPONENT_SET, Calendar};
use super::failure::{Failure, Result};
use super::filter::COLLATIONS;
use super::multistatus::{Multistatus, Properties};
use super::request::Selection;
use super::resource::Version;
use super::settings::Settings;
use super::store::{Locked, Store};
use super::target::{DEFAULT, Kind, Realm, Target};
use super::xml::{escape, tag};
use super::{RESOURCE_BYTES_MAX, header};
use crate::{Session, webdav};
use axum::http::HeaderMap;
use axum::response::Response;
use rhizome_handlers::space::Membership;

/// A response that lists the selected properties.
pub(super) struct Listing<'a> {
    pub response: Multistatus,
    selection: &'a Selection,
    /// The properties that every URL has.
    common: Properties<'static>,
    realm: Realm,
}

pub(super) fn find(
    session: &Session,
    store: Option<&Store>,
    target: &Target,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Response> {
    let selection = Selection::of_propfind(body)?;
    let has_members = match (header(headers, "depth"), target) {
        (Some("0"), _) => false,
        (Some("infinity"), Target::Top | Target::Root | Target::Home(_)) => {
            return Err(Failure::condition("D:propfind-finite-depth"));
        }
        (None | Some("1" | "infinity"), _) => true,
        _ => return Err(Failure::bad_request("invalid Depth header")),
    };
    Ok(list(session, store, target, has_members, &selection)?.finish())
}

/// The selected properties of `target`, and of its members.
pub(super) fn list(
    session: &Session,
    store: Option<&Store>,
    target: &Target,
    has_members: bool,
    selection: &Selection,
) -> Result<Multistatus> {
    let realm = &Realm::of(session.identity());
    let mut listing = Listing::new(session, store, selection);
    match (store.map(Store::lock).transpose()?, target) {
        (Some(locked), Target::Object(kind, at)) => {
            let entry = locked.catalog().get(at).ok_or_else(Failure::not_found)?;
            listing.object(*kind, &target.href(realm), &entry.version, None)?;
        }
        (Some(locked), Target::Collection(kind, id)) => {
            let calendar = locked.calendar(id)?.ok_or_else(Failure::not_found)?;
            listing.collection(session, *kind, &locked, &calendar)?;
            for (at, entry) in locked.catalog().list(id).take_while(|_| has_members) {
                listing.object(*kind, &at.href(*kind, realm), &entry.version, None)?;
            }
        }
        (Some(locked), Target::Home(kind)) if has_members => {
            listing.container(session, target)?;
            for calendar in locked.calendars()? {
                listing.collection(session, *kind, &locked, &calendar)?;
            }
        }
        (_, Target::Root) if has_members => {
            let homes = granted(session).map(Target::Home);
            for target in [Target::Root, Target::Principal].into_iter().chain(homes) {
                listing.container(session, &target)?;
            }
            if !webdav::folders(session)?.is_empty() {
                listing.directory(&format!("{}/", webdav::PREFIX), "", "Files", None)?;
            }
        }
        (_, Target::Top) if has_members => {
            [Target::Top, Target::Root].iter().try_for_each(|it| listing.container(session, it))?;
        }
        _ => listing.container(session, target)?,
    }
    Ok(listing.response)
}

impl<'a> Listing<'a> {
    pub fn new(session: &Session, store: Option<&Store>, selection: &'a Selection) -> Self {
        let realm = Realm::of(session.identity());
        let link = |target: Target| tag("D:href", &target.href(&realm));
        let mut privileges = vec!["read", "read-current-user-privilege-set"];
        if store.is_some_and(|store| store.is_writable) {
            privileges.extend(["write", "write-content", "write-properties", "bind", "unbind"]);
        }
        let privileges = privileges.iter().map(|it| tag("D:privilege", &format!("<D:{it}/>")));
        let mut common = vec![
            ("D:current-user-principal", link(Target::Principal)),
            ("D:principal-URL", link(Target::Principal)),
            ("D:owner", link(Target::Principal)),
            ("D:principal-collection-set", link(Target::Root)),
            ("D:current-user-privilege-set", privileges.collect()),
            ("D:supported-report-set", supported_reports(&[])),
        ];
        common.extend(granted(session).map(|kind| {
            (kind.pick("CR:addressbook-home-set", "C:calendar-home-set"), link(Target::Home(kind)))
        }));
        Self { response: Multistatus::default(), selection, common, realm }
    }

    pub fn object(
        &mut self,
        kind: Kind,
        href: &str,
        version: &Version,
        content: Option<&str>,
    ) -> Result<()> {
        let mut properties = vec![
            ("D:resourcetype", String::new()),
            ("D:getetag", format!("\"{}\"", version.etag)),
            ("D:getcontenttype", kind.media_type().to_owned()),
        ];
        properties.extend(version.bytes.map(|bytes| ("D:getcontentlength", bytes.to_string())));
        properties.extend(content.map(|text| (content_property(kind), escape(text))));
        self.response.select(href, self.selection, &properties, &self.common)
    }

    fn container(&mut self, session: &Session, target: &Target) -> Result<()> {
        let (kind, name) = match target {
            Target::Principal => ("<D:principal/>", session.username()),
            Target::Home(kind) => ("", kind.pick("Address books", "Calendars")),
            _ => ("", "Rhizome"),
        };
        let stored = Settings::of(session, target).map(|it| it.read()).transpose()?;
        self.directory(&target.href(&self.realm), kind, name, stored.as_ref())
    }

    fn directory(
        &mut self,
        href: &str,
        kind: &str,
        name: &str,
        stored: Option<&Calendar>,
    ) -> Result<()> {
        let name = stored.and_then(|it| it.name.as_deref()).unwrap_or(name);
        let properties = vec![
            ("D:resourcetype", format!("<D:collection/>{kind}")),
            ("D:displayname", escape(name)),
        ];
        self.add_with_stored(href, properties, stored)
    }

    fn add_with_stored<'p>(
        &mut self,
        href: &str,
        mut properties: Properties<'p>,
        stored: Option<&'p Calendar>,
    ) -> Result<()> {
        for stored in stored.into_iter().flat_map(Calendar::properties) {
            if properties.iter().chain(&self.common).all(|live| live.0 != stored.0) {
                properties.push(stored);
            }
        }
        self.response.select(href, self.selection, &properties, &self.common)
    }

    fn collection(
        &mut self,
        session: &Session,
        kind: Kind,
        locked: &Locked<'_>,
        calendar: &Calendar,
    ) -> Result<()> {
        let (id, target) = (calendar.id.as_str(), Target::Collection(kind, calendar.id.clone()));
        let settings = Settings::of(session, &target).map(|it| it.read()).transpose()?;
        let calendar = settings.as_ref().unwrap_or(calendar);
        let unnamed = if id == DEFAULT { default_name(session, kind)? } else { id.to_owned() };
        let (token, base) = (locked.log().token(id), kind.pick("CR:addressbook", "C:calendar"));
        let reports =
            [format!("{base}-multiget"), format!("{base}-query"), "D:sync-collection".to_owned()];
        let mut properties = vec![
            ("D:resourcetype", format!("<D:collection/><{base}/>")),
            ("D:displayname", escape(calendar.name.as_deref().unwrap_or(&unnamed))),
            ("D:supported-report-set", supported_reports(&reports)),
            ("D:getetag", format!("\"{token}\"")),
            ("CS:getctag", token.clone()),
            ("D:sync-token", token),
        ];
        properties.extend(capabilities(kind, calendar));
        self.add_with_stored(&target.href(&self.realm), properties, Some(calendar))
    }
}

/// The value of `supported-report-set`: `own`, and those of every URL.
fn supported_reports(own: &[String]) -> String {
    let common =
        ["D:expand-property", "D:principal-property-search", "D:principal-search-property-set"];
    let names = own.iter().map(String::as_str).chain(common);
    names.map(|it| tag("D:supported-report", &tag("D:report", &tag(it, "")))).collect()
}

pub(super) fn content_property(kind: Kind) -> &'static str {
    kind.pick("CR:address-data", "C:calendar-data")
}

/// Clients list the collections of all accounts together, so a space's have its name.
fn default_name(session: &Session, kind: Kind) -> Result<String> {
    if !session.identity().home.is_space() {
        return Ok(kind.pick("Contacts", "Calendar").to_owned());
    }
    Ok(Membership::new(session.context().spaces()?, session.identity().id()).entry()?.name)
}

fn capabilities(kind: Kind, calendar: &Calendar) -> Properties<'static> {
    let collations = |name| COLLATIONS.map(|it| tag(name, it)).concat();
    if kind == Kind::Contacts {
        // Version 4.0 is accepted but not advertised: clients would then upload it, and a client
        // that states no version gets cards as they are stored.
        let format = r#"<CR:address-data-type content-type="text/vcard" version="3.0"/>"#;
        return vec![
            ("CR:supported-address-data", format.to_owned()),
            ("CR:supported-collation-set", collations("CR:supported-collation")),
            ("CR:max-resource-size", RESOURCE_BYTES_MAX.to_string()),
        ];
    }
    let format = r#"<C:calendar-data content-type="text/calendar" version="2.0"/>"#;
    let components = calendar.components().into_iter().map(|it| format!("<C:comp name=\"{it}\"/>"));
    vec![
        (COMPONENT_SET, components.collect()),
        ("C:supported-calendar-data", format.to_owned()),
        ("C:supported-collation-set", collations("C:supported-collation")),
        ("C:max-resource-size", RESOURCE_BYTES_MAX.to_string()),
    ]
}

fn granted(session: &Session) -> impl Iterator<Item = Kind> {
    [Kind::Contacts, Kind::Events].into_iter().filter(|kind| kind.is_granted(session, false))
}
