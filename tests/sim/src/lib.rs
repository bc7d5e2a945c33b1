//! A whole world of devices from one seed: faults, then healing, then what must hold.
//!
//! Devices of all kinds drive the engine that the pod drives, over the pod's store on disks that
//! forget, tear, fill up and refuse; connections are late, silent one way, or gone; power fails,
//! with or without the index; clocks are wrong; devices join, are removed, and change who votes. A
//! book remembers every promise made to an app. One thread and one seed: the same seed is the same
//! run, byte for byte, and a failure is its seed.

pub mod book;
pub mod busy;
pub mod collect;
pub mod device;
pub mod dice;
mod files;
pub mod group;
pub mod hostile;
pub mod invariants;
pub mod join;
mod listed;
pub mod lost;
pub mod merge_rules;
pub mod network;
pub mod pipelined;
pub mod planted;
pub mod prune;
pub mod put_back;
mod recorder;
pub mod registers;
pub mod report;
pub mod rot;
mod spaces;
pub mod story;
pub mod sweep;
pub mod unsteady;
pub mod voters;
pub mod world;

pub use listed::listed;
use report::Counts;
use rhizome_identity::DeviceKind;
pub use story::Kind;
use world::World;

/// Worlds are small things that come and go: the system's allocator takes a sixth of their time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// How many acts a run has: enough for several devices to meet, part and meet again.
pub const ACTS: u64 = 260;

/// The same, where histories of operations are to become long.
const REGISTER_ACTS: u64 = 1_000;

/// The same for spaces, whose runs also contain scripted membership changes.
const SPACE_ACTS: u64 = 100;

/// The same for files, where each action on files is followed by a fault or a recovery.
const FILE_ACTS: u64 = 64;

/// Runs the world of one seed to its end and returns what was done, and a hash over it.
///
/// # Panics
///
/// When something that must hold does not.
#[must_use]
pub fn run(seed: u64, kind: Kind) -> (Counts, blake3::Hash) {
    run_acts(seed, kind, acts(kind))
}

/// How many acts a world of that kind has unless somebody says otherwise.
#[must_use]
pub const fn acts(kind: Kind) -> u64 {
    match kind {
        Kind::Registers => REGISTER_ACTS,
        Kind::Spaces | Kind::Rules => SPACE_ACTS,
        Kind::Files => FILE_ACTS,
        Kind::Collected => ACTS / 2,
        _ => ACTS,
    }
}

/// The same with so many acts.
///
/// # Panics
///
/// When something that must hold does not.
#[must_use]
pub fn run_acts(seed: u64, kind: Kind, acts: u64) -> (Counts, blake3::Hash) {
    let kinds = [DeviceKind::Laptop, DeviceKind::Desktop, DeviceKind::Phone];
    let first = kinds[usize::try_from(seed % merge_rules::FOLD_1_SEEDS % 3).unwrap_or(0)];
    let mut world = World::new(seed, first);
    world.kind = kind;
    if kind.is_space() {
        world.rules = merge_rules::MergeRules::Current;
        world.ruled = (kind == Kind::Rules).then(Default::default);
        spaces::run(&mut world, acts);
    } else if kind == Kind::Files {
        files::run(&mut world, acts);
    } else {
        story::suffer(&mut world, acts);
        story::heal(&mut world);
    }
    if kind == Kind::Collected {
        collect::finish(&mut world);
    }
    story::seal(&mut world);
    invariants::check(&world);
    registers::check(&world);
    assert!(world.counts.faults() > 0, "a run in which nothing went wrong shows nothing");
    world.counts.acknowledged = world.book.acknowledged() as u64;
    world.counts.entries = world.places.keys().map(|(_, i)| *i).max().unwrap_or(0);
    let trace = world.trace();
    (world.counts, trace)
}
