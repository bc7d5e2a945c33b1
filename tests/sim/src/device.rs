//! One device: its keys, its disk that fails, its index that lags, and the engine over both.
//!
//! The engine and the store are those of the pod. Here is only what a machine is to them: bytes
//! that survive a crash or do not, and a clock that is wrong.

use crate::dice::Dice;
use crate::merge_rules::MergeRules;
use crate::pipelined;
use crate::recorder::Recorder;
use rhizome_block::{Block, Cid};
use rhizome_engine::{
    BlockFilter, BlockVisitor, Done, Engine, EngineError, Journal, JournalError, PruneHooks,
    Rewrite, Sweep, Work, forget,
};
use rhizome_identity::{DeviceId, DeviceKeys, DeviceKind, Genesis};
use rhizome_log::{
    BlockLocation, Blocks, Gap, Index, MemoryIndex, Overlay, ReadError, Spot, WriteBatch,
};
use rhizome_replica::{
    Access, BlockStream, Effect, Input, Inventory, JournalStart, Mend, Mends, Repair, Replica,
    ReplicaKeys, Stored, Tick, arranged, live_in_pack, lost_in_packs, space, visit_blocks,
};
use rhizome_store::{
    CompactError, Compacted, Crash, Damage, Disk as _, FaultDisk, Front, Mark, MemoryDisk, Mended,
    PackUsage, Reclaim, Section, SegmentsConfig, Store,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

/// Segments of this world are small, so that a run rolls over several.
const CONFIG: SegmentsConfig = SegmentsConfig { segment_bytes_max: 64 << 10 };

/// Blocks folded between two writes of the index: few, so that stretches are many.
const STRETCH: usize = 64;

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

/// One device of the world.
pub struct Device {
    /// What it is.
    pub kind: DeviceKind,
    /// Its keys.
    pub keys: DeviceKeys,
    /// How far its clock is off.
    pub skew_ms: i64,
    /// The engine, while the device is on.
    pub engine: Option<Engine>,
    /// What can go wrong with its disk next.
    pub disk: Arc<FaultDisk>,
    /// Connections that are up, as this device sees them.
    pub peers: BTreeMap<DeviceId, u64>,
    /// Whom it ever met.
    pub met: BTreeSet<DeviceId>,
    /// From which incarnation on it writes, since it noticed that it is a copy.
    pub first_incarnation: u32,
    /// The merge rules of its run.
    pub rules: MergeRules,
    /// How often it was switched on.
    starts: u32,
    /// Whether it is [pipelined].
    pub is_pipelined: bool,
    /// Whether its handshakes compare digests even of few sets.
    pub compares_digests: bool,
    genesis: Genesis,
    recorder: Recorder,
    memory: MemoryDisk,
    index: MemoryIndex,
    /// What the index held at some moment before: a crash may go back to it.
    flushed: Rows,
    store: Option<Store>,
}

struct SimJournal<'a>(&'a Store, &'a Recorder);

impl Blocks for SimJournal<'_> {
    fn read(&self, place: BlockLocation, cid: &Cid) -> Result<Vec<u8>, ReadError> {
        Blocks::read(self.0, place, cid)
    }

    fn read_each(&self, blocks: &[(BlockLocation, Cid)]) -> Vec<Result<Vec<u8>, ReadError>> {
        self.0.read_each(blocks)
    }
}

impl Journal for SimJournal<'_> {
    fn append(&self, blocks: &[Block]) -> Result<Vec<BlockLocation>, JournalError> {
        self.1.store(blocks);
        let appended = self.0.append_durable(&sections(blocks));
        appended.map_err(|error| JournalError { what: error.to_string().into() })
    }

    fn packs(&self) -> Option<&dyn rhizome_log::PackWriter> {
        Some(self.0.packs())
    }

    fn mark(&self) -> Vec<u8> {
        self.0.end().to_bytes()
    }
}

