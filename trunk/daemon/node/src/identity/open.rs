//! Opening one identity: its store, its index, the replay of what the index lacks, its actor.

use crate::checkpoint_sync::CheckpointSync;
use crate::documents::attachments::Patience;
use crate::documents::linearizable_read::Latest;
use crate::identity::Identity;
use crate::identity::actor::{self, Parts};
use crate::identity::copied::first_incarnation;
use crate::identity::facts::FactsCache;
use crate::identity::integrity::Integrity;
use crate::identity::journal::{Fence, Segments};
use crate::identity::notices::NoticeReceiver;
use crate::identity::replay::Tail;
use crate::identity::resilient_index::{INDEX_DESCRIPTORS, Renewal, Shelf};
use crate::identity::shared_index::SharedIndex;
use crate::peers::inflow::Inflow;
use crate::quota::Quota;
use rhizome_engine::{Engine, EngineError, forget};
use rhizome_home::clock;
use rhizome_home::{HomeError, IdentityHome, IdentityMeta};
use rhizome_identity::{DeviceId, Genesis};
use rhizome_log::{Index, IndexError, WriteBatch};
use rhizome_replica::{ReplicaError, ReplicaKeys, space};
use rhizome_store::{
    Arrival, Disk, FlushIndex, FolderError, Mark, OpenError, Report, SegmentsConfig, Store,
    StoreFolder,
};
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use tokio::sync::{Notify, Semaphore};

/// Holds temporary indexes, within the index folder.
pub(super) const SCRATCH_FOLDER: &str = "scratch";

/// How often an index may fail while an identity is opened: the first time it is opened again, then
/// built anew.
const INDEX_FAILURES_MAX: u32 = 2;

/// Most strangers that are heard at once: more devices than anybody links at one time.
const STRANGERS_MAX: usize = 16;

