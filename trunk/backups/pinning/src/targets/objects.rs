//! An S3 bucket, with one object per loose block or pack.
//! The layout is in `docs/format/pins.md`.

use super::packed::PackStore;
use super::{Committed, Namespace, REQUESTS_MAX, TOP, Target, invalid, unavailable};
use futures_util::{StreamExt, TryStreamExt, stream};
use rhizome_api::pin::PinLocation;
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid};
use rhizome_bucket::object_store::path::Path as Key;
use rhizome_bucket::object_store::{Error, ObjectStore, ObjectStoreExt};
use rhizome_bucket::{Credentials, S3Config, is_absent};
use rhizome_net::http::root_cause;
use rhizome_pin::PackName;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

pub(super) struct Objects {
    store: Arc<dyn ObjectStore>,
    address: String,
    namespace: Namespace,
}

impl Objects {
    pub fn bucket(location: &PinLocation, namespace: Namespace) -> Result<Self, ApiError> {
        let PinLocation { address, endpoint, region, credentials, .. } = location.clone();
        if address.contains(['@', '?']) {
            return Err(invalid("a URL cannot have a password or query; use --credentials FILE"));
        }
        let text = credentials.as_ref().map(Secret::expose).ok_or_else(|| {
            invalid("S3 needs --credentials FILE, with a key id and a secret key")
        })?;
        let endpoint = endpoint.ok_or_else(|| invalid("S3 needs --endpoint URL"))?;
        let config = S3Config { url: address.clone(), endpoint, region, ..S3Config::default() };
        let store = config.connect_with(&Credentials::Text(text.to_owned()));
        let store = store.map_err(|it| ApiError::from_error(Problem::USAGE, &it))?;
        Ok(Self { store, address, namespace })
    }

    fn key(&self, path: &str) -> Key {
        Key::from(format!("{TOP}/{}/{path}", self.namespace.owner))
    }

    fn root_key(&self, root: Cid) -> Key {
        self.key(&self.namespace.root_path(root))
    }

    fn block_key(&self, cid: Cid) -> Key {
        self.key(&self.namespace.block_path(cid))
    }

    fn pack_key(&self, name: PackName) -> Key {
        self.key(&self.namespace.pack_path(name))
    }

    async fn write(&self, key: Key, bytes: Vec<u8>) -> Result<(), ApiError> {
        self.store.put(&key, bytes.into()).await.map(drop).map_err(|error| self.failed(&error))
    }

    async fn delete(&self, keys: Vec<Key>) -> Result<(), ApiError> {
        let deleted = self.store.delete_stream(stream::iter(keys).map(Ok).boxed());
        let deleted = deleted.filter(|it| std::future::ready(!it.as_ref().is_err_and(is_absent)));
        deleted.map_ok(drop).try_collect().await.map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &Error) -> ApiError {
        let cause = root_cause(error).to_string();
        // S3 errors are XML documents with one readable sentence.
        let sentence = cause.split_once("<Message>").and_then(|(_, rest)| rest.split('<').next());
        unavailable(format!("cannot access {}", self.address), sentence.unwrap_or(&cause))
    }
}

#[async_trait::async_trait]
impl Target for Objects {
    async fn backups(&self) -> Result<Vec<Committed>, ApiError> {
        let list = self.store.list_with_delimiter(Some(&self.key("roots"))).await;
        let objects = list.map_err(|error| self.failed(&error))?.objects;
        let names = objects.iter().filter_map(|object| object.location.filename()?.split_once('-'));
        Ok(names.filter_map(|(device, root)| Committed::parse(device, root)).collect())
    }

    async fn list(&self) -> Result<Option<BTreeSet<Cid>>, ApiError> {
        let mut objects = self.store.list(Some(&self.key(&self.namespace.device)));
        let mut cids = BTreeSet::new();
        while let Some(object) = objects.try_next().await.map_err(|error| self.failed(&error))? {
            let cid = object.location.filename().and_then(|name| name.parse::<Cid>().ok());
            cids.extend(cid.filter(|cid| self.block_key(*cid) == object.location));
        }
        Ok(Some(cids))
    }

