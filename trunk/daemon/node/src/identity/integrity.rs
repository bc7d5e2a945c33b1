//! Whether the journal is corrupt, and the check that precedes every discard of an index.
//!
//! A rebuild from a journal with gaps hides documents, of which the index may be the only copy. A
//! partly readable index then stays in use. One that must be replaced moves to `index.kept`.

use crate::identity::Identity;
use crate::identity::repair::NEVER_WHOLE_MS;
use rhizome_block::{Cid, Codec};
use rhizome_home::blocking::block_in_place;
use rhizome_home::disk_space::folder_bytes;
use rhizome_home::{IdentityHome, clock};
use rhizome_log::{BlockLocation, Gap};
use rhizome_replica::Mend;
use rhizome_store::{
    Damage, FileDisk, INDEX_FOLDER, Mark, Report, SectionVisit, Store, create_private_folder,
    has_room_for, sync_folder,
};
use std::collections::BTreeSet;
use std::ops::Bound::Unbounded;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

/// Holds the replaced indexes of a corrupt journal, within the store folder.
const KEPT_FOLDER: &str = "index.kept";

/// Holds a copy until it is complete, within [`KEPT_FOLDER`].
const PARTIAL_FOLDER: &str = "partial";

/// An empty file in a saved index that may be the only copy of what a salvage abandoned.
const SALVAGED_FILE: &str = "salvaged";

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// How an index is discarded.
#[derive(Clone, Copy)]
enum Discard {
    /// It is closed, and its folder will be deleted.
    Delete,
    /// It stays open, and its rows will be deleted.
    Empty,
}

/// What is known about corruption in one store. The identity shares it with its actor.
pub struct Integrity {
    home: IdentityHome,
    is_damaged: AtomicBool,
    /// The last scan found gaps, and no repair has run since.
    has_gaps: AtomicBool,
}

impl Integrity {
    pub(crate) fn new(home: &IdentityHome) -> Arc<Self> {
        Arc::new(Self { home: home.clone(), is_damaged: false.into(), has_gaps: false.into() })
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::SeqCst)
    }

    pub(crate) fn set_damaged(&self, is_damaged: bool) {
        self.has_gaps.store(false, Ordering::SeqCst);
        self.is_damaged.store(is_damaged, Ordering::SeqCst);
    }

    /// The result of the last scan, unless a repair has run since.
    pub(crate) fn has_known_gaps(&self) -> bool {
        self.has_gaps.load(Ordering::SeqCst)
    }

    /// Scans the journal, through `store` if that is open, and returns whether a rebuild may lose
    /// documents. Gaps mark the identity as damaged, also after a restart.
    pub(crate) fn scan(&self, store: Option<&Store>) -> bool {
        self.find_corruption(store).is_some()
    }

    /// Like [`Self::scan`], but returns a name that is the same for the same corruption.
    fn find_corruption(&self, store: Option<&Store>) -> Option<String> {
        let scanned = match store {
            Some(store) => journal_gaps(store),
            None => FileDisk::open(&self.home.store_dir().join("segments"))
                .and_then(|disk| find_gaps(|visit| rhizome_store::scan_disk(&disk, visit))),
        };
        let Ok(gaps) = scanned.inspect_err(|error| tracing::warn!(%error, "journal scan failed"))
        else {
            return Some(format!("unreadable-{}", clock::now_ms() / DAY_MS));
        };
        let has_gaps = !gaps.is_empty();
        self.has_gaps.store(has_gaps, Ordering::SeqCst);
        if has_gaps {
            self.is_damaged.store(true, Ordering::SeqCst);
            let saved = self.home.change_meta(|meta| meta.checked_ms = Some(NEVER_WHOLE_MS));
            if let Err(error) = saved {
                tracing::warn!(%error, "cannot record that segments are corrupt");
            }
        }
        has_gaps.then(|| Cid::of(Codec::Raw, format!("{gaps:?}").as_bytes()).to_string())
    }

    /// Must precede the deletion of the closed index.
    pub(crate) fn before_wipe(&self, store: Option<&Store>) -> io::Result<()> {
        self.before_discard(store, Discard::Delete)
    }

    /// Must precede a rewind, which cannot be refused: the index reflects a voided order.
    pub(crate) fn before_rewind(&self, store: &Store) {
        if let Err(error) = self.before_discard(Some(store), Discard::Empty) {
            tracing::warn!(%error, "cannot save the old index");
        }
    }

    /// Scans the journal, and saves the index in `index.kept` if a rebuild may lose documents.
    fn before_discard(&self, store: Option<&Store>, how: Discard) -> io::Result<()> {
        let Some(name) = self.find_corruption(store) else { return Ok(()) };
        save_index(&self.home.store_dir(), &name, how)
    }

    /// Must precede a salvage, after which the journal counts as whole although it lacks changes.
    pub(crate) fn before_salvage(&self) -> io::Result<()> {
        for index in self.kept_indexes()? {
            fs::File::create(index.join(SALVAGED_FILE))?;
            sync_folder(&index)?;
        }
        Ok(())
    }

    /// Deletes the saved indexes that a whole journal replaces.
    pub(crate) fn after_repair(&self) -> io::Result<()> {
        let indexes = self.kept_indexes()?;
        for index in &indexes {
            if !index.join(SALVAGED_FILE).try_exists()? {
                fs::remove_dir_all(index)?;
            }
        }
        if !indexes.is_empty() && self.kept_indexes()?.is_empty() {
            self.delete_kept_indexes();
        }
        Ok(())
    }

    fn kept_indexes(&self) -> io::Result<Vec<PathBuf>> {
        let entries = match fs::read_dir(self.home.store_dir().join(KEPT_FOLDER)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let paths = entries.map(|entry| entry.map(|entry| entry.path()));
        let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
        paths.retain(|path| path.is_dir());
        Ok(paths)
    }

    /// Deletes the saved indexes, which contain earlier versions of documents.
    pub(crate) fn delete_kept_indexes(&self) {
        if let Err(error) = fs::remove_dir_all(self.home.store_dir().join(KEPT_FOLDER))
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(%error, "cannot delete the saved indexes");
        }
    }
}

