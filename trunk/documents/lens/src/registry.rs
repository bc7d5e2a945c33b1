//! Installed schemas: one document for each chain, in its own app's `rhizome.schemas`.
//!
//! A document's id is the CID that pins its chain. Documents that do not match their id or app
//! are ignored, so an app cannot change the meaning of another app's requests.

use crate::{Chain, View, invalid};
use rhizome_api::schema::{InstalledSchema, SchemaAddRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_doc::Mutation;
use rhizome_log::Index;
use rhizome_request::walk::{self, Walk};
use rhizome_schema::{CollectionPath, Fields, Value};
use serde_json::{Value as Json, json};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const COLLECTION: &str = "rhizome.schemas";

/// The schema of the collections that importers write.
pub const IMPORTED: &str = include_str!("../schemas/imported.json");

/// Its earlier revisions, which lenses refer to by CID.
const IMPORTED_1: &str = include_str!("../schemas/imported-1.json");
const IMPORTED_2: &str = include_str!("../schemas/imported-2.json");

/// The schema of synced folders and their versions.
const FILES: &str = include_str!("../schemas/files.json");

/// Limits on installed chains, which even a read-only app can add.
const PER_APP_MAX: usize = 256;
const CHAIN_BYTES_MAX: usize = 256 << 10;

/// Maximum number of compiled views in memory.
const CACHED_MAX: usize = 64;

/// Compiled views by id. Ids are content hashes, so entries never become stale.
#[derive(Default)]
pub struct Registry(Mutex<Vec<(String, Arc<View>)>>);

impl Registry {
    /// Checks a chain. Returns it with the write that installs it, unless it is installed.
    ///
    /// # Errors
    ///
    /// Fails if the schema or a lens is invalid, or a limit is reached.
    pub fn add(
        &self,
        index: &dyn Index,
        request: &SchemaAddRequest,
    ) -> Result<(InstalledSchema, Option<Mutation>), ApiError> {
        check_size(&json!([request.schema, request.lenses]).to_string())?;
        let known = chains(index)?;
        let chain = Chain::new(&request.schema, &request.lenses, &known)?;
        let app = &chain.schema.app;
        if let Some(named) = request.app.as_ref().filter(|named| *named != app) {
            return Err(invalid(format!("the schema belongs to {app}, not to {named}")));
        }
        let is_new = !known.contains(&chain);
        if is_new && known.iter().filter(|one| one.schema.app == *app).count() >= PER_APP_MAX {
            let message = format!("{app} has reached the limit of {PER_APP_MAX} installed schemas");
            return Err(ApiError::new(Problem::TOO_LARGE, message).hint("rhizome schema remove ID"));
        }
        let view = View::new(chain)?;
        let added = view.describe();
        let text = json!({ "schema": added.schema, "lenses": added.lenses }).to_string();
        check_size(&text)?;
        self.remember(&added.id, view);
        let fields = Fields::from([("v".to_owned(), Value::Int(1)), ("chain".into(), text.into())]);
        let path = rhizome_request::document(&path(&added.id))?;
        Ok((added, is_new.then(|| Mutation::set(path, fields))))
    }

    /// The view that `app` installed as `id`.
    ///
    /// # Errors
    ///
    /// Fails with `RZ-0601` if there is none.
    pub fn view(&self, index: &dyn Index, app: &str, id: &str) -> Result<Arc<View>, ApiError> {
        if let Some((_, view)) = self.lock().iter().find(|one| one.0 == id && one.1.app() == app) {
            return Ok(Arc::clone(view));
        }
        let is_it = |one: &Chain| one.schema.app == app && one.head().cid.to_string() == id;
        let chain = chains(index)?.into_iter().find(is_it).ok_or_else(|| {
            ApiError::new(Problem::SCHEMA_UNKNOWN, format!("{app} has not installed schema {id}"))
                .hint("rhizome schema list")
        })?;
        Ok(self.remember(id, View::new(chain)?))
    }

    fn remember(&self, id: &str, view: View) -> Arc<View> {
        let (mut cached, view) = (self.lock(), Arc::new(view));
        cached.retain(|(other, _)| other != id);
        cached.truncate(CACHED_MAX - 1);
        cached.insert(0, (id.to_owned(), Arc::clone(&view)));
        view
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(String, Arc<View>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The path of the document that installs `id`.
#[must_use]
pub fn path(id: &str) -> String {
    format!("{COLLECTION}/{id}")
}

/// The built-in and installed schemas, by app, revision and installation time.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn list(index: &dyn Index) -> Result<Vec<InstalledSchema>, ApiError> {
    Ok(chains(index)?.into_iter().flat_map(View::new).map(|view| view.describe()).collect())
}

/// The built-in schema of imported data.
#[must_use]
pub fn imported() -> Chain {
    built_in(IMPORTED)
}

/// All revisions of the built-in schema of imported data, oldest first.
#[must_use]
pub fn imported_revisions() -> Vec<Chain> {
    vec![built_in(IMPORTED_1), built_in(IMPORTED_2), imported()]
}

/// The built-in schema of synced folders. It is listed once the identity has a folder.
#[must_use]
pub fn files() -> Chain {
    built_in(FILES)
}

fn built_in(text: &str) -> Chain {
    let json = serde_json::from_str(text).expect("the built-in schema is JSON");
    Chain::new(&json, &[], &[]).expect("the built-in schema is valid")
}

fn chains(index: &dyn Index) -> Result<Vec<Chain>, ApiError> {
    let collection = CollectionPath::parse(COLLECTION).expect("the name is valid");
    let mut found: Vec<_> = imported_revisions().into_iter().map(|chain| (0, chain)).collect();
    let mut files = Some(files());
    for app in walk::apps(index)? {
        found.extend(files.take_if(|files| files.schema.app == app).map(|files| (0, files)));
        Walk::new(index, &app, Some(&collection), None).each(|path, record| {
            let chain = record.value.as_deref().and_then(read);
            let is_it =
                |one: &Chain| one.schema.app == app && one.head().cid.to_string() == path.id();
            found.extend(chain.filter(is_it).map(|chain| (record.created_ms, chain)));
            true
        })?;
    }
    found.shared_sort_by_key(|(at, one)| (one.schema.app.clone(), one.schema.revision, *at));
    Ok(found.into_iter().map(|(_, chain)| chain).collect())
}

fn read(fields: &Fields) -> Option<Chain> {
    let (Value::Int(1), Value::Text(text)) = (fields.get("v")?, fields.get("chain")?) else {
        return None;
    };
    let json: Json = serde_json::from_str(text).ok()?;
    Chain::new(&json["schema"], json["lenses"].as_array()?, &[]).ok()
}

fn check_size(text: &str) -> Result<(), ApiError> {
    let message = format!("a schema and its lenses can have at most {CHAIN_BYTES_MAX} bytes");
    if text.len() > CHAIN_BYTES_MAX {
        Err(ApiError::new(Problem::TOO_LARGE, message))
    } else {
        Ok(())
    }
}
