//! Detects that a restore replayed a mass deletion, which the user probably wanted to undo.

use crate::backup::Backup;
use rhizome_api::ApiError;
use rhizome_api::recovery::MassDeletion;
use rhizome_doc::Record;
use rhizome_engine::Checkpoint;
use rhizome_node::Identity;
use rhizome_request::is_note;
use rhizome_request::walk::{Walk, apps};
use rhizome_schema::DocPath;
use std::collections::BTreeMap;

/// Returns the deletions if they took most of the file's documents, or left no document at all.
pub(super) fn find(
    replica: &Identity,
    file: Option<(&mut Backup, &Checkpoint)>,
) -> Result<Option<MassDeletion>, ApiError> {
    let index = replica.handle.index();
    let (apps, mut tombstones, mut is_empty) = (apps(index)?, BTreeMap::new(), true);
    for app in &apps {
        Walk::new(index, app, None, None).each_record(|path, record| {
            match record.value {
                _ if is_note(app, &path) => {}
                Some(_) => is_empty = false,
                None => tombstones.extend([((app, path), record.changed_ms())]),
            }
            true
        })?;
    }
    let (mut deleted_ms, mut documents) = (Vec::new(), 0);
    if let Some((file, checkpoint)) = file.filter(|_| !tombstones.is_empty()) {
        for (app, root) in &checkpoint.apps {
            file.scan(*root, |found| {
                if let Some(path) = DocPath::from_key(&found.key).filter(|it| !is_note(app, it))
                    && Record::from_bytes(&found.value).is_ok_and(|record| record.value.is_some())
                {
                    documents += 1;
                    deleted_ms.extend(tombstones.get(&(app, path)).copied());
                }
            });
        }
    }
    if is_empty && documents == 0 {
        deleted_ms.extend(tombstones.into_values());
    }
    let first = deleted_ms.iter().min().filter(|_| deleted_ms.len() * 2 > documents);
    Ok(first.map(|&since_ms| MassDeletion { documents: deleted_ms.len() as u64, since_ms }))
}
