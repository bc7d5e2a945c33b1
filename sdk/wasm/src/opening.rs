//! Opening what a disk holds: the log is read, verified and folded into documents.

use crate::damage::Damage;
use crate::index::SavedIndex;
use crate::journal::StoreJournal;
use crate::spaces::NO_SEALING_SECRET;
use rhizome_block::{Cid, Codec};
use rhizome_engine::{Engine, EngineError, Fold, Journal, forget};
use rhizome_identity::{DeviceKeys, Genesis};
use rhizome_log::{BlockLocation, Index, Spot};
use rhizome_replica::{Mend, ReplicaError, ReplicaKeys, Stored, arranged, space};
use rhizome_store::{Disk, Mark, OpenError, SegmentsConfig, Store};
use std::sync::Arc;

/// Blocks folded between two writes of the index.
const STRETCH: usize = 1024;

/// A larger raw block is read again when it is folded, instead of waiting in memory.
const INLINE_BYTES_MAX: usize = 256;

/// The most memory for blocks that wait to be folded. A longer journal is read twice instead.
const WAITING_BYTES_MAX: usize = 4 << 20;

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
    let (mut blocks, mut waiting_bytes, mut is_mended) = (Vec::new(), 0_usize, false);
    let config = SegmentsConfig { segment_bytes_max: SEGMENT_BYTES_MAX };
    let mut visit = |place, cid, bytes: &[u8]| {
        is_mended |= Mend::of(&cid, bytes).is_some();
        if waiting_bytes <= WAITING_BYTES_MAX {
            let block = outline(place, cid, bytes);
            waiting_bytes += size_of::<Stored>() + block.2.len();
            blocks.push(block);
        }
    };
    let (store, report) = Store::open(Arc::clone(disk), config, since, &mut visit)?;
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
    let (from, is_long) =
        (since.unwrap_or_else(|| store.start()), waiting_bytes > WAITING_BYTES_MAX);
    let is_streamed = is_long && !is_mended && report.damages.is_empty();
    if is_long {
        blocks = Vec::new();
    }
    // Repairs and damage need all blocks at once.
    if is_long && !is_streamed {
        let visit = &mut |place, cid, bytes: &[u8]| blocks.push(outline(place, cid, bytes));
        store.visit_from(from, visit).map_err(OpenError::from)?;
    }
    let damage = Damage::of(&store, &report, &blocks).map_err(OpenError::from)?;
    if is_streamed {
        fold_from(&mut engine, index, &store, from)?;
    } else {
        let begin = Spot { segment: from.segment, offset: from.offset };
        fold(&mut engine, index, &StoreJournal(&store), arranged(blocks, begin, since.is_some()))?;
    }
    if report.torn.is_some() || report.damages_count > 0 || index.knew_more {
        engine.start_new_incarnations();
    }
    Ok((store, engine, damage))
}

/// Folds an intact journal from `mark` on, one block at a time.
fn fold_from(
    engine: &mut Engine,
    index: &SavedIndex,
    store: &Store,
    mark: Mark,
) -> Result<(), OpeningError> {
    let journal = StoreJournal(store);
    let (mut fold, mut result) = (Fold::new(engine, index, &journal, STRETCH), Ok(()));
    let visited = store.visit_from(mark, &mut |place, cid, bytes| {
        if result.is_ok() {
            result = fold.push(place, cid, bytes, &mut |_, _, _, _| {});
        }
    });
    if visited.map_err(OpenError::from)?.1.damages_count > 0 {
        let error = std::io::Error::other("the journal changed while it was read");
        return Err(OpenError::from(error).into());
    }
    Ok(result.and_then(|()| fold.finish())?)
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