impl Rewrite for SimJournal<'_> {
    type Summary = Compacted;
    type Error = CompactError;

    fn scan(&self, visit: &mut BlockVisitor<'_>) -> Result<Vec<Gap>, CompactError> {
        let visited = self.0.visit_from(self.0.start(), visit);
        let (_, report) = visited.map_err(|source| CompactError::Read { source })?;
        Ok(report.damages.iter().map(Damage::gap).collect())
    }

    fn rewrite(
        &self,
        first: BlockStream,
        repairs: Mends,
        keep: &mut BlockFilter<'_>,
    ) -> Result<Compacted, CompactError> {
        let mended =
            Mended { copies: repairs.copies(), passed: repairs.passed(), gaps: repairs.gaps };
        self.0.compact_mended(Front::new(first.count, first.bytes, first.blocks), &mended, keep)
    }
}

fn sections(blocks: &[Block]) -> Vec<Section<'_>> {
    blocks.iter().map(|block| Section { cid: block.cid, bytes: &block.bytes }).collect()
}

/// What survives of the index in a crash.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum IndexLoss {
    /// All of it.
    Nothing,
    /// What was written since it was last flushed is gone.
    Tail,
    /// All of it is gone.
    Everything,
}

impl Device {
    /// A new device with an empty disk, switched on.
    #[must_use]
    pub fn new(genesis: &Genesis, keys: DeviceKeys, kind: DeviceKind, skew_ms: i64) -> Self {
        let memory = MemoryDisk::default();
        let disk = Arc::new(FaultDisk::new(Arc::new(memory.clone())));
        let mut device = Self {
            kind,
            keys,
            skew_ms,
            engine: None,
            rules: MergeRules::Current,
            starts: 0,
            is_pipelined: false,
            compares_digests: false,
            disk,
            peers: BTreeMap::new(),
            met: BTreeSet::new(),
            first_incarnation: 0,
            genesis: genesis.clone(),
            recorder: Recorder::default(),
            memory,
            index: MemoryIndex::default(),
            flushed: Rows::new(),
            store: None,
        };
        device.switch_on();
        device
    }

    /// Another machine with the same keys, and a copy of all that this one's disk holds.
    #[must_use]
    pub fn twin(&self) -> Self {
        let memory = self.memory.fork();
        let disk = Arc::new(FaultDisk::new(Arc::new(memory.clone())));
        let mut twin = Self {
            rules: MergeRules::Current,
            starts: 0,
            is_pipelined: false,
            compares_digests: false,
            kind: self.kind,
            keys: self.keys.clone(),
            skew_ms: self.skew_ms,
            engine: None,
            disk,
            peers: BTreeMap::new(),
            met: self.met.clone(),
            first_incarnation: self.first_incarnation,
            genesis: self.genesis.clone(),
            recorder: self.recorder.fork(),
            memory,
            index: index_of(&rows(&self.index)),
            flushed: Rows::new(),
            store: None,
        };
        twin.switch_on();
        twin
    }

    /// Its id.
    #[must_use]
    pub fn id(&self) -> DeviceId {
        self.keys.signing.device_id()
    }

    /// Whether it is on.
    #[must_use]
    pub fn is_on(&self) -> bool {
        self.engine.is_some()
    }

    /// Its replica, while it is on.
    #[must_use]
    pub fn replica(&self) -> Option<&Replica> {
        self.engine.as_ref().map(Engine::replica)
    }

    /// Its index.
    #[must_use]
    pub fn index(&self) -> &dyn Index {
        &self.index
    }

    /// Everything that it has stored and applied.
    pub(crate) const fn recorder(&self) -> &Recorder {
        &self.recorder
    }

    /// Whether its store takes writes.
    #[must_use]
    pub fn takes_writes(&self) -> bool {
        self.store.as_ref().is_some_and(|store| store.failed().is_none())
    }

    /// Opens what the disk holds, as a pod does when it starts.
    pub fn switch_on(&mut self) {
        self.starts += 1;
        self.disk = Arc::new(FaultDisk::new(Arc::new(self.memory.clone())));
        let (store, mut engine, may_lack_end) =
            open(&self.genesis, &self.keys, self.kind, &self.disk, &self.index, &self.recorder);
        if may_lack_end {
            engine.suspect_missing_tail(&self.index, self.met.clone()).expect("memory takes rows");
        }
        self.store = Some(store);
        self.engine = Some(engine);
    }

