//! The file system that `dav-server` sees during one request.

use super::file::{File, Metadata};
use super::location::{Location, forbidden};
use super::{properties, storage};
use crate::Session;
use axum::http::StatusCode;
use dav_server::davpath::DavPath;
use dav_server::fs::{
    DavDirEntry, DavFile, DavFileSystem, DavMetaData, DavProp, FsError, FsFuture, FsStream,
    OpenOptions, ReadDirMeta,
};
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use rhizome_api::ApiError;
use rhizome_api::files::{Entry, Kind};
use rhizome_handlers::files::{self, Chunks};
use rhizome_home::blocking::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};

/// What the file system must know about its request.
#[derive(Default)]
pub(super) struct Intent {
    /// The body of a PUT. Opening the file for writing stores it.
    pub contents: Mutex<Option<Chunks>>,
    /// The modification time that a PUT states.
    pub mtime_ms: Option<i64>,
    /// A directory to delete with its contents. It is listed as empty, so that the library deletes
    /// it in one write instead of file by file.
    pub removes: Option<DavPath>,
}

/// Lookups by folder and path.
type Seen = BTreeMap<(String, String), Option<Entry>>;

#[derive(Clone)]
pub(super) struct Filesystem {
    pub session: Session,
    intent: Arc<Intent>,
    /// Lookups repeat their first result, so a write replaces the version that met its conditions.
    seen: Arc<Mutex<Seen>>,
    failure: Arc<OnceLock<ApiError>>,
}

pub(super) enum Error {
    /// An outcome that the library turns into the right status.
    Expected(FsError),
    /// Ends the request.
    Failed(ApiError),
}

const NOT_FOUND: Error = Error::Expected(FsError::NotFound);

impl From<ApiError> for Error {
    fn from(error: ApiError) -> Self {
        Self::Failed(error)
    }
}

impl Filesystem {
    pub fn new(session: Session, intent: Intent) -> Self {
        Self { session, intent: Arc::new(intent), seen: Arc::default(), failure: Arc::default() }
    }

    /// Returns the first failure, which the library may have ignored.
    pub fn check(&self) -> Result<(), ApiError> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }

    /// Runs an operation, unless an earlier one failed or the account was revoked.
    pub fn run<'a, T: 'a>(
        &'a self,
        operation: impl Future<Output = Result<T, Error>> + Send + 'a,
    ) -> FsFuture<'a, T> {
        Box::pin(async move {
            let result = match self.check().and_then(|()| self.session.check_current()) {
                Ok(()) => operation.await,
                Err(error) => Err(error.into()),
            };
            result.map_err(|error| match error {
                Error::Expected(error) => error,
                Error::Failed(error) => {
                    self.failure.get_or_init(|| error);
                    FsError::GeneralFailure
                }
            })
        })
    }

    fn locate(&self, path: &DavPath) -> Result<Location, ApiError> {
        Location::in_folder(&self.session, path)
    }

    async fn find(&self, at: &Location) -> Result<Option<Entry>, ApiError> {
        if let Some(seen) = lock(&self.seen).get(&at.names()) {
            return Ok(seen.clone());
        }
        let found = storage::stat(&self.session, at).await?;
        if found.as_ref().is_some_and(|entry| entry.kind == Kind::Symlink) {
            return Err(forbidden("symbolic links are not served"));
        }
        lock(&self.seen).insert(at.names(), found.clone());
        Ok(found)
    }

    async fn entry(&self, at: &Location) -> Result<Entry, Error> {
        self.find(at).await?.ok_or(NOT_FOUND)
    }

    async fn check_parent(&self, at: &Location) -> Result<(), Error> {
        let parent = storage::stat(&self.session, &at.parent()).await?;
        parent.filter(|parent| parent.kind == Kind::Directory).map(drop).ok_or(NOT_FOUND)
    }

    async fn write(&self, at: &Location) -> Result<Entry, Error> {
        let base = self.find(at).await?;
        match base.as_ref().map(|base| base.kind) {
            Some(Kind::File) => {}
            Some(_) => return Err(Error::Expected(FsError::Exists)),
            None => self.check_parent(at).await?,
        }
        let (base, contents) = (base.map(|it| it.version), lock(&self.intent.contents).take());
        let written = storage::put(&self.session, at, base, contents, self.intent.mtime_ms).await?;
        // The library looks the path up again for the ETag of its response.
        lock(&self.seen).insert(at.names(), Some(written.clone()));
        Ok(written)
    }

    fn removes(&self, path: &DavPath) -> bool {
        self.intent.removes.as_ref() == Some(path)
    }
}

