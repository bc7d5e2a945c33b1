//! The replicas, collections and documents that one caller's ranked search covers.

use super::content::extractor;
use crate::space::{Freshness, Spaces};
use crate::{Context, Platform};
use rhizome_api::ApiError;
use rhizome_api::binding::Binding;
use rhizome_api::search::SearchRequest;
use rhizome_doc::EVENTS;
use rhizome_doc::search::{SearchIndex, Visible};
use rhizome_request::{collection, is_internal, walk};
use rhizome_schema::{CollectionPath, DocPath};
use rhizome_space::binding::is_within;
use std::sync::Arc;

/// Replaces the name of a space that an app reaches only through bindings.
const UNNAMED: &str = "(shared)";

pub(super) struct Scope<'a> {
    context: &'a dyn Context,
    app: Option<String>,
    /// Empty for all collections.
    collections: Vec<CollectionPath>,
    /// The replica that the request acts on and, if that is an identity, its readable spaces.
    places: Vec<Place>,
    bindings: Vec<Binding>,
    unavailable: Vec<String>,
}

struct Place {
    replica: Arc<dyn Platform>,
    /// The space's id and name; empty in the first place.
    id: String,
    name: String,
    /// Whether the caller may read more than the bound paths.
    is_granted: bool,
}

/// One collection of one replica.
pub(super) struct Target {
    pub place: usize,
    pub app: String,
    pub index: SearchIndex,
    pub visible: Visible,
    pub is_stale: bool,
    /// Set once its index has proved corrupt.
    pub scan: bool,
}

/// A replica could not be read.
pub(super) struct Failure {
    pub place: usize,
    pub error: Box<ApiError>,
}

impl<'a> Scope<'a> {
    pub async fn open(context: &'a dyn Context, request: SearchRequest) -> Result<Self, ApiError> {
        let app = request.app.map(|app| rhizome_request::app(Some(app))).transpose()?;
        let mut collections = Vec::new();
        for path in request.collection.iter().chain(&request.collections) {
            collections.push(collection(path)?);
        }
        let (id, name, bindings, unavailable) = Default::default();
        let places = vec![Place { replica: context.replica()?, id, name, is_granted: true }];
        let mut scope = Self { context, app, collections, places, bindings, unavailable };
        if !scope.replica(0).is_space() {
            scope.add_spaces().await?;
        }
        Ok(scope)
    }

    async fn add_spaces(&mut self) -> Result<(), ApiError> {
        let (platform, spaces) = (self.context.spaces()?, Spaces::of(self.context)?);
        self.bindings = platform.bindings(Freshness::Cached)?.to_vec();
        self.bindings
            .retain(|it| !it.unbinding && self.app.as_ref().is_none_or(|app| *app == it.app));
        for entry in platform.entries(Freshness::Cached)?.iter() {
            let (id, is_granted) = (entry.id().to_owned(), spaces.may_use(entry));
            if !is_granted && self.bindings.iter().all(|it| it.space != id) {
                continue;
            }
            let is_known = is_granted || self.context.grant().is_none();
            let name = if is_known { entry.name.clone() } else { UNNAMED.to_owned() };
            match spaces.open_now(&id).await {
                Some(replica) => self.places.push(Place { replica, id, name, is_granted }),
                None => self.unavailable.push(name),
            }
        }
        Ok(())
    }

    pub fn replica(&self, place: usize) -> &dyn Platform {
        &*self.places[place].replica
    }

    pub fn replicas(&self) -> impl Iterator<Item = &dyn Platform> {
        self.places.iter().map(|place| &*place.replica)
    }

    pub fn unavailable(&self) -> Vec<String> {
        self.unavailable.clone()
    }

    /// Continues without an unreadable space. Fails if it is the request's own replica.
    pub fn skip(&mut self, Failure { place, error }: Failure) -> Result<(), ApiError> {
        if place == 0 {
            return Err(*error);
        }
        self.unavailable.push(self.places.remove(place).name);
        Ok(())
    }

    pub fn targets(&self) -> Result<Vec<Target>, Failure> {
        let mut targets = Vec::new();
        for place in 0..self.places.len() {
            self.add_targets(place, &mut targets)
                .map_err(|error| Failure { place, error: error.into() })?;
        }
        Ok(targets)
    }

    fn add_targets(&self, place: usize, targets: &mut Vec<Target>) -> Result<(), ApiError> {
        let rows = self.replica(place).index();
        for app in self.app.clone().map_or_else(|| walk::apps(rows), |app| Ok(vec![app]))? {
            for (path, documents) in walk::collections(rows, &app)? {
                let path = collection(&path)?;
                if self.covers(&app, &path)
                    && !super::files::is_deleted(self.replica(place), &app, &path)
                    && let Some(visible) = self.visible(place, &app, &path)
                {
                    let index = SearchIndex::new(&app, path, extractor(&app));
                    // The query reads the same rows, and handles their errors.
                    let is_stale = matches!(visible, Visible::Except(_))
                        && index.is_stale(rows, documents).unwrap_or(false);
                    let app = app.clone();
                    targets.push(Target { place, app, index, visible, is_stale, scan: false });
                }
            }
        }
        Ok(())
    }

    fn covers(&self, app: &str, path: &CollectionPath) -> bool {
        let first = path.as_str().split('/').next().unwrap_or_default();
        (self.collections.contains(path) || self.collections.is_empty() && first != EVENTS)
            && !is_internal(app, first)
            && self.context.check_read(app, path).is_ok()
    }

    /// A bound document is read in its space. If that is unavailable, the owner reads the private
    /// copy instead, and an app reads nothing.
    fn visible(&self, place: usize, app: &str, path: &CollectionPath) -> Option<Visible> {
        let Place { id, is_granted, .. } = &self.places[place];
        let applies = |binding: &&Binding| match place {
            0 => {
                self.context.grant().is_some()
                    || self.places.iter().any(|it| it.id == binding.space)
            }
            _ => *id == binding.space,
        };
        let (mut is_bound, mut bound) = (false, Vec::new());
        for binding in self.bindings.iter().filter(|it| it.app == app).filter(applies) {
            is_bound |= is_within(path.as_str(), &binding.path);
            if binding.path.rsplit_once('/').is_some_and(|(parent, _)| parent == path.as_str()) {
                bound.extend(DocPath::parse(&binding.path));
            }
        }
        match place {
            0 => (!is_bound).then_some(Visible::Except(bound)),
            _ if *is_granted || is_bound => Some(Visible::Except(Vec::new())),
            _ => Some(Visible::Only(bound)),
        }
    }
}