    /// Cuts its power. What was not synced is lost in part.
    pub fn crash(&mut self, dice: &mut Dice, loss: IndexLoss) {
        (self.engine, self.store) = (None, None);
        self.peers.clear();
        self.memory.crash(Crash::Picked(&mut || dice.chance(50)));
        match loss {
            IndexLoss::Nothing => {}
            IndexLoss::Tail => self.index = index_of(&self.flushed),
            IndexLoss::Everything => self.index = MemoryIndex::default(),
        }
        self.flushed = rows(&self.index);
    }

    /// The index is flushed: a later crash goes back no further.
    pub fn flush_index(&mut self) {
        self.flushed = rows(&self.index);
    }

    /// Empties the index and folds the disk into it, because what was ordered does not count.
    pub fn rewind(&mut self) {
        let engine = self.engine.take().expect("only a device that is on rewinds");
        let store = self.store.as_ref().expect("a device that is on has a store");
        self.peers.clear();
        let Self { genesis, keys, kind, index, recorder, .. } = &*self;
        self.engine = Some(rewound(engine, genesis, keys, *kind, store, index, recorder));
    }

    /// Writes the journal anew, so that it begins there. `false`: that is not possible now.
    pub fn begin(&mut self, journal_start: &JournalStart) -> bool {
        let engine = self.engine.as_ref().expect("only a device that is on begins anew");
        let store = self.store.clone().expect("a device that is on has a store");
        let (journal, hooks) = (SimJournal(&store, &self.recorder), PruneHooks::default());
        let pruned = engine.prune(&self.index, &journal, journal_start, hooks);
        pruned.expect("memory answers").map(|_| self.rebuild(&store)).is_ok()
    }

    /// The released sets that need no journal rewrite.
    #[must_use]
    pub fn plan_discard(&self, sweep: &Sweep) -> rhizome_engine::DiscardPlan {
        let engine = self.engine.as_ref().expect("only a device that is on collects");
        let store = self.store.as_ref().expect("a device that is on has a store");
        engine.plan_discard(&self.index, store, sweep).expect("memory answers")
    }

    /// Erases the dead blocks from its packs, and returns the bytes freed. A failing disk ends it.
    pub fn reclaim(&self) -> u64 {
        let is_certain = self.replica().is_some_and(|it| it.missing_tail_row().is_none());
        let Some(store) = self.store.as_ref().filter(|_| is_certain && self.takes_writes()) else {
            return 0;
        };
        let mut usage = PackUsage::default();
        visit_blocks(&self.index, &mut |_, location| usage.add(location)).expect("memory answers");
        let access = Access { index: &mut Overlay::new(&self.index), blocks: store };
        let live = &mut |pack, cids| Ok(live_in_pack(&access, pack, cids).expect("memory answers"));
        store.packs().reclaim(&usage, Reclaim::All, live).unwrap_or(0)
    }

    /// Deletes released data. Returns whether the journal was rewritten.
    pub fn collect(&mut self, sweep: &Sweep) -> bool {
        let engine = self.engine.as_ref().expect("only a device that is on collects");
        let store = self.store.clone().expect("a device that is on has a store");
        let swept = engine.collect(
            &self.index,
            &SimJournal(&store, &self.recorder),
            sweep,
            PruneHooks::default(),
        );
        swept.expect("memory answers").and_then(Result::ok).map(|_| self.rebuild(&store)).is_some()
    }

    fn rebuild(&mut self, store: &Store) {
        forget(&self.index).expect("memory takes rows");
        let store = store.renewed();
        self.engine = Some(self.reopened(&store));
        self.store = Some(store);
        self.peers.clear();
    }

