//! The index in sled, as one tree: small rows in pages, large ones each by itself.
//!
//! sled orders its writes but does not make them durable (its flush is no fsync), which suits an
//! index that may lose its tail. Being able to build it again is left to the segments.

use super::intent::{INTENT_KEYS_MIN, INTENTS, Intents};
use super::pages::Pages;
use super::rewrite::Rewrite;
use super::unpaged::{self, Unpaged};
use super::{Change, FlushIndex, keys};
use rhizome_log::{Index, IndexError, Visit, WriteBatch, is_empty_range};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long a folder may stay locked by a database of this process that was dropped: its threads
/// end a little later than it does.
const LOCKED_WAIT: Duration = Duration::from_secs(5);

/// How often it is tried.
const LOCKED_PAUSE: Duration = Duration::from_millis(10);

/// How the index in sled behaves.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct SledConfig {
    /// Most bytes of pages kept in memory; only what was read is there. Too low and every query
    /// reads the disk, the nodes above the rows included: a million documents have some 50 MB of
    /// them. Too high and a pod that was asked for everything takes what a phone has not got.
    pub cache_bytes: u64,
    /// How often pages are written down, in milliseconds. Too low and an idle disk never sleeps;
    /// too high and more of the segments is read again after a crash.
    pub flush_every_ms: u64,
}

impl Default for SledConfig {
    fn default() -> Self {
        Self { cache_bytes: 64 << 20, flush_every_ms: 2_000 }
    }
}

/// What whoever writes the rows knows of them.
#[derive(Clone, Copy, Debug)]
pub struct RowLayout {
    /// The first byte of the keys of large rows, which share no pages. It is part of the format:
    /// with another one, rows that were written before are not found.
    pub unpaged_space: Option<u8>,
    /// The value with which a key and value of the version before is carried over, if it is: few
    /// say what the segments do not.
    pub carried: fn(&[u8], &[u8]) -> Option<Vec<u8>>,
}

/// The tree of the version before, in which rows that are carried over each have a key.
const TREE_BEFORE: &[u8] = b"rows-4";

/// The tree of the rows. Its name is their version: rows of another one are not seen, so the index
/// is built again.
const TREE: &[u8] = b"rows-5";

/// How the name of a snapshot ends until sled has written it.
const UNFINISHED: &str = ".generating";

/// An [`Index`] in a folder, by sled.
pub struct SledIndex {
    database: sled::Db,
    pages: Pages,
    unpaged: Unpaged,
    /// Locked while pages are read, changed and written.
    intents: Mutex<Intents>,
}

impl SledIndex {
    /// Opens the index in `folder`, or begins one. An index that cannot be opened is to be wiped
    /// and built again.
    #[tracing::instrument(level = "debug")]
    pub fn open(folder: &Path, config: &SledConfig, layout: RowLayout) -> Result<Self, IndexError> {
        let sled = sled::Config::default()
            .path(folder)
            .cache_capacity(config.cache_bytes)
            .flush_every_ms(Some(config.flush_every_ms))
            .mode(sled::Mode::HighThroughput);
        let since = Instant::now();
        let mut tidied = false;
        loop {
            // sled trusts what it reads more than a damaged disk deserves.
            let opened = catch_unwind(AssertUnwindSafe(|| sled.open()));
            match opened {
                Ok(Ok(database)) => {
                    return Self::over(database, layout);
                }
                Ok(Err(error)) if is_locked(&error) && since.elapsed() < LOCKED_WAIT => {
                    std::thread::sleep(LOCKED_PAUSE);
                }
                Ok(Err(error)) if is_locked(&error) => return Err(index_error(&error)),
                // Nobody else uses the folder. On a full disk the next snapshot ends as this did.
                _ if !tidied && remove_unfinished_snapshots(folder) => tidied = true,
                Ok(Err(error)) => return Err(index_error(&error)),
                Err(_) => {
                    return Err(IndexError { what: "sled panicked while opening it".to_owned() });
                }
            }
        }
    }

    fn over(database: sled::Db, layout: RowLayout) -> Result<Self, IndexError> {
        let tree = database.open_tree(TREE).map_err(|error| index_error(&error))?;
        let unpaged = Unpaged::new(tree.clone(), layout.unpaged_space);
        let pages = Pages::open(tree)?;
        let intents = Mutex::new(Intents::open(&database, &pages)?);
        let index = Self { database, pages, unpaged, intents };
        let carried = carried(&index.database, layout).map_err(|error| index_error(&error))?;
        if !carried.is_empty() {
            index.write(carried)?;
        }
        forget_others(&index.database).map_err(|error| index_error(&error))?;
        Ok(index)
    }