/// `get_prop` keeps its default: the library adds all of `get_props` to every response anyway.
impl DavFileSystem for Filesystem {
    fn open<'a>(
        &'a self,
        path: &'a DavPath,
        options: OpenOptions,
    ) -> FsFuture<'a, Box<dyn DavFile>> {
        self.run(async move {
            let at = self.locate(path)?;
            let entry =
                if options.write { self.write(&at).await? } else { self.entry(&at).await? };
            let (filesystem, metadata) = (self.clone(), Metadata { entry });
            let file = File { filesystem, folder: at.folder, metadata, offset: 0 };
            Ok(Box::new(file) as Box<dyn DavFile>)
        })
    }

    fn read_dir<'a>(
        &'a self,
        path: &'a DavPath,
        _: ReadDirMeta,
    ) -> FsFuture<'a, FsStream<Box<dyn DavDirEntry>>> {
        self.run(async move {
            let entries = match Location::of(&self.session, path)? {
                None => storage::folders(&self.session)?,
                Some(_) if self.removes(path) => Vec::new(),
                Some(at) => {
                    let entries = storage::list(&self.session, &at).await?;
                    let key = |entry: &Entry| (at.folder.to_string(), entry.path.clone());
                    lock(&self.seen).extend(entries.iter().map(|it| (key(it), Some(it.clone()))));
                    entries
                }
            };
            let boxed = |entry| Ok(Box::new(Metadata { entry }) as Box<dyn DavDirEntry>);
            Ok(stream::iter(Vec::from_iter(entries.into_iter().map(boxed))).boxed())
        })
    }

    fn metadata<'a>(&'a self, path: &'a DavPath) -> FsFuture<'a, Box<dyn DavMetaData>> {
        self.run(async move {
            let entry = match Location::of(&self.session, path)? {
                Some(at) => self.entry(&at).await?,
                None => storage::directory(""),
            };
            Ok(Box::new(Metadata { entry }) as Box<dyn DavMetaData>)
        })
    }

    fn symlink_metadata<'a>(&'a self, path: &'a DavPath) -> FsFuture<'a, Box<dyn DavMetaData>> {
        DavFileSystem::metadata(self, path)
    }

    fn create_dir<'a>(&'a self, path: &'a DavPath) -> FsFuture<'a, ()> {
        self.run(async move {
            let at = self.locate(path)?;
            if storage::stat(&self.session, &at).await?.is_some() {
                return Err(Error::Expected(FsError::Exists));
            }
            self.check_parent(&at).await?;
            storage::create_directory(&self.session, &at).await?;
            Ok(())
        })
    }

    fn remove_dir<'a>(&'a self, path: &'a DavPath) -> FsFuture<'a, ()> {
        self.run(async move {
            Ok(storage::delete(&self.session, &self.locate(path)?, None, self.removes(path))
                .await?)
        })
    }

    fn remove_file<'a>(&'a self, path: &'a DavPath) -> FsFuture<'a, ()> {
        self.run(async move {
            let at = self.locate(path)?;
            let base = self.entry(&at).await?.version;
            Ok(storage::delete(&self.session, &at, Some(base), false).await?)
        })
    }

    fn rename<'a>(&'a self, from: &'a DavPath, to: &'a DavPath) -> FsFuture<'a, ()> {
        self.run(async move {
            Ok(storage::rename(&self.session, &self.locate(from)?, &self.locate(to)?).await?)
        })
    }

    fn copy<'a>(&'a self, from: &'a DavPath, to: &'a DavPath) -> FsFuture<'a, ()> {
        self.run(async move {
            let (from, (folder, to)) = (self.locate(from)?, self.locate(to)?.names());
            let source = self.entry(&from).await?;
            let copied = properties::read(&self.session, from.folder, &source)?;
            let changes = Vec::from_iter(copied.into_iter().map(|property| (true, property)));
            let copy = files::copy(self.session.context(), &folder, &source.version, &to).await?;
            Ok(properties::patch(&self.session, from.folder, &copy, &changes).await?)
        })
    }

    fn get_quota(&self) -> FsFuture<'_, (u64, Option<u64>)> {
        let free = rhizome_store::free_bytes(self.session.node().dir());
        Box::pin(std::future::ready(Ok((0, free.ok()))))
    }

    fn have_props<'a>(&'a self, _: &'a DavPath) -> BoxFuture<'a, bool> {
        Box::pin(std::future::ready(true))
    }

    fn get_props<'a>(&'a self, path: &'a DavPath, _: bool) -> FsFuture<'a, Vec<DavProp>> {
        self.run(async move {
            let Some(at) = Location::of(&self.session, path)? else { return Ok(Vec::new()) };
            Ok(properties::read(&self.session, at.folder, &self.entry(&at).await?)?)
        })
    }

    fn patch_props<'a>(
        &'a self,
        path: &'a DavPath,
        changes: Vec<(bool, DavProp)>,
    ) -> FsFuture<'a, Vec<(StatusCode, DavProp)>> {
        self.run(async move {
            let at = self.locate(path)?;
            let mut entry = self.entry(&at).await?;
            if entry.version.is_empty() && at.path.is_some() {
                entry = storage::create_directory(&self.session, &at).await?;
            }
            properties::patch(&self.session, at.folder, &entry, &changes).await?;
            let done = |(_, property)| (StatusCode::OK, DavProp { xml: None, ..property });
            Ok(changes.into_iter().map(done).collect())
        })
    }
}