    /// A new engine, with the index brought up to the end of `store`.
    fn reopened(&self, store: &Store) -> Engine {
        let Self { genesis, keys, kind, index, recorder, .. } = self;
        let engine = folded(genesis, keys, *kind, store, index, recorder);
        rewound(engine, genesis, keys, *kind, store, index, recorder)
    }

    /// Looks at the replica and its rows.
    pub fn look<T>(&self, look: impl FnOnce(&Replica, &Access<'_, '_>) -> T) -> Option<T> {
        let (replica, store) = (self.replica()?, self.store.as_ref()?);
        let mut overlay = Overlay::new(&self.index);
        let journal = SimJournal(store, &self.recorder);
        Some(look(replica, &Access { index: &mut overlay, blocks: &journal }))
    }

    /// Does one batch. After a disk that refused, the engine is opened again from its index and
    /// what is durable beyond it, as the pod's actor does; what was written before is told.
    pub fn batch(
        &mut self,
        now_ms: u64,
        dice: &mut Dice,
        mut inputs: Vec<Input>,
    ) -> Result<Done, Vec<Effect>> {
        let now_ms = now_ms.saturating_add_signed(self.skew_ms);
        let mut tick = || Tick { now_ms, entropy: dice.bytes32() };
        let engine = self.engine.as_mut().expect("only a device that is on does something");
        let store = self.store.as_ref().expect("a device that is on has a store");
        engine.write_from(self.first_incarnation);
        if self.compares_digests {
            engine.set_compared_sets_min(0);
        }
        if self.is_pipelined {
            engine.apply_in_slices(pipelined::SLICE_EVENTS);
            let verify = |input| pipelined::verify_ahead(engine.replica(), input);
            inputs = inputs.into_iter().map(verify).collect();
        }
        let work = inputs.into_iter().map(Work::Input).collect();
        engine.write_under(self.rules.written(self.starts > 1));
        match engine.batch(&mut tick, &self.index, &SimJournal(store, &self.recorder), work) {
            Ok(done) => Ok(done),
            Err(EngineError::Journal { answers, .. }) => {
                let mut engine = self.reopened(store);
                engine.start_new_incarnations();
                self.engine = Some(engine);
                self.peers.clear();
                Err(answers)
            }
            Err(error) => panic!("{:?} cannot go on: {error:?}", self.kind),
        }
    }

    /// The newest checkpoint that may stand for what lies below it here.
    #[must_use]
    pub fn prunable(&self, forget: bool) -> Option<JournalStart> {
        let (engine, store) = (self.engine.as_ref()?, self.store.as_ref()?);
        let found = engine.prunable(&self.index, &SimJournal(store, &self.recorder), forget);
        found.expect("memory answers").ok()
    }

    /// An index folded from the blocks alone, to compare the live one with.
    #[must_use]
    pub fn folded_anew(&self) -> (MemoryIndex, Engine) {
        let index = MemoryIndex::default();
        let memory = self.memory.fork();
        let disk = Arc::new(FaultDisk::new(Arc::new(memory)));
        let (_, engine, _) =
            open(&self.genesis, &self.keys, self.kind, &disk, &index, &Recorder::default());
        (index, engine)
    }

    /// Everything that lies whole on its disk.
    #[must_use]
    pub fn blocks(&self) -> Vec<Stored> {
        let mut blocks = Vec::new();
        let mut visit = |place, cid, bytes: &[u8]| blocks.push((place, cid, bytes.to_vec()));
        let disk = Arc::new(self.memory.fork());
        let opened = Store::open(disk, CONFIG, None, &mut visit);
        let (store, _) = opened.expect("segments that were written open");
        let mut live = BTreeSet::new();
        let insert = &mut |cid, at: BlockLocation| live.extend(at.pack().map(|pack| (pack, cid)));
        visit_blocks(&self.index, insert).expect("memory answers");
        for pack in store.packs().numbers().expect("memory answers") {
            let intact = store.packs().verify(pack).expect("memory answers").into_iter();
            let read = |(cid, at)| (at, cid, store.read(at, Some(&cid)).expect("it is intact"));
            blocks.extend(intact.filter(|(cid, _)| live.contains(&(pack, *cid))).map(read));
        }
        blocks.sort_by_key(|(location, ..)| *location);
        blocks
    }

