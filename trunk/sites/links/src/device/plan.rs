//! Decides what a link should serve, given its record and its source.

use super::client::Client;
use super::legacy;
use super::list::{Basis, Entry, List, Mode};
use super::publish::Draft;
use super::record::Record;
use super::rows::{
    Encoder, Row, Supply, Texts, contents_tag, identity_tag, is_note, legacy_object,
};
use super::served::Served;
use super::source::Current;
use crate::listing::Listed;
use rhizome_api::ApiError;
use rhizome_handlers::outgoing::{Catalog, Item, Outgoing};
use std::collections::{BTreeMap, BTreeSet};

/// One link at one moment.
pub(super) struct Plan<'a> {
    pub(super) client: &'a Client,
    pub(super) record: &'a Record,
    pub(super) current: &'a Current,
    pub(super) is_frozen: bool,
    pub(super) is_damaged: bool,
}

impl Plan<'_> {
    pub(super) async fn draft(&self, catalog: &mut Catalog) -> Result<Draft, ApiError> {
        let Self { client, record, current, .. } = *self;
        let (outgoing, mut encoder) = (&current.outgoing, self.encoder());
        let mut list = match (record.basis(self.is_frozen), &record.list) {
            (Basis::Source, _) => {
                return Ok(Draft::of(outgoing, encoder.rows(&outgoing.items).await));
            }
            (Basis::Record, Some(list)) => list.clone(),
            _ => Served::list(client, record).await?,
        };
        if list.is_untagged() {
            return Box::pin(legacy::clean(client, record, current, list, catalog)).await;
        }
        if record.mode() != Mode::Snapshot {
            let presence = current.presence(record.secret);
            list.retain(|file| presence.has(file));
        }
        if record.mode() == Mode::Text && !self.is_frozen {
            return Ok(self.with_new_texts(list, catalog).await);
        }
        let rows = self.approved_rows(std::mem::take(&mut list.files), catalog).await;
        Ok(Draft::new(list.layout, list.title, rows, list.omitted))
    }

    /// Whether `link.update` would publish anything that the link does not follow.
    pub(super) async fn has_changes(&self) -> Result<bool, ApiError> {
        let Self { client, record, current, .. } = *self;
        let old = match &record.list {
            Some(list) => list.clone(),
            None => Served::list(client, record).await?,
        };
        let (mut encoder, mut new) = (self.encoder(), List::default());
        for item in &current.outgoing.items {
            if record.mode() == Mode::Fixed || !is_note(item) {
                let file = encoder.row(item.clone()).await.file;
                new.files.push(Entry { file, origin: None, text: None });
            }
        }
        Ok(current.doubt.is_some() || old.difference(&new).needs_approval())
    }

    fn encoder(&self) -> Encoder<'_> {
        Encoder::new(self.record, &self.current.holders.context, self.client.node.state::<Texts>())
    }

    /// The notes as they are now, with the attachments of `list`.
    async fn with_new_texts(&self, mut list: List, catalog: &mut Catalog) -> Draft {
        let (outgoing, secret) = (&self.current.outgoing, self.record.secret);
        let notes: Vec<Item> = outgoing.items.iter().filter(|it| is_note(it)).cloned().collect();
        let tags: BTreeSet<String> = notes.iter().map(|it| identity_tag(secret, it)).collect();
        list.files.retain(|entry| !tags.contains(&entry.file.identity));
        retarget(&mut list.files, outgoing, |item| identity_tag(secret, item));
        let mut rows = self.encoder().rows(&notes).await;
        rows.extend(self.approved_rows(list.files, catalog).await);
        Draft::of(outgoing, rows)
    }

    async fn approved_rows(&self, entries: Vec<Entry>, catalog: &mut Catalog) -> Vec<Row> {
        let (current, secret) = (self.current, self.record.secret);
        let mut by_contents = BTreeMap::new();
        for item in current.lookalikes.iter().chain(&current.outgoing.items) {
            by_contents.insert(contents_tag(secret, item), item);
        }
        let mut rows = Vec::new();
        for Entry { file, origin, text } in entries {
            let mut row = None;
            if let Some(item) = by_contents.get(&file.contents) {
                row = self.supplied(&file, Item::clone(item)).await;
            }
            if let (None, Some((folder, version))) = (&row, &origin) {
                let ended = catalog.item(&current.holders.context, (folder, version), &file.path);
                if let Ok(Some(item)) = ended.await {
                    row = self.supplied(&file, item).await;
                }
            }
            let text = text.map(String::into_bytes);
            let text = text.filter(|text| text.len() as u64 == file.object.bytes);
            rows.push(
                row.unwrap_or(Row { file, supply: text.map_or(Supply::Nothing, Supply::Text) }),
            );
        }
        rows
    }

    /// The approved file with `item` as its supply, if that has exactly the approved contents.
    async fn supplied(&self, file: &Listed, item: Item) -> Option<Row> {
        let (id, bytes) = (item.contents.id(), item.contents.bytes());
        let Row { file: new, supply } =
            self.encoder().row(Item { path: file.path.clone(), ..item }).await;
        // Blocks of another recipe cannot be made again, so the whole file is replaced.
        let is_replaced =
            self.is_damaged && legacy_object(self.record, &file.path, &id, bytes) == file.object;
        let (thumbnail, preview) = (new.thumbnail.or(file.thumbnail), new.preview.or(file.preview));
        let row =
            Row { file: Listed { object: new.object, thumbnail, preview, ..file.clone() }, supply };
        (new.object == file.object || is_replaced).then_some(row)
    }
}

/// Gives each attachment the name that the text now has for it, as after a rename.
fn retarget(entries: &mut [Entry], outgoing: &Outgoing, tag: impl Fn(&Item) -> String) {
    let mut targets = BTreeMap::<_, Vec<_>>::new();
    outgoing.items.iter().for_each(|it| targets.entry(tag(it)).or_default().push(&it.target));
    for Entry { file, .. } in entries {
        if let Some(now) = targets.get(&file.identity).filter(|it| !it.contains(&&file.target)) {
            file.target.clone_from(now[0]);
        }
    }
}