/// Whether the segments have corruption that no repair covers. It blocks its thread.
pub(super) fn has_journal_gaps(store: &Store) -> io::Result<bool> {
    Ok(!journal_gaps(store)?.is_empty())
}

fn journal_gaps(store: &Store) -> io::Result<Vec<Gap>> {
    find_gaps(|visit| store.visit_from(Mark::default(), visit).map(|(_, report)| report))
}

fn find_gaps(
    scan: impl FnOnce(&mut SectionVisit<'_>) -> io::Result<Report>,
) -> io::Result<Vec<Gap>> {
    let mut mended = BTreeSet::new();
    let report = scan(&mut |_: BlockLocation, cid: Cid, bytes: &[u8]| {
        mended.extend(Mend::of(&cid, bytes).into_iter().flat_map(|mend| mend.gaps));
    })?;
    Ok(report.damages.iter().map(Damage::gap).filter(|gap| !mended.contains(gap)).collect())
}

/// Reads every index row. A corrupt index is rebuilt meanwhile if the journal is intact.
pub(crate) fn is_index_readable(identity: &Identity) -> bool {
    let index = identity.handle.index();
    let read = || index.scan(Unbounded, Unbounded, false, &mut |_, _| ControlFlow::Continue(()));
    block_in_place(read).is_ok()
}

/// Saves the index of the store in `folder`, once for each corruption `name`. A later index was
/// rebuilt with the same gaps, so it holds nothing that the journal lacks.
fn save_index(folder: &Path, name: &str, how: Discard) -> io::Result<()> {
    let (index, kept) = (folder.join(INDEX_FOLDER), folder.join(KEPT_FOLDER));
    let (to, partial) = (kept.join(name), kept.join(PARTIAL_FOLDER));
    if !index.is_dir() || to.exists() {
        return Ok(());
    }
    tracing::error!(to = %to.display(), "segments are corrupt; saving the old index");
    create_private_folder(&kept)?;
    // A crash may have left one.
    let _ = fs::remove_dir_all(&partial);
    match how {
        Discard::Delete => {
            rhizome_store::rename(&index, &to)?;
            create_private_folder(&index)?;
        }
        Discard::Empty => {
            // The rewind needs the remaining space.
            if !has_room_for(folder, folder_bytes(&index))? {
                return Err(io::ErrorKind::StorageFull.into());
            }
            if let Err(error) = copy_folder(&index, &partial) {
                let _ = fs::remove_dir_all(&partial);
                return Err(error);
            }
            rhizome_store::rename(&partial, &to)?;
        }
    }
    sync_folder(&kept)?;
    sync_folder(folder)
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    create_private_folder(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if entry.file_type()?.is_dir() {
            copy_folder(&from, &to)?;
        } else {
            fs::copy(from, to)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_index_is_saved_for_each_corruption() {
        for how in [Discard::Delete, Discard::Empty] {
            let folder = tempfile::tempdir().unwrap();
            let (index, kept) = (folder.path().join(INDEX_FOLDER), folder.path().join(KEPT_FOLDER));
            fs::create_dir(&index).unwrap();
            for (name, rows) in [("a", "first"), ("a", "rebuilt"), ("b", "later")] {
                fs::write(index.join("db"), rows).unwrap();
                save_index(folder.path(), name, how).unwrap();
            }
            let saved = |name: &str| fs::read_to_string(kept.join(name).join("db")).unwrap();
            assert_eq!(["a", "b"].map(saved), ["first", "later"]);
            assert_eq!(fs::read_dir(&kept).unwrap().count(), 2);
        }
    }
}
