//! The index in sled: rows in pages, and their large values in a log beside it.
//!
//! sled orders its writes but does not make them durable (its flush is no fsync), which suits an
//! index that may lose its tail. Being able to build it again is left to the segments.

use super::earlier_version::{self, Carry};
use super::intent::{INTENT_KEYS_MIN, Intents};
use super::pages::Pages;
use super::rewrite::Rewrite;
use super::value::{INLINE_BYTES_MAX, Pointer, Value};
use super::value_log::{Manifest, ValueLog, refused};
use super::{Change, FlushIndex};
use crate::{Disk, FileDisk};
use rhizome_log::{Index, IndexError, Visit, WriteBatch, is_empty_range};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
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
    /// reads the disk: the names of a million documents take some 20 MB, and so does each index of
    /// their fields. Too high and a pod that was asked for everything takes what a phone has not
    /// got.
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

/// An empty tree whose name is the layout version. Older programs refuse an index that has it.
const VERSION: &[u8] = b"rows-7";

/// The trees of rows and of intents, which version 7 continues to use in place.
const TREE: &[u8] = b"rows-6";
const INTENTS: &[u8] = b"intent-6";

/// Uncompressed bytes that garbage collection moves in one batch.
const COLLECTED_BYTES_MAX: usize = 8 << 20;

/// The key of the value log's manifest, before all pages.
const MANIFEST: [u8; 1] = [0];

/// The folder of the value log, within sled's.
const VALUES_FOLDER: &str = "values";

/// How the name of a snapshot ends until sled has written it.
const UNFINISHED: &str = ".generating";

/// An [`Index`] in a folder, by sled.
pub struct SledIndex {
    database: sled::Db,
    pages: Pages,
    values: ValueLog,
    /// Locked while pages are read, changed and written.
    writer: Mutex<Writer>,
}

struct Writer {
    intents: Intents,
    manifest: Manifest,
}

/// Whether readers may find a write half done.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Visibility {
    Atomic,
    Gradual,
}

impl SledIndex {
    /// Opens the index in `folder`, or begins one. An index that cannot be opened is to be wiped
    /// and built again; one of a [newer version](IndexError::newer) says so.
    #[tracing::instrument(level = "debug", skip(carry))]
    pub fn open(folder: &Path, config: &SledConfig, carry: Carry) -> Result<Self, IndexError> {
        let database = open_database(folder, config)?;
        earlier_version::refuse_newer(&database, VERSION)?;
        let values = FileDisk::open_for_index(&folder.join(VALUES_FOLDER)).map_err(refused)?;
        Self::over(database, Arc::new(values), carry)
    }

    pub(super) fn over(
        database: sled::Db,
        values: Arc<dyn Disk>,
        carry: Carry,
    ) -> Result<Self, IndexError> {
        let tree = |name| database.open_tree(name).map_err(|error| index_error(&error));
        tree(VERSION)?;
        let pages = Pages::open(tree(TREE)?)?;
        let intents = Intents::open(tree(INTENTS)?, &pages)?;
        let manifest = tree(TREE)?.get(MANIFEST).map_err(|error| index_error(&error))?;
        let manifest = manifest.map_or(Ok(Manifest::default()), |bytes| Manifest::read(&bytes))?;
        let values = ValueLog::open(values, &manifest)?;
        let carried = earlier_version::carried(&database, carry)?;
        let writer = Mutex::new(Writer { intents, manifest });
        let index = Self { database, pages, values, writer };
        if !carried.is_empty() {
            index.write(carried)?;
        }
        earlier_version::forget(&index.database, [VERSION, TREE, INTENTS])
            .map_err(|error| index_error(&error))?;
        Ok(index)
    }

