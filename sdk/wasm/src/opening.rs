//! Opening what a disk holds: the log is read, verified and folded into documents.

use crate::damage::Damage;
use crate::index::SavedIndex;
use crate::journal::StoreJournal;
use crate::spaces::NO_SEALING_SECRET;
use rhizome_engine::{Engine, EngineError, forget};
use rhizome_identity::{DeviceKeys, Genesis};
use rhizome_log::{Index, Spot};
use rhizome_replica::{ReplicaKeys, arranged, space};
use rhizome_store::{Disk, Mark, OpenError, SegmentsConfig, Store};
use std::sync::Arc;

/// Blocks folded between two writes of the index.
pub const STRETCH: usize = 1024;

/// Segments are small: a host that keeps them in memory copies one whole when it grows.
pub const SEGMENT_BYTES_MAX: u64 = 4 << 20;

/// Why a replica cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpeningError {
    /// The host's disk refused.
    #[error(transparent)]
    Disk(#[from] OpenError),
    /// What the log says cannot be folded.
    #[error(transparent)]
    Engine(#[from] EngineError),
}

/// Reads what lies on `disk` beyond what `index` knows, and folds it into it. After bytes were lost
/// no log of this device goes on where it was.
pub fn open(
    genesis: &Genesis,
    keys: &DeviceKeys,
    disk: &Arc<dyn Disk>,
    index: &SavedIndex,
) -> Result<(Store, Engine, Damage), OpeningError> {
    let mark = index.get(&[space::MARK]).map_err(EngineError::from)?;
    let mut since = mark.and_then(|mark| Mark::from_bytes(&mark));
    let mut blocks = Vec::new();
    let config = SegmentsConfig { segment_bytes_max: SEGMENT_BYTES_MAX };
    let mut visit = |place, cid, bytes: &[u8]| blocks.push((place, cid, bytes.to_vec()));
    let (store, report) = Store::open(Arc::clone(disk), config, since, &mut visit)?;
    let damage = Damage::of(&store, &report, &blocks).map_err(OpenError::from)?;
    if report.restarted {
        // The places of the index are of before a compaction.
        forget(index).map_err(EngineError::from)?;
        since = None;
    }
    let mine = match *keys.sealing_secret() == NO_SEALING_SECRET {
        true => ReplicaKeys::blind(genesis.root(), keys.signing.clone()),
        false => ReplicaKeys::trusted(genesis.root(), keys.clone()),
    };
    let mut engine = Engine::open(mine, genesis.clone(), index).map_err(EngineError::from)?;
    engine.refresh_counters(index)?;
    let begin = since.unwrap_or_else(|| store.start());
    let begin = Spot { segment: begin.segment, offset: begin.offset };
    let blocks = arranged(blocks, begin, since.is_some());
    engine.fold_all(index, &StoreJournal(&store), &blocks, STRETCH, &mut |_, _, _, _| {})?;
    if report.torn.is_some() || report.damages_count > 0 || index.knew_more {
        engine.start_new_incarnations();
    }
    Ok((store, engine, damage))
}
