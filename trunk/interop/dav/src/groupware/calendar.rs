//! The settings of a calendar: a document in `calendars`.

use super::failure::Result;
use super::mapping::field_path;
use super::request::Update;
use super::resource::{CALENDAR, CALENDAR_ID, HREF, text};
use super::target::Kind;
use super::xml::{Element, escape, split_name};
use rhizome_doc::{FieldOp, Merge, Mutation, Op};
use rhizome_import::Component;
use rhizome_schema::{DocPath, Fields, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) const CALENDARS: &str = "calendars";
pub(super) const COMPONENT_SET: &str = "C:supported-calendar-component-set";

const COMPONENTS: [&str; 3] = ["VEVENT", "VTODO", "VJOURNAL"];

/// The properties that are text fields. All others are XML in the map `properties`.
const FIELDS: [(&str, &str); 3] = [
    ("D:displayname", "name"),
    ("A:calendar-color", "color"),
    ("C:calendar-description", "description"),
];

/// A calendar, the address book, or the [`super::settings::Settings`] of another collection.
pub(super) struct Calendar {
    pub id: String,
    /// `None` for the default calendar, and for one that only its imported events name.
    stored: Option<Arc<Fields>>,
    pub name: Option<String>,
    elements: Vec<Element>,
}

impl Calendar {
    pub fn new(id: &str, stored: Option<Arc<Fields>>, name_in_events: Option<&str>) -> Self {
        let name = stored.as_deref().and_then(|it| text(it, "name")).or(name_in_events);
        // Other members of a space can write anything here, so it is never served unparsed.
        let elements = match stored.as_deref().and_then(|it| it.get("properties")) {
            Some(Value::Map(all)) => {
                let texts = all.keys().filter_map(|name| text(all, name));
                texts.filter_map(|xml| Element::parse(xml.as_bytes()).ok()).collect()
            }
            _ => Vec::new(),
        };
        Self { id: id.to_owned(), name: name.map(str::to_owned), stored, elements }
    }

    pub fn path(id: &str) -> Option<DocPath> {
        DocPath::parse(&format!("{CALENDARS}/{id}")).ok().filter(|path| path.id() == id)
    }

    /// The stored properties, as XML content.
    pub fn properties(&self) -> impl Iterator<Item = (&str, String)> {
        let field = |(name, field)| Some((name, escape(text(self.stored.as_deref()?, field)?)));
        let others = self.elements.iter().map(|it| (it.name.as_str(), it.content()));
        FIELDS.into_iter().filter_map(field).chain(others)
    }

    /// The component types that it accepts.
    pub fn components(&self) -> Vec<&'static str> {
        let listed = self.element(COMPONENT_SET).map_or(&[][..], |it| &it.children);
        let accepts = |name: &&str| {
            listed.is_empty() || listed.iter().any(|it| it.attribute("name") == Some(*name))
        };
        COMPONENTS.into_iter().filter(accepts).collect()
    }

    pub fn accepts(&self, object: &Component) -> bool {
        let (accepted, mut names) = (self.components(), object.children.iter().map(|it| &*it.name));
        names.all(|name| !COMPONENTS.contains(&name) || accepted.contains(&name))
    }

    /// The zone of its floating times.
    pub fn zone(&self) -> Option<Component> {
        Component::parse(self.element("C:calendar-timezone")?.text.trim())
    }

    /// The fields that place a document in it, as the resource `name`.
    pub fn placement(&self, kind: Kind, name: &str) -> Fields {
        let id = kind.pick(None, Some(&*self.id));
        let entries = [(HREF, Some(name)), (CALENDAR_ID, id), (CALENDAR, self.name.as_deref())];
        let field = |(name, text): (&str, Option<&str>)| {
            Some((name.to_owned(), Value::Text(text?.to_owned())))
        };
        entries.into_iter().filter_map(field).collect()
    }

    /// Stores an imported calendar, which would otherwise disappear with its last event.
    pub fn preserve(&self) -> Result<Option<Mutation>> {
        if self.stored.is_some() || self.name.is_none() { Ok(None) } else { self.update(&[]) }
    }

    /// Applies `updates`, and creates the document if needed. `None` if the id is invalid.
    pub fn update(&self, updates: &[Update]) -> Result<Option<Mutation>> {
        Self::path(&self.id).map(|path| self.update_at(path, updates)).transpose()
    }

    pub fn update_at(&self, path: DocPath, updates: &[Update]) -> Result<Mutation> {
        let mut values = BTreeMap::new();
        if self.stored.is_none() && self.name.is_some() {
            values.insert(vec!["name".to_owned()], self.name.clone());
        }
        for Update { property, is_removal } in updates {
            let (namespace, local) = split_name(&property.name);
            let (path, value) = match FIELDS.iter().find(|it| it.0 == property.name) {
                Some((_, field)) => (vec![(*field).to_owned()], property.text.clone()),
                None => {
                    let key = format!("{{{namespace}}}{local}");
                    (vec!["properties".to_owned(), key], property.to_xml())
                }
            };
            values.insert(path, (!is_removal).then_some(value));
        }
        let mut ops = Vec::new();
        for (path, value) in values {
            let op = value.map(Value::Text).map_or(FieldOp::DeleteField, FieldOp::Assign);
            ops.push((field_path(path)?, op));
        }
        let op = Op::Set { value: Arc::default(), merge: Merge::All, ops };
        Ok(Mutation::new(path, op))
    }

    fn element(&self, name: &str) -> Option<&Element> {
        self.elements.iter().find(|it| it.name == name)
    }
}