    async fn get(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let bytes = match self.store.get(&self.block_key(cid)).await {
            Ok(object) if object.meta.size <= BLOCK_BYTES_READ_MAX as u64 => object.bytes().await,
            Ok(_) => return Ok(None),
            Err(error) if is_absent(&error) => return Ok(None),
            Err(error) => Err(error),
        };
        bytes.map(|bytes| Some(bytes.into())).map_err(|error| self.failed(&error))
    }

    async fn put(&self, blocks: Vec<Block>) -> Result<(), ApiError> {
        let writes = stream::iter(blocks).map(|it| self.write(self.block_key(it.cid), it.bytes));
        writes.buffer_unordered(REQUESTS_MAX).try_collect().await
    }

    async fn commit(&self, root: Cid) -> Result<(), ApiError> {
        self.write(self.root_key(root), Vec::new()).await
    }

    /// The server copies the objects. Those that an interrupted run copied are skipped.
    async fn copy_from(&self, device: &str) -> Result<(), ApiError> {
        let (from, to) = (self.key(device), self.key(&self.namespace.device));
        let own = self.store.list(Some(&to)).map_ok(|object| object.location);
        let own: BTreeSet<Key> = own.try_collect().await.map_err(|error| self.failed(&error))?;
        let copy = |source: Key| {
            let name =
                source.to_string().strip_prefix(&from.to_string()).map(|it| format!("{to}{it}"));
            let copy = name.map(Key::from).filter(|copy| !own.contains(copy));
            async move {
                let Some(copy) = copy else { return Ok(()) };
                self.store.copy(&source, &copy).await
            }
        };
        let sources = self.store.list(Some(&from)).map_ok(|object| object.location);
        let copied = sources.try_for_each_concurrent(REQUESTS_MAX, copy).await;
        copied.map_err(|error| self.failed(&error))
    }

    /// Roots go first, so that an interruption leaves no backup without its blocks.
    async fn retain(&self, live: &BTreeSet<Cid>) -> Result<(), ApiError> {
        let mut expired = self.backups().await?;
        expired.retain(|it| it.device == self.namespace.device && !live.contains(&it.root));
        self.delete(expired.iter().map(|it| self.root_key(it.root)).collect()).await?;
        let stored = self.list().await?.unwrap_or_default();
        self.delete(stored.difference(live).map(|cid| self.block_key(*cid)).collect()).await
    }
}

#[async_trait::async_trait]
impl PackStore for Objects {
    async fn packs(&self) -> Result<BTreeMap<PackName, usize>, ApiError> {
        let folder = self.key(&self.namespace.packs_path());
        let list = self.store.list_with_delimiter(Some(&folder)).await;
        let objects = list.map_err(|error| self.failed(&error))?.objects;
        let packs = objects.iter().filter_map(|object| {
            Some((PackName::parse(object.location.filename()?)?, object.size.try_into().ok()?))
        });
        Ok(packs.collect())
    }

    async fn read_pack(
        &self,
        name: PackName,
        range: Range<usize>,
    ) -> Result<Option<Vec<u8>>, ApiError> {
        let range = range.start as u64..range.end as u64;
        match self.store.get_range(&self.pack_key(name), range).await {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(error) if is_absent(&error) => Ok(None),
            Err(error) => Err(self.failed(&error)),
        }
    }

    async fn put_pack(&self, name: PackName, bytes: Vec<u8>) -> Result<(), ApiError> {
        self.write(self.pack_key(name), bytes).await
    }

    /// An object is durable when its upload succeeds.
    async fn flush(&self) -> Result<(), ApiError> {
        Ok(())
    }

    async fn delete_packs(&self, names: &[PackName]) -> Result<(), ApiError> {
        self.delete(names.iter().map(|name| self.pack_key(*name)).collect()).await
    }
}
