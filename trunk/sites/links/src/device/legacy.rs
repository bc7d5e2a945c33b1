//! Carries over the links of version 1, which followed names and were cleaned by an older recipe.

use super::client::Client;
use super::create::default_traffic;
use super::list::{Entry, List, Mode};
use super::publish::Draft;
use super::record::{Approval, Record, VERSION};
use super::removals::Removals;
use super::rows::{
    Encoder, RECIPE, Row, Supply, Texts, contents_tag, identity_tag, legacy_object, object,
};
use super::served::Served;
use super::source::{Current, Holders, anchor_files, lost_anchor};
use crate::cipher::{CHUNK_BYTES, Object};
use crate::listing::{Layout, Listed};
use crate::protocol::Status;
use rhizome_api::link::LinkSource;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{FileId, RelPath, Version};
use rhizome_handlers::outgoing::{self, Anchor, Catalog, Cleaning, Include, Item, Outgoing};
use rhizome_home::clock;
use rhizome_publish::text::{refers_to, visible};
use rhizome_publish::{Marks, Policy, Withheld};
use std::collections::{BTreeMap, BTreeSet};

const MOVED: &str = "its directory was renamed or moved while the link could not follow it";

/// A longer note cannot be cleaned, and is left out.
const NOTE_BYTES_MAX: u64 = 64 << 20;

/// The record of version 2 that follows from what the link serves now.
pub(super) async fn upgrade(
    client: &Client,
    old: &Record,
    (status, holders): (Option<&Status>, Holders),
    catalog: &mut Catalog,
) -> Result<Record, ApiError> {
    let served = match status {
        Some(_) => Served::list(client, old).await.or_else(empty_if_damaged)?,
        None => List::default(),
    };
    let keys: BTreeSet<_> = served.files.iter().map(|it| it.file.object.key.0).collect();
    let is_served =
        |path: &str, id: &str, bytes| keys.contains(&legacy_object(old, path, id, bytes).key.0);
    let approved = outgoing::approve(&holders.context, &old.source, &old.include(), catalog).await;
    let approved = approved.ok().filter(|it| it.source == old.source);
    let approval = Approval {
        id: "1".to_owned(),
        at_ms: clock::now_ms(),
        follow: !old.snapshot,
        include: approved.map_or_else(|| old.include(), |it| it.include),
        anchors: Vec::new(),
        removed_devices: Removals::of(&client.identity).await?.before(old.created_ms),
        traffic_bytes_max: status.map_or(default_traffic(0), |it| it.traffic_bytes_max),
    };
    let (mut record, mut question) = (Record { version: VERSION, approval, ..old.clone() }, None);
    match &old.source {
        LinkSource::Path { folder, path } => {
            let anchor = directory(old, (folder, path), &holders, catalog).await?;
            let is_revived = anchor.path != *path && served.files.is_empty();
            question = (is_revived && !old.snapshot).then(|| MOVED.to_owned());
            record.approval.anchors.push(anchor);
        }
        LinkSource::Files { files } if !old.snapshot => {
            let is_preferred = |version: &Version| {
                version.content.as_ref().is_some_and(|blob| {
                    let id = format!("{} 0 {}", blob.link, blob.bytes);
                    is_served(version.path.name(), &id, blob.bytes)
                })
            };
            record.approval.anchors =
                anchor_files(&holders.context, files, &is_preferred, catalog).await?;
        }
        _ if record.mode() == Mode::Text => {
            let Current { holders, outgoing, .. } =
                Current::read(holders, &record, catalog).await?;
            let mut encoder = Encoder::new(&record, &holders.context, client.node.state::<Texts>());
            let mut list = List::default();
            for item in outgoing.items {
                if is_served(&item.path, &item.contents.id(), item.contents.bytes()) {
                    let row = encoder.row(item).await;
                    list.files.push(encoder.entry(&row, false).await);
                }
            }
            record.list = list.for_record(Mode::Text);
        }
        _ => {}
    }
    record.assume_published(question);
    Ok(record)
}

pub(super) fn empty_if_damaged(error: ApiError) -> Result<List, ApiError> {
    if error.id == Problem::DAMAGED.id { Ok(List::default()) } else { Err(error) }
}

