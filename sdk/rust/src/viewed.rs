//! A database's documents, translated by its schema and lenses if it has them.

use crate::source::{Place, Reads, Source};
use crate::watch::Following;
use crate::{App, Database, Error, Rhizome, Written};
use rhizome_api::data::Explain;
use rhizome_api::schema::SchemaAddRequest;
use rhizome_api::{Durability, ReadLevel, SchemaAdd};
use rhizome_doc::{Aggregate, Doc, Mutation, Query, Target};
use rhizome_lens::{Chain, View, Window};
use rhizome_schema::{DocPath, Value};
use serde_json::Value as Json;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

impl Database {
    /// The same database through a schema and its lenses, which are installed if necessary.
    /// Writes are validated, and fields that the schema does not declare are hidden and preserved.
    ///
    /// ```no_run
    /// # async fn example(db: rhizome_sdk::Database) -> Result<(), rhizome_sdk::Error> {
    /// let schema = serde_json::json!({
    ///     "app": "org.example.todo",
    ///     "revision": 1,
    ///     "collections": { "todos": { "text": "text!", "done": "bool" } },
    /// });
    /// let db = db.with_schema(schema, []).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// `invalid-argument` if the schema belongs to another app, or it or a lens is invalid.
    pub async fn with_schema(
        &self,
        schema: Json,
        lenses: impl IntoIterator<Item = Json>,
    ) -> Result<Self, Error> {
        let request = SchemaAddRequest {
            app: Some(self.app().to_owned()),
            schema,
            lenses: Vec::from_iter(lenses),
        };
        let mut viewed = Viewed::new(self.source().rhizome.clone(), self.source().own.clone());
        let added = viewed.rhizome.call::<SchemaAdd>(&request).await?;
        viewed.view = Some(Arc::new(View::new(Chain::new(&added.schema, &added.lenses, &[])?)?));
        for used in added.collections.into_iter().filter(|used| used.app != self.app()) {
            let source = viewed.rhizome.connect(App::new(&used.app))?.source().own.clone();
            viewed.others.insert(used.app, source);
        }
        Ok(self.with_source(viewed))
    }

    /// The app and path under which a document or collection is stored.
    pub(crate) fn locate(&self, path: &str) -> Result<(&str, String), Error> {
        let located = self.source().view.as_ref().map(|view| view.locate(path)).transpose()?;
        Ok(located.unwrap_or_else(|| (self.app(), path.to_owned())))
    }
}

/// Has the methods of [`Source`] that name documents, in terms of the app's schema.
#[derive(Clone)]
pub(crate) struct Viewed {
    pub(crate) rhizome: Rhizome,
    /// The app's own stored documents.
    pub(crate) own: Source,
    pub(crate) view: Option<Arc<View>>,
    /// The other apps that lenses lead to.
    others: BTreeMap<String, Source>,
}

impl Viewed {
    pub(crate) const fn new(rhizome: Rhizome, own: Source) -> Self {
        Self { rhizome, own, view: None, others: BTreeMap::new() }
    }

    pub(crate) async fn staying(&self) -> Result<Self, Error> {
        let mut staying = self.clone();
        staying.own = self.own.staying().await?;
        for source in staying.others.values_mut() {
            *source = source.staying().await?;
        }
        Ok(staying)
    }

    pub(crate) async fn read(
        &self,
        path: &DocPath,
        level: ReadLevel,
    ) -> Result<Option<Arc<Doc>>, Error> {
        let Some(view) = &self.view else { return self.own.read(path, level).await };
        let (app, path) = view.locate_doc(path)?;
        Ok(self.of(app).read(&path, level).await?.and_then(|doc| view.show(app, doc)))
    }

    pub(crate) async fn query(&self, query: &Query) -> Result<Vec<Arc<Doc>>, Error> {
        let Some(view) = &self.view else { return self.own.query(query).await };
        let plan = view.plan(query)?;
        Ok(view.finish(&plan, self.of(&plan.app).query(&plan.stored).await?))
    }

    pub(crate) async fn explain(&self, query: &Query) -> Result<Option<Explain>, Error> {
        let Some(view) = &self.view else { return self.own.explain(query).await };
        let (plan, matched) = (view.plan(query)?, self.query(query).await?.len());
        Ok(self
            .of(&plan.app)
            .explain(&plan.stored)
            .await?
            .map(|stored| Explain { matched: matched as u64, ..stored }))
    }

    pub(crate) async fn numbers(
        &self,
        query: &Query,
        wanted: &[Aggregate],
    ) -> Result<Vec<Value>, Error> {
        let Some(view) = &self.view else { return self.own.numbers(query, wanted).await };
        let plan = view.plan(query)?;
        match view.aggregates(&plan, wanted)? {
            Some(stored) => self.of(&plan.app).numbers(&plan.stored, &stored).await,
            None => Ok(Aggregate::over(wanted, &self.query(query).await?)),
        }
    }

    pub(crate) async fn follow(
        &self,
        target: Target,
    ) -> Result<(Following, Option<Window<Option<Durability>>>), Error> {
        let Some(view) = &self.view else { return Ok((self.own.follow(target).await?, None)) };
        let window = Window::new(view, &target)?;
        Ok((self.of(&window.app).follow(window.stored.clone()).await?, Some(window)))
    }

    pub(crate) async fn write(&self, ops: Vec<Mutation>) -> Result<Written, Error> {
        let (source, ops) = self.translate(&mut Reads::new(), ops).await?;
        source.write(ops).await
    }

    pub(crate) async fn place(&self, mut reads: Reads, ops: Vec<Mutation>) -> Result<bool, Error> {
        let (source, ops) = self.translate(&mut reads, ops).await?;
        source.place(reads, ops).await
    }

    /// Where a collaborative text or list is stored.
    pub(crate) fn locate(&self, place: &Place) -> Result<(&Source, Place), Error> {
        let Some(view) = &self.view else { return Ok((&self.own, place.clone())) };
        let (app, path) = view.locate_doc(&place.path)?;
        Ok((
            self.of(app),
            Place { path, field: view.locate_field(place.path.as_str(), &place.field)? },
        ))
    }

    /// As [`View::check_edit`].
    pub(crate) fn check_edit(&self, place: &Place, inserted: &Value) -> Result<(), Error> {
        let Some(view) = &self.view else { return Ok(()) };
        Ok(view.check_edit(place.path.as_str(), &place.field, inserted)?)
    }

    async fn translate(
        &self,
        reads: &mut Reads,
        ops: Vec<Mutation>,
    ) -> Result<(&Source, Vec<Mutation>), Error> {
        let Some(view) = &self.view else { return Ok((&self.own, ops)) };
        let paths = reads.iter().map(|read| &read.0).chain(ops.iter().map(|op| &op.path));
        let source = self.of(view.home(paths.map(DocPath::as_str))?);
        for (path, _) in reads {
            *path = view.locate_doc(path)?.1;
        }
        let mut existing = HashSet::new();
        for op in &ops {
            if view.needs_lookup(op) {
                let found = source.read(&view.locate_doc(&op.path)?.1, ReadLevel::Local).await?;
                existing.extend(found.map(|doc| doc.path.clone()));
            }
        }
        Ok((source, view.write(ops, &|path| existing.contains(path))?))
    }

    fn of(&self, app: &str) -> &Source {
        self.others.get(app).unwrap_or(&self.own)
    }
}