    /// What ascending changes come to in sled.
    fn rewrite<'a>(&self, changes: &[Change<'a>]) -> Result<Rewrite<'a>, IndexError> {
        let (alone, paged): (Vec<_>, Vec<_>) =
            changes.iter().partition(|(key, _)| self.unpaged.holds(key));
        let mut rewrite = Rewrite::of(&self.pages, &paged)?;
        rewrite.physical.extend(alone.into_iter().map(unpaged::write_of));
        Ok(rewrite)
    }

    #[cfg(test)]
    pub(super) fn keys_in_sled(&self) -> usize {
        self.database.open_tree(TREE).unwrap().len()
    }

    fn writing(&self) -> MutexGuard<'_, Intents> {
        self.intents.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Removes what sled was writing when its process was killed, and says whether there was any: sled
/// takes it for its newest snapshot and refuses to open, though the one before is whole.
fn remove_unfinished_snapshots(folder: &Path) -> bool {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let unfinished = files.filter(|file| {
        let name = file.file_name();
        name.to_string_lossy().starts_with("snap.") && name.to_string_lossy().ends_with(UNFINISHED)
    });
    unfinished.filter(|file| std::fs::remove_file(file.path()).is_ok()).count() > 0
}

/// What stays of the rows of the version before.
fn carried(database: &sled::Db, layout: RowLayout) -> sled::Result<WriteBatch> {
    let mut batch = WriteBatch::default();
    if database.tree_names().iter().any(|name| name == TREE_BEFORE) {
        for row in &database.open_tree(TREE_BEFORE)? {
            let (key, value) = row?;
            let key = keys::plain(&key);
            if let Some(value) = (layout.carried)(&key, &value) {
                batch.put(key, value);
            }
        }
    }
    Ok(batch)
}

/// Removes the rows of other versions.
fn forget_others(database: &sled::Db) -> sled::Result<()> {
    // The first version lay in the default tree, which cannot be dropped.
    if !database.is_empty() {
        database.clear()?;
    }
    for name in database.tree_names() {
        if name != TREE && name != INTENTS && *name != *database.name() {
            database.drop_tree(name)?;
        }
    }
    Ok(())
}

/// sled says so in words alone. Another process is no reason: it would hold the lock of the folder.
fn is_locked(error: &sled::Error) -> bool {
    matches!(error, sled::Error::Io(error) if error.to_string().contains("could not acquire lock"))
}

pub(super) fn index_error(error: &sled::Error) -> IndexError {
    IndexError { what: error.to_string() }
}

impl Index for SledIndex {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        if self.unpaged.holds(key) {
            return self.unpaged.get(key);
        }
        Ok(self.pages.of(key)?.get(key).map(<[u8]>::to_vec))
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        let [below, among, above] = self.unpaged.split((from, to));
        let (first, last) = if reverse { (above, below) } else { (below, above) };
        let mut flow = ControlFlow::Continue(());
        for (range, is_paged) in [(first, true), (among, false), (last, true)] {
            if flow.is_break() || is_empty_range(range.0, range.1) {
                continue;
            }
            let visit = &mut |key: &[u8], value: &[u8]| {
                flow = visit(key, value);
                flow
            };
            match (is_paged, reverse) {
                (true, false) => self.pages.ascend(range, visit)?,
                (true, true) => self.pages.descend(range, visit)?,
                (false, _) => self.unpaged.scan(range, reverse, visit)?,
            }
        }
        Ok(())
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        let mut last = BTreeMap::new();
        last.extend(batch.changes.iter().map(|(key, value)| (&key[..], value.as_deref())));
        let changes: Vec<Change<'_>> = last.into_iter().collect();
        let _writing = self.writing();
        self.pages.write_at_once(self.rewrite(&changes)?.into_writes())
    }
}

impl FlushIndex for SledIndex {
    fn flush(&self) -> Result<(), IndexError> {
        self.database.flush().map(drop).map_err(|error| index_error(&error))
    }

    fn write_hidden(&self, changes: &[Change<'_>]) -> Result<(), IndexError> {
        let intents = self.writing();
        let rewrite = self.rewrite(changes)?;
        if rewrite.len() < INTENT_KEYS_MIN {
            return self.pages.write_at_once(rewrite.into_writes());
        }
        intents.carry_out(&self.pages, rewrite)
    }
}