    /// Blocks go bad, from one to another in the same segment: a bit of the first, or all bytes.
    pub fn rot(&self, begin: BlockLocation, end: BlockLocation, bit: Option<u8>) {
        let segment = || format!("{:08}.car", begin.segment);
        let name = begin.pack().map_or_else(segment, rhizome_store::pack_name);
        let at = |offset: u64| usize::try_from(offset).expect("memory has room for it");
        let (from, to) = (at(begin.offset), at(end.offset) + end.bytes as usize);
        self.memory.rot(&name, |bytes| match bit {
            // What is not durable yet may be missing there.
            _ if bytes.len() < to => {}
            Some(bit) => bytes[from] ^= 1 << bit,
            None => bytes[from..to].fill(0),
        });
    }

    /// Reads all that its disk holds, and says what is not whole. `None`: it can write nothing now,
    /// or repairs already.
    #[must_use]
    pub fn survey(&self) -> Option<Repair> {
        let is_busy = self.replica()?.repairing().is_some();
        let store = self.store.as_ref().filter(|_| !is_busy && self.takes_writes())?;
        Some(self.damage(store))
    }

    /// Whether its disk gives back all that it took.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.survey().is_some_and(|damage| damage.lost.is_empty() && damage.gaps.is_empty())
    }

    /// What of its store is not whole.
    fn damage(&self, store: &Store) -> Repair {
        let mut inventory = Inventory::of(&self.index).expect("memory answers");
        let mut mended = BTreeSet::new();
        let visited = store.visit_from(Mark::default(), &mut |place, cid, bytes| {
            inventory.found(place, &cid);
            mended.extend(Mend::of(&cid, bytes).into_iter().flat_map(|mend| mend.gaps));
        });
        let (_, report) = visited.expect("segments that were written can be read");
        let mut gaps: Vec<Gap> =
            report.damages.iter().map(Damage::gap).filter(|gap| !mended.contains(gap)).collect();
        let mut lost = inventory.lost(&self.index).expect("memory answers");
        let cids = |intact: Vec<(Cid, _)>| intact.into_iter().map(|(cid, _)| cid).collect();
        let packed =
            lost_in_packs(&self.index, &|_| true, &mut |pack| store.packs().verify(pack).map(cids));
        lost.extend(packed.expect("memory answers").expect("packs that were written can be read"));
        gaps.extend(inventory.cut_off(&lost, &gaps));
        Repair { lost, gaps }
    }

    /// All bytes on its disk.
    #[must_use]
    pub fn disk_bytes(&self) -> Vec<Vec<u8>> {
        let names = self.memory.list().unwrap_or_default();
        names.iter().filter_map(|name| self.memory.bytes(name)).collect()
    }
}

fn keys_of(genesis: &Genesis, keys: &DeviceKeys, kind: DeviceKind) -> ReplicaKeys {
    match kind {
        DeviceKind::CloudPeer => ReplicaKeys::blind(genesis.root(), keys.signing.clone()),
        _ => ReplicaKeys::trusted(genesis.root(), keys.clone()),
    }
}

