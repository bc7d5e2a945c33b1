//! Opening what a disk holds: the log is read, verified and folded into documents.

use crate::damage::Damage;
use crate::index::SavedIndex;
use crate::journal::StoreJournal;
use crate::spaces::NO_SEALING_SECRET;
use rhizome_block::{Cid, Codec};
use rhizome_engine::{Engine, EngineError, Fold, Journal, forget};
use rhizome_identity::{DeviceKeys, Genesis};
use rhizome_log::{BlockLocation, Index, Spot};
use rhizome_replica::{ReplicaError, ReplicaKeys, Stored, arranged, space};
use rhizome_store::{Disk, Mark, OpenError, SegmentsConfig, Store};
use std::sync::Arc;

/// Blocks folded between two writes of the index.
const STRETCH: usize = 1024;

/// A larger raw block is read again when it is folded, instead of waiting in memory.
const INLINE_BYTES_MAX: usize = 256;

/// Segments are small: a browser copies one whole to store it as a single value.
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
    let mut visit = |place, cid, bytes: &[u8]| blocks.push(outline(place, cid, bytes));
    let (store, report) = Store::open(Arc::clone(disk), config, since, &mut visit)?;
    let damage = Damage::of(&store, &report, &blocks).map_err(OpenError::from)?;
    if report.restarted {
        // The places of the index are of before a compaction.
        forget(index).map_err(EngineError::from)?;
        index.compact().map_err(EngineError::from)?;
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
    fold(&mut engine, index, &StoreJournal(&store), blocks)?;
    if report.torn.is_some() || report.damages_count > 0 || index.knew_more {
        engine.start_new_incarnations();
    }
    Ok((store, engine, damage))
}

/// A block for [`fold`]. Large ciphertext is left out: ordering blocks and tracing damage need only
/// the records.
fn outline(place: BlockLocation, cid: Cid, bytes: &[u8]) -> Stored {
    let is_left_out = cid.codec() == Codec::Raw && bytes.len() > INLINE_BYTES_MAX;
    (place, cid, if is_left_out { Vec::new() } else { bytes.to_vec() })
}

/// Folds `blocks` into `index`. Blocks without bytes are read from `journal`, one at a time.
pub fn fold(
    engine: &mut Engine,
    index: &SavedIndex,
    journal: &dyn Journal,
    blocks: Vec<Stored>,
) -> Result<(), EngineError> {
    let mut fold = Fold::new(engine, index, journal, STRETCH);
    for (place, cid, mut bytes) in blocks {
        if bytes.is_empty() {
            bytes = journal.read(place, &cid).map_err(ReplicaError::from)?;
        }
        fold.push(place, cid, &bytes, &mut |_, _, _, _| {})?;
    }
    fold.finish()
}
