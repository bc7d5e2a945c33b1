//! Encrypts the parts of new packs as one file set, and writes their documents.

use rhizome_api::ApiError;
use rhizome_files::FolderId;
use rhizome_files::pack::{Draft, Pack, PackId, Part};
use rhizome_handlers::files::Versions;
use rhizome_home::blocking::on_pool;
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_node::documents::attachments::{Sealer, Sealing};
use rhizome_replica::PinSet;
use std::sync::Arc;
use tokio::runtime::Handle;

/// Writes each draft in place of the packs beside it, and returns the new ids. An empty draft only
/// deletes them.
pub(super) async fn write(
    replica: &Arc<Identity>,
    folder: FolderId,
    drafts: Vec<(Draft, Vec<PackId>)>,
) -> Result<Vec<PackId>, ApiError> {
    if drafts.is_empty() {
        return Ok(Vec::new());
    }
    let shared = Arc::clone(replica);
    let (packs, _protects_parts) = on_pool(move || {
        let sealer = Sealer::new(Arc::clone(&shared), Handle::current())?;
        let mut sealing = sealer.begin_as(PinSet::small_files);
        let seal = |(draft, old)| (seal(&shared, &mut sealing, draft), old);
        let packs = Vec::from_iter(drafts.into_iter().map(seal));
        sealing.pin().map(|()| (packs, sealer))
    })
    .await?;
    let mut written = Vec::new();
    for (pack, old) in &packs {
        let new = Some(pack).filter(|pack| !pack.entries.is_empty());
        Versions::new(&**replica, folder).replace_packs(old, new).await?;
        written.extend(new.map(|pack| pack.id));
    }
    Ok(written)
}

fn seal(replica: &Identity, sealing: &mut Sealing, draft: Draft) -> Pack {
    let Draft { kind, month, entries, parts } = draft;
    let store = |part| match part {
        Part::Stored(blob) => blob,
        Part::New(bytes) => {
            replica.file_cache().note_stored(bytes.len() as u64);
            sealing.push(&bytes);
            sealing.end_file("application/octet-stream", None)
        }
    };
    let parts = parts.into_iter().map(store).collect();
    Pack { id: PackId(clock::random()), kind, month, entries, parts }
}