async fn directory(
    old: &Record,
    (folder, path): (&str, &str),
    holders: &Holders,
    catalog: &mut Catalog,
) -> Result<Anchor, ApiError> {
    let id = old.directory.as_ref().and_then(|id| id.parse::<FileId>().ok());
    if id.is_none() && !old.snapshot && holders.source.is_some() {
        match outgoing::anchor(&holders.context, &old.source, catalog).await {
            Ok(Some((_, anchor))) => return Ok(anchor),
            Err(error)
                if ![Problem::FILE_NOT_FOUND.id, Problem::NOT_PERMITTED.id]
                    .contains(&&*error.id) =>
            {
                return Err(error);
            }
            _ => {}
        }
    }
    let found = catalog.inspect(&holders.context, folder, |folder, versions| {
        let version = versions.iter().rfind(|it| it.is_current() && Some(it.file) == id);
        let folder = folder.filter(|_| version.is_some() || path.is_empty())?;
        Some(Anchor::new(folder.deletions, version))
    });
    Ok(found.await?.unwrap_or_else(|| match path {
        "" => Anchor::new(0, None),
        _ => lost_anchor(id.unwrap_or(FileId([0; 16])), path, true),
    }))
}

/// Cleans a served listing from its own blocks, because the source may no longer have them.
pub(super) async fn clean(
    client: &Client,
    record: &Record,
    current: &Current,
    mut list: List,
    catalog: &mut Catalog,
) -> Result<Draft, ApiError> {
    let (include, mut served) = (record.include(), Served::new(client, record));
    let mut unwanted = BTreeSet::new();
    if let (Layout::Note, Some(Entry { file, .. })) = (list.layout, list.files.first()) {
        let length = file.object.bytes.min(NOTE_BYTES_MAX) as usize;
        unwanted = commented(&list, &served.read(file.object, 0, length).await?, &include);
    }
    let secrets = withheld_now(record, current, catalog).await?;
    let (shown, lookalikes) = (&current.outgoing.items, &current.lookalikes);
    let by_key = index(record, shown.iter().chain(lookalikes));
    let by_path: BTreeMap<&str, &Item> = shown.iter().map(|it| (it.path.as_str(), it)).collect();
    let withheld = current.outgoing.withheld.iter().filter(|(_, why)| *why != Withheld::Commented);
    unwanted.extend(withheld.map(|(path, _)| path.clone()));
    let only = shown.first().filter(|_| list.layout == Layout::File);
    for Entry { file, .. } in &mut list.files {
        let same = by_key.get(&file.object.key.0).copied();
        let item = same.or_else(|| by_path.get(file.path.as_str()).copied()).or(only);
        let is_secret = same.is_none() && secrets.contains(&file.object.key.0);
        if is_secret || is_archived(&file.path, &include) || item.is_none() && !record.snapshot {
            unwanted.insert(file.path.clone());
        }
        let own = record.secret.derive(&[b"served ", &file.object.key.0]).name();
        file.identity = item.map_or(own.clone(), |it| identity_tag(record.secret, it));
        file.contents = same.map_or(own, |it| contents_tag(record.secret, it));
    }
    list.retain(|file| !unwanted.contains(&file.path));
    let mut rows = Vec::new();
    for Entry { file, .. } in std::mem::take(&mut list.files) {
        let row = match clean_file(&mut served, record, file).await {
            Err(error) if error.id == Problem::DAMAGED.id => None,
            row => row?,
        };
        if row.is_none() && rows.is_empty() && list.layout != Layout::Album {
            list.layout = Layout::Folder;
        }
        list.omitted += usize::from(row.is_none());
        rows.extend(row);
    }
    Ok(Draft::new(list.layout, list.title, rows, list.omitted))
}

fn index<'a>(
    record: &Record,
    items: impl Iterator<Item = &'a Item>,
) -> BTreeMap<[u8; 32], &'a Item> {
    let key = |it: &Item| legacy_object(record, &it.path, &it.contents.id(), 0).key.0;
    items.map(|item| (key(item), item)).collect()
}