/// Why an identity could not be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenIdentityError {
    /// Its folder.
    #[error("cannot read the identity")]
    Home(#[from] HomeError),
    /// Its store folder.
    #[error("cannot open the store")]
    Folder(#[from] FolderError),
    /// Its segments were there, and no other device can bring them back.
    #[error("the store folder is missing, and no other device has the documents")]
    Gone,
    /// Its segments.
    #[error("cannot open the segments")]
    Segments(#[from] OpenError),
    /// A file.
    #[error("cannot access the store")]
    Disk(#[from] io::Error),
    /// Its index.
    #[error("cannot open the index; rebuild it with `rhizome doctor --rebuild`")]
    Index(#[from] IndexError),
    /// Its replica.
    #[error("cannot open the replica")]
    Replica(#[from] ReplicaError),
    /// What its segments hold beyond its index.
    #[error("cannot replay the segments into the index")]
    Fold(#[from] EngineError),
}

impl OpenIdentityError {
    /// Whether a newer version has written what does not open: then nothing is wrong with it.
    pub(crate) fn is_newer(&self) -> bool {
        match self {
            Self::Home(HomeError::Version { .. }) | Self::Folder(FolderError::Newer { .. }) => true,
            Self::Index(error) => error.is_newer(),
            _ => false,
        }
    }

    /// Whether another index may help.
    fn is_of_index(&self) -> bool {
        match self {
            Self::Index(_) | Self::Replica(ReplicaError::Index(_) | ReplicaError::Row(_)) => true,
            Self::Fold(error) => error.is_of_index(),
            _ => false,
        }
    }
}

/// What an index that is made anew on purpose hands to the next: no segment says it.
#[derive(Debug)]
pub struct Handover {
    /// How far the segments were seen to be whole.
    pub whole: Mark,
    /// The row which says that they may lack a tail all the same.
    pub missing_tail: Option<Vec<u8>>,
}

/// Opens an identity and starts its actor. One that is hosted has its rows in the `shared` index.
/// `disk` replaces its folder of segments.
pub fn open(
    home: &IdentityHome,
    shared: Option<&SharedIndex>,
    disk: Option<&Arc<dyn Disk>>,
    handover: Option<&Handover>,
    tasks: &crate::Tasks,
) -> Result<(Arc<Identity>, NoticeReceiver), OpenIdentityError> {
    let identity = home.genesis()?.identity_id();
    let mut failures = 0;
    loop {
        let part = shared.map(|shared| shared.part(&identity)).transpose()?;
        let rows = part.as_ref().map(|part| Arc::clone(&part.index));
        let error = match open_over(home.clone(), rows, disk, failures, handover, tasks) {
            Err(error) if error.is_of_index() && failures < INDEX_FAILURES_MAX => error,
            opened => return opened,
        };
        check_writable(&home.store_dir())?;
        if rhizome_store::is_short_of_descriptors(INDEX_DESCRIPTORS) {
            return Err(error);
        }
        tracing::warn!(error = &error as &dyn std::error::Error, "replacing the index");
        failures += 1;
        if let (Some(shared), Some(part)) = (shared, &part) {
            shared.give_up(part);
        }
    }
}

/// An index does not open where nothing may be written, and is not damaged for that.
fn check_writable(folder: &Path) -> io::Result<()> {
    use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem};
    match tempfile::tempfile_in(folder) {
        Err(error) if matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem) => {
            Err(io::Error::new(error.kind(), format!("cannot write {}", folder.display())))
        }
        _ => Ok(()),
    }
}

/// Opens an identity over `rows` of an index that many share, or over its own, which has failed so
/// many times.
fn open_over(
    home: IdentityHome,
    rows: Option<Arc<dyn FlushIndex>>,
    disk: Option<&Arc<dyn Disk>>,
    failures: u32,
    handover: Option<&Handover>,
    tasks: &crate::Tasks,
) -> Result<(Arc<Identity>, NoticeReceiver), OpenIdentityError> {
    let (genesis, meta, integrity) = (home.genesis()?, home.meta()?, Integrity::new(&home));
    let hosted = rows.is_some() && !home.is_space();
    let (folder, arrival) = open_folder(&home, &meta, hosted)?;
    let (identity, keys) = (genesis.identity_id(), keys_of(&home, &genesis, hosted)?);
    let (index, renewal) = open_index(rows, &folder, failures, &integrity)?;
    let mut engine = open_engine(keys, genesis, handover, &*index)?;
    let ((since, has_mark), fence) = (read_mark(&*index)?, Fence::default());
    let Segmented { journal, report, blocks, had_damage } =
        open_segments(&folder, disk, since, &fence, hosted)?;
    match (!report.restarted).then_some(blocks) {
        Some(blocks) => blocks.fold(since, &*index, &mut engine, &journal)?,
        None => engine = opened(&home, hosted, &*index, &journal)?,
    }
    check_journal(&integrity, &engine, &journal, &report, &home);
    engine.rewind_to_end(&*index, || opened(&home, hosted, &*index, &journal))?;
    let whole = handover.map(|handover| journal.store().end() >= handover.whole);
    let doubts = may_have_lost(&report, had_damage, has_mark, meta.begun, whole);
    take_care(&mut engine, &*index, &home, &report, doubts)?;
    let reopen = start_writing(&mut engine, (&home, &meta), arrival, hosted);
    note_begun(&home, &meta, &*index)?;
    let checkpoint_sync = CheckpointSync::open(&home, engine.replica());
    let scratch = folder.index_path().join(SCRATCH_FOLDER);
    let parts = Parts { identity, engine, index, renewal, journal, reopen, scratch };
    let (handle, notices) = actor::start(parts, checkpoint_sync, Arc::clone(&integrity), tasks);
    handle.refuse_writes(meta.adopted_by.is_some());
    let open = Arc::new(Identity {
        collector: crate::collection::Collector::open(&home),
        file_cache: crate::file_cache::FileCache::default(),
        quota: Quota::of(&home, &meta),
        home,
        handle,
        hosted,
        checked: tokio::sync::Mutex::default(),
        is_restored: AtomicBool::new(false),
        integrity,
        had_index: has_mark && !report.restarted,
        report,
        opened_ms: clock::now_ms(),
        alive: tokio::sync::watch::Sender::default(),
        back_ms: 0.into(),
        links: Mutex::default(),
        missed: Mutex::default(),
        outdated_reports: Default::default(),
        full_hosts: Mutex::default(),
        strangers: Semaphore::new(STRANGERS_MAX),
        is_replaced: AtomicBool::new(false),
        wake: Notify::new(),
        alarms: Mutex::default(),
        fence,
        order: crate::order::Slot::default(),
        facts_cache: FactsCache::default(),
        latest: Latest::default(),
        patience: Patience::default(),
        inflow: Inflow::default(),
        announced: Default::default(),
        presence: Default::default(),
        checkpoint_failure: Default::default(),
        folder,
    });
    crate::listeners::durability::start(&open);
    Ok((open, notices))
}

/// Records known corruption, and scans the whole journal if a rewind is about to empty the index.
fn check_journal(
    integrity: &Integrity,
    engine: &Engine,
    journal: &Segments,
    report: &Report,
    home: &IdentityHome,
) {
    integrity.set_damaged(report.damages_count > 0 || crate::hosted::was_damaged(home));
    if engine.rewinds() {
        integrity.before_rewind(journal.store());
    }
}

/// Opens the engine over an index that an earlier release may have written, with the doubts of
/// the engine that it replaces.
fn open_engine(
    keys: ReplicaKeys,
    genesis: Genesis,
    handover: Option<&Handover>,
    index: &dyn Index,
) -> Result<Engine, OpenIdentityError> {
    go_on_doubting(handover.and_then(|one| one.missing_tail.clone()), index)?;
    let engine = Engine::open(keys, genesis, index)?;
    engine.refresh_counters(index)?;
    Ok(engine)
}

/// The index's mark if it can be decoded, and whether the index has one at all.
fn read_mark(index: &dyn Index) -> Result<(Option<Mark>, bool), IndexError> {
    let row = index.get(&[space::MARK])?;
    Ok((row.as_deref().and_then(Mark::from_bytes), row.is_some()))
}

/// Keeps an engine from signing twice what its disk may have forgotten.
fn take_care(
    engine: &mut Engine,
    index: &dyn Index,
    home: &IdentityHome,
    report: &Report,
    doubts: bool,
) -> Result<(), IndexError> {
    if report.torn.is_some() || report.damages_count > 0 {
        engine.start_new_incarnations();
    }
    if doubts || report.damages_count > 0 {
        tracing::warn!("this disk may have lost writes; checking with the other devices");
        engine.suspect_missing_tail(index, known_devices(home))?;
    }
    Ok(())
}

/// A doubt that the index before this one had goes on.
pub(super) fn go_on_doubting(row: Option<Vec<u8>>, index: &dyn Index) -> Result<(), IndexError> {
    let Some(row) = row else { return Ok(()) };
    let mut batch = WriteBatch::default();
    batch.put([space::MISSING_TAIL], row);
    index.write(batch)
}

/// Chooses the first incarnation to write, which also applies after the engine is reopened.
fn start_writing(
    engine: &mut Engine,
    (home, meta): (&IdentityHome, &IdentityMeta),
    arrival: Arrival,
    hosted: bool,
) -> actor::Reopen {
    let first = first_incarnation(home, meta, arrival, engine.replica());
    engine.write_from(first);
    reopening(home.clone(), hosted, first)
}

/// Opens the engine again, over what is on the disk by then.
fn reopening(home: IdentityHome, hosted: bool, first_incarnation: u32) -> actor::Reopen {
    Arc::new(move |index, journal| {
        let open = || opened(&home, hosted, index, journal);
        let mut engine = open()?;
        engine.rewind_to_end(index, open)?;
        engine.write_from(first_incarnation);
        Ok(engine)
    })
}

/// From here on an index without a mark was lost, and is not just late.
fn note_begun(
    home: &IdentityHome,
    meta: &IdentityMeta,
    index: &dyn FlushIndex,
) -> Result<(), IndexError> {
    if meta.begun {
        return Ok(());
    }
    index.flush()?;
    if let Err(error) = home.change_meta(|meta| meta.begun = true) {
        tracing::warn!(%error, "cannot record that the journal was created");
    }
    Ok(())
}

/// The store folder, unless it was there and nobody can fill it again. To begin empty would look as
/// if all were well, and it may lie on a disk that is not there today.
fn open_folder(
    home: &IdentityHome,
    meta: &IdentityMeta,
    hosted: bool,
) -> Result<(StoreFolder, Arrival), OpenIdentityError> {
    let is_gone = || matches!(home.store_dir().join("segments").try_exists(), Ok(false));
    if meta.begun && meta.addresses.is_empty() && !hosted && is_gone() {
        return Err(OpenIdentityError::Gone);
    }
    let folder = StoreFolder::open(&home.store_dir())?;
    // Before a torn tail is cut. A cloud peer writes no log.
    let arrival = if hosted { Arrival::default() } else { folder.arrival() };
    Ok((folder, arrival))
}

/// The rows in a `shared` index, or else the identity's own index and what opens it again.
fn open_index(
    shared: Option<Arc<dyn FlushIndex>>,
    folder: &StoreFolder,
    failures: u32,
    integrity: &Integrity,
) -> Result<(Arc<dyn FlushIndex>, Option<Renewal>), IndexError> {
    if let Some(rows) = shared {
        return Ok((rows, None));
    }
    let shelf = Shelf::new(&folder.index_path());
    let opened = shelf.open_with(failures, &|| integrity.before_wipe(None))?;
    Ok((opened.index, Some(Renewal::new(shelf, opened.in_memory))))
}

/// Whether the journal may have lost writes. An index that is older than the damage does not record
/// it, even if it was repaired.
fn may_have_lost(
    report: &Report,
    had_damage: bool,
    has_mark: bool,
    is_begun: bool,
    whole: Option<bool>,
) -> bool {
    had_damage && has_mark || may_lack_end(report, has_mark, is_begun, whole)
}

/// Whether the segments may lack what was written last: nothing vouches for their end. `whole` is
/// whether it reaches as far as it was seen, if somebody looked.
fn may_lack_end(report: &Report, has_mark: bool, is_begun: bool, whole: Option<bool>) -> bool {
    // Nothing at all is what a new identity has, unless a part of it or its end is known.
    let is_empty = report.sections == 0 && report.torn.is_none() && whole.is_none();
    let is_new = is_empty && !is_begun;
    // A mark of before a compaction vouches for nothing where no segment is left.
    let is_marked = has_mark && !(report.restarted && is_empty);
    !is_marked && whole != Some(true) && !is_new
}

/// Opens an engine from the rows of its index and what the segments hold beyond them.
pub(super) fn opened(
    home: &IdentityHome,
    hosted: bool,
    index: &dyn Index,
    journal: &Segments,
) -> Result<Engine, EngineError> {
    let gone = |error: HomeError| ReplicaError::Open { what: error.to_string() };
    let mark = index.get(&[space::MARK])?.and_then(|bytes| Mark::from_bytes(&bytes));
    let since = mark.filter(|mark| mark.generation == journal.store().start().generation);
    if mark != since {
        // Its places are of before a compaction.
        forget(index)?;
    }
    let genesis = home.genesis().map_err(gone)?;
    let keys = keys_of(home, &genesis, hosted).map_err(gone)?;
    let mut engine = Engine::open(keys, genesis, index)?;
    let mut found = Tail::default();
    let visited = journal.store().visit_from(since.unwrap_or_default(), &mut |p, cid, bytes| {
        found.take(p, cid, bytes);
    });
    let (_, mut report) =
        visited.map_err(|error| ReplicaError::Open { what: error.to_string() })?;
    found.forget_mended(&mut report);
    found.fold(since, index, &mut engine, journal)?;
    if engine.replica().missing_tail_row().is_none() {
        take_care(&mut engine, index, home, &report, false)?;
    }
    Ok(engine)
}

/// Devices whose address somebody told: the records that admit them may be what was forgotten.
fn known_devices(home: &IdentityHome) -> BTreeSet<DeviceId> {
    let meta = home.meta().unwrap_or_default();
    meta.addresses.keys().filter_map(|id| id.parse().ok()).collect()
}

/// A cloud peer signs and opens nothing; a device of the identity reads.
/// Lock the folder first: a device that is added again replaces its keys under that lock.
fn keys_of(home: &IdentityHome, genesis: &Genesis, hosted: bool) -> Result<ReplicaKeys, HomeError> {
    let device = home.keys()?.device;
    Ok(if hosted {
        ReplicaKeys::blind(genesis.root(), device.signing)
    } else {
        ReplicaKeys::trusted(genesis.root(), device)
            .and_earlier(rhizome_home::earlier_keys::earlier_keys(home))
            .and_backup_key(rhizome_home::earlier_keys::backup_key(home))
    })
}

/// Segments that are open, and what was read of them.
struct Segmented {
    journal: Segments,
    /// Without damage that is mended.
    report: Report,
    blocks: Tail,
    /// Whether there was any, mended or not.
    had_damage: bool,
}

/// Opens the segments and reads what they hold beyond the index.
fn open_segments(
    folder: &StoreFolder,
    disk: Option<&Arc<dyn Disk>>,
    since: Option<Mark>,
    fence: &Fence,
    hosted: bool,
) -> Result<Segmented, OpenIdentityError> {
    let disk = match disk {
        Some(disk) => Arc::clone(disk),
        None => Arc::new(folder.segments_disk()?.detecting_overwrites()),
    };
    let mut found = Tail::default();
    let (store, mut report) =
        Store::open(disk, SegmentsConfig::default(), since, &mut |place, cid, bytes| {
            found.take(place, cid, bytes);
        })?;
    let (journal, had_damage) = (Segments::new(store, fence.clone()), report.damages_count > 0);
    found.forget_mended(&mut report);
    // A host has no documents to apply during a sync.
    let journal = if hosted { journal } else { journal.with_overlapped_syncs() };
    Ok(Segmented { journal, report, blocks: found, had_damage })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Node, PodOptions};
    use rhizome_identity::DeviceKind;

    /// Keys that are read before the lock may be replaced before the replica uses them.
    #[tokio::test(flavor = "multi_thread")]
    async fn the_keys_are_not_read_while_another_holds_the_folder() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let holder = node.create_identity("Ana", "laptop", DeviceKind::Laptop).unwrap();
        for name in ["keys", "keys.copy"] {
            std::fs::remove_file(holder.home.dir().join(name)).unwrap();
        }
        let error = open(&holder.home, None, None, None, &node.tasks()).err().unwrap();
        assert!(
            matches!(error, OpenIdentityError::Folder(FolderError::Locked { .. })),
            "{error:?}"
        );
    }
}