    /// Applies ascending changes, then collects the garbage of one file if that pays.
    fn change(&self, changes: &[Change<'_>], visibility: Visibility) -> Result<(), IndexError> {
        let mut writer = self.writer();
        self.apply(&mut writer, changes, visibility)?;
        writer.manifest.wasteful().map_or(Ok(()), |file| self.collect(&mut writer, file))
    }

    /// Appends the live rows of a value file again, which deletes the file.
    fn collect(&self, writer: &mut Writer, file: (u64, u64)) -> Result<(), IndexError> {
        let mut rewrite = |rows: BTreeMap<Vec<u8>, Vec<u8>>| {
            let changes = rows.iter().map(|(key, value)| (&key[..], Some(&value[..])));
            self.apply(writer, &changes.collect::<Vec<_>>(), Visibility::Gradual)
        };
        let (mut live, mut bytes) = (BTreeMap::new(), 0);
        self.values.scan(file, &mut |position, frame| {
            for (key, value) in frame.rows() {
                if self.pointer(key)?.map(Pointer::position) == Some(position) {
                    bytes += key.len() + value.len();
                    live.insert(key.to_vec(), value.to_vec());
                }
            }
            if bytes >= COLLECTED_BYTES_MAX {
                bytes = 0;
                rewrite(std::mem::take(&mut live))?;
            }
            Ok(())
        })?;
        metrics::counter!("rhizome_index_collections_total").increment(1);
        rewrite(live)
    }

    fn apply(
        &self,
        writer: &mut Writer,
        changes: &[Change<'_>],
        visibility: Visibility,
    ) -> Result<(), IndexError> {
        let mut manifest = writer.manifest.clone();
        let values = self.separate(&mut manifest, changes)?;
        let rows = changes.iter().zip(&values).map(|((key, _), value)| (*key, value.as_deref()));
        let mut rewrite = Rewrite::of(&self.pages, &rows.collect::<Vec<_>>(), &mut |old| {
            if let Ok(Value::Pointer(pointer)) = Value::read(old) {
                manifest.release(pointer);
            }
        })?;
        let empty = manifest.take_empty();
        if manifest != writer.manifest {
            rewrite.physical.push((MANIFEST.to_vec(), Some(manifest.to_bytes().into())));
        }
        if visibility == Visibility::Atomic || rewrite.len() < INTENT_KEYS_MIN {
            self.pages.write_at_once(rewrite.into_writes())?;
        } else {
            writer.intents.carry_out(&self.pages, rewrite)?;
        }
        writer.manifest = manifest;
        if !empty.is_empty() {
            // Otherwise sled might come back from a crash with pages that point there.
            self.flush()?;
        }
        empty.into_iter().try_for_each(|file| self.values.remove(file))
    }

    /// Appends the large values to the log; returns what pages are to hold for each change.
    fn separate(
        &self,
        manifest: &mut Manifest,
        changes: &[Change<'_>],
    ) -> Result<Vec<Option<Vec<u8>>>, IndexError> {
        let is_large = |value: &&[u8]| value.len() > INLINE_BYTES_MAX;
        let large = changes.iter().filter_map(|(key, value)| Some((*key, value.filter(is_large)?)));
        let mut pointers = self.values.append(manifest, &large.collect::<Vec<_>>())?.into_iter();
        let mut paged = |value: &[u8]| match is_large(&value) {
            true => Value::Pointer(pointers.next().expect("each was appended")).to_bytes(),
            false => Value::Inline(value).to_bytes(),
        };
        Ok(changes.iter().map(|(_, value)| value.map(&mut paged)).collect())
    }

    /// Where the value of `key` lies in the log, if it does.
    fn pointer(&self, key: &[u8]) -> Result<Option<Pointer>, IndexError> {
        Ok(match self.pages.of(key)?.get(key).map(Value::read).transpose()? {
            Some(Value::Pointer(pointer)) => Some(pointer),
            _ => None,
        })
    }

    /// The value of a row as a page had it a moment ago; `None` if it has gone since.
    fn follow(&self, key: &[u8], pointer: Pointer) -> Result<Option<Vec<u8>>, IndexError> {
        match self.values.read(key, pointer) {
            // Its file may have been collected; then the page says something else by now.
            Err(_) if self.pointer(key)? != Some(pointer) => self.get(key),
            read => read.map(Some),
        }
    }

    #[cfg(test)]
    pub(super) fn keys_in_sled(&self) -> usize {
        self.database.open_tree(TREE).unwrap().len()
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) fn open_database(folder: &Path, config: &SledConfig) -> Result<sled::Db, IndexError> {
    let sled = sled::Config::default()
        .path(folder)
        .cache_capacity(config.cache_bytes)
        .flush_every_ms(Some(config.flush_every_ms))
        .mode(sled::Mode::HighThroughput);
    let since = Instant::now();
    let mut tidied = false;
    loop {
        // sled trusts what it reads more than a damaged disk deserves.
        match catch_unwind(AssertUnwindSafe(|| sled.open())) {
            Ok(Ok(database)) => return Ok(database),
            Ok(Err(error)) if is_locked(&error) && since.elapsed() < LOCKED_WAIT => {
                std::thread::sleep(LOCKED_PAUSE);
            }
            Ok(Err(error)) if is_locked(&error) => return Err(index_error(&error)),
            // Nobody else uses the folder. On a full disk the next snapshot ends as this did.
            _ if !tidied && remove_unfinished_snapshots(folder) => tidied = true,
            Ok(Err(error)) => return Err(index_error(&error)),
            Err(_) => return Err(IndexError { what: "sled panicked while opening it".to_owned() }),
        }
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

/// sled says so in words alone. Another process is no reason: it would hold the lock of the folder.
fn is_locked(error: &sled::Error) -> bool {
    matches!(error, sled::Error::Io(error) if error.to_string().contains("could not acquire lock"))
}

pub(super) fn index_error(error: &sled::Error) -> IndexError {
    IndexError { what: error.to_string() }
}

impl Index for SledIndex {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        match self.pages.of(key)?.get(key).map(Value::read).transpose()? {
            None => Ok(None),
            Some(Value::Inline(value)) => Ok(Some(value.to_vec())),
            Some(Value::Pointer(pointer)) => self.follow(key, pointer),
        }
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        if is_empty_range(from, to) {
            return Ok(());
        }
        let mut show = |key: &[u8], paged: &[u8]| {
            Ok(match Value::read(paged)? {
                Value::Inline(value) => visit(key, value),
                Value::Pointer(pointer) => match self.follow(key, pointer)? {
                    Some(value) => visit(key, &value),
                    None => ControlFlow::Continue(()),
                },
            })
        };
        let mut read = Ok(());
        let walk = if reverse { Pages::descend } else { Pages::ascend };
        walk(&self.pages, (from, to), &mut |key, paged| {
            show(key, paged).unwrap_or_else(|error| {
                read = Err(error);
                ControlFlow::Break(())
            })
        })?;
        read
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        let mut last = BTreeMap::new();
        last.extend(batch.changes.iter().map(|(key, value)| (&key[..], value.as_deref())));
        self.change(&last.into_iter().collect::<Vec<_>>(), Visibility::Atomic)
    }
}

impl FlushIndex for SledIndex {
    fn flush(&self) -> Result<(), IndexError> {
        self.database.flush().map(drop).map_err(|error| index_error(&error))
    }

    fn write_hidden(&self, changes: &[Change<'_>]) -> Result<(), IndexError> {
        self.change(changes, Visibility::Gradual)
    }
}