fn open(
    genesis: &Genesis,
    keys: &DeviceKeys,
    kind: DeviceKind,
    disk: &Arc<FaultDisk>,
    index: &MemoryIndex,
    recorder: &Recorder,
) -> (Store, Engine, bool) {
    let mine = keys_of(genesis, keys, kind);
    let mut engine =
        Engine::open(mine, genesis.clone(), index).expect("rows that were written can be read");
    let since = mark_of(index);
    let mut blocks = Vec::new();
    let disk = Arc::clone(disk) as Arc<dyn rhizome_store::Disk>;
    let (store, report) = Store::open(disk, CONFIG, since, &mut |place, cid, bytes| {
        blocks.push((place, cid, bytes.to_vec()));
    })
    .expect("segments that were written can be opened");
    if report.restarted {
        // The places of the index are of before a compaction.
        forget(index).expect("memory takes rows");
        let mine = keys_of(genesis, keys, kind);
        engine = Engine::open(mine, genesis.clone(), index).expect("an empty index opens");
    }
    let known = Mends::of(&blocks).gaps;
    let is_damaged = report.damages.iter().any(|damage| !known.contains(&damage.gap()));
    fold(&mut engine, &store, index, recorder, since, blocks);
    let mut engine = rewound(as_kind(engine, kind), genesis, keys, kind, &store, index, recorder);
    if report.torn.is_some() || is_damaged {
        engine.start_new_incarnations();
    }
    // Without an index nobody can tell a torn tail from one that went bad later. And an index that
    // has not seen damage which is mended has lost the doubt that it raised, too.
    (store, engine, !report.damages.is_empty() || report.torn.is_some() && since.is_none())
}

/// Folds everything anew for as long as the engine asks for it.
fn rewound(
    mut engine: Engine,
    genesis: &Genesis,
    keys: &DeviceKeys,
    kind: DeviceKind,
    store: &Store,
    index: &MemoryIndex,
    recorder: &Recorder,
) -> Engine {
    let again = || Ok::<_, EngineError>(folded(genesis, keys, kind, store, index, recorder));
    engine.rewind_to_end(index, again).expect("a device stops rewinding");
    engine
}

/// An engine over an index, with all that the store holds beyond it folded into it.
fn folded(
    genesis: &Genesis,
    keys: &DeviceKeys,
    kind: DeviceKind,
    store: &Store,
    index: &MemoryIndex,
    recorder: &Recorder,
) -> Engine {
    let keys = keys_of(genesis, keys, kind);
    let mut engine =
        Engine::open(keys, genesis.clone(), index).expect("rows that were written can be read");
    // A mark from before a compaction says nothing.
    let since = mark_of(index).filter(|mark| mark.generation == store.start().generation);
    let mut blocks = Vec::new();
    let visited = store.visit_from(since.unwrap_or_default(), &mut |place, cid, bytes| {
        blocks.push((place, cid, bytes.to_vec()));
    });
    visited.expect("segments that were written can be read");
    fold(&mut engine, store, index, recorder, since, blocks);
    as_kind(engine, kind)
}

/// An engine that does what the driver of its kind of device asks for.
fn as_kind(mut engine: Engine, kind: DeviceKind) -> Engine {
    engine.prune_with_peers(kind == DeviceKind::Browser);
    engine
}

/// Up to where the store is folded into an index.
fn mark_of(index: &MemoryIndex) -> Option<Mark> {
    index.get(&[space::MARK]).expect("memory answers").and_then(|mark| Mark::from_bytes(&mark))
}

/// Folds what lies behind the mark of an index into it.
fn fold(
    engine: &mut Engine,
    store: &Store,
    index: &MemoryIndex,
    recorder: &Recorder,
    since: Option<Mark>,
    blocks: Vec<Stored>,
) {
    let begin = since.unwrap_or_else(|| store.start());
    let begin = Spot { segment: begin.segment, offset: begin.offset };
    let blocks = arranged(blocks, begin, since.is_some());
    let journal = SimJournal(store, recorder);
    recorder.attach(engine);
    let folded = engine.fold_all(index, &journal, &blocks, STRETCH, &mut |_, _, _, _| {});
    folded.expect("blocks that were written can be folded");
}

fn rows(index: &MemoryIndex) -> Rows {
    let mut rows = Vec::new();
    let mut visit = |key: &[u8], value: &[u8]| {
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    };
    index.scan(Bound::Unbounded, Bound::Unbounded, false, &mut visit).expect("memory answers");
    rows
}

fn index_of(rows: &Rows) -> MemoryIndex {
    let index = MemoryIndex::default();
    let mut batch = WriteBatch::default();
    rows.iter().for_each(|(key, value)| batch.put(key.clone(), value.clone()));
    index.write(batch).expect("memory takes rows");
    index
}
