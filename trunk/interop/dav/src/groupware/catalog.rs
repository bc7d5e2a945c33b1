//! An in-memory index of resources by location and by UID. It holds no contents, and an update
//! costs time only for the documents that changed.

use super::digest;
use super::failure::Result;
use super::resource::{CALENDAR, Document, HREF, Resource, StoredCalendar, Version, recurrence_id};
use super::target::{Kind, Location, is_segment};
use rhizome_import::served;
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// Returns those of the documents that exist.
pub(super) type Read<'a> = &'a dyn Fn(&[DocPath]) -> Result<Vec<Document>>;

type Uid = String;

pub(super) struct Catalog {
    kind: Kind,
    calendars: Vec<StoredCalendar>,
    keys: HashMap<DocPath, Uid>,
    groups: HashMap<Uid, Group>,
    outdated: BTreeSet<Uid>,
    /// The resources that want each location, sorted. There are several only if devices used one
    /// name concurrently; all but the first then get a prefix.
    claims: BTreeMap<Location, Vec<Arc<Entry>>>,
}

#[derive(Default)]
struct Group {
    paths: Vec<DocPath>,
    claims: Vec<(Location, Arc<Entry>)>,
}

/// One resource.
#[derive(Debug)]
pub(super) struct Entry {
    pub uid: String,
    /// Never empty.
    pub paths: Vec<DocPath>,
    pub version: Version,
    pub calendar_name: Option<String>,
    /// An edited occurrence without its series. It never takes the name of a series.
    is_detached: bool,
}

impl Catalog {
    pub fn new(kind: Kind, calendars: Vec<StoredCalendar>) -> Self {
        let (keys, groups, outdated, claims) = Default::default();
        Self { kind, calendars, keys, groups, outdated, claims }
    }

    /// Notes a changed or deleted document. Call [`Self::settle`] before the next lookup.
    pub fn note(&mut self, path: &DocPath, document: Option<&Document>) {
        if let Some(key) = self.keys.remove(path) {
            self.groups.entry(key.clone()).or_default().paths.retain(|it| it != path);
            self.outdated.insert(key);
        }
        if let Some(document) = document {
            let key = document.uid().to_owned();
            self.groups.entry(key.clone()).or_default().paths.push(path.clone());
            self.keys.insert(path.clone(), key.clone());
            self.outdated.insert(key);
        }
    }

    /// Rebuilds the entries of the noted documents, and returns the locations that may have
    /// changed. After an error, the catalog must be replaced.
    pub fn settle(&mut self, read: Read<'_>) -> Result<BTreeSet<Location>> {
        let mut touched = BTreeSet::new();
        while let Some(key) = self.outdated.pop_first() {
            let mut group = self.groups.remove(&key).unwrap_or_default();
            for (at, entry) in group.claims.drain(..) {
                self.edit(&at, &mut touched, |all| all.retain(|it| !Arc::ptr_eq(it, &entry)));
            }
            for (collection, documents) in self.by_collection(read(&group.paths)?) {
                let resources = resources(self.kind, &key, documents);
                for (at, entry) in resources.iter().filter_map(|it| claim(&collection, it)) {
                    self.edit(&at, &mut touched, |all| all.push(Arc::clone(&entry)));
                    group.claims.push((at, entry));
                }
            }
            if !group.paths.is_empty() {
                self.groups.insert(key, group);
            }
        }
        Ok(touched)
    }

    pub fn get(&self, at: &Location) -> Option<Arc<Entry>> {
        if let Some(all) = self.claims.get(at) {
            return all.first().cloned();
        }
        let wanted = Location::new(&at.collection, at.name.split_once('~')?.1);
        located(&wanted, self.claims.get(&wanted)?).find(|it| it.0 == *at).map(|it| it.1)
    }

    pub fn list<'a>(&'a self, id: &'a str) -> impl Iterator<Item = (Location, Arc<Entry>)> {
        let from = self.claims.range(Location::new(id, "")..);
        from.take_while(move |it| it.0.collection == id).flat_map(|(at, all)| located(at, all))
    }

    /// Where a collection has this UID.
    pub fn find(&self, collection: &str, uid: &str) -> Option<Location> {
        let claims = &self.groups.get(uid)?.claims;
        let (wanted, entry) = claims.iter().find(|it| it.0.collection == collection)?;
        located(wanted, self.claims.get(wanted)?)
            .find(|it| Arc::ptr_eq(&it.1, entry))
            .map(|it| it.0)
    }

    /// The ids of the collections that are stored or not empty.
    pub fn collections(&self) -> BTreeSet<&str> {
        let stored = self.calendars.iter().map(|it| it.id.as_str());
        self.claims.keys().map(|at| at.collection.as_str()).chain(stored).collect()
    }

    fn by_collection(&self, documents: Vec<Document>) -> BTreeMap<String, Vec<Document>> {
        match self.kind {
            Kind::Contacts => BTreeMap::from([(served::DEFAULT.to_owned(), documents)]),
            Kind::Events => served::by_calendar(documents, &self.calendars),
        }
    }

    fn edit(
        &mut self,
        at: &Location,
        touched: &mut BTreeSet<Location>,
        edit: impl FnOnce(&mut Vec<Arc<Entry>>),
    ) {
        let mut all = self.claims.remove(at).unwrap_or_default();
        touched.extend(located(at, &all).map(|it| it.0));
        edit(&mut all);
        all.sort_by_cached_key(|it| (it.is_detached, it.paths[0].id().to_owned()));
        touched.extend(located(at, &all).map(|it| it.0));
        if !all.is_empty() {
            self.claims.insert(at.clone(), all);
        }
    }
}

fn located(wanted: &Location, all: &[Arc<Entry>]) -> impl Iterator<Item = (Location, Arc<Entry>)> {
    all.iter().enumerate().map(|(rank, entry)| {
        let mut at = wanted.clone();
        if rank > 0 {
            at.name = format!("{}~{}", digest(entry.paths[0].id()), at.name);
        }
        (at, Arc::clone(entry))
    })
}

fn resources(kind: Kind, uid: &str, documents: Vec<Document>) -> Vec<Resource> {
    let all = served::resources(uid, documents, kind.pick(false, true));
    all.into_iter().map(|(uid, documents)| Resource::new(kind, &uid, documents)).collect()
}

fn claim(collection: &str, resource: &Resource) -> Option<(Location, Arc<Entry>)> {
    let Resource { kind, uid, documents } = resource;
    let name = documents.iter().find_map(|it| it.text(HREF)).filter(|name| is_segment(name));
    let name = name.map_or_else(|| digest(uid) + kind.pick(".vcf", ".ics"), str::to_owned);
    let entry = Entry {
        uid: uid.clone(),
        paths: documents.iter().map(|it| it.path.clone()).collect(),
        version: resource.version()?,
        calendar_name: kind.pick(None, documents.first()?.text(CALENDAR)).map(str::to_owned),
        is_detached: recurrence_id(&documents.first()?.fields).is_some(),
    };
    Some((Location::new(collection, &name), Arc::new(entry)))
}