/// The keys of the source's files, including the withheld ones, which may have been renamed.
async fn withheld_now(
    record: &Record,
    current: &Current,
    catalog: &mut Catalog,
) -> Result<BTreeSet<[u8; 32]>, ApiError> {
    let Some(source) = &current.holders.source else { return Ok(BTreeSet::new()) };
    let mut include = record.include();
    include.extend([Include::Private, Include::Ignored, Include::Archived]);
    let all = Outgoing::of(&current.holders.context, source, &include, catalog).await?;
    Ok(index(record, all.items.iter()).into_keys().collect())
}

/// The attachments that only the hidden parts of a note embed.
fn commented(list: &List, whole: &[u8], include: &[Include]) -> BTreeSet<String> {
    let shown = visible(whole, include);
    let is_commented = |target: &String| refers_to(whole, target) && !refers_to(&shown, target);
    let files = list.files.iter().filter(|it| it.file.target.as_ref().is_some_and(is_commented));
    files.map(|entry| entry.file.path.clone()).collect()
}

/// Whether a listed path is below `Locked` or `Deleted`.
fn is_archived(path: &str, include: &[Include]) -> bool {
    let policy = Policy { marks: &Marks::default(), include, root: None, is_picked: false };
    let is_below = |why| matches!(why, Withheld::Locked | Withheld::Deleted);
    RelPath::parse(path).is_ok_and(|path| policy.of_path(&path, false).any(is_below))
}

/// `None` if the file cannot be cleaned. One with nothing to remove keeps its blocks.
async fn clean_file(
    served: &mut Served<'_>,
    record: &Record,
    file: Listed,
) -> Result<Option<Row>, ApiError> {
    let (old, include) = (file.object, record.include());
    let mut source = ObjectSource { served, object: old, failure: None };
    let cleaning = outgoing::clean(&file.path, old.bytes, &mut source, &include).await;
    let Ok(cleaning) = source.failure.map_or(Ok(cleaning), Err)? else { return Ok(None) };
    if !changes_bytes(served, old, &cleaning).await? {
        return Ok(Some(Row { file, supply: Supply::Nothing }));
    }
    let object = object(record.secret, &old.key.name(), RECIPE, cleaning.bytes(old.bytes));
    Ok(Some(Row { file: Listed { object, ..file }, supply: Supply::Served(old, cleaning) }))
}

async fn changes_bytes(
    served: &mut Served<'_>,
    object: Object,
    cleaning: &Cleaning,
) -> Result<bool, ApiError> {
    let Cleaning::Patches(patches) = cleaning else { return Ok(true) };
    let count = if cleaning.is_unchanged() { 0 } else { object.block_count() };
    for number in 0..count {
        let offset = number * CHUNK_BYTES as u64;
        let chunk = served.read(object, offset, object.chunk_bytes(number)).await?;
        let mut patched = chunk.clone();
        patches.apply(offset, &mut patched);
        if patched != chunk {
            return Ok(true);
        }
    }
    Ok(false)
}

struct ObjectSource<'a, 'b> {
    served: &'a mut Served<'b>,
    object: Object,
    failure: Option<ApiError>,
}

impl rhizome_location::Source for ObjectSource<'_, '_> {
    async fn read(&mut self, offset: u64, length: usize) -> Option<Vec<u8>> {
        let read = self.served.read(self.object, offset, length).await;
        read.map_err(|error| self.failure = Some(error)).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cipher::Key;

    #[test]
    fn an_old_listing_loses_what_only_a_comment_embeds() {
        let entry = |name: &str| {
            let file = Listed::new(name.to_owned(), Object { key: Key([1; 32]), bytes: 1 });
            let file = Listed { target: Some(name.to_owned()), ..file };
            Entry { file, origin: None, text: None }
        };
        let files = ["map.png", "passport.pdf", "attached.txt"].map(entry).into();
        let (list, text) =
            (List { files, ..List::default() }, b"![[map.png]] %%![[passport.pdf]]%%");
        assert_eq!(commented(&list, text, &[]), ["passport.pdf".to_owned()].into());
        assert!(commented(&list, text, &[Include::Comments]).is_empty());
    }

    #[test]
    fn an_old_listing_loses_locked_and_deleted_files() {
        let paths = ["Locked/a.jpg", "2020/Deleted/b.jpg", "Locked.jpg"];
        assert_eq!(paths.map(|path| is_archived(path, &[])), [true, true, false]);
        assert!(!is_archived("Locked/a.jpg", &[Include::Archived]));
    }
}
