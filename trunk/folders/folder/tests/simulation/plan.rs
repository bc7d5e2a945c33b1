//! What a seed decides before its run starts. Each run has a random subset of the faults, so that
//! rare combinations get runs of their own.

use crate::rng::Rng;
use crate::volume::Format;
use rhizome_folder::Limits;
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Fault {
    /// Users edit, and batches arrive, between two steps of a round.
    Interleaving,
    /// A pod is killed, or the power fails, between or within steps.
    Crash,
    /// Any call of the disk or the store fails once.
    IoError,
    LostEvents,
    Partition,
    WrongClock,
    LongAbsence,
    RestoredPod,
    RestoredDisk,
    Unmounted,
    Unreadable,
    LostState,
    LostHost,
    FullDisk,
    Expiry,
}

impl Fault {
    const ALL: [Self; 15] = [
        Self::Interleaving,
        Self::Crash,
        Self::IoError,
        Self::LostEvents,
        Self::Partition,
        Self::WrongClock,
        Self::LongAbsence,
        Self::RestoredPod,
        Self::RestoredDisk,
        Self::Unmounted,
        Self::Unreadable,
        Self::LostState,
        Self::LostHost,
        Self::FullDisk,
        Self::Expiry,
    ];
}

#[derive(Clone, Debug)]
pub struct Plan {
    pub seed: u64,
    /// Whether users take turns, and the devices sync between turns. Otherwise all edit at once.
    pub takes_turns: bool,
    pub faults: BTreeSet<Fault>,
    /// The faults before minimization.
    pub drawn: BTreeSet<Fault>,
    /// The steps to run. Each has its own random numbers, so others can be left out.
    pub steps: Vec<u64>,
    pub formats: [Format; 3],
    pub watched: [bool; 3],
    pub limits: Limits,
    /// Whether incoming mass deletions are held too.
    pub notes: bool,
    /// Whether `Store::changes` leaves out the engine's own commits.
    pub omits_own_changes: bool,
    /// Whether `Store::changes` sometimes makes the engine read all versions again.
    pub loses_track: bool,
    /// Crash at this one of the run's crash points.
    pub crash_at: Option<u64>,
    /// Whether the store has the planted bug.
    pub wrong_parent: bool,
    /// Whether reads and writes of scratch files can fail.
    pub scratch_fails: bool,
}

impl Plan {
    pub fn of(seed: u64) -> Self {
        let mut rng = Rng::new(seed, u64::MAX);
        let takes_turns = rng.one_in(3);
        let rarity = 1 + rng.below(4);
        let mut faults: BTreeSet<_> =
            Fault::ALL.into_iter().filter(|_| rng.one_in(rarity)).collect();
        if takes_turns {
            // A device that has lost versions saves its files again, concurrently with the writer.
            faults.remove(&Fault::RestoredPod);
            // Without ended versions, a stale disk that joins looks like an edited one.
            if faults.contains(&Fault::LostState) || faults.contains(&Fault::RestoredDisk) {
                faults.remove(&Fault::Expiry);
            }
        }
        let last = Format { folds_case: rng.one_in(2), coarse: rng.one_in(3), ..Format::default() };
        // Shorter periods need fewer idle rounds.
        let mut limits = Limits {
            scan_ms: 300_000,
            scan_unwatched_ms: 100_000,
            displaced_ms: 120_000,
            ..Limits::default()
        };
        if rng.one_in(3) {
            (limits.deletions_max, limits.deletions_of_half_max) = (4, 1);
        }
        if rng.one_in(3) {
            limits.batch_files_max = 1 + rng.below(3);
        }
        let plan = Self {
            seed,
            takes_turns,
            drawn: faults.clone(),
            faults,
            steps: (0..150).collect(),
            formats: [Format::default(), Format::default(), last],
            watched: std::array::from_fn(|_| !rng.one_in(8)),
            limits,
            notes: rng.one_in(4),
            omits_own_changes: rng.one_in(2),
            loses_track: true,
            crash_at: None,
            wrong_parent: false,
            scratch_fails: false,
        };
        if seed % 2 == 1 { plan.paged() } else { plan }
    }

    /// The same run, with trees that hardly fit into memory.
    pub fn paged(self) -> Self {
        Self { limits: Limits { page_bytes: 256, cached_pages_max: 2, ..self.limits }, ..self }
    }
}
