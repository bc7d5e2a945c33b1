//! Gives items their keys and tags.
//!
//! An object's key depends only on the link's secret and the contents, so its blocks are known by
//! name before they are read. That makes uploads resumable, and updates incremental.

use super::list::Entry;
use super::record::Record;
use crate::cipher::{Key, Object};
use crate::listing::Listed;
use rhizome_api::ApiError;
use rhizome_files::Digest;
use rhizome_handlers::Context;
use rhizome_handlers::outgoing::{Cleaning, Contents, Include, Item, Reader};
use rhizome_home::blocking::lock;
use rhizome_publish::text::is_markdown;
use std::collections::BTreeMap;
use std::sync::Mutex;

/// Changes when files must be cleaned again.
pub(super) const RECIPE: &str = "2";

/// Bounds the memory of [`Texts`], which starts over when it is full.
const TEXTS_MAX: usize = 200_000;

/// A file of a listing, and the source of the blocks that the host may lack.
pub(super) struct Row {
    pub(super) file: Listed,
    pub(super) supply: Supply,
}

pub(super) enum Supply {
    Item(Box<Item>),
    /// Cleaned text.
    Text(Vec<u8>),
    /// An object that the host has, and what to remove from it.
    Served(Object, Cleaning),
    /// Only the host has the contents.
    Nothing,
}

/// The hash and length of cleaned Markdown, which are known only after reading it.
#[derive(Default)]
pub(crate) struct Texts(Mutex<BTreeMap<String, (Digest, u64)>>);

/// Makes the rows of one link.
pub(super) struct Encoder<'a> {
    secret: Key,
    include: Vec<Include>,
    reader: Reader<'a>,
    texts: &'a Texts,
    /// Why a text could not be read. Its upload tries again.
    pub(super) failure: Option<ApiError>,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(record: &Record, context: &'a dyn Context, texts: &'a Texts) -> Self {
        let (secret, include) = (record.secret, record.include());
        Self { secret, include, reader: Reader::new(context), texts, failure: None }
    }

    pub(super) async fn rows(&mut self, items: &[Item]) -> Vec<Row> {
        let mut rows = Vec::with_capacity(items.len());
        for item in items {
            rows.push(self.row(item.clone()).await);
        }
        rows
    }

    pub(super) async fn row(&mut self, item: Item) -> Row {
        let has = |choice| self.include.contains(&choice);
        let is_text =
            is_markdown(&item.path) && !(has(Include::Comments) && has(Include::Properties));
        // The extension affects what is removed.
        let recipe = match has(Include::Locations) && !is_text {
            true => String::new(),
            false => format!("{RECIPE}.{}", extension(&item.path)),
        };
        let text = if is_text { self.measure(&item).await } else { None };
        let secret = self.secret;
        let own = match text {
            Some((digest, bytes)) => object(secret, &digest.to_string(), "text", bytes),
            None => object(secret, &item.contents.id(), &recipe, item.contents.bytes()),
        };
        let picture = |it: &Contents| object(secret, &it.id(), "", it.bytes());
        let file = Listed {
            caption: item.caption.clone(),
            target: item.target.clone(),
            thumbnail: item.thumbnail.as_ref().map(picture),
            preview: item.preview.as_ref().map(picture),
            identity: identity_tag(secret, &item),
            contents: contents_tag(secret, &item),
            ..Listed::new(item.path.clone(), own)
        };
        Row { file, supply: Supply::Item(Box::new(item)) }
    }

    /// The row as a record stores it.
    pub(super) async fn entry(&mut self, row: &Row, has_text: bool) -> Entry {
        let mut entry = Entry { file: row.file.clone(), origin: None, text: None };
        if let Supply::Item(item) = &row.supply {
            let origin = item.origin.as_ref();
            entry.origin = origin.map(|it| (it.folder.to_string(), it.version.id.to_string()));
            if has_text && is_note(item) {
                entry.text = self.cleaned(item).await.and_then(|it| String::from_utf8(it).ok());
            }
        }
        entry
    }

    async fn measure(&mut self, item: &Item) -> Option<(Digest, u64)> {
        let name = format!("{} {:?}", item.contents.id(), self.include);
        let known = lock(&self.texts.0).get(&name).copied();
        if known.is_some() {
            return known;
        }
        let text = self.cleaned(item).await?;
        let (measured, mut texts) = ((Digest::of(&text), text.len() as u64), lock(&self.texts.0));
        if texts.len() >= TEXTS_MAX {
            texts.clear();
        }
        texts.insert(name, measured);
        Some(measured)
    }

    async fn cleaned(&mut self, item: &Item) -> Option<Vec<u8>> {
        let read = match self.reader.clean(item, &self.include).await {
            Ok(Ok(cleaning)) => {
                let length = cleaning.bytes(item.contents.bytes()) as usize;
                self.reader.read_cleaned(&item.contents, &cleaning, 0, length).await
            }
            Ok(Err(_)) => return None,
            Err(error) => Err(error),
        };
        read.map_err(|error| self.failure = Some(error)).ok()
    }
}

pub(super) fn is_note(item: &Item) -> bool {
    item.identity.starts_with("note ")
}

pub(super) fn object(secret: Key, contents: &str, recipe: &str, bytes: u64) -> Object {
    Object { key: secret.derive(&[format!("object {contents}\n{recipe}").as_bytes()]), bytes }
}

/// The object that releases before 0.3.0 made of these contents.
pub(super) fn legacy_object(record: &Record, path: &str, contents: &str, bytes: u64) -> Object {
    let recipe = if record.originals { String::new() } else { format!("1.{}", extension(path)) };
    object(record.secret, contents, &recipe, bytes)
}

pub(super) fn identity_tag(secret: Key, item: &Item) -> String {
    secret.derive(&[b"identity ", item.identity.as_bytes()]).name()
}

/// A member of a space can claim any hash, so this tag only keeps what is served. It never selects
/// bytes to publish.
pub(super) fn contents_tag(secret: Key, item: &Item) -> String {
    let origin = item.origin.as_ref();
    let contents = origin.map_or_else(|| item.contents.id(), |it| it.version.sha256.to_string());
    secret.derive(&[b"contents ", contents.as_bytes()]).name()
}

fn extension(path: &str) -> String {
    path.rsplit_once('.').map_or("", |(_, it)| it).to_lowercase()
}
